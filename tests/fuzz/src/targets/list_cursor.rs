//! Checks the parsers of list cursors, and of queue entry IDs, which also serve as cursors. Their
//! memory is proportional to the input, and an accepted value survives a round trip.

use crate::bounded;
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use estafette_directory_index::{Cursor, encode_cursor, parse_cursor};
use estafette_mailstore::QuarantinePosition;
use estafette_queue::{EntryId, EntryKey};
use serde::Serialize;
use serde::de::DeserializeOwned;

fn round_trip<P: Serialize + DeserializeOwned + PartialEq + std::fmt::Debug>(text: &str) {
    if let Some(position) = bounded(4096 + 16 * text.len(), || parse_cursor::<P>(text)) {
        assert_eq!(parse_cursor(&encode_cursor(&position)), Some(position));
    }
}

pub(super) fn run(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    // The encoded form lets the mutator work on the JSON.
    for cursor in [text.as_ref(), BASE64_URL_SAFE_NO_PAD.encode(data).as_str()] {
        round_trip::<Cursor>(cursor);
        round_trip::<(u64, u64)>(cursor);
        round_trip::<QuarantinePosition>(cursor);
    }
    if let Ok(id) = text.parse::<EntryId>() {
        assert!(id.to_string().eq_ignore_ascii_case(&text));
    }
    if let Ok(key) = text.parse::<EntryKey>() {
        assert_eq!(key.to_string().parse(), Ok(key));
    }
}
