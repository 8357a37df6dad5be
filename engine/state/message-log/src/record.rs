//! The records of the log. The order of all fields and variants is the storage format.

use crate::{Error, QueueId};
use estafette_types::{AccountId, DomainId, EnhancedStatus};
use serde::{Deserialize, Serialize};

/// The number of deferrals that are kept for a destination. Later ones replace the last.
const DEFERRALS_MAX: u32 = 8;

/// Something that happened to a message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// The message.
    pub id: QueueId,
    /// When the message arrived, in ms since 1970. All records of a message are filed under that
    /// day, give or take one, and expire together.
    pub arrival_ms: u64,
    /// What happened.
    pub body: Body,
}

/// The content of a [`Record`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Body {
    /// The message was accepted or rejected for these recipients.
    Arrival(Box<Message>, Vec<Recipient>),
    /// Later events, each for the recipients with that destination.
    Updates(Vec<(Destination, Event)>),
}

/// What is known about a message apart from its recipients.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message {
    /// How it came to this server.
    pub origin: Origin,
    /// The node that received it, or 0 if it was generated.
    pub node: u64,
    /// The client's IP address, followed by its HELO name in parentheses.
    pub client: String,
    /// The envelope sender.
    pub sender: String,
    /// The account that sent it.
    pub submitter: Option<Submitter>,
    /// The decoded subject, possibly truncated.
    pub subject: String,
    /// The `Message-ID` header.
    pub message_id: String,
    /// The size in bytes, or 0 if the content was not received.
    pub size: u64,
    /// The message that this one reports on or replies to.
    pub cause: Option<QueueId>,
    /// The hash of the stored message if it passed the filter. It makes the record a delivery
    /// receipt for each mailbox that it names.
    pub blob: Option<[u8; 32]>,
    /// The results of the filter's stages, in the filter's encoding.
    #[serde(with = "serde_bytes")]
    pub results: Vec<u8>,
}

/// How a message came to this server.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Origin {
    /// This server wrote it: a DSN, an auto-reply or a report.
    #[default]
    Generated,
    /// Another server sent it.
    Smtp,
    /// A user submitted it.
    Submission,
    /// An MTA in front of this server delivered it.
    Lmtp,
}

/// The owner of a part of the log. With neither field, only operators see that part.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Party {
    /// The domain whose administrators see it.
    pub domain: Option<DomainId>,
    /// The account that sees it, and with which it is deleted.
    pub account: Option<AccountId>,
}

/// The account that sent a message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Submitter {
    /// The account and its domain.
    pub party: Party,
    /// The address under which its mail is counted.
    pub counter: String,
}

/// An envelope recipient, or a mailbox or remote address to which one was expanded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recipient {
    /// The position in the envelope. It is `u32::MAX` for a recipient that was rejected at RCPT.
    pub position: u32,
    /// The envelope address. It is empty if the client was rejected before it named one.
    pub address: String,
    /// False for a copy that results from an alias, a group, a forward, Bcc or a Sieve redirect.
    pub is_direct: bool,
    /// Who may see this recipient.
    pub owner: Party,
    /// Where the message went.
    pub destination: Destination,
    /// The hosted address under which the message is counted, if any.
    pub counter: Option<String>,
    /// Whether the message counts as spam.
    pub is_spam: bool,
    /// The filter's verdict, in the filter's encoding; empty if there is none.
    #[serde(with = "serde_bytes")]
    pub verdict: Vec<u8>,
    /// The outcome on arrival.
    pub event: Event,
}

/// The place to which a copy of a message goes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Destination {
    /// The message was rejected, discarded or only passed on.
    None,
    /// The mailboxes of a local account.
    Mailbox(AccountId),
    /// An address of another server.
    Remote(String),
}

/// One step in the history of a recipient.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Event {
    /// The time, in ms since 1970.
    pub time_ms: u64,
    /// The resulting status.
    pub status: Status,
    /// The event in words, such as `delivered to the inbox`.
    pub description: String,
    /// The SMTP reply that this server gave or got.
    pub reply: Option<Reply>,
    /// The number of the delivery attempt from 1, or 0 for other events.
    pub attempt: u32,
    /// The time of the next attempt, in ms since 1970.
    pub next_ms: Option<u64>,
    /// The queue ID of the DSN that a [`Status::Notified`] event announces.
    pub dsn: Option<QueueId>,
}

