//! The cold tier, which keeps old mail in object storage: `/cold-tier`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The mode in which the cold tier works.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ColdTierState {
    /// The settings of the node name no bucket.
    #[default]
    Off,
    /// The cluster has not yet reached the bucket, or still has an older cluster format.
    Starting,
    /// Old mail moves to the bucket.
    Active,
    /// All mail is brought back, and stays on the nodes.
    Recalling,
}

impl ColdTierState {
    /// The name in JSON.
    pub fn as_str(self) -> &'static str {
        match self {
            ColdTierState::Off => "off",
            ColdTierState::Starting => "starting",
            ColdTierState::Active => "active",
            ColdTierState::Recalling => "recalling",
        }
    }
}

/// The cold tier of the whole cluster. The counts and sizes are the sums over `shards`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ColdTierStatus {
    /// The mode in which the tier works.
    pub state: ColdTierState,
    /// The prefix of this cluster's objects, as `s3://BUCKET/PREFIX/ID`.
    pub location: Option<String>,
    /// The setting `cold_tier.move_after`, in milliseconds.
    pub move_after_ms: u64,
    /// The number of the latest request for a pass. It is served once every shard has reached it.
    pub request: u64,
    /// The number of messages in the bucket.
    pub messages: u64,
    /// The size of these messages before compression.
    pub message_bytes: u64,
    /// The number of packs in the bucket.
    pub packs: u64,
    /// The size of these packs.
    pub bucket_bytes: u64,
    /// The number of messages in missing or damaged packs that could not be repaired.
    pub unreadable_messages: u64,
    /// Every shard of the cluster.
    pub shards: Vec<ColdShard>,
    /// The problems of all nodes and shards, in English.
    pub problems: Vec<String>,
}

/// The cold tier of one shard, as of the last pass of its leader.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ColdShard {
    /// The number of the shard.
    pub shard: u32,
    /// The ID of the leader, if one has reported.
    pub node: Option<u64>,
    /// The request that the last finished pass has served; 0 before the first pass.
    pub request: u64,
    /// Whether a pass is in progress.
    pub running: bool,
    /// The end of the last pass, in milliseconds since the Unix epoch.
    pub finished_ms: Option<u64>,
    /// The number of messages in the bucket.
    pub messages: u64,
    /// The size of these messages before compression.
    pub message_bytes: u64,
    /// The number of packs in the bucket.
    pub packs: u64,
    /// The size of these packs.
    pub bucket_bytes: u64,
    /// The number of messages in missing or damaged packs that could not be repaired.
    pub unreadable_messages: u64,
    /// The number of messages that are old enough to move, but must stay on the nodes.
    pub kept_messages: u64,
    /// The problems of the last pass, in English.
    pub problems: Vec<String>,
}

/// The body of `POST /cold-tier/run`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ColdTierRun {
    /// Whether the pass also reads and verifies every pack.
    pub verify: bool,
}
