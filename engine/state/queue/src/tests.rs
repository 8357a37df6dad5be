//! Tests the queue against a reference model, and checks the encoding of its rows.

mod control;
mod fixtures;
mod leases;
mod listing;

use super::command::AttemptResult;
use super::*;
use crate::samples::{address, entry, recipient};
use estafette_raft::Context;
use estafette_storage::{BlobHash, Direction, Family, Read, Store};
use estafette_types::{BodyType, DsnNotify, DsnReturn, EnhancedStatus, ReversePath, ShardId};
use proptest::prelude::*;
use std::collections::{BTreeMap, BTreeSet};

const SHARD: ShardId = ShardId(3);

fn store(folder: &std::path::Path) -> Store {
    let settings =
        estafette_storage::Settings { min_free_bytes: 0, cache_bytes: 1 << 20, ..Default::default() };
    Store::open(folder, settings).unwrap()
}

/// Applies one command as the group would.
fn run(store: &Store, time_ms: u64, command: &Command) -> Response {
    let mut tx = store.transaction();
    let context = Context { time_ms, index: 1, ordinal: 0, seed: [0; 16], time_in_doubt: false };
    let bodies = [BlobHash([1; 32])];
    let response = apply(SHARD, &context, &command.encode(), &bodies, &mut tx, &mut Vec::new()).unwrap();
    store.apply(tx).unwrap();
    Response::decode(&response).unwrap()
}

fn rows(store: &Store) -> Vec<(Vec<u8>, Vec<u8>)> {
    let all = |family| store.scan(family, Vec::new()..Vec::new(), Direction::Forward).unwrap();
    let queue = all(Family::Queue).map(|row| row.unwrap());
    queue.map(|row| (row.key.to_vec(), row.value.to_vec())).collect()
}

fn references(store: &Store) -> i64 {
    let key = [&[1; 32][..], &SHARD.0.to_be_bytes()].concat();
    let row = store.read(Family::BlobRef, &key).unwrap();
    row.map_or(0, |row| estafette_storage::count::decode(&row).unwrap())
}

fn checked(store: &Store) -> u64 {
    let mut named = 0;
    let report = check(store, SHARD, &mut |hash, _| {
        assert_eq!(hash, BlobHash([1; 32]));
        named += 1;
    })
    .unwrap();
    assert_eq!(report.problems, [], "{report:?}");
    named
}

fn enqueue(id: u8, recipients: usize) -> Command {
    let recipients = (0..recipients).map(|n| recipient(&format!("r{n}@example.net"))).collect();
    Command::Enqueue { id: EntryId([id; 16]), entry: Box::new(entry(recipients)) }
}

fn result(index: u32, state: State) -> AttemptResult {
    AttemptResult { index, state, reply: 0 }
}

fn attempted(id: u8, attempt: u32, next_ms: u64, results: Vec<AttemptResult>) -> Command {
    let replies = vec![LastReply::own(550, (5, 1, 1), "said")];
    Command::Attempted { id: EntryId([id; 16]), attempt, next_ms, replies, results, token: None, ends: false }
}

/// A leader with a fast clock leaves the log's time ahead. New entries must not wait for it.
#[test]
fn entry_is_due_by_the_earlier_clock() {
    let folder = tempfile::tempdir().unwrap();
    let store = store(folder.path());
    let due_of = |id: u8| {
        let due = read::due(&store, SHARD, u64::MAX, 10).unwrap();
        due.entries.iter().find(|(_, found)| *found == EntryId([id; 16])).map(|(time_ms, _)| *time_ms)
    };
    for (id, given_ms, log_ms, due_ms) in [(1, 500, 1000, 500), (2, 5000, 1000, 1000), (3, 0, 1000, 1000)] {
        let mut entry = entry(vec![recipient("r@example.net")]);
        entry.next_ms = given_ms;
        run(&store, log_ms, &Command::Enqueue { id: EntryId([id; 16]), entry: Box::new(entry) });
        assert_eq!(due_of(id), Some(due_ms));
        let entry = read::entry(&store, SHARD, EntryId([id; 16])).unwrap().unwrap();
        assert_eq!(entry.created_ms, log_ms, "its life is counted by the log");
    }
    run(&store, 1000, &attempted(1, 1, 9_000_000, vec![result(0, State::Pending)]));
    assert_eq!(due_of(1), Some(9_000_000));
    run(&store, 99_000_000, &Command::RetryNow { id: EntryId([1; 16]) });
    assert_eq!(due_of(1), Some(0), "at once, whatever the log's time is");
    checked(&store);
}

