//! Lists and restores overwritten and deleted contacts and events. A restore can be repeated.

use super::{IDS_MAX, Scope, cursor, messages};
use crate::http::error::Coded;
use crate::http::extract::{Authorized, JsonBody, QueryParams};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_dav_server::history::{is_contact, restoring_edits, title};
use estafette_mailbox::{AccountView, Action, PastDocument, Refusal};
use estafette_storage::now_ms;
use estafette_types::AccountId;
use std::collections::{BTreeMap, BTreeSet};

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListPastDocuments => list,
        op::RestorePastDocuments => restore,
    ]
}

fn page(
    view: &AccountView,
    scope: Scope,
    query: &wire::PastDocumentQuery,
) -> Result<wire::Page<wire::PastDocument>, ApiError> {
    let since_ms = now_ms().saturating_sub(scope.retention_ms).max(query.since_ms.unwrap_or(0));
    let limit = query.limit.unwrap_or(IDS_MAX).clamp(1, IDS_MAX);
    let all = view.past_documents(cursor(query.after.as_deref())?.unwrap_or(u64::MAX), usize::MAX)?;
    let mut items = Vec::new();
    for (id, until_ms, past) in all {
        if until_ms < since_ms || past.name.is_empty() {
            continue;
        }
        if items.len() == limit {
            return Ok(wire::Page::with_next(items, Some(id.to_string())));
        }
        let content = view.past_document_content(id, &past)?.unwrap_or_default();
        let title = title(&past, &content).unwrap_or_else(|| past.name.clone());
        if estafette_fold::contains(&title, &query.search) {
            items.push(wire::PastDocument {
                id: id.to_string(),
                kind: if is_contact(&past) { wire::DocumentKind::Contact } else { wire::DocumentKind::Event },
                collection: past.collection.split_once('/').unwrap_or_default().1.to_owned(),
                title,
                until_ms,
                deleted: view.document_with_key(&past.collection, &past.document.key)?.is_none(),
            });
        }
    }
    Ok(wire::Page::with_next(items, None))
}

/// Handles [`op::ListPastDocuments`].
async fn list(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
    QueryParams(query): QueryParams<wire::PastDocumentQuery>,
) -> Result<Json<wire::Page<wire::PastDocument>>, ApiError> {
    let scope = Scope::of(&api, account).await?;
    messages::scan(&api, scope.at, move |mail| page(&mail.account_view(scope.at)?, scope, &query))
        .await
        .map(Json)
}

fn unknown(id: impl std::fmt::Display) -> Coded {
    let message = format!("the history has no contact or event with the ID {id}; list it again");
    Coded::invalid("documents", "unknown-version", message)
}

/// Finds the oldest named version of each object. They are restored in the order in which they expire.
fn named(view: &AccountView, scope: Scope, ids: &[String]) -> Result<BTreeMap<u64, PastDocument>, ApiError> {
    if ids.len() > IDS_MAX {
        return Err(Refusal::TooMuch.into());
    }
    let mut found = BTreeMap::new();
    let mut objects = BTreeSet::new();
    let kept_ms = now_ms().saturating_sub(scope.retention_ms);
    for text in ids {
        let wanted: u64 = text.parse().map_err(|_| unknown(text))?;
        match view.past_documents(wanted, 1)?.pop() {
            Some((id, until_ms, past)) if id == wanted && until_ms >= kept_ms && !past.name.is_empty() => {
                found.insert(id, past);
            }
            _ => return Err(unknown(wanted).into()),
        }
    }
    found.retain(|_, past| objects.insert((past.collection.clone(), past.document.key)));
    Ok(found)
}

/// Handles [`op::RestorePastDocuments`].
async fn restore(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
    JsonBody(input): JsonBody<wire::DocumentRestore>,
) -> Result<Json<wire::DocumentsRestored>, ApiError> {
    let scope = Scope::of(&api, account).await?;
    let beside = input.beside;
    let at = scope.at;
    let mut restored = 0;
    if !api.mail.accepts_mail() {
        return Err(estafette_mailstore::Error::DiskFull.into());
    }
    let versions =
        messages::scan(&api, at, move |mail| named(&mail.account_view(at)?, scope, &input.documents));
    for (id, past) in versions.await? {
        let edits = messages::scan(&api, at, move |mail| {
            let view = mail.account_view(at)?;
            let content = view.past_document_content(id, &past)?.ok_or_else(|| unknown(id))?;
            Ok(restoring_edits(&view, &past, content, beside)?)
        });
        let edits = edits.await?;
        if !edits.is_empty() {
            messages::execute(&api, at, Action::Documents { edits, quota: api.mail.quota(at.account) })
                .await?;
            restored += 1;
        }
    }
    Ok(Json(wire::DocumentsRestored { restored }))
}
