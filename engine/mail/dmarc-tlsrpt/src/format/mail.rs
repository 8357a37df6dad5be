//! The message that carries a report (RFC 9990 §3.5.2, RFC 8460 §5.3).
//!
//! Consumers match the Subject and the file name literally, so neither is ever encoded.

use super::{kind_of, write};
use estafette_api_types::{Report, ReportKind};
use estafette_delivery::compose::header_address;
use estafette_delivery::generated::{Composer, Mail, Part, english};
use estafette_types::{Address, ForwardPath};
use flate2::Compression;
use std::io::Write;

/// Returns the document of a report, compressed with gzip.
pub(crate) fn compressed(report: &Report) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), Compression::default());
    // Writing to memory cannot fail.
    encoder.write_all(write(report).as_bytes()).and_then(|()| encoder.finish()).unwrap_or_default()
}

/// Builds the message for one recipient. `file` is the result of [`compressed`], and the report's ID
/// has the form `unique-id@submitter`.
pub(crate) fn compose(report: &Report, file: &[u8], to: &Address, now_ms: u64) -> Mail {
    let Report { domain, contact, report_id, .. } = report;
    let (unique, submitter) = report_id.split_once('@').unwrap_or_default();
    let subject = format!("Report Domain: {domain} Submitter: {submitter} Report-ID: <{report_id}>");
    let mut composer = Composer::new(report_id, now_ms, &subject)
        .address("From", "", contact)
        .address("To", "", &header_address(to))
        .auto_generated();
    let (structure, title, media_type, extension) = match kind_of(report) {
        ReportKind::Dmarc => ("multipart/mixed", "DMARC aggregate report", "application/gzip", "xml.gz"),
        ReportKind::Tls => {
            composer = composer.field("TLS-Report-Domain", domain).field("TLS-Report-Submitter", submitter);
            // The report must get through although TLS is failing (RFC 8460 §5.3, RFC 8689 §3).
            composer = composer.field("TLS-Required", "No");
            ("multipart/report; report-type=\"tlsrpt\"", "TLS report", "application/tlsrpt+gzip", "json.gz")
        }
    };
    let begin = report.begin_ms / 1000;
    let end = report.end_ms / 1000;
    let name = format!("{submitter}!{domain}!{begin}!{end}!{unique}.{extension}");
    let text = english("report-body", &[("title", title), ("domain", domain), ("submitter", submitter)]);
    let file = Part::file(media_type, None, file)
        .field("Content-Disposition", &format!("attachment; filename=\"{name}\""));
    let body = Part::multipart(structure, vec![Part::unencoded_text(&text), file]);
    composer.with_envelope(ForwardPath::Address(to.clone()), body)
}
