//! Handlers for the LDAP server of a customer. No response contains the bind password.

use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{Authorized, JsonBody, PathParam, QueryParams, page_limit};
use crate::router::{Route, routes};
use crate::{Api, ApiError, accounts};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_auth::ldap::{InvalidSetting, StartError, complete_settings};
use estafette_directory::{Change, LdapChange, LdapRefusal, Refusal, Sealed};
use estafette_types::{AccountId, CustomerId};

/// The longest bind password, in bytes.
const PASSWORD_MAX_BYTES: usize = 1_000;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowLdap => show,
        op::SetLdap => set,
        op::RemoveLdap => remove,
        op::TestLdap => try_settings,
        op::SyncLdap => sync,
        op::ListLdapRun => items,
        op::ReleaseLdapAccount => release,
    ]
}

async fn status(api: &Api, customer: CustomerId) -> Json<wire::LdapStatus> {
    let (settings, (accounts, left)) = {
        let directory = api.directory();
        (
            directory.ldap_source(customer).map(|source| source.settings.clone()),
            directory.ldap_counts(customer),
        )
    };
    let [last_sync, last_dry_run] =
        if settings.is_some() { api.auth.ldap_runs(customer).await } else { [None, None] };
    Json(wire::LdapStatus { settings, accounts, left, last_sync, last_dry_run })
}

/// Limits the requests that contact a server. A test could guess passwords at any host, and the changes of
/// a sync count against no account's limit.
fn admit(api: &Api, caller: Caller) -> Result<(), Coded> {
    if caller.own().is_some_and(|account| !api.ldap_requests.admit(account)) {
        let message = "too many syncs and connection tests were started; try again in a minute";
        return Err(Coded::new(StatusCode::TOO_MANY_REQUESTS, "too-many-ldap-requests", message));
    }
    Ok(())
}

/// Checks and completes the settings, and seals a new bind password.
fn checked(api: &Api, input: wire::LdapUpdate) -> Result<(wire::LdapSettings, Option<Sealed>), ApiError> {
    let settings = complete_settings(input.settings).map_err(|InvalidSetting { field, code, advice }| {
        ApiError::invalid(&format!("settings.{field}"), code, advice)
    })?;
    let password = input.bind_password.filter(|password| !password.is_empty());
    if password.as_ref().is_some_and(|password| password.len() > PASSWORD_MAX_BYTES) {
        return Err(ApiError::field(
            "bind_password",
            format!("must have at most {PASSWORD_MAX_BYTES} bytes"),
        ));
    }
    Ok((settings, password.map(|password| api.peers.directory().data_key().seal(password.as_bytes()))))
}

/// Handles [`op::ShowLdap`].
async fn show(
    State(api): State<Api>,
    Authorized(customer): Authorized<CustomerId>,
) -> Result<Json<wire::LdapStatus>, ApiError> {
    Ok(status(&api, customer).await)
}

/// Handles [`op::SetLdap`].
async fn set(
    State(api): State<Api>,
    caller: Caller,
    Authorized(customer): Authorized<CustomerId>,
    JsonBody(input): JsonBody<wire::LdapUpdate>,
) -> Result<Json<wire::LdapStatus>, ApiError> {
    let (settings, password) = checked(&api, input)?;
    let change = Change::Ldap(customer, LdapChange::Configure(Box::new(settings), password));
    api.peers.change(caller.actor, caller.origin, change).await?;
    Ok(status(&api, customer).await)
}

/// Handles [`op::RemoveLdap`].
async fn remove(
    State(api): State<Api>,
    caller: Caller,
    Authorized(customer): Authorized<CustomerId>,
) -> Result<Json<wire::Empty>, ApiError> {
    api.peers.change(caller.actor, caller.origin, Change::Ldap(customer, LdapChange::Remove)).await?;
    Ok(Json(wire::Empty {}))
}

/// Handles [`op::TestLdap`].
async fn try_settings(
    State(api): State<Api>,
    caller: Caller,
    Authorized(customer): Authorized<CustomerId>,
    JsonBody(input): JsonBody<wire::LdapUpdate>,
) -> Result<Json<wire::LdapTest>, ApiError> {
    let (settings, mut password) = checked(&api, input)?;
    if password.is_none() {
        password = api.directory().ldap_password_for(customer, &settings)?;
    }
    admit(&api, caller)?;
    Ok(Json(api.auth.test_ldap(customer, &settings, password.as_ref()).await?))
}

/// Handles [`op::SyncLdap`].
async fn sync(
    State(api): State<Api>,
    caller: Caller,
    Authorized(customer): Authorized<CustomerId>,
    JsonBody(input): JsonBody<wire::LdapSyncRequest>,
) -> Result<Json<wire::LdapRun>, ApiError> {
    if api.directory().ldap_source(customer).is_none() {
        return Err(Refusal::Ldap(LdapRefusal::NoServer).into());
    }
    admit(&api, caller)?;
    match api.auth.sync_ldap(customer, input).await {
        Ok(run) => Ok(Json(run)),
        Err(StartError::Running) => {
            let message = "such a run is in progress; wait for its end";
            Err(Coded::new(StatusCode::CONFLICT, "ldap-sync-running", message).into())
        }
        Err(StartError::Unavailable) => Err(ApiError::NotReady),
    }
}

/// Handles [`op::ListLdapRun`].
async fn items(
    State(api): State<Api>,
    Authorized(customer): Authorized<CustomerId>,
    PathParam(run): PathParam<String>,
    QueryParams(query): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::LdapItem>>, ApiError> {
    let unknown =
        || Coded::new(StatusCode::NOT_FOUND, "unknown-ldap-run", "the report of this run is no longer kept");
    let first = query.after.as_deref().map_or(Ok(0), str::parse::<usize>);
    let first = first.map_err(|error| ApiError::invalid("after", "invalid-cursor", error))?;
    let run = run.parse().map_err(|_| unknown())?;
    let limit = page_limit(&query);
    let (items, total) =
        api.auth.ldap_items(customer, run, query.search, first, limit).await.ok_or_else(unknown)?;
    let next =
        Some(first.saturating_add(items.len())).filter(|next| *next < total).map(|next| next.to_string());
    Ok(Json(wire::Page { total: u64::try_from(total).ok(), ..wire::Page::with_next(items, next) }))
}

/// Handles [`op::ReleaseLdapAccount`].
async fn release(
    State(api): State<Api>,
    caller: Caller,
    Authorized(id): Authorized<AccountId>,
) -> Result<Json<wire::AccountDetails>, ApiError> {
    let customer = api.directory().customer_of_account(id).ok_or(Refusal::Ldap(LdapRefusal::NotLinked))?;
    api.peers.change(caller.actor, caller.origin, Change::Ldap(customer, LdapChange::Release(id))).await?;
    accounts::details(&api, id).await.map(Json)
}
