//! The jobs that maintain the search index of all local accounts.
//!
//! An account is queued when it completes a batch of emails, when a search finds its index behind or
//! damaged, when a follower asks for a segment, and by an hourly sweep. The leader of its shard indexes
//! the messages in `local`, or in `cold` if it must download them. The followers fetch the segments in
//! `peers`.
//!
//! Invariant: the index of an account has one writer at a time.

mod cold;
mod local;
mod peers;
mod queue;

pub(crate) use queue::Request;

use crate::session::blocking;
use crate::{Error, MailStore};
use estafette_mailbox::{AccountRef, AccountView, Listener, Notification, Topic, read};
use estafette_node::job::{Done, Due, Job, JobResult, Jobs, NotDue};
use estafette_search_index::{Reader, Review, Writer, next_indexed};
use estafette_types::ShardId;
use parking_lot::RwLock;
use queue::{Queue, Task};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;

/// The interval between sweeps. They find the deleted mail whose words are due for removal, and the
/// indexes of accounts that have left.
const SWEEP_INTERVAL: Duration = Duration::from_secs(3600);
/// The interval between checks for a replica that is new or has installed a Raft snapshot. It is swept
/// as soon as it has its blobs.
const REPLICA_INTERVAL: Duration = Duration::from_secs(1);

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

/// The state that the jobs of the indexer share.
pub(crate) struct Indexer {
    is_enabled: bool,
    queue: Queue,
    /// Each step holds it for reading, from its snapshot to its write.
    steps: RwLock<()>,
    /// The places for packing parcels.
    parcels: Semaphore,
    /// Whether an account has changed since the current run began.
    has_changes: AtomicBool,
    /// Whether a shard has installed a Raft snapshot since the sweep last looked.
    has_snapshot: AtomicBool,
}

impl Listener for Indexer {
    fn changed(&self, _: u64, notification: Notification) {
        match notification.topic {
            Topic::Emails(account) => {
                self.request(AccountRef { shard: notification.shard, account }, Request::default());
            }
            Topic::AllEmails => self.has_snapshot.store(true, Ordering::Relaxed),
            _ => self.has_changes.store(true, Ordering::Relaxed),
        }
    }
}

impl Indexer {
    pub(crate) fn new(is_enabled: bool) -> Arc<Indexer> {
        Arc::new(Indexer {
            is_enabled,
            queue: Queue::default(),
            steps: RwLock::default(),
            parcels: Semaphore::new(peers::PARCELS_MAX),
            has_changes: AtomicBool::new(false),
            has_snapshot: AtomicBool::new(false),
        })
    }

    /// Queues an account for steps until none is left.
    pub(crate) fn request(&self, at: AccountRef, request: Request) {
        if self.is_enabled {
            self.queue.request(at, request);
        }
    }

    /// The number of accounts that are queued or in a step.
    pub(crate) fn pending(&self) -> usize {
        self.queue.pending()
    }

    /// Blocks until the steps that have begun have ended. Later ones see the rows as they are now.
    pub(crate) fn wait_for_steps(&self) {
        drop(self.steps.write());
    }
}

impl MailStore {
    /// Starts maintaining the search index. If the index is disabled, the sweep deletes it.
    pub(crate) fn start_indexer(self: &Arc<Self>, jobs: &mut Jobs) {
        if self.indexer.is_enabled {
            for topic in [Topic::AllAccounts, Topic::AllEmails] {
                jobs.keep(Arc::new(self.watchers.watch(topic, Arc::clone(&self.indexer) as _, 0)));
            }
            self.start_local_indexer(jobs);
            self.start_segment_fetcher(jobs);
            self.start_cold_indexer(jobs);
        }
        let job = Job::every("search-index-sweep", REPLICA_INTERVAL).at_once();
        jobs.add_with_state(job, self, |mail, swept| Box::pin(mail.sweep_if_due(swept)));
    }

    async fn sweep_if_due(self: Arc<Self>, swept: &mut Sweeps) -> JobResult {
        if self.indexer.has_snapshot.swap(false, Ordering::Relaxed) {
            swept.complete.clear();
        }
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

    /// Schedules a rebuild of the index of one account, or of all local accounts, and returns their
    /// number. Searches use each old segment until its turn comes.
    ///
    /// # Errors
    /// [`Error::Remote`] if the account's shard is not local; [`Error::Mailbox`].
    pub async fn rebuild_index(self: &Arc<Self>, only: Option<AccountRef>) -> Result<usize, Error> {
        let mail = Arc::clone(self);
        let accounts = blocking(move || mail.local_accounts(only)).await?;
        let request = Request { review: Some(Review::Rebuild), ..Request::default() };
        accounts.iter().for_each(|at| self.indexer.request(*at, request));
        Ok(if self.indexer.is_enabled { accounts.len() } else { 0 })
    }

    /// Schedules the indexing of the emails that wait for a full batch, in one account or in all local
    /// ones. Returns the number of accounts.
    ///
    /// # Errors
    /// As [`MailStore::rebuild_index`].
    pub async fn update_index(self: &Arc<Self>, only: Option<AccountRef>) -> Result<usize, Error> {
        let mail = Arc::clone(self);
        blocking(move || {
            let accounts = mail.local_accounts(only)?;
            for at in &accounts {
                let due_below = read::account(&mail.store, *at)?.map_or(0, |row| row.next_email.0);
                mail.indexer.request(*at, Request { due_below, ..Request::default() });
            }
            Ok(if mail.indexer.is_enabled { accounts.len() } else { 0 })
        })
        .await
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
            let pending_accounts =
                only.map_or_else(|| indexer.pending(), |at| indexer.queue.is_pending(at).into());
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
            let request = Request { may_lag: true, ..Request::default() };
            self.local_accounts(None)?.into_iter().for_each(|at| self.indexer.request(at, request));
        }
        let mut after = None;
        while let Some(at) = next_indexed(&self.store, after)? {
            after = Some(at);
            if self.indexer.is_enabled {
                self.indexer.request(at, Request { review: Some(Review::Routine), ..Request::default() });
            } else {
                estafette_search_index::remove(&self.store, at)?;
            }
        }
        Ok(())
    }

    /// Runs `work` on a new snapshot, unless the account cannot be indexed now.
    fn with_writer<T>(
        &self,
        Task { at, request, .. }: Task,
        work: impl FnOnce(Writer<'_>) -> Result<T, estafette_search_index::Error>,
    ) -> Result<Option<T>, Error> {
        let _step = self.indexer.steps.read();
        let rows = self.store.view();
        // Emails whose rows are not installed yet would be taken for deleted.
        if estafette_raft::is_installing(&rows, self.peers.shard_group(at.shard))? {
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
        Ok(Some(work(Writer::open(self.source(at), &view)?.due_below(request.due_below))?))
    }
}
