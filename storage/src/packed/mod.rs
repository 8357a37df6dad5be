//! The packed form of a blob's chunk, in which it is stored and replicated (decision 091).
//!
//! A chunk's value is *packed* if it is shorter than the chunk, and is otherwise the chunk itself. A
//! packed value is a sequence of segments. The header of a message, each run of base64 lines and the
//! text between them are segments of their own, so a read unpacks only those that it needs.
//!
//! | field | size | meaning |
//! | --- | --- | --- |
//! | method | u8 | 0: uncompressed; 1: Zstandard with `dictionary.txt`; 2: an LZ4 block |
//! | width | u8 | the characters per line if the content is decoded base64, or 0 |
//! | length | u24 BE | the number of original bytes |
//! | checksum | u32 BE | the CRC-32 of the original bytes |
//! | size | u24 BE | the number of bytes that follow |
//!
//! Invariants:
//! - A chunk is packed only if unpacking has restored it.
//! - Unpacking takes memory in proportion to the length of the chunk, whatever the value says.
//! - This module does no I/O.

mod base64_lines;
mod compression;
#[cfg(test)]
mod tests;

use std::ops::Range;

use bytes::{Buf, BufMut, Bytes};

use self::compression::{LZ4, UNCOMPRESSED, ZSTANDARD};
use crate::blob::{CHUNK_BYTES, offset};

/// A shorter chunk is compressed with LZ4. Zstandard would be a large part of the cost of its delivery,
/// and such messages hold few of all bytes.
const ZSTANDARD_MIN_BYTES: usize = 5 * 1024;
/// The size of the fields `length` and `size`.
const LENGTH_BYTES: usize = 3;
/// The size of all fields of a segment.
const HEAD_BYTES: usize = 12;
/// Shorter text shares the segment of the header, because a second frame would cost more than
/// unpacking the text does.
const BODY_MIN_BYTES: usize = 4096;

/// Returns the value under which chunk `number` of a blob is stored.
pub(crate) fn pack(chunk: &[u8], number: u64) -> Bytes {
    let value = segments(chunk, number == 0);
    if value.len() < chunk.len() {
        if unpack(&value, chunk.len()).is_some_and(|restored| restored == chunk) {
            return value.into_boxed_slice().into();
        }
        tracing::error!("a packed chunk did not unpack to its original, which is stored instead");
    }
    Bytes::copy_from_slice(chunk)
}

fn segments(mut rest: &[u8], mut has_header: bool) -> Vec<u8> {
    let mut out = Vec::with_capacity(rest.len());
    let mut decoded = Vec::new();
    let method = if rest.len() < ZSTANDARD_MIN_BYTES { LZ4 } else { ZSTANDARD };
    while !rest.is_empty() {
        let run = base64_lines::next_run(rest, &mut decoded);
        let header_len = if std::mem::take(&mut has_header) { separate_header(run.before) } else { None };
        let (header, text) = run.before.split_at(header_len.unwrap_or(0));
        write_segment(&mut out, method, header, 0, header);
        write_segment(&mut out, method, text, 0, text);
        write_segment(&mut out, method, run.lines, run.width, &decoded);
        rest = run.after;
    }
    out
}

/// Returns the length of the header with its empty line, if enough text follows it.
fn separate_header(text: &[u8]) -> Option<usize> {
    const END: &[u8] = b"\r\n\r\n";
    let searched = text.get(..text.len().checked_sub(BODY_MIN_BYTES)?)?;
    Some(memchr::memmem::find(searched, END)? + END.len())
}

fn write_segment(out: &mut Vec<u8>, method: u8, original: &[u8], width: u8, content: &[u8]) {
    if original.is_empty() {
        return;
    }
    let frame = compression::compress(method, content);
    let (method, stored) = frame.as_deref().map_or((UNCOMPRESSED, content), |frame| (method, frame));
    out.reserve(HEAD_BYTES + stored.len());
    out.put_slice(&[method, width]);
    out.put_uint(original.len() as u64, LENGTH_BYTES);
    out.put_u32(crc32fast::hash(original));
    out.put_uint(stored.len() as u64, LENGTH_BYTES);
    out.put_slice(stored);
}

struct Segment<'a> {
    method: u8,
    width: u8,
    len: usize,
    checksum: u32,
    stored: &'a [u8],
}

