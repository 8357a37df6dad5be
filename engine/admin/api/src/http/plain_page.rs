//! Serves the pages that the server renders for people without an account.
//!
//! Invariant: such a page runs no script, and its one style element is admitted by a nonce.

use crate::ApiError;
use axum::http::{HeaderMap, StatusCode, Uri, header};
use axum::response::{Html, IntoResponse, Response};
use estafette_directory::Language;

/// A heading and a paragraph.
pub(crate) type Notice = (&'static str, &'static str);

/// Chooses by `?lang=`, or else by the first known language in `Accept-Language`.
pub(crate) fn language_of(uri: &Uri, headers: &HeaderMap) -> Language {
    let asked = uri.query().into_iter().flat_map(|query| query.split('&'));
    let accepted = headers.get(header::ACCEPT_LANGUAGE).and_then(|value| value.to_str().ok());
    let mut tags =
        asked.filter_map(|pair| pair.strip_prefix("lang=")).chain(accepted.unwrap_or("").split(','));
    let known = |tag: &str| {
        let primary = tag.trim().split(['-', ';']).next()?;
        Language::ALL.into_iter().find(|language| primary.eq_ignore_ascii_case(language.as_str()))
    };
    tags.find_map(known).unwrap_or_default()
}

/// Responds with the HTML that `render` makes for a nonce.
pub(crate) fn respond(status: StatusCode, render: impl FnOnce(&str) -> askama::Result<String>) -> Response {
    let mut random = [0; 16];
    let nonce = getrandom::fill(&mut random).ok().map(|()| hex::encode(random));
    let Some((html, nonce)) = nonce.and_then(|nonce| Some((render(&nonce).ok()?, nonce))) else {
        return ApiError::Unexpected.into_response();
    };
    let policy = format!(
        "default-src 'none'; img-src 'self' data:; media-src 'self'; style-src 'nonce-{nonce}'; \
         form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
    );
    let headers = [
        (header::CACHE_CONTROL, "no-store"),
        (header::REFERRER_POLICY, "no-referrer"),
        (header::X_FRAME_OPTIONS, "DENY"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::CONTENT_SECURITY_POLICY, policy.as_str()),
    ];
    (status, headers, Html(html)).into_response()
}
