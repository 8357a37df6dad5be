//! The backup jobs of a node.
//!
//! An operator's jobs run alone and in order. Two jobs of accounts can run at once, because they only
//! read the repository, and customers take turns. Requests that name no repository go to the
//! *home node*: the reachable node with the lowest ID that has a repository in its settings.

use crate::continuous::{self, Passes};
use crate::create::{Base, Occasion, create};
use crate::image::{self, ImageJob};
use crate::prune::{Retention, prune};
use crate::repository::{Environment, LATEST};
use crate::run::{Progress, Run, random};
use crate::source::{CALL_TIMEOUT, Live, Response, SNAPSHOT, Snapshots, from_response, to_response};
use crate::verify::{Depth, verify};
use crate::{Error, Settings, restore, schedule};
use estafette_api_types::{self as wire, BackupJobKind as Kind, BackupJobState as State};
use estafette_directory::{Actor, Origin};
use estafette_egress::Net;
use estafette_mailstore::MailStore;
use estafette_node::admission::{Claimant, Permit, Pool, Shares, processor_share};
use estafette_node::job::{self, Done, JobResult, Jobs, NotDue};
use estafette_node::{AsJson, Channel, PeerCall};
use estafette_raft::NodeId;
use estafette_record::{Decode, Encode};
use estafette_storage::{BlobHash, now_ms};
use estafette_types::{AccountId, Domain};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, VecDeque};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::Notify;

/// The most unfinished jobs of operators.
const WAITING_MAX: usize = 16;
/// The unfinished jobs of accounts.
const QUEUE: Shares = Shares::new(32, 4).per_account(1);
/// The running jobs. Each needs one of the two caches for itself.
const RUNNING: Shares = Shares::new(2, 1);
/// The subfolder of the caches for a job that runs beside another.
const SECOND_CACHE: &str = "second";
/// The number of jobs that are remembered for operators, and also for accounts.
const JOBS_MAX: usize = 50;
/// The most listings of a repository at once.
const LISTINGS: Shares = Shares::new(4, 1);

/// Asks whether a node has a repository in its settings.
const IS_CONFIGURED: PeerCall<(), bool> = PeerCall::new("backup-configured", Channel::Bulk, CALL_TIMEOUT);
/// The call of [`Backups::list`].
const LIST: PeerCall<ListRequest, AsJson<wire::BackupList>> =
    PeerCall::new("backup-list", Channel::Bulk, CALL_TIMEOUT);
/// The call of [`Backups::submit`].
const SUBMIT: PeerCall<SubmitRequest, Response<AsJson<wire::BackupJob>>> =
    PeerCall::new("backup-submit", Channel::Bulk, CALL_TIMEOUT);
/// The call of [`Backups::job`].
const JOB: PeerCall<JobRequest, Option<AsJson<wire::BackupJob>>> =
    PeerCall::new("backup-job", Channel::Bulk, CALL_TIMEOUT);

/// The work of a job.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Task {
    /// Takes a backup.
    Create(wire::BackupLocation),
    /// Verifies a backup.
    Verify(wire::BackupVerify),
    /// Deletes old backups.
    Prune(wire::BackupPrune),
    /// Restores mail.
    Restore(Box<wire::BackupRestore>),
    /// Lists folders and messages.
    Browse(wire::BackupBrowse),
    /// Writes an image.
    Export(wire::ImageExport),
    /// Imports an image.
    Import(wire::ImageImport),
    /// Restores a sample of accounts, and compares them.
    Drill(wire::BackupLocation),
    /// Encrypts all objects with the first key.
    Rekey(wire::BackupLocation),
    /// Takes a backup, verifies it and prunes.
    Scheduled,
}

