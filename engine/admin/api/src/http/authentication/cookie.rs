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

/// The hash of the request's session token. The `https` listener ignores the cookie without the
/// prefix, which a network attacker or a sibling host could have set.
pub(crate) fn token_hash(api: &Api, headers: &HeaderMap) -> Option<TokenHash> {
    let plain = || value(headers, PLAIN_NAME).filter(|_| api.listener != ListenerKind::Internet);
    value(headers, SECURE_NAME).or_else(plain).map(|token| *blake3::hash(token).as_bytes())
}

/// Returns the headers that store a token in the browser: for `max_age` seconds, or else until the
/// browser is closed.
pub(crate) fn set(api: &Api, request: &HeaderMap, token: &str, max_age: Option<u64>) -> HeaderMap {
    // Behind a proxy that terminates TLS, only the browser knows the scheme.
    let is_secure = api.listener == ListenerKind::Internet
        || request.get(header::ORIGIN).is_some_and(|origin| origin.as_bytes().starts_with(b"https://"));
    let (name, secure) = if is_secure { (SECURE_NAME, "; Secure") } else { (PLAIN_NAME, "") };
    let age = max_age.map(|seconds| format!("; Max-Age={seconds}")).unwrap_or_default();
    let cookie =
        HeaderValue::try_from(format!("{name}={token}; Path=/; HttpOnly; SameSite=Strict{secure}{age}"));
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
