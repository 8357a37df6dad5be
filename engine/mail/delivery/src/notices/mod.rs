//! The mail that the server writes to its users: welcome mail, single-use links, quota warnings and
//! news of support tickets. DSNs belong to `estafette-outbound`.
//!
//! A notice is a plain-text message from the [`ServiceSender`]. Its texts are the Fluent
//! messages `TEMPLATE-subject` and `TEMPLATE-body` of [`crate::generated`].
//!
//! Invariants:
//! - A notice has the null sender and `Auto-Submitted`, so it causes no DSN and no auto-reply.
//! - Links are built from the settings and the directory, never from a request.
//! - A customer's text leaves under the provider's address only for the provider's own help desk.
//! - A notice leaves in the share of the customer that it concerns, who has chosen its recipient.
//! - A notice without an author is never held, and may exceed the quota by 1 MiB.

mod digest;
mod digest_job;
mod hold;
mod quota;
mod quota_events;
mod security;
mod text;
mod undelivered;

use digest::{DIGEST_ENTRIES_MAX, DigestEntry};
use estafette_types::Current;
pub use quota::QuotaChecks;
pub(crate) use undelivered::Daily;

use crate::generated::{ServiceSender, language};
use crate::{Acceptor, Author, GeneratedFilter, Incoming};
use estafette_directory::{Directory, DomainState, HostService, Resolution};
use estafette_mailstore::MailStore;
use estafette_message_log::QueueId;
use estafette_node::job::Jobs;
use estafette_queue::EntryId;
use estafette_storage::now_ms;
use estafette_types::{AccountId, Address, DomainId};
use std::sync::Arc;

const HTTPS_PORT: u16 = 443;
/// The template that replaces one with a customer's text. Only news of tickets have such text.
const WITHOUT_TEXT: &str = "ticket-news";

/// Why a notice was not sent.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The notice could not be delivered or queued now.
    #[error("the message cannot be queued now; try again later")]
    Deferred,
    /// The address is hosted here and does not accept mail.
    #[error("{0} does not accept mail")]
    Rejected(Address),
}

/// A message to send.
#[derive(Clone)]
pub struct Notice {
    /// The recipient.
    pub to: Address,
    /// The account whose preferred language is used, and whose erasure removes a notice to a remote address.
    pub about: Option<AccountId>,
    /// The domain whose language is the default, and in whose customer's share the notice is sent.
    pub domain: Option<DomainId>,
    /// The common prefix of the Fluent messages.
    pub template: &'static str,
    /// The variables of the messages. They may be secret.
    pub values: Vec<(&'static str, String)>,
}

pub(crate) fn https_url(host: &str, port: u16, path: &str) -> String {
    match port {
        HTTPS_PORT => format!("https://{host}{path}"),
        port => format!("https://{host}:{port}{path}"),
    }
}

/// Sends notices.
pub struct Notifier {
    mail: Arc<MailStore>,
    acceptor: Acceptor,
    hostname: Current<String>,
    quota_checks: Arc<QuotaChecks>,
    /// Limits the reports of quota levels. Each customer is counted under its administrator.
    quota_reports: estafette_node::admission::RateLimit,
}

impl Notifier {
    /// Creates the service. `hostname` and `https_port` are the public address of the manager.
    ///
    /// Notices go through `filter` to `acceptor`. `quota_checks` names the accounts that may need a warning.
    pub fn new(
        mail: &Arc<MailStore>,
        acceptor: Acceptor,
        filter: Arc<dyn GeneratedFilter>,
        quota_checks: Arc<QuotaChecks>,
        hostname: &str,
        https_port: Option<u16>,
    ) -> Arc<Notifier> {
        acceptor.set_https_port(https_port);
        Arc::new(Notifier {
            acceptor: acceptor.with_hostname(hostname).with_filter(filter),
            mail: Arc::clone(mail),
            hostname: Current::new(hostname.to_owned()),
            quota_checks,
            quota_reports: quota_events::rate_limit(),
        })
    }

    /// Changes the public address of the manager.
    pub fn reload(&self, hostname: &str, https_port: Option<u16>) {
        self.acceptor.set_hostname(hostname);
        self.hostname.set(hostname.to_owned());
        self.acceptor.set_https_port(https_port);
    }

    /// Starts the jobs that send quota warnings and digests, and that announce changes to credentials and
    /// forwards. While `announces_changes` returns false, such changes are discarded instead.
    pub fn start(self: &Arc<Self>, announces_changes: Arc<dyn Fn() -> bool + Send + Sync>, jobs: &mut Jobs) {
        self.start_quota_warnings(jobs);
        digest_job::start(self, jobs);
        self.start_announcements(announces_changes, jobs);
    }

    /// The acceptor for all mail that this node writes for accounts. It passes that mail through the
    /// [`GeneratedFilter`].
    pub fn acceptor(&self) -> &Acceptor {
        &self.acceptor
    }

    /// Returns the provider's sender of notices.
    pub fn sender(&self, directory: &Directory) -> ServiceSender {
        ServiceSender::of(directory, &self.hostname.get())
    }

    /// Returns the URL of an absolute path of the manager, under the domain's own host name if that
    /// works. It must not be called under the directory's lock.
    pub fn url(&self, domain: Option<DomainId>, path: &str) -> String {
        let own = domain.and_then(|domain| {
            Some(self.mail.directory().read().working_host(domain, HostService::Webmail)?.name.to_ascii())
        });
        let host = own.unwrap_or_else(|| self.hostname.value());
        https_url(&host, self.acceptor.https_port().unwrap_or(HTTPS_PORT), path)
    }

