//! Blob repair: fetches missing and corrupt blobs from other nodes, and scrubs the local ones.
//!
//! A replica that was installed from a snapshot refers to blobs that it does not have. They are
//! fetched here under a rate limit; the mail store fetches at once any that a session needs. Each
//! blob is verified by its hash. The scrub reads all blobs continuously, so that corruption is
//! found while another node still has a good copy. A blob that no node supplies is taken from the
//! backup repository, also on a standalone node.

use crate::Settings;
use crate::throttle::Throttle;
use estafette_mailstore::{HEDGE_DELAY, MailStore};
use estafette_node::job::{Done, Job, JobResult, Jobs, NotDue, Pause};
use estafette_raft::{NodeId, blocking};
use estafette_storage::{BlobHash, NewBlob, Scrub, Store};
use futures_util::future::join_all;
use futures_util::{StreamExt, stream};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep_until;

/// The polling interval while nothing needs repair.
const IDLE_INTERVAL: Duration = Duration::from_secs(1);
/// The interval between two steps of the scrub.
const SCRUB_INTERVAL: Duration = Duration::from_secs(1);
/// The most steps in one interval, for a scrub that is behind its period.
const SCRUB_STEPS_MAX: usize = 256;
/// The most blobs in one write.
const BATCH_BLOBS: usize = 256;
/// The most bytes in one write, not counting its last blob. This bounds the delay of other writers.
const BATCH_BYTES: u64 = 2 << 20;
/// The assumed size of a blob whose size is unknown.
const UNKNOWN_BYTES: u64 = 64 << 10;
/// The most concurrent fetches.
const FETCHES: usize = 16;
/// The first backoff when no node supplied a blob. It doubles each time.
const BACKOFF: Duration = Duration::from_secs(2);
const BACKOFF_MAX: Duration = Duration::from_secs(60);
/// The backoff of the scrub after an error.
const SCRUB_BACKOFF: Duration = Duration::from_secs(60);

pub(crate) fn start(mail: &Arc<MailStore>, settings: Settings, jobs: &mut Jobs) {
    let job = Job::every("blob-fetch", IDLE_INTERVAL).at_once().backoff(BACKOFF, BACKOFF_MAX);
    let throttle = Arc::new(Throttle::new(settings.repair_bytes_per_second));
    jobs.add_with_state(job, mail, move |mail, after| {
        Box::pin(fetch_missing(mail, Arc::clone(&throttle), after))
    });
    jobs.add(Job::every("blob-repair", IDLE_INTERVAL).backoff(BACKOFF, BACKOFF_MAX), mail, replace_damaged);
    if let rate @ 1.. = settings.scrub_bytes_per_second {
        let job = Job::every("blob-scrub", SCRUB_INTERVAL).backoff(SCRUB_BACKOFF, SCRUB_BACKOFF);
        let stride = stride(settings.scrub_period);
        jobs.add_with_state(job, mail.store(), move |store, pass| Box::pin(scrub(store, rate, stride, pass)));
    }
}

/// Fetches one batch of the missing blobs that follow `after`.
async fn fetch_missing(
    mail: Arc<MailStore>,
    throttle: Arc<Throttle>,
    after: &mut Option<BlobHash>,
) -> JobResult {
    // A restore fetches the blobs itself, by whole packs.
    if mail.is_being_restored() {
        return Ok(NotDue);
    }
    let store = mail.store().clone();
    let from = after.take();
    let missing = next_batch(blocking(mail.store(), move || store.missing(from, BATCH_BLOBS)).await??);
    *after = missing.last().copied();
    #[cfg(feature = "planted")]
    if missing.is_empty() && estafette_storage::planted::is("repair-never-rewinds") {
        *after = from;
    }
    if missing.is_empty() {
        // The end of the list says nothing about the blobs that failed before it.
        return Ok(if from.is_some() { NotDue } else { Done });
    }
    let count = missing.len();
    if !fetch(&mail, missing.clone(), &throttle).await && !fetch_from_backup(&mail, missing).await {
        return Err(format!("no reachable node and no backup has the missing blobs ({count} tried)").into());
    }
    Ok(Pause(Duration::ZERO))
}

