//! Dot-stuffs a message for DATA and appends the terminator (RFC 5321 §4.5.2).
//!
//! A bare CR or LF is sent as CRLF, because a lenient server could otherwise take it for part of
//! the terminator. Long runs are emitted as slices, without copying.

use bytes::{Buf, Bytes, BytesMut};
use memchr::memchr2;
use std::collections::VecDeque;

/// Runs below this many bytes are copied together.
const COPY_BELOW: usize = 4096;
/// Copied runs are joined up to this many bytes.
const JOIN_UP_TO: usize = 16 * 1024;
/// The maximum length of an emitted run in bytes.
const PIECE_MAX: usize = 64 * 1024;

/// An iterator over the pieces of a dot-stuffed message, including the terminator.
#[derive(Debug)]
pub struct DotEncoder {
    pieces: VecDeque<Bytes>,
    /// No more pieces come.
    whole: bool,
    current: Bytes,
    line_start: bool,
    after_cr: bool,
    done: bool,
}

/// A run of bytes that needs no change.
struct Run {
    length: usize,
    line_start: bool,
    after_cr: bool,
}

impl DotEncoder {
    /// Encodes the text in these pieces.
    pub fn new(pieces: Vec<Bytes>) -> DotEncoder {
        DotEncoder { whole: true, ..DotEncoder::open(pieces) }
    }

    /// Starts with the first pieces of a message. The iterator pauses when it runs out of input.
    pub fn open(pieces: Vec<Bytes>) -> DotEncoder {
        let pieces = pieces.into();
        let current = Bytes::new();
        DotEncoder { pieces, whole: false, current, line_start: true, after_cr: false, done: false }
    }

    /// Appends further pieces.
    pub fn push(&mut self, pieces: Vec<Bytes>) {
        self.pieces.extend(pieces);
    }

    /// Marks the end of the message.
    pub fn end(&mut self) {
        self.whole = true;
    }

    /// True once the terminator was given out.
    pub fn is_done(&self) -> bool {
        self.done
    }

    /// Returns the next byte, skipping empty pieces.
    fn peek(&mut self) -> Option<u8> {
        while self.current.is_empty() {
            self.current = self.pieces.pop_front()?;
        }
        self.current.first().copied()
    }

    /// Bytes that must stand before the next one: the LF of a CR or a doubled dot.
    fn insert(&mut self, next: u8, out: &mut BytesMut) {
        if self.after_cr {
            if next == b'\n' {
                self.current.advance(1);
            }
            out.extend_from_slice(b"\n");
            self.after_cr = false;
            self.line_start = true;
        } else if next == b'\n' {
            self.current.advance(1);
            out.extend_from_slice(b"\r\n");
            self.line_start = true;
        } else if self.line_start && next == b'.' {
            out.extend_from_slice(b".");
            self.line_start = false;
        }
    }

    /// Finds the longest prefix of the current piece that needs no change.
    fn run(&self) -> Run {
        let text = self.current.get(..PIECE_MAX).unwrap_or(&self.current);
        let mut at = 0;
        let mut line_start = self.line_start;
        while let Some(rest @ [first, ..]) = text.get(at..) {
            if line_start && *first == b'.' {
                break;
            }
            let Some(found) = memchr2(b'\r', b'\n', rest) else {
                return Run { length: text.len(), line_start: false, after_cr: false };
            };
            line_start = found == 0 && line_start;
            at += found;
            match text.get(at..at + 2) {
                Some(b"\r\n") => {
                    at += 2;
                    line_start = true;
                }
                _ if text.get(at) == Some(&b'\r') => {
                    return Run { length: at + 1, line_start: false, after_cr: true };
                }
                _ => break,
            }
        }
        Run { length: at, line_start, after_cr: false }
    }

    /// Completes the last line if necessary, and appends the final dot.
    fn terminate(&mut self, out: &mut BytesMut) {
        if self.after_cr {
            out.extend_from_slice(b"\n");
        } else if !self.line_start {
            out.extend_from_slice(b"\r\n");
        }
        out.extend_from_slice(b".\r\n");
        self.done = true;
    }
}

