//! Extracts the text of attached PDF and office files, so that searches find it (decision 169).
//!
//! The leader of a shard works off the emails that have arrived with such files (`new_mail`), and
//! optionally examines the others (`old_mail`). `email` finds the files of one email and commits their
//! texts. Each file is parsed in a process of its own, which `process` starts and `child` confines.
//!
//! Invariants:
//! - No file is parsed in the server's process, nor in a process whose confinement has not been verified.
//! - An email stays pending until its result is committed, so a failover loses nothing.
//! - Only the file itself makes an attempt final. After any other failure, the email is tried again.
//! - Each email is extracted in the share of its account's customer.
#![forbid(unsafe_code)]

mod child;
mod declared_metrics;
mod email;
mod new_mail;
mod old_mail;
mod process;
mod settings;

pub use child::{CHILD_COMMAND, run_child};
pub use declared_metrics::METRICS;
pub use settings::Settings;

use estafette_mailstore::MailStore;
use estafette_node::admission::{Pool, Shares};
use estafette_node::job::{Done, Job, JobResult, Jobs, NotDue};
use estafette_storage::BlobHash;
use estafette_types::Current;
use quick_cache::sync::Cache;
use std::num::NonZero;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

/// The extraction takes one in so many processors, within these bounds. With two processes, the files of one
/// customer never hold up the others.
const CORES_PER_PROCESS: usize = 4;
const PROCESSES_MIN: usize = 2;
const PROCESSES_MAX: usize = 8;
/// The number of texts that are kept for the other recipients of a file, and for how long at most.
const RECENT_TEXTS: usize = 128;
const RECENT_TIME: Duration = Duration::from_secs(600);
/// The pauses between tests of a confinement that has failed.
const PROBE_INTERVAL: Duration = Duration::from_secs(2);
const PROBE_INTERVAL_MAX: Duration = Duration::from_secs(300);

/// The reason why an email has to be tried again.
#[derive(Debug, thiserror::Error)]
enum Error {
    #[error(transparent)]
    Mail(#[from] estafette_mailstore::Error),
    #[error(transparent)]
    Rows(#[from] estafette_mailbox::Error),
    #[error(transparent)]
    Storage(#[from] estafette_storage::Error),
    #[error(transparent)]
    Process(#[from] process::Error),
    #[error("cannot read the message: {0}")]
    Message(Box<Error>),
    #[error("the shard has rejected the result: {0}")]
    Refused(estafette_mailbox::Refusal),
    #[error(transparent)]
    Task(#[from] tokio::task::JoinError),
}

/// The extraction on one node.
pub struct Extractor {
    mail: Arc<MailStore>,
    settings: Current<Settings>,
    /// The emails that are being extracted. Each has at most one process.
    places: Pool,
    /// The texts of recent files, by the hash of the file.
    recent: Cache<BlobHash, Arc<str>>,
    /// Whether the latest process could be confined.
    is_confined: AtomicBool,
    /// How often the extraction has become possible. The accounts are searched for pending emails each time.
    starts: AtomicU64,
    waiting: Arc<new_mail::Waiting>,
}

impl Extractor {
    /// Creates the extractor. It does nothing until [`Extractor::start`].
    pub fn new(settings: &Settings, mail: &Arc<MailStore>) -> Arc<Extractor> {
        let cores = std::thread::available_parallelism().map_or(1, NonZero::get);
        let processes = (cores / CORES_PER_PROCESS).clamp(PROCESSES_MIN, PROCESSES_MAX);
        Arc::new(Extractor {
            mail: Arc::clone(mail),
            settings: Current::new(settings.clone()),
            places: Pool::new("extraction", Shares::of_processors(processes)),
            recent: Cache::new(RECENT_TEXTS),
            is_confined: AtomicBool::new(false),
            starts: AtomicU64::new(0),
            waiting: Arc::default(),
        })
    }

    /// Applies new settings. An email that is being extracted is finished.
    pub fn reload(&self, settings: &Settings) {
        let was_enabled = self.settings.get().enabled;
        self.settings.set(settings.clone());
        if settings.enabled && !was_enabled {
            self.starts.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Starts the jobs.
    pub fn start(self: &Arc<Self>, jobs: &mut Jobs) {
        let probe =
            Job::every("extraction-sandbox", PROBE_INTERVAL).backoff(PROBE_INTERVAL, PROBE_INTERVAL_MAX);
        jobs.add(probe.at_once(), self, Extractor::probe);
        // The text of deleted mail must not stay in memory.
        jobs.add(Job::every("extraction-cache", RECENT_TIME), self, |extractor| async move {
            extractor.recent.clear();
            Ok(Done)
        });
        self.start_new_mail(jobs);
        self.start_old_mail(jobs);
    }

    /// Tests the confinement until it works. The health checks report the failures of this job.
    async fn probe(self: Arc<Self>) -> JobResult {
        if !self.settings.get().enabled {
            return Ok(Done);
        }
        if self.is_confined.load(Ordering::Relaxed) {
            return Ok(NotDue);
        }
        let result = process::extract(&[]).await;
        self.set_confined(result.is_ok());
        result.map_err(|error| format!("the text of attachments is not extracted: {error}"))?;
        self.starts.fetch_add(1, Ordering::Relaxed);
        Ok(Done)
    }

    fn set_confined(&self, is_confined: bool) {
        self.is_confined.store(is_confined, Ordering::Relaxed);
        metrics::gauge!("estafette_extraction_sandbox_up").set(u8::from(is_confined));
    }

    fn is_working(&self) -> bool {
        self.settings.get().enabled && self.is_confined.load(Ordering::Relaxed)
    }
}
