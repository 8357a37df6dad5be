//! The handler for `/statistics`.

use crate::caller::Caller;
use crate::extract::QueryParams;
use crate::message_log::{flush, numbers, viewer};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types::{self as wire, StatisticsGrouping};
use estafette_directory::Directory;
use estafette_directory::Right;
use estafette_msglog::{Counters, CountersQuery, DAY_MS, Grouping, Party, Total, Viewer, day_of};
use estafette_storage::now_ms;
use estafette_types::AccountId;
use std::collections::BTreeMap;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

/// The number of days that are summed by default, including the last.
const DAYS_DEFAULT: u32 = 30;

pub(super) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(show))
}

/// Sums the daily counters of the addresses that the caller may see, by day, address or domain.
#[utoipa::path(
    get, path = "/statistics", operation_id = "show_statistics", tag = "message-log",
    params(wire::StatisticsQuery),
    responses((status = 200, description = "Success.", body = wire::Statistics)),
)]
pub(super) async fn show(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::StatisticsQuery>,
) -> Result<Json<wire::Statistics>, ApiError> {
    let query = query_of(&api, caller, &params)?;
    flush(&api).await;
    let sums = api.mail.log_counters(query).await;
    let (mut rows, mut total) = (BTreeMap::<String, Counters>::new(), Counters::default());
    for (of, counters) in sums.value {
        total.add(&counters);
        rows.entry(name(&api, of)).or_default().add(&counters);
    }
    Ok(Json(wire::Statistics {
        items: rows.into_iter().map(|(name, counters)| row(name, counters)).collect(),
        total: row("total".to_owned(), total),
        unreachable_shards: numbers(sums.unreachable),
    }))
}

fn query_of(api: &Api, caller: Caller, params: &wire::StatisticsQuery) -> Result<CountersQuery, ApiError> {
    let parties = parties(&api.directory(), caller, params)?;
    if params.by == StatisticsGrouping::Address && params.address.is_none() && parties == [Party::default()] {
        return Err(ApiError::field("by", "name a domain or an account to list its addresses"));
    }
    let now_ms = now_ms();
    let last = day_of(params.before_ms.map_or(now_ms, |before_ms| before_ms.saturating_sub(1)));
    let first = params.since_ms.map_or(last.saturating_sub(DAYS_DEFAULT - 1), day_of);
    let oldest = api.mail.shards().recorder().settings().oldest_counters_day(now_ms);
    Ok(CountersQuery {
        parties,
        address: params.address.as_deref().map(str::to_lowercase),
        days: first.max(oldest)..=last,
        grouping: match params.by {
            StatisticsGrouping::Day => Grouping::Day,
            StatisticsGrouping::Address => Grouping::Address,
            StatisticsGrouping::Domain => Grouping::Domain,
        },
    })
}

/// The accounts and domains whose counters are summed. They do not overlap.
fn parties(
    directory: &Directory,
    caller: Caller,
    params: &wire::StatisticsQuery,
) -> Result<Vec<Party>, ApiError> {
    let of_domain = |domain| Party { domain: Some(domain), account: None };
    let of_account =
        |id: AccountId| Party { domain: directory.account(id).and_then(|one| one.domain), account: Some(id) };
    Ok(match (&params.account, &params.domain, viewer(directory, caller)?) {
        (Some(_), Some(_), _) => {
            return Err(ApiError::field("domain", "name an account or a domain, not both"));
        }
        (Some(name), None, _) => vec![of_account(caller.account_for(directory, name, Right::Log)?.id)],
        (None, Some(name), _) => vec![of_domain(caller.domain_for(directory, name, Right::Log)?.id)],
        (None, None, Viewer::Operator) => vec![Party::default()],
        (None, None, Viewer::Account(account, domains, _)) if domains.is_empty() => vec![of_account(account)],
        (None, None, Viewer::Account(_, domains, _)) => domains.into_iter().map(of_domain).collect(),
    })
}

fn name(api: &Api, total: Total) -> String {
    match total {
        Total::Day(day) => {
            let start =
                time::OffsetDateTime::from_unix_timestamp((u64::from(day) * DAY_MS / 1000).cast_signed());
            start.map(|start| start.date().to_string()).unwrap_or_default()
        }
        Total::Address(address) => address,
        Total::Domain(None) => "(no domain)".to_owned(),
        Total::Domain(Some(id)) => {
            api.directory().domain(id).map_or("(deleted domains)", |domain| domain.name.as_str()).to_owned()
        }
    }
}

fn row(name: String, counters: Counters) -> wire::StatisticsRow {
    let Counters { received, sent, spam, rejected, bounced, received_bytes, sent_bytes } = counters;
    wire::StatisticsRow { name, received, sent, spam, rejected, bounced, received_bytes, sent_bytes }
}
