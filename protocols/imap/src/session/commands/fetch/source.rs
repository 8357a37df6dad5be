//! Maps sections to byte ranges of a message (RFC 9051 §6.4.5.1), and determines which ranges must
//! be read.

use super::super::super::request::Message;
use super::Plan;
use crate::codec::fetch::{FetchAttribute, Part, Partial, Section, SectionText};
use crate::codec::rope::Rope;
use bytes::Bytes;
use estafette_mime::{
    Global, HeaderBlock, HeaderExcerpt, Part as MimePart, PartRef, Select, Structure, decode_body,
    select_fields,
};
use std::ops::Range;

/// The most bytes of unchanged sections that are read ahead for one message. Others are streamed.
const RAW_READ_MAX_BYTES: u64 = 4 * 1024 * 1024;

/// The location of a section's content.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::session) enum Located<'a> {
    /// There is no such part.
    Nothing,
    /// A range that is sent unchanged.
    Raw(Range<u64>),
    /// Selected fields of the header in this range.
    Fields(Range<u64>, &'a [String], Select),
    /// A body with its transfer encoding taken off.
    Decoded(Range<u64>, Option<Bytes>),
    /// A body whose transfer encoding is not known, or that is too large to be decoded.
    Undecodable,
}

/// A message and what has been read of it.
#[derive(Debug)]
pub(super) struct Source {
    pub(super) message: Message,
    read: Vec<(Range<u64>, Vec<Bytes>)>,
    /// The bodies that were decoded, for further items of the same part.
    decoded: Vec<(Range<u64>, Bytes)>,
}

/// Whether the item needs the MIME structure.
pub(super) fn needs_structure(attribute: &FetchAttribute) -> bool {
    match attribute {
        FetchAttribute::Envelope | FetchAttribute::Body | FetchAttribute::BodyStructure => true,
        FetchAttribute::Rfc822Header | FetchAttribute::Rfc822Text => true,
        FetchAttribute::Section(fetch) => fetch.section != Section::default(),
        FetchAttribute::Binary(fetch) => !fetch.part.is_root(),
        FetchAttribute::BinarySize(part) => !part.is_root(),
        _ => false,
    }
}

/// Whether the item is taken from the header block of the message.
pub(super) fn needs_header(attribute: &FetchAttribute) -> bool {
    match attribute {
        FetchAttribute::Rfc822Header => true,
        FetchAttribute::Section(fetch) => {
            fetch.section.part.is_root() && !matches!(fetch.section.text, None | Some(SectionText::Text))
        }
        _ => false,
    }
}

/// Whether the item needs the whole message.
pub(super) fn needs_body(attribute: &FetchAttribute) -> bool {
    match attribute {
        FetchAttribute::Rfc822 => true,
        FetchAttribute::Section(fetch) => fetch.section == Section::default() && fetch.partial.is_none(),
        FetchAttribute::Binary(fetch) => fetch.part.is_root() && fetch.partial.is_none(),
        _ => false,
    }
}

/// Returns the location and partial range of an item's content; `None` for a metadata item.
pub(super) fn locate<'a>(
    plan: &Plan,
    message: &Message,
    attribute: &'a FetchAttribute,
) -> Option<(Located<'a>, Option<Partial>)> {
    let root = message.structure.as_deref().and_then(Structure::root);
    Some(match attribute {
        FetchAttribute::Rfc822 => (Located::Raw(0..message.size_bytes), None),
        FetchAttribute::Rfc822Header => {
            (root.map_or(Located::Nothing, |root| Located::Raw(root.header_range())), None)
        }
        FetchAttribute::Rfc822Text => {
            (root.map_or(Located::Nothing, |root| Located::Raw(root.body_range())), None)
        }
        FetchAttribute::Section(fetch) => (section(plan, message, &fetch.section), fetch.partial),
        FetchAttribute::Binary(fetch) => (binary(plan, message, &fetch.part), fetch.partial),
        FetchAttribute::BinarySize(part) => (binary(plan, message, part), None),
        _ => return None,
    })
}

fn section<'a>(plan: &Plan, message: &Message, section: &'a Section) -> Located<'a> {
    if *section == Section::default() {
        return Located::Raw(0..message.size_bytes);
    }
    let structure = message.structure.as_deref();
    structure.and_then(|structure| in_structure(structure, section, plan.global)).unwrap_or(Located::Nothing)
}

