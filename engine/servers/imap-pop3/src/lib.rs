//! Mail access: serves IMAP and POP3 sessions, and proxies them to the node that holds their shard.
//! It also serves ManageSieve, which needs only the directory.
//!
//! The protocol crates parse and sequence commands, and `mailstore` implements them. This crate joins
//! the two, and decides what a client is told about an error.
//!
//! ```no_run
//! use estafette_imap_pop3::ImapPop3;
//! use estafette_reactor::{Listener, Sessions};
//! use estafette_types::Current;
//!
//! async fn serve(imap_pop3: Current<ImapPop3>, imap: Listener, sessions: &Sessions) {
//!     tokio::join!(ImapPop3::serve_imap(&imap_pop3, imap, sessions), ImapPop3::serve_proxied(&imap_pop3, sessions));
//! }
//! ```
#![forbid(unsafe_code)]

mod declared_metrics;
mod imap;
mod managesieve;
mod pop3;
mod proxy;
mod settings;

pub use declared_metrics::METRICS;
pub use settings::{ImapSettings, ManageSieveSettings, Pop3Settings};

use estafette_auth::Authenticator;
use estafette_directory::{Directory, Origin};
use estafette_imap::codec::framer::Limits;
use estafette_mailstore::MailStore;
use estafette_mesh::BoxFuture;
use estafette_reactor::{Listener, Reloading, Sessions};
use estafette_types::Current;
use futures_util::future::join_all;
use imap::{GuestAcceptor, ImapProtocol};
use managesieve::ManageSieveProtocol;
use pop3::Pop3Protocol;
use proxy::ProxyAcceptor;
use std::net::IpAddr;
use std::sync::Arc;

/// The settings and services that the IMAP, POP3 and ManageSieve sessions of a node share.
pub struct ImapPop3 {
    /// The `[imap]` settings.
    pub imap: ImapSettings,
    /// The `[pop3]` settings.
    pub pop3: Pop3Settings,
    /// The `[managesieve]` settings.
    pub managesieve: ManageSieveSettings,
    /// The name in greetings.
    pub hostname: Arc<str>,
    /// The URL of the JMAP session resource, for JMAPACCESS; `None` if HTTPS is not offered.
    pub jmap_url: Option<String>,
    /// The size in bytes from which an APPEND is spooled to disk.
    pub spool_threshold: usize,
    /// The mailboxes.
    pub mail: Arc<MailStore>,
    /// Checks logins.
    pub auth: Arc<Authenticator>,
}

impl ImapPop3 {
    /// Serves IMAP on a listener. The future ends when the node stops and its sessions have drained.
    pub fn serve_imap(
        imap_pop3: &Current<ImapPop3>,
        listener: Listener,
        sessions: &Sessions,
    ) -> BoxFuture<'static, ()> {
        Box::pin(sessions.serve(reloading_imap(imap_pop3, listener.implicit_tls), listener))
    }

    /// Serves POP3 on a listener, as [`ImapPop3::serve_imap`] does.
    pub fn serve_pop3(
        imap_pop3: &Current<ImapPop3>,
        listener: Listener,
        sessions: &Sessions,
    ) -> BoxFuture<'static, ()> {
        Box::pin(sessions.serve(reloading_pop3(imap_pop3, listener.implicit_tls), listener))
    }

    /// Serves ManageSieve on a listener without implicit TLS, as [`ImapPop3::serve_imap`] does.
    pub fn serve_managesieve(
        imap_pop3: &Current<ImapPop3>,
        listener: Listener,
        sessions: &Sessions,
    ) -> BoxFuture<'static, ()> {
        Box::pin(sessions.serve(Reloading::new(imap_pop3, ManageSieveProtocol::new), listener))
    }

    /// Accepts the sessions that other nodes proxy here, until the node stops and they have drained.
    /// For as long, it serves shared mailboxes to the sessions of other nodes.
    pub fn serve_proxied(imap_pop3: &Current<ImapPop3>, sessions: &Sessions) -> BoxFuture<'static, ()> {
        let (imap, imap_drained): (Vec<_>, Vec<_>) =
            [false, true].map(|tls| sessions.injector(reloading_imap(imap_pop3, tls))).into_iter().unzip();
        let (pop3, pop3_drained): (Vec<_>, Vec<_>) =
            [false, true].map(|tls| sessions.injector(reloading_pop3(imap_pop3, tls))).into_iter().unzip();
        let acceptor = Arc::new(ProxyAcceptor { imap_pop3: imap_pop3.clone(), imap, pop3 });
        imap_pop3.get().mail.peers().serve_stream(proxy::SESSION, &acceptor, proxy::ProxyAcceptor::accept);
        let guests = GuestAcceptor::register(&imap_pop3.get().mail);
        Box::pin(async move {
            tokio::join!(join_all(imap_drained), join_all(pop3_drained));
            drop((acceptor, guests));
        })
    }

    fn imap_protocol(self: &Arc<Self>, implicit_tls: bool) -> ImapProtocol {
        let mut limits = Limits::after_login(self.imap.max_append_size.bytes());
        limits.line = self.imap.max_line_length.as_usize();
        limits.part_from = self.spool_threshold as u64;
        let config = estafette_imap::session::Config {
            host_name: self.hostname.to_string(),
            starttls: !implicit_tls,
            login_without_tls: self.auth.allows_plaintext(),
            offer_scram: self.auth.offers_scram(),
            withdrawn: self.imap.withdrawn(),
            jmap_url: self.jmap_url.clone(),
            login_timeout: self.imap.login_timeout.get(),
            idle_timeout: self.imap.idle_timeout.get(),
            progress_interval: self.imap.progress_interval.get(),
            limits,
            ..estafette_imap::session::Config::default()
        };
        let name = if implicit_tls { "imaps" } else { "imap" };
        ImapProtocol { name, imap_pop3: Arc::clone(self), config: Arc::new(config) }
    }

    fn pop3_protocol(self: &Arc<Self>, implicit_tls: bool) -> Pop3Protocol {
        let config = estafette_pop3::Config {
            greeting: format!("{} POP3 ready", self.hostname),
            offer_stls: !implicit_tls,
            require_tls_for_auth: !self.auth.allows_plaintext(),
            offer_scram: self.auth.offers_scram(),
            login_timeout: self.pop3.login_timeout.get(),
            idle_timeout: self.pop3.idle_timeout.get(),
            mark_seen: self.pop3.mark_seen,
            ..estafette_pop3::Config::default()
        };
        let name = if implicit_tls { "pop3s" } else { "pop3" };
        Pop3Protocol { name, imap_pop3: Arc::clone(self), config: Arc::new(config) }
    }
}

fn reloading_imap(imap_pop3: &Current<ImapPop3>, implicit_tls: bool) -> Reloading<ImapPop3, ImapProtocol> {
    Reloading::new(imap_pop3, move |imap_pop3| imap_pop3.imap_protocol(implicit_tls))
}

fn reloading_pop3(imap_pop3: &Current<ImapPop3>, implicit_tls: bool) -> Reloading<ImapPop3, Pop3Protocol> {
    Reloading::new(imap_pop3, move |imap_pop3| imap_pop3.pop3_protocol(implicit_tls))
}

/// The origin of a session's changes of the directory. It names the `generation` that the account had at
/// the login, so that the directory refuses a change that is committed after a cut-off.
fn login_origin(directory: &Directory, client: IpAddr, generation: u64) -> Origin {
    let client = client.to_canonical();
    if directory.has_cut_offs() { Origin::Login(client, generation) } else { Origin::Client(client) }
}
