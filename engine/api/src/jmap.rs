//! Mounts JMAP: authenticates its requests as those of the API, and passes them on.

use crate::authentication::VerifiedLogin;
use crate::caller::Caller;
use crate::{Access, Api, ApiError};
use axum::Router;
use axum::extract::{Request, State};
use axum::response::Response;
use axum::routing::any;
use estafette_jmap_server::{Jmap, Login, PATH_PREFIX, SESSION_PATH, User};
use std::sync::Arc;

/// Whether a path is one of JMAP's.
pub(crate) fn owns(path: &str) -> bool {
    path == SESSION_PATH || path.starts_with(PATH_PREFIX)
}

pub(crate) fn routes(jmap: &Arc<Jmap>) -> Router<Api> {
    let jmap = Arc::clone(jmap);
    let handler = any(move |State(api): State<Api>, caller: Caller, request: Request| {
        serve(Arc::clone(&jmap), api, caller, request)
    });
    Router::new().route(SESSION_PATH, handler.clone()).route(&format!("{PATH_PREFIX}{{*rest}}"), handler)
}

async fn serve(jmap: Arc<Jmap>, api: Api, caller: Caller, request: Request) -> Result<Response, ApiError> {
    let verified = request.extensions().get::<VerifiedLogin>().cloned();
    let (account, verified) = caller.own().zip(verified).ok_or(ApiError::AuthenticationRequired)?;
    // Behind a proxy that terminates TLS. A false header misleads only the client that sends it.
    let is_forwarded = request.headers().get("x-forwarded-proto").is_some_and(|scheme| scheme == "https");
    let login = Login {
        user: User { account, client: caller.client(), is_read_only: verified.is_read_only() },
        is_secure: api.access == Access::Internet || is_forwarded,
        is_valid: Arc::new(move || verified.confirm().is_ok()),
    };
    Ok(jmap.serve(login, request).await)
}
