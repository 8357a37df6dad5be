//! The delivery queue: `/queue`.

use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// Selects a page of the queue.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct QueueQuery {
    /// Restricts the list to entries whose sender or recipients contain this text.
    pub search: String,
    /// Selects a message by its queue ID, or an entry by its `id`.
    pub id: Option<String>,
    /// Selects by envelope sender: an address, a domain, or `<>` for DSNs.
    pub sender: Option<String>,
    /// Selects by the account that submitted the message: a username, an address or an `id`.
    pub account: Option<String>,
    /// Selects by the domain or the address of a waiting recipient.
    pub destination: Option<String>,
    /// Selects the entries that are held, or those that are not.
    pub held: Option<bool>,
    /// The key to sort by: `arrival` or `next_attempt`. By `arrival`, the entries that the server
    /// made itself, such as DSNs, follow all others. Without a key, the shards are listed in turn.
    pub sort: Option<String>,
    /// The direction of the sort.
    #[param(inline)]
    pub order: Option<crate::Order>,
    /// The `next` of the previous page.
    pub after: Option<String>,
    /// The maximum number of entries. A request examines a bounded number of entries, so a page can
    /// be short or empty although more follow.
    pub limit: Option<usize>,
}

/// The options of `DELETE /queue/{id}`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct CancelQuery {
    /// Whether the sender receives a DSN (RFC 3464).
    pub bounce: bool,
}

/// One page of the queue, over all shards.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct QueuePage {
    /// The entries of this page.
    pub items: Vec<QueueEntry>,
    /// Whether further pages follow.
    pub more: bool,
    /// The value of `after` for the next page; `null` if there is none.
    pub next: Option<String>,
    /// The shards that are unreachable, and whose entries are therefore missing.
    pub missing_shards: Vec<u32>,
}

/// A queued message.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct QueueEntry {
    /// The shard number, a hyphen and 32 hexadecimal digits.
    pub id: String,
    /// The ID of the message in the 250 reply and in the log. A message can have several entries.
    pub queue_id: String,
    /// The envelope sender, which is empty for a DSN.
    pub sender: String,
    /// The `id` of the account that submitted the message.
    pub submitter: Option<u64>,
    /// The username of that account, unless it was deleted.
    pub username: Option<String>,
    /// The size of the message in bytes.
    pub size: u64,
    /// The time of arrival, in milliseconds since the Unix epoch.
    pub created_ms: u64,
    /// The number of delivery attempts so far.
    pub attempts: u32,
    /// The time of the next attempt, in milliseconds since the Unix epoch; 0 means now.
    pub next_ms: u64,
    /// The envelope recipients.
    pub recipients: Vec<QueueRecipient>,
    /// Set while the entry is held.
    pub hold: Option<QueueHold>,
    /// The last unsuccessful attempt for each recipient domain. Lists leave this empty.
    pub transcripts: Vec<QueueTranscript>,
}

/// The hold on a queue entry, which is neither sent nor expired.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct QueueHold {
    /// The start of the hold, in milliseconds since the Unix epoch.
    pub since_ms: u64,
    /// The operator's reason, or `account hold`.
    pub reason: String,
}

/// The record of a delivery attempt.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct QueueTranscript {
    /// The recipient domain.
    pub destination: String,
    /// The end of the attempt, in milliseconds since the Unix epoch.
    pub time_ms: u64,
    /// The look-ups, commands and replies, one in each line.
    pub text: String,
}

/// The delivery state of one recipient.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct QueueRecipient {
    /// The envelope address.
    pub address: String,
    /// The `id` of the account, if the recipient is local.
    pub account: Option<u64>,
    /// `waiting`, `delivered`, `relayed`, `failed` or `expired`.
    pub state: String,
    /// The SMTP reply to the last attempt.
    pub last_reply: Option<String>,
    /// The time of the last attempt, in milliseconds since the Unix epoch.
    pub last_attempt_ms: Option<u64>,
    /// The cause of a failure or a deferral: `recipient`, `quota`, `size`, `policy`, `reputation`,
    /// `authentication`, `tls`, `connection` or `other`.
    pub class: Option<String>,
    /// The time of the next attempt for a waiting recipient; 0 means now.
    pub next_ms: Option<u64>,
    /// The `host:port` to which an operator has rerouted the recipient.
    pub route: Option<String>,
}

/// What to do with queue entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum QueueActionKind {
    /// Keep them in the queue until they are released.
    Hold,
    /// End their hold, unless their account is held.
    Release,
    /// Attempt delivery now, unless they are held.
    Retry,
    /// Send them to `host`.
    Reroute,
    /// Remove them, and send their senders a DSN.
    Bounce,
    /// Remove them without a DSN.
    Delete,
}

/// The body of `POST /queue/actions`. An entry must meet all conditions, of which there must be at
/// least one unless `all` is set.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct QueueAction {
    /// What to do.
    pub action: QueueActionKind,
    /// Selects a message by its queue ID, or an entry by its `id`.
    pub id: Option<String>,
    /// Selects by envelope sender: an address, a domain, or `<>` for DSNs.
    pub sender: Option<String>,
    /// Selects by the account that submitted the message: a username, an address or an `id`.
    pub account: Option<String>,
    /// Selects by the domain of a waiting recipient. A reroute, a bounce or a deletion then affects
    /// only the recipients in this domain.
    pub destination: Option<String>,
    /// Selects the entries that are held, or those that are not.
    pub held: Option<bool>,
    /// Allows a request without conditions, which selects the whole queue.
    #[serde(default)]
    pub all: bool,
    /// The next hop of a reroute, as `host` or `host:port`; `null` restores the normal route.
    pub host: Option<String>,
    /// The reason for a hold, or the explanation in a DSN, in ASCII.
    #[serde(default)]
    pub reason: String,
    /// Only count the entries.
    #[serde(default)]
    pub dry_run: bool,
    /// The `next` of the previous response.
    pub after: Option<String>,
}

impl QueueAction {
    /// An action that selects nothing yet.
    pub fn new(action: QueueActionKind) -> QueueAction {
        QueueAction {
            action,
            id: None,
            sender: None,
            account: None,
            destination: None,
            held: None,
            all: false,
            host: None,
            reason: String::new(),
            dry_run: false,
            after: None,
        }
    }
}

/// The result of one request to `POST /queue/actions`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct QueueActionResult {
    /// The number of selected entries.
    pub matched: u64,
    /// The number of those that were changed.
    pub changed: u64,
    /// The number of those to which the action does not apply, such as a retry of a held entry.
    pub skipped: u64,
    /// The `after` of the next request; `null` when the whole queue has been covered.
    pub next: Option<String>,
    /// The shards that are unreachable, and whose entries may therefore be unchanged.
    pub missing_shards: Vec<u32>,
}
