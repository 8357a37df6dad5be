//! Format fixtures of the log rows and the snapshot file. `codec` has another one for entries with
//! commands.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use estafette_fixture as fixture;
use estafette_storage::{Batch, Direction, Family, Read, Store};
use openraft::RaftLogReader;
use openraft::storage::RaftLogStorage;

use super::{Folder, GROUP, append, entry, open, purge};
use crate::codec::{self, Applied, log_id};
use crate::counter::{self, Counter};
use crate::keys::{self, Meta};
use crate::log::{Alive, LogBounds, Shared};
use crate::snapshot;
use crate::state::StateMachine;
use crate::types::{Entry, LogId, Membership, Payload, StoredMembership, Vote};
use crate::{Node, NodeId};

const ROWS: &str = "src/tests/fixtures/rows.hex";
const SNAPSHOT: &str = "src/tests/fixtures/snapshot.hex";

fn id(term: u64, index: u64) -> LogId {
    log_id(term, 1, index)
}

fn membership() -> Membership {
    let voters = vec![BTreeSet::from([1, 300]), BTreeSet::from([1])];
    Membership::new(voters, BTreeMap::from([(1, ()), (300, ()), (70_000, ())])).unwrap()
}

fn applied() -> Applied {
    let membership = StoredMembership::new(Some(id(2, 300)), membership());
    Applied { log_id: Some(id(2, 301)), membership, time_ms: 1_800_000_000_123 }
}

/// Returns one entry of each kind, to follow a purged entry.
fn entries() -> [Entry; 4] {
    let blank = Entry { log_id: id(1, 299), payload: Payload::Blank };
    let change = Entry { log_id: id(2, 300), payload: Payload::Membership(membership()) };
    [blank, change, entry(2, 301), entry(1 << 35, 302)]
}

/// Writes one row of each kind.
async fn write(store: &Store) {
    Node::start(store.clone(), NodeId(77), counter::settings(store.dir())).unwrap();
    let mut log = open(store);
    log.save_vote(&Vote::new_committed(1 << 35, 1)).await.unwrap();
    purge(&mut log, id(1, 298)).await;
    append(&mut log, entries()).await;
    let mut batch = Batch::new();
    batch.put(Family::RaftMeta, keys::meta(GROUP, Meta::Applied), codec::encode_applied(&applied()));
    batch.put(Family::RaftMeta, keys::meta(GROUP, Meta::Durable), codec::encode_log_id(&id(2, 300)));
    store.apply_batch(batch).unwrap();
}

/// Dumps all log and metadata rows as lines of column family, key and value.
fn dump(store: &Store) -> String {
    let mut lines = String::new();
    for family in [Family::RaftLog, Family::RaftMeta] {
        for row in store.scan(family, Vec::new()..Vec::new(), Direction::Forward).unwrap() {
            let row = row.unwrap();
            writeln!(lines, "{} {} {}", family.name(), hex::encode(&row.key), hex::encode(&row.value))
                .unwrap();
        }
    }
    lines
}

#[tokio::test]
async fn written_rows_match_the_fixture() {
    let dir = Folder::new();
    let store = counter::store(dir.path());
    write(&store).await;
    fixture::check(ROWS, dump(&store).lines());
}

#[tokio::test]
async fn fixture_rows_are_readable() {
    let dir = tempfile::tempdir().unwrap();
    let store = counter::store(dir.path());
    let mut batch = Batch::new();
    for line in fixture::read(ROWS).lines() {
        let [name, key, value] = line.splitn(3, ' ').collect::<Vec<_>>().try_into().unwrap();
        let family = Family::ALL.into_iter().find(|family| family.name() == name).unwrap();
        batch.put(family, hex::decode(key).unwrap(), hex::decode(value).unwrap());
    }
    store.apply_batch(batch).unwrap();

    assert!(
        Node::start(store.clone(), NodeId(78), counter::settings(dir.path())).is_err(),
        "it is node 77's"
    );
    Node::start(store.clone(), NodeId(77), counter::settings(dir.path())).unwrap();
    let found = LogBounds::read(&store, GROUP).unwrap();
    assert_eq!(found.vote, Some(Vote::new_committed(1 << 35, 1)));
    assert_eq!((found.purged, found.last), (Some(id(1, 298)), Some(id(1 << 35, 302))));
    let read = open(&store).get_log_reader().await.try_get_log_entries(..).await.unwrap();
    assert_eq!(read.len(), entries().len());
    for (read, written) in read.iter().zip(entries()) {
        assert_eq!(read.log_id, written.log_id);
        match (&read.payload, &written.payload) {
            (Payload::Blank, Payload::Blank) => {}
            (Payload::Membership(read), Payload::Membership(written)) => assert_eq!(read, written),
            (Payload::Normal(read), Payload::Normal(written)) => assert_eq!(read.commands, written.commands),
            other => panic!("{other:?}"),
        }
    }
    let row = |what| store.read(Family::RaftMeta, &keys::meta(GROUP, what)).unwrap().unwrap();
    assert_eq!(codec::decode_applied(&row(Meta::Applied)).unwrap(), applied());
    assert_eq!(codec::decode_log_id(&row(Meta::Durable)).unwrap(), id(2, 300));
    // A row that is not a record is rejected.
    for line in fixture::read(ROWS).lines().filter(|line| line.starts_with("raft_log")) {
        let mut other = hex::decode(line.rsplit(' ').next().unwrap()).unwrap();
        other[0] = 2;
        assert!(codec::decode_entry(1, &other).is_err() && codec::decode_entry_id(1, &other).is_err());
    }
}

