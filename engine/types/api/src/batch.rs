//! The body of `POST /accounts/{account}/messages/batch`.
//!
//! A batch is a sequence of messages. Each consists of a [`BatchHeader`] as one line of JSON, a
//! line feed, and exactly `size` bytes. The message bytes are neither escaped nor terminated.

use crate::BatchHeader;
use bytes::{Buf, Bytes};

/// The media type of a batch.
pub const MEDIA_TYPE: &str = "application/x-estafette-messages";
/// The maximum number of messages in a batch.
pub const MESSAGES_MAX: usize = 1024;
/// The maximum length of a header line, including the line feed.
pub const HEADER_MAX_BYTES: usize = 64 * 1024;

/// The reason why a batch is malformed.
#[derive(Debug, thiserror::Error)]
pub enum BatchError {
    /// The batch has more than [`MESSAGES_MAX`] messages.
    #[error("more than {MESSAGES_MAX} messages")]
    TooManyMessages,
    /// No line feed was found within [`HEADER_MAX_BYTES`].
    #[error("a header line is too long or not terminated")]
    UnterminatedHeader,
    /// A header line is not a valid [`BatchHeader`].
    #[error(transparent)]
    Header(#[from] serde_json::Error),
    /// A message exceeds the size limit.
    #[error("a message is larger than {limit} bytes")]
    MessageTooLarge {
        /// The limit in bytes.
        limit: u64,
    },
    /// The batch ends before the announced size of a message.
    #[error("the last message is truncated")]
    Truncated,
}

/// Returns the line that precedes a message, including the line feed.
pub fn header_line(header: &BatchHeader) -> Vec<u8> {
    // Serializing strings and integers to memory cannot fail.
    let mut line = serde_json::to_vec(header).unwrap_or_default();
    line.push(b'\n');
    line
}

/// Splits a batch into its messages without copying them. IDs and flags are not validated.
///
/// # Errors
/// Fails if the batch is malformed or a message is larger than `message_max_bytes`.
pub fn parse(mut batch: Bytes, message_max_bytes: u64) -> Result<Vec<(BatchHeader, Bytes)>, BatchError> {
    let mut messages = Vec::new();
    while !batch.is_empty() {
        if messages.len() == MESSAGES_MAX {
            return Err(BatchError::TooManyMessages);
        }
        let end = batch.iter().take(HEADER_MAX_BYTES).position(|byte| *byte == b'\n');
        let line = batch.split_to(end.ok_or(BatchError::UnterminatedHeader)?);
        batch.advance(1);
        let header: BatchHeader = serde_json::from_slice(&line)?;
        if header.size > message_max_bytes {
            return Err(BatchError::MessageTooLarge { limit: message_max_bytes });
        }
        let size = usize::try_from(header.size).ok().filter(|size| *size <= batch.len());
        messages.push((header, batch.split_to(size.ok_or(BatchError::Truncated)?)));
    }
    Ok(messages)
}
