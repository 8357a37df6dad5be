//! Tests of packed blobs: their size, their transfer, their cache and their repair.

use std::sync::atomic::AtomicBool;

use super::{base64_lines, commit_blobs, noise, open, release, set_chunk};
use crate::blob::{self, Location};
use crate::{Error, NewBlob, Problem, Store, StoredChunk};

fn message(seed: u64, attachment_bytes: usize) -> Vec<u8> {
    [&b"Subject: a file\r\n\r\n"[..], &base64_lines(&noise(seed, attachment_bytes), 76)].concat()
}

fn put(store: &Store, message: &[u8]) -> NewBlob {
    let blob = NewBlob::of(message.chunks(50_000).map(bytes::Bytes::copy_from_slice).collect());
    commit_blobs(store, std::slice::from_ref(&blob), &blob.hash().0);
    blob
}

fn read(store: &Store, blob: &NewBlob) -> Result<Vec<u8>, Error> {
    Ok(store.blob_with_len(blob.hash(), blob.len()).all()?.concat())
}

fn overwrite(store: &Store, blob: &NewBlob, value: &[u8]) {
    set_chunk(store, Location::from(blob.hash()), 0, Some(value));
}

fn problems(store: &Store) -> Vec<Problem> {
    store.verify([], &mut |_| {}).unwrap().problems
}

#[test]
fn messages_shrink_and_come_back_to_the_bit() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let messages = [message(0, 4_000_000), message(1, 30), b"x".to_vec(), Vec::new()];
    let blobs = messages.each_ref().map(|message| put(&store, message));
    store.compact_all(&AtomicBool::new(false)).unwrap();
    assert!(store.disk_bytes() < 4_600_000, "{}", store.disk_bytes());
    drop(store);

    let store = open(dir.path());
    let large = store.blob(&blobs[0].hash()).unwrap().unwrap();
    let parts = (0..large.len()).step_by(70_000).flat_map(|at| large.read(at..at + 70_000).unwrap());
    assert_eq!(parts.collect::<Vec<_>>().concat(), messages[0]);
    assert!(store.database().unpacked().is_empty(), "a large blob stays in the cache");
    for (message, blob) in messages.iter().zip(&blobs) {
        assert_eq!(read(&store, blob).unwrap(), *message);
    }
    assert_eq!(problems(&store), []);
}

#[test]
fn stored_chunks_pass_to_another_store_unchanged() {
    let dir = tempfile::tempdir().unwrap();
    let [sender, receiver] = ["one", "other"].map(|name| open(&dir.path().join(name)));
    let chunks = |store: &Store, blob: &NewBlob| -> Vec<StoredChunk> {
        let stored = NewBlob::stored(&store.blob(&blob.hash()).unwrap().unwrap());
        (0..blob::chunks(blob.len()).max(1))
            .map(|number| stored.stored_chunk(number.into()).unwrap())
            .collect()
    };
    for message in [Vec::new(), message(0, 5000), message(1, 700_000), vec![b'x'; crate::CHUNK_BYTES]] {
        let blob = put(&sender, &message);
        let mut writer = receiver.spool().unwrap();
        chunks(&sender, &blob).into_iter().for_each(|chunk| writer.push_stored(chunk).unwrap());
        let received = writer.finish().unwrap();
        assert_eq!((received.hash(), received.bytes_to_pack()), (blob.hash(), 0));
        commit_blobs(&receiver, &[received], &blob.hash().0);
        assert_eq!(chunks(&receiver, &blob), chunks(&sender, &blob));
        assert_eq!(read(&receiver, &blob).unwrap(), message);
    }
    assert_eq!(problems(&receiver), []);
}

