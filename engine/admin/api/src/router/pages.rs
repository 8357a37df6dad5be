//! Answers the requests that no route has matched.

use crate::domains::{branding, languages};
use crate::{Api, ApiError, ListenerKind};
use axum::extract::State;
use axum::http::{HeaderMap, Method, Uri};
use axum::response::{IntoResponse, Redirect, Response};

/// Serves the web application on the `http` and `https` listeners.
pub(super) async fn serve(
    State(api): State<Api>,
    method: Method,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Response, ApiError> {
    match api.listener {
        // A DAV client that was given only the host name begins at the root.
        ListenerKind::Network | ListenerKind::Internet if method == "PROPFIND" && uri.path() == "/" => {
            Some(Redirect::temporary(estafette_dav_server::ROOT).into_response())
        }
        ListenerKind::Network | ListenerKind::Internet => {
            let is_read = method == Method::GET || method == Method::HEAD;
            let is_branding = is_read && uri.path().starts_with(estafette_web::BRANDING_PATH);
            let logo = is_branding.then(|| branding::logo(&api.directory(), uri.path())).flatten();
            let look = || branding::look_of_request(&api, &headers);
            let texts =
                || is_branding.then(|| languages::imported_texts(&api, uri.path(), &headers)).flatten();
            logo.or_else(texts).or_else(|| estafette_web::page(&method, &uri, &headers, &look))
        }
        ListenerKind::LocalSocket | ListenerKind::OtherNode => None,
    }
    .ok_or(ApiError::NoSuchPath)
}
