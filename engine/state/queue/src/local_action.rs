//! Queued actions on behalf of local recipients, other than plain delivery to the inbox.

use estafette_mailbox::{AutoReplyLimits, Flags, Target};
use estafette_record::{Decode, Encode, as_bytes};
use estafette_types::{Address, DsnNotify};

/// A deferred action on behalf of a local recipient.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum LocalAction {
    /// Store the message in a given mailbox or with flags.
    #[n(0)] File(#[n(0)] FileTarget),
    /// Send an auto-reply, subject to its per-sender limits.
    #[n(1)] AutoReply(#[n(0)] Box<AutoReply>),
    /// An auto-reply that was transferred from another shard's queue, with its original ID.
    #[n(2)] TransferredReply(#[cbor(n(0), with = "as_bytes")] [u8; 16], #[n(1)] Box<AutoReply>),
    /// Forward the message to a remote address. The value is the local recipient, which the copy
    /// names in `Delivered-To` (RFC 9228).
    #[n(3)] Forward(#[n(0)] Address),
    /// Send a notification for a Sieve script.
    #[n(4)] Notify(#[n(0)] Box<Notification>),
    /// Store the message once the mailbox has room and is not suspended.
    #[n(5)] Wait(#[n(0)] WaitingCopy),
    /// Relay the message to the domain's old server, unless the recipient has moved here meanwhile.
    #[n(6)] Relay(#[n(0)] Box<RelayedCopy>),
}

/// A copy for an old server, with the filter's findings for a later delivery here (decision 119).
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct RelayedCopy {
    /// The recipient's address on the old server.
    #[n(0)] pub to: Address,
    /// NOTIFY for the old server. That of the queue recipient governs the DSNs of this server.
    #[n(1)] pub notify: Option<DsnNotify>,
    /// The mailbox for the message, if it is spam.
    #[n(2)] pub spam_target: Option<Target>,
    /// The likelihood of spam for Sieve, from 0 to 100.
    #[n(3)] pub spam_percent: Option<u8>,
    /// Whether the virus scanner has examined all of the message and found nothing.
    #[n(4)] pub is_virus_free: bool,
    /// Whether auto-replies are allowed.
    #[n(5)] pub may_auto_reply: bool,
    /// Whether Bcc copies and Sieve redirects are allowed.
    #[n(6)] pub may_forward: bool,
}

/// A copy that waits for a full or suspended mailbox.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct WaitingCopy {
    /// The mailbox and the flags.
    #[n(0)] pub filing: FileTarget,
    /// Whether the owner of the mailbox gets a notice if the copy expires. Such a copy outlasts the
    /// lifetime of the queue, unless its sender gets a DSN.
    #[n(1)] pub tells_owner: bool,
    /// Set by the queue if too much mail already waits for the account. The copy then expires as soon
    /// as the mailbox refuses it again.
    #[n(2)] pub is_excess: bool,
}

/// The content of a notification by mail (RFC 5436).
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Notification {
    /// The recipient.
    #[n(0)] pub to: Address,
    /// An address of the account whose script asked for it.
    #[n(1)] pub from: Address,
    /// 1 for high, 2 for normal and 3 for low.
    #[n(2)] pub importance: u8,
    /// The subject.
    #[n(3)] pub subject: String,
    /// The body, as plain text.
    #[n(4)] pub text: String,
}

/// The mailbox and flags for one copy of a message, as from Sieve's `fileinto` or `keep`.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct FileTarget {
    /// The mailbox, or `None` for the default destination of the message.
    #[n(0)] pub target: Option<Target>,
    /// The flags to set.
    #[n(1)] pub flags: Flags,
    /// The number of the copy, from 0, for scripts that store several.
    #[n(2)] pub copy: u32,
}

/// The content and limits of an auto-reply.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct AutoReply {
    /// The ID of the rule. Replies with the same ID share their limits.
    #[cbor(n(0), with = "as_bytes")] pub by: [u8; 16],
    /// The limits on replies to one sender.
    #[n(1)] pub limits: AutoReplyLimits,
    /// The From address, or `None` for the recipient address of the original message.
    #[n(2)] pub from: Option<Address>,
    /// The Reply-To address.
    #[n(3)] pub reply_to: Option<Address>,
    /// The subject, or `None` for `Auto: ` and the original subject.
    #[n(4)] pub subject: Option<String>,
    /// The body.
    #[n(5)] pub text: String,
    /// The format of `text`.
    #[n(6)] pub kind: TextKind,
    /// The names of the account's files to attach.
    #[n(7)] pub files: Vec<String>,
}

/// The format of the body of an auto-reply.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum TextKind {
    /// Plain text.
    #[n(0)] Plain,
    /// HTML.
    #[n(1)] Html,
    /// A MIME entity, with a header of its own (RFC 5230 §4.3).
    #[n(2)] Mime,
}
