//! The failed logins of this node that the shared state does not have yet, and their replication.
//!
//! Invariant: a failure is seen exactly once. It moves from `collected` to `proposed`, and readers
//! ignore `proposed` from the moment at which the local replica includes it. Only a proposal whose
//! outcome stays unknown until the next flush is repeated, and may then count twice.

use crate::Authenticator;
use crate::failures::{BatchId, FailureCommand, FailureView};
use crate::limits::{self, Block, Counts, Pair, Selection, Tally};
use estafette_raft::Proposal;
use estafette_storage::now_ms;
use estafette_types::{AccountId, client_network};
use std::net::IpAddr;

/// The maximum number of counters with unreplicated failures. Failures of further pairs of address
/// and account are not counted until the next flush.
const PENDING_COUNTERS_MAX: usize = 100_000;

/// The unreplicated failures.
#[derive(Clone, Debug, Default)]
pub(crate) struct Pending {
    /// The failures since the last batch.
    pub(crate) collected: Tally,
    /// The last batch, until its proposal has succeeded.
    pub(crate) proposed: Tally,
    /// The ID of the last batch.
    pub(crate) batch: BatchId,
}

impl Pending {
    /// Ends a proposal that has failed: its failures are collected again, unless it took effect.
    fn recall(&mut self, replica: &FailureView) {
        let proposed = std::mem::take(&mut self.proposed);
        if proposed.len() > 0 && !replica.includes(self.batch) {
            proposed.iter().for_each(|(pair, count)| _ = self.collected.add(pair, count));
        }
    }
}

impl Authenticator {
    /// Proposes the failed logins that have not been replicated yet.
    ///
    /// # Errors
    /// If the shared-state group cannot commit them. They stay pending then.
    #[crate::boxed]
    pub async fn flush(&self) -> Result<(), estafette_raft::Error> {
        let _flushing = self.flushing.lock().await;
        let Some(command) = self.next_batch() else { return Ok(()) };
        match self.propose(&command).await {
            // A batch that cannot be applied is dropped, so that it does not block later ones.
            Err(error) if error.is_set_aside() => tracing::error!(%error, "counts of failed logins dropped"),
            outcome => outcome?,
        }
        self.pending.lock().proposed = Tally::default();
        Ok(())
    }

    /// Turns the collected failures into a batch, and returns its command.
    pub(crate) fn next_batch(&self) -> Option<FailureCommand> {
        let mut pending = self.pending.lock();
        pending.recall(&self.failures);
        if pending.collected.len() == 0 {
            return None;
        }
        let time_ms = now_ms().max(pending.batch.time_ms + 1);
        pending.batch = BatchId { node: self.peers.id().0, time_ms };
        pending.proposed = std::mem::take(&mut pending.collected);
        let failures = pending.proposed.iter().collect();
        Some(FailureCommand::Add { id: pending.batch, window_ms: self.window_ms(), failures })
    }

    pub(crate) async fn propose(&self, command: &FailureCommand) -> Result<(), estafette_raft::Error> {
        let proposal = Proposal { command: command.encode().into(), blobs: Vec::new() };
        self.shared_state.propose(proposal).await.map(drop)
    }

    /// Returns the blocks that are in force. This examines every counter, so it blocks.
    pub fn blocks(&self) -> Vec<Block> {
        // Logins do not wait while the copy is examined. It is current until the replica is locked.
        let pending = self.pending.lock();
        let copy = pending.clone();
        self.failures.with(self.window(), &copy, |tallies| {
            drop(pending);
            limits::blocks(tallies, &self.settings())
        })
    }

    /// Forgets the failed logins of `client` to `account` on all nodes. `None` matches all.
    ///
    /// # Errors
    /// If the shared-state group cannot commit the change. The call can be repeated.
    #[crate::boxed]
    pub async fn reset_failures(
        &self,
        client: Option<IpAddr>,
        account: Option<AccountId>,
    ) -> Result<(), estafette_raft::Error> {
        let selection = Selection { address: client.map(client_network), account };
        // A batch that is being proposed could follow the reset in the log, and restore the block.
        let _flushing = self.flushing.lock().await;
        {
            let mut pending = self.pending.lock();
            pending.recall(&self.failures);
            pending.collected.remove(selection);
        }
        self.propose(&FailureCommand::Reset(selection)).await
    }

    /// Counts a failure. `pair` is `None` for an exempt client.
    pub(crate) fn record_failure(&self, pair: Option<Pair>) {
        let Some(pair) = pair else { return };
        let collected = &mut self.pending.lock().collected;
        if collected.len() < PENDING_COUNTERS_MAX || collected.get(pair) > 0 {
            collected.add(pair, 1);
        }
    }

    /// Retracts a recorded failure, unless it has been proposed already.
    pub(crate) fn retract_failure(&self, pair: Option<Pair>) {
        if let Some(pair) = pair {
            self.pending.lock().collected.subtract(pair, 1);
        }
    }

    pub(crate) fn counts(&self, pair: Option<Pair>) -> Counts {
        let Some(pair) = pair else { return Counts::default() };
        self.failures.with(self.window(), &self.pending.lock(), |tallies| Counts::of(pair, tallies))
    }

    /// Returns the failures that are not in a batch yet.
    #[cfg(test)]
    pub(crate) fn unreplicated(&self) -> crate::failures::Failures {
        self.pending.lock().collected.iter().collect()
    }
}