pub(in crate::session) fn in_structure<'a>(
    structure: &Structure,
    section: &'a Section,
    global: Global,
) -> Option<Located<'a>> {
    let (part, implied) = find(structure, &section.part, global)?;
    let Some(text) = &section.text else { return Some(Located::Raw(part.body_range())) };
    // HEADER and TEXT are of the message itself, or of a part that is a message.
    let message = || if section.part.is_root() { Some(part) } else { part.message_with(global) };
    Some(match text {
        SectionText::Mime if implied => Located::Raw(part.body_start..part.body_start),
        SectionText::Mime => Located::Raw(part.header_range()),
        SectionText::Header => Located::Raw(message()?.header_range()),
        SectionText::Text => Located::Raw(message()?.body_range()),
        SectionText::HeaderFields(names) => Located::Fields(message()?.header_range(), names, Select::Named),
        SectionText::HeaderFieldsNot(names) => {
            Located::Fields(message()?.header_range(), names, Select::NotNamed)
        }
    })
}

/// Finds a part. Part 1 of a multipart without parts is implied: it has the multipart's body and no
/// header. The result is then the multipart and `true`.
fn find<'a>(structure: &'a Structure, part: &Part, global: Global) -> Option<(PartRef<'a>, bool)> {
    let numbers: Vec<u32> = part.numbers().collect();
    if let Some(part) = structure.section_with(&numbers, global) {
        return Some((part, false));
    }
    let parent = structure.section_with(numbers.strip_suffix(&[1])?, global)?;
    let multipart = parent.message_with(global).unwrap_or(parent);
    multipart.is_undivided().then_some((multipart, true))
}

fn binary(plan: &Plan, message: &Message, part: &Part) -> Located<'static> {
    if part.is_root() {
        return Located::Raw(0..message.size_bytes);
    }
    let Some((part, _)) =
        message.structure.as_deref().and_then(|structure| find(structure, part, plan.global))
    else {
        return Located::Nothing;
    };
    match encoding(&part) {
        Some(Encoding::Identity) => Located::Raw(part.body_range()),
        Some(Encoding::Coded) if part.octets() <= plan.decode_bytes_max => {
            Located::Decoded(part.body_range(), part.encoding.clone())
        }
        _ => Located::Undecodable,
    }
}

enum Encoding {
    Identity,
    Coded,
}

/// `None` for a transfer encoding that is not known.
fn encoding(part: &MimePart) -> Option<Encoding> {
    let Some(name) = part.encoding.as_deref() else { return Some(Encoding::Identity) };
    let is = |known: &[&str]| known.iter().any(|one| name.eq_ignore_ascii_case(one.as_bytes()));
    if is(&["7bit", "8bit", "binary"]) {
        Some(Encoding::Identity)
    } else if is(&["base64", "quoted-printable"]) {
        Some(Encoding::Coded)
    } else {
        None
    }
}

/// Applies a partial specifier to a range.
pub(in crate::session) fn clip(range: &Range<u64>, partial: Option<Partial>) -> Range<u64> {
    let Some(partial) = partial else { return range.clone() };
    let start = range.start.saturating_add(partial.offset).min(range.end);
    start..start.saturating_add(partial.length).min(range.end)
}

/// The ranges to read before a message can be sent. A raw range over the budget is streamed
/// instead. The number of items does not multiply the memory that they take.
pub(super) fn ranges_to_read(plan: &Plan, message: &Message) -> Vec<Range<u64>> {
    let mut ranges: Vec<Range<u64>> = Vec::new();
    let mut raw_left = RAW_READ_MAX_BYTES.max(plan.budget_bytes);
    let mut coded_left = plan.decode_bytes_max;
    for attribute in &plan.attributes {
        let range = match locate(plan, message, attribute) {
            // The size is known without the bytes.
            Some((Located::Raw(_), _)) if matches!(attribute, FetchAttribute::BinarySize(_)) => continue,
            Some((Located::Raw(range), partial)) => {
                let range = clip(&range, partial);
                let bytes = range.end - range.start;
                match bytes > plan.budget_bytes.min(raw_left) {
                    false => {
                        raw_left -= bytes;
                        range
                    }
                    // The backend has checked a message whose body was requested.
                    true if plan.items.body => continue,
                    // Known damage must show before the literal begins.
                    true => range.start..range.start + 1,
                }
            }
            Some((Located::Fields(range, names, select), _))
                if in_excerpt(message, &range, names, select).is_some() =>
            {
                continue;
            }
            Some((Located::Fields(range, ..), _)) => range,
            // Encoded parts can contain each other, so their sum may exceed the size of the message.
            Some((Located::Decoded(range, _), _)) if !ranges.contains(&range) => {
                let Some(left) = coded_left.checked_sub(range.end - range.start) else { continue };
                coded_left = left;
                range
            }
            _ => continue,
        };
        let is_in_memory = message.body.is_some() || in_header(message, &range).is_some();
        if range.start < range.end && !is_in_memory && !ranges.contains(&range) {
            ranges.push(range);
        }
    }
    ranges
}

