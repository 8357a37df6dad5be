//! Rewrites a UTF-8 header field in ASCII (RFC 6857 §3.1): domains become A-labels, and text
//! becomes encoded words (RFC 2047). A local part has no ASCII form.
//!
//! Invariant: a rewritten field names the same addresses, because submission has checked them.

use super::LINE_MAX_BYTES;
use estafette_mime::encode::encode_words;
use estafette_mime::{Field, decode_words};
use estafette_types::Domain;

/// The fields that hold lists of addresses.
const ADDRESS_FIELDS: [&str; 12] = [
    "From",
    "Sender",
    "Reply-To",
    "To",
    "Cc",
    "Bcc",
    "Resent-From",
    "Resent-Sender",
    "Resent-To",
    "Resent-Cc",
    "Mail-Followup-To",
    "Disposition-Notification-To",
];
/// The other structured fields, in which only domains can be rewritten.
const STRUCTURED_FIELDS: [&str; 8] = [
    "Message-ID",
    "In-Reply-To",
    "References",
    "Received",
    "Delivered-To",
    "Content-ID",
    "Content-Type",
    "Content-Disposition",
];

/// Returns the field in ASCII with its line ending, or `None` if it is ASCII already or has no
/// ASCII form.
pub(super) fn to_ascii(field: &Field<'_>) -> Option<String> {
    if field.raw().is_ascii() {
        return None;
    }
    let name = str::from_utf8(field.name()).ok()?;
    let value = str::from_utf8(field.value()).ok()?;
    let value = if ADDRESS_FIELDS.iter().any(|known| field.is(known)) {
        with_a_labels(&with_encoded_names(value)?)
    } else if STRUCTURED_FIELDS.iter().any(|known| field.is(known)) {
        with_a_labels(value)
    } else {
        encoded_words(value)
    };
    // A word that has outgrown a line would be cut, which can change its meaning.
    let fits = |field: &str| field.split_ascii_whitespace().all(|word| word.len() < LINE_MAX_BYTES);
    Some(format!("{name}: {}\r\n", value.trim())).filter(|field| field.is_ascii() && fits(field))
}

/// Replaces each U-label domain that follows an `@`.
fn with_a_labels(value: &str) -> String {
    let mut pieces = value.split('@');
    let mut out = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        let end = piece.find(|c: char| c.is_ascii() && !c.is_ascii_alphanumeric() && !"-._".contains(c));
        let (domain, rest) = piece.split_at(end.unwrap_or(piece.len()));
        let ascii =
            (!domain.is_ascii()).then(|| Domain::parse(domain).ok()).flatten().map(|of| of.to_ascii());
        out.extend(["@", ascii.as_deref().unwrap_or(domain), rest]);
    }
    out
}

/// Encodes the display names, group names and comments of an address list. Returns `None` if a
/// comment is not closed.
fn with_encoded_names(value: &str) -> Option<String> {
    let mut out = String::new();
    // The text since the last separator, as it is written and without its quoting.
    let mut written = String::new();
    let mut name = String::new();
    let mut is_quoted = false;
    let mut is_escaped = false;
    let mut chars = value.chars();
    while let Some(c) = chars.next() {
        if !is_quoted && c == '(' {
            let (raw, text) = comment(&mut chars)?;
            written.extend(["(", &if raw.is_ascii() { raw } else { encoded_words(&text) }, ")"]);
            name.extend(["(", &text, ")"]);
            continue;
        }
        if !is_quoted && matches!(c, '<' | ':' | '>' | ',' | ';') {
            match matches!(c, '<' | ':') && !written.is_ascii() {
                true => out.extend([" ", &encoded_words(&name), " "]),
                false => out.push_str(&written),
            }
            out.push(c);
            written.clear();
            name.clear();
            continue;
        }
        written.push(c);
        match c {
            _ if std::mem::take(&mut is_escaped) => name.push(c),
            '\\' if is_quoted => is_escaped = true,
            '"' => is_quoted = !is_quoted,
            _ => name.push(c),
        }
    }
    Some(out + &written)
}

/// Reads a comment after its opening parenthesis. Returns its content as it is written, and without
/// its quoting.
fn comment(chars: &mut std::str::Chars<'_>) -> Option<(String, String)> {
    let mut raw = String::new();
    let mut text = String::new();
    let mut depth = 1_usize;
    loop {
        let mut c = chars.next()?;
        match c {
            '(' => depth += 1,
            ')' if depth == 1 => return Some((raw, text)),
            ')' => depth -= 1,
            '\\' => raw.push(std::mem::replace(&mut c, chars.next()?)),
            _ => {}
        }
        raw.push(c);
        text.push(c);
    }
}

/// Encodes a text, which may be folded and may already contain encoded words.
fn encoded_words(text: &str) -> String {
    let text = decode_words(text.as_bytes(), estafette_mime::FIELD_MAX_BYTES);
    encode_words(text.trim()).join("\r\n ")
}
