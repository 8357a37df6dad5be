//! Parses paths: `<local@domain>`, `<>` and `<Postmaster>` (RFC 5321 §4.1.2).
//!
//! Like Postfix without `strict_rfc821_envelopes`, the parser also accepts what devices and scripts
//! send: missing or doubled brackets, a display name, comments, misplaced dots and a sender without
//! a domain. The result is always a valid [`Address`], which is quoted as needed when it is written.
//! Source routes are stripped, and no character of a local part has a routing meaning.

use crate::Error;
use estafette_types::{Address, Domain, ForwardPath, LocalPart, ReversePath};

/// The maximum length of a path in bytes. It holds the longest address with every character of its
/// local part escaped.
const PATH_MAX: usize = 1400;

/// The domain given to a sender without one. It is reserved (RFC 2606 §2), so the sender cannot be
/// mistaken for a local user, and no bounce reaches a stranger.
const NO_DOMAIN: &str = "domain.invalid";

/// The white space that separates the words of a command.
pub(crate) const BLANKS: [char; 2] = [' ', '\t'];

/// Splits `path parameters` at the first white space outside quotes and angle brackets. Returns
/// `None` if the path is empty, too long or not closed.
pub fn split_path(text: &str) -> Option<(&str, &str)> {
    let mut quoted = false;
    let mut escaped = false;
    let mut depth = 0_usize;
    let end = text.bytes().position(|byte| {
        match byte {
            _ if escaped => escaped = false,
            b'\\' => escaped = true,
            b'"' => quoted = !quoted,
            _ if quoted => {}
            b'<' => depth += 1,
            b'>' => depth = depth.saturating_sub(1),
            b' ' | b'\t' => return depth == 0,
            _ => {}
        }
        false
    });
    let end = end.unwrap_or(text.len());
    let is_closed = !quoted && !escaped && depth == 0;
    text.split_at_checked(end).filter(|_| is_closed && (1..=PATH_MAX).contains(&end))
}

/// Parses the path of MAIL FROM, with or without its brackets.
///
/// # Errors
/// [`Error::ReversePath`] for invalid syntax.
pub fn reverse_path(path: &str) -> Result<ReversePath, Error> {
    let mut text = address_text(path).ok_or(Error::ReversePath)?;
    if text.is_empty() {
        return Ok(ReversePath::Null);
    }
    if !text.contains('@') {
        text = format!("{text}@{NO_DOMAIN}");
    }
    address(&text).map(ReversePath::Address).ok_or(Error::ReversePath)
}

/// Parses the path of RCPT TO, with or without its brackets.
///
/// # Errors
/// [`Error::ForwardPath`] for invalid syntax, and for a missing domain except in `Postmaster`.
pub fn forward_path(path: &str) -> Result<ForwardPath, Error> {
    let text = address_text(path).ok_or(Error::ForwardPath)?;
    if text.eq_ignore_ascii_case("postmaster") {
        return Ok(ForwardPath::Postmaster);
    }
    address(&text).map(ForwardPath::Address).ok_or(Error::ForwardPath)
}

/// Splits unquoted text at its last `@`. The domain may end with the dot of the DNS root.
fn address(text: &str) -> Option<Address> {
    let (local, domain) = text.rsplit_once('@')?;
    let domain = Domain::parse(domain.strip_suffix('.').unwrap_or(domain)).ok()?;
    Some(Address { local: LocalPart::parse_foreign(local).ok()?, domain })
}

/// Reduces a path to its address, without brackets, display name, source route, comments and
/// quoting. Returns `None` if the path has more than one address or an unclosed construct.
fn address_text(path: &str) -> Option<String> {
    let mut text = String::new();
    let mut chars = path.chars();
    // `has_gap`: white space or a comma followed the text. `is_split`: more text followed that gap,
    // which is valid only in a display name or a source route.
    let mut has_gap = false;
    let mut is_split = false;
    let mut is_closed = false;
    while let Some(next) = chars.next() {
        match next {
            '(' => skip_comment(&mut chars)?,
            ' ' | '\t' | ',' | ';' => has_gap = !text.is_empty(),
            '>' => is_closed = true,
            _ if is_closed => return None,
            '<' | ':' => {
                // A route alone must not pass for the null sender.
                if next == ':' && chars.as_str().trim_end_matches('>').is_empty() {
                    return None;
                }
                text.clear();
                has_gap = false;
                is_split = false;
            }
            _ => {
                is_split |= has_gap;
                match next {
                    '\\' => text.push(chars.next()?),
                    '"' => quoted_string(&mut chars, &mut text)?,
                    '[' if text.ends_with('@') => {
                        let (literal, rest) = chars.as_str().split_once(']')?;
                        text.extend(["[", literal, "]"]);
                        chars = rest.chars();
                    }
                    '[' | ']' | ')' => return None,
                    other => text.push(other),
                }
            }
        }
    }
    (!is_split).then_some(text)
}

