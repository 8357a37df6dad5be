//! Handlers for the sending settings of domains, and for `/senders`: the limits, the usage and the
//! hold of each account.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::{self, JsonBody, PathParams, QueryParams};
use crate::{Api, ApiError, MailApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_directory::{
    Change, DomainSendingChange, Language, LimitChanges, MtaStsMode, PAGE_MAX, Refusal, SendingLimit,
    SendingLimits, UNLIMITED,
};
use estafette_sending_limits::{Activity, QueueUpdate, Subject};
use estafette_types::{AccountId, DomainId, Size};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new()
        .routes(routes!(show_domain, change_domain))
        .routes(routes!(list))
        .routes(routes!(show, change))
        .routes(routes!(hold, release))
        .routes(routes!(purge))
}

/// The limits that a subject has, each with the value that applies if none is set.
fn defaults(api: &MailApi, subject: Subject) -> Vec<(SendingLimit, u64)> {
    let settings = api.group.limiter.settings();
    match subject {
        Subject::Account(_) => {
            SendingLimit::RATES.map(|limit| (limit, settings.account_default(limit))).into()
        }
        Subject::Domain(_) => {
            let rates = SendingLimit::RATES.map(|limit| (limit, settings.domain_default(limit)));
            rates.into_iter().chain([(SendingLimit::MessageSize, api.message_max_bytes)]).collect()
        }
    }
}

fn own_limits(api: &Api, subject: Subject) -> SendingLimits {
    match subject {
        Subject::Account(account) => api.directory().account_sending(account).limits.clone(),
        Subject::Domain(domain) => api.directory().domain_sending(domain).limits.clone(),
    }
}

fn limits(api: &MailApi, subject: Subject, activity: &Activity) -> Vec<wire::SendingLimit> {
    let own = own_limits(api, subject);
    let describe = |(limit, default): (SendingLimit, u64)| {
        // No domain can exceed the server's size limit.
        let most = if limit == SendingLimit::MessageSize { default } else { UNLIMITED };
        let (ceiling, effective) =
            (own.ceiling(limit, default).min(most), own.effective(limit, default).min(most));
        let source = match (effective < ceiling, own.operator.contains_key(&limit)) {
            (true, _) => "administrator",
            (false, true) => "operator",
            (false, false) => "default",
        };
        wire::SendingLimit {
            name: limit.as_str().to_owned(),
            limit: Some(effective).filter(|limit| *limit != UNLIMITED),
            ceiling: Some(ceiling).filter(|limit| *limit != UNLIMITED),
            source: source.to_owned(),
            used: activity.used(limit).map(u64::from),
        }
    };
    defaults(api, subject).into_iter().map(describe).collect()
}

/// Parses new limits. The directory would keep an administrator's value above the ceiling without
/// any effect, so it is rejected here, where the defaults are known.
fn limit_changes(
    api: &MailApi,
    caller: Caller,
    subject: Subject,
    wanted: &BTreeMap<String, wire::LimitValue>,
) -> Result<LimitChanges, ApiError> {
    let (defaults, own) = (defaults(api, subject), own_limits(api, subject));
    let is_operator = caller.is_operator(&api.directory());
    let parse = |(name, value): (&String, &wire::LimitValue)| {
        let &(limit, default) = choose("limits", name, &defaults, |(limit, _)| limit.as_str())?;
        let invalid = |code, reason: &str| ApiError::invalid(limit.as_str(), code, reason);
        let value = match *value {
            wire::LimitValue::Named(wire::NamedLimit::Default) => return Ok((limit, None)),
            wire::LimitValue::Named(wire::NamedLimit::Unlimited) => UNLIMITED,
            wire::LimitValue::Number(0) => {
                return Err(invalid("limit-zero", "use a positive number, 'unlimited' or 'default'"));
            }
            wire::LimitValue::Number(number) => number,
        };
        if limit == SendingLimit::MessageSize && value > default {
            return Err(invalid(
                "above-server-limit",
                &format!(
                    "the server accepts at most {}; raise smtp.max_message_size",
                    Size::from_bytes(default)
                ),
            )
            .with("max_bytes", default));
        }
        let ceiling = own.ceiling(limit, default);
        if !is_operator && value > ceiling {
            let reason = format!("only an operator can raise this limit above {ceiling}");
            return Err(invalid("above-ceiling", &reason).with("max", ceiling));
        }
        Ok((limit, Some(value)))
    };
    wanted.iter().map(parse).collect()
}

