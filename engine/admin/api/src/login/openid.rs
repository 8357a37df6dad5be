//! Handlers for the identity providers of the server and of customers, and for the bindings of accounts.
//!
//! These routes decide who can sign in. A change therefore needs a direct sign-in, and is closed to API
//! tokens. No response contains a client secret.

use crate::http::caller::Caller;
use crate::http::extract::{Authorized, JsonBody};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_auth::openid::callback_path;
use estafette_directory::{Account, HostService, OpenIdChange, OpenIdRefusal, Refusal};
use estafette_types::{AccountId, CustomerId};
use std::sync::Arc;

/// The most redirect URIs that are listed.
const REDIRECT_URIS_MAX: usize = 100;

/// A customer, or `None` for the server.
type Owner = Option<CustomerId>;
type Status = Result<Json<wire::OpenIdStatus>, ApiError>;
type Tested = Result<Json<wire::OpenIdTestResult>, ApiError>;
type Bound = Result<Json<wire::OpenIdAccount>, ApiError>;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowServerOidc => show_server,
        op::ChangeServerOidc => change_server,
        op::RemoveServerOidc => remove_server,
        op::TestServerOidc => test_server,
        op::ShowCustomerOidc => show_customer,
        op::ChangeCustomerOidc => change_customer,
        op::RemoveCustomerOidc => remove_customer,
        op::TestCustomerOidc => test_customer,
        op::ShowOidcBinding => show_binding,
        op::SetOidcBinding => bind,
        op::RemoveOidcBinding => unbind,
    ]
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
    let hosts = [api.public.hostname()].into_iter().chain(own.map(|host| host.to_ascii()));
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
        let sessions = api.sign_ins.list(account);
        let directory = api.directory();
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
    let origin = url_at(api, &api.public.hostname(), "");
    let token = input.token.unwrap_or_default();
    let found = api.auth.diagnose_provider(provider, origin, token.trim()).await;
    Ok(Json(wire::OpenIdTestResult {
        problem: found.error.as_ref().map(|error| error.problem.code().to_owned()),
        detail: found.error.map(|error| error.detail),
        has_introspection: found.has_introspection,
        subject: found.identity.map(|identity| identity.subject),
        account: found.account.map(|account| account.username.to_string()),
    }))
}

/// Handles [`op::ShowServerOidc`].
async fn show_server(State(api): State<Api>) -> Status {
    Ok(status(&api, None))
}

/// Handles [`op::ChangeServerOidc`].
async fn change_server(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::OpenIdUpdate>,
) -> Status {
    change(&api, caller, None, input).await
}

/// Handles [`op::RemoveServerOidc`].
async fn remove_server(State(api): State<Api>, caller: Caller) -> Status {
    remove(&api, caller, None).await
}

/// Handles [`op::TestServerOidc`].
async fn test_server(State(api): State<Api>, JsonBody(input): JsonBody<wire::OpenIdTest>) -> Tested {
    run_test(&api, None, input).await
}

/// Handles [`op::ShowCustomerOidc`].
async fn show_customer(State(api): State<Api>, Authorized(customer): Authorized<CustomerId>) -> Status {
    Ok(status(&api, Some(customer)))
}

/// Handles [`op::ChangeCustomerOidc`].
async fn change_customer(
    State(api): State<Api>,
    caller: Caller,
    Authorized(customer): Authorized<CustomerId>,
    JsonBody(input): JsonBody<wire::OpenIdUpdate>,
) -> Status {
    change(&api, caller, Some(customer), input).await
}

/// Handles [`op::RemoveCustomerOidc`].
async fn remove_customer(
    State(api): State<Api>,
    caller: Caller,
    Authorized(customer): Authorized<CustomerId>,
) -> Status {
    remove(&api, caller, Some(customer)).await
}

/// Handles [`op::TestCustomerOidc`].
async fn test_customer(
    State(api): State<Api>,
    Authorized(customer): Authorized<CustomerId>,
    JsonBody(input): JsonBody<wire::OpenIdTest>,
) -> Tested {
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

/// Handles [`op::ShowOidcBinding`].
async fn show_binding(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
) -> Bound {
    binding(&api, caller, account)
}

/// Handles [`op::SetOidcBinding`].
async fn bind(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    JsonBody(input): JsonBody<wire::NewOpenIdBinding>,
) -> Bound {
    let epoch = api.directory().openid_provider_of(&account).map_or(0, |one| one.epoch);
    let subject = input.subject.trim().to_owned();
    commit(&api, caller, OpenIdChange::Bind { account: account.id, epoch, subject, by_address: false })
        .await?;
    binding(&api, caller, account.id)
}

/// Handles [`op::RemoveOidcBinding`].
async fn unbind(State(api): State<Api>, caller: Caller, Authorized(account): Authorized<AccountId>) -> Bound {
    commit(&api, caller, OpenIdChange::Unbind(account)).await?;
    binding(&api, caller, account)
}
