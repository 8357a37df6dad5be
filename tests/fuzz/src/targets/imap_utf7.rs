//! Checks that modified UTF-7 (RFC 3501 §5.1.3) survives a round trip in both directions.

use estafette_imap::codec::command::Mailbox;
use estafette_imap::codec::utf7::{decode, encode};

pub(super) fn run(data: &[u8]) {
    if let Some(name) = decode(data) {
        assert_eq!(decode(encode(&name).as_bytes()).as_ref(), Some(&name));
    }
    if let Ok(name) = std::str::from_utf8(data) {
        let wire = encode(name);
        assert!(wire.bytes().all(|byte| matches!(byte, b' '..=b'~')));
        assert_eq!(decode(wire.as_bytes()).as_deref(), Some(name));
        if let Some(mailbox) = Mailbox::new(name) {
            assert_eq!(Mailbox::new(mailbox.as_str()).as_ref(), Some(&mailbox));
        }
    }
}
