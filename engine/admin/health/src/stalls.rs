//! Decides what a stalled thread means for the readiness of its node (decision 140).
//!
//! Invariant: a stall makes a node unready only while another node serves without any stall. An input
//! that stalls every node, or the only one, therefore takes none out of service.

use crate::Health;
use estafette_node::{Channel, PeerCall};
use estafette_watchdog::{Stall, ThreadKind};
use std::sync::Arc;
use std::time::Duration;

/// The duration from which a stall can make a node unready.
const LONG_STALL: Duration = Duration::from_secs(30);
/// Asks a node whether it is ready, and has no stall. Probes commonly wait for one second.
const SERVES_FREELY: PeerCall<(), bool> =
    PeerCall::new("serves-without-stall", Channel::Urgent, Duration::from_millis(500));

fn current() -> Vec<Stall> {
    estafette_watchdog::stalls().borrow().clone()
}

/// Answers the other nodes for as long as `health` lives.
pub(super) fn serve(health: &Arc<Health>) {
    health.peers.serve(SERVES_FREELY, health, |health, _, ()| async move {
        let has_failed = health.mail.store().health() == estafette_storage::Health::Failed;
        current().is_empty() && !has_failed && health.has_leaders()
    });
}

impl Health {
    /// Describes the stall for which this node should get no clients, as the object of "waits for".
    /// Call this before [`Health::has_leaders`], which it keeps true to the facts during a stall.
    #[crate::boxed]
    pub async fn disabling_stall(&self) -> Option<String> {
        let stalls = current();
        if stalls.iter().any(|stall| stall.thread == ThreadKind::Runtime) {
            // The job that has the directory confirmed runs on such a thread.
            let _ = self.peers.require_current_directory(false).await;
        }
        let stall = stalls.into_iter().find(|stall| stall.duration >= LONG_STALL)?;
        let mut others = self.peers.members();
        others.retain(|node| *node != self.peers.id());
        let (answers, _) = self.peers.call_all(SERVES_FREELY, others, &()).await;
        // Anybody may ask for readiness, so the text names neither the command nor the account.
        answers.contains(&true).then(|| format!("the end of a stall of a {} thread", stall.thread.label()))
    }
}
