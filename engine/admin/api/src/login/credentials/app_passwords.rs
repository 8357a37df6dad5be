//! Handlers for the app passwords of an account.

use crate::http::caller::Caller;
use crate::http::extract::{Authorized, JsonBody, PathParam, QueryParams};
use crate::http::paging::ShortList;
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_auth::secrets::{self, Generated};
use estafette_directory::{
    Account, AppPassword, AppProtocol, CredentialEdit, CredentialRefusal, Refusal, ScramSecret,
};
use estafette_types::AccountId;
use std::sync::Arc;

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

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListAppPasswords => list,
        op::CreateAppPassword => create,
        op::RevokeAppPassword => revoke,
    ]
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

/// Handles [`op::ListAppPasswords`].
async fn list(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
    QueryParams(query): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::AppPassword>>, ApiError> {
    let directory = api.directory();
    LIST.page(directory.app_passwords(account).iter().map(describe), &query).map(Json)
}

/// Handles [`op::CreateAppPassword`].
async fn create(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    JsonBody(input): JsonBody<wire::NewAppPassword>,
) -> Result<Json<wire::CreatedAppPassword>, ApiError> {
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
    Ok(Json(wire::CreatedAppPassword { app_password, password }))
}

/// Handles [`op::RevokeAppPassword`].
async fn revoke(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    PathParam(id): PathParam<u32>,
) -> Result<Json<wire::Empty>, ApiError> {
    api.edit_credentials(caller, account, CredentialEdit::RevokeAppPassword(id)).await?;
    Ok(Json(wire::Empty {}))
}
