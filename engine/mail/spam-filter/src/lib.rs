//! The spam filter's runtime: gathers evidence for the stages of `estafette-spam-checks`, and acts on
//! the result.
//!
//! - `envelope_checks`, `greylist` and `spamtrap` decide at connect and at RCPT.
//! - `scan` runs all stages on a message, on the threads of `pool`. `rescan` completes the scan of
//!   a large message, and `antivirus` calls clamd and the OCR program.
//! - `relay` finds the client behind a trusted relay, and `lookups` chooses what is asked of the DNS.
//! - `phishing` gives the phishing checks the names of the recipients' domains and colleagues.
//! - `submitted` scans the mail of users for viruses, and decides for whom it is filtered.
//! - `outgoing` scores the content of submitted mail, for hijack detection.
//! - `policy` turns the result into a disposition for each recipient.
//! - `history` keeps what the site and each user have seen of a sender.
//! - `reject` decides whether a policy rejects a message during SMTP.
//! - `update` downloads signed updates of the rules, and `status` reports on them.
//! - `feedback` trains the filter from users' spam and ham reports, and `implicit_ham` from the
//!   mail that they send, answer and keep. `refit` rebuilds the classifier in the background.
//! - `memory` remembers reports for 30 days, and `feeds` exchanges their checksums with other sites.
//! - `journal` and `replicate` carry events to the shared-state group, whose machine is `state`.
//! - `logged` encodes results and verdicts for the message log.
//! - `clawback` and `challenge` are background tasks on stored spam.
//!
//! Invariant: no failure here loses a message, or delays it beyond the stage's timeout.
//!
//! ```no_run
//! use estafette_spam_filter::{SpamFilter, ScanInput};
//!
//! async fn count_results(spam_filter: std::sync::Arc<SpamFilter>, input: ScanInput) -> usize {
//!     spam_filter.scan_message(input).await.results.len()
//! }
//! ```
#![forbid(unsafe_code)]

mod antivirus;
mod challenge;
mod clawback;
mod declared_metrics;
mod envelope_checks;
mod feedback;
mod feeds;
mod greylist;
mod history;
mod implicit_ham;
mod imported;
mod journal;
mod logged;
mod lookups;
mod memory;
mod options;
mod outgoing;
mod phishing;
mod policy;
mod pool;
mod private_clients;
mod record;
mod refit;
mod reject;
mod relay;
mod replicate;
mod rescan;
mod scan;
mod scanner_probe;
mod settings;
mod spamtrap;
mod state;
mod stats;
mod status;
mod submitted;
mod threads;
mod update;

pub use antivirus::Unscanned;
pub use challenge::link_name;
pub use declared_metrics::METRICS;
pub use envelope_checks::{Caller, Refusal};
pub use feedback::{AUTHENTICATED_DOMAIN_HEADER, FeedbackQueue, Report};
pub use greylist::MailTransaction;
pub use logged::{decode_results, decode_verdict, encode_results, encode_verdict};
pub use options::{Marking, TAG_HEADER};
pub use outgoing::SuspectContent;
pub use phishing::read_phishing;
pub use policy::{Disposition, Group, PolicyOwner, ResolvedRecipient};
pub use record::Record;
pub use relay::Relay;
pub use scan::{ScanInput, ScanResult};
pub use scanner_probe::{ScannerState, test_scanner};
pub use settings::{FeedSettings, Settings};
pub use state::{StateMachine, StateView};
pub use stats::{record_stage_run, stage_seconds};

use arc_swap::ArcSwap;
use estafette_boxed::boxed;
use estafette_delivery::Acceptor;
use estafette_directory::View;
use estafette_mailstore::MailStore;
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_spam_checks::network::Network;
use estafette_spam_checks::ocr::Ocr;
use estafette_spam_checks::phishing::{Phishing, PhishingError};
use estafette_spam_checks::rules::{RuleError, Rules};
use estafette_spam_checks::state::{Event, Limits};
use estafette_types::{AccountId, DomainId};
use journal::Journal;
use parking_lot::Mutex;
use pool::WorkerPool;
use quick_cache::sync::Cache;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant, SystemTime};
use tokio::runtime::Handle;

