//! Checks the parser of queue entry IDs, which are also the cursors of the queue's list. An accepted
//! ID survives a round trip.

use estafette_queue::{EntryId, EntryKey};

pub(super) fn run(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    if let Ok(id) = text.parse::<EntryId>() {
        assert!(id.to_string().eq_ignore_ascii_case(&text));
    }
    if let Ok(key) = text.parse::<EntryKey>() {
        assert_eq!(key.to_string().parse(), Ok(key));
    }
}
