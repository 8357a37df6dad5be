//! Restores past messages. A restore only adds what is missing, so it can always be repeated.

use super::{Scope, commit, cursor, messages};
use crate::http::extract::{Authorized, JsonBody};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_mailbox::{
    CurrentLocation, Flags, HISTORY_ITEMS_MAX, History, HistoryAction, HistoryPage, MailboxName, PastMailbox,
    SEPARATOR,
};
use estafette_storage::{Direction, Store};
use estafette_types::{AccountId, EmailId};

/// The most messages that one request restores.
const RESTORED_MAX: usize = 2048;
/// The most steps in a command. Each may name a mailbox and an email.
const STEPS_MAX: usize = HISTORY_ITEMS_MAX / 2;

pub(crate) fn routes() -> Vec<Route> {
    routes![op::RestorePastMessages => restore]
}

/// A mailbox that must exist, and an email for it.
type Step = (MailboxName, Option<(EmailId, Flags)>);

fn target(past: &PastMailbox, into: Option<&MailboxName>) -> Result<MailboxName, ApiError> {
    Ok(match (into, &past.current) {
        (Some(parent), _) => MailboxName::parse(&format!("{parent}{SEPARATOR}{}", past.name))?,
        (None, Some((_, name))) => name.clone(),
        (None, None) => past.name.clone(),
    })
}

/// Returns the steps of one request, and the position at which the next one continues.
fn plan(
    store: &Store,
    scope: Scope,
    input: &wire::HistoryRestore,
) -> Result<(Vec<Step>, Option<u64>), ApiError> {
    let into = input.into.as_deref().map(MailboxName::parse).transpose()?;
    let mut selection = scope.open(store, input.at_ms, input.deleted_since_ms)?;
    let HistoryPage { messages, next } = match &input.messages {
        Some(ids) => HistoryPage { messages: selection.all_named(ids)?, next: None },
        None => {
            selection = selection.narrow(input.mailbox.as_deref(), input.drafts)?;
            let (first, last) = selection.positions.clone().into_inner();
            let first = first.max(cursor(input.after.as_deref())?.unwrap_or(first));
            selection.history.page(first..=last, Direction::Forward, RESTORED_MAX)?
        }
    };
    let mut steps = Vec::new();
    for message in messages.into_iter().filter(|message| selection.includes(message)) {
        let is_needed = match message.current_location {
            CurrentLocation::Present if into.is_none() => input.reset_flags,
            CurrentLocation::Present | CurrentLocation::Moved => !input.only_deleted,
            CurrentLocation::Trashed | CurrentLocation::Deleted(_) => true,
        };
        if is_needed {
            let name = target(&selection.mailbox_of(&message), into.as_ref())?;
            steps.push((name, Some((message.email, message.flags))));
        }
    }
    // The mailboxes that were empty come last.
    if selection.is_moment && input.messages.is_none() && next.is_none() {
        for (id, past) in selection.history.mailboxes() {
            let is_missing = past.current.is_none() || (into.is_some() && !input.only_deleted);
            if is_missing && selection.positions.contains(History::positions(*id).start()) {
                steps.push((target(past, into.as_ref())?, None));
            }
        }
    }
    Ok((steps, next))
}

/// Handles [`op::RestorePastMessages`].
async fn restore(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
    JsonBody(input): JsonBody<wire::HistoryRestore>,
) -> Result<Json<wire::HistoryRestored>, ApiError> {
    let scope = Scope::of(&api, account).await?;
    let reset_flags = input.reset_flags;
    let (steps, next) = messages::scan(&api, scope.at, move |mail| plan(mail.store(), scope, &input)).await?;
    let mut restored = 0;
    for part in steps.chunks(STEPS_MAX) {
        let mut mailboxes: Vec<(MailboxName, Vec<(EmailId, Flags)>)> = Vec::new();
        for (name, email) in part {
            match mailboxes.last_mut().filter(|(last, _)| last == name) {
                Some((_, emails)) => emails.extend(email.clone()),
                None => mailboxes.push((name.clone(), Vec::from_iter(email.clone()))),
            }
        }
        let action =
            HistoryAction::Restore { mailboxes, reset_flags, quota: api.mail.quota(scope.at.account) };
        restored += commit(&api, scope.at, action).await?.messages;
    }
    Ok(Json(wire::HistoryRestored { restored, next: next.map(|position| position.to_string()) }))
}
