//! Extractors that reject malformed requests with the API's error body, and parsers for common
//! values.

use super::authentication::VerifiedLogin;
use super::caller::Caller;
use super::error::ReceivedBody;
use crate::ApiError;
use axum::Json;
use axum::body::Bytes;
use axum::extract::rejection::{BytesRejection, JsonRejection, PathRejection};
use axum::extract::{FromRequest, FromRequestParts, Path, Query, Request};
use axum::http::StatusCode;
use axum::http::request::Parts;
use estafette_api_types as wire;
use estafette_delivery::user_rules::files::FILE_MAX_BYTES;
use estafette_directory::{Destination, Directory, PAGE_MAX, Refusal};
use estafette_types::{Address, DomainId, LocalPart};
use futures_util::future::BoxFuture;
use serde::de::DeserializeOwned;
use std::time::Duration;

/// The timeout for receiving a JSON body.
const BODY_TIMEOUT: Duration = Duration::from_secs(60);
/// The timeout for receiving a file.
const FILE_TIMEOUT: Duration = Duration::from_secs(570);

/// A JSON request body.
pub(crate) struct JsonBody<T>(pub(crate) T);

impl<S: Send + Sync, T: DeserializeOwned> FromRequest<S> for JsonBody<T> {
    type Rejection = ApiError;
    async fn from_request(request: Request, _: &S) -> Result<JsonBody<T>, ApiError> {
        Ok(JsonBody(Json::from_bytes(&json_text(request).await?)?.0))
    }
}

/// Receives the text of a JSON body, and then checks the login again.
fn json_text(request: Request) -> BoxFuture<'static, Result<Bytes, ApiError>> {
    Box::pin(async move {
        let login = request.extensions().get::<VerifiedLogin>().cloned();
        let reading = tokio::time::timeout(BODY_TIMEOUT, read_json(request));
        let text = reading.await.map_err(|_| ApiError::IncompleteBody)?;
        login.iter().try_for_each(VerifiedLogin::confirm)?;
        Ok(text?)
    })
}

/// Reads a JSON body, and keeps its text so that an error can name its field.
async fn read_json(request: Request) -> Result<Bytes, JsonRejection> {
    let (parts, body) = request.into_parts();
    let text = Bytes::from_request(Request::from_parts(parts.clone(), body), &()).await?;
    if let Some(received) = parts.extensions.get::<ReceivedBody>() {
        received.set(text.clone());
    }
    // axum checks the media type only while it extracts a value.
    let Json(()) = Json::<()>::from_request(Request::from_parts(parts, "null".into()), &()).await?;
    Ok(text)
}

/// An uninterpreted request body, such as an uploaded file. `MAX` is the size limit of the route.
pub(crate) struct RawBody<const MAX: usize = FILE_MAX_BYTES>(pub(crate) Bytes);

impl<S: Send + Sync, const MAX: usize> FromRequest<S> for RawBody<MAX> {
    type Rejection = ApiError;
    async fn from_request(request: Request, state: &S) -> Result<RawBody<MAX>, ApiError> {
        let too_large = |rejection: BytesRejection| match rejection.status() {
            StatusCode::PAYLOAD_TOO_LARGE => ApiError::TooLarge { limit: MAX as u64 },
            _ => ApiError::IncompleteBody,
        };
        let login = request.extensions().get::<VerifiedLogin>().cloned();
        let reading = tokio::time::timeout(FILE_TIMEOUT, Bytes::from_request(request, state));
        let body = reading.await.map_err(|_| ApiError::IncompleteBody)?.map_err(too_large)?;
        login.iter().try_for_each(VerifiedLogin::confirm)?;
        Ok(RawBody(body))
    }
}

/// The query string.
pub(crate) struct QueryParams<T>(pub(crate) T);

impl<S: Send + Sync, T: DeserializeOwned> FromRequestParts<S> for QueryParams<T> {
    type Rejection = ApiError;
    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<QueryParams<T>, ApiError> {
        Ok(QueryParams(Query::try_from_uri(&parts.uri)?.0))
    }
}

/// The parameters of the path.
pub(crate) struct PathParams<T>(pub(crate) T);

impl<S: Send + Sync, T: DeserializeOwned + Send> FromRequestParts<S> for PathParams<T> {
    type Rejection = ApiError;
    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<PathParams<T>, ApiError> {
        let path: Result<Path<T>, PathRejection> = Path::from_request_parts(parts, state).await;
        Ok(PathParams(path?.0))
    }
}

/// Returns the requested page size, within the directory's bounds.
pub(crate) fn page_limit(query: &wire::ListQuery) -> usize {
    query.limit.unwrap_or(PAGE_MAX).clamp(1, PAGE_MAX)
}

/// Checks that the request repeats the name of the object to delete.
pub(crate) fn confirm(query: &wire::ConfirmQuery, name: &str) -> Result<(), ApiError> {
    if query.confirm.eq_ignore_ascii_case(name) {
        Ok(())
    } else {
        Err(ApiError::Unconfirmed { name: name.to_owned() })
    }
}

/// Parses an address whose local part is short enough for an address that is created here.
pub(crate) fn address(field: &'static str, text: &str) -> Result<Address, ApiError> {
    let short = |address: Address| LocalPart::parse(address.local.as_str()).map(|_| address);
    Address::parse(text).and_then(short).map_err(|error| {
        ApiError::invalid(field, "invalid-address", format!("'{text}': {error}")).with("text", text)
    })
}

/// Parses a local part, or a full address whose domain is then discarded.
pub(crate) fn local_part(field: &'static str, text: &str) -> Result<LocalPart, ApiError> {
    if text.contains('@') {
        return address(field, text).map(|address| address.local);
    }
    LocalPart::parse(text).map_err(|error| {
        ApiError::invalid(field, "invalid-local-part", format!("'{text}': {error}")).with("text", text)
    })
}

/// Parses the destinations of a list. A bare local part means an address of `domain`.
pub(crate) fn destinations(
    directory: &Directory,
    caller: Caller,
    domain: Option<DomainId>,
    texts: &[String],
) -> Result<Vec<Destination>, Refusal> {
    let names = texts.iter().flat_map(|text| super::typed::names(directory, domain, text));
    names.map(|name| caller.destination(directory, &name)).collect()
}