/// An SMTP reply.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reply {
    /// The remote server, or empty for a reply of this server.
    pub host: String,
    /// The reply code.
    pub code: u16,
    /// The enhanced status code (RFC 3463).
    pub status: Option<EnhancedStatus>,
    /// The text.
    pub text: String,
}

/// The state of a message for one recipient.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Status {
    /// It is in a mailbox.
    Delivered,
    /// It was delivered or later moved to Junk.
    Junk,
    /// It is in the quarantine.
    Quarantined,
    /// It was released from the quarantine.
    Released,
    /// A Sieve script or the account's spam policy discarded it.
    Discarded,
    /// It was only passed on to other addresses.
    Forwarded,
    /// It waits in the queue.
    Queued,
    /// It is on hold in the queue.
    Held,
    /// This server or the remote one gave a temporary failure.
    Deferred,
    /// A remote server accepted it.
    Sent,
    /// Its delivery failed permanently.
    Bounced,
    /// It was removed from the queue without a DSN.
    Cancelled,
    /// This server rejected it permanently.
    Rejected,
    /// This server deferred it by greylisting.
    Greylisted,
    /// The sender got a DSN. This leaves the recipient's status unchanged.
    Notified,
}

impl Event {
    /// Creates an event without a reply.
    pub fn new(time_ms: u64, status: Status, description: impl Into<String>) -> Event {
        let description = description.into();
        Event { time_ms, status, description, reply: None, attempt: 0, next_ms: None, dsn: None }
    }
}

impl Recipient {
    /// Whether this server took responsibility for the message.
    pub fn is_accepted(&self) -> bool {
        !matches!(self.event.status, Status::Rejected | Status::Deferred | Status::Greylisted)
    }
}

impl Record {
    /// Records that a received message was moved to another mailbox of an account.
    pub fn moved(id: QueueId, account: AccountId, event: Event) -> Record {
        // The ID comes from a header, so its time must not place the record in the future.
        let arrival_ms = id.time_ms().min(event.time_ms);
        Record { id, arrival_ms, body: Body::Updates(vec![(Destination::Mailbox(account), event)]) }
    }

    /// The bytes in the Raft log and in the store, beginning with a version byte.
    pub fn encode(&self) -> Vec<u8> {
        crate::encode(self)
    }

    /// Decodes the output of [`Record::encode`].
    ///
    /// # Errors
    /// [`Error::Undecodable`] for damaged bytes or an unknown version.
    pub fn decode(bytes: &[u8]) -> Result<Record, Error> {
        crate::decode(bytes).ok_or(Error::Undecodable)
    }

    /// Moves the recipients that satisfy `is_taken` into a record of their own, if there are any.
    pub fn take(&mut self, is_taken: impl Fn(&Recipient) -> bool) -> Option<Record> {
        let Body::Arrival(message, recipients) = &mut self.body else { return None };
        let taken: Vec<Recipient> = recipients.extract_if(.., |recipient| is_taken(recipient)).collect();
        let body = (!taken.is_empty()).then(|| Body::Arrival(message.clone(), taken))?;
        Some(Record { id: self.id, arrival_ms: self.arrival_ms, body })
    }

    /// Whether the record proves that the filter passed exactly this blob to the account.
    pub fn is_receipt(&self, account: AccountId, blob: &[u8; 32]) -> bool {
        let Body::Arrival(message, recipients) = &self.body else { return false };
        message.blob.as_ref() == Some(blob)
            && recipients.iter().any(|recipient| recipient.destination == Destination::Mailbox(account))
    }

    /// The number of recipients or updates.
    pub fn len(&self) -> usize {
        match &self.body {
            Body::Arrival(_, recipients) => recipients.len(),
            Body::Updates(updates) => updates.len(),
        }
    }

    /// Whether the record says nothing.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The last part of the record's key. It is the same for a repetition, and for all deferrals of
    /// the same destinations beyond [`DEFERRALS_MAX`].
    pub(crate) fn slot(&self, encoded: &[u8]) -> u64 {
        match &self.body {
            Body::Updates(updates) if updates.iter().all(|(_, event)| event.status == Status::Deferred) => {
                let names = updates.iter().map(|(to, event)| (to, event.attempt.min(DEFERRALS_MAX)));
                crate::hash(&crate::encode(&names.collect::<Vec<_>>()))
            }
            _ => crate::hash(encoded),
        }
    }
}
