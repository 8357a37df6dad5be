//! The headers whose values are signatures, keys or tokens. Nobody searches for them as text, and
//! their random words would fill the index. Only a search that names such a header reads its value.
//!
//! The manual lists them. A change needs a new version of the index format.

/// The beginnings of their names.
const PREFIXES: [&str; 24] = [
    "ARC-Message-Signature",
    "ARC-Seal",
    "Autocrypt",
    "DKIM-Signature",
    "DomainKey-Signature",
    "IronPort-",
    "UI-OutboundReport",
    "X-CSE-",
    "X-Developer-Key",
    "X-Developer-Signature",
    "X-Forwarded-Encrypted",
    "X-Gm-Features",
    "X-Gm-Gg",
    "X-Gm-Message-State",
    "X-Google-DKIM-Signature",
    "X-Google-Smtp-Source",
    "X-IncomingTopHeaderMarker",
    "X-ME-Proxy",
    "X-Message-Info",
    "X-Microsoft-Antispam-Message-Info",
    "X-MS-Exchange-AntiSpam-MessageData",
    "X-SG-EID",
    "X-SG-ID",
    "X-YMail-OSG",
];

/// Whether the value of the header `name` is opaque.
pub(crate) fn is_opaque(name: &[u8]) -> bool {
    let begins_with =
        |prefix: &[u8]| name.get(..prefix.len()).is_some_and(|own| own.eq_ignore_ascii_case(prefix));
    PREFIXES.iter().any(|prefix| begins_with(prefix.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_manual_lists_the_headers() {
        let manual = include_str!("../../../../docs/guides/search.md");
        PREFIXES.iter().for_each(|prefix| assert!(manual.contains(&format!("`{prefix}`")), "{prefix}"));
    }
}