/// The bytes of a range that lies in the header block of the structure.
fn in_header<'a>(message: &'a Message, range: &Range<u64>) -> Option<&'a [u8]> {
    let HeaderBlock::Kept(header) = message.structure.as_deref()?.header() else { return None };
    header.get(usize::try_from(range.start).ok()?..usize::try_from(range.end).ok()?)
}

/// A block from which the fields can be selected in place of the header in `range`.
fn in_excerpt(message: &Message, range: &Range<u64>, names: &[String], select: Select) -> Option<Bytes> {
    let excerpt = HeaderExcerpt(message.excerpt.clone()?);
    let is_own = *range == message.structure.as_deref()?.root()?.header_range();
    excerpt.block_with(names).filter(|_| is_own && select == Select::Named)
}

/// The number of content bytes that are already in memory.
pub(super) fn bytes_in_memory(message: &Message) -> u64 {
    let header = match message.structure.as_deref().map(Structure::header) {
        Some(HeaderBlock::Kept(header)) => header.len(),
        _ => 0,
    };
    let body: usize = message.body.iter().flatten().map(Bytes::len).sum();
    header.saturating_add(body) as u64
}

impl Source {
    pub(super) fn new(message: Message, read: Vec<(Range<u64>, Vec<Bytes>)>) -> Source {
        Source { message, read, decoded: Vec::new() }
    }

    fn decode(&mut self, range: &Range<u64>, encoding: Option<&[u8]>) -> Option<Bytes> {
        if let Some((_, content)) = self.decoded.iter().find(|(decoded, _)| decoded == range) {
            return Some(content.clone());
        }
        let content = Bytes::from(decode_body(encoding, self.bytes(range)?.pieces(), usize::MAX));
        self.decoded.push((range.clone(), content.clone()));
        Some(content)
    }

    /// The bytes of a range, if they are in memory.
    pub(super) fn bytes(&self, range: &Range<u64>) -> Option<Rope> {
        if range.start >= range.end {
            return Some(Rope::new());
        }
        if let Some((_, pieces)) = self.read.iter().find(|(read, _)| read == range) {
            return Some(join(pieces, 0..range.end - range.start));
        }
        if let Some(body) = &self.message.body {
            return Some(join(body, range.clone()));
        }
        match self.message.structure.as_deref().map(Structure::header) {
            Some(HeaderBlock::Kept(header)) if range.end <= header.len() as u64 => {
                Some(join(std::slice::from_ref(header), range.clone()))
            }
            _ => None,
        }
    }

    /// The content of an item; `None` if it does not exist or is not in memory.
    pub(super) fn content(&mut self, located: &Located<'_>, partial: Option<Partial>) -> Option<Rope> {
        let made: Bytes = match located {
            Located::Nothing | Located::Undecodable => return None,
            Located::Raw(range) => return self.bytes(&clip(range, partial)),
            Located::Fields(range, names, select) => match in_header(&self.message, range) {
                Some(header) => select_fields(header, names, *select),
                None => {
                    let excerpt = in_excerpt(&self.message, range, names, *select);
                    select_fields(&excerpt.or_else(|| Some(self.bytes(range)?.to_bytes()))?, names, *select)
                }
            },
            Located::Decoded(range, encoding) => self.decode(range, encoding.as_deref())?,
        };
        let wanted = partial.map_or(0..made.len(), |partial| partial.range(made.len()));
        Some(Rope::from(made.slice(wanted)))
    }
}

/// Extracts a range from consecutive pieces, without copying large ones.
fn join(pieces: &[Bytes], range: Range<u64>) -> Rope {
    let mut rope = Rope::new();
    let mut at = 0_u64;
    for piece in pieces {
        let end = at.saturating_add(piece.len() as u64);
        let from = range.start.clamp(at, end) - at;
        let to = range.end.clamp(at, end) - at;
        if let (Ok(from), Ok(to)) = (usize::try_from(from), usize::try_from(to))
            && from < to
        {
            rope.share(piece.slice(from..to));
        }
        at = end;
    }
    rope
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ranges_are_cut_out_of_pieces() {
        let pieces = [Bytes::from_static(b"abc"), Bytes::new(), Bytes::from_static(b"defg")];
        for start in 0..8_usize {
            for end in start..8 {
                let cut = join(&pieces, start as u64..end as u64).to_bytes();
                assert_eq!(cut, b"abcdefg"[start..end]);
            }
        }
        assert_eq!(join(&pieces, 5..100).to_bytes(), b"fg"[..]);
    }

    #[test]
    fn partials_are_clipped() {
        let partial = |offset, length| Some(Partial { offset, length });
        assert_eq!(clip(&(10..20), None), 10..20);
        assert_eq!(clip(&(10..20), partial(2, 3)), 12..15);
        assert_eq!(clip(&(10..20), partial(8, 30)), 18..20);
        assert_eq!(clip(&(10..20), partial(30, u64::MAX)), 20..20);
    }
}
