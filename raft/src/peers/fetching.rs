//! Fetches missing or corrupt blobs from peers, and serves such requests.
//!
//! Small blobs are fetched in batches and large ones in parts. Every blob is verified against its
//! hash.

use std::collections::HashSet;

use estafette_storage::{BlobHash, NewBlob, Store, StoredChunk};
use tokio::time::{Instant, sleep_until};

use super::PeerClient;
use super::blobs::{INLINE_BYTES, PART_BYTES};
use super::wire::{BlobBytes, Refused, Reply, Rpc, SmallBlob};
use crate::blocking::{Cancelled, blocking};
use crate::{Channel, Error, GroupId, NodeId, TransportError};

/// The maximum number of blobs in one batch request.
pub(crate) const SMALL_MAX: usize = 256;
/// A batch response ends once it reaches this size, so that it arrives quickly even on a slow link.
const SMALL_BYTES: u64 = 256 << 10;

impl PeerClient {
    /// Reads one part of a local blob for a peer.
    pub(crate) async fn part_of(&self, hash: BlobHash, chunk: u64) -> Result<Option<BlobBytes>, Refused> {
        let store = self.store.clone();
        blocking(&self.store, move || part_of(&store, hash, chunk))
            .await
            .map_err(|_| Refused::Storage)?
            .map_err(|_| Refused::Storage)
    }

    /// Fetches a blob from a peer and verifies its hash. Returns `None` if the peer has no intact
    /// copy. `came` receives the size of each part and returns the time at which to continue.
    ///
    /// # Errors
    /// [`Error::Unavailable`] if the peer does not respond, or a storage error from spooling.
    pub(crate) async fn fetch(
        &self,
        from: NodeId,
        group: GroupId,
        hash: BlobHash,
        came: &(dyn Fn(u64) -> Instant + Sync),
    ) -> Result<Option<NewBlob>, Error> {
        let transport_error = |_: TransportError| Error::Unavailable { group };
        let interrupted = |_: Cancelled| Error::Interrupted { group };
        let mut writer = self.store.spool()?;
        loop {
            let call = Rpc::BlobRead { hash: hash.0, chunk: writer.len() / PART_BYTES };
            let reply: Reply<Option<BlobBytes>> =
                self.call(from, Channel::Bulk, group, call, []).await.map_err(transport_error)?;
            let Reply::Value(Some(part)) = reply else { return Ok(None) };
            let BlobBytes { len, structure, bytes } = part;
            let chunk = StoredChunk::new(len.saturating_sub(writer.len()).min(PART_BYTES), bytes.into());
            let next_at = came(chunk.len);
            let push = move || (writer.push_stored(chunk), writer);
            let (pushed, grown) = blocking(&self.store, push).await.map_err(interrupted)?;
            match pushed {
                Err(estafette_storage::Error::Invalid { .. }) => return Ok(None),
                pushed => pushed?,
            }
            writer = grown;
            sleep_until(next_at).await;
            if writer.len() >= len {
                let finished = blocking(&self.store, move || writer.finish()).await;
                let blob = finished.map_err(interrupted)??;
                let blob = match structure {
                    Some(row) => blob.with_structure(row.into()),
                    None => blob,
                };
                return Ok(Some(blob).filter(|blob| blob.hash() == hash));
            }
        }
    }

    /// Reads as many of the requested small blobs as fit into one response.
    pub(crate) async fn small_blobs(&self, hashes: Vec<[u8; 32]>) -> Result<Vec<SmallBlob>, Refused> {
        if hashes.len() > SMALL_MAX {
            return Err(Refused::Unknown);
        }
        let store = self.store.clone();
        blocking(&self.store, move || small_blobs(&store, hashes))
            .await
            .map_err(|_| Refused::Storage)?
            .map_err(|_| Refused::Storage)
    }

    /// Requests up to [`SMALL_MAX`] blobs from a peer, and returns those that arrive.
    ///
    /// # Errors
    /// [`Error::Unavailable`] if the peer does not respond or rejects the request.
    pub(crate) async fn fetch_small(
        &self,
        from: NodeId,
        group: GroupId,
        wanted: &[BlobHash],
    ) -> Result<Vec<NewBlob>, Error> {
        let unavailable = Error::Unavailable { group };
        let wanted: HashSet<[u8; 32]> = wanted.iter().take(SMALL_MAX).map(|hash| hash.0).collect();
        let call = Rpc::BlobsRead { hashes: wanted.iter().copied().collect() };
        let reply: Result<Reply<Vec<SmallBlob>>, TransportError> =
            self.call(from, Channel::Bulk, group, call, []).await;
        let Ok(Reply::Value(came)) = reply else { return Err(unavailable) };
        let blobs = came.into_iter().take(SMALL_MAX).filter_map(|small| {
            let blob = NewBlob::from_stored(StoredChunk::new(small.len, small.bytes.into())).ok()?;
            // Drop a blob that was not requested or is corrupt on the peer.
            wanted.contains(&blob.hash().0).then(|| match small.structure {
                Some(row) => blob.with_structure(row.into()),
                None => blob,
            })
        });
        Ok(blobs.collect())
    }
}

fn part_of(store: &Store, hash: BlobHash, chunk: u64) -> Result<Option<BlobBytes>, estafette_storage::Error> {
    let Some(blob) = store.blob(&hash)? else { return Ok(None) };
    let stored = NewBlob::stored(&blob);
    let bytes = stored.stored_chunk(chunk)?.value.into();
    let structure = stored.structure().map(|row| row.to_vec());
    Ok(Some(BlobBytes { len: blob.len(), structure, bytes }))
}

fn small_blobs(store: &Store, hashes: Vec<[u8; 32]>) -> Result<Vec<SmallBlob>, estafette_storage::Error> {
    let mut found = Vec::new();
    let mut bytes = 0;
    for hash in hashes {
        let Some(blob) = store.blob(&BlobHash(hash))?.filter(|blob| blob.len() <= INLINE_BYTES) else {
            continue;
        };
        let stored = NewBlob::stored(&blob);
        // Skip an unreadable blob. Another node may have an intact copy.
        let Ok(StoredChunk { len, value, .. }) = stored.stored_chunk(0) else { continue };
        let small =
            SmallBlob { structure: stored.structure().map(|row| row.to_vec()), bytes: value.into(), len };
        bytes += len;
        found.push(small);
        if bytes >= SMALL_BYTES {
            break;
        }
    }
    Ok(found)
}
