//! Converts header values to strings that are valid in IMAP responses.

use bytes::Bytes;

/// U+FFFD replaces NUL, which an IMAP string cannot contain (RFC 9051 §9, CHAR8).
const REPLACEMENT: &[u8] = "\u{fffd}".as_bytes();

/// Removes CR and LF, and replaces NUL.
pub(crate) fn sanitized(value: &[u8]) -> Bytes {
    if !value.iter().any(|b| matches!(b, 0 | b'\r' | b'\n')) {
        return Bytes::copy_from_slice(value);
    }
    let mut out = Vec::with_capacity(value.len());
    for &byte in value {
        match byte {
            0 => out.extend_from_slice(REPLACEMENT),
            b'\r' | b'\n' => {}
            _ => out.push(byte),
        }
    }
    Bytes::from(out)
}

/// Sanitizes a subject or display name, and also collapses and trims its white space.
pub(crate) fn display_text(value: &[u8]) -> Bytes {
    let mut out = Vec::with_capacity(value.len());
    for &byte in value {
        match byte {
            0 => out.extend_from_slice(REPLACEMENT),
            b'\r' | b'\n' => {}
            b' ' | b'\t' if matches!(out.last(), None | Some(b' ')) => {}
            b'\t' => out.push(b' '),
            _ => out.push(byte),
        }
    }
    if out.last() == Some(&b' ') {
        out.pop();
    }
    Bytes::from(out)
}

/// Removes the white space after the colon. A value of only white space loses just its first byte.
pub(crate) fn without_leading_space(value: &[u8]) -> &[u8] {
    match value.iter().position(|b| !matches!(b, b' ' | b'\t')) {
        Some(start) => value.get(start..).unwrap_or_default(),
        None => value.get(1..).unwrap_or_default(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strings_can_be_shown() {
        assert_eq!(sanitized(b"a\r\n\tb\0c"), "a\tb\u{fffd}c".as_bytes());
        assert_eq!(display_text(b"  a \t b\n  c \xe9 "), b"a b c \xe9"[..]);
        assert_eq!(display_text(b" \t "), b""[..]);
        assert_eq!(without_leading_space(b"  a "), b"a ");
        assert_eq!(without_leading_space(b"  "), b" ");
        assert_eq!(without_leading_space(b""), b"");
    }
}
