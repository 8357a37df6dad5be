//! Final delivery: routes an accepted message to mailboxes and to the outbound queue.
//!
//! [`Acceptor`] resolves recipients, applies their Sieve scripts and auto-replies ([`user_rules`]),
//! and commits one proposal per shard. [`compose`] builds the headers that the server adds, and
//! [`generated`] composes the mail that it writes.
//!
//! Invariants:
//! - A recipient succeeds only when every shard that it resolves to has committed the message.
//! - Delivery is idempotent: repeating it with the same message ID adds nothing.
//!
//! This crate talks to no client and checks no login.
//!
//! ```no_run
//! use estafette_delivery::generated::{Composer, Part};
//! use estafette_delivery::{Acceptor, Author, Incoming};
//! use estafette_queue::EntryId;
//! use estafette_types::{ForwardPath, ShardId};
//!
//! async fn greet(acceptor: &Acceptor, id: EntryId, shard: ShardId) -> bool {
//!     let composer = Composer::new("1@example.org", 0, "Hello").auto_generated();
//!     let mail = composer.with_envelope(ForwardPath::Postmaster, Part::text("Hi"));
//!     acceptor.accept(Incoming::generated(id, shard, Author::Nobody, mail)).await.problem().is_none()
//! }
//! ```
#![forbid(unsafe_code)]

mod accept;
pub mod compose;
mod declared_metrics;
mod edits;
pub mod forwarding;
pub mod generated;
pub mod lists;
mod log;
mod loops;
pub mod notices;
mod plan;
pub mod quarantined;
mod report_address;
mod srs;
pub mod user_rules;

pub use accept::filtering::{FilteredCopy, GeneratedFilter, MailboxFilter, Reception};
pub use accept::quota::delivery_quota;
pub use accept::routes::{Route, Verifier};
pub use accept::{
    AUTO_REPLY_PARTS, Accepted, Acceptor, Incoming, Outcome, Place, Problem, Source, delivery, delivery_id,
    problem,
};
pub use declared_metrics::METRICS;
pub use estafette_mailstore::Author;
pub use log::{LogDetails, RecipientDetails, summary, summary_of_blob};
pub use loops::{RELAY_HEADER, forwarding_headers, relay_header};
pub use report_address::{DMARC_REPORTS, ReportAddress, TLS_REPORTS};
pub use user_rules::context::{Refusing, SieveFacts};

use estafette_boxed::boxed;
use estafette_types::{AccountId, Address, EnhancedStatus};

/// Observes the mail that users send to other servers.
pub trait SentObserver: Send + Sync {
    /// A remote server accepted a message that `account` submitted for `to`. Must not block.
    fn sent(&self, account: AccountId, to: &Address);

    /// The server `host` accepted a recipient that `account` named, or refused it permanently. `host` is
    /// empty if no server was reached. Must not block.
    fn concluded(&self, _account: AccountId, _host: &str, _is_delivered: bool) {}

    /// Delivery of a message that `account` submitted for `to` failed permanently, with this reply.
    /// Must not block.
    fn failed(
        &self,
        _account: AccountId,
        _to: &Address,
        _code: u16,
        _status: Option<EnhancedStatus>,
        _text: &str,
    ) {
    }
}

impl std::fmt::Debug for dyn SentObserver {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("SentObserver")
    }
}
