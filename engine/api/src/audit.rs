//! The handler for `/audit`, the log of directory changes, newest first.

use super::caller::Caller;
use super::extract::QueryParams;
use super::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_directory::{AUDIT_PAGE_MAX, AuditEntry, AuditQuery, Origin, StoreRows, audit};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(list))
}

fn to_wire(entry: AuditEntry) -> wire::AuditEntry {
    let origin = match entry.origin {
        Origin::Internal => "internal".to_owned(),
        Origin::LocalSocket => "local".to_owned(),
        Origin::Client(address) => address.to_string(),
    };
    let fields = entry.fields.into_iter().map(|field| wire::AuditField {
        name: field.name,
        before: field.before,
        after: field.after,
    });
    wire::AuditEntry {
        time_ms: entry.time_ms,
        sequence: entry.sequence,
        actor: entry.actor,
        origin,
        action: entry.action,
        object: entry.object,
        fields: fields.collect(),
    }
}

/// Returns the audit log, newest first.
#[utoipa::path(
    get, path = "/audit", operation_id = "list_audit_entries", tag = "audit",
    params(wire::AuditQuery),
    responses((status = 200, description = "Success.", body = wire::Page<wire::AuditEntry>)),
)]
pub(super) async fn list(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::AuditQuery>,
) -> Result<Json<wire::Page<wire::AuditEntry>>, ApiError> {
    let domain = {
        let directory = api.directory();
        match &params.domain {
            Some(name) => Some(caller.domain(&directory, name)?.id),
            None => {
                caller.require_operator(&directory)?;
                None
            }
        }
    };
    let before = params.before_ms.map(|ms| (ms, params.before_sequence.unwrap_or(u64::MAX)));
    let limit = params.limit.unwrap_or(AUDIT_PAGE_MAX).clamp(1, AUDIT_PAGE_MAX);
    let query = AuditQuery { from_ms: params.from_ms, before, domain, limit };
    let store = api.mail.store().clone();
    let entries = tokio::task::spawn_blocking(move || audit(&StoreRows(&store.view()), &query)).await??;
    let more = entries.len() == limit;
    let items = entries.into_iter().map(to_wire).collect();
    Ok(Json(wire::Page::partial(items, more)))
}
