//! Handlers for the steps of the move from an old server: proxy, move, pause, cancel and finish.
//!
//! Invariants:
//! - No wave begins while a domain is preparing, and no domain leaves that state here during the waves. An
//!   operator points the host names to this server between the two steps.
//! - Each domain is changed by a command of its own, so an interrupted request can be repeated.

use super::progress::{Tally, progress};
use crate::domains::{claims, migration};
use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{JsonBody, PathParam, QueryParams};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{
    Change, Directory, DomainChange, DomainState, HostedDomain, MigrationChange, MoveChange, OldServerId,
    PARALLEL_MAX, PARALLEL_MIN, ServerChange, Waves, WavesChange, WavesPhase,
};
use estafette_types::{AccountId, DomainId};
use futures_util::StreamExt;
use std::sync::Arc;

/// The most domains that one request changes, and the most that it changes at once.
const DOMAINS_MAX: usize = 100;
const CONCURRENT_MAX: usize = 4;

type Progress = Result<Json<wire::OldServerProgress>, ApiError>;
type Outcomes = Result<Json<wire::Page<wire::DomainOutcome>>, ApiError>;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ProxyOldServer => proxy,
        op::MoveOldServer => start,
        op::ChangeOldServerMove => change,
        op::CancelOldServerMove => cancel,
        op::FinishOldServer => finish,
    ]
}

fn conflict(code: &'static str, message: impl ToString) -> Coded {
    Coded::new(StatusCode::CONFLICT, code, message)
}

fn is_running(waves: Waves) -> bool {
    matches!(waves.phase, WavesPhase::Moving | WavesPhase::Paused)
}

/// The next domains of a server that `is_wanted` accepts, and the cursor of those after them.
fn select(
    directory: &Directory,
    server: OldServerId,
    after: Option<&str>,
    is_wanted: impl Fn(&HostedDomain) -> bool,
) -> Result<(Vec<Arc<HostedDomain>>, Option<String>), ApiError> {
    let first = after.map_or(Ok(0), str::parse).map(DomainId);
    let first = first.map_err(|_| ApiError::field("after", "must be the `next` of the previous response"))?;
    let mut rest = directory.domains_of_old_server(server).filter(|one| one.id >= first && is_wanted(one));
    let domains = rest.by_ref().take(DOMAINS_MAX).cloned().collect();
    Ok((domains, rest.next().map(|domain| domain.id.0.to_string())))
}

/// Changes each domain, even if the change of another one is refused.
async fn change_each<F: Future<Output = Result<(), ApiError>>>(
    (domains, next): (Vec<Arc<HostedDomain>>, Option<String>),
    change: impl Fn(Arc<HostedDomain>) -> F,
) -> Outcomes {
    let names: Vec<String> = domains.iter().map(|domain| domain.name.to_string()).collect();
    let changes: Vec<_> = domains.into_iter().map(|domain| Box::pin(change(domain))).collect();
    let results: Vec<_> = futures_util::stream::iter(changes).buffered(CONCURRENT_MAX).collect().await;
    let outcomes = names
        .into_iter()
        .zip(results)
        .map(|(domain, result)| wire::DomainOutcome { domain, error: result.err().map(ApiError::into_body) });
    Ok(Json(wire::Page::with_next(outcomes.collect(), next)))
}

async fn proxy_domain(api: &Api, caller: Caller, domain: DomainId) -> Result<(), ApiError> {
    let state = Some(DomainState::Migrating);
    claims::prove_for_change(api, caller, domain, state, false).await?;
    let change = Change::ChangeDomain { domain, change: DomainChange { state, ..DomainChange::default() } };
    api.peers.change(caller.actor, caller.origin, change).await?;
    Ok(())
}

/// Handles [`op::ProxyOldServer`].
async fn proxy(
    State(api): State<Api>,
    caller: Caller,
    PathParam(name): PathParam<String>,
    QueryParams(query): QueryParams<wire::OldServerProxyQuery>,
) -> Outcomes {
    let (server, _) = super::find(&api.directory(), &name)?;
    let is_preparing = |domain: &HostedDomain| domain.state == DomainState::Preparing;
    let selected = select(&api.directory(), server, query.after.as_deref(), is_preparing)?;
    if !selected.0.is_empty() && is_running(api.directory().waves(server)) {
        let message = "the waves would move these domains before their host names lead here; wait for their \
                       end, or use `estafette old-server cancel`";
        return Err(conflict("waves-running", message).into());
    }
    change_each(selected, |domain| proxy_domain(&api, caller, domain.id)).await
}

