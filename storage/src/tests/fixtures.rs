//! Golden tests for every row that the store itself writes.
//!
//! A failure here means that existing data would become unreadable. A new encoding needs a new
//! version byte and its own fixture, and these fixtures must stay.

use std::fmt::Write as _;

use bytes::Bytes;
use rocksdb::{IteratorMode, WriteBatch};

use super::{commit, content_files, mark, open_without_files, settings};
use crate::blob::candidate_key;
use crate::gc::{self, BlobRecord};
use crate::watermark::{Watermark, WatermarkFile};
use crate::{
    Batch, BlobHash, CHUNK_BYTES, CommitMode, Family, Key, Mark, NewBlob, Problem, Read, Settings,
    SpoolWriter, Store, count,
};

const ROWS: &str = include_str!("fixtures/rows_1.hex");
const WATERMARK: &str = include_str!("fixtures/watermark_1.hex");
/// The rows of spooled blobs, which use version 2 of the blob row.
const SPOOLED_ROWS: &str = include_str!("fixtures/rows_2.hex");
/// The rows of missing blobs, which use version 3 of the blob row.
const MISSING_ROWS: &str = include_str!("fixtures/rows_3.hex");
/// The rows and the files of a store with content files.
const CONTENT_ROWS: &str = include_str!("fixtures/rows_4.hex");
const CONTENT_FILES: &str = include_str!("fixtures/content_1.hex");
/// The time at which the second blob became a GC candidate.
const CANDIDATE_MS: u64 = 1_700_000_000_123;

fn message() -> Vec<Bytes> {
    vec![Bytes::from_static(b"Subject: fixture\r\n\r\nhello\r\n")]
}

/// Returns a blob of two chunks.
fn large() -> Vec<Bytes> {
    vec![Bytes::from(vec![b'x'; CHUNK_BYTES]), Bytes::from_static(b"end")]
}

/// Writes one row of each kind.
fn write(store: &Store) {
    let message = message();
    let large = large();
    let mut batch = Batch::new();
    batch.put_blob(BlobHash::of(&message), &message);
    batch.hold_blobs(&[BlobHash::of(&message)], b"holder");
    batch.put_blob(BlobHash::of(&large), &large);
    batch.add_blob_ref(BlobHash::of(&large), 7, 3);
    batch.merge_add(Family::Row, Key::new().u8(1).u32(2).u64(3).bytes(b"counter"), -5);
    commit(store, batch, vec![mark(1)]).unwrap();
    let mut batch = Batch::new();
    batch.merge_add(Family::Row, Key::new().u8(1).u32(2).u64(3).bytes(b"counter"), 300);
    batch.add_blob_ref(BlobHash::of(&large), 0x0102_0304, 1);
    commit(store, batch, vec![mark(2)]).unwrap();
    let mut out = WriteBatch::default();
    gc::write_candidate(store.database(), &mut out, &BlobHash::of(&large), CANDIDATE_MS);
    store.database().write(out).unwrap();
}

/// Dumps all rows as lines of column family, key and value.
fn dump(store: &Store) -> String {
    let database = store.database();
    let internal = [("default", database.internal())];
    let mut lines = String::new();
    for (name, handle) in internal.into_iter().chain(Family::ALL.map(|f| (f.name(), database.handle(f)))) {
        for row in database.db().iterator_cf(handle, IteratorMode::Start) {
            let (key, value) = row.unwrap();
            let value = hex::encode(value);
            writeln!(lines, "{name} {} {value}", hex::encode(&key)).unwrap();
        }
    }
    lines
}

/// Creates a store with exactly the rows of a fixture.
fn planted(dir: &std::path::Path, rows: &str) -> Store {
    let store = open_without_files(dir);
    let database = store.database();
    for line in rows.lines() {
        let [name, key, value] = line.splitn(3, ' ').collect::<Vec<_>>().try_into().unwrap();
        let family = Family::ALL.into_iter().find(|family| family.name() == name);
        let handle = family.map_or(database.internal(), |family| database.handle(family));
        let value = hex::decode(value).unwrap();
        database.db().put_cf(handle, hex::decode(key).unwrap(), value).unwrap();
    }
    store
}

#[test]
fn written_rows_match_the_fixture() {
    let dir = tempfile::tempdir().unwrap();
    let store = open_without_files(dir.path());
    write(&store);
    let rows = dump(&store);
    assert_eq!(rows, ROWS, "the rows now:\n{rows}");
    assert_eq!(std::fs::read_to_string(dir.path().join("FORMAT")).unwrap(), "12\n");
}

