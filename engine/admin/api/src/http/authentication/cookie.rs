//! The session cookie, and the protection against cross-site request forgery.
//!
//! Three independent checks stop a forged request: the cookie is `SameSite=Strict`, the browser's
//! `Sec-Fetch-Site` or `Origin` must name this site, and a request that changes something must have
//! a header that another site cannot add, because no CORS preflight allows it.

use crate::{Api, ApiError, ListenerKind};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue, Method, header};
use estafette_auth::TokenHash;
use estafette_auth::request::cookie;

/// The prefix binds the cookie to this host and to HTTPS (RFC 6265bis §4.1.3.2).
const SECURE_NAME: &str = "__Host-estafette";
const PLAIN_NAME: &str = "estafette";
/// The names of the cookie that holds a sign-in while the browser is at an identity provider.
const FLOW_NAMES: [&str; 2] = ["__Host-estafette-oidc", "estafette-oidc"];

/// Whether the request has the header that only a script of this site can add.
pub(crate) fn is_application(headers: &HeaderMap) -> bool {
    headers.get("x-requested-with").is_some_and(|value| value == "estafette")
}

fn is_safe(parts: &Parts) -> bool {
    matches!(parts.method, Method::GET | Method::HEAD)
}

/// Requires [`is_application`] of a request that changes something.
pub(crate) fn require_application(parts: &Parts) -> Result<(), ApiError> {
    reject_cross_site(parts)?;
    if is_safe(parts) || is_application(&parts.headers) { Ok(()) } else { Err(ApiError::CrossSiteRequest) }
}

/// Rejects a change that the browser attributes to another site. Browsers attach cookies and cached
/// Basic credentials to such requests.
pub(crate) fn reject_cross_site(parts: &Parts) -> Result<(), ApiError> {
    let value = |name| parts.headers.get(name).map(HeaderValue::as_bytes);
    let is_own = match (value("sec-fetch-site"), value("origin")) {
        (Some(site), _) => matches!(site, b"same-origin" | b"none"),
        // Without TLS, browsers send only `Origin`.
        (None, Some(origin)) => {
            let host = origin.strip_prefix(b"https://").or_else(|| origin.strip_prefix(b"http://"));
            host.zip(value("host")).is_some_and(|(origin, host)| origin.eq_ignore_ascii_case(host))
        }
        (None, None) => true,
    };
    if is_own || is_safe(parts) { Ok(()) } else { Err(ApiError::CrossSiteRequest) }
}

fn value<'a>(headers: &'a HeaderMap, wanted: &str) -> Option<&'a [u8]> {
    headers.get_all(header::COOKIE).into_iter().find_map(|line| cookie(line.as_bytes(), wanted))
}

pub(crate) fn is_present(headers: &HeaderMap) -> bool {
    value(headers, SECURE_NAME).or_else(|| value(headers, PLAIN_NAME)).is_some()
}

/// Reads a cookie by its secure or its plain name. The `https` listener ignores the cookie without the
/// prefix, which a network attacker or a sibling host could have set.
fn read<'a>(api: &Api, headers: &'a HeaderMap, [secure, plain]: [&str; 2]) -> Option<&'a [u8]> {
    value(headers, secure)
        .or_else(|| value(headers, plain).filter(|_| api.listener != ListenerKind::Internet))
}

/// The hash of the request's session token.
pub(crate) fn token_hash(api: &Api, headers: &HeaderMap) -> Option<TokenHash> {
    read(api, headers, [SECURE_NAME, PLAIN_NAME]).map(|token| *blake3::hash(token).as_bytes())
}

/// The value that [`set_flow`] has stored in the browser.
pub(crate) fn flow<'a>(api: &Api, headers: &'a HeaderMap) -> Option<&'a [u8]> {
    read(api, headers, FLOW_NAMES)
}

/// Like [`set`], for a sign-in at an identity provider. A browser may withhold a `Strict` cookie on its
/// return from another site.
pub(crate) fn set_flow(api: &Api, request: &HeaderMap, sealed: &str, max_age: u64) -> HeaderMap {
    write(api, request, (FLOW_NAMES, "Lax"), sealed, Some(max_age))
}

/// Returns the headers that store a token in the browser: for `max_age` seconds, or else until the
/// browser is closed.
pub(crate) fn set(api: &Api, request: &HeaderMap, token: &str, max_age: Option<u64>) -> HeaderMap {
    write(api, request, ([SECURE_NAME, PLAIN_NAME], "Strict"), token, max_age)
}

fn write(
    api: &Api,
    request: &HeaderMap,
    ([secure_name, plain_name], same_site): ([&str; 2], &str),
    token: &str,
    max_age: Option<u64>,
) -> HeaderMap {
    // Behind a proxy that terminates TLS, only the browser knows the scheme.
    let is_secure = api.listener == ListenerKind::Internet
        || request.get(header::ORIGIN).is_some_and(|origin| origin.as_bytes().starts_with(b"https://"));
    let (name, secure) = if is_secure { (secure_name, "; Secure") } else { (plain_name, "") };
    let age = max_age.map(|seconds| format!("; Max-Age={seconds}")).unwrap_or_default();
    let cookie =
        HeaderValue::try_from(format!("{name}={token}; Path=/; HttpOnly; SameSite={same_site}{secure}{age}"));
    let no_store = (header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    cookie.into_iter().map(|cookie| (header::SET_COOKIE, cookie)).chain([no_store]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cookie_is_found_among_others() {
        let line =
            HeaderValue::from_bytes(b"a=\xff; estafette2=x;__Host-estafette=one ; estafette=two;;").unwrap();
        let headers = HeaderMap::from_iter([(header::COOKIE, line)]);
        assert_eq!(value(&headers, SECURE_NAME), Some(&b"one"[..]));
        assert_eq!(value(&headers, PLAIN_NAME), Some(&b"two"[..]));
        assert!(!is_present(&HeaderMap::new()));
    }
}
