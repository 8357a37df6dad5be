//! The handler for `/sending/rates`: bounces and complaints by sender and by receiving provider.

use crate::http::extract::QueryParams;
use crate::router::{Route, routes};
use crate::{ApiError, MailApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types::operations as op;
use estafette_api_types::{self as wire, RateGrouping, SendingOutcomes};
use estafette_directory::PAGE_MAX;
use estafette_sending_limits::{RATE_DAYS_MAX, Rated, Subject};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// The number of days that are summed by default, including the present one.
pub(crate) const WEEK: u32 = 7;

pub(crate) fn routes() -> Vec<Route> {
    routes![op::ListSendingRates => list]
}

/// Returns the row in which an entry counts, unless it is of another kind or has been deleted.
fn name(api: &MailApi, by: RateGrouping, rated: Rated) -> Option<String> {
    Some(match (by, rated) {
        (RateGrouping::Provider, Rated::Receiver(domain)) => {
            api.group.shaper.provider_in(&domain).unwrap_or(domain)
        }
        (RateGrouping::Customer, Rated::Sender(Subject::Customer(id))) => {
            api.directory().customer(id)?.name.clone()
        }
        (RateGrouping::Domain, Rated::Sender(Subject::Domain(id))) => {
            api.directory().domain(id)?.name.to_string()
        }
        (RateGrouping::Account, Rated::Sender(Subject::Account(id))) => {
            api.directory().account(id)?.username.to_string()
        }
        _ => return None,
    })
}

fn row(
    (name, SendingOutcomes { recipients, bounces, complaints }): (String, SendingOutcomes),
) -> wire::SendingRate {
    let percent = |count: u32| 100.0 * f64::from(count) / f64::from(recipients.max(count).max(1));
    wire::SendingRate {
        name,
        recipients,
        bounces,
        complaints,
        bounce_percent: percent(bounces),
        complaint_percent: percent(complaints),
    }
}

/// Handles [`op::ListSendingRates`].
async fn list(
    State(api): State<MailApi>,
    QueryParams(query): QueryParams<wire::SendingRateQuery>,
) -> Result<Json<wire::Page<wire::SendingRate>>, ApiError> {
    let days = query.days.unwrap_or(WEEK);
    if !(1..=RATE_DAYS_MAX).contains(&days) {
        return Err(ApiError::field("days", format!("use a number from 1 to {RATE_DAYS_MAX}")));
    }
    let mut sums = BTreeMap::<String, SendingOutcomes>::new();
    for (rated, outcomes) in api.group.limiter.outcomes(days) {
        if let Some(name) = name(&api, query.by, rated).filter(|_| outcomes != SendingOutcomes::default()) {
            let sum = sums.entry(name).or_default();
            *sum = sum.plus(outcomes);
        }
    }
    let mut rows: Vec<_> = sums.into_iter().map(row).collect();
    rows.sort_by_key(|row| Reverse((row.complaints, row.bounces, row.recipients)));
    let limit = query.limit.unwrap_or(PAGE_MAX).clamp(1, PAGE_MAX);
    let has_more = rows.len() > limit;
    rows.truncate(limit);
    Ok(Json(wire::Page::partial(rows, has_more)))
}
