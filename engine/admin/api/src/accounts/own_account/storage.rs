//! Handlers for `/accounts/{account}/storage`: the largest messages, and emptying mailboxes.

use super::messages::{self, execute};
use crate::http::error::Coded;
use crate::http::extract::{self, Authorized, JsonBody};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::Account;
use estafette_mailbox::{AccountRef, Action, MailboxName, Response, SpecialUse, read};
use estafette_mailstore::{BATCH_MESSAGES, MailStore};
use estafette_spam_checks::Message;
use estafette_types::{AccountId, Uid};
use std::sync::Arc;

/// The number of messages in the list of the largest.
const LARGEST_MAX: usize = 50;
/// The most message rows that are examined for that list.
const ROWS_MAX: usize = 1_000_000;
/// The most commands with which one request deletes messages.
const EXPUNGES_MAX: usize = 8;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListLargestMessages => largest,
        op::EmptyMailboxes => empty,
    ]
}

fn find_largest(mail: &Arc<MailStore>, at: AccountRef) -> Result<wire::LargestMessages, ApiError> {
    let store = mail.store();
    let mailboxes = read::mailboxes(store, at)?;
    // Sorted by descending size.
    let mut kept: Vec<(&MailboxName, read::Message)> = Vec::with_capacity(LARGEST_MAX + 1);
    let mut rows_left = ROWS_MAX;
    let mut complete = true;
    for listed in mailboxes.iter().filter(|listed| !listed.name.is_hidden()) {
        let Some((mailbox, row)) = &listed.mailbox else { continue };
        complete &= row.exists as usize <= rows_left;
        for message in read::messages(store, *mailbox, Uid::MIN..=Uid::MAX)?.take(rows_left) {
            let message = message?;
            rows_left -= 1;
            let place = kept.partition_point(|(_, other)| other.row.size >= message.row.size);
            kept.insert(place, (&listed.name, message));
            kept.truncate(LARGEST_MAX);
        }
    }
    // These messages may be too large to arrive in time, and their sizes are known without them.
    let _ = mail.prefetch_headers(at, kept.iter().map(|(_, stored)| stored.row.blob));
    let items = kept.into_iter().map(|(name, stored)| {
        // A message that cannot be read still takes space, so it is listed without its headers.
        let header = messages::listed_header(mail, at, stored.row.blob, stored.row.size);
        messages::summary(name, &stored, &Message::read(&header, false))
    });
    Ok(wire::LargestMessages { items: items.collect(), complete })
}

/// Handles [`op::ListLargestMessages`].
async fn largest(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
) -> Result<Json<wire::LargestMessages>, ApiError> {
    let at = messages::locate(&api, account).await?;
    messages::scan(&api, at, move |mail| find_largest(mail, at)).await.map(Json)
}

/// Requires that the account stores no new mail, and that the request repeats its username.
fn confirm_all(account: &Account, confirm: String) -> Result<(), ApiError> {
    if account.services.mailbox {
        let message = "all mail can be deleted only after the service 'mailbox' is disabled";
        return Err(Coded::new(StatusCode::CONFLICT, "mailbox-enabled", message).into());
    }
    extract::confirm(&wire::ConfirmQuery { confirm }, account.username.as_str())
}

/// Handles [`op::EmptyMailboxes`].
async fn empty(
    State(api): State<Api>,
    Authorized(account): Authorized<Arc<Account>>,
    JsonBody(input): JsonBody<wire::EmptyMailboxes>,
) -> Result<Json<wire::EmptiedMailboxes>, ApiError> {
    let at = messages::locate(&api, account.id).await?;
    let only = match input.target {
        wire::EmptyTarget::Trash => Some(messages::special_name(&api, at, SpecialUse::Trash)?),
        wire::EmptyTarget::Junk => Some(messages::special_name(&api, at, SpecialUse::Junk)?),
        wire::EmptyTarget::All => confirm_all(&account, input.confirm).map(|()| None)?,
    };
    let is_emptied =
        |name: &MailboxName| only.as_ref().map_or(*name != MailboxName::files(), |only| only == name);
    let mut result = wire::EmptiedMailboxes::default();
    let mut commands = 0;
    for listed in read::mailboxes(api.mail.store(), at)? {
        let Some((mailbox, _)) = listed.mailbox.filter(|_| is_emptied(&listed.name)) else { continue };
        let mut rest = read::uids(api.mail.store(), mailbox)?;
        while !rest.is_empty() {
            if commands == EXPUNGES_MAX {
                return Ok(Json(wire::EmptiedMailboxes { more: true, ..result }));
            }
            commands += 1;
            let uids = rest.split_off_first(BATCH_MESSAGES);
            let action = Action::Expunge { mailbox: mailbox.mailbox, uids, only_deleted: false };
            if let Response::Expunged { uids, .. } = execute(&api, at, action).await? {
                result.deleted += u64::from(uids.len());
            }
        }
    }
    Ok(Json(result))
}
