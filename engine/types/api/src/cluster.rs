//! Cluster membership, replica status and shard moves: `/cluster`.

use crate::NodeState;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The state of the cluster, as seen by the responding node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ClusterStatus {
    /// The cluster ID as 32 hexadecimal digits; `null` for a standalone node.
    pub cluster: Option<String>,
    /// The responding node.
    pub node: u64,
    /// All members.
    pub nodes: Vec<ClusterNode>,
    /// All Raft groups.
    pub groups: Vec<ClusterGroup>,
    /// The migrations in progress, oldest first.
    pub migrations: Vec<Migration>,
    /// The rate limit of migrations, in KiB per second.
    pub migration_rate_kib: u32,
    /// The active cluster format.
    #[serde(default)]
    pub format: u32,
    /// Whether shards with few accounts are filled automatically.
    #[serde(default)]
    pub auto_rebalance: bool,
    /// The shards that are being emptied.
    #[serde(default)]
    pub draining_shards: Vec<u32>,
    /// The failed commands of all nodes that respond; at most 100 per group are listed as set aside.
    #[serde(default)]
    pub failed_commands: Vec<FailedCommand>,
    /// The faults of disks, links and clocks, as far as the responding node has heard of them.
    #[serde(default)]
    pub faults: Vec<NodeFault>,
}

/// A fault of a running node, or of the links to a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NodeFault {
    /// The node ID. For a broken link, it is the node that cannot be called.
    pub node: u64,
    /// The kind of fault, which decides which of the other members have a value.
    pub kind: FaultKind,
    /// The fault in English.
    pub message: String,
    /// For a slow disk, the data directory on it; `null` if the node has not told it in time.
    pub data_directory: Option<String>,
    /// For a slow disk, the time that a write takes or has taken so far, in milliseconds.
    pub latency_ms: Option<u64>,
    /// For a broken link, the nodes whose calls fail.
    pub callers: Vec<u64>,
    /// For a broken link, the address that they call.
    pub address: Option<String>,
    /// For a wrong clock, the milliseconds by which it is ahead of the majority; negative if it is behind.
    pub offset_ms: Option<i64>,
}

/// The kind of a fault of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum FaultKind {
    /// The disk is much slower than those of the other nodes, or has stalled.
    SlowDisk,
    /// Some nodes cannot call the node.
    BrokenLink,
    /// The clock is far from those of the majority.
    WrongClock,
    /// The node has been told to stop.
    Stopping,
}

/// The fitness of a node to lead Raft groups, by its own report.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum NodeStanding {
    /// It has no fault.
    Well,
    /// Its fault has ended recently. It serves, but is given no lead back yet.
    Recovering,
    /// It has broken links that other nodes do not have, and hands its groups to those.
    Impaired,
    /// Its disk is slow or full, it lacks links to a majority, its clock is wrong, or it is stopping.
    Unfit,
}

impl NodeStanding {
    /// The name in JSON.
    pub fn as_str(self) -> &'static str {
        match self {
            NodeStanding::Well => "well",
            NodeStanding::Recovering => "recovering",
            NodeStanding::Impaired => "impaired",
            NodeStanding::Unfit => "unfit",
        }
    }
}

/// A committed command on which the state machine of a Raft group has failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct FailedCommand {
    /// The group, the entry and the position within the entry, such as `shard-1:120.0`.
    pub id: String,
    /// The name of the Raft group.
    pub group: String,
    /// The index of the log entry.
    pub entry: u64,
    /// The state of the command on `nodes`.
    pub state: FailedCommandState,
    /// The nodes that report this state.
    pub nodes: Vec<u64>,
    /// The kind of command, such as `Deliver`. The names may change between versions.
    pub kind: String,
    /// The IDs of the accounts that the command concerns.
    pub accounts: Vec<u64>,
    /// The usernames of those accounts. A deleted account is shown as `#` and its ID.
    pub usernames: Vec<String>,
    /// The error of the state machine.
    pub cause: String,
    /// The number of messages that are kept with a command that was set aside.
    pub messages: u64,
}

/// The state of a failed command on a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum FailedCommandState {
    /// The replica has failed on the command, and waits for the other replicas.
    Stalled,
    /// The replica has applied a command that the others set aside, and waits for a snapshot.
    Diverged,
    /// The command was skipped, and is kept until an operator discards it.
    SetAside,
}

impl FailedCommandState {
    /// The name in JSON and in metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            FailedCommandState::Stalled => "stalled",
            FailedCommandState::Diverged => "diverged",
            FailedCommandState::SetAside => "set-aside",
        }
    }
}

/// A member of the cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ClusterNode {
    /// The node ID.
    pub id: u64,
    /// The address at which other nodes connect to it.
    pub address: String,
    /// The failure domain, such as a rack.
    pub zone: String,
    /// `active`, `unreachable`, `leaving` or `dead`; `failed` or `full` if its store cannot be written;
    /// `rebuilding` after a start from an old copy of its data; or `behind` if its directory is not current.
    pub state: String,
    /// Its fitness to lead; `null` if the responding node has no recent report from it.
    #[serde(default)]
    pub standing: Option<NodeStanding>,
    /// The time that a write to its disk takes, in milliseconds; `null` without a recent report.
    #[serde(default)]
    pub disk_latency_ms: Option<u64>,
    /// Whether the responding node can reach it.
    pub reachable: bool,
    /// The last connection error.
    pub problem: Option<String>,
    /// The round-trip time in microseconds.
    pub round_trip_us: Option<u64>,
    /// The highest cluster format that it offers; `null` if it does not respond.
    pub format: Option<u32>,
    /// The negotiated version of the mesh protocol.
    pub protocol: Option<u16>,
    /// Whether every group keeps a quorum of healthy voters without this node.
    pub safe_to_stop: bool,
    /// The reason for `safe_to_stop`, in words.
    pub advice: String,
}

