//! The Content-* fields of a part (RFC 2045, 2183, 2231, 3282, 2557, 1864).

use crate::cursor::{After, Cursor};
use crate::text::sanitized;
use crate::{BOUNDARY_MAX_BYTES, Disposition, PARAMETERS_MAX, Parameter};
use bytes::Bytes;

/// `type/subtype; parameters`.
#[derive(Debug)]
pub(crate) struct ContentType {
    pub(crate) media_type: Bytes,
    pub(crate) subtype: Bytes,
    pub(crate) parameters: Vec<Parameter>,
}

impl ContentType {
    /// Parses a `Content-Type` value. Without a subtype, an empty type or `text` becomes
    /// `text/plain` (RFC 2045 §5.2), and any other type becomes `application/octet-stream`.
    pub(crate) fn parse(value: &[u8]) -> ContentType {
        let mut cursor = Cursor::new(value);
        let mut media_type = Vec::new();
        let mut subtype = Vec::new();
        cursor.skip_cfws();
        if cursor.token(&mut media_type) == After::More && cursor.peek() == Some(b'/') {
            cursor.advance();
            cursor.skip_cfws();
            cursor.token(&mut subtype);
        }
        let (media_type, subtype) = if !media_type.is_empty() && !subtype.is_empty() {
            (Bytes::from(media_type), Bytes::from(subtype))
        } else if media_type.is_empty() || media_type.eq_ignore_ascii_case(b"text") {
            (Bytes::from_static(b"text"), Bytes::from_static(b"plain"))
        } else {
            (Bytes::from_static(b"application"), Bytes::from_static(b"octet-stream"))
        };
        ContentType { media_type, subtype, parameters: parameters(&mut cursor) }
    }

    pub(crate) fn is(&self, media_type: &str, subtype: &str) -> bool {
        self.media_type.eq_ignore_ascii_case(media_type.as_bytes())
            && self.subtype.eq_ignore_ascii_case(subtype.as_bytes())
    }

    pub(crate) fn is_multipart(&self) -> bool {
        self.media_type.eq_ignore_ascii_case(b"multipart")
    }

    /// Returns the `boundary` parameter, truncated to [`BOUNDARY_MAX_BYTES`].
    pub(crate) fn boundary(&self) -> Option<Bytes> {
        let found = self.parameters.iter().find(|p| p.name.eq_ignore_ascii_case(b"boundary"))?;
        Some(found.value.slice(..found.value.len().min(BOUNDARY_MAX_BYTES)))
    }
}

/// Parses `Content-Disposition`. Returns `None` if the disposition type is unreadable.
pub(crate) fn disposition(value: &[u8]) -> Option<Disposition> {
    let mut cursor = Cursor::new(value);
    let mut kind = Vec::new();
    cursor.skip_cfws();
    if cursor.token(&mut kind) == After::Broken {
        return None;
    }
    Some(Disposition { kind: Bytes::from(kind), parameters: parameters(&mut cursor) })
}

/// Parses `Content-Transfer-Encoding`. Returns `None` unless the value is exactly one token.
pub(crate) fn transfer_encoding(value: &[u8]) -> Option<Bytes> {
    let mut cursor = Cursor::new(value);
    let mut token = Vec::new();
    cursor.skip_cfws();
    let whole = cursor.token(&mut token) == After::End;
    (whole && !token.is_empty()).then(|| Bytes::from(token))
}

/// The tags of Content-Language.
pub(crate) fn languages(value: &[u8]) -> Vec<Bytes> {
    let mut cursor = Cursor::new(value);
    let mut found = Vec::new();
    cursor.skip_cfws();
    while found.len() < PARAMETERS_MAX {
        let mut tag = Vec::new();
        if cursor.atom(&mut tag) == After::Broken {
            break;
        }
        found.push(Bytes::from(tag));
        if cursor.peek() != Some(b',') {
            break;
        }
        cursor.advance();
        cursor.skip_cfws();
    }
    found
}

