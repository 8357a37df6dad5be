//! Serializable summaries of queue entries, for listings.

use super::{Entry, EntryId, EntryKey, Hold, LastReply, Recipient, State};
use serde::{Deserialize, Serialize};

/// A summary of a queue entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EntryInfo {
    /// The [`EntryKey`] as text.
    pub id: String,
    /// The queue ID of the message, as 32 hexadecimal digits.
    pub queue_id: String,
    /// Set while the entry is held.
    pub hold: Option<Hold>,
    /// The envelope sender. It is empty for a DSN or an auto-reply.
    pub sender: String,
    /// The account that submitted the message.
    pub submitter: Option<u64>,
    /// The size of the message in bytes.
    pub size: u64,
    /// The time of queueing, in ms since 1970.
    pub created_ms: u64,
    /// The number of delivery attempts.
    pub attempts: u32,
    /// The time of the next attempt, in ms since 1970.
    pub next_ms: u64,
    /// The recipients and their states.
    pub recipients: Vec<RecipientInfo>,
}

/// A summary of one recipient of a queue entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecipientInfo {
    /// The address.
    pub address: String,
    /// The target account, for a local recipient.
    pub account: Option<u64>,
    /// `waiting`, `delivered`, `relayed`, `failed` or `expired`.
    pub state: String,
    /// The SMTP reply of the last attempt.
    pub last_reply: Option<String>,
    /// The time of the last attempt, in ms since 1970.
    pub last_attempt_ms: Option<u64>,
    /// The time of the next attempt for a pending recipient, in ms since 1970; 0 means at once.
    pub next_ms: Option<u64>,
    /// The `host:port` to which an operator has rerouted the recipient.
    pub route: Option<String>,
}

/// One page of a queue listing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EntryPage {
    /// The entries on this page.
    pub entries: Vec<EntryInfo>,
    /// The cursor for the next page, or `None` at the end.
    pub next: Option<String>,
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
