//! Tests that the consistency check reports every problem and no false ones.

use std::path::Path;

use bytes::Bytes;

use super::{commit, flip_content, open, open_without_files, set_chunk};
use crate::{Batch, BlobHash, CHUNK_BYTES, Error, Family, Problem, Report, Store};

fn pieces(number: u8) -> Vec<Bytes> {
    let len = if number.is_multiple_of(2) { 40 } else { 2 * CHUNK_BYTES + usize::from(number) };
    vec![Bytes::from(vec![number; len])]
}

fn hash(number: u8) -> BlobHash {
    BlobHash::of(&pieces(number))
}

/// Stores five blobs. Blob n has n references from shard 1, and one from shard 2 if n is odd.
fn filled(store: &Store) -> Vec<Result<(u32, BlobHash), Error>> {
    let mut references = Vec::new();
    for number in 1..=5 {
        let mut batch = Batch::new();
        batch.put_blob(hash(number), &pieces(number));
        batch.hold_blobs(&[hash(number)], b"log");
        commit(store, batch, Vec::new()).unwrap();
        let mut tx = store.transaction();
        tx.add_blob_ref(hash(number), 1, i64::from(number));
        references.extend((0..number).map(|_| Ok((1, hash(number)))));
        if number % 2 == 1 {
            tx.add_blob_ref(hash(number), 2, 1);
            references.push(Ok((2, hash(number))));
        }
        if number != 3 {
            tx.release_blobs(&[hash(number)], b"log");
        }
        store.apply(tx).unwrap();
    }
    references
}

fn verify(store: &Store, references: Vec<Result<(u32, BlobHash), Error>>) -> Report {
    let mut last = 0;
    let report = store.view().verify(references, &mut |progress| last = progress.blobs).unwrap();
    assert_eq!(last, report.blobs);
    report
}

#[test]
fn whole() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let references = filled(&store);
    let report = verify(&store, references);
    assert_eq!(report.problems, []);
    assert_eq!((report.blobs, report.references, report.holds), (5, 18, 1));
    assert_eq!(report.bytes, (1..=5).map(|n| pieces(n)[0].len() as u64).sum::<u64>());
}

#[test]
fn wrong_counts_and_missing_blobs_are_reported() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let mut references = filled(&store);
    references.pop();
    references.push(Ok((1, hash(2))));
    references.push(Ok((9, hash(77))));
    let report = verify(&store, references);
    let mut expected = vec![
        Problem::WrongCount { hash: hash(5), scope: 2, stored: 1, counted: 0 },
        Problem::WrongCount { hash: hash(2), scope: 1, stored: 2, counted: 3 },
        Problem::Missing { hash: hash(77), scope: Some(9) },
    ];
    let key = |problem: &Problem| format!("{problem:?}");
    let mut found = report.problems;
    found.sort_by_key(key);
    expected.sort_by_key(key);
    assert_eq!(found, expected);
}

#[test]
fn incomplete_blobs_are_reported() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let references = filled(&store);
    let database = store.database();
    set_chunk(&store, hash(1).into(), 1, None);
    set_chunk(&store, hash(2).into(), 0, Some(&[9; 40]));
    set_chunk(&store, hash(3).into(), 0, Some(&[3; 4]));
    set_chunk(&store, hash(50).into(), 3, Some(&[3; 4]));
    database.db().delete_cf(database.handle(Family::BlobRef), hash(4).0).unwrap();
    let report = verify(&store, references);
    let found = |hash: BlobHash| {
        report.problems.iter().filter(|p| format!("{p:?}").contains(&hash.to_string())).count()
    };
    for number in [1, 2, 3] {
        assert!(
            report
                .problems
                .iter()
                .any(|p| matches!(p, Problem::Damaged { hash: h, .. } if *h == hash(number))),
            "{number}"
        );
    }
    assert_eq!(found(hash(4)), 1, "missing: {:?}", report.problems);
    assert_eq!(found(hash(5)), 0);
    assert_eq!(report.problems.iter().filter(|p| matches!(p, Problem::StrayChunk { .. })).count(), 2);
    assert_eq!(report.problem_count, report.problems.len() as u64);
}

/// The check reports each corrupt blob, does not stop at the first, and reports nothing else.
#[test]
fn blobs_that_cannot_be_read() {
    [open, open_without_files].into_iter().for_each(check_unreadable_blobs);
}

