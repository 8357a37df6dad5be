//! Computes the thread links of an arbitrary header. They are few, and a trace field that a relay
//! adds does not change them.

use estafette_mailbox::ThreadLinks;

pub(super) fn run(data: &[u8]) {
    crate::bounded(256 * 1024 + 20 * data.len(), || {
        let links = ThreadLinks::of_header(data);
        assert!(links.iter().count() <= 10);
        // A first line that begins with white space would continue the added field.
        if !data.first().is_some_and(u8::is_ascii_whitespace) {
            assert_eq!(ThreadLinks::of_header(&[&b"Received: by a\r\n"[..], data].concat()), links);
        }
    });
}
