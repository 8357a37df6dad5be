//! Autodiscover: the XML protocols of Outlook (MS-OXDSCLI) and of ActiveSync (MS-ASCMD §2.2.1.1), and
//! the JSON request that locates a protocol. None of them can name an OAuth issuer.
//!
//! The parser expands no entities other than the predefined ones, and does not recurse.

use crate::autoconfig::public::Offer;
use crate::autoconfig::{Ports, Public, XML, document, parse_address};
use askama::Template;
use axum::Json;
use axum::body::Bytes;
use axum::extract::{Path, RawQuery, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use estafette_types::Address;
use percent_encoding::percent_decode_str;
use quick_xml::Reader;
use quick_xml::escape::resolve_xml_entity;
use quick_xml::events::Event;
use std::collections::BTreeMap;
use std::sync::Arc;

/// The maximum size of a request. Outlook's have about 400 bytes.
pub const REQUEST_MAX_BYTES: usize = 16 * 1024;
pub(crate) const PATH: &str = "/autodiscover/autodiscover.xml";
const OUTLOOK_SCHEMA: &str = "//schemas.microsoft.com/exchange/autodiscover/outlook/responseschema/2006a";
const MOBILESYNC_SCHEMA: &str =
    "//schemas.microsoft.com/exchange/autodiscover/mobilesync/responseschema/2006";
const NOT_HOSTED: &str = "This server does not host the domain.";

/// The schema of the response that a client accepts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Schema {
    /// The settings of IMAP, POP3 and SMTP.
    Outlook,
    /// The URL of ActiveSync.
    MobileSync,
    /// One that this server does not have.
    Other,
}

/// An Autodiscover request (MS-OXDSCLI §2.2.3).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// The address whose settings the client wants.
    pub address: Address,
    /// The response that the client accepts. It is that of Outlook if the request names none.
    pub schema: Schema,
}

impl Request {
    /// Parses a request in UTF-8. Returns `None` if it is malformed or too large, has a document
    /// type declaration, or names no valid address.
    pub fn parse(body: &[u8]) -> Option<Request> {
        let text = str::from_utf8(body).ok().filter(|text| text.len() <= REQUEST_MAX_BYTES)?;
        let mut reader = Reader::from_str(text.trim_start_matches('\u{feff}'));
        let mut address = None;
        let mut schema = None;
        let mut content = String::new();
        // Every event but the last consumes input.
        for _ in 0..=text.len() {
            match reader.read_event().ok()? {
                Event::Start(_) => content.clear(),
                Event::Text(text) => content.push_str(&text),
                Event::CData(text) => content.push_str(&text),
                Event::GeneralRef(reference) => match reference.resolve_char_ref().ok()? {
                    Some(character) => content.push(character),
                    None => content.push_str(resolve_xml_entity(&reference)?),
                },
                Event::End(end) => {
                    let name = end.local_name();
                    let value = std::mem::take(&mut content);
                    let name: &str = name.as_ref();
                    if name.eq_ignore_ascii_case("EMailAddress") {
                        address = Some(parse_address(value.trim())?);
                    } else if name.eq_ignore_ascii_case("AcceptableResponseSchema") {
                        schema = Some(value.trim().to_ascii_lowercase());
                    }
                }
                Event::DocType(_) => return None,
                Event::Eof => break,
                _ => {}
            }
        }
        let schema = match schema {
            None => Schema::Outlook,
            Some(name) if name.ends_with(OUTLOOK_SCHEMA) => Schema::Outlook,
            Some(name) if name.ends_with(MOBILESYNC_SCHEMA) => Schema::MobileSync,
            Some(_) => Schema::Other,
        };
        Some(Request { address: address?, schema })
    }
}

#[derive(Template)]
#[template(path = "autodiscover.xml")]
struct Settings<'a> {
    address: &'a str,
    /// The type, host name, port and encryption of each protocol, in order of preference.
    protocols: Vec<(&'static str, &'a str, u16, &'static str)>,
}

#[derive(Template)]
#[template(path = "autodiscover_mobilesync.xml")]
struct MobileSync<'a> {
    address: &'a str,
    url: &'a str,
}

