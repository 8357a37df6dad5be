//! `/filter`, `/domains/{domain}/filter`, `/accounts/{account}/filter`: what is wanted of the mail filter; `/filter/explain`.

use super::caller::Caller;
use super::extract::{Input, Named, Params, present};
use super::{Api, Failure};
use crate::filter::Arrival;
use axum::Json;
use axum::body::Bytes;
use axum::extract::State;
use estafette_directory::{Change, FilterChange, FilterPolicy, FilterScope, SpamMode};
use estafette_filter::memory::{Note, Scope};
use estafette_filter::stages;
use estafette_filter::verdict::{DENY_LIST, LEVEL, THRESHOLD, decide, points_of};
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct PolicyInput {
    #[serde(deserialize_with = "present")]
    mode: Option<Option<SpamMode>>,
    #[serde(deserialize_with = "present")]
    threshold: Option<Option<f64>>,
    #[serde(deserialize_with = "present")]
    level: Option<Option<f64>>,
    stages: BTreeMap<String, Option<bool>>,
    allow: Vec<String>,
    deny: Vec<String>,
    unlist: Vec<String>,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct ExplainParams {
    /// As mail for this domain is judged.
    domain: Option<String>,
    /// Stages that do not count, parted by commas.
    without: String,
}

fn whole(field: &'static str, number: f64, factor: f64) -> Result<u16, Failure> {
    let scaled = (number * factor).round();
    if !(0.0..=60_000.0).contains(&scaled) {
        return Err(Failure::field(field, "out of range"));
    }
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "within the range")]
    Ok(scaled as u16)
}

impl PolicyInput {
    fn change(self) -> Result<FilterChange, Failure> {
        if let Some(unknown) = self.stages.keys().find(|stage| !stages::is_stage(stage)) {
            return Err(Failure::field("stages", format!("there is no stage {unknown}")));
        }
        if self.stages.get(DENY_LIST) == Some(&Some(false)) {
            return Err(Failure::field(
                "stages",
                "lists of unwanted senders cannot be switched off".to_owned(),
            ));
        }
        let threshold =
            self.threshold.map(|points| points.map(|points| whole("threshold", points, 10.0)).transpose());
        let level = self.level.map(|level| level.map(|level| whole("level", level, 1.0)).transpose());
        Ok(FilterChange {
            mode: self.mode,
            threshold_tenths: threshold.transpose()?,
            level: level.transpose()?.map(|level| level.map(|level| u8::try_from(level).unwrap_or(u8::MAX))),
            stages: self.stages.into_iter().collect(),
            allow: self.allow,
            deny: self.deny,
            unlist: self.unlist,
        })
    }
}

/// What is said here, and what holds where nothing is.
fn shown(own: &FilterPolicy, above: &[FilterPolicy]) -> Value {
    let all = above.iter().fold(own.clone(), |own, above| own.over(above));
    json!({
        "mode": own.mode,
        "threshold": own.threshold_tenths.map(|tenths| f64::from(tenths) / 10.0),
        "level": own.level,
        "stages": own.stages,
        "allow": own.allow,
        "deny": own.deny,
        "in_force": {
            "mode": all.mode.unwrap_or_default(),
            "threshold": all.threshold_tenths.map_or(THRESHOLD, |tenths| f64::from(tenths) / 10.0),
            "level": all.level.unwrap_or(LEVEL),
            "stages": all.stages,
        },
    })
}

fn policy(api: &Api, scope: FilterScope) -> Value {
    let directory = api.directory();
    let of = |scope| directory.filter_policy(scope).cloned().unwrap_or_default();
    let domain = match scope {
        FilterScope::Account(account) => directory.account(account).and_then(|account| account.domain),
        FilterScope::Cluster | FilterScope::Domain(_) => None,
    };
    let above =
        [domain.map(FilterScope::Domain), (scope != FilterScope::Cluster).then_some(FilterScope::Cluster)];
    shown(&of(scope), &above.into_iter().flatten().map(of).collect::<Vec<_>>())
}

