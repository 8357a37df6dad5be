//! Fills a new cluster from a backup while it serves (decision 160).
//!
//! The [offline step](crate::rebuild) restores the directory, and records an order in it. The leader of the
//! control group places the shards once enough nodes have joined (`coordinator`). One replica of each shard
//! writes its rows (`rows`), and the others take a snapshot. The shard then serves. Every replica reads the
//! messages of its shards from the repository, the newest first (`mail`), and any that a client wants at once.
//!
//! Invariants:
//! - All steps follow from the directory and the stores, so a restore survives restarts and lost nodes.
//! - A shard serves only with all its rows, and acknowledges new mail only on a majority of its replicas.
//! - The backup stays pinned until every replica has all its messages.

mod coordinator;
mod mail;
mod order;
mod rows;
mod source;

pub(crate) use order::{Access, Order};
pub(crate) use rows::write as write_rows;
pub(crate) use source::FOLDER;

use crate::source::CALL_TIMEOUT;
use crate::{Backups, Error, Requester};
use estafette_api_types as wire;
use estafette_directory::{Change, Refusal, RestoreChange};
use estafette_node::job::Jobs;
use estafette_node::{AsJson, Channel, PeerCall};
use estafette_storage::BlobHash;
use estafette_types::ShardId;
use parking_lot::Mutex;
use source::Source;
use std::collections::BTreeSet;
use std::sync::Arc;
use tokio::sync::Semaphore;

/// The most packs that a node reads for its clients at once.
const READS_MAX: usize = 8;
/// The most problems that a node reports.
const PROBLEMS_MAX: usize = 20;

/// Asks a node for its progress, and for the shards that it serves.
const REPORT: PeerCall<(), (AsJson<wire::NodeRestore>, Vec<ShardId>)> =
    PeerCall::new("restore-report", Channel::Bulk, CALL_TIMEOUT);

/// This node's part in a restore.
pub(crate) struct Restoring {
    source: Mutex<Option<Arc<Source>>>,
    /// The results of the rows that this node has written.
    progress: crate::run::Progress,
    report: Mutex<wire::NodeRestore>,
    reads: Semaphore,
}

impl Default for Restoring {
    fn default() -> Restoring {
        let (source, progress, report) = Default::default();
        Restoring { source, progress, report, reads: Semaphore::new(READS_MAX) }
    }
}

impl Backups {
    /// Describes the restore that is filling the cluster.
    #[crate::boxed]
    pub async fn cluster_restore(&self) -> wire::ClusterRestore {
        let peers = self.live.mail.peers();
        let Some(record) = peers.directory().read().cluster_restore().cloned() else {
            return wire::ClusterRestore::default();
        };
        let reachable = Vec::from_iter(peers.members().into_iter().filter(|node| peers.reaches(*node)));
        let (reports, _) = peers.call_all(REPORT, reachable, &()).await;
        let served = BTreeSet::from_iter(reports.iter().flat_map(|(_, shards)| shards).copied());
        let nodes = Vec::from_iter(reports.into_iter().map(|(report, _)| report.0));
        let has_answered = |id: &u64| nodes.iter().any(|report| report.node == *id);
        let silent_nodes =
            peers.members().into_iter().map(|node| node.0).filter(|id| !has_answered(id)).collect();
        let directory = peers.directory().read();
        let waits =
            |shard: &&ShardId| !served.contains(shard) || directory.shard_state(**shard).is_unavailable;
        let waiting_shards = Vec::from_iter(directory.shards().iter().filter(waits).map(|shard| shard.0));
        let phase = match (record.is_placed, waiting_shards.is_empty()) {
            (false, _) => wire::RestorePhase::Nodes,
            (true, false) => wire::RestorePhase::Mailboxes,
            (true, true) => wire::RestorePhase::Messages,
        };
        wire::ClusterRestore {
            phase,
            backup: Some(record.backup),
            began_ms: Some(record.began_ms),
            nodes_wanted: record.nodes,
            allow_missing: record.allow_missing,
            waiting_shards,
            awaiting_accounts: directory.accounts_awaiting_data().count() as u64,
            messages: nodes.iter().map(|report| report.messages).sum(),
            missing_messages: nodes.iter().map(|report| report.missing_messages).sum(),
            nodes,
            silent_nodes,
        }
    }

    /// Changes the options of the restore.
    ///
    /// # Errors
    /// [`Error::Peers`] if there is no restore, or the directory fails.
    #[crate::boxed]
    pub async fn amend_restore(&self, request: &wire::RestoreAmendment, by: Requester) -> Result<(), Error> {
        let peers = self.live.mail.peers();
        peers.directory_barrier().await?;
        let record = peers.directory().read().cluster_restore().cloned();
        let record = record.ok_or(estafette_node::Error::from(Refusal::NotRestoring))?;
        let nodes = request.nodes.unwrap_or(record.nodes);
        let allow_missing = request.allow_missing.unwrap_or(record.allow_missing);
        peers
            .change(by.actor, by.origin, Change::Restore(RestoreChange::Amend { nodes, allow_missing }))
            .await?;
        Ok(())
    }

    /// Copies blobs from the backup that is being restored to the store. Returns `None` if it has none of them.
    pub(crate) async fn supply_from_restore(self: Arc<Self>, wanted: Vec<BlobHash>) -> Option<Vec<BlobHash>> {
        let _reading = self.restoring.reads.acquire().await.ok()?;
        let backups = Arc::clone(&self);
        let read = move || Source::of(&backups)?.fetch(&backups.live, &wanted);
        let found = tokio::task::spawn_blocking(read).await.ok()?;
        let found =
            found.inspect_err(|error| tracing::warn!(%error, "cannot read a message from the backup"));
        found.ok().filter(|found| !found.is_empty())
    }

    fn own_restore_report(&self) -> wire::NodeRestore {
        let mut report = self.restoring.report.lock().clone();
        report.node = self.live.mail.peers().id().0;
        report.error =
            report.error.or_else(|| self.rebuilds.lock().values().find_map(|one| one.error.clone()));
        report.problems.extend(self.restoring.progress.lock().problems.iter().take(PROBLEMS_MAX).cloned());
        report
    }
}

pub(crate) fn serve(backups: &Arc<Backups>) {
    let peers = backups.live.mail.peers();
    peers.serve(REPORT, backups, |backups, _, ()| async move {
        (AsJson(backups.own_restore_report()), backups.live.mail.shards().all())
    });
}

pub(crate) fn start(backups: &Arc<Backups>, jobs: &mut Jobs) {
    coordinator::start(backups, jobs);
    mail::start(backups, jobs);
}
