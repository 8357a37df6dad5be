//! The mail filter on this node: gathers what `estafette-filter` judges by, and does what it decides.
//!
//! - `judge`: from a message that came to what the stages found, and what is done for each recipient.
//! - `judges`: the threads on which that is done.
//! - `treat`: the recipients' terms: policies, lists, what they have taught.
//! - `door`: who is refused, at connect or at RCPT.
//! - `greylist`: unknown senders are put off once.
//! - `honeypot`: who writes to hidden addresses is stopped for a day.
//! - `scan`: viruses, and what stands in pictures.
//! - `whole`: what needs all of a large message, whose beginning was judged before.
//! - `learn`: what people mark teaches the filter.
//! - `meters`: what it counts, and how long its work takes.
//! - `clean`: removes spam that has lain for long.
//! - `notices`: tells senders of what is kept back.
//! - `recall`: moves earlier copies of what turned out to be mass spam.
//! - `journal`, `share`: notes on their way to the other nodes.
//!
//! What the nodes remember together is a state of the traffic group; notes for it are gathered here for some milliseconds.
//! Nothing that fails here loses or holds up mail beyond its time limit.

mod clean;
mod door;
mod greylist;
mod honeypot;
mod journal;
mod judge;
mod judges;
mod learn;
mod meters;
mod notices;
mod recall;
mod scan;
mod share;
mod treat;
mod whole;

pub(crate) use clean::clean;
pub(crate) use door::Caller;
pub(crate) use greylist::MailTransaction;
pub(crate) use journal::Journal;
pub(crate) use judge::{Arrival, Judged};
pub(crate) use judges::Judges;
pub(crate) use learn::{Marked, PROVED_FIELD};
pub(crate) use meters::{count_finding, count_verdict, stage_seconds};
pub(crate) use notices::{link_name, tell_senders};
pub(crate) use recall::move_condemned;
pub(crate) use scan::Unscanned;
pub(crate) use share::{share_gathered, share_notes};
pub(crate) use treat::{Group, Leads, Treatment, Whose};

use crate::config::FilterConfig;
use crate::engine::Engine;
use crate::machines::MemoryView;
use arc_swap::ArcSwap;
use estafette_delivery::outbound::Witness;
use estafette_filter::antivirus::Scanner;
use estafette_filter::memory::{Correspondence, DAY_MS, Limits, Note};
use estafette_filter::network::{Network, Settings};
use estafette_filter::pictures::Reader;
use estafette_filter::rules::{RuleError, Rules};
use parking_lot::Mutex;
use quick_cache::sync::Cache;
use std::net::IpAddr;
use std::path::Path;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant, SystemTime};

/// Pause between two looks at whether the rules have changed.
const RULES_PAUSE: Duration = Duration::from_secs(5);
const HOUR_MS: u64 = 3600 * 1000;

/// All that filtering needs on a node.
pub(crate) struct Filters {
    config: FilterConfig,
    hostname: String,
    memory: MemoryView,
    journal: Journal,
    judges: Judges,
    /// Held while notes are proposed.
    sharing: tokio::sync::Mutex<()>,
    /// Since when the traffic group has not taken the page that is proposed.
    unheard_since: Mutex<Option<Instant>>,
    /// When clients wrote to a hidden address at this node, in ms since 1970.
    fallen: Cache<IpAddr, u64>,
    rules: ArcSwap<Rules>,
    /// Started with the first message that needs it; `None`: the system has no name servers.
    network: OnceLock<Option<Network>>,
    scanner: Option<Scanner>,
    reader: Option<Reader>,
}

impl Filters {
    pub(crate) fn new(config: &FilterConfig, hostname: &str) -> Filters {
        let rules = read_rules(&config.rules).unwrap_or_else(|error| {
            tracing::error!(%error, "the rules of the mail filter cannot be used; those of the program are");
            Rules::shipped().unwrap_or_default()
        });
        Filters {
            config: config.clone(),
            hostname: hostname.to_owned(),
            memory: MemoryView::default(),
            journal: Journal::default(),
            judges: Judges::default(),
            sharing: tokio::sync::Mutex::default(),
            unheard_since: Mutex::default(),
            fallen: Cache::new(honeypot::FALLEN_MAX),
            rules: ArcSwap::from_pointee(rules),
            network: OnceLock::new(),
            scanner: Scanner::parse(&config.antivirus),
            reader: Reader::find(&config.pictures),
        }
    }

    /// What the nodes remember together.
    pub(crate) fn memory(&self) -> MemoryView {
        Arc::clone(&self.memory)
    }

