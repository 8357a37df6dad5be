//! Samples the size and the age of the queue.
//!
//! Each node reports the shards that it leads, so a sum over the nodes counts every entry once.
//!
//! The queue has no index by age, so finding its oldest entry takes a scan. The result stays valid
//! while that entry is queued, because new entries are younger. A shard is scanned again only after
//! the entry has left, and at most for about 1% of the time. Until then the reported age is an
//! upper bound.

use crate::MailStore;
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_queue::{Counters, EntryId, Error, read};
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
    id: EntryId,
    created_ms: u64,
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
            let found = find_oldest(store, shard, previous.get(&shard).copied())?;
            oldest.extend(found.map(|found| (shard, found)));
        }
    }
    let age_ms = oldest.values().map(|entry| now_ms().saturating_sub(entry.created_ms)).max();
    gauge!("estafette_queue_entries").set(total.entries as f64);
    gauge!("estafette_queue_held_entries").set(total.held as f64);
    gauge!("estafette_queue_recipients").set(total.recipients as f64);
    gauge!("estafette_queue_size_bytes").set(total.bytes as f64);
    gauge!("estafette_queue_oldest_entry_age_seconds").set(age_ms.unwrap_or(0) as f64 / 1000.0);
    Ok(oldest)
}

fn find_oldest(store: &Store, shard: ShardId, previous: Option<Oldest>) -> Result<Option<Oldest>, Error> {
    let started = Instant::now();
    if let Some(previous) = previous
        && (started < previous.next_scan || read::entry(store, shard, previous.id)?.is_some())
    {
        return Ok(Some(previous));
    }
    let mut oldest = None;
    let mut after = None;
    loop {
        let page = read::list(store, shard, after, PAGE_ENTRIES)?;
        oldest = page.iter().map(|(id, entry)| (entry.created_ms, *id)).chain(oldest).min();
        after = page.last().map(|(id, _)| *id);
        if page.len() < PAGE_ENTRIES {
            break;
        }
    }
    let next_scan = started + started.elapsed().saturating_mul(SCAN_BACKOFF_FACTOR);
    Ok(oldest.map(|(created_ms, id)| Oldest { id, created_ms, next_scan }))
}
