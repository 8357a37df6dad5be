//! Tests of content files: what is written, what survives a crash, and what a deletion frees.

use std::collections::BTreeMap;
use std::fs::{self, OpenOptions};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::time::{Duration, Instant};

use proptest::prelude::*;

use super::{commit_blobs, content_files, copy, noise, open, open_without_files, release, settings};
use crate::content::Extent;
use crate::content::append::{DIRECT_MIN_BYTES, REDO_MAX_BYTES};
use crate::content::tail::{Stream, Tail};
use crate::{Batch, BlobHash, CHUNK_BYTES, CommitMode, Error, Family, Key, NewBlob, Settings, Store};

const SMALL: usize = 3000;
const LARGE: usize = 3 * CHUNK_BYTES + 77;

fn hash(seed: u64, len: usize) -> BlobHash {
    BlobHash::of(&[noise(seed, len).into()])
}

/// Commits incompressible bytes with a hold. Those of more than one chunk are spooled.
fn put(store: &Store, seed: u64, len: usize) -> BlobHash {
    let mut writer = store.spool().unwrap();
    writer.push(&noise(seed, len)).unwrap();
    let blob = writer.finish().unwrap();
    let mut batch = Batch::new();
    batch.hold_blobs(&[blob.hash()], b"log");
    batch.add_blob(blob);
    store.commit_and_wait(batch).unwrap();
    hash(seed, len)
}

fn delete(store: &Store, hashes: &[BlobHash]) {
    hashes.iter().for_each(|hash| release(store, *hash, b"log"));
    assert_eq!(store.collect_garbage(usize::MAX).unwrap().blobs, hashes.len());
    store.reclaim(&AtomicBool::new(false)).unwrap();
}

fn assert_stored(store: &Store, seed: u64, len: usize) {
    let blob = store.blob(&hash(seed, len)).unwrap().unwrap();
    assert!(blob.all().unwrap().concat() == noise(seed, len), "blob {seed}");
}

fn assert_consistent(store: &Store) {
    assert_eq!(store.verify([], &mut |_| {}).unwrap().problems, []);
}

fn open_with(dir: &Path, settings: Settings) -> Store {
    let store = Store::open(dir, settings).unwrap();
    store.enable_content_files();
    store
}

fn log_bytes(store: &Store) -> usize {
    let logs = crate::wal::logs(&store.dir().join("db")).unwrap();
    logs.iter().map(|log| fs::read(log).unwrap().len()).sum()
}

/// Returns the files of a store that hold the beginning of a blob.
fn holders(dir: &Path, seed: u64) -> Vec<PathBuf> {
    let start = noise(seed, 32);
    let database = fs::read_dir(dir.join("db")).unwrap().map(|file| file.unwrap().path());
    let holds =
        |path: &PathBuf| fs::read(path).is_ok_and(|bytes| memchr::memmem::find(&bytes, &start).is_some());
    database.chain(content_files(dir)).filter(holds).collect()
}

/// Copies a running store as the worst power loss leaves its content files: without unsynced bytes.
fn lose_power(store: &Store, to: &Path) {
    copy(store.dir(), to);
    for stream in [Stream::Committed, Stream::Spooled] {
        let Some(tail) = Tail::read(store.database(), stream).unwrap() else { continue };
        let name = store.database().content().path(tail.file);
        let path = to.join("content").join(name.file_name().unwrap());
        OpenOptions::new().write(true).open(path).unwrap().set_len(tail.synced).unwrap();
    }
}

#[test]
fn a_large_message_is_written_once() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    put(&store, 0, SMALL);
    put(&store, 1, LARGE);
    put(&store, 2, DIRECT_MIN_BYTES);
    assert!(log_bytes(&store) < 2000, "{}", log_bytes(&store));
    store.flush().unwrap();
    for seed in [1, 2] {
        let found = holders(dir.path(), seed);
        assert!(matches!(&found[..], [file] if file.extension().unwrap() == "content"), "{found:?}");
    }
}

#[test]
fn small_messages_survive_a_power_loss_by_their_redo_rows() {
    const COUNT: u64 = 2 * REDO_MAX_BYTES / SMALL as u64 + 20;
    let dir = tempfile::tempdir().unwrap();
    let store = open(&dir.path().join("store"));
    (0..COUNT).for_each(|seed| _ = put(&store, seed, SMALL));
    put(&store, COUNT, LARGE);
    let tail = Tail::read(store.database(), Stream::Committed).unwrap().unwrap();
    let len = fs::metadata(store.database().content().path(tail.file)).unwrap().len();
    assert!((1..=REDO_MAX_BYTES).contains(&(len - tail.synced)), "{tail:?} of {len} bytes");
    // The redo rows are found in the write-ahead log, and also after a flush.
    for name in ["logged", "flushed"] {
        let crashed = dir.path().join(name);
        lose_power(&store, &crashed);
        let recovered = open_without_files(&crashed);
        put(&recovered, COUNT + 1, SMALL);
        (0..COUNT).chain([COUNT + 1]).for_each(|seed| assert_stored(&recovered, seed, SMALL));
        assert_stored(&recovered, COUNT, LARGE);
        assert_consistent(&recovered);
        assert_eq!(content_files(&crashed).len(), 2, "a start continues the files");
        store.flush().unwrap();
    }
}

