//! Checks the reader of an old IMAP server's responses. Its memory is proportional to the input, and
//! the text of a status response can be shown as it is.

use crate::bounded;
use bytes::Bytes;
use estafette_import_export::{Response, literal_length};

pub(super) fn run(data: &[u8]) {
    if let Some((start, _)) = literal_length(data) {
        assert_eq!(data.get(start), Some(&b'{'));
    }
    let bytes = Bytes::copy_from_slice(data);
    if let Some(Response::Status { text, .. }) =
        bounded(64 * 1024 + 256 * data.len(), || Response::parse(bytes))
    {
        assert!(!text.contains(char::is_control));
    }
}