/// A Raft group, as reported by its leader.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ClusterGroup {
    /// The name: `control`, `shared-state` or `shard-N`.
    pub group: String,
    /// The node ID of the leader.
    pub leader: Option<u64>,
    /// The index of the last applied log entry.
    pub applied: Option<u64>,
    /// The replicas. The list is empty if no leader responds.
    pub members: Vec<Replica>,
}

/// A member of a Raft group.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Replica {
    /// The node ID.
    pub node: u64,
    /// True for a voter, false for a learner.
    pub voter: bool,
    /// The number of log entries that it lacks, if known.
    pub lag: Option<u64>,
}

/// An account that is being migrated to another shard.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Migration {
    /// The `id` of the account.
    pub account: u64,
    /// The login name of the account.
    pub username: String,
    /// The source shard.
    pub from: u32,
    /// The target shard.
    pub to: u32,
    /// The start time, in milliseconds since the Unix epoch.
    pub started_ms: u64,
    /// `waiting`, `copying` or `cutover`; `unknown` on a node that does not host both shards.
    pub phase: String,
    /// The last error. Only the leader of the control group knows it.
    pub problem: Option<String>,
    /// The number of batches that were copied.
    pub batches: u64,
    /// The number of messages in the account.
    pub messages: u64,
    /// The total size of these messages.
    pub bytes: u64,
}

/// The response to `GET /cluster/comparison`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Comparison {
    /// One result for each Raft group.
    pub groups: Vec<GroupComparison>,
}

/// The result of comparing the replicas of a group by checksum.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct GroupComparison {
    /// The name of the group.
    pub group: String,
    /// `equal` or `different`; `unknown` if a replica does not respond or the replicas were never
    /// seen at the same log index.
    pub verdict: String,
    /// The checksum of each replica.
    pub replicas: Vec<ReplicaChecksum>,
}

/// The checksum of a replica. The values are `null` if it does not respond.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ReplicaChecksum {
    /// The node ID.
    pub node: u64,
    /// The log index at which the checksum was computed.
    pub index: Option<u64>,
    /// The number of rows.
    pub rows: Option<u64>,
    /// The checksum in hexadecimal.
    pub hash: Option<String>,
}

/// Identifies a node, for example in the response to `POST /cluster`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct NodeRef {
    /// The node ID.
    pub node: u64,
}

/// The body of `PATCH /cluster`. Omitted fields are unchanged.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ClusterUpdate {
    /// The number of replicas of each shard.
    pub replicas: Option<u8>,
    /// The time after which an unreachable node is replaced, in milliseconds.
    pub replace_after_ms: Option<u64>,
    /// The rate limit of migrations, in KiB per second.
    pub migration_rate_kib: Option<u32>,
    /// Whether shards with few accounts are filled automatically.
    pub auto_rebalance: Option<bool>,
}

/// The body of `POST /cluster/tokens`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NewJoinToken {
    /// The lifetime of the token in milliseconds. The default is 24 hours.
    pub valid_ms: Option<u64>,
    /// The failure domain of the node that joins with the token.
    pub zone: Option<String>,
}

/// A secret that admits one node to the cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct JoinToken {
    /// The argument for `estafette cluster join`.
    pub token: String,
    /// The lifetime in milliseconds.
    pub valid_ms: u64,
}

/// The body of `PATCH /cluster/nodes/{node}`. Omitted fields are unchanged.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NodeUpdate {
    /// The address at which other nodes connect to it.
    pub address: Option<String>,
    /// The failure domain, such as a rack.
    pub zone: Option<String>,
    /// The new state.
    pub state: Option<NodeState>,
}

/// The body of `POST /cluster/abandoned-data`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct AbandonData {
    /// The username or an address of an account that awaits its data.
    pub account: Option<String>,
    /// Whether all such accounts are meant.
    pub all: bool,
}

/// The response to `POST /cluster/abandoned-data`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct AbandonedData {
    /// The addresses of the accounts that are empty and in service now.
    pub accounts: Vec<String>,
}

/// The body of `POST /cluster/migrations`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewMigration {
    /// The username or an address of the account.
    pub account: String,
    /// The target shard. The default is the other shard with the fewest accounts.
    pub to: Option<u32>,
}

/// The response to `POST /cluster/migrations`. [`ClusterStatus`] shows the progress.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct StartedMigration {
    /// The account, as named in the request.
    pub account: String,
    /// The source shard.
    pub from: u32,
    /// The target shard.
    pub to: u32,
}

/// The response to `DELETE /cluster/migrations/{account}`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct AbortedMigration {
    /// The account, as named in the request.
    pub account: String,
    /// The shard in which the account stays.
    pub shard: u32,
}

/// The body of `POST /cluster/rebalance`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RebalanceRequest {
    /// Plans the migrations without starting them.
    pub dry_run: bool,
    /// The shards to drain.
    pub without: Vec<u32>,
}

/// The response to `POST /cluster/rebalance`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct RebalancePlan {
    /// The migrations that were started, or would be in a dry run.
    pub migrations: Vec<PlannedMigration>,
    /// Whether this was a dry run.
    pub dry_run: bool,
}

/// One migration of a [`RebalancePlan`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct PlannedMigration {
    /// The login name of the account.
    pub account: String,
    /// The source shard.
    pub from: u32,
    /// The target shard.
    pub to: u32,
    /// The total size of its messages.
    pub bytes: u64,
}
