//! Moves one account to another shard while it is in use.
//!
//! 1. Copy passes send the rows that differ between source and target, until few remain.
//! 2. Cutover: the source is sealed against writes, and a final pass completes the target. Before
//!    that, every reachable replica of the target must have nearly caught up, because sessions
//!    continue there.
//! 3. The directory records the new shard. The target adopts the account, and the source is cleared
//!    later.
//!
//! Invariants:
//! - The directory decides the outcome. Any node may then bring the shards in line with it
//!   ([`estafette_mailstore::AccountLocator::reconcile`]).
//! - Each step follows from the stored state, so another node can continue the job. Two concurrent
//!   jobs are harmless: batches are numbered, and a postponed shard move gets a new id.
//! - While both groups are available, an account is sealed for at most [`CUTOVER_TIMEOUT`]. Then it
//!   is unsealed and the shard move starts again.
//! - Every wait is bounded. A job that cannot proceed reports why and frees its slot.

use super::scheduler::CONCURRENT_SHARD_MOVES;
use crate::ClusterController;
use crate::replicas::is_complete_replica;
use crate::throttle::pay;
use estafette_directory::{Change, Refusal as DirectoryRefusal, ShardMove};
use estafette_mailbox::{
    AccountRef, AccountState, Action, Batch, Refusal, Response, ShardMoveId, Transfer, TransferredRow, read,
};
use estafette_mailstore::{AccountLocator, shard_move_id};
use estafette_raft::{NewBlob, NodeId, Status, blocking};
use estafette_storage::BlobHash;
use estafette_types::ShardId;
use futures_util::StreamExt;
use futures_util::future::ready;
use futures_util::stream::FuturesUnordered;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The longest time for which an account is sealed.
const CUTOVER_TIMEOUT: Duration = Duration::from_secs(10);
/// The cutover begins only after a pass shorter than this, because the final pass takes about as
/// long.
const PASS_SHORT: Duration = Duration::from_millis(2_500);
/// The most rows that the last copy pass may have sent.
const ROWS_FEW: usize = 256;
/// From this pass on, a busy account is sealed however many rows differ, if the pass was short.
const PASSES_MANY: usize = 6;
/// After this many passes without a cutover, the job fails and is retried later.
const PASSES_MAX: usize = 30;
/// The interval between passes, and between checks of the target's blobs.
const PASS_INTERVAL: Duration = Duration::from_millis(100);
/// The interval between passes while the target is fetching blobs.
const BLOB_WAIT_INTERVAL: Duration = Duration::from_secs(2);
/// After this many such passes, the job frees its slot.
const BLOB_WAIT_PASSES_MAX: usize = 4;
/// How long the job waits for local replicas of both shards.
const REPLICA_TIMEOUT: Duration = Duration::from_secs(10);
/// The most rows and bytes in one batch.
const BATCH_ROWS: usize = 1024;
const BATCH_BYTES: usize = 128 * 1024;
/// The smallest batch, for low rate limits.
const BATCH_BYTES_MIN: usize = 4 * 1024;
/// The first backoff of the cleanup. It doubles with each attempt.
const CLEANUP_BACKOFF: Duration = Duration::from_millis(200);
/// Cleanup attempts, which take a few minutes together. Orphan cleanup handles what remains.
const CLEANUP_ATTEMPTS: u32 = 10;

