//! Handlers for `/domains/{domain}/dkim` and `/srs`. Here a domain alias stands for itself, because
//! it has keys of its own.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::{JsonBody, PathParams};
use crate::{Api, ApiError, DomainApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_directory::{Change, DkimChange, DkimKey, DkimState, Refusal, SrsChange};
use estafette_outbound::signing::{Checked, Error, Keyring};
use estafette_types::Domain;
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new()
        .routes(routes!(list))
        .routes(routes!(check))
        .routes(routes!(rotate))
        .routes(routes!(import))
        .routes(routes!(remove))
        .routes(routes!(activate))
        .routes(routes!(show_srs, change_srs))
        .routes(routes!(add_secrets))
        .routes(routes!(remove_old_secrets))
}

type Keys = Result<Json<wire::Page<wire::DkimKey>>, ApiError>;

impl From<Error> for ApiError {
    fn from(error: Error) -> ApiError {
        match error {
            Error::Peers(error) => ApiError::Peers(error),
            error => {
                tracing::error!(%error, "cannot make a key or a secret");
                ApiError::Unexpected
            }
        }
    }
}

/// Lists the DKIM keys of a domain or domain alias, and makes the first one if there is none.
#[utoipa::path(
    get, path = "/domains/{domain}/dkim", operation_id = "list_dkim_keys", tag = "signing",
    responses((status = 200, description = "Success.", body = wire::Page<wire::DkimKey>)),
)]
pub(crate) async fn list(
    State(api): State<DomainApi>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::Page<wire::DkimKey>>, ApiError> {
    keys(&api, &visible(&api, caller, &name)?).await
}

/// Looks up the records, and activates the pending keys that they show.
#[utoipa::path(
    post, path = "/domains/{domain}/dkim/check", operation_id = "check_dkim_keys", tag = "signing",
    responses((status = 200, description = "Success.", body = wire::Page<wire::DkimKey>)),
)]
pub(crate) async fn check(
    State(api): State<DomainApi>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::Page<wire::DkimKey>>, ApiError> {
    checked_keys(&api, &visible(&api, caller, &name)?).await
}

/// Generates a pending key.
#[utoipa::path(
    post, path = "/domains/{domain}/dkim/rotate", operation_id = "rotate_dkim_key", tag = "signing",
    request_body = wire::DkimRotation,
    responses((status = 200, description = "Success.", body = wire::Page<wire::DkimKey>)),
)]
pub(crate) async fn rotate(
    State(api): State<DomainApi>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::DkimRotation>,
) -> Result<Json<wire::Page<wire::DkimKey>>, ApiError> {
    let name = visible(&api, caller, &name)?;
    api.group.keyring.rotate((caller.actor, caller.origin), &name, input.algorithm, input.selector).await?;
    keys(&api, &name).await
}

/// Imports a key. Its record usually exists, so a pending key is checked at once.
#[utoipa::path(
    post, path = "/domains/{domain}/dkim/import", operation_id = "import_dkim_key", tag = "signing",
    request_body = wire::DkimImport,
    responses((status = 200, description = "Success.", body = wire::Page<wire::DkimKey>)),
)]
pub(crate) async fn import(
    State(api): State<DomainApi>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::DkimImport>,
) -> Result<Json<wire::Page<wire::DkimKey>>, ApiError> {
    let name = visible(&api, caller, &name)?;
    let key = (input.selector, input.private_key);
    match api.group.keyring.import((caller.actor, caller.origin), &name, key, input.activate).await {
        Err(Error::Key(reason)) => return Err(ApiError::invalid("private_key", "invalid-dkim-key", reason)),
        imported => imported?,
    }
    let is_pending =
        api.directory().dkim_keys(&name).last().is_some_and(|key| key.state == DkimState::Pending);
    if is_pending { checked_keys(&api, &name).await } else { keys(&api, &name).await }
}

/// Activates a key without regard to the DNS.
#[utoipa::path(
    post, path = "/domains/{domain}/dkim/keys/{selector}/activate",
    operation_id = "activate_dkim_key", tag = "signing",
    params(("selector" = String, Path, description = "The selector of the DKIM key.")),
    responses((status = 200, description = "Success.", body = wire::Page<wire::DkimKey>)),
)]
pub(crate) async fn activate(
    State(api): State<DomainApi>,
    caller: Caller,
    PathParams((name, selector)): PathParams<(String, String)>,
) -> Result<Json<wire::Page<wire::DkimKey>>, ApiError> {
    change_keys(&api, caller, &name, DkimChange::Activate { selector }).await
}

/// Deletes a key other than the active RSA key.
#[utoipa::path(
    delete, path = "/domains/{domain}/dkim/keys/{selector}",
    operation_id = "remove_dkim_key", tag = "signing",
    params(("selector" = String, Path, description = "The selector of the DKIM key.")),
    responses((status = 200, description = "Success.", body = wire::Page<wire::DkimKey>)),
)]
pub(crate) async fn remove(
    State(api): State<DomainApi>,
    caller: Caller,
    PathParams((name, selector)): PathParams<(String, String)>,
) -> Result<Json<wire::Page<wire::DkimKey>>, ApiError> {
    change_keys(&api, caller, &name, DkimChange::Remove { selector }).await
}

