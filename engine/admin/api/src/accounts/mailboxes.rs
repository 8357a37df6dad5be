//! The handlers for `/accounts/{account}/mailboxes`, and the lookup of an account's shard.

use crate::accounts::messages;
use crate::http::extract::{Authorized, JsonBody};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::Account;
use estafette_mailbox::{AccountRef, Action, MailboxName, Refusal, Response};
use estafette_types::AccountId;
use std::sync::Arc;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListMailboxes => list,
        op::CreateMailbox => create,
    ]
}

/// Locates the account's mailboxes on this node, after a read barrier on their shard.
pub(crate) async fn locate(api: &Api, account: AccountId) -> Result<AccountRef, ApiError> {
    let at = api.mail.account_ref(account).ok_or(ApiError::UnknownMessage)?;
    Ok(api.mail.read_barrier(at).await?)
}

/// Handles [`op::ListMailboxes`].
async fn list(
    State(api): State<Api>,
    Authorized(account): Authorized<Arc<Account>>,
) -> Result<Json<wire::MailboxList>, ApiError> {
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
        max_messages: api.mail.message_limit(account.id),
    }))
}

/// Handles [`op::CreateMailbox`].
async fn create(
    State(api): State<Api>,
    Authorized(account): Authorized<Arc<Account>>,
    JsonBody(input): JsonBody<wire::NewMailbox>,
) -> Result<Json<wire::CreatedMailbox>, ApiError> {
    let at = messages::target(&api, &account)?;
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
