//! The handlers for `/accounts/{account}/mailboxes`, and the lookup of an account's shard.

use crate::accounts::messages;
use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::{JsonBody, PathParams};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_mailbox::{AccountRef, Action, MailboxName, Refusal, Response};
use estafette_types::AccountId;
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(list, create))
}

/// Locates the account's mailboxes on this node, after a read barrier on their shard.
pub(crate) async fn locate(api: &Api, account: AccountId) -> Result<AccountRef, ApiError> {
    let at = api.mail.account_ref(account).ok_or(ApiError::UnknownMessage)?;
    Ok(api.mail.read_barrier(at).await?)
}

/// Locates the mailboxes of the named account as [`locate`] does, if the caller may see it.
pub(crate) async fn locate_named(api: &Api, caller: Caller, name: &str) -> Result<AccountRef, ApiError> {
    let account = caller.account(&api.directory(), name)?.id;
    locate(api, account).await
}

/// Lists the mailboxes of an account with their counters.
#[utoipa::path(
    get, path = "/accounts/{account}/mailboxes", operation_id = "list_mailboxes", tag = "mailboxes",
    responses((status = 200, description = "Success.", body = wire::MailboxList)),
)]
pub(crate) async fn list(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::MailboxList>, ApiError> {
    let account = caller.account(&api.directory(), &name)?;
    let (items, (bytes, messages)) = match api.mail.account_ref(account.id) {
        Some(at) => api.mail.mailboxes(at).await?,
        None => (Vec::new(), (0, 0)),
    };
    Ok(Json(wire::MailboxList {
        username: account.username.to_string(),
        items,
        more: false,
        used_bytes: bytes,
        messages,
        quota_bytes: account.quota_bytes,
    }))
}

/// Creates a mailbox and its missing parents. A mailbox that exists already is no error.
#[utoipa::path(
    post, path = "/accounts/{account}/mailboxes", operation_id = "create_mailbox", tag = "mailboxes",
    request_body = wire::NewMailbox,
    responses((status = 200, description = "Success.", body = wire::CreatedMailbox)),
)]
pub(crate) async fn create(
    State(api): State<Api>,
    caller: Caller,
    PathParams(account): PathParams<String>,
    JsonBody(input): JsonBody<wire::NewMailbox>,
) -> Result<Json<wire::CreatedMailbox>, ApiError> {
    let at = messages::target(&api, caller, &account)?;
    let name = MailboxName::parse(&input.name)?;
    let refused = |refusal: Refusal| estafette_mailstore::Error::from(refusal).into();
    let action = Action::Create { name: name.clone(), special_use: None };
    let (at, created) = match api.mail.execute(at, action, Vec::new()).await? {
        (at, Response::Refused(Refusal::Exists)) => (at, false),
        (_, Response::Refused(refusal)) => return Err(refused(refusal)),
        (at, _) => (at, true),
    };
    if input.subscribe {
        let action = Action::Subscribe { name: name.clone(), subscribed: true };
        if let (_, Response::Refused(refusal)) = api.mail.execute(at, action, Vec::new()).await? {
            return Err(refused(refusal));
        }
    }
    Ok(Json(wire::CreatedMailbox { name: name.to_string(), created }))
}
