//! Handlers for the decisions that an owner has made on senders by moving their mail.

use crate::http::error::Coded;
use crate::http::extract::{Authorized, PathParam, QueryParams};
use crate::http::paging::ShortList;
use crate::{ApiError, MailApi};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
#[cfg(doc)]
use estafette_api_types::operations as op;
use estafette_mailbox::{KnownSender, SenderDecision};
use estafette_spam_checks::identity::address_name;
use estafette_types::AccountId;

const DECISIONS: ShortList<wire::SenderDecision> = ShortList {
    id: |one| one.sender.as_str().into(),
    text: |one| one.sender.clone(),
    sorts: &[
        ("time", |one| one.time_ms.into()),
        ("sender", |one| one.sender.as_str().into()),
        ("decision", |one| one.decision.as_str().into()),
    ],
    order: wire::Order::Desc,
};

fn decision(sender: KnownSender) -> Option<wire::SenderDecision> {
    let (decision, time_ms) = sender.decision?;
    let decision = match decision {
        SenderDecision::Junk => wire::SenderFolder::Junk,
        SenderDecision::Inbox => wire::SenderFolder::Inbox,
    };
    Some(wire::SenderDecision { sender: sender.name, decision, time_ms, first_ms: sender.first_ms })
}

/// Handles [`op::ListSenderDecisions`].
pub(super) async fn list_decisions(
    State(api): State<MailApi>,
    Authorized(account): Authorized<AccountId>,
    QueryParams(query): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::SenderDecision>>, ApiError> {
    let senders = api.group.spam_filter.decided_senders(account).await?;
    Ok(Json(DECISIONS.page(senders.into_iter().filter_map(decision), &query)?))
}

/// Handles [`op::UndoSenderDecision`]. An owner who may not change the filter may still do this, because
/// any move of a message decides anew.
pub(super) async fn undo_decision(
    State(api): State<MailApi>,
    Authorized(account): Authorized<AccountId>,
    PathParam(name): PathParam<String>,
) -> Result<Json<wire::Empty>, ApiError> {
    let spam_filter = &api.group.spam_filter;
    let spellings = [name.to_lowercase(), address_name(&name)];
    let senders = spam_filter.decided_senders(account).await?;
    let Some(sender) = senders.into_iter().find(|sender| spellings.contains(&sender.name)) else {
        let message = format!("the account has made no decision on the sender '{name}'");
        return Err(Coded::new(StatusCode::NOT_FOUND, "no-sender-decision", message).into());
    };
    spam_filter.undo_history(account, Some(sender.name)).await?;
    Ok(Json(wire::Empty {}))
}
