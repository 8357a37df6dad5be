//! Receives message data from DATA or BDAT.
//!
//! Only `<CR><LF>.<CR><LF>` ends DATA. A bare CR or LF never ends anything: it is repaired, or causes
//! the message to be rejected at its real end. This prevents SMTP smuggling. The result does not
//! depend on how the input is segmented.
//!
//! The input is scanned in one pass. Runs of at least [`COPY_BELOW`] bytes are kept as slices of
//! the driver's buffer. Shorter runs are copied once and joined, to limit the number of pieces
//! (decision 008).

use super::line_shape::LineShape;
use crate::Error;
use bytes::{Buf, Bytes, BytesMut};
use memchr::{memchr2, memrchr};

/// Shorter runs are copied, because a slice would keep the driver's much larger buffer alive.
const COPY_BELOW: usize = 16 * 1024;
/// Copied runs are joined up to this many bytes.
const JOIN_UP_TO: usize = 64 * 1024;
/// The bytes of body lines that are checked at once.
const BLOCK_BYTES: usize = 512;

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
    /// Whether bare line ends in text are repaired instead of rejected. As in Postfix, a bare LF
    /// becomes CRLF, extra CRs before CRLF are dropped, and any other bare CR becomes a space.
    pub normalize_newlines: bool,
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
    /// What precedes the next byte.
    after: After,
    /// The number of repeated CRs that were dropped. They count towards a flood.
    dropped: u64,
    /// What is known of the present line.
    shape: LineShape,
    /// Bytes of the present line.
    line: usize,
    /// Bytes of the header section so far, or `None` after its end.
    header: Option<usize>,
    /// The offset in the message up to which lines are read one by one, after a block has failed
    /// its check. Without it, short lines would have each byte checked hundreds of times.
    next_block: u64,
}

/// The input that was read last.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum After {
    /// CRLF, or nothing yet. Only here can the terminator begin.
    Crlf,
    /// A bare LF that was repaired.
    BareLf,
    /// A CR that is part of the content.
    Cr,
    /// A CR that is withheld until the next byte shows whether it is bare.
    WithheldCr,
    /// Any other byte.
    Text,
}

