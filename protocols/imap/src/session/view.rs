//! The client's view of the selected mailbox, which defines sequence numbers.
//!
//! The view changes only when the client is informed. An expunged message keeps its number until
//! EXPUNGE may be sent (RFC 9051 §7.5.1). The UID set is shared with the backend until it differs.
//! This module sends neither requests nor responses.

use super::request::{Changed, Changes, MailboxInfo, Selected};
use super::share::Share;
use crate::codec::command::Mailbox;
use crate::codec::flag::Keyword;
use crate::codec::sequence::SequenceSet;
use estafette_types::{MailboxId, ModSeq, Rights, Uid, UidSet, UidValidity};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The most own changes that are remembered. Further ones are reported to the client again.
const OWN_MAX: usize = 1024;

/// A set names a sequence number that no message has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct NoSuchMessage;

/// The selected mailbox.
#[derive(Debug)]
pub(crate) struct View {
    pub(crate) id: MailboxId,
    pub(crate) name: Mailbox,
    pub(crate) uid_validity: UidValidity,
    pub(crate) read_only: bool,
    /// Present for a mailbox of another user, with the rights at the time of the selection.
    pub(crate) share: Option<Share>,
    /// The result of SEARCH RETURN (SAVE): `$` (RFC 5182).
    pub(crate) saved: UidSet,
    pub(crate) keywords: Vec<Keyword>,
    /// The spellings that [`View::learn`] has seen, which spare it a search of `keywords`.
    learned: BTreeSet<Box<str>>,
    pub(crate) allows_new_keywords: bool,
    /// The messages that have sequence numbers.
    uids: Arc<UidSet>,
    /// Expunged messages that the client has not been informed of.
    gone: UidSet,
    /// The messages that are `\Recent` in this session.
    recent: UidSet,
    /// Whether `recent` has changed since the last RECENT response.
    recent_changed: bool,
    /// New messages for which the backend has yet to decide `\Recent`.
    arrived: UidSet,
    /// How many messages the client knows of.
    exists: u32,
    /// The mod-sequence up to which all changes are applied.
    synced_modseq: ModSeq,
    /// The value of `synced_modseq` before the first message in `gone` was expunged.
    before_gone: ModSeq,
    /// The highest mod-sequence that the backend has reported.
    latest: ModSeq,
    /// The session's own changes after `synced_modseq`, which the client already knows.
    own: Vec<ModSeq>,
    notified: bool,
}

impl View {
    pub(crate) fn new(selected: &Selected, read_only: bool) -> View {
        View {
            id: selected.id,
            name: selected.name.clone(),
            uid_validity: selected.uid_validity,
            read_only: read_only || selected.read_only,
            share: selected.share,
            saved: UidSet::new(),
            keywords: selected.keywords.clone(),
            learned: BTreeSet::new(),
            allows_new_keywords: selected.allows_new_keywords,
            exists: selected.uids.len(),
            uids: selected.uids.clone(),
            gone: UidSet::new(),
            recent: selected.recent.clone(),
            recent_changed: false,
            arrived: UidSet::new(),
            synced_modseq: selected.highest_modseq,
            before_gone: selected.highest_modseq,
            latest: selected.highest_modseq,
            own: Vec::new(),
            notified: false,
        }
    }

    /// Whether an entry of the mailbox list is this mailbox.
    pub(crate) fn is(&self, info: &MailboxInfo) -> bool {
        let place = |share: Option<Share>| share.map(|share| (share.owner, share.mailbox));
        info.id == Some(self.id) && place(info.share) == place(self.share)
    }

    /// The rights that the session can use to change the mailbox.
    pub(crate) fn rights(&self) -> Rights {
        if self.read_only { Rights::NONE } else { self.share.map_or(Rights::ALL, |share| share.rights) }
    }

    /// The messages that have sequence numbers.
    pub(crate) fn uids(&self) -> &Arc<UidSet> {
        &self.uids
    }

    /// The number of runs in its sets, which the time of most operations on them follows.
    pub(crate) fn runs(&self) -> usize {
        [&*self.uids, &self.saved, &self.gone, &self.recent].iter().map(|set| set.runs().len()).sum()
    }

    /// Adds a keyword to `keywords`, unless it is there.
    pub(crate) fn learn(&mut self, keyword: &Keyword) {
        if self.learned.contains(keyword.as_str()) {
            return;
        }
        self.learned.insert(keyword.as_str().into());
        if !self.keywords.contains(keyword) {
            self.keywords.push(keyword.clone());
        }
    }

    /// The mod-sequence up to which the client knows all changes except deferred expunges.
    pub(crate) fn synced_modseq(&self) -> ModSeq {
        self.synced_modseq
    }

    /// The mod-sequence from which a client can resynchronize without missing an expunge.
    pub(crate) fn reported_modseq(&self) -> ModSeq {
        if self.gone.is_empty() { self.synced_modseq } else { self.before_gone }
    }

