//! The handler for `/domains/{domain}/address-test`, which explains where mail to an address goes.
//!
//! A branch ends where it enters another customer's domain, or an account that is closed to the
//! caller, so that it reveals no forward that the caller could not read otherwise.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::error::Coded;
use crate::http::extract::{self, PathParams, QueryParams};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_directory::{Directory, Resolution, Right, RouteStep};
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(test))
}

/// Shows every final recipient of an address, and why. No mail is sent.
#[utoipa::path(
    get, path = "/domains/{domain}/address-test", operation_id = "test_address", tag = "aliases",
    params(wire::AddressTestQuery),
    responses((status = 200, description = "Success.", body = wire::AddressTest)),
)]
async fn test(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    QueryParams(query): QueryParams<wire::AddressTestQuery>,
) -> Result<Json<wire::AddressTest>, ApiError> {
    let directory = api.directory();
    let domain = caller.domain_for(&directory, &name, Right::Aliases)?;
    let (text, name) = (query.address.trim(), domain.name.as_str());
    let text = if text.contains('@') { text.to_owned() } else { format!("{text}@{name}") };
    let address = extract::address("address", &text)?;
    if directory.domain_named(&address.domain).is_none_or(|found| found.id != domain.id) {
        let error = Coded::invalid("address", "not-in-domain", format!("the address must end in @{name}"));
        return Err(error.value("domain", name).into());
    }
    let verdict = match directory.resolve(&address) {
        Resolution::Deliver(targets) if directory.lacks_storage(&targets) => {
            wire::AddressVerdict::StorageFull
        }
        Resolution::Deliver(_) => wire::AddressVerdict::Accepted,
        Resolution::NotLocal | Resolution::Unknown => wire::AddressVerdict::Unknown,
        Resolution::Disabled => wire::AddressVerdict::Disabled,
        Resolution::Suspended => wire::AddressVerdict::Suspended,
        Resolution::Bounce => wire::AddressVerdict::Rejected,
        Resolution::Loop => wire::AddressVerdict::Loop,
        Resolution::TooMany => wire::AddressVerdict::TooMany,
    };
    let (steps, truncated) = directory.explain(&address);
    Ok(Json(wire::AddressTest { verdict, steps: visible(&directory, caller, steps), truncated }))
}

/// Drops the steps below those that the caller may not look into, and numbers the rest anew.
fn visible(directory: &Directory, caller: Caller, steps: Vec<RouteStep>) -> Vec<wire::RouteStep> {
    let mut kept = Vec::new();
    // For each step so far, its new index if the steps below it are shown.
    let mut open: Vec<Option<usize>> = Vec::new();
    for step in steps {
        let parent = step.parent.map(|parent| open.get(parent).copied().flatten());
        if parent == Some(None) {
            open.push(None);
            continue;
        }
        let is_own = step.domain.is_none_or(|domain| caller.has_right(directory, domain, Right::Aliases));
        let account = step.account.and_then(|id| directory.account(id));
        let is_open =
            is_own && account.is_none_or(|account| caller.opens(directory, account, Right::Aliases));
        open.push(is_open.then_some(kept.len()));
        let (taken_by, matched) = step.taken_by.filter(|_| is_own).unzip();
        kept.push(wire::RouteStep {
            parent: parent.flatten(),
            reason: step.reason,
            address: step.address,
            taken_by,
            matched,
            outcome: if is_open { step.outcome } else { wire::RouteOutcome::Hidden },
            account: account.filter(|_| is_own).map(|account| account.username.to_string()),
        });
    }
    kept
}
