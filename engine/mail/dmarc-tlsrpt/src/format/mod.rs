//! The formats of reports and of the DNS records that ask for them. Nothing here does I/O.
//!
//! Reading is lenient, because real reporters break the schemas in many ways, and bounded, because
//! anybody can send a report. Writing follows the RFCs.

mod json;
pub(crate) mod mail;
mod record;
#[cfg(test)]
mod tests;
mod unpack;
mod xml;

pub use record::{Destination, Target, destinations};
pub use unpack::{MESSAGE_MAX_BYTES, read_file, read_message};

use estafette_api_types::{Report, ReportKind};

/// The longest text that is kept from a report, in characters. Any domain name fits.
const TEXT_MAX_CHARS: usize = 255;
/// The most DMARC records, or TLS failures, in one report.
const RECORDS_MAX: usize = 50_000;
/// The most signatures, SPF results or reasons that are kept of one record.
const RESULTS_MAX: usize = 10;

/// Returns the kind of a report.
pub fn kind_of(report: &Report) -> ReportKind {
    if report.dmarc_policy.is_some() { ReportKind::Dmarc } else { ReportKind::Tls }
}

/// Writes a DMARC report as XML (RFC 9990 §3.1), or a TLS report as JSON (RFC 8460 §4.4).
pub fn write(report: &Report) -> String {
    match &report.dmarc_policy {
        Some(policy) => xml::write(report, policy),
        None => json::write(report),
    }
}

/// Trims and shortens a stranger's text, and drops the characters that XML or a log cannot hold.
pub(crate) fn clean(text: &str) -> String {
    let kept = text.trim().chars().filter(|c| !c.is_control() && !matches!(c, '\u{fffe}' | '\u{ffff}'));
    kept.take(TEXT_MAX_CHARS).collect()
}

/// Normalizes a keyword or a domain name.
fn name(text: &str) -> String {
    clean(text.trim().trim_end_matches('.')).to_ascii_lowercase()
}

/// Normalizes an IP address, so that the spellings of different reporters compare equal.
fn ip(text: &str) -> String {
    text.trim().parse::<std::net::IpAddr>().map_or_else(|_| clean(text), |ip| ip.to_canonical().to_string())
}