#[test]
fn a_start_removes_the_bytes_that_no_row_names() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    put(&store, 0, SMALL);
    drop(store);
    let [file] = content_files(dir.path()).try_into().unwrap();
    let len = fs::metadata(&file).unwrap().len();
    OpenOptions::new().write(true).open(&file).unwrap().write_all_at(&noise(9, 500), len).unwrap();
    for number in [1, 2, 3, 4] {
        fs::write(file.with_file_name(format!("{number:08}.content")), noise(9, 500)).unwrap();
    }
    let store = open(dir.path());
    assert_eq!((holders(dir.path(), 9), content_files(dir.path())), (vec![], vec![file]));
    assert_stored(&store, 0, SMALL);
}

#[test]
fn a_start_detects_that_synced_content_is_lost() {
    for len in [DIRECT_MIN_BYTES, LARGE] {
        let dir = tempfile::tempdir().unwrap();
        let store = open(dir.path());
        let hash = put(&store, 0, len);
        drop(store);
        let [file] = content_files(dir.path()).try_into().unwrap();
        OpenOptions::new().write(true).open(&file).unwrap().set_len(len as u64).unwrap();
        let error = Store::open(dir.path(), settings()).unwrap_err();
        assert!(
            matches!(error, Error::Damaged { .. }) && error.to_string().contains("acknowledged"),
            "{error}"
        );
        fs::remove_file(file).unwrap();
        assert!(Store::open(dir.path(), settings()).unwrap_err().to_string().contains("missing"));

        let store = Store::open(dir.path(), Settings { accept_behind: true, ..settings() }).unwrap();
        assert!(store.needs_repair(&hash));
        store.repair(NewBlob::of(vec![noise(0, len).into()])).unwrap();
        assert_stored(&store, 0, len);
    }
}

#[test]
fn nothing_is_acknowledged_into_a_file_that_has_been_removed_or_replaced() {
    for is_replaced in [false, true] {
        let dir = tempfile::tempdir().unwrap();
        let store = open(dir.path());
        put(&store, 0, SMALL);
        let [file] = content_files(dir.path()).try_into().unwrap();
        let bytes = fs::read(&file).unwrap();
        fs::remove_file(&file).unwrap();
        if is_replaced {
            fs::write(&file, bytes).unwrap();
        }
        let mut batch = Batch::new();
        batch.add_blob(NewBlob::of(vec![noise(1, SMALL).into()]));
        assert!(matches!(store.commit_and_wait(batch), Err(Error::Failed { .. })));
    }
}

#[test]
fn content_files_without_a_database_are_left_alone() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(&dir.path().join("store"));
    put(&store, 0, SMALL);
    drop(store);
    let moved = dir.path().join("moved");
    fs::create_dir(&moved).unwrap();
    fs::rename(dir.path().join("store/content"), moved.join("content")).unwrap();
    let error = Store::open(&moved, settings()).unwrap_err();
    assert!(error.to_string().contains("the database is missing"), "{error}");
    assert_eq!(content_files(&moved).len(), 1);
}

#[test]
fn deleted_messages_free_their_blocks_and_then_their_files() {
    const COUNT: u64 = 400;
    let dir = tempfile::tempdir().unwrap();
    let store = open_with(dir.path(), Settings { content_file_bytes: 300_000, ..settings() });
    let hashes: Vec<BlobHash> = (0..COUNT).map(|seed| put(&store, seed, SMALL)).collect();
    let used = || store.database().content().disk_bytes();
    let before = used();
    assert_eq!(content_files(dir.path()).len(), 4);
    // No message fills a block, so blocks are freed only together with earlier holes.
    for remainder in 1..10 {
        delete(&store, &hashes.iter().copied().skip(remainder).step_by(10).collect::<Vec<_>>());
    }
    assert!(used() < before / 3, "{} of {before} bytes", used());
    for seed in 0..COUNT {
        match seed % 10 {
            0 => assert_stored(&store, seed, SMALL),
            _ => assert!(holders(dir.path(), seed).iter().all(|file| file.extension().unwrap() != "content")),
        }
    }
    delete(&store, &hashes.iter().copied().step_by(10).collect::<Vec<_>>());
    assert_eq!(content_files(dir.path()).len(), 1, "the last file stays");
    assert!(used() <= 8192, "{} bytes", used());
    assert_consistent(&store);
}