/// Why a job stopped.
#[derive(Debug, thiserror::Error)]
enum JobError {
    /// The shard move was aborted, or postponed under a new id.
    #[error("the migration was aborted")]
    Cancelled,
    /// The account's state has changed, or the shard move's id was used before.
    #[error("a shard rejected a migration step: {0}")]
    Refused(Refusal),
    #[error("the cutover timed out, and the account accepts writes again")]
    CutoverTimeout,
    #[error("internal error while comparing the shards")]
    Panicked,
    /// This node is added to both groups as a learner for the shard move.
    #[error("this node has not caught up with the source and target shards yet")]
    NoLocalReplica,
    #[error(transparent)]
    NotReady(#[from] NotReady),
    #[error(transparent)]
    Mail(#[from] estafette_mailstore::Error),
    #[error(transparent)]
    Directory(#[from] estafette_node::Error),
}

/// Why the cutover cannot begin or finish yet.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
enum NotReady {
    #[error(
        "migration cannot converge: the account changes faster than it is copied; raise `--migration-rate` or retry later"
    )]
    Busy,
    #[error("one copy pass takes {} ms, which is too long for the cutover", .0.as_millis())]
    Long(Duration),
    #[error("the target shard has no leader")]
    NoLeader,
    #[error("node {0} has not caught up with the target shard yet")]
    Behind(NodeId),
    #[error("a majority of the target shard's replicas still lack blobs")]
    MissingBlobs,
}

impl From<estafette_mailbox::Error> for JobError {
    fn from(error: estafette_mailbox::Error) -> JobError {
        JobError::Mail(error.into())
    }
}

/// The result of one pass.
struct Pass {
    /// The number of rows that were sent.
    rows: usize,
    /// Its duration without the time spent throttled.
    busy: Duration,
}

impl Pass {
    /// Whether the cutover may follow this pass, which is pass `number`, counted from 1.
    fn allows_cutover(&self, number: usize) -> Result<(), NotReady> {
        if self.busy >= PASS_SHORT {
            return Err(NotReady::Long(self.busy));
        }
        if self.rows > ROWS_FEW && number < PASSES_MANY { Err(NotReady::Busy) } else { Ok(()) }
    }
}

/// The shard move of one account.
pub(crate) struct Job {
    cluster: Arc<ClusterController>,
    locator: AccountLocator,
    shard_move: ShardMove,
    of: ShardMoveId,
    from: AccountRef,
    to: AccountRef,
}

impl Job {
    pub(crate) fn new(cluster: Arc<ClusterController>, shard_move: ShardMove) -> Job {
        let at = |shard: ShardId| AccountRef { shard, account: shard_move.account };
        let locator = cluster.mail.locator().clone();
        Job {
            cluster,
            locator,
            shard_move,
            of: shard_move_id(&shard_move),
            from: at(shard_move.from),
            to: at(shard_move.to),
        }
    }

    /// Runs the shard move up to the directory's decision, and returns the error that stopped it, if
    /// any. [`Job::clean_up`] updates the shards afterwards.
    pub(crate) async fn run(self) -> Option<String> {
        let account = self.shard_move.account.0;
        let from = self.from.shard.0;
        let to = self.to.shard.0;
        let mut was_closing = false;
        match self.move_accounts(&mut was_closing).await {
            Ok(()) => None,
            Err(JobError::Cancelled) => {
                tracing::info!(account, from, to, "migration aborted");
                None
            }
            Err(stop) => {
                let is_sealed =
                    self.state(self.from).is_ok_and(|at| at == Some((AccountState::Sealed, self.of)));
                // Postponing unseals a source that is sealed or may still become so, and replaces a
                // used-up id. The directory rejects it for a shard move that has finished.
                if was_closing || is_sealed || matches!(stop, JobError::Refused(Refusal::NoShardMove)) {
                    self.postpone().await;
                }
                Some(stop.to_string())
            }
        }
    }

    async fn postpone(&self) {
        match self.cluster.peers.system_change(Change::RestartShardMove(self.shard_move)).await {
            Ok(_) | Err(estafette_node::Error::Refused(_)) => {}
            Err(error) => {
                tracing::warn!(account = self.shard_move.account.0, %error, "cannot postpone the migration")
            }
        }
    }

    /// Brings both shards in line with the directory's decision, with retries.
    pub(crate) async fn clean_up(self) {
        let mut pause = CLEANUP_BACKOFF;
        for _ in 0..CLEANUP_ATTEMPTS {
            match self.follow().await {
                Ok(()) => return,
                Err(stop) => {
                    tracing::debug!(account = self.shard_move.account.0, %stop, "migration cleanup failed; will retry")
                }
            }
            tokio::time::sleep(pause).await;
            pause = pause.saturating_mul(2);
        }
        tracing::warn!(
            account = self.shard_move.account.0,
            "migration cleanup gave up; orphan cleanup will finish it"
        );
    }

