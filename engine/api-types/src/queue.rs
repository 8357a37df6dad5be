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
    /// The `id` of the last entry of the previous page.
    pub after: Option<String>,
    /// The maximum number of entries.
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
    /// The shards that are unreachable, and whose entries are therefore missing.
    pub missing_shards: Vec<u32>,
}

/// A queued message.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct QueueEntry {
    /// The shard number, a hyphen and 32 hexadecimal digits.
    pub id: String,
    /// The envelope sender, which is empty for a DSN.
    pub sender: String,
    /// The `id` of the account that submitted the message.
    pub submitter: Option<u64>,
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
}
