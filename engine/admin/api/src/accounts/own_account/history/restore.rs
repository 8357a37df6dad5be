//! Restores past messages. A restore only adds what is missing, so it can always be repeated.

use super::{Scope, commit, cursor, execute, messages};
use crate::http::extract::{Authorized, JsonBody};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_mailbox::{
    AccountRef, Action, CurrentLocation, Flags, HISTORY_ITEMS_MAX, History, HistoryAction, HistoryPage,
    MailboxName, PastMailbox, Refusal, SEPARATOR, SpecialUse,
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

/// The work of one request.
struct Plan {
    /// The deleted mailboxes that return with a special use, parents first.
    special: Vec<(MailboxName, SpecialUse)>,
    steps: Vec<Step>,
    /// The position at which the next request continues.
    next: Option<u64>,
}

fn target(past: &PastMailbox, into: Option<&MailboxName>) -> Result<MailboxName, ApiError> {
    Ok(match (into, &past.current) {
        (Some(parent), _) => MailboxName::parse(&format!("{parent}{SEPARATOR}{}", past.name))?,
        (None, Some((_, name))) => name.clone(),
        (None, None) => past.name.clone(),
    })
}

/// The deleted mailboxes with a special use that `steps` create, also as the parents of others.
fn special_mailboxes(history: &History, steps: &[Step]) -> Vec<(MailboxName, SpecialUse)> {
    let mut special = Vec::new();
    for past in history.mailboxes().values().filter(|past| past.current.is_none()) {
        if let Some(special_use) = past.lost_use
            && steps.iter().any(|(name, _)| *name == past.name || name.is_below(&past.name))
        {
            special.push((past.name.clone(), special_use));
        }
    }
    special.sort_by_key(|(name, _)| name.as_str().len());
    special
}

fn plan(store: &Store, scope: Scope, input: &wire::HistoryRestore) -> Result<Plan, ApiError> {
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
    let special = if into.is_none() { special_mailboxes(&selection.history, &steps) } else { Vec::new() };
    Ok(Plan { special, steps, next })
}

/// Creates a mailbox with a special use, unless another one has taken its name or its use.
async fn create_special(
    api: &Api,
    at: AccountRef,
    name: MailboxName,
    special_use: SpecialUse,
) -> Result<(), ApiError> {
    let create = Action::Create { name: name.clone(), special_use: Some(special_use) };
    match execute(api, at, create).await {
        Ok(_) => execute(api, at, Action::Subscribe { name, subscribed: true }).await.map(drop),
        Err(ApiError::Mail(Refusal::Exists | Refusal::UseTaken)) => Ok(()),
        Err(error) => Err(error),
    }
}

/// Handles [`op::RestorePastMessages`].
async fn restore(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
    JsonBody(input): JsonBody<wire::HistoryRestore>,
) -> Result<Json<wire::HistoryRestored>, ApiError> {
    let scope = Scope::of(&api, account).await?;
    let reset_flags = input.reset_flags;
    let Plan { special, steps, next } =
        messages::scan(&api, scope.at, move |mail| plan(mail.store(), scope, &input)).await?;
    for (name, special_use) in special {
        create_special(&api, scope.at, name, special_use).await?;
    }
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
