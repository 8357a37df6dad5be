//! Tests of failed writes, failed syncs and a full disk, injected with failpoints.
#![allow(clippy::unwrap_used)]

use std::sync::mpsc;
use std::time::{Duration, Instant};

use estafette_storage::{
    Batch, BlobHash, Error, Family, FormerCounts, Health, Mark, Problem, Read, Settings, Store,
};
use fail::FailScenario;

fn settings() -> Settings {
    Settings { cache_bytes: 8 << 20, min_free_bytes: 0, ..Settings::default() }
}

fn commit(store: &Store, batch: Batch, marks: Vec<Mark>) -> Result<(), Error> {
    let (tell, told) = mpsc::channel();
    store.commit(batch, marks, move |result| tell.send(result).unwrap());
    told.recv().unwrap()
}

fn put(key: &[u8], value: &[u8]) -> Batch {
    let mut batch = Batch::new();
    batch.put(Family::Row, key, value);
    batch
}

fn mark(last_index: u64) -> Mark {
    Mark { group: 16, last_index, ..Mark::default() }
}

/// Sets up the failpoints and opens an empty store in a temporary directory.
fn opened() -> (FailScenario<'static>, tempfile::TempDir, Store) {
    let scenario = FailScenario::setup();
    let dir = tempfile::tempdir().unwrap();
    let store = Store::open(dir.path(), settings()).unwrap();
    store.enable_content_files();
    (scenario, dir, store)
}

fn refuses_after(point: &str) {
    let (scenario, dir, store) = opened();
    commit(&store, put(b"a", b"1"), vec![mark(1)]).unwrap();
    fail::cfg(point, "1*return").unwrap();
    let error = commit(&store, put(b"a", b"2"), vec![mark(2)]).unwrap_err();
    assert!(
        matches!(&error, Error::Failed { .. }) && error.is_fatal() && error.to_string().contains("failpoint"),
        "{error}"
    );
    assert_eq!(store.health(), Health::Failed);
    assert!(matches!(commit(&store, put(b"a", b"3"), vec![mark(3)]), Err(Error::Failed { .. })));
    assert!(matches!(store.apply_batch(put(b"a", b"4")), Err(Error::Failed { .. })));
    let mut tx = store.transaction();
    tx.put(Family::Row, b"a", b"5");
    assert!(matches!(store.apply(tx), Err(Error::Failed { .. })));
    assert!(matches!(store.collect_garbage(1), Err(Error::Failed { .. })));
    assert!(matches!(store.flush(), Err(Error::Failed { .. })));
    assert_eq!(store.marks(), [mark(1)]);
    assert!(store.read(Family::Row, b"a").unwrap().is_some(), "reads go on");
    drop(store);
    scenario.teardown();
    let store = Store::open(dir.path(), settings()).unwrap();
    assert_eq!(store.health(), Health::Good);
    let value = store.read(Family::Row, b"a").unwrap().unwrap();
    assert!(&*value == b"1" || &*value == b"2", "nothing after the failure was written");
    assert_eq!(store.marks(), [mark(1)]);
}

#[test]
fn failed_sync() {
    refuses_after("storage::sync");
}

/// The kernel reports a failed sync only once, so a second spool must not be found durable.
#[test]
fn a_failed_sync_of_a_content_file_fails_the_store() {
    let (_scenario, _dir, store) = opened();
    let writers = [1, 2].map(|byte| {
        let mut writer = store.spool().unwrap();
        writer.push(&vec![byte; estafette_storage::CHUNK_BYTES]).unwrap();
        writer
    });
    fail::cfg("storage::content_sync", "1*return").unwrap();
    for writer in writers {
        assert!(matches!(writer.finish(), Err(Error::Failed { .. })));
    }
    assert_eq!(store.health(), Health::Failed);
}

#[test]
fn failed_watermark() {
    refuses_after("storage::watermark");
}

#[test]
fn failed_apply() {
    let (scenario, _dir, store) = opened();
    fail::cfg("storage::write", "1*return").unwrap();
    assert!(matches!(store.apply_batch(put(b"a", b"1")), Err(Error::Failed { .. })));
    assert!(matches!(commit(&store, put(b"a", b"2"), vec![]), Err(Error::Failed { .. })));
    scenario.teardown();
}

#[test]
fn a_failed_sync_fails_all_queued_commits() {
    let (scenario, _dir, store) = opened();
    fail::cfg("storage::sync", "return").unwrap();
    let (tell, told) = mpsc::channel();
    for number in 0..100_u8 {
        let tell = tell.clone();
        store.commit(put(&[number], b""), vec![], move |result| tell.send(result.is_err()).unwrap());
    }
    drop(tell);
    let failed: Vec<bool> = told.iter().collect();
    assert_eq!(failed, [true; 100]);
    scenario.teardown();
}

