//! Checks that a replica is complete, before it becomes a voter and before an account moves to
//! it.

use estafette_node::Peers;
use estafette_raft::{NodeId, Status};

/// Whether `node` has nearly all entries according to the leader's `status`, lacks no blob, and is neither
/// stalled at a failed command nor being rebuilt.
pub(crate) async fn is_complete_replica(peers: &Peers, status: &Status, node: NodeId) -> bool {
    status.is_caught_up(node)
        && peers.raft().has_all_blobs(node).await
        && peers
            .raft()
            .status_at(node, status.group)
            .await
            .is_some_and(|there| there.failure.is_none() && there.rollback.is_none())
}
