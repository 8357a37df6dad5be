//! Runs the check of a whole old server in the background, and keeps its result.
//!
//! A check runs on the node that was asked for it, and all nodes are asked for the latest one. The result
//! is derived and lives in memory, so after a restart the check is simply repeated.

use super::findings::errors;
use super::run::{Check, Scope};
use crate::{Api, ApiError, ListenerKind, Server};
use estafette_api_types::{self as wire, MoveCheckState};
use estafette_directory::{OldServer, OldServerId};
use estafette_node::admission::Claimant;
use estafette_node::job::Jobs;
use estafette_node::{AsJson, Channel, PeerCall};
use estafette_storage::now_ms;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};
use tokio::task::JoinHandle;

/// Asks a node for its check of a server.
const LATEST: PeerCall<OldServerId, AsJson<wire::MoveCheck>> =
    PeerCall::new("old-server-check", Channel::Bulk, Duration::from_secs(10));
/// The time after which a check begins no further domain or account.
const TIME_MAX: Duration = Duration::from_hours(12);
/// How long a result lets a move start.
const VALID_FOR: Duration = Duration::from_hours(1);
/// How long a result is shown at all. It names accounts, which may have been erased since.
const SHOWN_FOR: Duration = Duration::from_hours(24);
/// The most results that a node keeps. The oldest makes way.
const KEPT_MAX: usize = 16;

/// The checks of this node, one for each server.
#[derive(Default)]
pub(crate) struct Checks(Mutex<BTreeMap<OldServerId, Run>>);

struct Run {
    /// The totals, and after the end the result.
    shown: wire::MoveCheck,
    /// The [`Scope::version`] that is checked.
    version: u64,
    /// The check, for as long as its task has it.
    check: Weak<Check>,
    task: JoinHandle<()>,
    ended: Option<Instant>,
}

/// Ends the checks when the node stops, because their tasks hold its services.
struct Stop(Arc<Server>);

impl Drop for Stop {
    fn drop(&mut self) {
        self.0.move_checks.0.lock().values().for_each(|run| run.task.abort());
    }
}

/// Answers the other nodes, and runs checks, until the jobs stop.
pub(super) fn serve(server: &Arc<Server>, jobs: &mut Jobs) {
    server.peers.serve(LATEST, server, |server, _, id| async move {
        let api = Api { server: Arc::clone(&server), listener: ListenerKind::OtherNode };
        let shown = server.executor.run(Claimant::SERVER, Box::pin(async move { local(&api, id) }));
        AsJson(shown.await.unwrap_or_default())
    });
    jobs.keep(Arc::new(Stop(Arc::clone(server))));
}

impl Run {
    /// The totals and the progress. A task that has ended without a result leaves no check.
    fn progress(&self) -> wire::MoveCheck {
        let Some(check) = self.check.upgrade() else { return wire::MoveCheck::default() };
        wire::MoveCheck {
            checked_domains: check.checked_domains.load(Ordering::Relaxed),
            checked_accounts: check.checked_accounts.load(Ordering::Relaxed),
            ..self.shown.clone()
        }
    }
}

/// The check of a server on this node.
fn local(api: &Api, id: OldServerId) -> wire::MoveCheck {
    api.move_checks.0.lock().retain(|_, run| run.ended.is_none_or(|ended| ended.elapsed() < SHOWN_FOR));
    let (mut shown, version, ended) = match api.move_checks.0.lock().get(&id) {
        None => return wire::MoveCheck::default(),
        Some(run @ Run { ended: None, .. }) => return run.progress(),
        Some(Run { shown, version, ended: Some(ended), .. }) => (shown.clone(), *version, *ended),
    };
    let server = api.directory().old_server_by_id(id).cloned();
    let current = server.map(|server| Scope::whole(api, id, server).version(api));
    if ended.elapsed() > VALID_FOR || current != Some(version) {
        shown.state = MoveCheckState::Outdated;
    }
    shown
}

/// The running check of a server on any node, or else the one that began last.
pub(super) async fn latest(api: &Api, id: OldServerId) -> wire::MoveCheck {
    let (others, _) = api.peers.call_all(LATEST, api.peers.connected(), &id).await;
    let all = others.into_iter().map(|other| other.0).chain([local(api, id)]);
    all.max_by_key(|one| (one.state == MoveCheckState::Running, one.started_ms)).unwrap_or_default()
}

/// Starts a check on this node, unless one is running here, and returns its progress.
pub(super) fn start(api: &Api, id: OldServerId, server: Arc<OldServer>) -> Result<wire::MoveCheck, ApiError> {
    let scope = Scope::whole(api, id, server);
    let version = scope.version(api);
    let shown = wire::MoveCheck {
        state: MoveCheckState::Running,
        started_ms: Some(now_ms()),
        domains: scope.domains.len() as u64,
        accounts: scope.accounts.len() as u64,
        ..wire::MoveCheck::default()
    };
    let mut runs = api.move_checks.0.lock();
    if let Some(run) = runs.get(&id).filter(|run| run.ended.is_none() && !run.task.is_finished()) {
        return Ok(run.progress());
    }
    runs.remove(&id);
    if runs.len() >= KEPT_MAX {
        let ended = runs.iter().filter(|(_, run)| run.task.is_finished());
        let oldest = ended.min_by_key(|(_, run)| run.ended).map(|(id, _)| *id);
        runs.remove(&oldest.ok_or_else(super::busy)?);
    }
    let check = Arc::new(Check::new(api, scope, TIME_MAX));
    let weak = Arc::downgrade(&check);
    let executor = api.executor.clone();
    let task = tokio::spawn(async move {
        if executor.run(Claimant::SERVER, Box::pin(complete(check))).await.is_err() {
            tracing::warn!("the check of an old server was interrupted");
        }
    });
    runs.insert(id, Run { shown: shown.clone(), version, check: weak, task, ended: None });
    Ok(shown)
}

async fn complete(check: Arc<Check>) {
    let report = check.run().await;
    let has_errors = errors(&report.findings).next().is_some();
    if let Some(run) = check.api.move_checks.0.lock().get_mut(&check.scope.id) {
        run.shown = wire::MoveCheck {
            state: if has_errors { MoveCheckState::Failed } else { MoveCheckState::Passed },
            ended_ms: Some(now_ms()),
            bytes: report.bytes,
            findings: report.findings,
            ..run.progress()
        };
        run.ended = Some(Instant::now());
    }
}
