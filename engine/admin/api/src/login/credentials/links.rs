//! Handlers for single-use links: forgotten passwords, recovery addresses and the first operator.
//!
//! A token stands in the fragment of its URL, which browsers do not send, and reaches the server
//! only in the body of a POST. Opening a link therefore does not use it, and no log contains it.

use super::{client, login_name, status, wrong_code};
use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{self, Authorized, JsonBody};
use crate::login::passwords::Names;
use crate::router::{Route, routes};
use crate::{Api, ApiError, Services};
use axum::extract::{ConnectInfo, State};
use axum::{Extension, Json};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_auth::{Guarded, secrets};
use estafette_delivery::Author;
use estafette_directory::{
    Account, Actor, Change, CredentialChange, CredentialEdit, CredentialRefusal, Directory, LinkPurpose,
    Origin, RESET_LINKS_MAX, Refusal, Resolution, SingleUseLink,
};
use estafette_storage::now_ms;
use estafette_types::Address;
use std::net::SocketAddr;
use std::sync::Arc;

/// The client's address, which is absent on the control socket.
type Remote = Option<Extension<ConnectInfo<SocketAddr>>>;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::RequestPasswordReset => request_reset,
        op::InspectSingleUseLink => inspect,
        op::SetPasswordByLink => set_password,
        op::SetRecoveryAddress => set_recovery_address,
        op::ConfirmRecoveryAddress => confirm_recovery_address,
        op::CreateSetupLink => create_setup_link,
        op::CreateOperatorByLink => set_up,
    ]
}

fn origin(remote: Remote) -> Origin {
    remote.map_or(Origin::LocalSocket, |Extension(ConnectInfo(address))| {
        Origin::Client(address.ip().to_canonical())
    })
}

fn invalid_link() -> Refusal {
    CredentialRefusal::InvalidLink.into()
}

/// Finds a valid link and its account, which only the set-up link lacks.
fn find(directory: &Directory, token: &str) -> Result<(Option<Arc<Account>>, SingleUseLink), ApiError> {
    let (id, digest) = secrets::parse_token(token).ok_or_else(invalid_link)?;
    let link = directory.single_use_link(id, &digest, now_ms())?.clone();
    let account = id.map(|id| directory.account(id).cloned().ok_or_else(invalid_link)).transpose()?;
    if account.as_ref().is_some_and(|account| directory.block(account).is_some()) {
        return Err(ApiError::AccountDisabled);
    }
    Ok((account, link))
}

/// Handles [`op::RequestPasswordReset`].
async fn request_reset(
    State(api): State<Api>,
    remote: Remote,
    JsonBody(input): JsonBody<wire::PasswordResetRequest>,
) -> Result<Json<wire::Empty>, ApiError> {
    let origin = origin(remote);
    if let Origin::Client(address) = origin {
        api.throttles.reset(address)?;
    }
    // Even the lookup runs in the background, so nothing about the account can delay the response.
    tokio::spawn(async move {
        if let Err(error) = send_reset_link(&api, &input.login, origin).await {
            tracing::warn!(%error, "cannot send a link for a forgotten password");
        }
    });
    Ok(Json(wire::Empty {}))
}

/// Returns the account of a login name and its recovery address, if it may get a reset link now.
fn recoverable(directory: &Directory, name: &str) -> Option<(Arc<Account>, Address)> {
    let account = directory.login(name)?.account;
    let to = directory.recovery_address(account.id)?;
    // An administrator who has removed the password, or forbidden to change it, has the last word.
    let change = Change::SetPassword { account: account.id, password_hash: None };
    let may = account.password_hash.is_some()
        && directory.allowed(account.id, &change).is_ok()
        && directory.may_recover_through(&account, &to)
        && directory.valid_links(account.id, LinkPurpose::Reset, now_ms()).count() < RESET_LINKS_MAX;
    may.then_some((account, to))
}

