//! Selects SPF and DMARC records among TXT records, one per line of the input. The order of the
//! records does not matter.

use crate::bounded;
use estafette_spam_checks::network::{select_dmarc, select_spf};
use std::mem::discriminant;

pub(super) fn run(data: &[u8]) {
    bounded(1024 * 1024 + 1000 * data.len(), || {
        let texts: Vec<Vec<u8>> = data.split(|byte| *byte == b'\n').map(<[u8]>::to_vec).collect();
        let reversed: Vec<Vec<u8>> = texts.iter().rev().cloned().collect();
        for select in [select_spf, select_dmarc] {
            assert_eq!(discriminant(&select(&texts)), discriminant(&select(&reversed)));
        }
    });
}
