//! Samples the size and the age of the queue.
//!
//! Each node reports the shards that it leads, so a sum over the nodes counts every entry once.
//!
//! The queue has no index by age, so finding its oldest entry takes a scan. The result stays valid
//! while that entry is queued, because new entries are younger. A shard is scanned again only after
//! the entry has left, and at most for about 1% of the time. Until then the reported age is an
//! upper bound. Copies that wait for a full mailbox do not count, because some never expire.

use crate::MailStore;
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_queue::{Counters, Entry, EntryId, Error, LocalAction, read};
use estafette_storage::{Store, now_ms};
use estafette_types::ShardId;
use metrics::gauge;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The interval at which the gauges are sampled.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(5);
/// The number of entries that a scan holds in memory.
const PAGE_ENTRIES: usize = 256;
/// The minimum interval between two scans of a shard, as a multiple of the last scan's duration.
const SCAN_BACKOFF_FACTOR: u32 = 100;

/// The result of a scan.
#[derive(Clone, Copy)]
struct Oldest {
    /// The time of creation and the ID; `None` if no entry counts.
    entry: Option<(u64, EntryId)>,
    next_scan: Instant,
}

type OldestByShard = BTreeMap<ShardId, Oldest>;

pub(crate) fn start(mail: &Arc<MailStore>, jobs: &mut Jobs) {
    let job = Job::every("queue-metrics", SAMPLE_INTERVAL).at_once();
    jobs.add_with_state(job, mail, |mail, oldest| Box::pin(sample(mail, oldest)));
}

/// Updates the gauges.
async fn sample(mail: Arc<MailStore>, oldest: &mut OldestByShard) -> JobResult {
    let previous = oldest.clone();
    *oldest = tokio::task::spawn_blocking(move || record(&mail, &previous)).await??;
    Ok(Done)
}

fn record(mail: &MailStore, previous: &OldestByShard) -> Result<OldestByShard, Error> {
    let store = mail.store();
    let shards = mail.shards();
    let mut total = Counters::default();
    let mut oldest = OldestByShard::new();
    for shard in shards.led() {
        let counters = read::counters(store, shard)?;
        total.add_all(&counters);
        if counters.entries > 0 {
            oldest.insert(shard, find_oldest(store, shard, previous.get(&shard).copied())?);
        }
    }
    let entries = oldest.values().filter_map(|found| found.entry);
    let age_ms = entries.map(|(created_ms, _)| now_ms().saturating_sub(created_ms)).max();
    gauge!("estafette_queue_entries").set(total.entries as f64);
    gauge!("estafette_queue_held_entries").set(total.held as f64);
    gauge!("estafette_queue_recipients").set(total.recipients as f64);
    gauge!("estafette_queue_size_bytes").set(total.bytes as f64);
    gauge!("estafette_queue_oldest_entry_age_seconds").set(age_ms.unwrap_or(0) as f64 / 1000.0);
    Ok(oldest)
}

fn find_oldest(store: &Store, shard: ShardId, previous: Option<Oldest>) -> Result<Oldest, Error> {
    let started = Instant::now();
    if let Some(previous) = previous {
        let is_queued = match previous.entry {
            Some((_, id)) => read::entry(store, shard, id)?.is_some(),
            None => false,
        };
        if is_queued || started < previous.next_scan {
            return Ok(previous);
        }
    }
    let mut oldest = None;
    let mut after = None;
    loop {
        let page = read::list(store, shard, after, PAGE_ENTRIES)?;
        let counted = page.iter().filter(|(_, entry)| !waits_for_mailbox(entry));
        oldest = counted.map(|(id, entry)| (entry.created_ms, *id)).chain(oldest).min();
        after = page.last().map(|(id, _)| *id);
        if page.len() < PAGE_ENTRIES {
            break;
        }
    }
    let next_scan = started + started.elapsed().saturating_mul(SCAN_BACKOFF_FACTOR);
    Ok(Oldest { entry: oldest, next_scan })
}

fn waits_for_mailbox(entry: &Entry) -> bool {
    entry.local_actions.values().any(|action| matches!(action, LocalAction::Wait(_)))
}
