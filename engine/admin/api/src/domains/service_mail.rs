//! Handlers for `/service-mail`: the provider's sender, and the default language. For operators only.

use crate::accounts::deleted;
use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::{self, JsonBody};
use crate::{Api, ApiError, DomainApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_directory::HostingChange;
use estafette_types::{Address, DomainId};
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
        name: settings.name.clone(),
        language: settings.language,
        from: from.address,
        signed_by: signer.map(|(name, _)| name.to_string()),
    }
}

/// Parses an address that this server can sign for, and that needs no SMTPUTF8.
fn sender(api: &Api, text: &str) -> Result<(Address, DomainId), ApiError> {
    let address = extract::address("address", text.trim())?;
    let domain = api.directory().domain_named(&address.domain).map(|domain| domain.id);
    let Some(domain) = domain.filter(|_| address.local.as_str().is_ascii()) else {
        let message =
            "choose an ASCII address in a domain that is hosted here, so that the mail can be signed";
        return Err(ApiError::invalid("address", "invalid-service-address", message));
    };
    Ok((address, domain))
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
    let mut settings = api.directory().service_mail().clone();
    if let Some(address) = input.address {
        settings.sender = address.map(|text| sender(&api, &text)).transpose()?;
    }
    settings.name = input.name.map_or(settings.name, |name| name.trim().to_owned());
    settings.language = input.language.unwrap_or(settings.language);
    deleted::change(&api, caller, HostingChange::ServiceMail(settings)).await?;
    Ok(Json(describe(&api)))
}
