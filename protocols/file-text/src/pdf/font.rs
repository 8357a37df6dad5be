//! The characters and the widths of a font's glyphs (ISO 32000-1 §9.6, §9.7).

use super::{array, dictionary, number, resolved};
use crate::UNPACKED_MAX_BYTES;
use lopdf::{Dictionary, Document, Encoding, Object, Stream};
use std::collections::{BTreeMap, HashMap};
use std::rc::Rc;

/// The size of a unit of widths in ems, except in a Type 3 font.
const WIDTH_UNIT: f32 = 0.001;
/// The assumed width in a standard font, which need not list its widths.
const USUAL_WIDTH: f32 = 500.0;
/// The width of a glyph that a composite font does not list (§9.7.4.3).
const COMPOSITE_WIDTH: f32 = 1000.0;

pub(super) struct Font<'a> {
    /// `None` if the meaning of the glyphs is unknown.
    encoding: Option<Encoding<'a>>,
    /// The length of a character code.
    pub(super) code_bytes: usize,
    /// The first code of a range → its last code and the width of each.
    widths: BTreeMap<i64, (i64, f32)>,
    default_width: f32,
    unit: f32,
}

/// The fonts of a document that have been read, by the address of their dictionary.
#[derive(Default)]
pub(super) struct Fonts<'a>(HashMap<*const Dictionary, Rc<Font<'a>>>);

impl<'a> Fonts<'a> {
    /// Returns the font that has this name in `resources`.
    pub(super) fn get(
        &mut self,
        document: &'a Document,
        resources: &'a Dictionary,
        name: &[u8],
    ) -> Option<Rc<Font<'a>>> {
        let font = dictionary(document, dictionary(document, resources, b"Font")?, name)?;
        Some(Rc::clone(self.0.entry(font).or_insert_with(|| Rc::new(Font::read(document, font)))))
    }
}

impl<'a> Font<'a> {
    fn read(document: &'a Document, font: &'a Dictionary) -> Font<'a> {
        let encoding = match font.get_font_encoding_with_limit(document, UNPACKED_MAX_BYTES).ok() {
            mapped @ Some(Encoding::UnicodeMapEncoding(_)) => mapped,
            fallback => repaired_map(document, font).or(fallback),
        };
        let descendant = array(document, font, b"DescendantFonts").first();
        if let Some(Ok(descendant)) = descendant.map(|object| resolved(document, object).as_dict()) {
            let default_width = descendant.get(b"DW").ok().and_then(|width| number(document, width));
            return Font {
                // lopdf falls back to an encoding of single bytes, which would turn glyph numbers into noise.
                encoding: encoding.filter(|encoding| !matches!(encoding, Encoding::OneByteEncoding(_))),
                code_bytes: 2,
                widths: composite_widths(document, array(document, descendant, b"W")),
                default_width: default_width.unwrap_or(COMPOSITE_WIDTH),
                unit: WIDTH_UNIT,
            };
        }
        let first = font.get_deref(b"FirstChar", document).and_then(Object::as_i64).unwrap_or(0);
        let unit = array(document, font, b"FontMatrix").first().and_then(|scale| number(document, scale));
        Font {
            encoding,
            code_bytes: 1,
            widths: listed_widths(document, first, array(document, font, b"Widths")).collect(),
            default_width: USUAL_WIDTH,
            unit: unit.unwrap_or(WIDTH_UNIT),
        }
    }

    /// The characters of a code. They are empty if the font does not say.
    pub(super) fn text(&self, code: &[u8]) -> String {
        let text = self.encoding.as_ref().and_then(|encoding| encoding.bytes_to_string(code).ok());
        text.filter(|text| !text.is_empty()).unwrap_or_else(|| tex_ligature(code).to_owned())
    }

    /// The width of the glyph of a code, in ems.
    pub(super) fn width(&self, code: &[u8]) -> f32 {
        let code = code.iter().fold(0, |code, byte| code << 8 | i64::from(*byte));
        let listed = self.widths.range(..=code).next_back().filter(|(_, (last, _))| code <= *last);
        listed.map_or(self.default_width, |(_, (_, width))| *width) * self.unit
    }
}

/// The fonts of TeX have ligatures at these codes, and say so only inside the font program.
fn tex_ligature(code: &[u8]) -> &'static str {
    match code {
        [11] => "ff",
        [12] => "fi",
        [13] => "fl",
        [14] => "ffi",
        [15] => "ffl",
        _ => "",
    }
}

/// Reads a `ToUnicode` map (§9.10.3) that lopdf has rejected. Producers make mistakes in the lines around the
/// mappings, which viewers ignore, so these lines are replaced.
fn repaired_map(document: &Document, font: &Dictionary) -> Option<Encoding<'static>> {
    let stream = font.get_deref(b"ToUnicode", document).and_then(Object::as_stream).ok()?;
    let content = stream.get_plain_content_with_limit(UNPACKED_MAX_BYTES).ok()?;
    let content = String::from_utf8_lossy(&content);
    let mappings = content.split_once("begincodespacerange")?.1.rsplit_once("endcmap")?.0;
    let map = format!(
        "/CIDInit /ProcSet findresource begin\n12 dict begin\nbegincmap\n/CMapType 2 def\n\
        1 begincodespacerange{mappings}\nendcmap\nCMapName currentdict /CMap defineresource pop\nend\nend\n"
    );
    let mut repaired = font.clone();
    repaired.set("ToUnicode", Stream::new(Dictionary::new(), map.into_bytes()));
    match repaired.get_font_encoding_with_limit(document, UNPACKED_MAX_BYTES) {
        Ok(Encoding::UnicodeMapEncoding(map)) => Some(Encoding::UnicodeMapEncoding(map)),
        _ => None,
    }
}

fn listed_widths(
    document: &Document,
    first: i64,
    list: &[Object],
) -> impl Iterator<Item = (i64, (i64, f32))> {
    (first..=i64::MAX).zip(list).filter_map(|(code, width)| Some((code, (code, number(document, width)?))))
}

/// Reads the entries `first [width …]` and `first last width`.
fn composite_widths(document: &Document, list: &[Object]) -> BTreeMap<i64, (i64, f32)> {
    let mut widths = BTreeMap::new();
    let mut items = list.iter().map(|item| resolved(document, item));
    while let Some(Object::Integer(first)) = items.next() {
        match items.next() {
            Some(Object::Array(list)) => widths.extend(listed_widths(document, *first, list)),
            Some(Object::Integer(last)) => {
                let width = items.next().and_then(|width| width.as_float().ok());
                widths.extend(width.map(|width| (*first, (*last, width))));
            }
            _ => break,
        }
    }
    widths
}

#[cfg(test)]
mod tests {
    use super::*;
    use lopdf::dictionary;

    #[test]
    fn a_map_with_a_faulty_header_is_read() {
        let map = "/CIDInit /ProcSet findresource begin 12 dict begin begincmap CIDSystemInfo<<>> def\n\
            1 begincodespacerange\n<0000> <FFFF>\nendcodespacerange\n\
            1 beginbfchar\n<0013> <00E9>\nendbfchar\nendcmap";
        let font = dictionary! {
            "Type" => "Font",
            "Subtype" => "Type0",
            "Encoding" => "Identity-H",
            "DescendantFonts" => vec![Dictionary::new().into()],
            "ToUnicode" => Stream::new(Dictionary::new(), map.into()),
        };
        assert_eq!(Font::read(&Document::new(), &font).text(&[0, 0x13]), "é");
    }
}
