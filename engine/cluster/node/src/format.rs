//! Tells other nodes which cluster format this node offers (decision 074).
//!
//! The request is empty, and the response is the format (u32 BE). A program that predates formats does
//! not know the service, so its response is empty.

use crate::{Peers, RequestHandler, Service};
use bytes::Bytes;
use estafette_directory::{FORMAT_FIRST, FORMAT_NEWEST};
use estafette_mesh::BoxFuture;
use estafette_raft::{Channel, NodeId};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

/// How long a node may take to name its format.
const TIMEOUT: Duration = Duration::from_millis(500);

/// The highest format that this node lets the cluster activate.
pub(crate) struct OfferedFormat(AtomicU32);

impl OfferedFormat {
    /// Offers nothing new until the settings have been applied.
    pub(crate) fn new() -> Arc<OfferedFormat> {
        Arc::new(OfferedFormat(AtomicU32::new(FORMAT_FIRST)))
    }

    pub(crate) fn limit(&self, max_format: u32) {
        let format = if max_format == 0 { FORMAT_NEWEST } else { max_format.min(FORMAT_NEWEST) };
        self.0.store(format, Ordering::Relaxed);
    }
}

impl RequestHandler for OfferedFormat {
    fn handle(self: Arc<Self>, _: NodeId, _: Bytes) -> BoxFuture<'static, Bytes> {
        Box::pin(async move { Bytes::copy_from_slice(&self.0.load(Ordering::Relaxed).to_be_bytes()) })
    }
}

impl Peers {
    /// The highest cluster format that `node` offers; `None` if it does not respond.
    pub async fn format_of(&self, node: NodeId) -> Option<u32> {
        if node == self.id() {
            return Some(self.format.0.load(Ordering::Relaxed));
        }
        let call = self.network.call(node, Service::Format, Channel::Urgent, Vec::new());
        let response = tokio::time::timeout(TIMEOUT, call).await.ok()?.ok()?;
        Some(response.first_chunk().map_or(FORMAT_FIRST, |format| u32::from_be_bytes(*format)))
    }
}
