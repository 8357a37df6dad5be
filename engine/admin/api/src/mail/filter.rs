//! Handlers for the filter policies of the cluster, domains and accounts, for resetting the Bayes
//! classifier, and for `/filter/explain`.

mod inheritance;
mod senders;

use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{Authorized, JsonBody, QueryParams, RawBody};
use crate::router::{Route, routes};
use crate::{ApiError, MailApi, convert};
use axum::Json;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{
    Change, FILE_ENTRY, FilterChange, FilterOptionsChange, FilterScope, Permission, Right,
    SUBJECT_TAG_MAX_BYTES, WARNING_TEXT_MAX_BYTES,
};
use estafette_spam_checks::stages;
use estafette_spam_checks::state::{Event, Scope};
use estafette_spam_checks::verdict::{DENYLIST, decide};
use estafette_spam_filter::ScanInput;
use estafette_types::{AccountId, DomainId, Network};
use inheritance::policy;
use senders::{list_decisions, undo_decision};
use std::net::{IpAddr, Ipv4Addr};

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowFilter => show,
        op::ChangeFilter => change,
        op::ShowFilterStatus => status,
        op::DownloadFilterFeed => feed,
        op::ShowDomainFilter => show_domain,
        op::ChangeDomainFilter => change_domain,
        op::ShowAccountFilter => show_account,
        op::ChangeAccountFilter => change_account,
        op::ListSenderDecisions => list_decisions,
        op::UndoSenderDecision => undo_decision,
        op::ResetAccountTraining => reset_account_training,
        op::ResetClusterTraining => reset_cluster_training,
        op::ExplainMessage => explain,
    ]
}

/// Converts a number to the fixed-point form in which the directory stores it.
fn scaled(field: &'static str, number: f64, factor: f64) -> Result<u16, ApiError> {
    let scaled = (number * factor).round();
    if !(0.0..=60_000.0).contains(&scaled) {
        return Err(ApiError::invalid(field, "out-of-range", "out of range")
            .with("min", 0)
            .with("max", 60_000.0 / factor));
    }
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "within the range")]
    Ok(scaled as u16)
}

fn policy_change(input: wire::FilterPolicyUpdate) -> Result<FilterChange, ApiError> {
    let options = options_change(&input)?;
    if let Some(unknown) = input.stages.keys().find(|stage| !stages::is_stage(stage)) {
        return Err(ApiError::invalid(
            "stages",
            "unknown-stage",
            format!("unknown filter stage '{unknown}'"),
        ));
    }
    if input.stages.get(DENYLIST) == Some(&Some(false)) {
        return Err(ApiError::invalid("stages", "stage-required", "the denylist cannot be disabled"));
    }
    let threshold =
        input.threshold.map(|score| score.map(|score| scaled("threshold", score, 10.0)).transpose());
    let level = input
        .bayes_sensitivity
        .map(|level| level.map(|level| scaled("bayes_sensitivity", level, 1.0)).transpose());
    Ok(FilterChange {
        mode: input.mode,
        threshold_tenths: threshold.transpose()?,
        level: level.transpose()?.map(|level| level.map(|level| u8::try_from(level).unwrap_or(u8::MAX))),
        stages: input.stages.into_iter().collect(),
        allow: input.allow,
        deny: input.deny,
        unlist: input.unlist,
        no_warning: input.no_warning,
        warn: input.warn,
        options,
    })
}

/// Checks the length of a text that is written into messages.
fn limited(field: &str, text: Option<&Option<String>>, max: usize) -> Result<Option<Option<String>>, Coded> {
    let text = text.map(|text| text.as_ref().map(|text| text.trim().replace("\r\n", "\n")));
    if text.iter().flatten().any(|text| text.len() > max) {
        let message = format!("{field}: at most {max} bytes are allowed");
        return Err(Coded::invalid(field, "filter-text-too-long", message).value("max", max));
    }
    Ok(text)
}

/// A number that does not fit is beyond its limit too, which the directory reports.
fn options_change(input: &wire::FilterPolicyUpdate) -> Result<FilterOptionsChange, ApiError> {
    let tenths = |score: Option<f64>| score.map(|score| scaled("reject_threshold", score, 10.0)).transpose();
    let days = input.junk_days;
    let percent = input.quota_warning_percent;
    Ok(FilterOptionsChange {
        subject_tag: limited("subject_tag", input.subject_tag.as_ref(), SUBJECT_TAG_MAX_BYTES)?,
        warning_text: limited("warning_text", input.warning_text.as_ref(), WARNING_TEXT_MAX_BYTES)?,
        junk_days: days.map(|days| days.map(|days| u16::try_from(days).unwrap_or(u16::MAX))),
        quota_warning_percent: percent.map(|share| share.map(|share| u8::try_from(share).unwrap_or(u8::MAX))),
        allowlist_on_release: input.allowlist_on_release,
        quarantine_digest: input.quarantine_digest,
        reject_dmarc: input.reject_dmarc,
        reject_tenths: input.reject_threshold.map(tenths).transpose()?,
        ignore_inherited_allowlists: input.ignore_inherited_allowlists,
    })
}

/// Rejects the list entries that could never match, such as a mistyped network or a pasted name.
fn check_entries(field: &str, entries: &[String]) -> Result<(), Coded> {
    let is_useless = |entry: &&String| {
        let entry = entry.trim().to_lowercase();
        let is_network = !entry.contains('@') && entry.contains(['/', ':']) && !entry.starts_with(FILE_ENTRY);
        entry.contains(['<', '>', ',', ';']) || (is_network && Network::parse(&entry).is_err())
    };
    let Some(entry) = entries.iter().find(is_useless) else { return Ok(()) };
    let message = format!("{field}: '{entry}' is not an address, a domain, a pattern or a network");
    Err(Coded::invalid(field, "invalid-list-entry", message).value("entry", entry))
}

