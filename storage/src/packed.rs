//! The compressed form of a blob's chunk (decision 072).
//!
//! A stored chunk is *packed* if it is shorter than its place in the blob requires. It then consists
//! of a version byte, the ID of a dictionary (u32 BE, 0 for none) and one Zstandard frame (RFC 8878).
//! The frame holds segments, each of which is:
//!
//! - a length (u32 BE) and that many bytes, as they are in the chunk;
//! - a number of base64 quanta per line (u8), a number of lines (u16 BE), and those lines, decoded.
//!
//! Only complete lines of one length, without padding and with CRLF, are decoded. Their encoding is
//! unique (RFC 4648 §4), so unpacking restores every byte. This module does no I/O.

use std::cell::RefCell;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use zstd::dict::{DecoderDictionary, EncoderDictionary};
use zstd::zstd_safe::{CCtx, DCtx, compress_bound};

/// The Zstandard level. Higher ones take several times as long and save 1 to 2 %.
pub(crate) const LEVEL: i32 = 9;

const VERSION: u8 = 1;
/// The bytes of a segment besides its content.
const SEGMENT_OVERHEAD: usize = 7;
/// The shortest line that is taken for base64, and the fewest such lines. Every run that is decoded
/// therefore saves more than the overhead of its segment.
const LINE_MIN: usize = 40;
const LINES_MIN: u16 = 2;

thread_local! {
    static DECOMPRESSOR: RefCell<DCtx<'static>> = RefCell::new(DCtx::create());
}

/// The number of quanta in a complete line of base64.
fn quanta(line: &[u8]) -> Option<u8> {
    let text = line.strip_suffix(b"\r\n").filter(|text| text.len() >= LINE_MIN && text.len() % 4 == 0)?;
    let is_base64 = text.iter().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'/'));
    u8::try_from(text.len() / 4).ok().filter(|_| is_base64)
}

fn first_line(bytes: &[u8]) -> &[u8] {
    memchr::memchr(b'\n', bytes).and_then(|end| bytes.get(..=end)).unwrap_or(bytes)
}

/// The quanta per line and the number of lines of the base64 with which `bytes` begins.
fn run_at(bytes: &[u8]) -> Option<(u8, u16)> {
    let line = first_line(bytes);
    let width = quanta(line)?;
    let lines = bytes.chunks_exact(line.len()).take_while(|line| quanta(line) == Some(width));
    let lines = u16::try_from(lines.count()).unwrap_or(u16::MAX);
    (lines >= LINES_MIN).then_some((width, lines))
}

/// Converts a chunk to segments, which are what is compressed.
pub(crate) fn segments(chunk: &[u8]) -> Option<Vec<u8>> {
    let (mut out, mut rest) = (Vec::with_capacity(chunk.len() + SEGMENT_OVERHEAD), chunk);
    while !rest.is_empty() {
        let (mut plain, mut run) = (0, None);
        while let Some(after) = rest.get(plain..).filter(|after| !after.is_empty()) {
            run = run_at(after);
            if run.is_some() {
                break;
            }
            plain += first_line(after).len();
        }
        let (width, lines) = run.unwrap_or_default();
        let line_len = usize::from(width) * 4;
        let (text, after) = rest.split_at_checked(plain)?;
        let (encoded, after) = after.split_at_checked((line_len + 2) * usize::from(lines))?;
        out.extend_from_slice(&u32::try_from(plain).ok()?.to_be_bytes());
        out.extend_from_slice(text);
        out.push(width);
        out.extend_from_slice(&lines.to_be_bytes());
        for line in encoded.chunks_exact(line_len + 2) {
            STANDARD.decode_vec(line.get(..line_len)?, &mut out).ok()?;
        }
        rest = after;
    }
    Some(out)
}

/// Restores a chunk of exactly `len` bytes from its segments.
fn from_segments(mut rest: &[u8], len: usize) -> Option<Vec<u8>> {
    let mut out = Vec::with_capacity(len);
    while !rest.is_empty() {
        let (plain, after) = rest.split_first_chunk::<4>()?;
        let (text, after) = after.split_at_checked(usize::try_from(u32::from_be_bytes(*plain)).ok()?)?;
        let (&[width, high, low], after) = after.split_first_chunk::<3>()?;
        let (width, lines) = (usize::from(width), usize::from(u16::from_be_bytes([high, low])));
        let (decoded, after) = after.split_at_checked(width * 3 * lines)?;
        let start = out.len() + text.len();
        let end = Some(start + (width * 4 + 2) * lines).filter(|end| *end <= len)?;
        out.extend_from_slice(text);
        out.resize(end, 0);
        let places = out.get_mut(start..)?.chunks_exact_mut(width * 4 + 2);
        for (place, line) in places.zip(decoded.chunks_exact((width * 3).max(1))) {
            let (place, ending) = place.split_last_chunk_mut::<2>()?;
            STANDARD.encode_slice(line, place).ok()?;
            *ending = *b"\r\n";
        }
        rest = after;
    }
    (out.len() == len).then_some(out)
}