    /// Delivers a notice that has only the server's own text, or queues it durably.
    ///
    /// # Errors
    /// [`Error::Deferred`] without a quorum or free space; [`Error::Rejected`].
    #[crate::boxed]
    pub async fn send(&self, notice: Notice) -> Result<(), Error> {
        self.send_for(Author::Nobody, notice).await
    }

    /// Sends a notice under the holds and the limits of the account that wrote or requested it.
    ///
    /// # Errors
    /// As [`Notifier::send`]; [`Error::Deferred`] also at a sending limit.
    #[crate::boxed]
    pub async fn send_for(&self, author: Author, notice: Notice) -> Result<(), Error> {
        self.send_with_id(QueueId(queue_id()?), author, notice).await
    }

    /// Like [`Notifier::send_for`], under a queue ID by which the caller finds the notice in the message log.
    ///
    /// # Errors
    /// As [`Notifier::send_for`].
    #[crate::boxed]
    pub async fn send_with_id(&self, id: QueueId, author: Author, notice: Notice) -> Result<(), Error> {
        let id = EntryId(id.0);
        let Some((account, language)) = self.early_welcome(&notice) else {
            return self.send_as(id, author, notice).await;
        };
        self.store_in_inbox(account, &notice, &language, &id.to_string()).await.map_err(|_| Error::Deferred)
    }

    /// Returns the reader of a welcome mail for a new mailbox in a preparing domain. Routing would
    /// take that mail to the old server, where its settings are premature.
    fn early_welcome(&self, notice: &Notice) -> Option<(AccountId, crate::generated::Texts)> {
        let directory = self.mail.directory().read();
        let account = directory.account_at(&notice.to).filter(|_| notice.template == "welcome")?;
        let is_early = directory.domain_state(account.domain?) == DomainState::Preparing;
        (is_early && account.services.mailbox && notice.about == Some(account.id))
            .then(|| (account.id, language(&directory, notice.about, notice.domain)))
    }

    /// Returns the sender of a notice, and whether the notice may be forwarded. An account's text that
    /// could leave the server is sent in the name of that account's domain, or else is removed.
    fn attribute(&self, directory: &Directory, author: Author, notice: &mut Notice) -> (ServiceSender, bool) {
        let sender = self.sender(directory).for_reader(directory, notice.about);
        let (Author::Account(writer), Some(reader)) = (author, notice.about) else {
            return (sender, true);
        };
        if stays_here(directory, reader, &notice.to) {
            return (sender, false);
        }
        let domain = directory.account(writer).and_then(|account| directory.domain(account.domain?));
        if let Some(domain) = domain.filter(|domain| domain.state == DomainState::Live) {
            return (ServiceSender::postmaster(&domain.name.to_ascii()), true);
        }
        notice.template = WITHOUT_TEXT;
        (sender, true)
    }

    /// Mailboxes and the queue ignore a notice whose `id` they know.
    async fn send_as(&self, id: EntryId, author: Author, mut notice: Notice) -> Result<(), Error> {
        let (language, (from, may_forward), shard) = {
            let directory = self.mail.directory().read();
            let sender = self.attribute(&directory, author, &mut notice);
            let shard = notice.about.and_then(|id| directory.account(id)?.shard);
            let shard = shard.or(directory.shards().first().copied()).ok_or(Error::Deferred)?;
            (language(&directory, notice.about, notice.domain), sender, shard)
        };
        let mail = text::compose(&notice, &language, &from, id);
        let mut incoming = Incoming::generated(id, shard, author, mail);
        incoming.log.about = notice.about;
        incoming.charged_to = notice.domain;
        incoming.may_forward = may_forward;
        match self.acceptor.accept(incoming).await.problem() {
            Some(problem) if problem.is_transient() => Err(Error::Deferred),
            // A group that limits its senders must still learn what concerns itself.
            Some(crate::Problem::Restricted) => {
                let holder = self.mail.directory().read().account_at(&notice.to).map(|account| account.id);
                let Some(group) = holder.filter(|_| holder == notice.about) else {
                    return Err(Error::Rejected(notice.to));
                };
                let seed = id.to_string();
                self.store_in_inbox(group, &notice, &language, &seed).await.map_err(|_| Error::Deferred)
            }
            Some(_) => Err(Error::Rejected(notice.to)),
            None => {
                tracing::info!(queue_id = %id, template = notice.template, "notice sent");
                Ok(())
            }
        }
    }
}

/// Whether mail to an address of `reader` reaches only that account's mailbox on this server.
fn stays_here(directory: &Directory, reader: AccountId, to: &Address) -> bool {
    let Resolution::Deliver(targets) = directory.resolve(to) else { return false };
    directory.domain_named(&to.domain).is_some_and(|domain| domain.state == DomainState::Live)
        && targets.outside.is_empty()
        && targets.mailboxes.iter().all(|mailbox| mailbox.account == reader)
        && directory.user_rules(reader).is_none_or(|own| own.rules.is_none() && own.bcc.is_empty())
}

/// Makes a queue ID for the current time.
fn queue_id() -> Result<[u8; 16], Error> {
    let mut random = [0; 10];
    getrandom::fill(&mut random).map_err(|_| Error::Deferred)?;
    Ok(QueueId::new(now_ms(), random).0)
}
