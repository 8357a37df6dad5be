//! A reader that can look far ahead without seeking, as `Content-Length` in a compressed mbox needs.
//!
//! Every byte is read from the source once. A read error is kept until the bytes before it are
//! consumed, so that looking ahead never loses readable mail.

use std::io::{self, BufRead};

/// Lines are returned in chunks of at most this size.
pub(crate) const CHUNK_MAX_BYTES: usize = 8 * 1024;

pub(crate) struct Lookahead<R> {
    source: R,
    buffer: Vec<u8>,
    /// The number of bytes of `buffer` that are consumed.
    start: usize,
    offset: u64,
    ended: bool,
    error: Option<io::Error>,
}

impl<R: BufRead> Lookahead<R> {
    pub(crate) fn new(source: R) -> Lookahead<R> {
        Lookahead { source, buffer: Vec::new(), start: 0, offset: 0, ended: false, error: None }
    }

    /// The number of bytes that were consumed so far.
    pub(crate) fn offset(&self) -> u64 {
        self.offset
    }

    /// Returns the next `count` bytes, or fewer at the end of the source.
    pub(crate) fn peek(&mut self, count: usize) -> &[u8] {
        while !self.ended && self.buffer.len() - self.start < count {
            // Moving no more bytes than were consumed keeps the total time linear.
            if self.start >= self.buffer.len() - self.start {
                self.buffer.drain(..self.start);
                self.start = 0;
            }
            match self.source.fill_buf() {
                Ok([]) => self.ended = true,
                Ok(bytes) => {
                    let read = bytes.len();
                    self.buffer.extend_from_slice(bytes);
                    self.source.consume(read);
                }
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => {
                    self.ended = true;
                    self.error = Some(error);
                }
            }
        }
        let rest = self.buffer.get(self.start..).unwrap_or_default();
        rest.get(..count).unwrap_or(rest)
    }

    /// Returns the line that starts `at` bytes ahead with its line feed, or the first chunk of it.
    /// The result is empty at the end of the source.
    pub(crate) fn line(&mut self, at: usize) -> &[u8] {
        let chunk = self.peek(at.saturating_add(CHUNK_MAX_BYTES)).get(at..).unwrap_or_default();
        memchr::memchr(b'\n', chunk).and_then(|end| chunk.get(..=end)).unwrap_or(chunk)
    }

    /// Consumes bytes that were peeked at.
    pub(crate) fn consume(&mut self, count: usize) {
        let count = count.min(self.buffer.len() - self.start);
        self.start += count;
        self.offset += count as u64;
    }

    /// Returns the error that ended the source, if any. To be called when no bytes are left.
    pub(crate) fn end(&mut self) -> io::Result<()> {
        self.error.take().map_or(Ok(()), Err)
    }
}
