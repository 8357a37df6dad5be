//! Tests of the cache for blobs that are pushed ahead of their request.

use std::sync::Arc;

use bytes::Bytes;
use estafette_storage::{BlobHash, NewBlob};

use crate::counter;
use crate::peers::PeerClient;
use crate::peers::blob_cache::CACHED_BLOBS_MAX;
use crate::peers::blobs::ReceiveError;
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
    let (hash, len) = (BlobHash::of(std::slice::from_ref(&bytes)).0, bytes.len() as u64);
    let part = BlobPart { transfer: number as u64, hash, offset: 0, last: true, structure_bytes: 0 };
    client.take_part(NodeId(2), part, bytes).await?;
    Ok(BlobHead { hash, len, transfer: Transfer::Separate })
}

/// Used blobs must be released immediately. Otherwise a busy node would fill the cache and reject
/// further blobs.
#[tokio::test]
async fn used_blobs_leave_the_cache() {
    let folder = tempfile::tempdir().unwrap();
    let store = counter::store(folder.path());
    let snapshots = counter::settings(folder.path()).snapshots;
    let client = PeerClient::new(NodeId(1), store, Arc::new(Nobody), snapshots);
    for number in 0..CACHED_BLOBS_MAX + 10 {
        let heads = [arrives(&client, number).await.unwrap()];
        let blobs = client.received(&heads, &mut Bytes::new()).unwrap();
        assert_eq!(blobs.values().map(NewBlob::len).sum::<u64>(), heads[0].len);
        client.blob_cache.used(&heads);
        let missing = client.received(&heads, &mut Bytes::new()).unwrap_err();
        assert_eq!(missing, ReceiveError::Missing(vec![heads[0].hash]));
    }
    // The number of unused blobs is limited.
    for number in 0..CACHED_BLOBS_MAX {
        arrives(&client, number).await.unwrap();
    }
    assert_eq!(arrives(&client, CACHED_BLOBS_MAX).await.unwrap_err(), Refused::Storage);
}
