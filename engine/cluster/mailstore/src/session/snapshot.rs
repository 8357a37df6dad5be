//! A consistent view of the mailbox rows.
//!
//! A snapshot lives for one request, because it keeps RocksDB from dropping old versions of rows.

use super::BATCH_MESSAGES;
use crate::commands::checkpoint;
use crate::{Error, MailStore};
use estafette_mailbox::{
    AccountRef, Email, KeywordTable, MailboxName, MailboxRef, MailboxRow, Refusal, read,
};
use estafette_mime::Structure;
use estafette_search_index::Outlines;
use estafette_storage::{Blob, BlobHash, Read, View};
use estafette_types::{ModSeq, Uid, UidSet};
use std::sync::Arc;

/// The rows of all local mailboxes at one moment.
pub struct Snapshot<'a> {
    pub(super) view: View,
    pub(super) mail: &'a MailStore,
}

impl<'a> Snapshot<'a> {
    pub(super) fn now(mail: &'a MailStore) -> Snapshot<'a> {
        Snapshot { view: mail.store.view(), mail }
    }

    /// The UIDs of the messages with `\Deleted`.
    ///
    /// # Errors
    /// [`Error::Mailbox`].
    pub fn deleted(&self, at: MailboxRef) -> Result<UidSet, Error> {
        Ok(read::deleted(&self.view, at)?)
    }

    /// The UIDs of the messages whose mod-sequence is above `since` (RFC 7162 §3.1.5).
    ///
    /// # Errors
    /// [`Error::MailboxGone`], [`Error::Relocated`], [`Error::Mailbox`].
    pub fn changed_since(&self, at: MailboxRef, since: ModSeq) -> Result<UidSet, Error> {
        let all = self.uids(at, &self.mailbox(at)?)?;
        Ok(read::changed_since(&self.view, at, &all, since)?)
    }

    /// The counters of a mailbox that the session has selected or listed.
    pub(super) fn mailbox(&self, at: MailboxRef) -> Result<MailboxRow, Error> {
        read::mailbox(&self.view, at)?.ok_or_else(|| self.missing(at.owner(), Error::MailboxGone))
    }

    /// The error for a missing row: `otherwise`, unless the account has left the shard.
    pub(super) fn missing(&self, at: AccountRef, otherwise: Error) -> Error {
        require_present(&self.view, at).err().unwrap_or(otherwise)
    }

    pub(super) fn named(
        &self,
        at: AccountRef,
        name: &MailboxName,
    ) -> Result<(MailboxRef, MailboxRow), Error> {
        read::mailbox_by_name(&self.view, at, name)?
            .ok_or_else(|| self.missing(at, Refusal::NoMailbox.into()))
    }

    pub(super) fn uids(&self, at: MailboxRef, row: &MailboxRow) -> Result<Arc<UidSet>, Error> {
        Ok(self.mail.uid_maps.read(&self.view, at, row)?)
    }

    /// The names of the keywords of a mailbox.
    ///
    /// # Errors
    /// [`Error::Mailbox`].
    pub fn keywords(&self, at: MailboxRef) -> Result<KeywordTable, Error> {
        Ok(read::keywords(&self.view, at)?)
    }

    pub(super) fn blob(&self, hash: &BlobHash) -> Result<Blob, Error> {
        self.mail.blob(hash)
    }

    /// The total size of messages in bytes. Counting stops once it exceeds `enough`.
    pub(super) fn size_of(&self, at: MailboxRef, uids: &UidSet, enough: u64) -> Result<u64, Error> {
        let mut rest = uids.clone();
        let mut sum = 0_u64;
        while !rest.is_empty() && sum <= enough {
            checkpoint()?;
            let batch: Vec<Uid> = rest.split_off_first(BATCH_MESSAGES).iter().collect();
            let messages = read::messages_of(&self.view, at, &batch)?;
            sum = messages.iter().fold(sum, |sum, message| sum.saturating_add(message.row.size));
        }
        Ok(sum)
    }
}

impl MailStore {
    /// The MIME structure of a message, from the cache or the store. This call may block.
    ///
    /// # Errors
    /// [`Error::Storage`] if the blob is missing or damaged.
    pub fn structure(&self, hash: &BlobHash) -> Result<Arc<Structure>, Error> {
        self.structures.read(&self.store, hash)?.ok_or_else(|| missing_blob(hash))
    }

    /// Like [`MailStore::structure`], but it does not read the body of an indexed email.
    ///
    /// # Errors
    /// As [`MailStore::structure`].
    pub fn email_structure(&self, at: AccountRef, email: &Email) -> Result<Arc<Structure>, Error> {
        if let Some(structure) = self.structures.cached(&email.blob) {
            return Ok(structure);
        }
        let mut outlines = Outlines::new(&self.store, at);
        let outline = outlines.get(email.id, &email.blob);
        self.structures.read_with(&self.store, &email.blob, outline)?.ok_or_else(|| missing_blob(&email.blob))
    }

    /// Opens the stored or cached content of a message.
    ///
    /// # Errors
    /// [`Error::Storage`] if the blob is missing or damaged.
    pub fn blob(&self, hash: &BlobHash) -> Result<Blob, Error> {
        self.store.open_blob(hash)?.ok_or_else(|| missing_blob(hash))
    }
}

pub(super) fn missing_blob(hash: &BlobHash) -> Error {
    estafette_storage::Error::Missing { hash: *hash }.into()
}

/// Fails with [`Error::Relocated`] if the account has left the shard, so that missing rows prove nothing.
pub(crate) fn require_present(rows: &impl Read, at: AccountRef) -> Result<(), Error> {
    let has_left = read::state(rows, at)?.is_some_and(|(state, _)| state.is_relocated());
    if has_left { Err(Error::Relocated) } else { Ok(()) }
}

/// The keywords of a mailbox whose messages were read earlier without a snapshot.
pub(super) fn keywords_after(rows: &impl Read, at: MailboxRef) -> Result<Arc<KeywordTable>, Error> {
    let keywords = read::keywords(rows, at)?;
    require_present(rows, at.owner())?;
    Ok(Arc::new(keywords))
}
