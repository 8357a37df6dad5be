//! Lists past mailboxes and messages.

use super::{Scope, Selection, cursor, messages};
use crate::http::extract::{Authorized, PathParam, QueryParams};
use crate::mail::quarantine::describe::{attachments, line, text};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::PAGE_MAX;
use estafette_directory_index::fold;
use estafette_mailbox::{CurrentLocation, PastMessage, SystemFlags};
use estafette_mailstore::MailStore;
use estafette_spam_checks::Message;
use estafette_storage::Direction;
use estafette_types::AccountId;
use std::sync::Arc;

/// The most messages that one request tests against its filters.
const FILTERED_MAX: usize = 2000;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListPastMailboxes => mailboxes,
        op::ListPastMessages => list,
        op::PreviewPastMessage => preview,
    ]
}

fn describe(selection: &Selection, past: &PastMessage, message: &Message<'_>) -> wire::PastMessage {
    let system = SystemFlags::NAMES.into_iter().filter(|(flag, _)| past.flags.system.has(*flag));
    let keywords = past.flags.keywords.iter().map(|keyword| keyword.as_str().to_owned());
    let (state, deleted_ms) = match past.current_location {
        CurrentLocation::Present => (wire::PastMessageState::Present, None),
        CurrentLocation::Moved => (wire::PastMessageState::Moved, None),
        CurrentLocation::Trashed => (wire::PastMessageState::Trashed, None),
        CurrentLocation::Deleted(time_ms) => (wire::PastMessageState::Deleted, Some(time_ms)),
    };
    wire::PastMessage {
        id: past.position.to_string(),
        mailbox: selection.mailbox_of(past).name.to_string(),
        flags: system.map(|(_, name)| name.to_owned()).chain(keywords).collect(),
        time_ms: u64::try_from(past.received_ms).unwrap_or(0),
        size: past.size,
        from: message.field("from").map(|value| line(&value)),
        subject: message.field("subject").map(|value| line(&value)),
        state,
        deleted_ms,
    }
}

/// Handles [`op::ListPastMailboxes`].
async fn mailboxes(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
    QueryParams(query): QueryParams<wire::MomentQuery>,
) -> Result<Json<wire::Page<wire::PastMailbox>>, ApiError> {
    let scope = Scope::of(&api, account).await?;
    let work = move |mail: &Arc<MailStore>| {
        let Selection { history, .. } = scope.open(mail.store(), query.at_ms, None)?;
        let mut items: Vec<wire::PastMailbox> = Vec::new();
        for past in history.mailboxes().values() {
            let current_name = past.current.as_ref().map(|(_, name)| name.to_string());
            items.push(wire::PastMailbox { name: past.name.to_string(), current_name });
        }
        items.sort_by(|one, other| one.name.cmp(&other.name));
        items.dedup();
        Ok(Json(wire::Page::complete(items)))
    };
    messages::scan(&api, scope.at, work).await
}

fn page(
    mail: &Arc<MailStore>,
    scope: Scope,
    query: &wire::PastMessageQuery,
) -> Result<wire::Page<wire::PastMessage>, ApiError> {
    let selection = scope.open(mail.store(), query.at_ms, query.deleted_since_ms)?;
    let selection = selection.narrow(query.mailbox.as_deref(), query.drafts)?;
    let limit = query.limit.unwrap_or(PAGE_MAX).clamp(1, PAGE_MAX);
    let search = fold(query.search.trim());
    let (first, last) = selection.positions.clone().into_inner();
    let last = last.min(cursor(query.after.as_deref())?.unwrap_or(last));
    let count = if selection.is_moment && search.is_empty() { limit } else { FILTERED_MAX };
    let found = selection.history.page(first..=last, Direction::Backward, count)?;
    let mut items = Vec::new();
    let mut next = found.next;
    let included = || found.messages.iter().filter(|past| selection.includes(past));
    let wanted = included().take(if search.is_empty() { limit } else { count });
    mail.prefetch_headers(scope.at, wanted.map(|past| past.blob))?;
    for past in included() {
        if items.len() == limit {
            next = Some(past.position);
            break;
        }
        // One unreadable message must not hide the others.
        let header = messages::listed_header(mail, scope.at, past.blob, past.size);
        let item = describe(&selection, past, &Message::read(&header, false));
        if search.is_empty()
            || item.from.iter().chain(&item.subject).any(|field| fold(field).contains(&search))
        {
            items.push(item);
        }
    }
    Ok(wire::Page::with_next(items, next.map(|position| position.to_string())))
}

/// Handles [`op::ListPastMessages`].
async fn list(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
    QueryParams(query): QueryParams<wire::PastMessageQuery>,
) -> Result<Json<wire::Page<wire::PastMessage>>, ApiError> {
    let scope = Scope::of(&api, account).await?;
    messages::scan(&api, scope.at, move |mail| page(mail, scope, &query)).await.map(Json)
}

/// Handles [`op::PreviewPastMessage`].
async fn preview(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
    PathParam(id): PathParam<String>,
    QueryParams(query): QueryParams<wire::MomentQuery>,
) -> Result<Json<wire::PastMessagePreview>, ApiError> {
    let scope = Scope::of(&api, account).await?;
    let work = move |mail: &Arc<MailStore>| {
        let selection = scope.open(mail.store(), query.at_ms, None)?;
        let past = selection.named(&[id])?.pop().ok_or(ApiError::UnknownMessage)?;
        mail.prefetch(scope.at, [past.blob])?;
        let bytes = messages::blob_prefix(mail.store(), past.blob, past.size, true)?;
        let message = Message::read(&bytes, bytes.len() as u64 == past.size);
        Ok(Json(wire::PastMessagePreview {
            message: describe(&selection, &past, &message),
            to: message.field("to").map(|value| line(&value)),
            text: text(&message).0,
            attachments: attachments(&message),
        }))
    };
    messages::scan(&api, scope.at, work).await
}
