//! Rebuilds one shard that has lost its quorum, while the others serve (decision 159).
//!
//! The operator's request chooses the source (`plan`), and records it in the directory with a new generation
//! of the shard's group. A job on the chosen node makes the first replica (`seed`). The reconciler then adds
//! the others, as for any shard with too few.
//!
//! Invariants:
//! - All steps follow from the directory and can be repeated, so a restart does not end a rebuild.
//! - No UID or ModSeq that the lost group may have assigned is assigned again.
//! - An account whose rows were not found awaits its data, and never looks empty.

mod plan;
mod seed;

pub(crate) use plan::has_survivor;

use crate::run::Progress;
use crate::source::CALL_TIMEOUT;
use crate::{Backups, Error, Requester};
use estafette_api_types as wire;
use estafette_directory::{Change, ShardChange};
use estafette_node::job::{Done, Job, JobResult, Jobs, Pause};
use estafette_node::{AsJson, Channel, PeerCall};
use estafette_types::ShardId;
use futures_util::{StreamExt as _, stream};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The interval while a restore waits for its nodes, and all users for their mailboxes.
const RESTORE_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The most accounts that a report names.
const NAMED_MAX: usize = 1_000;

/// Asks a node for the results and the last error of its rebuild of a shard, in one generation.
const REPORT: PeerCall<(ShardId, u16), Option<AsJson<Outcome>>> =
    PeerCall::new("shard-rebuild-report", Channel::Bulk, CALL_TIMEOUT);

/// The results of an attempt, and its error.
type Outcome = (wire::BackupResult, Option<String>);

/// The latest attempt of this node at each shard. It is forgotten when the node stops.
pub(crate) type Reports = Mutex<BTreeMap<ShardId, Report>>;

pub(crate) struct Report {
    generation: u16,
    progress: Progress,
    pub(crate) error: Option<String>,
}

impl Backups {
    /// Says what a rebuild of a shard would keep and lose, and begins it unless the request is a dry run.
    ///
    /// # Errors
    /// [`Error::Invalid`] if the shard has a quorum, or has no source; [`Error::Peers`] if the directory
    /// refuses the change.
    #[crate::boxed]
    pub async fn rebuild_shard(
        &self,
        request: &wire::NewShardRebuild,
        by: Requester,
    ) -> Result<wire::ShardRebuildPlan, Error> {
        let (plan, rebuild) = plan::choose(self, request).await?;
        if request.expected_source.is_some_and(|expected| expected != plan.source) {
            return Err(Error::Invalid(
                "the best source has changed meanwhile; run the command again".to_owned(),
            ));
        }
        if !request.dry_run {
            let change = ShardChange::BeginRebuild { generation: plan.generation, rebuild };
            let change = Change::Shard(ShardId(request.shard), change);
            self.live.mail.peers().change(by.actor, by.origin, change).await?;
        }
        Ok(plan)
    }

    /// Describes the latest rebuild of a shard.
    ///
    /// # Errors
    /// [`Error::Raft`] if the directory is unavailable.
    #[crate::boxed]
    pub async fn shard_rebuild(&self, shard: ShardId) -> Result<wire::ShardRebuildStatus, Error> {
        let peers = self.live.mail.peers();
        peers.directory_barrier().await?;
        let state = peers.directory().read().shard_state(shard);
        let nodes = peers.members().into_iter().filter(|node| peers.reaches(*node)).collect();
        let (reports, _) = peers.call_all(REPORT, nodes, &(shard, state.generation)).await;
        let (result, error) = reports.into_iter().flatten().next().map(|report| report.0).unwrap_or_default();
        let node = state.rebuild.as_ref().map(|rebuild| rebuild.node);
        let silent =
            node.filter(|node| !peers.reaches(*node)).map(|node| format!("node {node} is unreachable"));
        let directory = peers.directory().read();
        let awaiting = directory.accounts_awaiting_data().filter_map(|id| directory.peek_account(id));
        let mut awaiting = awaiting.filter(|account| account.shard == Some(shard));
        let names = awaiting.by_ref().take(NAMED_MAX).map(|account| directory.address_or_username(&account));
        let awaiting_data: Vec<String> = names.collect();
        Ok(wire::ShardRebuildStatus {
            shard: shard.0,
            generation: state.generation,
            node: node.map(|node| node.0),
            error: silent.or(error).filter(|_| node.is_some()),
            awaiting_count: (awaiting_data.len() + awaiting.count()) as u64,
            awaiting_data,
            result,
        })
    }
}

pub(crate) fn serve(backups: &Arc<Backups>) {
    plan::serve(backups);
    backups.live.mail.peers().serve(REPORT, backups, |backups, _, (shard, generation)| async move {
        let reports = backups.rebuilds.lock();
        let report = reports.get(&shard).filter(|report| report.generation == generation)?;
        Some(AsJson((report.progress.lock().clone(), report.error.clone())))
    });
}

pub(crate) fn start(backups: &Arc<Backups>, jobs: &mut Jobs) {
    jobs.add(Job::every("shard-rebuild", POLL_INTERVAL).at_once(), backups, run);
}

/// Makes the first replica of each shard that the directory assigns to this node.
async fn run(backups: Arc<Backups>) -> JobResult {
    let mail = &backups.live.mail;
    let shards = mail.directory().read().shards().to_vec();
    let is_placed = mail.directory().read().cluster_restore().map(|restore| restore.is_placed);
    if is_placed == Some(false) {
        return Ok(Pause(RESTORE_POLL_INTERVAL));
    }
    // All users wait for a restore, whereas a rebuild must leave room for the shards that serve.
    let at_once = if is_placed.is_some() { crate::run::threads() } else { 1 };
    let attempts = stream::iter(shards).map(|shard| attempt(Arc::clone(&backups), shard));
    let results: Vec<JobResult> = attempts.buffer_unordered(at_once).collect().await;
    results.into_iter().find(Result::is_err).unwrap_or(Ok(Done))
}

/// Makes the first replica of `shard`, if the directory assigns that to this node.
async fn attempt(backups: Arc<Backups>, shard: ShardId) -> JobResult {
    let mail = &backups.live.mail;
    let state = mail.directory().read().shard_state(shard);
    let set_error = |error| {
        backups.rebuilds.lock().entry(shard).and_modify(|report| report.error = error);
    };
    let Some(rebuild) = state.rebuild.filter(|rebuild| rebuild.node == mail.peers().id()) else {
        // Another node has taken over, or the failure has passed.
        set_error(None);
        return Ok(Done);
    };
    // The controller closes the replica of the former group first.
    if mail.shards().is_open(shard) {
        return Ok(Done);
    }
    let generation = state.generation;
    let progress = Progress::default();
    backups
        .rebuilds
        .lock()
        .insert(shard, Report { generation, progress: Arc::clone(&progress), error: None });
    let seed =
        seed::Seed { backups: Arc::clone(&backups), shard, generation, source: rebuild.source, progress };
    if let Err(error) = tokio::task::spawn_blocking(move || seed.run()).await? {
        set_error(Some(error.to_string()));
        return Err(format!("shard {shard}: {error}").into());
    }
    tracing::info!(%shard, "shard rebuilt");
    Ok(Done)
}
