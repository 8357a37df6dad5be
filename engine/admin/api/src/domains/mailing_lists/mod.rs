//! Handlers for `/accounts/{account}/mailing-list`, and for the public page `/unsubscribe/{token}`.
//!
//! Invariants:
//! - Only a POST unsubscribes, because mail scanners follow links (RFC 8058 §1).
//! - The public page is the same for a member and for a former one, and never shows a member's address.

mod page;

use super::branding;
use crate::http::caller::Caller;
use crate::http::extract::{Authorized, JsonBody};
use crate::http::plain_page::PageTexts;
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, Uri};
use axum::response::Response;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_delivery::lists::{MemberToken, list_id};
use estafette_directory::{Change, ListChange, Refusal};
use estafette_types::AccountId;
use page::Stage;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowMailingList => show,
        op::ChangeMailingList => change,
        op::ShowUnsubscribePage => show_page,
        op::Unsubscribe => unsubscribe,
    ]
}

fn describe(api: &Api, group: AccountId) -> Result<wire::MailingList, ApiError> {
    let directory = api.directory();
    Ok(wire::MailingList {
        enabled: directory.is_mailing_list(group),
        list_id: list_id(&directory, group).ok_or(Refusal::NoMailbox)?,
        one_click: api.notifier.acceptor().unsubscribe_site(&directory, group).is_some(),
        removed: directory.removed_members(group).iter().rev().cloned().collect(),
    })
}

/// Handles [`op::ShowMailingList`].
async fn show(
    State(api): State<Api>,
    Authorized(group): Authorized<AccountId>,
) -> Result<Json<wire::MailingList>, ApiError> {
    describe(&api, group).map(Json)
}

/// Handles [`op::ChangeMailingList`].
async fn change(
    State(api): State<Api>,
    caller: Caller,
    Authorized(group): Authorized<AccountId>,
    JsonBody(input): JsonBody<wire::MailingListUpdate>,
) -> Result<Json<wire::MailingList>, ApiError> {
    let change = ListChange::MailingList { group, is_enabled: input.enabled, forget: input.forget };
    api.peers.change(caller.actor, caller.origin, Change::List(change)).await?;
    describe(&api, group).map(Json)
}

/// Renders the public page in the brand of the group's customer, or else in that of the host name.
fn render(api: &Api, token: Option<MemberToken>, stage: Stage, uri: &Uri, headers: &HeaderMap) -> Response {
    let directory = api.directory();
    let group = token.and_then(|token| directory.account(token.group));
    let address = group.and_then(|group| directory.primary_address(group)).map(|own| own.to_string());
    let customer = match group {
        Some(group) => directory.customer_of_account(group.id),
        None => branding::customer_of_host(&directory, headers),
    };
    let look = branding::look(&directory, customer);
    let texts = PageTexts::for_request(&directory, uri, headers);
    drop(directory);
    page::render(&texts, &look, stage, address.as_deref())
}

/// Handles [`op::ShowUnsubscribePage`].
async fn show_page(
    State(api): State<Api>,
    Path(text): Path<String>,
    uri: Uri,
    headers: HeaderMap,
) -> Response {
    let token = MemberToken::verify(api.peers.directory().data_key(), &text);
    let stage = if token.is_some() { Stage::Question } else { Stage::Invalid };
    render(&api, token, stage, &uri, &headers)
}

/// Handles [`op::Unsubscribe`].
async fn unsubscribe(
    State(api): State<Api>,
    Path(text): Path<String>,
    uri: Uri,
    headers: HeaderMap,
) -> Response {
    let Some(token) = MemberToken::verify(api.peers.directory().data_key(), &text) else {
        return render(&api, None, Stage::Invalid, &uri, &headers);
    };
    let stage = match api.notifier.acceptor().end_membership(token, wire::RemovalReason::Unsubscribed).await {
        Ok(()) => Stage::Done,
        Err(error) => {
            tracing::warn!(%error, "cannot unsubscribe a member of a mailing list");
            Stage::Unavailable
        }
    };
    render(&api, Some(token), stage, &uri, &headers)
}
