//! Handlers for `/service-mail`: the provider's sender, and the default language. For operators only.
//! The sender is a part of the provider's branding.

use super::branding::parsed;
use crate::accounts::deleted;
use crate::http::caller::Caller;
use crate::http::extract::{self, JsonBody};
use crate::router::{Route, routes};
use crate::{ApiError, DomainApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{BrandingChange, Change, HostingChange, ServiceMail};

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowServiceMail => show,
        op::ChangeServiceMail => change,
    ]
}

fn describe(api: &DomainApi) -> wire::ServiceMail {
    let directory = api.directory();
    let settings = directory.service_mail();
    let from = api.notifier.sender(&directory);
    let signer = directory.closest_hosted(from.domain()).filter(|_| api.group.keyring.signs());
    wire::ServiceMail {
        address: directory.service_address().map(ToString::to_string),
        name: directory.own_branding(None).and_then(|own| own.sender_name.clone()).unwrap_or_default(),
        language: settings.language,
        from: from.address,
        signed_by: signer.map(|(name, _)| name.to_string()),
    }
}

/// Handles [`op::ShowServiceMail`].
async fn show(State(api): State<DomainApi>) -> Result<Json<wire::ServiceMail>, ApiError> {
    Ok(Json(describe(&api)))
}

/// Handles [`op::ChangeServiceMail`].
async fn change(
    State(api): State<DomainApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::ServiceMailUpdate>,
) -> Result<Json<wire::ServiceMail>, ApiError> {
    super::languages::check_choice(&api, input.language)?;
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
