//! Handlers for the branding of the provider and of its customers, and the choice of the brand that
//! a request sees (decision 130).
//!
//! Invariant: a request without a session learns of a customer only under a host name that is known
//! to lead here. Every other name, and every other path of a logo, gets the same answer.

use crate::http::authentication::cookie;
use crate::http::caller::Caller;
use crate::http::extract::{self, Authorized, JsonBody};
use crate::router::{Route, routes};
use crate::{Api, ApiError, DomainApi};
use axum::Json;
use axum::extract::State;
use axum::http::{HeaderMap, header};
use axum::response::Response;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_auth::Stage;
use estafette_directory::{
    BrandingChange, BrandingRefusal, Change, Directory, HostService, ImageFile, Logo, Refusal,
};
use estafette_types::{CustomerId, Domain};
use estafette_web::{BRANDING_PATH, Color, Look};

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowBranding => show,
        op::ChangeBranding => change,
        op::ShowCustomerBranding => show_customer,
        op::ChangeCustomerBranding => change_customer,
    ]
}

/// The number 0, which no customer has, stands for the provider.
fn logo_path(customer: Option<CustomerId>, logo: &Logo) -> String {
    format!("{BRANDING_PATH}{}-{}", customer.map_or(0, |id| id.0), logo.version)
}

/// Serves the logo that has this path.
pub(crate) fn logo(directory: &Directory, path: &str) -> Option<Response> {
    let number = path.strip_prefix(BRANDING_PATH)?.split_once('-')?.0.parse::<u64>().ok()?;
    let customer = (number != 0).then_some(CustomerId(number));
    let logo =
        directory.own_branding(customer)?.logo.as_ref().filter(|logo| logo_path(customer, logo) == path)?;
    Some(estafette_web::logo(logo.file.bytes.clone(), logo.file.media_type()?))
}

/// The appearance of the pages for the users of a customer, or the provider's for `None`.
pub(crate) fn look(directory: &Directory, customer: Option<CustomerId>) -> Look {
    let brand = directory.branding(customer);
    Look {
        name: brand.name.map(str::to_owned),
        logo_path: brand.logo.map(|(of, logo)| logo_path(of, logo)),
        color: brand.color.map(Color),
        help_url: brand.help_url.map(str::to_owned),
        languages: super::languages::choices(directory),
    }
}

/// The customer whose own, working host name for the pages the request names.
pub(crate) fn customer_of_host(directory: &Directory, headers: &HeaderMap) -> Option<CustomerId> {
    let name = headers.get(header::HOST)?.to_str().ok()?.split(':').next()?;
    let host = Domain::parse(name.strip_suffix('.').unwrap_or(name)).ok()?;
    let domain = directory.domain_named(&Domain::parse(host.as_str().split_once('.')?.1).ok()?)?;
    (directory.working_host(domain.id, HostService::Webmail)?.name == host).then_some(domain.customer)
}

/// The appearance for the signed-in user, or else for the host name. The local replicas decide,
/// because the start page must load without a quorum.
pub(crate) fn look_of_request(api: &Api, headers: &HeaderMap) -> Look {
    let session = cookie::token_hash(api, headers).and_then(|hash| api.sign_ins.get(&hash));
    let directory = api.directory();
    let customer = match session.filter(|one| one.stage == Stage::SignedIn && one.is_valid(&directory)) {
        Some(session) => directory.customer_of_account(session.account),
        None => customer_of_host(&directory, headers),
    };
    look(&directory, customer)
}

fn in_effect(api: &DomainApi, directory: &Directory, customer: Option<CustomerId>) -> wire::BrandingFields {
    let Look { name, logo_path, color, help_url, .. } = look(directory, customer);
    let sender = api.notifier.sender(directory).for_customer(directory, customer);
    wire::BrandingFields {
        name,
        logo_path,
        color: color.map(|color| color.to_string()),
        help_url,
        sender_name: sender.name().map(str::to_owned),
        sender_address: Some(sender.address),
    }
}

