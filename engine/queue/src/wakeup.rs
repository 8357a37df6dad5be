//! Tells the sender that the queue of a shard has changed.

use estafette_types::ShardId;
use tokio::sync::Notify;

/// Wakes the queue's sender task. Several wakeups may be coalesced into one.
#[derive(Debug, Default)]
pub struct Wakeup(Notify);

impl Wakeup {
    /// Signals that the queue of a shard has changed.
    pub fn wake(&self, _shard: ShardId) {
        self.0.notify_one();
    }

    /// Resolves at the next wakeup, or at once if one occurred since the last call.
    pub async fn woken(&self) {
        self.0.notified().await;
    }
}
