//! The handler for `/store/compact`, which concerns only this node.

use crate::router::{Route, routes};
use crate::{ApiError, ClusterApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use std::sync::Arc;

pub(crate) fn routes() -> Vec<Route> {
    routes![op::CompactStore => compact]
}

/// Handles [`op::CompactStore`].
async fn compact(State(api): State<ClusterApi>) -> Result<Json<wire::StoreCompaction>, ApiError> {
    let backups = Arc::clone(&api.group.backups);
    let done = api.mail.compact(move || backups.is_reading()).await?;
    Ok(Json(wire::StoreCompaction {
        bytes_before: done.bytes_before,
        bytes_after: done.bytes_after,
        deleted_messages: done.deleted,
    }))
}
