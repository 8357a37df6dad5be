//! Keeps callers from taking names that are not theirs (decision 144).
//!
//! A domain in service gets the mail that any customer sends to it, and its accounts send in its name.
//!
//! Invariants, which only an [operator in person](Caller::is_operator_in_person) can waive:
//! - No new name is a public suffix, or overlaps the server's host names or a stranger's proven domain.
//! - A name comes into service only with a proof, unless the allowance of a reseller waives that. Until
//!   then a new domain is a claim, and other names are refused.
//!
//! The directory judges the changes of an operator's token like those of the operator, so the rules
//! for such a token are checked only here.

use super::details;
use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::Authorized;
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{
    Actor, Change, Command, Directory, DomainState, HostedDomain, NameBasis, NewDomain, Origin, PlanSource,
    ProofMethod, Refusal, RoleRefusal, is_provisional_name,
};
use estafette_spam_checks::registrable_domain;
use estafette_types::{CustomerId, Domain, DomainId};
use std::sync::Arc;

/// The author of a proof that the DNS has given.
const SERVER: (Actor, Origin) = (Actor::System, Origin::Internal);

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::CheckDomainProof => check,
    ]
}

/// Whether a request waives the proof. `choice` is its `waive_proof`, and is `None` if that is omitted.
///
/// # Errors
/// If somebody other than an operator in person asks for a waiver.
fn is_waived(directory: &Directory, caller: Caller, choice: Option<bool>) -> Result<bool, Refusal> {
    if choice == Some(true) && !caller.is_operator_in_person(directory) {
        return Err(Refusal::NotAllowed);
    }
    Ok(choice.unwrap_or(caller.actor == Actor::Console))
}

/// The refusal of a name without a proof. It has the TXT record that `customer` would need.
fn not_proven(directory: &Directory, name: &Domain, customer: Option<CustomerId>) -> ApiError {
    let Some(record) = customer.and_then(|customer| directory.proof_record(customer, name)) else {
        return Refusal::from(RoleRefusal::Unproven { name: name.to_string() }).into();
    };
    let message = format!(
        "the DNS does not prove that {name} belongs to this customer; publish the TXT record {} with the \
         value {}, or ask an operator",
        record.name, record.value
    );
    let error = Coded::new(StatusCode::CONFLICT, "mx-elsewhere", message).value("name", name.as_str());
    error.value("record", record.name).value("value", record.value).into()
}

fn name_claimed(name: &Domain) -> ApiError {
    let message = format!(
        "another customer claims {name}, but has not proven it; repeat the request with 'contest' (--contest)"
    );
    Coded::new(StatusCode::CONFLICT, "name-claimed", message)
        .field("name")
        .value("name", name.as_str())
        .into()
}

fn foreign_name(name: &Domain) -> ApiError {
    Refusal::from(RoleRefusal::ForeignName { name: name.to_string() }).into()
}

/// Whether `name` is `zone` or lies below it. Both are in A-labels.
fn is_within(name: &str, zone: &str) -> bool {
    name.strip_suffix(zone).is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
}

/// Refuses a public suffix, and a name that is, contains or lies within one of the server's own names,
/// including `dkim.provider_domain`. It may lie within such a name if its `parent` does, because an
/// operator has allowed that parent.
fn check_not_reserved(api: &Api, name: &Domain, parent: Option<&HostedDomain>) -> Result<(), ApiError> {
    let ascii = name.to_ascii();
    let below = format!("a.{ascii}");
    let mut hosts = [api.public.configured_names(), api.public.node_hosts()].concat();
    hosts.extend(api.health.records.keyring.configured_provider_domain().map(|name| name.to_ascii()));
    let is_allowed_in = |host: &str| parent.is_some_and(|parent| is_within(&parent.name.to_ascii(), host));
    let overlaps =
        |host: &String| is_within(host, &ascii) || (is_within(&ascii, host) && !is_allowed_in(host));
    if registrable_domain(&below) == below || is_provisional_name(name) || hosts.iter().any(overlaps) {
        return Err(foreign_name(name));
    }
    Ok(())
}