/// The interval between checks of the rules file and the phishing file for changes.
const RULES_POLL_INTERVAL: Duration = Duration::from_secs(5);
const HOUR_MS: u64 = 3600 * 1000;

/// The spam filter of one node.
pub struct SpamFilter {
    config: ArcSwap<Settings>,
    hostname: String,
    mail: Arc<MailStore>,
    directory: View,
    shared_state: estafette_raft::Group,
    state: StateView,
    journal: Journal,
    pool: WorkerPool,
    /// Decides when the journal is flushed.
    urgency: replicate::Urgency,
    /// Held while events are proposed.
    sharing: tokio::sync::Mutex<()>,
    /// Since when the oldest journal segment has been waiting for its commit.
    pending_since: Mutex<Option<Instant>>,
    /// The last spamtrap hit of each client on this node, in ms since 1970.
    spamtrap_hits: Cache<IpAddr, u64>,
    changes: history::Changes,
    newcomers: history::Newcomers,
    ham_budget: Mutex<implicit_ham::Budget>,
    /// The accounts whose imported mail is still to be sampled, each with the time of its last batch.
    imports: Mutex<std::collections::HashMap<AccountId, Instant>>,
    rules: ArcSwap<Rules>,
    phishing: ArcSwap<Phishing>,
    updates: update::Updates,
    links: memory::LinkCache,
    feeds: feeds::Feeds,
    published: feeds::Published,
    organizations: Cache<DomainId, phishing::CachedOrganization>,
    /// The DNS resolver, started on first use; `None` if the system has no name servers.
    network: ArcSwap<OnceLock<Option<Arc<Network>>>>,
    reader: Option<Ocr>,
    private_clients: private_clients::PrivateClients,
    scanner_state: Mutex<ScannerState>,
    /// Restarts the probe of the scanner.
    scanner_changed: Arc<tokio::sync::Notify>,
}

impl SpamFilter {
    /// Opens the event journal and starts `threads` scan threads. Blocks, and needs a tokio runtime.
    ///
    /// `state` is the view of the [`StateMachine`] that runs in `shared_state`.
    ///
    /// # Errors
    /// If a thread cannot be started.
    pub fn new(
        config: &Settings,
        hostname: &str,
        threads: usize,
        mail: Arc<MailStore>,
        shared_state: estafette_raft::Group,
        state: StateView,
    ) -> std::io::Result<Arc<SpamFilter>> {
        let rules = read_rules(&config.rules).unwrap_or_else(|error| {
            tracing::error!(%error, "cannot load the filter rules, using the built-in rules");
            Rules::shipped().unwrap_or_default()
        });
        let phishing = read_phishing(&config.phishing).unwrap_or_else(|error| {
            tracing::error!(%error, "cannot load the phishing file, using the built-in data");
            Phishing::shipped().unwrap_or_default()
        });
        let spam_filter = Arc::new(SpamFilter {
            config: ArcSwap::from_pointee(config.clone()),
            hostname: hostname.to_owned(),
            directory: mail.directory().clone(),
            // Inside the store's folder, so that events are removed with the accounts that they name.
            journal: Journal::open(mail.store().dir().join("notes")),
            mail,
            shared_state,
            state,
            pool: WorkerPool::start(threads, &Handle::current())?,
            urgency: replicate::Urgency::default(),
            sharing: tokio::sync::Mutex::default(),
            pending_since: Mutex::default(),
            spamtrap_hits: Cache::new(spamtrap::HITS_MAX),
            changes: history::Changes::default(),
            newcomers: history::Newcomers::default(),
            ham_budget: Mutex::default(),
            imports: Mutex::default(),
            rules: ArcSwap::from_pointee(rules),
            phishing: ArcSwap::from_pointee(phishing),
            updates: update::Updates::default(),
            links: memory::LinkCache::default(),
            feeds: feeds::Feeds::default(),
            published: feeds::Published::default(),
            organizations: Cache::new(phishing::CACHED_MAX),
            network: ArcSwap::default(),
            reader: Ocr::find(&config.ocr),
            private_clients: private_clients::PrivateClients::default(),
            scanner_state: Mutex::default(),
            scanner_changed: Arc::default(),
        });
        spam_filter.load_stored_update();
        spam_filter.load_stored_feeds();
        Ok(spam_filter)
    }