#[test]
fn entry_is_added_once_and_removed_when_complete() {
    let folder = tempfile::tempdir().unwrap();
    let store = store(folder.path());
    let id = EntryId([1; 16]);
    assert_eq!(run(&store, 1000, &enqueue(1, 3)), Response::Added);
    assert_eq!(run(&store, 1001, &enqueue(1, 3)), Response::Known);
    assert_eq!((references(&store), checked(&store)), (1, 1));
    let due = |now_ms| {
        let due = read::due(&store, SHARD, now_ms, 10).unwrap();
        (due.entries, due.next_ms)
    };
    assert_eq!(due(1000), (vec![(1000, id)], None));

    let results = vec![result(0, State::Passed), result(1, State::Failed), result(2, State::Pending)];
    assert_eq!(run(&store, 1100, &attempted(1, 1, 9000, results)), Response::Changed);
    let now = read::entry(&store, SHARD, id).unwrap().unwrap();
    assert_eq!((now.created_ms, now.attempts, now.next_ms), (1000, 1, 9000));
    assert_eq!((now.owing(DsnKind::Failure), now.owing(DsnKind::Success)), (vec![1], vec![]));
    // A pending DSN makes the entry due at once.
    assert_eq!(due(0), (vec![(0, id)], None));
    run(&store, 1200, &Command::DsnSent { id, kind: DsnKind::Failure, indexes: vec![1, 77] });
    assert_eq!(due(8999), (vec![], Some(9000)));
    // Final states do not change.
    run(&store, 1300, &attempted(1, 1, 9000, vec![result(0, State::Failed), result(99, State::Failed)]));
    assert_eq!(read::entry(&store, SHARD, id).unwrap().unwrap().recipients[0].state, State::Passed);
    assert_eq!(read::counters(&store, SHARD).unwrap().recipients, 1);
    checked(&store);

    run(&store, 2000, &attempted(1, 2, 9000, vec![result(2, State::Relayed)]));
    assert_eq!(read::entry(&store, SHARD, id).unwrap(), None);
    assert_eq!((references(&store), checked(&store)), (0, 0));
    assert_eq!(read::counters(&store, SHARD).unwrap().entries, 0);
    // A late repetition of a removed entry adds nothing.
    assert_eq!(run(&store, 2001, &enqueue(1, 3)), Response::Known);
    assert_eq!(run(&store, 2001, &Command::RetryNow { id }), Response::Gone);
    assert_eq!(run(&store, KNOWN_MS, &enqueue(1, 3)), Response::Known);
}

#[test]
fn old_ids_are_forgotten() {
    let folder = tempfile::tempdir().unwrap();
    let store = store(folder.path());
    for (turn, id) in (1..6_u8).enumerate() {
        let time_ms = KNOWN_MS * (10 + turn as u64);
        run(&store, time_ms, &enqueue(id, 1));
        run(&store, time_ms, &Command::Remove { id: EntryId([id; 16]), bounce: false });
        checked(&store);
    }
    // The counters, and the last two periods.
    assert_eq!(rows(&store).len(), 3);
    assert_eq!(run(&store, KNOWN_MS * 14, &enqueue(4, 1)), Response::Known);
    assert_eq!(run(&store, KNOWN_MS * 14, &enqueue(3, 1)), Response::Added);
}