    /// Settles the shard that serves the account first, independently of the other.
    async fn follow(&self) -> Result<(), JobError> {
        self.wait_for_replicas().await?;
        self.cluster.peers.control().read_barrier().await.map_err(estafette_mailstore::Error::from)?;
        if self.locator.of(self.shard_move.account) == Some(self.to) {
            self.locator.reconcile(self.to).await?;
            self.check_blobs(0).await?;
            self.locator.reconcile(self.from).await?;
        } else {
            let stays = self.locator.clean_up_aborted(&self.shard_move).await;
            self.locator.reconcile(self.from).await?;
            stays?;
            self.locator.reconcile(self.to).await?;
        }
        Ok(())
    }

    fn is_current(&self) -> bool {
        self.cluster.peers.directory().read().shard_move_of(self.shard_move.account) == Some(&self.shard_move)
    }

    fn state(&self, at: AccountRef) -> Result<Option<(AccountState, ShardMoveId)>, JobError> {
        Ok(read::state(self.cluster.mail.store(), at)?)
    }

    async fn fresh(&self) -> Result<(), JobError> {
        self.cluster.mail.shards().read_barrier(self.from.shard).await?;
        self.cluster.mail.shards().read_barrier(self.to.shard).await?;
        if self.is_current() { Ok(()) } else { Err(JobError::Cancelled) }
    }

    /// Waits until this node has caught up with both shards.
    async fn wait_for_replicas(&self) -> Result<(), JobError> {
        let until = Instant::now() + REPLICA_TIMEOUT;
        while ![self.from, self.to].iter().all(|at| self.cluster.mail.shards().is_local(at.shard)) {
            if Instant::now() >= until {
                return Err(JobError::NoLocalReplica);
            }
            tokio::time::sleep(PASS_INTERVAL).await;
        }
        Ok(())
    }

    async fn step(&self, at: AccountRef, action: Action) -> Result<(), JobError> {
        let blobs = referenced_blobs(&action);
        match self.cluster.mail.shards().mailbox(at, action, blobs).await? {
            Response::Refused(Refusal::NoAccount) => Err(JobError::Cancelled),
            Response::Refused(refusal) => Err(JobError::Refused(refusal)),
            _ => Ok(()),
        }
    }

    /// `is_closing` is set before the account can become sealed.
    async fn move_accounts(&self, is_closing: &mut bool) -> Result<(), JobError> {
        self.wait_for_replicas().await?;
        self.fresh().await?;
        if self.locator.awaits_data(self.from.account) {
            return Err(estafette_mailstore::Error::AwaitingData(self.from.account).into());
        }
        if self.state(self.from)? != Some((AccountState::Sealed, self.of)) {
            // Clean up after an earlier shard move.
            self.locator.reconcile(self.from).await?;
            self.locator.reconcile(self.to).await?;
            self.step(self.from, Action::Ensure).await?;
            self.copy_passes().await?;
        }
        *is_closing = true;
        tokio::time::timeout(CUTOVER_TIMEOUT, self.cutover()).await.unwrap_or(Err(JobError::CutoverTimeout))
    }

    /// Runs copy passes until few rows differ and the target is ready for the cutover.
    async fn copy_passes(&self) -> Result<(), JobError> {
        let mut unready = NotReady::Busy;
        let mut lacking = 0;
        for number in 1..=PASSES_MAX {
            self.fresh().await?;
            let pass = self.send(None).await?;
            let found = match pass.allows_cutover(number) {
                Ok(()) => self.check_target().await,
                unready => unready,
            };
            match found {
                Ok(()) => return Ok(()),
                Err(why) => unready = why,
            }
            let lacks_blobs = unready == NotReady::MissingBlobs;
            lacking += usize::from(lacks_blobs);
            if lacking == BLOB_WAIT_PASSES_MAX {
                break;
            }
            tokio::time::sleep(if lacks_blobs { BLOB_WAIT_INTERVAL } else { PASS_INTERVAL }).await;
        }
        Err(unready.into())
    }

