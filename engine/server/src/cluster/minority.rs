//! A node that is cut off from the majority says so at once, so that clients and balancers go to another.
//!
//! Waiting for a leader is right while one may be elected, and for a moment after connections broke. Nothing that is promised
//! hangs on this: without a majority nothing is committed, whatever is believed here.

use super::Cluster;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

/// Between two looks.
const LOOK_PAUSE: Duration = Duration::from_millis(500);
/// Looks in a row without a majority, from which on nobody waits for one.
const LOOKS_IN_VAIN: u32 = 5;

impl Cluster {
    /// True if this node has had no majority for some seconds, and has none now. Cheap while it has.
    pub(crate) fn is_cut_off(&self) -> bool {
        self.cut_off.load(Ordering::Relaxed) && self.reaches_no_majority()
    }

    /// In none of its groups. One whose members are not known here yet may have one.
    fn reaches_no_majority(&self) -> bool {
        self.raft.groups().iter().all(|group| {
            let voting = group.status().voting();
            !voting.is_empty()
                && voting.iter().filter(|node| self.reaches(**node)).count() <= voting.len() / 2
        })
    }
}

/// Looks as long as the node runs.
pub(super) async fn watch(cluster: Arc<Cluster>) {
    let mut in_vain = 0_u32;
    loop {
        tokio::time::sleep(LOOK_PAUSE).await;
        in_vain =
            if cluster.is_joined() && cluster.reaches_no_majority() { in_vain.saturating_add(1) } else { 0 };
        let is_cut_off = in_vain >= LOOKS_IN_VAIN;
        match (cluster.cut_off.swap(is_cut_off, Ordering::Relaxed), is_cut_off) {
            (false, true) => {
                tracing::warn!("this node reaches no majority: mail and changes are put off at once")
            }
            (true, false) => tracing::info!("this node reaches a majority again"),
            _ => {}
        }
    }
}
