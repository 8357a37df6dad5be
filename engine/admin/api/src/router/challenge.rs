//! Tells a client how to log in: the challenges of a 401, and the metadata to which the Bearer challenge
//! refers (RFC 6750 §3, RFC 9728).
//!
//! Invariant: both follow from the URL of the request, and never from an account.

use crate::http::authentication::{cookie, host};
use crate::{Api, ListenerKind};
use axum::extract::{Request, State};
use axum::http::uri::Authority;
use axum::http::{HeaderMap, HeaderValue, StatusCode, Uri, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router};
use estafette_domain_setup::autoconfig::OAuth;
use serde::Serialize;

/// The path of a resource's metadata is this, followed by the path of the resource (RFC 9728 §3.1).
const METADATA_PATH: &str = "/.well-known/oauth-protected-resource";
/// The longest URL in a challenge. A reverse proxy commonly takes only 4 KiB of response headers.
const METADATA_URL_MAX_BYTES: usize = 1024;
const BEARER: &str = "Bearer realm=\"Estafette\"";

/// The metadata of a protected resource (RFC 9728 §2).
#[derive(Serialize)]
struct Metadata {
    resource: String,
    authorization_servers: [String; 1],
    scopes_supported: Vec<String>,
    bearer_methods_supported: [&'static str; 1],
}

pub(super) fn routes() -> Router<Api> {
    Router::new()
        .route(METADATA_PATH, get(metadata))
        .route(&format!("{METADATA_PATH}/{{*path}}"), get(metadata))
}

/// The identity provider to which the clients of a resource are sent.
fn oauth_for(api: &Api, host: &str, path: &str) -> Option<OAuth> {
    if super::jmap::owns(path) || super::dav::owns(path) {
        api.public.oauth_at(host)
    } else {
        api.public.api_oauth_at(host)
    }
}

/// The scheme and the authority that the client has used. False headers mislead only their sender.
fn origin(api: &Api, headers: &HeaderMap) -> Option<String> {
    let authority = Authority::try_from(headers.get(header::HOST)?.as_bytes()).ok()?;
    let is_forwarded = headers.get("x-forwarded-proto").is_some_and(|scheme| scheme == "https");
    let scheme = if api.listener == ListenerKind::Internet || is_forwarded { "https" } else { "http" };
    (!authority.as_str().contains('@')).then(|| format!("{scheme}://{authority}"))
}

fn path_and_query(uri: &Uri) -> &str {
    uri.path_and_query().map_or("", |target| target.as_str())
}

/// Describes the resource below [`METADATA_PATH`], whether or not it exists. A client checks that the
/// answer names exactly the URL that it has requested (RFC 9728 §3.3).
async fn metadata(State(api): State<Api>, uri: Uri, headers: HeaderMap) -> Response {
    let describe = || {
        let target = path_and_query(&uri).strip_prefix(METADATA_PATH)?;
        let resource =
            if target.is_empty() { Uri::default() } else { target.parse().ok().filter(super::is_service)? };
        let oauth = oauth_for(&api, host(&headers), resource.path())?;
        Some(Metadata {
            resource: origin(&api, &headers)? + target,
            authorization_servers: [oauth.issuer],
            scopes_supported: oauth.scopes,
            bearer_methods_supported: ["header"],
        })
    };
    // JMAP applications run on other sites.
    let open = [(header::ACCESS_CONTROL_ALLOW_ORIGIN, "*")];
    match describe() {
        Some(metadata) => (open, Json(metadata)).into_response(),
        None => {
            (StatusCode::NOT_FOUND, open, "No identity provider is announced for this URL.\n").into_response()
        }
    }
}

/// What the challenges depend on, kept while the request is served.
struct Asked {
    uri: Uri,
    host: String,
    origin: Option<String>,
    has_token: bool,
    is_from_pages: bool,
}

impl Asked {
    fn of(api: &Api, request: &Request) -> Asked {
        let headers = request.headers();
        let scheme = headers.get(header::AUTHORIZATION).and_then(|value| value.as_bytes().get(..7));
        Asked {
            uri: request.uri().clone(),
            host: host(headers).to_owned(),
            origin: origin(api, headers),
            has_token: scheme.is_some_and(|scheme| scheme.eq_ignore_ascii_case(b"bearer ")),
            is_from_pages: cookie::is_application(headers) || cookie::is_present(headers),
        }
    }

    /// The URL of the resource's metadata, if it fits a quoted string as it is.
    fn metadata_url(&self) -> Option<String> {
        let url = format!("{}{METADATA_PATH}{}", self.origin.as_ref()?, path_and_query(&self.uri));
        let is_plain = url.bytes().all(|byte| byte.is_ascii_graphic() && !b"\"\\".contains(&byte));
        (is_plain && url.len() <= METADATA_URL_MAX_BYTES).then_some(url)
    }

    fn bearer(&self, oauth: Option<&OAuth>) -> HeaderValue {
        let parameters = [
            ("error", self.has_token.then(|| "invalid_token".to_owned())),
            ("scope", oauth.map(|oauth| oauth.token_scope.clone()).filter(|scope| !scope.is_empty())),
            ("resource_metadata", oauth.and_then(|_| self.metadata_url())),
        ];
        let mut text = BEARER.to_owned();
        text.extend(
            parameters.into_iter().filter_map(|(name, value)| Some(format!(", {name}=\"{}\"", value?))),
        );
        HeaderValue::try_from(text).unwrap_or(HeaderValue::from_static(BEARER))
    }

    /// Returns the challenges in order of preference. `basic` is that of the handler.
    fn challenges(&self, api: &Api, basic: HeaderValue) -> Vec<HeaderValue> {
        let is_service = super::is_service(&self.uri);
        let oauth = oauth_for(api, &self.host, self.uri.path()).filter(|_| is_service);
        let bearer = self.bearer(oauth.as_ref());
        if self.has_token || self.is_from_pages {
            // A browser would answer Basic with its own password dialog.
            vec![bearer]
        } else if oauth.is_some_and(|oauth| oauth.is_required) {
            // App passwords remain valid, and many DAV clients send one only after this challenge.
            vec![bearer, basic]
        } else if is_service && api.auth.offers_bearer(Some(&self.host)) {
            // Some clients read only the first challenge (RFC 9110 §11.3).
            vec![basic, bearer]
        } else {
            vec![basic]
        }
    }
}

/// Middleware that completes the challenges of a response.
pub(super) async fn complete(State(api): State<Api>, request: Request, next: Next) -> Response {
    // The node that has the client's connection does it.
    if api.listener == ListenerKind::OtherNode {
        return next.run(request).await;
    }
    let asked = Asked::of(&api, &request);
    let mut response = next.run(request).await;
    if let Some(basic) = response.headers_mut().remove(header::WWW_AUTHENTICATE) {
        for challenge in asked.challenges(&api, basic) {
            response.headers_mut().append(header::WWW_AUTHENTICATE, challenge);
        }
    }
    response
}
