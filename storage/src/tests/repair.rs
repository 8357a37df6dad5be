//! Tests that reads and the scrub detect corrupt blobs, never return their bytes, and allow repair.

use std::sync::atomic::AtomicBool;

use bytes::Bytes;

use super::{commit, flip_content, open, open_without_files, set_chunk};
use crate::blob::BlobState;
use crate::compaction::Job;
use crate::{
    Batch, Blob, BlobHash, CHUNK_BYTES, Direction, Error, Family, NewBlob, Problem, Read, Scrubbed, Store,
};

/// Returns incompressible bytes.
fn text(seed: u8, len: usize) -> Bytes {
    let mut bytes = vec![0; len];
    blake3::Hasher::new().update(&[seed]).finalize_xof().fill(&mut bytes);
    bytes.into()
}

const LENGTHS: [usize; 4] = [30, 5000, CHUNK_BYTES, 2 * CHUNK_BYTES + 700];

fn blob(seed: u8) -> NewBlob {
    NewBlob::of(vec![text(seed, LENGTHS[usize::from(seed) % LENGTHS.len()])])
}

/// Returns the blob for `seed`, written through the spool.
fn spooled(store: &Store, seed: u8) -> NewBlob {
    let mut writer = store.spool().unwrap();
    blob(seed).read(0..u64::MAX).unwrap().iter().for_each(|piece| writer.push(piece).unwrap());
    writer.finish().unwrap()
}

fn commit_blobs(store: &Store, blob: NewBlob) -> BlobHash {
    let hash = blob.hash();
    let mut batch = Batch::new();
    batch.hold_blobs(&[hash], b"log");
    batch.add_blob(blob);
    commit(store, batch, Vec::new()).unwrap();
    hash
}

/// Overwrites a chunk with different bytes that have a valid checksum.
fn corrupt(store: &Store, hash: BlobHash, chunk: u32) {
    let location = BlobState::find(store.database(), &hash).unwrap().stored().unwrap().location;
    let mut bytes = find(store, hash).value(chunk.into()).unwrap().to_vec();
    bytes[7] ^= 1;
    set_chunk(store, location, chunk, Some(&bytes));
}

fn find(store: &Store, hash: BlobHash) -> Blob {
    store.blob(&hash).unwrap().unwrap()
}

fn assert_damaged<T: std::fmt::Debug>(store: &Store, hash: BlobHash, result: &Result<T, Error>) {
    match result {
        Err(error @ Error::Damaged { location, .. }) if location.contains(&hash.to_string()) => {
            assert!(error.is_fatal());
        }
        other => panic!("{other:?}"),
    }
    assert_eq!(damaged(store), [hash]);
}

fn damaged(store: &Store) -> Vec<BlobHash> {
    store.damaged(100).into_iter().map(|(hash, _)| hash).collect()
}

fn chunks(store: &Store) -> usize {
    store.scan(Family::Blob, Vec::new()..Vec::new(), Direction::Forward).unwrap().count()
}

fn problems(store: &Store) -> Vec<Problem> {
    store.verify(Vec::new(), &mut |_| {}).unwrap().problems
}

#[test]
fn corrupt_bytes_are_never_returned() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    for seed in 0..4 {
        let hash = commit_blobs(&store, blob(seed));
        corrupt(&store, hash, 0);
        assert_damaged(&store, hash, &find(&store, hash).all());
        assert_damaged(&store, hash, &find(&store, hash).verify());
        // A range read of a single-chunk blob still reads and verifies all of it.
        let part = find(&store, hash).read(0..10);
        if blob(seed).len() <= CHUNK_BYTES as u64 {
            assert_damaged(&store, hash, &part);
            assert_damaged(&store, hash, &store.blob_with_len(hash, blob(seed).len()).read(3..5));
        } else {
            assert!(part.is_ok());
        }
        assert!(matches!(
            store.repair(NewBlob::with_hash(hash, vec![text(99, 30)])),
            Err(Error::Invalid { .. })
        ));
        assert!(matches!(store.repair(NewBlob::absent(hash, None)), Err(Error::Invalid { .. })));
        assert_eq!(damaged(&store), [hash]);
        store.repair(blob(seed)).unwrap();
        assert_eq!(damaged(&store), []);
        assert_eq!(
            find(&store, hash).all().unwrap().concat(),
            blob(seed).read(0..u64::MAX).unwrap().concat()
        );
        // The repair keeps the hold, so the blob is not garbage.
        assert_eq!(store.collect_garbage(10).unwrap().blobs, 0);
        assert_eq!(problems(&store), []);
    }
}

