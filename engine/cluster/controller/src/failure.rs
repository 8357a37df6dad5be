//! Decides what a node does when its store has failed.
//!
//! A failed node exits if the others have a quorum without it, because they can serve its clients
//! and it cannot. Otherwise it stays up and serves the data that is still readable.

use estafette_mailstore::MailStore;
use estafette_raft::{Group, NodeId};
use estafette_storage::{Health, Store};
use futures_util::future::join_all;
use std::sync::Arc;

/// The kind of failure of a store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoreFailure {
    /// The database is corrupt and cannot be repaired locally. The text gives the cause.
    Damaged(Arc<str>),
    /// A write or fsync failed. A restart may help.
    Disk,
}

impl StoreFailure {
    /// The failure of `store`; `None` if it is healthy or only full.
    pub fn of(store: &Store) -> Option<StoreFailure> {
        match store.damage() {
            Some(reason) => Some(StoreFailure::Damaged(reason)),
            None => (store.health() == Health::Failed).then_some(StoreFailure::Disk),
        }
    }

    /// Logs the failure with the action that the operator should take.
    pub fn log(&self, node: NodeId, is_joined: bool) {
        match self {
            StoreFailure::Damaged(reason) if is_joined => tracing::error!(
                %reason,
                "the database of this node is damaged: remove the node (`estafette cluster leave {node} --no-wait` on \
                 another node), empty its data directory, and join it again with a new token"
            ),
            StoreFailure::Damaged(reason) => tracing::error!(
                %reason,
                "the database of this node is damaged: intact data is still readable; copy the data directory, then restore a backup"
            ),
            StoreFailure::Disk => {
                tracing::error!("disk failure: the node is read-only; check the disk and restart")
            }
        }
    }

    /// The advice that `cluster status` shows for this node.
    pub(crate) fn advice(&self) -> &'static str {
        match self {
            StoreFailure::Damaged(_) => {
                "Its database is damaged: remove the node, empty its data directory, and join it again."
            }
            StoreFailure::Disk => "Its disk failed: check the disk and restart the node.",
        }
    }
}

/// Whether every group of this node has a quorum of running voters without it.
#[crate::boxed]
pub async fn is_dispensable(mail: &MailStore) -> bool {
    if !mail.peers().is_joined() {
        return false;
    }
    let groups = mail.peers().raft().groups();
    join_all(groups.iter().map(|group| has_quorum_without_us(mail, group)))
        .await
        .into_iter()
        .all(|has_quorum| has_quorum)
}

async fn has_quorum_without_us(mail: &MailStore, group: &Group) -> bool {
    let raft = mail.peers().raft();
    let voting = group.status().voter_ids();
    let others = voting.iter().filter(|node| **node != mail.peers().id());
    let answers = join_all(others.map(|node| raft.status_at(*node, group.id()))).await;
    let running =
        answers.into_iter().flatten().filter(|status| status.running && status.rollback.is_none()).count();
    running > voting.len() / 2
}