    /// Seals the source, sends the final pass, and commits the decision to the directory.
    async fn cutover(&self) -> Result<(), JobError> {
        let since = Instant::now();
        self.step(self.from, Action::Seal { of: self.of }).await?;
        self.fresh().await?;
        if self.state(self.to)? != Some((AccountState::Ready, self.of)) {
            let source = read::account_row(self.cluster.mail.store(), self.from)?;
            let source =
                source.filter(|row| row.state == AccountState::Sealed && row.last_shard_move == self.of);
            let source = source.ok_or(JobError::Refused(Refusal::NoShardMove))?;
            self.send(Some(source.encode())).await?;
        }
        // The cutover timeout bounds this loop. A replica that lacks entries does not know which
        // blobs it lacks.
        let sent = self.target().await.ok().and_then(|status| status.last).unwrap_or(u64::MAX);
        while self.check_blobs(sent).await.is_err() {
            tokio::time::sleep(PASS_INTERVAL).await;
        }
        match self.cluster.peers.system_change(Change::FinishShardMove(self.shard_move)).await {
            Err(estafette_node::Error::Refused(
                DirectoryRefusal::NoShardMove | DirectoryRefusal::UnknownAccount,
            )) => {
                return Err(JobError::Cancelled);
            }
            finished => drop(finished?),
        }
        let sealed_ms = u64::try_from(since.elapsed().as_millis()).unwrap_or(u64::MAX);
        let account = self.shard_move.account.0;
        let from = self.from.shard.0;
        let to = self.to.shard.0;
        tracing::info!(account, from, to, sealed_ms, "migration finished");
        metrics::histogram!("estafette_migration_cutover_duration_seconds").record(since.elapsed());
        Ok(())
    }

    /// Runs one pass. `whole` is the account's encoded source row, given only for the final pass.
    async fn send(&self, whole: Option<Vec<u8>>) -> Result<Pass, JobError> {
        let mut after = read::account_row(self.cluster.mail.store(), self.to)?.map_or(0, |row| row.installed);
        let mut transfer = Transfer::new(self.from, self.to);
        let mut pass = Pass { rows: 0, busy: Duration::ZERO };
        let is_sealed = whole.is_some();
        loop {
            let since = Instant::now();
            // The final pass is not throttled.
            let bytes_max = if is_sealed { BATCH_BYTES } else { self.batch_bytes() };
            // One view per batch: a pass may take hours, and a view keeps old rows from being
            // compacted away.
            let view = self.cluster.mail.store().view();
            let compared = blocking(self.cluster.mail.store(), move || {
                let batch = transfer.next(&view, BATCH_ROWS, bytes_max);
                (transfer, batch)
            });
            let batch;
            (transfer, batch) = compared.await.map_err(|_| JobError::Panicked)?;
            let Batch { rows, bytes, last } = batch?;
            #[cfg(feature = "planted")]
            let rows = if is_sealed && estafette_storage::planted::is("final-pass-skipped") {
                Vec::new()
            } else {
                rows
            };
            let whole = whole.clone().filter(|_| last);
            if !rows.is_empty() || whole.is_some() {
                pass.rows = pass.rows.saturating_add(rows.len());
                let action = Action::Install { of: self.of, after, rows, whole };
                self.step(self.to, action).await?;
                after = after.saturating_add(1);
                metrics::counter!("estafette_migration_copied_bytes_total").increment(bytes as u64);
            }
            pass.busy = pass.busy.saturating_add(since.elapsed());
            if last {
                return Ok(pass);
            }
            if !self.is_current() {
                return Err(JobError::Cancelled);
            }
            if !is_sealed {
                self.pause(bytes).await;
            }
        }
    }

