//! The handler for `/accounts/{account}/mailboxes`, and the lookup of an account's shard.

use super::caller::Caller;
use super::extract::PathParams;
use super::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_mailbox::AccountRef;
use estafette_types::AccountId;

/// Locates the account's mailboxes on this node, after a read barrier on their shard.
pub(super) async fn locate(api: &Api, account: AccountId) -> Result<AccountRef, ApiError> {
    let at = api.mail.account_ref(account).ok_or(ApiError::UnknownMessage)?;
    Ok(api.mail.read_barrier(at).await?)
}

/// Locates the mailboxes of the named account as [`locate`] does, if the caller may see it.
pub(super) async fn locate_named(api: &Api, caller: Caller, name: &str) -> Result<AccountRef, ApiError> {
    let account = caller.account(&api.directory(), name)?.id;
    locate(api, account).await
}

/// Lists the mailboxes of an account with their counters.
pub(super) async fn list(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::MailboxList>, ApiError> {
    let account = caller.account(&api.directory(), &name)?;
    let (items, (bytes, messages)) = match api.mail.account_ref(account.id) {
        Some(at) => api.mail.mailboxes(at).await?,
        None => (Vec::new(), (0, 0)),
    };
    let items = items.into_iter().map(|mailbox| wire::Mailbox {
        name: mailbox.name,
        special_use: mailbox.special_use,
        subscribed: mailbox.subscribed,
        selectable: mailbox.selectable,
        messages: mailbox.messages,
        unseen: mailbox.unseen,
        bytes: mailbox.bytes,
        uid_validity: mailbox.uid_validity,
        uid_next: mailbox.uid_next,
        highest_modseq: mailbox.highest_modseq,
    });
    Ok(Json(wire::MailboxList {
        username: account.username.to_string(),
        items: items.collect(),
        more: false,
        used_bytes: bytes,
        messages,
        quota_bytes: account.quota_bytes,
    }))
}
