//! Handlers for `/accounts/{account}/mail-history`: deleted mail, and the mailboxes at a past moment.
//!
//! Administrators see only its extent. They cannot restore either, because their other rights would
//! then show them the restored mail. The control socket may do everything, since its user can read
//! the data directory.

pub(crate) mod documents;
pub(crate) mod list;
pub(crate) mod restore;

use super::messages::{self, execute};
use crate::http::error::Coded;
use crate::http::extract::{self, Authorized, JsonBody};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::Account;
use estafette_mailbox::{
    AccountRef, Action, HISTORY_ITEMS_MAX, History, HistoryAction, HistoryOutcome, HistoryUsage, MailboxName,
    PastMailbox, PastMessage, Response, Source, read,
};
use estafette_storage::{Direction, Store, now_ms};
use estafette_types::AccountId;
use std::ops::RangeInclusive;
use std::sync::Arc;

/// The most messages that a request can name.
const IDS_MAX: usize = 1000;
/// The most commands with which one request erases the whole history.
const ERASURES_MAX: usize = 8;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowMailHistory => show,
        op::EraseMailHistory => erase,
    ]
}

/// The history of an account whose mail the caller may read.
#[derive(Clone, Copy)]
struct Scope {
    at: AccountRef,
    retention_ms: u64,
}

/// The messages that a request is about.
struct Selection {
    history: History,
    is_moment: bool,
    positions: RangeInclusive<u64>,
    /// Filters for deleted mail, whose positions say nothing about it.
    mailbox: Option<MailboxName>,
    with_drafts: bool,
}

impl Scope {
    async fn of(api: &Api, account: AccountId) -> Result<Scope, ApiError> {
        let at = messages::locate(api, account).await?;
        Ok(Scope { at, retention_ms: api.mail.locator().retention(account).keep_ms })
    }

    /// Opens a moment, or else the deleted mail. What has expired is left out, even if it is still stored.
    fn open(
        self,
        store: &Store,
        at_ms: Option<u64>,
        deleted_since_ms: Option<u64>,
    ) -> Result<Selection, ApiError> {
        let view = store.view();
        let now_ms = now_ms();
        if read::account_row(&view, self.at)?.is_some_and(|row| !row.state.is_complete()) {
            return Err(estafette_mailstore::Error::Relocated.into());
        }
        let kept_ms = now_ms.saturating_sub(self.retention_ms);
        let since_ms = kept_ms.max(HistoryUsage::of(&view, self.at)?.floor_ms);
        let source = match (at_ms, deleted_since_ms) {
            (None, since) => Source::DeletedSince(kept_ms.max(since.unwrap_or_default())),
            (Some(_), Some(_)) => {
                return Err(ApiError::field("deleted_since_ms", "cannot be combined with at_ms"));
            }
            (Some(time_ms), None) if (since_ms..=now_ms).contains(&time_ms) => Source::Moment(time_ms),
            (Some(_), None) => {
                let message = "the moment is in the future, or before the start of the mail history";
                return Err(Coded::invalid("at_ms", "history-out-of-range", message).into());
            }
        };
        let history = History::open(view, self.at, source)?;
        Ok(Selection {
            history,
            is_moment: at_ms.is_some(),
            positions: 0..=u64::MAX,
            mailbox: None,
            with_drafts: true,
        })
    }
}

impl Selection {
    fn narrow(mut self, mailbox: Option<&str>, with_drafts: bool) -> Result<Selection, ApiError> {
        self.with_drafts = with_drafts || self.is_moment;
        let Some(name) = mailbox.map(MailboxName::parse).transpose()? else { return Ok(self) };
        let found = self.history.mailboxes().iter().find(|(_, past)| past.name == name);
        let id = *found.ok_or(estafette_mailbox::Refusal::NoMailbox)?.0;
        if self.is_moment {
            self.positions = History::positions(id);
        } else {
            self.mailbox = Some(name);
        }
        Ok(self)
    }

    fn includes(&self, message: &PastMessage) -> bool {
        (self.with_drafts || !message.flags.system.has(estafette_mailbox::SystemFlags::DRAFT))
            && self.mailbox.as_ref().is_none_or(|name| self.mailbox_of(message).name == *name)
    }

