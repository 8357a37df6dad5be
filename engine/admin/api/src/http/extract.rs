//! Extractors that reject malformed requests with the API's error body, and parsers for common
//! values.

use super::authorization::AuthorizedSubject;
use super::caller::Caller;
use super::error::Coded;
use crate::ApiError;
use axum::Json;
use axum::body::Bytes;
use axum::extract::{FromRequest, FromRequestParts, Path, Query, Request};
use axum::http::request::Parts;
use axum::http::{StatusCode, Uri};
use estafette_api_types as wire;
use estafette_directory::{
    Account, Alias, Customer, Destination, Directory, HostedDomain, PAGE_MAX, Refusal,
};
use estafette_types::{AccountId, Address, CustomerId, Domain, DomainId, LocalPart, Username};
use futures_util::future::BoxFuture;
use serde::de::DeserializeOwned;
use std::collections::HashMap;
use std::str::FromStr;
use std::sync::Arc;

/// The most entries of one list that are looked up under the lock of the directory. No stored list is
/// as long.
const LOOKUPS_MAX: usize = 10_000;

impl<S: Send + Sync> FromRequestParts<S> for Caller {
    type Rejection = ApiError;
    /// Fails in an operation that is declared to need no login.
    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Caller, ApiError> {
        parts.extensions.get().copied().ok_or(ApiError::Unexpected)
    }
}

/// The subject of the operation, on which the router has checked the caller's rights.
///
/// `T` is its record or its ID. For a domain it may also be the [`Domain`] that the path names, which
/// can be a domain alias.
pub(crate) struct Authorized<T>(pub(crate) T);

macro_rules! authorized {
    ($($type:ty: $subject:pat => $value:expr;)+) => {$(
        impl<S: Send + Sync> FromRequestParts<S> for Authorized<$type> {
            type Rejection = ApiError;
            async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, ApiError> {
                match parts.extensions.get() {
                    Some($subject) => Ok(Authorized($value)),
                    _ => Err(ApiError::Unexpected),
                }
            }
        }
    )+};
}

authorized! {
    Arc<Account>: AuthorizedSubject::Account(account) => Arc::clone(account);
    AccountId: AuthorizedSubject::Account(account) => account.id;
    Arc<Alias>: AuthorizedSubject::Alias(alias) => Arc::clone(alias);
    Arc<HostedDomain>: AuthorizedSubject::Domain(domain, _) => Arc::clone(domain);
    DomainId: AuthorizedSubject::Domain(domain, _) => domain.id;
    Domain: AuthorizedSubject::Domain(_, name) => name.clone();
    Customer: AuthorizedSubject::Customer(customer) => customer.clone();
    CustomerId: AuthorizedSubject::Customer(customer) => customer.id;
}

/// For a handler that serves accounts, domains and customers alike.
impl<S: Send + Sync> FromRequestParts<S> for Authorized<estafette_directory::Owner> {
    type Rejection = ApiError;
    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, ApiError> {
        use estafette_directory::Owner;
        Ok(Authorized(match parts.extensions.get() {
            Some(AuthorizedSubject::Account(account)) => Owner::Account(account.id),
            Some(AuthorizedSubject::Domain(domain, _)) => Owner::Domain(domain.id),
            Some(AuthorizedSubject::Customer(customer)) => Owner::Customer(customer.id),
            _ => return Err(ApiError::Unexpected),
        }))
    }
}

/// The JSON text or the file of a request, which the router has read.
#[derive(Clone)]
pub(crate) struct ReceivedBody(pub(crate) Bytes);

fn received(request: &Request) -> Result<Bytes, ApiError> {
    let ReceivedBody(bytes) = request.extensions().get().ok_or(ApiError::Unexpected)?;
    Ok(bytes.clone())
}

/// A JSON request body.
pub(crate) struct JsonBody<T>(pub(crate) T);

impl<S: Send + Sync, T: DeserializeOwned> FromRequest<S> for JsonBody<T> {
    type Rejection = ApiError;
    async fn from_request(request: Request, _: &S) -> Result<JsonBody<T>, ApiError> {
        Ok(JsonBody(Json::from_bytes(&json_text(request).await?)?.0))
    }
}

/// Checks the media type of a JSON body, and returns its text.
fn json_text(request: Request) -> BoxFuture<'static, Result<Bytes, ApiError>> {
    Box::pin(async move {
        let text = received(&request)?;
        // axum checks the media type only while it extracts a value.
        let Json(()) = Json::<()>::from_request(request.map(|_| "null".into()), &()).await?;
        Ok(text)
    })
}

/// The body of an operation whose request is declared as a file.
pub(crate) struct RawBody(pub(crate) Bytes);

impl<S: Send + Sync> FromRequest<S> for RawBody {
    type Rejection = ApiError;
    async fn from_request(request: Request, _: &S) -> Result<RawBody, ApiError> {
        received(&request).map(RawBody)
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

/// Returns one parameter of a query, whatever the type of the query is.
pub(crate) fn query_parameter(uri: &Uri, name: &str) -> Option<String> {
    Query::<HashMap<String, String>>::try_from_uri(uri).ok()?.remove(name)
}

/// The last parameter of the path. The subject of an operation is [`Authorized`] instead.
pub(crate) struct PathParam<T>(pub(crate) T);

impl<S: Send + Sync, T: FromStr> FromRequestParts<S> for PathParam<T> {
    type Rejection = ApiError;
    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<PathParam<T>, ApiError> {
        let Path(mut parameters) = Path::<Vec<(String, String)>>::from_request_parts(parts, &()).await?;
        let (name, text) = parameters.pop().ok_or(ApiError::Unexpected)?;
        text.parse().map(PathParam).map_err(|_| {
            let message = format!("the path has '{text}', which is not a valid {name}");
            Coded::new(StatusCode::BAD_REQUEST, "invalid-path", message).into()
        })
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

/// Parses the username of a new operator, reseller or support account.
pub(crate) fn new_username(text: &str) -> Result<Username, ApiError> {
    let invalid = |reason: &dyn std::fmt::Display| ApiError::invalid("username", "invalid-username", reason);
    let username = Username::parse(text).map_err(|error| invalid(&error))?;
    // The audit log and the creator of a domain name the control socket and the server in this way.
    if ["console", "system"].contains(&username.as_str()) {
        return Err(invalid(&"this name is reserved"));
    }
    Ok(username)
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
    let names: Vec<String> = names.take(LOOKUPS_MAX + 1).collect();
    check_lookups(&names)?;
    names.iter().map(|name| caller.destination(directory, name)).collect()
}

/// Refuses a list that is too long to be looked up under the lock of the directory.
pub(crate) fn check_lookups(names: &[String]) -> Result<(), Refusal> {
    if names.len() > LOOKUPS_MAX {
        return Err(Refusal::TooMany { field: "names in a request".to_owned(), max: LOOKUPS_MAX as u64 });
    }
    Ok(())
}
