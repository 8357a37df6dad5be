//! The state of one node: `/status`, `/limits` and `/health`.

use crate::{FailedCommand, StoreHealth};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The response to `GET /status`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct NodeStatus {
    /// The version of the program.
    pub version: String,
    /// The host name that the node announces to clients.
    pub hostname: String,
    /// What the node waits for before it serves, in English. It is absent otherwise.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub waiting_for: Option<String>,
    /// The number of deleted accounts whose mail the node is still removing.
    #[serde(default)]
    pub purging_accounts: u64,
    /// The failed commands of this node's replicas.
    #[serde(default)]
    pub failed_commands: Vec<FailedCommand>,
    /// The process ID.
    pub pid: u32,
    /// The start time, in milliseconds since the Unix epoch.
    pub started_ms: u64,
    /// The time since the start.
    pub uptime_seconds: u64,
    /// The state of the store.
    pub health: StoreHealth,
    /// Whether incoming mail is accepted.
    pub accepts_mail: bool,
    /// The number of domains.
    pub domains: usize,
    /// The number of accounts.
    pub accounts: usize,
    /// The number of aliases.
    pub aliases: usize,
    /// The number of queued messages in all reachable shards.
    pub queue: u64,
    /// The number of their pending recipients.
    pub queue_recipients: u64,
    /// Their total size.
    pub queue_bytes: u64,
    /// The number of queued messages that are held.
    pub queue_held: u64,
    /// The number of accounts whose outgoing mail is held.
    pub held_accounts: usize,
    /// The Raft groups of this node.
    pub groups: Vec<GroupStatus>,
    /// All shards of the cluster.
    pub shards: Vec<ShardLoad>,
    /// The file system of the store; `null` if it cannot be queried.
    pub disk: Option<DiskSpace>,
    /// The training state of the Bayes classifier.
    pub classifier: ClassifierStatus,
}

/// The training state of the shared Bayes classifier. Until it is ready, it only adds a small score.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ClassifierStatus {
    /// Whether it may decide alone on plain text messages.
    pub ready: bool,
    /// Whether it may also decide alone on HTML messages.
    pub ready_for_html: bool,
    /// The spam messages.
    pub spam: TrainingProgress,
    /// The accounts that reported them.
    pub spam_accounts: TrainingProgress,
    /// The ham messages that users received.
    pub ham: TrainingProgress,
    /// The accounts that supplied them.
    pub ham_accounts: TrainingProgress,
    /// The received ham messages that have an HTML part.
    pub html_ham: TrainingProgress,
    /// The number of ham messages that users sent. They do not count towards readiness.
    pub sent_ham: u32,
    /// The cross-validation on ham. Its `as_spam` are the false positives.
    pub tested_ham: CrossValidation,
    /// The cross-validation on spam.
    pub tested_spam: CrossValidation,
}

/// The classifier's results on training messages whose senders were left out of the training.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CrossValidation {
    /// The messages that were tested; 0 while there are too few senders.
    pub messages: u32,
    /// Those that the classifier alone would take for spam, at the default sensitivity.
    pub as_spam: u32,
    /// Those on which it abstains.
    pub abstained: u32,
}

/// A count that the readiness of the classifier depends on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TrainingProgress {
    /// The current count.
    pub count: u32,
    /// The count that is required.
    pub required: u32,
}

/// A Raft group, as seen by the responding node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct GroupStatus {
    /// `control`, `shared-state` or `shard N`.
    pub name: String,
    /// Whether the group is operating.
    pub running: bool,
    /// The node ID of the leader.
    pub leader: Option<u64>,
    /// Whether the responding node is the leader.
    pub is_leader: bool,
    /// The current term.
    pub term: u64,
    /// The index of the last log entry.
    pub last: Option<u64>,
    /// The index of the last applied entry.
    pub applied: Option<u64>,
    /// The index of the last snapshot.
    pub snapshot: Option<u64>,
    /// The index up to which the log was purged.
    pub purged: Option<u64>,
    /// The number of voters.
    pub voters: usize,
}

/// The number of accounts in a shard.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ShardLoad {
    /// The shard number.
    pub shard: u32,
    /// The number of accounts.
    pub accounts: u64,
}

/// The capacity of a file system.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DiskSpace {
    /// The space that is available to the server.
    pub free_bytes: u64,
    /// The size of the file system.
    pub total_bytes: u64,
    /// The reserve. Mail is deferred while less space is free.
    pub min_free_bytes: u64,
}

/// The response to `GET /limits`: the bounds that an importing client must observe.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Limits {
    /// The maximum size of a message.
    pub message_max_bytes: u64,
    /// The maximum number of messages in a batch.
    pub batch_max_messages: usize,
    /// The maximum size of a batch, including its header lines.
    pub batch_max_bytes: u64,
}

/// The response to `GET /health/live`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Liveness {
    /// Always true.
    pub live: bool,
    /// What the node waits for before it serves, in English. It is absent otherwise.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub waiting_for: Option<String>,
}

/// The response to `GET /health/ready`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Readiness {
    /// Whether the directory is current, no election has lasted about three seconds, the store has not
    /// failed, the node is not leaving the cluster, and no long stall of a thread has made it give way
    /// to the others.
    pub ready: bool,
    /// Whether incoming mail is accepted, which also requires free disk space.
    pub accepts_mail: bool,
    /// What the node waits for before it serves, in English. It is absent otherwise.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub waiting_for: Option<String>,
}

/// The response to `POST /store/compact`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct StoreCompaction {
    /// The size of the node's database before, in bytes.
    pub bytes_before: u64,
    /// Its size afterwards, in bytes.
    pub bytes_after: u64,
    /// The number of unreferenced messages that were deleted.
    pub deleted_messages: u64,
}