    /// The bytes that the rate limit allows in about one second.
    fn batch_bytes(&self) -> usize {
        let kib = usize::try_from(self.cluster.peers.directory().read().shard_move_rate_kib())
            .unwrap_or(usize::MAX);
        kib.saturating_mul(1024).clamp(BATCH_BYTES_MIN, BATCH_BYTES)
    }

    /// Sleeps as long as the rate limit requires. The limit may change meanwhile.
    async fn pause(&self, bytes: usize) {
        let mut rest = (bytes as u64).saturating_mul(CONCURRENT_SHARD_MOVES as u64);
        while self.is_current() {
            let rate =
                u64::from(self.cluster.peers.directory().read().shard_move_rate_kib()).saturating_mul(1024);
            let Some((pause, paid)) = pay(rest, rate) else { return };
            tokio::time::sleep(pause).await;
            rest = rest.saturating_sub(paid);
        }
    }

    async fn target(&self) -> Result<Status, NotReady> {
        let group = self.cluster.peers.shard_group(self.to.shard);
        self.cluster.peers.leader_status(group).await.ok_or(NotReady::NoLeader)
    }

    /// Checks that all reachable replicas of the target have nearly caught up, and that it has its
    /// blobs.
    async fn check_target(&self) -> Result<(), NotReady> {
        let status = self.target().await?;
        let behind = |node: &NodeId| self.cluster.peers.reaches(*node) && !status.is_caught_up(*node);
        match status.members.iter().map(|member| member.node).find(behind) {
            Some(node) => Err(NotReady::Behind(node)),
            None => self.check_blobs_on(&status, 0).await,
        }
    }

    /// Checks that a quorum of the target has the log up to index `sent`, and every blob that it
    /// refers to.
    async fn check_blobs(&self, sent: u64) -> Result<(), NotReady> {
        self.check_blobs_on(&self.target().await?, sent).await
    }

    async fn check_blobs_on(&self, status: &Status, sent: u64) -> Result<(), NotReady> {
        let voting = status.voter_ids();
        let has = |node: &NodeId| {
            let mut members = status.members.iter().filter(|member| member.node == *node);
            members.any(|member| member.match_index.is_some_and(|index| index >= sent))
        };
        // Slow nodes are not waited for once a quorum has confirmed.
        let asked = voting
            .iter()
            .filter(|node| has(node))
            .map(|node| is_complete_replica(&self.cluster.peers, status, *node));
        let answers = asked.collect::<FuturesUnordered<_>>();
        let enough = voting.len() / 2 + 1;
        let whole = answers.filter(|whole| ready(*whole)).take(enough).count().await;
        if whole == enough { Ok(()) } else { Err(NotReady::MissingBlobs) }
    }
}

/// The blobs that the rows refer to, without content. A replica records with the entry which ones
/// it lacks, so that they are fetched and the replica does not count as complete before.
fn referenced_blobs(action: &Action) -> Vec<NewBlob> {
    let Action::Install { rows, .. } = action else { return Vec::new() };
    let blobs: BTreeMap<BlobHash, u64> = rows.iter().filter_map(TransferredRow::blob).collect();
    blobs.into_iter().map(|(hash, size)| NewBlob::absent(hash, Some(size))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_account_is_not_sealed_for_a_pass_that_takes_long() {
        let pass = |rows, ms| Pass { rows, busy: Duration::from_millis(ms) };
        assert_eq!(pass(0, 100).allows_cutover(1), Ok(()));
        assert_eq!(pass(0, 9_000).allows_cutover(1), Err(NotReady::Long(Duration::from_secs(9))));
        assert_eq!(pass(5_000, 100).allows_cutover(1), Err(NotReady::Busy));
        assert_eq!(pass(5_000, 100).allows_cutover(PASSES_MANY), Ok(()));
        assert!(pass(5_000, 9_000).allows_cutover(PASSES_MANY).is_err());
    }
}
