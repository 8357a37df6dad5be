//! Whether replicas of a group can be relied on: asked before one votes, and before an account moves to a shard.

use estafette_peers::Peers;
use estafette_raft::{NodeId, Status};

/// True if a node is known to have nearly all entries of a group, and says that it lacks no body. `status`: as the group's
/// leader tells.
pub(crate) async fn is_close_and_whole(peers: &Peers, status: &Status, node: NodeId) -> bool {
    status.is_close(node) && peers.raft().is_whole(node).await
}
