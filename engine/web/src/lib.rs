//! Serves the web application, which `app/` builds into `app/dist`.
//!
//! A release build embeds that folder. Other builds read it at each request, so that the pages can
//! change without compiling the server; there `ESTAFETTE_PAGES` may name another folder.
//!
//! The name of an asset contains a hash of its content, so browsers keep it for ever. The start page
//! answers for every URL of the application, and is never cached. The service worker, the manifest
//! and its icons keep their names from one release to the next, so browsers must ask for them again.
//!
//! The start page and the manifest get the [`Look`] of the brand that the request sees.
//!
//! The webmail puts the HTML of a message into an empty page that has a policy of its own, because a
//! frame without a URL would inherit the application's, which allows no inline style.
#![forbid(unsafe_code)]

mod brand;
mod palette;
mod texts;

pub use brand::{BRANDING_PATH, Look};
pub use palette::{Color, Palette};
pub use texts::{ImportedTexts, LanguageChoice, TextSet};

use axum::body::Body;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use std::borrow::Cow;

/// The path of JMAP's downloads, from which the HTML of a message loads its parts.
pub const PARTS_PATH: &str = "/jmap/download/";
const START_PAGE: &str = "index.html";
const MANIFEST: &str = "manifest.webmanifest";
const IMMUTABLE: &str = "public, max-age=31536000, immutable";
/// The files with fixed names, and their media types. A service worker's path bounds its scope.
const ROOT_FILES: [(&str, &str); 5] = [
    ("worker.js", "text/javascript; charset=utf-8"),
    (MANIFEST, "application/manifest+json"),
    ("icon-192.png", "image/png"),
    ("icon-512.png", "image/png"),
    ("icon-maskable.png", "image/png"),
];
/// The first segments of the paths that belong to the server, whether or not they exist.
const RESERVED: [&str; 9] =
    ["api", "assets", ".well-known", "autodiscover", "branding", "health", "mail", "metrics", "release"];
const NOT_BUILT: &str = "The web pages are not built into this program. Build it with deploy/run, or \
                         run deploy/pages before cargo build. The API is at /api/v1.\n";

/// The pages load nothing from other sites, run no inline script or style, and cannot be framed.
const SECURITY_HEADERS: [(&str, &str); 7] = [
    (
        "content-security-policy",
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; \
         media-src 'self'; frame-src 'self'; manifest-src 'self'; base-uri 'none'; form-action 'self'; \
         frame-ancestors 'none'",
    ),
    ("x-content-type-options", "nosniff"),
    ("x-frame-options", "DENY"),
    ("referrer-policy", "same-origin"),
    ("cross-origin-opener-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
    ("permissions-policy", "camera=(), microphone=(), geolocation=()"),
];

/// With this document type, an image in a table cell has no gap below it, as mail expects.
const FRAME: &str = r#"<!DOCTYPE html PUBLIC "-//W3C//DTD XHTML 1.0 Transitional//EN" ""><title></title>"#;
const FRAME_PATH: &str = "mail/frame";
const FRAME_HEADERS: [(&str, &str); 3] = [
    ("x-content-type-options", "nosniff"),
    ("x-dns-prefetch-control", "off"),
    ("referrer-policy", "no-referrer"),
];

/// The content codings of the assets, the smallest first, each with the suffix of its files. Browsers
/// offer Brotli only on secure connections.
const CODINGS: [(&str, &str); 2] = [("br", "br"), ("gzip", "gz")];

// A debug build reads the pages from the source tree, and does not embed them.
#[cfg(debug_assertions)]
use rust_embed as _;

type Content = Cow<'static, [u8]>;

/// Reads a file of the bundle.
#[cfg(not(debug_assertions))]
fn read(name: &str) -> Option<Content> {
    #[derive(rust_embed::Embed)]
    #[folder = "app/dist"]
    #[allow_missing = true]
    struct Bundle;

    Bundle::get(name).map(|file| file.data)
}

/// Reads a file of the bundle. The caller has checked that the name stays inside the folder.
#[cfg(debug_assertions)]
fn read(name: &str) -> Option<Content> {
    let built = || concat!(env!("CARGO_MANIFEST_DIR"), "/app/dist").into();
    let folder = std::env::var_os("ESTAFETTE_PAGES").unwrap_or_else(built);
    std::fs::read(std::path::Path::new(&folder).join(name)).ok().map(Cow::Owned)
}

/// Answers a request that no route has matched. Returns `None` if it is not for the application.
/// `look` is called only for the files that depend on it.
pub fn page(method: &Method, uri: &Uri, headers: &HeaderMap, look: &dyn Fn() -> Look) -> Option<Response> {
    respond(method, uri.path(), headers, look, read)
}

/// Serves a logo, whose path changes with its content. A customer has supplied the bytes, so the
/// browser must treat them as nothing but an image.
pub fn logo(bytes: Vec<u8>, media_type: &'static str) -> Response {
    let headers =
        [("content-security-policy", "default-src 'none'; sandbox"), ("x-content-type-options", "nosniff")];
    (headers, file(Cow::Owned(bytes), media_type, IMMUTABLE)).into_response()
}

fn respond(
    method: &Method,
    path: &str,
    headers: &HeaderMap,
    look: &dyn Fn() -> Look,
    read: impl Fn(&str) -> Option<Content>,
) -> Option<Response> {
    if method != Method::GET && method != Method::HEAD {
        return None;
    }
    let path = path.strip_prefix('/')?;
    if path == FRAME_PATH {
        return Some(frame());
    }
    let mut response = if let Some(name) = path.strip_prefix("assets/") {
        asset(name, headers, read)?
    } else if let Some((name, media_type)) = ROOT_FILES.into_iter().find(|(name, _)| *name == path) {
        let content = read(name)?;
        let branded = (name == MANIFEST).then(|| look().manifest(&content)).flatten();
        file(branded.map_or(content, Cow::Owned), media_type, "no-cache")
    } else if let Some(color) = color_of_sheet(path) {
        file(Cow::Owned(color.style_sheet().into_bytes()), "text/css; charset=utf-8", IMMUTABLE)
    } else if RESERVED.contains(&path.split('/').next()?) {
        return None;
    } else if let Some(content) = read(START_PAGE) {
        let html = look().start_page(&String::from_utf8_lossy(&content));
        file(Cow::Owned(html.into_bytes()), "text/html; charset=utf-8", "no-store")
    } else {
        (StatusCode::NOT_FOUND, NOT_BUILT).into_response()
    };
    for (name, value) in SECURITY_HEADERS {
        response.headers_mut().insert(HeaderName::from_static(name), HeaderValue::from_static(value));
    }
    Some(response)
}

/// The colour in a path such as `branding/0a7d55.css`.
fn color_of_sheet(path: &str) -> Option<Color> {
    Color::parse(path.strip_prefix("branding/")?.strip_suffix(".css")?)
}

/// The page for a message, which cannot run a script, send a form or load from another site.
///
/// The header holds two policies, and an image must satisfy both (CSP 3 §8.1). The first names the
/// origin and the second the path, because the server may not know its own name behind a proxy.
fn frame() -> Response {
    let policy = format!(
        "default-src 'none'; style-src 'unsafe-inline'; img-src 'self' data: blob:; \
         font-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'self'; \
         sandbox allow-same-origin allow-popups allow-popups-to-escape-sandbox, \
         img-src http://*:*{PARTS_PATH} https://*:*{PARTS_PATH} data: blob:"
    );
    let page = file(Cow::Borrowed(FRAME.as_bytes()), "text/html; charset=utf-8", "public, max-age=3600");
    (FRAME_HEADERS, [(header::CONTENT_SECURITY_POLICY, policy)], page).into_response()
}

fn asset(name: &str, headers: &HeaderMap, read: impl Fn(&str) -> Option<Content>) -> Option<Response> {
    if !name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte)) {
        return None;
    }
    let media_type = match name.rsplit_once('.')?.1 {
        "js" => "text/javascript; charset=utf-8",
        "css" => "text/css; charset=utf-8",
        "svg" => "image/svg+xml",
        _ => return None,
    };
    let mut accepted = CODINGS.into_iter().filter(|(coding, _)| accepts(headers, coding));
    let packed =
        accepted.find_map(|(coding, suffix)| Some((coding, read(&format!("assets/{name}.{suffix}"))?)));
    let (coding, packed) = packed.unzip();
    let content = packed.or_else(|| read(&format!("assets/{name}")))?;
    let mut response = file(content, media_type, IMMUTABLE);
    response.headers_mut().insert(header::VARY, HeaderValue::from_static("accept-encoding"));
    if let Some(coding) = coding {
        response.headers_mut().insert(header::CONTENT_ENCODING, HeaderValue::from_static(coding));
    }
    Some(response)
}

