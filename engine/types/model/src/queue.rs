//! The entries of the delivery queue.

use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The hold on a queue entry, which is neither sent nor expired.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Encode, Decode)]
#[schema(as = QueueHold)]
pub struct Hold {
    /// The start of the hold, in milliseconds since the Unix epoch.
    #[n(1)] pub since_ms: u64,
    /// The operator's reason, or `account hold`.
    #[n(0)] pub reason: String,
}

/// The record of a delivery attempt.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Encode, Decode)]
#[schema(as = QueueTranscript)]
pub struct Transcript {
    /// The recipient domain.
    #[n(0)] pub destination: String,
    /// The end of the attempt, in milliseconds since the Unix epoch.
    #[n(1)] pub time_ms: u64,
    /// The look-ups, commands and replies, one in each line.
    #[n(2)] pub text: String,
}

/// The delivery state of one recipient.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Encode, Decode)]
#[schema(as = QueueRecipient)]
pub struct RecipientInfo {
    /// The envelope address.
    #[n(0)] pub address: String,
    /// The `id` of the account, if the recipient is local.
    #[n(1)] pub account: Option<u64>,
    /// `waiting`, `delivered`, `relayed`, `failed` or `expired`.
    #[n(2)] pub state: String,
    /// The SMTP reply to the last attempt.
    #[n(3)] pub last_reply: Option<String>,
    /// The time of the last attempt, in milliseconds since the Unix epoch.
    #[n(4)] pub last_attempt_ms: Option<u64>,
    /// The cause of a failure or a deferral: `recipient`, `quota`, `size`, `policy`, `reputation`,
    /// `authentication`, `tls`, `connection` or `other`.
    #[n(7)] pub class: Option<String>,
    /// The time of the next attempt for a waiting recipient; 0 means now.
    #[n(5)] pub next_ms: Option<u64>,
    /// The `host:port` to which an operator has rerouted the recipient.
    #[n(6)] pub route: Option<String>,
}

/// A queued message.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Encode, Decode)]
#[schema(as = QueueEntry)]
pub struct EntryInfo {
    /// The shard number, a hyphen and 32 hexadecimal digits.
    #[n(0)] pub id: String,
    /// The ID of the message in the 250 reply and in the log. A message can have several entries.
    #[n(1)] pub queue_id: String,
    /// The envelope sender, which is empty for a DSN.
    #[n(3)] pub sender: String,
    /// The `id` of the account that submitted the message, or for which the server wrote it.
    #[n(4)] pub submitter: Option<u64>,
    /// The username of that account, unless it was deleted.
    #[n(10)] pub username: Option<String>,
    /// The size of the message in bytes.
    #[n(5)] pub size: u64,
    /// The time of arrival, in milliseconds since the Unix epoch.
    #[n(6)] pub created_ms: u64,
    /// The number of delivery attempts so far.
    #[n(7)] pub attempts: u32,
    /// The time of the next attempt, in milliseconds since the Unix epoch; 0 means now.
    #[n(8)] pub next_ms: u64,
    /// The envelope recipients.
    #[n(9)] pub recipients: Vec<RecipientInfo>,
    /// Set while the entry is held.
    #[n(2)] pub hold: Option<Hold>,
    /// The last unsuccessful attempt for each recipient domain. Lists leave this empty.
    #[n(11)] pub transcripts: Vec<Transcript>,
    /// Set for a journal report, which only the operations of its journal can remove.
    #[serde(default)]
    #[n(12)] pub journal: Option<crate::JournalReport>,
}
