//! Keeps callers from taking names that are not theirs.
//!
//! A domain in service gets the mail that any customer sends to it, and its accounts send in its name.
//!
//! Invariants, from which only an [operator in person](Caller::is_operator_in_person) is exempt:
//! - No new name is a public suffix, or overlaps the server's host names or a stranger's domain.
//! - A name comes into service only once its MX records name this server, unless the allowance of a
//!   reseller waives that. Until then a new domain stays in preparation, and other names are refused.
//!
//! The directory judges the changes of an operator's token like those of the operator, so the rules
//! for such a token are checked only here.

use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::{Api, ApiError};
use axum::http::StatusCode;
use estafette_directory::{Directory, DomainState, HostedDomain, PlanSource, Refusal, RoleRefusal};
use estafette_spam_checks::registrable_domain;
use estafette_types::{CustomerId, Domain, DomainId};

/// Where the MX records of a name lead.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Mx {
    /// At least one record names this server.
    Here,
    /// All records name other servers.
    Elsewhere,
    /// The name has no record.
    Absent,
    /// The lookup has failed.
    Unknown,
}

async fn look_up_mx(api: &Api, name: &Domain) -> Mx {
    let answer = api.for_domains.net.resolver().uncached().mx(&name.to_ascii()).await;
    let own = api.public.mx_hosts();
    match answer {
        Ok(found) if found.records.iter().any(|mx| own.contains(&mx.host)) => Mx::Here,
        Ok(found) if found.records.is_empty() => Mx::Absent,
        Ok(_) => Mx::Elsewhere,
        Err(_) => Mx::Unknown,
    }
}

/// Whether a name may come into service, by its MX records. The lack of them proves nothing, because
/// mail then goes to the address records (RFC 5321 §5.1), or the name is a typing error. It suffices
/// only below a live `parent`.
async fn may_receive(api: &Api, name: &Domain, parent: Option<&HostedDomain>) -> bool {
    match look_up_mx(api, name).await {
        Mx::Here => true,
        Mx::Absent => parent.is_some_and(|parent| parent.state == DomainState::Live),
        Mx::Elsewhere | Mx::Unknown => false,
    }
}

fn mx_elsewhere(name: &Domain) -> ApiError {
    let name = name.as_str();
    let message =
        format!("the MX records of {name} do not name this server; change them, or ask an operator");
    Coded::new(StatusCode::CONFLICT, "mx-elsewhere", message).value("name", name).into()
}

fn foreign_name(name: &Domain) -> ApiError {
    Refusal::from(RoleRefusal::ForeignName { name: name.to_string() }).into()
}

/// Whether `name` is `zone` or lies below it. Both are in A-labels.
fn is_within(name: &str, zone: &str) -> bool {
    name.strip_suffix(zone).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
}

/// Whether a name is a public suffix, or is, contains or lies within one of the server's own names.
/// It may lie within such a name if its `parent` does, because an operator has allowed that parent.
fn is_reserved(api: &Api, name: &Domain, parent: Option<&HostedDomain>) -> bool {
    let name = name.to_ascii();
    let below = format!("a.{name}");
    let hosts = [api.public.configured_names(), api.public.node_hosts()].concat();
    let is_allowed_in = |host: &str| parent.is_some_and(|parent| is_within(&parent.name.to_ascii(), host));
    let overlaps = |host: &String| is_within(host, &name) || (is_within(&name, host) && !is_allowed_in(host));
    registrable_domain(&below) == below || hosts.iter().any(overlaps)
}

/// Whether the caller acts with the rights of an operator, but is not one in person.
fn is_operators_token(directory: &Directory, caller: Caller) -> bool {
    caller.is_operator(directory) && !caller.is_operator_in_person(directory)
}

/// Refuses a name that contains or lies within a domain of another customer than `customer`, which is
/// `None` if it is yet to be created. A name that is in use is left to the directory, which says so.
fn check_neighbours(
    directory: &Directory,
    name: &Domain,
    customer: Option<CustomerId>,
) -> Result<(), ApiError> {
    let is_foreign = |id| directory.domain(id).map(|domain| domain.customer) != customer;
    if !directory.is_local_domain(name) && directory.overlaps_domain(name, is_foreign) {
        return Err(foreign_name(name));
    }
    Ok(())
}