impl Task {
    fn kind_and_location(&self) -> (Kind, wire::BackupLocation) {
        match self {
            Task::Create(location) => (Kind::Create, location.clone()),
            Task::Verify(request) => (Kind::Verify, request.location.clone()),
            Task::Prune(request) => (Kind::Prune, request.location.clone()),
            Task::Restore(request) => (Kind::Restore, request.location.clone()),
            Task::Browse(request) => (Kind::Browse, request.location.clone()),
            Task::Export(request) => (Kind::Export, request.image.location()),
            Task::Import(request) => (Kind::Import, request.image.location()),
            Task::Drill(location) => (Kind::Drill, location.clone()),
            Task::Rekey(location) => (Kind::Rekey, location.clone()),
            Task::Scheduled => (Kind::Scheduled, wire::BackupLocation::default()),
        }
    }

    /// The repository that the task names; the default stands for the configured one.
    pub fn location(&self) -> wire::BackupLocation {
        self.kind_and_location().1
    }

    /// Whether the task names nothing but a backup and the mail of an unnamed account.
    pub fn is_confined(&self) -> bool {
        let names_others = match self {
            Task::Restore(request) => [&request.account, &request.domain, &request.customer, &request.into]
                .into_iter()
                .any(Option::is_some),
            Task::Browse(request) => request.account.is_some(),
            _ => true,
        };
        !names_others && self.kind_and_location().1 == wire::BackupLocation::default()
    }
}

/// The author of a job.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Encode, Decode)]
pub struct Requester {
    /// The author of the job's changes to the directory.
    #[n(0)] pub actor: Actor,
    /// The origin of these changes.
    #[n(1)] pub origin: Origin,
    /// The account to which the job is confined; `None` for an operator's job.
    #[n(2)] pub only: Option<AccountId>,
}

#[rustfmt::skip]
#[derive(Encode, Decode)]
struct ListRequest {
    #[n(0)] location: AsJson<wire::BackupLocation>,
    #[n(1)] only: Option<AccountId>,
}

#[rustfmt::skip]
#[derive(Encode, Decode)]
struct SubmitRequest {
    #[n(0)] task: AsJson<Task>,
    #[n(1)] by: Requester,
}

#[rustfmt::skip]
#[derive(Encode, Decode)]
struct JobRequest {
    #[n(0)] id: String,
    #[n(1)] only: Option<AccountId>,
}

struct Job {
    task: Task,
    by: Requester,
    claimant: Claimant,
    progress: Progress,
    status: Mutex<wire::BackupJob>,
}

impl Job {
    fn is_finished(&self) -> bool {
        matches!(self.status.lock().state, State::Done | State::Failed)
    }

    /// Only operators learn about the repository and the other accounts.
    fn describe(&self, reader: Option<AccountId>) -> wire::BackupJob {
        let mut job = self.status.lock().clone();
        job.result = self.progress.lock().clone();
        let is_public = |code: &str| matches!(code, "invalid-argument" | "not-in-backup" | "damaged");
        if reader.is_some() && job.code.as_deref().is_some_and(|code| !is_public(code)) {
            job.error = Some("the backup cannot be read now; ask the operator".to_owned());
        }
        job
    }
}

pub(crate) fn new_job(id: String, kind: Kind) -> wire::BackupJob {
    let state = State::Queued;
    let result = wire::BackupResult::default();
    wire::BackupJob { id, kind, state, created_ms: now_ms(), code: None, error: None, result }
}

pub(crate) fn end_job(job: &mut wire::BackupJob, result: &Result<(), Error>) {
    let error = result.as_ref().err();
    job.state = if error.is_some() { State::Failed } else { State::Done };
    job.code = error.map(|error| error.code().to_owned());
    job.error = error.map(Error::to_string);
}

