//! Builds the headers that the server adds to an incoming message.
//!
//! Text from the client is sanitized before it is written, so a client cannot inject header lines.

mod tags;
mod text;

pub use tags::subject_tag;
pub use text::{BRIEF_HEADER_BYTES, HEADER_MAX_BYTES, Text};

use bytes::Bytes;
use estafette_machine::Tls;
use estafette_types::{Address, Envelope, ForwardPath, ReversePath};
use std::fmt::Write as _;
use std::net::IpAddr;
use time::OffsetDateTime;
use time::format_description::well_known::Rfc2822;

/// The maximum length of a header line, without the name. RFC 5322 §2.1.1 allows 998 in total.
const FIELD_LINE_MAX: usize = 900;
/// The maximum number of characters of a client-supplied word in a header.
const WORD_MAX: usize = 255;
/// The initial buffer size for a Received header.
const RECEIVED_USUAL_BYTES: usize = 320;

/// The contents of a Received header (RFC 5321 §4.4).
#[derive(Clone, Copy, Debug)]
pub struct Trace<'a> {
    /// The argument of HELO, EHLO or LHLO.
    pub hello: &'a str,
    /// The client's address. With `None`, the whole `from` clause is left out (RFC 5321 §7.6).
    pub remote: Option<IpAddr>,
    /// This server's name.
    pub hostname: &'a str,
    /// The protocol (RFC 3848): `ESMTPS`.
    pub protocol: &'a str,
    /// The TLS parameters, if the connection was encrypted.
    pub tls: Option<&'a Tls>,
    /// The queue ID.
    pub id: &'a str,
    /// The envelope. The recipient is named in a `for` clause if there is only one.
    pub envelope: &'a Envelope,
    /// The time of receipt, in ms since 1970.
    pub time_ms: u64,
}

/// Builds `Return-Path: <sender>`, the first header of a stored message (RFC 5321 §4.4). It is
/// removed again when the message is relayed.
pub fn return_path(path: &ReversePath) -> Bytes {
    Bytes::from(format!("Return-Path: <{path}>\r\n"))
}

/// Builds the `Delivered-To` header of a forwarded message (RFC 9228 §4).
pub fn delivered_to(recipient: &Address) -> Bytes {
    Bytes::from(format!("Delivered-To: {}\r\n", header_address(recipient)))
}

/// Formats an address with its domain in A-labels, so that the domain alone never makes a message
/// depend on SMTPUTF8 (RFC 6531 §3.2).
pub fn header_address(address: &Address) -> String {
    if address.domain.as_str().is_ascii() {
        return address.to_string();
    }
    format!("{}@{}", address.local, address.domain.to_ascii())
}

/// Builds the folded Received header, including its final CRLF.
pub fn received(trace: &Trace<'_>) -> Bytes {
    let mut field = String::with_capacity(RECEIVED_USUAL_BYTES);
    // Writing to a String cannot fail.
    let _ = match trace.remote {
        Some(remote) => write!(field, "Received: from {} ({})\r\n\t", hello(trace.hello), literal(remote)),
        None => write!(field, "Received: "),
    };
    let _ = write!(field, "by {} (Estafette) with {}", word(trace.hostname), word(trace.protocol));
    if let Some(tls) = trace.tls {
        let _ = write!(field, "\r\n\t({} {})", comment(&tls.version), comment(&tls.cipher));
    }
    let _ = write!(field, "\r\n\tid {}", word(trace.id));
    if let [recipient] = trace.envelope.recipients.as_slice() {
        let named = match &recipient.path {
            ForwardPath::Postmaster => "postmaster".to_owned(),
            ForwardPath::Address(address) => header_address(address),
        };
        // A non-ASCII address may only appear in a message that was sent with SMTPUTF8.
        if named.is_ascii() || trace.envelope.smtputf8 {
            let _ = write!(field, "\r\n\tfor <{named}>");
        }
    }
    let _ = write!(field, ";\r\n\t{}\r\n", date(trace.time_ms));
    Bytes::from(field)
}

/// Appends a header to `fields`. `text` may be untrusted: folds (CRLF and a tab) are kept, other
/// characters outside printable ASCII become `_`, and long lines are truncated.
pub fn add_field(fields: &mut Vec<u8>, name: &str, text: &str) {
    fields.extend_from_slice(name.as_bytes());
    fields.extend_from_slice(b": ");
    let mut rest = text.chars();
    let mut room = FIELD_LINE_MAX;
    while let Some(next) = rest.next() {
        if next == '\r'
            && let Some(line) = rest.as_str().strip_prefix("\n\t")
        {
            fields.extend_from_slice(b"\r\n\t");
            rest = line.chars();
            room = FIELD_LINE_MAX;
        } else if room > 0 {
            fields.push(u8::try_from(next).ok().filter(|byte| matches!(byte, b' '..=b'~')).unwrap_or(b'_'));
            room -= 1;
        }
    }
    fields.extend_from_slice(b"\r\n");
}

