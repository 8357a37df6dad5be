//! Reads arbitrary bytes as the header of a message from a trusted relay. The client is never a trusted
//! host, and its HELO name is safe in a header field. If the bytes are a client's HELO name, or the
//! fields below that of the relay, they cannot change the address that is found.

use estafette_spam_checks::received::{Origin, origin};
use estafette_types::Networks;
use std::net::Ipv4Addr;

pub(super) fn run(data: &[u8]) {
    let trusted = Networks::private();
    if let Origin::Client(client) = origin(data, &trusted) {
        assert!(!trusted.contain(client.address));
        assert!(client.hello.len() <= 255 && client.hello.bytes().all(|byte| byte.is_ascii_graphic()));
    }
    // Exim can be set to accept any name. Postfix replaces these characters.
    let any = String::from_utf8_lossy(data).replace(['\r', '\n'], "?");
    let plain = any.replace(|sign: char| !sign.is_ascii_graphic() || "<>()\\\";@".contains(sign), "?");
    let plain = if plain.is_empty() { "unknown" } else { &plain };
    for from in [
        format!("{plain} (unknown [192.0.2.1])"),
        format!("[192.0.2.1] (helo={any})"),
        format!("a.example ([192.0.2.1] helo={any})"),
    ] {
        let field = format!("Received: from {from}\r\n\tby mx.example with ESMTP id 1\r\n");
        let found = origin(&[field.as_bytes(), b"X: y\r\n", data].concat(), &trusted);
        let is_right =
            matches!(&found, Origin::Client(client) if client.address == Ipv4Addr::new(192, 0, 2, 1));
        assert!(is_right, "{found:?} in {field:?}");
    }
}
