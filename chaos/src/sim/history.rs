//! Records the responses and reads of all clients during a run, and reports the violations that are
//! detectable immediately.
//!
//! Every message is unique and is identified by the hash of its bytes.

use super::mirror::{Listing, Mirror};
use super::trace::Trace;
use super::violation::{Rule, Violation};
use estafette_mailbox::{AccountView, MailboxRef, MailboxRow, SystemFlags};
use estafette_queue::EntryId;
use estafette_storage::BlobHash;
use estafette_types::{AccountId, MailboxId, ModSeq, Uid, UidValidity};
use std::collections::BTreeMap;

/// The maximum number of violations kept per run. The first ones are the most informative.
const BREACHES_MAX: usize = 20;

/// The known outcome of a request.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ClientOutcome {
    /// The request was rejected or never sent.
    #[default]
    No,
    /// The outcome is unknown: the request may have taken effect, or may do so later.
    Maybe,
    /// The request took effect.
    Yes,
}

impl ClientOutcome {
    /// Merges the outcome of another attempt.
    pub(super) fn or(&mut self, other: ClientOutcome) {
        *self = (*self).max(other);
    }
}

/// A message.
#[derive(Clone, Debug)]
pub(super) struct Sent {
    pub(super) account: AccountId,
    pub(super) there: ClientOutcome,
    /// Removed by a client.
    pub(super) gone: ClientOutcome,
    /// Deletions that are in flight or whose outcome is unknown.
    pub(super) removals: u32,
    /// Acknowledged flags, which are never removed.
    pub(super) flags: SystemFlags,
}

/// A queue entry.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Queued {
    pub(super) there: ClientOutcome,
    pub(super) gone: ClientOutcome,
}

/// The UIDNEXT and HIGHESTMODSEQ of a mailbox.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Reached {
    pub(super) uid_next: u32,
    pub(super) modseq: u64,
}

impl Reached {
    /// A value that never counts as lagging.
    pub(super) const MAX: Reached = Reached { uid_next: u32::MAX, modseq: u64::MAX };

    pub(super) fn of(row: &MailboxRow) -> Reached {
        Reached { uid_next: row.uid_next.value(), modseq: row.highest_modseq.0 }
    }

    fn join(&mut self, other: Reached) {
        self.uid_next = self.uid_next.max(other.uid_next);
        self.modseq = self.modseq.max(other.modseq);
    }

    fn is_behind(self, other: Reached) -> bool {
        self.uid_next < other.uid_next || self.modseq < other.modseq
    }
}

/// A mailbox regardless of its shard, so that its history carries over a shard move.
pub(super) type MailboxKey = (AccountId, MailboxId);

pub(super) fn key(at: MailboxRef) -> MailboxKey {
    (at.account, at.mailbox)
}

/// One incarnation of a node: its ID and the number of earlier crashes.
pub(super) type Life = (u64, u32);

/// Request counts by outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub(super) struct Counts {
    pub(super) acknowledged: u64,
    pub(super) unanswered: u64,
    pub(super) refused: u64,
    pub(super) reads: u64,
    /// Acknowledged writes that were not yet visible on the acknowledging node.
    pub(super) lagging: u64,
    /// Blobs that were still missing on a node that listed their message.
    pub(super) absent: u64,
}

impl std::ops::AddAssign for Counts {
    fn add_assign(&mut self, other: Counts) {
        self.acknowledged += other.acknowledged;
        self.unanswered += other.unanswered;
        self.refused += other.refused;
        self.reads += other.reads;
        self.lagging += other.lagging;
        self.absent += other.absent;
    }
}

/// The responses and reads of all clients in a run.
pub(super) struct History {
    trace: Trace,
    pub(super) messages: BTreeMap<BlobHash, Sent>,
    pub(super) items: BTreeMap<EntryId, Queued>,
    /// Mailboxes that were created, by their names.
    pub(super) folders: BTreeMap<(AccountId, String), ClientOutcome>,
    /// Accounts that were created, by their names.
    pub(super) accounts: BTreeMap<String, ClientOutcome>,
    pub(super) counts: Counts,
    /// The latest entry of each account's change log that any client has seen.
    pub(super) last_changes: BTreeMap<AccountId, u64>,
    mirrors: BTreeMap<AccountId, Mirror>,
    seen: BTreeMap<(MailboxKey, Uid), BlobHash>,
    validity: BTreeMap<MailboxKey, UidValidity>,
    reached: BTreeMap<MailboxKey, Reached>,
    /// By shard as well: the replicas of two shards on one node lag independently.
    reached_by: BTreeMap<(Life, MailboxRef), Reached>,
    pub(super) violations: Vec<Violation>,
}

