//! Serializable summaries of queue entries, for listings.

use super::{Entry, EntryId, EntryKey, LastReply, Recipient, State};
pub use estafette_model::{EntryInfo, RecipientInfo};
use estafette_record::{Decode, Encode};

/// One page of a queue listing.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct EntryPage {
    /// The entries on this page.
    #[n(0)] pub entries: Vec<EntryInfo>,
    /// The cursor for the next page, or `None` at the end.
    #[n(1)] pub next: Option<String>,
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

impl Entry {
    /// Summarizes an entry.
    /// The API adds the username, the transcripts and the classes of replies.
    #[must_use]
    pub fn info(&self, key: EntryKey) -> EntryInfo {
        EntryInfo {
            id: key.to_string(),
            queue_id: EntryId(self.message).to_string(),
            hold: self.control.hold.clone(),
            sender: self.reverse_path.to_string(),
            submitter: self.author().map(|account| account.0),
            username: None,
            transcripts: Vec::new(),
            journal: self.control.journal,
            size: self.size,
            created_ms: self.created_ms,
            attempts: self.attempts,
            next_ms: self.next_ms,
            recipients: (0..).zip(&self.recipients).map(|(at, one)| recipient_info(self, at, one)).collect(),
        }
    }
}

fn recipient_info(entry: &Entry, index: u32, recipient: &Recipient) -> RecipientInfo {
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
        class: None,
        route: entry.route(index).map(str::to_owned),
    }
}