async fn change_keys(api: &DomainApi, caller: Caller, name: &str, change: DkimChange) -> Keys {
    let name = visible(api, caller, name)?;
    api.peers.change(caller.actor, caller.origin, Change::Dkim { name: name.clone(), change }).await?;
    keys(api, &name).await
}

/// Parses the name of a domain or domain alias that the caller administers.
fn visible(api: &Api, caller: Caller, name: &str) -> Result<Domain, Refusal> {
    caller.domain(&api.directory(), name)?;
    Domain::parse(name).map_err(|_| Refusal::UnknownDomain)
}

async fn keys(api: &DomainApi, name: &Domain) -> Keys {
    let keys = api.group.keyring.keys(name).await?;
    Ok(Json(wire::Page::complete(keys.iter().map(|key| describe(key, name)).collect())))
}

async fn checked_keys(api: &DomainApi, name: &Domain) -> Keys {
    let describe = |Checked { key, problem }| wire::DkimKey {
        published: Some(problem.is_none()),
        problem,
        ..describe(&key, name)
    };
    Ok(Json(wire::Page::complete(api.group.keyring.check(name).await?.into_iter().map(describe).collect())))
}

fn describe(key: &DkimKey, name: &Domain) -> wire::DkimKey {
    let is_removable = estafette_outbound::signing::is_removable(key, estafette_storage::now_ms());
    wire::DkimKey {
        selector: key.selector.clone(),
        algorithm: key.algorithm,
        state: match key.state {
            DkimState::Pending => wire::DkimState::Pending,
            DkimState::Active => wire::DkimState::Active,
            DkimState::Retired if is_removable => wire::DkimState::Removable,
            DkimState::Retired => wire::DkimState::Retired,
        },
        created_ms: key.created_ms,
        removable_ms: estafette_outbound::signing::removable_ms(key),
        record_name: estafette_outbound::signing::record_name(key, name),
        record_value: estafette_outbound::signing::record_value(key),
        published: None,
        problem: None,
    }
}

/// Shows the settings of SRS.
#[utoipa::path(
    get, path = "/srs", operation_id = "show_srs", tag = "signing",
    responses((status = 200, description = "Success.", body = wire::Srs)),
)]
pub(crate) async fn show_srs(State(api): State<Api>, caller: Caller) -> Result<Json<wire::Srs>, ApiError> {
    caller.require_operator(&api.directory())?;
    Ok(srs(&api))
}

/// Turns SRS on or off, or sets its domain.
#[utoipa::path(
    patch, path = "/srs", operation_id = "change_srs", tag = "signing",
    request_body = wire::SrsUpdate,
    responses((status = 200, description = "Success.", body = wire::Srs)),
)]
pub(crate) async fn change_srs(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::SrsUpdate>,
) -> Result<Json<wire::Srs>, ApiError> {
    let parse = |name: String| {
        Domain::parse(&name).map_err(|error| ApiError::invalid("domain", "invalid-domain", error))
    };
    let domain = input.domain.map(|name| name.map(parse).transpose()).transpose()?;
    apply_srs(&api, caller, SrsChange::Update { enabled: input.enabled, domain }).await
}

/// Puts the given secrets, or a generated one, in front of the present ones.
#[utoipa::path(
    post, path = "/srs/secrets", operation_id = "add_srs_secrets", tag = "signing",
    request_body = wire::NewSrsSecrets,
    responses((status = 200, description = "Success.", body = wire::Srs)),
)]
pub(crate) async fn add_secrets(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::NewSrsSecrets>,
) -> Result<Json<wire::Srs>, ApiError> {
    let key = api.peers.directory().data_key();
    let secrets = match input.secrets {
        Some(given) if given.is_empty() => {
            return Err(ApiError::invalid("secrets", "value-required", "no secret was given"));
        }
        Some(given) => given.iter().map(|secret| key.seal(secret.as_bytes())).collect(),
        None => vec![Keyring::new_srs_secret(key)?],
    };
    apply_srs(&api, caller, SrsChange::AddSecrets(secrets)).await
}

/// Deletes all secrets but the one that makes new addresses.
#[utoipa::path(
    delete, path = "/srs/secrets/old", operation_id = "remove_old_srs_secrets", tag = "signing",
    responses((status = 200, description = "Success.", body = wire::Srs)),
)]
pub(crate) async fn remove_old_secrets(
    State(api): State<Api>,
    caller: Caller,
) -> Result<Json<wire::Srs>, ApiError> {
    apply_srs(&api, caller, SrsChange::RemoveOldSecrets).await
}

async fn apply_srs(api: &Api, caller: Caller, change: SrsChange) -> Result<Json<wire::Srs>, ApiError> {
    api.peers.change(caller.actor, caller.origin, Change::Srs(change)).await?;
    Ok(srs(api))
}

fn srs(api: &Api) -> Json<wire::Srs> {
    let directory = api.directory();
    let srs = directory.srs();
    let domain = srs.domain.as_ref().map(ToString::to_string);
    Json(wire::Srs { enabled: !srs.disabled, domain, secrets: srs.secrets.len() })
}
