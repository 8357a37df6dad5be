//! Publishes the MTA-STS policies of hosted domains (RFC 8461 §3.2, §3.3).

use crate::autoconfig::{Public, domain_after, host, not_hosted};
use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::{IntoResponse, Response};
use estafette_directory::MtaSts;
use std::sync::Arc;

/// The length of a policy ID. RFC 8461 §3.1 allows up to 32 letters and digits.
const ID_DIGITS: usize = 16;

/// The MTA-STS policy of a domain.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MtaStsPolicy {
    /// The `id` for the domain's `_mta-sts` TXT record. It is a hash of the text, so it is equal on
    /// all nodes and changes whenever the policy does.
    pub id: String,
    /// The policy file, with CRLF line ends.
    pub text: String,
}

impl MtaStsPolicy {
    pub(crate) fn new(settings: MtaSts, mut hosts: Vec<String>) -> MtaStsPolicy {
        hosts.sort();
        hosts.dedup();
        let mx: String = hosts.iter().flat_map(|host| ["mx: ", host.as_str(), "\r\n"]).collect();
        let mode = settings.mode.as_str();
        let max_age = settings.max_age_seconds;
        let text = format!("version: STSv1\r\nmode: {mode}\r\n{mx}max_age: {max_age}\r\n");
        let id = blake3::hash(text.as_bytes()).to_hex().chars().take(ID_DIGITS).collect();
        MtaStsPolicy { id, text }
    }
}

/// Serves the policy of the domain whose policy host the request names.
pub(crate) async fn policy(State(public): State<Arc<Public>>, headers: HeaderMap) -> Response {
    let domain = host(&headers).and_then(|host| domain_after("mta-sts.", &host));
    domain
        .and_then(|domain| public.mta_sts(&domain))
        .map_or_else(not_hosted, |policy| policy.text.into_response())
}