#[test]
fn fixture_rows_are_readable() {
    let dir = tempfile::tempdir().unwrap();
    let store = planted(dir.path(), ROWS);
    let message_hash = BlobHash::of(&message());
    let large_hash = BlobHash::of(&large());
    for (hash, pieces) in [(message_hash, message()), (large_hash, large())] {
        let blob = store.blob(&hash).unwrap().unwrap();
        assert_eq!(blob.all().unwrap().concat(), pieces.concat());
        blob.verify().unwrap();
    }
    let holds = crate::holds::load(store.database(), None).unwrap();
    let named = |hash| BlobRecord::load(store.database(), &hash, &holds).unwrap().unwrap();
    let of_message = named(message_hash);
    assert_eq!(
        (of_message.stored.unwrap().len, of_message.referrers.holds, of_message.referrers.references),
        (27, 1, Vec::new())
    );
    let of_large = named(large_hash);
    assert_eq!((of_large.stored.unwrap().len, of_large.referrers.holds), (CHUNK_BYTES as u64 + 3, 0));
    assert_eq!(of_large.referrers.references, [(7, 3), (0x0102_0304, 1)]);
    assert_eq!(of_large.referrers.candidate_ms, Some(CANDIDATE_MS));
    assert!(store.read(Family::BlobRef, &candidate_key(&large_hash)).unwrap().is_some());
    let counter = Key::new().u8(1).u32(2).u64(3).bytes(b"counter").build();
    assert_eq!(count::decode(&store.read(Family::Row, &counter).unwrap().unwrap()), Some(295));
    assert_eq!(store.read_commit(), 2);
    // The candidate is examined and kept, because it is referenced.
    let done = store.collect_garbage(10).unwrap();
    assert_eq!((done.examined, done.blobs), (1, 0));
    // A row with an unknown version is rejected.
    let mut newer = hex::decode(hex::encode(count::encode(1))).unwrap();
    newer[0] = 2;
    assert_eq!(count::decode(&newer), None);
    drop(store);
    let store = Store::open(dir.path(), settings()).unwrap();
    assert_eq!(store.read_commit(), 2);
}

/// Writes one committed spooled blob and one that is still in flight.
fn write_spooled(store: &Store) -> SpoolWriter {
    let mut writer = store.spool_at([0x77; 32]);
    large().iter().for_each(|piece| writer.push(piece).unwrap());
    let blob = writer.finish().unwrap();
    let mut batch = Batch::new();
    batch.hold_blobs(&[blob.hash()], b"holder");
    batch.add_blob(blob.with_structure(Bytes::from_static(b"parsed")));
    commit(store, batch, vec![mark(1)]).unwrap();
    let mut writer = store.spool_at([0x66; 32]);
    writer.push(&large()[0]).unwrap();
    writer
}

/// Removes the timestamps of in-flight blobs, which differ between runs.
fn without_times(rows: &str) -> String {
    let time = |line: &str| {
        line.starts_with("default 03").then(|| line.rsplit_once(' ').map(|(key, _)| key.to_owned()))
    };
    rows.lines().map(|line| time(line).flatten().unwrap_or(line.to_owned()) + "\n").collect()
}

#[test]
fn written_spool_rows_match_the_fixture() {
    let dir = tempfile::tempdir().unwrap();
    let store = open_without_files(dir.path());
    let _in_flight = write_spooled(&store);
    let rows = dump(&store);
    assert_eq!(without_times(&rows), without_times(SPOOLED_ROWS), "the rows now:\n{rows}");
}

#[test]
fn fixture_spool_rows_are_readable() {
    let dir = tempfile::tempdir().unwrap();
    let store = planted(dir.path(), SPOOLED_ROWS);
    let hash = BlobHash::of(&large());
    let blob = store.blob(&hash).unwrap().unwrap();
    assert_eq!(blob.all().unwrap().concat(), large().concat());
    let report = store.verify(Vec::new(), &mut |_| {}).unwrap();
    assert_eq!((report.problems, report.holds, report.in_flight), (Vec::new(), 1, 1));
    drop((store, blob));
    // The next startup deletes the in-flight blob.
    let store = Store::open(dir.path(), settings()).unwrap();
    commit(&store, Batch::new(), Vec::new()).unwrap();
    assert!(!dump(&store).contains(&"66".repeat(32)));
    assert_eq!(store.blob(&hash).unwrap().unwrap().all().unwrap().concat(), large().concat());
}

