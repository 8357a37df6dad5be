//! Handlers for the identity providers of the server and of customers, and for the bindings of accounts.
//!
//! These routes decide who can sign in. A change therefore needs a direct sign-in, and is closed to API
//! tokens. No response contains a client secret.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::{JsonBody, PathParams};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_auth::openid::callback_path;
use estafette_directory::{HostService, OpenIdChange, OpenIdRefusal, Refusal};
use estafette_types::{AccountId, CustomerId};
use utoipa_axum::router::OpenApiRouter;

/// The most redirect URIs that are listed.
const REDIRECT_URIS_MAX: usize = 100;

/// A customer, or `None` for the server.
type Owner = Option<CustomerId>;
type Status = Result<Json<wire::OpenIdStatus>, ApiError>;
type Tested = Result<Json<wire::OpenIdTestResult>, ApiError>;
type Bound = Result<Json<wire::OpenIdAccount>, ApiError>;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new()
        .routes(routes!(show_server, change_server, remove_server))
        .routes(routes!(test_server))
        .routes(routes!(show_customer, change_customer, remove_customer))
        .routes(routes!(test_customer))
        .routes(routes!(show_binding, bind, unbind))
}

/// The URL of a path under a host name of the pages. Without an announced port, a proxy serves them.
fn url_at(api: &Api, host: &str, path: &str) -> String {
    api.public.url_at(host, path).unwrap_or_else(|| format!("https://{host}{path}"))
}

fn status(api: &Api, owner: Owner) -> Json<wire::OpenIdStatus> {
    let directory = api.directory();
    let provider = directory.openid_provider(owner);
    let in_effect = |domain| directory.openid_provider_in(directory.customer_of_domain(domain)?);
    let domains: Vec<_> = match owner {
        Some(id) => directory.domains_of_customer(id).collect(),
        None => {
            let all = directory.domains_with_hosts().into_iter();
            all.filter(|id| in_effect(*id).is_some_and(|one| one.customer.is_none())).collect()
        }
    };
    let own = domains.into_iter().filter_map(|id| directory.own_host(id, HostService::Webmail));
    let hosts = [api.public.hostname().to_owned()].into_iter().chain(own.map(|host| host.to_ascii()));
    let inherited = owner.and_then(|id| directory.openid_provider_in(id)).filter(|_| provider.is_none());
    Json(wire::OpenIdStatus {
        provider: provider.map(|one| one.settings.clone()),
        has_secret: provider.is_some_and(|one| one.secret.is_some()),
        redirect_uris: hosts
            .take(REDIRECT_URIS_MAX)
            .map(|host| url_at(api, &host, &callback_path(owner)))
            .collect(),
        inherited: inherited.map(|one| one.settings.label().to_owned()),
    })
}

/// Deletes the sessions that a requirement has ended, which would be valid again if a change lifted it.
async fn forget_shut_out(api: &Api, account: Option<AccountId>) -> Result<(), ApiError> {
    api.sign_ins.barrier().await?;
    let ended: Vec<u64> = {
        let (sessions, directory) = (api.sign_ins.list(account), api.directory());
        let requires =
            |id: AccountId| directory.account(id).is_some_and(|one| directory.requires_openid(one));
        let affected = sessions.iter().filter(|one| requires(one.home) || requires(one.account));
        affected.filter(|one| !one.is_valid(&directory)).map(|one| one.id).collect()
    };
    Ok(api.sign_ins.end(&ended).await?)
}

async fn commit(api: &Api, caller: Caller, change: OpenIdChange) -> Result<(), ApiError> {
    caller.require_direct()?;
    forget_shut_out(api, change.account()).await?;
    let result = api.peers.change(caller.actor, caller.origin, change.into()).await;
    let field = match &result {
        Err(estafette_node::Error::Refused(Refusal::OpenId(refusal))) => match refusal {
            OpenIdRefusal::InvalidIssuer => Some("issuer"),
            OpenIdRefusal::SecretNeeded => Some("client_secret"),
            OpenIdRefusal::NotBound => Some("required"),
            OpenIdRefusal::Bound => Some("subject"),
            OpenIdRefusal::ServerOnly => Some("covers_customers"),
            OpenIdRefusal::NoProvider => None,
        },
        _ => None,
    };
    match (result, field) {
        (Err(estafette_node::Error::Refused(refusal)), Some(field)) => {
            Err(ApiError::invalid(field, refusal.code(), refusal))
        }
        (result, _) => result.map(drop).map_err(ApiError::from),
    }
}