/// Refuses a name that contains or lies within a proven domain of another customer than `customer`, which
/// is `None` if it is yet to be created. A name that is in use is left to the directory, which says so. So
/// is the name of a reseller, whose customers may be neighbours.
fn check_neighbours(
    directory: &Directory,
    caller: Caller,
    name: &Domain,
    customer: Option<CustomerId>,
) -> Result<(), ApiError> {
    let is_foreign = |id| directory.customer_of_domain(id) != customer;
    let is_checked = caller.reseller(directory).is_none() && directory.proven_domain(name).is_none();
    if is_checked && directory.overlaps_domain(name, is_foreign) {
        return Err(foreign_name(name));
    }
    Ok(())
}

/// Whether the caller is a reseller whose allowance waives proofs for `customer`, or for a new one.
fn is_trusted_reseller(directory: &Directory, caller: Caller, customer: Option<CustomerId>) -> bool {
    caller.reseller(directory).is_some_and(|reseller| {
        directory.allowance(reseller).is_some_and(|allowance| allowance.any_domain)
            && customer.is_none_or(|id| directory.reseller_of(id) == Some(reseller))
    })
}

/// Whether a reseller's waiver extends to a subdomain that its customer adds. It covers no order that an
/// operator's token passes on.
fn inherits_waiver(directory: &Directory, caller: Caller, parent: &HostedDomain) -> bool {
    !caller.is_operator(directory)
        && !directory.is_unproven(parent)
        && directory.has_resellers_waiver(parent.customer)
}

/// Looks for a proof that counts for the caller. An MX record names no customer, so it counts only for
/// operators and resellers. Any administrator could otherwise claim a name, and repeat the check until its
/// real owner publishes that record.
async fn find_proof(
    api: &Api,
    caller: Caller,
    name: &Domain,
    customer: Option<CustomerId>,
    parent: Option<&HostedDomain>,
) -> Option<ProofMethod> {
    let method = api.health.find_proof(name, customer, parent).await?;
    let directory = api.directory();
    let is_provider =
        caller.own().is_none_or(|id| directory.account(id).is_some_and(|account| account.role.is_provider()));
    (method != ProofMethod::Mx || is_provider).then_some(method)
}

/// The members of a request for a new domain that concern the proof.
#[derive(Clone, Copy)]
pub(crate) struct Entry {
    pub(crate) waive_proof: Option<bool>,
    pub(crate) contest: bool,
}

