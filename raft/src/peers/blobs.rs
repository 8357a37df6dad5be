//! Transfers blobs between nodes along with proposals and log entries.
//!
//! A small blob is sent inline in its request. A large one is sent separately, in parts, when the
//! receiver reports it missing. The receiver spools it and keeps it in [`super::blob_cache`] until
//! the request is repeated. Blobs travel in their stored form, which the receiver verifies by its
//! checksum. It unpacks a blob and verifies the hash only if the sender has sent no checksum. A follower
//! pins the blobs of a forwarded proposal, so that the leader need not send them back.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use bytes::Bytes;
use estafette_storage::{BlobHash, CHUNK_BYTES, NewBlob, Store, StoredChunk};
use futures_util::{TryStreamExt, stream};
use tokio::time::Instant;

use super::PeerClient;
use super::wire::{self, BlobHead, BlobPart, Done, Refused, Reply, Rpc, Transfer};
use crate::blocking::blocking;
use crate::codec::Undecodable;
use crate::machine::PACKED_IN_PLACE_BYTES;
use crate::{Channel, Error, GroupId, NodeId, TransportError};

/// The size of the largest blob that is sent inline.
pub(crate) const INLINE_BYTES: u64 = 128 << 10;
/// The total size of inline blobs after which further blobs are sent separately. It is well below
/// the frame limit, and no less than the default size limit of an entry.
const INLINE_ALL_BYTES: u64 = 8 << 20;
/// The most bytes whose checksums are verified on a thread of Raft, which takes well under a millisecond.
const CHECKED_IN_PLACE_BYTES: usize = 2 << 20;
/// The number of blobs after which a full request omits further ones. Only mailbox transfers refer
/// to this many.
const BLOBS_PER_REQUEST_MAX: usize = 256;
/// The number of a request's blobs that are pushed concurrently.
const PUSHES: usize = 8;
/// The size of one part of a large blob.
pub(crate) const PART_BYTES: u64 = CHUNK_BYTES as u64;
const _: () = assert!(INLINE_BYTES <= PART_BYTES, "an inline blob is one chunk");

/// The blobs of an outgoing request: descriptors for the head, and inline bytes for the tail.
#[derive(Clone, Default)]
pub(crate) struct Outgoing {
    named: HashSet<BlobHash>,
    pub(crate) heads: Vec<BlobHead>,
    pub(crate) tail: Vec<Bytes>,
    /// The size of the tail once it is unpacked.
    pub(crate) bytes: u64,
}

impl Outgoing {
    /// Returns whether the request already includes this blob.
    pub(crate) fn has(&self, hash: &BlobHash) -> bool {
        self.named.contains(hash)
    }

    fn name(&mut self, blob: &NewBlob, transfer: Transfer) {
        self.name_with_checksum(blob, transfer, None);
    }

    fn name_with_checksum(&mut self, blob: &NewBlob, transfer: Transfer, checksum: Option<u32>) {
        self.named.insert(blob.hash());
        self.heads.push(BlobHead { hash: blob.hash().0, len: blob.len(), transfer, checksum });
    }

    /// Adds a blob inline, as a separate transfer, or as omitted if it is absent.
    ///
    /// # Errors
    /// Storage errors from reading the blob.
    pub(crate) fn add(&mut self, blob: &NewBlob) -> Result<(), Error> {
        let len = blob.len();
        if blob.is_absent() {
            self.name(blob, Transfer::Omitted);
            return Ok(());
        }
        if len > INLINE_BYTES || blob.is_spooled() || self.bytes >= INLINE_ALL_BYTES {
            self.name(blob, Transfer::Separate);
            return Ok(());
        }
        let structure = blob.structure().cloned();
        let structure_bytes = structure.as_ref().map_or(0, |row| u32::try_from(row.len()).unwrap_or(0));
        let StoredChunk { value, checksum, .. } = match blob.stored_chunk(0) {
            // The receiver may have a copy already.
            Err(error) if error.unreadable_blob().is_some() => {
                self.name(blob, Transfer::Separate);
                return Ok(());
            }
            chunk => chunk?,
        };
        let transfer = Transfer::Inline { structure_bytes, stored_bytes: value.len() as u64 };
        self.name_with_checksum(blob, transfer, Some(checksum));
        self.tail.extend(structure);
        self.tail.push(value);
        self.bytes = self.bytes.saturating_add(len).saturating_add(u64::from(structure_bytes));
        Ok(())
    }

    /// Adds a blob that the receiver has pinned.
    pub(crate) fn add_kept(&mut self, blob: &NewBlob) {
        self.name(blob, Transfer::Separate);
    }