/// The first of the missing blobs that fit one write.
fn next_batch(missing: Vec<(BlobHash, Option<u64>)>) -> Vec<BlobHash> {
    let mut bytes = 0_u64;
    let fits = |(_, len): &(BlobHash, Option<u64>)| {
        let before = bytes;
        bytes = bytes.saturating_add(len.unwrap_or(UNKNOWN_BYTES));
        before < BATCH_BYTES
    };
    missing.into_iter().take_while(fits).map(|(hash, _)| hash).collect()
}

/// Fetches blobs concurrently and stores them with one fsync. Returns whether any was stored.
async fn fetch(mail: &MailStore, mut missing: Vec<BlobHash>, throttle: &Throttle) -> bool {
    let mut fetched = fetch_small_blobs(mail, &mut missing, throttle).await;
    let pace = |bytes| throttle.after(bytes);
    let others = stream::iter(missing).map(|hash| mail.fetch_blob(hash, &pace)).buffer_unordered(FETCHES);
    fetched.extend(others.filter_map(std::future::ready).collect::<Vec<NewBlob>>().await);
    !fetched.is_empty() && mail.store_fetched(fetched).await
}

/// Fetches the small blobs among `missing`, and removes them from the list. The list is split among
/// the nodes, and what one node lacks is requested from the next.
async fn fetch_small_blobs(
    mail: &MailStore,
    missing: &mut Vec<BlobHash>,
    throttle: &Throttle,
) -> Vec<NewBlob> {
    let mut fetched = Vec::new();
    let peers: Vec<NodeId> = missing.first().map(|hash| mail.blob_sources(hash)).unwrap_or_default();
    for turn in 0..peers.len() {
        let part = missing.len().div_ceil(peers.len()).max(1);
        let parts = missing.chunks(part).zip(peers.iter().cycle().skip(turn));
        let received =
            join_all(parts.map(|(part, node)| fetch_small_from(mail, *node, part.to_vec(), throttle)))
                .await
                .concat();
        let names: BTreeSet<BlobHash> = received.iter().map(NewBlob::hash).collect();
        missing.retain(|hash| !names.contains(hash));
        fetched.extend(received);
    }
    fetched
}

/// Fetches the small blobs among `wanted` from one node, many per request.
async fn fetch_small_from(
    mail: &MailStore,
    node: NodeId,
    mut wanted: Vec<BlobHash>,
    throttle: &Throttle,
) -> Vec<NewBlob> {
    let mut fetched = Vec::new();
    while !wanted.is_empty() {
        let asked = mail.peers().raft().fetch_small(node, &wanted);
        let Ok(Ok(received)) = tokio::time::timeout(HEDGE_DELAY, asked).await else { break };
        if received.is_empty() {
            break;
        }
        let names: BTreeSet<BlobHash> = received.iter().map(NewBlob::hash).collect();
        wanted.retain(|hash| !names.contains(hash));
        let next_at = throttle.after(received.iter().map(NewBlob::len).sum());
        fetched.extend(received);
        sleep_until(next_at).await;
    }
    fetched
}

/// Replaces the blobs that reads or the scrub have found corrupt.
async fn replace_damaged(mail: Arc<MailStore>) -> JobResult {
    let damaged: Vec<BlobHash> = mail.store().damaged(usize::MAX).into_iter().map(|(hash, _)| hash).collect();
    let mut repaired = damaged.is_empty();
    for batch in damaged.chunks(BATCH_BLOBS) {
        repaired |= mail.repair_from_peers(batch.to_vec()).await > 0
            || fetch_from_backup(&mail, batch.to_vec()).await;
    }
    let failure = "no reachable node and no backup has the corrupt blobs; the log names them";
    if repaired { Ok(Done) } else { Err(failure.into()) }
}

