//! The emails and documents that a legal hold preserves (decision 178).
//!
//! The history works as in any other account, so its owner sees no difference. Whatever leaves the
//! history, or never enters it, is preserved here instead of being erased.
//!
//! Invariants:
//! - An email with an [`EmailContent`] is live, in the history, or preserved, and only one of these.
//! - The state follows the directory's by revision, so a delayed command undoes no later one.
//! - These rows are in the section of the history, so every change of them raises [`Head::next`].

use crate::codec::decode;
use crate::email::{Deleted, EmailContent};
use crate::error::Error;
use crate::flags::SystemFlags;
use crate::history::{Head, History, PastDocument, Source};
use crate::key::{AccountRef, Kind};
use crate::pages::Pages;
use crate::read;
use crate::view::AccountView;
use estafette_record::{Decode, Encode};
use estafette_storage::{Direction, Family, Read, Row};
use estafette_types::{EmailId, MailboxId, MailboxName};
use std::collections::BTreeMap;

/// The legal hold of an account as its shard knows it. The default is an account that never had one.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct LegalHoldState {
    /// The revision of the directory's record that was applied last.
    #[n(0)] pub revision: u64,
    /// Whether nothing is erased.
    #[n(1)] pub is_in_force: bool,
    /// When it was placed or lifted, in ms of log time.
    #[n(2)] pub changed_ms: u64,
    /// The number of preserved emails, without those that are still in the history.
    #[n(3)] pub messages: u64,
    /// The number of preserved documents, likewise.
    #[n(4)] pub documents: u64,
    /// The total size of both, in bytes.
    #[n(5)] pub bytes: u64,
}

impl LegalHoldState {
    pub(crate) fn key(at: AccountRef) -> Vec<u8> {
        at.history().key(Kind::LegalHold, &[])
    }

    /// Reads the state of an account.
    ///
    /// # Errors
    /// [`Error`] if the store fails or a row is corrupt.
    pub fn read<R: Read + ?Sized>(rows: &R, at: AccountRef) -> Result<LegalHoldState, Error> {
        Ok(read::row(rows, Kind::LegalHold, LegalHoldState::key(at), decode)?.unwrap_or_default())
    }

    /// Like [`LegalHoldState::read`], but the counters include the history, and thus all that is deleted.
    ///
    /// # Errors
    /// As [`LegalHoldState::read`].
    pub fn read_with_history<R: Read + ?Sized>(rows: &R, at: AccountRef) -> Result<LegalHoldState, Error> {
        let state = LegalHoldState::read(rows, at)?;
        let head = Head::read(rows, at)?;
        Ok(LegalHoldState {
            messages: state.messages.saturating_add(head.messages),
            documents: state.documents.saturating_add(head.documents.records),
            bytes: state.bytes.saturating_add(head.bytes).saturating_add(head.document_bytes),
            ..state
        })
    }

    /// Whether something is still preserved, although the legal hold was lifted at or before `time_ms`.
    pub(crate) fn is_due(&self, time_ms: u64) -> bool {
        !self.is_in_force && (self.messages > 0 || self.documents > 0) && self.changed_ms <= time_ms
    }
}

/// An email that only the legal hold keeps. The key of its row has its ID.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct PreservedEmail {
    /// When it lost its last copy, in ms since 1970.
    #[n(0)] pub(crate) deleted_ms: u64,
    /// The mailbox of that copy, which may be hidden.
    #[n(1)] pub(crate) mailbox: MailboxId,
    #[n(2)] pub(crate) size: u64,
}

/// A version of a document that only the legal hold keeps. It has the ID and the content rows that it
/// had in the history.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct PreservedDocument {
    /// When it was overwritten or deleted, in ms since 1970.
    #[n(0)] pub(crate) until_ms: u64,
    #[n(1)] pub(crate) past: PastDocument,
}

/// The key of the preserved email, document or mailbox name with this ID.
pub(crate) fn key_of(at: AccountRef, kind: Kind, id: u64) -> Vec<u8> {
    at.history().key(kind, &id.to_be_bytes())
}

/// Decodes a row whose key ends in an ID.
pub(crate) fn numbered<T: estafette_record::Record>(kind: Kind, row: &Row) -> Result<(u64, T), Error> {
    let id = row.key.last_chunk().copied().map(u64::from_be_bytes);
    id.zip(decode(&row.value)).ok_or_else(|| read::damaged(kind, &row.key))
}