#[test]
fn invalid_entries_are_rejected() {
    let folder = tempfile::tempdir().unwrap();
    let store = store(folder.path());
    assert_eq!(run(&store, 5, &enqueue(1, 0)), Response::Refused);
    let mut other = entry(vec![recipient("a@example.net")]);
    other.body = BlobHash([2; 32]);
    let other = Command::Enqueue { id: EntryId([2; 16]), entry: Box::new(other) };
    assert_eq!(run(&store, 5, &other), Response::Refused, "its body did not come with it");
    // An entry with nothing pending would stay in the queue forever.
    let mut settled = entry(vec![recipient("a@example.net")]);
    settled.recipients[0].state = State::Delivered;
    let settled = Command::Enqueue { id: EntryId([3; 16]), entry: Box::new(settled) };
    assert_eq!(run(&store, 5, &settled), Response::Refused, "nothing is left to be done");
    assert!(rows(&store).is_empty());
    let mut tx = store.transaction();
    let context = Context { time_ms: 1, index: 1, ordinal: 0, seed: [0; 16], time_in_doubt: false };
    assert!(apply(SHARD, &context, &[99], &[], &mut tx, &mut Vec::new()).is_err());
}

#[test]
fn dsns_follow_notify() {
    let on = |success, failure, delay| Some(DsnNotify::On { success, failure, delay });
    let owed = |notify, state| {
        let recipient = Recipient { notify, ..recipient("a@example.net") };
        entry(vec![]).owed(&recipient, state)
    };
    let failure = Some(DsnKind::Failure);
    let success = Some(DsnKind::Success);
    for state in [State::Failed, State::Expired] {
        assert_eq!(owed(None, state), failure);
        assert_eq!(owed(on(false, true, false), state), failure);
        assert_eq!(owed(on(true, false, true), state), None);
        assert_eq!(owed(Some(DsnNotify::Never), state), None);
    }
    for state in [State::Delivered, State::Relayed] {
        assert_eq!(owed(on(true, false, false), state), success);
        assert_eq!(owed(None, state), None);
    }
    assert_eq!(owed(on(true, true, true), State::Passed), None, "the next server tells");
    assert_eq!(owed(on(true, true, true), State::Pending), None);
    let null = Entry { reverse_path: ReversePath::Null, ..entry(vec![]) };
    assert_eq!(null.owed(&recipient("a@example.net"), State::Failed), None);
}

#[test]
fn damage_is_found() {
    let folder = tempfile::tempdir().unwrap();
    let store = store(folder.path());
    run(&store, 1000, &enqueue(1, 2));
    run(&store, 1000, &enqueue(2, 2));
    let first = EntryId([1; 16]);
    let second = EntryId([2; 16]);
    let lane = entry(vec![]).lane(0, &recipient("r@example.net"));
    let damage = |change: &dyn Fn(&mut estafette_storage::Transaction)| {
        let mut tx = store.transaction();
        change(&mut tx);
        check(&tx, SHARD, &mut |_, _| {}).unwrap().problem_count
    };
    assert_eq!(damage(&|_| {}), 0);
    assert_eq!(damage(&|tx| tx.delete(Family::Queue, key::due(SHARD, &lane, 1000, first))), 1);
    assert_eq!(damage(&|tx| tx.put(Family::Queue, key::due(SHARD, &lane, 7, first), [1])), 1);
    assert_eq!(damage(&|tx| tx.put(Family::Queue, key::due(SHARD, &lane, 1000, first), [2])), 1);
    assert_eq!(damage(&|tx| tx.put(Family::Queue, key::entry(SHARD, second), [1, 2])), 3);
    assert_eq!(damage(&|tx| tx.delete(Family::Queue, key::entry(SHARD, second))), 2);
    assert_eq!(damage(&|tx| tx.put(Family::Queue, [0, 0, 0, 3, 99], [1])), 1);
    assert_eq!(damage(&|tx| tx.delete(Family::Queue, key::counters(SHARD))), 1);
}

