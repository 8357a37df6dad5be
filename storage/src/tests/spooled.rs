//! Tests that spooled blobs are committed atomically, deduplicated, and deleted when abandoned.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::Path;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use bytes::Bytes;

use super::{commit, commit_blobs, copy, mark, open, open_without_files, release, set_chunk, settings};
use crate::blob::Location;
use crate::compaction::{BlobFiles, Job};
use crate::spool::{IN_FLIGHT, find_abandoned};
use crate::{Batch, BlobHash, CHUNK_BYTES, Direction, Error, Family, NewBlob, Read, Settings, Store};

const LEN: usize = 3 * CHUNK_BYTES + 77;

fn text(seed: u8) -> Bytes {
    super::noise(seed.into(), LEN).into()
}

fn hash(seed: u8) -> BlobHash {
    BlobHash::of(&[text(seed)])
}

fn spooled(store: &Store, seed: u8, piece_len: usize) -> NewBlob {
    let mut writer = store.spool().unwrap();
    text(seed).chunks(piece_len).for_each(|piece| writer.push(piece).unwrap());
    writer.finish().unwrap()
}

/// Waits until previously abandoned blobs have been deleted.
fn settle(store: &Store) {
    commit(store, Batch::new(), Vec::new()).unwrap();
}

fn chunks(store: &Store) -> usize {
    store.scan(Family::Blob, Vec::new()..Vec::new(), Direction::Forward).unwrap().count()
}

fn internal_rows(store: &Store, kind: u8) -> usize {
    let database = store.database();
    let rows = database.db().iterator_cf(database.internal(), rocksdb::IteratorMode::Start);
    rows.filter(|row| row.as_ref().unwrap().0[0] == kind).count()
}

/// Runs the consistency check, which must pass, and returns the number of in-flight blobs.
fn in_flight(store: &Store) -> u64 {
    let report = store.verify(Vec::new(), &mut |_| {}).unwrap();
    assert_eq!(report.problems, []);
    report.in_flight
}

#[test]
fn a_spooled_blob_is_committed_and_read_by_range() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    for (seed, piece_len) in [(1, 1000), (2, CHUNK_BYTES), (3, LEN), (4, CHUNK_BYTES + 1)] {
        let blob = spooled(&store, seed, piece_len);
        assert_eq!((blob.hash(), blob.len()), (hash(seed), LEN as u64));
        assert!(blob.memory_bytes() == 0, "it lies in the store");
        assert!(store.blob(&hash(seed)).unwrap().is_none(), "invisible before the commit");
        commit_blobs(&store, &[blob], b"log");
        let text = text(seed);
        for found in [store.blob(&hash(seed)).unwrap().unwrap(), store.blob_with_len(hash(seed), LEN as u64)]
        {
            found.verify().unwrap();
            for (from, to) in [(0, LEN), (CHUNK_BYTES - 1, CHUNK_BYTES + 1), (LEN - 1, LEN + 9), (LEN, LEN)] {
                let got = found.read(from as u64..to as u64).unwrap().concat();
                assert_eq!(got, text[from..to.min(LEN)], "{from}..{to}");
            }
        }
    }
    assert_eq!(in_flight(&store), 0);
    assert_eq!((internal_rows(&store, IN_FLIGHT), chunks(&store)), (0, 16));
    release(&store, hash(1), b"log");
    assert_eq!(store.collect_garbage(10).unwrap().blobs, 1);
    assert_eq!(chunks(&store), 12);
    assert_eq!(in_flight(&store), 0);
}

#[test]
fn a_short_blob_is_not_spooled() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let mut writer = store.spool().unwrap();
    writer.push(b"Subject: x\r\n\r\n").unwrap();
    assert_eq!((writer.len(), internal_rows(&store, IN_FLIGHT)), (14, 0));
    let blob = writer.finish().unwrap();
    assert_eq!(blob.memory_bytes(), 14);
    commit_blobs(&store, std::slice::from_ref(&blob), b"log");
    assert_eq!(store.blob(&blob.hash()).unwrap().unwrap().len(), 14);
    // A blob of exactly one chunk is spooled, so its location must be looked up.
    let mut writer = store.spool().unwrap();
    writer.push(&[7; CHUNK_BYTES]).unwrap();
    let blob = writer.finish().unwrap();
    commit_blobs(&store, std::slice::from_ref(&blob), b"log");
    store.blob_with_len(blob.hash(), CHUNK_BYTES as u64).verify().unwrap();
}

