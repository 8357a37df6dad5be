//! Keeps resellers and their customers from taking names that the directory cannot know to be foreign.
//!
//! A live domain gets the mail that any customer sends to it, and its accounts send in its name. A domain
//! therefore stays in preparation until an MX record names this server, unless the reseller's allowance
//! says otherwise.

use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::{Api, ApiError};
use axum::http::StatusCode;
use estafette_directory::{DomainState, PlanSource, Refusal, RoleRefusal};
use estafette_spam_checks::registrable_domain;
use estafette_types::{Domain, DomainId};

/// Whether a domain may go live, by its MX records. The lack of them proves nothing, because mail then
/// goes to the address records (RFC 5321 §5.1), or the name is a typing error. It suffices only below a
/// live `parent`.
async fn may_receive(api: &Api, name: &Domain, parent: Option<DomainId>) -> bool {
    let answer = api.for_domains.net.resolver().uncached().mx(&name.to_ascii()).await;
    let is_covered = parent.is_some_and(|id| api.directory().domain_state(id) == DomainState::Live);
    let own = api.public.mx_hosts();
    answer.is_ok_and(|found| {
        (is_covered && found.records.is_empty()) || found.records.iter().any(|mx| own.contains(&mx.host))
    })
}

/// Whether a name is a public suffix, or is, contains or lies within one of the server's own names.
fn is_reserved(api: &Api, name: &Domain) -> bool {
    let dotted = format!(".{}", name.to_ascii());
    let below = format!("a{dotted}");
    let own = [api.public.configured_names(), api.public.node_hosts()].concat();
    let mut own = own.iter().map(|host| format!(".{host}"));
    registrable_domain(&below) == below || own.any(|host| host.ends_with(&dotted) || dotted.ends_with(&host))
}

/// The state in which a new domain begins.
///
/// # Errors
/// If a reseller asks for a reserved name.
pub(super) async fn first_state(
    api: &Api,
    caller: Caller,
    name: &Domain,
    source: PlanSource,
    asked: DomainState,
) -> Result<DomainState, ApiError> {
    let parent = if let PlanSource::Subdomain { of } = source { Some(of) } else { None };
    let is_checked = {
        let directory = api.directory();
        if caller.is_operator(&directory) {
            return Ok(asked);
        }
        let reseller = parent.map_or(caller.own(), |id| directory.reseller_of_domain(id));
        reseller.and_then(|id| directory.allowance(id)).is_some_and(|allowance| !allowance.any_domain)
    };
    if parent.is_none() && is_reserved(api, name) {
        return Err(Refusal::from(RoleRefusal::ForeignName { name: name.to_string() }).into());
    }
    let waits = asked == DomainState::Live && is_checked && !may_receive(api, name, parent).await;
    Ok(if waits { DomainState::Preparing } else { asked })
}

/// Refuses that a reseller ends the preparation of a domain whose mail goes elsewhere. The directory
/// refuses that to all others but operators.
pub(super) async fn check_state(
    api: &Api,
    caller: Caller,
    id: DomainId,
    asked: Option<DomainState>,
) -> Result<(), ApiError> {
    let domain = api.directory().domain(id).cloned().ok_or(Refusal::UnknownDomain)?;
    // The account decides, as it does in the directory: `Caller::reseller` misses a token for one domain.
    let is_checked = {
        let directory = api.directory();
        directory.is_unproven(&domain) && caller.own() == directory.reseller_of(domain.customer)
    };
    if asked == Some(DomainState::Live) && is_checked && !may_receive(api, &domain.name, domain.parent).await
    {
        let name = domain.name.as_str();
        let message =
            format!("the MX records of {name} do not name this server; change them, or ask an operator");
        return Err(Coded::new(StatusCode::CONFLICT, "mx-elsewhere", message).value("name", name).into());
    }
    Ok(())
}