/// Version 2 appends the local actions to the encoding of version 1.
#[test]
fn local_actions_round_trip() {
    let limits = estafette_mailbox::AutoReplyLimits { per_day: 1, interval_ms: 300, remembered: 2 };
    let reply = AutoReply {
        by: [1; 16],
        limits,
        from: None,
        reply_to: Some(address("r@example.org")),
        subject: Some("s".into()),
        text: "t".into(),
        kind: TextKind::Html,
        files: vec!["f".into()],
    };
    let filing =
        FileTarget { target: Some(estafette_mailbox::Target::Inbox), flags: Default::default(), copy: 1 };
    let reply = Box::new(reply);
    let to = address("n@example.net");
    let from = address("r@example.org");
    let notification = crate::Notification { to, from, importance: 1, subject: "s".into(), text: "t".into() };
    let relayed = crate::RelayedCopy {
        to: address("o@example.org"),
        notify: None,
        spam_target: None,
        spam_percent: Some(3),
        is_virus_free: true,
        may_auto_reply: true,
        may_forward: false,
    };
    let local_actions = [
        (0, LocalAction::File(filing)),
        (1, LocalAction::AutoReply(reply.clone())),
        (2, LocalAction::TransferredReply([3; 16], reply)),
        (3, LocalAction::Forward(recipient("c@example.org").address)),
        (4, LocalAction::Notify(Box::new(notification))),
        (5, LocalAction::Relay(Box::new(relayed))),
    ];
    let local_actions = local_actions.into();
    let entry =
        Entry { local_actions, ..entry(vec![recipient("a@example.net"), recipient("b@example.net")]) };
    let bytes = entry.encode();
    assert_eq!(Entry::decode(&bytes), Some(entry.clone()));
    assert_eq!(Entry::decode(&bytes[..bytes.len() - 1]), None);
    let command = Command::Enqueue { id: EntryId([1; 16]), entry: Box::new(entry) };
    assert_eq!(Command::decode(&command.encode()).unwrap(), command);
}

#[derive(Clone, Debug)]
enum Step {
    Enqueue(u8, usize),
    Attempt(u8, Vec<(u32, u8)>, u64),
    DsnSent(u8, bool),
    Retry(u8),
    Remove(u8, bool),
    Pass(u64),
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let id = || 0..4_u8;
    let step = prop_oneof![
        3 => (id(), 0..4_usize).prop_map(|(id, n)| Step::Enqueue(id, n)),
        4 => (id(), proptest::collection::vec((0..5_u32, 0..6_u8), 0..4), 0..9000_u64)
            .prop_map(|(id, results, next)| Step::Attempt(id, results, next)),
        3 => (id(), any::<bool>()).prop_map(|(id, failure)| Step::DsnSent(id, failure)),
        1 => id().prop_map(Step::Retry),
        1 => (id(), any::<bool>()).prop_map(|(id, bounce)| Step::Remove(id, bounce)),
        1 => (0..KNOWN_MS).prop_map(Step::Pass),
    ];
    proptest::collection::vec(step, 0..60)
}

/// The model of an entry: for each recipient, whether it is pending and whether a bounce is due.
type Plain = Vec<(bool, bool)>;

