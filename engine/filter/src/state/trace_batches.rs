//! Compresses the traces of one batch into shared rows. Traces are repetitive, and each node writes
//! every byte twice: to the log and to the state.
//!
//! A row holds either one JSON trace, or [`COMPRESSED`], a length, and LZ4-compressed JSON lines.

use super::{Event, Trace};
use lz4_flex::block;

/// The first byte of a compressed row. JSON cannot start with it.
const COMPRESSED: u8 = 1;
/// The uncompressed size at which a row is closed. It equals the LZ4 window.
const FULL_BYTES: usize = 64 * 1024;
/// An upper bound on the compression ratio of LZ4.
const RATIO_MAX: usize = 256;

/// Packs the trace events into fewer events, each with the queue ID of its first trace.
pub(super) fn bound(events: &[Event]) -> Vec<Event> {
    let mut traces = events
        .iter()
        .filter_map(|event| match event {
            Event::Traced { id, trace } => Some((id, trace)),
            _ => None,
        })
        .peekable();
    let (mut trace_batches, mut lines) = (Vec::new(), Vec::new());
    while let Some(id) = traces.peek().map(|(id, _)| (*id).clone()) {
        lines.clear();
        while let Some((_, trace)) = traces.next_if(|_| lines.len() < FULL_BYTES) {
            lines.extend_from_slice(trace);
            lines.push(b'\n');
        }
        trace_batches.push(Event::Traced {
            id,
            trace: [&[COMPRESSED][..], &block::compress_prepend_size(&lines)].concat(),
        });
    }
    trace_batches
}

impl Trace {
    /// Decodes the traces of a row, newest first. An undecodable trace is `None`.
    pub fn all_of(row: &[u8]) -> Vec<Option<Trace>> {
        let lines = match row.strip_prefix(&[COMPRESSED]).map(block::uncompressed_size) {
            Some(Ok((size, packed))) if size / RATIO_MAX <= packed.len() => {
                block::decompress(packed, size).unwrap_or_default()
            }
            _ => row.to_vec(),
        };
        lines
            .trim_ascii_end()
            .rsplit(|byte| *byte == b'\n')
            .map(|line| serde_json::from_slice(line).ok())
            .collect()
    }
}