impl<'a> Segment<'a> {
    fn take(rest: &mut &'a [u8]) -> Option<Segment<'a>> {
        let method = rest.try_get_u8().ok()?;
        let width = rest.try_get_u8().ok()?;
        let len = offset(rest.try_get_uint(LENGTH_BYTES).ok()?);
        let checksum = rest.try_get_u32().ok()?;
        let size = offset(rest.try_get_uint(LENGTH_BYTES).ok()?);
        let stored = rest.split_off(..size)?;
        (1..=len).contains(&size).then_some(Segment { method, width, len, checksum, stored })
    }

    /// Fills `place`, which has the segment's length, with the original bytes.
    fn restore(&self, place: &mut [u8]) -> Option<()> {
        match (self.method, self.width) {
            (UNCOMPRESSED, 1..) => base64_lines::encode(self.stored, self.width, place)?,
            (method, 0) => compression::decompress(method, self.stored, place)?,
            (method, 1..) => {
                let mut decoded = vec![0; base64_lines::decoded_len(place.len(), self.width)?];
                compression::decompress(method, self.stored, &mut decoded)?;
                base64_lines::encode(&decoded, self.width, place)?;
            }
        }
        (crc32fast::hash(place) == self.checksum).then_some(())
    }
}

/// Consecutive original bytes of a chunk.
#[derive(Clone)]
pub(crate) struct Span {
    /// The offset within the chunk.
    pub(crate) start: usize,
    pub(crate) bytes: Bytes,
}

impl Span {
    /// Returns a range of the chunk, if the span covers it.
    pub(crate) fn get(&self, range: &Range<usize>) -> Option<Bytes> {
        let within = range.start.checked_sub(self.start)?..range.end.checked_sub(self.start)?;
        self.bytes.get(within).map(|bytes| self.bytes.slice_ref(bytes))
    }
}

/// Unpacks the segments that overlap `wanted`, from the packed value of a chunk of `len` bytes.
/// Returns `None` if the value is damaged.
pub(crate) fn unpack_range(mut value: &[u8], len: usize, wanted: &Range<usize>) -> Option<Span> {
    if value.len() >= len || len > CHUNK_BYTES {
        return None;
    }
    let mut needed = Vec::new();
    let mut start = 0;
    let mut at = 0;
    while !value.is_empty() {
        let segment = Segment::take(&mut value)?;
        let end = Some(at + segment.len).filter(|end| *end <= len)?;
        if end <= wanted.start {
            start = end;
        } else if at < wanted.end {
            needed.push(segment);
        }
        at = end;
    }
    let mut bytes = vec![0; needed.iter().map(|segment| segment.len).sum()];
    let mut free = bytes.as_mut_slice();
    for segment in needed {
        segment.restore(free.split_off_mut(..segment.len)?)?;
    }
    (at == len).then(|| Span { start, bytes: bytes.into() })
}

/// Unpacks all of a packed value.
pub(crate) fn unpack(value: &[u8], len: usize) -> Option<Bytes> {
    unpack_range(value, len, &(0..len)).map(|span| span.bytes)
}

/// Returns the chunk of `len` bytes that `value` stands for, whether or not it is packed.
pub(crate) fn original(value: &Bytes, len: usize) -> Option<Bytes> {
    if value.len() == len && len <= CHUNK_BYTES { Some(value.clone()) } else { unpack(value, len) }
}

/// Checks that `bytes` survive packing, and reads them as a hostile packed value. For the fuzzer.
#[doc(hidden)]
#[must_use]
pub fn survives_packing(bytes: &[u8]) -> bool {
    let mut rest = bytes;
    let claimed = std::iter::from_fn(|| Segment::take(&mut rest)).map(|segment| segment.len).sum();
    let half = claimed / 2..claimed;
    let survives = |chunk: &[u8]| {
        let value = segments(chunk, true);
        value.len() >= chunk.len() || unpack(&value, chunk.len()).is_some_and(|restored| restored == chunk)
    };
    unpack(bytes, claimed).is_none_or(|chunk| chunk.len() == claimed)
        && unpack_range(bytes, claimed, &half).is_none_or(|span| span.get(&half).is_some())
        && bytes.chunks(CHUNK_BYTES).all(survives)
}
