//! Tells other nodes which cluster format this node offers, and lets the log and the store use what the
//! active one allows (decision 074).

use crate::{PeerCall, Peers};
use estafette_directory::{Change, Directory, FORMAT_NEWEST, Observer};
use estafette_raft::{Channel, NodeId};
use estafette_record::format::FORMAT_V0_2;
use std::sync::{Arc, Weak};
use std::time::Duration;

/// Asks for the highest format that a node lets the cluster activate.
pub(crate) const FORMAT: PeerCall<(), u32> =
    PeerCall::new("format", Channel::Urgent, Duration::from_millis(500));

/// The highest format that a node offers under the setting `cluster.max_format`, where 0 means no limit.
pub(crate) fn offered(max_format: u32) -> u32 {
    if max_format == 0 { FORMAT_NEWEST } else { max_format.min(FORMAT_NEWEST) }
}

/// Applies the active format now, and at each later activation.
pub(crate) fn follow(peers: &Arc<Peers>) {
    let follower = Arc::new(Follower(Arc::downgrade(peers)));
    peers.directory().observe(Arc::clone(&follower) as _);
    follower.replaced(&peers.directory().read());
}

/// The reference is weak, because the directory that holds this observer belongs to the peers.
#[derive(Debug)]
struct Follower(Weak<Peers>);

impl Observer for Follower {
    fn applied(&self, directory: &Directory, change: &Change) {
        if matches!(change, Change::ActivateFormat { .. }) {
            self.replaced(directory);
        }
    }

    fn replaced(&self, directory: &Directory) {
        if directory.format() >= FORMAT_V0_2
            && let Some(peers) = self.0.upgrade()
        {
            peers.raft().clock().allow_marked_entries();
            peers.raft().store().enable_content_files();
        }
    }
}

impl Peers {
    /// The highest cluster format that `node` offers; `None` if it does not respond.
    #[crate::boxed]
    pub async fn format_of(&self, node: NodeId) -> Option<u32> {
        self.call(FORMAT, node, &()).await.ok()
    }
}