fn state(number: u8) -> State {
    [State::Pending, State::Delivered, State::Relayed, State::Passed, State::Failed, State::Expired]
        [usize::from(number)]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]
    #[test]
    fn queue_matches_the_model(steps in steps()) {
        let one = tempfile::tempdir().unwrap();
        let two = tempfile::tempdir().unwrap();
        let stores = [store(one.path()), store(two.path())];
        let mut plain: BTreeMap<u8, Plain> = BTreeMap::new();
        let mut gone: BTreeMap<u8, u64> = BTreeMap::new();
        let mut time_ms = KNOWN_MS;
        for step in steps {
            time_ms += 1;
            let period = |time_ms: u64| time_ms / KNOWN_MS;
            let (command, want) = match step {
                Step::Pass(ms) => { time_ms += ms; continue }
                Step::Enqueue(id, n) => {
                    let known = gone.get(&id).is_some_and(|left| period(*left) + 1 >= period(time_ms));
                    let want = if known || plain.contains_key(&id) { Response::Known }
                        else if n == 0 { Response::Refused }
                        else { plain.insert(id, vec![(true, false); n]); Response::Added };
                    (enqueue(id, n), want)
                }
                Step::Attempt(id, results, next) => {
                    let want = if plain.contains_key(&id) { Response::Changed } else { Response::Gone };
                    if let Some(entry) = plain.get_mut(&id) {
                        for (index, number) in &results {
                            if let Some(recipient) = entry.get_mut(*index as usize).filter(|r| r.0) {
                                *recipient = (*number == 0, *number >= 4);
                            }
                        }
                    }
                    let results = results.into_iter().map(|(index, number)| result(index, state(number))).collect();
                    (attempted(id, 1, time_ms + next, results), want)
                }
                Step::DsnSent(id, failure) => {
                    let want = if plain.contains_key(&id) { Response::Changed } else { Response::Gone };
                    if failure && let Some(entry) = plain.get_mut(&id) {
                        entry.iter_mut().for_each(|recipient| recipient.1 = false);
                    }
                    let kind = if failure { DsnKind::Failure } else { DsnKind::Delay };
                    (Command::DsnSent { id: EntryId([id; 16]), kind, indexes: (0..9).collect() }, want)
                }
                Step::Retry(id) => {
                    let want = if plain.contains_key(&id) { Response::Changed } else { Response::Gone };
                    (Command::RetryNow { id: EntryId([id; 16]) }, want)
                }
                Step::Remove(id, bounce) => {
                    let want = if plain.contains_key(&id) { Response::Changed } else { Response::Gone };
                    if let Some(entry) = plain.get_mut(&id) {
                        entry.iter_mut().for_each(|r| *r = (false, bounce && (r.0 || r.1)));
                    }
                    (Command::Remove { id: EntryId([id; 16]), bounce }, want)
                }
            };
            plain.retain(|id, entry| {
                let stays = entry.iter().any(|(waits, owed)| *waits || *owed);
                if !stays { gone.insert(*id, time_ms); }
                stays
            });
            for store in &stores {
                prop_assert_eq!(run(store, time_ms, &command), want);
                prop_assert_eq!(checked(store), plain.len() as u64);
                prop_assert_eq!(references(store), i64::try_from(plain.len()).unwrap());
            }
            let listed = read::list(&stores[0], SHARD, None, 100).unwrap();
            let found: BTreeMap<u8, Plain> = listed.iter().map(|(id, entry)| {
                (id.0[0], entry.recipients.iter().map(|r| (r.is_pending(), r.owed.is_some())).collect())
            }).collect();
            prop_assert_eq!(&found, &plain);
            let due: BTreeSet<u8> = read::due(&stores[0], SHARD, u64::MAX, 100).unwrap().entries.iter().map(|(_, id)| id.0[0]).collect();
            prop_assert_eq!(due, plain.keys().copied().collect());
        }
        prop_assert_eq!(rows(&stores[0]), rows(&stores[1]), "equal commands, equal rows");
    }
}

#[test]
fn waiting_copies_are_bounded_for_each_account() {
    let folder = tempfile::tempdir().unwrap();
    let store = store(folder.path());
    let is_excess = |id: u8, account: u64| {
        let mut waiting = Entry { size: 30 << 20, ..entry(vec![recipient("a@example.org")]) };
        waiting.recipients[0].local = Some(estafette_types::AccountId(account));
        waiting.local_actions.insert(0, crate::LocalAction::Wait(crate::WaitingCopy::default()));
        run(&store, 1, &Command::Enqueue { id: EntryId([id; 16]), entry: Box::new(waiting) });
        read::entry(&store, SHARD, EntryId([id; 16])).unwrap().unwrap().waiting_copies().is_empty()
    };
    let first = [(1, 7), (1, 7), (2, 7), (3, 7), (4, 8)].map(|(id, account)| is_excess(id, account));
    assert_eq!(first, [false, false, false, true, false]);
    run(&store, 2, &attempted(1, 1, 0, vec![result(0, State::Delivered)]));
    assert!(!is_excess(5, 7));
    for id in 2..=5 {
        run(&store, 3, &Command::Remove { id: EntryId([id; 16]), bounce: false });
        assert_eq!(checked(&store), u64::from(5 - id));
    }
}