/// Where a stored email is, or last was.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Whereabouts {
    /// One of its mailboxes, or else the last one.
    pub mailbox: MailboxId,
    /// When it lost its last copy, in ms since 1970; `None` while it has one.
    pub deleted_ms: Option<u64>,
    /// Whether mail programs show a copy. The search index is certain only about such emails.
    pub is_visible: bool,
}

#[allow(clippy::missing_errors_doc, reason = "the type documents the errors of all methods")]
impl AccountView {
    /// Lists the emails with IDs up to `last`, newest first, whether they are live, in the history or
    /// preserved. This ignores the restrictions of the view.
    pub fn stored_emails(
        &self,
        last: EmailId,
    ) -> Result<impl Iterator<Item = Result<(EmailId, EmailContent), Error>>, Error> {
        let end = [self.at().indexed(Kind::Email, last.0), vec![0]].concat();
        let range = self.at().indexed(Kind::Email, 0)..end;
        Ok(self.rows().scan(Family::Row, range, Direction::Backward)?.map(|row| {
            let row = row?;
            crate::backup::email_of(&row.key, &row.value).ok_or_else(|| read::damaged(Kind::Email, &row.key))
        }))
    }

    /// Locates one of the [`AccountView::stored_emails`]; `None` for any other ID.
    pub fn whereabouts(&self, id: EmailId) -> Result<Option<Whereabouts>, Error> {
        let rows = self.rows();
        let at = self.at();
        if let Some(row) = read::email(rows, at, id)? {
            let is_shown = |copy: &&crate::EmailCopy| !copy.hidden && !copy.flags.has(SystemFlags::DELETED);
            let shown = row.copies.iter().find(is_shown);
            return Ok(shown.or(row.copies.first()).map(|copy| Whereabouts {
                mailbox: copy.mailbox,
                deleted_ms: None,
                is_visible: shown.is_some(),
            }));
        }
        let deleted =
            |mailbox, time_ms| Whereabouts { mailbox, deleted_ms: Some(time_ms), is_visible: false };
        if let Some(Deleted::Kept(kept)) = Pages::<Deleted>::new(at.history()).get(rows, id.0)? {
            return Ok(Some(deleted(kept.last.mailbox, kept.deleted_ms)));
        }
        let key = key_of(at, Kind::PreservedEmail, id.0);
        let preserved: Option<PreservedEmail> = read::row(rows, Kind::PreservedEmail, key, decode)?;
        Ok(preserved.map(|email| deleted(email.mailbox, email.deleted_ms)))
    }

    /// The latest name of each mailbox that exists, or of which the history still knows.
    pub fn known_mailbox_names(&self) -> Result<BTreeMap<MailboxId, MailboxName>, Error> {
        let history = History::open(self.rows().clone(), self.at(), Source::DeletedSince(0))?;
        let past = history.mailboxes().iter().map(|(id, past)| (*id, past.name.clone()));
        let live = read::names(self.rows(), self.at())?;
        Ok(past.chain(live.into_iter().filter_map(|(name, row)| Some((row.mailbox?, name)))).collect())
    }

    /// The last name of a deleted mailbox that is not among the [`AccountView::known_mailbox_names`].
    pub fn preserved_mailbox_name(&self, id: MailboxId) -> Result<Option<MailboxName>, Error> {
        read::row(
            self.rows(),
            Kind::PreservedName,
            key_of(self.at(), Kind::PreservedName, id.0.into()),
            decode,
        )
    }

    /// Like [`AccountView::past_documents`], for the versions that have left the history.
    pub fn preserved_documents(
        &self,
        last: u64,
        limit: usize,
    ) -> Result<Vec<(u64, u64, PastDocument)>, Error> {
        let kind = Kind::PreservedDocument;
        let range = key_of(self.at(), kind, 0)..[key_of(self.at(), kind, last), vec![0]].concat();
        let mut found = Vec::new();
        for row in self.rows().scan(Family::Row, range, Direction::Backward)?.take(limit) {
            let (id, PreservedDocument { until_ms, past }) = numbered(kind, &row?)?;
            found.push((id, until_ms, past));
        }
        Ok(found)
    }
}
