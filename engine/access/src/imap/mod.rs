//! Connects IMAP sessions to the mail store.
//!
//! `login` authenticates and locates the account, `commands` executes requests, and `convert` translates
//! types. This module knows no IMAP grammar and implements no mailbox logic.

mod commands;
mod convert;
mod login;
mod search;
#[cfg(test)]
mod tests;

use crate::Access;
use bytes::Bytes;
use estafette_imap::session::ask::Failure;
use estafette_imap::session::{Answer, Ask, Config, Session};
use estafette_mailbox::AccountRef;
use estafette_mailstore::{AccountSession, Error};
use estafette_reactor::{Elsewhere, Peer, Protocol, Refusal, Service};
use estafette_types::ModSeq;
use std::sync::Arc;

/// How often a question is put again that could not be answered for a passing reason: a body that had to be brought, a move.
const TRIES_MAX: usize = 8;

/// The sessions of one listener.
pub(crate) struct ImapProtocol {
    pub(crate) name: &'static str,
    pub(crate) access: Arc<Access>,
    pub(crate) config: Arc<Config>,
}

impl Protocol for ImapProtocol {
    type Machine = Session;
    type Service = ImapService;

    fn name(&self) -> &'static str {
        self.name
    }

    fn open(&self, peer: Peer) -> (Session, ImapService) {
        (Session::new(Arc::clone(&self.config)), self.service(peer, None))
    }

    fn refusal(&self, why: Refusal) -> Bytes {
        Bytes::from_static(match why {
            Refusal::Full => b"* BYE [UNAVAILABLE] too many connections, please try again later\r\n",
            Refusal::Address => b"* BYE [LIMIT] too many connections from your address\r\n",
        })
    }
}

impl ImapProtocol {
    /// A session that has logged in at another node.
    pub(crate) fn admitted(&self, peer: Peer, at: AccountRef) -> (Session, ImapService) {
        let append_limit = self.access.imap.append_max_bytes;
        let session = Session::admitted(Arc::clone(&self.config), append_limit);
        (session, self.service(peer, Some(AccountSession::new(Arc::clone(&self.access.mail), at))))
    }

    fn service(&self, peer: Peer, session: Option<AccountSession>) -> ImapService {
        let access = Arc::clone(&self.access);
        ImapService { name: self.name, access, peer, session, elsewhere: None }
    }
}

/// Answers one session.
pub(crate) struct ImapService {
    name: &'static str,
    access: Arc<Access>,
    peer: Peer,
    /// Present after the login.
    session: Option<AccountSession>,
    /// Where the session goes on, if its login has found that.
    elsewhere: Option<Box<Elsewhere>>,
}

impl Service<Session> for ImapService {
    const QUESTIONS: &'static [&'static str] = &[
        "authenticate",
        "mailboxes",
        "create",
        "delete",
        "rename",
        "subscribe",
        "status",
        "select",
        "append",
        "fetch",
        "read",
        "store",
        "copy",
        "expunge",
        "search",
        "changes",
        "quota",
        "part",
    ];

    fn question(ask: &Ask) -> usize {
        match ask {
            Ask::Authenticate { .. } => 0,
            Ask::Mailboxes { .. } => 1,
            Ask::Create { .. } => 2,
            Ask::Delete { .. } => 3,
            Ask::Rename { .. } => 4,
            Ask::Subscribe { .. } => 5,
            Ask::Status { .. } => 6,
            Ask::Select { .. } => 7,
            Ask::Append { .. } => 8,
            Ask::Fetch { .. } => 9,
            Ask::Read { .. } => 10,
            Ask::Store { .. } => 11,
            Ask::Copy { .. } => 12,
            Ask::Expunge { .. } => 13,
            Ask::Search { .. } => 14,
            Ask::Changes { .. } => 15,
            Ask::Quota { .. } => 16,
            Ask::Part { .. } => 17,
        }
    }

    async fn answer(&mut self, ask: Ask) -> Answer {
        let outcome = match (ask, &mut self.session) {
            (Ask::Authenticate { authorization, user, password, .. }, _) => {
                Box::pin(self.login(&authorization, &user, &password.0)).await
            }
            (ask, Some(session)) => Box::pin(execute_with_retries(session, ask)).await,
            (_, None) => Err(Error::Unexpected),
        };
        let answer = outcome.unwrap_or_else(|error| Answer::Failed(self.failure(error)));
        if let (Some(session), Some(modseq)) = (&mut self.session, reported_modseq(&answer)) {
            session.acknowledge(modseq);
        }
        answer
    }

    fn handed_over(&mut self) -> Option<Box<Elsewhere>> {
        self.elsewhere.take()
    }

    async fn changed(&mut self) {
        match &self.session {
            Some(session) => session.changed().await,
            None => std::future::pending().await,
        }
    }
}

/// What is asked once more when the account has moved under it, or when bodies came from another node, of what costs nothing
/// to keep. That is rare: the rows of an account stay where it was for a while, and the directory is looked at before.
fn repeatable(ask: &Ask) -> Option<Ask> {
    match ask {
        Ask::Fetch { mailbox, uids, want, budget_bytes } => Some(Ask::Fetch {
            mailbox: *mailbox,
            uids: uids.clone(),
            want: *want,
            budget_bytes: *budget_bytes,
        }),
        Ask::Read { ranges } => Some(Ask::Read { ranges: ranges.clone() }),
        Ask::Changes { mailbox, since, known, limit, fresh } => Some(Ask::Changes {
            mailbox: *mailbox,
            since: *since,
            known: Arc::clone(known),
            limit: *limit,
            fresh: *fresh,
        }),
        _ => None,
    }
}

async fn execute_with_retries(session: &mut AccountSession, mut ask: Ask) -> Result<Answer, Error> {
    let mut retries = 0;
    loop {
        let retry = repeatable(&ask).filter(|_| retries < TRIES_MAX);
        match (commands::execute(session, ask).await, retry) {
            (Err(error), Some(retry)) => {
                Box::pin(session.recover(error)).await?;
                (ask, retries) = (retry, retries + 1);
            }
            (outcome, _) => return outcome,
        }
    }
}

/// The mod-sequence up to which a response tells the client about the selected mailbox.
fn reported_modseq(answer: &Answer) -> Option<ModSeq> {
    match answer {
        Answer::Changed(changes) => Some(changes.through),
        Answer::Fetched { modseq, .. }
        | Answer::Stored { modseq, .. }
        | Answer::Copied { modseq, .. }
        | Answer::Expunged { modseq, .. }
        | Answer::Found { modseq, .. } => Some(*modseq),
        _ => None,
    }
}

impl ImapService {
    /// Logs an error where the operator needs to know, and returns what the client is told.
    fn failure(&self, error: Error) -> Failure {
        match error {
            _ if self.session.as_ref().is_some_and(AccountSession::is_remote) => Failure::Elsewhere,
            Error::Remote => Failure::Elsewhere,
            Error::Refused(refusal) => convert::refusal(refusal),
            Error::MailboxGone => Failure::MailboxGone,
            Error::Relocated | Error::DiskFull => Failure::Unavailable,
            // On a standalone node a missing blob is lost.
            error if error.missing_blob().is_some() && self.access.mail.peers().is_joined() => {
                tracing::warn!(%error, "a body has not come from another node yet");
                Failure::Unavailable
            }
            error if error.is_transient() => {
                tracing::warn!(%error, "a command could not be carried out now");
                Failure::Unavailable
            }
            error => {
                tracing::error!(%error, "a command could not be carried out");
                Failure::Internal
            }
        }
    }
}
