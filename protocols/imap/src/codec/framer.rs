//! Splits the input into commands before parsing (RFC 9051 §2.2.1, §4.3; RFC 7888).
//!
//! A command alternates between lines and literals. A line that ends in `{n}`, `{n+}`, `~{n}` or
//! `~{n+}` is followed by n bytes and another line. Only the framer interprets CR and LF:
//! - A line ends with CRLF. A bare LF also ends it, but the command is rejected. If that line
//!   announces a literal, the connection is closed, because the framing is ambiguous.
//! - A bare CR, a NUL in a line, or a NUL in a literal other than `literal8` or an APPEND message
//!   rejects the command.
//!
//! The rest of a rejected command is read and discarded, up to [`Limits::discard`] bytes, and its
//! synchronizing literals get no continuation request. Time is linear in the input however it is
//! fragmented, and memory is bounded by [`Limits`].

mod frame;

use super::command::{APPEND_MESSAGES_MAX, Tag};
use super::fault::{CommandError, Fault};
use super::rope::Rope;
use bytes::{Buf, Bytes, BytesMut};
pub use frame::{Announced, Frame, Framed, Limits, Line, Literal, PART_BYTES, Parts, Piece};
use std::fmt;

/// The bytes kept from the end of an overlong line, enough to recognize a literal announcement.
const LINE_END: usize = 32;

/// Splits a stream into commands. An incomplete line stays in the input buffer, while literals are
/// consumed as they arrive.
#[derive(Debug)]
pub struct Framer {
    limits: Limits,
    state: State,
    draft: Draft,
    /// The number of input bytes already searched for LF.
    scanned: usize,
    /// Whether the start of the current line was discarded.
    shortened: bool,
    /// See [`Framer::command_bytes`].
    command_bytes: u64,
}

#[derive(Debug)]
enum State {
    Line,
    /// With `whole`, the end of the literal is delivered as a part too.
    Literal {
        left: u64,
        size: u64,
        allows_nul: bool,
        whole: bool,
        literal: Literal,
    },
    Discard {
        left: u64,
    },
}

/// The command that is being read.
#[derive(Default)]
struct Draft {
    pieces: Vec<Piece>,
    /// Its first line was seen.
    begun: bool,
    tag: Option<Tag>,
    /// For APPEND and REPLACE, the number of words up to and including the mailbox name.
    words_before_message: Option<usize>,
    bytes: u64,
    appended: u64,
    literals: usize,
    /// The reason for rejecting the command. Once it is set, further input is discarded.
    refusal: Option<Fault>,
    discarded: u64,
}

impl fmt::Debug for Draft {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Draft({} pieces, refusal {:?})", self.pieces.len(), self.refusal)
    }
}

/// `{n}` at the end of a line.
struct Announcement {
    /// The offset in the line.
    start: usize,
    /// Saturates at [`u64::MAX`].
    size: u64,
    non_sync: bool,
    literal8: bool,
}

enum Scan {
    Incomplete,
    TooMuch,
    Ended(Bytes, Option<Fault>),
}

impl Framer {
    /// Creates a framer for the start of a stream.
    pub fn new(limits: Limits) -> Framer {
        Framer {
            limits,
            state: State::Line,
            draft: Draft::default(),
            scanned: 0,
            shortened: false,
            command_bytes: 0,
        }
    }

    /// The size of the last complete command in bytes, without the messages of APPEND.
    pub fn command_bytes(&self) -> u64 {
        self.command_bytes
    }

    /// Whether the first line of a command has been read, but not yet its end.
    pub fn is_mid_command(&self) -> bool {
        self.draft.begun
    }

    /// Changes the limits, between two commands (after the login).
    pub fn set_limits(&mut self, limits: Limits) {
        self.limits = limits;
    }

    /// Discards any partial command, as required after STARTTLS.
    pub fn reset(&mut self) {
        *self = Framer::new(self.limits);
    }

    /// The maximum number of bytes to buffer for [`Framer::next`]. Further input must wait while
    /// the session is busy.
    pub fn input_limit(&self) -> usize {
        match &self.state {
            // A large literal is consumed as it arrives, so larger reads are safe.
            State::Literal { left, .. } if *left >= PART_BYTES as u64 => PART_BYTES.max(self.limits.line * 2),
            _ => self.limits.line.saturating_mul(2),
        }
    }

