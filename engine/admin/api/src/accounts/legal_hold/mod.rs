//! Handlers for `/legal-holds` and `/accounts/{account}/legal-hold`.
//!
//! Invariants:
//! - The owner of an account gets the same answer with and without a legal hold on it.
//! - No mail is read before the audit log has the entry. The directory then also checks the caller's right.

pub(crate) mod search;

use super::import::export;
use crate::http::caller::Caller;
use crate::http::extract::{Authorized, JsonBody, QueryParams};
use crate::http::paging::ShortList;
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::{Request, State};
use axum::response::Response;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{Account, Change, Directory, LegalHoldChange, LegalHoldRefusal, Refusal, Right};
use estafette_import_export::ExportOptions;
use estafette_types::AccountId;
use std::sync::Arc;

const LIST: ShortList<wire::LegalHold> = ShortList {
    id: |one| one.account.as_str().into(),
    text: |one| format!("{} {} {}", one.account, one.address, one.reason),
    sorts: &[
        ("address", |one| one.address.as_str().into()),
        ("since", |one| one.since_ms.into()),
        ("size", |one| one.deleted_bytes.into()),
    ],
    order: wire::Order::Asc,
};

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListLegalHolds => list,
        op::ShowLegalHold => show,
        op::PlaceLegalHold => place,
        op::LiftLegalHold => lift,
        op::ExportLegalHold => export_all,
    ]
}

fn describe(directory: &Directory, caller: Caller, id: AccountId) -> Result<wire::LegalHold, Refusal> {
    if let Some(own) = caller.own() {
        directory.opens_legal_hold(own, id)?;
    }
    let account = directory.account(id).ok_or(Refusal::UnknownAccount)?;
    let hold = directory.legal_hold(id).ok_or(LegalHoldRefusal::NotInForce)?;
    let usage = directory.legal_hold_usage(id);
    Ok(wire::LegalHold {
        account: account.username.to_string(),
        address: directory.address_or_username(account),
        reason: hold.reason.clone(),
        since_ms: hold.since_ms,
        placed_by: hold.placed_by.clone(),
        by_operator: hold.by_operator,
        in_effect: usage.is_some(),
        deleted_bytes: usage.map_or(0, |(_, bytes)| bytes),
    })
}

async fn commit(api: &Api, caller: Caller, id: AccountId, change: LegalHoldChange) -> Result<(), ApiError> {
    api.peers.change(caller.actor, caller.origin, Change::LegalHold(id, change)).await?;
    Ok(())
}

/// Handles [`op::ListLegalHolds`].
async fn list(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(query): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::LegalHold>>, ApiError> {
    let find = |name| caller.domain_for(&api.directory(), name, Right::LegalHold).map(|domain| domain.id);
    let domain = query.domain.as_deref().map(find).transpose()?;
    let accounts: Vec<AccountId> = api.directory().legal_holds().map(|(id, _)| id).collect();
    let visible = accounts.into_iter().filter_map(|id| {
        let directory = api.directory();
        let account = directory.account(id)?;
        if domain.is_some() && account.domain != domain {
            return None;
        }
        describe(&directory, caller, id).ok()
    });
    Ok(Json(LIST.page(visible, &query)?))
}

/// Handles [`op::ShowLegalHold`].
async fn show(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
) -> Result<Json<wire::LegalHold>, ApiError> {
    Ok(Json(describe(&api.directory(), caller, account)?))
}

/// Handles [`op::PlaceLegalHold`].
async fn place(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    JsonBody(input): JsonBody<wire::NewLegalHold>,
) -> Result<Json<wire::LegalHold>, ApiError> {
    commit(&api, caller, account, LegalHoldChange::Place(input.reason)).await?;
    api.mail.apply_legal_hold(api.mail.account_ref(account).ok_or(Refusal::NoMailbox)?).await?;
    Ok(Json(describe(&api.directory(), caller, account)?))
}

/// Handles [`op::LiftLegalHold`].
async fn lift(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
) -> Result<Json<wire::LegalHold>, ApiError> {
    let lifted = describe(&api.directory(), caller, account)?;
    commit(&api, caller, account, LegalHoldChange::Lift).await?;
    // Until the shard learns of it, it only keeps more than it must.
    if let Some(at) = api.mail.account_ref(account)
        && let Err(error) = api.mail.apply_legal_hold(at).await
    {
        tracing::warn!(account = account.0, %error, "the shard will learn later that a legal hold is lifted");
    }
    Ok(Json(wire::LegalHold { in_effect: false, ..lifted }))
}

/// Handles [`op::ExportLegalHold`].
async fn export_all(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    QueryParams(query): QueryParams<wire::ExportQuery>,
    request: Request,
) -> Result<Response, ApiError> {
    // The node that reads the mail writes the entry.
    if crate::http::proxy::remote_location(&api, account.id).is_none() {
        commit(&api, caller, account.id, LegalHoldChange::Export).await?;
    }
    let options = ExportOptions {
        format: query.format,
        with_settings: false,
        with_history: false,
        with_legal_hold: true,
    };
    export::archive(&api, caller, &account, options, request).await
}