/// Finds the choice that is named `text`.
fn choose<'a, T>(
    field: &'static str,
    text: &str,
    choices: &'a [T],
    name: impl Fn(&T) -> &'static str,
) -> Result<&'a T, ApiError> {
    choices.iter().find(|choice| name(choice) == text).ok_or_else(|| {
        let names: Vec<&str> = choices.iter().map(&name).collect();
        ApiError::invalid(field, "invalid-choice", format!("'{text}' is not one of {}", names.join(", ")))
            .with("choices", &names)
    })
}

fn domain_details(api: &MailApi, domain: DomainId, name: String) -> wire::DomainSending {
    let (sending, subject) = (api.directory().domain_sending(domain).clone(), Subject::Domain(domain));
    wire::DomainSending {
        domain: name,
        language: sending.language.as_str().to_owned(),
        pool: sending.pool,
        mta_sts_mode: sending.mta_sts.mode.as_str().to_owned(),
        mta_sts_max_age_seconds: sending.mta_sts.max_age_seconds,
        limits: limits(api, subject, &api.group.limiter.activity(subject)),
        enforced: api.group.limiter.settings().enabled,
    }
}

/// Returns the sending settings of a domain, and its use of the limits.
#[utoipa::path(
    get, path = "/domains/{domain}/sending", operation_id = "show_domain_sending", tag = "sending",
    responses((status = 200, description = "Success.", body = wire::DomainSending)),
)]
pub(crate) async fn show_domain(
    State(api): State<MailApi>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::DomainSending>, ApiError> {
    let domain = caller.domain(&api.directory(), &name)?;
    Ok(Json(domain_details(&api, domain.id, domain.name.to_string())))
}

/// Changes the sending settings of a domain. A domain administrator may set the language and the
/// MTA-STS policy, and lower the limits.
#[utoipa::path(
    patch, path = "/domains/{domain}/sending", operation_id = "change_domain_sending", tag = "sending",
    request_body = wire::DomainSendingUpdate,
    responses((status = 200, description = "Success.", body = wire::DomainSending)),
)]
pub(crate) async fn change_domain(
    State(api): State<MailApi>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::DomainSendingUpdate>,
) -> Result<Json<wire::DomainSending>, ApiError> {
    const MODES: [MtaStsMode; 3] = [MtaStsMode::None, MtaStsMode::Testing, MtaStsMode::Enforce];
    let domain = caller.domain(&api.directory(), &name)?;
    let language =
        input.language.map(|text| choose("language", &text, &Language::ALL, |one| one.as_str()).copied());
    let mode =
        input.mta_sts_mode.map(|text| choose("mta_sts_mode", &text, &MODES, |one| one.as_str()).copied());
    // The directory refuses any pool from other callers, who must not learn the names.
    if let Some(Some(pool)) = &input.pool
        && caller.is_operator(&api.directory())
        && !api.group.shaper.has_pool(pool)
    {
        return Err(ApiError::invalid(
            "pool",
            "unknown-pool",
            "this node has no such pool; define it in [[shaping.pools]] first",
        ));
    }
    let change = DomainSendingChange {
        limits: limit_changes(&api, caller, Subject::Domain(domain.id), &input.limits)?,
        language: language.transpose()?,
        pool: input.pool,
        mta_sts_mode: mode.transpose()?,
        mta_sts_max_age_seconds: input.mta_sts_max_age_seconds,
    };
    api.peers
        .change(caller.actor, caller.origin, Change::ChangeDomainSending { domain: domain.id, change })
        .await?;
    Ok(Json(domain_details(&api, domain.id, domain.name.to_string())))
}

