//! The steps of the indexer that need cold mail. They have a job of their own, so that a slow bucket
//! does not hold up the index of recent mail. An account comes here only if no replica has the segment.

use super::queue::Lane;
use crate::session::blocking;
use crate::{ColdError, Error, MailStore};
use estafette_node::job::{Done, JobResult, Jobs, NotDue};
use estafette_search_index::Limits;
use estafette_storage::now_ms;
use std::sync::Arc;
use std::time::Duration;

/// The pauses after a failure.
const BACKOFF: Duration = Duration::from_secs(1);
const BACKOFF_MAX: Duration = Duration::from_secs(10);

impl MailStore {
    pub(super) fn start_cold_indexer(self: &Arc<Self>, jobs: &mut Jobs) {
        let job = self.indexer.queue.job(Lane::Cold, "search-index-cold").backoff(BACKOFF, BACKOFF_MAX);
        jobs.add(job, self, MailStore::index_cold);
    }

    /// Makes one step for the account that has waited longest.
    async fn index_cold(self: Arc<Self>) -> JobResult {
        let Some(mut turn) = self.indexer.queue.take(Lane::Cold) else { return Ok(NotDue) };
        // The next run finds out whether accounts are left.
        self.indexer.queue.wake(Lane::Cold);
        turn.next = Some(Lane::Local);
        let task = turn.task;
        let limits = Limits::default();
        let mail = Arc::clone(&self);
        let lacking = blocking(move || mail.with_writer(task, |writer| writer.lacking(limits, now_ms())));
        match self.fetch_cold(task.at.account, lacking.await?.unwrap_or_default()).await {
            // The index notes an unreadable email, and a later review tries it again.
            Ok(()) | Err(Error::Cold(ColdError::Damaged)) => {}
            Err(error) => {
                // Another replica may reach the bucket.
                turn.task.own_below = 0;
                return Err(error.into());
            }
        }
        let mail = Arc::clone(&self);
        blocking(move || mail.with_writer(task, |writer| writer.step(limits, now_ms()))).await?;
        Ok(Done)
    }
}
