//! Protocol errors in client input, with their response conditions and codes.

use super::command::Tag;
use super::response::{Code, Condition};

/// The reason why a command is rejected or a connection is closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Fault {
    /// A line that ends with LF alone.
    #[error("Lines must end with CRLF")]
    BareLineFeed,
    /// CR that is not followed by LF, outside a literal.
    #[error("Bare CR is not allowed")]
    BareCarriageReturn,
    /// NUL outside a `literal8` and outside an APPEND message.
    #[error("NUL is not allowed here")]
    Nul,
    /// A line over [`super::framer::Limits::line`].
    #[error("Line too long")]
    LineTooLong,
    /// A command over [`super::framer::Limits::command`].
    #[error("Command too long")]
    CommandTooLong,
    /// More literals than [`super::framer::Limits::literals`].
    #[error("Too many literals")]
    TooManyLiterals,
    /// A literal over [`super::framer::Limits::literal`], or one without synchronization over
    /// [`super::framer::Limits::non_sync`].
    #[error("Literal too big")]
    LiteralTooBig,
    /// A message to append over [`super::framer::Limits::append`].
    #[error("Message too big")]
    MessageTooBig,
    /// The message would exceed the account's quota.
    #[error("Quota exceeded")]
    OverQuota,
    /// The message cannot be accepted now.
    #[error("Temporary failure, try again later")]
    Unavailable,
    /// No tag at the start of the line.
    #[error("Invalid tag")]
    Tag,
    /// A command that is not known here.
    #[error("Unknown command")]
    UnknownCommand,
    /// A syntax error, with the expected token.
    #[error("Expected {0}")]
    Expected(&'static str),
    /// A count or nesting limit was exceeded.
    #[error("Too many {0}")]
    TooMany(&'static str),
    /// An APPEND with more than [`super::command::APPEND_MESSAGES_MAX`] messages.
    #[error("Too many messages")]
    MessageLimit,
    /// Invalid base64.
    #[error("Invalid base64")]
    Base64,
    /// Invalid UTF-8.
    #[error("Invalid UTF-8")]
    Utf8,
    /// An invalid mailbox name.
    #[error("Invalid mailbox name")]
    Mailbox,
    /// A SEARCH in a charset that is not known here.
    #[error("Unknown charset")]
    Charset,
    /// A NOTIFY with an event that is not supported (RFC 5465 §3.1).
    #[error("Unsupported event")]
    Event,
}

impl Fault {
    /// The condition of the tagged response: NO for a well-formed command that cannot be executed,
    /// otherwise BAD.
    pub fn condition(self) -> Condition {
        match self {
            Fault::MessageTooBig | Fault::MessageLimit | Fault::Mailbox | Fault::Charset => Condition::No,
            Fault::OverQuota | Fault::Unavailable | Fault::Event => Condition::No,
            _ => Condition::Bad,
        }
    }

    /// The response code (RFC 9051 §7.1), if any.
    pub fn code(self) -> Option<Code> {
        match self {
            Fault::MessageTooBig | Fault::LiteralTooBig => Some(Code::TooBig),
            Fault::OverQuota => Some(Code::OverQuota),
            Fault::Unavailable => Some(Code::Unavailable),
            Fault::MessageLimit => Some(Code::MessageLimit(super::command::APPEND_MESSAGES_MAX)),
            Fault::Event => Some(Code::BadEvent),
            Fault::Mailbox => Some(Code::Cannot),
            Fault::Charset => Some(Code::BadCharset(vec!["US-ASCII".to_owned(), "UTF-8".to_owned()])),
            Fault::TooMany(_) | Fault::LineTooLong | Fault::CommandTooLong | Fault::TooManyLiterals => {
                Some(Code::Limit)
            }
            _ => None,
        }
    }
}

/// A rejected command. The response is `tag NO/BAD [code] text`, or `* BAD text` without a tag.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{fault}")]
pub struct CommandError {
    /// The tag, when it could be read.
    pub tag: Option<Tag>,
    /// The reason.
    pub fault: Fault,
}
