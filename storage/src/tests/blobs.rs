//! Tests of blobs: deduplication, range reads, reference counts and garbage collection.

use std::time::Duration;

use bytes::Bytes;

use super::{commit, open, set_chunk, settings};
use crate::store::now_ms;
use crate::{Batch, BlobHash, CHUNK_BYTES, Collected, Error, Family, Read, Settings, Store};

fn patterned(len: usize) -> Bytes {
    Bytes::from((0..253_u8).cycle().take(len).collect::<Vec<_>>())
}

fn put(store: &Store, pieces: &[Bytes], holder: &[u8]) -> BlobHash {
    let hash = BlobHash::of(pieces);
    let mut batch = Batch::new();
    batch.put_blob(hash, pieces);
    batch.hold_blobs(&[hash], holder);
    commit(store, batch, Vec::new()).unwrap();
    hash
}

fn refer(store: &Store, hash: BlobHash, scope: u32, delta: i64, release: Option<&[u8]>) {
    let mut tx = store.transaction();
    tx.add_blob_ref(hash, scope, delta);
    if let Some(holder) = release {
        tx.release_blobs(&[hash], holder);
    }
    store.apply(tx).unwrap();
}

#[test]
fn read_in_part() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    for len in
        [0, 1, 1000, CHUNK_BYTES - 1, CHUNK_BYTES, CHUNK_BYTES + 1, 3 * CHUNK_BYTES, 3 * CHUNK_BYTES + 77]
    {
        let whole = patterned(len);
        for piece_len in [usize::MAX, 4000, CHUNK_BYTES, CHUNK_BYTES * 2 + 5] {
            let pieces: Vec<Bytes> =
                whole.chunks(piece_len.min(len.max(1))).map(Bytes::copy_from_slice).collect();
            let hash = put(&store, &pieces, b"h");
            assert_eq!(hash, BlobHash::of(std::slice::from_ref(&whole)));
            let blob = store.blob(&hash).unwrap().unwrap();
            blob.verify().unwrap();
            assert_eq!(blob.len(), len as u64);
            for (from, to) in [
                (0, len),
                (1, len),
                (len / 2, len / 2 + 10),
                (CHUNK_BYTES - 1, CHUNK_BYTES + 1),
                (len, len + 5),
                (len + 9, len + 10),
            ] {
                let got = blob.read(from as u64..to as u64).unwrap().concat();
                let from = from.min(len);
                let to = to.min(len);
                assert_eq!(got, whole[from..to.max(from)], "{from}..{to} of {len}");
            }
        }
        commit(
            &store,
            {
                let mut b = Batch::new();
                b.release_blobs(&[BlobHash::of(&[whole])], b"h");
                b
            },
            Vec::new(),
        )
        .unwrap();
        assert_eq!(store.collect_garbage(10).unwrap().blobs, 1);
    }
}

#[test]
fn only_the_chunks_asked_for_are_read() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let hash = put(&store, &[patterned(3 * CHUNK_BYTES)], b"h");
    set_chunk(&store, hash.into(), 1, None);
    let blob = store.blob(&hash).unwrap().unwrap();
    let chunk = CHUNK_BYTES as u64;
    assert!(blob.read(0..chunk).is_ok());
    assert!(blob.read(2 * chunk..3 * chunk).is_ok());
    assert!(matches!(blob.read(chunk - 1..chunk + 1), Err(Error::Damaged { .. })));
    assert!(matches!(blob.verify(), Err(Error::Damaged { .. })));
}

#[test]
fn only_an_unreferenced_blob_is_collected() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let pieces = [patterned(5000)];
    let hash = put(&store, &pieces, b"log 1");
    assert_eq!(store.collect_garbage(10).unwrap(), Collected::default(), "a held blob is no candidate");
    refer(&store, hash, 16, 1, Some(b"log 1"));
    refer(&store, hash, 17, 2, None);
    refer(&store, hash, 16, -1, None);
    assert_eq!(store.collect_garbage(10).unwrap(), Collected { examined: 1, ..Collected::default() });
    refer(&store, hash, 17, -2, None);
    let mut tx = store.transaction();
    tx.put(Family::Structure, hash.0, b"parsed");
    store.apply(tx).unwrap();
    assert_eq!(
        store.collect_garbage(10).unwrap(),
        Collected { examined: 1, blobs: 1, bytes: 5000, more: false }
    );
    assert!(store.blob(&hash).unwrap().is_none());
    assert!(store.read(Family::Structure, &hash.0).unwrap().is_none());
    assert!(store.read(Family::Blob, &crate::content::extent_key(&hash.into(), 0)).unwrap().is_none());
    // A collected blob can be stored again.
    put(&store, &pieces, b"log 9");
    assert_eq!(store.blob(&hash).unwrap().unwrap().all().unwrap().concat(), pieces[0]);
}