fn describe(api: &DomainApi, caller: Caller, customer: Option<CustomerId>) -> Json<wire::Branding> {
    let directory = api.directory();
    let own = directory.own_branding(customer).map(|own| wire::BrandingFields {
        name: own.name.clone(),
        logo_path: own.logo.as_ref().map(|logo| logo_path(customer, logo)),
        color: own.color.map(|color| Color(color).to_string()),
        help_url: own.help_url.clone(),
        sender_address: directory.chosen_sender(customer).map(ToString::to_string),
        sender_name: own.sender_name.clone(),
    });
    let built_in = || wire::BrandingFields {
        help_url: directory.own_branding(None).and_then(|provider| provider.help_desk_url.clone()),
        ..wire::BrandingFields::default()
    };
    let domains = customer.into_iter().flat_map(|id| directory.domains_of_customer(id));
    let hosts = domains.filter_map(|domain| directory.working_host(domain, HostService::Webmail));
    Json(wire::Branding {
        own: own.unwrap_or_default(),
        inherited: customer.map_or_else(built_in, |_| in_effect(api, &directory, None)),
        effective: in_effect(api, &directory, customer),
        hosts: hosts.map(|host| host.name.to_string()).collect(),
        editable: caller.require_permission(&directory, &Change::Branding(customer, Box::default())).is_ok(),
    })
}

/// Parses a field of an update. A text that is empty inherits, like `null`.
pub(super) fn parsed<T>(
    field: Option<Option<String>>,
    parse: impl FnOnce(&str) -> Result<T, ApiError>,
) -> Result<Option<Option<T>>, ApiError> {
    field
        .map(|text| text.as_deref().map(str::trim).filter(|text| !text.is_empty()).map(parse).transpose())
        .transpose()
}

async fn update(
    api: &DomainApi,
    caller: Caller,
    customer: Option<CustomerId>,
    input: wire::BrandingUpdate,
) -> Result<Json<wire::Branding>, ApiError> {
    let change = BrandingChange {
        name: parsed(input.name, |text| Ok(text.to_owned()))?,
        logo: parsed(input.logo, |text| match BASE64_STANDARD.decode(text) {
            Ok(bytes) => Ok(ImageFile { bytes }),
            Err(_) => Err(Refusal::Branding(BrandingRefusal::LogoType).into()),
        })?,
        color: parsed(input.color, |text| {
            let invalid = || ApiError::invalid("color", "invalid-color", "use a colour such as #0a7d55");
            Color::parse(text).map(|color| color.0).ok_or_else(invalid)
        })?,
        help_url: parsed(input.help_url, |text| Ok(text.to_owned()))?,
        sender: parsed(input.sender_address, |text| extract::address("sender_address", text))?,
        sender_name: parsed(input.sender_name, |text| Ok(text.to_owned()))?,
        help_desk_url: None,
    };
    api.peers.change(caller.actor, caller.origin, Change::Branding(customer, Box::new(change))).await?;
    Ok(describe(api, caller, customer))
}

/// Handles [`op::ShowBranding`].
async fn show(State(api): State<DomainApi>, caller: Caller) -> Result<Json<wire::Branding>, ApiError> {
    Ok(describe(&api, caller, None))
}

/// Handles [`op::ChangeBranding`].
async fn change(
    State(api): State<DomainApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::BrandingUpdate>,
) -> Result<Json<wire::Branding>, ApiError> {
    update(&api, caller, None, input).await
}

/// Handles [`op::ShowCustomerBranding`].
async fn show_customer(
    State(api): State<DomainApi>,
    caller: Caller,
    Authorized(customer): Authorized<CustomerId>,
) -> Result<Json<wire::Branding>, ApiError> {
    Ok(describe(&api, caller, Some(customer)))
}

/// Handles [`op::ChangeCustomerBranding`].
async fn change_customer(
    State(api): State<DomainApi>,
    caller: Caller,
    Authorized(customer): Authorized<CustomerId>,
    JsonBody(input): JsonBody<wire::BrandingUpdate>,
) -> Result<Json<wire::Branding>, ApiError> {
    update(&api, caller, Some(customer), input).await
}
