//! The addresses of a `From` header (RFC 5322 §3.6.2).
//!
//! DMARC and the allowlists both take the author from here. With two different parsers, a crafted
//! header could pass DMARC as one author and match an allowlist as another.

use mail_parser::{HeaderForm, Mailbox, ParsedValue};

/// Returns the addresses of a raw header in lower case, or nothing if it is not a `From` header.
///
/// White space inside the header's name is ignored, because some parsers ignore it too.
pub(crate) fn authors_in(header: &[u8]) -> Vec<String> {
    from_value(header).map(authors_of).unwrap_or_default()
}

/// Returns the addresses in the value of a `From` header, in lower case (RFC 5322 §3.6.2).
///
/// mail-parser rejects an address with a control character. Such an address is returned without these
/// characters, as mail readers display it.
pub fn authors_of(value: &[u8]) -> Vec<String> {
    let parsed = HeaderForm::Addresses.parse(value);
    let is_rejected = |mailbox: Mailbox<'_>| mailbox.address().is_none() && mailbox.name().is_none();
    if !mailboxes(&parsed).any(is_rejected) {
        return addresses(&parsed).map(str::to_lowercase).collect();
    }
    let mut visible = value.to_vec();
    visible.retain(|byte| !byte.is_ascii_control() || b"\t\n".contains(byte));
    addresses(&HeaderForm::Addresses.parse(&visible)).map(str::to_lowercase).collect()
}

/// Returns the addresses of a parsed list that have a domain. Groups are flattened.
pub(crate) fn addresses<'a>(parsed: &'a ParsedValue<'_>) -> impl Iterator<Item = &'a str> {
    mailboxes(parsed).filter_map(|mailbox| mailbox.address()).filter(|address| address.contains('@'))
}

fn mailboxes<'a>(parsed: &'a ParsedValue<'_>) -> impl Iterator<Item = Mailbox<'a>> {
    parsed.value().as_address().into_iter().flat_map(|list| list.mailboxes())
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
    fn a_control_character_does_not_hide_an_author() {
        assert_eq!(authors_in(b"From: A <a\x01@a.example>\r\n"), ["a@a.example"]);
        assert_eq!(authors_in(b"From: a@a.example\0,\r\n b@b.example\r\n"), ["a@a.example", "b@b.example"]);
    }

    #[test]
    fn a_display_name_is_not_an_author() {
        assert_eq!(authors_in(b"From: \"a@bank.example\" <b@b.example>\r\n"), ["b@b.example"]);
        assert!(authors_in(b"From: nobody\r\n").is_empty());
        assert!(authors_in(b"Resent-From: a@a.example\r\n").is_empty());
    }
}
