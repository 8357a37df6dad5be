//! Presents input to a session as the network front end does.

use bytes::BytesMut;

/// The size of one read.
pub(super) const READ_BYTES: usize = 64 * 1024;

/// Splits `text` into reads, once per iteration.
pub(super) fn arriving(text: &[u8], turns: usize) -> Vec<Vec<BytesMut>> {
    (0..turns).map(|_| text.chunks(READ_BYTES).map(BytesMut::from).collect()).collect()
}

/// Appends a read to the input, without copying if the input is empty.
pub(super) fn arrives(input: &mut BytesMut, read: BytesMut) {
    if input.is_empty() {
        *input = read;
    } else {
        input.extend_from_slice(&read);
    }
}
