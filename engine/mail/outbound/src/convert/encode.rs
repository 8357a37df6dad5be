//! Encoders whose output consists of short lines with CRLF endings.

use super::LINE_MAX_BYTES;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use std::io::Write as _;

/// The maximum length of an encoded line (RFC 2045 §6.7, §6.8).
const ENCODED_LINE_MAX_BYTES: usize = 76;
/// The length of an escape such as `=3D`.
const ESCAPE_BYTES: usize = 3;

/// Encodes in base64, without a line ending after the last line.
pub(super) fn base64_lines(content: &[u8]) -> Vec<u8> {
    let mut out = String::with_capacity(content.len() / 5 * 7);
    for line in content.chunks(ENCODED_LINE_MAX_BYTES / 4 * 3) {
        if !out.is_empty() {
            out.push_str("\r\n");
        }
        STANDARD.encode_string(line, &mut out);
    }
    out.into_bytes()
}

/// Encodes in quoted-printable. A hyphen at the start of a line is escaped, so that a soft line
/// break cannot create a MIME boundary. With `end_line`, the output ends with a line ending even if
/// the content does not.
pub(super) fn quoted_printable(content: &[u8], end_line: bool) -> Vec<u8> {
    let mut out = Vec::with_capacity(content.len() / 8 * 9);
    let mut column = 0;
    let mut rest = content;
    while let Some((byte, after)) = rest.split_first() {
        if let Some(next_line) = rest.strip_prefix(b"\r\n") {
            out.extend_from_slice(b"\r\n");
            column = 0;
            rest = next_line;
            continue;
        }
        if column + ESCAPE_BYTES >= ENCODED_LINE_MAX_BYTES {
            out.extend_from_slice(b"=\r\n");
            column = 0;
        }
        let is_literal = match byte {
            b' ' | b'\t' => !after.is_empty() && !after.starts_with(b"\r\n"),
            b'-' => column > 0,
            _ => byte.is_ascii_graphic() && *byte != b'=',
        };
        if is_literal {
            out.push(*byte);
        } else {
            // Writing to a Vec cannot fail.
            let _ = write!(out, "={byte:02X}");
        }
        column += if is_literal { 1 } else { ESCAPE_BYTES };
        rest = after;
    }
    if end_line && column > 0 {
        out.extend_from_slice(b"=\r\n");
    }
    out
}

/// Appends text that cannot be encoded. Line endings become CRLF, and a NUL or a bare CR becomes a
/// space. A long line is folded at white space, or else by inserting a space, as Postfix does.
pub(super) fn folded(text: &[u8], out: &mut Vec<u8>) {
    let is_space = |byte: &u8| matches!(byte, b' ' | b'\t');
    let mut append = |bytes: &[u8], end: &[u8]| {
        out.extend(bytes.iter().map(|byte| if matches!(byte, 0 | b'\r') { b' ' } else { *byte }));
        out.extend_from_slice(end);
    };
    for line in text.split_inclusive(|byte| *byte == b'\n') {
        let content = line.strip_suffix(b"\r\n").or_else(|| line.strip_suffix(b"\n"));
        let mut rest = content.unwrap_or(line);
        let mut room = LINE_MAX_BYTES;
        while let Some(window) = rest.get(..=room) {
            let space = window.iter().rposition(is_space).filter(|at| *at > 0);
            let (head, tail) = rest.split_at(space.unwrap_or(room));
            append(head, if space.is_some() { b"\r\n" } else { b"\r\n " });
            rest = tail;
            room = LINE_MAX_BYTES - usize::from(space.is_none());
        }
        append(rest, if content.is_some() { b"\r\n" } else { b"" });
    }
}
