//! Refuses the requests that a browser makes for an image, a font or another subresource.
//!
//! The HTML of a message is shown on the server's own origin, so its requests carry the reader's
//! session. Of the paths that take a login, only the download of a message part may be an image.

use crate::ApiError;
use axum::extract::Request;
use axum::middleware::Next;
use axum::response::Response;
use estafette_api_types::operations::{Operation, ShowMetrics};

/// Middleware that checks `Sec-Fetch-Dest` (W3C Fetch Metadata §2.1).
pub(super) async fn refuse(request: Request, next: Next) -> Result<Response, ApiError> {
    let path = request.uri().path();
    let is_protected = (super::is_service(request.uri()) || path == ShowMetrics::declaration().path)
        && !path.starts_with(estafette_web::PARTS_PATH);
    let destination = request.headers().get("sec-fetch-dest");
    if is_protected
        && destination
            .is_some_and(|name| !matches!(name.as_bytes(), b"" | b"empty" | b"document" | b"iframe"))
    {
        return Err(ApiError::CrossSiteRequest);
    }
    Ok(next.run(request).await)
}