/// An error, which is sent with the HTTP status 200 (MS-OXDSCLI §2.2.4.1.1.3).
#[derive(Template)]
#[template(path = "autodiscover_error.xml")]
struct Failure {
    code: u16,
    message: &'static str,
}

/// Answers an XML request.
pub(crate) async fn settings(State(public): State<Arc<Public>>, body: Bytes) -> Response {
    let failure = |code, message| document(XML, &Failure { code, message });
    let Some(Request { address, schema }) = Request::parse(&body) else {
        return failure(600, "Invalid Request");
    };
    let gateway = match (schema, public.activesync_url()) {
        (Schema::Outlook, _) => None,
        (Schema::MobileSync, Some(url)) => Some(url),
        (Schema::MobileSync | Schema::Other, _) => return failure(601, "Provider is not available"),
    };
    let Some(Offer { hosts, .. }) = public.offer_for(&address.domain) else {
        return failure(500, NOT_HOSTED);
    };
    if let Some(url) = gateway {
        return document(XML, &MobileSync { address: &address.to_string(), url: &url });
    }
    let imap = hosts.imap.as_str();
    let pop = hosts.pop.as_str();
    let smtp = hosts.smtp.as_str();
    let Ports { imaps, pop3s, submissions, submission, .. } = public.ports();
    // For Outlook, "SSL" means implicit TLS and "TLS" means STARTTLS.
    let protocols = [
        imaps.map(|port| ("IMAP", imap, port, "SSL")),
        pop3s.map(|port| ("POP3", pop, port, "SSL")),
        submissions
            .map(|port| ("SMTP", smtp, port, "SSL"))
            .or(submission.map(|port| ("SMTP", smtp, port, "TLS"))),
    ];
    let protocols = protocols.into_iter().flatten().collect();
    document(XML, &Settings { address: &address.to_string(), protocols })
}

/// Answers `autodiscover.json?Email=…&Protocol=…`.
pub(crate) async fn by_query(State(public): State<Arc<Public>>, RawQuery(query): RawQuery) -> Response {
    let query = query.unwrap_or_default();
    locate(&public, &parameter(&query, "Email"), &parameter(&query, "Protocol"))
}

/// Answers `autodiscover.json/v1.0/ADDRESS?Protocol=…`.
pub(crate) async fn by_path(
    State(public): State<Arc<Public>>,
    Path(address): Path<String>,
    RawQuery(query): RawQuery,
) -> Response {
    locate(&public, &address, &parameter(&query.unwrap_or_default(), "Protocol"))
}

/// Returns the value of a query parameter, whose name may have any case; empty if it is absent.
fn parameter(query: &str, name: &str) -> String {
    let mut pairs = query.split('&').filter_map(|pair| pair.split_once('='));
    let value = pairs.find(|(key, _)| key.eq_ignore_ascii_case(name)).map_or("", |(_, value)| value);
    percent_decode_str(value).decode_utf8_lossy().into_owned()
}

/// Points the client at the XML protocol, or at the ActiveSync gateway.
fn locate(public: &Public, address: &str, protocol: &str) -> Response {
    let error = |status: StatusCode, code: &str, message: &str| {
        (status, Json(BTreeMap::from([("ErrorCode", code), ("ErrorMessage", message)]))).into_response()
    };
    let known = [("AutodiscoverV1", public.url(PATH)), ("ActiveSync", public.activesync_url())];
    let offered: BTreeMap<&str, String> =
        known.into_iter().filter_map(|(name, url)| Some((name, url?))).collect();
    let Some((name, url)) = offered.iter().find(|(name, _)| protocol.eq_ignore_ascii_case(name)) else {
        let names: Vec<&str> = offered.keys().copied().collect();
        let message = format!("The supported protocols are: {}.", names.join(", "));
        return error(StatusCode::BAD_REQUEST, "InvalidProtocol", &message);
    };
    if !Address::parse(address).is_ok_and(|address| public.hosts(&address.domain)) {
        return error(StatusCode::NOT_FOUND, "InvalidUser", NOT_HOSTED);
    }
    Json(BTreeMap::from([("Protocol", *name), ("Url", url.as_str())])).into_response()
}