async fn change(api: &Api, caller: Caller, customer: Owner, input: wire::OpenIdUpdate) -> Status {
    let old = api.directory().openid_provider(customer).map(|one| one.settings.clone()).unwrap_or_default();
    let text = |new: Option<String>, old: String| new.map_or(old, |new| new.trim().to_owned());
    let settings = wire::OpenIdSettings {
        issuer: text(input.issuer, old.issuer),
        name: text(input.name, old.name),
        client_id: text(input.client_id, old.client_id),
        scopes: text(input.scopes, old.scopes),
        trusted_claim: text(input.trusted_claim, old.trusted_claim),
        audience: text(input.audience, old.audience),
        token_scope: text(input.token_scope, old.token_scope),
        required: input.required.unwrap_or(old.required),
        covers_customers: input.covers_customers.unwrap_or(old.covers_customers),
    };
    let keeps_secret = input.client_secret.is_none();
    let secret =
        input.client_secret.flatten().map(|text| api.peers.directory().data_key().seal(text.as_bytes()));
    commit(api, caller, OpenIdChange::SetProvider { customer, settings, secret, keeps_secret }).await?;
    Ok(status(api, customer))
}

async fn remove(api: &Api, caller: Caller, owner: Owner) -> Status {
    commit(api, caller, OpenIdChange::RemoveProvider(owner)).await?;
    Ok(status(api, owner))
}

async fn run_test(api: &Api, owner: Owner, input: wire::OpenIdTest) -> Tested {
    let provider = api.directory().openid_provider(owner).cloned();
    let provider = provider.ok_or(Refusal::OpenId(OpenIdRefusal::NoProvider))?;
    let (origin, token) = (url_at(api, api.public.hostname(), ""), input.token.unwrap_or_default());
    let found = api.auth.diagnose_provider(provider, origin, token.trim()).await;
    Ok(Json(wire::OpenIdTestResult {
        problem: found.error.as_ref().map(|error| error.problem.code().to_owned()),
        detail: found.error.map(|error| error.detail),
        has_introspection: found.has_introspection,
        subject: found.identity.map(|identity| identity.subject),
        account: found.account.map(|account| account.username.to_string()),
    }))
}

/// Returns the server's identity provider, which vouches for operators, resellers and support.
#[utoipa::path(
    get, path = "/oidc", operation_id = "show_server_oidc", tag = "sign-in",
    responses((status = 200, description = "Success.", body = wire::OpenIdStatus)),
)]
async fn show_server(State(api): State<Api>, caller: Caller) -> Status {
    caller.require_operator(&api.directory())?;
    Ok(status(&api, None))
}

/// Sets up or changes the server's identity provider. The provider is not contacted.
#[utoipa::path(
    patch, path = "/oidc", operation_id = "change_server_oidc", tag = "sign-in",
    request_body = wire::OpenIdUpdate,
    responses((status = 200, description = "Success.", body = wire::OpenIdStatus)),
)]
async fn change_server(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::OpenIdUpdate>,
) -> Status {
    caller.require_operator(&api.directory())?;
    change(&api, caller, None, input).await
}

/// Removes the server's identity provider, and ends its sessions.
#[utoipa::path(
    delete, path = "/oidc", operation_id = "remove_server_oidc", tag = "sign-in",
    responses((status = 200, description = "Success.", body = wire::OpenIdStatus)),
)]
async fn remove_server(State(api): State<Api>, caller: Caller) -> Status {
    caller.require_operator(&api.directory())?;
    remove(&api, caller, None).await
}

/// Tests the server's identity provider from this node, and explains the first fault.
#[utoipa::path(
    post, path = "/oidc/test", operation_id = "test_server_oidc", tag = "sign-in",
    request_body = wire::OpenIdTest,
    responses((status = 200, description = "The test has run.", body = wire::OpenIdTestResult)),
)]
async fn test_server(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::OpenIdTest>,
) -> Tested {
    caller.require_operator(&api.directory())?;
    run_test(&api, None, input).await
}

/// Returns the identity provider of a customer.
#[utoipa::path(
    get, path = "/customers/{customer}/oidc", operation_id = "show_customer_oidc", tag = "sign-in",
    responses((status = 200, description = "Success.", body = wire::OpenIdStatus)),
)]
async fn show_customer(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Status {
    let customer = caller.customer(&api.directory(), &name)?.id;
    Ok(status(&api, Some(customer)))
}

/// Sets up or changes the identity provider of a customer. The provider is not contacted.
///
/// It vouches only for the customer's accounts that have no power elsewhere. An administrator can
/// require it only after having signed in through it.
#[utoipa::path(
    patch, path = "/customers/{customer}/oidc", operation_id = "change_customer_oidc", tag = "sign-in",
    request_body = wire::OpenIdUpdate,
    responses((status = 200, description = "Success.", body = wire::OpenIdStatus)),
)]
async fn change_customer(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::OpenIdUpdate>,
) -> Status {
    let customer = caller.administered_customer(&api.directory(), &name)?.id;
    change(&api, caller, Some(customer), input).await
}