/// Simulates a bit flip on disk, in a content file and in a blob file.
#[test]
fn a_flipped_bit_names_the_blob() {
    [open, open_without_files].into_iter().for_each(flip_and_repair);
}

fn flip_and_repair(open: fn(&std::path::Path) -> Store) {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let hashes: Vec<BlobHash> = [1, 2, 3, 5].map(|seed| commit_blobs(&store, blob(seed))).to_vec();
    store.flush().unwrap();
    drop(store);
    flip_content(dir.path(), &text(2, CHUNK_BYTES)[5000..5050]);
    let store = open(dir.path());
    for _ in 0..2 {
        assert_damaged(&store, hashes[1], &find(&store, hashes[1]).read(0..10));
        assert_damaged(&store, hashes[1], &find(&store, hashes[1]).all());
    }
    for hash in [hashes[0], hashes[2], hashes[3]] {
        find(&store, hash).all().unwrap();
    }
    assert_eq!(damaged(&store), [hashes[1]]);
    store.repair(blob(2)).unwrap();
    drop(store);
    let store = open(dir.path());
    find(&store, hashes[1]).all().unwrap();
    assert_eq!(problems(&store), []);
}

#[test]
fn duplicates_replace_a_copy_that_no_read_has_found_corrupt() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let hashes = [2, 3].map(|seed| commit_blobs(&store, spooled(&store, seed)));
    store.flush().unwrap();
    drop(store);
    [2, 3].into_iter().for_each(|seed| flip_content(dir.path(), &text(seed, CHUNK_BYTES)[5000..5050]));
    let store = open(dir.path());
    let mut batch = Batch::new();
    let twice = spooled(&store, 3);
    [blob(2), twice.clone(), blob(3), twice].into_iter().for_each(|blob| batch.add_blob(blob));
    commit(&store, batch, Vec::new()).unwrap();
    assert_eq!(hashes.map(|hash| store.needs_repair(&hash)), [false; 2]);
    assert_eq!(problems(&store), []);
}

/// Shows why blobs are not relocated while one is corrupt. After the repair, relocation works.
#[test]
fn moving_a_damaged_blob_stops_all_writes() {
    let dir = tempfile::tempdir().unwrap();
    let store = open_without_files(dir.path());
    let hash = commit_blobs(&store, blob(2));
    store.flush().unwrap();
    drop(store);
    flip_content(dir.path(), &text(2, CHUNK_BYTES)[5000..5050]);
    let all = || Job::Relocate { share: 1.0, parts: vec![Vec::new()..Vec::new()] };
    let store = open_without_files(dir.path());
    all().run(store.database(), &AtomicBool::new(false));
    let mut batch = Batch::new();
    batch.add_blob(blob(1));
    assert!(matches!(commit(&store, batch, Vec::new()), Err(Error::Failed { .. })));
    drop(store);
    let store = open_without_files(dir.path());
    assert_damaged(&store, hash, &find(&store, hash).all());
    store.repair(blob(2)).unwrap();
    assert!(all().run(store.database(), &AtomicBool::new(false)));
    commit_blobs(&store, blob(1));
    find(&store, hash).all().unwrap();
    assert_eq!(problems(&store), []);
}

