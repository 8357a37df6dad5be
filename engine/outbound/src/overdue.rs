//! Finds queue entries that are scheduled too far in the future, and retries them at once.
//!
//! This happens if a clock was ahead: that of this node, that of a former leader, or the log's
//! time, which never goes back.
//!
//! The shards that this node leads are scanned periodically, so a failed scan is simply repeated.
//! One scan runs at a time, off the runtime's threads, and only over entries that are not yet due.

use super::job::Context;
use super::settings::CLOCK_SKEW_MS;
use crate::Error;
use estafette_mailstore::PAGE_MAX;
use estafette_queue::{Command, Entry, EntryId, read};
use estafette_types::ShardId;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::Instant;

/// The minimum delay after a scan, as a multiple of its duration.
const SCAN_DELAY_FACTOR: u32 = 20;

/// Schedules the scans.
#[derive(Debug)]
pub(super) struct Overdue {
    scans: JoinSet<Duration>,
    next: Instant,
    pause: Duration,
}

impl Overdue {
    /// The first scan starts at once, and later ones at intervals of at least `pause`.
    pub(super) fn new(pause: Duration) -> Overdue {
        Overdue { scans: JoinSet::new(), next: Instant::now(), pause }
    }

    /// Requests an immediate scan, because this node leads a new shard.
    pub(super) fn soon(&mut self) {
        self.next = Instant::now();
    }

    /// Starts a scan if one is due, and returns the latest time for the next call.
    pub(super) fn scan(&mut self, context: &Arc<Context>, led: &BTreeSet<ShardId>) -> Instant {
        while let Some(ended) = self.scans.try_join_next() {
            let took = ended.unwrap_or_default();
            self.next = self.next.max(Instant::now() + took.saturating_mul(SCAN_DELAY_FACTOR));
        }
        let now = Instant::now();
        if self.scans.is_empty() && self.next <= now {
            self.next = now + self.pause;
            self.scans.spawn(all(Arc::clone(context), led.clone()));
        }
        if self.next > now { self.next } else { now + self.pause }
    }
}

/// Scans all shards, and returns the time taken.
async fn all(context: Arc<Context>, shards: BTreeSet<ShardId>) -> Duration {
    let begin = Instant::now();
    for shard in shards {
        if let Err(error) = retry_overdue(&context, shard).await {
            tracing::warn!(%shard, %error, "scan for overdue queue entries failed");
        }
    }
    begin.elapsed()
}

async fn retry_overdue(context: &Arc<Context>, shard: ShardId) -> Result<(), Error> {
    let shards = context.acceptor.shards();
    let mut after = None;
    loop {
        let on_disk = Arc::clone(context);
        let page = tokio::task::spawn_blocking(move || page(&on_disk, shard, after)).await;
        // The runtime is shutting down.
        let Ok(page) = page else { return Ok(()) };
        let Page { overdue, last } = page?;
        for id in overdue {
            let command = Command::RetryNow { id }.encode();
            shards.queue(shard, &command, Vec::new(), shards.deadline()).await?;
        }
        if last.is_none() {
            return Ok(());
        }
        after = last;
    }
}

/// The overdue entries of one page, and the position to continue from, which is `None` at the end.
struct Page {
    overdue: Vec<EntryId>,
    last: Option<(u64, EntryId)>,
}

fn page(context: &Context, shard: ShardId, after: Option<(u64, EntryId)>) -> Result<Page, Error> {
    let now_ms = estafette_storage::now_ms();
    let from = after.unwrap_or((now_ms.saturating_add(CLOCK_SKEW_MS), EntryId([0; 16])));
    let all = read::due(&context.store, shard, u64::MAX, usize::MAX)?.entries;
    let later: Vec<_> = all.into_iter().filter(|position| *position > from).take(PAGE_MAX).collect();
    let mut overdue = Vec::new();
    for (_, id) in &later {
        let entry = read::entry(&context.store, shard, *id)?;
        overdue.extend(entry.filter(|entry| is_overdue(context, entry, now_ms)).map(|_| *id));
    }
    Ok(Page { overdue, last: later.last().copied() })
}

fn is_overdue(context: &Context, entry: &Entry, now_ms: u64) -> bool {
    context.settings.schedule.waits_too_long(entry, now_ms)
}
