//! A queue entry: the envelope of a message and the delivery state of each recipient.
//!
//! The encoding begins with a version byte, and all older versions must remain readable.

use super::control::Control;
use super::local_action::LocalAction;
use estafette_storage::BlobHash;
use estafette_types::{AccountId, Address, BodyType, DsnNotify, DsnReturn, EnhancedStatus, ReversePath};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

const VERSION: u8 = 1;
/// The version of an entry that is followed by its local actions.
const LOCAL_ACTIONS_VERSION: u8 = 2;
/// The version of an entry that is followed by its local actions and its [`Control`].
const CONTROL_VERSION: u8 = 3;
/// The maximum length of a stored reply text in bytes.
pub const REPLY_TEXT_MAX: usize = 512;

/// A message in the queue.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// The ID of the accepted message, by which mailboxes deduplicate deliveries.
    pub message: [u8; 16],
    /// The envelope sender.
    pub reverse_path: ReversePath,
    /// BODY of MAIL.
    pub body_type: BodyType,
    /// SMTPUTF8 of MAIL.
    pub smtputf8: bool,
    /// REQUIRETLS of MAIL.
    pub require_tls: bool,
    /// RET of MAIL.
    pub dsn_return: Option<DsnReturn>,
    /// ENVID of MAIL.
    pub dsn_envelope_id: Option<String>,
    /// The authenticated account that submitted the message.
    pub submitter: Option<AccountId>,
    /// The blob that holds the message.
    #[serde(with = "hash")]
    pub body: BlobHash,
    /// The size of the message in bytes.
    pub size: u64,
    /// The log's time at queueing, in ms since 1970.
    pub created_ms: u64,
    /// The highest number of delivery attempts for any recipient.
    pub attempts: u32,
    /// The time of the next attempt in ms since 1970, or 0 for immediately. In `Enqueue`, this is
    /// the arrival time on the accepting node's clock.
    pub next_ms: u64,
    /// Whether the delay DSN was sent.
    pub delay_dsn_sent: bool,
    /// The recipients. Commands refer to them by index.
    pub recipients: Vec<Recipient>,
    /// Actions by recipient index, for recipients that need more than plain delivery or relaying.
    #[serde(skip)]
    pub local_actions: BTreeMap<u32, LocalAction>,
    /// Holds, routes and the schedule of each recipient.
    #[serde(skip)]
    pub control: Control,
}

/// A recipient and its delivery state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recipient {
    /// The address.
    pub address: Address,
    /// The target account, for a local recipient.
    pub local: Option<AccountId>,
    /// NOTIFY of RCPT.
    pub notify: Option<DsnNotify>,
    /// ORCPT of RCPT: type and address.
    pub original: Option<(String, String)>,
    /// Whether the address results from a local alias, group or forward.
    pub forwarded: bool,
    /// The delivery state.
    pub state: State,
    /// The DSN that has yet to be sent for this recipient.
    pub owed: Option<DsnKind>,
    /// The reply of the last attempt.
    pub last: Option<LastReply>,
    /// The time of the last attempt, in ms since 1970.
    pub last_ms: u64,
}

/// The delivery state of a recipient. All states except `Pending` are final.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum State {
    /// Not sent yet.
    Pending,
    /// Delivered to a local mailbox.
    Delivered,
    /// Accepted by a remote server that does not support DSN.
    Relayed,
    /// Accepted by a remote server that supports DSN and takes over notification (RFC 3461).
    Passed,
    /// Rejected permanently.
    Failed,
    /// Still undelivered at the end of the queue lifetime.
    Expired,
}

impl State {
    /// Returns whether a local mailbox or a remote server has accepted the message.
    pub fn is_delivered(self) -> bool {
        matches!(self, State::Delivered | State::Relayed | State::Passed)
    }
}

/// The kind of a delivery status notification (RFC 3461 §4.1).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DsnKind {
    /// Delivery failed permanently (a bounce).
    Failure,
    /// Delivery is delayed.
    Delay,
    /// The message was delivered or relayed.
    Success,
}

impl DsnKind {
    /// Returns the name used in logs and in derived IDs. It must never change.
    pub fn word(self) -> &'static str {
        match self {
            DsnKind::Failure => "failure",
            DsnKind::Delay => "delay",
            DsnKind::Success => "success",
        }
    }
}

