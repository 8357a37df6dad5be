//! Figures for the operator's dashboard: `/cluster/activity` and `/queue/summary`.

use crate::DiskSpace;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// Selects the period of `GET /cluster/activity`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct ClusterActivityQuery {
    /// The length of the period, from 1 to 24 hours. The default is 24.
    pub hours: Option<u32>,
}

/// The present and recent load of all nodes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ClusterActivity {
    /// The nodes that responded, ordered by ID.
    pub nodes: Vec<NodeActivity>,
    /// The nodes that did not respond.
    pub unreachable_nodes: Vec<u64>,
    /// The length of the interval that each sample stands for.
    pub step_ms: u64,
}

/// The present and recent load of one node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct NodeActivity {
    /// The node ID.
    pub node: u64,
    /// The host name that the node announces to clients.
    pub hostname: String,
    /// The version of the program.
    pub version: String,
    /// The file system of the store; `null` if it cannot be queried.
    pub disk: Option<DiskSpace>,
    /// The signed-in IMAP, POP3, ManageSieve and submission sessions.
    pub sessions: u64,
    /// The last sample of each interval since the node started, oldest first.
    pub samples: Vec<LoadSample>,
}

/// The load of a node at one time.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct LoadSample {
    /// The start of the interval, in milliseconds since the Unix epoch. It is equal on all nodes.
    pub time_ms: u64,
    /// The queued messages in the shards that the node led, so that a sum counts each once.
    pub queue: u64,
    /// The signed-in IMAP, POP3, ManageSieve and submission sessions.
    pub sessions: u64,
    /// The space in use on the file system of the store.
    pub disk_used_bytes: Option<u64>,
}

/// The response to `GET /queue/summary`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct QueueSummary {
    /// The domains of waiting recipients, beginning with the one that has the most messages.
    pub destinations: Vec<QueueGroup>,
    /// The envelope senders, in the same order. `<>` stands for DSNs.
    pub senders: Vec<QueueGroup>,
    /// The number of messages that were examined.
    pub examined: u64,
    /// Whether the queue is too long to be examined completely.
    pub truncated: bool,
    /// The shards that are unreachable, and whose entries are therefore missing.
    pub missing_shards: Vec<u32>,
}

/// The queued messages of one destination or one sender.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct QueueGroup {
    /// The domain or the address.
    pub name: String,
    /// The number of messages.
    pub messages: u64,
    /// The arrival of the oldest, in milliseconds since the Unix epoch.
    pub oldest_ms: u64,
    /// The latest SMTP reply for a recipient that still waits.
    pub last_reply: Option<String>,
    /// The time of that reply, in milliseconds since the Unix epoch.
    pub last_attempt_ms: Option<u64>,
}
