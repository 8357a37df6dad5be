//! Handlers for `/domains/{domain}/signature`.

use crate::accounts::deleted;
use crate::http::caller::Caller;
use crate::http::extract::{Authorized, JsonBody};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{HostingChange, SIGNATURE_MAX_BYTES, SignatureTemplate};
use estafette_types::DomainId;

/// The placeholders that the webmail fills.
const PLACEHOLDERS: [&str; 5] = ["name", "address", "domain", "writer", "signature"];

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowSignatureTemplate => show,
        op::SetSignatureTemplate => set,
    ]
}

/// Refuses a text that is too long, and a word in braces that would leave with every message unfilled.
fn check(text: &str) -> Result<(), ApiError> {
    if text.len() > SIGNATURE_MAX_BYTES {
        let message = format!("a signature template has at most {} KiB", SIGNATURE_MAX_BYTES / 1024);
        return Err(ApiError::invalid("text", "signature-too-long", message));
    }
    let is_word = |name: &str| !name.is_empty() && name.chars().all(|c| c.is_alphabetic() || c == '_');
    let mut names = text.split('{').skip(1).filter_map(|rest| Some(rest.split_once('}')?.0));
    match names.find(|name| is_word(name) && !PLACEHOLDERS.contains(name)) {
        Some(name) => {
            let message = format!("{{{name}}} is no placeholder; use {{{}}}", PLACEHOLDERS.join("}, {"));
            Err(ApiError::invalid("text", "signature-placeholder", message))
        }
        None => Ok(()),
    }
}

fn describe(api: &Api, domain: DomainId) -> wire::SignatureTemplate {
    let stored = api.directory().signature_template(domain).cloned();
    stored.map(|one| wire::SignatureTemplate { text: one.text, is_html: one.is_html }).unwrap_or_default()
}

/// Handles [`op::ShowSignatureTemplate`].
async fn show(
    State(api): State<Api>,
    Authorized(domain): Authorized<DomainId>,
) -> Result<Json<wire::SignatureTemplate>, ApiError> {
    Ok(Json(describe(&api, domain)))
}

/// Handles [`op::SetSignatureTemplate`].
async fn set(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<DomainId>,
    JsonBody(input): JsonBody<wire::SignatureTemplate>,
) -> Result<Json<wire::SignatureTemplate>, ApiError> {
    let text = input.text.trim_end().replace("\r\n", "\n");
    check(&text)?;
    let template = (!text.is_empty()).then_some(SignatureTemplate { text, is_html: input.is_html });
    deleted::change(&api, caller, HostingChange::Signature { domain, template }).await?;
    Ok(Json(describe(&api, domain)))
}