#[test]
fn a_receiver_that_has_the_checksums_unpacks_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    for message in [Vec::new(), message(0, 5000), message(1, 700_000), vec![b'x'; crate::CHUNK_BYTES]] {
        let blob = NewBlob::of(vec![message.clone().into()]);
        let mut writer = store.spool().unwrap();
        for number in 0..blob::chunks(blob.len()).max(1) {
            writer.push_packed(blob.stored_chunk(number.into()).unwrap()).unwrap();
        }
        let received = writer.finish_as(blob.hash()).unwrap();
        assert_eq!(received.read(0..u64::MAX).unwrap().concat(), message);
        assert_eq!(received.stored_chunk(0).unwrap(), blob.stored_chunk(0).unwrap());
        commit_blobs(&store, &[received], &blob.hash().0);
        assert_eq!(read(&store, &blob).unwrap(), message);
    }
    assert_eq!(problems(&store), []);
    // A value that cannot be unpacked is accepted, which shows that no receiver has tried.
    let nonsense = StoredChunk::new(100, noise(0, 50).into());
    assert!(NewBlob::from_stored(nonsense.clone()).is_err());
    let accepted = NewBlob::from_packed(crate::BlobHash([1; 32]), nonsense).unwrap();
    assert!(store.repair(accepted).is_err(), "a repair checks the original bytes");
}

#[test]
fn a_chunk_that_differs_from_its_checksum_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let blob = NewBlob::of(vec![message(0, 5000).into()]);
    let chunk = blob.stored_chunk(0).unwrap();
    let mut flipped = chunk.value.to_vec();
    flipped[100] ^= 1;
    let wrong = [
        StoredChunk { value: flipped.into(), ..chunk.clone() },
        StoredChunk { len: 100, ..chunk.clone() },
        StoredChunk { len: crate::CHUNK_BYTES as u64 + 1, ..chunk.clone() },
        StoredChunk::new(100, bytes::Bytes::new()),
    ];
    let mut writer = store.spool().unwrap();
    for chunk in wrong {
        assert!(NewBlob::from_packed(blob.hash(), chunk.clone()).is_err());
        assert!(writer.push_packed(chunk).is_err());
    }
    writer.push_packed(chunk).unwrap();
    assert!(writer.finish().is_err(), "the hash is unknown");
}

#[test]
fn a_received_chunk_must_fit_its_place() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let chunk = put(&store, &message(0, 5000)).stored_chunk(0).unwrap();
    let mut writer = store.spool().unwrap();
    for len in [0, chunk.len - 1, chunk.len + 1, u64::MAX] {
        assert!(NewBlob::from_stored(StoredChunk { len, ..chunk.clone() }).is_err());
        assert!(writer.push_stored(StoredChunk { len, ..chunk.clone() }).is_err());
    }
    writer.push_stored(chunk.clone()).unwrap();
    assert!(writer.push_stored(chunk).is_err());
}

#[test]
fn a_new_blob_is_read_from_memory_until_it_is_deleted() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let original = message(0, 30_000);
    let blob = put(&store, &original);
    store.keep_unpacked(&blob);
    overwrite(&store, &blob, b"never read");
    assert_eq!(read(&store, &blob).unwrap(), original);
    release(&store, blob.hash(), &blob.hash().0);
    assert_eq!(store.collect_garbage(10).unwrap().blobs, 1);
    assert!(store.database().unpacked().is_empty());
    assert!(matches!(read(&store, &blob), Err(Error::Missing { .. })));
}

#[test]
fn a_damaged_packed_chunk_is_reported_and_repaired() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let original = message(1, 5000);
    let blob = put(&store, &original);
    let value = blob.stored_chunk(0).unwrap().value;
    let stored = store.blob(&blob.hash()).unwrap().unwrap();
    let flipped = [0, 4, 6, value.len() / 2, value.len() - 1].map(|position| {
        let mut damaged = value.to_vec();
        damaged[position] ^= 0x10;
        damaged
    });
    let of_another = crate::packed::pack(&message(2, 5000), 0).to_vec();
    for damaged in flipped.iter().chain([&of_another]) {
        overwrite(&store, &blob, damaged);
        assert!(stored.verify().is_err() && NewBlob::stored(&stored).stored_chunk(0).is_err());
        assert!(matches!(read(&store, &blob), Err(Error::Damaged { .. })));
        assert_eq!(problems(&store).len(), 1);
    }
    store.repair(blob.clone()).unwrap();
    assert_eq!(read(&store, &blob).unwrap(), original);
}
