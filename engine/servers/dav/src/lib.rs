//! The CardDAV and CalDAV server (RFC 6352, RFC 4791, RFC 6578), with scheduling (RFC 6638).
//!
//! The API crate authenticates a request and passes it to [`Dav::serve`]. A node without the account's
//! shard sends it to a node that has it. There it runs on a blocking thread, after one read barrier.
//!
//! Invariants:
//! - A login reaches its own account, the directory of its own domain with its principals, the collections
//!   that are shared with it, and the busy times of its colleagues.
//! - An object is served as its client wrote it, unless it is a meeting or needed repair.
//! - A write names the version that it has read, and is repeated if that has changed.
//! - The runtime only receives and sends bodies. All other work runs on `workers` or on `executor`.
//! - Mail is sent only after the change is durable, and passes the checks and limits of submission.
#![forbid(unsafe_code)]

mod birthdays;
mod collection;
mod context;
mod declared_metrics;
mod file;
pub mod history;
mod http;
pub mod import;
mod manage;
mod objects;
mod outside;
mod principals;
mod properties;
mod proxy;
mod report;
mod route;
mod scheduling;
mod settings;
mod sharing;
mod subscription;
mod target;

pub use declared_metrics::METRICS;
pub use scheduling::observer::CalendarMail;
pub use settings::Settings;

use estafette_directory::Origin;
use estafette_egress::Net;
use estafette_mailstore::MailStore;
use estafette_node::admission::{Executor, Pool, RateLimit, Shares, Workers};
use estafette_node::job::Jobs;
use estafette_record::{Decode, Encode};
use estafette_smtp_server::Inbound;
use estafette_types::AccountId;
use estafette_types::Current;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::time::Duration;

/// The path of the root collection, below which all resources lie.
pub const ROOT: &str = "/dav/";

/// The most requests that a node receives, runs or answers at once. Others wait.
const REQUESTS: Shares = Shares::new(1024, 128).per_account(4);
/// The most requests that run at once on a node. Each occupies a blocking thread.
const WORKERS: Shares = Shares::new(32, 8).per_account(4);
/// The most workers that apply scheduling messages, which anyone can send, and which often compete for
/// one event.
const REPLY_WORKERS: Shares = Shares::new(8, 2).per_account(2);
/// The large request bodies that a node receives or works on, in bytes. Each occupies several times its
/// size. Those from other nodes have a pool of their own, so that two nodes never wait for each other.
const BODIES: Shares = Shares::new(128 << 20, 32 << 20);
/// The entries of outboxes that are being sent, in bytes.
const INVITATIONS: Shares = Shares::new(64 << 20, 16 << 20);
/// The memory for all large responses that are being sent, in bytes.
const RESPONSES: Shares = Shares::new(512 << 20, 192 << 20);
/// The most delivered messages that wait to be searched for a scheduling message.
const REPLIES: Shares = Shares::new(256, 128);
/// The most accounts whose scheduling messages a node sends at once.
const SENDERS: Shares = Shares::new(32, 8);
/// The running imports. Each holds a thread and a few copies of one file or response.
const IMPORTS: Shares = Shares::new(8, 3).per_account(1);
/// The feeds of subscriptions that are being fetched and stored.
const FEEDS: Shares = Shares::new(8, 3).per_account(2);
/// The feeds that a node fetches for an account in a row, and the interval of further ones.
const FETCH_BURST: u32 = 60;
const FETCH_INTERVAL: Duration = Duration::from_secs(30);

/// The CardDAV and CalDAV service of a node.
pub struct Dav {
    mail: Arc<MailStore>,
    inbound: Current<Inbound>,
    runtime: tokio::runtime::Handle,
    settings: Current<Settings>,
    requests: Pool,
    bodies: Pool,
    proxied_bodies: Pool,
    invitations: Pool,
    workers: Workers,
    /// Runs what lies between the jobs: routing, proxying, fetching and mailing.
    executor: Executor,
    reply_workers: Pool,
    responses: Pool,
    senders: Pool,
    net: Net,
    imports: Workers,
    feeds: Workers,
    fetches: RateLimit,
}

/// The author of a request.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Encode, Decode)]
pub struct User {
    /// The account.
    #[n(0)] pub account: AccountId,
    /// The client's address, for the message log.
    #[n(1)] pub client: IpAddr,
    /// Whether the credential allows no changes.
    #[n(2)] pub is_read_only: bool,
    /// The origin of the user's changes of the directory, which names the generation or the token of the
    /// login. `None` for the server's own work, and until the directory has cut-offs.
    #[n(3)] pub origin: Option<Origin>,
}

impl User {
    /// The origin by which the directory refuses a change that is committed after a cut-off.
    fn command_origin(self) -> Origin {
        self.origin.unwrap_or(Origin::Client(self.client))
    }

    /// The server, when it works in an account without a request.
    fn server(account: AccountId) -> User {
        User { account, client: Ipv4Addr::UNSPECIFIED.into(), is_read_only: false, origin: None }
    }
}

impl Dav {
    /// The maximum size of a contact or an event that a client or an import stores, in bytes.
    pub fn object_max_bytes(&self) -> usize {
        self.settings.get().max_object_size.as_usize()
    }

    /// Applies new settings.
    pub fn reload(&self, settings: Settings) {
        self.settings.set(settings);
    }

    /// Creates the server, which submits its mail to `inbound`. Must be called within the tokio runtime.
    pub fn new(inbound: &Current<Inbound>, net: &Net, settings: &Settings) -> Arc<Dav> {
        Arc::new(Dav {
            mail: Arc::clone(&inbound.get().mail),
            inbound: inbound.clone(),
            runtime: tokio::runtime::Handle::current(),
            settings: Current::new(settings.clone()),
            requests: Pool::new("dav-requests", REQUESTS),
            bodies: Pool::new("dav-bodies", BODIES),
            proxied_bodies: Pool::new("dav-proxied-bodies", BODIES),
            invitations: Pool::new("dav-invitations", INVITATIONS),
            workers: Workers::new("dav", WORKERS),
            executor: Executor::new("dav-steps"),
            reply_workers: Pool::new("dav-reply-workers", REPLY_WORKERS),
            responses: Pool::new("dav-responses", RESPONSES),
            senders: Pool::new("dav-senders", SENDERS),
            net: net.clone(),
            imports: Workers::new("dav-imports", IMPORTS),
            feeds: Workers::new("dav-feeds", FEEDS),
            fetches: RateLimit::new("dav-fetches", FETCH_BURST, FETCH_INTERVAL),
        })
    }

    /// Starts serving the requests that other nodes proxy here, and sending and applying scheduling
    /// messages, until the jobs stop. `calendar_mail` must be the observer of the SMTP server.
    pub fn start(self: &Arc<Self>, calendar_mail: Arc<CalendarMail>, jobs: &mut Jobs) {
        scheduling::job::start(self, jobs);
        scheduling::observer::start(self, calendar_mail, jobs);
        proxy::PROXY.serve(&self.mail, self, Dav::serve_proxied);
    }
}

fn digest(bytes: &[u8]) -> [u8; 16] {
    blake3::hash(bytes).as_bytes().first_chunk().copied().unwrap_or_default()
}

/// The time in seconds since 1970.
fn now() -> i64 {
    (estafette_storage::now_ms() / 1000).cast_signed()
}
