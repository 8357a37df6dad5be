//! Handlers for `/webhooks`. Operators manage all webhooks, and a reseller its own.
//!
//! Invariant: a secret is in no response but that of the request which generated it.

use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{JsonBody, PathParam, QueryParams};
use crate::http::paging::ShortList;
use crate::router::{Route, routes};
use crate::{Api, ApiError, DomainApi};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{Directory, Refusal, Sealed, Webhook, WebhookChange, WebhookFields};
use estafette_storage::now_ms;
use estafette_types::AccountId;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

/// How long a replaced secret signs as well, unless the request says otherwise.
const OVERLAP_MS: u64 = 24 * 3600 * 1000;

const WEBHOOKS: ShortList<wire::Webhook> = ShortList {
    id: |one| one.id.as_str().into(),
    text: |one| format!("{} {} {}", one.url, one.description, one.reseller.as_deref().unwrap_or_default()),
    sorts: &[
        ("created", |one| one.created_ms.into()),
        ("url", |one| one.url.as_str().into()),
        ("state", |one| one.state.as_str().into()),
    ],
    order: wire::Order::Asc,
};

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListWebhooks => list,
        op::CreateWebhook => create,
        op::ShowWebhook => show,
        op::ChangeWebhook => change,
        op::DeleteWebhook => delete,
        op::RotateWebhookSecret => rotate,
        op::TestWebhook => send_test,
    ]
}

/// The reseller to whose webhooks the caller is limited; `None` for an operator.
fn limited_to(directory: &Directory, caller: Caller) -> Result<Option<AccountId>, Refusal> {
    // Support has no access, because a URL may serve as a password.
    if caller.is_operator(directory) && !caller.inspects {
        return Ok(None);
    }
    caller.reseller(directory).map(Some).ok_or(Refusal::NotAllowed)
}

fn find(api: &Api, caller: Caller, id: &str) -> Result<Arc<Webhook>, Refusal> {
    let directory = api.directory();
    let found = directory.webhook(id).cloned();
    match limited_to(&directory, caller)? {
        None => found.ok_or(Refusal::UnknownWebhook),
        own => found.filter(|webhook| webhook.reseller == own).ok_or(Refusal::NotAllowed),
    }
}

fn describe(directory: &Directory, webhook: &Webhook) -> wire::Webhook {
    let progress = &webhook.progress;
    let reseller = webhook.reseller.and_then(|id| directory.kept_account(id));
    let overlap = webhook.previous_secret.as_ref().map(|(_, until_ms)| *until_ms);
    wire::Webhook {
        id: webhook.id.clone(),
        url: webhook.url.clone(),
        description: webhook.description.clone(),
        reseller: reseller.map(|account| account.username.to_string()),
        events: webhook.events.iter().copied().collect(),
        enabled: webhook.enabled,
        state: directory.webhook_state(webhook),
        failing_since_ms: progress.failing_since_ms,
        last_error: progress.last_error.clone(),
        last_delivery_ms: progress.delivered_ms,
        retrying: progress.retries.len(),
        given_up: progress.given_up,
        recently_given_up: progress.recently_given_up.clone(),
        previous_secret_until_ms: overlap.filter(|until_ms| *until_ms > now_ms()),
        created_ms: webhook.created_ms,
    }
}

fn details(api: &Api, caller: Caller, id: &str) -> Result<wire::Webhook, ApiError> {
    let webhook = find(api, caller, id)?;
    Ok(describe(&api.directory(), &webhook))
}

/// Returns the normal form of a URL. The guard judges the addresses of a host name at each request.
fn checked_url(api: &DomainApi, text: &str) -> Result<String, Coded> {
    let (url, origin) = estafette_egress::https_url(text.trim()).ok_or_else(|| {
        let message = "url: enter an https:// URL without a password, on port 443 or above 1023";
        Coded::invalid("url", "invalid-webhook-url", message)
    })?;
    let host = origin.trim_start_matches("https://");
    let with_port = host.parse::<SocketAddr>().map(|address| address.ip());
    if let Ok(address) = with_port.or_else(|_| host.trim_matches(['[', ']']).parse::<IpAddr>()) {
        let checked = api.group.net.guard().check(address);
        checked.map_err(|error| Coded::invalid("url", "private-webhook-url", format!("url: {error}")))?;
    }
    Ok(url)
}

fn fields_of(api: &DomainApi, input: wire::WebhookUpdate) -> Result<WebhookFields, Coded> {
    Ok(WebhookFields {
        url: input.url.map(|text| checked_url(api, &text)).transpose()?,
        description: input.description.map(|text| text.trim().to_owned()),
        events: input.events.map(|events| events.into_iter().collect()),
        enabled: input.enabled,
    })
}

fn random<const N: usize>() -> Result<[u8; N], ApiError> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).map_err(|_| ApiError::Unexpected)?;
    Ok(bytes)
}