impl History {
    pub(super) fn new(trace: Trace) -> History {
        History {
            trace,
            messages: BTreeMap::new(),
            items: BTreeMap::new(),
            folders: BTreeMap::new(),
            accounts: BTreeMap::new(),
            counts: Counts::default(),
            last_changes: BTreeMap::new(),
            mirrors: BTreeMap::new(),
            seen: BTreeMap::new(),
            validity: BTreeMap::new(),
            reached: BTreeMap::new(),
            reached_by: BTreeMap::new(),
            violations: Vec::new(),
        }
    }

    pub(super) fn violation(&mut self, rule: Rule, what: String) {
        self.trace.say(format_args!("BREACH {rule:?}: {what}"));
        if self.violations.len() < BREACHES_MAX {
            self.violations.push(Violation { rule, what });
        }
    }

    /// Counts the outcome of a request.
    pub(super) fn count(&mut self, reported: ClientOutcome) {
        match reported {
            ClientOutcome::Yes => self.counts.acknowledged += 1,
            ClientOutcome::Maybe => self.counts.unanswered += 1,
            ClientOutcome::No => self.counts.refused += 1,
        }
    }

    /// Returns the newest state of each mailbox that any client has seen.
    pub(super) fn reached(&self) -> BTreeMap<MailboxKey, Reached> {
        self.reached.clone()
    }

    /// Records the message that has this UID, and checks that the UID is not reused.
    pub(super) fn uid(&mut self, at: MailboxRef, uid: Uid, message: BlobHash) {
        let before = *self.seen.entry((key(at), uid)).or_insert(message);
        if before != message {
            self.violation(Rule::UidReused, format!("UID {uid:?} of {at:?} was {before} and is {message}"));
        }
    }

    pub(super) fn validity(&mut self, at: MailboxRef, now: UidValidity) {
        let before = *self.validity.entry(key(at)).or_insert(now);
        if before != now {
            self.violation(Rule::UidValidity, format!("{at:?} had {before:?} and has {now:?}"));
        }
    }

    /// Records an acknowledged mailbox state, which later linearizable reads must see. `here` is
    /// the state on the acknowledging node, which may lag.
    pub(super) fn told_reached(&mut self, at: MailboxRef, reached: Reached, here: Reached) {
        self.reached.entry(key(at)).or_default().join(reached);
        self.counts.lagging += u64::from(here.is_behind(reached));
    }

    /// A message was added under a UID.
    pub(super) fn arrived(&mut self, at: MailboxRef, uid: Uid, message: BlobHash, here: Reached) {
        self.uid(at, uid, message);
        let uid_next = uid.value().saturating_add(1);
        self.told_reached(at, Reached { uid_next, modseq: 0 }, here);
    }

    /// Records a change acknowledged with `modseq`. `before` is the known state when the request
    /// was sent.
    pub(super) fn changed(&mut self, at: MailboxRef, modseq: ModSeq, before: Option<Reached>, here: Reached) {
        if before.is_some_and(|before| modseq.0 <= before.modseq) {
            self.violation(
                Rule::NoNewModSeq,
                format!("{at:?} was changed under {modseq:?}, as was known before"),
            );
        }
        self.told_reached(at, Reached { uid_next: 0, modseq: modseq.0 }, here);
    }

    /// Records that an account's change log has reached a number.
    pub(super) fn logged(&mut self, account: AccountId, last: u64) {
        let known = self.last_changes.entry(account).or_default();
        *known = last.max(*known);
    }