fn sender(api: &MailApi, id: AccountId) -> Result<wire::Sender, Refusal> {
    let activity = api.group.limiter.activity(Subject::Account(id));
    let limits = limits(api, Subject::Account(id), &activity);
    let directory = api.directory();
    let account = directory.account(id).ok_or(Refusal::UnknownAccount)?;
    let hold = directory.sending_hold(id).cloned();
    Ok(wire::Sender {
        id: id.0,
        username: account.username.to_string(),
        address: directory.primary_address(account).map(|address| address.to_string()),
        hold,
        hour: activity.hour,
        day: activity.day,
        busiest_day: activity.busiest_day,
        limits,
        enforced: api.group.limiter.settings().enabled,
    })
}

/// Lists the held accounts, and then those with the most remote recipients in the last 24 hours.
/// Domain administrators see the accounts of their domains.
#[utoipa::path(
    get, path = "/senders", operation_id = "list_senders", tag = "sending",
    params(wire::SenderQuery),
    responses((status = 200, description = "Success.", body = wire::Page<wire::Sender>)),
)]
pub(crate) async fn list(
    State(api): State<MailApi>,
    caller: Caller,
    QueryParams(query): QueryParams<wire::SenderQuery>,
) -> Result<Json<wire::Page<wire::Sender>>, ApiError> {
    caller.require_administrator(&api.directory())?;
    let domain = query.domain.map(|name| caller.domain(&api.directory(), &name)).transpose()?;
    let held: BTreeSet<AccountId> = api.directory().sending_holds().map(|(account, _)| account).collect();
    let active = api.group.limiter.subjects().into_iter().filter_map(|subject| match subject {
        Subject::Account(account) if !query.held && !held.contains(&account) => Some(account),
        Subject::Account(_) | Subject::Domain(_) => None,
    });
    let is_listed = |id: &AccountId| {
        let directory = api.directory();
        let is_in_domain = |own| domain.as_ref().is_none_or(|domain| own == Some(domain.id));
        caller.manages(&directory, *id) && directory.account(*id).is_some_and(|one| is_in_domain(one.domain))
    };
    let rank = |id| (held.contains(&id), api.group.limiter.activity(Subject::Account(id)).day.recipients, id);
    let mut ranked: Vec<_> = held.iter().copied().chain(active).filter(is_listed).map(rank).collect();
    ranked.retain(|(is_held, recipients, _)| *is_held || *recipients > 0);
    ranked.sort_unstable_by_key(|(is_held, recipients, id)| (Reverse((*is_held, *recipients)), *id));
    let limit = query.limit.unwrap_or(PAGE_MAX).clamp(1, PAGE_MAX);
    let items = ranked.iter().take(limit).filter_map(|(_, _, id)| sender(&api, *id).ok()).collect();
    Ok(Json(wire::Page::partial(items, ranked.len() > limit)))
}

