//! Handlers for signing in with a passkey.

use super::session::{Browser, Signed, open};
use crate::http::endpoint::routes;
use crate::http::error::Coded;
use crate::http::extract::JsonBody;
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode, header};
use estafette_api_types as wire;
use estafette_auth::{Ceremony, Method, PasskeyError};
use estafette_types::AccountId;
use utoipa_axum::router::OpenApiRouter;

pub(super) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(begin)).routes(routes!(sign_in))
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

/// Begins a sign-in with a passkey, for the host name in the request's `Origin`.
#[utoipa::path(
    post, path = "/session/passkey/options", operation_id = "begin_passkey_sign_in", tag = "sign-in",
    security(()),
    responses((status = 200, description = "Success.", body = wire::PasskeyOptions)),
)]
async fn begin(State(api): State<Api>, browser: Browser) -> Result<Json<wire::PasskeyOptions>, ApiError> {
    Ok(options(api.auth.begin_passkey_sign_in(origin(&browser.headers))?))
}

/// Signs in with a passkey, and sets the session cookie. No code of a second factor is needed.
#[utoipa::path(
    post, path = "/session/passkey", operation_id = "sign_in_with_passkey", tag = "sign-in", security(()),
    request_body = wire::PasskeySignIn,
    responses((status = 200, description = "The new session.", body = wire::SignInStatus)),
)]
async fn sign_in(
    State(api): State<Api>,
    browser: Browser,
    JsonBody(input): JsonBody<wire::PasskeySignIn>,
) -> Signed {
    let (account, method) = verify(&api, &browser, &input.passkey).await?;
    open(&api, &browser, account, method, input.remember).await
}
