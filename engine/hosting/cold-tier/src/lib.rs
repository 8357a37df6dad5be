//! The cold tier, which keeps the content of old mail in an S3 bucket (decision 138).
//!
//! The leader of a shard makes *passes* over its accounts. A pass writes old messages to *packs*,
//! rewrites sparse packs, verifies and repairs packs, and deletes unused ones. Every node reads packs.
//!
//! Invariants:
//! - An email names a pack only after the whole pack was read back and verified.
//! - A pack belongs to one account, is written once under a new name, and never changes.
//! - A pack is deleted only if no email names it and none ever can; see [`estafette_mailbox::cold`].
//! - Packs are written and deleted only while the newest marker in the bucket is this cluster's, and
//!   never by a copy of a data directory whose original has run since.
//! - No delivery, and no read of a local message, waits for the bucket.
#![forbid(unsafe_code)]

mod declared_metrics;
mod error;
mod heartbeat;
mod objects;
mod ownership;
mod pack;
mod pass;
mod purge;
mod reader;
mod repair;
mod settings;
mod status;
mod summary;

use estafette_boxed::boxed;

pub use declared_metrics::METRICS;
pub use error::Error;
pub use ownership::find_packs;
pub use pack::parse_any;
pub use reader::Reader;
pub use settings::Settings;

use estafette_api_types::ColdShard;
use estafette_directory::ColdTierRecord;
use estafette_mailbox::cold::{ColdAction, PackId};
use estafette_mailbox::{AccountRef, Action, Response};
use estafette_mailstore::MailStore;
use estafette_node::job::{Job, Jobs};
use estafette_storage::NewBlob;
use estafette_types::{AccountId, Current, ShardId};
use objects::{Objects, PackName};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The interval at which the jobs look for work.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The pause before a failed pass is first repeated, and the longest one of the sweep.
const RETRY_INTERVAL: Duration = Duration::from_secs(600);

/// The cold tier of a node. Without a bucket, it only reports mail that is out of reach.
pub struct ColdTier {
    settings: Current<Settings>,
    /// Restarts the jobs after a change of the settings.
    reloaded: Arc<tokio::sync::Notify>,
    mail: Arc<MailStore>,
    reader: Arc<Reader>,
    /// The failure of the latest probe.
    problem: Mutex<Option<String>>,
    /// The latest pass of each shard that this node has led.
    reports: Mutex<BTreeMap<ShardId, ColdShard>>,
    /// Held during an upload, so that none ends after the erasure of its account.
    uploading: tokio::sync::Mutex<()>,
    /// Held during a heartbeat, so that its time in the data directory never goes back.
    beating: tokio::sync::Mutex<()>,
    /// The start of the jobs, which can be minutes after that of the process.
    started: Mutex<Option<tokio::time::Instant>>,
}

impl ColdTier {
    /// Creates the tier. `reader` must be the one that `mail` uses. Nothing is sent yet.
    pub fn new(settings: &Settings, mail: &Arc<MailStore>, reader: Arc<Reader>) -> Arc<ColdTier> {
        let tier = Arc::new(ColdTier {
            settings: Current::new(settings.clone()),
            reloaded: Arc::default(),
            mail: Arc::clone(mail),
            reader,
            problem: Mutex::default(),
            reports: Mutex::default(),
            uploading: tokio::sync::Mutex::default(),
            beating: tokio::sync::Mutex::default(),
            started: Mutex::default(),
        });
        heartbeat::serve(&tier);
        ownership::serve(&tier);
        status::serve(&tier);
        tier
    }

    /// Starts the jobs.
    pub fn start(self: &Arc<Self>, jobs: &mut Jobs) {
        jobs.restart_on(&self.reloaded, self, ColdTier::start_jobs);
    }

    /// Applies new settings, and a new grace period of garbage collection, which sets the pace of the
    /// heartbeats.
    ///
    /// # Errors
    /// As [`Settings::check`]. Nothing has then changed.
    pub fn reload(
        &self,
        settings: &Settings,
        gc_grace: Duration,
        net: &estafette_egress::Net,
    ) -> Result<(), Error> {
        let has_new_settings = *self.settings.get() != *settings;
        if has_new_settings {
            self.reader.set_objects(Objects::new(settings, net)?);
            self.settings.set(settings.clone());
            *self.problem.lock() = None;
        }
        if has_new_settings || gc_grace != self.mail.store().gc_grace() {
            self.mail.store().set_gc_grace(gc_grace);
            self.reloaded.notify_one();
        }
        Ok(())
    }

    fn start_jobs(self: &Arc<Self>, jobs: &mut Jobs) {
        *self.started.lock() = Some(tokio::time::Instant::now());
        let job = |name| Job::every(name, POLL_INTERVAL);
        jobs.add_per_shard(job("cold-tier"), self, |tier, shard, last| {
            Box::pin(pass::run(tier, shard, last))
        });
        if self.is_configured() {
            jobs.add_with_state(job("cold-tier-probe").at_once(), self, |tier, due| {
                Box::pin(ownership::watch(tier, due))
            });
            let heartbeat = Job::every("cold-tier-heartbeat", self.heartbeat_interval());
            jobs.add_with_state(heartbeat, self, |tier, runs| Box::pin(heartbeat::run(tier, runs)));
            let sweep = job("cold-tier-sweep").on_control_leader().backoff(POLL_INTERVAL, RETRY_INTERVAL);
            jobs.add_with_state(sweep, self, |tier, due| Box::pin(purge::sweep(tier, due)));
            jobs.add(job("cold-tier-repair").backoff(POLL_INTERVAL, repair::BACKOFF_MAX), self, repair::run);
        }
    }

    /// Whether this node's settings name a bucket.
    pub fn is_configured(&self) -> bool {
        self.reader.objects().is_ok()
    }

    fn objects(&self) -> Result<Arc<Objects>, Error> {
        self.reader.objects()
    }

    fn record(&self) -> Option<ColdTierRecord> {
        self.mail.directory().read().cold_tier()
    }

    fn name(&self, account: AccountId, pack: PackId) -> Result<PackName, Error> {
        self.reader.name(account, pack)
    }

    fn key(&self, name: PackName) -> pack::Key {
        self.reader.key(name)
    }

    async fn commit(&self, at: AccountRef, action: ColdAction, blobs: Vec<NewBlob>) -> Result<(), Error> {
        match self.mail.execute(at, Action::Cold(action), blobs).await? {
            (_, Response::Refused(refusal)) => Err(Error::Mail(refusal.into())),
            _ => Ok(()),
        }
    }

    /// Runs `work` on a blocking thread.
    async fn blocking<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&ColdTier) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        let tier = Arc::clone(self);
        tokio::task::spawn_blocking(move || work(&tier)).await.map_err(|_| Error::Interrupted)?
    }
}

/// Marks a point at which a test can stop the node.
fn step(step: &'static str) -> Result<(), Error> {
    tracing::debug!(step, "cold tier step");
    // A failpoint may pause this thread.
    estafette_watchdog::block_in_place(|| {
        fail::fail_point!(&format!("cold::{step}"), |_| Err(Error::Mail(
            estafette_mailstore::Error::Unexpected
        )));
        Ok(())
    })
}

fn random() -> Result<u64, Error> {
    getrandom::u64().map_err(|_| Error::Mail(estafette_mailstore::Error::Random))
}

fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}
