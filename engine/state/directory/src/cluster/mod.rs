//! Cluster records and their lookups: nodes, join tokens, shard placement and shard moves.
//!
//! These records describe the desired state. The reconciler brings the Raft groups to it. Node and
//! shard IDs are never reused, so removed nodes stay on record. A standalone node has none of these
//! records, and holds every shard.

pub(crate) mod cold_tier;
pub(crate) mod data_key;
pub(crate) mod decide;
mod margins;
pub(crate) mod placement;
pub(crate) mod repository;
pub(crate) mod restore;
pub(crate) mod shard_groups;
pub(crate) mod shared_settings;

use crate::seal::Sealed;
use crate::store::membership_tables;
use crate::store::rows::table_range;
use crate::store::tables::{Directory, RecordName};
pub use estafette_model::NodeState;
use estafette_raft::NodeId;
use estafette_record::format::FORMAT_FIRST;
use estafette_record::{Decode, Encode, as_bytes};
use estafette_types::{AccountId, ShardId};
use std::collections::BTreeMap;

/// The ID of a standalone node.
const SOLE_NODE: NodeId = NodeId(1);

/// The default shard move rate in KiB/s: some ten thousand messages per second.
const SHARD_MOVE_RATE_KIB: u32 = 4 * 1024;

/// The identity and settings of the cluster.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Cluster {
    /// A random ID, which node certificates contain.
    #[cbor(n(0), with = "as_bytes")] pub id: [u8; 16],
    /// The certificate of the cluster CA, in DER.
    #[cbor(n(1), with = "as_bytes")] pub authority_certificate: Vec<u8>,
    /// The CA's key. It is replicated so that any node can admit another.
    #[n(2)] pub authority_key: Sealed,
    /// The replication factor of shards (default 3), limited by the number of nodes.
    #[n(3)] pub replicas: u8,
    /// How long a node may be down before its replicas are replaced (default 10 minutes).
    #[n(4)] pub replace_after_ms: u64,
}

/// A member of the cluster.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ClusterNode {
    /// The node ID.
    #[n(0)] pub id: NodeId,
    /// The advertised mesh address, as `host:port`.
    #[n(1)] pub address: String,
    /// The failure domain. A node with an empty zone is a failure domain of its own.
    #[n(2)] pub zone: String,
    /// The hash of the node's public key.
    #[cbor(n(3), with = "as_bytes")] pub key_hash: [u8; 32],
    /// When the node joined: log time, in milliseconds since the Unix epoch.
    #[n(4)] pub admitted_ms: u64,
    /// Whether replicas may be placed on the node.
    #[n(5)] pub state: NodeState,
}

/// The tombstone of a removed node.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct FormerNode {
    /// The node ID, which is never reused.
    #[n(0)] pub id: NodeId,
    /// The hash of the node's public key, which may not join again.
    #[cbor(n(1), with = "as_bytes")] pub key_hash: [u8; 32],
    /// When the node was removed: log time, in milliseconds since the Unix epoch.
    #[n(2)] pub removed_ms: u64,
}

/// The record of a token that admits one node.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct JoinToken {
    /// The hash of the token's secret.
    #[cbor(n(0), with = "as_bytes")] pub secret_hash: [u8; 32],
    /// The log time at which the token expires, in milliseconds since the Unix epoch.
    #[n(1)] pub expires_ms: u64,
    /// The zone to assign to the joining node.
    #[n(2)] pub zone: Option<String>,
    /// When the token was created: log time, in milliseconds since the Unix epoch.
    #[n(3)] pub created_ms: u64,
    /// The node that joined with the token.
    #[n(4)] pub used_by: Option<NodeId>,
}

impl JoinToken {
    /// A short name for display: the first eight hex digits of the hash.
    pub fn name(&self) -> String {
        token_name(&self.secret_hash)
    }
}

/// The desired replicas of a shard.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Placement {
    /// The shard.
    #[n(0)] pub shard: ShardId,
    /// At least one node, without duplicates.
    #[n(1)] pub replicas: Vec<NodeId>,
    /// False until the shard is first placed. Until then, its only node bootstraps the Raft group.
    #[n(2)] pub bootstrapped: bool,
}

