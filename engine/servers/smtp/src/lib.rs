//! Inbound mail: serves SMTP, submission and LMTP sessions.
//!
//! `session` decides on AUTH, MAIL and RCPT. Every message then passes the one function in
//! `pipeline`: receive, resolve, scan, decide, add headers, take reports, deliver, record, reply.
//! `large` spools a message to disk while it arrives, before it enters that pipeline.
//! `mailbox_filter` decides on each mailbox behind an alias, a forward or a redirect.
//! `milter` asks the external filters after the scan.
//! `generated` filters the mail that the server writes for an account.
//! `submission` checks the addresses that an authenticated user sends as. `log` describes mail
//! to the message log. `stored` submits a message from the store, for JMAP and CalDAV.
//!
//! Invariant: 250 is sent only after the message is durable for every recipient that it covers.
//!
//! ```no_run
//! use estafette_smtp_server::{Inbound, Kind};
//! use estafette_reactor::{Listener, Sessions};
//! use estafette_types::Current;
//!
//! async fn serve_mx(inbound: Current<Inbound>, listener: Listener, sessions: &Sessions) {
//!     Inbound::serve(&inbound, Kind::Mx, listener, sessions).await;
//! }
//! ```
#![forbid(unsafe_code)]

mod declared_metrics;
mod deliver;
mod feedback;
mod generated;
mod headers;
mod large;
mod limits;
mod log;
mod mailbox_filter;
mod milter;
mod pipeline;
mod proxy;
mod record;
mod reject;
mod replies;
mod reports;
mod retries;
mod session;
mod settings;
mod stored;
mod submission;
#[cfg(test)]
mod tests;
mod traffic;

pub use declared_metrics::METRICS;
pub use estafette_smtp::server::Kind;
pub use generated::GeneratedMailFilter;
pub use milter::Milter;
pub use record::DeliveryObserver;
pub use retries::Retries;
pub use settings::Settings;
pub use stored::{Rejected, StoredMessage, Submitter};
pub use submission::refusal_of_repeated;

use estafette_auth::Authenticator;
use estafette_delivery::Acceptor;
use estafette_mailstore::MailStore;
use estafette_node::job::Jobs;
use estafette_reactor::{Listener, Sessions};
use estafette_sending_limits::Limiter;
use estafette_smtp::server::{ServerConfig, TlsMode};
use estafette_spam_filter::SpamFilter;
use estafette_types::Current;
use futures_util::future::BoxFuture;
use session::SmtpProtocol;
use std::sync::Arc;

/// What the SMTP sessions of a node share.
#[derive(Clone)]
pub struct Inbound {
    /// The `[smtp]` settings.
    pub settings: Settings,
    /// The name in greetings and in Received headers.
    pub hostname: Arc<str>,
    /// The size in bytes from which a message is spooled to disk.
    pub spool_threshold: usize,
    /// The mailboxes.
    pub mail: Arc<MailStore>,
    /// Checks logins.
    pub auth: Arc<Authenticator>,
    /// The spam filter.
    pub spam_filter: Arc<SpamFilter>,
    /// Takes DMARC and TLS reports, and counts messages for those that are sent.
    pub reports: Arc<estafette_dmarc_tlsrpt::Reports>,
    /// Takes the accounts whose mailboxes may be nearly full.
    pub quota_checks: Arc<estafette_delivery::notices::QuotaChecks>,
    /// The sending limits of users.
    pub limiter: Arc<Limiter>,
    /// Resolves recipients and delivers.
    pub acceptor: Acceptor,
    /// Recognises the retries of deferred messages.
    pub retries: Arc<Retries>,
    /// Is told of delivered mail whose author is known.
    pub observer: Arc<dyn DeliveryObserver>,
}

impl Inbound {
    /// Starts the background jobs.
    pub fn start(&self, jobs: &mut Jobs) {
        self.retries.start(jobs);
    }

    /// Serves a listener. The future ends when the node stops and its sessions have drained.
    pub fn serve(
        inbound: &Current<Inbound>,
        kind: Kind,
        listener: Listener,
        sessions: &Sessions,
    ) -> BoxFuture<'static, ()> {
        let tls = listener.implicit_tls;
        let protocol = estafette_reactor::Reloading::new(inbound, move |inbound| inbound.protocol(kind, tls));
        Box::pin(sessions.serve(protocol, listener))
    }

    fn protocol(self: &Arc<Self>, kind: Kind, implicit_tls: bool) -> SmtpProtocol {
        let smtp = &self.settings;
        let mut config = ServerConfig::new(kind, &*self.hostname);
        config.tls = if implicit_tls { TlsMode::Implicit } else { TlsMode::StartTls };
        config.require_tls_for_auth = !self.auth.allows_plaintext();
        config.offer_scram = self.auth.offers_scram();
        config.limits.recipients = smtp.max_recipients;
        config.limits.mails = u32::try_from(smtp.max_messages).unwrap_or(u32::MAX);
        config.limits.body.size = smtp.max_message_size.bytes();
        config.limits.body.header = smtp.max_header_size.as_usize();
        config.limits.body.normalize_newlines |= smtp.normalize_bare_newlines;
        config.limits.part_from = self.spool_threshold;
        config.times.command = smtp.command_timeout.get();
        config.times.data = smtp.data_timeout.get();
        config.times.data_rate_min = u32::try_from(smtp.min_data_rate.bytes()).unwrap_or(u32::MAX);
        let name = match kind {
            Kind::Mx => "smtp",
            Kind::Submission if implicit_tls => "submissions",
            Kind::Submission => "submission",
            Kind::Lmtp => "lmtp",
        };
        let traffic = Arc::new(traffic::Traffic::register(name));
        SmtpProtocol { name, inbound: Arc::clone(self), config: Arc::new(config), traffic }
    }
}
