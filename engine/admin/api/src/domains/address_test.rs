//! The handler for `/domains/{domain}/address-test`, which explains where mail to an address goes.
//!
//! The verdict comes from the functions that answer RCPT.
//!
//! A branch ends where it enters another customer's domain, or an account that is closed to the
//! caller, so that it reveals no forward that the caller could not read otherwise.

use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{self, Authorized, QueryParams};
use crate::router::{self, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_delivery::{Acceptor, Problem, Route};
use estafette_directory::{Directory, HostedDomain, Poster, Right, RouteStep, Writers};
use estafette_types::{AccountId, Address, ForwardPath};
use std::sync::Arc;

pub(crate) fn routes() -> Vec<router::Route> {
    routes![op::TestAddress => test]
}

/// Handles [`op::TestAddress`].
async fn test(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<Arc<HostedDomain>>,
    QueryParams(query): QueryParams<wire::AddressTestQuery>,
) -> Result<Json<wire::AddressTest>, ApiError> {
    let (address, sender) = addresses(&api.directory(), &domain, &query)?;
    let acceptor = api.notifier.acceptor();
    let path = ForwardPath::Address(address.clone());
    let mut route = acceptor.resolve(&path, false);
    let is_asked = route.needs_verification();
    if is_asked {
        route = acceptor.verify(route, &path).await;
    }
    let is_relayed = route.is_relayed() || matches!(route.targets, Err(Problem::Unverified));
    let by_state = !is_asked || is_relayed;
    let (mut steps, mut truncated) = api.directory().explain_for(&address, by_state, None);
    let poster = sender.as_ref().and_then(|sender| poster(&api.directory(), caller, sender, &steps));
    if let Some(poster) = poster {
        route = acceptor.for_poster(route, poster);
        (steps, truncated) = api.directory().explain_for(&address, by_state, Some(poster));
    }
    let verdict = verdict(acceptor, &path, route).await;
    // The directory knows neither the routes in the settings nor the reply of the old server.
    if let Some(first) = steps.first_mut().filter(|_| is_relayed) {
        first.outcome = wire::RouteOutcome::OldServer;
        first.account = None;
        first.taken_by = None;
        steps.truncate(1);
    }
    let mailbox = |step: &RouteStep| step.account.filter(|_| step.outcome == wire::RouteOutcome::Mailbox);
    let accounts: Vec<AccountId> = steps.iter().filter_map(mailbox).collect();
    let full = acceptor.full_mailboxes(&accounts, 0).await;
    let directory = api.directory();
    for step in &mut steps {
        if mailbox(step).is_some_and(|account| full.contains(&account)) {
            step.outcome = match step.domain.is_some_and(|domain| directory.is_suspended(domain)) {
                true => wire::RouteOutcome::Suspended,
                false => wire::RouteOutcome::Full,
            };
        }
    }
    Ok(Json(wire::AddressTest { verdict, steps: visible(&directory, caller, steps), truncated }))
}

/// Parses the tested address and the sender. A local part belongs to `domain`.
fn addresses(
    directory: &Directory,
    domain: &HostedDomain,
    query: &wire::AddressTestQuery,
) -> Result<(Address, Option<Address>), ApiError> {
    let sender = match query.sender.as_deref().map(str::trim) {
        None | Some("") => None,
        Some(text) if text.contains('@') => Some(extract::address("sender", text)?),
        Some(local) => Some(address_in(directory, domain, "sender", local)?),
    };
    Ok((address_in(directory, domain, "address", &query.address)?, sender))
}

/// Parses an address, or a local part, of a domain.
pub(crate) fn address_in(
    directory: &Directory,
    domain: &HostedDomain,
    field: &'static str,
    text: &str,
) -> Result<Address, ApiError> {
    let text = text.trim();
    let name = domain.name.as_str();
    let text = if text.contains('@') { text.to_owned() } else { format!("{text}@{name}") };
    let address = extract::address(field, &text)?;
    if directory.domain_named(&address.domain).is_none_or(|found| found.id != domain.id) {
        let error = Coded::invalid(field, "not-in-domain", format!("the address must end in @{name}"));
        return Err(error.value("domain", name).into());
    }
    Ok(address)
}

/// Describes a sender as logged in if an account has its address. Returns `None` if a list that is hidden
/// from the caller limits its senders, because the result would reveal them.
fn poster<'a>(
    directory: &Directory,
    caller: Caller,
    sender: &'a Address,
    steps: &[RouteStep],
) -> Option<Poster<'a>> {
    let mut limiting = steps.iter().filter(|step| step.writers != Writers::Anyone);
    let account = directory.account_at(sender).map(|account| account.id);
    limiting.all(|step| is_open(directory, caller, step)).then_some(Poster { account, address: Some(sender) })
}

