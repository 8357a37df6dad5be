//! Receives message data from DATA or BDAT.
//!
//! Only `<CR><LF>.<CR><LF>` ends DATA. A bare CR or LF never ends anything, and causes the message
//! to be rejected at its real end. This prevents SMTP smuggling. The result does not depend on how
//! the input is segmented.
//!
//! The input is scanned in one pass. Runs of at least [`COPY_BELOW`] bytes are kept as slices of
//! the driver's buffer. Shorter runs are copied once and joined, to limit the number of pieces
//! (decision 008).

use crate::Error;
use bytes::{Buf, Bytes, BytesMut};
use memchr::memchr3;

/// Shorter runs are copied, because a slice would keep the driver's much larger buffer alive.
const COPY_BELOW: usize = 16 * 1024;
/// Copied runs are joined up to this many bytes.
const JOIN_UP_TO: usize = 64 * 1024;

/// The framing of message data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Framing {
    /// DATA: dot-stuffed, and ended by a line with a single dot.
    Dots,
    /// BDAT of text: counted bytes, but lines as in DATA.
    Text,
    /// BDAT with BODY=BINARYMIME: any bytes.
    Binary,
}

/// The limits on message data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BodyLimits {
    /// Bytes of the whole message.
    pub size: u64,
    /// Bytes of the header section.
    pub header: usize,
    /// Bytes of a line without its CR LF.
    pub line: usize,
    /// Bytes beyond `size` that are read and discarded, so that the rejection can follow the data.
    pub swallow: u64,
    /// Whether NUL is accepted in text. RFC 5322 forbids it, and IMAP cannot transmit it.
    pub allow_nul: bool,
}

/// A completely received message.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub struct Message {
    /// The content without dot-stuffing, excluding the pieces that [`Receiver::part`] returned.
    pub pieces: Vec<Bytes>,
    /// The size of the whole message in bytes.
    pub size: u64,
}

/// The state of a transfer after some input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    /// More bytes are needed.
    More,
    /// The end was read: of the message for DATA, of the chunk for BDAT.
    End,
    /// Too far over the size limit; the session is to be closed.
    Flood,
}

/// Collects and validates the data of one message.
#[derive(Debug)]
pub struct Receiver {
    framing: Framing,
    limits: BodyLimits,
    gathered: Gathered,
    /// Bytes of text so far, kept or not.
    total: u64,
    /// The highest-ranking error so far. Once there is one, further data is discarded.
    fault: Option<Error>,
    /// Whether data is discarded at the caller's request.
    discarding: bool,
    /// Whether the next byte starts a line.
    line_start: bool,
    /// The last byte was a CR.
    after_cr: bool,
    /// Bytes of the present line.
    line: usize,
    /// Bytes of the header section so far, or `None` after its end.
    header: Option<usize>,
}

/// Why a scan stopped.
enum Stop {
    Exhausted,
    StuffedDot,
    Terminator,
}

impl Receiver {
    /// Starts with an empty body.
    pub fn new(framing: Framing, limits: BodyLimits) -> Receiver {
        Receiver {
            framing,
            limits,
            gathered: Gathered::default(),
            total: 0,
            fault: None,
            discarding: false,
            line_start: true,
            after_cr: false,
            line: 0,
            header: Some(0),
        }
    }

    /// How the body is framed.
    pub fn framing(&self) -> Framing {
        self.framing
    }

    /// Returns the error in the data so far, if any.
    pub fn fault(&self) -> Option<Error> {
        self.fault
    }

    /// Returns the number of buffered bytes.
    pub fn held(&self) -> usize {
        self.gathered.bytes
    }

    /// Takes the buffered data for spooling. [`Receiver::finish`] returns the remainder.
    pub fn part(&mut self) -> Vec<Bytes> {
        std::mem::take(&mut self.gathered).finish()
    }

    /// Discards the buffered and all further data, but keeps looking for the end.
    pub fn discard(&mut self) {
        self.discarding = true;
        self.gathered = Gathered::default();
    }

    /// Consumes DATA input up to and including the terminator. An ambiguous tail (at most `.` and
    /// CR) stays in `input`.
    pub fn data(&mut self, input: &mut BytesMut) -> Progress {
        loop {
            let (run, stop) = self.scan(input);
            self.keep(input, run);
            match stop {
                Stop::Exhausted => return self.progress(Progress::More),
                Stop::StuffedDot => input.advance(1),
                Stop::Terminator => {
                    input.advance(3);
                    return self.progress(Progress::End);
                }
            }
        }
    }

    /// Takes bytes of a chunk that has `remaining` bytes to come.
    pub fn chunk(&mut self, input: &mut BytesMut, remaining: &mut u64) -> Progress {
        let take = usize::try_from(*remaining).unwrap_or(usize::MAX).min(input.len());
        *remaining -= take as u64;
        if take > 0 {
            self.scan(input.get(..take).unwrap_or_default());
            self.keep(input, take);
        }
        self.progress(if *remaining == 0 { Progress::End } else { Progress::More })
    }