/// Formats a time in ms since 1970 as in RFC 5322 §3.3: `Sat, 02 Jan 2027 03:04:05 +0000`.
pub fn date(time_ms: u64) -> String {
    let seconds = i64::try_from(time_ms / 1000).unwrap_or(0);
    let time = OffsetDateTime::from_unix_timestamp(seconds).unwrap_or(OffsetDateTime::UNIX_EPOCH);
    time.format(&Rfc2822).unwrap_or_else(|_| "Thu, 01 Jan 1970 00:00:00 +0000".to_owned())
}

fn hello(name: &str) -> String {
    let name = word(name);
    if name.is_empty() { "unknown".to_owned() } else { name }
}

/// Replaces with `_` every character that could end a word or open a comment.
fn word(text: &str) -> String {
    let keep = |c: char| if c.is_ascii_alphanumeric() || ".-_:[]+=/@".contains(c) { c } else { '_' };
    text.chars().take(WORD_MAX).map(keep).collect()
}

/// Sanitizes text for use inside a comment.
fn comment(text: &str) -> String {
    word(text)
}

fn literal(address: IpAddr) -> String {
    match address.to_canonical() {
        IpAddr::V4(address) => format!("[{address}]"),
        IpAddr::V6(address) => format!("[IPv6:{address}]"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_types::Recipient;

    pub(super) fn envelope(recipients: &[&str]) -> Envelope {
        let address = |text: &str| Address::parse(text).unwrap();
        let recipient = |text: &&str| Recipient::new(ForwardPath::Address(address(text)));
        let recipients = recipients.iter().map(recipient).collect();
        Envelope::new(ReversePath::Address(address("a@example.org")), recipients)
    }

    fn trace<'a>(hello: &'a str, envelope: &'a Envelope, tls: Option<&'a Tls>) -> String {
        let remote = "2001:db8::1".parse().ok();
        let hostname = "mx.example.net";
        let protocol = "ESMTPS";
        let id = "12.3";
        let trace =
            Trace { hello, remote, hostname, protocol, tls, id, envelope, time_ms: 1_800_000_000_123 };
        String::from_utf8(received(&trace).to_vec()).unwrap()
    }

    #[test]
    fn a_received_field() {
        let tls =
            Tls { version: "TLSv1.3".into(), cipher: "TLS13_AES_128_GCM_SHA256".into(), server_name: None };
        let text = trace("client.example.org", &envelope(&["b@example.net"]), Some(&tls));
        assert_eq!(
            text,
            "Received: from client.example.org ([IPv6:2001:db8::1])\r\n\
             \tby mx.example.net (Estafette) with ESMTPS\r\n\
             \t(TLSv1.3 TLS13_AES_128_GCM_SHA256)\r\n\
             \tid 12.3\r\n\
             \tfor <b@example.net>;\r\n\
             \tFri, 15 Jan 2027 08:00:00 +0000\r\n"
        );
        let parsed = mail_parser::MessageParser::default().parse(text.as_bytes()).unwrap();
        let received = parsed.received().unwrap();
        assert_eq!(received.id(), Some("12.3"));
        assert_eq!(received.date().unwrap().to_timestamp(), 1_800_000_000);
        assert!(received.for_().is_some() && received.from().is_some() && received.by().is_some());
    }

    #[test]
    fn for_clause_needs_a_single_representable_recipient() {
        assert!(!trace("x", &envelope(&["b@example.net", "c@example.net"]), None).contains("for <"));
        let utf8 = envelope(&["δ@example.net"]);
        assert!(!trace("x", &utf8, None).contains("for <"));
        assert!(trace("x", &Envelope { smtputf8: true, ..utf8 }, None).contains("for <δ@example.net>"));
    }

    #[test]
    fn a_field_ends_its_line_only_with_a_fold() {
        let field = |text: &str| {
            let mut fields = Vec::new();
            add_field(&mut fields, "X-A", text);
            String::from_utf8(fields).unwrap()
        };
        assert_eq!(field("a b,\r\n\tc~"), "X-A: a b,\r\n\tc~\r\n");
        assert_eq!(field("\r\r\n\t\r\nBcc: é\t\u{7f}"), "X-A: _\r\n\t__Bcc: ___\r\n");
        let long = "y".repeat(2000);
        assert_eq!(field(&format!("{long}\r\n\t{long}")).len(), 2 * FIELD_LINE_MAX + "X-A: \r\n\t\r\n".len());
    }

    #[test]
    fn client_cannot_inject_header_lines() {
        let envelope = envelope(&["b@example.net"]);
        for hello in ["", "x\r\nBcc: y", "a (b) <c>; \u{0}", &"y".repeat(100_000), "é"] {
            let text = trace(hello, &envelope, None);
            assert!(text.len() < 600 && text.is_ascii(), "{text}");
            assert_eq!(text.matches("\r\n").count(), 5, "{text}");
            assert!(
                text.split("\r\n").skip(1).all(|line| line.is_empty() || line.starts_with('\t')),
                "{text}"
            );
        }
        assert_eq!(return_path(&ReversePath::Null), "Return-Path: <>\r\n");
    }
}
