//! The handler for `/store/compact`, which concerns only this node.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::{Api, ApiError, ClusterApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use std::sync::Arc;
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(compact))
}

/// Does all pending work that frees disk space on this node, and responds when it is done. This may
/// rewrite the whole store. Closing the connection ends the work.
#[utoipa::path(
    post, path = "/store/compact", operation_id = "compact_store", tag = "cluster",
    responses((status = 200, description = "Success.", body = wire::StoreCompaction)),
)]
pub(crate) async fn compact(
    State(api): State<ClusterApi>,
    caller: Caller,
) -> Result<Json<wire::StoreCompaction>, ApiError> {
    caller.require_operator(&api.directory())?;
    let backups = Arc::clone(&api.group.backups);
    let done = api.mail.compact(move || backups.is_reading()).await?;
    Ok(Json(wire::StoreCompaction {
        bytes_before: done.bytes_before,
        bytes_after: done.bytes_after,
        deleted_messages: done.deleted,
    }))
}
