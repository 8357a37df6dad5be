//! Extracts the strings that a `body` test searches (RFC 5173).
//!
//! Each transform is computed once per run, so that a long list of rules stays within the work
//! limit.

use super::{Problem, Run};
use crate::script::{Text, Transform};
use estafette_mime::{Kind, Part, PartRef, decode_text};
use std::ops::Range;
use std::rc::Rc;

/// The size in bytes at which a decoded part is truncated.
const PART_MAX_BYTES: usize = 1024 * 1024;
/// The cost of converting an HTML part to text, in steps, in addition to that of decoding it.
const HTML_STEPS: usize = 500;

impl Run<'_> {
    /// Returns the strings that `transform` selects, or `None` if the message has no body. An empty
    /// body is a body (RFC 5173 §4).
    pub(super) fn body(&mut self, transform: &Transform<Text>) -> Result<Option<Rc<[String]>>, Problem> {
        let transform = match transform {
            Transform::Raw => Transform::Raw,
            Transform::Text => Transform::Text,
            Transform::Content(types) => Transform::Content(self.expand_all(types)?),
        };
        if let Some(known) = self.bodies.get(&transform) {
            return Ok(known.clone());
        }
        let strings = self.transformed(&transform)?.map(Rc::from);
        self.bodies.insert(transform, strings.clone());
        Ok(strings)
    }

    fn transformed(&mut self, transform: &Transform<String>) -> Result<Option<Vec<String>>, Problem> {
        let message = self.mail.message;
        let structure = self.structure()?;
        let has_body = |root: &PartRef<'_>| without_empty_line(slice(message, root.header_range())).is_some();
        let Some(root) = structure.root().filter(has_body) else { return Ok(None) };
        let parts = (0..).map_while(|index| structure.at(index));
        let mut strings = Vec::new();
        match transform {
            Transform::Raw => {
                self.spend(message.len())?;
                strings.push(lossy(slice(message, root.body_range())));
            }
            Transform::Text => {
                for part in parts.filter(|part| is_of_type(part, "text") || is_html(part)) {
                    strings.push(self.visible(&part)?);
                }
            }
            Transform::Content(types) => {
                self.spend(structure.parts().len().saturating_mul(types.len()))?;
                for part in parts.filter(|part| types.iter().any(|name| is_of_type(part, name))) {
                    strings.extend(self.content(part)?);
                }
            }
        }
        Ok(Some(strings))
    }

    /// Returns the decoded text of a part, without HTML markup.
    pub(super) fn visible(&mut self, part: &Part) -> Result<String, Problem> {
        let text = self.decoded(part)?;
        if !is_html(part) {
            return Ok(text);
        }
        self.spend(HTML_STEPS)?;
        Ok((self.mail.html_to_text)(&text))
    }

    fn decoded(&mut self, part: &Part) -> Result<String, Problem> {
        let body = slice(self.mail.message, part.body_range());
        self.spend(body.len())?;
        Ok(decode_text(part, [body], PART_MAX_BYTES).text)
    }

    /// Returns the content of a part without that of its children (RFC 5173 §5.2): the preamble and
    /// the epilogue of a multipart, and the header of an encapsulated message.
    fn content(&mut self, part: PartRef<'_>) -> Result<Vec<String>, Problem> {
        let message = self.mail.message;
        let (Some(first), Some(last)) = (part.children().next(), part.children().last()) else {
            return Ok(vec![self.decoded(&part)?]);
        };
        let pieces = if part.kind == Kind::Message {
            let header = slice(message, first.header_range());
            vec![without_empty_line(header).unwrap_or(header)]
        } else {
            let before = slice(message, part.body_start..first.header_start).trim_ascii_end();
            let after = slice(message, last.body_end..part.body_end).trim_ascii_start();
            // Each of the two includes one boundary line.
            let preamble = before.rsplitn(2, |byte| *byte == b'\n').nth(1).unwrap_or_default();
            let epilogue = after.splitn(2, |byte| *byte == b'\n').nth(1).unwrap_or_default();
            vec![preamble.strip_suffix(b"\r").unwrap_or(preamble), epilogue]
        };
        self.spend(pieces.iter().map(|piece| piece.len()).sum())?;
        Ok(pieces.into_iter().map(lossy).collect())
    }
}

/// Matches a part against `""`, `type` or `type/subtype`. Any other name matches nothing.
pub(super) fn is_of_type(part: &Part, name: &str) -> bool {
    let is = |value: &[u8], name: &str| !name.is_empty() && value.eq_ignore_ascii_case(name.as_bytes());
    match name.split_once('/') {
        Some((main, sub)) => is(&part.media_type, main) && !sub.contains('/') && is(&part.subtype, sub),
        None => name.is_empty() || is(&part.media_type, name),
    }
}

pub(super) fn is_html(part: &Part) -> bool {
    is_of_type(part, "text/html") || is_of_type(part, "application/xhtml+xml")
}

/// Removes the empty line that ends a header. Returns `None` if there is none.
fn without_empty_line(header: &[u8]) -> Option<&[u8]> {
    let fields = header.strip_suffix(b"\r\n").or_else(|| header.strip_suffix(b"\n"))?;
    (fields.is_empty() || fields.ends_with(b"\n")).then_some(fields)
}

pub(super) fn slice(message: &[u8], range: Range<u64>) -> &[u8] {
    let at = |offset: u64| usize::try_from(offset).unwrap_or(usize::MAX);
    message.get(at(range.start)..at(range.end)).unwrap_or_default()
}

fn lossy(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}
