//! Finds the addresses in an originator field, such as `From` or `Sender` (RFC 5322 §3.6.2), for
//! the check of a submitted message.
//!
//! Invariant: the result includes every address that a mail reader could take for an originator.
//! The parser therefore refuses syntax that readers interpret differently, where a parser for
//! display would guess. Quoted display names and comments are not addresses.

use crate::address::addresses;
use mail_parser::HeaderForm;

/// The most addresses in one field.
const ORIGINATORS_MAX: usize = 100;

/// Returns the addresses in a field's value, as they are written, without angle brackets.
///
/// Returns `None` if the value is malformed or ambiguous, or has no address or more than 100.
/// Groups are flattened. An unquoted address that is used as a display name is returned too.
pub fn originators(value: &[u8]) -> Option<Vec<String>> {
    if value.iter().any(|byte| byte.is_ascii_control() && !b"\t\r\n".contains(byte)) {
        return None;
    }
    let tokens = tokens(value)?;
    let mut found = Vec::new();
    for element in tokens.split(|token| matches!(token, Token::Special(b',' | b';'))) {
        addresses_in(element, &mut found)?;
    }
    if found.is_empty() {
        return None;
    }
    // Some parsers decode encoded words before they look for quotes and comments. One of them
    // finds the author for DMARC, so its reading counts as well.
    if value.windows(2).any(|pair| pair == b"=?") {
        found.extend(addresses(&HeaderForm::Addresses.parse(value)).map(str::to_owned));
    }
    found.sort_unstable();
    found.dedup();
    let is_plain = |address: &String| address.matches('@').count() == 1 && !address.contains("=?");
    (found.len() <= ORIGINATORS_MAX && found.iter().all(is_plain)).then_some(found)
}

