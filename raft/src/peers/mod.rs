//! The RPCs between the replicas of a group.
//!
//! [`PeerClient`] encodes requests, sends them through the [`Transport`] and decodes the responses.
//!
//! - `wire` defines the encoding, and `serve` handles incoming requests.
//! - `network` is openraft's client for one peer. `batches` and `pipeline` replicate entries.
//! - `forward` sends proposals and ReadIndex requests to the leader.
//! - `blobs` and `files` transfer blobs and snapshots, and `blob_cache` keeps blobs until they are
//!   used.
//! - `fetching` retrieves missing blobs, and `probe` tests the link with a peer.
//! - `progress` tracks whether transfers advance.

pub(crate) mod batches;
pub(crate) mod blob_cache;
pub(crate) mod blobs;
pub(crate) mod fetching;
pub(crate) mod files;
pub(crate) mod forward;
pub(crate) mod network;
pub(crate) mod pipeline;
mod probe;
pub(crate) mod progress;
pub(crate) mod serve;
pub(crate) mod wire;

use std::path::PathBuf;
use std::sync::Arc;

use bytes::Bytes;
use estafette_record::Record;
use estafette_storage::Store;

use self::blob_cache::{BlobCache, PinnedBlobs};
use self::files::Files;
use self::progress::Transfers;
use self::wire::{Refused, Request, Rpc};
use crate::blocking::blocking;
use crate::clock::Clock;
use crate::health::NodeHealth;
use crate::rollback::Generations;
use crate::{Channel, GroupId, NodeId, Transport, TransportError};

/// A node's RPC client and transfer state, shared by all groups.
pub(crate) struct PeerClient {
    pub(crate) id: NodeId,
    pub(crate) store: Store,
    pub(crate) blob_cache: BlobCache,
    pub(crate) pinned: Arc<PinnedBlobs>,
    pub(crate) files: Files,
    pub(crate) transfers: Transfers,
    pub(crate) generations: Arc<Generations>,
    pub(crate) clock: Arc<Clock>,
    pub(crate) health: NodeHealth,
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
            clock: Arc::new(Clock::open(&store)),
            id,
            health: NodeHealth::new(store.clone()),
            store,
            blob_cache: BlobCache::default(),
            pinned: Arc::default(),
            files: Files::new(snapshots),
            transfers: Transfers::default(),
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
        let is_transfer = channel != Channel::Urgent
            && matches!(call, Rpc::Append(_) | Rpc::Propose { .. } | Rpc::BlobPart(_));
        let request = wire::request(&Request { group: group.0, call, remembered }, tail);
        let response = match is_transfer {
            true => self.transport.call_in_transfer(to, channel, request, self.transfers.of(group)).await?,
            false => self.transport.call(to, channel, request).await?,
        };
        wire::read_response(&response).map_err(|_| {
            tracing::warn!(%to, %group, "cannot decode response from peer");
            TransportError::NoResponse
        })
    }
}
