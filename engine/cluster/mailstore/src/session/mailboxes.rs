//! Folders, their counts and subscriptions, and the account's quota (RFC 9051 §6.3).

use super::snapshot::require_present;
use super::{AccountSession, BATCH_MESSAGES, Snapshot};
use crate::Error;
use crate::commands::checkpoint;
use estafette_mailbox::{
    AccountRef, Action, MailboxName, MailboxRef, MailboxRow, NameRow, Refusal, Response, SpecialUse, read,
};
use estafette_types::{MailboxId, Uid};
use std::collections::BTreeSet;

/// The most recent messages that are counted on the calling thread.
const INLINE_RECENT_MAX: u32 = 4096;

/// How much to read about each mailbox. Each level includes the one before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Detail {
    /// Names and attributes.
    Names,
    /// The stored counters.
    Counts,
    /// The size of the messages with `\Deleted`, which needs their rows.
    DeletedBytes,
}

/// A name in the folder list.
#[derive(Clone, Debug)]
pub struct Folder {
    /// The full name.
    pub name: MailboxName,
    /// `None` for a name that is subscribed and does not exist.
    pub row: Option<NameRow>,
    /// Whether the name is subscribed.
    pub subscribed: bool,
    /// `None` if the name holds no messages, or counts were not requested.
    pub counts: Option<Counts>,
}

/// The counters of a mailbox.
#[derive(Clone, Debug)]
pub struct Counts {
    /// The stored counters.
    pub row: MailboxRow,
    /// The size of the messages with `\Deleted`; 0 below [`Detail::DeletedBytes`].
    pub deleted_bytes: u64,
    /// The number of messages that are `\Recent` for the next session.
    pub recent: u32,
}

/// The usage and limit of an account (RFC 9208).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Quota {
    /// The total size of its messages.
    pub used_bytes: u64,
    /// The number of its messages.
    pub used_messages: u64,
    /// `None` if it is unlimited.
    pub limit_bytes: Option<u64>,
    /// The most messages that it may have; `None` if there is no limit.
    pub limit_messages: Option<u64>,
}

impl AccountSession {
    /// Lists all visible mailboxes, followed by the subscribed names that do not exist.
    ///
    /// # Errors
    /// [`Error::Relocated`].
    #[crate::boxed]
    pub async fn list(&mut self, detail: Detail) -> Result<Vec<Folder>, Error> {
        let at = self.read_barrier().await?;
        // Only the read itself tells how many names and subscriptions there are.
        self.read(true, move |snapshot| snapshot.folders(at, detail)).await
    }

    /// The id and counters of one mailbox.
    ///
    /// # Errors
    /// [`Refusal::NoMailbox`].
    #[crate::boxed]
    pub async fn status(&mut self, name: MailboxName, detail: Detail) -> Result<(MailboxId, Counts), Error> {
        let account = self.read_barrier().await?;
        if detail < Detail::DeletedBytes {
            let snapshot = Snapshot::now(&self.mail);
            let (at, row) = snapshot.named(account, &name)?;
            let unclaimed = row.uid_next.value().saturating_sub(row.first_recent.value());
            if row.first_recent == Uid::MIN || unclaimed.min(row.exists) <= INLINE_RECENT_MAX {
                return Ok((at.mailbox, snapshot.counts(at, row, detail)?));
            }
        }
        self.read(true, move |snapshot| {
            let (at, row) = snapshot.named(account, &name)?;
            Ok((at.mailbox, snapshot.counts(at, row, detail)?))
        })
        .await
    }

    /// Creates a mailbox.
    ///
    /// # Errors
    /// [`Error::Refused`] if the name or the special use is taken, or a limit is reached.
    #[crate::boxed]
    pub async fn create(
        &mut self,
        name: MailboxName,
        special_use: Option<SpecialUse>,
    ) -> Result<MailboxId, Error> {
        match self.execute(Action::Create { name, special_use }, Vec::new()).await? {
            Response::Created { mailbox, .. } => Ok(mailbox),
            _ => Err(Error::Unexpected),
        }
    }

    /// Deletes a mailbox. The messages of a large one are removed in the background.
    ///
    /// # Errors
    /// [`Error::Refused`] for INBOX or an unknown name.
    #[crate::boxed]
    pub async fn delete(&mut self, name: MailboxName) -> Result<(), Error> {
        if self.execute(Action::Delete { name }, Vec::new()).await? == (Response::Purged { more: true }) {
            self.mail.purge_later(self.at);
        }
        Ok(())
    }

