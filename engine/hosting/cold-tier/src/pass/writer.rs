//! Writes the messages of one account to new packs: uploads each pack, reads it back, and commits it.
//!
//! A failure or a crash before the commit leaves only a pack that no email names.

use crate::pack::{self, PACK_BYTES};
use crate::{ColdTier, Error, random, step, summary};
use bytes::Bytes;
use estafette_mailbox::cold::{self, ColdAction, ColdEmail, PackId, Placement, SUMMARY_MAX_BYTES};
use estafette_mailbox::{AccountRef, Refusal};
use estafette_search_index::{Content, is_fully_indexable};
use estafette_storage::{BlobHash, now_ms};
use estafette_types::EmailId;
use std::sync::Arc;

/// The limits of the command that commits a pack.
const PACK_EMAILS_MAX: usize = 1024;
const SUMMARIES_BYTES: usize = 768 * 1024;

/// A message for the next pack.
pub(super) struct Item {
    pub(super) id: EmailId,
    pub(super) blob: BlobHash,
    pub(super) message: Bytes,
    /// `None` if the email is cold already.
    pub(super) summary: Option<Vec<u8>>,
}

impl Item {
    /// Reads a local email. Returns `None` if it is gone, waits for its repair, or must stay local so
    /// that no listing or search needs the bucket. This call blocks.
    pub(super) fn read(tier: &ColdTier, at: AccountRef, id: EmailId) -> Option<Item> {
        let row = cold::content(tier.mail.store(), at, id).ok()??;
        let pieces = tier.mail.store().blob_with_len(row.blob, row.size).all().ok()?;
        let message = Bytes::from(pieces.concat());
        let summary = Some(summary::of(&message).encode()).filter(|row| row.len() <= SUMMARY_MAX_BYTES)?;
        let is_fit = is_fully_indexable(Content::of_email(tier.mail.source(at), id, row.blob), row.size)?;
        is_fit.then_some(Item { id, blob: row.blob, message, summary: Some(summary) })
    }
}

pub(super) struct PackWriter<'a> {
    tier: &'a Arc<ColdTier>,
    at: AccountRef,
    epoch_ms: u64,
    items: Vec<Item>,
    message_bytes: u64,
    summary_bytes: usize,
}

impl<'a> PackWriter<'a> {
    pub(super) fn new(tier: &'a Arc<ColdTier>, at: AccountRef, epoch_ms: u64) -> PackWriter<'a> {
        PackWriter { tier, at, epoch_ms, items: Vec::new(), message_bytes: 0, summary_bytes: 0 }
    }

    /// Adds a message, and writes the pack if it is full.
    pub(super) async fn push(&mut self, item: Item) -> Result<(), Error> {
        self.message_bytes += item.message.len() as u64;
        self.summary_bytes += item.summary.as_ref().map_or(0, Vec::len);
        self.items.push(item);
        if self.items.len() >= PACK_EMAILS_MAX
            || self.message_bytes >= PACK_BYTES
            || self.summary_bytes >= SUMMARIES_BYTES
        {
            self.flush().await?;
        }
        Ok(())
    }

    pub(super) async fn flush(&mut self) -> Result<(), Error> {
        let PackWriter { tier, at, epoch_ms, items, .. } =
            std::mem::replace(self, PackWriter::new(self.tier, self.at, self.epoch_ms));
        if items.is_empty() {
            return Ok(());
        }
        let state = cold::state(tier.mail.store(), at)?;
        if state.is_none() {
            // Passes look for unused packs only in accounts that have a state.
            tier.commit(at, ColdAction::Retire(Vec::new()), Vec::new()).await?;
        }
        let time_ms = now_ms().max(state.map_or(0, |state| state.fence_ms.saturating_add(1)));
        let name = tier.name(at.account, PackId { time_ms, random: random()? })?;
        let write = tier.blocking(move |tier| {
            let messages: Vec<Bytes> = items.iter().map(|item| item.message.clone()).collect();
            let written = pack::write(&tier.key(name), name.pack, &messages);
            let (bytes, locations) = written.ok_or(estafette_mailstore::Error::Unexpected)?;
            let placed =
                items.into_iter().zip(locations).map(|(Item { id, blob, message, summary }, location)| {
                    Placement { email: ColdEmail { id, blob, size: message.len() as u64, location }, summary }
                });
            Ok((bytes, Vec::from_iter(placed)))
        });
        let (bytes, emails) = write.await?;
        step("before-upload")?;
        let uploading = tier.uploading.lock().await;
        if tier.mail.directory().read().kept_account(at.account).is_none() {
            return Err(Error::Mail(Refusal::NoAccount.into()));
        }
        tier.objects()?.put(name, bytes).await?;
        drop(uploading);
        step("uploaded")?;
        let written: Vec<ColdEmail> = emails.iter().map(|one| one.email).collect();
        let stored = tier.objects()?.get(name, pack::range_of(&written)).await?;
        let verify = tier.blocking(move |tier| {
            Ok(pack::read(&tier.key(name), &stored, &written).all(|(_, found)| found.is_some()))
        });
        if !verify.await? {
            return Err(Error::NotVerified(name.to_string()));
        }
        step("verified")?;
        if !tier.mail.shards().leads(at.shard) || tier.record().is_none_or(|record| record.is_recalled) {
            return Err(Error::Interrupted);
        }
        tier.commit(at, ColdAction::Place { epoch_ms, emails }, Vec::new()).await?;
        step("committed")
    }
}