/// A full disk is not a failure. Commits wait in order and are written when space is available.
#[test]
fn on_a_full_disk_commits_wait_and_applies_fail() {
    let (scenario, _dir, store) = opened();
    fail::cfg("storage::room", "return").unwrap();
    let (tell, told) = mpsc::channel();
    for number in 1..=3_u8 {
        let tell = tell.clone();
        let marks = vec![mark(u64::from(number))];
        store.commit(put(b"last", &[number]), marks, move |result| {
            tell.send((number, result.is_ok())).unwrap()
        });
    }
    assert!(told.recv_timeout(Duration::from_millis(300)).is_err(), "nothing is told");
    let end = Instant::now() + Duration::from_secs(30);
    while store.health() != Health::Full {
        assert!(Instant::now() < end, "the store is {:?}", store.health());
        std::thread::sleep(Duration::from_millis(5));
    }
    assert!(told.try_recv().is_err(), "nothing is told");
    let mut tx = store.transaction();
    tx.put(Family::Row, b"applied", b"1");
    let error = store.try_apply(&tx).unwrap_err();
    assert!(matches!(error, Error::Full { .. }) && !error.is_fatal());
    assert!(matches!(store.apply_batch(put(b"x", b"1")), Err(Error::Full { .. })));
    assert!(store.marks().is_empty() && store.read(Family::Row, b"last").unwrap().is_none());
    fail::remove("storage::room");
    let all: Vec<_> = (0..3).map(|_| told.recv_timeout(Duration::from_secs(10)).unwrap()).collect();
    assert_eq!(all, [(1, true), (2, true), (3, true)]);
    assert_eq!(store.health(), Health::Good);
    store.try_apply(&tx).unwrap();
    assert_eq!(store.marks(), [mark(3)]);
    assert_eq!(&*store.read(Family::Row, b"last").unwrap().unwrap(), [3]);
    assert_eq!(&*store.read(Family::Row, b"applied").unwrap().unwrap(), b"1");
    scenario.teardown();
}

/// Closing the store ends the wait, and the commit fails without being written.
#[test]
fn closing_on_a_full_disk_fails_waiting_commits() {
    let (scenario, dir, store) = opened();
    commit(&store, put(b"a", b"1"), vec![mark(1)]).unwrap();
    fail::cfg("storage::room", "return").unwrap();
    let (tell, told) = mpsc::channel();
    store.commit(put(b"a", b"2"), vec![mark(2)], move |result| tell.send(result).unwrap());
    drop(store);
    assert!(matches!(told.recv().unwrap(), Err(Error::Full { .. })));
    scenario.teardown();
    let store = Store::open(dir.path(), settings()).unwrap();
    assert_eq!(store.marks(), [mark(1)]);
    assert_eq!(&*store.read(Family::Row, b"a").unwrap().unwrap(), b"1");
}

/// A rebuild of the reference counts is interrupted after each number of commits, and a second call
/// completes it.
#[test]
fn a_reference_rebuild_resumes_after_any_interruption() {
    const SCOPE: u32 = 20;
    let hash = |number: u32| {
        let mut hash = [0x5a; 32];
        hash[..4].copy_from_slice(&number.wrapping_mul(0x9E37_79B9).to_be_bytes());
        BlobHash(hash)
    };
    let rows = |numbers: std::ops::Range<u32>| {
        let rows = numbers.flat_map(move |number| (0..=number % 2).map(move |_| (hash(number), 9)));
        rows.map(Ok).collect::<Vec<_>>()
    };
    for commits in 0..4 {
        let (scenario, dir, store) = opened();
        store.replace_references(SCOPE, FormerCounts::Any, rows(0..2000)).unwrap();
        fail::cfg("storage::sync", &format!("{commits}*off->1*return")).unwrap();
        let ended = store.replace_references(SCOPE, FormerCounts::Any, rows(1000..4500));
        assert!(matches!(ended, Err(Error::Failed { .. })), "{ended:?}");
        drop(store);
        fail::remove("storage::sync");
        let store = Store::open(dir.path(), Settings { gc_grace: Duration::ZERO, ..settings() }).unwrap();
        store.replace_references(SCOPE, FormerCounts::Any, rows(1000..4500)).unwrap();
        while store.collect_garbage(10_000).unwrap().more {}
        let references = rows(1000..4500).into_iter().map(|row| row.map(|(hash, _)| (SCOPE, hash)));
        let report = store.verify(references, &mut |_| {}).unwrap();
        assert!(
            report.problems.iter().all(|problem| matches!(problem, Problem::ToFetch { .. })),
            "{report:?}"
        );
        assert_eq!((report.problem_count, report.missing), (3500, 3500));
        scenario.teardown();
    }
}

/// The watermark must be lowered first. Otherwise a power loss just after a truncation would look
/// like data loss.
#[test]
fn the_watermark_is_lowered_before_a_truncation() {
    let (scenario, dir, store) = opened();
    commit(&store, put(b"a", b"1"), vec![mark(5)]).unwrap();
    fail::cfg("storage::sync", "1*return").unwrap();
    commit(&store, put(b"a", b"2"), vec![mark(3)]).unwrap_err();
    drop(store);
    scenario.teardown();
    assert_eq!(Store::open(dir.path(), settings()).unwrap().marks(), [mark(3)]);
}