/// The backup service of a node.
pub struct Backups {
    pub(crate) environment: Environment,
    pub(crate) live: Live,
    pub(crate) caches: PathBuf,
    /// Oldest first.
    jobs: Mutex<VecDeque<Arc<Job>>>,
    submitted: Arc<Notify>,
    /// Restarts the schedule after a change of the settings.
    pub(crate) reloaded: Arc<Notify>,
    pub(crate) listings: Pool,
    queue: Pool,
    running: Pool,
    /// Held by the job that uses the first cache.
    first_cache: Mutex<()>,
    /// The last backup that a job took.
    pub(crate) base: Mutex<Base>,
    /// Held during a pass of the continuous backup, and by a job that excludes one.
    pub(crate) turn: Mutex<Passes>,
    /// Saves shards for the home node.
    pub(crate) delegate: crate::delegate::Delegate,
    /// The rebuilds of shards on this node.
    pub(crate) rebuilds: crate::shard_rebuild::Reports,
    /// This node's part in a restore of the cluster.
    pub(crate) restoring: crate::cluster_restore::Restoring,
    /// The result of the last check of the object locks.
    pub(crate) lock_trial: Mutex<Option<crate::Trial>>,
    /// The start of the last successful pass, in ms since 1970; 0 for none.
    pub(crate) current_ms: AtomicU64,
    /// The result of the last listing of the configured repository.
    pub(crate) condition: Mutex<crate::Condition>,
}

/// Stops the running job when the node stops.
struct Cancel(Arc<AtomicBool>);

impl Drop for Cancel {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

impl Backups {
    /// Creates the service, inside a tokio runtime. Its caches are in the data directory `data`.
    pub fn new(settings: &Settings, data: &Path, mail: &Arc<MailStore>, net: &Net) -> Arc<Backups> {
        let settings = settings.clone().into();
        let net = net.clone();
        let runtime = Handle::current();
        let clock = Some(Arc::clone(mail.peers().raft().clock()));
        let backups = Arc::new(Backups {
            live: Live {
                mail: Arc::clone(mail),
                snapshots: Arc::<Snapshots>::default(),
                runtime: runtime.clone(),
            },
            environment: Environment { settings, net, runtime, cancelled: Arc::default(), clock },
            caches: data.join("backup"),
            jobs: Mutex::default(),
            submitted: Arc::default(),
            reloaded: Arc::default(),
            listings: Pool::new("backup-listings", LISTINGS),
            queue: Pool::new("restore-queue", QUEUE),
            running: Pool::new("backup-jobs", RUNNING),
            first_cache: Mutex::default(),
            base: Mutex::default(),
            turn: Mutex::default(),
            delegate: Default::default(),
            rebuilds: Default::default(),
            restoring: Default::default(),
            lock_trial: Mutex::default(),
            current_ms: AtomicU64::new(0),
            condition: Mutex::default(),
        });
        backups.serve_peers();
        crate::cluster_restore::serve(&backups);
        crate::delegate::serve(&backups);
        crate::rekey::serve(&backups);
        crate::erasure::serve(&backups);
        crate::identity::serve(&backups);
        crate::shard_rebuild::serve(&backups);
        crate::heal::serve(&backups);
        backups
    }

    /// Starts running jobs and the schedule.
    pub fn start(self: &Arc<Self>, jobs: &mut Jobs) {
        jobs.keep(Arc::new(Cancel(Arc::clone(&self.environment.cancelled))));
        // A failed backup must not delay the next request.
        let worker = job::Job::on_wakeup("backup", &self.submitted).backoff(Duration::ZERO, Duration::ZERO);
        jobs.add(worker, self, Backups::run_next);
        crate::cluster_restore::start(self, jobs);
        crate::shard_rebuild::start(self, jobs);
        jobs.restart_on(&self.reloaded, self, |backups, jobs| {
            crate::identity::start(backups, jobs);
            if backups.is_configured() {
                crate::object_lock::start(backups, jobs);
                crate::legal_holds::start(backups, jobs);
                schedule::start(backups, jobs);
                continuous::start(backups, jobs);
            }
        });
    }

    /// Whether a backup is reading a snapshot of this node. No blob may be collected meanwhile.
    pub fn is_reading(&self) -> bool {
        !self.live.snapshots.is_empty()
    }

