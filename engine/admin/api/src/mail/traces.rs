//! The handler for `/traces`.

use crate::http::caller::Caller;
use crate::http::extract::QueryParams;
use crate::mail::message_log::{convert, flush, numbers, viewer};
use crate::router::{Route, routes};
use crate::{Api, ApiError, MailApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::Right;
use estafette_mailstore::{Gathered, TracePage};
use estafette_message_log::{Filter, Position, QueueId, Scope, Search, Viewer};
use estafette_spam_checks::stages::is_stage;
use estafette_storage::now_ms;

/// The default and the maximum number of traces in a response.
const LIMIT_DEFAULT: usize = 100;
const LIMIT_MAX: usize = 1000;

pub(crate) fn routes() -> Vec<Route> {
    routes![op::ListTraces => list]
}

/// Handles [`op::ListTraces`].
async fn list(
    State(api): State<MailApi>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::TraceQuery>,
) -> Result<Json<wire::TracePage>, ApiError> {
    let searching = Box::pin(list_page(api.clone(), caller, params));
    api.search_shards(caller, searching).await
}

async fn list_page(
    api: MailApi,
    caller: Caller,
    params: wire::TraceQuery,
) -> Result<Json<wire::TracePage>, ApiError> {
    let without: Vec<String> =
        params.without.split(',').filter(|stage| !stage.is_empty()).map(str::to_owned).collect();
    if let Some(unknown) = without.iter().find(|stage| !is_stage(stage)) {
        return Err(ApiError::invalid(
            "without",
            "unknown-stage",
            format!("unknown filter stage '{unknown}'"),
        ));
    }
    let search = search_of(&api, caller, &params)?;
    flush(&api).await;
    let Gathered { value: TracePage { traces, next }, unreachable } = find(&api, search).await;
    Ok(Json(wire::TracePage {
        items: traces.into_iter().map(|trace| convert::trace(&api, trace, &without)).collect(),
        more: next.is_some(),
        next: next.map(|next| next.to_string()),
        unreachable_shards: numbers(unreachable),
    }))
}

/// Looks a queue ID up directly. Any other text is searched for, as is a number that is no queue ID.
async fn find(api: &Api, search: Search) -> Gathered<TracePage> {
    if let Some(id) = QueueId::parse(&search.filter.text)
        && let Gathered { value: Some(trace), unreachable } = api.mail.trace(id, &search.viewer).await
    {
        let is_wanted = trace.arrival_ms >= search.since_ms
            && Position { time_ms: trace.arrival_ms, id } < search.before
            && Filter { text: String::new(), ..search.filter }.matches(&trace);
        let traces = Vec::from_iter(is_wanted.then_some(trace));
        return Gathered { value: TracePage { traces, next: None }, unreachable };
    }
    api.mail.search_log(search).await
}

fn cursor(text: &str) -> Result<Position, ApiError> {
    let message = "invalid cursor; pass the 'next' value of the previous page";
    Position::parse(text).ok_or_else(|| ApiError::invalid("from", "invalid-cursor", message))
}

fn search_of(api: &Api, caller: Caller, params: &wire::TraceQuery) -> Result<Search, ApiError> {
    let directory = api.directory();
    let text =
        |text: Option<&String>| text.map_or("", |text| text.trim_matches(['<', '>', ' '])).to_lowercase();
    let filter = Filter {
        text: text(Some(&params.search)),
        sender: text(params.sender.as_ref()),
        recipient: text(params.recipient.as_ref()),
        message_id: params.message_id.clone().unwrap_or_default(),
        status: params.status,
        is_outgoing: params.direction.map(|direction| direction == wire::MailDirection::Out),
        account: params
            .account
            .as_ref()
            .map(|name| caller.account_or_team(&directory, name, Right::Log))
            .transpose()?
            .map(|one| one.id),
        domain: params
            .domain
            .as_ref()
            .map(|name| caller.domain_for(&directory, name, Right::Log))
            .transpose()?
            .map(|one| one.id),
    };
    let viewer = viewer(&directory, caller)?;
    // The right to open an account includes its part of the log.
    let viewer = match (viewer, filter.account) {
        (Viewer::Account(_, domains, _), Some(account))
            if directory
                .account(account)
                .and_then(|one| one.domain)
                .is_none_or(|home| !domains.contains(&home)) =>
        {
            Viewer::Account(account, Vec::new(), Vec::new())
        }
        (viewer, _) => viewer,
    };
    let scopes = match (&viewer, filter.account, filter.domain) {
        (Viewer::Operator, ..) if !filter.message_id.is_empty() => {
            vec![Scope::of_message_id(&filter.message_id)]
        }
        (_, Some(account), _) => vec![Scope::Account(account)],
        (_, None, Some(domain)) => vec![Scope::Domain(domain)],
        (Viewer::Operator, None, None) => vec![Scope::All],
        (Viewer::Account(account, domains, _), None, None) => {
            domains.iter().copied().map(Scope::Domain).chain([Scope::Account(*account)]).collect()
        }
    };
    let cursor = params.from.as_deref().map(cursor).transpose()?;
    let before = Position::at(params.before_ms.unwrap_or(u64::MAX));
    let oldest_ms = api.mail.shards().recorder().settings().oldest_ms(now_ms());
    let oldest_first = params.order == Some(wire::Order::Asc);
    Ok(Search {
        scopes,
        viewer,
        filter,
        before: cursor.filter(|_| !oldest_first).map_or(before, |cursor| cursor.min(before)),
        after: oldest_first.then(|| cursor.unwrap_or(Position::at(0))),
        since_ms: params.since_ms.unwrap_or(0).max(oldest_ms),
        limit: params.limit.unwrap_or(LIMIT_DEFAULT).clamp(1, LIMIT_MAX),
    })
}
