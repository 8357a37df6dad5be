//! The restore that fills a new cluster, `/backups/cluster-restore`, and the rotation of the data key.

use crate::BackupProblem;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// What a restore of the cluster is doing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RestorePhase {
    /// No restore is in progress.
    #[default]
    None,
    /// It waits for nodes to join.
    Nodes,
    /// It writes the mailboxes. Each shard serves as soon as it has them.
    Mailboxes,
    /// All shards serve, and their messages arrive in the background.
    Messages,
}

/// The progress of a restore of the cluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ClusterRestore {
    /// Its phase.
    pub phase: RestorePhase,
    /// The ID of the backup.
    pub backup: Option<String>,
    /// The time at which it began, in milliseconds since the Unix epoch.
    pub began_ms: Option<u64>,
    /// The number of nodes for which it waits.
    pub nodes_wanted: u32,
    /// Whether it goes on without what the backup cannot supply.
    pub allow_missing: bool,
    /// The shards that do not have their mailboxes yet.
    pub waiting_shards: Vec<u32>,
    /// The accounts that await their data, because the backup lacks them.
    pub awaiting_accounts: u64,
    /// The messages of all replicas that `nodes` has counted.
    pub messages: u64,
    /// Those of them that have not arrived.
    pub missing_messages: u64,
    /// The progress of each node that has responded.
    pub nodes: Vec<NodeRestore>,
    /// The IDs of the other nodes.
    pub silent_nodes: Vec<u64>,
}

/// The progress of one node in a restore of the cluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct NodeRestore {
    /// The ID of the node.
    pub node: u64,
    /// The shards of which it has the mailboxes.
    pub shards: Vec<u32>,
    /// Their messages, without those in the cold tier.
    pub messages: u64,
    /// Those of them that have not arrived.
    pub missing_messages: u64,
    /// The missing messages that neither the backup nor another node supplies.
    pub unavailable_messages: u64,
    /// The accounts whose cold packs have yet to be verified.
    pub unverified_cold_accounts: u64,
    /// The accounts with cold mail that neither its pack nor the backup supplies.
    pub damaged_cold_accounts: u64,
    /// Why its last step has failed. The node tries again.
    pub error: Option<String>,
    /// Some of the damaged objects.
    pub problems: Vec<BackupProblem>,
}

impl NodeRestore {
    /// Says why the node cannot finish without an operator, if that is so.
    pub fn obstacle(&self, allow_missing: bool) -> Option<String> {
        let NodeRestore { node, unavailable_messages, damaged_cold_accounts, .. } = self;
        let reason = match &self.error {
            Some(error) => error.clone(),
            None if allow_missing || unavailable_messages + damaged_cold_accounts == 0 => return None,
            None => format!(
                "the backup cannot supply {unavailable_messages} messages, and old mail of {damaged_cold_accounts} \
                 accounts; put its objects back, or go on with `estafette backup continue --allow-missing`"
            ),
        };
        Some(format!("node {node}: {reason}"))
    }
}

impl ClusterRestore {
    /// Says why the restore cannot finish without an operator, for each node that is affected.
    pub fn obstacles(&self) -> Vec<String> {
        self.nodes.iter().filter_map(|node| node.obstacle(self.allow_missing)).collect()
    }
}

/// A change of the options of a restore. An absent member stays as it is.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RestoreAmendment {
    /// The number of nodes to wait for.
    pub nodes: Option<u32>,
    /// Whether to go on without what the backup cannot supply.
    pub allow_missing: Option<bool>,
}

/// The result of a rotation of the data key.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct DataKeyRotation {
    /// The public identifier of the new version, in hexadecimal.
    pub id: String,
    /// The number of versions, including the first and the new one.
    pub versions: u64,
}
