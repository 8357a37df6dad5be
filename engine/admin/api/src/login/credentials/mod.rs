//! Handlers for the credentials of accounts: passwords, second factors, app passwords, recovery
//! addresses and single-use links, and for the mail that introduces an account.
//!
//! The directory decides who may make a change. These handlers add one rule: whoever changes their
//! own credentials proves their password, so that a stolen session cannot take over the account.

pub(crate) mod app_passwords;
pub(crate) mod issued;
pub(crate) mod links;
pub(crate) mod outcome;
pub(crate) mod passkeys;
pub(crate) mod password;
pub(crate) mod second_factor;
pub(crate) mod take_back;
mod throttle;
pub(crate) mod welcome;

pub use links::first_setup_link;
pub(crate) use throttle::Throttles;
pub(crate) use welcome::Onboarding;

use crate::http::authentication::{Credential, not_recent};
use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::Authorized;
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_auth::{Guarded, Method};
use estafette_directory::{
    Account, CredentialEdit, CredentialRefusal, Directory, LinkPurpose, Origin, Refusal,
};
use estafette_types::AccountId;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

pub(crate) fn routes() -> Vec<Route> {
    routes![op::ShowCredentials => show]
}

/// Handles [`op::ShowCredentials`].
async fn show(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
) -> Result<Json<wire::CredentialStatus>, ApiError> {
    status(&api, account).await
}

async fn status(api: &Api, id: AccountId) -> Result<Json<wire::CredentialStatus>, ApiError> {
    let purposes = [LinkPurpose::RecoveryAddress, LinkPurpose::Invitation, LinkPurpose::Reset];
    let links: Vec<_> =
        purposes.into_iter().filter_map(|purpose| outcome::newest(&api.directory(), id, purpose)).collect();
    let outcomes = outcome::Outcomes::read(api, &links).await;
    let pending =
        |purpose| links.iter().find(|link| link.purpose == purpose).map(|link| outcomes.pending(link));
    let directory = api.directory();
    let account = directory.account(id).ok_or(Refusal::UnknownAccount)?;
    let all = directory.credentials(id).cloned().unwrap_or_default();
    Ok(Json(wire::CredentialStatus {
        password_ms: account.password_hash.as_ref().map(|_| account.password_ms),
        ldap: directory.ldap_state(account),
        must_change_password: all.must_change_password,
        second_factor_ms: all.second_factor.as_ref().map(|factor| factor.created_ms),
        second_factor_required: directory.second_factor_required(id),
        recovery_codes: all.second_factor.as_ref().map_or(0, |factor| factor.recovery_codes.len()),
        app_passwords: all.app_passwords.len(),
        passkeys: all.passkeys.len(),
        recovery_address: directory.recovery_address(id).as_ref().map(ToString::to_string),
        pending_recovery_address: pending(LinkPurpose::RecoveryAddress),
        invitation: pending(LinkPurpose::Invitation),
        password_reset: pending(LinkPurpose::Reset),
    }))
}

/// The name by which people know an account: its primary address, or else its username.
fn login_name(directory: &Directory, account: &Account) -> String {
    directory
        .primary_address(account)
        .map_or_else(|| account.username.to_string(), |address| address.to_string())
}

/// The client's address; unspecified on the control socket.
fn client(origin: Origin) -> IpAddr {
    origin.client().unwrap_or(Ipv4Addr::UNSPECIFIED.into())
}

fn wrong_code() -> Coded {
    Coded::invalid("code", "wrong-code", CredentialRefusal::WrongCode)
}

impl Api {
    /// Requires the current password if the caller changes their own account. A recent sign-in stands
    /// in for it if the session began without a password, because the account may have none.
    pub(crate) async fn confirm_password(
        &self,
        caller: Caller,
        account: &Arc<Account>,
        current: Option<&str>,
    ) -> Result<(), ApiError> {
        if caller.own() != Some(account.id) || caller.credential == Credential::Password {
            return Ok(());
        }
        caller.require_direct()?;
        if let Credential::Session { method: Method::Passkey(_) | Method::OpenId, recent, .. } =
            caller.credential
            && current.is_none_or(str::is_empty)
        {
            return if recent { Ok(()) } else { Err(not_recent()) };
        }
        let Some(current) = current else {
            let message = "a change of your own credentials needs your password in 'current_password'";
            return Err(Coded::invalid("current_password", "current-password-required", message).into());
        };
        match self.auth.guard_password(account, current, client(caller.origin)).await {
            Guarded::Right => Ok(()),
            Guarded::Wrong => {
                Err(Coded::invalid("current_password", "wrong-password", "the current password is wrong")
                    .into())
            }
            Guarded::RateLimited => Err(ApiError::TooManyFailures),
            Guarded::Unavailable => Err(ApiError::AuthenticationUnavailable),
        }
    }

    async fn edit_credentials(
        &self,
        caller: Caller,
        account: AccountId,
        edit: CredentialEdit,
    ) -> Result<(), ApiError> {
        self.peers.change(caller.actor, caller.origin, edit.of(account)).await?;
        Ok(())
    }
}