#[test]
fn a_new_blob_is_read_wherever_it_is() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let pieces = |seed| text(seed).chunks(70_001).map(Bytes::copy_from_slice).collect();
    let memory = NewBlob::of(pieces(1));
    let taken = spooled(&store, 2, LEN);
    let refused = spooled(&store, 1, 4000);
    let read = |blob: &NewBlob, seed| {
        let text = text(seed);
        let chunk = CHUNK_BYTES;
        for (from, to) in [
            (0, LEN),
            (0, 1),
            (70_000, 70_002),
            (70_001, 140_002),
            (chunk - 1, chunk + 1),
            (LEN - 1, LEN + 9),
            (LEN, LEN),
        ] {
            let got = blob.read(from as u64..to as u64).unwrap().concat();
            assert_eq!(got, text[from..to.min(LEN)], "{from}..{to} of {blob:?}");
        }
        assert!(blob.read(LEN as u64 + 5..LEN as u64 + 9).unwrap().is_empty());
    };
    let all = [(&memory, 1), (&taken, 2), (&refused, 1)];
    all.iter().for_each(|(blob, seed)| read(blob, *seed));
    commit_blobs(&store, &[memory.clone(), taken.clone(), refused.clone()], b"log");
    // The last blob is a duplicate of a stored one, and is still readable at its spool location.
    all.iter().for_each(|(blob, seed)| read(blob, *seed));
    let stored = NewBlob::stored(&store.blob(&hash(2)).unwrap().unwrap());
    read(&stored, 2);
    assert!(stored.structure().is_none());
    assert_eq!(stored.with_structure(Bytes::from_static(b"row")).structure().unwrap(), "row");
}

#[test]
fn abandoned_blobs_are_deleted() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let mut aborted = store.spool().unwrap();
    aborted.push(&text(1)).unwrap();
    let refused = spooled(&store, 2, LEN);
    assert_eq!((in_flight(&store), chunks(&store)), (2, 7));
    drop(aborted);
    settle(&store);
    assert_eq!((in_flight(&store), chunks(&store)), (1, 4));
    drop(refused);
    settle(&store);
    assert_eq!((in_flight(&store), chunks(&store)), (0, 0));
}

#[test]
fn equal_blobs_are_shared_whichever_came_first() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let memory = |seed| NewBlob::of(vec![text(seed)]);
    // Cover one batch and two, with the spooled copy first and last.
    commit_blobs(&store, &[spooled(&store, 1, 5000), spooled(&store, 1, LEN), memory(1)], b"1");
    commit_blobs(&store, &[spooled(&store, 1, 9000), memory(1)], b"2");
    commit_blobs(&store, &[memory(2)], b"3");
    commit_blobs(&store, &[spooled(&store, 2, LEN)], b"4");
    settle(&store);
    assert_eq!((chunks(&store), in_flight(&store)), (8, 0));
    for seed in [1, 2] {
        store.blob(&hash(seed)).unwrap().unwrap().verify().unwrap();
    }
}

/// A message for two shards is referenced by two commits.
#[test]
fn several_commits_share_one_spooled_blob() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    for equal_first in [false, true] {
        let blob = spooled(&store, 1, LEN);
        if equal_first {
            commit_blobs(&store, &[NewBlob::of(vec![text(1)])], b"0");
            release(&store, blob.hash(), b"0");
        }
        commit_blobs(&store, std::slice::from_ref(&blob), b"1");
        release(&store, blob.hash(), b"1");
        assert_eq!(store.collect_garbage(10).unwrap().blobs, 0, "another commit may still name it");
        commit_blobs(&store, std::slice::from_ref(&blob), b"2");
        store.blob(&blob.hash()).unwrap().unwrap().verify().unwrap();
        release(&store, blob.hash(), b"2");
        let hash = blob.hash();
        drop(blob);
        settle(&store);
        store.collect_garbage(10).unwrap();
        assert!(store.blob(&hash).unwrap().is_none());
        assert_eq!((chunks(&store), in_flight(&store)), (0, 0));
    }
}

