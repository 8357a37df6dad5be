//! Reads from one snapshot which packs an account uses, and which of its emails are due to move.
//!
//! A survey scans the content rows of the account, and keeps a few numbers for each email.

use crate::pack::MESSAGE_MAX_BYTES;
use crate::{ColdTier, Error};
use estafette_mailbox::cold::{self, PackId, State};
use estafette_mailbox::{AccountRef, AccountState, AccountView, read};
use estafette_search_index::Reader;
use estafette_types::EmailId;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// A pack with deleted mail is rewritten at this age, however little of it is deleted, in ms.
const DELETED_KEPT_MS: u64 = 30 * 24 * 3600 * 1000;
/// A pack is small below both of these. Daily passes write such packs.
const SMALL_BYTES: u64 = 2 << 20;
const SMALL_EMAILS: usize = 128;
/// Small packs are merged once an account has so many.
const SMALL_PACKS_MAX: usize = 8;

/// The use of one pack.
#[derive(Default)]
pub(crate) struct PackUse {
    pub(crate) emails: Vec<EmailId>,
    /// The total size of the messages that were written to it, and of those in use, in bytes.
    written_bytes: u64,
    pub(super) used_bytes: u64,
    /// The end of its last frame in use.
    pub(super) end: u64,
}

#[derive(Default)]
pub(crate) struct Survey {
    pub(super) epoch_ms: u64,
    pub(super) state: Option<State>,
    pub(crate) packs: BTreeMap<PackId, PackUse>,
    /// The local emails that are old enough, in the order in which clients download them.
    pub(super) due: Vec<EmailId>,
    /// The number of other old emails, which are known to be unfit for the bucket.
    pub(super) kept: u64,
}

impl Survey {
    /// Surveys a live account. Mail that was received before `before_ms` is due.
    pub(crate) async fn take(
        tier: &Arc<ColdTier>,
        at: AccountRef,
        before_ms: Option<i64>,
    ) -> Result<Survey, Error> {
        tier.blocking(move |tier| {
            let rows = tier.mail.store().view();
            // A replica that is being replaced or removed has only some rows, and packs would look unused.
            let is_installing = estafette_raft::is_installing(&rows, tier.mail.peers().shard_group(at.shard));
            if is_installing? || !tier.mail.shards().is_local(at.shard) {
                return Err(Error::Interrupted);
            }
            let view = AccountView::new(rows, at)?.filter(|view| view.row().state == AccountState::Live);
            Survey::of(&view.ok_or(Error::AccountBusy)?, before_ms)
        })
        .await
    }

    fn of(view: &AccountView, before_ms: Option<i64>) -> Result<Survey, Error> {
        let rows = view.rows();
        let at = view.at();
        let mut survey =
            Survey { epoch_ms: view.row().epoch_ms, state: cold::state(rows, at)?, ..Survey::default() };
        let mut due = Vec::new();
        let mut cut_off = None;
        for row in cold::contents(rows, at)? {
            let (id, content) = row?;
            if let Some(location) = content.cold {
                let used = survey.packs.entry(location.pack).or_default();
                used.emails.push(id);
                used.written_bytes = location.pack_bytes;
                used.end = used.end.max(location.frame_end);
                used.used_bytes += content.size;
            } else if before_ms.is_some_and(|before_ms| content.received_ms <= before_ms) {
                // Deleted mail soon expires, and deliveries read the hidden mailboxes.
                let copies = read::email(rows, at, id)?.map(|email| email.copies).unwrap_or_default();
                let Some(first) = copies.first().filter(|_| copies.iter().all(|copy| !copy.hidden)) else {
                    continue;
                };
                let cut_off = cut_off.get_or_insert_with(|| Reader::open(view).cut_off());
                if content.size > MESSAGE_MAX_BYTES || cut_off.binary_search(&id).is_ok() {
                    survey.kept += 1;
                } else {
                    due.push((first.mailbox, first.uid, id));
                }
            }
        }
        due.sort_unstable();
        Ok(Survey { due: due.into_iter().map(|(_, _, id)| id).collect(), ..survey })
    }

    /// The packs that are worth rewriting.
    pub(super) fn wasteful(&self, now_ms: u64) -> BTreeSet<PackId> {
        let is_small = |used: &PackUse| used.used_bytes < SMALL_BYTES && used.emails.len() < SMALL_EMAILS;
        let merges = self.packs.values().filter(|used| is_small(used)).count() >= SMALL_PACKS_MAX;
        let wasteful = self.packs.iter().filter(|(pack, used)| {
            let is_old = now_ms.saturating_sub(pack.time_ms) >= DELETED_KEPT_MS;
            used.used_bytes < used.written_bytes / if is_old { 1 } else { 2 } || (merges && is_small(used))
        });
        wasteful.map(|(pack, _)| *pack).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sparse_packs_are_rewritten_at_once_and_deleted_mail_leaves_in_time() {
        let wasteful = |used: &[u64], now_ms| {
            let pack = |(random, used_bytes): (u64, &u64)| {
                (
                    PackId { time_ms: 0, random },
                    PackUse { written_bytes: 100, used_bytes: *used_bytes, ..PackUse::default() },
                )
            };
            let survey = Survey { packs: (0..).zip(used).map(pack).collect(), ..Survey::default() };
            Vec::from_iter(survey.wasteful(now_ms).iter().map(|pack| pack.random))
        };
        assert_eq!(wasteful(&[100, 99, 49], DELETED_KEPT_MS - 1), [2]);
        assert_eq!(wasteful(&[100, 99, 49], DELETED_KEPT_MS), [1, 2]);
        assert_eq!(wasteful(&[100; SMALL_PACKS_MAX], 0).len(), SMALL_PACKS_MAX);
    }
}
