//! The JMAP server (RFC 8620, RFC 8621, RFC 9425): the methods, blobs and push.
//!
//! The API crate authenticates a request and passes it to [`Jmap::serve`]. A node without the
//! account's shard streams the request to a node that has it. The method calls of one request run in
//! order on a blocking thread, after one read barrier.
//!
//! Invariants:
//! - A login reaches its own account, and what is shared with it (`shared`). Every ID, also that of a
//!   blob, is looked up in the account of its call.
//! - Nothing but the account's rows and the directory outlives a request, so any node can serve the
//!   next one.
//! - Work that grows with a user's data runs on `workers` or on `executor`, never on the runtime.
//! - Submitted mail passes the same checks and limits as that of SMTP submission.
//!
//! ```no_run
//! use estafette_auth::SignIns;
//! use estafette_smtp_server::Inbound;
//! use estafette_jmap_server::Jmap;
//! use estafette_egress::Net;
//! use estafette_types::Current;
//! use estafette_node::job::Jobs;
//! use std::sync::Arc;
//!
//! fn start(
//!     inbound: &Current<Inbound>,
//!     notifier: &Arc<estafette_delivery::notices::Notifier>,
//!     net: &Net,
//!     sign_ins: &Arc<SignIns>,
//!     jobs: &mut Jobs,
//! ) -> Arc<Jmap> {
//!     Jmap::start(inbound, notifier, net, sign_ins, jobs)
//! }
//! ```
#![forbid(unsafe_code)]

mod account_call;
mod blob;
mod context;
mod declared_metrics;
mod email;
mod error;
mod http;
mod identity;
mod mailbox;
mod mdn;
mod methods;
mod quota;
mod settings;
mod shared;
mod snooze;
mod spool;
mod states;
mod submission;
mod subscription;
mod unsubscribe;
mod vacation;

pub use declared_metrics::METRICS;
pub use http::{EVENTS_PATH, PATH_PREFIX, SESSION_PATH};
pub use identity::{identity_destinations, remove_outside_identity_destinations};
pub use mailbox::mailbox_id;
pub use submission::{Scheduled, cancel_scheduled, list_scheduled, release_scheduled};

use estafette_auth::{Fingerprint, SignIns};
use estafette_delivery::notices::Notifier;
use estafette_directory::Origin;
use estafette_egress::Net;
use estafette_mailstore::MailStore;
use estafette_node::admission::{Executor, Pool, Shares, Workers};
use estafette_node::job::Jobs;
use estafette_record::{Decode, Encode};
use estafette_smtp_server::Inbound;
use estafette_types::AccountId;
use estafette_types::Current;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

/// The most requests whose methods run at once on a node. Each occupies a blocking thread.
const WORKERS: Shares = Shares::new(64, 16).per_account(8);
/// The memory for the bodies of all API requests that are arriving or waiting, in bytes.
const BODIES: Shares = Shares::new(256 << 20, 96 << 20);
/// The memory for all large responses that are being built or sent, in bytes.
const RESPONSES: Shares = Shares::new(1 << 30, 384 << 20);

/// The JMAP service of a node.
pub struct Jmap {
    mail: Arc<MailStore>,
    inbound: Current<Inbound>,
    notifier: Arc<Notifier>,
    net: Net,
    workers: Workers,
    /// Runs the futures that work with a user's data outside a method call.
    executor: Executor,
    bodies: Pool,
    responses: Pool,
    slots: http::Slots,
    pusher: subscription::Pusher,
}

/// The author of a request.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Encode, Decode)]
pub struct User {
    /// The account.
    #[n(0)] pub account: AccountId,
    /// The client's address, for the audit log and the message log.
    #[n(1)] pub client: IpAddr,
    /// Whether the credential allows no changes.
    #[n(2)] pub is_read_only: bool,
    /// The credential, to which push subscriptions belong; `None` for the server's own work.
    #[n(3)] pub credential: Option<Fingerprint>,
    /// The origin of the user's changes of the directory, which names the generation or the token of the
    /// login. `None` for the server's own work, and until the directory has cut-offs.
    #[n(4)] pub origin: Option<Origin>,
}

impl User {
    /// The origin by which the directory refuses a change that is committed after a cut-off.
    fn command_origin(self) -> Origin {
        self.origin.unwrap_or(Origin::Client(self.client))
    }

    /// The server itself, as it works in an account.
    fn server(account: AccountId) -> User {
        User {
            account,
            client: Ipv4Addr::UNSPECIFIED.into(),
            is_read_only: false,
            credential: None,
            origin: None,
        }
    }
}

/// An authenticated request, as the node that has the client's connection sees it.
pub struct Login {
    /// Its author.
    pub user: User,
    /// Whether the client uses HTTPS, which decides the URLs in the session object.
    pub is_secure: bool,
    /// Tells whether the credential is still valid. It is called after a body has arrived, and while
    /// events or a blob are sent.
    pub is_valid: Arc<dyn Fn() -> bool + Send + Sync>,
}

impl Jmap {
    /// The time for the deadlines that are stored in a shard, in ms since 1970. While this node's clock
    /// is wrong, it is that of the other nodes, which enforce the deadlines (decision 149).
    pub(crate) fn now_ms(&self) -> u64 {
        self.mail.peers().estimated_time_ms()
    }

    /// Starts serving the requests that other nodes proxy here, sending delayed mail, waking snoozed
    /// mail and pushing changes, until the jobs stop.
    pub fn start(
        inbound: &Current<Inbound>,
        notifier: &Arc<Notifier>,
        net: &Net,
        sign_ins: &Arc<SignIns>,
        jobs: &mut Jobs,
    ) -> Arc<Jmap> {
        let jmap = Arc::new(Jmap {
            mail: Arc::clone(&inbound.get().mail),
            inbound: inbound.clone(),
            notifier: Arc::clone(notifier),
            net: net.clone(),
            workers: Workers::new("jmap", WORKERS),
            executor: Executor::new("jmap-steps"),
            bodies: Pool::new("jmap-bodies", BODIES),
            responses: Pool::new("jmap-responses", RESPONSES),
            slots: http::Slots::new(),
            pusher: subscription::Pusher::new(sign_ins),
        });
        http::PROXY.serve(&jmap.mail, &jmap, Jmap::serve_proxied);
        identity::serve_destinations(&jmap);
        submission::serve_scheduled(&jmap);
        submission::start_schedule(&jmap, jobs);
        subscription::start(&jmap, jobs);
        jmap
    }

    /// The size limit of a new message and of an upload, in bytes.
    fn message_max_bytes(&self) -> u64 {
        self.inbound.get().settings.max_message_size.bytes().min(estafette_mailbox::OBJECT_BLOBS_MAX_BYTES)
    }
}

/// A number that changes whenever `text` does, for states and IDs that are derived from data.
fn digest(text: &str) -> u64 {
    u64::from_be_bytes(blake3::hash(text.as_bytes()).as_bytes().first_chunk().copied().unwrap_or_default())
}

fn random<const N: usize>() -> Result<[u8; N], estafette_jmap::Error> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).map_err(|_| error::failure(estafette_mailstore::Error::Random))?;
    Ok(bytes)
}