/// A shard move. The account's record names `from` until the cutover.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ShardMove {
    /// The account that is moved.
    #[n(0)] pub account: AccountId,
    /// The source shard.
    #[n(1)] pub from: ShardId,
    /// The target shard.
    #[n(2)] pub to: ShardId,
    /// The start in log time, in milliseconds since the Unix epoch. It also identifies the
    /// shard move, so it is raised where necessary to exceed that of every earlier one.
    #[n(3)] pub started_ms: u64,
}

/// Which accounts the cluster moves by itself.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Rebalancing {
    /// Whether shards with few accounts are filled from those with many.
    #[n(0)] pub automatic: bool,
    /// The shards that are being emptied, and get no new accounts.
    #[n(1)] pub draining: Vec<ShardId>,
}

impl Default for Rebalancing {
    fn default() -> Rebalancing {
        Rebalancing { automatic: true, draining: Vec::new() }
    }
}

/// How long deleted accounts and domains are kept unless an operator says otherwise: 7 days.
const KEEP_DEFAULT_MS: u64 = 7 * 24 * 60 * 60 * 1_000;

/// The settings of the server that have commands of their own.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ClusterOptions {
    /// The active cluster format.
    #[n(0)] pub(crate) format: u32,
    /// In KiB per second.
    #[n(1)] pub(crate) shard_move_rate_kib: u32,
    #[n(2)] pub(crate) rebalancing: Rebalancing,
    #[n(3)] pub(crate) keep_deleted_ms: u64,
    #[cbor(n(4), default)] pub(crate) service_mail: crate::ServiceMail,
    #[n(5)] pub(crate) cold_tier: Option<crate::ColdTierRecord>,
    #[n(6)] pub(crate) repository: Option<crate::KnownRepository>,
    #[n(7)] pub(crate) restore: Option<crate::ClusterRestore>,
    #[n(8)] pub(crate) data_key: Option<crate::KeyId>,
}

impl Default for ClusterOptions {
    fn default() -> ClusterOptions {
        ClusterOptions {
            format: FORMAT_FIRST,
            shard_move_rate_kib: SHARD_MOVE_RATE_KIB,
            rebalancing: Rebalancing::default(),
            keep_deleted_ms: KEEP_DEFAULT_MS,
            service_mail: crate::ServiceMail::default(),
            cold_tier: None,
            repository: None,
            restore: None,
            data_key: None,
        }
    }
}

impl Directory {
    /// The cluster record; `None` on a standalone node.
    pub fn cluster(&self) -> Option<&Cluster> {
        self.cluster.get(&())
    }

    /// The active cluster format.
    pub fn format(&self) -> u32 {
        self.options.format
    }

    /// Which accounts the cluster moves by itself.
    pub fn rebalancing(&self) -> &Rebalancing {
        &self.options.rebalancing
    }

    /// Turns the directory into that of a standalone node, outside any log. Load it again afterwards.
    ///
    /// # Errors
    /// If a row cannot be written.
    pub fn dissolve_cluster(mut self, rows: &mut impl crate::Rows) -> Result<(), crate::Error> {
        self.reset_shard_groups(rows)?;
        membership_tables().try_for_each(|table| rows.delete_range(table_range(table)))?;
        Ok(())
    }

    /// Removes all nodes but `kept`, outside any log. The placements still name them, which shows the shards
    /// that have lost their quorum.
    ///
    /// # Errors
    /// If a row cannot be written.
    pub fn remove_lost_nodes(
        &mut self,
        kept: &[NodeId],
        removed_ms: u64,
        rows: &mut impl crate::Rows,
    ) -> Result<(), crate::Error> {
        // Without a record, the oldest of the remaining nodes would start the shard anew, and empty.
        for (shard, replicas) in self.placements() {
            if self.bootstrap_node(shard).is_some_and(|node| !kept.contains(&node)) {
                self.put(Placement { shard, replicas, bootstrapped: true }.into(), rows)?;
            }
        }
        let lost: Vec<ClusterNode> = self.nodes().filter(|node| !kept.contains(&node.id)).cloned().collect();
        for ClusterNode { id, key_hash, .. } in lost {
            self.remove(&RecordName::Node(id), rows)?;
            self.remove(&RecordName::NodeNames(id), rows)?;
            self.put(FormerNode { id, key_hash, removed_ms }.into(), rows)?;
        }
        Ok(())
    }