    /// Keeps what is noted there, until the others have it.
    pub(crate) fn with_journal(self, journal: Journal) -> Filters {
        Filters { journal, ..self }
    }

    /// Has messages judged on those threads.
    pub(crate) fn with_judges(self, judges: Judges) -> Filters {
        Filters { judges, ..self }
    }

    /// Tells the other nodes, soon.
    pub(crate) fn note(&self, note: Note) {
        self.note_all(vec![note]);
    }

    /// The same for all that is to be said of one message.
    pub(crate) fn note_all(&self, notes: Vec<Note>) {
        self.journal.write(notes);
    }

    /// Tells them when there is little else to tell.
    fn note_refusal(&self, note: Note) {
        if self.journal.is_crowded() {
            return meters::count_lost(1);
        }
        self.note(note);
    }

    fn limits(&self) -> Limits {
        Limits {
            bulk_recipients: self.config.bulk_recipients,
            bulk_window_ms: self.config.bulk_window_hours * HOUR_MS,
            campaigns_max: self.config.campaigns_max,
            grey_trusted_ms: self.config.greylist_trust_days * DAY_MS,
            traces_ms: self.config.traces_days * DAY_MS,
        }
    }

    fn network(&self) -> Option<&Network> {
        let start = || {
            let settings = Settings {
                servers: self.config.dns.clone(),
                hostname: self.hostname.clone(),
                address_lists: self.config.address_lists.clone(),
                link_lists: self.config.link_lists.clone(),
                within: Duration::from_millis(self.config.dns_timeout_ms),
                waited: meters::waited,
            };
            let started = Network::new(settings);
            started.map_err(|error| tracing::warn!(%error, "senders are not looked up")).ok()
        };
        self.network.get_or_init(start).as_ref()
    }
}

fn read_rules(path: &Path) -> Result<Rules, RulesError> {
    if path.as_os_str().is_empty() {
        return Ok(Rules::shipped()?);
    }
    Ok(Rules::parse(&std::fs::read_to_string(path)?)?)
}

#[derive(Debug, thiserror::Error)]
enum RulesError {
    #[error("the file with the rules cannot be read: {0}")]
    File(#[from] std::io::Error),
    #[error(transparent)]
    Rule(#[from] RuleError),
}

/// Reads the rules again when their file has changed, until the node stops.
pub(crate) async fn reload_rules(engine: Arc<Engine>) {
    let path = engine.config.filter.rules.clone();
    if path.as_os_str().is_empty() {
        return;
    }
    let changed = |path: &Path| {
        std::fs::metadata(path).and_then(|file| file.modified()).unwrap_or(SystemTime::UNIX_EPOCH)
    };
    let mut last = changed(&path);
    loop {
        tokio::time::sleep(RULES_PAUSE).await;
        let now = changed(&path);
        if now == last {
            continue;
        }
        last = now;
        match read_rules(&path) {
            Ok(rules) => {
                engine.filters.rules.store(Arc::new(rules));
                tracing::info!("new rules of the mail filter are in use");
            }
            Err(error) => tracing::error!(%error, "the rules changed but cannot be used; the old ones stay"),
        }
    }
}

/// Remembers whom our users write to (F-24), once other servers have taken it; never those of their own domain.
pub(crate) fn witness(engine: &Arc<Engine>) -> Witness {
    let engine = Arc::clone(engine);
    Witness(Some(Arc::new(move |account, to| {
        let is_own = {
            let directory = engine.directory.read();
            let domain = directory.account(account).and_then(|account| account.domain);
            domain.is_some() && directory.domain_named(&to.domain).map(|domain| domain.id) == domain
        };
        if !is_own {
            engine.filters.note(Note::Wrote(Correspondence::new(account.0, &to.to_string())));
        }
    })))
}

/// How much is remembered.
#[expect(clippy::cast_precision_loss, reason = "metrics are floating point")]
pub(crate) fn gauges(engine: &Engine) {
    let memory = engine.filters.memory.read();
    let (waiting, trusted) = memory.triplets();
    let (spam, good) = memory.lessons().learned();
    metrics::gauge!("estafette_filter_campaigns").set(memory.campaigns().len() as f64);
    metrics::gauge!("estafette_greylist_entries", "state" => "waiting").set(waiting as f64);
    metrics::gauge!("estafette_greylist_entries", "state" => "trusted").set(trusted as f64);
    metrics::gauge!("estafette_filter_learned", "kind" => "spam").set(f64::from(spam));
    metrics::gauge!("estafette_filter_learned", "kind" => "good").set(f64::from(good));
}