/// Fetches blobs through any node that has a repository. Returns whether any was stored.
async fn fetch_from_backup(mail: &MailStore, wanted: Vec<BlobHash>) -> bool {
    mail.repair_from_peers(mail.find_in_backup(wanted).await).await > 0
}

/// The progress of the scrub in its cycle through all blobs.
struct Pass {
    scrub: Scrub,
    /// The [`Scrub::position`] that must have been reached for the cycle to end in time.
    due: u64,
}

impl Pass {
    fn new(store: &Store, after: Option<BlobHash>) -> Pass {
        let scrub = store.scrub(after);
        Pass { due: scrub.position(), scrub }
    }

    /// Verifies `rate` bytes, and more while the scrub is behind. Returns whether the cycle has ended.
    /// This call blocks.
    fn advance(&mut self, rate: u64, stride: u64) -> Result<bool, estafette_storage::Error> {
        // A delay is not made up for, because that would take the disk from the users.
        self.due = self.due.min(self.scrub.position()).saturating_add(stride);
        for _ in 0..SCRUB_STEPS_MAX {
            let step = self.scrub.step(rate)?;
            metrics::counter!("estafette_storage_scrubbed_bytes_total").increment(step.bytes);
            if step.ended || self.scrub.position() >= self.due {
                return Ok(step.ended);
            }
        }
        Ok(false)
    }
}

/// Returns the distance between two [`Scrub::position`]s that one interval must cover, or 0 without a period.
fn stride(period: Duration) -> u64 {
    u64::MAX.checked_div(period.as_secs() / SCRUB_INTERVAL.as_secs()).unwrap_or(0)
}

/// Verifies the blobs of one interval.
async fn scrub(store: Store, rate: u64, stride: u64, state: &mut Option<Pass>) -> JobResult {
    let mut pass = state.take().unwrap_or_else(|| {
        // A random start lets a node that restarts often still reach all of its blobs.
        let mut start = [0; 32];
        Pass::new(&store, getrandom::fill(&mut start).ok().map(|()| BlobHash(start)))
    });
    let (ended, pass) = blocking(&store, move || (pass.advance(rate, stride), pass)).await?;
    // An error may be transient, so the scrub resumes at the same position.
    *state = Some(if matches!(ended, Ok(true)) { Pass::new(&store, None) } else { pass });
    ended.inspect_err(|_| metrics::counter!("estafette_storage_scrub_errors_total").increment(1))?;
    Ok(Done)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_scrub_exceeds_its_rate_only_to_keep_its_period() {
        const BLOBS: u32 = 500;
        let folder = tempfile::tempdir().unwrap();
        let settings = estafette_storage::Settings { min_free_bytes: 0, ..Default::default() };
        let store = Store::open(folder.path(), settings).unwrap();
        let mut batch = estafette_storage::Batch::new();
        (0..BLOBS).for_each(|number| batch.add_blob(NewBlob::of(vec![number.to_be_bytes().to_vec().into()])));
        store.commit_and_wait(batch).unwrap();
        // The rate is one blob in each interval.
        let intervals = |period_seconds| {
            let mut pass = Pass::new(&store, None);
            let stride = stride(Duration::from_secs(period_seconds));
            (1..=2 * BLOBS).find(|_| pass.advance(4, stride).unwrap()).unwrap()
        };
        assert!((15..=21).contains(&intervals(20)), "{}", intervals(20));
        assert_eq!([intervals(0), intervals(1_000_000)], [BLOBS + 1; 2]);
    }

    #[test]
    fn a_batch_holds_many_small_blobs_or_one_large_one() {
        let named = |len: &Option<u64>| (BlobHash([7; 32]), *len);
        let count = |lengths: &[Option<u64>]| next_batch(lengths.iter().map(named).collect()).len();
        assert_eq!(count(&[]), 0);
        assert_eq!(count(&[Some(1 << 40), Some(1)]), 1);
        assert_eq!(count(&[Some(1), Some(1 << 40), Some(1)]), 2);
        assert_eq!(count(&[Some(4096); 300]), 300);
        assert_eq!(count(&[None; 300]), 32);
    }
}