    /// Resolves a set to UIDs. Every sequence number must exist; `$` never fails (RFC 5182 §2.1).
    pub(crate) fn resolve(&self, set: &SequenceSet, by_uid: bool) -> Result<UidSet, NoSuchMessage> {
        if !by_uid && set.exceeds(self.uids.len()) {
            return Err(NoSuchMessage);
        }
        Ok(self.span(set, by_uid).intersection(&self.uids))
    }

    /// The UIDs that a set covers, including some that no message has. Except for `$`, the result has
    /// no more runs than the set has ranges.
    pub(crate) fn span(&self, set: &SequenceSet, by_uid: bool) -> UidSet {
        let uids = &*self.uids;
        let last = if by_uid { uids.last().map_or(0, Uid::value) } else { uids.len() };
        let Some(numbers) = set.resolve(last) else { return self.saved.clone() };
        let uid = |number| if by_uid { Uid::new(number) } else { uids.uid_at(number) };
        let ranges = numbers.ranges().iter().filter(|(from, _)| *from <= last);
        let runs = ranges.filter_map(|(from, to)| Some((uid(*from)?, uid(last.min(*to))?)));
        UidSet::from_runs(runs)
    }

    /// Records a mod-sequence that the backend reported.
    pub(crate) fn note(&mut self, latest: ModSeq) {
        self.latest = self.latest.max(latest);
    }

    /// Records a change notification.
    pub(crate) fn notify(&mut self) {
        self.notified = true;
    }

    /// Records the session's own change at `own`, which the client already knows.
    pub(crate) fn note_own(&mut self, own: Option<ModSeq>, latest: ModSeq) {
        self.note(latest);
        let Some(own) = own else { return };
        if own.0 == self.synced_modseq.0.saturating_add(1) {
            self.synced_modseq = own;
        } else if own > self.synced_modseq && self.own.len() < OWN_MAX {
            self.own.push(own);
        }
    }

    /// Records messages that this session removed.
    pub(crate) fn note_removed(&mut self, uids: &UidSet, latest: ModSeq) {
        self.before_gone = self.reported_modseq();
        self.gone = self.gone.union(&uids.intersection(&self.uids));
        let alone = latest.0 == self.synced_modseq.0.saturating_add(1) && !uids.is_empty();
        self.note_own(alone.then_some(latest), latest);
    }

    /// Whether the backend has changes that the view lacks.
    pub(crate) fn behind(&self) -> bool {
        self.notified || self.latest > self.synced_modseq
    }

    /// Applies changes, and returns the flag updates to send.
    pub(crate) fn apply_changes(&mut self, changes: Changes) -> Vec<Changed> {
        self.notified = false;
        self.before_gone = self.reported_modseq();
        if changes.more {
            self.note(ModSeq(changes.through.0.saturating_add(1)));
        } else {
            self.latest = changes.through.max(self.synced_modseq);
        }
        self.synced_modseq = self.synced_modseq.max(changes.through);
        let mut changed = changes.changed;
        changed.retain(|one| !self.own.contains(&one.modseq) && self.uids.contains(one.uid));
        let synced_modseq = self.synced_modseq;
        self.own.retain(|own| *own > synced_modseq);
        self.gone = self.gone.union(&changes.vanished.intersection(&self.uids));
        if !changes.arrived.is_empty() {
            self.uids = Arc::new(self.uids.union(&changes.arrived));
            self.arrived = self.arrived.union(&changes.arrived);
        }
        changed
    }

    /// Returns the count for an EXISTS response if one is due.
    pub(crate) fn take_exists(&mut self) -> Option<u32> {
        let now = self.uids.len();
        (now != std::mem::replace(&mut self.exists, now)).then_some(now)
    }

    /// The messages that are `\Recent` in this session (RFC 3501 §2.3.2).
    pub(crate) fn recent(&self) -> &UidSet {
        &self.recent
    }

    /// Returns the messages that have arrived since the last call.
    pub(crate) fn take_arrived(&mut self) -> UidSet {
        std::mem::take(&mut self.arrived)
    }

    /// Records new messages as `\Recent`.
    pub(crate) fn add_recent(&mut self, uids: &UidSet) {
        self.recent_changed |= !uids.is_empty();
        self.recent = self.recent.union(&uids.intersection(&self.uids));
    }

    /// Returns the count for a RECENT response if one is due.
    pub(crate) fn take_recent_count(&mut self) -> Option<u32> {
        std::mem::take(&mut self.recent_changed).then_some(self.recent.len())
    }

    /// Whether EXPUNGE responses are pending.
    pub(crate) fn has_expunged(&self) -> bool {
        !self.gone.is_empty()
    }

