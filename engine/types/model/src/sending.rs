//! The outgoing mail of an account.

use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A hold on the outgoing mail of an account.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Encode, Decode)]
pub struct SendingHold {
    /// The start of the hold, in milliseconds since the Unix epoch.
    #[n(0)] pub since_ms: u64,
    /// Who placed it: a username, `console`, or `system` for hijack detection.
    #[n(1)] pub by: String,
    /// The reason, with the figures that led to it.
    #[n(2)] pub reason: String,
}

/// A message that an account has submitted for a later time.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Encode, Decode)]
pub struct ScheduledMessage {
    /// The time at which it is due, in milliseconds since the Unix epoch.
    #[n(0)] pub send_ms: u64,
    /// The envelope sender.
    #[n(1)] pub sender: String,
    /// The first ten envelope recipients.
    #[n(2)] pub recipients: Vec<String>,
    /// The number of all envelope recipients.
    #[n(3)] pub recipient_count: u64,
    /// Whether it has returned from a backup, and is not sent until an operator releases the sender.
    #[n(4)] pub held: bool,
}

/// Counts of an account's mail to other servers.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, Encode, Decode)]
pub struct SentCounts {
    /// Messages with at least one remote recipient.
    #[n(0)] pub messages: u32,
    /// Their remote recipients.
    #[n(1)] pub recipients: u32,
    /// The recipients that the account had not written to before.
    #[n(2)] pub new_recipients: u32,
    /// The recipients that were refused permanently.
    #[n(3)] pub bounces: u32,
    /// The first-time recipients of messages whose content scored as spam.
    #[n(4)] pub spam_recipients: u32,
    /// The remote recipients of forwards and automatic mail. They are not part of `recipients`.
    #[cbor(n(5), default)] pub forwarded_recipients: u32,
}

impl SentCounts {
    fn combine(self, other: SentCounts, with: fn(u32, u32) -> u32) -> SentCounts {
        SentCounts {
            messages: with(self.messages, other.messages),
            recipients: with(self.recipients, other.recipients),
            new_recipients: with(self.new_recipients, other.new_recipients),
            bounces: with(self.bounces, other.bounces),
            spam_recipients: with(self.spam_recipients, other.spam_recipients),
            forwarded_recipients: with(self.forwarded_recipients, other.forwarded_recipients),
        }
    }

    /// Adds each count, without overflow.
    #[must_use]
    pub fn plus(self, other: SentCounts) -> SentCounts {
        self.combine(other, u32::saturating_add)
    }

    /// Subtracts each count, down to zero.
    #[must_use]
    pub fn minus(self, other: SentCounts) -> SentCounts {
        self.combine(other, u32::saturating_sub)
    }
}
