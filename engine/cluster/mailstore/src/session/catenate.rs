//! Composes a message from new bytes and parts of stored messages (RFC 4469), with bounded memory.

use super::{AccountSession, AppendBatch, blocking};
use crate::{Error, LineEndings, Spool, spooling};
use bytes::Bytes;
use estafette_mailbox::{Flags, MailboxName, NewMessage, Refusal, read};
use estafette_mime::Structure;
use estafette_raft::NewBlob;
use estafette_storage::BlobHash;
use estafette_types::{Uid, UidValidity};
use std::ops::Range;
use std::sync::Arc;

/// The most bytes that are read at once, and the size from which a composed message is spooled.
const STEP_BYTES: u64 = 1 << 20;

/// A part of a new message.
#[derive(Debug)]
pub enum Fragment {
    /// Bytes in memory.
    Pieces(Vec<Bytes>),
    /// The result of [`AccountSession::finish_spool`].
    Spooled(NewBlob),
    /// A byte range of a message that [`AccountSession::find_message`] returned.
    Stored(BlobHash, Range<u64>),
}

impl Fragment {
    /// The size in bytes.
    pub fn bytes(&self) -> u64 {
        match self {
            Fragment::Pieces(pieces) => pieces.iter().map(|piece| piece.len() as u64).sum(),
            Fragment::Spooled(blob) => blob.len(),
            Fragment::Stored(_, range) => range.end.saturating_sub(range.start),
        }
    }
}

/// A message that is being composed: its spooled beginning, and the pieces after that.
struct Composition {
    spool: Option<Spool>,
    pieces: Vec<Bytes>,
    held_bytes: u64,
    total_bytes: u64,
    line_endings: LineEndings,
}

impl Composition {
    async fn push(&mut self, session: &AccountSession, pieces: Vec<Bytes>) -> Result<(), Error> {
        self.held_bytes += pieces.iter().map(|piece| piece.len() as u64).sum::<u64>();
        self.pieces.extend(pieces);
        if self.held_bytes >= STEP_BYTES {
            let spool = self.spool.take();
            let pieces = std::mem::take(&mut self.pieces);
            self.spool = Some(session.spool(spool, self.total_bytes, pieces, self.line_endings).await?);
            self.held_bytes = 0;
        }
        Ok(())
    }
}

/// Splits a range into reads.
fn steps(range: Range<u64>) -> Vec<Range<u64>> {
    let starts = std::iter::successors(Some(range.start), |start| start.checked_add(STEP_BYTES));
    let starts = starts.take_while(|start| *start < range.end);
    starts.map(|start| start..range.end.min(start.saturating_add(STEP_BYTES))).collect()
}

impl AccountSession {
    /// Adds the last pieces to a spool, and writes what it still holds in memory.
    ///
    /// # Errors
    /// [`Error::is_disk_full`].
    #[crate::boxed]
    pub async fn finish_spool(&self, mut spool: Spool, pieces: Vec<Bytes>) -> Result<NewBlob, Error> {
        spooling(&self.mail.store, move || spool.push(&pieces).and_then(|()| spool.finish())).await
    }

    /// Returns the blob and the structure of a message in any mailbox. Returns `None` if there is no
    /// such mailbox or message, or if the mailbox has another `uid_validity`.
    ///
    /// # Errors
    /// [`Error::Relocated`]; [`Error::Storage`] if the blob is missing or damaged.
    #[crate::boxed]
    pub async fn find_message(
        &self,
        name: MailboxName,
        uid_validity: Option<UidValidity>,
        uid: Uid,
    ) -> Result<Option<(BlobHash, Arc<Structure>)>, Error> {
        let account = self.at;
        let mail = Arc::clone(&self.mail);
        self.read(true, move |snapshot| {
            let at = match snapshot.named(account, &name) {
                Ok((at, row)) if uid_validity.is_none_or(|wanted| wanted == row.uid_validity) => at,
                Ok(_) | Err(Error::Refused(Refusal::NoMailbox)) => return Ok(None),
                Err(error) => return Err(error),
            };
            let Some(row) = read::message(&snapshot.view, at, uid)? else { return Ok(None) };
            mail.prefetch(account, [row.blob])?;
            Ok(Some((row.blob, mail.structure(&row.blob)?)))
        })
        .await
    }

    /// Adds the concatenation of `fragments` to a batch, as [`AccountSession::stage`] does.
    ///
    /// # Errors
    /// As [`AccountSession::stage`]; [`Error::Storage`] if a fragment cannot be read.
    #[crate::boxed]
    pub async fn stage_fragments(
        &mut self,
        batch: &mut AppendBatch,
        flags: Flags,
        date_ms: Option<i64>,
        fragments: Vec<Fragment>,
        line_endings: LineEndings,
    ) -> Result<(), Error> {
        if let [Fragment::Spooled(blob)] = fragments.as_slice() {
            let blob = blob.clone();
            let (message, blob) =
                blocking(move || Ok((NewMessage::of(&blob, flags, date_ms)?, blob))).await?;
            return self.add_staged(batch, message, blob);
        }
        let total_bytes = fragments.iter().map(Fragment::bytes).sum();
        let mut message =
            Composition { spool: None, pieces: Vec::new(), held_bytes: 0, total_bytes, line_endings };
        for fragment in fragments {
            match fragment {
                Fragment::Pieces(pieces) => message.push(self, pieces).await?,
                Fragment::Spooled(blob) => {
                    for step in steps(0..blob.len()) {
                        let blob = blob.clone();
                        let pieces = blocking(move || Ok(blob.read(step)?)).await?;
                        message.push(self, pieces).await?;
                    }
                }
                Fragment::Stored(hash, range) => {
                    for step in steps(range) {
                        let pieces = self.read_stored(hash, step).await?;
                        message.push(self, pieces).await?;
                    }
                }
            }
        }
        self.stage(batch, flags, date_ms, message.spool, message.pieces, line_endings).await
    }

    /// Reads a byte range of a message. A blob that this node lacks is fetched from another one.
    ///
    /// # Errors
    /// [`Error::Storage`] if the blob is lost or damaged.
    #[crate::boxed]
    pub async fn read_stored(&mut self, hash: BlobHash, range: Range<u64>) -> Result<Vec<Bytes>, Error> {
        let parts = match self.read_ranges(vec![(hash, range.clone())]).await {
            Ok(parts) => parts,
            Err(error) => {
                self.recover(error).await?;
                self.read_ranges(vec![(hash, range)]).await?
            }
        };
        // A small piece would otherwise keep its whole chunk in memory.
        Ok(vec![parts.concat().concat().into()])
    }
}
