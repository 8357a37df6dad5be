//! Runs the IMAP import jobs of the directory.
//!
//! A job runs on the leader of its account's shard, so the jobs spread over the cluster, and a new
//! leader takes over after a failure. A job has no position to hand over: each run begins a new
//! pass, which skips the messages that are there and fences the steps of the previous run.
//!
//! A job is `waiting` until it has a place in its customer's share. After its turn, it gives the place
//! to a customer that has none, and waits again.

use crate::Error;
use crate::imap::Client;
use crate::keys::Keys;
use crate::pass::Pass;
use estafette_directory::{
    Change, ImapImport, ImapImportChange, ImapImportState, ImapProgress, ImapSource, SealedPassword,
};
use estafette_egress::Net;
use estafette_mailstore::MailStore;
use estafette_node::admission::{Permit, Pool, Shares};
use estafette_node::job::{Done, Job, JobResult, Jobs, Pause};
use estafette_types::AccountId;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{sleep, timeout};

/// The most jobs that one node runs at once.
const JOBS: Shares = Shares::new(8, 3);
/// How long a job keeps its place at least. Each further turn is twice as long, because a pass begins
/// by comparing the mail that is already there.
const FIRST_TURN: Duration = Duration::from_secs(300);
/// The interval at which a node looks for jobs to start or stop.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The interval at which progress is written to the directory.
const REPORT_INTERVAL: Duration = Duration::from_secs(2);
/// How long a job waits for a node that has the key of its password.
const KEY_TIMEOUT: Duration = Duration::from_secs(600);
/// How long the test of a login may take.
const TEST_TIMEOUT: Duration = Duration::from_secs(30);
/// The most folders in a report.
const REPORTED_FOLDERS_MAX: usize = 500;

/// The tasks of the running and waiting imports, and their handles by run and account.
type Running = (JoinSet<()>, BTreeMap<(u64, AccountId), AbortHandle>);

/// The IMAP imports of a node.
pub struct Importer {
    pub(crate) mail: Arc<MailStore>,
    pub(crate) net: Net,
    pub(crate) message_max_bytes: u64,
    keys: Arc<Keys>,
    places: Pool,
}

fn first_turn() -> Duration {
    fail::fail_point!("imap-import::short-turn", |_| POLL_INTERVAL);
    FIRST_TURN
}

/// Waits until `turn` has passed and another customer needs the place.
async fn end_of_turn(place: &Permit, turn: Duration) {
    sleep(turn).await;
    while !place.is_wanted() {
        sleep(POLL_INTERVAL).await;
    }
}

impl Importer {
    /// Creates the importer, which keeps the keys of passwords in the folder `keys`.
    pub fn new(mail: &Arc<MailStore>, net: Net, keys: PathBuf, message_max_bytes: u64) -> Arc<Importer> {
        let keys = Keys::new(keys, mail.peers());
        Arc::new(Importer {
            mail: Arc::clone(mail),
            net,
            message_max_bytes,
            keys,
            places: Pool::new("imap-imports", JOBS),
        })
    }

    /// Starts running jobs and following their keys.
    pub fn start(self: &Arc<Self>, jobs: &mut Jobs) {
        self.keys.start(jobs);
        let job = Job::every("imap-import", POLL_INTERVAL).on_shard_leader();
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
        let count = async {
            let mut client = Client::log_in(&self.net, source, password, self.message_max_bytes).await?;
            let folders = client.folders().await?;
            client.log_out().await;
            let known = folders.iter().filter_map(|folder| folder.state.as_ref().ok());
            Ok::<u64, Error>(known.map(|(_, status)| u64::from(status.messages)).sum())
        };
        timeout(TEST_TIMEOUT, Box::pin(count))
            .await
            .unwrap_or_else(|_| Err(Error::Connect("timed out".into())))
    }

    /// The accounts and runs of the jobs that belong on this node, oldest first.
    fn due(&self) -> Vec<(u64, AccountId)> {
        let mut due: Vec<_> = {
            let directory = self.mail.directory().read();
            let running = directory.imap_imports().filter(|job| job.state.is_active());
            running.map(|job| (job.run, job.account)).collect()
        };
        due.retain(|(_, account)| {
            self.mail.account_ref(*account).is_some_and(|at| self.mail.shards().leads(at.shard))
        });
        due.sort_unstable();
        due
    }

    /// Starts and stops imports as the directory asks.
    async fn supervise(self: Arc<Self>, (tasks, running): &mut Running) -> JobResult {
        let due = self.due();
        running.retain(|job, task| {
            let stays = due.binary_search(job).is_ok() && !task.is_finished();
            if !stays {
                task.abort();
            }
            stays
        });
        for key in due {
            running.entry(key).or_insert_with(|| tasks.spawn(Arc::clone(&self).take_turns(key)));
        }
        match timeout(POLL_INTERVAL, tasks.join_next()).await {
            Ok(None) => Ok(Done),
            // As a mere text, the panic does not reset the state, which would interrupt the other imports.
            Ok(Some(Err(error))) if error.is_panic() => Err(error.to_string().into()),
            _ => Ok(Pause(Duration::ZERO)),
        }
    }

    /// Runs a job whenever it has a place, until it ends.
    async fn take_turns(self: Arc<Self>, (run, account): (u64, AccountId)) {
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
        while !self.report(&job, false, job.progress.clone()).await {
            sleep(REPORT_INTERVAL).await;
        }
        let progress = Mutex::new(job.progress.clone());
        let reporting = async {
            let mut reported = job.progress.clone();
            loop {
                sleep(REPORT_INTERVAL).await;
                let now = progress.lock().clone();
                if now != reported && self.report(&job, false, now.clone()).await {
                    reported = now;
                }
            }
        };
        let outcome = tokio::select! {
            outcome = Box::pin(self.copy(&job, &progress)) => outcome,
            () = reporting => Ok(()),
        };
        let last =
            ImapProgress { error: outcome.err().map(|error| error.to_string()), ..progress.into_inner() };
        let (account, added, error) = (job.account.0, last.added, last.error.as_deref());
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
        Pass { importer: self, job, password: &password, progress, client: None }.run().await
    }

    /// Writes the progress of a run to the directory, and returns whether that succeeded.
    async fn report(&self, job: &ImapImport, ended: bool, mut progress: ImapProgress) -> bool {
        progress.total = progress.folders.iter().map(|folder| folder.total).sum();
        progress.done = progress.folders.iter().map(|folder| folder.done).sum();
        if progress.folders.len() > REPORTED_FOLDERS_MAX {
            progress.folders.sort_by_key(|folder| folder.error.is_none());
            progress.folders.truncate(REPORTED_FOLDERS_MAX);
        }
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
