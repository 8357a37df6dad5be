//! Searches and reads the present and the deleted mail of an account under legal hold.
//!
//! The search index has only the mail that clients can see, so the other messages are read one by one.

use super::commit;
use crate::accounts::own_account::messages;
use crate::http::caller::Caller;
use crate::http::extract::{Authorized, PathParam, QueryParams};
use crate::http::paging::{decode_cursor, encode_cursor};
use crate::mail::quarantine::describe::{attachments, line, text};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{LegalHoldChange, PAGE_MAX};
use estafette_mailbox::{AccountRef, AccountView, EmailContent, MailboxName, Whereabouts};
use estafette_mailstore::{EmailFilter, EmailSearch, MailStore, TextField};
use estafette_node::admission::yield_turn;
use estafette_spam_checks::Message;
use estafette_types::{AccountId, EmailId, MailboxId};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The time after which a page ends, however few messages it has.
const PAGE_TIME_MAX: Duration = Duration::from_secs(10);
/// The longest search text, in bytes. The audit log has room for all of it.
const SEARCH_MAX_BYTES: usize = 800;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::SearchLegalHold => search,
        op::PreviewLegalHoldMessage => preview,
    ]
}

/// One snapshot of an account.
struct Reader<'a> {
    mail: &'a Arc<MailStore>,
    view: AccountView,
    names: BTreeMap<MailboxId, MailboxName>,
}

/// An email of that snapshot.
struct Stored {
    id: EmailId,
    content: EmailContent,
    place: Whereabouts,
}