    /// Rejects the current command with `fault` because its last part could not be spooled. The
    /// rest of the command is discarded. Has no effect outside a literal.
    pub fn refuse(&mut self, fault: Fault) {
        if let State::Literal { left, .. } = self.state {
            self.draft.refuse(fault);
            self.state = State::Discard { left };
        }
    }

    /// Takes the next command from the front of the input.
    pub fn next(&mut self, input: &mut BytesMut) -> Framed {
        loop {
            let found = match self.state {
                State::Line => self.on_line(input),
                State::Literal { .. } => self.on_literal(input),
                State::Discard { left } => self.on_discard(left, input),
            };
            if let Some(framed) = found {
                return framed;
            }
        }
    }

    /// Takes a line that is not a command: a SASL response, or the DONE of IDLE. Call this only
    /// between commands.
    pub fn line(&mut self, input: &mut BytesMut) -> Line {
        let line = match self.scan(input) {
            Scan::Incomplete => return Line::Incomplete,
            Scan::TooMuch => Line::Fatal(Fault::LineTooLong),
            Scan::Ended(_, Some(fault)) => Line::Refused(fault),
            Scan::Ended(line, None) => Line::Line(line),
        };
        self.draft = Draft::default();
        line
    }

    /// Removes the next complete line from the input, and reports any fault in it.
    fn scan(&mut self, input: &mut BytesMut) -> Scan {
        let fresh = input.get(self.scanned..).unwrap_or_default();
        let Some(at) = memchr::memchr(b'\n', fresh) else {
            self.scanned = input.len();
            return self.shorten(input);
        };
        let mut line = input.split_to(self.scanned + at + 1).freeze();
        self.scanned = 0;
        line.truncate(line.len().saturating_sub(1));
        self.draft.begin(&line, self.limits.line);
        let too_much = self.is_too_much(line.len());
        let shortened = std::mem::take(&mut self.shortened);
        if too_much {
            return Scan::TooMuch;
        }
        let ended = line.last() == Some(&b'\r');
        if ended {
            line.truncate(line.len().saturating_sub(1));
        }
        let too_long = shortened || line.len() > self.limits.line;
        if too_long {
            // Keep the same suffix as if the line had arrived in small pieces.
            let excess = line.len().saturating_sub(LINE_END - 1);
            line.advance(excess);
            self.draft.discard(excess);
        }
        let fault = if !ended {
            Some(Fault::BareLineFeed)
        } else if too_long {
            Some(Fault::LineTooLong)
        } else {
            memchr::memchr2(b'\r', 0, &line).map(|at| match line.get(at) {
                Some(0) => Fault::Nul,
                _ => Fault::BareCarriageReturn,
            })
        };
        Scan::Ended(line, fault)
    }

    /// Whether an overlong line with `held` buffered bytes exceeds the discard limit.
    fn is_too_much(&self, held: usize) -> bool {
        let too_long = self.shortened || held > self.limits.line.saturating_add(1);
        too_long && self.draft.discarded.saturating_add(held as u64) > self.limits.discard
    }

    /// Throws away the start of a line that is too long and has not ended.
    fn shorten(&mut self, input: &mut BytesMut) -> Scan {
        if self.is_too_much(input.len()) {
            self.draft.begin(input, self.limits.line);
            return Scan::TooMuch;
        }
        // Allow one more byte for the CR of a line of maximum length.
        if input.len() > self.limits.line.saturating_add(1) {
            self.draft.begin(input, self.limits.line);
            let excess = input.len().saturating_sub(LINE_END);
            input.advance(excess);
            self.scanned = input.len();
            self.shortened = true;
            self.draft.discard(excess);
        }
        Scan::Incomplete
    }

    fn on_line(&mut self, input: &mut BytesMut) -> Option<Framed> {
        let (line, fault) = match self.scan(input) {
            Scan::Incomplete => return Some(Framed::Incomplete),
            Scan::TooMuch => return Some(self.fatal(Fault::LineTooLong)),
            Scan::Ended(line, fault) => (line, fault),
        };
        let announcement = Announcement::find(&line);
        if fault == Some(Fault::BareLineFeed) && announcement.is_some() {
            return Some(self.fatal(Fault::BareLineFeed));
        }
        self.draft.bytes = self.draft.bytes.saturating_add(line.len() as u64);
        let too_long = (self.draft.bytes > self.limits.command).then_some(Fault::CommandTooLong);
        if let Some(fault) = fault.or(too_long) {
            self.draft.refuse(fault);
        }
        if let Some(fault) = self.draft.refusal {
            self.draft.discard(line.len() + 2);
            if self.draft.discarded > self.limits.discard {
                return Some(self.fatal(fault));
            }
        }
        match announcement {
            Some(announcement) => self.announced(line, announcement),
            None if self.draft.refusal.is_some() => Some(self.refused()),
            None => {
                self.command_bytes = self.draft.bytes;
                let mut pieces = std::mem::take(&mut self.draft).pieces;
                pieces.push(Piece::Line(line));
                Some(Framed::Frame(Frame { pieces }))
            }
        }
    }

