//! Handlers for signing in on the web, and for API tokens, linked accounts and sign-in histories.

pub(crate) mod history;
pub(crate) mod links;
pub(crate) mod openid;
pub(crate) mod passkey;
pub(crate) mod session;
pub(crate) mod single_use;
pub(crate) mod tokens;

pub(crate) use session::method_name;

use crate::http::error::Coded;
use crate::{Api, ApiError};
use axum::http::StatusCode;
use estafette_auth::{Guarded, Outcome};
use estafette_directory::{Account, Directory, LoginBlock};
use std::net::IpAddr;
use std::sync::Arc;

/// The name of a shared sign-in is its holder's username and this suffix. No username contains it.
const SHARED_SUFFIX: &str = "+all";

fn address(directory: &Directory, account: &Account) -> Option<String> {
    directory.primary_address(account).map(|address| address.to_string())
}

/// Checks an account's own password, and tells a disabled account from a suspended domain.
async fn check_password(
    api: &Api,
    name: &str,
    password: &str,
    client: IpAddr,
) -> Result<Arc<Account>, ApiError> {
    let outcome = api.auth.login_web(name, password, client).await;
    let block = api.directory().login(name).and_then(|login| login.block);
    match (outcome, block) {
        (Outcome::Disabled, Some(block)) => Err(blocked(block)),
        (outcome, _) => crate::http::authentication::accepted(outcome),
    }
}

fn blocked(block: LoginBlock) -> ApiError {
    match block {
        LoginBlock::Disabled => ApiError::AccountDisabled,
        LoginBlock::Suspended => {
            ApiError::Coded(Coded::new(StatusCode::FORBIDDEN, "domain-suspended", "the domain is suspended"))
        }
    }
}

/// Checks and uses up a code of an account's second factor, under the limits on failed logins.
pub(crate) async fn check_code(
    api: &Api,
    account: &Account,
    code: Option<&str>,
    client: IpAddr,
) -> Result<(), ApiError> {
    let code = code.filter(|code| !code.trim().is_empty());
    let code = code.ok_or_else(|| {
        ApiError::from(Coded::invalid(
            "code",
            "code-required",
            "the account has a second factor; give a code",
        ))
    })?;
    match api.auth.guard_code(account, code, client).await? {
        Guarded::Right => Ok(()),
        Guarded::Wrong => {
            Err(Coded::invalid("code", "wrong-code", "the code is wrong, or was used already").into())
        }
        Guarded::RateLimited => Err(ApiError::TooManyFailures),
        Guarded::Unavailable => Err(ApiError::AuthenticationUnavailable),
    }
}
