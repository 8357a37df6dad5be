//! Moves the content of emails between blobs and packs; see [`crate::cold`].
//!
//! Invariant: an email has either a reference to its blob, or a location, a summary and a hash row.

use super::{Abort, Applier};
use crate::cold::{self, ColdAction, Placement, RETIRED_MAX, SUMMARY_MAX_BYTES, State, Summary, hash_key};
use crate::command::{COMMAND_MESSAGES_MAX, Refusal, Response};
use crate::email::EmailContent;
use crate::key::Kind;
use crate::read;
use crate::rows::MessageState;
use crate::watch::Notification;
use estafette_storage::BlobHash;
use estafette_types::EmailId;
use std::collections::BTreeMap;

impl Applier<'_> {
    pub(super) fn cold(&mut self, action: &ColdAction) -> Result<Response, Abort> {
        let now_ms = self.context.time_ms;
        let mut state =
            cold::state(&*self.tx, self.at)?.unwrap_or(State { scrubbed_ms: now_ms, ..State::default() });
        match action {
            ColdAction::Place { epoch_ms, emails } if emails.len() <= COMMAND_MESSAGES_MAX => {
                let times = emails.iter().map(|one| one.email.location.pack.time_ms);
                if *epoch_ms != self.account.epoch_ms
                    || times.clone().any(|time_ms| time_ms <= state.fence_ms)
                {
                    return Err(Refusal::StateMismatch.into());
                }
                state.fence_ms = times.fold(state.fence_ms, u64::max);
                emails.iter().try_for_each(|one| self.place_in_pack(one))?;
                self.notify(Notification::of_emails(self.at));
            }
            ColdAction::Recall(emails) if emails.len() <= COMMAND_MESSAGES_MAX => {
                emails.iter().try_for_each(|(id, blob)| self.recall(*id, blob))?;
            }
            ColdAction::Retire(packs) if packs.len() <= RETIRED_MAX => {
                let since: BTreeMap<_, _> = state.retired.into_iter().collect();
                state.retired =
                    packs.iter().map(|pack| (*pack, *since.get(pack).unwrap_or(&now_ms))).collect();
                state.fence_ms = packs.iter().map(|pack| pack.time_ms).fold(state.fence_ms, u64::max);
            }
            ColdAction::Scrubbed(time_ms) => state.scrubbed_ms = *time_ms,
            ColdAction::Place { .. } | ColdAction::Recall(_) | ColdAction::Retire(_) => {
                return Err(Refusal::TooMuch.into());
            }
        }
        self.put(self.at.indexed(Kind::ColdState, 0), crate::codec::encode(&state));
        self.has_cold_changes = true;
        Ok(Response::Done)
    }

    fn place_in_pack(&mut self, Placement { email, summary }: &Placement) -> Result<(), Abort> {
        let content = cold::content(&*self.tx, self.at, email.id)?;
        let Some(content) = content.filter(|content| content.blob == email.blob) else { return Ok(()) };
        if content.cold.is_none() {
            let Some(summary) = summary else { return Ok(()) };
            if summary.len() > SUMMARY_MAX_BYTES || Summary::decode(summary).is_none() {
                return Err(Refusal::BadRow.into());
            }
            self.release_content(email.id, &content);
            self.add_summary(email.id, &email.blob, summary.clone());
        }
        let content = EmailContent { cold: Some(email.location), ..content };
        self.put(self.at.indexed(Kind::Email, email.id.0), content.encode());
        Ok(())
    }

    fn recall(&mut self, id: EmailId, blob: &BlobHash) -> Result<(), Abort> {
        let content = cold::content(&*self.tx, self.at, id)?;
        if let Some(content) = content.filter(|content| content.blob == *blob && content.cold.is_some()) {
            self.release_content(id, &content);
            self.tx.add_blob_ref(*blob, self.at.shard.0, 1);
            self.put(self.at.indexed(Kind::Email, id.0), EmailContent { cold: None, ..content }.encode());
        }
        Ok(())
    }

    fn add_summary(&mut self, id: EmailId, blob: &BlobHash, summary: Vec<u8>) {
        self.put(self.at.indexed(Kind::ColdSummary, id.0), summary);
        self.put(hash_key(self.at, blob, id), Vec::new());
        self.has_cold_changes = true;
    }

    /// Releases the blob of an email, or the rows that stand for it.
    pub(super) fn release_content(&mut self, id: EmailId, content: &EmailContent) {
        if content.cold.is_none() {
            return self.tx.add_blob_ref(content.blob, self.at.shard.0, -1);
        }
        self.remove_row(self.at.indexed(Kind::ColdSummary, id.0));
        self.remove_row(hash_key(self.at, &content.blob, id));
        self.has_cold_changes = true;
    }

    /// Makes a new email with the content of `old`, wherever that is kept.
    pub(super) fn duplicate_email(&mut self, old: EmailId) -> Result<MessageState, Abort> {
        let content = read::content(&*self.tx, self.at, old)?;
        let blob = content.blob;
        let is_cold = content.cold.is_some();
        let state = self.new_email(content)?;
        self.queue_files_like(old, state.email)?;
        self.copy_sent_by(old, state.email)?;
        if is_cold {
            let key = self.at.indexed(Kind::ColdSummary, old.0);
            let summary = read::row(&*self.tx, Kind::ColdSummary, &key, |row| Some(row.to_vec()))?;
            self.add_summary(
                state.email,
                &blob,
                summary.ok_or_else(|| read::missing(Kind::ColdSummary, key))?,
            );
        }
        Ok(state)
    }
}
