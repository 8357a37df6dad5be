//! Runs the IMAP import jobs of the directory, and the tasks of [`crate::mover`].
//!
//! A job runs on the leader of its account's shard, so the jobs spread over the cluster, and a new
//! leader takes over after a failure. A job has no position to hand over: each run begins a new
//! pass, which skips the messages that are there and fences the steps of the previous run.
//!
//! A job is `waiting` until it has a place in its customer's share. After its turn, it gives the place
//! to a customer that has none, and waits again.

use crate::keys::Keys;
use crate::pass::{self, Mode, Transfer};
use crate::{Error, mover};
use estafette_directory::{
    Change, Directory, ImapImport, ImapImportChange, ImapImportState, ImapProgress, ImapSource, Observer,
    OldServerId, SealedPassword,
};
use estafette_egress::Net;
use estafette_mailstore::MailStore;
use estafette_node::admission::{Permit, Pool, Shares};
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_types::{AccountId, Current};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::task::{AbortHandle, JoinError, JoinSet};
use tokio::time::{sleep, timeout};

/// The most jobs that one node runs at once.
const JOBS: Shares = Shares::new(8, 3);
/// How long a job keeps its place at least. Each further turn is twice as long, because a pass begins
/// by comparing the mail that is already there.
const FIRST_TURN: Duration = Duration::from_secs(300);
/// The interval at which a node looks for jobs to start or stop.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The shortest such interval, which applies when a job has been started.
const WAKEUP_INTERVAL: Duration = Duration::from_millis(20);
/// The interval at which progress is written to the directory.
pub(crate) const REPORT_INTERVAL: Duration = Duration::from_secs(2);
/// How long a job waits for a node that has the key of its password.
const KEY_TIMEOUT: Duration = Duration::from_secs(600);
/// How long the test of a login may take.
const TEST_TIMEOUT: Duration = Duration::from_secs(30);
/// The most folders in a report.
const REPORTED_FOLDERS_MAX: usize = 500;

/// The running and waiting tasks, and their handles.
type Running = (JoinSet<()>, BTreeMap<Work, AbortHandle>);

/// The duty of a task.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Work {
    /// This run of an account's import job.
    Import(u64, AccountId),
    /// The move of an account in this batch.
    Move(u64, AccountId),
    /// The collection of the late arrivals on an old server.
    Collect(OldServerId),
}

/// Signals that an import job has been started.
#[derive(Debug)]
struct Starts(Arc<Notify>);

impl Observer for Starts {
    fn applied(&self, _: &Directory, change: &Change) {
        if let Change::ImapImport { change, .. } = change
            && matches!(**change, ImapImportChange::Start { .. })
        {
            self.0.notify_one();
        }
    }

    fn replaced(&self, _: &Directory) {}
}

/// The IMAP imports of a node, and its moves of migrating accounts.
pub struct Importer {
    pub(crate) mail: Arc<MailStore>,
    pub(crate) net: Net,
    pub(crate) message_max_bytes: Current<u64>,
    keys: Arc<Keys>,
    pub(crate) places: Pool,
    pub(crate) collections: Pool,
    pub(crate) load: Arc<mover::Load>,
    pub(crate) learner: mover::Learner,
    pub(crate) copier: Arc<dyn mover::CollectionCopier>,
}

pub(crate) fn first_turn() -> Duration {
    fail::fail_point!("imap-import::short-turn", |_| POLL_INTERVAL);
    FIRST_TURN
}

/// Waits until `turn` has passed and another customer needs the place.
pub(crate) async fn end_of_turn(place: &Permit, turn: Duration) {
    sleep(turn).await;
    while !place.is_wanted() {
        sleep(POLL_INTERVAL).await;
    }
}

