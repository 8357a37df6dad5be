//! Finds runs of base64 lines, decodes them, and encodes them again.
//!
//! A run consists of complete lines of one width, with CRLF and without padding, and of whole quanta.
//! Its encoding is therefore unique (RFC 4648 §4). The time of a search is linear in its input.

use std::sync::LazyLock;

use base64::Engine;
use base64::engine::general_purpose;

const CRLF: &[u8; 2] = b"\r\n";
/// The shortest line that is taken for base64.
const WIDTH_MIN: u8 = 40;
/// A shorter run would not pay for splitting the text around it.
const RUN_MIN_BYTES: usize = 1024;
/// The lines that are converted at once, so that vector instructions pay. A multiple of four lines
/// holds whole quanta at any width.
const BLOCK_LINES: usize = 64;

#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
static ENGINE: LazyLock<base64::engine::Simd> =
    LazyLock::new(|| base64::engine::Simd::standard(general_purpose::NO_PAD));
#[cfg(not(any(target_arch = "x86_64", target_arch = "aarch64")))]
static ENGINE: LazyLock<base64::engine::GeneralPurpose> = LazyLock::new(|| general_purpose::STANDARD_NO_PAD);

/// Text that is split at its first run. Without a run, all of it is in `before`.
#[derive(Default)]
pub(super) struct Run<'a> {
    pub(super) before: &'a [u8],
    pub(super) lines: &'a [u8],
    /// The characters per line, without CRLF.
    pub(super) width: u8,
    pub(super) after: &'a [u8],
}

/// Finds the first run in `text`, and leaves its content in `decoded`.
pub(super) fn next_run<'a>(text: &'a [u8], decoded: &mut Vec<u8>) -> Run<'a> {
    let mut at = 0;
    while let Some((before, rest)) = text.split_at_checked(at).filter(|(_, rest)| rest.len() >= RUN_MIN_BYTES)
    {
        let Some(line) = memchr::memchr(b'\n', rest).and_then(|end| rest.get(..=end)) else { break };
        let Some(width) = width_of(line) else {
            at += line.len();
            continue;
        };
        let (lines, after) = rest.split_at(decode(rest, width.into(), decoded));
        if lines.len() >= RUN_MIN_BYTES {
            return Run { before, lines, width, after };
        }
        at += lines.len().max(line.len());
    }
    Run { before: text, ..Run::default() }
}

/// Returns the width of a line that may begin a run.
fn width_of(line: &[u8]) -> Option<u8> {
    let text = line.strip_suffix(CRLF)?;
    let width = u8::try_from(text.len()).ok().filter(|width| *width >= WIDTH_MIN)?;
    text.iter().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'/')).then_some(width)
}

/// Decodes the lines with which `text` begins, and returns their length.
fn decode(text: &[u8], width: usize, decoded: &mut Vec<u8>) -> usize {
    let mut rest = text;
    let mut joined = Vec::with_capacity(BLOCK_LINES * width);
    decoded.clear();
    decoded.reserve(text.len());
    for lines in [BLOCK_LINES, if width.is_multiple_of(4) { 1 } else { 4 }] {
        while let Some((block, after)) = rest.split_at_checked(lines * (width + CRLF.len())) {
            joined.clear();
            for line in block.chunks_exact(width + CRLF.len()) {
                let [line @ .., b'\r', b'\n'] = line else { break };
                joined.extend_from_slice(line);
            }
            let valid = decoded.len();
            if joined.len() != lines * width || ENGINE.decode_vec(&joined, decoded).is_err() {
                decoded.truncate(valid);
                break;
            }
            rest = after;
        }
    }
    text.len() - rest.len()
}

/// Returns the size of the content of a run of `len` bytes, or `None` if there is no such run.
pub(super) fn decoded_len(len: usize, width: u8) -> Option<usize> {
    let line = usize::from(width) + CRLF.len();
    let characters = len / line * usize::from(width);
    (width >= WIDTH_MIN && len.is_multiple_of(line) && characters.is_multiple_of(4))
        .then_some(characters / 4 * 3)
}

/// Fills `place` with the lines that encode `decoded`. Returns `None` unless they fit exactly.
pub(super) fn encode(decoded: &[u8], width: u8, mut place: &mut [u8]) -> Option<()> {
    decoded_len(place.len(), width).filter(|len| *len == decoded.len())?;
    let width = usize::from(width);
    let mut joined = vec![0; BLOCK_LINES * width];
    for block in decoded.chunks(joined.len() / 4 * 3) {
        let len = ENGINE.encode_slice(block, &mut joined).ok()?;
        for line in joined.get(..len)?.chunks_exact(width) {
            let (text, ending) = place.split_off_mut(..width + CRLF.len())?.split_last_chunk_mut()?;
            text.copy_from_slice(line);
            *ending = *CRLF;
        }
    }
    Some(())
}