/// Sets the basis of a new domain by what the DNS and the caller say of its name. If that proves the name,
/// a rival claim is displaced.
///
/// # Errors
/// If the name is reserved, foreign or claimed, or if it is unproven and the domain could not wait.
pub(crate) async fn enter(
    api: &Api,
    caller: Caller,
    new: &mut NewDomain,
    entry: Entry,
) -> Result<(), ApiError> {
    let name = &new.name.clone();
    let parent = match new.plan_source {
        PlanSource::Subdomain { of } => api.directory().domain(of).cloned(),
        PlanSource::Plan(_) | PlanSource::Customer(_) => None,
    };
    let parent = parent.as_deref();
    let customer = match new.plan_source {
        PlanSource::Customer(id) => Some(id),
        PlanSource::Plan(_) | PlanSource::Subdomain { .. } => parent.map(|parent| parent.customer),
    };
    let mut method = is_waived(&api.directory(), caller, entry.waive_proof)?.then_some(ProofMethod::Operator);
    if method.is_none() {
        check_not_reserved(api, name, parent)?;
        let directory = api.directory();
        check_neighbours(&directory, caller, name, customer)?;
        let is_trusted = is_trusted_reseller(&directory, caller, customer)
            || parent.is_some_and(|parent| inherits_waiver(&directory, caller, parent));
        method = is_trusted.then_some(ProofMethod::Reseller);
    }
    caller.require_permission(&api.directory(), &Change::CreateDomain(new.clone()))?;
    if method.is_none() {
        method = find_proof(api, caller, name, customer, parent).await;
    }
    let has_rival = {
        let directory = api.directory();
        if !directory.records_proofs() {
            return if method.is_some() {
                Ok(())
            } else {
                prepare_instead(&directory, caller, new, customer)
            };
        }
        directory.has_rival_claim(name, customer)
    };
    // A waiver says nothing of the rival, and a caller must not mistake the rival's domain for its own.
    if has_rival && !entry.contest && !matches!(method, Some(ProofMethod::Txt | ProofMethod::Parent)) {
        return Err(name_claimed(name));
    }
    let unproven = if has_rival { NameBasis::Contest } else { NameBasis::Claim };
    if has_rival && method.is_some() {
        // The rival keeps its name if the domain would be refused anyway, for example at a limit of the plan.
        let change = Change::CreateDomain(NewDomain { basis: Some(unproven), ..new.clone() });
        api.directory().validate(&Command { actor: caller.actor, origin: caller.origin, change })?;
        api.health.displace_rival(name, customer).await?;
    }
    new.basis = Some(method.map_or(unproven, NameBasis::Proof));
    Ok(())
}

/// Keeps an unproven domain out of service while the cluster format cannot record claims. It is refused
/// if it would count as waived, or if the directory would not let the caller prepare it.
fn prepare_instead(
    directory: &Directory,
    caller: Caller,
    new: &mut NewDomain,
    customer: Option<CustomerId>,
) -> Result<(), ApiError> {
    let is_resold = customer.is_some_and(|id| directory.reseller_of(id).is_some());
    let has_preparing_parent = matches!(new.plan_source, PlanSource::Subdomain { of }
        if directory.domain_state(of) == DomainState::Preparing);
    let may_prepare = caller.require_seller(directory).is_ok() || is_resold || has_preparing_parent;
    if !may_prepare || customer.is_some_and(|id| directory.has_resellers_waiver(id)) {
        return Err(not_proven(directory, &new.name, customer));
    }
    new.state = DomainState::Preparing;
    Ok(())
}

/// The result of looking for the proof of a claim.
enum Finding {
    /// All these names are proven, the first of them by this method.
    Proven(Vec<Domain>, ProofMethod),
    /// This name is not proven.
    Missing(Domain),
}

/// Returns the names of a claim, unless one of them has become reserved or foreign since it was entered.
fn available_names(api: &Api, domain: &HostedDomain) -> Result<Vec<Domain>, ApiError> {
    let names = api.directory().names_to_prove(domain);
    let parent = domain.parent.and_then(|id| api.directory().domain(id).cloned());
    for name in &names {
        check_not_reserved(api, name, parent.as_deref())?;
        if api.directory().overlaps_stranger(name, domain.customer) {
            return Err(foreign_name(name));
        }
    }
    Ok(names)
}

async fn examine(api: &Api, caller: Caller, domain: &HostedDomain) -> Result<Finding, ApiError> {
    let names = available_names(api, domain)?;
    let parent = domain.parent.and_then(|id| api.directory().domain(id).cloned());
    let mut first = None;
    for name in &names {
        let Some(method) = find_proof(api, caller, name, Some(domain.customer), parent.as_deref()).await
        else {
            return Ok(Finding::Missing(name.clone()));
        };
        first = first.or(Some(method));
    }
    Ok(Finding::Proven(names, first.ok_or(ApiError::Unexpected)?))
}

/// Handles [`op::CheckDomainProof`].
async fn check(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<Arc<HostedDomain>>,
) -> Result<Json<wire::DomainDetails>, ApiError> {
    let is_unproven = api.directory().is_unproven(&domain);
    if is_unproven && let Finding::Proven(names, method) = examine(&api, caller, &domain).await? {
        api.health.record_proof(&domain, names, method, SERVER).await?;
    }
    details(&api.directory(), domain.id).map(Json)
}

