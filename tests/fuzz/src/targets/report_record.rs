//! Finds the destinations of reports in a TXT record. None can break out of a header field.

use crate::bounded;
use estafette_api_types::ReportKind;
use estafette_dmarc_tlsrpt::format::destinations;

pub(super) fn run(data: &[u8]) {
    bounded(1024 * 1024 + 100 * data.len(), || {
        for kind in [ReportKind::Dmarc, ReportKind::Tls] {
            let found = destinations(kind, &String::from_utf8_lossy(data)).unwrap_or_default();
            assert!(found.len() <= 5);
            assert!(!found.iter().any(|one| one.target.to_string().contains(['\r', '\n', '\0'])));
        }
    });
}
