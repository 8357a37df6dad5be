//! The limits and output types of the framer.

use crate::codec::command::APPEND_MESSAGES_MAX;
use crate::codec::fault::{CommandError, Fault};
use crate::codec::rope::Rope;
use bytes::Bytes;
use std::fmt;

/// Limits on client input.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The maximum length of a line in bytes, without CRLF.
    pub line: usize,
    /// The maximum size of a command in bytes, without APPEND messages.
    pub command: u64,
    /// The maximum size of a literal in bytes, except for APPEND messages.
    pub literal: u64,
    /// The maximum total size of the messages of one APPEND in bytes.
    pub append: u64,
    /// The size in bytes from which an APPEND message is delivered in parts ([`Framed::Part`]). Once
    /// the literals of a command reach it together, each further one is delivered wholly in parts.
    pub part_from: u64,
    /// The maximum size of a non-synchronizing literal in bytes: 4096 for LITERAL-, unlimited for
    /// LITERAL+ (RFC 7888).
    pub non_sync: u64,
    /// The maximum number of literals per command.
    pub literals: usize,
    /// The number of bytes of a rejected command to discard before closing the connection.
    pub discard: u64,
}

impl Limits {
    /// The limits before authentication. They admit the largest ID command of RFC 2971 §3.3: 30
    /// fields with values of 1,024 bytes, as quoted strings or as literals.
    pub const BEFORE_LOGIN: Limits = Limits {
        line: 40 * 1024,
        command: 64 * 1024,
        literal: 8 * 1024,
        append: 8 * 1024,
        part_from: u64::MAX,
        non_sync: u64::MAX,
        literals: 64,
        discard: 1024 * 1024,
    };

    /// The limits after authentication, with `append` as APPENDLIMIT.
    pub const fn after_login(append: u64) -> Limits {
        Limits {
            line: 64 * 1024,
            command: 1024 * 1024,
            literal: 1024 * 1024,
            append,
            part_from: 1024 * 1024,
            non_sync: u64::MAX,
            // The name of the mailbox can be a literal too.
            literals: APPEND_MESSAGES_MAX + 1,
            discard: append.saturating_mul(2).saturating_add(1024 * 1024),
        }
    }
}

/// The approximate size of a [`Framed::Part`] in bytes.
pub const PART_BYTES: usize = 256 * 1024;

/// A complete literal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Literal {
    /// The content, without the parts that were already delivered.
    pub body: Rope,
    /// The parts that were already delivered, if any.
    pub parts: Option<Parts>,
    /// `literal8 = "~{" number64 ["+"] "}" CRLF *OCTET`: NUL is allowed in it.
    pub literal8: bool,
}

/// A summary of the parts of a literal that were delivered while it arrived.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Parts {
    /// Bytes of all parts.
    pub bytes: u64,
    /// Whether the literal is binary content (RFC 3516 §4.4).
    pub binary: bool,
}

/// A part of a command.
#[derive(Clone, PartialEq, Eq)]
pub enum Piece {
    /// A line without its end and without the announcement of a literal.
    Line(Bytes),
    /// The literal that it announced.
    Literal(Literal),
}

/// A complete command: alternating lines and literals, starting and ending with a line.
#[derive(Clone, PartialEq, Eq)]
pub struct Frame {
    pub(in crate::codec) pieces: Vec<Piece>,
}

/// Omits the contents, which may include a password.
impl fmt::Debug for Frame {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Frame({} pieces)", self.pieces.len())
    }
}

impl Frame {
    /// The parts.
    pub fn pieces(&self) -> &[Piece] {
        &self.pieces
    }
}

/// The result of [`super::Framer::next`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Framed {
    /// More input is needed.
    Incomplete,
    /// The client announced a synchronizing literal and waits for a continuation request.
    Continue(Announced),
    /// A part of a large APPEND message that is still arriving, to be spooled by the backend.
    Part {
        /// Whether this is the first part of the literal.
        first: bool,
        /// Bytes of the whole literal.
        size: u64,
        /// Whether the literal is binary content (RFC 3516 §4.4).
        binary: bool,
        /// The next bytes.
        pieces: Vec<Bytes>,
    },
    /// A command.
    Frame(Frame),
    /// A rejected command. Reading can continue.
    Refused(CommandError),
    /// A fatal error. Report it and close the connection.
    Fatal(CommandError),
}

/// A literal that the client wants to send.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Announced {
    /// The size in bytes, which is within the limits.
    pub size: u64,
    /// True for a message of an APPEND.
    pub message: bool,
}

/// A single line ([`super::Framer::line`]).
#[derive(Clone, PartialEq, Eq)]
pub enum Line {
    /// More input is needed.
    Incomplete,
    /// A line, without its end.
    Line(Bytes),
    /// A rejected line. Reading can continue.
    Refused(Fault),
    /// The connection must be closed.
    Fatal(Fault),
}
