//! The job that maintains the search index of all local accounts.
//!
//! Accounts wait in one queue and get one step at a time, so a large one does not hold up the others.
//! An account is queued when it changes, when a search finds its index behind or damaged, and by an
//! hourly sweep. An account into which this node is importing large batches stays in the queue until the
//! import pauses. A step that would wait for the network is handed to the job in `cold`.
//!
//! Invariant: the index of an account has one writer at a time.

mod cold;

use crate::session::blocking;
use crate::{Error, MailStore};
use estafette_mailbox::{AccountRef, AccountView, Listener, Notification, Topic, read};
use estafette_node::job::{Done, Due, Job, JobResult, Jobs, NotDue, Pause};
use estafette_raft::GroupId;
use estafette_search_index::{Limits, Reader, Review, Writer, next_indexed};
use estafette_storage::now_ms;
use estafette_types::ShardId;
use parking_lot::Mutex;
use std::collections::hash_map::Entry;
use std::collections::{HashMap, VecDeque};
use std::num::NonZero;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tokio::sync::Notify;
use tokio::task::spawn_blocking;

/// The interval between sweeps. They find the changes that came in Raft snapshots, the deleted mail
/// whose words are due for removal, and the indexes of accounts that have left.
const SWEEP_INTERVAL: Duration = Duration::from_secs(3600);
/// The interval between checks for a new replica, which is swept as soon as it has its blobs.
const REPLICA_INTERVAL: Duration = Duration::from_secs(1);
/// The pause after the queue was emptied, in which further changes gather.
const GATHER_DELAY: Duration = Duration::from_millis(250);
/// That pause while mail keeps arriving. Larger segments have fewer words for each email, and are
/// merged less often. After a longer pause, the messages would no longer be in the cache.
const BUSY_GATHER_DELAY: Duration = Duration::from_millis(600);
/// A turn on a blocking thread ends with the first step after this time.
const TURN: Duration = Duration::from_millis(50);
/// How long an account is passed over after an entry of a large import.
const IMPORT_PAUSE: Duration = Duration::from_millis(250);
/// While accounts change, the indexer takes at most one in so many cores.
const CORES_PER_INDEXER: f64 = 5.0;

/// The search index of a node, or of one account on it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct IndexStatus {
    /// Whether `storage.search_index` is set.
    pub is_enabled: bool,
    /// The accounts that wait for the indexer or are being indexed.
    pub pending_accounts: usize,
    /// The emails in the index.
    pub indexed: u64,
    /// An upper bound of the emails that searches must scan.
    pub unindexed: u64,
    /// The indexed emails that wait for a rebuild.
    pub stale: u64,
    /// The size in bytes before compression.
    pub bytes: u64,
}

#[derive(Default)]
struct Sweeps {
    /// The local shards at the last sweep without missing blobs.
    complete: Vec<ShardId>,
    due: Due,
}

/// The queue of the indexer. It holds each account at most once.
pub(crate) struct Indexer {
    is_enabled: bool,
    queue: Mutex<Queue>,
    wake: Arc<Notify>,
    wake_cold: Arc<Notify>,
    /// Whether an account has changed since the current turn began.
    has_changes: AtomicBool,
}

#[derive(Default)]
struct Queue {
    order: VecDeque<AccountRef>,
    reviews: HashMap<AccountRef, Option<Review>>,
    /// The account that has left the queue for a step.
    current: Option<AccountRef>,
    /// The accounts that are passed over, with the time of their latest import.
    postponed: HashMap<AccountRef, Instant>,
    /// The accounts that the job in `cold` has, each with the review that was requested since.
    handed_over: HashMap<AccountRef, Option<Review>>,
    /// Those of them that wait for their turn.
    cold_order: VecDeque<AccountRef>,
}

impl Listener for Indexer {
    fn changed(&self, _: u64, notification: Notification) {
        if let Topic::Account(account) = notification.topic {
            self.has_changes.store(true, Ordering::Relaxed);
            self.request(AccountRef { shard: notification.shard, account }, None);
        }
    }
}

impl Indexer {
    pub(crate) fn new(is_enabled: bool) -> Arc<Indexer> {
        let (queue, wake, wake_cold, has_changes) = Default::default();
        Arc::new(Indexer { is_enabled, queue, wake, wake_cold, has_changes })
    }

    /// Queues an account for a review, if one is given, and then for steps until none is left.
    pub(crate) fn request(&self, at: AccountRef, review: Option<Review>) {
        if self.is_enabled {
            self.enqueue(&mut self.queue.lock(), at, review);
        }
    }

