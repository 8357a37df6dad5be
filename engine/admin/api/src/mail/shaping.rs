//! Handlers for `/queue/destinations`, the state of traffic shaping.

use crate::http::extract::PathParam;
use crate::router::{Route, routes};
use crate::{ApiError, MailApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_outbound::SiteReport;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListQueueDestinations => list,
        op::ResumeQueueDestination => resume,
    ]
}

fn to_wire(site: SiteReport, now_ms: u64) -> wire::QueueDestination {
    let unreachable = site.unreachable.into_iter().map(|one| wire::QueueSuspension {
        destination: one.destination,
        reply: one.reply,
        next_ms: now_ms.saturating_add(one.retry_in_ms),
    });
    let slow_downs = site.slow_downs.into_iter().map(|slow| wire::QueueSlowDown {
        scope: slow.scope.name().to_owned(),
        subject: slow.scope.subject().map(str::to_owned),
        messages_per_minute: slow.messages_per_minute,
        until_ms: now_ms.saturating_add(slow.left_ms),
        reply: slow.reply,
    });
    let slow_downs: Vec<_> = slow_downs.collect();
    wire::QueueDestination {
        name: site.name,
        pool: Some(site.pool).filter(|pool| !pool.is_empty()),
        connections: site.connections,
        max_connections: site.max_connections,
        messages_per_connection: Some(site.messages_per_connection).filter(|limit| *limit > 0),
        messages_per_minute: Some(site.messages_per_minute).filter(|limit| *limit > 0),
        waiting_domains: site.waiting,
        slow_down: slow_downs.first().cloned(),
        slow_downs,
        unreachable: unreachable.collect(),
    }
}

/// Handles [`op::ListQueueDestinations`].
async fn list(State(api): State<MailApi>) -> Result<Json<wire::QueueDestinations>, ApiError> {
    let (sites, missing) = api.group.shaper.destinations().await;
    let now_ms = estafette_storage::now_ms();
    Ok(Json(wire::QueueDestinations {
        items: sites.into_iter().map(|site| to_wire(site, now_ms)).collect(),
        missing_nodes: missing.into_iter().map(|node| node.0).collect(),
    }))
}

/// Handles [`op::ResumeQueueDestination`].
async fn resume(
    State(api): State<MailApi>,
    PathParam(name): PathParam<String>,
) -> Result<Json<wire::Empty>, ApiError> {
    match api.group.shaper.resume(&name).await {
        true => Ok(Json(wire::Empty {})),
        false => Err(ApiError::invalid(
            "name",
            "not-slowed-down",
            "no destination with this name is slowed down; see `estafette queue destinations`",
        )),
    }
}