/// Whether the caller may look into the alias or the account of a step.
fn is_open(directory: &Directory, caller: Caller, step: &RouteStep) -> bool {
    let account = step.account.and_then(|id| directory.account(id));
    step.domain.is_none_or(|domain| caller.has_right(directory, domain, Right::Aliases))
        && account.is_none_or(|account| caller.opens(directory, account, Right::Aliases))
}

async fn verdict(acceptor: &Acceptor, path: &ForwardPath, route: Route) -> wire::AddressVerdict {
    let targets = match route.targets {
        Ok(targets) => targets,
        Err(Problem::Disabled) => return wire::AddressVerdict::Disabled,
        Err(Problem::Suspended) => return wire::AddressVerdict::Suspended,
        Err(Problem::Bounce) => return wire::AddressVerdict::Rejected,
        Err(Problem::Restricted) => return wire::AddressVerdict::Restricted,
        Err(Problem::Loop) => return wire::AddressVerdict::Loop,
        Err(Problem::TooMany) => return wire::AddressVerdict::TooMany,
        Err(Problem::SendingLimit) => return wire::AddressVerdict::ForwardingLimit,
        Err(Problem::NotLocal) => return wire::AddressVerdict::Preparing,
        Err(Problem::Unverified) => return wire::AddressVerdict::Unverified,
        Err(_) => return wire::AddressVerdict::Unknown,
    };
    if acceptor.check_room(path, &targets, 0).await.is_ok() {
        return wire::AddressVerdict::Accepted;
    }
    let directory = acceptor.directory().read();
    let mut domains = targets.accounts().into_iter().filter_map(|account| directory.account(account)?.domain);
    match domains.all(|domain| directory.is_storage_full(domain)) {
        true => wire::AddressVerdict::StorageFull,
        false => wire::AddressVerdict::MailboxFull,
    }
}

/// Drops the steps below those that the caller may not look into, and numbers the rest anew.
fn visible(directory: &Directory, caller: Caller, steps: Vec<RouteStep>) -> Vec<wire::RouteStep> {
    let mut kept = Vec::new();
    // For each step so far, its new index if the steps below it are shown.
    let mut open: Vec<Option<usize>> = Vec::new();
    for step in steps {
        let parent = step.parent.map(|parent| open.get(parent).copied().flatten());
        if parent == Some(None) {
            open.push(None);
            continue;
        }
        let is_own = step.domain.is_none_or(|domain| caller.has_right(directory, domain, Right::Aliases));
        let account = step.account.and_then(|id| directory.account(id));
        let is_open = is_open(directory, caller, &step);
        open.push(is_open.then_some(kept.len()));
        let (taken_by, matched) = step.taken_by.filter(|_| is_own).unzip();
        kept.push(wire::RouteStep {
            parent: parent.flatten(),
            reason: step.reason,
            address: step.address,
            taken_by,
            matched,
            writers: if is_open { step.writers } else { Writers::Anyone },
            outcome: if is_open { step.outcome } else { wire::RouteOutcome::Hidden },
            account: account.filter(|_| is_own).map(|account| account.username.to_string()),
        });
    }
    kept
}