    /// Adds a blob from the store. It is marked as omitted if it is not stored or the request is
    /// full.
    ///
    /// # Errors
    /// Storage errors from reading the blob.
    pub(crate) fn add_stored(&mut self, store: &Store, hash: BlobHash) -> Result<(), Error> {
        let is_full = self.bytes >= INLINE_ALL_BYTES && self.heads.len() >= BLOBS_PER_REQUEST_MAX;
        match store.blob(&hash)? {
            Some(blob) if is_full => self.add(&NewBlob::expected(&blob)),
            Some(blob) => self.add(&NewBlob::stored(&blob)),
            None => self.add(&NewBlob::absent(hash, None)),
        }
    }
}

/// The reason why the blobs of a request cannot be used.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum ReceiveError {
    Undecodable,
    Missing(Vec<[u8; 32]>),
    Damaged(Vec<[u8; 32]>),
    Storage,
}

impl From<Undecodable> for ReceiveError {
    fn from(_: Undecodable) -> ReceiveError {
        ReceiveError::Undecodable
    }
}

impl PeerClient {
    /// Verifies and collects the blobs of an incoming request, ready to be stored. A request that takes
    /// long to verify is handled on a blocking thread, so a later one may overtake it.
    pub(crate) async fn received(
        self: &Arc<Self>,
        heads: &[BlobHead],
        mut tail: Bytes,
    ) -> Result<HashMap<BlobHash, NewBlob>, ReceiveError> {
        let is_unpacked =
            |head: &&BlobHead| matches!(head.transfer, Transfer::Inline { .. }) && head.checksum.is_none();
        let bytes = heads.iter().filter(is_unpacked).fold(0_u64, |sum, head| sum.saturating_add(head.len));
        if bytes <= PACKED_IN_PLACE_BYTES && tail.len() <= CHECKED_IN_PLACE_BYTES {
            return self.verify(heads, &mut tail);
        }
        let client = Arc::clone(self);
        let heads = heads.to_vec();
        let verified = blocking(&self.store, move || client.verify(&heads, &mut tail)).await;
        verified.map_err(|_| ReceiveError::Storage)?
    }

    fn verify(
        &self,
        heads: &[BlobHead],
        tail: &mut Bytes,
    ) -> Result<HashMap<BlobHash, NewBlob>, ReceiveError> {
        let mut blobs = HashMap::with_capacity(heads.len());
        let mut missing = Vec::new();
        let mut damaged = Vec::new();
        // No sender exceeds this, and it bounds the memory that a request unpacks to.
        let mut room = INLINE_ALL_BYTES + INLINE_BYTES;
        for head in heads {
            let hash = BlobHash(head.hash);
            let blob = match head.transfer {
                Transfer::Inline { structure_bytes, stored_bytes } => {
                    room = room.checked_sub(head.len).ok_or(Undecodable)?;
                    let structure = wire::take(tail, u64::from(structure_bytes))?;
                    let value = wire::take(tail, stored_bytes)?;
                    let blob = match head.checksum {
                        Some(checksum) => {
                            NewBlob::from_packed(hash, StoredChunk { len: head.len, value, checksum })
                        }
                        None => NewBlob::from_stored(StoredChunk::new(head.len, value)),
                    };
                    let Some(blob) = blob.ok().filter(|blob| blob.hash() == hash) else {
                        damaged.push(head.hash);
                        continue;
                    };
                    if structure.is_empty() { blob } else { blob.with_structure(structure) }
                }
                Transfer::Separate => match self.before(hash, head.len) {
                    Ok(Some(blob)) => blob,
                    Ok(None) => {
                        missing.push(head.hash);
                        continue;
                    }
                    Err(_) => return Err(ReceiveError::Storage),
                },
                Transfer::Omitted => NewBlob::absent(hash, Some(head.len).filter(|len| *len > 0)),
            };
            blobs.insert(hash, blob);
        }
        match (damaged.is_empty(), missing.is_empty()) {
            (false, _) => Err(ReceiveError::Damaged(damaged)),
            (_, false) => Err(ReceiveError::Missing(missing)),
            _ => Ok(blobs),
        }
    }

    /// Finds a blob that was not sent inline: in the cache, among the pinned blobs, or in the
    /// store.
    fn before(&self, hash: BlobHash, len: u64) -> Result<Option<NewBlob>, estafette_storage::Error> {
        if let Some(blob) = self.blob_cache.waiting(&hash).or_else(|| self.pinned.find(&hash)) {
            return Ok(Some(blob));
        }
        // The blob may be garbage-collected before the write, which then records it as missing.
        let stored = self.store.blob(&hash)?.filter(|blob| blob.len() == len);
        Ok(stored.map(|blob| NewBlob::expected(&blob)))
    }