    /// Lists the backups of a repository and the jobs; for `only`, what that account may know of them.
    /// A repository that cannot be read is reported in the result.
    ///
    /// # Errors
    /// [`Error::Remote`] if the home node fails.
    #[crate::boxed]
    pub async fn list(
        &self,
        location: wire::BackupLocation,
        only: Option<AccountId>,
    ) -> Result<wire::BackupList, Error> {
        let node = self.node_for(&location).await;
        let list =
            self.live.mail.peers().call(LIST, node, &ListRequest { location: AsJson(location), only }).await;
        Ok(from_response(node, list.map(Ok))?.0)
    }

    /// Queues a job.
    ///
    /// # Errors
    /// [`Error::NotConfigured`], [`Error::Busy`] or [`Error::Remote`].
    #[crate::boxed]
    pub async fn submit(self: Arc<Self>, task: Task, by: Requester) -> Result<wire::BackupJob, Error> {
        let peers = self.live.mail.peers();
        let node = self.node_for(&task.kind_and_location().1).await;
        if node == peers.id() {
            return self.submit_here(task, by);
        }
        Ok(from_response(node, peers.call(SUBMIT, node, &SubmitRequest { task: AsJson(task), by }).await)?.0)
    }

    /// Finds a job on any node; for `only`, one that is confined to that account.
    ///
    /// # Errors
    /// [`Error::UnknownJob`] or [`Error::Remote`].
    #[crate::boxed]
    pub async fn job(&self, id: &str, only: Option<AccountId>) -> Result<wire::BackupJob, Error> {
        let node = id.split_once('-').and_then(|(node, _)| node.parse().ok()).ok_or(Error::UnknownJob)?;
        let peers = self.live.mail.peers();
        if NodeId(node) != peers.id() && peers.directory().read().node(NodeId(node)).is_none() {
            return Err(Error::UnknownJob);
        }
        let job = peers.call(JOB, NodeId(node), &JobRequest { id: id.to_owned(), only }).await;
        Ok(from_response(NodeId(node), job.map(Ok))?.ok_or(Error::UnknownJob)?.0)
    }

    /// Deletes the caches of all repositories as soon as no job runs. Their files can hold rows of any
    /// account.
    ///
    /// # Errors
    /// If a file cannot be removed.
    #[crate::boxed]
    pub async fn delete_caches(self: Arc<Self>) -> Result<(), Error> {
        let alone = self.running.acquire_many(Claimant::UNRESTRICTED, usize::MAX).await;
        let backups = Arc::clone(&self);
        let delete = move || {
            let _paused = (backups.pause(), backups.delegate.pause());
            let remove = || {
                for entry in std::fs::read_dir(&backups.caches)? {
                    let entry = entry?;
                    // That index is in use, holds no rows, and goes at the end of its restore.
                    if entry.file_name() == crate::cluster_restore::FOLDER {
                        continue;
                    }
                    match entry.file_type()?.is_dir() {
                        true => std::fs::remove_dir_all(entry.path())?,
                        false => std::fs::remove_file(entry.path())?,
                    }
                }
                Ok(())
            };
            crate::target::unless(std::io::ErrorKind::NotFound, remove())
                .map_err(Error::file(&backups.caches))
        };
        alone.run(delete).await.map_err(|_| Error::Cancelled)?.map(drop)
    }

    pub(crate) fn is_configured(&self) -> bool {
        !self.environment.settings.get().repository.is_empty()
    }

    pub(crate) async fn node_for(&self, location: &wire::BackupLocation) -> NodeId {
        let peers = self.live.mail.peers();
        let mut nodes = if location.repository.is_some() { Vec::new() } else { peers.connected() };
        nodes.push(peers.id());
        nodes.sort();
        for node in nodes {
            if peers.call(IS_CONFIGURED, node, &()).await.unwrap_or(false) {
                return node;
            }
        }
        peers.id()
    }

