//! Turns bytes into content lines in UTF-8 without control characters.

use crate::Property;
use crate::content::is_quoted_printable;
use crate::xml::is_allowed;
use encoding_rs::{Encoding, UTF_8, WINDOWS_1252};
use std::borrow::Cow;

/// The most letters outside ASCII that follow each other in a language that is written in Latin-1.
const LATIN_RUN_MAX: usize = 3;
/// The control characters that word processors and old systems use as line breaks.
const BREAKS: [char; 3] = ['\r', '\u{b}', '\u{c}'];

/// An unfolded line.
pub(super) struct Line {
    pub(super) text: String,
    /// Its lines as they were written, each with CRLF; `None` if the text was changed.
    pub(super) original: Option<String>,
    /// Whether it was read as Latin-1, and does not look like that.
    pub(super) is_guessed: bool,
}

fn encoding(label: &str) -> Option<&'static Encoding> {
    Encoding::for_label_no_replacement(label.as_bytes()).filter(|encoding| *encoding != UTF_8)
}

/// Decodes a whole text by its byte order mark or its label. Without either, the result may not be UTF-8.
pub(super) fn transcode<'a>(bytes: &'a [u8], charset: Option<&str>) -> Cow<'a, [u8]> {
    // Web servers give the label of Latin-1 to files in UTF-8. Real Latin-1 is hardly ever valid UTF-8.
    let is_plausible = |encoding: &&Encoding| *encoding != WINDOWS_1252 || str::from_utf8(bytes).is_err();
    let (encoding, bytes) = match Encoding::for_bom(bytes) {
        Some((marked, length)) => (Some(marked), bytes.get(length..).unwrap_or_default()),
        None => (charset.and_then(encoding).filter(is_plausible), bytes),
    };
    let mut bytes = match encoding.filter(|encoding| *encoding != UTF_8) {
        Some(encoding) => Cow::Owned(encoding.decode_without_bom_handling(bytes).0.into_owned().into_bytes()),
        None => Cow::Borrowed(bytes),
    };
    if !bytes.contains(&b'\n') {
        bytes.to_mut().iter_mut().filter(|byte| **byte == b'\r').for_each(|byte| *byte = b'\n');
    }
    bytes
}

/// Decodes a value by its parameter CHARSET (vCard 2.1). Without one, the bytes that are not UTF-8 are read
/// as Windows-1252, which extends Latin-1.
pub(crate) fn decode(bytes: &[u8], charset: Option<&str>) -> String {
    if let Some(encoding) = charset.and_then(encoding) {
        return encoding.decode_without_bom_handling(bytes).0.into_owned();
    }
    let mut text = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        text.extend([chunk.valid(), &WINDOWS_1252.decode_without_bom_handling(chunk.invalid()).0]);
    }
    text
}

fn is_control(character: char) -> bool {
    character == '\r' || character == '\n' || !is_allowed(character)
}

/// Removes the control characters. Those that break a line within the value become its escape.
fn without_controls(line: &str) -> String {
    let value =
        Property::parse(&line.replace(is_control, ""), String::new()).map(|property| property.value().len());
    let mut left = line.chars().filter(|one| !is_control(*one)).map(char::len_utf8).sum::<usize>();
    let mut text = String::new();
    for character in line.chars() {
        if !is_control(character) {
            left -= character.len_utf8();
            text.push(character);
        } else if BREAKS.contains(&character) && left > 0 && value.is_none_or(|value| left < value) {
            text.push_str("\\n");
        }
    }
    text
}

impl Line {
    fn new(written: &[u8], joined: Vec<u8>) -> Line {
        let original = str::from_utf8(written).ok();
        let original = original
            .map(|text| text.lines().flat_map(|line| [line.trim_end_matches('\r'), "\r\n"]).collect());
        // Simple writers fold a line in the middle of a character (RFC 5545 §3.1).
        let mut line = match String::from_utf8(joined) {
            Ok(text) => Line { text, original, is_guessed: false },
            Err(error) => Line::decoded(error.as_bytes()),
        };
        if line.text.contains(is_control) {
            line.text = without_controls(&line.text);
            line.original = None;
        }
        let start = line.text.trim_start_matches([' ', '\t', '\u{feff}']);
        let is_indented = written.first().is_some_and(u8::is_ascii_whitespace) && !start.is_empty();
        if start.len() < line.text.len() || is_indented {
            line.text = start.to_owned();
            line.original = None;
        }
        line
    }

    fn decoded(bytes: &[u8]) -> Line {
        let head = Property::parse(&String::from_utf8_lossy(bytes), String::new());
        let charset = head
            .as_ref()
            .and_then(|head| head.parameter("CHARSET"))
            .filter(|label| encoding(label).is_some());
        let is_latin =
            || bytes.split(u8::is_ascii).all(|run| run.len() <= LATIN_RUN_MAX || str::from_utf8(run).is_ok());
        // The charset may be one in which the name of the property has another meaning.
        let is_safe = |label: &&str| encoding(label).is_some_and(Encoding::is_ascii_compatible);
        let charset = charset.filter(is_safe);
        Line { text: decode(bytes, charset), original: None, is_guessed: charset.is_none() && !is_latin() }
    }

    /// `None` unless it is a content line.
    pub(super) fn parse(&self) -> Option<Property> {
        let mut property = Property::parse(&self.text, self.original.clone().unwrap_or_default())?;
        if self.original.is_none() {
            // The escapes of quoted-printable still stand for bytes of that charset.
            if !is_quoted_printable(self.text.as_bytes()) {
                property.retain_parameters(|name| name != "CHARSET");
            }
            property.fold();
        }
        Some(property)
    }
}

fn without_ending(mut line: &[u8]) -> &[u8] {
    while let [rest @ .., b'\r' | b'\n'] = line {
        line = rest;
    }
    line
}

/// Unfolds lines in the same way as the parser.
pub(super) fn split(mut bytes: &[u8]) -> impl Iterator<Item = Line> {
    std::iter::from_fn(move || {
        let mut lines = bytes.split_inclusive(|byte| *byte == b'\n');
        let first = lines.next()?;
        let mut length = first.len();
        let mut joined = without_ending(first).to_vec();
        let mut has_soft_breaks = is_quoted_printable(&joined);
        for line in lines {
            match without_ending(line) {
                [] => has_soft_breaks = false,
                rest if has_soft_breaks && joined.pop_if(|last| *last == b'=').is_some() => {
                    joined.extend(rest)
                }
                [b' ' | b'\t', rest @ ..] => joined.extend(rest),
                _ => break,
            }
            length += line.len();
        }
        let written;
        (written, bytes) = bytes.split_at_checked(length)?;
        Some(Line::new(written, joined))
    })
}