    fn announced(&mut self, line: Bytes, announcement: Announcement) -> Option<Framed> {
        let Announcement { start, size, non_sync, literal8 } = announcement;
        let before = line.slice(..start);
        let message = self.draft.is_message(&before);
        if let Some(fault) = self.too_big(size, non_sync, message) {
            self.draft.refuse(fault);
        }
        if let Some(fault) = self.draft.refusal {
            if !non_sync {
                return Some(self.refused());
            }
            if size > self.limits.discard.saturating_sub(self.draft.discarded) {
                return Some(self.fatal(fault));
            }
            self.state = State::Discard { left: size };
            return None;
        }
        // Further messages of a large command must not accumulate in memory.
        let appended = self.draft.appended;
        let whole =
            message && size > 0 && appended > 0 && appended.saturating_add(size) >= self.limits.part_from;
        let counter = if message { &mut self.draft.appended } else { &mut self.draft.bytes };
        *counter = counter.saturating_add(size);
        self.draft.literals += 1;
        // The literal8 in `UTF8 (~{n}` is text (RFC 6855 §4).
        let binary = literal8 && !before.ends_with(b"(");
        self.draft.pieces.push(Piece::Line(before));
        let parted = whole || (message && size >= self.limits.part_from && size > PART_BYTES as u64);
        let parts = parted.then_some(Parts { bytes: 0, binary });
        let literal = Literal { body: Rope::new(), parts, literal8 };
        self.state = State::Literal { left: size, size, allows_nul: literal8 || message, whole, literal };
        if non_sync { None } else { Some(Framed::Continue(Announced { size, message })) }
    }

    fn too_big(&self, size: u64, non_sync: bool, message: bool) -> Option<Fault> {
        let limits = &self.limits;
        if self.draft.literals >= limits.literals {
            let has_many_messages = message && self.draft.literals > APPEND_MESSAGES_MAX;
            Some(if has_many_messages { Fault::MessageLimit } else { Fault::TooManyLiterals })
        } else if message && size > limits.append.saturating_sub(self.draft.appended) {
            Some(Fault::MessageTooBig)
        } else if (!message && size > limits.literal) || (non_sync && size > limits.non_sync) {
            Some(Fault::LiteralTooBig)
        } else if !message && size > limits.command.saturating_sub(self.draft.bytes) {
            Some(Fault::CommandTooLong)
        } else {
            None
        }
    }

    fn on_literal(&mut self, input: &mut BytesMut) -> Option<Framed> {
        let State::Literal { left, literal, size, allows_nul, whole } = &mut self.state else { return None };
        let bytes = input.split_to(at_most(*left, input.len())).freeze();
        *left -= bytes.len() as u64;
        let left = *left;
        if !*allows_nul && memchr::memchr(0, &bytes).is_some() {
            self.draft.discard(literal.body.len() + bytes.len());
            self.draft.refuse(Fault::Nul);
            self.state = State::Discard { left };
            return None;
        }
        literal.body.share(bytes);
        if left > 0 || (*whole && !literal.body.is_empty()) {
            let due = left == 0 || literal.body.len() >= PART_BYTES;
            let Some(parts) = literal.parts.as_mut() else { return Some(Framed::Incomplete) };
            if !due {
                return Some(Framed::Incomplete);
            }
            let first = parts.bytes == 0;
            let size = *size;
            parts.bytes += literal.body.len() as u64;
            return Some(Framed::Part {
                first,
                size,
                binary: parts.binary,
                pieces: std::mem::take(&mut literal.body).into_pieces(),
            });
        }
        if let State::Literal { mut literal, .. } = std::mem::replace(&mut self.state, State::Line) {
            literal.body.seal();
            self.draft.pieces.push(Piece::Literal(literal));
        }
        None
    }

