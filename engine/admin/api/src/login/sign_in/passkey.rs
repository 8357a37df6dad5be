//! Handlers for signing in with a passkey.

use super::session::{Browser, Signed, open};
use crate::http::error::Coded;
use crate::http::extract::JsonBody;
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, header};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_auth::{Ceremony, Method, PasskeyError};
use estafette_types::AccountId;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::BeginPasskeySignIn => begin,
        op::SignInWithPasskey => sign_in,
    ]
}

/// The origin of the page. A client that lies about it gains nothing, because the authenticator signs
/// the true one.
pub(crate) fn origin(headers: &HeaderMap) -> &str {
    headers.get(header::ORIGIN).and_then(|value| value.to_str().ok()).unwrap_or_default()
}

pub(crate) fn options(Ceremony { options, state }: Ceremony) -> Json<wire::PasskeyOptions> {
    Json(wire::PasskeyOptions { options, state })
}

impl From<PasskeyError> for ApiError {
    fn from(error: PasskeyError) -> ApiError {
        let (code, message) = match error {
            PasskeyError::Node(error) => return error.into(),
            PasskeyError::Origin => ("passkey-host", error.to_string()),
            PasskeyError::State => ("passkey-expired", error.to_string()),
            PasskeyError::Unknown => ("passkey-not-registered", error.to_string()),
            PasskeyError::Response(_) => ("passkey-refused", error.to_string()),
        };
        Coded::new(StatusCode::UNPROCESSABLE_ENTITY, code, message).into()
    }
}

/// Verifies a signed challenge, and returns the account with the method of its session.
pub(super) async fn verify(
    api: &Api,
    browser: &Browser,
    answer: &wire::PasskeyAnswer,
) -> Result<(AccountId, Method), ApiError> {
    api.peers.directory_barrier().await?;
    let origin = origin(&browser.headers);
    let (account, id) = api.auth.finish_passkey_sign_in(origin, &answer.state, &answer.credential).await?;
    Ok((account, Method::Passkey(id)))
}

/// Handles [`op::BeginPasskeySignIn`].
async fn begin(State(api): State<Api>, browser: Browser) -> Result<Json<wire::PasskeyOptions>, ApiError> {
    Ok(options(api.auth.begin_passkey_sign_in(origin(&browser.headers))?))
}

/// Handles [`op::SignInWithPasskey`].
async fn sign_in(
    State(api): State<Api>,
    browser: Browser,
    JsonBody(input): JsonBody<wire::PasskeySignIn>,
) -> Signed {
    let (account, method) = verify(&api, &browser, &input.passkey).await?;
    let account = super::session::current_account(&api, account)?;
    open(&api, &browser, &account, method, input.remember, None).await
}