async fn change_waves(
    api: &Api,
    caller: Caller,
    server: OldServerId,
    change: WavesChange,
) -> Result<(), ApiError> {
    api.peers.change(caller.actor, caller.origin, ServerChange::Waves(server, change).into()).await?;
    Ok(())
}

fn check_parallel(parallel: Option<u32>) -> Result<(), ApiError> {
    if parallel.is_some_and(|parallel| !(PARALLEL_MIN..=PARALLEL_MAX).contains(&parallel)) {
        return Err(ApiError::field("parallel", format!("must be from {PARALLEL_MIN} to {PARALLEL_MAX}")));
    }
    Ok(())
}

/// Handles [`op::MoveOldServer`].
async fn start(
    State(api): State<Api>,
    caller: Caller,
    PathParam(name): PathParam<String>,
    JsonBody(input): JsonBody<wire::NewOldServerMove>,
) -> Progress {
    let (server, _) = super::find(&api.directory(), &name)?;
    check_parallel(input.parallel)?;
    let anew = Waves { phase: WavesPhase::Moving, started_ms: u64::MAX, ..Waves::default() };
    let Tally { domains, left, .. } = Tally::of(&api, server, anew);
    if domains.preparing > 0 {
        let message = format!(
            "domains whose mail does not pass through this server yet: {}; run `estafette old-server proxy \
             {name}`, and point their host names here",
            domains.preparing
        );
        return Err(conflict("domains-preparing", message).value("count", domains.preparing).into());
    }
    if domains.migrating + domains.finishing == 0 {
        let message = format!("{name} has no domain that is still to be moved");
        return Err(conflict("no-migrating-domain", message).into());
    }
    if !input.force {
        super::check::require_passed(&api, server).await?;
    }
    if let Some(parallel) = input.parallel {
        change_waves(&api, caller, server, WavesChange::Limit { parallel, left }).await?;
    }
    change_waves(&api, caller, server, WavesChange::Start { left, is_forced: input.force }).await?;
    progress(&api, &name)
}

/// Handles [`op::ChangeOldServerMove`].
async fn change(
    State(api): State<Api>,
    caller: Caller,
    PathParam(name): PathParam<String>,
    JsonBody(input): JsonBody<wire::OldServerMoveUpdate>,
) -> Progress {
    let (server, _) = super::find(&api.directory(), &name)?;
    check_parallel(input.parallel)?;
    let waves = api.directory().waves(server);
    if input.paused.is_some() && !is_running(waves) {
        let message = format!("no waves are running; start them with `estafette old-server move {name}`");
        return Err(conflict("no-waves", message).into());
    }
    let left = Tally::of(&api, server, waves).left;
    if let Some(parallel) = input.parallel {
        change_waves(&api, caller, server, WavesChange::Limit { parallel, left }).await?;
    }
    if let Some(paused) = input.paused {
        let change = if paused { WavesChange::Pause } else { WavesChange::Resume { left } };
        change_waves(&api, caller, server, change).await?;
    }
    progress(&api, &name)
}

fn active_accounts(directory: &Directory, server: OldServerId) -> Vec<AccountId> {
    let server_of = |id| directory.old_server_id(directory.account(id)?.domain?);
    directory.active_moves().map(|(id, _)| id).filter(|id| server_of(*id) == Some(server)).collect()
}

/// Handles [`op::CancelOldServerMove`].
async fn cancel(State(api): State<Api>, caller: Caller, PathParam(name): PathParam<String>) -> Progress {
    let (server, _) = super::find(&api.directory(), &name)?;
    change_waves(&api, caller, server, WavesChange::Cancel).await?;
    let accounts = active_accounts(&api.directory(), server);
    for account in accounts {
        let change = MigrationChange::Account(account, MoveChange::Cancel);
        match api.peers.change(caller.actor, caller.origin, change.into()).await {
            // A refusal says that the account has moved or was deleted meanwhile.
            Ok(_) | Err(estafette_node::Error::Refused(_)) => {}
            Err(error) => return Err(error.into()),
        }
    }
    progress(&api, &name)
}

/// Handles [`op::FinishOldServer`].
async fn finish(
    State(api): State<Api>,
    caller: Caller,
    PathParam(name): PathParam<String>,
    QueryParams(query): QueryParams<wire::OldServerFinishQuery>,
) -> Outcomes {
    let selected = {
        let directory = api.directory();
        let (server, _) = super::find(&directory, &name)?;
        let is_due = |domain: &HostedDomain| {
            domain.state != DomainState::Live && directory.finishing_ms(domain.id).is_none()
        };
        select(&directory, server, query.after.as_deref(), is_due)?
    };
    change_each(selected, |domain| migration::finish_domain(&api, caller, domain, query.without_passwords))
        .await
}
