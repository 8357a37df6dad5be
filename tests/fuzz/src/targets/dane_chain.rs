//! Matches arbitrary certificates against TLSA records.

use crate::bounded;
use estafette_outbound::policy::dane::{Record, Tlsa};

pub(super) fn run(data: &[u8]) {
    let Some(([usage, selector, matching], certificate)) = data.split_first_chunk() else { return };
    bounded(16 * 1024 * 1024 + 1000 * data.len(), || {
        let usage = usage % 5;
        let selector = selector % 3;
        let matching = matching % 4;
        let records = vec![Record { usage, selector, matching, data: certificate.to_vec() }];
        let tlsa = Tlsa { base: "mx.example.org".to_owned(), records };
        let is_verified = tlsa.verify(&[certificate.into(), certificate.into()], &["example.org"]).is_ok();
        assert!(tlsa.is_usable() || !is_verified);
        assert!(is_verified || (usage, selector, matching) != (3, 0, 0) || certificate.is_empty());
    });
}
