//! The CardDAV and CalDAV server (RFC 6352, RFC 4791, RFC 6578), with invitations by mail (RFC 6047).
//!
//! The API crate authenticates a request and passes it to [`Dav::serve`]. A node without the account's
//! shard sends it to a node that has it. There it runs on a blocking thread, after one read barrier.
//!
//! Invariants:
//! - A login reaches only its own account, and the directory of its own domain.
//! - An object is served as its client wrote it, unless the server has sent or received mail for it.
//! - A write names the version that it has read, and is repeated if that has changed.
//! - Mail is sent only after the change is durable, and passes the checks and limits of submission.
#![forbid(unsafe_code)]

mod collection;
mod context;
pub mod history;
mod http;
mod imip;
mod manage;
mod objects;
mod properties;
mod proxy;
mod replies;
mod report;
mod target;

use estafette_mailstore::MailStore;
use estafette_node::admission::{Pool, Shares, Workers};
use estafette_reactor::Current;
use estafette_record::{Decode, Encode};
use estafette_smtp_server::Inbound;
use estafette_types::AccountId;
use std::net::IpAddr;
use std::sync::Arc;

/// The path of the root collection, below which all resources lie.
pub const ROOT: &str = "/dav/";

/// The most requests that a node receives, runs or answers at once. Others wait.
const REQUESTS: Shares = Shares::new(1024, 128).per_account(4);
/// The most requests that run at once on a node. Each occupies a blocking thread.
const WORKERS: Shares = Shares::new(32, 8).per_account(4);
/// The most workers that apply replies, which anyone can send, and which often compete for one event.
const REPLY_WORKERS: Shares = Shares::new(8, 2).per_account(2);
/// The memory for all large responses that are being sent, in bytes.
const RESPONSES: Shares = Shares::new(512 << 20, 192 << 20);
/// The most delivered messages that wait to be searched for a reply.
const REPLIES: Shares = Shares::new(256, 128);

/// The CardDAV and CalDAV service of a node.
pub struct Dav {
    mail: Arc<MailStore>,
    inbound: Current<Inbound>,
    runtime: tokio::runtime::Handle,
    requests: Pool,
    workers: Workers,
    reply_workers: Pool,
    responses: Pool,
    replies: Pool,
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
}

impl Dav {
    /// Starts serving the requests that other nodes proxy here, and applying the replies to invitations,
    /// until the result is dropped. Must be called within the tokio runtime.
    pub fn start(inbound: &Current<Inbound>) -> Arc<Dav> {
        let dav = Arc::new(Dav {
            mail: Arc::clone(&inbound.get().mail),
            inbound: inbound.clone(),
            runtime: tokio::runtime::Handle::current(),
            requests: Pool::new("dav-requests", REQUESTS),
            workers: Workers::new("dav", WORKERS),
            reply_workers: Pool::new("dav-reply-workers", REPLY_WORKERS),
            responses: Pool::new("dav-responses", RESPONSES),
            replies: Pool::new("dav-replies", REPLIES),
        });
        proxy::PROXY.serve(&dav.mail, &dav, Dav::serve_proxied);
        let _ = inbound.get().observer.set(Arc::downgrade(&dav) as _);
        dav
    }
}

fn digest(bytes: &[u8]) -> [u8; 16] {
    blake3::hash(bytes).as_bytes().first_chunk().copied().unwrap_or_default()
}

/// The time in seconds since 1970.
fn now() -> i64 {
    (estafette_storage::now_ms() / 1000).cast_signed()
}