    fn serve_peers(self: &Arc<Self>) {
        let peers = self.live.mail.peers();
        peers.serve(IS_CONFIGURED, self, |backups, _, ()| async move { backups.is_configured() });
        peers.serve(LIST, self, |backups, _, ListRequest { location, only }| async move {
            AsJson(backups.list_here(location.0, only).await)
        });
        peers.serve(SUBMIT, self, |backups, _, SubmitRequest { task, by }| async move {
            to_response(backups.submit_here(task.0, by).map(AsJson))
        });
        peers.serve(JOB, self, |backups, _, JobRequest { id, only }| async move {
            let job = backups.visible(only).into_iter().find(|job| job.status.lock().id == id)?;
            Some(AsJson(job.describe(only)))
        });
        peers.serve(SNAPSHOT, self, |backups, _, request| async move {
            to_response(backups.live.snapshots.serve(&backups.live.mail, request).await.map(Into::into))
        });
    }

    /// Whether a job of this node has failed. A job that has been forgotten has not.
    pub(crate) fn has_failed(&self, id: &str) -> bool {
        self.jobs.lock().iter().any(|job| {
            let status = job.status.lock();
            status.id == id && matches!(status.state, State::Failed)
        })
    }

    /// The jobs that a reader may see, newest first.
    fn visible(&self, reader: Option<AccountId>) -> Vec<Arc<Job>> {
        self.jobs
            .lock()
            .iter()
            .rev()
            .filter(|job| reader.is_none() || job.by.only == reader)
            .cloned()
            .collect()
    }

    fn claimant(&self, only: Option<AccountId>) -> Claimant {
        only.map_or(Claimant::UNRESTRICTED, |account| self.live.mail.peers().claimant(account))
    }

    pub(crate) async fn describe(
        self: &Arc<Self>,
        location: wire::BackupLocation,
        only: Option<AccountId>,
    ) -> Result<wire::BackupList, Error> {
        let backups = Arc::clone(self);
        let is_own = location == wire::BackupLocation::default();
        let read = move || {
            let repository = backups.environment.open(&location)?;
            let unconfirmed = match repository.is_configured.then(|| backups.recognize(&repository)) {
                Some(Err(error @ Error::Unconfirmed { .. })) => Some(error.to_string()),
                other => other.transpose().map(|_| None)?,
            };
            Ok(wire::BackupList { unconfirmed, ..repository.describe()? })
        };
        let list = self.listings.run(self.claimant(only), read).await.map_err(|_| Error::Cancelled)?;
        if is_own {
            *self.condition.lock() = crate::Condition::of(&list);
        }
        list
    }

    async fn list_here(
        self: &Arc<Self>,
        location: wire::BackupLocation,
        only: Option<AccountId>,
    ) -> wire::BackupList {
        let settings = self.environment.settings.get();
        let is_own = location.repository.is_none() && self.is_configured();
        let repository = location.repository.clone().or_else(|| is_own.then(|| settings.repository.clone()));
        let mut list = match self.describe(location, only).await {
            Ok(list) => list,
            Err(Error::NotConfigured) => wire::BackupList::default(),
            Err(error) => {
                wire::BackupList { repository, error: Some(error.to_string()), ..Default::default() }
            }
        };
        let jobs = self.visible(only).into_iter().map(|job| job.describe(only));
        list.jobs = jobs.filter(|job| job.kind != Kind::Browse).collect();
        if only.is_none() {
            let next_ms = schedule::next_ms(&settings, self.live.now_ms()).filter(|_| is_own);
            let current_ms = Some(self.current_ms.load(Ordering::Relaxed)).filter(|ms| is_own && *ms > 0);
            return wire::BackupList { node: self.live.mail.peers().id().0, next_ms, current_ms, ..list };
        }
        for backup in &mut list.items {
            backup.duration_ms = 0;
            backup.accounts = 0;
            backup.messages = 0;
            backup.bytes = 0;
            backup.written_bytes = 0;
            backup.missing_shards.clear();
        }
        let error = list
            .error
            .or(list.unconfirmed)
            .map(|_| "the backups cannot be read now; ask the operator".to_owned());
        wire::BackupList { items: list.items, jobs: list.jobs, error, ..Default::default() }
    }

