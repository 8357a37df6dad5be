//! Queues emails for the extraction of text, and stores its results; see [`crate::extracted`].

use super::{Abort, Applier};
use crate::command::{Refusal, Response};
use crate::email::EmailCopy;
use crate::extracted::{self, ExtractionAction, FILES_MAX, FileText, TEXTS_MAX_BYTES};
use crate::key::Kind;
use crate::log::{Change, Event};
use crate::watch::Notification;
use crate::{codec, cold, read};
use estafette_storage::{BlobHash, Family, Read};
use estafette_types::{EmailId, ThreadId};

impl Applier<'_> {
    pub(super) fn extraction(&mut self, action: &ExtractionAction) -> Result<Response, Abort> {
        match action {
            ExtractionAction::Store { email, blob, texts } => self.store_texts(*email, blob, texts)?,
            ExtractionAction::Examined(from) => {
                if extracted::examined_from(&*self.tx, self.at)?.is_none_or(|before| *from < before) {
                    self.put(self.at.key(Kind::Extraction, &[]), codec::encode(from));
                }
            }
        }
        Ok(Response::Done)
    }

    fn store_texts(&mut self, email: EmailId, blob: &BlobHash, texts: &[FileText]) -> Result<(), Abort> {
        let bytes: usize = texts.iter().map(|file| file.name.len().saturating_add(file.text.len())).sum();
        if texts.len() > FILES_MAX || bytes > TEXTS_MAX_BYTES {
            return Err(Refusal::TooMuch.into());
        }
        if cold::content(&*self.tx, self.at, email)?.is_none_or(|content| content.blob != *blob) {
            return Ok(());
        }
        let was_pending = self.remove_if_present(Kind::PendingFiles, email)?;
        let is_new = !texts.is_empty() && !self.has_row(Kind::FileTexts, email)?;
        if is_new {
            self.put(self.at.indexed(Kind::FileTexts, email.0), codec::encode(&texts));
        } else if !was_pending {
            return Ok(());
        }
        // An email that only the history keeps has no thread.
        let row = read::email(&*self.tx, self.at, email)?;
        let thread = row.as_ref().map_or(ThreadId(email.0), |row| row.thread);
        self.changes.push(Change::Extracted { email, thread });
        // The email may now match other queries, which JMAP clients learn from a new state.
        if is_new && row.is_some_and(|row| row.copies.iter().any(EmailCopy::is_visible)) {
            self.changes.push(Change::Email { id: email, thread, event: Event::Updated });
        }
        Ok(())
    }

    /// Makes a new email wait for the extraction.
    pub(super) fn queue_files(&mut self, email: EmailId) {
        self.put(self.at.indexed(Kind::PendingFiles, email.0), Vec::new());
        self.notify(Notification::of_emails(self.at));
    }

    /// Queues the duplicate of an email if that has texts or waits for them. A copy of the texts could
    /// make one command write gigabytes.
    pub(super) fn queue_files_like(&mut self, old: EmailId, new: EmailId) -> Result<(), Abort> {
        if self.has_row(Kind::PendingFiles, old)? || self.has_row(Kind::FileTexts, old)? {
            self.queue_files(new);
        }
        Ok(())
    }

    pub(super) fn erase_texts(&mut self, email: EmailId) -> Result<(), Abort> {
        self.remove_if_present(Kind::PendingFiles, email)?;
        self.remove_if_present(Kind::FileTexts, email)?;
        Ok(())
    }

    fn has_row(&self, kind: Kind, email: EmailId) -> Result<bool, Abort> {
        Ok(self.tx.read(Family::Row, &self.at.indexed(kind, email.0))?.is_some())
    }

    /// Most emails have no such row, and a tombstone for each would slow down later scans.
    fn remove_if_present(&mut self, kind: Kind, email: EmailId) -> Result<bool, Abort> {
        let is_present = self.has_row(kind, email)?;
        if is_present {
            self.remove_row(self.at.indexed(kind, email.0));
        }
        Ok(is_present)
    }
}
