//! Mounts CardDAV and CalDAV: authenticates their requests as those of the API, and passes them on.

use crate::http::authentication::scope::Target;
use crate::http::authentication::{VerifiedLogin, authenticate};
use crate::{Api, ApiError};
use axum::Router;
use axum::body::HttpBody;
use axum::extract::{Request, State};
use axum::middleware;
use axum::response::{Redirect, Response};
use axum::routing::any;
use estafette_dav_server::{Dav, ROOT, User};
use estafette_directory::Feature;
use std::sync::Arc;

/// Whether a path is one of DAV's.
pub(super) fn owns(path: &str) -> bool {
    path.starts_with(ROOT) || path == ROOT.trim_end_matches('/')
}

pub(super) fn routes(api: &Api, dav: &Arc<Dav>) -> Router<Api> {
    let dav = Arc::clone(dav);
    let handler = any(move |State(api): State<Api>, request: Request| serve(Arc::clone(&dav), api, request));
    // RFC 6764 §5. With 307, clients repeat the method and the body.
    let redirect = any(async || Redirect::temporary(ROOT));
    Router::new()
        .route(ROOT.trim_end_matches('/'), handler.clone())
        .route(ROOT, handler.clone())
        .route(&format!("{ROOT}{{*rest}}"), handler)
        .route_layer(middleware::from_fn_with_state(api.clone(), super::read_barrier))
        .route("/.well-known/caldav", redirect.clone())
        .route("/.well-known/caldav/", redirect.clone())
        .route("/.well-known/carddav", redirect.clone())
        .route("/.well-known/carddav/", redirect)
}

async fn serve(dav: Arc<Dav>, api: Api, request: Request) -> Result<Response, ApiError> {
    let (mut parts, body) = request.into_parts();
    let caller = authenticate(&mut parts, &api, Target::Dav).await?;
    let request = Request::from_parts(parts, body);
    let verified = request.extensions().get::<VerifiedLogin>().cloned();
    let (account, verified) = caller.own().zip(verified).ok_or(ApiError::AuthenticationRequired)?;
    estafette_watchdog::describe("dav", Some(account));
    // The contacts and the calendar of the webmail use DAV too.
    if caller.session().is_none() || !api.directory().permissions(account).webmail {
        api.directory().permit_feature(account, Feature::Dav)?;
    }
    let origin = api.directory().has_cut_offs().then_some(caller.origin);
    let user = User { account, client: caller.client(), is_read_only: verified.is_read_only(), origin };
    let login = verified.clone();
    let response = dav.serve(user, Box::new(move || verified.confirm().is_ok()), request).await;
    let is_streamed = response.body().size_hint().exact().is_none();
    Ok(if is_streamed { response.map(|body| login.until_revoked(body)) } else { response })
}