/// One section of a parameter with continuations (RFC 2231 §3).
struct Piece {
    name: Vec<u8>,
    number: u32,
    extended: bool,
    value: Vec<u8>,
}

/// Parses `*(";" name "=" value)`. The first semicolon is optional, and malformed text is skipped
/// up to the next one. Continuations are joined, as RFC 2231 §6 asks of IMAP servers, and placed
/// last. Percent escapes are not decoded.
fn parameters(cursor: &mut Cursor<'_>) -> Vec<Parameter> {
    let mut found = Vec::new();
    let mut pieces = Vec::new();
    let mut first = true;
    while cursor.peek().is_some() && found.len() + pieces.len() < PARAMETERS_MAX {
        let start = cursor.position();
        let separated = cursor.peek() == Some(b';');
        if separated {
            cursor.advance();
            cursor.skip_cfws();
        }
        let read = if separated || first { parameter(cursor) } else { None };
        first = false;
        match read {
            Some((name, value)) => match piece_of(&name) {
                Some((stem, number, extended)) => {
                    pieces.push(Piece { name: stem.to_vec(), number, extended, value });
                }
                None => found.push(Parameter { name: Bytes::from(name), value: sanitized(&value) }),
            },
            None if cursor.position() > start && cursor.peek() == Some(b';') => {}
            None => cursor.advance(),
        }
    }
    join_pieces(pieces, &mut found);
    found
}

fn parameter(cursor: &mut Cursor<'_>) -> Option<(Vec<u8>, Vec<u8>)> {
    let mut name = Vec::new();
    let mut value = Vec::new();
    if cursor.token(&mut name) != After::More || cursor.peek() != Some(b'=') {
        return None;
    }
    cursor.advance();
    let after = match cursor.skip_cfws() {
        After::More => match cursor.peek() {
            Some(b'"') => cursor.quoted_string(&mut value),
            // Tolerate an unquoted encoded word, as in `name==?utf-8?b?…?=`.
            Some(b'=') => {
                cursor.take_while(&mut value, |b| !matches!(b, b';' | b' ' | b'\t' | b'\r' | b'\n'));
                After::More
            }
            _ => cursor.token(&mut value),
        },
        after => after,
    };
    (after != After::Broken).then_some((name, value))
}

/// Splits `name*`, `name*3` or `name*3*` into the name, the section number and whether the value is
/// extended.
fn piece_of(name: &[u8]) -> Option<(&[u8], u32, bool)> {
    let star = name.iter().position(|&b| b == b'*')?;
    let (stem, tail) = name.split_at_checked(star)?;
    let tail = tail.get(1..)?;
    if tail.is_empty() {
        return Some((stem, 0, true));
    }
    let (digits, extended) = match tail.split_last() {
        Some((b'*', digits)) => (digits, true),
        _ => (tail, false),
    };
    let mut number = 0u32;
    for &digit in digits {
        let value = u32::from(digit.checked_sub(b'0').filter(|d| *d < 10)?);
        number = number.checked_mul(10)?.checked_add(value)?;
    }
    Some((stem, number, extended))
}

