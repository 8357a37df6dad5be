//! Handlers for `/domains/{domain}/dns`.

use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{Authorized, JsonBody};
use crate::router::{Route, routes};
use crate::{ApiError, DomainApi};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{DkimState, HostedDomain};
use estafette_dns_publisher::Error;
use estafette_storage::now_ms;
use estafette_types::Domain;
use std::sync::Arc;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowDomainDns => show,
        op::CheckDomainDns => check,
        op::PublishDomainDns => publish,
    ]
}

/// Handles [`op::ShowDomainDns`].
async fn show(
    State(api): State<DomainApi>,
    Authorized(name): Authorized<Domain>,
) -> Result<Json<wire::DomainDns>, ApiError> {
    let setup = api.health.records.setup(&name, api.group.keyring.keys(&name).await?);
    Ok(Json(estafette_domain_setup::records(&setup, &api.group.net).await))
}

/// Handles [`op::CheckDomainDns`].
async fn check(
    State(api): State<DomainApi>,
    Authorized(domain): Authorized<Arc<HostedDomain>>,
    Authorized(name): Authorized<Domain>,
) -> Result<Json<wire::DomainDns>, ApiError> {
    let mut keys = api.group.keyring.keys(&name).await?;
    if keys.iter().any(|key| key.state == DkimState::Pending) {
        keys = api.group.keyring.check(&name).await?.into_iter().map(|checked| checked.key).collect();
    }

    api.group.certificates.check_own_hosts(domain.id).await?;
    let setup = api.health.records.setup(&name, keys);
    let began_ms = now_ms();
    let checked = estafette_domain_setup::check(&setup, &api.group.net).await;
    if name == domain.name {
        api.health.note_dns(&domain, began_ms, &checked).await;
    }
    Ok(Json(checked))
}

/// Handles [`op::PublishDomainDns`].
async fn publish(
    State(api): State<DomainApi>,
    caller: Caller,
    Authorized(name): Authorized<Domain>,
    JsonBody(request): JsonBody<wire::DnsPublicationRequest>,
) -> Result<Json<wire::DnsPublication>, ApiError> {
    let published = api.group.publisher.publish((caller.actor, caller.origin), &name, &request).await;
    published.map(Json).map_err(|error| match error {
        Error::Peers(error) => error.into(),
        Error::Keys(error) => error.into(),
        Error::NotProven(_) => Coded::new(StatusCode::CONFLICT, "dns-update-not-proven", error).into(),
        Error::Server(estafette_dns_update::Error::NotConfigured) => {
            Coded::new(StatusCode::CONFLICT, "dns-update-not-configured", error).into()
        }
        Error::Server(_) => {
            // The provider's name server is no customer's business.
            let message = if caller.is_operator(&api.directory()) {
                error.to_string()
            } else {
                "the name server cannot be updated; ask the operator".to_owned()
            };
            Coded::new(StatusCode::BAD_GATEWAY, "dns-update-failed", message).into()
        }
    })
}
