//! The models of the other tests, with commands on so many pages that they are read by scans, and with an
//! upgrade to the cluster format whose change log has a column of threads.

use super::emails::{catch_up, open, same_after_undo, same_view};
use super::history::{Run, past};
use super::pages::same_after_a_pass;
use super::*;
use estafette_mailbox::COMMAND_MESSAGES_MAX;
use estafette_record::format::FORMAT_V0_2;
use proptest::collection::vec;

const INBOX: MailboxId = MailboxId(1);
const MESSAGES: u32 = 640;
/// The place of the kind in a key of [`rows_of`], and the kind of the change log.
const KIND_AT: usize = 12;
const LOG: u8 = 35;

fn append(links: impl IntoIterator<Item = Option<u64>>) -> Action {
    let message = |link: Option<u64>| NewMessage {
        flags: Flags::default(),
        internal_date_ms: None,
        size: 100,
        blob: BlobHash([0; 32]),
        links: Vec::from_iter(link).into(),
        has_files: None,
    };
    Action::Append { mailbox: INBOX, messages: links.into_iter().map(message).collect(), quota: None }
}

/// Most of a mailbox: every UID, some of each page, or some of the pages.
fn wide_set() -> impl Strategy<Value = UidSet> {
    let step = prop_oneof![4 => Just(1usize), 1 => 2..8usize, 1 => 33..70usize];
    (1..100u32, 400..=MESSAGES, step)
        .prop_map(|(first, last, step)| (first..=last).step_by(step).filter_map(Uid::new).collect())
}

fn action() -> impl Strategy<Value = Action> {
    let mailbox = || prop_oneof![3 => Just(INBOX), 1 => Just(MailboxId(2))];
    let widened = (change(), mailbox(), wide_set()).prop_map(|(mut action, source, wide)| {
        if let Action::Store { mailbox, uids, .. } | Action::Expunge { mailbox, uids, .. } = &mut action {
            *mailbox = source;
            *uids = wide;
        }
        action
    });
    let seen = (mailbox(), wide_set(), prop_oneof![Just(FlagChange::Add), Just(FlagChange::Remove)]);
    prop_oneof![
        4 => widened,
        4 => seen.prop_map(|(mailbox, uids, change)| store_seen(mailbox, uids, change)),
        1 => wide_set().prop_map(|uids| Action::Move { from: INBOX, to: MailboxId(3), uids, require_all: false }),
    ]
}

fn store_seen(mailbox: MailboxId, uids: UidSet, change: FlagChange) -> Action {
    Action::Store { mailbox, uids, change, flags: SystemFlags::SEEN.into(), unchanged_since: None }
}

fn other_than_the_log(shard: ShardId) -> Vec<(Vec<u8>, Vec<u8>)> {
    rows_of(shard).into_iter().filter(|(key, _)| key[KIND_AT] != LOG).collect()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 8, max_shrink_iters: 20, ..ProptestConfig::default() })]

    #[test]
    fn commands_on_whole_mailboxes_agree_with_the_models(
        links in vec(proptest::option::of(0..120u64), MESSAGES as usize),
        copied in wide_set(),
        changes in vec(action(), 3..7),
        upgrade in 0..5usize,
    ) {
        let copy = Action::Copy { from: INBOX, to: MailboxId(2), uids: copied, quota: None, require_all: false };
        let mut old = Run::new();
        let mut run = Run::new();
        old.cluster_format = None;
        let at = run.at;
        let target = fresh_shard();
        let maps = Default::default();
        let mut plain = Account::default();
        plain.apply(run.time_ms, &Action::Ensure);
        let mut known = Default::default();
        let mut log = vec![(run.time_ms, run.command(Action::Ensure))];
        for (number, action) in [append(links), copy].into_iter().chain(changes).enumerate() {
            run.cluster_format = (number >= upgrade).then_some(FORMAT_V0_2);
            run.time_ms += 10;
            old.time_ms += 10;
            log.push((run.time_ms, run.command(action.clone())));
            let before = open(at);
            let expected = plain.apply(run.time_ms, &action);
            prop_assert_eq!(&old.apply(action.clone()), &expected);
            prop_assert_eq!(run.apply(action), expected);
            let view = open(at);
            same_account(view.rows(), &maps, at, &plain);
            let objects = same_view(&view);
            catch_up(&view, &known, &objects, 300);
            known = (view.states(), objects);
            same_after_undo(&view, &before);
            same_after_a_pass(at, target);
            run.assert_consistent();
        }
        for (time_ms, state) in &run.states {
            prop_assert_eq!(&past(at, *time_ms, Direction::Forward, 500), state);
        }

        // The format changes only the bytes of the log, and none of its entries.
        prop_assert!(open(at).log(0, usize::MAX).unwrap() == open(old.at).log(0, usize::MAX).unwrap());
        prop_assert!(other_than_the_log(at.shard) == other_than_the_log(old.at.shard));

        // A replica that applies all commands in one transaction scans rows that are not stored yet.
        let shard = fresh_shard();
        let mut tx = store().transaction();
        for (time_ms, command) in log {
            apply(&Context { shard, time_ms, time_in_doubt: false }, &command, &mut tx, &mut Vec::new()).unwrap();
        }
        store().apply(tx).unwrap();
        prop_assert!(rows_of(shard) == rows_of(at.shard));
    }
}

#[test]
fn replies_do_not_break_the_ranges_of_a_bulk_change() {
    let log_bytes = |cluster_format| {
        let mut run = Run::new();
        run.cluster_format = cluster_format;
        // Every second message is in one of 100 threads.
        run.apply(append(
            (0..COMMAND_MESSAGES_MAX as u64).map(|number| (number % 2 == 0).then_some(number % 200)),
        ));
        let shard = run.at.shard;
        let total = || -> usize {
            rows_of(shard).iter().filter(|(key, _)| key[KIND_AT] == LOG).map(|(_, value)| value.len()).sum()
        };
        let before = total();
        run.apply(store_seen(INBOX, UidSet::range(Uid::MIN, Uid::MAX), FlagChange::Add));
        total() - before
    };
    assert!(log_bytes(Some(FORMAT_V0_2)) < 3 * COMMAND_MESSAGES_MAX);
    assert!(log_bytes(None) > 20 * COMMAND_MESSAGES_MAX, "version 0.1.0 cannot read a column of threads");
}