fn check_unreadable_blobs(open: fn(&Path) -> Store) {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let blobs: Vec<Vec<Bytes>> = (1..=20_u32)
        .map(|n| vec![Bytes::from(super::noise(n.into(), CHUNK_BYTES + 4000 * usize::from(n % 3 == 0)))])
        .collect();
    let hashes: Vec<BlobHash> = blobs.iter().map(|pieces| BlobHash::of(pieces)).collect();
    for (pieces, hash) in blobs.iter().zip(&hashes) {
        let mut batch = Batch::new();
        batch.put_blob(*hash, pieces);
        batch.add_blob_ref(*hash, 1, 1);
        commit(&store, batch, Vec::new()).unwrap();
    }
    store.flush().unwrap();
    let references = || hashes.iter().map(|hash| Ok((1, *hash))).collect();
    assert_eq!(verify(&store, references()).problems, []);
    drop(store);
    let mut sorted = hashes.clone();
    sorted.sort_unstable();
    for damaged in [3, 4, 12, 19].map(|place| sorted[place]) {
        let number = hashes.iter().position(|hash| *hash == damaged).unwrap();
        flip_content(dir.path(), &blobs[number][0][100..150]);
    }
    let report = verify(&open(dir.path()), references());
    let told: Vec<_> = report
        .problems
        .iter()
        .map(|problem| match problem {
            Problem::Damaged { hash, reason } => {
                assert!(reason.contains("chunk 0: ") && reason.contains("orrupt"), "{reason}");
                *hash
            }
            other => panic!("{other:?}"),
        })
        .collect();
    assert_eq!(told, [3, 4, 12, 19].map(|place| sorted[place]));
    assert_eq!(report.blobs, 20);
}

/// Flips a bit shortly after `key` in the file with extension `kind` that contains it.
fn flip_after(dir: &Path, kind: &str, key: &[u8]) {
    for file in std::fs::read_dir(dir.join("db")).unwrap().map(|entry| entry.unwrap().path()) {
        if file.extension().is_none_or(|extension| extension != kind) {
            continue;
        }
        let mut bytes = std::fs::read(&file).unwrap();
        if let Some(place) = bytes.windows(key.len()).position(|window| window == key) {
            bytes[place + key.len() + 5] ^= 4;
            return std::fs::write(&file, bytes).unwrap();
        }
    }
    panic!("no {kind} has this key");
}

/// Rows under a range tombstone stay in the SST files, and a later compaction would fail on their
/// corruption.
#[test]
fn rows_that_were_removed_as_a_range_are_read_too() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let key = |number: u32| number.to_be_bytes().to_vec();
    let value = |number: u32| blake3::hash(&key(number)).as_bytes().to_vec();
    let mut batch = Batch::new();
    for number in 0..2_000 {
        batch.put(Family::Row, key(number), value(number));
    }
    commit(&store, batch, Vec::new()).unwrap();
    store.flush().unwrap();
    let mut batch = Batch::new();
    batch.delete_range(Family::Row, key(0)..key(1_990));
    commit(&store, batch, Vec::new()).unwrap();
    store.flush().unwrap();
    assert_eq!(verify(&store, Vec::new()).problems, []);
    drop(store);
    flip_after(dir.path(), "sst", &value(1_000)[..8]);
    let problems = verify(&open(dir.path()), Vec::new()).problems;
    assert!(
        matches!(&problems[..], [Problem::Unreadable { family, .. }] if *family == Family::Row.name()),
        "{problems:?}"
    );
}

#[test]
fn unreferenced_blobs_are_found() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let references = filled(&store);
    let database = store.database();
    let key = crate::blob::ref_key(&hash(2), 1);
    database.db().delete_cf(database.handle(Family::BlobRef), key).unwrap();
    database.db().delete_cf(database.handle(Family::BlobRef), crate::blob::candidate_key(&hash(2))).unwrap();
    let references: Vec<_> =
        references.into_iter().filter(|r| r.as_ref().is_ok_and(|(_, h)| *h != hash(2))).collect();
    let report = verify(&store, references);
    assert_eq!(report.problems, [Problem::Unreferenced { hash: hash(2), bytes: 40 }]);
}

#[test]
fn metrics_can_be_recorded() {
    let dir = tempfile::tempdir().unwrap();
    crate::record_metrics(&open(dir.path()));
}
