//! Queued actions on behalf of local recipients, other than plain delivery to the inbox.

use estafette_mailbox::{AutoReplyLimits, Flags, Target};
use estafette_types::Address;
use serde::{Deserialize, Serialize};

/// A deferred action on behalf of a local recipient.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LocalAction {
    /// Store the message in a given mailbox or with flags.
    File(FileTarget),
    /// Send an auto-reply, subject to its per-sender limits.
    AutoReply(Box<AutoReply>),
    /// An auto-reply that was transferred from another shard's queue, with its original ID.
    TransferredReply([u8; 16], Box<AutoReply>),
    /// Forward the message to a remote address. The value is the local recipient, which the copy
    /// names in `Delivered-To` (RFC 9228).
    Forward(Address),
    /// Send a notification for a Sieve script.
    Notify(Box<Notification>),
}

/// The content of a notification by mail (RFC 5436).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Notification {
    /// The recipient.
    pub to: Address,
    /// An address of the account whose script asked for it.
    pub from: Address,
    /// 1 for high, 2 for normal and 3 for low.
    pub importance: u8,
    /// The subject.
    pub subject: String,
    /// The body, as plain text.
    pub text: String,
}

/// The mailbox and flags for one copy of a message, as from Sieve's `fileinto` or `keep`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileTarget {
    /// The mailbox, or `None` for the default destination of the message.
    pub target: Option<Target>,
    /// The flags to set.
    pub flags: Flags,
    /// The number of the copy, from 0, for scripts that store several.
    pub copy: u32,
}

/// The content and limits of an auto-reply.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AutoReply {
    /// The ID of the rule. Replies with the same ID share their limits.
    pub by: [u8; 16],
    /// The limits on replies to one sender.
    pub limits: AutoReplyLimits,
    /// The From address, or `None` for the recipient address of the original message.
    pub from: Option<Address>,
    /// The Reply-To address.
    pub reply_to: Option<Address>,
    /// The subject, or `None` for `Auto: ` and the original subject.
    pub subject: Option<String>,
    /// The body.
    pub text: String,
    /// The format of `text`.
    pub kind: TextKind,
    /// The names of the account's files to attach.
    pub files: Vec<String>,
}

/// The format of the body of an auto-reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TextKind {
    /// Plain text.
    Plain,
    /// HTML.
    Html,
    /// A MIME entity, with a header of its own (RFC 5230 §4.3).
    Mime,
}
