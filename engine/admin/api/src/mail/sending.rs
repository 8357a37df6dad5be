//! Handlers for the sending settings of customers and domains, and for `/senders`: the limits, the
//! usage and the hold of each account.

use crate::domains::languages;
use crate::http::caller::Caller;
use crate::http::extract::{self, Authorized, JsonBody, QueryParams};
use crate::router::{Route, routes};
use crate::{Api, ApiError, MailApi};
use axum::Json;
use axum::extract::{FromRef, State};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{
    Account, Change, Customer, DomainSendingChange, HostedDomain, LimitChanges, MtaStsMode, PAGE_MAX,
    Refusal, Right, SendingLimit, SendingLimits, UNLIMITED,
};
use estafette_jmap_server::{Scheduled, cancel_scheduled, list_scheduled, release_scheduled};
use estafette_sending_limits::{Activity, QueueUpdate, Subject};
use estafette_types::{AccountId, CustomerId, DomainId, ShardId, Size};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowDomainSending => show_domain,
        op::ChangeDomainSending => change_domain,
        op::ShowCustomerSending => show_customer,
        op::ChangeCustomerSending => change_customer,
        op::ListSenders => list,
        op::ShowSender => show,
        op::ChangeSender => change,
        op::HoldSender => hold,
        op::ReleaseSender => release,
        op::PurgeSender => purge,
    ]
}

/// The limits that a subject has, each with the value that applies if none is set.
fn defaults(api: &MailApi, subject: Subject) -> Vec<(SendingLimit, u64)> {
    let settings = api.group.limiter.settings();
    let rates = settings.defaults(&api.directory(), subject);
    let size = (SendingLimit::MessageSize, api.message_max_bytes.value());
    rates.into_iter().chain(matches!(subject, Subject::Domain(_)).then_some(size)).collect()
}

fn own_limits(api: &Api, subject: Subject) -> SendingLimits {
    subject.limits(&api.directory()).clone()
}

/// The limits of a domain's parent and customer.
fn shared_limits(api: &MailApi, subject: Subject) -> Vec<(SendingLimit, u64)> {
    let Subject::Domain(_) = subject else { return Vec::new() };
    let settings = api.group.limiter.settings();
    let directory = api.directory();
    subject.enclosing(&directory).into_iter().flat_map(|wider| settings.allowed(&directory, wider)).collect()
}

