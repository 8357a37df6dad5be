//! The DEFLATE layer of a connection (RFC 4978).
//!
//! Input is inflated in small steps, and only when the session needs more of it. The compressor is
//! far larger than the decompressor, so it exists only while the session is busy. That is valid
//! because all output ends on a block boundary, where a new compressor can continue the stream.

use bytes::{Buf, Bytes, BytesMut};
use flate2::{Compress, Decompress, FlushCompress, FlushDecompress, Status};

/// The input limit of a compressed session. It keeps the driver's reads small even during a large
/// literal, because each of them can inflate a thousandfold.
pub(crate) const INPUT_MAX_BYTES: usize = 128 * 1024;
/// The number of bytes that one step reads or produces at most.
const STEP_BYTES: usize = 8 * 1024;
/// Output up to this size is not worth creating a compressor.
const STORED_MAX_BYTES: u16 = 256;
/// The compression level. It is low, because the thread serves other sessions too.
const LEVEL: u32 = 2;
/// The empty block with which a client ends a flush (RFC 1951 §3.2.4).
const FLUSH_MARKER: &[u8] = &[0, 0, 0xff, 0xff];

/// The input is not a DEFLATE stream, or continues after its end.
#[derive(Debug)]
pub(crate) struct Corrupt;

/// The state of both directions.
#[derive(Debug)]
pub(crate) struct Compression {
    /// Inflated input that the framer has not consumed.
    pub(crate) plain: BytesMut,
    /// Whether further commands wait for the client to read.
    pub(crate) paused: bool,
    inflater: Decompress,
    ended: bool,
    deflater: Option<Compress>,
}

impl Compression {
    pub(crate) fn new() -> Compression {
        let inflater = Decompress::new(false);
        Compression { plain: BytesMut::new(), paused: false, inflater, ended: false, deflater: None }
    }

    /// Inflates one step into `plain`, and returns whether it made progress. A step ends at a flush,
    /// so that the plain text after an UNAUTHENTICATE stays in `input` (RFC 8437 §4.1).
    pub(crate) fn inflate(&mut self, input: &mut BytesMut) -> Result<bool, Corrupt> {
        if self.ended {
            return if input.is_empty() { Ok(false) } else { Err(Corrupt) };
        }
        let step = input.get(..STEP_BYTES).unwrap_or(input);
        let end = memchr::memmem::find(step, FLUSH_MARKER).map_or(step.len(), |at| at + FLUSH_MARKER.len());
        let mut buffer = [0; STEP_BYTES];
        let read = self.inflater.total_in();
        let written = self.inflater.total_out();
        let status =
            self.inflater.decompress(step.get(..end).unwrap_or(step), &mut buffer, FlushDecompress::None);
        self.ended = status.map_err(|_| Corrupt)? == Status::StreamEnd;
        let read = count(read, self.inflater.total_in());
        let written = count(written, self.inflater.total_out());
        input.advance(read.min(end));
        self.plain.extend_from_slice(buffer.get(..written).unwrap_or_default());
        Ok(read > 0 || written > 0)
    }

    /// Compresses and flushes output. The result is empty only if the output is.
    pub(crate) fn deflate(&mut self, pieces: &[Bytes]) -> Bytes {
        let mut out = Vec::new();
        match u16::try_from(pieces.iter().map(Bytes::len).sum::<usize>()) {
            Ok(0) => {}
            Ok(size @ ..=STORED_MAX_BYTES) if self.deflater.is_none() => {
                // A stored block that is not the last one (RFC 1951 §3.2.4).
                out.push(0);
                out.extend([size.to_le_bytes(), (!size).to_le_bytes()].as_flattened());
                pieces.iter().for_each(|piece| out.extend_from_slice(piece));
            }
            _ => {
                let create = || Compress::new(flate2::Compression::new(LEVEL), false);
                let deflater = self.deflater.get_or_insert_with(create);
                pieces.iter().for_each(|piece| compress(deflater, piece, FlushCompress::None, &mut out));
                compress(deflater, &[], FlushCompress::Sync, &mut out);
            }
        }
        out.into()
    }

    /// Frees what a session does not need while it waits for its client.
    pub(crate) fn release(&mut self) {
        self.deflater = None;
        if self.plain.is_empty() {
            self.plain = BytesMut::new();
        }
    }
}

/// A compressor fails only if it is used after the end of its stream, which never comes.
fn compress(deflater: &mut Compress, mut input: &[u8], flush: FlushCompress, out: &mut Vec<u8>) {
    let mut buffer = [0; STEP_BYTES];
    loop {
        let read = deflater.total_in();
        let written = deflater.total_out();
        let failed = deflater.compress(input, &mut buffer, flush).is_err();
        let written = count(written, deflater.total_out());
        input = input.get(count(read, deflater.total_in())..).unwrap_or_default();
        out.extend_from_slice(buffer.get(..written).unwrap_or_default());
        if failed || (input.is_empty() && written < STEP_BYTES) {
            return;
        }
    }
}

fn count(before: u64, after: u64) -> usize {
    usize::try_from(after.saturating_sub(before)).unwrap_or(usize::MAX)
}
