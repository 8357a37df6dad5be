//! Checks the reader of bounces and complaints. Its memory is bounded, and a cause fits into a log line.

use crate::bounded;
use estafette_sending_limits::{Original, Report};

pub(super) fn run(data: &[u8]) {
    if let Some(original) = bounded(4 * 1024 * 1024 + 512 * data.len(), || Original::parse(data)) {
        assert!(!original.message_id.is_empty() && original.header.len() < 1024);
    }
    let Some(report) = bounded(4 * 1024 * 1024 + 512 * data.len(), || Report::parse(data)) else { return };
    assert!(report.named.iter().all(|(_, cause)| cause.is_some() == report.cause.is_some()));
    for cause in report.named.iter().filter_map(|(_, cause)| cause.as_ref()).chain(&report.cause) {
        assert!(cause.text.len() <= 400 && !cause.text.contains(char::is_control));
    }
}
