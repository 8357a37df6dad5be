//! Parses MTA-STS records and policies. An accepted policy survives being written and read again.

use crate::bounded;
use estafette_outbound::TlsRequirement;
use estafette_outbound::policy::sts::{Policy, policy_id};

pub(super) fn run(data: &[u8]) {
    bounded(1024 * 1024 + 100 * data.len(), || {
        let text = String::from_utf8_lossy(data);
        if let Some(id) = policy_id(text.lines()) {
            assert!((1..=32).contains(&id.len()) && id.bytes().all(|byte| byte.is_ascii_alphanumeric()));
        }
        if let Ok(policy) = Policy::parse(&text) {
            assert!(policy.mx.iter().all(|pattern| policy.permits(&pattern.replace('*', "a"))));
            assert!(!policy.permits(""));
            assert_eq!(Policy::parse(&policy.lines().join("\n")), Ok(policy));
        }
        TlsRequirement::of_header(data);
    });
}
