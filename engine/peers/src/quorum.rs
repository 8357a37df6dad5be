//! Detects quorum loss, so that a partitioned node fails at once and clients move to another node.
//!
//! Waiting for a leader is right during an election and just after a connection broke, so the loss
//! must last some seconds. Safety does not depend on this module: nothing commits without a quorum.

use crate::Peers;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// Consecutive checks without a quorum after which requests stop waiting for one.
const FAILED_CHECKS: u32 = 5;

impl Peers {
    /// Whether this node has had no quorum for some seconds and has none now. Cheap while it has one.
    pub fn is_partitioned(&self) -> bool {
        self.quorum_lost.load(Ordering::Relaxed) && self.has_no_quorum()
    }

    /// Fails at once where waiting for a leader would time out.
    ///
    /// # Errors
    /// [`estafette_raft::Error::Unavailable`] if the node [is partitioned](Peers::is_partitioned).
    pub fn require_quorum(&self) -> Result<(), estafette_raft::Error> {
        match self.is_partitioned() {
            true => Err(estafette_raft::Error::Unavailable { group: self.control.group().id() }),
            false => Ok(()),
        }
    }

    /// Whether this node has no quorum, and for now lets IMAP and POP3 read its own replicas.
    pub fn serves_stale_reads(&self) -> bool {
        self.stale_reads.load(Ordering::Relaxed) && self.has_no_quorum()
    }

    /// Describes the quorum of the control group that this node waits for, as the object of "waits for".
    pub fn describe_quorum(&self) -> String {
        let voters = self.control.group().status().voter_ids();
        let missing: Vec<String> =
            voters.iter().filter(|node| !self.reaches(**node)).map(ToString::to_string).collect();
        let (all, reachable) = (voters.len(), voters.len() - missing.len());
        match all {
            0 => "the leader of the cluster to add it".to_owned(),
            _ if reachable > all / 2 => "the election of a leader".to_owned(),
            _ => format!(
                "a quorum: it reaches {reachable} of {all} voters (unreachable nodes: {})",
                missing.join(", ")
            ),
        }
    }

    /// Whether no group of this node has a quorum. A group whose members are unknown may have one.
    fn has_no_quorum(&self) -> bool {
        self.raft.groups().iter().all(|group| {
            let voters = group.status().voter_ids();
            !voters.is_empty()
                && voters.iter().filter(|node| self.reaches(**node)).count() <= voters.len() / 2
        })
    }
}

pub(crate) async fn monitor(peers: Arc<Peers>) {
    let (mut failed, mut had_quorum) = (0_u32, tokio::time::Instant::now());
    loop {
        tokio::time::sleep(CHECK_INTERVAL).await;
        failed = if peers.is_joined() && peers.has_no_quorum() { failed.saturating_add(1) } else { 0 };
        let is_lost = failed >= FAILED_CHECKS;
        if failed == 0 {
            had_quorum = tokio::time::Instant::now();
        }
        let is_recent = peers.stale_reads_for.get().is_some_and(|limit| had_quorum.elapsed() < *limit);
        peers.stale_reads.store(is_lost && is_recent, Ordering::Relaxed);
        match (peers.quorum_lost.swap(is_lost, Ordering::Relaxed), is_lost) {
            (false, true) => {
                tracing::warn!("quorum lost: deferring mail and rejecting changes")
            }
            (true, false) => tracing::info!("quorum restored"),
            _ => {}
        }
    }
}
