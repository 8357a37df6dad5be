//! Tells the scheduler which entries have a new due time, so that it need not scan for them.
//!
//! The notices are hints: a subscriber that falls behind is told to read the shard's index again.

use crate::{EntryId, Lane};
use estafette_types::ShardId;
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::sync::{Arc, Weak};
use tokio::sync::Notify;

/// The maximum number of notices that wait for one subscriber.
const NOTICES_MAX: usize = 16 * 1024;

/// An entry has a new due time in a lane.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notice {
    /// The lane.
    pub lane: Lane,
    /// The due time in ms since 1970.
    pub due_ms: u64,
    /// The entry.
    pub id: EntryId,
}

/// What happened since a subscriber last asked.
#[derive(Debug, Default)]
pub struct News {
    /// The new due times, in the order of each shard's log.
    pub notices: Vec<(ShardId, Notice)>,
    /// The shards for which notices are missing.
    pub unknown: BTreeSet<ShardId>,
}

/// Passes the changes of all shards' queues to the subscribers.
#[derive(Debug, Default)]
pub struct Wakeup(Mutex<Vec<Weak<Subscription>>>);

/// Receives the changes of the queues until it is dropped.
#[derive(Debug, Default)]
pub struct Subscription {
    news: Mutex<News>,
    notify: Notify,
}

impl Wakeup {
    /// Subscribes to all later changes.
    pub fn subscribe(&self) -> Arc<Subscription> {
        let subscription = Arc::default();
        let mut all = self.0.lock();
        all.retain(|other| other.strong_count() > 0);
        all.push(Arc::downgrade(&subscription));
        subscription
    }

    /// Signals that any row of a shard's queue may have changed.
    pub fn wake(&self, shard: ShardId) {
        self.tell(|news| news.unknown.extend([shard]));
    }

    /// Publishes due times whose rows are readable in the store.
    pub fn publish(&self, shard: ShardId, notices: &[Notice]) {
        if notices.is_empty() {
            return;
        }
        self.tell(|news| {
            if news.notices.len() + notices.len() > NOTICES_MAX {
                news.unknown.insert(shard);
            } else {
                news.notices.extend(notices.iter().map(|notice| (shard, notice.clone())));
            }
        });
    }

    fn tell(&self, add: impl Fn(&mut News)) {
        for subscription in self.0.lock().iter().filter_map(Weak::upgrade) {
            add(&mut subscription.news.lock());
            subscription.notify.notify_one();
        }
    }
}

impl Subscription {
    /// Resolves when there is news. Cancelling the call loses none.
    pub async fn next(&self) -> News {
        self.notify.notified().await;
        std::mem::take(&mut self.news.lock())
    }
}
