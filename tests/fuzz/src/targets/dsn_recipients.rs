//! Checks the reader of returned DSNs. Its memory is bounded, and each result needs its own fields.

use crate::bounded;
use estafette_sending_limits::failed_recipients;

pub(super) fn run(data: &[u8]) {
    let failed = bounded(64 * 1024 + 64 * data.len(), || failed_recipients(data));
    let actions = data.windows(6).filter(|word| word.eq_ignore_ascii_case(b"failed")).count();
    assert!(failed.len() <= actions);
}
