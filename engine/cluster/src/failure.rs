//! A node whose store has failed: what its operator is told, and when it ends by itself.
//!
//! It has to end when others can serve: what it cannot read or write it can only refuse, and its clients, its leads and its
//! votes are better with the others. Where they cannot go on without it, or there are none, it stays: what is whole can
//! still be read.
//!
//! One whose disk is only full stays, but has others lead: a leader without room would refuse the mail of all nodes.

use estafette_mailstore::MailStore;
use estafette_raft::{Group, NodeId};
use estafette_storage::{Health, Store};
use futures_util::future::join_all;
use std::sync::Arc;
use std::time::Duration;

/// Between two looks whether the disk is full.
const ROOM_PAUSE: Duration = Duration::from_millis(250);
/// The time that others get to take the lead, and the pause until they are asked again.
const HAND_OVER: Duration = Duration::from_secs(1);

/// What is wrong with a store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoreFailure {
    /// Its database is damaged, and nothing on this node mends it.
    Damaged(Arc<str>),
    /// A write or a sync failed. A start may help.
    Disk,
}

impl StoreFailure {
    /// Of a store that has failed.
    pub fn of(store: &Store) -> Option<StoreFailure> {
        match store.damage() {
            Some(reason) => Some(StoreFailure::Damaged(reason)),
            None => (store.health() == Health::Failed).then_some(StoreFailure::Disk),
        }
    }

    /// Says in the log what happened, and what is to be done.
    pub fn log(&self, node: NodeId, is_joined: bool) {
        match self {
            StoreFailure::Damaged(reason) if is_joined => tracing::error!(
                %reason,
                "the database of this node is damaged: remove the node (`estafette cluster leave {node} --no-wait` on \
                 another one), empty its data folder, and join it anew with a token"
            ),
            StoreFailure::Damaged(reason) => tracing::error!(
                %reason,
                "the database of this node is damaged: what is whole can still be read; save it, and restore a backup"
            ),
            StoreFailure::Disk => tracing::error!(
                "the disk failed: no writes are taken any more; what is stored can still be read"
            ),
        }
    }

    /// What `cluster status` says of the node itself.
    pub(crate) fn advice(&self) -> &'static str {
        match self {
            StoreFailure::Damaged(_) => {
                "Its database is damaged: remove it, empty its data folder, and join it anew."
            }
            StoreFailure::Disk => "Its disk failed: look at the disk, and start it again.",
        }
    }
}

/// Gives the lead of groups away whenever the disk is full, as long as the node runs.
pub(crate) async fn yield_leadership_when_full(mail: Arc<MailStore>) {
    loop {
        tokio::time::sleep(ROOM_PAUSE).await;
        if mail.peers().is_joined() && mail.store().health() == Health::Full {
            tokio::join!(mail.peers().raft().hand_over(HAND_OVER), tokio::time::sleep(HAND_OVER));
        }
    }
}

/// True if the other members of all groups of this node go on without it: they are enough, and say so now.
pub async fn is_dispensable(mail: &MailStore) -> bool {
    if !mail.peers().is_joined() {
        return false;
    }
    let groups = mail.peers().raft().groups();
    join_all(groups.iter().map(|group| go_on(mail, group))).await.into_iter().all(|goes_on| goes_on)
}

async fn go_on(mail: &MailStore, group: &Group) -> bool {
    let (raft, voting) = (mail.peers().raft(), group.status().voting());
    let others = voting.iter().filter(|node| **node != mail.peers().id());
    let answers = join_all(others.map(|node| raft.status_at(*node, group.id()))).await;
    let running = answers.into_iter().flatten().filter(|status| status.running).count();
    running > voting.len() / 2
}
