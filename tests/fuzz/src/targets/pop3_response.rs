//! Checks the readers of an old POP3 server's listings and headers. A unique ID can be served as it
//! is, and line ends do not change the digest of a header.

use estafette_import_export::{header_digest, listing_entry};

pub(super) fn run(data: &[u8]) {
    if let Some((_, value)) = listing_entry(data) {
        assert!(!value.is_empty() && value.bytes().all(|byte| byte.is_ascii_graphic()));
    }
    let digest = header_digest(data);
    let lines: Vec<&[u8]> = data.split(|byte| *byte == b'\n').collect();
    if lines.iter().all(|line| line.is_empty() || line.contains(&b':')) {
        assert_eq!(header_digest(&lines.join(&b"\r\n"[..])), digest);
    }
}
