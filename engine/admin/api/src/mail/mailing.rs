//! Confirms a mailing that hijack detection holds (decision 109).
//!
//! Invariant: nothing that the held account's password can create counts as a proof. Ages are measured
//! at the start of the hold, so a hijacker gains nothing by waiting.

use super::sending::queue_change;
use crate::http::authentication::Credential;
use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{Authorized, JsonBody};
use crate::login::sign_in::check_code;
use crate::router::{Route, routes};
use crate::{Api, ApiError, MailApi};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types::operations as op;
use estafette_api_types::{self as wire, MailingProof};
use estafette_directory::{Account, Change, Refusal, SendingHold};
use estafette_types::AccountId;
use std::sync::Arc;

pub(crate) fn routes() -> Vec<Route> {
    routes![op::ConfirmMailing => confirm]
}

fn administers(api: &Api, caller: Caller, account: AccountId) -> bool {
    let directory = api.directory();
    let domain = directory.account(account).and_then(|account| account.domain);
    caller.is_operator(&directory) || domain.is_some_and(|domain| caller.administers(&directory, domain))
}

/// Returns the proof that the caller needs to end the confirmable `hold` of an account.
pub(super) fn proof(api: &MailApi, caller: Caller, account: AccountId, hold: &SendingHold) -> MailingProof {
    let min_age_ms = api.group.limiter.settings().confirmation_min_age.millis();
    let is_established = |since_ms: u64| since_ms.saturating_add(min_age_ms) <= hold.since_ms;
    // A session that has switched accounts may have begun with the stolen password.
    let is_switched = matches!(caller.credential, Credential::Session { direct: false, .. });
    let is_administrator = administers(api, caller, account) && !is_switched;
    let directory = api.directory();
    let Some(own) = caller.own().filter(|_| !caller.is_operator(&directory)) else {
        return MailingProof::Login;
    };
    if own == account {
        if directory.second_factor(own).is_some_and(|factor| is_established(factor.created_ms)) {
            return MailingProof::Code;
        }
    } else if is_administrator && directory.account_sending(own).appointed_ms.is_none_or(is_established) {
        return MailingProof::Login;
    }
    MailingProof::OtherAdministrator
}

/// Handles [`op::ConfirmMailing`].
async fn confirm(
    State(api): State<MailApi>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    JsonBody(input): JsonBody<wire::MailingConfirmation>,
) -> Result<Json<wire::SenderQueueChange>, ApiError> {
    if caller.own() != Some(account.id) && !administers(&api, caller, account.id) {
        return Err(Refusal::NotAllowed.into());
    }
    let forbidden =
        |code, message: &'static str| ApiError::Coded(Coded::new(StatusCode::FORBIDDEN, code, message));
    let hold = api.directory().sending_hold(account.id).cloned();
    let Some(hold) = hold.filter(|hold| input.since_ms.is_none_or(|ms| ms == hold.since_ms)) else {
        return Err(ApiError::invalid("account", "no-mailing", "no such mailing awaits a confirmation"));
    };
    if !hold.confirmable {
        return Err(forbidden(
            "not-confirmable",
            "no confirmation ends this hold; an operator must release it",
        ));
    }
    match proof(&api, caller, account.id, &hold) {
        MailingProof::Login => {}
        MailingProof::Code => check_code(&api, &account, input.code.as_deref(), caller.client()).await?,
        MailingProof::OtherAdministrator => {
            let message = "a confirmation needs the owner's second factor or another administrator, \
                           and neither may be new; ask another administrator or an operator";
            return Err(forbidden("other-administrator-required", message));
        }
    }
    let end = api.group.limiter.mailing_end(account.id).await?;
    let change = Change::ConfirmMailing { account: account.id, since_ms: hold.since_ms, end };
    api.peers.change(caller.actor, caller.origin, change).await?;
    Ok(queue_change(api.group.limiter.release_queued(account.id).await))
}