    pub(crate) fn submit_here(self: &Arc<Self>, task: Task, by: Requester) -> Result<wire::BackupJob, Error> {
        let (kind, location) = task.kind_and_location();
        if location.repository.is_none() && !self.is_configured() {
            return Err(Error::NotConfigured);
        }
        let status =
            new_job(format!("{}-{}", self.live.mail.peers().id().0, hex::encode(random::<8>()?)), kind);
        let claimant = self.claimant(by.only);
        let place =
            by.only.map(|_| self.queue.try_acquire(claimant, 1)).transpose().map_err(|_| Error::Busy)?;
        let mut jobs = self.jobs.lock();
        let waiting: Vec<_> = jobs.iter().filter(|job| job.by.only.is_none() && !job.is_finished()).collect();
        let is_repeated =
            kind == Kind::Scheduled && waiting.iter().any(|job| matches!(job.task, Task::Scheduled));
        if is_repeated || (by.only.is_none() && waiting.len() >= WAITING_MAX) {
            return Err(Error::Busy);
        }
        if let Some(index) = job_to_forget(&jobs, by) {
            jobs.remove(index);
        }
        let progress = Progress::default();
        let job = Arc::new(Job { task, by, claimant, progress, status: Mutex::new(status.clone()) });
        jobs.push_back(Arc::clone(&job));
        match place {
            Some(place) => drop(self.live.runtime.spawn(Arc::clone(self).run_confined(job, place))),
            None => self.submitted.notify_one(),
        }
        Ok(status)
    }

    /// Runs the job of an account when its customer's turn comes.
    async fn run_confined(self: Arc<Self>, job: Arc<Job>, place: Permit) {
        let backups = Arc::clone(&self);
        let running = Arc::clone(&job);
        let work = move || {
            running.status.lock().state = State::Running;
            backups.execute(&running)
        };
        let result = self.running.run(job.claimant, work).await.unwrap_or(Err(Error::Cancelled));
        if !matches!(job.task, Task::Browse(_)) {
            log(&job, &result);
        }
        // A client that sees the end may submit its next job at once.
        drop(place);
        end_job(&mut job.status.lock(), &result);
    }

    /// Runs the oldest waiting job of an operator. Only a backup to the configured repository counts as
    /// a run, because the other jobs can fail by the fault of their requesters.
    async fn run_next(self: Arc<Self>) -> JobResult {
        let is_next = |job: &&Arc<Job>| job.by.only.is_none() && !job.is_finished();
        let Some(job) = self.jobs.lock().iter().find(is_next).cloned() else {
            return Ok(NotDue);
        };
        // The next run finds out whether more jobs are waiting.
        self.submitted.notify_one();
        let alone = self.running.acquire_many(Claimant::UNRESTRICTED, usize::MAX).await;
        let was_started = std::mem::replace(&mut job.status.lock().state, State::Running) == State::Running;
        if was_started {
            // A panic has interrupted the job. A restore must not be repeated unasked.
            end_job(&mut job.status.lock(), &Err(Error::Cancelled));
            return Ok(Done);
        }
        let backups = Arc::clone(&self);
        let running = Arc::clone(&job);
        let result = alone.run(move || backups.execute(&running)).await;
        drop(alone);
        let result = result.inspect_err(|_| log(&job, &Err(Error::Cancelled)))?;
        let (kind, location) = job.task.kind_and_location();
        if kind != Kind::Browse {
            log(&job, &result);
            if location.repository.is_none() && kind != Kind::Restore {
                // The schedule reports a repository that cannot be listed.
                let _ = schedule::observe(&self).await;
            }
        }
        end_job(&mut job.status.lock(), &result);
        if location.repository.is_some() || !matches!(kind, Kind::Create | Kind::Scheduled) {
            return Ok(NotDue);
        }
        result?;
        Ok(Done)
    }

