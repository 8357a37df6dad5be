//! Stores who has sent an email; see [`crate::SentBy`].

use super::{Abort, Applier};
use crate::command::{Refusal, Response};
use crate::email::EmailCopy;
use crate::log::{Change, Event};
use crate::sent_by::{SentBy, TEXT_MAX_BYTES, key, sent_by};
use crate::{codec, cold, read};
use estafette_storage::BlobHash;
use estafette_types::EmailId;

impl Applier<'_> {
    pub(super) fn record_sent_by(
        &mut self,
        email: EmailId,
        blob: &BlobHash,
        by: &SentBy,
    ) -> Result<Response, Abort> {
        if by.name.len().max(by.address.len()) > TEXT_MAX_BYTES {
            return Err(Refusal::TooMuch.into());
        }
        let is_gone = cold::content(&*self.tx, self.at, email)?.is_none_or(|content| content.blob != *blob);
        if is_gone || sent_by(&*self.tx, self.at, email)?.is_some() {
            return Ok(Response::Done);
        }
        self.put(key(self.at, email), codec::encode(by));
        // The other members learn of it from the new state.
        if let Some(row) = read::email(&*self.tx, self.at, email)?
            && row.copies.iter().any(EmailCopy::is_visible)
        {
            self.changes.push(Change::Email { id: email, thread: row.thread, event: Event::Updated });
        }
        Ok(Response::Done)
    }

    pub(super) fn copy_sent_by(&mut self, old: EmailId, new: EmailId) -> Result<(), Abort> {
        if let Some(by) = sent_by(&*self.tx, self.at, old)? {
            self.put(key(self.at, new), codec::encode(&by));
        }
        Ok(())
    }

    /// Most emails have no such row, and a tombstone for each would slow down later scans.
    pub(super) fn erase_sent_by(&mut self, email: EmailId) -> Result<(), Abort> {
        if sent_by(&*self.tx, self.at, email)?.is_some() {
            self.remove_row(key(self.at, email));
        }
        Ok(())
    }
}
