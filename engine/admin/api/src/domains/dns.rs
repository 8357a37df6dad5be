//! Handlers for `/domains/{domain}/dns`.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::PathParams;
use crate::{Api, ApiError, DomainApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_directory::{DkimState, Refusal};
use estafette_storage::now_ms;
use estafette_types::Domain;
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(show)).routes(routes!(check))
}

/// Returns the DNS records that a domain or domain alias should publish.
#[utoipa::path(
    get, path = "/domains/{domain}/dns", operation_id = "show_domain_dns", tag = "domains",
    responses((status = 200, description = "Success.", body = wire::DomainDns)),
)]
pub(crate) async fn show(
    State(api): State<DomainApi>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::DomainDns>, ApiError> {
    let name = managed(&api, caller, &name)?;
    let setup = api.health.records.setup(&name, api.group.keyring.keys(&name).await?);
    Ok(Json(estafette_domain_setup::records(&setup, &api.group.net).await))
}

/// Looks up the published records, and returns what is wrong with them. A pending DKIM key whose
/// record is found becomes active, and the domain's own host names are announced if they work.
#[utoipa::path(
    post, path = "/domains/{domain}/dns/check", operation_id = "check_domain_dns", tag = "domains",
    responses((status = 200, description = "Success.", body = wire::DomainDns)),
)]
pub(crate) async fn check(
    State(api): State<DomainApi>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::DomainDns>, ApiError> {
    let name = managed(&api, caller, &name)?;
    let mut keys = api.group.keyring.keys(&name).await?;
    if keys.iter().any(|key| key.state == DkimState::Pending) {
        keys = api.group.keyring.check(&name).await?.into_iter().map(|checked| checked.key).collect();
    }
    let domain = caller.domain(&api.directory(), name.as_str())?;
    api.group.certificates.check_own_hosts(domain.id).await?;
    let (setup, began_ms) = (api.health.records.setup(&name, keys), now_ms());
    let checked = estafette_domain_setup::check(&setup, &api.group.net).await;
    if name == domain.name {
        api.health.note_dns(&domain, began_ms, &checked).await;
    }
    Ok(Json(checked))
}

/// Parses the name of a domain or domain alias that the caller manages.
fn managed(api: &Api, caller: Caller, name: &str) -> Result<Domain, Refusal> {
    caller.domain(&api.directory(), name)?;
    Domain::parse(name).map_err(|_| Refusal::UnknownDomain)
}