    /// Resynchronizes the clients' copy of an account. For a linearizable read, `fresh` is the latest
    /// change known before the read began.
    pub(super) fn read_changes(&mut self, view: &AccountView, listings: &[Listing], fresh: Option<u64>) {
        let at = view.at();
        let last = view.states().last;
        self.logged(at.account, last);
        if let Some(floor) = fresh.filter(|floor| last < *floor) {
            self.violation(Rule::Stale, format!("{at:?} is at change {last}; {floor} was known before"));
        }
        match self.mirrors.entry(at.account).or_default().update(view, listings) {
            Ok(None) => {}
            Ok(Some(what)) => self.violation(Rule::ChangeMissed, format!("{at:?}: {what}")),
            Err(error) => self.violation(Rule::Inconsistent, format!("{at:?}: {error}")),
        }
    }

    /// Records a read of a mailbox. For a linearizable read, `fresh` is the state known before the
    /// read began.
    pub(super) fn read_row(&mut self, life: Life, at: MailboxRef, row: &MailboxRow, fresh: Option<Reached>) {
        let now = Reached::of(row);
        self.validity(at, row.uid_validity);
        let own = self.reached_by.entry((life, at)).or_default();
        let before = *own;
        own.join(now);
        self.reached.entry(key(at)).or_default().join(now);
        if now.is_behind(before) {
            self.violation(
                Rule::WentBack,
                format!("{at:?} on node {life:?} was at {before:?} and is at {now:?}"),
            );
        }
        if let Some(floor) = fresh.filter(|floor| now.is_behind(*floor)) {
            self.violation(
                Rule::Stale,
                format!("{at:?} on node {life:?} is at {now:?}; {floor:?} was known before"),
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_mailbox::AccountRef;
    use estafette_types::ShardId;

    const LIFE: Life = (1, 0);

    fn at() -> MailboxRef {
        AccountRef { shard: ShardId(1), account: AccountId(1) }.mailbox(MailboxId(1))
    }

    fn rules(history: &History) -> Vec<Rule> {
        history.violations.iter().map(|violation| violation.rule).collect()
    }

    #[tokio::test]
    async fn uids_and_numbers_are_watched() {
        let mut history = History::new(Trace::new(false));
        let uid = |number| Uid::new(number).unwrap();
        history.arrived(at(), uid(3), BlobHash([1; 32]), Reached { uid_next: 4, modseq: 2 });
        assert_eq!((rules(&history), history.counts.lagging), (vec![], 0));
        history.arrived(at(), uid(4), BlobHash([2; 32]), Reached { uid_next: 4, modseq: 2 });
        assert_eq!((rules(&history), history.counts.lagging), (vec![], 1));
        history.uid(at(), uid(3), BlobHash([2; 32]));
        assert_eq!(rules(&history), [Rule::UidReused]);
        let mut row = MailboxRow {
            uid_next: uid(5),
            highest_modseq: ModSeq(7),
            ..MailboxRow::new(UidValidity(std::num::NonZeroU32::MIN), 0)
        };
        let floor = Some(Reached { uid_next: 5, modseq: 7 });
        history.read_row(LIFE, at(), &row, floor);
        assert_eq!(rules(&history).len(), 1);
        row.highest_modseq = ModSeq(6);
        // Another node may lag, unless the read is linearizable.
        history.read_row((2, 0), at(), &row, None);
        assert_eq!(rules(&history).len(), 1);
        history.read_row((2, 0), at(), &row, floor);
        history.read_row(LIFE, at(), &row, None);
        history.changed(at(), ModSeq(7), floor, Reached { uid_next: 9, modseq: 9 });
        let expected = [Rule::UidReused, Rule::Stale, Rule::WentBack, Rule::NoNewModSeq];
        assert_eq!(rules(&history), expected);
    }

    #[tokio::test]
    async fn a_mailbox_keeps_its_history_in_another_shard() {
        let mut history = History::new(Trace::new(false));
        let moved = MailboxRef { shard: ShardId(2), ..at() };
        history.uid(at(), Uid::MIN, BlobHash([1; 32]));
        history.validity(at(), UidValidity(std::num::NonZeroU32::MIN));
        history.uid(moved, Uid::MIN, BlobHash([2; 32]));
        history.validity(moved, UidValidity(std::num::NonZeroU32::MAX));
        assert_eq!(rules(&history), [Rule::UidReused, Rule::UidValidity]);
    }
}
