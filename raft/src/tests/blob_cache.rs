//! Tests of received blobs, and of the cache for those that are pushed ahead of their request.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use estafette_storage::{BlobHash, CHUNK_BYTES, NewBlob};
use futures_util::FutureExt;

use crate::counter;
use crate::peers::PeerClient;
use crate::peers::blob_cache::CACHED_BLOBS_MAX;
use crate::peers::blobs::{Outgoing, PART_BYTES, ReceiveError};
use crate::peers::wire::{BlobHead, BlobPart, Refused, Transfer};
use crate::{Call, Channel, NodeId, Transport, TransportError};

struct Nobody;

impl Transport for Nobody {
    fn call(&self, _: NodeId, _: Channel, _: Vec<Bytes>) -> Call {
        Box::pin(async { Err(TransportError::NotSent) })
    }
}

/// Pushes a blob in one part, and returns its descriptor.
async fn arrives(client: &PeerClient, number: usize) -> Result<BlobHead, Refused> {
    let bytes = Bytes::from(format!("body {number}"));
    let hash = BlobHash::of(std::slice::from_ref(&bytes)).0;
    let len = bytes.len() as u64;
    let part = BlobPart {
        transfer: number as u64,
        hash,
        offset: 0,
        last: true,
        structure_bytes: 0,
        len,
        checksum: None,
    };
    client.take_part(NodeId(2), part, bytes).await?;
    Ok(BlobHead { hash, len, transfer: Transfer::Separate, checksum: None })
}

#[tokio::test]
async fn an_inline_blob_travels_packed_and_is_verified() {
    let folder = tempfile::tempdir().unwrap();
    let snapshots = counter::settings(folder.path()).snapshots;
    let store = counter::store(folder.path());
    let client = Arc::new(PeerClient::new(NodeId(1), store, Arc::new(Nobody), snapshots));
    let blob = NewBlob::of(vec!["a line\r\n".repeat(16_000).into()]);
    let mut sent = Outgoing::default();
    sent.add(&blob).unwrap();
    let head = sent.heads.remove(0);
    let tail = sent.tail.concat();
    assert!(tail.len() < 200);
    let receive = async |head: &BlobHead, times: usize| {
        client.received(&vec![head.clone(); times], tail.repeat(times).into()).await
    };
    assert_eq!(receive(&head, 1).await.unwrap()[&blob.hash()].bytes_to_pack(), 0);
    // A sender of version 0.1.0 has no checksum, so its blob is unpacked and hashed.
    let old = BlobHead { checksum: None, ..head };
    assert_eq!(receive(&old, 1).await.unwrap()[&blob.hash()].len(), blob.len());
    let flipped = BlobHead { checksum: head.checksum.map(|checksum| checksum ^ 1), ..head };
    for wrong in [flipped, BlobHead { hash: [7; 32], ..old }, BlobHead { len: head.len + 1, ..old }] {
        assert_eq!(receive(&wrong, 1).await.unwrap_err(), ReceiveError::Damaged(vec![wrong.hash]));
    }
    // A small request must not unpack to any size.
    assert_eq!(receive(&head, 1000).await.unwrap_err(), ReceiveError::Undecodable);
}

#[test]
fn long_work_for_a_peer_runs_on_a_blocking_thread() {
    let folder = tempfile::tempdir().unwrap();
    let store = counter::store(folder.path());
    let snapshots = counter::settings(folder.path()).snapshots;
    let client = Arc::new(PeerClient::new(NodeId(1), store, Arc::new(Nobody), snapshots));
    let mut sent = Outgoing::default();
    for line in ["line 1\r\n", "line 2\r\n"] {
        sent.add(&NewBlob::of(vec![line.repeat(16_000).into()])).unwrap();
    }
    let tail = Bytes::from(sent.tail.concat());
    let runtime = tokio::runtime::Builder::new_current_thread().max_blocking_threads(1).build().unwrap();
    runtime.block_on(async {
        let (release, wait) = std::sync::mpsc::channel::<()>();
        let busy = tokio::task::spawn_blocking(move || wait.recv());
        assert!(client.received(&sent.heads, tail.clone()).now_or_never().is_some());
        // Without checksums, the blobs must be unpacked.
        sent.heads.iter_mut().for_each(|head| head.checksum = None);
        assert!(client.received(&sent.heads[..1], tail.clone()).now_or_never().is_some());
        assert!(client.received(&sent.heads, tail.clone()).now_or_never().is_none());
        assert!(client.has_all_blobs().now_or_never().is_none());
        release.send(()).unwrap();
        busy.await.unwrap().unwrap();
        assert_eq!(client.received(&sent.heads, tail).await.unwrap().len(), 2);
        assert_eq!(client.has_all_blobs().await, Ok(true));
    });
}

/// A request with a small and a large blob is repeated only when both have arrived.
#[tokio::test(start_paused = true)]
async fn a_blob_is_kept_while_its_sender_pushes_another() {
    let folder = tempfile::tempdir().unwrap();
    let store = counter::store(folder.path());
    let snapshots = counter::settings(folder.path()).snapshots;
    let client = Arc::new(PeerClient::new(NodeId(1), store, Arc::new(Nobody), snapshots));
    let heads = [arrives(&client, 0).await.unwrap()];
    let len = PART_BYTES;
    let chunk = NewBlob::of(vec![vec![7; CHUNK_BYTES].into()]).stored_chunk(0).unwrap().value;
    for offset in (0..10).map(|number| number * len) {
        let part = BlobPart {
            transfer: 9,
            hash: [0; 32],
            offset,
            last: false,
            structure_bytes: 0,
            len,
            checksum: None,
        };
        client.take_part(NodeId(2), part, chunk.clone()).await.unwrap();
        tokio::time::advance(Duration::from_secs(20)).await;
    }
    assert!(client.received(&heads, Bytes::new()).await.is_ok());
    tokio::time::advance(Duration::from_secs(60)).await;
    arrives(&client, 1).await.unwrap();
    assert!(client.received(&heads, Bytes::new()).await.is_err());
}

/// Used blobs must be released immediately. Otherwise a busy node would fill the cache and reject
/// further blobs.
#[tokio::test]
async fn used_blobs_leave_the_cache() {
    let folder = tempfile::tempdir().unwrap();
    let store = counter::store(folder.path());
    let snapshots = counter::settings(folder.path()).snapshots;
    let client = Arc::new(PeerClient::new(NodeId(1), store, Arc::new(Nobody), snapshots));
    for number in 0..CACHED_BLOBS_MAX + 10 {
        let heads = [arrives(&client, number).await.unwrap()];
        let blobs = client.received(&heads, Bytes::new()).await.unwrap();
        assert_eq!(blobs.values().map(NewBlob::len).sum::<u64>(), heads[0].len);
        client.blob_cache.used(&heads);
        let missing = client.received(&heads, Bytes::new()).await.unwrap_err();
        assert_eq!(missing, ReceiveError::Missing(vec![heads[0].hash]));
    }
    // The number of unused blobs is limited.
    for number in 0..CACHED_BLOBS_MAX {
        arrives(&client, number).await.unwrap();
    }
    assert_eq!(arrives(&client, CACHED_BLOBS_MAX).await.unwrap_err(), Refused::Storage);
}