async fn send_reset_link(api: &Api, name: &str, origin: Origin) -> Result<(), ApiError> {
    let Some((account, to)) = recoverable(&api.directory(), name) else { return Ok(()) };
    let token = secrets::token(Some(account.id))?;
    let change = CredentialEdit::RequestReset(token.digest, to.clone()).of(account.id);
    api.peers.change(Actor::System, origin, change).await?;
    let values = vec![("link", api.link_url(&account, "/reset", &token.text))];
    api.notify(Author::Nobody, &account, to, "reset", values, Some(token.digest)).await
}

/// Handles [`op::InspectSingleUseLink`].
async fn inspect(
    State(api): State<Api>,
    JsonBody(input): JsonBody<wire::SingleUseToken>,
) -> Result<Json<wire::SingleUseLink>, ApiError> {
    let directory = api.directory();
    let (account, link) = find(&directory, &input.token)?;
    Ok(Json(wire::SingleUseLink {
        purpose: link.purpose,
        login: account.as_ref().map(|account| login_name(&directory, account)),
        sent_to: link.sent_to.as_ref().map(ToString::to_string),
        second_factor: account.is_some_and(|account| directory.has_second_factor(account.id)),
        expires_ms: link.expires_ms(),
    }))
}

/// Handles [`op::SetPasswordByLink`].
async fn set_password(
    State(api): State<Api>,
    remote: Remote,
    JsonBody(input): JsonBody<wire::PasswordByLink>,
) -> Result<Json<wire::Credentials>, ApiError> {
    let origin = origin(remote);
    let (account, link) = find(&api.directory(), &input.token)?;
    let sets_password = matches!(link.purpose, LinkPurpose::Reset | LinkPurpose::Invitation);
    let account = account.filter(|_| sets_password).ok_or_else(invalid_link)?;
    // The password is checked first, so that a weak one does not use up the code.
    let password = api.password_of(&account, Some(input.password)).await?;
    let password_hash = password.hash.clone().ok_or(ApiError::Unexpected)?;
    let needs_code = api.directory().has_second_factor(account.id);
    if needs_code {
        check_code(&api, &account, input.code.as_deref().unwrap_or_default(), origin).await?;
    }
    let edit = CredentialEdit::UsePasswordLink {
        digest: link.digest,
        password_hash,
        keep_address: input.keep_address,
    };
    api.peers.change(Actor::Account(account.id), origin, edit.of(account.id)).await?;
    api.store_scram_verifier(account.id, &password).await;
    Ok(Json(wire::Credentials { username: account.username.to_string(), password: None }))
}

async fn check_code(api: &Api, account: &Arc<Account>, code: &str, origin: Origin) -> Result<(), ApiError> {
    match api.auth.guard_code(account, code, client(origin)).await? {
        Guarded::Right => Ok(()),
        Guarded::Wrong => Err(wrong_code().into()),
        Guarded::RateLimited => Err(ApiError::TooManyFailures),
        Guarded::Unavailable => Err(ApiError::AuthenticationUnavailable),
    }
}

/// Handles [`op::SetRecoveryAddress`].
async fn set_recovery_address(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    JsonBody(input): JsonBody<wire::RecoveryAddressUpdate>,
) -> Result<Json<wire::CredentialStatus>, ApiError> {
    // An administrator may remove the address, but a new one is a credential of the owner.
    if input.address.is_some() {
        caller.require_owner_in_person(account.id)?;
    }
    api.confirm_password(caller, &account, input.current_password.as_deref()).await?;
    let Some(address) = input.address else {
        api.edit_credentials(caller, account.id, CredentialEdit::RemoveRecoveryAddress).await?;
        return status(&api, account.id).await;
    };
    let to = extract::address("address", address.trim())?;
    check_recipient(&api.directory(), &account, "address", &to)?;
    api.throttles.mail(&api.directory(), caller)?;
    let token = secrets::token(Some(account.id))?;
    api.edit_credentials(
        caller,
        account.id,
        CredentialEdit::ProposeRecoveryAddress(token.digest, to.clone()),
    )
    .await?;
    let link = api.link_url(&account, "/confirm", &token.text);
    let author = api.author(caller, Author::Automatic);
    api.notify(author, &account, to, "recovery-address", vec![("link", link)], Some(token.digest)).await?;
    status(&api, account.id).await
}