fn limits(api: &MailApi, subject: Subject, activity: &Activity) -> Vec<wire::SendingLimit> {
    let own = own_limits(api, subject);
    let shared = shared_limits(api, subject);
    let of_plan = subject.plan_rates(&api.directory());
    let describe = |(limit, default): (SendingLimit, u64)| {
        // No domain can exceed the server's size limit.
        let most = if limit == SendingLimit::MessageSize { default } else { UNLIMITED };
        let ceiling = own.ceiling(limit, default).min(most);
        let effective = own.effective(limit, default).min(most);
        let source = match (effective < ceiling, own.operator.contains_key(&limit)) {
            (true, _) => "administrator",
            (false, true) => "operator",
            (false, false) if limit.in_plan(of_plan).is_some() => "plan",
            (false, false) => "default",
        };
        let lower = shared.iter().filter(|(of, allowed)| *of == limit && *allowed < effective);
        wire::SendingLimit {
            name: limit.as_str().to_owned(),
            limit: Some(effective).filter(|limit| *limit != UNLIMITED),
            ceiling: Some(ceiling).filter(|limit| *limit != UNLIMITED),
            source: source.to_owned(),
            shared_limit: lower.map(|(_, allowed)| *allowed).min(),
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
    let defaults = defaults(api, subject);
    let own = own_limits(api, subject);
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

fn check_pool(api: &MailApi, pool: Option<&str>) -> Result<(), ApiError> {
    if pool.is_none_or(|pool| api.group.shaper.has_pool(pool)) {
        return Ok(());
    }
    Err(ApiError::invalid(
        "pool",
        "unknown-pool",
        "this node has no such pool; define it in [[shaping.pools]] first",
    ))
}

fn customer_pool(api: &Api, id: CustomerId) -> Option<String> {
    api.directory().customer(id)?.pool.clone()
}

fn domain_details(api: &MailApi, domain: DomainId, name: String) -> wire::DomainSending {
    let sending = api.directory().domain_sending(domain).clone();
    let subject = Subject::Domain(domain);
    let customer = api.directory().customer_of_domain(domain);
    let language = estafette_delivery::generated::language(&api.directory(), None, Some(domain));
    wire::DomainSending {
        domain: name,
        language: language.tag().to_string(),
        pool: sending.pool,
        customer_pool: customer.and_then(|id| customer_pool(api, id)),
        mta_sts_mode: sending.mta_sts.mode.as_str().to_owned(),
        mta_sts_max_age_seconds: sending.mta_sts.max_age_seconds,
        week: api.group.limiter.outcomes_of(subject, super::sending_rates::WEEK),
        limits: limits(api, subject, &api.group.limiter.activity(subject)),
        enforced: api.group.limiter.settings().enabled,
    }
}

/// Handles [`op::ShowDomainSending`].
async fn show_domain(
    State(api): State<MailApi>,
    Authorized(domain): Authorized<Arc<HostedDomain>>,
) -> Result<Json<wire::DomainSending>, ApiError> {
    Ok(Json(domain_details(&api, domain.id, domain.name.to_string())))
}

/// Handles [`op::ChangeDomainSending`].
async fn change_domain(
    State(api): State<MailApi>,
    caller: Caller,
    Authorized(domain): Authorized<Arc<HostedDomain>>,
    JsonBody(input): JsonBody<wire::DomainSendingUpdate>,
) -> Result<Json<wire::DomainSending>, ApiError> {
    const MODES: [MtaStsMode; 3] = [MtaStsMode::None, MtaStsMode::Testing, MtaStsMode::Enforce];
    let language = input.language.as_deref().map(languages::parse).transpose()?;
    languages::check_choice(&api, language)?;
    let mode =
        input.mta_sts_mode.map(|text| choose("mta_sts_mode", &text, &MODES, |one| one.as_str()).copied());
    // The directory refuses any pool from other callers, who must not learn the names.
    if caller.is_operator(&api.directory()) {
        check_pool(&api, input.pool.as_ref().and_then(Option::as_deref))?;
    }
    let change = DomainSendingChange {
        limits: limit_changes(&api, caller, Subject::Domain(domain.id), &input.limits)?,
        language,
        pool: input.pool,
        mta_sts_mode: mode.transpose()?,
        mta_sts_max_age_seconds: input.mta_sts_max_age_seconds,
    };
    api.peers
        .change(caller.actor, caller.origin, Change::ChangeDomainSending { domain: domain.id, change })
        .await?;
    Ok(Json(domain_details(&api, domain.id, domain.name.to_string())))
}

fn customer_details(api: &MailApi, id: CustomerId, customer: String) -> wire::CustomerSending {
    let subject = Subject::Customer(id);
    let limits = limits(api, subject, &api.group.limiter.activity(subject));
    wire::CustomerSending {
        customer,
        pool: customer_pool(api, id),
        limits,
        enforced: api.group.limiter.settings().enabled,
    }
}

/// Handles [`op::ShowCustomerSending`].
async fn show_customer(
    State(api): State<MailApi>,
    Authorized(customer): Authorized<Customer>,
) -> Result<Json<wire::CustomerSending>, ApiError> {
    Ok(Json(customer_details(&api, customer.id, customer.name)))
}

/// Handles [`op::ChangeCustomerSending`].
async fn change_customer(
    State(api): State<MailApi>,
    caller: Caller,
    Authorized(customer): Authorized<Customer>,
    JsonBody(input): JsonBody<wire::CustomerSendingUpdate>,
) -> Result<Json<wire::CustomerSending>, ApiError> {
    let limits = limit_changes(&api, caller, Subject::Customer(customer.id), &input.limits)?;
    if let Some(pool) = input.pool {
        check_pool(&api, pool.as_deref())?;
        api.peers.change(caller.actor, caller.origin, Change::SetCustomerPool(customer.id, pool)).await?;
    }
    if !limits.is_empty() {
        let change = Change::ChangeCustomerLimits { customer: customer.id, limits };
        api.peers.change(caller.actor, caller.origin, change).await?;
    }
    Ok(Json(customer_details(&api, customer.id, customer.name)))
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
        proof: None,
        hour: activity.hour,
        day: activity.day,
        busiest_day: activity.busiest_day,
        scheduled: None,
        scheduled_count: None,
        limits,
        enforced: api.group.limiter.settings().enabled,
    })
}

/// Handles [`op::ListSenders`].
async fn list(
    State(api): State<MailApi>,
    caller: Caller,
    QueryParams(query): QueryParams<wire::SenderQuery>,
) -> Result<Json<wire::Page<wire::Sender>>, ApiError> {
    let domain = query.domain.map(|name| caller.domain(&api.directory(), &name)).transpose()?;
    let held: BTreeSet<AccountId> = api.directory().sending_holds().map(|(account, _)| account).collect();
    let active = api.group.limiter.subjects().into_iter().filter_map(|subject| match subject {
        Subject::Account(account) if !query.held && !held.contains(&account) => Some(account),
        Subject::Account(_) | Subject::Domain(_) | Subject::Customer(_) => None,
    });
    let is_listed = |id: &AccountId| {
        let directory = api.directory();
        let is_in_domain = |own| domain.as_ref().is_none_or(|domain| own == Some(domain.id));
        caller.manages(&directory, *id) && directory.account(*id).is_some_and(|one| is_in_domain(one.domain))
    };
    let rank = |id| {
        let day = api.group.limiter.activity(Subject::Account(id)).day;
        (held.contains(&id), day.recipients.saturating_add(day.forwarded_recipients), id)
    };
    let mut ranked: Vec<_> = held.iter().copied().chain(active).filter(is_listed).map(rank).collect();
    ranked.retain(|(is_held, recipients, _)| *is_held || *recipients > 0);
    ranked.sort_unstable_by_key(|(is_held, recipients, id)| (Reverse((*is_held, *recipients)), *id));
    let limit = query.limit.unwrap_or(PAGE_MAX).clamp(1, PAGE_MAX);
    let items = ranked.iter().take(limit).filter_map(|(_, _, id)| sender(&api, *id).ok()).collect();
    Ok(Json(wire::Page::partial(items, ranked.len() > limit)))
}

/// Handles [`op::ShowSender`].
async fn show(
    State(api): State<MailApi>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
) -> Result<Json<wire::Sender>, ApiError> {
    let mut sender = sender(&api, account)?;
    let confirmable = sender.hold.as_ref().filter(|hold| hold.confirmable);
    sender.proof = confirmable.map(|hold| super::mailing::proof(&api, caller, account, hold));
    if sees_recipients(&api, caller, account)
        && let Ok(scheduled) = list_scheduled(&api.mail, account).await
    {
        sender.scheduled = Some(scheduled.first);
        sender.scheduled_count = Some(scheduled.count);
    }
    // A hijacker has the owner's password, and could tune the spam until it passes.
    if caller.own() == Some(account) && caller.require_administrator(&api.directory()).is_err() {
        sender.hour.spam_recipients = 0;
        sender.day.spam_recipients = 0;
        sender.busiest_day = 0;
        sender.hold.iter_mut().for_each(|hold| hold.reason.clear());
    }
    Ok(Json(sender))
}

/// Whether the caller will see an account's recipients in the message log anyway.
fn sees_recipients(api: &Api, caller: Caller, account: AccountId) -> bool {
    let directory = api.directory();
    let domain = directory.account(account).and_then(|account| account.domain);
    let reads_log = |own| domain.is_some_and(|domain| directory.has_right(own, domain, Right::Log));
    caller.is_operator(&directory) || caller.own().is_some_and(|own| own == account || reads_log(own))
}

/// Handles [`op::ChangeSender`].
async fn change(
    State(api): State<MailApi>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    JsonBody(input): JsonBody<wire::SenderUpdate>,
) -> Result<Json<wire::Sender>, ApiError> {
    let limits = limit_changes(&api, caller, Subject::Account(account), &input.limits)?;
    api.peers.change(caller.actor, caller.origin, Change::ChangeAccountLimits { account, limits }).await?;
    Ok(Json(sender(&api, account)?))
}

pub(super) fn queue_change(swept: QueueUpdate) -> Json<wire::SenderQueueChange> {
    let missing_shards = swept.missing_shards.iter().map(|shard| shard.0).collect();
    Json(wire::SenderQueueChange { entries: swept.entries, scheduled: 0, missing_shards })
}

/// Cancels the scheduled mail of an account, deletes its queued mail, and bounces its waiting forwards.
/// The caller checks the permission.
pub(crate) async fn purge_outgoing(
    api: &Api,
    account: AccountId,
) -> Result<wire::SenderQueueChange, ApiError> {
    if api.directory().account(account).is_none() {
        return Err(Refusal::UnknownAccount.into());
    }
    // The schedule comes first, because a message moves from there to the queue.
    let cancelled = cancel_scheduled(&api.mail, account).await;
    Ok(with_scheduled(MailApi::from_ref(api).group.limiter.purge(account).await, cancelled))
}

fn with_scheduled(queued: QueueUpdate, scheduled: Result<Scheduled, ShardId>) -> wire::SenderQueueChange {
    let Json(mut change) = queue_change(queued);
    match scheduled {
        Ok(scheduled) => change.scheduled = scheduled.count,
        Err(shard) if change.missing_shards.contains(&shard.0) => {}
        Err(shard) => change.missing_shards.push(shard.0),
    }
    change
}

/// Handles [`op::HoldSender`].
async fn hold(
    State(api): State<MailApi>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    JsonBody(input): JsonBody<wire::NewHold>,
) -> Result<Json<wire::SenderQueueChange>, ApiError> {
    api.peers
        .change(caller.actor, caller.origin, Change::HoldSending { account, reason: input.reason })
        .await?;
    Ok(queue_change(api.group.limiter.hold_queued(account).await))
}

/// Handles [`op::ReleaseSender`].
async fn release(
    State(api): State<MailApi>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
) -> Result<Json<wire::SenderQueueChange>, ApiError> {
    api.peers.change(caller.actor, caller.origin, Change::ReleaseSending { account }).await?;
    let released = release_scheduled(&api.mail, account).await;
    Ok(Json(with_scheduled(api.group.limiter.release_queued(account).await, released)))
}

/// Handles [`op::PurgeSender`].
async fn purge(
    State(api): State<MailApi>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    QueryParams(query): QueryParams<wire::ConfirmQuery>,
) -> Result<Json<wire::SenderQueueChange>, ApiError> {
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
    api.group.limiter.forget(account.id).await?;
    let change = purge_outgoing(&api, account.id).await?;
    let by = caller.name(&api.directory());
    tracing::info!(account = username, entries = change.entries, by, "queued mail of a held account purged");
    Ok(Json(change))
}