/// Adds up the folders of a pass, and keeps as many as a report has room for.
pub(crate) fn summary(mut progress: ImapProgress) -> ImapProgress {
    if !progress.folders.is_empty() {
        progress.total = progress.folders.iter().map(|folder| folder.total).sum();
        progress.done = progress.folders.iter().map(|folder| folder.done).sum();
    }
    if progress.folders.len() > REPORTED_FOLDERS_MAX {
        progress.folders.sort_by_key(|folder| folder.error.is_none());
        progress.folders.truncate(REPORTED_FOLDERS_MAX);
    }
    progress
}

impl Importer {
    /// Creates the importer, which keeps the keys of passwords in the folder `keys`.
    ///
    /// `learn` gets each account's own password when it has opened the old mailbox. `copier` does the part
    /// of each move that concerns calendars and contacts.
    pub fn new<F: Future<Output = ()> + Send + 'static>(
        mail: &Arc<MailStore>,
        net: Net,
        keys: PathBuf,
        message_max_bytes: Current<u64>,
        learn: impl Fn(AccountId, zeroize::Zeroizing<String>) -> F + Send + Sync + 'static,
        copier: Arc<dyn mover::CollectionCopier>,
    ) -> Arc<Importer> {
        let keys = Keys::new(keys, mail.peers());
        Arc::new(Importer {
            mail: Arc::clone(mail),
            net,
            message_max_bytes,
            keys,
            places: Pool::new("imap-imports", JOBS),
            collections: Pool::new("late-arrivals", mover::COLLECTIONS),
            load: mover::Load::new(mail.peers()),
            learner: Box::new(move |account, password| Box::pin(learn(account, password))),
            copier,
        })
    }

    /// Starts running jobs, following their keys, and queueing the waves of old servers.
    pub fn start(self: &Arc<Self>, jobs: &mut Jobs) {
        self.keys.start(jobs);
        mover::start_waves(self.mail.peers(), jobs);
        let wakeup = Arc::new(Notify::new());
        self.mail.directory().observe(Arc::new(Starts(Arc::clone(&wakeup))));
        let job = Job::every("imap-import", WAKEUP_INTERVAL).woken_by(&wakeup, POLL_INTERVAL);
        let job = job.backoff(POLL_INTERVAL, POLL_INTERVAL).on_shard_leader();
        jobs.add_with_state(job, self, |importer, state| Box::pin(importer.supervise(state)));
    }

    /// Encrypts the password of a job that is about to be started.
    ///
    /// # Errors
    /// [`Error::Key`] if the key cannot be created or written.
    #[crate::boxed]
    pub async fn seal(&self, password: &str) -> Result<SealedPassword, Error> {
        self.keys.seal(password).await
    }

    /// Logs in to the old server, and returns the number of its messages.
    ///
    /// # Errors
    /// Whatever would keep a job from listing the folders.
    #[crate::boxed]
    pub async fn test(&self, source: &ImapSource, password: &str) -> Result<u64, Error> {
        timeout(TEST_TIMEOUT, Box::pin(pass::count(self, source, password)))
            .await
            .unwrap_or_else(|_| Err(Error::Connect("timed out".into())))
    }

    /// Whether this node leads the shard of an account.
    pub(crate) fn leads(&self, account: AccountId) -> bool {
        self.mail.account_ref(account).is_some_and(|at| self.mail.shards().leads(at.shard))
    }

    /// The work that belongs on this node, oldest first.
    fn due(&self) -> Vec<Work> {
        let imports: Vec<_> = {
            let directory = self.mail.directory().read();
            let running = directory.imap_imports().filter(|job| job.state.is_active());
            running.map(|job| (job.run, job.account)).collect()
        };
        let own = imports.into_iter().filter(|(_, account)| self.leads(*account));
        let mut due = mover::due(self);
        due.extend(own.map(|(run, account)| Work::Import(run, account)));
        due.sort_unstable();
        due
    }

    /// Starts and stops tasks as the directory asks.
    async fn supervise(self: Arc<Self>, (tasks, running): &mut Running) -> JobResult {
        let due = self.due();
        running.retain(|job, task| {
            let stays = due.binary_search(job).is_ok() && !task.is_finished();
            if !stays {
                task.abort();
            }
            stays
        });
        for work in due {
            running.entry(work).or_insert_with(|| match work {
                Work::Import(run, account) => tasks.spawn(Arc::clone(&self).take_turns(run, account)),
                Work::Move(_, account) => tasks.spawn(mover::move_account(Arc::clone(&self), account)),
                Work::Collect(server) => tasks.spawn(mover::collect_server(Arc::clone(&self), server)),
            });
        }
        let mut failures = std::iter::from_fn(|| tasks.try_join_next()).filter_map(Result::err);
        // As a mere text, a panic does not reset the state, which would interrupt the other tasks.
        failures.find(JoinError::is_panic).map_or(Ok(Done), |panic| Err(panic.to_string().into()))
    }

    /// Runs a job whenever it has a place, until it ends.
    async fn take_turns(self: Arc<Self>, run: u64, account: AccountId) {
        let current =
            || self.mail.directory().read().imap_import(account).filter(|job| job.run == run).cloned();
        let mut turn = first_turn();
        loop {
            // The job has lost its place, or had one on the previous leader.
            while current().is_some_and(|job| job.state == ImapImportState::Running) {
                self.record(account, ImapImportChange::Wait { run }).await;
                sleep(POLL_INTERVAL).await;
            }
            let place = self.places.acquire(self.mail.peers().claimant(account)).await;
            let Some(job) = current().filter(|job| job.state.is_active()) else { return };
            tokio::select! {
                () = Box::pin(self.run(job)) => return,
                () = end_of_turn(&place, turn) => turn = turn.saturating_mul(2),
            }
        }
    }

    async fn run(&self, job: ImapImport) {
        let progress = Mutex::new(job.progress.clone());
        let reporting = async {
            let mut reported = None;
            loop {
                let now = progress.lock().clone();
                if reported.as_ref() != Some(&now) && self.report(&job, false, now.clone()).await {
                    reported = Some(now);
                }
                sleep(REPORT_INTERVAL).await;
            }
        };
        let outcome = tokio::select! {
            outcome = Box::pin(self.copy(&job, &progress)) => outcome,
            () = reporting => Ok(()),
        };
        let last =
            ImapProgress { error: outcome.err().map(|error| error.to_string()), ..progress.into_inner() };
        let account = job.account.0;
        let added = last.added;
        let error = last.error.as_deref();
        tracing::info!(account, host = job.source.host, added, error, "IMAP import ended");
        while !self.report(&job, true, last.clone()).await {
            sleep(REPORT_INTERVAL).await;
        }
    }

    async fn copy(&self, job: &ImapImport, progress: &Mutex<ImapProgress>) -> Result<(), Error> {
        let sealed = job.password.as_ref().ok_or(Error::KeyLost)?;
        let opening = async {
            loop {
                match self.keys.open(sealed).await {
                    Some(password) => return password,
                    None => sleep(POLL_INTERVAL).await,
                }
            }
        };
        let password = timeout(KEY_TIMEOUT, opening).await.map_err(|_| Error::KeyLost)?;
        let transfer =
            Transfer { importer: self, account: job.account, source: &job.source, password: &password };
        transfer.pass(if job.deletions { Mode::Mirror } else { Mode::KeepDeleted }, progress).await
    }

    /// Writes the progress of a run to the directory, and returns whether that succeeded.
    async fn report(&self, job: &ImapImport, ended: bool, progress: ImapProgress) -> bool {
        let progress = summary(progress);
        self.record(job.account, ImapImportChange::Report { run: job.run, ended, progress }).await
    }

    async fn record(&self, account: AccountId, change: ImapImportChange) -> bool {
        let change = Change::ImapImport { account, change: Box::new(change) };
        let written = Box::pin(self.mail.peers().system_change(change)).await;
        written
            .inspect_err(|error| tracing::debug!(%error, "cannot report the progress of an import"))
            .is_ok()
    }
}