    /// Removes up to `limit` expunged messages from the view, and returns their sequence numbers in
    /// descending order.
    pub(crate) fn take_expunged(&mut self, limit: u32) -> Vec<u32> {
        let count = self.gone.len();
        let kept = self.gone.split_off_first(count.saturating_sub(limit));
        let leaving = std::mem::replace(&mut self.gone, kept);
        let mut numbers: Vec<u32> = leaving.iter().filter_map(|uid| self.uids.sequence_of(uid)).collect();
        numbers.reverse();
        self.remove(&leaving);
        numbers
    }

    /// Removes all expunged messages from the view, and returns their UIDs.
    pub(crate) fn take_vanished(&mut self) -> UidSet {
        let leaving = std::mem::take(&mut self.gone);
        self.remove(&leaving);
        leaving
    }

    fn remove(&mut self, leaving: &UidSet) {
        self.uids = Arc::new(self.uids.difference(leaving));
        let recent = self.recent.difference(leaving);
        self.recent_changed |= recent.len() < self.recent.len();
        self.recent = recent;
        self.exists = self.exists.saturating_sub(leaving.len());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec::sequence::{SequenceNumber, SequenceRange};
    use std::num::NonZeroU32;

    fn uid(value: u32) -> Uid {
        Uid::new(value).unwrap()
    }

    fn set(uids: &[u32]) -> UidSet {
        uids.iter().map(|value| uid(*value)).collect()
    }

    fn view(uids: &[u32]) -> View {
        let selected = Selected {
            id: MailboxId(1),
            name: Mailbox::inbox(),
            uid_validity: UidValidity(NonZeroU32::MIN),
            uid_next: uid(100),
            highest_modseq: ModSeq(10),
            uids: Arc::new(set(uids)),
            recent: UidSet::new(),
            first_unseen: None,
            keywords: Vec::new(),
            allows_new_keywords: true,
            read_only: false,
            share: None,
            special_use: Vec::new(),
        };
        View::new(&selected, false)
    }

    fn numbers(from: u32, to: Option<u32>) -> SequenceSet {
        let number = |n: u32| SequenceNumber::Value(NonZeroU32::new(n).unwrap());
        let to = to.map_or(SequenceNumber::Last, number);
        SequenceSet::Ranges(vec![SequenceRange { from: number(from), to }])
    }

    #[test]
    fn sets_are_resolved() {
        let mut view = view(&[3, 4, 9, 20]);
        assert_eq!(view.resolve(&numbers(2, Some(3)), false), Ok(set(&[4, 9])));
        assert_eq!(view.resolve(&numbers(3, None), false), Ok(set(&[9, 20])));
        assert_eq!(view.resolve(&numbers(2, Some(5)), false), Err(NoSuchMessage));
        assert_eq!(view.resolve(&numbers(1, Some(9)), true), Ok(set(&[3, 4, 9])));
        // `n:*` with an n past the last UID means the last message (RFC 9051 §6.4.9).
        assert_eq!(view.resolve(&numbers(500, None), true), Ok(set(&[20])));
        assert_eq!(view.resolve(&numbers(500, Some(600)), true), Ok(set(&[])));
        view.saved = set(&[4, 5]);
        assert_eq!(view.resolve(&SequenceSet::Saved, false), Ok(set(&[4])));
    }

    #[test]
    fn expunged_messages_keep_their_numbers_until_reported() {
        let mut view = view(&[1, 2, 3, 4]);
        let vanished = set(&[2, 4, 50]);
        let changes = Changes { vanished, arrived: set(&[7]), through: ModSeq(12), ..Changes::default() };
        assert!(view.apply_changes(changes).is_empty());
        assert_eq!(view.take_exists(), Some(5));
        assert_eq!(view.uids().sequence_of(uid(3)), Some(3));
        assert_eq!(view.take_expunged(1), [4]);
        assert_eq!(view.take_expunged(9), [2]);
        assert_eq!(**view.uids(), set(&[1, 3, 7]));
        assert_eq!(view.take_exists(), None);
        assert!(!view.has_expunged() && !view.behind());
    }

    #[test]
    fn own_changes_are_not_reported_twice() {
        let mut view = view(&[1, 2, 3]);
        view.note_own(Some(ModSeq(11)), ModSeq(11));
        assert!(!view.behind());
        // Another session made a change in between.
        view.note_own(Some(ModSeq(13)), ModSeq(13));
        assert!(view.behind());
        let change =
            |value, modseq| Changed { uid: uid(value), flags: Default::default(), modseq: ModSeq(modseq) };
        let changed = vec![change(1, 12), change(2, 13)];
        let synced_modseq =
            view.apply_changes(Changes { changed, through: ModSeq(13), ..Changes::default() });
        assert_eq!(synced_modseq, [change(1, 12)]);
        assert!(!view.behind());
    }

    #[test]
    fn a_part_of_the_changes_leaves_the_view_behind() {
        let mut view = view(&[1]);
        view.notify();
        view.apply_changes(Changes { through: ModSeq(11), more: true, ..Changes::default() });
        assert!(view.behind());
        view.apply_changes(Changes { through: ModSeq(15), ..Changes::default() });
        assert!(!view.behind());
    }
}