/// Packs chunks with one dictionary.
pub(crate) struct Packer {
    context: CCtx<'static>,
    dictionary: Option<(u32, EncoderDictionary<'static>)>,
}

impl Packer {
    /// `dictionary` is an ID other than 0, and the content.
    pub(crate) fn new(dictionary: Option<(u32, &[u8])>) -> Packer {
        let dictionary = dictionary.map(|(id, content)| (id, EncoderDictionary::copy(content, LEVEL)));
        Packer { context: CCtx::create(), dictionary }
    }

    /// Returns the packed chunk, or `None` unless that is shorter.
    pub(crate) fn pack(&mut self, chunk: &[u8]) -> Option<Vec<u8>> {
        let segments = segments(chunk)?;
        let mut frame = Vec::with_capacity(compress_bound(segments.len()));
        let (id, compressed) = match &self.dictionary {
            Some((id, dictionary)) => {
                (*id, self.context.compress_using_cdict(&mut frame, &segments, dictionary.as_cdict()))
            }
            None => (0, self.context.compress(&mut frame, &segments, LEVEL)),
        };
        compressed.ok()?;
        Some([&[VERSION][..], &id.to_be_bytes(), &frame].concat()).filter(|packed| packed.len() < chunk.len())
    }
}

/// A packed chunk whose header has been read.
pub(crate) struct Packed<'a> {
    /// The ID of its dictionary, or 0.
    pub(crate) dictionary: u32,
    frame: &'a [u8],
}

impl Packed<'_> {
    pub(crate) fn parse(value: &[u8]) -> Option<Packed<'_>> {
        let (id, frame) = value.strip_prefix(&[VERSION])?.split_first_chunk::<4>()?;
        Some(Packed { dictionary: u32::from_be_bytes(*id), frame })
    }

    /// Restores the chunk. Returns `None` unless it is intact and has `len` bytes, which also bounds
    /// the memory.
    pub(crate) fn unpack(&self, len: usize, dictionary: Option<&DecoderDictionary<'_>>) -> Option<Vec<u8>> {
        let mut segments = Vec::with_capacity(len + SEGMENT_OVERHEAD);
        let decompressed = DECOMPRESSOR.with_borrow_mut(|context| match dictionary {
            Some(dictionary) => {
                context.decompress_using_ddict(&mut segments, self.frame, dictionary.as_ddict())
            }
            None => context.decompress(&mut segments, self.frame),
        });
        from_segments(decompressed.ok().and(Some(&segments))?, len)
    }
}

/// Checks that `bytes` survive packing, and reads them as segments. For the fuzzer.
#[doc(hidden)]
#[must_use]
pub fn survives_packing(bytes: &[u8]) -> bool {
    let _ = from_segments(bytes, bytes.len() * 2);
    segments(bytes)
        .filter(|segments| segments.len() <= bytes.len() + SEGMENT_OVERHEAD)
        .is_some_and(|segments| from_segments(&segments, bytes.len()).as_deref() == Some(bytes))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn attachment(len: usize) -> Vec<u8> {
        let mut noise = vec![0; len];
        blake3::Hasher::new().finalize_xof().fill(&mut noise);
        let text = STANDARD.encode(noise);
        text.as_bytes().chunks(76).flat_map(|line| [line, b"\r\n"].concat()).collect()
    }

    #[test]
    fn base64_takes_the_space_of_its_content() {
        let chunk = [b"Subject: a file\r\n\r\n", &attachment(100_000)[..], b"--end--"].concat();
        let packed = Packer::new(None).pack(&chunk).unwrap();
        assert!(packed.len() < 100_200, "{}", packed.len());
        let packed = Packed::parse(&packed).unwrap();
        assert_eq!(packed.unpack(chunk.len(), None).unwrap(), chunk);
        assert_eq!(packed.unpack(chunk.len() - 1, None), None);
        assert_eq!(packed.unpack(chunk.len() + 1, None), None);
    }

    #[test]
    fn a_chunk_that_does_not_shrink_is_not_packed() {
        assert_eq!(Packer::new(None).pack(b"short"), None);
        assert_eq!(Packer::new(None).pack(b""), None);
    }

    proptest! {
        #[test]
        fn any_mix_of_lines_survives(
            lines in proptest::collection::vec("([A-D+/]{40}|[a-d]{44}|[A-D]{38}==|[A-D]{41}|.{0,9})(\r\n|\r\n|\r\n|\n|\r|)", 0..30),
        ) {
            prop_assert!(survives_packing(lines.concat().as_bytes()));
        }
    }
}