async fn set(
    api: &Api,
    caller: Caller,
    scope: FilterScope,
    input: PolicyInput,
) -> Result<Json<Value>, Failure> {
    let change = Change::ChangeFilter { scope, change: input.change()? };
    api.engine.change(caller.actor, caller.origin, change).await?;
    Ok(Json(policy(api, scope)))
}

pub(super) async fn show(State(api): State<Api>, caller: Caller) -> Result<Json<Value>, Failure> {
    caller.need_administrator(&api.directory())?;
    Ok(Json(policy(&api, FilterScope::Cluster)))
}

pub(super) async fn change(
    State(api): State<Api>,
    caller: Caller,
    Input(input): Input<PolicyInput>,
) -> Result<Json<Value>, Failure> {
    set(&api, caller, FilterScope::Cluster, input).await
}

pub(super) async fn show_domain(
    State(api): State<Api>,
    caller: Caller,
    Named(name): Named<String>,
) -> Result<Json<Value>, Failure> {
    let domain = caller.domain(&api.directory(), &name)?.id;
    Ok(Json(policy(&api, FilterScope::Domain(domain))))
}

pub(super) async fn change_domain(
    State(api): State<Api>,
    caller: Caller,
    Named(name): Named<String>,
    Input(input): Input<PolicyInput>,
) -> Result<Json<Value>, Failure> {
    let domain = caller.domain(&api.directory(), &name)?.id;
    set(&api, caller, FilterScope::Domain(domain), input).await
}

pub(super) async fn show_account(
    State(api): State<Api>,
    caller: Caller,
    Named(name): Named<String>,
) -> Result<Json<Value>, Failure> {
    let account = caller.account(&api.directory(), &name)?.id;
    Ok(Json(policy(&api, FilterScope::Account(account))))
}

pub(super) async fn change_account(
    State(api): State<Api>,
    caller: Caller,
    Named(name): Named<String>,
    Input(input): Input<PolicyInput>,
) -> Result<Json<Value>, Failure> {
    let account = caller.account(&api.directory(), &name)?.id;
    set(&api, caller, FilterScope::Account(account), input).await
}

pub(super) async fn forget_lessons(
    State(api): State<Api>,
    caller: Caller,
    Named(name): Named<String>,
) -> Result<Json<Value>, Failure> {
    let account = caller.account(&api.directory(), &name)?.id;
    api.engine.filters.note(Note::Reset(Scope::Account(account.0)));
    Ok(Json(json!({})))
}

pub(super) async fn forget_cluster_lessons(
    State(api): State<Api>,
    caller: Caller,
) -> Result<Json<Value>, Failure> {
    caller.need_operator(&api.directory())?;
    api.engine.filters.note(Note::Reset(Scope::Cluster));
    Ok(Json(json!({})))
}

pub(super) async fn explain(
    State(api): State<Api>,
    caller: Caller,
    Params(params): Params<ExplainParams>,
    body: Bytes,
) -> Result<Json<Value>, Failure> {
    let domain = {
        let directory = api.directory();
        caller.need_administrator(&directory)?;
        let domain = params.domain.as_deref().map(|name| caller.domain(&directory, name)).transpose()?;
        domain.map(|domain| domain.id)
    };
    let arrival = Arrival {
        client: IpAddr::V4(Ipv4Addr::LOCALHOST),
        hello: "[unknown]".to_owned(),
        sender: String::new(),
        recipients: Vec::new(),
        accounts: Vec::new(),
        pieces: vec![body],
        is_whole: true,
    };
    let mut judged = api.engine.judge_message(arrival).await;
    judged.forget_session();
    let terms = api.engine.terms_for_file(&judged, domain, &params.without);
    let verdict = decide(&judged.findings, &terms);
    let counted = judged.findings.iter().filter(|finding| !terms.off.contains(&finding.stage));
    let stages: Vec<Value> = counted
        .map(|finding| json!({ "name": finding.stage, "points": points_of(finding, &terms), "effect": finding.effect, "says": finding.says }))
        .collect();
    Ok(Json(json!({
        "verdict": verdict.class,
        "points": verdict.points,
        "threshold": verdict.threshold,
        "because": verdict.because,
        "stages": stages,
    })))
}