impl<'a> Reader<'a> {
    fn open(mail: &'a Arc<MailStore>, at: AccountRef) -> Result<Reader<'a>, ApiError> {
        let view = mail.account_view(at)?;
        Ok(Reader { mail, names: view.known_mailbox_names()?, view })
    }

    fn describe(&self, stored: &Stored, message: &Message<'_>) -> Result<wire::LegalHoldMessage, ApiError> {
        let mailbox = match self.names.get(&stored.place.mailbox) {
            Some(name) => Some(name.clone()),
            None => self.view.preserved_mailbox_name(stored.place.mailbox)?,
        };
        let field = |name| message.field(name).map(|value| line(&value));
        Ok(wire::LegalHoldMessage {
            id: stored.id.0,
            mailbox: mailbox.map(|name| name.to_string()),
            time_ms: u64::try_from(stored.content.received_ms).unwrap_or(0),
            deleted_ms: stored.place.deleted_ms,
            size: stored.content.size,
            from: field("from"),
            to: field("to"),
            subject: field("subject"),
            unreadable: false,
        })
    }

    /// Whether an email matches; `None` if it cannot be read.
    fn matches(&self, search: &EmailSearch<'_, ()>, stored: &Stored) -> Option<bool> {
        if stored.place.is_visible && !search.may_match(stored.id) {
            return Some(false);
        }
        self.mail.prefetch(self.view.at(), [stored.content.blob]).ok()?;
        search.matches_unindexed(stored.id, stored.content.blob).ok()
    }

    fn page(
        &self,
        query: &wire::LegalHoldQuery,
        last: u64,
    ) -> Result<wire::Page<wire::LegalHoldMessage>, ApiError> {
        let began = Instant::now();
        let limit = query.limit.unwrap_or(PAGE_MAX).clamp(1, PAGE_MAX);
        let period = query.from_ms.unwrap_or(0)..query.before_ms.unwrap_or(u64::MAX);
        let filter = EmailFilter::<()>::Text(TextField::Text, query.search.clone());
        let search = self.mail.search_emails(&self.view, &filter)?;
        let has_text = !query.search.trim().is_empty();
        let mut items = Vec::new();
        for row in self.view.stored_emails(EmailId(last))? {
            yield_turn();
            let (id, content) = row?;
            if items.len() == limit || (id.0 < last && began.elapsed() > PAGE_TIME_MAX) {
                return Ok(wire::Page::with_next(items, Some(encode_cursor(&id.0))));
            }
            if !period.contains(&u64::try_from(content.received_ms).unwrap_or(0)) {
                continue;
            }
            let place = self.view.whereabouts(id)?.ok_or(ApiError::Unexpected)?;
            if query.deleted && place.deleted_ms.is_none() {
                continue;
            }
            let stored = Stored { id, content, place };
            let is_match = if has_text { self.matches(&search, &stored) } else { Some(true) };
            if is_match == Some(false) {
                continue;
            }
            let header = self.header(&stored.content);
            let item = self.describe(&stored, &Message::read(&header, false))?;
            let unreadable = is_match.is_none() || (header.is_empty() && item.size > 0);
            items.push(wire::LegalHoldMessage { unreadable, ..item });
        }
        Ok(wire::Page::with_next(items, None))
    }

    /// Empty if it cannot be read, so that one message does not hide the others.
    fn header(&self, content: &EmailContent) -> Vec<u8> {
        match self.mail.prefetch_headers(self.view.at(), [content.blob]) {
            Ok(()) => messages::listed_header(self.mail, self.view.at(), content.blob, content.size),
            Err(_) => Vec::new(),
        }
    }
}

/// Describes a search for the audit log.
fn conditions(query: &wire::LegalHoldQuery) -> String {
    let time = |ms: u64| {
        let time = time::OffsetDateTime::from_unix_timestamp((ms / 1000).cast_signed());
        time.map_or_else(|_| ms.to_string(), |t| format!("{}T{:02}:{:02}Z", t.date(), t.hour(), t.minute()))
    };
    let mut parts =
        vec![if query.search.trim().is_empty() { "*".to_owned() } else { format!("{:?}", query.search) }];
    parts.extend(query.deleted.then(|| "deleted".to_owned()));
    parts.extend(query.from_ms.map(|ms| format!(">= {}", time(ms))));
    parts.extend(query.before_ms.map(|ms| format!("< {}", time(ms))));
    parts.join("; ")
}

/// Handles [`op::SearchLegalHold`].
async fn search(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    QueryParams(query): QueryParams<wire::LegalHoldQuery>,
) -> Result<Json<wire::Page<wire::LegalHoldMessage>>, ApiError> {
    if query.search.len() > SEARCH_MAX_BYTES {
        return Err(ApiError::field("search", "is too long"));
    }
    let last = query.after.as_deref().map(decode_cursor::<u64>).transpose()?.unwrap_or(u64::MAX);
    commit(&api, caller, account, LegalHoldChange::Search(conditions(&query))).await?;
    let at = messages::locate(&api, account).await?;
    messages::scan(&api, at, move |mail| Reader::open(mail, at)?.page(&query, last)).await.map(Json)
}

/// Handles [`op::PreviewLegalHoldMessage`].
async fn preview(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    PathParam(id): PathParam<u64>,
) -> Result<Json<wire::LegalHoldPreview>, ApiError> {
    commit(&api, caller, account, LegalHoldChange::Read(id)).await?;
    let at = messages::locate(&api, account).await?;
    let id = EmailId(id);
    let work = move |mail: &Arc<MailStore>| {
        let reader = Reader::open(mail, at)?;
        let place = reader.view.whereabouts(id)?.ok_or(ApiError::UnknownMessage)?;
        let (_, content) = reader.view.stored_emails(id)?.next().ok_or(ApiError::Unexpected)??;
        mail.prefetch(at, [content.blob])?;
        let bytes = messages::blob_prefix(mail.store(), content.blob, content.size, true)?;
        let message = Message::read(&bytes, bytes.len() as u64 == content.size);
        Ok(Json(wire::LegalHoldPreview {
            message: reader.describe(&Stored { id, content, place }, &message)?,
            text: text(&message).0,
            attachments: attachments(&message),
        }))
    };
    messages::scan(&api, at, work).await
}