    fn on_discard(&mut self, left: u64, input: &mut BytesMut) -> Option<Framed> {
        let count = at_most(left, input.len());
        input.advance(count);
        let left = left - count as u64;
        self.draft.discard(count);
        if self.draft.discarded > self.limits.discard {
            let fault = self.draft.refusal.unwrap_or(Fault::CommandTooLong);
            return Some(self.fatal(fault));
        }
        if left > 0 {
            self.state = State::Discard { left };
            return Some(Framed::Incomplete);
        }
        self.state = State::Line;
        None
    }

    fn refused(&mut self) -> Framed {
        let draft = std::mem::take(&mut self.draft);
        self.state = State::Line;
        Framed::Refused(CommandError {
            tag: draft.tag,
            fault: draft.refusal.unwrap_or(Fault::CommandTooLong),
        })
    }

    fn fatal(&mut self, fault: Fault) -> Framed {
        self.state = State::Line;
        let tag = std::mem::take(&mut self.draft).tag;
        Framed::Fatal(CommandError { tag, fault })
    }
}

impl Draft {
    /// Extracts the tag and detects APPEND and REPLACE in the first line. Only `limit` bytes are
    /// examined, so the result does not depend on fragmentation.
    fn begin(&mut self, line: &[u8], limit: usize) {
        if std::mem::replace(&mut self.begun, true) {
            return;
        }
        let mut words = line.get(..limit).unwrap_or(line).splitn(3, |b| *b == b' ');
        let tag = words.next();
        let verb = words.next();
        let tag = tag.filter(|_| verb.is_some()).and_then(|word| std::str::from_utf8(word).ok());
        self.tag = tag.and_then(Tag::new);
        let is = |word: Option<&[u8]>, name: &[u8]| word.is_some_and(|word| word.eq_ignore_ascii_case(name));
        let next = words.next().and_then(|rest| rest.split(|b| *b == b' ').find(|word| !word.is_empty()));
        self.words_before_message = if is(verb, b"APPEND") {
            Some(3)
        } else if is(verb, b"REPLACE") {
            Some(4)
        } else {
            (is(verb, b"UID") && is(next, b"REPLACE")).then_some(5)
        };
    }

    /// Whether the literal after `before` is message content. All literals of APPEND and REPLACE
    /// are, except the mailbox name and the URLs of CATENATE.
    fn is_message(&self, before: &[u8]) -> bool {
        let first = self.pieces.is_empty();
        let words = before.split(|b| *b == b' ').filter(|word| !word.is_empty()).count();
        let is_url = before.last_chunk::<4>().is_some_and(|end| end.eq_ignore_ascii_case(b"URL "));
        // Directly before the first message, that word is the name of the mailbox.
        self.words_before_message.is_some_and(|least| match first && words <= least {
            true => words == least,
            false => !is_url,
        })
    }

    fn refuse(&mut self, fault: Fault) {
        self.refusal.get_or_insert(fault);
        self.pieces = Vec::new();
    }

    /// Counts discarded bytes.
    fn discard(&mut self, bytes: usize) {
        self.discarded = self.discarded.saturating_add(bytes as u64);
    }
}

impl Announcement {
    /// `literal = "{" number64 ["+"] "}"`, `literal8 = "~{" …`, at the end of a line.
    fn find(line: &[u8]) -> Option<Announcement> {
        let inner = line.strip_suffix(b"}")?;
        let (digits_end, non_sync) = match inner.strip_suffix(b"+") {
            Some(inner) => (inner, true),
            None => (inner, false),
        };
        let digits_start = digits_end.iter().rposition(|b| !b.is_ascii_digit())?;
        let (before, digits) = digits_end.split_at_checked(digits_start + 1)?;
        let before = before.strip_suffix(b"{").filter(|_| !digits.is_empty())?;
        let add = |n: u64, b: &u8| n.saturating_mul(10).saturating_add(u64::from(b - b'0'));
        let size = digits.iter().fold(0, add);
        let (start, literal8) = match before.strip_suffix(b"~") {
            Some(before) => (before.len(), true),
            None => (before.len(), false),
        };
        Some(Announcement { start, size, non_sync, literal8 })
    }
}

fn at_most(left: u64, available: usize) -> usize {
    usize::try_from(left).map_or(available, |left| left.min(available))
}

#[cfg(test)]
mod tests;