fn join_pieces(mut pieces: Vec<Piece>, found: &mut Vec<Parameter>) {
    pieces.sort_by_cached_key(|piece| (piece.name.to_ascii_lowercase(), piece.number));
    for group in pieces.chunk_by(|a, b| a.name.eq_ignore_ascii_case(&b.name)) {
        let extended = group.iter().any(|p| p.extended);
        if !(0u32..).zip(group).all(|(number, piece)| piece.number == number) {
            // A section is missing or duplicated, so the sections stay separate.
            for piece in group {
                let star = if piece.extended { "*" } else { "" };
                let number = format!("*{}{star}", piece.number);
                let name = Bytes::from([piece.name.as_slice(), number.as_bytes()].concat());
                found.push(Parameter { name, value: sanitized(&piece.value) });
            }
            continue;
        }
        let mut value = Vec::new();
        if extended && group.first().is_some_and(|p| !p.extended) {
            value.extend_from_slice(b"''");
        }
        for piece in group {
            if extended && !piece.extended {
                for &byte in &piece.value {
                    match byte {
                        b'%' => value.extend_from_slice(b"%25"),
                        _ => value.push(byte),
                    }
                }
            } else {
                value.extend_from_slice(&piece.value);
            }
        }
        let mut name = group.first().map(|p| p.name.clone()).unwrap_or_default();
        if extended {
            name.push(b'*');
        }
        found.push(Parameter { name: Bytes::from(name), value: sanitized(&value) });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(value: &str) -> (String, Vec<String>) {
        let parsed = ContentType::parse(value.as_bytes());
        let text = |b: &[u8]| String::from_utf8_lossy(b).into_owned();
        let parameters = parsed.parameters.iter().map(|p| format!("{}={}", text(&p.name), text(&p.value)));
        (format!("{}/{}", text(&parsed.media_type), text(&parsed.subtype)), parameters.collect())
    }

    fn check(value: &str, media: &str, parameters: &[&str]) {
        let (found_media, found) = read(value);
        assert_eq!(found_media, media, "{value}");
        assert_eq!(found, parameters, "{value}");
    }

    #[test]
    fn types_and_parameters() {
        check("text/plain; charset=us-ascii (Plain text)", "text/plain", &["charset=us-ascii"]);
        check("text/plain; charset=\"us-\\\"ascii\" ; x = y", "text/plain", &["charset=us-\"ascii", "x=y"]);
        check("Text / HTML", "Text/HTML", &[]);
        check("text; charset=x", "text/plain", &["charset=x"]);
        check("image", "application/octet-stream", &[]);
        check("multipart/; boundary=x", "application/octet-stream", &["boundary=x"]);
        check("", "text/plain", &[]);
        check("text/plain charset=x y=z; a=b", "text/plain", &["charset=x", "a=b"]);
        check("text/plain; name=a b.txt; c=d", "text/plain", &["name=a", "c=d"]);
        check("text/plain; ; charset=x; name=\"open", "text/plain", &["charset=x"]);
        check("text/plain; name==?utf-8?q?a?=; c=", "text/plain", &["name==?utf-8?q?a?=", "c="]);
    }

    #[test]
    fn parameters_in_pieces_are_joined() {
        check("a/b; f*=utf-8''%41", "a/b", &["f*=utf-8''%41"]);
        check("a/b; f*1=def; c=d; f*0=abc", "a/b", &["c=d", "f=abcdef"]);
        check("a/b; f*0*=utf-8''%41; f*1=5%", "a/b", &["f*=utf-8''%415%25"]);
        check("a/b; f*0=x; F*1=y", "a/b", &["f=xy"]);
        check("a/b; f*0=x; f*2=y", "a/b", &["f*0=x", "f*2=y"]);
        check("a/b; f*99999999999=x; f*x=y", "a/b", &["f*99999999999=x", "f*x=y"]);
    }

    #[test]
    fn other_fields() {
        assert_eq!(transfer_encoding(b" base64 (so)").as_deref(), Some(&b"base64"[..]));
        assert_eq!(transfer_encoding(b"base64; x"), None);
        assert_eq!(transfer_encoding(b""), None);
        assert_eq!(languages(b"en, de-AT (Austria)"), ["en", "de-AT"]);
        let found = disposition(b"attachment; filename=\"a b\"").map(|d| (d.kind, d.parameters.len()));
        assert_eq!(found, Some((Bytes::from_static(b"attachment"), 1)));
    }

    #[test]
    fn many_parameters_are_bounded() {
        assert_eq!(read(&format!("a/b{}", "; x=y".repeat(100_000))).1.len(), PARAMETERS_MAX);
        assert!(read(&format!("a/b{}", "; x*=y".repeat(100_000))).1.len() <= PARAMETERS_MAX);
        for piece in [";", "=", "\"", "a", ";a", ";a=(", "*"] {
            let _ = read(&format!("a/b{}", piece.repeat(300_000)));
        }
    }
}