/// Removes the identity provider of a customer, and ends its sessions.
#[utoipa::path(
    delete, path = "/customers/{customer}/oidc", operation_id = "remove_customer_oidc", tag = "sign-in",
    responses((status = 200, description = "Success.", body = wire::OpenIdStatus)),
)]
async fn remove_customer(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Status {
    let customer = caller.administered_customer(&api.directory(), &name)?.id;
    remove(&api, caller, Some(customer)).await
}

/// Tests the identity provider of a customer from this node, and explains the first fault.
#[utoipa::path(
    post, path = "/customers/{customer}/oidc/test", operation_id = "test_customer_oidc", tag = "sign-in",
    request_body = wire::OpenIdTest,
    responses((status = 200, description = "The test has run.", body = wire::OpenIdTestResult)),
)]
async fn test_customer(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::OpenIdTest>,
) -> Tested {
    let customer = caller.administered_customer(&api.directory(), &name)?.id;
    run_test(&api, Some(customer), input).await
}

fn binding(api: &Api, caller: Caller, id: AccountId) -> Bound {
    let directory = api.directory();
    let account = directory.account(id).ok_or(Refusal::UnknownAccount)?;
    let provider = directory.openid_provider_of(account);
    let may = |change: OpenIdChange| caller.require_permission(&directory, &change.into()).is_ok();
    let sample = OpenIdChange::Bind { account: id, epoch: 0, subject: String::new(), by_address: false };
    Ok(Json(wire::OpenIdAccount {
        provider: provider.map(|one| one.settings.label().to_owned()),
        required: directory.requires_openid(account),
        binds_by_address: provider.is_some() && !account.role.is_provider(),
        may_bind: provider.is_some() && may(sample),
        may_unbind: may(OpenIdChange::Unbind(id)),
        binding: directory.openid_binding(id).map(|one| wire::OpenIdBinding {
            issuer: one.issuer.clone(),
            subject: one.subject.clone(),
            active: directory.openid_stamp(id).is_some(),
            created_ms: one.created_ms,
        }),
    }))
}

/// Returns the identity provider of an account, and the identity that is bound to the account.
#[utoipa::path(
    get, path = "/accounts/{account}/oidc", operation_id = "show_oidc_binding", tag = "sign-in",
    responses((status = 200, description = "Success.", body = wire::OpenIdAccount)),
)]
async fn show_binding(State(api): State<Api>, caller: Caller, PathParams(name): PathParams<String>) -> Bound {
    let account = caller.account(&api.directory(), &name)?.id;
    binding(&api, caller, account)
}

/// Binds an account to a subject of its identity provider. The caller must administer that provider.
#[utoipa::path(
    put, path = "/accounts/{account}/oidc", operation_id = "set_oidc_binding", tag = "sign-in",
    request_body = wire::NewOpenIdBinding,
    responses((status = 200, description = "Success.", body = wire::OpenIdAccount)),
)]
async fn bind(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::NewOpenIdBinding>,
) -> Bound {
    let account = caller.account(&api.directory(), &name)?;
    let epoch = api.directory().openid_provider_of(&account).map_or(0, |one| one.epoch);
    let subject = input.subject.trim().to_owned();
    commit(&api, caller, OpenIdChange::Bind { account: account.id, epoch, subject, by_address: false })
        .await?;
    binding(&api, caller, account.id)
}

/// Removes the binding of an account, and ends the sessions that rest on it.
///
/// The next identity that has the account's verified primary address is bound anew.
#[utoipa::path(
    delete, path = "/accounts/{account}/oidc", operation_id = "remove_oidc_binding", tag = "sign-in",
    responses((status = 200, description = "Success.", body = wire::OpenIdAccount)),
)]
async fn unbind(State(api): State<Api>, caller: Caller, PathParams(name): PathParams<String>) -> Bound {
    let account = caller.account(&api.directory(), &name)?.id;
    commit(&api, caller, OpenIdChange::Unbind(account)).await?;
    binding(&api, caller, account)
}
