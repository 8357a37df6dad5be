//! Converts messages for relaying. The result is always fit for SMTP.

use crate::{bounded, head};
use estafette_outbound::convert::{Limits, Survey, message};

pub(super) fn run(data: &[u8]) {
    let (settings, _, given) = head(data);
    bounded(16 * 1024 * 1024 + 1000 * given.len(), || {
        let converted =
            message(given, Limits { seven_bit: settings & 1 != 0, ascii_header: settings & 2 != 0 });
        assert!(!Survey::of(&converted).is_binary);
    });
}
