//! The addresses of a `From` header (RFC 5322 §3.6.2).
//!
//! The value is parsed by mail-parser, which mail-auth also uses for DMARC. With two different
//! parsers, a crafted header could pass DMARC as one author and match an allowlist as another.

use mail_parser::HeaderValue;
use mail_parser::parsers::MessageStream;

/// Returns the addresses of a raw header in lower case, or nothing if it is not a `From` header.
///
/// White space inside the header's name is ignored, because some parsers ignore it too.
pub(crate) fn authors_in(header: &[u8]) -> Vec<String> {
    let Some(value) = from_value(header) else { return Vec::new() };
    // The last header of a truncated message has no line ending, but the parser needs one.
    let value = [value, b"\r\n"].concat();
    let HeaderValue::Address(list) = MessageStream::new(&value).parse_address() else {
        return Vec::new();
    };
    let addresses = list.iter().filter_map(|mailbox| mailbox.address());
    addresses.filter(|address| address.contains('@')).map(str::to_lowercase).collect()
}

fn from_value(header: &[u8]) -> Option<&[u8]> {
    b"from:".iter().try_fold(header, |rest, expected| {
        let (first, rest) = rest.trim_ascii_start().split_first()?;
        first.eq_ignore_ascii_case(expected).then_some(rest)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_and_groups_give_all_their_addresses() {
        let both = ["a@a.example", "b@b.example"];
        assert_eq!(authors_in(b"From: A <A@a.example>,\r\n b@b.example (B)\r\n"), both);
        assert_eq!(authors_in(b"FROM: Team: a@a.example, b@b.example;"), both);
    }

    #[test]
    fn a_display_name_is_not_an_author() {
        assert_eq!(authors_in(b"From: \"a@bank.example\" <b@b.example>\r\n"), ["b@b.example"]);
        assert!(authors_in(b"From: nobody\r\n").is_empty());
        assert!(authors_in(b"Resent-From: a@a.example\r\n").is_empty());
    }
}
