//! The server's public names, and the documents that announce them: MTA-STS policies and the
//! configuration of mail clients (Thunderbird, Outlook, Apple Mail and others).
//!
//! All documents are served without a login. They depend on the domain of an address and never on
//! its local part, so they do not reveal whether an account exists.

pub mod autodiscover;
mod clients;
mod logins;
mod mta_sts;
mod public;
pub(crate) mod user_agent;

#[cfg(test)]
mod tests;

pub use logins::OAuth;
pub use mta_sts::MtaStsPolicy;
pub use public::{ClientHosts, Ports, Public, Settings};

use askama::Template;
use axum::Router;
use axum::extract::{DefaultBodyLimit, State};
use axum::http::{HeaderMap, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use estafette_types::{Address, Domain};
use std::sync::Arc;

const XML: &str = "text/xml; charset=utf-8";

/// Builds the router of all documents, for a listener with TLS or behind a reverse proxy.
pub fn router(public: &Arc<Public>) -> Router {
    let mut router = autoconfig_paths()
        .route("/.well-known/mta-sts.txt", get(mta_sts::policy))
        .route(user_agent::PATH, get(user_agent::serve))
        .route("/mail/profile.mobileconfig", get(clients::apple_profile))
        .route("/autodiscover/autodiscover.json", get(autodiscover::by_query))
        .route("/autodiscover/autodiscover.json/v1.0/{address}", get(autodiscover::by_path));
    // Exchange ignores the case of paths, and its clients use all of these spellings.
    for path in [
        autodiscover::PATH,
        "/Autodiscover/Autodiscover.xml",
        "/AutoDiscover/AutoDiscover.xml",
        "/autodiscover/Autodiscover.xml",
    ] {
        router = router.route(path, post(autodiscover::settings));
    }
    router.layer(DefaultBodyLimit::max(autodiscover::REQUEST_MAX_BYTES)).with_state(Arc::clone(public))
}

/// Builds the router for a public listener without TLS. It serves Thunderbird's autoconfig, and
/// redirects every other request to HTTPS.
pub fn plain_router(public: &Arc<Public>) -> Router {
    autoconfig_paths().fallback(redirect).with_state(Arc::clone(public))
}

fn autoconfig_paths() -> Router<Arc<Public>> {
    Router::new()
        .route("/mail/config-v1.1.xml", get(clients::autoconfig))
        .route("/.well-known/autoconfig/mail/config-v1.1.xml", get(clients::autoconfig))
}

/// Redirects to the server's own name, which has a certificate even if the requested one has none.
/// Outlook follows only the status 302.
async fn redirect(State(public): State<Arc<Public>>, uri: Uri) -> Response {
    let path = uri.path_and_query().map(|path| path.as_str()).filter(|path| path.starts_with('/'));
    match public.url(path.unwrap_or("/")) {
        Some(url) => (StatusCode::FOUND, [(header::LOCATION, url)]).into_response(),
        None => StatusCode::NOT_FOUND.into_response(),
    }
}

/// Returns the name in the `Host` header, without its port and final dot.
fn host(headers: &HeaderMap) -> Option<Domain> {
    let name = headers.get(header::HOST)?.to_str().ok()?.split(':').next()?;
    Domain::parse(name.strip_suffix('.').unwrap_or(name)).ok()
}

/// Returns the domain that follows `prefix`, such as `mta-sts.`, in a host name.
fn domain_after(prefix: &str, host: &Domain) -> Option<Domain> {
    Domain::parse(host.as_str().strip_prefix(prefix)?).ok()
}

/// Parses an address that a document will repeat. XML 1.0 §2.2 excludes two characters that an
/// address may contain.
fn parse_address(text: &str) -> Option<Address> {
    Address::parse(text).ok().filter(|_| !text.contains(['\u{fffe}', '\u{ffff}']))
}

fn not_hosted() -> Response {
    (StatusCode::NOT_FOUND, "This server does not host the domain.\n").into_response()
}

fn document(media_type: &'static str, template: &impl Template) -> Response {
    match template.render() {
        Ok(text) => ([(header::CONTENT_TYPE, media_type)], text).into_response(),
        Err(error) => {
            tracing::error!(%error, "cannot render a client configuration");
            StatusCode::INTERNAL_SERVER_ERROR.into_response()
        }
    }
}