/// The state in which a new domain begins.
///
/// # Errors
/// If the name is reserved or foreign, or if it is unproven and the domain could not wait for a proof.
pub(super) async fn first_state(
    api: &Api,
    caller: Caller,
    name: &Domain,
    source: PlanSource,
    asked: DomainState,
) -> Result<DomainState, ApiError> {
    if caller.is_operator_in_person(&api.directory()) {
        return Ok(asked);
    }
    let parent = match source {
        PlanSource::Subdomain { of } => api.directory().domain(of).cloned(),
        PlanSource::Plan(_) | PlanSource::Customer(_) => None,
    };
    let parent = parent.as_deref();
    if is_reserved(api, name, parent) {
        return Err(foreign_name(name));
    }
    let customer = match source {
        PlanSource::Customer(id) => Some(id),
        PlanSource::Plan(_) | PlanSource::Subdomain { .. } => parent.map(|parent| parent.customer),
    };
    let is_token = is_operators_token(&api.directory(), caller);
    // This is `None` unless the domain will belong to a reseller.
    let is_waived = {
        let directory = api.directory();
        let reseller = customer.map_or(caller.own(), |id| directory.reseller_of(id));
        reseller.and_then(|id| directory.allowance(id)).map(|allowance| allowance.any_domain)
    };
    if is_token {
        check_neighbours(&api.directory(), name, customer)?;
        if is_waived == Some(true) {
            // The waiver is the reseller's alone, but it would let the domain send while it waits.
            let is_proven = may_receive(api, name, parent).await;
            return if is_proven { Ok(asked) } else { Err(mx_elsewhere(name)) };
        }
        let waits = asked != DomainState::Preparing && !may_receive(api, name, parent).await;
        return Ok(if waits { DomainState::Preparing } else { asked });
    }
    // The directory refuses other states to these callers, or lets a subdomain wait with its parent.
    if asked != DomainState::Live || parent.is_some_and(|parent| parent.state == DomainState::Preparing) {
        return Ok(asked);
    }
    match is_waived {
        Some(false) if !may_receive(api, name, parent).await => Ok(DomainState::Preparing),
        // This is the subdomain of a direct customer, who cannot have it prepared. Its parent is in
        // service, so only records that lead elsewhere speak against it.
        None if look_up_mx(api, name).await == Mx::Elsewhere => Err(mx_elsewhere(name)),
        _ => Ok(asked),
    }
}

/// Refuses to end the preparation of an unproven domain whose mail goes elsewhere. The directory
/// refuses that change to all but operators and the domain's reseller.
pub(super) async fn check_state(
    api: &Api,
    caller: Caller,
    id: DomainId,
    asked: Option<DomainState>,
) -> Result<(), ApiError> {
    let Some(asked) = asked.filter(|state| *state != DomainState::Preparing) else { return Ok(()) };
    let domain = api.directory().domain(id).cloned().ok_or(Refusal::UnknownDomain)?;
    let parent = domain.parent.and_then(|id| api.directory().domain(id).cloned());
    let is_checked = {
        let directory = api.directory();
        // The account decides, as it does in the directory: `Caller::reseller` misses a token for one domain.
        let is_reseller = caller.own().is_some() && caller.own() == directory.reseller_of(domain.customer);
        let may_change =
            is_operators_token(&directory, caller) || (is_reseller && asked == DomainState::Live);
        may_change && directory.is_unproven(&domain)
    };
    if is_checked && !may_receive(api, &domain.name, parent.as_deref()).await {
        return Err(mx_elsewhere(&domain.name));
    }
    Ok(())
}

/// Checks a domain alias, or the new name of a domain. Such a name is in service at once. The
/// directory refuses both changes to all but operators.
pub(crate) async fn check_further_name(
    api: &Api,
    caller: Caller,
    domain: &HostedDomain,
    name: &Domain,
) -> Result<(), ApiError> {
    let is_checked = {
        let directory = api.directory();
        is_operators_token(&directory, caller) && !directory.is_local_domain(name)
    };
    if !is_checked {
        return Ok(());
    }
    let parent = is_within(name.as_str(), domain.name.as_str()).then_some(domain);
    if is_reserved(api, name, parent) {
        return Err(foreign_name(name));
    }
    check_neighbours(&api.directory(), name, Some(domain.customer))?;
    if may_receive(api, name, parent).await { Ok(()) } else { Err(mx_elsewhere(name)) }
}

/// Checks the return of a deleted domain, around whose name others may have settled meanwhile. It
/// returns in its former state, so it needs no new proof. The directory checks a reseller's restore.
pub(crate) fn check_restore(
    directory: &Directory,
    caller: Caller,
    domain: &HostedDomain,
) -> Result<(), ApiError> {
    if is_operators_token(directory, caller) {
        check_neighbours(directory, &domain.name, Some(domain.customer))?;
    }
    Ok(())
}
