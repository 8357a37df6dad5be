//! The RPCs between the replicas of a group.
//!
//! [`PeerClient`] encodes requests, sends them through the [`Transport`] and decodes the responses.
//!
//! - `wire` defines the encoding, and `serve` handles incoming requests.
//! - `network` is openraft's client for one peer. `batches` and `pipeline` replicate entries.
//! - `forward` sends proposals and ReadIndex requests to the leader.
//! - `blobs` and `files` transfer blobs and snapshots, and `blob_cache` keeps blobs until they are
//!   used.
//! - `fetching` retrieves missing blobs.

pub(crate) mod batches;
pub(crate) mod blob_cache;
pub(crate) mod blobs;
pub(crate) mod fetching;
pub(crate) mod files;
pub(crate) mod forward;
pub(crate) mod network;
pub(crate) mod pipeline;
pub(crate) mod serve;
pub(crate) mod wire;

use std::path::PathBuf;
use std::sync::Arc;

use bytes::Bytes;
use estafette_record::Record;
use estafette_storage::Store;

use self::blob_cache::{BlobCache, PinnedBlobs};
use self::files::Files;
use self::wire::{Refused, Request, Rpc};
use crate::blocking::blocking;
use crate::rollback::Generations;
use crate::{Channel, GroupId, NodeId, Transport, TransportError};

/// A node's RPC client and transfer state, shared by all groups.
pub(crate) struct PeerClient {
    pub(crate) id: NodeId,
    pub(crate) store: Store,
    pub(crate) blob_cache: BlobCache,
    pub(crate) pinned: Arc<PinnedBlobs>,
    pub(crate) files: Files,
    pub(crate) generations: Arc<Generations>,
    transport: Arc<dyn Transport>,
}

impl PeerClient {
    pub(crate) fn new(
        id: NodeId,
        store: Store,
        transport: Arc<dyn Transport>,
        snapshots: PathBuf,
    ) -> PeerClient {
        PeerClient {
            id,
            store,
            blob_cache: BlobCache::default(),
            pinned: Arc::default(),
            files: Files::new(snapshots),
            generations: Arc::default(),
            transport,
        }
    }

    /// Returns whether the store has no missing blobs. The scan may pass many deleted rows.
    pub(crate) async fn has_all_blobs(&self) -> Result<bool, Refused> {
        let store = self.store.clone();
        match blocking(&self.store, move || store.missing(None, 1)).await {
            Ok(Ok(missing)) => Ok(missing.is_empty()),
            _ => Err(Refused::Storage),
        }
    }

    /// Sends a request and decodes the response. An undecodable response counts as no response.
    pub(crate) async fn call<T: Record>(
        &self,
        to: NodeId,
        channel: Channel,
        group: GroupId,
        call: Rpc,
        tail: impl IntoIterator<Item = Bytes>,
    ) -> Result<T, TransportError> {
        let remembered = self.generations.of_peer(to);
        let request = wire::request(&Request { group: group.0, call, remembered }, tail);
        let response = self.transport.call(to, channel, request).await?;
        wire::read_response(&response).map_err(|_| {
            tracing::warn!(%to, %group, "cannot decode response from peer");
            TransportError::NoResponse
        })
    }
}
