//! Handlers for `/domains/{domain}/dkim` and `/srs`. Here a domain alias stands for itself, because
//! it has keys of its own.

use crate::http::caller::Caller;
use crate::http::extract::{Authorized, JsonBody, PathParam};
use crate::router::{Route, routes};
use crate::{Api, ApiError, DomainApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{Change, DkimChange, DkimKey, DkimState, SrsChange};
use estafette_outbound::signing::{Checked, Error, Keyring};
use estafette_types::Domain;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListDkimKeys => list,
        op::CheckDkimKeys => check,
        op::RotateDkimKey => rotate,
        op::ImportDkimKey => import,
        op::ActivateDkimKey => activate,
        op::RemoveDkimKey => remove,
        op::ShowSrs => show_srs,
        op::ChangeSrs => change_srs,
        op::AddSrsSecrets => add_secrets,
        op::RemoveOldSrsSecrets => remove_old_secrets,
    ]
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

/// Handles [`op::ListDkimKeys`].
async fn list(
    State(api): State<DomainApi>,
    Authorized(name): Authorized<Domain>,
) -> Result<Json<wire::Page<wire::DkimKey>>, ApiError> {
    keys(&api, &name).await
}

/// Handles [`op::CheckDkimKeys`].
async fn check(
    State(api): State<DomainApi>,
    Authorized(name): Authorized<Domain>,
) -> Result<Json<wire::Page<wire::DkimKey>>, ApiError> {
    checked_keys(&api, &name).await
}

/// Handles [`op::RotateDkimKey`].
async fn rotate(
    State(api): State<DomainApi>,
    caller: Caller,
    Authorized(name): Authorized<Domain>,
    JsonBody(input): JsonBody<wire::DkimRotation>,
) -> Result<Json<wire::Page<wire::DkimKey>>, ApiError> {
    api.group.keyring.rotate((caller.actor, caller.origin), &name, input.algorithm, input.selector).await?;
    keys(&api, &name).await
}

/// Handles [`op::ImportDkimKey`].
async fn import(
    State(api): State<DomainApi>,
    caller: Caller,
    Authorized(name): Authorized<Domain>,
    JsonBody(input): JsonBody<wire::DkimImport>,
) -> Result<Json<wire::Page<wire::DkimKey>>, ApiError> {
    let key = (input.selector, input.private_key);
    match api.group.keyring.import((caller.actor, caller.origin), &name, key, input.activate).await {
        Err(Error::Key(reason)) => return Err(ApiError::invalid("private_key", "invalid-dkim-key", reason)),
        imported => imported?,
    }
    let is_pending =
        api.directory().dkim_keys(&name).last().is_some_and(|key| key.state == DkimState::Pending);
    if is_pending { checked_keys(&api, &name).await } else { keys(&api, &name).await }
}

/// Handles [`op::ActivateDkimKey`].
async fn activate(
    State(api): State<DomainApi>,
    caller: Caller,
    Authorized(name): Authorized<Domain>,
    PathParam(selector): PathParam<String>,
) -> Result<Json<wire::Page<wire::DkimKey>>, ApiError> {
    change_keys(&api, caller, &name, DkimChange::Activate { selector }).await
}

/// Handles [`op::RemoveDkimKey`].
async fn remove(
    State(api): State<DomainApi>,
    caller: Caller,
    Authorized(name): Authorized<Domain>,
    PathParam(selector): PathParam<String>,
) -> Result<Json<wire::Page<wire::DkimKey>>, ApiError> {
    change_keys(&api, caller, &name, DkimChange::Remove { selector }).await
}

async fn change_keys(api: &DomainApi, caller: Caller, name: &Domain, change: DkimChange) -> Keys {
    api.peers.change(caller.actor, caller.origin, Change::Dkim { name: name.clone(), change }).await?;
    keys(api, name).await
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

/// Handles [`op::ShowSrs`].
async fn show_srs(State(api): State<Api>) -> Result<Json<wire::Srs>, ApiError> {
    Ok(srs(&api))
}

/// Handles [`op::ChangeSrs`].
async fn change_srs(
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

/// Handles [`op::AddSrsSecrets`].
async fn add_secrets(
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

/// Handles [`op::RemoveOldSrsSecrets`].
async fn remove_old_secrets(State(api): State<Api>, caller: Caller) -> Result<Json<wire::Srs>, ApiError> {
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