    /// Starts the background jobs. `feedback` must be the observer of the mail store.
    pub fn start(
        self: &Arc<Self>,
        acceptor: Acceptor,
        feedback: Arc<FeedbackQueue>,
        net: &estafette_egress::Net,
        jobs: &mut Jobs,
    ) {
        replicate::start(self, jobs);
        feedback::start(self, feedback, jobs);
        clawback::start(self, jobs);
        history::start(self, acceptor.clone(), jobs);
        challenge::start(self, acceptor, jobs);
        self.watch("filter-rules-reload", &self.settings().rules, jobs, |spam_filter, path| {
            read_rules(path).map(|new| spam_filter.rules.store(Arc::new(new)))
        });
        self.watch("phishing-rules-reload", &self.settings().phishing, jobs, SpamFilter::reload_phishing);
        update::start(self, net, jobs);
        feeds::start(self, net, jobs);
        status::serve(self);
        threads::serve(self);
        scanner_probe::start(self, jobs);
        refit::start(&self.state, jobs);
        implicit_ham::start(self, jobs);
        imported::start(self, jobs);
    }

    /// The `[filter]` settings.
    pub fn settings(&self) -> Arc<Settings> {
        self.config.load_full()
    }

    /// Applies new settings, except for the paths of programs and files. After a change, the DNS caches are
    /// dropped.
    pub fn reload(&self, settings: Settings) {
        let old = self.config.swap(Arc::new(settings));
        let new = self.settings();
        if old == new {
            return;
        }
        self.network.store(Arc::default());
        if old.antivirus != new.antivirus {
            *self.scanner_state.lock() = ScannerState::Unprobed;
            self.scanner_changed.notify_one();
        }
        self.updates.follow(&old, &new);
        self.feeds.follow(&old, &new);
    }

    /// The local replica of the shared state.
    pub fn state(&self) -> StateView {
        Arc::clone(&self.state)
    }

    /// Updates the gauges of the shared state.
    #[expect(clippy::cast_precision_loss, reason = "metrics are floating point")]
    pub fn record_metrics(&self) {
        let state = self.state.read();
        let (waiting, trusted) = state.triplets();
        let (spam, ham) = state.training().learned();
        metrics::gauge!("estafette_filter_campaigns").set(state.campaigns().len() as f64);
        metrics::gauge!("estafette_greylist_entries", "state" => "pending").set(waiting as f64);
        metrics::gauge!("estafette_greylist_entries", "state" => "trusted").set(trusted as f64);
        metrics::gauge!("estafette_filter_bayes_training_messages", "class" => "spam").set(f64::from(spam));
        metrics::gauge!("estafette_filter_bayes_training_messages", "class" => "ham").set(f64::from(ham));
        let calibration = state.training().calibration();
        for (class, tested) in [("spam", calibration.spam), ("ham", calibration.ham)] {
            metrics::gauge!("estafette_filter_bayes_tested_spam_ratio", "class" => class)
                .set(f64::from(tested.as_spam) / f64::from(tested.messages.max(1)));
        }
        let is_ready = state.training().census().is_ready_for_html();
        metrics::gauge!("estafette_filter_bayes_ready").set(f64::from(u8::from(is_ready)));
    }

    /// Queues an event for replication to all nodes.
    pub fn publish(&self, event: Event) {
        self.publish_all(vec![event]);
    }

    /// Queues several events for replication, as one journal record.
    pub fn publish_all(&self, events: Vec<Event>) {
        let is_urgent = events.iter().any(replicate::is_urgent);
        self.journal.write(events);
        if is_urgent {
            self.urgency.request_flush();
        }
    }

