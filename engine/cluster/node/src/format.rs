//! Tells other nodes which cluster format this node offers (decision 074).

use crate::{PeerCall, Peers};
use estafette_directory::FORMAT_NEWEST;
use estafette_raft::{Channel, NodeId};
use std::time::Duration;

/// Asks for the highest format that a node lets the cluster activate.
pub(crate) const FORMAT: PeerCall<(), u32> =
    PeerCall::new("format", Channel::Urgent, Duration::from_millis(500));

/// The highest format that a node offers under the setting `cluster.max_format`, where 0 means no limit.
pub(crate) fn offered(max_format: u32) -> u32 {
    if max_format == 0 { FORMAT_NEWEST } else { max_format.min(FORMAT_NEWEST) }
}

impl Peers {
    /// The highest cluster format that `node` offers; `None` if it does not respond.
    #[crate::boxed]
    pub async fn format_of(&self, node: NodeId) -> Option<u32> {
        self.call(FORMAT, node, &()).await.ok()
    }
}
