//! Traces that are noted together are one row: they say much the same, and every byte is written twice on each node.
//!
//! A row is a trace in JSON, or a sheaf: [`SHEAF`], the length, and traces that end with a line feed each, compressed by LZ4.

use super::{Note, Trace};
use lz4_flex::block;

/// What a sheaf begins with, and no JSON.
const SHEAF: u8 = 1;
/// Bytes of traces at which a sheaf is closed: as far as LZ4 looks back.
const FULL_BYTES: usize = 64 * 1024;
/// LZ4 makes nothing smaller than by this.
const RATIO_MAX: usize = 256;

/// The traces among some notes, as fewer notes: each has the name of its first.
pub(super) fn bound(notes: &[Note]) -> Vec<Note> {
    let mut traces = notes
        .iter()
        .filter_map(|note| match note {
            Note::Judged { id, trace } => Some((id, trace)),
            _ => None,
        })
        .peekable();
    let (mut sheaves, mut lines) = (Vec::new(), Vec::new());
    while let Some(id) = traces.peek().map(|(id, _)| (*id).clone()) {
        lines.clear();
        while let Some((_, trace)) = traces.next_if(|_| lines.len() < FULL_BYTES) {
            lines.extend_from_slice(trace);
            lines.push(b'\n');
        }
        sheaves
            .push(Note::Judged { id, trace: [&[SHEAF][..], &block::compress_prepend_size(&lines)].concat() });
    }
    sheaves
}

impl Trace {
    /// Those of a row, the newest first. `None` for one that cannot be read: a newer program wrote it.
    pub fn all_of(row: &[u8]) -> Vec<Option<Trace>> {
        let lines = match row.strip_prefix(&[SHEAF]).map(block::uncompressed_size) {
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
