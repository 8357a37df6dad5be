//! Finds the links, actions and QR codes of a PDF (ISO 32000-1 §7.3, §7.5.7, §12.6.4).
//!
//! lopdf parses and decompresses each object, but its document loader is not used: the loader limits
//! each stream and not their sum, and it needs a complete file. The objects are instead taken in
//! file order, so each byte is parsed once and all streams draw on one [`Budget`].

use super::files::Budget;
use super::qr;
use estafette_message::LINKS_MAX;
use image::GrayImage;
use lopdf::content::Content;
use lopdf::{Dictionary, Object, Stream};
use memchr::memmem;

/// The size of an object without its stream, and of a decompressed object stream. Parsed objects
/// take up to about a hundred times their size.
const OBJECT_MAX_BYTES: usize = 256 * 1024;
/// The size of a decompressed image.
const IMAGE_MAX_BYTES: usize = 1024 * 1024;

/// What a PDF contains.
#[derive(Default)]
pub(super) struct Found {
    pub(super) uris: Vec<String>,
    /// The texts of QR codes.
    pub(super) codes: Vec<String>,
    /// Whether it has a JavaScript or Launch action.
    pub(super) has_action: bool,
    pub(super) is_encrypted: bool,
}

pub(super) fn read(data: &[u8], budget: &mut Budget) -> Found {
    let mut found = Found::default();
    let mut start = 0;
    for end in memmem::find_iter(data, b"endobj").chain([data.len()]) {
        let piece = data.get(start..end).unwrap_or_default();
        start = end + b"endobj".len();
        let Some(body) = memmem::find(piece, b"obj").and_then(|at| piece.get(at + b"obj".len()..)) else {
            continue;
        };
        let is_keyword =
            |at: &usize| body.get(..*at).is_some_and(|before| before.trim_ascii_end().ends_with(b">>"));
        let (head, stream) =
            body.split_at(memmem::find_iter(body, b"stream").find(is_keyword).unwrap_or(body.len()));
        let Some(objects) = parse(head) else { continue };
        objects.iter().for_each(|object| found.visit(object));
        if let (Some(Object::Dictionary(dictionary)), Some(stream)) =
            (objects.first(), stream.strip_prefix(b"stream"))
        {
            let stream = stream.strip_prefix(b"\r").unwrap_or(stream);
            found.stream(dictionary, stream.strip_prefix(b"\n").unwrap_or(stream), budget);
        }
    }
    found
}

/// Parses a sequence of objects, as the array operand of a made-up operator. lopdf limits nesting.
fn parse(objects: &[u8]) -> Option<Vec<Object>> {
    if objects.len() > OBJECT_MAX_BYTES {
        return None;
    }
    let operation =
        Content::decode(&[b"[", objects, b"\n] x"].concat()).ok()?.operations.into_iter().next()?;
    match operation.operands.into_iter().next()? {
        Object::Array(objects) => Some(objects),
        _ => None,
    }
}

fn is(dictionary: &Dictionary, key: &str, name: &str) -> bool {
    dictionary.get(key.as_bytes()).and_then(Object::as_name).is_ok_and(|value| value == name.as_bytes())
}

/// Decompresses a stream. A failure is charged in full, because its cost is unknown.
fn inflate(dictionary: &Dictionary, data: &[u8], limit: usize, budget: &mut Budget) -> Option<Vec<u8>> {
    // Each filter of a chain could produce `limit` bytes, so they share it.
    let filters = dictionary.get(b"Filter").and_then(Object::as_array).map_or(1, |all| all.len().max(1));
    let limit = limit.min(budget.inflated_bytes);
    budget.inflated_bytes -= limit;
    let stream = (limit > 0).then(|| Stream::new(dictionary.clone(), data.to_vec()))?;
    let plain = stream.get_plain_content_with_limit(limit / filters).ok()?;
    budget.inflated_bytes += if filters > 1 { 0 } else { limit.saturating_sub(plain.len()) };
    Some(plain)
}

impl Found {
    fn visit(&mut self, object: &Object) {
        match object {
            Object::Array(objects) => objects.iter().for_each(|object| self.visit(object)),
            Object::Dictionary(dictionary) => {
                self.has_action |= is(dictionary, "S", "JavaScript") || is(dictionary, "S", "Launch");
                self.is_encrypted |= is(dictionary, "Filter", "Standard");
                if let Ok(uri) = dictionary.get(b"URI").and_then(Object::as_str)
                    && self.uris.len() < LINKS_MAX
                {
                    self.uris.push(String::from_utf8_lossy(uri).into_owned());
                }
                dictionary.iter().for_each(|(_, object)| self.visit(object));
            }
            _ => {}
        }
    }

    fn stream(&mut self, dictionary: &Dictionary, data: &[u8], budget: &mut Budget) {
        let data = data.get(..memmem::rfind(data, b"endstream").unwrap_or(data.len())).unwrap_or(data);
        if is(dictionary, "Type", "ObjStm") {
            let objects = inflate(dictionary, data, OBJECT_MAX_BYTES, budget).and_then(|plain| parse(&plain));
            objects.iter().flatten().for_each(|object| self.visit(object));
        } else if is(dictionary, "Subtype", "Image") && infer::image::is_jpeg(data) {
            self.codes.extend(qr::in_file(data, budget));
        } else if is(dictionary, "Subtype", "Image") {
            self.codes.extend(square_image(dictionary, data, budget).iter().flat_map(qr::in_pixels));
        }
    }
}

/// Decodes a square image of raw samples, as a generated QR code is. Only one component is read.
fn square_image(dictionary: &Dictionary, data: &[u8], budget: &mut Budget) -> Option<GrayImage> {
    let number = |key: &[u8]| u16::try_from(dictionary.get(key).and_then(Object::as_i64).ok()?).ok();
    let side = number(b"Width").filter(|width| *width > 0 && number(b"Height") == Some(*width))?;
    qr::charge(side.into(), side.into(), 1, budget)?;
    let samples = inflate(dictionary, data, IMAGE_MAX_BYTES, budget)?;
    let row_bytes = samples.len() / usize::from(side);
    let pixel_bytes = row_bytes / usize::from(side);
    Some(GrayImage::from_fn(side.into(), side.into(), |x, y| {
        let at = |offset: usize| samples.get(y as usize * row_bytes + offset).copied().unwrap_or_default();
        image::Luma([match pixel_bytes {
            0 => (at(x as usize / 8) >> (7 - x % 8) & 1) * u8::MAX,
            _ => at(x as usize * pixel_bytes),
        }])
    }))
}
