//! Protocol errors of the peer, and their SMTP replies.

use crate::Reply;

/// A protocol error of the peer. Its `Display` output is the text of the reply.
///
/// The order of the variants matters. If a message has several errors, the greatest is reported, so
/// that the reply does not depend on how the input was segmented.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum Error {
    /// A command line exceeds the limit, and was skipped.
    #[error("Error: line too long")]
    LineTooLong,
    /// A line exceeds [`crate::codec::LINE_ENDLESS`] or the input buffer.
    #[error("Error: unterminated line")]
    LineEndless,
    /// LF without CR in a command.
    #[error("Error: bare <LF> received")]
    BareLf,
    /// CR without LF in a command.
    #[error("Error: bare <CR> received")]
    BareCr,
    /// A NUL in a command.
    #[error("Error: NUL character in command")]
    Nul,
    /// A TLS handshake where a command was awaited.
    #[error("Error: TLS handshake on a plaintext port; use STARTTLS or the implicit TLS port")]
    UnexpectedTls,
    /// A command contains invalid UTF-8, or UTF-8 where only ASCII is allowed.
    #[error("Error: invalid 8-bit characters in command")]
    EightBit,
    /// An argument is missing, malformed or not allowed.
    #[error("Syntax: {0}")]
    Syntax(&'static str),
    /// The address in MAIL FROM is invalid.
    #[error("Bad sender address syntax")]
    ReversePath,
    /// The address in RCPT TO is invalid.
    #[error("Bad recipient address syntax")]
    ForwardPath,
    /// A parameter with a bad value, or given twice.
    #[error("Bad or duplicate {0} parameter")]
    Parameter(&'static str),
    /// A parameter that is not offered.
    #[error("Unsupported option")]
    UnknownParameter,
    /// An AUTH response is not base64, or is malformed for its mechanism.
    #[error("Error: cannot decode authentication response")]
    Base64,
    /// The arguments of BDAT are invalid, so the following data cannot be framed.
    #[error("Syntax: BDAT count [LAST]")]
    ChunkSize,
    /// A message with a line over the limit.
    #[error("Error: message contains a line that is too long")]
    BodyLineTooLong,
    /// A line of only dots and NULs, which a server that ignores NUL could take for the end of DATA.
    #[error("Error: message contains a line of only dots and NUL characters")]
    BodyNul,
    /// A message with bare CR or LF that was not announced as BINARYMIME.
    #[error("Error: message contains bare <CR> or <LF>")]
    BodyBareNewline,
    /// A header section over the limit.
    #[error("Error: message header size exceeds limit")]
    HeaderTooLarge,
    /// A message over the limit.
    #[error("Message size exceeds fixed limit of {limit} bytes: it has at least {size}")]
    MessageTooLarge {
        /// The bytes that were announced or have been received.
        size: u64,
        /// The most bytes that are allowed.
        limit: u64,
    },
    /// The server's reply is malformed (client only).
    #[error("Malformed reply from remote server")]
    ReplySyntax,
    /// The server's reply has too many or too long lines (client only).
    #[error("Reply from remote server is too long")]
    ReplyTooLong,
}

impl Error {
    /// The reply to the peer.
    pub fn reply(self) -> Reply {
        let (code, status) = match self {
            Error::LineTooLong | Error::BareCr | Error::Nul | Error::EightBit => (500, (5, 5, 2)),
            Error::LineEndless | Error::BareLf => (521, (5, 5, 2)),
            Error::UnexpectedTls => (554, (5, 5, 1)),
            Error::Syntax(_) | Error::Parameter(_) => (501, (5, 5, 4)),
            Error::ReversePath => (501, (5, 1, 7)),
            Error::ForwardPath => (501, (5, 1, 3)),
            Error::UnknownParameter => (555, (5, 5, 4)),
            Error::Base64 => (501, (5, 5, 2)),
            Error::ChunkSize => (521, (5, 5, 4)),
            Error::BodyLineTooLong | Error::BodyNul => (554, (5, 6, 0)),
            Error::BodyBareNewline => (550, (5, 6, 11)),
            Error::HeaderTooLarge | Error::MessageTooLarge { .. } => (552, (5, 3, 4)),
            Error::ReplySyntax | Error::ReplyTooLong => (451, (4, 5, 0)),
        };
        Reply::new(code, status, self.to_string())
    }
}

impl From<Error> for Reply {
    fn from(error: Error) -> Reply {
        error.reply()
    }
}