/// Why a scan stopped.
enum Stop {
    Exhausted,
    /// So many bytes of input are replaced with this text.
    Replace(usize, &'static [u8]),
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
            after: After::Crlf,
            dropped: 0,
            shape: LineShape::first(),
            line: 0,
            header: Some(0),
            next_block: 0,
        }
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
                Stop::Replace(length, text) => {
                    input.advance(length);
                    self.insert(text);
                }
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
        let mut left = take;
        while left > 0 {
            let (run, stop) = self.scan(input.get(..left).unwrap_or_default());
            self.keep(input, run);
            let Stop::Replace(length, text) = stop else { break };
            input.advance(length);
            self.insert(text);
            left -= run + length;
        }
        self.progress(if *remaining == 0 { Progress::End } else { Progress::More })
    }

    /// Returns the received message.
    ///
    /// # Errors
    /// Fails if the data exceeds a limit, contains a bare CR or LF that may not be repaired, or
    /// has a line of only dots and NULs.
    pub fn finish(mut self) -> Result<Message, Error> {
        match self.after {
            After::Cr => self.raise(Error::BodyBareNewline),
            After::WithheldCr => self.insert(b"\r\n"),
            _ => {}
        }
        if self.shape.resembles_terminator() {
            self.raise(Error::BodyNul);
        }
        match self.fault {
            Some(fault) => Err(fault),
            None => Ok(Message { pieces: self.gathered.finish(), size: self.total }),
        }
    }

    fn progress(&self, otherwise: Progress) -> Progress {
        if self.total.saturating_add(self.dropped) > self.limits.size.saturating_add(self.limits.swallow) {
            return Progress::Flood;
        }
        otherwise
    }

    /// Returns the length of the leading run of content, and the reason why it ends.
    fn scan(&mut self, input: &[u8]) -> (usize, Stop) {
        let mut at = 0;
        while let Some(rest @ [first, ..]) = input.get(at..) {
            let is_dot = self.framing == Framing::Dots && *first == b'.';
            let offset = self.total.saturating_add(at as u64);
            match (self.after, rest) {
                (After::Cr, [b'\n', ..]) => {
                    self.end_of_line(After::Crlf);
                    at += 1;
                    continue;
                }
                (After::Cr, _) => self.raise(Error::BodyBareNewline),
                (After::WithheldCr, _) => return (at, self.release_cr(*first)),
                (After::Crlf, [_] | [_, b'\r']) | (After::BareLf, [_]) if is_dot => {
                    return (at, Stop::Exhausted);
                }
                (After::Crlf, [_, b'\r', b'\n', ..]) if is_dot => return (at, Stop::Terminator),
                // After a bare LF, some clients double a dot (smtplib) and others do not (curl).
                (After::Crlf, _) | (After::BareLf, [_, b'.', ..]) if is_dot => {
                    self.after = After::Text;
                    self.shape.stuffed_dot();
                    return (at, Stop::Replace(1, b""));
                }
                (After::Crlf, _) if self.header.is_none() && offset >= self.next_block => {
                    if let Some(length) = plain_lines(rest, self.limits.line) {
                        at += length;
                        continue;
                    }
                    self.next_block = offset.saturating_add(BLOCK_BYTES as u64);
                }
                _ => {}
            }
            let (length, stop) = self.text(rest);
            at += length;
            if let Some(stop) = stop {
                return (at, stop);
            }
        }
        (at, Stop::Exhausted)
    }

    /// Consumes a line up to and including the next CR or LF, and returns the length. Stops before
    /// a line end that may need repair.
    fn text(&mut self, rest: &[u8]) -> (usize, Option<Stop>) {
        let found = memchr2(b'\r', b'\n', rest).unwrap_or(rest.len());
        let (run, end) = rest.split_at(found);
        self.count(run);
        self.after = After::Text;
        let repairs = self.limits.normalize_newlines && self.framing != Framing::Binary;
        match end {
            [] => return (found, None),
            [b'\n', ..] if repairs => {
                self.end_of_line(After::BareLf);
                return (found, Some(Stop::Replace(1, b"\r\n")));
            }
            [b'\n', ..] => {
                self.count(b"\n");
                self.raise(Error::BodyBareNewline);
            }
            _ if repairs && !end.starts_with(b"\r\n") => {
                self.after = After::WithheldCr;
                return (found, Some(Stop::Replace(1, b"")));
            }
            _ => self.after = After::Cr,
        }
        (found + 1, None)
    }

    /// Decides what a withheld CR becomes, given the byte that follows it.
    fn release_cr(&mut self, next: u8) -> Stop {
        match next {
            b'\n' => {
                self.end_of_line(After::Crlf);
                Stop::Replace(1, b"\r\n")
            }
            b'\r' => {
                self.dropped += 1;
                Stop::Replace(1, b"")
            }
            _ => {
                self.after = After::Text;
                self.count(b" ");
                Stop::Replace(0, b" ")
            }
        }
    }

    fn count(&mut self, run: &[u8]) {
        self.line += run.len();
        if self.line > self.limits.line {
            self.raise(Error::BodyLineTooLong);
        }
        self.shape.extend(run);
        if let Some(header) = &mut self.header {
            *header += run.len();
            if *header > self.limits.header && self.shape.is_header_line() {
                self.fault = self.fault.max(Some(Error::HeaderTooLarge));
            }
        }
    }

    fn end_of_line(&mut self, after: After) {
        if self.shape.resembles_terminator() {
            self.raise(Error::BodyNul);
        }
        let is_header = self.line > 0 && self.shape.is_header_line();
        self.header = self.header.filter(|_| is_header).map(|header| header + 2);
        self.line = 0;
        self.shape = if self.header.is_some() { LineShape::in_header() } else { LineShape::in_body() };
        self.after = after;
    }

    /// Records an error in text data. Binary data is exempt.
    fn raise(&mut self, fault: Error) {
        if self.framing != Framing::Binary {
            self.fault = self.fault.max(Some(fault));
        }
    }

    fn keep(&mut self, input: &mut BytesMut, run: usize) {
        if self.grow(run) {
            self.gathered.take(input, run);
        } else {
            input.advance(run.min(input.len()));
        }
    }

    fn insert(&mut self, text: &[u8]) {
        if self.grow(text.len()) {
            self.gathered.copy(text);
        }
    }

    /// Adds to the size of the message, and returns whether its content is still kept.
    fn grow(&mut self, bytes: usize) -> bool {
        self.total = self.total.saturating_add(bytes as u64);
        if self.total > self.limits.size {
            // How much of a flood has been read depends on the packets, so it is not reported.
            let size = self.total.min(self.limits.size.saturating_add(self.limits.swallow));
            let too_large = Error::MessageTooLarge { size, limit: self.limits.size };
            self.fault = self.fault.max(Some(too_large));
        }
        let is_kept = self.fault.is_none() && !self.discarding;
        if !is_kept {
            self.gathered = Gathered::default();
        }
        is_kept
    }
}

/// Returns the length of the complete lines in the first block of `text`, if they are all plain. A
/// plain line ends in CRLF, has no other CR or LF, begins with neither a dot nor NUL, and has at
/// most `line_max` bytes.
fn plain_lines(text: &[u8], line_max: usize) -> Option<usize> {
    let block = text.get(..text.len().min(line_max).min(BLOCK_BYTES))?;
    let lines @ [first, following @ ..] = block.get(..=memrchr(b'\n', block)?)? else { return None };
    // There is no branch, so that the compiler can use vector instructions.
    let is_special = |one: u8, next: u8| {
        ((one == b'\r') != (next == b'\n')) | ((one == b'\n') & ((next == b'.') | (next == 0)))
    };
    let pairs = lines.iter().zip(following);
    let found = pairs.fold(0, |found, (one, next)| found | u8::from(is_special(*one, *next)));
    (found == 0 && !is_special(b'\n', *first)).then_some(lines.len())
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
        if run >= COPY_BELOW {
            self.bytes += run;
            self.flush();
            self.pieces.push(input.split_to(run).freeze());
            return;
        }
        self.copy(input.get(..run).unwrap_or_default());
        input.advance(run);
    }

    fn copy(&mut self, text: &[u8]) {
        self.bytes += text.len();
        self.tail.extend_from_slice(text);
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
