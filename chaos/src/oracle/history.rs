//! The history of the responses that clients received.

use crate::message::{Digest, MessageId};
use serde::Serialize;
use std::fmt;

/// An index into the list of accounts.
pub(crate) type Account = usize;

/// The outcome of a delivery for one recipient, as known to the sender.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ClientOutcome {
    /// 2xx after the data: the message must exist.
    Acknowledged,
    /// 4xx after the data: the message may exist.
    Deferred(u16),
    /// Completely sent but unanswered: the message may exist.
    Unanswered,
    /// Rejected permanently, or before the data: the message must not exist.
    Refused(u16),
    /// Not completely sent: the message must not exist.
    Unfinished,
}

impl ClientOutcome {
    pub(crate) fn must_be_there(self) -> bool {
        self == ClientOutcome::Acknowledged
    }

    pub(crate) fn may_be_there(self) -> bool {
        matches!(self, ClientOutcome::Acknowledged | ClientOutcome::Deferred(_) | ClientOutcome::Unanswered)
    }
}

/// An attempted delivery.
#[derive(Clone, Debug)]
pub(crate) struct Sent {
    pub(crate) id: MessageId,
    pub(crate) digest: Digest,
    /// Whether the transaction began after the load's mark was set.
    pub(crate) after_mark: bool,
    pub(crate) reported: Vec<(Account, ClientOutcome)>,
}

/// A message that a client removed from a mailbox.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Erased {
    pub(crate) account: Account,
    pub(crate) uid: u32,
    pub(crate) id: MessageId,
    /// Whether the deletion was acknowledged. If not, its outcome is unknown.
    pub(crate) sure: bool,
    /// Whether the deletion began after the load's mark was set.
    pub(crate) after_mark: bool,
}

/// System flags of a message (RFC 9051 §2.3.2), those that clients of the load change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(crate) struct Flags(u8);

const FLAGS: [&str; 4] = ["\\Seen", "\\Answered", "\\Flagged", "\\Draft"];

impl Flags {
    /// Builds a set from the low four bits.
    pub(crate) fn from_bits(bits: u64) -> Flags {
        Flags(u8::try_from(bits & 0xf).unwrap_or(0))
    }

    /// From the text between the parentheses of FLAGS; other flags are left out.
    pub(crate) fn parse(text: &str) -> Flags {
        let has = |flag: &str| text.split(' ').any(|word| word.eq_ignore_ascii_case(flag));
        let bits = FLAGS.iter().enumerate().filter(|(_, flag)| has(flag)).map(|(bit, _)| 1 << bit);
        Flags(bits.sum())
    }
}

/// Formats the flags as in an IMAP command, without parentheses.
impl fmt::Display for Flags {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let named = FLAGS.iter().enumerate().filter(|(bit, _)| self.0 & (1 << bit) != 0);
        let names: Vec<&str> = named.map(|(_, flag)| *flag).collect();
        write!(f, "{}", names.join(" "))
    }
}

/// A STORE command that replaces the flags of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Stored {
    pub(crate) account: Account,
    pub(crate) uid: u32,
    pub(crate) flags: Flags,
    /// Whether the command was acknowledged. If not, its outcome is unknown.
    pub(crate) sure: bool,
}

/// The mailbox state that SELECT reported to a session.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Glimpse {
    pub(crate) account: Account,
    pub(crate) uid_validity: u32,
    pub(crate) uid_next: u32,
    pub(crate) highest_modseq: u64,
}
