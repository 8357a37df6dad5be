//! Handlers for `/settings`, which are for operators.

use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{JsonBody, PathParam};
use crate::router::{Route, routes};
use crate::{ApiError, ClusterApi};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_settings::Error;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowSettings => show,
        op::ChangeSettings => change,
        op::ListSettingsHistory => history,
        op::RevertSettings => revert,
        op::TestSettings => test,
        op::GenerateBackupKey => generate_backup_key,
    ]
}

fn failure(error: Error) -> ApiError {
    let (status, code) = match error {
        Error::Peers(error) => return error.into(),
        Error::Unchecked => return ApiError::NotReady,
        Error::Unknown { .. } => (StatusCode::UNPROCESSABLE_ENTITY, "unknown-setting"),
        Error::NotShared(_) => (StatusCode::UNPROCESSABLE_ENTITY, "setting-not-shared"),
        Error::SecretNeeded(_) => (StatusCode::UNPROCESSABLE_ENTITY, "setting-secret-needed"),
        Error::ReadOnly(_) => (StatusCode::CONFLICT, "setting-read-only"),
        Error::NotStarted => (StatusCode::CONFLICT, "settings-not-shared-yet"),
        Error::UnknownVersion(_) => (StatusCode::NOT_FOUND, "unknown-settings-version"),
        Error::Read { .. } | Error::Syntax(_) | Error::Value { .. } | Error::Rejected(_) => {
            (StatusCode::UNPROCESSABLE_ENTITY, "invalid-setting")
        }
    };
    let coded = Coded::new(status, code, &error).value("detail", error.to_string());
    match error.key() {
        Some(key) => coded.field(key).value("key", key).into(),
        None => coded.into(),
    }
}

/// Handles [`op::ShowSettings`].
async fn show(State(api): State<ClusterApi>) -> Result<Json<wire::Settings>, ApiError> {
    Ok(Json(api.group.settings.list().await))
}

/// Handles [`op::ChangeSettings`].
async fn change(
    State(api): State<ClusterApi>,
    caller: Caller,
    JsonBody(update): JsonBody<wire::SettingsUpdate>,
) -> Result<Json<wire::SettingsResult>, ApiError> {
    api.group.settings.change((caller.actor, caller.origin), update).await.map(Json).map_err(failure)
}

/// Handles [`op::ListSettingsHistory`].
async fn history(State(api): State<ClusterApi>) -> Result<Json<wire::SettingsHistory>, ApiError> {
    Ok(Json(wire::SettingsHistory { items: api.group.settings.history() }))
}

/// Handles [`op::RevertSettings`].
async fn revert(
    State(api): State<ClusterApi>,
    caller: Caller,
    PathParam(version): PathParam<u64>,
) -> Result<Json<wire::SettingsResult>, ApiError> {
    api.group.settings.revert((caller.actor, caller.origin), version).await.map(Json).map_err(failure)
}

/// Handles [`op::TestSettings`].
async fn test(
    State(api): State<ClusterApi>,
    JsonBody(test): JsonBody<wire::SettingsTest>,
) -> Result<Json<wire::SettingsTestResults>, ApiError> {
    Ok(Json(wire::SettingsTestResults { items: api.group.settings.test(test).await.map_err(failure)? }))
}

/// Handles [`op::GenerateBackupKey`].
async fn generate_backup_key() -> Result<Json<wire::BackupKey>, ApiError> {
    Ok(Json(wire::BackupKey { key: estafette_backup::new_key() }))
}