/// The structure row is stored with the first copy of a blob, and deleted with the blob.
#[test]
fn the_structure_row_follows_its_blob() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let row = |text: &'static [u8]| Bytes::from_static(text);
    commit_blobs(&store, &[spooled(&store, 1, LEN).with_structure(row(b"one"))], b"1");
    commit_blobs(&store, &[spooled(&store, 1, LEN).with_structure(row(b"two"))], b"1");
    assert_eq!(store.read(Family::Structure, &hash(1).0).unwrap().unwrap(), b"one"[..]);
    drop(spooled(&store, 2, LEN).with_structure(row(b"three")));
    settle(&store);
    assert!(store.read(Family::Structure, &hash(2).0).unwrap().is_none());
    release(&store, hash(1), b"1");
    store.collect_garbage(10).unwrap();
    assert!(store.read(Family::Structure, &hash(1).0).unwrap().is_none());
}

#[test]
fn a_stored_blob_is_not_written_again() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    commit_blobs(&store, &[spooled(&store, 1, LEN)], b"1");
    let stored = NewBlob::stored(&store.blob(&hash(1)).unwrap().unwrap());
    commit_blobs(&store, std::slice::from_ref(&stored), b"2");
    assert_eq!((stored.memory_bytes(), chunks(&store)), (0, 4));
    for holder in [b"1", b"2"] {
        release(&store, hash(1), holder);
    }
    assert_eq!(store.collect_garbage(10).unwrap().blobs, 1);
    let mut batch = Batch::new();
    batch.add_blob(stored);
    assert!(matches!(commit(&store, batch, Vec::new()), Err(Error::Damaged { .. })));
}

/// On a full disk the writer gets an error, and its chunks are deleted.
#[test]
fn a_full_disk_fails_the_writer_and_frees_its_chunks() {
    let dir = tempfile::tempdir().unwrap();
    let mut store = open(dir.path());
    let mut writer = store.spool().unwrap();
    writer.push(&text(1)).unwrap();
    drop((writer, store));
    store = Store::open(dir.path(), Settings { min_free_bytes: u64::MAX, ..settings() }).unwrap();
    let mut writer = store.spool().unwrap();
    assert!(matches!(writer.push(&text(1)), Err(Error::Full { .. })));
    drop(writer);
    settle(&store);
    assert_eq!(chunks(&store), 0);
}

/// Simulates crashes by truncating the write-ahead log at various offsets.
#[test]
fn a_crash_while_spooling_leaves_nothing() {
    [open, open_without_files].into_iter().for_each(crash_while_spooling);
}

fn crash_while_spooling(open: fn(&Path) -> Store) {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path().join("store").as_path());
    let mut batch = Batch::new();
    let first = spooled(&store, 1, LEN);
    batch.hold_blobs(&[first.hash()], b"log");
    batch.add_blob(first);
    commit(&store, batch, vec![mark(1)]).unwrap();
    let acknowledged = log_len(store.dir());
    let content_before = store.database().content().disk_bytes();
    let mut aborted = store.spool().unwrap();
    aborted.push(&text(2)).unwrap();
    let _finished = spooled(&store, 3, LEN);
    let end = log_len(store.dir());
    let appended = store.database().content().disk_bytes() - content_before;
    assert!(end > acknowledged);
    assert!(end + appended > acknowledged + 6 * CHUNK_BYTES as u64);
    let cuts = (0..=12).map(|step| acknowledged + (end - acknowledged) * step / 12);
    for (number, len) in cuts.enumerate() {
        let crashed = dir.path().join(number.to_string());
        copy(store.dir(), &crashed);
        std::fs::OpenOptions::new().write(true).open(log(&crashed)).unwrap().set_len(len).unwrap();
        let store = open(&crashed);
        settle(&store);
        assert_eq!(find_abandoned(store.database()).unwrap().len(), 0);
        assert_eq!((chunks(&store), in_flight(&store)), (4, 0), "cut at {len} of {end}");
        store.blob(&hash(1)).unwrap().unwrap().verify().unwrap();
        assert!(store.blob(&hash(3)).unwrap().is_none());
    }
}

fn log(dir: &Path) -> std::path::PathBuf {
    crate::wal::logs(&dir.join("db")).unwrap().pop().unwrap()
}

/// Returns the length of the log without its preallocated tail.
fn log_len(dir: &Path) -> u64 {
    let bytes = std::fs::read(log(dir)).unwrap();
    bytes.len() as u64 - bytes.iter().rev().take_while(|byte| **byte == 0).count() as u64
}

