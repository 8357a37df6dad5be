//! Handlers for `/certificates`.
//!
//! Operators manage all certificates. Domain administrators see and request those of their domains.

use crate::http::caller::Caller;
use crate::http::extract::{JsonBody, PathParam, QueryParams};
use crate::http::paging::ShortList;
use crate::router::{Route, routes};
use crate::{ApiError, DomainApi};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_acme::Error;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_types::Domain;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListCertificates => list,
        op::RequestCertificate => request,
        op::ImportCertificate => import,
        op::DeleteCertificate => delete,
    ]
}

impl From<Error> for ApiError {
    fn from(error: Error) -> ApiError {
        match error {
            Error::Peers(error) => ApiError::Peers(error),
            Error::Invalid(_) => ApiError::invalid("certificate", "invalid-certificate", error),
            Error::Rollover { .. } => ApiError::Certificate(error, StatusCode::CONFLICT, "rollover-refused"),
            Error::Disabled => ApiError::Certificate(error, StatusCode::CONFLICT, "acme-disabled"),
            Error::NotManaged(_) | Error::NotStored(_) => {
                ApiError::Certificate(error, StatusCode::NOT_FOUND, "unknown-certificate")
            }
        }
    }
}

const LIST: ShortList<wire::Certificate> = ShortList {
    id: |one| format!("{} {:?}", one.id, one.source).as_str().into(),
    text: |one| format!("{} {} {}", one.id, one.names.join(" "), one.issuer.as_deref().unwrap_or("")),
    sorts: &[
        ("name", |one| one.id.as_str().into()),
        ("expires", |one| one.expires_ms.unwrap_or(u64::MAX).into()),
        ("state", |one| urgency(one).into()),
    ],
    order: wire::Order::Asc,
};

/// Orders certificates by their need of attention: expired, failed, then by their expiry.
fn urgency(certificate: &wire::Certificate) -> u64 {
    match certificate.state {
        wire::CertificateState::Expired => 0,
        _ if certificate.error.is_some() => 1,
        _ => certificate.expires_ms.unwrap_or(u64::MAX),
    }
}

/// Handles [`op::ListCertificates`].
async fn list(
    State(api): State<DomainApi>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::Certificate>>, ApiError> {
    let domain = match &params.domain {
        Some(name) => Some(caller.domain(&api.directory(), name)?.id),
        None => caller.require_operator(&api.directory()).map(|()| None)?,
    };
    let items = api.group.certificates.list(domain);
    Ok(Json(LIST.page(items, &params)?))
}

/// Handles [`op::RequestCertificate`].
async fn request(
    State(api): State<DomainApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::CertificateRequest>,
) -> Result<Json<wire::Page<wire::Certificate>>, ApiError> {
    let is_operator = caller.is_operator(&api.directory());
    let rollover = input.rollover.unwrap_or_default();
    if input.renew || rollover {
        caller.require_operator(&api.directory())?;
    } else if !is_operator {
        caller.domain(&api.directory(), &input.name)?;
    }
    let name =
        Domain::parse(&input.name).map_err(|error| ApiError::invalid("name", "invalid-domain", error))?;
    let certificates = &api.group.certificates;
    let by = (caller.actor, caller.origin);
    let items = match rollover {
        true => certificates.roll_over(by, &name).await?,
        false => certificates.request(by, &name, is_operator, input.renew).await?,
    };
    Ok(Json(wire::Page::complete(items)))
}

/// Handles [`op::ImportCertificate`].
async fn import(
    State(api): State<DomainApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::NewCertificate>,
) -> Result<Json<wire::Page<wire::Certificate>>, ApiError> {
    let items = api.group.certificates.import((caller.actor, caller.origin), input.chain, input.key).await?;
    Ok(Json(wire::Page::complete(items)))
}

/// Handles [`op::DeleteCertificate`].
async fn delete(
    State(api): State<DomainApi>,
    caller: Caller,
    PathParam(name): PathParam<String>,
) -> Result<Json<wire::Empty>, ApiError> {
    api.group.certificates.remove((caller.actor, caller.origin), &name).await?;
    Ok(Json(wire::Empty {}))
}