    /// Renames a mailbox. Renaming INBOX moves its messages, in several commands if they are many.
    ///
    /// # Errors
    /// [`Error::Refused`] if `from` is unknown or `to` exists.
    #[crate::boxed]
    pub async fn rename(&mut self, from: MailboxName, to: MailboxName) -> Result<(), Error> {
        let response = self.execute(Action::Rename { from, to }, Vec::new()).await?;
        if let Response::Moving { from, to, mut rest } = response {
            while !rest.is_empty() {
                super::progress::report(rest.len());
                let uids = rest.split_off_first(BATCH_MESSAGES);
                self.execute(Action::Move { from, to, uids, require_all: false }, Vec::new()).await?;
            }
        }
        Ok(())
    }

    /// Subscribes to a name, which need not exist, or unsubscribes from it.
    ///
    /// # Errors
    /// [`Error::Refused`] if a limit is reached.
    #[crate::boxed]
    pub async fn subscribe(&mut self, name: MailboxName, subscribed: bool) -> Result<(), Error> {
        self.execute(Action::Subscribe { name, subscribed }, Vec::new()).await.map(drop)
    }

    /// The annotations of a mailbox, or of the account for `None`, by their lower-case names
    /// (RFC 5464 §4.2).
    ///
    /// # Errors
    /// [`Refusal::NoMailbox`].
    #[crate::boxed]
    pub async fn annotations(&mut self, name: Option<&MailboxName>) -> Result<Vec<(String, Vec<u8>)>, Error> {
        let at = self.read_barrier().await?;
        let snapshot = Snapshot::now(&self.mail);
        require_present(&snapshot.view, at)?;
        let mailbox = name.map(|name| snapshot.named(at, name)).transpose()?;
        Ok(read::annotations(&snapshot.view, at, mailbox.map(|(found, _)| found.mailbox))?)
    }

    /// Sets annotations, all or none. An entry without a value is removed (RFC 5464 §4.3).
    ///
    /// # Errors
    /// [`Refusal::NoMailbox`], [`Refusal::BadName`], [`Refusal::ValueTooLarge`],
    /// [`Refusal::TooManyAnnotations`].
    #[crate::boxed]
    pub async fn set_annotations(
        &mut self,
        name: Option<&MailboxName>,
        entries: Vec<(String, Option<Vec<u8>>)>,
    ) -> Result<(), Error> {
        let mailbox = match name {
            Some(name) => Some(self.target(name).await?.mailbox),
            None => None,
        };
        self.execute(Action::SetAnnotations { mailbox, entries }, Vec::new()).await.map(drop)
    }

    /// The account's quota, which covers all of its mailboxes.
    ///
    /// # Errors
    /// [`Refusal::NoMailbox`] if `mailbox` is given and does not exist.
    #[crate::boxed]
    pub async fn quota(&mut self, mailbox: Option<&MailboxName>) -> Result<Quota, Error> {
        let at = self.read_barrier().await?;
        let snapshot = Snapshot::now(&self.mail);
        if let Some(name) = mailbox {
            read::name(&snapshot.view, at, name)?.ok_or(Refusal::NoMailbox)?;
        }
        let row = read::account(&snapshot.view, at)?;
        let row = row.ok_or_else(|| snapshot.missing(at, Refusal::NoAccount.into()))?;
        Ok(Quota {
            used_bytes: row.bytes,
            used_messages: row.messages,
            limit_bytes: self.mail.quota(at.account),
            limit_messages: self.mail.message_limit(at.account),
        })
    }
}

impl Snapshot<'_> {
    pub(super) fn folders(&self, at: AccountRef, detail: Detail) -> Result<Vec<Folder>, Error> {
        let mut subscriptions: BTreeSet<MailboxName> =
            read::subscriptions(&self.view, at)?.into_iter().collect();
        let names = read::names(&self.view, at)?;
        if names.is_empty() {
            require_present(&self.view, at)?;
        }
        let mut folders = Vec::with_capacity(names.len());
        for (name, row) in names.into_iter().filter(|(name, _)| !name.is_hidden()) {
            checkpoint()?;
            let counts = match row.mailbox.filter(|_| detail >= Detail::Counts).map(|id| at.mailbox(id)) {
                Some(mailbox) => Some(self.counts(mailbox, self.mailbox(mailbox)?, detail)?),
                None => None,
            };
            folders.push(Folder { subscribed: subscriptions.remove(&name), name, row: Some(row), counts });
        }
        let dangling = subscriptions.into_iter().filter(|name| !name.is_hidden());
        folders.extend(dangling.map(|name| Folder { name, row: None, subscribed: true, counts: None }));
        Ok(folders)
    }

    pub(super) fn counts(&self, at: MailboxRef, row: MailboxRow, detail: Detail) -> Result<Counts, Error> {
        let deleted_bytes = match row.deleted {
            _ if detail < Detail::DeletedBytes => 0,
            0 => 0,
            all if all == row.exists => row.bytes,
            _ => self.size_of(at, &self.deleted(at)?, u64::MAX)?,
        };
        Ok(Counts { row, deleted_bytes, recent: read::recent_count(&self.view, at, &row)? })
    }
}
