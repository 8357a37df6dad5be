//! Tests of blobs that are referenced before they are stored.

use bytes::Bytes;

use super::{commit, commit_blobs, open, release};
use crate::{Batch, BlobHash, CHUNK_BYTES, Error, NewBlob, Problem, Read, Store};

fn text(seed: u8, len: usize) -> Bytes {
    Bytes::from((0..251_u8).cycle().map(|byte| byte.wrapping_mul(seed)).take(len).collect::<Vec<_>>())
}

/// Commits a blob without a hold or a reference.
fn fetch(store: &Store, blob: NewBlob) {
    let mut batch = Batch::new();
    batch.add_blob(blob);
    commit(store, batch, Vec::new()).unwrap();
}

fn absent(blob: &NewBlob) -> NewBlob {
    NewBlob::absent(blob.hash(), Some(blob.len()))
}

fn missing(store: &Store) -> Vec<BlobHash> {
    store.missing(None, 100).unwrap().into_iter().map(|(hash, _)| hash).collect()
}

fn problems(store: &Store, references: &[(u32, BlobHash)]) -> Vec<Problem> {
    store.verify(references.iter().copied().map(Ok), &mut |_| {}).unwrap().problems
}

#[test]
fn a_referenced_blob_is_fetched_later() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let spooled = {
        let mut writer = store.spool().unwrap();
        writer.push(&text(5, 2 * CHUNK_BYTES + 9)).unwrap();
        writer.finish().unwrap().with_structure(Bytes::from_static(b"parsed"))
    };
    let blobs = [NewBlob::of(vec![text(3, 700)]), NewBlob::of(vec![text(4, CHUNK_BYTES + 1)]), spooled];
    for blob in blobs {
        let hash = blob.hash();
        commit_blobs(&store, &[absent(&blob)], b"log");
        commit_blobs(&store, &[absent(&blob)], b"log 2");
        assert_eq!(store.missing(None, 9).unwrap(), [(hash, Some(blob.len()))]);
        assert!(store.blob(&hash).unwrap().is_none());
        let read = store.blob_with_len(hash, blob.len()).all();
        assert!(matches!(read, Err(Error::Missing { hash: told }) if told == hash), "{read:?}");
        assert_eq!(problems(&store, &[]), [Problem::ToFetch { hash }]);
        let mut tx = store.transaction();
        tx.add_blob_ref(hash, 7, 1);
        tx.release_blobs(&[hash], b"log");
        store.apply(tx).unwrap();
        assert_eq!(store.collect_garbage(10).unwrap().blobs, 0);
        assert_eq!(
            problems(&store, &[(7, hash)]),
            [Problem::ToFetch { hash }],
            "counted while it is missing"
        );

        fetch(&store, blob.clone());
        assert_eq!(missing(&store), []);
        store.blob(&hash).unwrap().unwrap().verify().unwrap();
        release(&store, hash, b"log 2");
        assert_eq!(store.collect_garbage(10).unwrap().blobs, 0, "its reference is still there");
        assert_eq!(problems(&store, &[(7, hash)]), []);
        commit_blobs(&store, &[absent(&blob)], b"log 3");
        assert_eq!(missing(&store), [], "it is there");
        let mut tx = store.transaction();
        tx.add_blob_ref(hash, 7, -1);
        store.apply(tx).unwrap();
        release(&store, hash, b"log 3");
        // A spooled blob is not collected while it has an owner.
        drop(blob);
        assert_eq!(store.collect_garbage(10).unwrap().blobs, 1);
        assert_eq!(problems(&store, &[]), []);
    }
}

#[test]
fn in_one_write_in_any_order() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let first = NewBlob::of(vec![text(1, 99)]);
    let second = NewBlob::of(vec![text(2, 99)]);
    commit_blobs(
        &store,
        &[absent(&first), first.clone(), absent(&first), second.clone(), absent(&second)],
        b"log",
    );
    assert_eq!(missing(&store), []);
    for blob in [first, second] {
        store.blob(&blob.hash()).unwrap().unwrap().verify().unwrap();
    }
    assert_eq!(problems(&store, &[]), []);
}

#[test]
fn an_unreferenced_missing_blob_is_collected() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let blob = NewBlob::of(vec![text(1, 99)]);
    commit_blobs(&store, &[absent(&blob)], b"log");
    assert_eq!(store.collect_garbage(10).unwrap().examined, 0);
    release(&store, blob.hash(), b"log");
    // An unreferenced blob need not be fetched, and the peers may already have collected it.
    assert_eq!((missing(&store), problems(&store, &[])), (vec![], vec![]));
    let done = store.collect_garbage(10).unwrap();
    assert_eq!((done.examined, done.blobs, done.bytes), (1, 0, 0));
    assert_eq!(missing(&store), []);
    assert_eq!(problems(&store, &[]), []);
    // Cover a missing blob that was never referenced, and one that arrives after its last reference
    // is gone.
    fetch(&store, absent(&blob));
    assert_eq!(missing(&store), []);
    store.collect_garbage(10).unwrap();
    assert_eq!(missing(&store), []);
    fetch(&store, blob);
    assert_eq!(store.collect_garbage(10).unwrap().blobs, 1);
}

#[test]
fn listed_in_parts_and_after_a_start() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let mut hashes: Vec<BlobHash> = (1..=5).map(|seed| BlobHash::of(&[text(seed, 10)])).collect();
    hashes.sort_unstable();
    let blobs: Vec<NewBlob> = hashes.iter().map(|hash| NewBlob::absent(*hash, None)).collect();
    commit_blobs(&store, &blobs, b"log");
    drop(store);
    let store = open(dir.path());
    let first = store.missing(None, 2).unwrap();
    assert_eq!(first, [(hashes[0], None), (hashes[1], None)]);
    let rest = store.missing(Some(first[1].0), 10).unwrap();
    assert_eq!(rest.iter().map(|(hash, _)| *hash).collect::<Vec<_>>(), hashes[2..]);
    assert_eq!(store.missing(Some(hashes[4]), 10).unwrap(), []);
}

#[test]
fn the_check_reports_an_unlisted_missing_blob() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let blob = NewBlob::of(vec![text(1, 99)]);
    commit_blobs(&store, &[absent(&blob)], b"log");
    let database = store.database();
    database.db().delete_cf(database.internal(), [&[5], &blob.hash().0[..]].concat()).unwrap();
    assert!(matches!(problems(&store, &[])[..], [Problem::Damaged { .. }]));
    assert!(store.read(crate::Family::BlobRef, &blob.hash().0).unwrap().is_some());
}