    /// Copies blobs to the store from the backup that is being restored, or else from the configured
    /// repository. Returns `None` if it has none of them, or if jobs occupy the caches; the repair then asks again.
    pub(crate) async fn supply(self: Arc<Self>, wanted: Vec<BlobHash>) -> Option<Vec<BlobHash>> {
        if self.live.mail.is_being_restored() {
            return self.supply_from_restore(wanted).await;
        }
        let permit = self.is_configured().then(|| self.running.try_acquire(Claimant::SERVER, 1))?.ok()?;
        let read = move || {
            let repository = self.environment.open(&wire::BackupLocation::default())?;
            let mut found = Vec::new();
            let first = self.first_cache.try_lock();
            let caches = if first.is_some() { self.caches.clone() } else { self.caches.join(SECOND_CACHE) };
            Run::with(repository, &caches, &Progress::default(), |run| {
                run.cache.sync(&run.repository)?;
                found = crate::heal::copy(run, &self.live, &wanted)?;
                Ok(())
            })?;
            Ok::<_, Error>(found)
        };
        let found = permit.run(read).await.ok()?;
        let found = found.inspect_err(|error| tracing::warn!(%error, "cannot repair blobs from the backup"));
        found.ok().filter(|found| !found.is_empty())
    }

    fn create(&self, run: &mut Run, occasion: Occasion) -> Result<(), Error> {
        let mut base = self.base.lock();
        // Beside the first pass, the first backup would upload all mail a second time.
        let is_first = run.repository.is_configured && run.repository.backups()?.is_empty();
        let _turn = is_first.then(|| self.turn.lock());
        create(run, &self.live, occasion, &mut base)
    }

    /// Chooses the backup of a restore. Accounts that await their data get the newest that has it.
    fn backup_for(&self, run: &mut Run, request: &wire::BackupRestore) -> Result<Option<String>, Error> {
        let awaiting: BTreeSet<(u64, u64)> = {
            let directory = self.live.mail.directory().read();
            let account = request.account.as_ref().and_then(|name| Some(directory.login(name)?.account.id));
            let domain = request.domain.as_ref().and_then(|name| Domain::parse(name).ok());
            let domain = domain.and_then(|name| Some(directory.domain_named(&name)?.id));
            let customer =
                request.customer.as_ref().and_then(|name| Some(directory.customer_named(name)?.id));
            let all = directory.accounts_awaiting_data().filter_map(|id| directory.peek_account(id));
            all.filter(|one| {
                account == Some(one.id)
                    || (domain.is_some() && one.domain == domain)
                    || (customer.is_some() && directory.customer_of_account(one.id) == customer)
            })
            .map(|one| (one.id.0, one.created_ms))
            .collect()
        };
        if request.backup.is_some() || awaiting.is_empty() {
            return Ok(request.backup.clone());
        }
        let all = run.repository.backups()?;
        run.cache.sync(&run.repository)?;
        for (place, found) in all.into_iter().enumerate() {
            let parts = run.parts(&found.manifest?)?;
            if parts.iter().filter_map(|part| part.account).any(|one| awaiting.contains(&one)) {
                // A pass may replace the newest backup before the restore reads it.
                return Ok(Some(if place == 0 { LATEST.to_owned() } else { found.summary.id }));
            }
        }
        Ok(None)
    }

