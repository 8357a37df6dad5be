//! Handlers for the app passwords of an account.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::{JsonBody, PathParams, QueryParams};
use crate::http::paging::ShortList;
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_auth::secrets::{self, Generated};
use estafette_directory::{
    AppPassword, AppProtocol, CredentialEdit, CredentialRefusal, Refusal, ScramSecret,
};
use utoipa_axum::router::OpenApiRouter;

const LIST: ShortList<wire::AppPassword> = ShortList {
    id: |item| u64::from(item.id).into(),
    text: |item| item.name.clone(),
    sorts: &[
        ("name", |item| item.name.as_str().into()),
        ("created", |item| item.created_ms.into()),
        ("last_used", |item| item.last_used_ms.unwrap_or(0).into()),
    ],
    order: wire::Order::Asc,
};

pub(super) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(list, create)).routes(routes!(revoke))
}

fn describe(password: &AppPassword) -> wire::AppPassword {
    wire::AppPassword {
        id: password.id,
        name: password.name.clone(),
        protocols: password.protocols.iter().copied().collect(),
        created_ms: password.created_ms,
        last_used_ms: Some(password.used_ms).filter(|ms| *ms != 0),
    }
}

/// Lists the app passwords of an account.
///
/// The sort keys are `name`, `created` and `last_used`.
#[utoipa::path(
    get, path = "/accounts/{account}/app-passwords", operation_id = "list_app_passwords", tag = "credentials",
    params(wire::ListQuery),
    responses((status = 200, description = "Success.", body = wire::Page<wire::AppPassword>)),
)]
async fn list(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    QueryParams(query): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::AppPassword>>, ApiError> {
    let directory = api.directory();
    let account = caller.managed_account(&directory, &name)?;
    LIST.page(directory.app_passwords(account).iter().map(describe), &query).map(Json)
}

/// Creates an app password for the caller's own account.
#[utoipa::path(
    post, path = "/accounts/{account}/app-passwords", operation_id = "create_app_password", tag = "credentials",
    request_body = wire::NewAppPassword,
    responses((status = 201, description = "Created.", body = wire::CreatedAppPassword)),
)]
async fn create(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::NewAppPassword>,
) -> Result<(StatusCode, Json<wire::CreatedAppPassword>), ApiError> {
    let account = api.own_account(caller, &name)?;
    api.confirm_password(caller, &account, input.current_password.as_deref()).await?;
    let default = [AppProtocol::Imap, AppProtocol::Pop3, AppProtocol::Submission];
    let protocols = input.protocols.as_deref().unwrap_or(&default).iter().copied().collect();
    let Generated { text: password, digest } = secrets::app_password()?;
    let edit = CredentialEdit::CreateAppPassword { name: input.name.trim().to_owned(), protocols, digest };
    api.edit_credentials(caller, account.id, edit).await?;
    let created =
        api.directory().app_passwords(account.id).iter().find(|known| known.digest == digest).map(describe);
    let app_password = created.ok_or(Refusal::from(CredentialRefusal::UnknownAppPassword))?;
    api.auth.store_scram_verifier(account.id, ScramSecret::AppPassword(app_password.id), &password).await;
    Ok((StatusCode::CREATED, Json(wire::CreatedAppPassword { app_password, password })))
}

/// Revokes an app password, and ends the sessions that began with it.
#[utoipa::path(
    delete, path = "/accounts/{account}/app-passwords/{id}", operation_id = "revoke_app_password", tag = "credentials",
    params(("id" = u32, Path, description = "The ID of the app password.")),
    responses((status = 200, description = "Success.", body = wire::Empty)),
)]
async fn revoke(
    State(api): State<Api>,
    caller: Caller,
    PathParams((name, id)): PathParams<(String, u32)>,
) -> Result<Json<wire::Empty>, ApiError> {
    let account = caller.account(&api.directory(), &name)?.id;
    api.edit_credentials(caller, account, CredentialEdit::RevokeAppPassword(id)).await?;
    Ok(Json(wire::Empty {}))
}
