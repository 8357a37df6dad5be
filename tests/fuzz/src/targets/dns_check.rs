//! Parses a published TXT record or an MTA-STS policy as `estafette domain dns --check` does. The
//! terms that take effect in an SPF record mean the same when they stand alone.

use crate::bounded;
use estafette_domain_setup::syntax::{has_version, is_spf, policy_fields, spf_terms, tag};

pub(super) fn run(data: &[u8]) {
    bounded(1024 * 1024 + 1000 * data.len(), || {
        let text = String::from_utf8_lossy(data);
        if let Ok(terms) = spf_terms(&text) {
            let texts: Vec<&str> = terms.iter().map(|term| term.text).collect();
            let alone = format!("v=spf1 {}", texts.join(" "));
            assert!(is_spf(&alone));
            assert_eq!(spf_terms(&alone), Ok(terms));
        }
        if has_version(&text, "DMARC1") {
            assert_eq!(tag(&text, "v"), Some("DMARC1"));
        }
        assert!(policy_fields(&text).len() <= text.lines().count());
    });
}
