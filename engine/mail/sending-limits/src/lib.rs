//! Sending limits and hijack detection, which keep one account from ruining the reputation of the
//! server.
//!
//! - `admission` counts each message with remote recipients, and refuses it at a limit. In this
//!   crate, the addresses of other customers on this server are remote too.
//! - `usage` is the history of one account or domain. `machine` replicates it in the shared-state
//!   group, and `replicate` proposes this node's counts once per second.
//! - `hijack` decides from that history whether an account's outgoing mail must be held. `signals`
//!   supplies refusals, `content` spam scores, and `texts` the number of different texts that had them.
//! - `dsn` reads complaints and late bounces, `feedback` matches them to sent mail, and `rates` sums them.
//!   `backscatter` recognizes those about mail that was never sent.
//! - `holds` makes the queue follow the holds in the directory, and `alert` announces them.
//!
//! Invariants:
//! - A submission causes no proposal here, unless it is spam, or nearly so, or triggers a hold.
//! - A limit is exact on one node. In a cluster, each node learns of the others' mail with a delay
//!   of about one second.
//! - A hold loses no mail: a held message is sent, is returned with a DSN, or is purged on request.
//!
//! ```no_run
//! use estafette_sending_limits::{Limiter, Subject};
//! use estafette_types::AccountId;
//!
//! fn sent_today(limiter: &Limiter, account: AccountId) -> u32 {
//!     limiter.activity(Subject::Account(account)).day.messages
//! }
//! ```
#![forbid(unsafe_code)]

mod admission;
mod alert;
mod backscatter;
mod content;
mod declared_metrics;
mod dsn;
mod feedback;
mod hijack;
mod holds;
mod machine;
mod rates;
mod replicate;
mod settings;
mod signals;
mod texts;
mod usage;

pub use admission::{Admission, Exceeded, Reserved};
pub use declared_metrics::METRICS;
pub use dsn::{Original, REPORT_MAX_BYTES, Report};
pub use feedback::{Handling, Reporter};
pub use holds::QueueUpdate;
pub use machine::{UsageMachine, UsageView};
pub use rates::{RATE_DAYS_MAX, Rated};
pub use settings::{Rates, Settings};
pub use usage::{Activity, SentCounts, Subject};

use arc_swap::ArcSwap;
use estafette_boxed::boxed;
use estafette_delivery::notices::Notifier;
use estafette_directory::View;
use estafette_egress::Resolver;
use estafette_mailstore::MailStore;
use estafette_node::admission::{Pool, Shares};
use estafette_node::job::Jobs;
use estafette_raft::Group;
use estafette_spam_checks::state::ContactHash;
use estafette_spam_filter::SpamFilter;
use estafette_storage::now_ms;
use parking_lot::Mutex;
use quick_cache::sync::Cache;
use replicate::Unreplicated;
use std::sync::{Arc, Weak};
use tokio::task::JoinSet;

/// The most pairs of account and recipient that a node remembers as recently counted.
const RECENT_CONTACTS_MAX: usize = 100_000;
/// The most reports for which the message log is searched at once.
const SEARCHES: Shares = Shares::new(16, 4);

/// The sending limits and the hijack detection of one node.
pub struct Limiter {
    this: Weak<Limiter>,
    settings: ArcSwap<Settings>,
    hostname: String,
    mail: Arc<MailStore>,
    spam_filter: Arc<SpamFilter>,
    shared_state: Group,
    replicated: UsageView,
    /// Locked before `replicated`, and never while the directory is locked.
    unreplicated: Mutex<Unreplicated>,
    /// Held while a batch is proposed.
    flushing: tokio::sync::Mutex<()>,
    /// Held while a hold is proposed, so that concurrent sessions propose only one.
    holding: tokio::sync::Mutex<()>,
    /// When a recipient was counted as new, in ms since 1970. The filter's auto-allowlist learns of
    /// a recipient only when a delivery succeeds.
    counted: Cache<ContactHash, u64>,
    searches: Pool,
    resolver: Resolver,
    /// When a recipient of spam was counted, in ms since 1970.
    spammed: Cache<ContactHash, u64>,
}

impl Limiter {
    /// Creates the limiter. `replicated` is the view of the
    /// [`UsageMachine`] in `shared_state`.
    pub fn new(
        settings: &Settings,
        hostname: &str,
        mail: &Arc<MailStore>,
        spam_filter: &Arc<SpamFilter>,
        resolver: &Resolver,
        (shared_state, replicated): (Group, UsageView),
    ) -> Arc<Limiter> {
        Arc::new_cyclic(|this| Limiter {
            this: Weak::clone(this),
            settings: ArcSwap::from_pointee(settings.clone()),
            hostname: hostname.to_owned(),
            mail: Arc::clone(mail),
            spam_filter: Arc::clone(spam_filter),
            shared_state,
            replicated,
            unreplicated: Mutex::default(),
            flushing: tokio::sync::Mutex::default(),
            holding: tokio::sync::Mutex::default(),
            counted: Cache::new(RECENT_CONTACTS_MAX),
            searches: Pool::new("feedback-searches", SEARCHES),
            resolver: resolver.clone(),
            spammed: Cache::new(RECENT_CONTACTS_MAX),
        })
    }

    /// Runs `work` as a task, which ends if the caller is dropped; `None` if the node is shutting down.
    /// A caller may have to wait for its customer's turn, so it must not hold a lock that all need.
    async fn in_task<T, F>(&self, work: impl FnOnce(Arc<Limiter>) -> F) -> Option<T>
    where
        T: Send + 'static,
        F: Future<Output = T> + Send + 'static,
    {
        let mut task = JoinSet::new();
        task.spawn(work(self.this.upgrade()?));
        task.join_next().await?.ok()
    }

    /// Starts the background jobs. `acceptor` takes the alerts for the operator.
    pub fn start(
        self: &Arc<Self>,
        notifier: &Arc<Notifier>,
        acceptor: estafette_delivery::Acceptor,
        jobs: &mut Jobs,
    ) {
        replicate::start(self, jobs);
        holds::start(self, jobs);
        alert::start(self, notifier, acceptor, jobs);
    }

    /// The `[limits]` settings.
    pub fn settings(&self) -> Arc<Settings> {
        self.settings.load_full()
    }

    /// Applies new settings.
    pub fn reload(&self, settings: Settings) {
        self.settings.store(Arc::new(settings));
    }

    /// What an account or a domain has sent, in the whole cluster.
    pub fn activity(&self, subject: Subject) -> Activity {
        self.activity_since(&self.unreplicated.lock(), subject, 0)
    }

    /// The accounts and domains that have sent mail in the last months, in arbitrary order.
    pub fn subjects(&self) -> Vec<Subject> {
        let mut subjects: Vec<Subject> = self.unreplicated.lock().subjects().collect();
        subjects.extend(self.replicated.read().subjects());
        subjects.sort_unstable();
        subjects.dedup();
        subjects
    }

    /// Mail before `from_ms` counts only as history.
    fn activity_since(&self, unreplicated: &Unreplicated, subject: Subject, from_ms: u64) -> Activity {
        let replicated = self.replicated.read();
        let shared = replicated.usage(subject).map(|usage| usage.activity(now_ms(), from_ms));
        let activity = shared.unwrap_or_default().plus(unreplicated.counts(subject, &replicated));
        let known_spam = activity.known_spam.saturating_add(unreplicated.known_spam(subject, &replicated));
        Activity { known_spam, ..activity }
    }

    fn directory(&self) -> &View {
        self.mail.directory()
    }
}
