//! The progress of a long operation, for protocols that report it (RFC 9585).
//!
//! The counter belongs to the future and not to the session, so that it can be read while the
//! operation borrows the session.

use parking_lot::Mutex;
use std::sync::Arc;

tokio::task_local! {
    static CURRENT: Progress;
}

/// Counts the messages of one search, copy, move, expunge or rename. Clones share the counter.
#[derive(Clone, Debug, Default)]
pub struct Progress(Arc<Mutex<Option<(u32, u32)>>>);

impl Progress {
    /// Runs `work`, whose operation reports to this counter.
    pub fn track<F: Future>(self, work: F) -> impl Future<Output = F::Output> {
        CURRENT.scope(self, work)
    }

    /// The number of messages that are done, which never decreases, and the number of all. `None`
    /// until the operation knows the latter.
    pub fn messages(&self) -> Option<(u32, u32)> {
        *self.0.lock()
    }
}

/// Reports how many messages the running operation has left. The first report sets the total.
pub(super) fn report(left: u32) {
    // Most callers do not track their operations.
    let _ = CURRENT.try_with(|progress| {
        let mut messages = progress.0.lock();
        let (done, all) = messages.get_or_insert((0, left));
        *done = all.saturating_sub(left).max(*done);
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_count_never_decreases() {
        let progress = Progress::default();
        report(99);
        assert_eq!(progress.messages(), None);
        progress.clone().track(async { [10, 4, 7].map(report) }).await;
        assert_eq!(progress.messages(), Some((6, 10)));
    }
}
