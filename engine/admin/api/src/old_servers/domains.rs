//! Handlers for the domains of an old server.
//!
//! Invariant: each domain is added by a command of its own, so an interrupted request can be repeated.

use super::settings::to_wire;
use super::{describe, find};
use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{JsonBody, PathParam, QueryParams};
use crate::http::paging::ShortList;
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{
    Directory, DomainState, HostedDomain, MigrationChange, MigrationPhase, MigrationRefusal, OldServer,
    OldServerId, Refusal, ServerChange,
};
use futures_util::StreamExt;
use std::sync::Arc;

/// The most domains that a request names.
const DOMAINS_MAX: usize = 2_000;
/// The most domains that are added at once.
const CONCURRENT_MAX: usize = 4;

/// A domain, with the name of its customer.
type Member = (Arc<HostedDomain>, String);

const MEMBERS: ShortList<Member> = ShortList {
    id: |(domain, _)| domain.name.as_str().into(),
    text: |(domain, customer)| format!("{} {customer}", domain.name),
    sorts: &[
        ("domain", |(domain, _)| domain.name.as_str().into()),
        ("customer", |(_, customer)| customer.as_str().into()),
        ("state", |(domain, _)| domain.state.as_str().into()),
    ],
    order: wire::Order::Asc,
};

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListOldServerDomains => list,
        op::AddOldServerDomains => add,
        op::RemoveOldServerDomain => remove,
    ]
}

fn count_accounts(directory: &Directory, (domain, customer): Member) -> wire::OldServerDomain {
    let mut row = wire::OldServerDomain {
        domain: domain.name.to_string(),
        customer,
        state: domain.state,
        finishing: directory.finishing_ms(domain.id).is_some(),
        accounts: 0,
        moved: 0,
        failed: 0,
    };
    for (_, phase, _) in directory.migration_phases(&domain) {
        row.accounts += 1;
        row.moved += u64::from(phase == MigrationPhase::Moved);
        row.failed += u64::from(phase == MigrationPhase::Failed);
    }
    row
}

/// Handles [`op::ListOldServerDomains`].
async fn list(
    State(api): State<Api>,
    PathParam(name): PathParam<String>,
    QueryParams(query): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::OldServerDomain>>, ApiError> {
    let members: Vec<Member> = {
        let directory = api.directory();
        let (id, _) = find(&directory, &name)?;
        let member = |domain: &Arc<HostedDomain>| {
            Some((Arc::clone(domain), directory.customer(domain.customer)?.name.clone()))
        };
        directory.domains_of_old_server(id).filter_map(member).collect()
    };
    // Only the accounts of the page are counted, with the lock taken for one domain at a time.
    let wire::Page { items, more, next, total } = MEMBERS.page(members, &query)?;
    let items = items.into_iter().map(|member| count_accounts(&api.directory(), member)).collect();
    Ok(Json(wire::Page { items, more, next, total }))
}

/// A domain to be added, and whether its own server has other settings that the caller may not know of.
struct Candidate {
    name: String,
    differs: bool,
}

/// The domains that are not live, and for which an operator has named the host of `shared`.
fn with_same_host(directory: &Directory, shared: &OldServer) -> Vec<Candidate> {
    let wanted = wire::OldServer { name: None, ..to_wire(shared) };
    let candidate = |(id, own): (OldServerId, &Arc<OldServer>)| {
        let domain = directory.domain(id.owner()?)?;
        let is_selected = domain.state != DomainState::Live && own.by_operator && own.host == shared.host;
        is_selected.then(|| {
            // A master user is no loss for a domain that had none, or another one.
            let master = own.master.as_ref().map(|master| master.name.clone());
            let own = wire::OldServer { master: wanted.master.clone().or(master), ..to_wire(own) };
            Candidate { name: domain.name.to_string(), differs: own != wanted }
        })
    };
    directory.all_old_servers().filter_map(candidate).collect()
}

async fn add_one(
    api: &Api,
    caller: Caller,
    id: OldServerId,
    candidate: &Candidate,
    forgets_passwords: bool,
) -> Result<(), ApiError> {
    if candidate.differs {
        let message = "the domain's own old server has other settings; name the domain to replace them";
        return Err(Coded::new(StatusCode::CONFLICT, "old-server-differs", message).into());
    }
    let domain = caller.domain(&api.directory(), &candidate.name)?.id;
    let change = ServerChange::AddDomain { id, domain, forgets_passwords };
    api.peers.change(caller.actor, caller.origin, change.into()).await?;
    Ok(())
}

/// Handles [`op::AddOldServerDomains`].
async fn add(
    State(api): State<Api>,
    caller: Caller,
    PathParam(name): PathParam<String>,
    JsonBody(input): JsonBody<wire::NewOldServerDomains>,
) -> Result<Json<wire::Page<wire::AddedDomain>>, ApiError> {
    let (id, server) = find(&api.directory(), &name)?;
    if id.owner().is_some() {
        return Err(Refusal::Migration(MigrationRefusal::NotShared).into());
    }
    if input.domains.len() > DOMAINS_MAX || (input.domains.is_empty() && !input.same_host) {
        return Err(ApiError::field("domains", format!("name 1 to {DOMAINS_MAX} domains, or set same_host")));
    }
    let mut candidates = if input.same_host { with_same_host(&api.directory(), &server) } else { Vec::new() };
    candidates.retain(|candidate| !input.domains.contains(&candidate.name));
    candidates.extend(input.domains.into_iter().map(|name| Candidate { name, differs: false }));
    let api = &api;
    let forgets_passwords = input.forget_passwords;
    let results = futures_util::stream::iter(candidates).map(|candidate| async move {
        let outcome = Box::pin(add_one(api, caller, id, &candidate, forgets_passwords)).await;
        wire::AddedDomain { domain: candidate.name, error: outcome.err().map(ApiError::into_body) }
    });
    Ok(Json(wire::Page::with_next(results.buffered(CONCURRENT_MAX).collect().await, None)))
}

/// Handles [`op::RemoveOldServerDomain`].
async fn remove(
    State(api): State<Api>,
    caller: Caller,
    Path((name, domain)): Path<(String, String)>,
) -> Result<Json<wire::OldServerInfo>, ApiError> {
    let (id, _) = find(&api.directory(), &name)?;
    if id.owner().is_some() {
        return Err(Refusal::Migration(MigrationRefusal::NotShared).into());
    }
    let domain = caller.domain(&api.directory(), &domain)?.id;
    if api.directory().domains_of_old_server(id).all(|member| member.id != domain) {
        let message = format!("the domain does not belong to the old server {name}");
        return Err(Coded::new(StatusCode::NOT_FOUND, "unknown-domain", message).into());
    }
    api.peers.change(caller.actor, caller.origin, MigrationChange::RemoveOldServer(domain).into()).await?;
    Ok(Json(describe(&api.directory(), id)?))
}
