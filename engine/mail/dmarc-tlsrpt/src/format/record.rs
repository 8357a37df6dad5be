//! The destinations in the `rua` tag of a DMARC record (RFC 9989 §4.7) or a TLS-RPT record
//! (RFC 8460 §3).

use estafette_api_types::ReportKind;
use estafette_types::Address;
use percent_encoding::percent_decode_str;

/// The most destinations of one report. The RFCs require support for at least two.
const DESTINATIONS_MAX: usize = 5;

/// Where a report goes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Target {
    /// A `mailto:` address.
    Mail(Address),
    /// An `https:` URL as it was published. Only TLS reports have this transport.
    Https(String),
}

/// One URI of a `rua` tag.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Destination {
    /// Where the report goes.
    pub target: Target,
    /// The size limit after `!`, in bytes (RFC 7489 §6.2).
    pub max_bytes: Option<u64>,
}

impl std::fmt::Display for Target {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Target::Mail(address) => write!(f, "mailto:{address}"),
            Target::Https(url) => f.write_str(url),
        }
    }
}

/// Returns the usable destinations of a TXT record, without duplicates. Returns `None` unless the
/// record begins with the version tag of `kind`.
pub fn destinations(kind: ReportKind, record: &str) -> Option<Vec<Destination>> {
    let version = if kind == ReportKind::Dmarc { "DMARC1" } else { "TLSRPTv1" };
    let mut tags =
        record.split(';').map(|tag| tag.split_once('=').map(|(name, value)| (name.trim(), value.trim())));
    tags.next().flatten().filter(|(name, value)| name.eq_ignore_ascii_case("v") && *value == version)?;
    let rua =
        tags.flatten().find(|(name, _)| name.eq_ignore_ascii_case("rua")).map_or("", |(_, value)| value);
    let mut found: Vec<Destination> = Vec::new();
    for destination in rua.split(',').filter_map(|uri| destination(kind, uri.trim())) {
        if found.len() < DESTINATIONS_MAX && found.iter().all(|known| known.target != destination.target) {
            found.push(destination);
        }
    }
    Some(found)
}

fn destination(kind: ReportKind, uri: &str) -> Option<Destination> {
    let (uri, max_bytes) = match uri.rsplit_once('!').filter(|_| kind == ReportKind::Dmarc) {
        Some((uri, limit)) => (uri, Some(size(limit)?)),
        None => (uri, None),
    };
    let (scheme, rest) = uri.split_once(':')?;
    let target = if scheme.eq_ignore_ascii_case("mailto") {
        // Header fields after `?` are not followed: they could add recipients.
        let address = percent_decode_str(rest.split('?').next()?.trim()).decode_utf8().ok()?;
        let is_plain = |address: &Address| address.local.as_str().is_ascii() && !address.domain.is_literal();
        Target::Mail(Address::parse(&address).ok().filter(is_plain)?)
    } else if scheme.eq_ignore_ascii_case("https") && kind == ReportKind::Tls {
        Target::Https(uri.bytes().all(|byte| byte.is_ascii_graphic()).then(|| uri.to_owned())?)
    } else {
        return None;
    };
    Some(Destination { target, max_bytes })
}

/// Parses a limit such as `10m`. The units are powers of 1024.
fn size(text: &str) -> Option<u64> {
    let digits = text.trim_end_matches(|c: char| c.is_ascii_alphabetic());
    let unit = text.get(digits.len()..)?;
    let power = ["", "k", "m", "g", "t"].iter().position(|known| known.eq_ignore_ascii_case(unit))?;
    Some(digits.parse::<u64>().ok()?.saturating_mul(1 << (10 * power)))
}
