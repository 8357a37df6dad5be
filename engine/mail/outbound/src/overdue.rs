//! Finds the queue entries that the schedule alone would leave waiting.
//!
//! - An entry that is scheduled too far ahead is retried at once. This happens if a clock was
//!   ahead: that of this node, that of a former leader, or the log's time, which never goes back.
//! - So is an entry that had no route, once a relay host takes it, and one whose forwarder or team
//!   was held or suspended, once that has ended.
//! - An entry that still waits for its turn when its delay DSN or its expiry is due is passed to the
//!   scheduler. This happens behind a long queue for a slow or unreachable destination.
//!
//! The shards that this node leads are scanned periodically, so a failed scan is simply repeated.
//! One scan runs at a time, off the runtime's threads.

use super::job::{Context, FORWARDING_STOPPED, TEAM_STOPPED};
use super::scheduler::{LaneKey, LaneRef};
use crate::settings::ms;
use crate::{Error, Router};
use estafette_mailstore::{PAGE_MAX, QueueClient, Stop};
use estafette_queue::{Command, Destination, Entry, EntryId, read};
use estafette_types::ShardId;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::Instant;

/// The minimum delay after a scan, as a multiple of the time that it spent reading.
const SCAN_DELAY_FACTOR: u32 = 20;
/// The shortest and the longest interval between scans. It follows the minimum backoff.
const INTERVALS: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(60));

/// Entries that are beyond a deadline, each with the lane in which it waits.
pub(super) type Late = Vec<(LaneRef, EntryId)>;

/// Schedules the scans.
#[derive(Debug)]
pub(super) struct Overdue {
    scans: JoinSet<Instant>,
    next: Instant,
    is_requested: bool,
    late: (mpsc::Sender<Late>, mpsc::Receiver<Late>),
}

fn interval(context: &Context) -> Duration {
    context.settings.schedule.retry_first.clamp(INTERVALS.0, INTERVALS.1)
}

impl Overdue {
    pub(super) fn new() -> Overdue {
        Overdue { scans: JoinSet::new(), next: Instant::now(), is_requested: false, late: mpsc::channel(1) }
    }

    /// Requests an immediate scan, because this node leads a new shard or has new settings.
    pub(super) fn soon(&mut self) {
        self.is_requested = true;
    }

    /// Starts a scan if one is due, and returns the longest time until the next call.
    pub(super) fn scan(&mut self, context: &Arc<Context>, led: &BTreeSet<ShardId>, now: Instant) -> Duration {
        while let Some(ended) = self.scans.try_join_next() {
            self.next = self.next.max(ended.unwrap_or(now));
        }
        if self.scans.is_empty() && (std::mem::take(&mut self.is_requested) || self.next <= now) {
            self.next = now + interval(context);
            self.scans.spawn(all(Arc::clone(context), led.clone(), self.late.0.clone()));
        }
        if self.is_requested {
            INTERVALS.0
        } else {
            self.next.saturating_duration_since(now).max(INTERVALS.0)
        }
    }

    /// Resolves with the next late entries. The scan waits until they are taken.
    pub(super) async fn next(&mut self) -> Option<Late> {
        self.late.1.recv().await
    }
}

/// Scans all shards, and returns the earliest time for the next scan.
async fn all(context: Arc<Context>, shards: BTreeSet<ShardId>, late: mpsc::Sender<Late>) -> Instant {
    let mut reading = Duration::ZERO;
    for shard in shards {
        if let Err(error) = scan(&context, shard, &late, &mut reading).await {
            tracing::warn!(%shard, %error, "scan for overdue queue entries failed");
        }
    }
    Instant::now() + reading.saturating_mul(SCAN_DELAY_FACTOR)
}

async fn scan(
    context: &Arc<Context>,
    shard: ShardId,
    scheduler: &mpsc::Sender<Late>,
    reading: &mut Duration,
) -> Result<(), Error> {
    let queue = QueueClient::new(context.acceptor.shards().clone());
    let mut after = None;
    loop {
        let on_disk = Arc::clone(context);
        let is_confirmed = context.acceptor.shards().confirmed_time_ms(shard).is_some();
        let begin = Instant::now();
        let page = tokio::task::spawn_blocking(move || page(&on_disk, shard, after)).await;
        *reading += begin.elapsed();
        // The runtime is shutting down.
        let Ok(page) = page else { return Ok(()) };
        let Page { retries, late, last } = page?;
        match queue.execute(shard, retries).await {
            // The entries keep their times. One on which the shard fails must not end every scan.
            Err(error) if error.is_set_aside() => tracing::warn!(%shard, %error, "cannot advance retries"),
            done => _ = done?,
        }
        // While the time is in doubt, no deadline passes, and the entries wait for their turn.
        if (is_confirmed && !late.is_empty() && scheduler.send(late).await.is_err()) || last.is_none() {
            return Ok(());
        }
        after = last;
    }
}

/// The findings in one page, and the position to continue from, which is `None` at the end.
#[derive(Default)]
struct Page {
    retries: Vec<Command>,
    late: Late,
    last: Option<EntryId>,
}

fn page(context: &Context, shard: ShardId, after: Option<EntryId>) -> Result<Page, Error> {
    let now_ms = estafette_storage::now_ms();
    let schedule = &context.settings.schedule;
    // An entry that has only just become due is about to get a real attempt.
    let waited_ms = now_ms.saturating_sub(ms(interval(context)));
    let entries = read::list(&context.store, shard, after, PAGE_MAX)?;
    let mut page = Page { last: entries.get(PAGE_MAX - 1).map(|(id, _)| *id), ..Page::default() };
    for (id, entry) in entries.iter().filter(|(_, entry)| entry.control.hold.is_none()) {
        if schedule.waits_too_long(entry, now_ms)
            || (entry.next_ms > now_ms && has_got_a_route(context, entry))
            || is_no_longer_stopped(context, entry, now_ms)
        {
            page.retries.push(Command::RetryNow { id: *id });
        } else if schedule.is_late(entry, waited_ms) {
            let lanes = entry.lanes().into_iter();
            let waiting =
                lanes.filter(|(lane, due_ms)| lane.destination != Destination::Local && *due_ms <= waited_ms);
            page.late
                .extend(waiting.map(|(lane, _)| (Arc::new(LaneKey { shard, lane, is_late: true }), *id)));
        }
    }
    Ok(page)
}

fn is_no_longer_stopped(context: &Context, entry: &Entry, now_ms: u64) -> bool {
    let is_stop = |text: &str| [FORWARDING_STOPPED, TEAM_STOPPED].contains(&text);
    entry.pending().any(|(index, recipient)| {
        recipient.last.as_ref().is_some_and(|last| last.server.is_empty() && is_stop(&last.text))
            && entry.retry(index).next_ms > now_ms
            && Stop::of(&context.acceptor.directory().read(), entry, index).is_none()
    })
}

fn has_got_a_route(context: &Context, entry: &Entry) -> bool {
    entry.pending().any(|(index, recipient)| {
        recipient
            .last
            .as_ref()
            .is_some_and(|reply| reply.server.is_empty() && Router::is_unrouted(&reply.text))
            && {
                let sender = entry.lane(index, recipient).sender;
                context.settings.router.relay_for(&recipient.address.domain, None, sender.as_ref()).is_some()
            }
    })
}