#[derive(Clone, Copy, Debug)]
enum Token<'a> {
    /// Adjacent atoms, dots and quoted strings, without an unquoted `@`.
    Word(&'a [u8]),
    /// The like, with an unquoted `@`.
    Address(&'a [u8]),
    /// One of `<>,:;`.
    Special(u8),
}

/// Collects the addresses of one element of a list: `[group:] [name] <address>` or `[group:] address`.
fn addresses_in(element: &[Token<'_>], found: &mut Vec<String>) -> Option<()> {
    let colon = element.iter().position(|token| matches!(token, Token::Special(b':')));
    let mailbox = element.get(colon.map_or(0, |at| at + 1)..)?;
    let group = element.get(..colon.unwrap_or(0))?;
    let is_phrase = |tokens: &[Token<'_>]| tokens.iter().all(|token| matches!(token, Token::Word(_)));
    let is_clear = match mailbox {
        // No words may stand next to an address, because they could be read as a part of it.
        [Token::Address(_)] => true,
        [Token::Address(_), Token::Special(b'<'), Token::Address(_), Token::Special(b'>')] => true,
        [name @ .., Token::Special(b'<'), Token::Address(_), Token::Special(b'>')] => is_phrase(name),
        // The first half of a name with an unquoted comma, as in `Doe, Jane <jane@example.org>`.
        words => words.iter().all(|token| matches!(token, Token::Word(word) if !word.contains(&b'@'))),
    };
    if !is_clear || !is_phrase(group) {
        return None;
    }
    for token in element {
        if let Token::Address(address) = token {
            found.push(std::str::from_utf8(address).ok()?.to_owned());
        }
    }
    Some(())
}

/// Splits a value into tokens, and drops white space and comments.
fn tokens(value: &[u8]) -> Option<Vec<Token<'_>>> {
    let mut tokens = Vec::new();
    let mut rest = value.trim_ascii_start();
    while let Some(first) = rest.first() {
        let length = match first {
            b'(' => delimited(rest, b')')?,
            b'<' | b'>' | b',' | b':' | b';' => {
                tokens.push(Token::Special(*first));
                1
            }
            _ => {
                let (length, has_at) = word(rest)?;
                let text = rest.get(..length)?;
                tokens.push(if has_at { Token::Address(text) } else { Token::Word(text) });
                length
            }
        };
        rest = rest.get(length..)?.trim_ascii_start();
    }
    Some(tokens)
}

/// Returns the length of the leading word, and whether it has an unquoted `@`.
fn word(text: &[u8]) -> Option<(usize, bool)> {
    let mut length = 0;
    let mut has_at = false;
    while let Some(rest @ [first, ..]) = text.get(length..) {
        length += match first {
            b' ' | b'\t' | b'\r' | b'\n' | b'(' | b'<' | b'>' | b',' | b':' | b';' => break,
            b'\\' | b')' => return None,
            b'"' => delimited(rest, b'"')?,
            // Readers differ on whether brackets quote, so their content must not matter.
            b'[' => {
                let end = rest.iter().skip(1).position(|byte| b"[]\"()\\<>@".contains(byte))? + 1;
                (rest.get(end) == Some(&b']')).then_some(end + 1)?
            }
            _ => 1,
        };
        has_at |= *first == b'@';
    }
    Some((length, has_at))
}

/// Returns the length of the leading quoted string or comment, which `close` ends. Comments nest.
fn delimited(text: &[u8], close: u8) -> Option<usize> {
    let mut bytes = text.iter().enumerate().skip(1);
    let mut depth = 1_usize;
    while let Some((at, byte)) = bytes.next() {
        match *byte {
            b'\\' => _ = bytes.next()?,
            b'(' if close == b')' => depth += 1,
            byte if byte == close && depth == 1 => return Some(at + 1),
            byte if byte == close => depth -= 1,
            _ => {}
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(value: &str) -> Option<String> {
        originators(value.as_bytes()).map(|found| found.join(" "))
    }

    #[test]
    fn usual_and_sloppy_forms_give_their_address() {
        for value in [
            "a@x.test",
            " Ann B. Doe\r\n <a@x.test>",
            "Ann<a@x.test>",
            "a@x.test (Ann (at) b@y.test)",
            "\"Doe, \\\"Ann\\\" b@y.test\" <a@x.test>",
            "Doe, Ann <a@x.test>",
            "[Shop News] Ann <a@x.test>",
            "a@x.test <a@x.test>",
            "=?utf-8?q?J=C3=BCrgen_(Shop)?= <a@x.test>",
            "=?utf-8?b?YkB5LnRlc3Q=?= <a@x.test>",
            "Jürgen <a@x.test>",
        ] {
            assert_eq!(read(value).as_deref(), Some("a@x.test"), "{value}");
        }
        assert_eq!(originators(b"J\xfcrgen <a@x.test>"), Some(vec!["a@x.test".to_owned()]));
        assert_eq!(read("\"a b\"@x.test").as_deref(), Some("\"a b\"@x.test"));
    }

    #[test]
    fn every_address_is_found() {
        for value in ["a@x.test, B <b@y.test>", "Team: a@x.test, b@y.test;", "b@y.test <a@x.test>"] {
            assert_eq!(read(value).as_deref(), Some("a@x.test b@y.test"), "{value}");
        }
    }

    #[test]
    fn unclear_values_are_refused() {
        let many: Vec<String> = (0..=ORIGINATORS_MAX).map(|number| format!("a{number}@x.test")).collect();
        for value in [
            "",
            "root",
            "<>",
            "Team:;",
            "b@y.test: a@x.test;",
            "Ann a@x.test",
            "<a@x.test> <b@y.test>",
            "<a@x.test> Ann",
            "<a@x.test",
            "\"Ann <a@x.test>",
            "(Ann <a@x.test>",
            "Ann) <a@x.test>",
            "Ann\\ <a@x.test>",
            "[\"Ann\"] <a@x.test>",
            "Ann\0 <a@x.test>",
            "\"b@y.test\", a@x.test",
            "\"a@b\"@x.test",
            "<@y.test:a@x.test>",
            "=?utf-8?q?a?=@x.test",
            &many.join(","),
        ] {
            assert_eq!(read(value), None, "{value}");
        }
    }
}
