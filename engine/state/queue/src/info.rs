//! Serializable summaries of queue entries, for listings.

use super::{Entry, EntryId, EntryKey, Hold, LastReply, Recipient, State};
use estafette_record::{Decode, Encode};
use serde::{Deserialize, Serialize};

/// A summary of a queue entry.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
pub struct EntryInfo {
    /// The [`EntryKey`] as text.
    #[n(0)] pub id: String,
    /// The queue ID of the message, as 32 hexadecimal digits.
    #[n(1)] pub queue_id: String,
    /// Set while the entry is held.
    #[n(2)] pub hold: Option<Hold>,
    /// The envelope sender. It is empty for a DSN or an auto-reply.
    #[n(3)] pub sender: String,
    /// The account that submitted the message.
    #[n(4)] pub submitter: Option<u64>,
    /// The size of the message in bytes.
    #[n(5)] pub size: u64,
    /// The time of queueing, in ms since 1970.
    #[n(6)] pub created_ms: u64,
    /// The number of delivery attempts.
    #[n(7)] pub attempts: u32,
    /// The time of the next attempt, in ms since 1970.
    #[n(8)] pub next_ms: u64,
    /// The recipients and their states.
    #[n(9)] pub recipients: Vec<RecipientInfo>,
}

/// A summary of one recipient of a queue entry.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
pub struct RecipientInfo {
    /// The address.
    #[n(0)] pub address: String,
    /// The target account, for a local recipient.
    #[n(1)] pub account: Option<u64>,
    /// `waiting`, `delivered`, `relayed`, `failed` or `expired`.
    #[n(2)] pub state: String,
    /// The SMTP reply of the last attempt.
    #[n(3)] pub last_reply: Option<String>,
    /// The time of the last attempt, in ms since 1970.
    #[n(4)] pub last_attempt_ms: Option<u64>,
    /// The time of the next attempt for a pending recipient, in ms since 1970; 0 means at once.
    #[n(5)] pub next_ms: Option<u64>,
    /// The `host:port` to which an operator has rerouted the recipient.
    #[n(6)] pub route: Option<String>,
}

/// One page of a queue listing.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
pub struct EntryPage {
    /// The entries on this page.
    #[n(0)] pub entries: Vec<EntryInfo>,
    /// The cursor for the next page, or `None` at the end.
    #[n(1)] pub next: Option<String>,
}

impl EntryInfo {
    /// Summarizes an entry.
    #[must_use]
    pub fn new(key: EntryKey, entry: &Entry) -> EntryInfo {
        EntryInfo {
            id: key.to_string(),
            queue_id: EntryId(entry.message).to_string(),
            hold: entry.control.hold.clone(),
            sender: entry.reverse_path.to_string(),
            submitter: entry.submitter.map(|account| account.0),
            size: entry.size,
            created_ms: entry.created_ms,
            attempts: entry.attempts,
            next_ms: entry.next_ms,
            recipients: (0..)
                .zip(&entry.recipients)
                .map(|(at, one)| RecipientInfo::new(entry, at, one))
                .collect(),
        }
    }
}

impl RecipientInfo {
    fn new(entry: &Entry, index: u32, recipient: &Recipient) -> RecipientInfo {
        let state = match recipient.state {
            State::Pending => "waiting",
            State::Delivered => "delivered",
            State::Relayed | State::Passed => "relayed",
            State::Failed => "failed",
            State::Expired => "expired",
        };
        RecipientInfo {
            address: recipient.address.to_string(),
            account: recipient.local.map(|account| account.0),
            state: state.to_owned(),
            last_reply: recipient.last.as_ref().map(LastReply::to_string),
            last_attempt_ms: recipient.last.is_some().then_some(recipient.last_ms),
            next_ms: recipient.is_pending().then(|| entry.retry(index).next_ms),
            route: entry.route(index).map(str::to_owned),
        }
    }
}

impl std::fmt::Display for LastReply {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}", self.code)?;
        if let Some(status) = self.status {
            write!(f, " {status}")?;
        }
        write!(f, " {}", self.text)
    }
}