#[test]
fn a_file_that_cannot_be_changed_does_not_hold_up_the_others() {
    let dir = tempfile::tempdir().unwrap();
    let manual = Settings { content_file_bytes: 1000, commit_mode: CommitMode::Manual, ..settings() };
    let store = open_with(dir.path(), manual);
    let hashes = [0, 1, 2].map(|seed| put(&store, seed, SMALL));
    let [first, second, _] = content_files(dir.path()).try_into().unwrap();
    let aside = dir.path().join("aside");
    fs::rename(&first, &aside).unwrap();
    fs::create_dir(&first).unwrap();
    for hash in &hashes[..2] {
        release(&store, *hash, b"log");
        assert!(matches!(store.collect_garbage(10), Err(Error::Io { .. })));
    }
    assert!(!second.exists());
    assert!(store.wipe(&[], Duration::ZERO, &AtomicBool::new(false)).is_err());
    fs::remove_dir(&first).unwrap();
    fs::rename(&aside, &first).unwrap();
    delete(&store, &[]);
    assert!(!first.exists());
}

/// A message of zeros looks like a hole to the search for free blocks and for empty files.
#[test]
fn a_message_of_zeros_keeps_its_file() {
    let dir = tempfile::tempdir().unwrap();
    let store = open_with(dir.path(), Settings { content_file_bytes: 5000, ..settings() });
    let zeros = NewBlob::of(vec![vec![0; 40].into()]);
    let first = put(&store, 0, SMALL);
    commit_blobs(&store, std::slice::from_ref(&zeros), b"log");
    let neighbours = [first, put(&store, 1, SMALL)];
    put(&store, 2, SMALL);
    delete(&store, &neighbours);
    store.blob(&zeros.hash()).unwrap().unwrap().verify().unwrap();
}

#[test]
fn abandoned_chunks_are_freed_without_further_calls_and_after_a_crash() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(&dir.path().join("store"));
    let mut writer = store.spool().unwrap();
    writer.push(&noise(0, LARGE)).unwrap();
    put(&store, 1, LARGE);
    let crashed = dir.path().join("crashed");
    copy(store.dir(), &crashed);
    drop(writer);
    for store in [store, open(&crashed)] {
        let end = Instant::now() + Duration::from_secs(60);
        while store.database().content().disk_bytes() > (LARGE + CHUNK_BYTES / 2) as u64 {
            assert!(Instant::now() < end, "the chunks stay");
            std::thread::sleep(Duration::from_millis(20));
        }
        assert_stored(&store, 1, LARGE);
    }
}

/// A redo row must not bring the bytes back at the next start.
#[test]
fn a_message_that_is_deleted_at_once_stays_deleted() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    put(&store, 0, SMALL);
    delete(&store, &[put(&store, 1, SMALL)]);
    drop(store);
    let store = open(dir.path());
    store.wipe(&[], Duration::ZERO, &AtomicBool::new(false)).unwrap();
    assert_eq!(holders(dir.path(), 1), [] as [PathBuf; 0]);
    assert_eq!(holders(dir.path(), 0).len(), 1);
}

#[test]
fn a_reader_that_a_deletion_overtakes_reports_no_damage() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let hash = put(&store, 0, SMALL);
    let extent = Extent::find(store.database(), &hash.into(), 0).unwrap().unwrap();
    let view = store.view();
    delete(&store, &[hash]);
    assert_eq!(extent.read(store.database(), &hash.into(), 0).unwrap(), None);
    assert_eq!(view.verify([], &mut |_| {}).unwrap().problems, []);
    assert_eq!(store.damaged(1), []);
}

#[test]
fn a_store_without_content_files_gains_them_and_keeps_its_blobs() {
    let dir = tempfile::tempdir().unwrap();
    let store = open_without_files(dir.path());
    let old = [put(&store, 0, SMALL), put(&store, 1, LARGE)];
    let mut writer = store.spool().unwrap();
    writer.push(&noise(2, LARGE)[..CHUNK_BYTES]).unwrap();
    assert!(!dir.path().join("content").exists());
    store.enable_content_files();
    writer.push(&noise(2, LARGE)[CHUNK_BYTES..]).unwrap();
    commit_blobs(&store, &[writer.finish().unwrap()], b"log");
    put(&store, 3, SMALL);
    put(&store, 0, SMALL);
    drop(store);
    let store = open_without_files(dir.path());
    put(&store, 4, LARGE);
    for (seed, len) in [(0, SMALL), (1, LARGE), (2, LARGE), (3, SMALL), (4, LARGE)] {
        assert_stored(&store, seed, len);
        let is_in_file = holders(dir.path(), seed).iter().any(|file| file.extension().unwrap() == "content");
        assert_eq!(is_in_file, seed >= 3, "blob {seed}");
    }
    assert_consistent(&store);
    delete(&store, &old);
    store.wipe(&[], Duration::ZERO, &AtomicBool::new(false)).unwrap();
    assert_eq!((holders(dir.path(), 0), holders(dir.path(), 1)), (vec![], vec![]));
}