/// Appends the content of a quoted string whose opening quote has been read.
fn quoted_string(chars: &mut std::str::Chars<'_>, text: &mut String) -> Option<()> {
    loop {
        match chars.next()? {
            '"' => return Some(()),
            '\\' => text.push(chars.next()?),
            other => text.push(other),
        }
    }
}

/// Skips a comment whose opening parenthesis has been read.
fn skip_comment(chars: &mut std::str::Chars<'_>) -> Option<()> {
    let mut depth = 1_usize;
    while depth > 0 {
        match chars.next()? {
            '(' => depth += 1,
            ')' => depth -= 1,
            '\\' => _ = chars.next()?,
            _ => {}
        }
    }
    Some(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_split_outside_quotes_only() {
        assert_eq!(split_path("<a@b.c> SIZE=1"), Some(("<a@b.c>", " SIZE=1")));
        assert_eq!(split_path("a@b.c\tSIZE=1"), Some(("a@b.c", "\tSIZE=1")));
        assert_eq!(split_path("<\"a> \\\"b\"@c.d>"), Some(("<\"a> \\\"b\"@c.d>", "")));
        assert_eq!(split_path("<>"), Some(("<>", "")));
        for bad in ["", "<a@b.c", "<<a@b.c>", "<\"a@b.c>", &format!("<{}>", "a".repeat(5000))] {
            assert_eq!(split_path(bad), None, "{bad}");
        }
    }

    #[test]
    fn sloppy_paths_become_valid_addresses() {
        for (given, meant) in [
            ("a@b.c", "a@b.c"),
            ("<<a@b.c>>", "a@b.c"),
            ("< a@b.c >", "a@b.c"),
            ("<Doe, Ann <a@b.c>>", "a@b.c"),
            ("<a(one (two))@b.c.;>", "a@b.c"),
            ("<mailto:a@b.c>", "a@b.c"),
            ("<\"a@b.c\">", "a@b.c"),
            ("<.a..b.@b.c>", "\".a..b.\"@b.c"),
            ("<a.\"b c\"@b.c>", "\"a.b c\"@b.c"),
            ("<a\\ b@b.c>", "\"a b\"@b.c"),
            ("<a@x.y@b.c>", "\"a@x.y\"@b.c"),
            ("<a@[IPv6:::1]>", "a@[IPv6:::1]"),
            ("<root>", "root@domain.invalid"),
            ("<root@host.(none)>", "root@host"),
            ("< >", ""),
            ("<<>>", ""),
        ] {
            assert_eq!(reverse_path(given).map(|path| path.to_string()).as_deref(), Ok(meant), "{given}");
        }
        for bad in
            ["<a b@c.d>", "<a,b@c.d>", "<a@b.c><d@e.f>", "<a@b.c..>", "<a@>", "<@b.c>", "<a(@b.c>", "<a:>"]
        {
            assert_eq!(reverse_path(bad), Err(Error::ReversePath), "{bad}");
        }
    }

    #[test]
    fn source_routes_are_stripped() {
        let bob = ForwardPath::Address(Address::parse("bob@example.org").unwrap());
        assert_eq!(forward_path("@a.test,@b.test:bob@example.org"), Ok(bob.clone()));
        assert_eq!(forward_path("@:bob@example.org"), Ok(bob.clone()));
        assert_eq!(forward_path("@a.test,:bob@example.org"), Ok(bob.clone()));
        assert_eq!(forward_path("@[IPv6:2001:db8::1]:bob@example.org"), Ok(bob));
        assert_eq!(forward_path("POSTMASTER"), Ok(ForwardPath::Postmaster));
        assert_eq!(reverse_path(""), Ok(ReversePath::Null));
        for bad in ["@a.test bob@example.org", "@a.test:", "a.test:bob", "", "user"] {
            assert_eq!(forward_path(bad), Err(Error::ForwardPath), "{bad}");
        }
    }
}
