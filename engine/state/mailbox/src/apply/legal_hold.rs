//! Preserves what a command would erase while a legal hold is in force, and erases it after the legal
//! hold was lifted; see [`crate::legal_hold`].
//!
//! Invariant: a deleted email is erased only by [`Applier::discard_email`], and a past document only by
//! [`Applier::discard_document`]. The state is read only there, so a delivery does not pay for it.

use super::{Abort, Applier};
use crate::codec::encode;
use crate::command::{COMMAND_MESSAGES_MAX, Response};
use crate::history::{Head, PastDocument};
use crate::key::Kind;
use crate::legal_hold::{LegalHoldState, PreservedDocument, PreservedEmail, key_of, numbered};
use crate::read;
use estafette_storage::{Family, Row};
use estafette_types::{EmailId, MailboxId, MailboxName};

/// The state before the command, and the present one.
#[derive(Clone, Copy)]
pub(super) struct Loaded {
    before: LegalHoldState,
    now: LegalHoldState,
}

impl Applier<'_> {
    fn legal_hold(&mut self) -> Result<&mut LegalHoldState, Abort> {
        let loaded = match self.legal_hold {
            Some(loaded) => loaded,
            None => {
                let before = LegalHoldState::read(&*self.tx, self.at)?;
                Loaded { before, now: before }
            }
        };
        Ok(&mut self.legal_hold.insert(loaded).now)
    }

    pub(super) fn is_under_legal_hold(&mut self) -> Result<bool, Abort> {
        Ok(self.legal_hold()?.is_in_force)
    }

    /// Adopts a revision of the directory's record, unless a later one has come first.
    pub(super) fn follow_legal_hold(&mut self, revision: u64, is_in_force: bool) -> Result<Response, Abort> {
        let now_ms = self.context.time_ms;
        let state = self.legal_hold()?;
        if revision >= state.revision {
            state.revision = revision;
            if state.is_in_force != is_in_force {
                state.is_in_force = is_in_force;
                state.changed_ms = now_ms;
            }
        }
        Ok(Response::LegalHold(*state))
    }

    /// Erases an email that has no copies and is not in the history, unless a legal hold preserves it.
    pub(super) fn discard_email(
        &mut self,
        email: EmailId,
        mailbox: MailboxId,
        deleted_ms: u64,
    ) -> Result<(), Abort> {
        if !self.is_under_legal_hold()? {
            return self.erase_email(email);
        }
        let size = read::content(&*self.tx, self.at, email)?.size;
        let preserved = PreservedEmail { deleted_ms, mailbox, size };
        self.put(key_of(self.at, Kind::PreservedEmail, email.0), encode(&preserved));
        let state = self.legal_hold()?;
        state.messages = state.messages.saturating_add(1);
        state.bytes = state.bytes.saturating_add(size);
        Ok(())
    }

    /// Erases the content of a document that leaves the history, unless a legal hold preserves it.
    pub(super) fn discard_document(
        &mut self,
        id: u64,
        past: &PastDocument,
        until_ms: u64,
    ) -> Result<(), Abort> {
        if !self.is_under_legal_hold()? {
            past.chunks(self.at, id).for_each(|key| self.remove_row(key));
            return Ok(());
        }
        let preserved = PreservedDocument { until_ms, past: past.clone() };
        self.put(key_of(self.at, Kind::PreservedDocument, id), encode(&preserved));
        let state = self.legal_hold()?;
        state.documents = state.documents.saturating_add(1);
        state.bytes = state.bytes.saturating_add(past.document.size);
        Ok(())
    }

    /// Notes a former name of a mailbox that the history does not keep. Later names replace earlier ones.
    pub(super) fn discard_name(&mut self, mailbox: MailboxId, name: &MailboxName) -> Result<(), Abort> {
        if self.is_under_legal_hold()? {
            self.put(key_of(self.at, Kind::PreservedName, mailbox.0.into()), encode(name));
            self.has_preserved_names = true;
        }
        Ok(())
    }

    /// Erases a batch of what is preserved, if the legal hold was lifted at or before `until_ms`. Returns
    /// whether more is due.
    pub(super) fn release_preserved(&mut self, until_ms: u64) -> Result<bool, Abort> {
        let mut state = *self.legal_hold()?;
        if !state.is_due(until_ms) {
            return Ok(false);
        }
        let emails = self.take_batch(Kind::PreservedEmail)?;
        for row in &emails {
            let (id, PreservedEmail { size, .. }) = numbered(Kind::PreservedEmail, row)?;
            self.erase_email(EmailId(id))?;
            state.messages = state.messages.saturating_sub(1);
            state.bytes = state.bytes.saturating_sub(size);
        }
        let documents = self.take_batch(Kind::PreservedDocument)?;
        for row in &documents {
            let (id, PreservedDocument { past, .. }) = numbered(Kind::PreservedDocument, row)?;
            past.chunks(self.at, id).for_each(|key| self.remove_row(key));
            state.documents = state.documents.saturating_sub(1);
            state.bytes = state.bytes.saturating_sub(past.document.size);
        }
        *self.legal_hold()? = state;
        let more = state.is_due(until_ms) && emails.len() + documents.len() > 0;
        if !more {
            self.tx.delete_range(Family::Row, self.at.history().kind_range(Kind::PreservedName));
        }
        Ok(more)
    }

    /// Removes and returns the first rows of a kind.
    fn take_batch(&mut self, kind: Kind) -> Result<Vec<Row>, Abort> {
        let scan = read::scan(&*self.tx, self.at.history().kind_range(kind))?;
        let rows = scan.take(COMMAND_MESSAGES_MAX).collect::<Result<Vec<_>, _>>()?;
        if let Some(last) = rows.last() {
            // One range tombstone keeps the scan of the next batch short.
            let range = self.at.history().key(kind, &[])..[&last.key[..], &[0]].concat();
            self.tx.delete_range(Family::Row, range);
        }
        Ok(rows)
    }

    /// Writes the state if it has changed. This is the command's last change of the history.
    pub(super) fn write_legal_hold(&mut self) -> Result<(), Abort> {
        let Some(Loaded { before, now }) = self.legal_hold else { return Ok(()) };
        if now != before || self.has_preserved_names {
            self.put(LegalHoldState::key(self.at), encode(&now));
            let mut head = Head::read(&*self.tx, self.at)?;
            head.next = head.next.saturating_add(1);
            self.put(self.at.history().key(Kind::History, &[]), encode(&head));
        }
        Ok(())
    }
}