    fn enqueue(&self, Queue { order, reviews, .. }: &mut Queue, at: AccountRef, review: Option<Review>) {
        match reviews.entry(at) {
            Entry::Occupied(mut queued) => *queued.get_mut() = review.max(*queued.get()),
            Entry::Vacant(absent) => {
                absent.insert(review);
                order.push_back(at);
                self.wake.notify_one();
            }
        }
    }

    /// Leaves the processors to an import into an account, which the indexer could not keep up with.
    pub(crate) fn postpone(&self, at: AccountRef) {
        let postponed = &mut self.queue.lock().postponed;
        postponed.retain(|_, since| since.elapsed() < IMPORT_PAUSE);
        postponed.insert(at, Instant::now());
    }

    fn next(&self) -> Option<(AccountRef, Option<Review>)> {
        let mut queue = self.queue.lock();
        queue.postponed.retain(|_, since| since.elapsed() < IMPORT_PAUSE);
        let position = queue.order.iter().position(|at| !queue.postponed.contains_key(at))?;
        let at = queue.order.remove(position)?;
        queue.current = Some(at);
        Some((at, queue.reviews.remove(&at).flatten()))
    }

    /// The number of accounts that are queued or in a step.
    pub(crate) fn pending(&self) -> usize {
        let queue = self.queue.lock();
        queue.order.len()
            + usize::from(queue.current.is_some_and(|at| !queue.reviews.contains_key(&at)))
            + queue.handed_over.len()
    }

    fn is_pending(&self, at: AccountRef) -> bool {
        let queue = self.queue.lock();
        queue.current == Some(at) || queue.reviews.contains_key(&at) || queue.handed_over.contains_key(&at)
    }
}

impl MailStore {
    /// Starts maintaining the search index. If the index is disabled, the sweep deletes it.
    pub(crate) fn start_indexer(self: &Arc<Self>, jobs: &mut Jobs) {
        if self.indexer.is_enabled {
            jobs.keep(Arc::new(self.watch_all_accounts(Arc::clone(&self.indexer) as _)));
            let cores = std::thread::available_parallelism().map_or(1, NonZero::get);
            let pause_ratio = (CORES_PER_INDEXER / cores as f64 - 1.0).max(0.0);
            let job = Job::on_wakeup("search-index", &self.indexer.wake).backoff(GATHER_DELAY, GATHER_DELAY);
            jobs.add(job, self, move |mail| mail.index_turn(pause_ratio));
            self.start_cold_indexer(jobs);
        }
        let job = Job::every("search-index-sweep", REPLICA_INTERVAL).at_once();
        jobs.add_with_state(job, self, |mail, swept| Box::pin(mail.sweep_if_due(swept)));
    }

    async fn sweep_if_due(self: Arc<Self>, swept: &mut Sweeps) -> JobResult {
        let local = self.shards.all();
        let store = self.store.clone();
        // A message that has not arrived yet would be indexed as unreadable.
        if local != swept.complete && spawn_blocking(move || store.missing(None, 1)).await??.is_empty() {
            *swept = Sweeps { complete: local, due: Due::default() };
        }
        if !swept.due.begin((), SWEEP_INTERVAL) {
            return Ok(NotDue);
        }
        spawn_blocking(move || self.sweep_index()).await??;
        Ok(Done)
    }

    /// Works on the queue for one turn. While accounts change, a pause of `pause_ratio` turns follows.
    async fn index_turn(self: Arc<Self>, pause_ratio: f64) -> JobResult {
        let indexer = Arc::clone(&self.indexer);
        let began = Instant::now();
        if indexer.queue.lock().order.is_empty() {
            return Ok(NotDue);
        }
        indexer.has_changes.store(false, Ordering::Relaxed);
        let turn = spawn_blocking(move || self.index_until(began + TURN)).await;
        // A failed step has not released its account.
        indexer.queue.lock().current = None;
        // The next turn finds out whether accounts are left.
        indexer.wake.notify_one();
        let is_busy = indexer.has_changes.load(Ordering::Relaxed);
        let (ratio, delay) = if is_busy { (pause_ratio, BUSY_GATHER_DELAY) } else { (0.0, GATHER_DELAY) };
        let least = if turn?? { Duration::ZERO } else { delay };
        Ok(Pause(began.elapsed().mul_f64(ratio).max(least)))
    }

