//! Handlers for the filter policies of the cluster, domains and accounts, for resetting the Bayes
//! classifier, and for `/filter/explain`.

use super::caller::Caller;
use super::extract::{JsonBody, PathParams, QueryParams};
use super::{Api, ApiError, convert};
use axum::Json;
use axum::body::Bytes;
use axum::extract::State;
use estafette_antispam::ScanInput;
use estafette_api_types as wire;
use estafette_directory::{Change, FilterChange, FilterPolicy, FilterScope};
use estafette_filter::memory::{Note, Scope};
use estafette_filter::stages;
use estafette_filter::verdict::{DENY_LIST, LEVEL, THRESHOLD, decide};
use std::net::{IpAddr, Ipv4Addr};

/// Converts a number to the fixed-point form in which the directory stores it.
fn scaled(field: &'static str, number: f64, factor: f64) -> Result<u16, ApiError> {
    let scaled = (number * factor).round();
    if !(0.0..=60_000.0).contains(&scaled) {
        return Err(ApiError::field(field, "out of range"));
    }
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "within the range")]
    Ok(scaled as u16)
}

fn policy_change(input: wire::FilterPolicyUpdate) -> Result<FilterChange, ApiError> {
    if let Some(unknown) = input.stages.keys().find(|stage| !stages::is_stage(stage)) {
        return Err(ApiError::field("stages", format!("there is no stage {unknown}")));
    }
    if input.stages.get(DENY_LIST) == Some(&Some(false)) {
        return Err(ApiError::field("stages", "lists of unwanted senders cannot be switched off".to_owned()));
    }
    let threshold =
        input.threshold.map(|points| points.map(|points| scaled("threshold", points, 10.0)).transpose());
    let level = input.level.map(|level| level.map(|level| scaled("level", level, 1.0)).transpose());
    Ok(FilterChange {
        mode: input.mode.map(|mode| mode.map(convert::spam_mode)),
        threshold_tenths: threshold.transpose()?,
        level: level.transpose()?.map(|level| level.map(|level| u8::try_from(level).unwrap_or(u8::MAX))),
        stages: input.stages.into_iter().collect(),
        allow: input.allow,
        deny: input.deny,
        unlist: input.unlist,
    })
}

/// Combines the policy of a scope with those that it inherits from, nearest first.
fn with_inherited(own: &FilterPolicy, above: &[FilterPolicy]) -> wire::FilterPolicy {
    let all = above.iter().fold(own.clone(), |own, above| own.over(above));
    let score = |tenths: u16| f64::from(tenths) / 10.0;
    wire::FilterPolicy {
        mode: own.mode.map(convert::spam_action),
        threshold: own.threshold_tenths.map(score),
        level: own.level,
        stages: own.stages.clone(),
        allow: own.allow.clone(),
        deny: own.deny.clone(),
        effective: wire::EffectivePolicy {
            mode: convert::spam_action(all.mode.unwrap_or_default()),
            threshold: all.threshold_tenths.map_or(THRESHOLD, score),
            level: all.level.unwrap_or(LEVEL),
            stages: all.stages,
        },
    }
}

fn policy(api: &Api, scope: FilterScope) -> wire::FilterPolicy {
    let directory = api.directory();
    let of = |scope| directory.filter_policy(scope).cloned().unwrap_or_default();
    let domain = match scope {
        FilterScope::Account(account) => directory.account(account).and_then(|account| account.domain),
        FilterScope::Cluster | FilterScope::Domain(_) => None,
    };
    let above =
        [domain.map(FilterScope::Domain), (scope != FilterScope::Cluster).then_some(FilterScope::Cluster)];
    with_inherited(&of(scope), &above.into_iter().flatten().map(of).collect::<Vec<_>>())
}

async fn set(
    api: &Api,
    caller: Caller,
    scope: FilterScope,
    input: wire::FilterPolicyUpdate,
) -> Result<Json<wire::FilterPolicy>, ApiError> {
    let change = Change::ChangeFilter { scope, change: policy_change(input)? };
    api.peers.change(caller.actor, caller.origin, change).await?;
    Ok(Json(policy(api, scope)))
}

pub(super) async fn show(
    State(api): State<Api>,
    caller: Caller,
) -> Result<Json<wire::FilterPolicy>, ApiError> {
    caller.require_administrator(&api.directory())?;
    Ok(Json(policy(&api, FilterScope::Cluster)))
}

pub(super) async fn change(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::FilterPolicyUpdate>,
) -> Result<Json<wire::FilterPolicy>, ApiError> {
    set(&api, caller, FilterScope::Cluster, input).await
}

pub(super) async fn show_domain(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::FilterPolicy>, ApiError> {
    let domain = caller.domain(&api.directory(), &name)?.id;
    Ok(Json(policy(&api, FilterScope::Domain(domain))))
}

pub(super) async fn change_domain(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::FilterPolicyUpdate>,
) -> Result<Json<wire::FilterPolicy>, ApiError> {
    let domain = caller.domain(&api.directory(), &name)?.id;
    set(&api, caller, FilterScope::Domain(domain), input).await
}

pub(super) async fn show_account(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::FilterPolicy>, ApiError> {
    let account = caller.account(&api.directory(), &name)?.id;
    Ok(Json(policy(&api, FilterScope::Account(account))))
}

pub(super) async fn change_account(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::FilterPolicyUpdate>,
) -> Result<Json<wire::FilterPolicy>, ApiError> {
    let account = caller.account(&api.directory(), &name)?.id;
    set(&api, caller, FilterScope::Account(account), input).await
}

pub(super) async fn reset_account_training(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::Empty>, ApiError> {
    let account = caller.account(&api.directory(), &name)?.id;
    api.antispam.note(Note::Reset(Scope::Account(account.0)));
    Ok(Json(wire::Empty {}))
}

pub(super) async fn reset_cluster_training(
    State(api): State<Api>,
    caller: Caller,
) -> Result<Json<wire::Empty>, ApiError> {
    caller.require_operator(&api.directory())?;
    api.antispam.note(Note::Reset(Scope::Cluster));
    Ok(Json(wire::Empty {}))
}

pub(super) async fn explain(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::ExplainQuery>,
    body: Bytes,
) -> Result<Json<wire::Explanation>, ApiError> {
    let domain = {
        let directory = api.directory();
        caller.require_administrator(&directory)?;
        let domain = params.domain.as_deref().map(|name| caller.domain(&directory, name)).transpose()?;
        domain.map(|domain| domain.id)
    };
    let arrival = ScanInput {
        client: IpAddr::V4(Ipv4Addr::LOCALHOST),
        hello: "[unknown]".to_owned(),
        sender: String::new(),
        recipients: Vec::new(),
        accounts: Vec::new(),
        pieces: vec![body],
        is_whole: true,
    };
    let mut judged = api.antispam.scan_message(arrival).await;
    judged.forget_session();
    let terms = api.antispam.terms_for_file(&judged, domain, &params.without);
    let verdict = decide(&judged.findings, &terms);
    Ok(Json(convert::explanation(verdict, &judged.findings, &terms)))
}
