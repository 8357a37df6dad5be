//! Tests of leases in the state machine.

use super::*;

const FIRST: u64 = 1;
const SECOND: u64 = 2;

fn lease(token: u64, entries: &[(u8, Option<u64>)]) -> Command {
    let entries = entries.iter().map(|(id, over)| (EntryId([*id; 16]), *over)).collect();
    Command::Lease { node: token * 10, token, entries }
}

/// Applies a command as the entry of this index.
fn run_at(store: &Store, index: u64, command: &Command) -> Response {
    let mut tx = store.transaction();
    let context = Context { time_ms: 5000, index, ordinal: 0, seed: [0; 16], time_in_doubt: false };
    let response =
        apply(SHARD, &context, &command.encode(), &[BlobHash([1; 32])], &mut tx, &mut Vec::new()).unwrap();
    store.apply(tx).unwrap();
    checked(store);
    Response::decode(&response).unwrap()
}

fn holder(store: &Store, id: u8) -> Option<(u64, u64)> {
    let row = read::lease(store, SHARD, EntryId([id; 16])).unwrap();
    assert!(row.is_none_or(|row| row.node == row.token * 10));
    row.map(|row| (row.token, row.index))
}

fn pending(store: &Store, id: u8) -> usize {
    read::entry(store, SHARD, EntryId([id; 16])).unwrap().map_or(0, |entry| entry.pending().count())
}

#[test]
fn takeover_must_name_the_current_lease() {
    let folder = tempfile::tempdir().unwrap();
    let store = store(folder.path());
    for id in [1, 2] {
        run(&store, 0, &enqueue(id, 1));
    }
    run_at(&store, 7, &lease(FIRST, &[(1, None), (2, None), (9, None)]));
    assert_eq!([1, 2, 9].map(|id| holder(&store, id)), [Some((FIRST, 7)), Some((FIRST, 7)), None]);
    // A request that names no lease, or an outdated one, is not granted.
    run_at(&store, 8, &lease(SECOND, &[(1, None), (2, Some(6))]));
    assert_eq!([1, 2].map(|id| holder(&store, id)), [Some((FIRST, 7)); 2]);
    // The holder renews; a claim that was not renewed can be taken over, but once.
    run_at(&store, 9, &lease(FIRST, &[(1, None)]));
    run_at(&store, 10, &lease(SECOND, &[(1, Some(7)), (2, Some(7))]));
    assert_eq!([1, 2].map(|id| holder(&store, id)), [Some((FIRST, 9)), Some((SECOND, 10))]);
    run_at(&store, 11, &lease(FIRST, &[(2, Some(7))]));
    assert_eq!(holder(&store, 2), Some((SECOND, 10)));
}

#[test]
fn lease_ends_with_its_attempt_or_entry() {
    let folder = tempfile::tempdir().unwrap();
    let store = store(folder.path());
    run(&store, 0, &enqueue(1, 3));
    run_at(&store, 1, &lease(FIRST, &[(1, None)]));
    let part =
        |index, state, ends| attempted(1, 1, 9000, vec![result(index, state)]).under_lease(Some(FIRST), ends);
    run_at(&store, 2, &part(0, State::Relayed, false));
    assert_eq!(holder(&store, 1), Some((FIRST, 1)));
    run_at(&store, 3, &part(1, State::Pending, true));
    assert_eq!((holder(&store, 1), pending(&store, 1)), (None, 2));
    run_at(&store, 4, &lease(SECOND, &[(1, None)]));
    run_at(&store, 5, &Command::Remove { id: EntryId([1; 16]), bounce: false });
    assert_eq!(holder(&store, 1), None);
    assert_eq!(run_at(&store, 6, &lease(SECOND, &[(1, None)])), Response::Changed);
    assert_eq!(holder(&store, 1), None);
}

#[test]
fn lost_lease_records_only_deliveries() {
    let folder = tempfile::tempdir().unwrap();
    let store = store(folder.path());
    run(&store, 0, &enqueue(1, 4));
    run_at(&store, 1, &lease(FIRST, &[(1, None)]));
    run_at(&store, 2, &lease(SECOND, &[(1, Some(1))]));
    let states = [State::Relayed, State::Pending, State::Failed, State::Expired];
    let results = (0..).zip(states).map(|(index, state)| result(index, state)).collect();
    run_at(&store, 3, &attempted(1, 7, 90_000, results).under_lease(Some(FIRST), true));
    let entry = read::entry(&store, SHARD, EntryId([1; 16])).unwrap().unwrap();
    assert_eq!((entry.attempts, entry.next_ms), (0, 0), "when it is tried again is the holder's to say");
    let states: Vec<State> = entry.recipients.iter().map(|recipient| recipient.state).collect();
    assert_eq!(states, [State::Relayed, State::Pending, State::Pending, State::Pending]);
    assert_eq!(holder(&store, 1), Some((SECOND, 2)));
}
