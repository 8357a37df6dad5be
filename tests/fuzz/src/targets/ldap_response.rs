//! The responses of an LDAP server, and the distinguished names in them.

use estafette_auth::ldap::message::{Response, parse, sizes};
use estafette_auth::ldap::normalize_dn;

pub(super) fn run(input: &[u8]) {
    normalize_dn(input);
    let Some((_, response)) = parse(input) else { return };
    let size = sizes(input).ok().flatten().map(|(header, content)| header + content);
    assert!(size.is_some_and(|size| size <= input.len()), "the parser and the framing disagree");
    if let Response::Entry(entry) = response {
        for name in entry.names() {
            assert!(entry.values(name).map(<[u8]>::len).sum::<usize>() < input.len());
        }
    }
}