/// Returns the limits, the usage and the hold of an account. An owner sees neither the reason for a
/// hold nor the evidence of hijack detection.
#[utoipa::path(
    get, path = "/senders/{account}", operation_id = "show_sender", tag = "sending",
    responses((status = 200, description = "Success.", body = wire::Sender)),
)]
pub(crate) async fn show(
    State(api): State<MailApi>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::Sender>, ApiError> {
    let account = caller.account(&api.directory(), &name)?.id;
    let mut sender = sender(&api, account)?;
    // A hijacker has the owner's password, and could tune the spam until it passes.
    if caller.own() == Some(account) && caller.require_administrator(&api.directory()).is_err() {
        (sender.hour.spam_recipients, sender.day.spam_recipients, sender.busiest_day) = (0, 0, 0);
        sender.hold.iter_mut().for_each(|hold| hold.reason.clear());
    }
    Ok(Json(sender))
}

/// Changes the limits of an account. A domain administrator may only lower them.
#[utoipa::path(
    patch, path = "/senders/{account}", operation_id = "change_sender", tag = "sending",
    request_body = wire::SenderUpdate,
    responses((status = 200, description = "Success.", body = wire::Sender)),
)]
pub(crate) async fn change(
    State(api): State<MailApi>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::SenderUpdate>,
) -> Result<Json<wire::Sender>, ApiError> {
    caller.require_administrator(&api.directory())?;
    let account = caller.account(&api.directory(), &name)?.id;
    let limits = limit_changes(&api, caller, Subject::Account(account), &input.limits)?;
    api.peers.change(caller.actor, caller.origin, Change::ChangeAccountLimits { account, limits }).await?;
    Ok(Json(sender(&api, account)?))
}

fn queue_change(swept: QueueUpdate) -> Json<wire::SenderQueueChange> {
    let missing_shards = swept.missing_shards.iter().map(|shard| shard.0).collect();
    Json(wire::SenderQueueChange { entries: swept.entries, missing_shards })
}

/// Holds the outgoing mail of an account, including the mail that is queued already.
#[utoipa::path(
    put, path = "/senders/{account}/hold", operation_id = "hold_sender", tag = "sending",
    request_body = wire::NewHold,
    responses((status = 200, description = "Success.", body = wire::SenderQueueChange)),
)]
pub(crate) async fn hold(
    State(api): State<MailApi>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::NewHold>,
) -> Result<Json<wire::SenderQueueChange>, ApiError> {
    let account = caller.account(&api.directory(), &name)?.id;
    api.peers
        .change(caller.actor, caller.origin, Change::HoldSending { account, reason: input.reason })
        .await?;
    Ok(queue_change(api.group.limiter.hold_queued(account).await))
}

/// Ends the hold on an account, and sends its held mail.
#[utoipa::path(
    delete, path = "/senders/{account}/hold", operation_id = "release_sender", tag = "sending",
    responses((status = 200, description = "Success.", body = wire::SenderQueueChange)),
)]
pub(crate) async fn release(
    State(api): State<MailApi>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::SenderQueueChange>, ApiError> {
    let account = caller.account(&api.directory(), &name)?.id;
    api.peers.change(caller.actor, caller.origin, Change::ReleaseSending { account }).await?;
    Ok(queue_change(api.group.limiter.release_queued(account).await))
}

/// Deletes the queued mail of a held account without DSNs, and resets its counts. The hold stays.
#[utoipa::path(
    post, path = "/senders/{account}/purge", operation_id = "purge_sender", tag = "sending",
    params(wire::ConfirmQuery),
    responses((status = 200, description = "Success.", body = wire::SenderQueueChange)),
)]
pub(crate) async fn purge(
    State(api): State<MailApi>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    QueryParams(query): QueryParams<wire::ConfirmQuery>,
) -> Result<Json<wire::SenderQueueChange>, ApiError> {
    caller.require_operator(&api.directory())?;
    let account = caller.account(&api.directory(), &name)?;
    if api.directory().sending_hold(account.id).is_none() {
        return Err(ApiError::invalid(
            "account",
            "not-held",
            "only the mail of a held account can be purged; hold it first",
        ));
    }
    let username = account.username.as_str();
    extract::confirm(&query, username).map_err(|_| {
        ApiError::invalid(
            "confirm",
            "confirmation-required",
            "repeat the username to delete the account's queued mail",
        )
    })?;
    let swept = api.group.limiter.purge(account.id).await?;
    let by = caller.name(&api.directory());
    tracing::info!(account = username, entries = swept.entries, by, "queued mail of a held account purged");
    Ok(queue_change(swept))
}