/// Refuses an address at which a link for `account` would be useless or unsafe.
pub(super) fn check_recipient(
    directory: &Directory,
    account: &Account,
    field: &str,
    to: &Address,
) -> Result<(), Coded> {
    if directory.account_at(to).is_some_and(|other| other.id == account.id) {
        let message = "the account cannot read this address without its password; choose another one";
        return Err(Coded::invalid(field, "own-address", message));
    }
    if matches!(directory.resolve(to), Resolution::Unknown | Resolution::Disabled | Resolution::Bounce) {
        return Err(Coded::invalid(field, "undeliverable-address", format!("{to} does not accept mail")));
    }
    if !directory.may_recover_through(account, to) {
        let message =
            "someone who has no power over the account could read this address; choose one elsewhere";
        return Err(Coded::invalid(field, "unsafe-address", message));
    }
    Ok(())
}

/// Handles [`op::ConfirmRecoveryAddress`].
async fn confirm_recovery_address(
    State(api): State<Api>,
    remote: Remote,
    JsonBody(input): JsonBody<wire::SingleUseToken>,
) -> Result<Json<wire::Empty>, ApiError> {
    let (account, link) = find(&api.directory(), &input.token)?;
    let account = account.ok_or_else(invalid_link)?.id;
    let change = CredentialEdit::ConfirmRecoveryAddress(link.digest).of(account);
    api.peers.change(Actor::Account(account), origin(remote), change).await?;
    Ok(Json(wire::Empty {}))
}

async fn setup_link(services: &Services, actor: Actor, origin: Origin) -> Result<String, ApiError> {
    let token = secrets::token(None)?;
    services
        .peers
        .change(actor, origin, Change::Credential(CredentialChange::CreateSetupLink(token.digest)))
        .await?;
    Ok(services.notifier.url(None, &format!("/setup#{}", token.text)))
}

/// Returns a new link with which the first operator can be created in a browser, if a standalone
/// node has no operator. A member of a cluster may have no quorum yet, and does not try.
#[crate::boxed]
pub async fn first_setup_link(services: &Services) -> Option<String> {
    if services.peers.is_joined() || services.peers.directory().read().has_operator() {
        return None;
    }
    let link = setup_link(services, Actor::System, Origin::Internal).await;
    link.inspect_err(|error| tracing::warn!(%error, "no set-up link; run `estafette operator setup-link`"))
        .ok()
}

/// Handles [`op::CreateSetupLink`].
async fn create_setup_link(
    State(api): State<Api>,
    caller: Caller,
) -> Result<Json<wire::CreatedSingleUseLink>, ApiError> {
    let expires_ms = now_ms().saturating_add(LinkPurpose::Setup.lifetime_ms());
    let url = setup_link(&api, caller.actor, caller.origin).await?;
    Ok(Json(wire::CreatedSingleUseLink { url: Some(url), expires_ms }))
}

/// Handles [`op::CreateOperatorByLink`].
async fn set_up(
    State(api): State<Api>,
    remote: Remote,
    JsonBody(input): JsonBody<wire::OperatorByLink>,
) -> Result<Json<wire::Credentials>, ApiError> {
    let (None, link) = find(&api.directory(), &input.token)? else { return Err(invalid_link().into()) };
    let username = extract::new_username(input.username.trim())?;
    let names = Names { username: Some(&username), prefix: None, addresses: Vec::new() };
    let password_hash =
        api.password(Some(Some(input.password)), names).await?.hash.ok_or(ApiError::Unexpected)?;
    let login = wire::Credentials { username: username.to_string(), password: None };
    let change = CredentialChange::UseSetupLink {
        digest: link.digest,
        username,
        real_name: input.real_name,
        password_hash,
    };
    // The link comes from the console, and carries its authority.
    api.peers.change(Actor::Console, origin(remote), Change::Credential(change)).await?;
    Ok(Json(login))
}
