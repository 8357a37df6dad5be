//! Mounts JMAP: authenticates its requests as those of the API, and passes them on.
//!
//! Pages of other sites can use JMAP with a password or a token that their user gives them (CORS).
//! No response allows credentials, so a browser never lets them use its cookies or cached passwords.

use crate::http::authentication::scope::Target;
use crate::http::authentication::{VerifiedLogin, authenticate};
use crate::http::error::Coded;
use crate::{Api, ApiError, ListenerKind};
use axum::Router;
use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, Method, StatusCode, header};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::routing::any;
use estafette_directory::{AccountHome, Directory, Feature};
use estafette_jmap_server::{EVENTS_PATH, Jmap, Login, PATH_PREFIX, SESSION_PATH, User};
use estafette_node::admission::{Pool, Shares};
use estafette_types::AccountId;
use http_body_util::BodyExt;
use std::sync::Arc;

/// The most event streams on an `http` listener. The rest of its connections stay free for requests.
const PLAIN_STREAMS_MAX: usize = crate::http::listen::CONNECTIONS_MAX / 2;

const CORS_HEADERS: [(&str, &str); 2] =
    [("access-control-allow-origin", "*"), ("access-control-expose-headers", "*")];
/// `X-Requested-With` must stay out of this list, because it marks the server's own pages.
const PREFLIGHT_HEADERS: [(&str, &str); 3] = [
    ("access-control-allow-methods", "GET, HEAD, POST"),
    (
        "access-control-allow-headers",
        "accept, authorization, cache-control, content-type, if-range, last-event-id, range",
    ),
    ("access-control-max-age", "7200"),
];
/// The media types that a browser posts to another site without a preflight.
const UNCHECKED_TYPES: [&str; 4] =
    ["application/x-www-form-urlencoded", "multipart/form-data", "text/plain", "text/ping"];

/// Whether a path is one of JMAP's.
pub(super) fn owns(path: &str) -> bool {
    path == SESSION_PATH || path.starts_with(PATH_PREFIX)
}

/// Whether a page of another site can post this body only after a preflight. If so, Basic credentials
/// come from that page, and not from the browser's cache.
pub(crate) fn needs_preflight(headers: &HeaderMap) -> bool {
    let media_type = headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok());
    let media_type = media_type.map(str::to_ascii_lowercase);
    media_type.is_some_and(|text| UNCHECKED_TYPES.iter().all(|name| !text.contains(name)))
}

pub(super) fn routes(api: &Api, jmap: &Arc<Jmap>) -> Router<Api> {
    let shares = Shares::new(PLAIN_STREAMS_MAX, PLAIN_STREAMS_MAX / 2);
    let jmap = Arc::clone(jmap);
    let streams = Pool::new("jmap-plain-events", shares);
    let handler = any(move |State(api): State<Api>, request: Request| {
        serve((Arc::clone(&jmap), streams.clone()), api, request)
    });
    Router::new()
        .route(SESSION_PATH, handler.clone())
        .route(&format!("{PATH_PREFIX}{{*rest}}"), handler)
        .route_layer(middleware::from_fn_with_state(api.clone(), super::read_barrier))
        .route_layer(middleware::from_fn(allow_other_sites))
}

async fn allow_other_sites(request: Request, next: Next) -> Response {
    if request.method() == Method::OPTIONS {
        return (StatusCode::NO_CONTENT, CORS_HEADERS, PREFLIGHT_HEADERS, ()).into_response();
    }
    (CORS_HEADERS, next.run(request).await).into_response()
}

/// Keeps an owner from the copy of a mailbox whose original is still in use on the old server.
pub(crate) fn require_moved(directory: &Directory, id: AccountId) -> Result<(), ApiError> {
    if directory.account(id).is_none_or(|account| directory.login_home(account) == AccountHome::Here) {
        return Ok(());
    }
    let message = "the mailbox is still on its previous server; use IMAP or POP3 until it has moved";
    Err(Coded::new(StatusCode::CONFLICT, "mailbox-not-moved", message).into())
}

async fn serve((jmap, streams): (Arc<Jmap>, Pool), api: Api, request: Request) -> Result<Response, ApiError> {
    let (mut parts, body) = request.into_parts();
    let caller = authenticate(&mut parts, &api, Target::Jmap).await?;
    let request = Request::from_parts(parts, body);
    let verified = request.extensions().get::<VerifiedLogin>().cloned();
    let (account, verified) = caller.own().zip(verified).ok_or(ApiError::AuthenticationRequired)?;
    estafette_watchdog::describe("jmap", Some(account));
    require_moved(&api.directory(), account)?;
    let feature = if caller.session().is_some() { Feature::Webmail } else { Feature::Jmap };
    let owner = api.clone();
    let permit_feature = move || owner.directory().permit_feature(account, feature);
    permit_feature()?;
    // Behind a proxy that terminates TLS. A false header misleads only the client that sends it.
    let is_forwarded = request.headers().get("x-forwarded-proto").is_some_and(|scheme| scheme == "https");
    let credential = verified.fingerprint(account);
    let origin = api.directory().has_cut_offs().then_some(caller.origin);
    let login = Login {
        user: User {
            account,
            client: caller.client(),
            is_read_only: verified.is_read_only(),
            credential,
            origin,
        },
        is_secure: api.listener == ListenerKind::Internet || is_forwarded,
        is_valid: Arc::new(move || verified.confirm().is_ok() && permit_feature().is_ok()),
    };
    if api.listener == ListenerKind::Internet || !request.uri().path().starts_with(EVENTS_PATH) {
        return Ok(jmap.serve(login, request).await);
    }
    let Ok(permit) = streams.try_acquire(api.peers.claimant(account), 1) else {
        let reason = "this listener has too many event streams; use the https listener";
        return Ok((StatusCode::SERVICE_UNAVAILABLE, reason).into_response());
    };
    let holding = |body: Body| {
        Body::new(body.map_frame(move |frame| {
            let _ = &permit;
            frame
        }))
    };
    Ok(jmap.serve(login, request).await.map(holding))
}