/// Generates a secret, in its stored and its shown form.
fn new_secret(api: &Api) -> Result<(Sealed, String), ApiError> {
    let secret = random::<32>()?;
    Ok((api.peers.directory().data_key().seal(&secret), estafette_webhooks::encode_secret(&secret)))
}

/// Handles [`op::ListWebhooks`].
async fn list(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::Webhook>>, ApiError> {
    let directory = api.directory();
    let own = limited_to(&directory, caller)?;
    let visible = directory.webhooks().filter(|webhook| own.is_none() || webhook.reseller == own);
    WEBHOOKS.page(visible.map(|webhook| describe(&directory, webhook)), &params).map(Json)
}

/// Handles [`op::CreateWebhook`].
async fn create(
    State(api): State<DomainApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::NewWebhook>,
) -> Result<Json<wire::WebhookSecret>, ApiError> {
    let wire::NewWebhook { url, description, events, reseller } = input;
    let own = limited_to(&api.directory(), caller)?;
    let reseller = match reseller {
        None => own,
        Some(_) if own.is_some() => return Err(Refusal::NotAllowed.into()),
        Some(name) => Some(reseller_named(&api.directory(), &name)?),
    };
    let fields = fields_of(&api, wire::WebhookUpdate { url: Some(url), description, events, enabled: None })?;
    let id = format!("wh_{:016x}", u64::from_be_bytes(random()?));
    let (sealed, secret) = new_secret(&api)?;
    let change = WebhookChange::Create { id: id.clone(), reseller, fields, secret: sealed };
    api.peers.change(caller.actor, caller.origin, change.into()).await?;
    Ok(Json(wire::WebhookSecret { webhook: details(&api, caller, &id)?, secret }))
}

fn reseller_named(directory: &Directory, name: &str) -> Result<AccountId, Coded> {
    let id = directory.login(name.trim()).map(|login| login.account.id);
    id.filter(|id| directory.may_own_webhooks(*id)).ok_or_else(|| {
        Coded::invalid("reseller", "webhook-needs-reseller", "reseller: name a reseller that can log in")
    })
}

/// Handles [`op::ShowWebhook`].
async fn show(
    State(api): State<Api>,
    caller: Caller,
    PathParam(id): PathParam<String>,
) -> Result<Json<wire::Webhook>, ApiError> {
    details(&api, caller, &id).map(Json)
}

/// Handles [`op::ChangeWebhook`].
async fn change(
    State(api): State<DomainApi>,
    caller: Caller,
    PathParam(id): PathParam<String>,
    JsonBody(input): JsonBody<wire::WebhookUpdate>,
) -> Result<Json<wire::Webhook>, ApiError> {
    find(&api, caller, &id)?;
    let change = WebhookChange::Update(id.clone(), fields_of(&api, input)?);
    api.peers.change(caller.actor, caller.origin, change.into()).await?;
    details(&api, caller, &id).map(Json)
}

/// Handles [`op::DeleteWebhook`].
async fn delete(
    State(api): State<Api>,
    caller: Caller,
    PathParam(id): PathParam<String>,
) -> Result<Json<wire::Empty>, ApiError> {
    find(&api, caller, &id)?;
    api.peers.change(caller.actor, caller.origin, WebhookChange::Delete(id).into()).await?;
    Ok(Json(wire::Empty {}))
}

/// Handles [`op::RotateWebhookSecret`].
async fn rotate(
    State(api): State<Api>,
    caller: Caller,
    PathParam(id): PathParam<String>,
    JsonBody(input): JsonBody<wire::WebhookRotation>,
) -> Result<Json<wire::WebhookSecret>, ApiError> {
    find(&api, caller, &id)?;
    let (sealed, secret) = new_secret(&api)?;
    let overlap_ms = input.overlap_ms.unwrap_or(OVERLAP_MS);
    let change = WebhookChange::Rotate { id: id.clone(), secret: sealed, overlap_ms };
    api.peers.change(caller.actor, caller.origin, change.into()).await?;
    Ok(Json(wire::WebhookSecret { webhook: details(&api, caller, &id)?, secret }))
}

/// Handles [`op::TestWebhook`].
async fn send_test(
    State(api): State<DomainApi>,
    caller: Caller,
    PathParam(id): PathParam<String>,
) -> Result<Json<wire::WebhookTest>, ApiError> {
    let webhook = find(&api, caller, &id)?;
    if caller.own().is_some_and(|account| !api.webhook_tests.admit(account)) {
        let message = "too many test events were sent; try again in a minute";
        return Err(Coded::new(StatusCode::TOO_MANY_REQUESTS, "too-many-webhook-tests", message).into());
    }
    let http = api.group.net.http();
    let key = api.peers.directory().data_key();
    Ok(Json(wire::WebhookTest { error: estafette_webhooks::send_test(&http, key, &webhook).await.err() }))
}
