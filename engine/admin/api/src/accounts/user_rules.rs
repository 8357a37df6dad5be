//! Handlers for an account's delivery rules: Bcc (`…/bcc`), auto-replies (`…/auto-replies`) and
//! Sieve (`…/sieve`).

use super::addresses::local_part_in;
use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{self, Authorized, JsonBody, PathParam, RawBody};
use crate::http::typed;
use crate::router::{Route, routes};
use crate::{Api, ApiError, accounts};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_delivery::user_rules::auto_reply;
use estafette_directory::{Account, AutoReplyRule, Change, Directory, Refusal, UserRules};
use estafette_types::{AccountId, DomainId};
use std::sync::Arc;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::SetBcc => set_bcc,
        op::ListAutoReplies => list_auto_replies,
        op::SetAutoReply => set_auto_reply,
        op::PreviewAutoReply => preview_auto_reply,
        op::RemoveAutoReply => remove_auto_reply,
        op::ShowSieve => show_sieve,
        op::SetSieve => set_sieve,
        op::RemoveSieve => remove_sieve,
    ]
}

fn from_wire(
    input: wire::NewAutoReply,
    directory: &Directory,
    caller: Caller,
    domain: Option<DomainId>,
) -> Result<AutoReplyRule, ApiError> {
    if input.from_ms.zip(input.until_ms).is_some_and(|(from, until)| until <= from) {
        return Err(
            Coded::invalid("until_ms", "invalid-period", "until_ms: the end must follow the start").into()
        );
    }
    let defaults = AutoReplyRule::default();
    Ok(AutoReplyRule {
        enabled: input.enabled.unwrap_or(defaults.enabled),
        from_ms: input.from_ms,
        until_ms: input.until_ms,
        words: input.words,
        subject: input.subject,
        reply_to: input.reply_to.as_deref().map(|text| extract::address("reply_to", text)).transpose()?,
        text: input.text,
        is_html: input.html,
        files: input.files,
        per_day: input.per_day.unwrap_or(defaults.per_day),
        interval_ms: input.interval_ms.unwrap_or(defaults.interval_ms),
        max_tracked: input.max_tracked.unwrap_or(defaults.max_tracked),
        forward_to: input
            .forward_to
            .as_deref()
            .map(|text| caller.destination(directory, &typed::name(directory, domain, text)))
            .transpose()?,
    })
}

fn to_wire(directory: &Directory, name: &str, responder: &AutoReplyRule) -> wire::AutoReply {
    wire::AutoReply {
        name: name.to_owned(),
        enabled: responder.enabled,
        from_ms: responder.from_ms,
        until_ms: responder.until_ms,
        words: responder.words.clone(),
        subject: responder.subject.clone(),
        reply_to: responder.reply_to.as_ref().map(ToString::to_string),
        text: responder.text.clone(),
        html: responder.is_html,
        files: responder.files.clone(),
        per_day: responder.per_day,
        interval_ms: responder.interval_ms,
        max_tracked: responder.max_tracked,
        forward_to: responder.forward_to.as_ref().map(|to| directory.destination_name(to)),
    }
}

fn auto_replies(api: &Api, account: AccountId) -> wire::Page<wire::AutoReply> {
    let directory = api.directory();
    let responders = directory.user_rules(account).into_iter().flat_map(|user_rules| &user_rules.responders);
    let items = responders.map(|(name, responder)| to_wire(&directory, name, responder)).collect();
    wire::Page::complete(items)
}

/// Handles [`op::SetBcc`].
async fn set_bcc(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    PathParam(address): PathParam<String>,
    JsonBody(input): JsonBody<wire::Bcc>,
) -> Result<Json<wire::AccountDetails>, ApiError> {
    let local = local_part_in(&api, &account, &address)?;
    let to = extract::destinations(&api.directory(), caller, account.domain, &input.to)?;
    api.change_forwards(caller, Change::SetBcc { account: account.id, local, to }).await?;
    accounts::details(&api, account.id).await.map(Json)
}

/// Handles [`op::ListAutoReplies`].
async fn list_auto_replies(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
) -> Result<Json<wire::Page<wire::AutoReply>>, ApiError> {
    Ok(Json(auto_replies(&api, account)))
}

/// Handles [`op::SetAutoReply`].
async fn set_auto_reply(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    PathParam(name): PathParam<String>,
    JsonBody(input): JsonBody<wire::NewAutoReply>,
) -> Result<Json<wire::Page<wire::AutoReply>>, ApiError> {
    let (account, responder) = {
        let directory = api.directory();
        (account.id, from_wire(input, &directory, caller, account.domain)?)
    };
    let change = Change::SetResponder { account, name, responder: Some(Box::new(responder)) };
    api.change_forwards(caller, change).await?;
    Ok(Json(auto_replies(&api, account)))
}

/// Handles [`op::PreviewAutoReply`].
async fn preview_auto_reply(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    JsonBody(input): JsonBody<wire::NewAutoReply>,
) -> Result<Json<wire::AutoReplyPreview>, ApiError> {
    let (from, responder) = {
        let directory = api.directory();
        let address = directory.primary_address(&account).ok_or(Refusal::NoMailbox)?;
        let from = match account.real_name.trim() {
            "" => address.to_string(),
            name => format!("{name} <{address}>"),
        };
        (from, from_wire(input, &directory, caller, account.domain)?)
    };
    let (subject, text) =
        auto_reply::preview(responder.subject.as_deref(), &responder.text, responder.is_html);
    let reply_to = responder.reply_to.map(|address| address.to_string());
    Ok(Json(wire::AutoReplyPreview { from, reply_to, subject, text, files: responder.files }))
}

/// Handles [`op::RemoveAutoReply`].
async fn remove_auto_reply(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    PathParam(name): PathParam<String>,
) -> Result<Json<wire::Page<wire::AutoReply>>, ApiError> {
    let change = Change::SetResponder { account, name, responder: None };
    api.change_forwards(caller, change).await?;
    Ok(Json(auto_replies(&api, account)))
}

/// Handles [`op::ShowSieve`].
async fn show_sieve(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
) -> Result<Json<wire::SieveScript>, ApiError> {
    let directory = api.directory();
    let rules = directory.user_rules(account).and_then(|user_rules: &UserRules| user_rules.rules.as_ref());
    Ok(Json(wire::SieveScript { script: rules.map(|rules| rules.text().to_owned()) }))
}

/// Handles [`op::SetSieve`].
async fn set_sieve(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    RawBody(script): RawBody,
) -> Result<Json<wire::SieveScript>, ApiError> {
    let script = super::own_account::checked_script(&api, account, &script)?;
    let change = Change::SetSieve { account, rules: Some(script.clone()) };
    api.change_forwards(caller, change).await?;
    Ok(Json(wire::SieveScript { script: Some(script) }))
}

/// Handles [`op::RemoveSieve`].
async fn remove_sieve(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
) -> Result<Json<wire::SieveScript>, ApiError> {
    api.change_forwards(caller, Change::SetSieve { account, rules: None }).await?;
    Ok(Json(wire::SieveScript { script: None }))
}