    fn execute(&self, job: &Job) -> Result<(), Error> {
        let on_image =
            ImageJob { environment: &self.environment, caches: &self.caches, progress: &job.progress };
        match &job.task {
            Task::Export(request) => return image::export(&on_image, &self.live, request),
            Task::Import(request) => return image::import(&on_image, &self.live, &job.by, request),
            _ => {}
        }
        let settings = self.environment.settings.get();
        let live = &self.live;
        let periods = |daily: Option<u32>, weekly: Option<u32>| Retention::Periods {
            daily: daily.unwrap_or(settings.keep_daily),
            weekly: weekly.unwrap_or(settings.keep_weekly),
            now_ms: live.mail.peers().confirmed_time_ms(),
        };
        let mut repository = self.environment.open(&job.task.kind_and_location().1)?;
        if !job.claimant.shares_with(Claimant::UNRESTRICTED) {
            repository.readers = repository.readers.min(processor_share());
        }
        if matches!(job.task, Task::Create(_) | Task::Scheduled | Task::Prune(_) | Task::Rekey(_)) {
            self.require_own(&repository)?;
        }
        if matches!(job.task, Task::Create(_) | Task::Scheduled)
            && let Err(error) = crate::erasure::record(&repository, live.mail.directory())
        {
            // A full repository must still reach its prune.
            tracing::warn!(%error, "cannot record the erasures in the backup repository");
        }
        let first = self.first_cache.try_lock();
        let caches = if first.is_some() { self.caches.clone() } else { self.caches.join(SECOND_CACHE) };
        Run::with(repository, &caches, &job.progress, |run| match &job.task {
            Task::Create(_) => self.create(run, Occasion::Request),
            Task::Verify(request) => verify(run, request.backup.as_deref(), Depth::FULL),
            Task::Prune(request) if !request.forget.is_empty() => {
                prune(run, &Retention::AllBut(&request.forget), &self.turn)
            }
            Task::Prune(request) => prune(run, &periods(request.keep_daily, request.keep_weekly), &self.turn),
            Task::Restore(request) => {
                let backup = self.backup_for(run, request)?;
                restore::restore(run, live, &job.by, &wire::BackupRestore { backup, ..*request.clone() })
            }
            Task::Export(_) | Task::Import(_) => Ok(()),
            Task::Drill(_) => crate::drill::drill(self, run),
            Task::Rekey(_) => crate::rekey::rekey(self, run),
            Task::Browse(request) => restore::browse(run, live, &job.by, request),
            Task::Scheduled => {
                let created = self.create(run, Occasion::Night);
                let backup = run.progress.lock().backup.clone();
                let depth = Depth { trusted_for_ms: settings.reread_after.millis(), ..Depth::FULL };
                let verified = backup.map_or(Ok(()), |backup| verify(run, Some(&backup), depth));
                // A full repository needs the prune most.
                let pruned = prune(run, &periods(None, None), &self.turn);
                created.and(verified).and(pruned).and_then(|()| crate::drill::if_due(self, run))
            }
        })
    }
}

/// Chooses the job that makes room for a new one of `by`: the oldest finished job of the customer that
/// has the most, so that one customer cannot push out the results of another.
fn job_to_forget(jobs: &VecDeque<Arc<Job>>, by: Requester) -> Option<usize> {
    let alike = jobs.iter().enumerate().filter(|(_, job)| job.by.only.is_some() == by.only.is_some());
    if alike.clone().count() < JOBS_MAX {
        return None;
    }
    let count =
        |claimant: Claimant| alike.clone().filter(|(_, job)| job.claimant.shares_with(claimant)).count();
    let finished = alike.clone().filter(|(_, job)| job.is_finished());
    finished.min_by_key(|(_, job)| std::cmp::Reverse(count(job.claimant))).map(|(index, _)| index)
}

fn log(job: &Job, result: &Result<(), Error>) {
    let wire::BackupResult { backup, messages, written_bytes, problems, .. } = job.progress.lock().clone();
    let kind = format!("{:?}", job.task.kind_and_location().0).to_lowercase();
    for wire::BackupProblem { object, reason } in problems {
        tracing::warn!(kind, object, reason, "problem in a backup job");
    }
    let actor = job.by.actor;
    let task = &job.task;
    match result {
        Ok(()) => tracing::info!(?task, ?actor, backup, messages, written_bytes, "backup job finished"),
        Err(error) => tracing::error!(?task, ?actor, backup, %error, "backup job failed"),
    }
    let result = if result.is_ok() { "done" } else { "failed" };
    metrics::counter!("estafette_backup_jobs_total", "kind" => kind, "result" => result).increment(1);
}