    /// Sends a blob in parts, ahead of the request that refers to it.
    ///
    /// # Errors
    /// A [`PushError`] if the peer is unreachable or rejects the blob, or if the blob cannot be
    /// read.
    pub(crate) async fn push(&self, to: NodeId, group: GroupId, blob: NewBlob) -> Result<(), PushError> {
        let mut number = [0; 8];
        getrandom::fill(&mut number).map_err(|_| PushError::Unreadable)?;
        let transfer = u64::from_le_bytes(number);
        let hash = blob.hash().0;
        let len = blob.len();
        let structure = blob.structure().cloned();
        let mut offset = 0;
        loop {
            let end = (offset + PART_BYTES).min(len);
            let last = end == len;
            let from = blob.clone();
            let read = blocking(&self.store, move || from.stored_chunk(offset / PART_BYTES)).await;
            let Ok(Ok(chunk)) = read else { return Err(PushError::Unreadable) };
            let behind = structure.clone().filter(|_| last);
            let structure_bytes = behind.as_ref().map_or(0, |row| u32::try_from(row.len()).unwrap_or(0));
            let pieces: Vec<Bytes> = std::iter::once(chunk.value).chain(behind).collect();
            let checksum = Some(chunk.checksum);
            let part = Rpc::BlobPart(BlobPart {
                transfer,
                hash,
                offset,
                last,
                structure_bytes,
                len: chunk.len,
                checksum,
            });
            match self.call::<Done>(to, Channel::Bulk, group, part, pieces).await? {
                Reply::Value(()) => offset = end,
                Reply::Refused(refused) => return Err(PushError::Refused(refused)),
            }
            self.transfers.record(group, Instant::now());
            if last {
                return Ok(());
            }
        }
    }

    /// Pushes the blobs that a peer reported missing. Each comes from `source`, or else from the
    /// store.
    pub(crate) async fn push_missing(
        &self,
        to: NodeId,
        group: GroupId,
        missing: &[[u8; 32]],
        source: impl Fn(BlobHash) -> Option<NewBlob>,
    ) -> Result<(), PushError> {
        let blobs = missing.iter().map(|hash| {
            let hash = BlobHash(*hash);
            let stored = || {
                let found = self.store.blob(&hash).ok().flatten().ok_or(PushError::Unreadable)?;
                Ok(NewBlob::stored(&found))
            };
            source(hash).map_or_else(stored, Ok)
        });
        let pushed = stream::iter(blobs.collect::<Vec<_>>());
        pushed.try_for_each_concurrent(PUSHES, |blob| self.push(to, group, blob)).await
    }

    /// Receives one part of a blob. `bytes` holds the part, followed by the structure row if there
    /// is one.
    pub(crate) async fn take_part(
        &self,
        from: NodeId,
        part: BlobPart,
        mut bytes: Bytes,
    ) -> Result<(), Refused> {
        let structure_bytes = usize::try_from(part.structure_bytes).map_err(|_| Refused::Unknown)?;
        let structure = bytes.split_off(bytes.len().checked_sub(structure_bytes).ok_or(Refused::Unknown)?);
        let key = (from, part.transfer);
        let mut writer = self.blob_cache.take(&self.store, key, part.offset)?;
        let work = move || {
            match part.checksum {
                Some(checksum) => {
                    writer.push_packed(StoredChunk { len: part.len, value: bytes, checksum })?
                }
                None => writer.push_stored(StoredChunk::new(part.len, bytes))?,
            }
            let hash = BlobHash(part.hash);
            Ok::<_, estafette_storage::Error>(if part.last {
                Ok(writer.finish_as(hash)?)
            } else {
                Err(writer)
            })
        };
        match blocking(&self.store, work)
            .await
            .map_err(|_| Refused::Storage)?
            .map_err(|_| Refused::Storage)?
        {
            Err(writer) => self.blob_cache.put_back(key, writer),
            Ok(blob) if blob.hash().0 == part.hash => {
                let blob = if structure.is_empty() { blob } else { blob.with_structure(structure) };
                self.blob_cache.arrived(from, blob);
            }
            Ok(_) => return Err(Refused::Other("the blob does not match its hash".into())),
        }
        Ok(())
    }
}

/// The reason why a blob could not be pushed to a peer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum PushError {
    #[error(transparent)]
    TransportError(#[from] TransportError),
    #[error("the peer refused the blob: {0:?}")]
    Refused(Refused),
    #[error("cannot read the local blob")]
    Unreadable,
}
