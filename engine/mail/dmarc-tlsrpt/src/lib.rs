//! DMARC aggregate reports (RFC 9990) and TLS reports (RFC 8460), sent and received.
//!
//! A domain owner publishes an address in DNS, and other mail servers send a daily report there: on
//! the mail that claimed to be from the domain (DMARC), or on their TLS sessions with its MX hosts.
//!
//! **Sending.** Each node counts in memory (`collect`), and adds its counts to the shared-state
//! group once a minute. After midnight UTC, the leader of that group sends one report per domain
//! (`send`). **Receiving.** The SMTP pipeline hands over the mail for the report addresses
//! (`receive`), and the API reads the stored reports (`query`).
//!
//! Invariants:
//! - Counting never waits for I/O. A node that crashes loses its counts since the last flush.
//! - A report has the same ID and rows, whichever node sends it and however often.
//! - A received report is replicated before its message is acknowledged.
//!
//! ```
//! use estafette_api_types::ReportKind;
//! use estafette_dmarc_tlsrpt::format::destinations;
//!
//! let found = destinations(ReportKind::Dmarc, "v=DMARC1; p=none; rua=mailto:a@example.org!1k");
//! assert_eq!(found.unwrap()[0].max_bytes, Some(1024));
//! ```
#![forbid(unsafe_code)]

mod collect;
mod declared_metrics;
mod discover;
mod error;
pub mod format;
mod messages;
mod query;
mod receive;
mod schedule;
mod send;
mod sessions;
mod settings;
mod state;

pub use declared_metrics::METRICS;
pub use error::Error;
pub use settings::Settings;
pub use state::StateMachine;

use arc_swap::ArcSwap;
use bytes::Bytes;
use estafette_boxed::boxed;
use estafette_delivery::Acceptor;
use estafette_egress::Net;
use estafette_mailstore::MailStore;
use estafette_node::admission::{Claimant, Permit, Pool, Shares};
use estafette_node::job::Jobs;
use estafette_raft::{Group, GroupClient, Proposal, Retry, Timeouts};
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Mutex, Notify};

const DAY_SECONDS: u64 = 24 * 60 * 60;
/// The most messages that are unpacked at once, and the most queries. Each needs up to about 100 MiB.
const CONCURRENT_READS_MAX: usize = 2;
/// How long a message or a query waits for its turn.
const TURN_TIMEOUT: Duration = Duration::from_secs(30);

/// The reporting service of a node.
pub struct Reports {
    settings: ArcSwap<Settings>,
    hostname: String,
    mail: Arc<MailStore>,
    acceptor: Acceptor,
    net: Net,
    shared_state: GroupClient,
    collector: parking_lot::Mutex<collect::Collector>,
    /// Asks for a flush before its time.
    is_filling: Arc<Notify>,
    /// The commands with counts that are not known to be committed.
    unconfirmed: Mutex<VecDeque<Bytes>>,
    /// Locked during a round of sending.
    progress: Mutex<send::Progress>,
    unpacking: Pool,
    querying: Pool,
}

impl Reports {
    /// Creates the service. `shared_state` must run a [`StateMachine`].
    pub fn new(
        settings: &Settings,
        hostname: &str,
        mail: Arc<MailStore>,
        acceptor: Acceptor,
        net: Net,
        shared_state: Group,
    ) -> Arc<Reports> {
        let reports = Arc::new(Reports {
            settings: ArcSwap::from_pointee(settings.clone()),
            hostname: hostname.to_owned(),
            acceptor,
            mail,
            net,
            shared_state: GroupClient::new(shared_state, Timeouts::default()),
            collector: parking_lot::Mutex::default(),
            is_filling: Arc::default(),
            unconfirmed: Mutex::default(),
            progress: Mutex::default(),
            unpacking: Pool::new("report-unpacking", Shares::of_processors(CONCURRENT_READS_MAX)),
            querying: Pool::new("report-queries", Shares::of_processors(CONCURRENT_READS_MAX)),
        });
        reports.serve_peers();
        reports
    }

    /// Starts the jobs that flush the counts, send the reports and expire old rows.
    pub fn start(self: &Arc<Self>, jobs: &mut Jobs) {
        self.start_flush(jobs);
        self.start_schedule(jobs);
    }

    /// Replaces the settings.
    pub fn reload(&self, settings: Settings) {
        self.settings.store(Arc::new(settings));
    }

    async fn propose(&self, command: Bytes) -> Result<Bytes, Error> {
        Ok(self.shared_state.propose(Proposal { command, blobs: Vec::new() }, Retry::Idempotent).await?)
    }
}

impl std::fmt::Debug for Reports {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Reports")
    }
}

async fn turn(limit: &Pool, claimant: Claimant) -> Result<Permit, Error> {
    let permit = tokio::time::timeout(TURN_TIMEOUT, limit.acquire(claimant)).await;
    permit.map_err(|_| Error::Deferred("too many reports are being read; try again later".to_owned()))
}

/// Encodes plain data, which cannot fail.
fn to_json(value: &impl serde::Serialize) -> String {
    serde_json::to_string(value).unwrap_or_default()
}
