//! Checks the parser of import batches. Its memory is proportional to the input, whatever sizes the
//! input announces. An accepted batch is within the limits and survives a round trip.

use crate::bounded;
use bytes::Bytes;
use estafette_api_types::batch::{HEADER_MAX_BYTES, MESSAGES_MAX, header_line, parse};

const MESSAGE_MAX_BYTES: u64 = 1000;

pub(super) fn run(data: &[u8]) {
    let batch = Bytes::copy_from_slice(data);
    let parsed = bounded(64 * 1024 + 32 * data.len(), || parse(batch, MESSAGE_MAX_BYTES));
    let Ok(messages) = parsed else { return };
    assert!(messages.len() <= MESSAGES_MAX);
    let mut encoded = Vec::new();
    for (header, body) in &messages {
        assert!(header.size == body.len() as u64 && header.size <= MESSAGE_MAX_BYTES);
        let line = header_line(header);
        // Writing out the omitted fields can push a line over the limit.
        if line.len() > HEADER_MAX_BYTES {
            return;
        }
        encoded.extend(line.iter().chain(body));
    }
    assert_eq!(parse(encoded.into(), MESSAGE_MAX_BYTES).unwrap(), messages);
}
