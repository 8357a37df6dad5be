//! Tests of recompression, and of the compaction that frees its space.

use std::sync::atomic::AtomicBool;

use base64::Engine as _;
use bytes::Bytes;

use crate::blob::{self, Location};
use crate::{Batch, BlobHash, Error, Family, NewBlob, Read, Settings, Store};

fn open(dir: &std::path::Path) -> Store {
    Store::open(dir, Settings { min_free_bytes: 0, ..Settings::default() }).unwrap()
}

/// A message with a header like all others, and an attachment like no other.
fn message(number: usize, attachment_bytes: usize) -> Vec<u8> {
    let noise = |seed: usize, len| {
        let mut bytes = vec![0; len];
        blake3::Hasher::new().update(&seed.to_be_bytes()).finalize_xof().fill(&mut bytes);
        base64::engine::general_purpose::STANDARD.encode(bytes)
    };
    let lines: Vec<_> =
        noise(number, attachment_bytes).as_bytes().chunks(76).map(|line| [line, b"\r\n"].concat()).collect();
    [format!("X-Common: {}\r\nSubject: {number}\r\n\r\n", noise(usize::MAX, 600)).as_bytes(), &lines.concat()]
        .concat()
}

fn put(store: &Store, messages: &[Vec<u8>]) -> Vec<BlobHash> {
    let blobs: Vec<_> = messages.iter().map(|one| NewBlob::of(vec![Bytes::from(one.clone())])).collect();
    let mut batch = Batch::new();
    for blob in &blobs {
        batch.add_blob(blob.clone());
        batch.add_blob_ref(blob.hash(), 1, 1);
    }
    store.commit_and_wait(batch).unwrap();
    blobs.iter().map(NewBlob::hash).collect()
}

fn recompress(store: &Store) -> crate::Recompressed {
    store.recompress(u64::MAX, &|| false).unwrap()
}

fn problems(store: &Store, hashes: &[BlobHash]) -> Vec<crate::Problem> {
    store.verify(hashes.iter().map(|hash| Ok((1, *hash))), &mut |_| {}).unwrap().problems
}

#[test]
fn messages_shrink_and_come_back_to_the_bit() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let mut messages: Vec<_> = (0..600).map(|number| message(number, 30)).collect();
    messages.extend([message(600, 700_000), b"x".to_vec(), Vec::new()]);
    let hashes = put(&store, &messages);
    let done = recompress(&store);
    assert_eq!(done.blobs, 602);
    // Without the dictionary, each small message would need 600 bytes.
    assert!(done.stored_bytes < 702_000 + 600 * 150, "{done:?}");
    assert_eq!(recompress(&store).blobs, 0);
    drop(store);

    assert_eq!(std::fs::read_to_string(dir.path().join("FORMAT")).unwrap(), "7\n");
    let store = open(dir.path());
    for (message, hash) in messages.iter().zip(&hashes) {
        assert_eq!(store.blob_with_len(*hash, message.len() as u64).all().unwrap().concat(), *message);
    }
    let large = store.blob(&hashes[600]).unwrap().unwrap();
    assert_eq!(large.read(262_000..524_400).unwrap().concat(), messages[600][262_000..524_400]);
    assert_eq!(problems(&store, &hashes), []);
}

#[test]
fn a_store_without_due_blobs_keeps_its_format() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let hashes = put(&store, &[message(1, 5000)]);
    store.release_unreferenced(&hashes).unwrap();
    assert_eq!(store.recompress(0, &|| false).unwrap().blobs, 0);
    assert_eq!(std::fs::read_to_string(dir.path().join("FORMAT")).unwrap(), "6\n");
}

#[test]
fn a_damaged_packed_chunk_is_reported_and_repaired() {
    let dir = tempfile::tempdir().unwrap();
    let (store, original) = (open(dir.path()), message(1, 5000));
    let hashes = put(&store, std::slice::from_ref(&original));
    recompress(&store);
    let key = blob::chunk_key(&Location::from(hashes[0]), 0);
    let packed = store.read(Family::Blob, &key).unwrap().unwrap().to_vec();
    let read = || store.blob_with_len(hashes[0], original.len() as u64).all();
    for position in [0, 4, 6, packed.len() / 2, packed.len() - 1] {
        let mut damaged = packed.clone();
        damaged[position] ^= 0x10;
        store.database().db().put_cf(store.database().handle(Family::Blob), key, damaged).unwrap();
        assert!(store.blob(&hashes[0]).unwrap().unwrap().verify().is_err(), "{position}");
        assert!(matches!(read(), Err(Error::Damaged { .. })), "{position}");
        assert_eq!(problems(&store, &hashes).len(), 1);
    }
    store.repair(NewBlob::of(vec![original.clone().into()])).unwrap();
    assert_eq!(read().unwrap().concat(), original);
    assert_eq!(recompress(&store).blobs, 1);
}

#[test]
fn a_blob_that_is_deleted_during_a_pass_stays_deleted() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let hashes = put(&store, &[message(1, 5000), message(2, 5000)]);
    let (first, calls) = (*hashes.iter().min().unwrap(), std::cell::Cell::new(0));
    // The pass asks before the page, and before each blob.
    let delete_first = || {
        if calls.replace(calls.get() + 1) == 2 {
            let mut batch = Batch::new();
            batch.add_blob_ref(first, 1, -1);
            store.apply_batch(batch).unwrap();
            assert_eq!(store.collect_until(u64::MAX - 1, 10).unwrap().blobs, 1);
        }
        false
    };
    assert_eq!(store.recompress(u64::MAX, &delete_first).unwrap().blobs, 2);
    assert_eq!(problems(&store, &[*hashes.iter().max().unwrap()]), []);
}

#[test]
fn a_full_compaction_frees_the_old_copies() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    put(&store, &(0..20).map(|number| message(number, 200_000)).collect::<Vec<_>>());
    let done = recompress(&store);
    store.compact_all(&AtomicBool::new(false)).unwrap();
    assert!(store.disk_bytes() < done.stored_bytes + 600_000, "{} {done:?}", store.disk_bytes());
}