/// Opens the state machine of a store.
fn state(store: &Store) -> StateMachine {
    let settings = counter::settings(store.dir());
    let (shared, _log) = Shared::open(store, GROUP, &settings, Alive::new().0, Default::default()).unwrap();
    StateMachine::open(shared, Box::new(Counter::new(7)), settings.snapshots, Alive::new().0).unwrap()
}

/// Two peers may need a snapshot at the same time, and writing the second file unlinks the first.
#[tokio::test]
async fn a_snapshot_stays_readable_when_a_newer_one_is_written() {
    let folder = tempfile::tempdir().unwrap();
    let store = counter::store(folder.path());
    let settings = counter::settings(folder.path());
    let (shared, _log) = Shared::open(&store, GROUP, &settings, Alive::new().0, Default::default()).unwrap();
    let write = |index| {
        let applied = Applied { log_id: Some(log_id(1, 1, index)), ..applied() };
        let mut batch = Batch::new();
        batch.put(Family::RaftMeta, keys::meta(GROUP, Meta::Applied), codec::encode_applied(&applied));
        store.apply_batch(batch).unwrap();
        snapshot::write_exclusive(&shared, &settings.snapshots, &state(&store).rows()).unwrap()
    };
    let (first, mut file) = write(7);
    let whole = std::fs::read(&first).unwrap();
    let (second, _) = write(8);
    assert!(!first.exists() && second.exists());
    let mut read = Vec::new();
    std::io::Read::read_to_end(&mut file, &mut read).unwrap();
    assert_eq!(read, whole);
}

#[tokio::test]
async fn a_snapshot_matches_the_fixture() {
    let from = tempfile::tempdir().unwrap();
    let to = tempfile::tempdir().unwrap();
    let store = counter::store(from.path());
    let mut batch = Batch::new();
    batch.put(Family::RaftMeta, keys::meta(GROUP, Meta::Applied), codec::encode_applied(&applied()));
    batch.put(Family::Row, Counter::key(7, 1), [1; 44]);
    batch.put(Family::Row, Counter::key(7, 1 << 60), [2; 44]);
    store.apply_batch(batch).unwrap();
    let path = snapshot::write(&from.path().join("snapshots"), GROUP, &state(&store).rows()).unwrap();
    let now = hex::encode(std::fs::read(path).unwrap());
    fixture::check(SNAPSHOT, [now]);

    let path = to.path().join("received");
    std::fs::write(&path, hex::decode(fixture::read(SNAPSHOT).trim()).unwrap()).unwrap();
    let reader = snapshot::Reader::open(&path, GROUP).unwrap();
    assert_eq!(reader.applied, applied());
    let other = counter::store(to.path());
    let settings = counter::settings(to.path());
    let (shared, _log) = Shared::open(&other, GROUP, &settings, Alive::new().0, Default::default()).unwrap();
    let ranges = state(&other).rows().ranges;
    snapshot::replace_rows(&shared, reader, &ranges).unwrap();
    other.apply_batch(snapshot::installed(GROUP, &applied())).unwrap();
    let sum = |store: &Store| snapshot::checksum(&state(store).rows()).unwrap();
    assert_eq!(sum(&other), sum(&store));
    assert_eq!(sum(&other).rows, 2);
}
