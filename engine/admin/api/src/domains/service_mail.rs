//! Handlers for `/service-mail`: the provider's sender, and the default language. For operators only.
//! The sender is a part of the provider's branding.

use super::branding::parsed;
use crate::accounts::deleted;
use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::{self, JsonBody};
use crate::{Api, ApiError, DomainApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_directory::{BrandingChange, Change, HostingChange, ServiceMail};
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(show, change))
}

fn describe(api: &DomainApi) -> wire::ServiceMail {
    let directory = api.directory();
    let (settings, from) = (directory.service_mail(), api.notifier.sender(&directory));
    let signer = directory.closest_hosted(from.domain()).filter(|_| api.group.keyring.signs());
    wire::ServiceMail {
        address: directory.service_address().map(ToString::to_string),
        name: directory.own_branding(None).and_then(|own| own.sender_name.clone()).unwrap_or_default(),
        language: settings.language,
        from: from.address,
        signed_by: signer.map(|(name, _)| name.to_string()),
    }
}

/// Returns the sender and the default language of invitations, warnings and other service mail.
#[utoipa::path(
    get, path = "/service-mail", operation_id = "show_service_mail", tag = "support",
    responses((status = 200, description = "Success.", body = wire::ServiceMail)),
)]
async fn show(State(api): State<DomainApi>, caller: Caller) -> Result<Json<wire::ServiceMail>, ApiError> {
    caller.require_operator(&api.directory())?;
    Ok(Json(describe(&api)))
}

/// Changes the sender or the default language of service mail.
#[utoipa::path(
    patch, path = "/service-mail", operation_id = "change_service_mail", tag = "support",
    request_body = wire::ServiceMailUpdate,
    responses((status = 200, description = "Success.", body = wire::ServiceMail)),
)]
async fn change(
    State(api): State<DomainApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::ServiceMailUpdate>,
) -> Result<Json<wire::ServiceMail>, ApiError> {
    caller.require_operator(&api.directory())?;
    let sender = BrandingChange {
        sender: parsed(input.address, |text| extract::address("address", text))?,
        sender_name: parsed(input.name.map(Some), |text| Ok(text.to_owned()))?,
        ..BrandingChange::default()
    };
    if sender != BrandingChange::default() {
        api.peers.change(caller.actor, caller.origin, Change::Branding(None, Box::new(sender))).await?;
    }
    if let Some(language) = input.language {
        deleted::change(&api, caller, HostingChange::ServiceMail(ServiceMail { language })).await?;
    }
    Ok(Json(describe(&api)))
}
