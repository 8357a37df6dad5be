//! The configuration of draft-ietf-mailmaint-pacc, and the TXT record that vouches for it.
//!
//! Invariant: the document has the same bytes on every node, because the record holds its digest. For
//! the same reason, a change of its layout makes every published record stale.

use crate::autoconfig::clients::{Parameters, requested_domain};
use crate::autoconfig::public::Offer;
use crate::autoconfig::{Ports, Public, not_hosted};
use axum::extract::{Query, State};
use axum::http::{HeaderMap, header};
use axum::response::{IntoResponse, Response};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use estafette_types::Domain;
use serde::Serialize;
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The first label of the host that serves the document. That of the TXT record has `_` before it.
pub(crate) const LABEL: &str = "ua-auto-config";
pub(crate) const PATH: &str = "/.well-known/user-agent-configuration.json";
const NAME_MAX_CHARS: usize = 60;

#[derive(Serialize)]
struct Configuration<'a> {
    protocols: BTreeMap<&'static str, Endpoint<'a>>,
    authentication: Authentication<'a>,
    info: Info,
}

#[derive(Serialize)]
#[serde(rename_all = "lowercase")]
enum Endpoint<'a> {
    Host(&'a str),
    Url(String),
}

#[derive(Serialize)]
struct Authentication<'a> {
    #[serde(rename = "oauth-public", skip_serializing_if = "Option::is_none")]
    oauth: Option<Issuer<'a>>,
    password: bool,
}

#[derive(Serialize)]
struct Issuer<'a> {
    issuer: &'a str,
}

#[derive(Serialize)]
struct Info {
    provider: Provider,
}

#[derive(Serialize)]
struct Provider {
    name: String,
}

/// Returns the document. It cannot name a port, so it omits a protocol that is not on its usual one.
fn render(domain: &Domain, offer: &Offer, ports: Ports) -> Option<Vec<u8>> {
    let Offer { hosts, logins } = offer;
    let url = |path: &str| Endpoint::Url(format!("https://{}{path}", hosts.web));
    let protocols = [
        ("imap", ports.imaps, 993, Endpoint::Host(&hosts.imap)),
        ("pop3", ports.pop3s, 995, Endpoint::Host(&hosts.pop)),
        ("smtp", ports.submissions, 465, Endpoint::Host(&hosts.smtp)),
        ("managesieve", ports.managesieve, 4190, Endpoint::Host(&hosts.imap)),
        ("jmap", ports.https, 443, url("/.well-known/jmap")),
        ("caldav", ports.https, 443, url("/dav/")),
        ("carddav", ports.https, 443, url("/dav/")),
    ];
    let usable = protocols.into_iter().filter(|(_, port, usual, _)| *port == Some(*usual));
    let name = hosts.service_name.clone().unwrap_or_else(|| domain.to_ascii());
    let configuration = Configuration {
        protocols: usable.map(|(protocol, _, _, endpoint)| (protocol, endpoint)).collect(),
        authentication: Authentication {
            oauth: logins.oauth.as_ref().map(|oauth| Issuer { issuer: &oauth.issuer }),
            password: logins.offers_password(),
        },
        info: Info { provider: Provider { name: name.chars().take(NAME_MAX_CHARS).collect() } },
    };
    serde_json::to_vec(&configuration).ok()
}

pub(crate) async fn serve(
    State(public): State<Arc<Public>>,
    headers: HeaderMap,
    Query(parameters): Query<Parameters>,
) -> Response {
    let domain = requested_domain(&parameters, &headers, LABEL);
    match domain.and_then(|domain| render(&domain, &public.offer_for(&domain)?, public.ports())) {
        Some(document) => ([(header::CONTENT_TYPE, "application/json")], document).into_response(),
        None => not_hosted(),
    }
}

impl Public {
    /// The text of the TXT record `_ua-auto-config` of a domain or domain alias. It is `None` unless
    /// access tokens are accepted there: the SRV records already tell a client all but the issuer.
    pub fn user_agent_record(&self, domain: &Domain) -> Option<String> {
        let offer = self.offer_for(domain).filter(|offer| offer.logins.oauth.is_some())?;
        let digest = Sha256::digest(render(domain, &offer, self.ports())?);
        Some(format!("v=UAAC1; a=sha256; d={}", BASE64_STANDARD.encode(digest)))
    }
}