#[test]
fn a_hold_protects_an_unreferenced_blob() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let hash = put(&store, &[patterned(10)], b"log 1");
    refer(&store, hash, 1, 1, Some(b"log 1"));
    put(&store, &[patterned(10)], b"log 2");
    refer(&store, hash, 1, -1, None);
    assert_eq!(store.collect_garbage(10).unwrap().blobs, 0);
    assert!(store.blob(&hash).unwrap().is_some());
    let mut batch = Batch::new();
    batch.release_blobs(&[hash], b"log 2");
    store.apply_batch(batch).unwrap();
    assert_eq!(store.collect_garbage(10).unwrap().blobs, 1);
}

#[test]
fn one_hold_protects_all_blobs_of_an_entry() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let hashes = [10, 20, 30].map(|len| put(&store, &[patterned(len)], b"log 1"));
    let mut batch = Batch::new();
    batch.hold_blobs(&hashes, b"log 2");
    hashes.iter().for_each(|hash| batch.release_blobs(&[*hash], b"log 1"));
    commit(&store, batch, Vec::new()).unwrap();
    drop(store);
    let store = open(dir.path());
    let mut tx = store.transaction();
    let empty = tx.savepoint();
    tx.release_blobs(&hashes, b"log 2");
    tx.rollback_to(empty);
    assert!(tx.is_empty());
    assert_eq!(store.collect_garbage(10).unwrap(), Collected { examined: 3, ..Collected::default() });
    assert_eq!(store.verify(Vec::new(), &mut |_| {}).unwrap().holds, 3);
    tx.release_blobs(&hashes, b"log 2");
    tx.add_blob_ref(hashes[1], 1, 1);
    store.apply(tx).unwrap();
    assert_eq!(store.collect_garbage(10).unwrap().blobs, 2);
    assert!(store.blob(&hashes[1]).unwrap().is_some());
}

#[test]
fn the_grace_period_restarts() {
    let dir = tempfile::tempdir().unwrap();
    let with_grace = |gc_grace| Store::open(dir.path(), Settings { gc_grace, ..settings() }).unwrap();
    let store = with_grace(Duration::from_secs(3600));
    let hash = put(&store, &[patterned(10)], b"h");
    refer(&store, hash, 1, 1, Some(b"h"));
    refer(&store, hash, 1, -1, None);
    assert_eq!(store.collect_garbage(10).unwrap().examined, 0, "too young");
    let between_ms = now_ms();
    std::thread::sleep(Duration::from_millis(10));
    refer(&store, hash, 1, 1, None);
    refer(&store, hash, 1, -1, None);
    assert_eq!(
        store.collect_until(between_ms, 10).unwrap(),
        Collected { examined: 1, ..Collected::default() },
        "the older is void"
    );
    drop(store);
    let store = with_grace(Duration::from_millis(100));
    std::thread::sleep(Duration::from_millis(200));
    assert_eq!(store.collect_garbage(10).unwrap().blobs, 1);
}

#[test]
fn an_unreferenced_blob_is_a_candidate() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let pieces = [patterned(99)];
    let mut batch = Batch::new();
    batch.put_blob(BlobHash::of(&pieces), &pieces);
    commit(&store, batch, Vec::new()).unwrap();
    assert_eq!(store.collect_garbage(10).unwrap().blobs, 1);
}

#[test]
fn rounds_are_bounded() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    for number in 0..10_u8 {
        let hash = put(&store, &[Bytes::from(vec![number; 50])], b"h");
        store
            .apply_batch({
                let mut b = Batch::new();
                b.release_blobs(&[hash], b"h");
                b
            })
            .unwrap();
    }
    let first = store.collect_garbage(4).unwrap();
    assert_eq!((first.examined, first.blobs, first.more), (4, 4, true));
    assert_eq!(store.collect_garbage(100).unwrap().blobs, 6);
}

#[test]
fn the_same_blob_twice_is_stored_once() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let pieces = [patterned(100_000)];
    put(&store, &pieces, b"1");
    let before = store.database().db().latest_sequence_number();
    put(&store, &pieces, b"2");
    // Only the hold and the commit number are written.
    assert_eq!(store.database().db().latest_sequence_number() - before, 2);
}
