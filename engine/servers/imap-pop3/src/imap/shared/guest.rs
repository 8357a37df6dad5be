//! Executes the calls of a user in another account, on a node that holds that account's shard. All
//! rights on mailboxes are enforced here (RFC 4314 §4), against the directory as it is at each call.
//!
//! Invariant: a mailbox on which the user has neither `l` nor the rights for the call yields the same
//! failure as one that does not exist (RFC 4314 §6).

mod folders;
mod messages;
mod upload;

use super::super::convert::existing_name;
use super::super::{execute_with_retries, failure};
use super::wire::{Call, Reply};
use estafette_directory::Shared;
use estafette_imap::codec::command::Mailbox;
use estafette_imap::session::request::Failure;
use estafette_imap::session::{Request, Response, Share};
use estafette_mailbox::Refusal;
use estafette_mailstore::{AccountSession, Detail, Error, MailStore};
use estafette_mesh::BoxFuture;
use estafette_types::{AccountId, MailboxId, Rights, UidValidity};
use std::sync::Arc;
use upload::Upload;

/// The state of a user's calls in one account. That may be the user's own, as one side of a copy.
pub(super) struct Guest {
    mail: Arc<MailStore>,
    user: AccountId,
    /// The mailbox of the messages that were fetched or found last, whose content may be read next.
    reading: Option<MailboxId>,
    upload: Option<Box<Upload>>,
}

/// The reason why a call ends early.
enum Stop {
    Store(Error),
    Failed(Failure),
}

impl From<Error> for Stop {
    fn from(error: Error) -> Stop {
        Stop::Store(error)
    }
}

impl From<Failure> for Stop {
    fn from(failure: Failure) -> Stop {
        Stop::Failed(failure)
    }
}

impl Guest {
    pub(super) fn new(mail: Arc<MailStore>, user: AccountId) -> Guest {
        Guest { mail, user, reading: None, upload: None }
    }

    /// Executes a call in the account of `session`.
    pub(super) fn call<'a>(
        &'a mut self,
        session: &'a mut AccountSession,
        call: Call,
    ) -> BoxFuture<'a, Result<Reply, Failure>> {
        Box::pin(async move {
            match Box::pin(self.execute(session, call)).await {
                Ok(reply) => Ok(reply),
                Err(Stop::Failed(failure)) => Err(failure),
                Err(Stop::Store(error)) => Err(failure(&self.mail, Some(&*session), error)),
            }
        })
    }

    async fn execute(&mut self, session: &mut AccountSession, call: Call) -> Result<Reply, Stop> {
        let response = match call {
            Call::Request(request) => Box::pin(self.request(session, request.into())).await?,
            Call::Lookup(name, needed) => return self.open(session, &name, needed).await.map(Reply::Share),
            Call::Check(needed) => self.selected(session, needed).map(|_| Response::Done)?,
            Call::Find { name, uid_validity, uid } => {
                return Box::pin(self.find_message(session, &name, uid_validity, uid)).await;
            }
            Call::Discard(uids) => {
                let share = self.selected(session, Rights::REMOVE)?;
                let removed = session.discard(share.mailbox, uids).await?;
                Response::Expunged { uids: removed.uids, modseq: removed.modseq }
            }
            Call::Begin(name) => return self.begin(session, name).await.map(Reply::Share),
            other => Box::pin(self.continue_upload(session, other)).await?,
        };
        Ok(Reply::Response(response.try_into()?))
    }

    fn is_owner(&self, session: &AccountSession) -> bool {
        self.user == session.account().account
    }

    fn share(&self, session: &AccountSession, mailbox: MailboxId) -> Share {
        let owner = session.account().account;
        Share {
            owner,
            mailbox,
            rights: self.mail.directory().read().rights_on(owner, &Shared::Mailbox(mailbox), self.user),
        }
    }

    /// The selected mailbox. Without the right to read it, it is gone for the user.
    pub(super) fn selected(&self, session: &AccountSession, needed: Rights) -> Result<Share, Failure> {
        let share = session.selected().map(|mailbox| self.share(session, mailbox));
        let share = share.filter(|share| share.rights.has(Rights::READ)).ok_or(Failure::MailboxGone)?;
        if share.rights.has(needed) { Ok(share) } else { Err(Failure::NoPermission) }
    }

    /// Waits until this node knows every grant and revocation that any node has acknowledged.
    async fn catch_up(&mut self, session: &AccountSession) -> Result<(), Error> {
        if self.is_owner(session) { Ok(()) } else { Ok(self.mail.peers().directory_barrier().await?) }
    }

    /// Looks up a mailbox, whatever the user's rights on it.
    async fn find(
        &mut self,
        session: &mut AccountSession,
        name: &Mailbox,
    ) -> Result<Option<(Share, UidValidity)>, Error> {
        let Ok(name) = existing_name(name) else { return Ok(None) };
        match session.status(name, Detail::Names).await {
            Ok((mailbox, counts)) => Ok(Some((self.share(session, mailbox), counts.row.uid_validity))),
            Err(Error::Refused(Refusal::NoMailbox)) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Looks up a mailbox on which the user needs some rights.
    async fn open(
        &mut self,
        session: &mut AccountSession,
        name: &Mailbox,
        needed: Rights,
    ) -> Result<Share, Stop> {
        self.catch_up(session).await?;
        Ok(require(self.find(session, name).await?, needed)?.0)
    }
}

/// Checks the rights on a mailbox that was looked up by name.
fn require(found: Option<(Share, UidValidity)>, needed: Rights) -> Result<(Share, UidValidity), Failure> {
    // Each of these lets some command succeed, which reveals the mailbox anyway.
    let revealing = Rights::LOOKUP | Rights::READ | Rights::INSERT | Rights::MAILBOXES | Rights::ADMINISTER;
    match found {
        Some(found @ (Share { rights, .. }, _)) if rights.has(needed) && rights.has_any(revealing) => {
            Ok(found)
        }
        Some((share, _)) if share.rights.has(Rights::LOOKUP) => Err(Failure::NoPermission),
        _ => Err(Failure::NonExistent),
    }
}

/// Whether a mailbox can be selected for writing. All users share all flags (RFC 4314 §5.2).
fn is_writable(rights: Rights) -> bool {
    rights.has_any(Rights::FLAGS | Rights::INSERT | Rights::EXPUNGE)
}

/// Executes a request whose rights have been checked.
fn run(session: &mut AccountSession, request: Request) -> BoxFuture<'_, Result<Response, Error>> {
    Box::pin(execute_with_retries(session, request))
}
