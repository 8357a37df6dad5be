//! Compresses the content of a segment with Zstandard (RFC 8878) and a fixed dictionary, or with LZ4.
//!
//! The dictionary is generic header and HTML text, and holds nobody's mail. Stored segments refer to
//! its bytes, so it must never change. Another dictionary needs another method and cluster format.

use std::cell::RefCell;
use std::sync::LazyLock;

use zstd::zstd_safe::{
    CCtx, CParameter, DCtx, DDict, MAGICNUMBER, compress_bound, find_frame_compressed_size,
};

pub(super) const UNCOMPRESSED: u8 = 0;
pub(super) const ZSTANDARD: u8 = 1;
pub(super) const LZ4: u8 = 2;

/// Level 1 with longer matches and a smaller table, which takes a quarter less time and 2 % more space.
/// The parameters can change without a new format.
const PARAMETERS: [CParameter; 3] =
    [CParameter::CompressionLevel(1), CParameter::MinMatch(6), CParameter::HashLog(12)];
/// Long content is compressed without the dictionary, which would save 1 % of its space for a third
/// more time. Such a frame needs no method of its own, because a frame need not use the dictionary.
const LONG_MIN_BYTES: usize = 32 * 1024;
const LONG_PARAMETERS: [CParameter; 3] =
    [CParameter::CompressionLevel(1), CParameter::MinMatch(7), CParameter::HashLog(13)];
/// Shorter content, such as a MIME boundary, would not pay for a frame.
const CONTENT_MIN_BYTES: usize = 96;
/// The number and the size of the samples that show whether content is compressed already.
const SAMPLES: usize = 128;
const SAMPLE_BYTES: usize = 16;
/// Content is incompressible if equal bytes are less frequent than this, relative to random bytes.
const RANDOM_PERCENT_MAX: usize = 120;

static DICTIONARY: LazyLock<DDict<'static>> = LazyLock::new(|| DDict::create(&dictionary()));

thread_local! {
    static COMPRESSOR: RefCell<Option<CCtx<'static>>> = RefCell::new(compressor(PARAMETERS, &dictionary()));
    static LONG_COMPRESSOR: RefCell<Option<CCtx<'static>>> = RefCell::new(compressor(LONG_PARAMETERS, &[]));
    static DECOMPRESSOR: RefCell<DCtx<'static>> = RefCell::new(DCtx::create());
}

/// Returns the dictionary with CRLF, whichever line endings its file has.
pub(super) fn dictionary() -> Vec<u8> {
    include_str!("dictionary.txt").lines().collect::<Vec<_>>().join("\r\n").into_bytes()
}

/// Returns the compressed content, or `None` unless that is shorter.
pub(super) fn compress(method: u8, content: &[u8]) -> Option<Vec<u8>> {
    if content.len() < CONTENT_MIN_BYTES || looks_random(content) {
        return None;
    }
    let stored = if method == LZ4 { lz4_flex::block::compress(content) } else { to_frame(content)? };
    (stored.len() < content.len()).then_some(stored)
}

/// Fills `place` with the content. Returns `None` unless it fits exactly. The window is `place` itself,
/// so the input cannot ask for memory.
pub(super) fn decompress(method: u8, stored: &[u8], place: &mut [u8]) -> Option<()> {
    let len = match method {
        UNCOMPRESSED => return (stored.len() == place.len()).then(|| place.copy_from_slice(stored)),
        ZSTANDARD => from_frame(stored, place)?,
        LZ4 => lz4_flex::block::decompress_into(stored, place).ok()?,
        _ => return None,
    };
    (len == place.len()).then_some(())
}

/// Creates a compression context. With an empty `dictionary`, the context uses no dictionary.
fn compressor(parameters: [CParameter; 3], dictionary: &[u8]) -> Option<CCtx<'static>> {
    let mut context = CCtx::try_create()?;
    for parameter in parameters {
        context.set_parameter(parameter).ok()?;
    }
    context.load_dictionary(dictionary).ok()?;
    Some(context)
}

fn to_frame(content: &[u8]) -> Option<Vec<u8>> {
    let mut frame = Vec::with_capacity(compress_bound(content.len()));
    let compressor = if content.len() < LONG_MIN_BYTES { &COMPRESSOR } else { &LONG_COMPRESSOR };
    compressor.with_borrow_mut(|context| context.as_mut()?.compress2(&mut frame, content).ok())?;
    Some(frame)
}

fn from_frame(frame: &[u8], place: &mut [u8]) -> Option<usize> {
    // The library would also accept further frames, and pass old formats to its legacy decoders.
    if !frame.starts_with(&MAGICNUMBER.to_le_bytes()) || find_frame_compressed_size(frame) != Ok(frame.len())
    {
        return None;
    }
    DECOMPRESSOR.with_borrow_mut(|context| context.decompress_using_ddict(place, frame, &DICTIONARY)).ok()
}

/// Returns whether all byte values are about equally frequent, as in a photo or an archive.
fn looks_random(content: &[u8]) -> bool {
    const SAMPLED: usize = SAMPLES * SAMPLE_BYTES;
    const RANDOM_PAIRS: usize = SAMPLED * (SAMPLED - 1) / 2 / 256;
    if content.get(..SAMPLED).is_none_or(<[u8]>::is_ascii) {
        return false;
    }
    let mut counts = [0_usize; 256];
    let mut equal_pairs = 0;
    let parts = content.chunks(content.len() / SAMPLES).take(SAMPLES);
    for byte in parts.flat_map(|part| part.iter().take(SAMPLE_BYTES)) {
        if let Some(count) = counts.get_mut(usize::from(*byte)) {
            equal_pairs += *count;
            *count += 1;
        }
    }
    equal_pairs * 100 < RANDOM_PAIRS * RANDOM_PERCENT_MAX
}