impl Iterator for DotEncoder {
    type Item = Bytes;

    fn next(&mut self) -> Option<Bytes> {
        if self.done {
            return None;
        }
        let mut joined = BytesMut::new();
        while joined.len() < JOIN_UP_TO {
            let Some(next) = self.peek() else {
                if self.whole {
                    self.terminate(&mut joined);
                }
                break;
            };
            // A doubled dot: the first one is inserted, the second one is text of the line.
            if self.after_cr || next == b'\n' || (self.line_start && next == b'.') {
                self.insert(next, &mut joined);
                continue;
            }
            let run = self.run();
            if run.length >= COPY_BELOW && !joined.is_empty() {
                break;
            }
            let text = self.current.split_to(run.length.min(self.current.len()));
            self.line_start = run.line_start;
            self.after_cr = run.after_cr;
            if run.length >= COPY_BELOW {
                return Some(text);
            }
            joined.extend_from_slice(&text);
        }
        Some(joined.freeze()).filter(|joined| !joined.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn wire(pieces: &[&str]) -> String {
        let pieces = pieces.iter().map(|piece| Bytes::copy_from_slice(piece.as_bytes())).collect();
        String::from_utf8(DotEncoder::new(pieces).flatten().collect()).unwrap()
    }

    #[test]
    fn stuffing() {
        assert_eq!(wire(&[]), ".\r\n");
        assert_eq!(wire(&["a\r\n"]), "a\r\n.\r\n");
        assert_eq!(wire(&["a"]), "a\r\n.\r\n");
        assert_eq!(wire(&[".", ".\r", "\n", ".", "\r\n"]), "...\r\n..\r\n.\r\n");
        assert_eq!(wire(&["a\r\n.\r\n"]), "a\r\n..\r\n.\r\n");
    }

    #[test]
    fn nothing_in_a_message_can_end_it() {
        assert_eq!(wire(&["a\n.\nb\r.\rc\r"]), "a\r\n..\r\nb\r\n..\r\nc\r\n.\r\n");
        assert_eq!(wire(&["a\r", "\r\n.\n\n"]), "a\r\n\r\n..\r\n\r\n.\r\n");
    }

    #[test]
    fn long_runs_are_slices() {
        let body = Bytes::from(format!("{}\r\n", "x".repeat(98)).repeat(1000));
        let start = body.as_ptr();
        let end = body.len();
        let pieces: Vec<Bytes> = DotEncoder::new(vec![body]).collect();
        assert_eq!(pieces[0].as_ptr(), start);
        assert!(pieces.iter().all(|piece| piece.len() <= PIECE_MAX));
        assert_eq!(pieces.iter().map(Bytes::len).sum::<usize>(), end + 3);
    }

    proptest! {
        #[test]
        fn the_end_comes_once_and_last(text in "[\r\n.a]{0,60}", cut in 1_usize..10) {
            let pieces: Vec<&str> = text.as_bytes().chunks(cut).map(|c| std::str::from_utf8(c).unwrap()).collect();
            let out = format!("\r\n{}", wire(&pieces));
            prop_assert_eq!(out.find("\r\n.\r\n"), Some(out.len() - 5));
            let lines = out.replace("\r\n", "");
            prop_assert!(!lines.contains(['\r', '\n']));
            prop_assert_eq!(wire(&[&text]), wire(&pieces));
            // The same when the pieces come one by one.
            let mut encoder = DotEncoder::open(Vec::new());
            let mut later = Vec::new();
            for piece in &pieces {
                encoder.push(vec![Bytes::copy_from_slice(piece.as_bytes())]);
                later.extend(encoder.by_ref().flatten());
            }
            encoder.end();
            later.extend(encoder.by_ref().flatten());
            prop_assert!(encoder.is_done());
            prop_assert_eq!(String::from_utf8(later).unwrap(), wire(&pieces));
        }
    }
}