async fn set(
    api: &MailApi,
    caller: Caller,
    scope: FilterScope,
    input: wire::FilterPolicyUpdate,
) -> Result<Json<wire::FilterPolicy>, ApiError> {
    check_entries("allow", &input.allow)?;
    check_entries("deny", &input.deny)?;
    check_entries("no_warning", &input.no_warning)?;
    let change = Change::ChangeFilter { scope, change: policy_change(input)? };
    api.peers.change(caller.actor, caller.origin, change).await?;
    Ok(Json(policy(api, scope)))
}

/// Handles [`op::ShowFilter`].
async fn show(State(api): State<MailApi>) -> Result<Json<wire::FilterPolicy>, ApiError> {
    Ok(Json(policy(&api, FilterScope::Cluster)))
}

/// Handles [`op::ChangeFilter`].
async fn change(
    State(api): State<MailApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::FilterPolicyUpdate>,
) -> Result<Json<wire::FilterPolicy>, ApiError> {
    set(&api, caller, FilterScope::Cluster, input).await
}

/// Handles [`op::ShowFilterStatus`].
async fn status(State(api): State<MailApi>) -> Result<Json<wire::FilterStatus>, ApiError> {
    Ok(Json(api.group.spam_filter.status().await))
}

/// Handles [`op::DownloadFilterFeed`].
async fn feed(State(api): State<MailApi>) -> Result<Response, ApiError> {
    let file = std::sync::Arc::clone(&api.group.spam_filter).feed_file().await.map_err(|error| {
        tracing::warn!(%error, "cannot build the filter's feed");
        ApiError::Unexpected
    })?;
    let Some(file) = file else {
        let message = "this site publishes no feed; its operator can set filter.publish_feed";
        return Err(Coded::new(StatusCode::NOT_FOUND, "no-feed", message).into());
    };
    Ok(([(header::CONTENT_TYPE, "text/plain")], file).into_response())
}

/// Handles [`op::ShowDomainFilter`].
async fn show_domain(
    State(api): State<MailApi>,
    Authorized(domain): Authorized<DomainId>,
) -> Result<Json<wire::FilterPolicy>, ApiError> {
    Ok(Json(policy(&api, FilterScope::Domain(domain))))
}

/// Handles [`op::ChangeDomainFilter`].
async fn change_domain(
    State(api): State<MailApi>,
    caller: Caller,
    Authorized(domain): Authorized<DomainId>,
    JsonBody(input): JsonBody<wire::FilterPolicyUpdate>,
) -> Result<Json<wire::FilterPolicy>, ApiError> {
    set(&api, caller, FilterScope::Domain(domain), input).await
}

/// Handles [`op::ShowAccountFilter`].
async fn show_account(
    State(api): State<MailApi>,
    Authorized(account): Authorized<AccountId>,
) -> Result<Json<wire::FilterPolicy>, ApiError> {
    Ok(Json(policy(&api, FilterScope::Account(account))))
}

/// Handles [`op::ChangeAccountFilter`].
async fn change_account(
    State(api): State<MailApi>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    JsonBody(input): JsonBody<wire::FilterPolicyUpdate>,
) -> Result<Json<wire::FilterPolicy>, ApiError> {
    set(&api, caller, FilterScope::Account(account), input).await
}

/// Handles [`op::ResetAccountTraining`].
async fn reset_account_training(
    State(api): State<MailApi>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
) -> Result<Json<wire::Empty>, ApiError> {
    caller.permit(&api.directory(), account, Permission::ChangeFilter)?;
    api.group.spam_filter.undo_history(account, None).await?;
    api.group.spam_filter.publish(Event::Reset(Scope::Account(account.0)));
    Ok(Json(wire::Empty {}))
}

/// Handles [`op::ResetClusterTraining`].
async fn reset_cluster_training(State(api): State<MailApi>) -> Result<Json<wire::Empty>, ApiError> {
    api.group.spam_filter.publish(Event::Reset(Scope::Cluster));
    Ok(Json(wire::Empty {}))
}

/// Handles [`op::ExplainMessage`].
async fn explain(
    State(api): State<MailApi>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::ExplainQuery>,
    RawBody(body): RawBody,
) -> Result<Json<wire::Explanation>, ApiError> {
    let domain = {
        let directory = api.directory();
        let domain = params
            .domain
            .as_deref()
            .map(|name| caller.domain_for(&directory, name, Right::Filter))
            .transpose()?;
        domain.map(|domain| domain.id)
    };
    let arrival = ScanInput {
        signed_header: None,
        client: IpAddr::V4(Ipv4Addr::LOCALHOST),
        relay: None,
        hello: "[unknown]".to_owned(),
        sender: String::new(),
        recipients: Vec::new(),
        accounts: Vec::new(),
        pieces: vec![body],
        is_whole: true,
        submitter: None,
    };
    let mut scanned = api.group.spam_filter.scan_message(arrival).await;
    scanned.forget_session();
    let terms = api.group.spam_filter.policy_for_file(&scanned, domain, &params.without);
    let verdict = decide(&scanned.results, &terms);
    Ok(Json(convert::explanation(verdict, &scanned.results, &terms)))
}
