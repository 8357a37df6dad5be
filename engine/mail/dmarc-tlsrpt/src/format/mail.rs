//! The message that carries a report (RFC 9990 §3.5.2, RFC 8460 §5.3).
//!
//! Consumers match the Subject and the file name literally, so neither is ever encoded.

use super::{kind_of, write};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use estafette_api_types::{Report, ReportKind};
use estafette_delivery::compose::date;
use estafette_types::Address;
use flate2::Compression;
use std::io::Write;

/// The input bytes of one line of base64, which has 76 characters (RFC 2045 §6.8).
const LINE_BYTES: usize = 57;
/// Cannot occur in base64 or in the text part.
const BOUNDARY: &str = "=_report";

/// Returns the document of a report, compressed with gzip.
pub(crate) fn compressed(report: &Report) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), Compression::default());
    // Writing to memory cannot fail.
    encoder.write_all(write(report).as_bytes()).and_then(|()| encoder.finish()).unwrap_or_default()
}

/// Formats an address with its domain in A-labels, so that the message needs no SMTPUTF8.
pub(crate) fn ascii(address: &Address) -> String {
    format!("{}@{}", address.local, address.domain.to_ascii())
}

/// Builds the message for one recipient. `file` is the result of [`compressed`], and the report's ID
/// has the form `unique-id@submitter`.
pub(crate) fn compose(report: &Report, file: &[u8], to: &Address, now_ms: u64) -> String {
    let Report { domain, contact, report_id, .. } = report;
    let (unique, submitter) = report_id.split_once('@').unwrap_or_default();
    let tls_fields;
    let (fields, structure, title, media_type, extension) = match kind_of(report) {
        ReportKind::Dmarc => ("", "multipart/mixed", "DMARC aggregate report", "application/gzip", "xml.gz"),
        ReportKind::Tls => {
            // The report must get through although TLS is failing (RFC 8460 §5.3, RFC 8689 §3).
            tls_fields = format!(
                "TLS-Report-Domain: {domain}\r\nTLS-Report-Submitter: {submitter}\r\nTLS-Required: No\r\n"
            );
            let structure = "multipart/report; report-type=\"tlsrpt\"";
            (tls_fields.as_str(), structure, "TLS report", "application/tlsrpt+gzip", "json.gz")
        }
    };
    let (begin, end) = (report.begin_ms / 1000, report.end_ms / 1000);
    let name = format!("{submitter}!{domain}!{begin}!{end}!{unique}.{extension}");
    let mut message = format!(
        "Date: {date}\r\nFrom: <{contact}>\r\nTo: <{to}>\r\n\
         Subject: Report Domain: {domain}\r\n Submitter: {submitter}\r\n Report-ID: <{report_id}>\r\n\
         Message-ID: <{report_id}>\r\nAuto-Submitted: auto-generated\r\n{fields}MIME-Version: 1.0\r\n\
         Content-Type: {structure};\r\n boundary=\"{BOUNDARY}\"\r\n\r\n\
         --{BOUNDARY}\r\nContent-Type: text/plain; charset=us-ascii\r\n\r\n\
         This is a {title} for {domain} from {submitter}.\r\n\
         You receive it because the domain names your address in its DNS record.\r\n\r\n\
         --{BOUNDARY}\r\nContent-Type: {media_type}\r\nContent-Transfer-Encoding: base64\r\n\
         Content-Disposition: attachment;\r\n filename=\"{name}\"\r\n\r\n",
        date = date(now_ms),
        to = ascii(to),
    );
    for line in file.chunks(LINE_BYTES) {
        BASE64_STANDARD.encode_string(line, &mut message);
        message.push_str("\r\n");
    }
    message + "--" + BOUNDARY + "--\r\n"
}