#[test]
fn spooled_and_in_memory_blobs_repair_each_other() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let brought = [commit_blobs(&store, spooled(&store, 3)), commit_blobs(&store, blob(7))];
    let before = chunks(&store);
    let readers = brought.map(|hash| find(&store, hash));
    readers.iter().for_each(|blob| drop(blob.read(0..1).unwrap()));
    corrupt(&store, brought[0], 2);
    corrupt(&store, brought[1], 1);
    let location = BlobState::find(store.database(), &brought[0]).unwrap().stored().unwrap().location;
    set_chunk(&store, location, 0, None);
    assert!(readers.iter().all(|blob| blob.all().is_err()));
    assert_eq!(damaged(&store).len(), 2);
    store.repair(blob(3)).unwrap();
    store.repair(spooled(&store, 7)).unwrap();
    // Handles that resolved the old location can read too.
    readers.iter().for_each(|blob| drop(blob.all().unwrap()));
    assert_eq!((damaged(&store), problems(&store)), (vec![], vec![]));
    commit(&store, Batch::new(), Vec::new()).unwrap();
    assert_eq!(chunks(&store), before, "nothing is left of what was there");
    for (hash, seed) in brought.into_iter().zip([3, 7]) {
        assert_eq!(hash, blob(seed).hash());
        let mut batch = Batch::new();
        batch.release_blobs(&[hash], b"log");
        store.apply_batch(batch).unwrap();
    }
    store.collect_garbage(10).unwrap();
    assert_eq!((chunks(&store), problems(&store)), (0, vec![]));
    // A collected blob is neither restored by a repair nor listed as corrupt.
    store.repair(blob(3)).unwrap();
    assert_eq!((chunks(&store), damaged(&store)), (0, vec![]));
}

#[test]
fn a_collected_blob_is_not_listed_as_damaged() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let hash = commit_blobs(&store, blob(1));
    corrupt(&store, hash, 0);
    find(&store, hash).all().unwrap_err();
    let mut batch = Batch::new();
    batch.release_blobs(&[hash], b"log");
    store.apply_batch(batch).unwrap();
    let reader = find(&store, hash);
    store.collect_garbage(10).unwrap();
    assert!(matches!(reader.all(), Err(Error::Missing { .. })));
    assert_eq!(damaged(&store), []);
}

fn scrub(store: &Store, max_bytes: u64) -> (Scrubbed, usize) {
    let mut sum = Scrubbed::default();
    let mut steps = 0;
    let mut after = None;
    while !sum.ended {
        // Resume from the saved position after each blob, as after a restart.
        let mut scrub = store.scrub(after);
        loop {
            let step = scrub.step(max_bytes).unwrap();
            assert!(step.bytes < max_bytes + CHUNK_BYTES as u64);
            steps += 1;
            sum.blobs += step.blobs;
            sum.bytes += step.bytes;
            sum.damaged += step.damaged;
            sum.missing += step.missing;
            sum.ended = step.ended;
            if step.ended || scrub.after() != after {
                break;
            }
        }
        after = scrub.after();
    }
    (sum, steps)
}

#[test]
fn the_scrub_finds_damage_in_unread_blobs() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let hashes: Vec<BlobHash> = (0..8).map(|seed| commit_blobs(&store, blob(seed))).collect();
    commit_blobs(&store, NewBlob::of(Vec::new()));
    let spooled = commit_blobs(&store, spooled(&store, 11));
    let bytes = (0..8).chain([11]).map(|seed| blob(seed).len()).sum();
    let (found, steps) = scrub(&store, 1 << 40);
    assert_eq!((found, steps), (Scrubbed { blobs: 10, bytes, damaged: 0, missing: 0, ended: true }, 1));

    commit_blobs(&store, NewBlob::absent(BlobHash([1; 32]), None));
    let mut tx = store.transaction();
    tx.add_blob_ref(BlobHash([2; 32]), 9, 1);
    tx.add_blob_ref(BlobHash([3; 32]), 9, 0);
    store.apply(tx).unwrap();
    corrupt(&store, hashes[3], 2);
    corrupt(&store, spooled, 1);
    corrupt(&store, hashes[4], 0);
    // The scrub checks these blobs although they were verified before and are cached.
    let (found, steps) = scrub(&store, 1);
    assert_eq!((found.blobs, found.damaged, found.missing), (7, 3, 2));
    assert!(steps > 12, "{steps}");
    let mut expected = vec![hashes[3], spooled, hashes[4]];
    expected.sort_unstable();
    assert_eq!(damaged(&store), expected);
    assert_eq!(store.missing(None, 9).unwrap(), [(BlobHash([1; 32]), None), (BlobHash([2; 32]), None)]);
    [3, 11, 4].into_iter().for_each(|seed| store.repair(blob(seed)).unwrap());
    let (found, _) = scrub(&store, CHUNK_BYTES as u64);
    assert_eq!((found.blobs, found.damaged, found.missing), (10, 0, 2));
    // A partly read blob is read again when the scrub resumes.
    assert!(found.bytes >= bytes);
}