fn file(content: Content, media_type: &'static str, caching: &'static str) -> Response {
    ([(header::CONTENT_TYPE, media_type), (header::CACHE_CONTROL, caching)], Body::from(content))
        .into_response()
}

/// Whether `Accept-Encoding` names `wanted` with a weight above zero (RFC 9110 §12.5.3).
fn accepts(headers: &HeaderMap, wanted: &str) -> bool {
    let values = headers.get_all(header::ACCEPT_ENCODING).iter().filter_map(|value| value.to_str().ok());
    values.flat_map(|value| value.split(',')).any(|coding| {
        let (name, weight) = coding.split_once(';').unwrap_or((coding, "1"));
        name.trim().eq_ignore_ascii_case(wanted) && weight.contains(|digit| ('1'..='9').contains(&digit))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn get(path: &str, encodings: &'static str) -> Option<Response> {
        let headers = HeaderMap::from_iter([(header::ACCEPT_ENCODING, HeaderValue::from_static(encodings))]);
        respond(&Method::GET, path, &headers, &Look::default, |name| {
            (!name.contains("gone")).then_some(Cow::Borrowed(b"x"))
        })
    }

    #[test]
    fn the_start_page_answers_for_the_application_only() {
        for path in ["/", "/domains/example.org/accounts", "/apiary"] {
            let response = get(path, "").unwrap();
            assert_eq!(response.headers()[header::CACHE_CONTROL], "no-store", "{path}");
            assert!(response.headers().contains_key(header::CONTENT_SECURITY_POLICY));
        }
        for path in ["/api", "/api/v2/x", "/.well-known/x", "/assets/gone.js", "/assets/../a.js", "/assets/a"]
        {
            assert!(get(path, "gzip").is_none(), "{path}");
        }
        assert!(respond(&Method::POST, "/", &HeaderMap::new(), &Look::default, |_| None).is_none());
    }

    #[test]
    fn assets_are_compressed_for_those_who_accept_it() {
        for (encodings, expected) in [
            ("GZIP, br", Some("br")),
            ("br;q=0, GZIP;q=0.5", Some("gzip")),
            ("gzip; q=0.0", None),
            ("zstd", None),
        ] {
            let response = get("/assets/index-Ab_1.js", encodings).unwrap();
            let coding = response.headers().get(header::CONTENT_ENCODING);
            assert_eq!(coding.map(|coding| coding.to_str().unwrap()), expected, "{encodings}");
        }
    }

    #[test]
    fn a_program_without_pages_says_so() {
        let response = respond(&Method::GET, "/", &HeaderMap::new(), &Look::default, |_| None).unwrap();
        assert_eq!(response.status(), StatusCode::NOT_FOUND);
    }
}
