//! Tests of rebuilding a scope's reference counts from its rows.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::{commit, open, settings};
use crate::{Batch, BlobHash, CommitMode, Error, FormerCounts, NewBlob, Problem, Rebuilt, Settings, Store};

const SCOPE: u32 = 20;
const OTHER: u32 = 21;

fn blob(number: u64) -> NewBlob {
    NewBlob::of(vec![Bytes::from(format!("message {number}").into_bytes())])
}

fn put(store: &Store, numbers: impl Iterator<Item = u64>) {
    let mut batch = Batch::new();
    numbers.for_each(|number| batch.add_blob(blob(number)));
    commit(store, batch, Vec::new()).unwrap();
}

fn refer(store: &Store, number: u64, scope: u32, delta: i64) {
    let mut tx = store.transaction();
    tx.add_blob_ref(blob(number).hash(), scope, delta);
    store.apply(tx).unwrap();
}

/// Yields each blob the given number of times, not in hash order.
fn rows(wanted: &BTreeMap<u64, u64>) -> Vec<Result<(BlobHash, u64), Error>> {
    let most = wanted.values().max().copied().unwrap_or(0);
    (0..most)
        .flat_map(|round| wanted.iter().filter(move |(_, times)| **times > round).map(|(number, _)| *number))
        .map(|number| Ok((blob(number).hash(), blob(number).len())))
        .collect()
}

/// Runs the consistency check with these references and those of the other scope.
fn problems(store: &Store, wanted: &BTreeMap<u64, u64>, others: &[u64]) -> Vec<Problem> {
    let here = rows(wanted).into_iter().map(|row| row.map(|(hash, _)| (SCOPE, hash)));
    let others = others.iter().map(|number| Ok((OTHER, blob(*number).hash())));
    store.verify(here.chain(others), &mut |_| {}).unwrap().problems
}

fn to_fetch(numbers: impl Iterator<Item = u64>) -> Vec<Problem> {
    let mut hashes: Vec<BlobHash> = numbers.map(|number| blob(number).hash()).collect();
    hashes.sort_unstable();
    hashes.into_iter().map(|hash| Problem::ToFetch { hash }).collect()
}

/// Stores blobs 0 to 9. The scope refers to 0 to 4, and another scope also to 3 and 4.
fn filled(store: &Store) {
    put(store, 0..10);
    for number in 0..5 {
        refer(store, number, SCOPE, 1 + i64::try_from(number % 2).unwrap());
    }
    refer(store, 3, OTHER, 1);
    refer(store, 4, OTHER, 1);
}

#[test]
fn counters_follow_the_rows() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    filled(&store);
    // Blob 0 is unchanged, 1 gets a new count, 2 and 3 lose their references, 5 gains some, and 100
    // is not stored.
    let wanted = BTreeMap::from([(0, 1), (1, 7), (4, 1), (5, 2), (100, 3)]);
    let done = store.replace_references(SCOPE, FormerCounts::Any, rows(&wanted)).unwrap();
    assert_eq!(done, Rebuilt { references: 14, blobs: 5, changed: 5 });
    assert_eq!(store.missing(None, 9).unwrap(), [(blob(100).hash(), Some(blob(100).len()))]);
    assert_eq!(problems(&store, &wanted, &[3, 4]), to_fetch([100].into_iter()));
    // Blob 2 lost its last reference, and 6 to 9 never had one.
    assert_eq!(store.collect_garbage(100).unwrap().blobs, 5);
    assert!(store.blob(&blob(2).hash()).unwrap().is_none());
    assert!(store.blob(&blob(3).hash()).unwrap().is_some(), "another scope refers to it");
    let again = store.replace_references(SCOPE, FormerCounts::Any, rows(&wanted)).unwrap();
    assert_eq!(again, Rebuilt { changed: 0, ..done });

    let dropped = store.drop_scope(SCOPE).unwrap();
    assert_eq!(dropped, Rebuilt { references: 0, blobs: 0, changed: 5 });
    // Blob 100 is now unreferenced, so it need not be fetched.
    assert_eq!(problems(&store, &BTreeMap::new(), &[3, 4]), []);
    assert_eq!(store.collect_garbage(100).unwrap().blobs, 3);
    assert_eq!(problems(&store, &BTreeMap::new(), &[3, 4]), []);
    assert_eq!(store.missing(None, 9).unwrap(), []);
}

#[test]
fn a_new_scope_gets_its_counts_without_a_scan() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    put(&store, 0..10);
    refer(&store, 3, OTHER, 1);
    // A scan would fail at this row.
    let mut batch = Batch::new();
    batch.put(crate::Family::BlobRef, blob(9).hash(), b"unreadable");
    store.apply_batch(batch).unwrap();
    let wanted = BTreeMap::from([(3, 2), (100, 1)]);
    assert!(store.replace_references(OTHER, FormerCounts::Any, rows(&BTreeMap::from([(3, 1)]))).is_err());
    let done = store.replace_references(SCOPE, FormerCounts::None, rows(&wanted)).unwrap();
    assert_eq!(done, Rebuilt { references: 3, blobs: 2, changed: 2 });
    assert_eq!(store.missing(None, 9).unwrap(), [(blob(100).hash(), Some(blob(100).len()))]);
    let mut found = problems(&store, &wanted, &[3]);
    found.retain(|problem| !matches!(problem, Problem::Damaged { hash, .. } if *hash == blob(9).hash()));
    assert_eq!(found, to_fetch([100].into_iter()));
}

#[test]
fn an_error_of_the_rows_leaves_the_counters_alone() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    filled(&store);
    let before = BTreeMap::from([(0, 1), (1, 2), (2, 1), (3, 2), (4, 1)]);
    let mut rows = rows(&BTreeMap::from([(7, 3)]));
    rows.push(Err(Error::Closed));
    assert!(matches!(store.replace_references(SCOPE, FormerCounts::Any, rows), Err(Error::Closed)));
    assert_eq!(problems(&store, &before, &[3, 4]), []);
    let scope = store.replace_references(crate::SCOPE_LIMIT, FormerCounts::Any, []);
    assert!(matches!(scope, Err(Error::Invalid { .. })));
    // The sorted rows of the failed rebuild do not affect the next one.
    assert_eq!(store.drop_scope(SCOPE).unwrap().references, 0);
    assert_eq!(problems(&store, &BTreeMap::new(), &[3, 4]), []);
}

/// In manual commit mode, the blocking calls drive the commits themselves.
#[test]
fn works_in_manual_commit_mode() {
    let dir = tempfile::tempdir().unwrap();
    let store = Store::open(dir.path(), Settings { commit_mode: CommitMode::Manual, ..settings() }).unwrap();
    let wanted = BTreeMap::from([(1, 2)]);
    assert_eq!(store.replace_references(SCOPE, FormerCounts::Any, rows(&wanted)).unwrap().changed, 1);
    store.repair(blob(1)).unwrap();
    assert_eq!(problems(&store, &wanted, &[]), []);
}