    /// Schedules a rebuild of the index of one account, or of all local accounts, and returns their
    /// number. Searches use each old segment until its turn comes.
    ///
    /// # Errors
    /// [`Error::Remote`] if the account's shard is not local; [`Error::Mailbox`].
    pub async fn rebuild_index(self: &Arc<Self>, only: Option<AccountRef>) -> Result<usize, Error> {
        let mail = Arc::clone(self);
        let accounts = blocking(move || mail.local_accounts(only)).await?;
        accounts.iter().for_each(|at| self.indexer.request(*at, Some(Review::Rebuild)));
        Ok(if self.indexer.is_enabled { accounts.len() } else { 0 })
    }

    /// Sums up the index of one account, or of all local accounts.
    ///
    /// # Errors
    /// As [`MailStore::rebuild_index`].
    pub async fn index_status(self: &Arc<Self>, only: Option<AccountRef>) -> Result<IndexStatus, Error> {
        let mail = Arc::clone(self);
        blocking(move || {
            // The queue is read first, so that no pending accounts means that the sums are final.
            let indexer = &mail.indexer;
            let pending_accounts = only.map_or_else(|| indexer.pending(), |at| indexer.is_pending(at).into());
            let mut sum =
                IndexStatus { is_enabled: indexer.is_enabled, pending_accounts, ..Default::default() };
            for at in mail.local_accounts(only)? {
                let Some(view) = AccountView::new(mail.store.view(), at)? else { continue };
                let status = Reader::open(&view).status();
                sum.indexed += status.indexed;
                sum.unindexed += status.unindexed;
                sum.stale += status.stale;
                sum.bytes += status.bytes;
            }
            Ok(sum)
        })
        .await
    }

    fn local_accounts(&self, only: Option<AccountRef>) -> Result<Vec<AccountRef>, Error> {
        if let Some(at) = only {
            return if self.shards.is_local(at.shard) { Ok(vec![at]) } else { Err(Error::Remote) };
        }
        let mut accounts = Vec::new();
        for shard in self.shards.all() {
            let mut after = None;
            while let Some(found) = read::next_account(&self.store, shard, after)? {
                after = Some(found.at.account);
                accounts.push(found.at);
            }
        }
        Ok(accounts)
    }

    fn sweep_index(&self) -> Result<(), Error> {
        if self.indexer.is_enabled {
            self.local_accounts(None)?.into_iter().for_each(|at| self.indexer.request(at, None));
        }
        let mut after = None;
        while let Some(at) = next_indexed(&self.store, after)? {
            after = Some(at);
            if self.indexer.is_enabled {
                self.indexer.request(at, Some(Review::Routine));
            } else {
                estafette_search_index::remove(&self.store, at)?;
            }
        }
        Ok(())
    }

    /// Works on the queue, and returns whether the time ran out first. After an error, the account
    /// waits for its next change or the next sweep.
    fn index_until(&self, end: Instant) -> Result<bool, Error> {
        while let Some((at, review)) = self.indexer.next() {
            if self.index_step(at, review)? {
                self.indexer.request(at, None);
            }
            if Instant::now() >= end {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns whether more work may be left.
    fn index_step(&self, at: AccountRef, review: Option<Review>) -> Result<bool, Error> {
        if let Some(later) = self.indexer.queue.lock().handed_over.get_mut(&at) {
            *later = review.max(*later);
            return Ok(false);
        }
        let has_more = self.with_writer(at, |writer| match review {
            Some(review) => writer.review(review).map(|()| true),
            None if writer.starts_cold() || !writer.lacking(Limits::default(), now_ms())?.is_empty() => {
                self.indexer.hand_over(at);
                Ok(false)
            }
            None => writer.step(Limits::default(), now_ms()),
        });
        Ok(has_more?.unwrap_or(false))
    }

    /// Runs `work` on a new snapshot, unless the account cannot be indexed now.
    fn with_writer<T>(
        &self,
        at: AccountRef,
        work: impl FnOnce(Writer<'_>) -> Result<T, estafette_search_index::Error>,
    ) -> Result<Option<T>, Error> {
        let rows = self.store.view();
        // Emails whose rows are not installed yet would be taken for deleted.
        if estafette_raft::is_installing(&rows, GroupId::shard(at.shard.0))? {
            return Ok(None);
        }
        let Some(view) = AccountView::new(rows, at)? else {
            estafette_search_index::remove(&self.store, at)?;
            return Ok(None);
        };
        // A replica that is catching up lacks blobs, and a full disk has better uses for its space.
        if !self.shards.is_local(at.shard) || !self.accepts_mail() {
            return Ok(None);
        }
        Ok(Some(work(Writer::open(self.source(at), &view)?)?))
    }
}