/// The consistency check reports the problems of spooled blobs.
#[test]
fn the_check_covers_spool_locations() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let locations = [[0x10; 32], [0x90; 32], [0xF0; 32]];
    for (seed, location) in (1..).zip(locations) {
        let mut writer = store.spool_at(location);
        writer.push(&text(seed)).unwrap();
        commit_blobs(&store, &[writer.finish().unwrap()], b"log");
    }
    assert_eq!(in_flight(&store), 0);
    let database = store.database();
    set_chunk(&store, Location(locations[0]), 2, None);
    set_chunk(&store, Location(locations[1]), 3, Some(&[0; 77]));
    set_chunk(&store, Location([0x50; 32]), 0, Some(&[0; 77]));
    // Delete the metadata row of the third blob.
    database.db().delete_cf(database.handle(Family::BlobRef), hash(3).0).unwrap();
    let report = store.verify(Vec::new(), &mut |_| {}).unwrap();
    let mut found: Vec<String> = report.problems.iter().map(|problem| format!("{problem:?}")).collect();
    found.sort();
    assert_eq!(found.len(), 5, "{found:#?}");
    assert!(found[0].contains("Damaged") && found[1].contains("Damaged"));
    assert!(found[0].contains(&hash(1).to_string()) || found[1].contains(&hash(1).to_string()));
    assert!(found[2].contains("Missing") && found[2].contains(&hash(3).to_string()));
    assert!(found[3].starts_with("StrayChunk { key: [240") && found[4].starts_with("StrayChunk { key: [80"));
}

/// Many threads spool concurrently, and commit or abandon their blobs.
#[test]
fn many_at_once() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    std::thread::scope(|scope| {
        for seed in 1..=8 {
            let store = &store;
            scope.spawn(move || {
                for round in 0..4_u8 {
                    let blob = spooled(store, seed, 40_000);
                    if round % 2 == 0 {
                        commit_blobs(store, &[blob], &[seed, round]);
                    }
                }
            });
        }
    });
    settle(&store);
    assert_eq!((chunks(&store), in_flight(&store)), (32, 0));
}

/// Returns the names and sizes of the blob files.
fn blob_files(store: &Store) -> BTreeMap<OsString, u64> {
    let files = std::fs::read_dir(store.dir().join("db")).unwrap().map(|file| file.unwrap());
    let blobs = files.filter(|file| file.path().extension().is_some_and(|e| e == "blob"));
    // A file may be deleted during the listing.
    blobs.filter_map(|file| Some((file.file_name(), file.metadata().ok()?.len()))).collect()
}

fn noise(blobs: u64, chunks: usize, mut each: impl FnMut(&[Vec<u8>])) {
    for seed in 0..blobs {
        let mut noise = blake3::Hasher::new().update(&seed.to_be_bytes()).finalize_xof();
        let blob: Vec<Vec<u8>> = (0..chunks)
            .map(|_| {
                let mut chunk = vec![0; CHUNK_BYTES];
                noise.fill(&mut chunk);
                chunk
            })
            .collect();
        each(&blob);
    }
}

/// When space is scarce, abandoned blobs are reclaimed without further writes, even if each is
/// small. Live blobs are not rewritten.
#[test]
fn abandoned_blobs_are_reclaimed_without_rewriting_live_ones() {
    const MIB_20: u64 = 80 * CHUNK_BYTES as u64;
    let dir = tempfile::tempdir().unwrap();
    let disk = rustix::fs::statvfs(dir.path()).unwrap();
    let free_bytes = disk.f_bavail * disk.f_frsize;
    let scarce = Settings { min_free_bytes: free_bytes / 5 * 3, ..settings() };
    let store = Store::open(dir.path(), scarce).unwrap();
    noise(10, 40, |blob| {
        let blob = NewBlob::of(blob.iter().map(|chunk| Bytes::copy_from_slice(chunk)).collect());
        commit_blobs(&store, &[blob], b"log");
    });
    // Flush, so that the live blobs get their own files. A file is deleted only when all of it is
    // garbage.
    store.flush().unwrap();
    let kept = blob_files(&store);
    assert!(kept.values().sum::<u64>() >= 5 * MIB_20);
    let mut given_up = Vec::new();
    noise(16, 20, |blob| {
        let mut writer = store.spool().unwrap();
        blob.iter().for_each(|chunk| writer.push(chunk).unwrap());
        given_up.push(writer);
    });
    store.flush().unwrap();
    assert!(blob_files(&store).len() > kept.len());
    // The committer drops them in a callback, so no job can begin when only some of them are deleted.
    store.commit(Batch::new(), Vec::new(), move |_| drop(given_up));
    settle(&store);
    let end = Instant::now() + Duration::from_secs(120);
    while blob_files(&store) != kept {
        assert!(Instant::now() < end, "{:?} are there, expected {kept:?}", blob_files(&store));
        std::thread::sleep(Duration::from_millis(50));
    }
    assert_eq!(in_flight(&store), 0);
}

