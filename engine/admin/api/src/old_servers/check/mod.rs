//! The check before a move, and the refusal to start against its findings (decision 118).
//!
//! One [`run::Check`] covers the services and the trust of the old server as every node sees them, the
//! DNS and the certificates of each domain, and the login name and the room of each mailbox. It serves a
//! whole old server in the background, and a domain or a batch within its request.
//!
//! Invariants:
//! - The check changes nothing on the old server. Here it only makes the first DKIM key of a domain.
//! - It passes only if it has tried every domain and every account for which a password is known.

mod background;
mod domains;
mod findings;
mod mailboxes;
mod nodes;
mod one_domain;
mod probe;
mod room;
mod run;

pub(crate) use background::Checks;
pub(crate) use one_domain::{Selected, check_batch};

use crate::http::error::Coded;
use crate::http::extract::PathParam;
use crate::router::{Route, routes};
use crate::{Api, ApiError, Server};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types::operations as op;
use estafette_api_types::{self as wire, MoveCheckState};
use estafette_directory::OldServerId;
use estafette_node::job::Jobs;
use one_domain::test;
use std::collections::BTreeSet;
use std::sync::Arc;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::StartOldServerCheck => start,
        op::ShowOldServerCheck => show,
        op::TestOldServer => test,
    ]
}

/// Answers the other nodes, and runs checks, until the jobs stop.
pub(crate) fn serve(server: &Arc<Server>, jobs: &mut Jobs) {
    nodes::serve(server);
    background::serve(server, jobs);
}

/// The refusal to move something, for reasons that are whole sentences.
pub(crate) fn failed(reasons: &str) -> Coded {
    Coded::new(StatusCode::CONFLICT, "move-check-failed", format!("{reasons} Use --force to start anyway."))
}

fn refusal(findings: &[wire::MoveFinding]) -> ApiError {
    let reasons: String = findings::errors(findings).map(|one| findings::sentence(one) + "\n").collect();
    let topics: BTreeSet<&str> = findings::errors(findings).map(|one| one.topic.as_str()).collect();
    let message = format!("the check before the move has failed:\n{reasons}Use --force to start anyway.");
    Coded::new(StatusCode::CONFLICT, "move-check-failed", message).value("topics", topics).into()
}

fn busy() -> ApiError {
    let message = "this node is checking too many old servers; try again when a check has ended";
    Coded::new(StatusCode::TOO_MANY_REQUESTS, "move-check-busy", message).into()
}

/// Refuses to move the domains of a server, unless its latest check has passed and is current.
pub(crate) async fn require_passed(api: &Api, id: OldServerId) -> Result<(), ApiError> {
    let check = background::latest(api, id).await;
    match check.state {
        MoveCheckState::Passed => Ok(()),
        MoveCheckState::Failed => Err(refusal(&check.findings)),
        MoveCheckState::None | MoveCheckState::Running | MoveCheckState::Outdated => {
            let message =
                "the old server has no current check; run `estafette old-server check`, or use --force";
            Err(Coded::new(StatusCode::CONFLICT, "move-check-needed", message).into())
        }
    }
}

/// Handles [`op::StartOldServerCheck`].
async fn start(
    State(api): State<Api>,
    PathParam(name): PathParam<String>,
) -> Result<Json<wire::MoveCheck>, ApiError> {
    let (id, server) = super::find(&api.directory(), &name)?;
    let latest = background::latest(&api, id).await;
    if latest.state == MoveCheckState::Running {
        return Ok(Json(latest));
    }
    Ok(Json(background::start(&api, id, server)?))
}

/// Handles [`op::ShowOldServerCheck`].
async fn show(
    State(api): State<Api>,
    PathParam(name): PathParam<String>,
) -> Result<Json<wire::MoveCheck>, ApiError> {
    let (id, _) = super::find(&api.directory(), &name)?;
    Ok(Json(background::latest(&api, id).await))
}
