//! Serves the pages that the server renders for people without an account.
//!
//! Invariant: such a page runs no script, and its one style element is admitted by a nonce.

use crate::ApiError;
use axum::http::{HeaderMap, StatusCode, Uri, header};
use axum::response::{Html, IntoResponse, Response};
use estafette_delivery::generated::{Texts, available, languages, translate};
use estafette_directory::{Directory, Language};

/// The most entries of `Accept-Language` that are read.
const RANGES_MAX: usize = 32;

/// A heading and a paragraph.
pub(crate) type Notice = (String, String);

/// The texts of a page. The templates escape them, because an operator may have imported them.
pub(crate) struct PageTexts {
    texts: Texts,
    pub(crate) language: Language,
    /// The tags and the names of the other languages.
    pub(crate) others: Vec<(Language, String)>,
}

impl PageTexts {
    /// Chooses the language by `?lang=`, or else by `Accept-Language`.
    pub(crate) fn for_request(directory: &Directory, uri: &Uri, headers: &HeaderMap) -> PageTexts {
        let query = uri.query().into_iter().flat_map(|query| query.split('&'));
        let asked = query.filter_map(|pair| pair.strip_prefix("lang=")).chain(accepted(headers));
        let chosen = asked.filter_map(|tag| tag.parse().ok()).find_map(|tag| available(directory, tag));
        PageTexts::of(directory, chosen.unwrap_or_default())
    }

    pub(crate) fn of(directory: &Directory, language: Language) -> PageTexts {
        let others = languages(directory).into_iter().filter(|(tag, _)| *tag != language);
        let others = others.map(|(tag, name)| (tag, name.to_owned())).collect();
        PageTexts { texts: Texts::of(directory, language), language, others }
    }

    pub(crate) fn get(&self, id: &str) -> String {
        translate(&self.texts, id, &[])
    }

    /// Returns the messages `ID-title` and `ID`.
    pub(crate) fn notice(&self, id: &str) -> Notice {
        (self.get(&format!("{id}-title")), self.get(id))
    }
}

/// Returns the tags of `Accept-Language`, beginning with the highest weight (RFC 9110 §12.5.4).
fn accepted(headers: &HeaderMap) -> Vec<&str> {
    let value = headers.get(header::ACCEPT_LANGUAGE).and_then(|value| value.to_str().ok());
    let mut ranges = Vec::new();
    for range in value.unwrap_or("").split(',').take(RANGES_MAX) {
        let (tag, weight) = range.split_once(';').unwrap_or((range, "q=1"));
        let weight = weight.split_once('=').and_then(|(_, number)| number.trim().parse::<f32>().ok());
        if let Some(weight) = weight.filter(|weight| *weight > 0.0) {
            ranges.push((tag.trim(), weight));
        }
    }
    ranges.sort_by(|(_, a), (_, b)| b.total_cmp(a));
    ranges.into_iter().map(|(tag, _)| tag).collect()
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