/// Records the waiver that a change of a domain has, or the proof that it needs to end a claim's preparation.
///
/// # Errors
/// If the proof is missing, or the caller may not waive it.
pub(crate) async fn prove_for_change(
    api: &Api,
    caller: Caller,
    id: DomainId,
    asked: Option<DomainState>,
    waive_proof: bool,
) -> Result<(), ApiError> {
    let domain = api.directory().domain(id).cloned().ok_or(Refusal::UnknownDomain)?;
    let waives = is_waived(&api.directory(), caller, waive_proof.then_some(true))?;
    let enters_service = match asked {
        Some(DomainState::Live) => true,
        // The directory refuses this state to everybody else.
        Some(DomainState::Migrating) => caller.is_operator(&api.directory()),
        Some(DomainState::Preparing) | None => false,
    };
    if !(enters_service || waive_proof) || !api.directory().is_unproven(&domain) {
        return Ok(());
    }
    let is_trusted = is_trusted_reseller(&api.directory(), caller, Some(domain.customer));
    let finding = if waives {
        Finding::Proven(api.directory().names_to_prove(&domain), ProofMethod::Operator)
    } else if is_trusted {
        Finding::Proven(available_names(api, &domain)?, ProofMethod::Reseller)
    } else {
        examine(api, caller, &domain).await?
    };
    let (names, method) = match finding {
        Finding::Proven(names, method) => (names, method),
        Finding::Missing(name) => return Err(not_proven(&api.directory(), &name, Some(domain.customer))),
    };
    // Before the cluster format records proofs, being in service stands for one.
    if enters_service && !api.directory().records_proofs() {
        return Ok(());
    }
    let author = if waives { (caller.actor, caller.origin) } else { SERVER };
    Ok(api.health.record_proof(&domain, names, method, author).await?)
}

/// Checks a domain alias, or the new name of a domain. Such a name is in service at once, so it needs its
/// proof first. The directory refuses both changes to all but operators.
pub(crate) async fn check_further_name(
    api: &Api,
    caller: Caller,
    domain: &HostedDomain,
    name: &Domain,
    waive_proof: bool,
) -> Result<(), ApiError> {
    let customer = Some(domain.customer);
    let waives = is_waived(&api.directory(), caller, waive_proof.then_some(true))?;
    let has_rival = api.directory().has_rival_claim(name, customer);
    // A waiver displaces no rival, so such a name needs its proof in any case.
    if !has_rival && (waives || api.directory().is_local_domain(name)) {
        return Ok(());
    }
    let parent = is_within(name.as_str(), domain.name.as_str()).then_some(domain);
    if !waives {
        check_not_reserved(api, name, parent)?;
        check_neighbours(&api.directory(), caller, name, customer)?;
    }
    if find_proof(api, caller, name, customer, parent).await.is_none() {
        return Err(not_proven(&api.directory(), name, customer));
    }
    Ok(api.health.displace_rival(name, customer).await?)
}

/// Checks the return of a deleted domain, around whose names others may have settled meanwhile. A claim
/// returns as a claim. Any other domain returns with its proof, and so displaces a claim to its name.
pub(crate) async fn check_restore(
    api: &Api,
    caller: Caller,
    domain: &HostedDomain,
    waive_proof: bool,
) -> Result<(), ApiError> {
    let customer = Some(domain.customer);
    let is_proven = {
        let directory = api.directory();
        if !is_waived(&directory, caller, waive_proof.then_some(true))? {
            check_neighbours(&directory, caller, &domain.name, customer)?;
        }
        !directory.is_unproven(domain)
    };
    if is_proven {
        let names = api.directory().names_of_deleted(domain);
        for name in &names {
            api.health.displace_rival(name, customer).await?;
        }
    }
    Ok(())
}