/// The store relocates the live blobs out of files that are mostly garbage, and deletes those
/// files.
#[test]
fn partly_used_blob_files_are_compacted() {
    const BLOBS: usize = 48;
    const WANTED_BYTES: u64 = (BLOBS / 4 * 20 * CHUNK_BYTES) as u64;
    let dir = tempfile::tempdir().unwrap();
    let store = open_without_files(dir.path());
    let mut hashes = Vec::new();
    noise(BLOBS as u64, 20, |blob| {
        let blob = NewBlob::of(blob.iter().map(|chunk| Bytes::copy_from_slice(chunk)).collect());
        hashes.push(blob.hash());
        commit_blobs(&store, &[blob], b"log");
    });
    for hash in hashes.iter().enumerate().filter(|(number, _)| number % 4 != 0).map(|(_, hash)| *hash) {
        release(&store, hash, b"log");
    }
    assert_eq!(store.collect_garbage(100).unwrap().blobs, BLOBS / 4 * 3);
    let database = store.database();
    let never = AtomicBool::new(false);
    assert!(Job::DropGarbage(BlobFiles::of(database).parts()).run(database, &never));
    let bytes = |store: &Store| blob_files(store).values().sum::<u64>();
    let end = Instant::now() + Duration::from_secs(120);
    while bytes(&store) >= WANTED_BYTES * 5 / 4 {
        assert!(Instant::now() < end, "{} bytes are there for {WANTED_BYTES}", bytes(&store));
        std::thread::sleep(Duration::from_millis(50));
    }
    for (number, hash) in hashes.iter().enumerate() {
        match store.blob(hash).unwrap() {
            Some(blob) => blob.verify().unwrap(),
            None => assert_ne!(number % 4, 0),
        }
    }
    assert_eq!(BlobFiles::of(database).share_to_relocate(u64::MAX, true), None);
}

/// Blobs left by a crash are deleted without being read.
#[test]
fn unreadable_in_flight_blobs_are_deleted_after_a_crash() {
    let dir = tempfile::tempdir().unwrap();
    let store = open_without_files(&dir.path().join("store"));
    let mut writer = store.spool().unwrap();
    noise(1, 20, |blob| blob.iter().for_each(|chunk| writer.push(chunk).unwrap()));
    store.flush().unwrap();
    let crashed = dir.path().join("crashed");
    copy(store.dir(), &crashed);
    for file in std::fs::read_dir(crashed.join("db")).unwrap().map(|file| file.unwrap().path()) {
        if file.extension().is_some_and(|e| e == "blob") {
            let mut bytes = std::fs::read(&file).unwrap();
            let middle = bytes.len() / 2;
            bytes[middle..middle + 100].fill(0);
            std::fs::write(&file, bytes).unwrap();
        }
    }
    let store = open_without_files(&crashed);
    settle(&store);
    assert_eq!(find_abandoned(store.database()).unwrap().len(), 0);
    assert_eq!((chunks(&store), in_flight(&store)), (0, 0));
}

#[test]
fn the_spool_size_limit_is_enforced() {
    let dir = tempfile::tempdir().unwrap();
    let most = Settings { spool_max_bytes: 4 * CHUNK_BYTES as u64, ..settings() };
    let store = Store::open(dir.path(), most).unwrap();
    let first = spooled(&store, 1, 2 * CHUNK_BYTES);
    let mut second = store.spool().unwrap();
    assert!(matches!(second.push(&text(2)), Err(Error::Busy { .. })));
    assert!(matches!(second.push(&text(2)), Err(Error::Invalid { .. })), "it has a hole");
    assert!(matches!(second.finish(), Err(Error::Invalid { .. })));
    commit_blobs(&store, &[first], b"log");
    // Wait until the committer has dropped the batch, which releases its spool quota.
    settle(&store);
    commit_blobs(&store, &[spooled(&store, 2, LEN)], b"log");
    settle(&store);
    assert_eq!(in_flight(&store), 0);
}