    /// Returns the received message.
    ///
    /// # Errors
    /// Fails if the data exceeds a limit, or contains a forbidden NUL or a bare CR or LF.
    pub fn finish(mut self) -> Result<Message, Error> {
        if self.after_cr {
            self.raise(Error::BodyBareNewline);
        }
        match self.fault {
            Some(fault) => Err(fault),
            None => Ok(Message { pieces: self.gathered.finish(), size: self.total }),
        }
    }

    fn progress(&self, otherwise: Progress) -> Progress {
        if self.total > self.limits.size.saturating_add(self.limits.swallow) {
            return Progress::Flood;
        }
        otherwise
    }

    /// Returns the length of the leading run of content, and the reason why it ends.
    fn scan(&mut self, input: &[u8]) -> (usize, Stop) {
        let mut at = 0;
        while let Some(rest @ [first, ..]) = input.get(at..) {
            if self.after_cr {
                self.after_cr = false;
                if *first == b'\n' {
                    self.end_of_line();
                    at += 1;
                    continue;
                }
                self.raise(Error::BodyBareNewline);
            }
            if self.line_start && self.framing == Framing::Dots && *first == b'.' {
                match rest {
                    [_] | [_, b'\r'] => return (at, Stop::Exhausted),
                    [_, b'\r', b'\n', ..] => return (at, Stop::Terminator),
                    _ => {
                        self.line_start = false;
                        return (at, Stop::StuffedDot);
                    }
                }
            }
            self.line_start = false;
            at += self.text(rest);
        }
        (at, Stop::Exhausted)
    }

    /// Consumes a line up to and including the next CR, LF or NUL, and returns the length.
    fn text(&mut self, rest: &[u8]) -> usize {
        let Some(found) = memchr3(b'\r', b'\n', 0, rest) else {
            self.count(rest.len());
            return rest.len();
        };
        match rest.get(found) {
            Some(b'\r') => {
                self.count(found);
                self.after_cr = true;
            }
            Some(b'\n') => {
                self.count(found + 1);
                self.raise(Error::BodyBareNewline);
            }
            _ => {
                self.count(found + 1);
                if !self.limits.allow_nul {
                    self.raise(Error::BodyNul);
                }
            }
        }
        found + 1
    }

    fn count(&mut self, bytes: usize) {
        self.line += bytes;
        if self.line > self.limits.line {
            self.raise(Error::BodyLineTooLong);
        }
        if let Some(header) = &mut self.header {
            *header += bytes;
            if *header > self.limits.header {
                self.fault = self.fault.max(Some(Error::HeaderTooLarge));
            }
        }
    }

    fn end_of_line(&mut self) {
        if self.line == 0 {
            self.header = None;
        }
        if let Some(header) = &mut self.header {
            *header += 2;
        }
        self.line = 0;
        self.line_start = true;
    }

    /// Records an error in text data. Binary data is exempt.
    fn raise(&mut self, fault: Error) {
        if self.framing != Framing::Binary {
            self.fault = self.fault.max(Some(fault));
        }
    }

    fn keep(&mut self, input: &mut BytesMut, run: usize) {
        self.total = self.total.saturating_add(run as u64);
        if self.total > self.limits.size {
            self.fault = self.fault.max(Some(Error::MessageTooLarge));
        }
        if self.fault.is_some() || self.discarding {
            self.gathered = Gathered::default();
            input.advance(run.min(input.len()));
        } else {
            self.gathered.take(input, run);
        }
    }
}

/// Pieces of text, the small ones joined.
#[derive(Debug, Default)]
struct Gathered {
    pieces: Vec<Bytes>,
    tail: BytesMut,
    /// The total length of `pieces` and `tail`.
    bytes: usize,
}

impl Gathered {
    fn take(&mut self, input: &mut BytesMut, run: usize) {
        let run = run.min(input.len());
        self.bytes += run;
        if run >= COPY_BELOW {
            self.flush();
            self.pieces.push(input.split_to(run).freeze());
            return;
        }
        if let Some(text) = input.get(..run) {
            self.tail.extend_from_slice(text);
        }
        input.advance(run);
        if self.tail.len() >= JOIN_UP_TO {
            self.flush();
        }
    }

    fn flush(&mut self) {
        if !self.tail.is_empty() {
            self.pieces.push(std::mem::take(&mut self.tail).freeze());
        }
    }

    fn finish(mut self) -> Vec<Bytes> {
        self.flush();
        self.pieces
    }
}

#[cfg(test)]
#[path = "body_tests.rs"]
mod tests;