#[test]
fn two_repairs_in_one_commit_leave_no_second_copy() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let hash = put(&store, 0, SMALL);
    let mut batch = Batch::new();
    (0..2).for_each(|_| batch.add_blob(NewBlob::of(vec![noise(0, SMALL).into()]).overwrite().unwrap()));
    store.commit_and_wait(batch).unwrap();
    delete(&store, &[hash]);
    assert!(fs::read(&content_files(dir.path())[0]).unwrap().iter().all(|byte| *byte == 0));
}

#[test]
fn a_wipe_rewrites_only_the_files_of_the_erased_account() {
    const ACCOUNTS: u64 = 64;
    const ERASED: u64 = 17;
    let dir = tempfile::tempdir().unwrap();
    let store = open_with(dir.path(), Settings { write_buffer_bytes: 1 << 20, ..settings() });
    for account in 0..ACCOUNTS {
        let mut batch = Batch::new();
        for row in 0..100 {
            batch.put(Family::Row, Key::new().u64(account).u64(row), noise(account * 100 + row, 1000));
        }
        store.commit_and_wait(batch).unwrap();
    }
    store.compact(Family::Row).unwrap();
    let tables = store.files("sst").unwrap();
    let range = Key::new().u64(ERASED).range();
    let mut batch = Batch::new();
    batch.delete(Family::Row, Key::new().u64(ERASED).u64(0));
    batch.delete_range(Family::Row, Key::new().u64(ERASED).u64(1).build()..range.end.clone());
    store.commit_and_wait(batch).unwrap();
    let seeds = [ERASED * 100, ERASED * 100 + 50];
    assert!(seeds.iter().all(|seed| !holders(dir.path(), *seed).is_empty()));
    store.wipe(&[vec![range]], Duration::ZERO, &AtomicBool::new(false)).unwrap();
    assert!(seeds.iter().all(|seed| holders(dir.path(), *seed).is_empty()));
    let kept = tables.iter().filter(|table| table.exists()).count();
    assert!(kept >= 6, "{kept} of {} files", tables.len());
}

#[derive(Clone, Debug)]
enum Step {
    Put(usize),
    Abandon,
    Delete(prop::sample::Index),
    LosePower,
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        6 => (1..9000_usize).prop_map(Step::Put),
        1 => (100_000..600_000_usize).prop_map(Step::Put),
        1 => Just(Step::Abandon),
        4 => any::<prop::sample::Index>().prop_map(Step::Delete),
        1 => Just(Step::LosePower),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(12))]

    /// At the end every live blob is intact, and the files hold nothing else.
    #[test]
    fn the_files_hold_exactly_the_live_blobs(steps in prop::collection::vec(step(), 1..60)) {
        let dir = tempfile::tempdir().unwrap();
        // Without threads, no file changes while it is being copied.
        let manual = Settings { content_file_bytes: 40_000, commit_mode: CommitMode::Manual, ..settings() };
        let mut store = open_with(&dir.path().join("first"), manual.clone());
        let mut live = BTreeMap::new();
        for (seed, step) in (0_u64..).zip(steps) {
            match step {
                Step::Put(len) => _ = live.insert(put(&store, seed, len), (seed, len)),
                Step::Abandon => store.spool().unwrap().push(&noise(seed, LARGE)).unwrap(),
                Step::Delete(_) if live.is_empty() => {}
                Step::Delete(index) => {
                    let hash = *live.keys().nth(index.index(live.len())).unwrap();
                    live.remove(&hash);
                    delete(&store, &[hash]);
                }
                Step::LosePower => {
                    let crashed = dir.path().join(seed.to_string());
                    lose_power(&store, &crashed);
                    store = open_with(&crashed, manual.clone());
                }
            }
        }
        store.commit_and_wait(Batch::new()).unwrap();
        delete(&store, &[]);
        live.values().for_each(|(seed, len)| assert_stored(&store, *seed, *len));
        assert_consistent(&store);
        delete(&store, &live.into_keys().collect::<Vec<_>>());
        for file in content_files(store.dir()) {
            prop_assert!(fs::read(&file).unwrap().iter().all(|byte| *byte == 0), "{file:?}");
        }
    }
}