/// The SMTP reply from the last attempt for a recipient.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LastReply {
    /// The remote server, or empty for a reply that this server generated.
    pub server: String,
    /// The reply code.
    pub code: u16,
    /// The enhanced status code.
    pub status: Option<EnhancedStatus>,
    /// The text, in one line of at most [`REPLY_TEXT_MAX`] bytes.
    pub text: String,
}

impl LastReply {
    /// Stores a reply from `server`, truncated and reduced to one line of printable ASCII.
    pub fn new(server: &str, reply: &estafette_smtp::Reply) -> LastReply {
        let line = |c: char| if c.is_ascii_graphic() { c } else { ' ' };
        let text: String = reply.text.chars().take(REPLY_TEXT_MAX).map(line).collect();
        LastReply {
            server: server.to_owned(),
            code: reply.code,
            status: reply.status,
            text: text.trim().to_owned(),
        }
    }

    /// Creates a reply that this server generated.
    pub fn own(code: u16, status: (u8, u16, u16), text: &str) -> LastReply {
        LastReply::new("", &estafette_smtp::Reply::new(code, status, text.to_owned()))
    }
}

impl Recipient {
    /// Returns whether NOTIFY asks for this kind of DSN (RFC 3461 §4.1). The default is failure and
    /// delay.
    pub fn wants(&self, kind: DsnKind) -> bool {
        match (self.notify, kind) {
            (None, DsnKind::Success) | (Some(DsnNotify::Never), _) => false,
            (None, DsnKind::Failure | DsnKind::Delay) => true,
            (Some(DsnNotify::On { success, .. }), DsnKind::Success) => success,
            (Some(DsnNotify::On { failure, .. }), DsnKind::Failure) => failure,
            (Some(DsnNotify::On { delay, .. }), DsnKind::Delay) => delay,
        }
    }

    /// Returns whether the recipient still awaits delivery.
    pub fn is_pending(&self) -> bool {
        self.state == State::Pending
    }
}

impl Entry {
    /// Returns the DSN that becomes due when `recipient` enters `state`. A null sender gets none.
    pub fn owed(&self, recipient: &Recipient, state: State) -> Option<DsnKind> {
        let kind = match state {
            State::Failed | State::Expired => DsnKind::Failure,
            State::Delivered | State::Relayed => DsnKind::Success,
            State::Pending | State::Passed => return None,
        };
        (self.reverse_path != ReversePath::Null && recipient.wants(kind)).then_some(kind)
    }

    /// Iterates over the pending recipients and their indexes.
    pub fn pending(&self) -> impl Iterator<Item = (u32, &Recipient)> {
        (0..).zip(&self.recipients).filter(|(_, recipient)| recipient.is_pending())
    }

    /// Returns the indexes of the recipients for which this kind of DSN is pending.
    pub fn owing(&self, kind: DsnKind) -> Vec<u32> {
        let owing = (0..).zip(&self.recipients).filter(|(_, recipient)| recipient.owed == Some(kind));
        owing.map(|(index, _)| index).collect()
    }

    /// Returns whether no recipient and no DSN is pending.
    pub fn is_settled(&self) -> bool {
        self.recipients.iter().all(|recipient| !recipient.is_pending() && recipient.owed.is_none())
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        if self.control != Control::default() {
            return super::encode_with(CONTROL_VERSION, self, &(&self.local_actions, &self.control));
        }
        if self.local_actions.is_empty() {
            return super::encode(VERSION, self);
        }
        super::encode_with(LOCAL_ACTIONS_VERSION, self, &self.local_actions)
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Entry> {
        if bytes.first() == Some(&CONTROL_VERSION) {
            let (entry, (local_actions, control)): (Entry, _) = super::decode_with(CONTROL_VERSION, bytes)?;
            return Some(Entry { local_actions, control, ..entry });
        }
        if bytes.first() != Some(&LOCAL_ACTIONS_VERSION) {
            return super::decode(VERSION, bytes);
        }
        let (entry, local_actions): (Entry, _) = super::decode_with(LOCAL_ACTIONS_VERSION, bytes)?;
        Some(Entry { local_actions, ..entry })
    }
}

/// Serializes a blob hash as 32 bytes.
mod hash {
    use super::BlobHash;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    pub(super) fn serialize<S: Serializer>(hash: &BlobHash, to: S) -> Result<S::Ok, S::Error> {
        hash.0.serialize(to)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<BlobHash, D::Error> {
        <[u8; 32]>::deserialize(from).map(BlobHash)
    }
}
