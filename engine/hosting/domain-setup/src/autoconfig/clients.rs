//! Thunderbird's autoconfig (draft-ietf-mailmaint-autoconfig) and Apple's configuration profile.

use crate::autoconfig::public::Offer;
use crate::autoconfig::{
    ClientHosts, Ports, Public, XML, document, domain_after, host, not_hosted, parse_address,
};
use askama::Template;
use axum::extract::{Query, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use estafette_types::Domain;
use serde::Deserialize;
use std::sync::Arc;

const PROFILE: &str = "application/x-apple-aspen-config";

#[derive(Deserialize)]
pub(crate) struct Parameters {
    emailaddress: Option<String>,
}

#[derive(Template)]
#[template(path = "autoconfig.xml")]
struct Autoconfig<'a> {
    domain: &'a str,
    hosts: &'a ClientHosts,
    ports: Ports,
    dav_url: Option<String>,
    /// The values of `<authentication>` for the mail protocols and for DAV, in order of preference.
    mail_logins: Vec<&'static str>,
    dav_logins: Vec<&'static str>,
    /// The issuer and the scopes. A client finds the endpoints, and registers itself, through the issuer.
    oauth: Option<(&'a str, String)>,
}

#[derive(Template)]
#[template(path = "profile.xml")]
struct Profile<'a> {
    address: &'a str,
    hosts: &'a ClientHosts,
    incoming_host: &'a str,
    incoming_type: &'a str,
    incoming_port: u16,
    outgoing_port: u16,
    profile_uuid: String,
    account_uuid: String,
    https_port: Option<u16>,
    dav_accounts: [(&'a str, String); 2],
    /// A profile can name no issuer, so its description says which password works.
    needs_app_password: bool,
}

/// Returns the domain that a request is about, whose host name may begin with `label`. The address takes
/// precedence, because Thunderbird also asks the domain of the MX host about the provider's other domains.
pub(crate) fn requested_domain(parameters: &Parameters, headers: &HeaderMap, label: &str) -> Option<Domain> {
    match parameters.emailaddress.as_deref().and_then(|address| address.rsplit_once('@')) {
        Some((_, domain)) => Domain::parse(domain.trim()).ok(),
        None => host(headers).map(|host| domain_after(&format!("{label}."), &host).unwrap_or(host)),
    }
}

/// Serves autoconfig. OAuth comes first, because a client skips a method that it cannot use.
pub(crate) async fn autoconfig(
    State(public): State<Arc<Public>>,
    headers: HeaderMap,
    Query(parameters): Query<Parameters>,
) -> Response {
    let Some(domain) = requested_domain(&parameters, &headers, "autoconfig") else { return not_hosted() };
    let Some(Offer { hosts, logins }) = public.offer_for(&domain) else { return not_hosted() };
    let methods = |password: &'static str| -> Vec<&'static str> {
        let token = logins.oauth.is_some().then_some("OAuth2");
        token.into_iter().chain(logins.offers_password().then_some(password)).collect()
    };
    let oauth = logins.oauth.as_ref().map(|oauth| {
        // Without a refresh token, the user would have to sign in whenever an access token expires.
        let offline =
            if oauth.scopes.iter().any(|scope| scope == "offline_access") { "" } else { " offline_access" };
        (oauth.issuer.as_str(), oauth.scopes.join(" ") + offline)
    });
    document(
        XML,
        &Autoconfig {
            domain: &domain.to_ascii(),
            hosts: &hosts,
            ports: public.ports(),
            dav_url: public.url_at(&hosts.web, "/dav/"),
            mail_logins: methods("password-cleartext"),
            dav_logins: methods("http-basic"),
            oauth,
        },
    )
}

/// Serves a profile for iOS and macOS. The device asks for the user's name and password when it
/// installs the profile.
pub(crate) async fn apple_profile(
    State(public): State<Arc<Public>>,
    Query(parameters): Query<Parameters>,
) -> Response {
    // A `+` in an address that was typed into the URL arrives as a space.
    let text = parameters.emailaddress.unwrap_or_default().trim().replace(' ', "+");
    let Some(address) = parse_address(&text) else {
        let hint = "Add your address to the URL: ?emailaddress=name@example.org\n";
        return (StatusCode::BAD_REQUEST, hint).into_response();
    };
    let Some(Offer { hosts, logins }) = public.offer_for(&address.domain) else { return not_hosted() };
    let ports = public.ports();
    let address = address.to_string();
    let imap = ports.imaps.map(|port| ("EmailTypeIMAP", port));
    let incoming = imap.or(ports.pop3s.map(|port| ("EmailTypePOP", port)));
    let Some(((incoming_type, incoming_port), outgoing_port)) =
        incoming.zip(ports.submissions.or(ports.submission))
    else {
        return (StatusCode::NOT_FOUND, "This server announces no ports for mail clients.\n").into_response();
    };
    let profile = Profile {
        address: &address,
        hosts: &hosts,
        incoming_host: if imap.is_some() { &hosts.imap } else { &hosts.pop },
        incoming_type,
        incoming_port,
        outgoing_port,
        profile_uuid: uuid("profile", &address),
        account_uuid: uuid("account", &address),
        https_port: ports.https,
        dav_accounts: ["CardDAV", "CalDAV"].map(|protocol| (protocol, uuid(protocol, &address))),
        needs_app_password: logins.needs_app_password,
    };
    let download = [(header::CONTENT_DISPOSITION, "attachment; filename=\"mail.mobileconfig\"")];
    (download, document(PROFILE, &profile)).into_response()
}

/// Derives a version 8 UUID (RFC 9562 §5.8) from the address, so that a second download replaces the
/// installed profile instead of adding an account.
fn uuid(purpose: &str, address: &str) -> String {
    let hash = blake3::hash(format!("{purpose} {}", address.to_lowercase()).as_bytes());
    let [a, b, c, d, e, f, version, h, variant, j, k, l, m, n, o, p, ..] = *hash.as_bytes();
    let version = (version & 0x0f) | 0x80;
    let variant = (variant & 0x3f) | 0x80;
    let groups: [&[u8]; 5] = [&[a, b, c, d], &[e, f], &[version, h], &[variant, j], &[k, l, m, n, o, p]];
    groups.map(hex::encode_upper).join("-")
}
