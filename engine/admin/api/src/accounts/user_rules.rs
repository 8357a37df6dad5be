//! Handlers for an account's delivery rules: Bcc (`…/bcc`), auto-replies (`…/auto-replies`) and
//! Sieve (`…/sieve`).

use super::addresses::find;
use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::error::Coded;
use crate::http::extract::{self, JsonBody, PathParams, RawBody};
use crate::http::typed;
use crate::{Api, ApiError, accounts};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_delivery::user_rules::auto_reply;
use estafette_directory::{AutoReplyRule, Change, Directory, Refusal, UserRules};
use estafette_types::{AccountId, DomainId};
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new()
        .routes(routes!(set_bcc))
        .routes(routes!(list_auto_replies))
        .routes(routes!(preview_auto_reply))
        .routes(routes!(set_auto_reply, remove_auto_reply))
        .routes(routes!(show_sieve, set_sieve, remove_sieve))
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

/// Sets the recipients of a Bcc of the address's incoming mail.
#[utoipa::path(
    put, path = "/accounts/{account}/addresses/{address}/bcc", operation_id = "set_bcc", tag = "user-rules",
    params(("address" = String, Path, description = "The address. Its domain may be omitted.")),
    request_body = wire::Bcc,
    responses((status = 200, description = "Success.", body = wire::AccountDetails)),
)]
pub(crate) async fn set_bcc(
    State(api): State<Api>,
    caller: Caller,
    PathParams((account, address)): PathParams<(String, String)>,
    JsonBody(input): JsonBody<wire::Bcc>,
) -> Result<Json<wire::AccountDetails>, ApiError> {
    let (account, local) = find(&api, caller, &account, &address)?;
    let domain = api.directory().account(account).and_then(|account| account.domain);
    let to = extract::destinations(&api.directory(), caller, domain, &input.to)?;
    api.change_forwards(caller, Change::SetBcc { account, local, to }).await?;
    accounts::details(&api, account).await.map(Json)
}

/// Lists the auto-replies of an account.
#[utoipa::path(
    get, path = "/accounts/{account}/auto-replies", operation_id = "list_auto_replies", tag = "user-rules",
    responses((status = 200, description = "Success.", body = wire::Page<wire::AutoReply>)),
)]
pub(crate) async fn list_auto_replies(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::Page<wire::AutoReply>>, ApiError> {
    let account = caller.account(&api.directory(), &name)?.id;
    Ok(Json(auto_replies(&api, account)))
}

/// Creates or replaces an auto-reply.
#[utoipa::path(
    put, path = "/accounts/{account}/auto-replies/{name}",
    operation_id = "set_auto_reply", tag = "user-rules",
    params(("name" = String, Path, description = "The name of the auto-reply.")),
    request_body = wire::NewAutoReply,
    responses((status = 200, description = "Success.", body = wire::Page<wire::AutoReply>)),
)]
pub(crate) async fn set_auto_reply(
    State(api): State<Api>,
    caller: Caller,
    PathParams((account, name)): PathParams<(String, String)>,
    JsonBody(input): JsonBody<wire::NewAutoReply>,
) -> Result<Json<wire::Page<wire::AutoReply>>, ApiError> {
    let (account, responder) = {
        let directory = api.directory();
        let account = caller.account(&directory, &account)?;
        (account.id, from_wire(input, &directory, caller, account.domain)?)
    };
    let change = Change::SetResponder { account, name, responder: Some(Box::new(responder)) };
    api.change_forwards(caller, change).await?;
    Ok(Json(auto_replies(&api, account)))
}

/// Shows what a correspondent would receive from an auto-reply. Nothing is saved or sent.
#[utoipa::path(
    post, path = "/accounts/{account}/auto-reply-preview", operation_id = "preview_auto_reply", tag = "user-rules",
    request_body = wire::NewAutoReply,
    responses((status = 200, description = "Success.", body = wire::AutoReplyPreview)),
)]
pub(crate) async fn preview_auto_reply(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::NewAutoReply>,
) -> Result<Json<wire::AutoReplyPreview>, ApiError> {
    let (from, responder) = {
        let directory = api.directory();
        let account = caller.account(&directory, &name)?;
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

/// Removes an auto-reply.
#[utoipa::path(
    delete, path = "/accounts/{account}/auto-replies/{name}",
    operation_id = "remove_auto_reply", tag = "user-rules",
    params(("name" = String, Path, description = "The name of the auto-reply.")),
    responses((status = 200, description = "Success.", body = wire::Page<wire::AutoReply>)),
)]
pub(crate) async fn remove_auto_reply(
    State(api): State<Api>,
    caller: Caller,
    PathParams((account, name)): PathParams<(String, String)>,
) -> Result<Json<wire::Page<wire::AutoReply>>, ApiError> {
    let account = caller.account(&api.directory(), &account)?.id;
    let change = Change::SetResponder { account, name, responder: None };
    api.change_forwards(caller, change).await?;
    Ok(Json(auto_replies(&api, account)))
}

/// Returns the active Sieve script of an account.
#[utoipa::path(
    get, path = "/accounts/{account}/sieve", operation_id = "show_sieve", tag = "user-rules",
    responses((status = 200, description = "Success.", body = wire::SieveScript)),
)]
pub(crate) async fn show_sieve(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::SieveScript>, ApiError> {
    let directory = api.directory();
    let account = caller.account(&directory, &name)?.id;
    let rules = directory.user_rules(account).and_then(|user_rules: &UserRules| user_rules.rules.as_ref());
    Ok(Json(wire::SieveScript { script: rules.map(|rules| rules.text().to_owned()) }))
}

/// Validates the Sieve script that the body contains, and replaces the active script with it. If
/// none is active, it is stored as `rules` and activated.
#[utoipa::path(
    put, path = "/accounts/{account}/sieve", operation_id = "set_sieve", tag = "user-rules",
    request_body(content = String, content_type = "application/sieve"),
    responses((status = 200, description = "Success.", body = wire::SieveScript)),
)]
pub(crate) async fn set_sieve(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    RawBody(script): RawBody<{ crate::JSON_MAX_BYTES }>,
) -> Result<Json<wire::SieveScript>, ApiError> {
    let account = caller.account(&api.directory(), &name)?.id;
    let script = super::own_account::checked_script(&api, account, &script)?;
    let change = Change::SetSieve { account, rules: Some(script.clone()) };
    api.change_forwards(caller, change).await?;
    Ok(Json(wire::SieveScript { script: Some(script) }))
}

/// Removes the active Sieve script.
#[utoipa::path(
    delete, path = "/accounts/{account}/sieve", operation_id = "remove_sieve", tag = "user-rules",
    responses((status = 200, description = "Success.", body = wire::SieveScript)),
)]
pub(crate) async fn remove_sieve(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::SieveScript>, ApiError> {
    let account = caller.account(&api.directory(), &name)?.id;
    api.change_forwards(caller, Change::SetSieve { account, rules: None }).await?;
    Ok(Json(wire::SieveScript { script: None }))
}