/// Covers one missing blob of known length and one of unknown length.
#[test]
fn missing_blob_rows_match_the_fixture() {
    let dir = tempfile::tempdir().unwrap();
    let store = open_without_files(&dir.path().join("written"));
    let mut batch = Batch::new();
    for (number, len) in [(0x11, Some(0x1234)), (0x22, None)] {
        batch.add_blob(NewBlob::absent(BlobHash([number; 32]), len));
        batch.hold_blobs(&[BlobHash([number; 32])], b"holder");
    }
    commit(&store, batch, vec![mark(1)]).unwrap();
    let rows = dump(&store);
    assert_eq!(rows, MISSING_ROWS, "the rows now:\n{rows}");

    let store = planted(&dir.path().join("read"), MISSING_ROWS);
    let expected = [(BlobHash([0x11; 32]), Some(0x1234)), (BlobHash([0x22; 32]), None)];
    assert_eq!(store.missing(None, 10).unwrap(), expected);
    assert!(store.blob(&expected[0].0).unwrap().is_none());
    let report = store.verify(Vec::new(), &mut |_| {}).unwrap();
    let problems = expected.map(|(hash, _)| Problem::ToFetch { hash });
    assert_eq!((report.problems, report.missing, report.holds), (problems.to_vec(), 2, 2));
}

/// Covers synced and spooled chunks, a redo row, and a list of freed extents.
#[test]
fn content_files_match_the_fixture() {
    let dir = tempfile::tempdir().unwrap();
    // Without threads, the list of freed extents stays.
    let manual = Settings { commit_mode: CommitMode::Manual, ..settings() };
    let store = Store::open(&dir.path().join("written"), manual).unwrap();
    store.enable_content_files();
    let spooled = |location| {
        let mut writer = store.spool_at(location);
        large().iter().for_each(|piece| writer.push(piece).unwrap());
        writer.finish().unwrap()
    };
    let blobs =
        [NewBlob::of(vec![Bytes::from_static(b"synced")]), NewBlob::of(message()), spooled([0x77; 32])];
    drop(spooled([0x66; 32]));
    for blob in &blobs {
        let mut batch = Batch::new();
        batch.hold_blobs(&[blob.hash()], b"holder");
        batch.add_blob(blob.clone());
        store.commit_and_wait(batch).unwrap();
    }
    let rows = dump(&store);
    let files = content_files(store.dir());
    let lines: String = files.iter().map(|file| hex::encode(std::fs::read(file).unwrap()) + "\n").collect();
    assert!(rows == CONTENT_ROWS && lines == CONTENT_FILES, "the rows and files now:\n{rows}{lines}");

    let folder = dir.path().join("read");
    drop(planted(&folder, CONTENT_ROWS));
    std::fs::create_dir(folder.join("content")).unwrap();
    for (file, line) in files.iter().zip(CONTENT_FILES.lines()) {
        std::fs::write(folder.join("content").join(file.file_name().unwrap()), hex::decode(line).unwrap())
            .unwrap();
    }
    let store = open_without_files(&folder);
    blobs.iter().for_each(|blob| store.blob(&blob.hash()).unwrap().unwrap().verify().unwrap());
    assert_eq!(store.verify(Vec::new(), &mut |_| {}).unwrap().problems, []);
}

/// The fixture is the second slot, up to the end of its last mark.
#[test]
fn the_watermark_matches_the_fixture() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("watermark");
    let marks = [
        Mark { group: 0, term: 2, voted_for: 1, voted_committed: true, last_index: 500 },
        Mark { group: 17, term: 1 << 40, voted_for: 3, voted_committed: false, last_index: 70_000 },
    ];
    let watermark = Watermark { commit: 123_457, marks: marks.map(|mark| (mark.group, mark)).into() };
    WatermarkFile::create(&path).unwrap();
    WatermarkFile::open(&path).unwrap().0.write(&watermark).unwrap();
    let written = std::fs::read(&path).unwrap();
    let slot = &written[64 * 1024..];
    let end = slot.len() - slot.iter().rev().take_while(|byte| **byte == 0).count();
    let now = hex::encode(&slot[..end]);
    assert_eq!(now, WATERMARK.trim(), "the watermark now");

    let mut planted = vec![0; 128 * 1024];
    let bytes = hex::decode(WATERMARK.trim()).unwrap();
    planted[64 * 1024..64 * 1024 + bytes.len()].copy_from_slice(&bytes);
    std::fs::write(&path, planted).unwrap();
    assert_eq!(WatermarkFile::open(&path).unwrap().1, watermark);
}