    /// The mailbox of a message. INBOX stands in for a deleted one whose name is no longer known.
    fn mailbox_of(&self, message: &PastMessage) -> PastMailbox {
        let known = self.history.mailboxes().get(&message.mailbox).cloned();
        known.unwrap_or_else(|| PastMailbox { name: MailboxName::inbox(), current: None, lost_use: None })
    }

    /// Like [`Selection::named`], but only a message that has been restored may be gone.
    fn all_named(&self, ids: &[String]) -> Result<Vec<PastMessage>, ApiError> {
        let found = self.named(ids)?;
        for position in ids.iter().filter_map(|id| id.parse::<u64>().ok()) {
            if found.binary_search_by_key(&position, |message| message.position).is_err()
                && (self.is_moment || !self.history.was_restored(position)?)
            {
                return Err(ApiError::UnknownMessage);
            }
        }
        Ok(found)
    }

    /// Reads messages by their IDs, in the order of their positions. Those that are gone are skipped.
    fn named(&self, ids: &[String]) -> Result<Vec<PastMessage>, ApiError> {
        if ids.len() > IDS_MAX {
            return Err(estafette_mailbox::Refusal::TooMuch.into());
        }
        let positions =
            ids.iter().map(|id| id.parse::<u64>()).collect::<Result<std::collections::BTreeSet<_>, _>>();
        let mut found = Vec::new();
        for position in
            positions.map_err(|_| ApiError::field("messages", "pass the IDs of listed messages"))?
        {
            found.extend(self.history.page(position..=position, Direction::Forward, 1)?.messages);
        }
        Ok(found)
    }
}

fn cursor(after: Option<&str>) -> Result<Option<u64>, Coded> {
    let invalid =
        |_| Coded::invalid("after", "invalid-cursor", "after: pass the 'next' value of the previous page");
    after.map(str::parse::<u64>).transpose().map_err(invalid)
}

async fn commit(api: &Api, at: AccountRef, action: HistoryAction) -> Result<HistoryOutcome, ApiError> {
    match execute(api, at, Action::History(action)).await? {
        Response::History(outcome) => Ok(outcome),
        _ => Err(ApiError::Unexpected),
    }
}

/// Handles [`op::ShowMailHistory`].
async fn show(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
) -> Result<Json<wire::MailHistory>, ApiError> {
    let at = messages::locate(&api, account).await?;
    let retention = api.mail.locator().retention(at.account);
    let usage = HistoryUsage::of(api.mail.store(), at)?;
    let kept_ms = now_ms().saturating_sub(retention.keep_ms);
    Ok(Json(wire::MailHistory {
        retention_ms: retention.keep_ms,
        since_ms: kept_ms.max(usage.floor_ms),
        messages: usage.messages,
        bytes: usage.bytes,
        max_bytes: retention.max_bytes,
        evicted_ms: Some(usage.evicted_ms).filter(|time_ms| *time_ms > kept_ms),
    }))
}

/// Handles [`op::EraseMailHistory`].
async fn erase(
    State(api): State<Api>,
    Authorized(account): Authorized<Arc<Account>>,
    JsonBody(input): JsonBody<wire::HistoryErasure>,
) -> Result<Json<wire::HistoryErased>, ApiError> {
    let scope = Scope::of(&api, account.id).await?;
    let mut result = wire::HistoryErased::default();
    if let Some(ids) = input.messages {
        let found =
            messages::scan(&api, scope.at, move |mail| scope.open(mail.store(), None, None)?.named(&ids))
                .await?;
        for part in found.chunks(HISTORY_ITEMS_MAX) {
            let emails = part.iter().map(|message| message.email).collect();
            result.erased += commit(&api, scope.at, HistoryAction::Erase(emails)).await?.messages;
        }
        return Ok(Json(result));
    }
    extract::confirm(&wire::ConfirmQuery { confirm: input.confirm }, account.username.as_str())?;
    for _ in 0..ERASURES_MAX {
        let HistoryOutcome { messages, more } = commit(&api, scope.at, HistoryAction::EraseAll).await?;
        result = wire::HistoryErased { erased: result.erased + messages, more };
        if !more {
            break;
        }
    }
    Ok(Json(result))
}