    /// All nodes, ordered by ID.
    pub fn nodes(&self) -> impl Iterator<Item = &ClusterNode> {
        self.nodes.values()
    }

    /// Looks up a current member.
    pub fn node(&self, id: NodeId) -> Option<&ClusterNode> {
        self.nodes.get(&id)
    }

    /// Looks up a current member by the hash of its public key.
    pub fn node_with_key(&self, key_hash: &[u8; 32]) -> Option<&ClusterNode> {
        self.nodes().find(|node| node.key_hash == *key_hash)
    }

    /// Looks up a removed node.
    pub fn former_node(&self, id: NodeId) -> Option<&FormerNode> {
        self.former_nodes.get(&id)
    }

    /// Looks up a removed node by the hash of its public key.
    pub fn former_node_with_key(&self, key_hash: &[u8; 32]) -> Option<&FormerNode> {
        self.former_nodes.values().find(|node| node.key_hash == *key_hash)
    }

    /// Looks up a token by the hash of its secret. Used and expired tokens are kept for a week or
    /// more.
    pub fn token(&self, secret_hash: &[u8; 32]) -> Option<&JoinToken> {
        self.join_tokens.get(secret_hash)
    }

    /// All tokens, ordered by hash.
    pub fn tokens(&self) -> impl Iterator<Item = &JoinToken> {
        self.join_tokens.values()
    }

    /// The `started_ms` of the latest shard move, if one is recorded.
    pub fn last_shard_move(&self) -> Option<u64> {
        self.counters.last_shard_move
    }

    /// The desired replicas of a shard. A shard that was never placed is on the oldest node. That
    /// is the node that initialized the cluster, because a node that holds a shard cannot be
    /// removed.
    pub fn placement(&self, shard: ShardId) -> Vec<NodeId> {
        let placed = self.placements.get(&shard).map(|placement| placement.replicas.clone());
        placed.unwrap_or_else(|| vec![self.oldest_node()])
    }

    /// The desired replicas of every shard.
    pub fn placements(&self) -> BTreeMap<ShardId, Vec<NodeId>> {
        self.shards.iter().map(|shard| (*shard, self.placement(*shard))).collect()
    }

    /// The node that bootstraps the shard's Raft group if it has no state for it. `None` once the
    /// shard has been placed: a node without state then waits to be added by the existing members.
    pub fn bootstrap_node(&self, shard: ShardId) -> Option<NodeId> {
        match self.placements.get(&shard) {
            None => Some(self.oldest_node()),
            Some(placement) if placement.bootstrapped => None,
            Some(placement) => placement.replicas.first().copied(),
        }
    }

    fn oldest_node(&self) -> NodeId {
        self.nodes.keys().next().copied().unwrap_or(SOLE_NODE)
    }

    /// All shard moves in progress, ordered by account ID.
    pub fn shard_moves(&self) -> impl Iterator<Item = &ShardMove> {
        self.shard_moves.values()
    }

    /// The shard move of an account, if one is in progress.
    pub fn shard_move_of(&self, account: AccountId) -> Option<&ShardMove> {
        self.shard_moves.get(&account)
    }

    /// The rate limit of all shard moves together, in KiB per second.
    pub fn shard_move_rate_kib(&self) -> u32 {
        self.options.shard_move_rate_kib
    }

    /// A unique `started_ms` for the next shard move. Log time alone is not unique, because it can
    /// stand still.
    pub(crate) fn next_shard_move(&self, time_ms: u64) -> u64 {
        self.counters.last_shard_move.map_or(time_ms, |last| time_ms.max(last.saturating_add(1)))
    }
}

pub(crate) fn token_name(secret_hash: &[u8; 32]) -> String {
    hex::encode(&secret_hash[..4])
}