    /// Queues an event about a rejected client, unless the journal is backlogged.
    fn publish_rejection(&self, event: Event) {
        if self.journal.is_backlogged() {
            return stats::count_lost(1);
        }
        self.publish(event);
    }

    fn limits(&self) -> Limits {
        Limits {
            bulk_recipients: self.settings().bulk_recipients,
            bulk_window_ms: self.settings().bulk_window.millis(),
            campaigns_max: self.settings().max_campaigns,
            grey_trusted_ms: self.settings().greylist_lifetime.millis(),
            ..Limits::default()
        }
    }

    fn network(&self) -> Option<Arc<Network>> {
        let start = || {
            let settings = estafette_spam_checks::network::Settings {
                servers: self.settings().resolvers().to_vec(),
                hostname: self.hostname.clone(),
                dnsbl: self.settings().dnsbl.clone(),
                uribl: self.settings().uribl.clone(),
                weights: self.blocklist_weights(),
                is_vote: self.settings().blocklist_majority,
                refused: status::note_refusal,
                within: self.settings().dns_timeout.get(),
                waited: stats::waited,
            };
            let started = Network::new(settings).map(Arc::new);
            started.map_err(|error| tracing::warn!(%error, "DNS checks are disabled")).ok()
        };
        self.network.load().get_or_init(start).clone()
    }
}

/// Reads a rules file. An empty path selects the built-in rules.
///
/// # Errors
/// Fails if the file is unreadable or a rule is invalid.
pub fn read_rules(path: &Path) -> Result<Rules, RulesError> {
    if path.as_os_str().is_empty() {
        return Ok(Rules::shipped()?);
    }
    Ok(Rules::parse(&std::fs::read_to_string(path)?)?)
}

/// The reason why a rules file cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum RulesError {
    /// The file cannot be read.
    #[error("cannot read the rules file: {0}")]
    File(#[from] std::io::Error),
    /// A rule is invalid.
    #[error(transparent)]
    Rule(#[from] RuleError),
    /// An entry of the phishing file is invalid.
    #[error(transparent)]
    Phishing(#[from] PhishingError),
}

/// Reads a file of rules, and puts them into use.
type Load = fn(&SpamFilter, &Path) -> Result<(), RulesError>;

/// A file of rules that is read again whenever it changes.
struct WatchedFile {
    spam_filter: Arc<SpamFilter>,
    path: PathBuf,
    load: Load,
    /// The modification time of the rules in use; `None` after a failure, so that each run tries again.
    modified: Mutex<Option<SystemTime>>,
}

fn modified(path: &Path) -> SystemTime {
    std::fs::metadata(path).and_then(|file| file.modified()).unwrap_or(SystemTime::UNIX_EPOCH)
}

impl SpamFilter {
    /// Starts the job that watches a file, unless `path` is empty.
    fn watch(self: &Arc<Self>, name: &'static str, path: &Path, jobs: &mut Jobs, load: Load) {
        if !path.as_os_str().is_empty() {
            let spam_filter = Arc::clone(self);
            let modified = Mutex::new(Some(modified(path)));
            let file = Arc::new(WatchedFile { spam_filter, path: path.to_owned(), load, modified });
            jobs.add(Job::every(name, RULES_POLL_INTERVAL), &file, WatchedFile::reload);
        }
    }
}

impl WatchedFile {
    async fn reload(self: Arc<Self>) -> JobResult {
        let now = modified(&self.path);
        if *self.modified.lock() == Some(now) {
            return Ok(Done);
        }
        *self.modified.lock() = None;
        let file = self.path.display().to_string();
        let this = Arc::clone(&self);
        let loaded = tokio::task::spawn_blocking(move || (this.load)(&this.spam_filter, &this.path)).await?;
        loaded.map_err(|error| {
            format!("cannot reload the filter rules, keeping the previous rules: {file}: {error}")
        })?;
        *self.modified.lock() = Some(now);
        tracing::info!(%file, "filter rules reloaded");
        Ok(Done)
    }
}
