//! The rebuild of a shard that has lost its quorum: `/cluster/shard-rebuilds`.

use crate::BackupResult;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// A request to rebuild a shard from its best survivor, or from the backup if that is newer.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewShardRebuild {
    /// The number of the shard.
    pub shard: u32,
    /// The ID of a backup, or `latest`, which is then used even if a survivor is newer.
    #[serde(default)]
    pub backup: Option<String>,
    /// Whether no backup is used. Without a survivor, all accounts of the shard then await their data.
    #[serde(default)]
    pub no_backup: bool,
    /// The source that a dry run has shown. The request is refused if another would be used now.
    #[serde(default)]
    pub expected_source: Option<ShardRebuildSource>,
    /// Whether only the plan is returned.
    #[serde(default)]
    pub dry_run: bool,
}

/// The origin of the rows of a rebuilt shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ShardRebuildSource {
    /// The replica on the node that does the work.
    Survivor,
    /// A backup.
    Backup,
    /// None.
    Nothing,
}

/// What a rebuild keeps and loses.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ShardRebuildPlan {
    /// The number of the shard.
    pub shard: u32,
    /// The number of the shard's rebuilds, including this one.
    pub generation: u16,
    /// The number of its accounts.
    pub accounts: u64,
    /// The node that makes the first replica.
    pub node: u64,
    /// The origin of its rows.
    pub source: ShardRebuildSource,
    /// The ID of the backup, if that is the source.
    pub backup: Option<String>,
    /// The time after which changes may be lost, in milliseconds since the Unix epoch; `null` if all are.
    pub state_ms: Option<u64>,
    /// The unreachable nodes whose replicas are given up.
    pub lost_nodes: Vec<u64>,
}

/// The state of the latest rebuild of a shard.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ShardRebuildStatus {
    /// The number of the shard.
    pub shard: u32,
    /// The number of its rebuilds that have begun.
    pub generation: u16,
    /// The node that is working on it; `null` once the rebuild has ended.
    pub node: Option<u64>,
    /// Why the last attempt has failed. The node tries again.
    pub error: Option<String>,
    /// The first 1,000 accounts of the shard that await their data.
    pub awaiting_data: Vec<String>,
    /// The number of such accounts.
    pub awaiting_count: u64,
    /// The results so far. They are empty if the node has restarted since the end.
    pub result: BackupResult,
}
