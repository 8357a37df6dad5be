//! The identifiers of groups and nodes.

use std::fmt;

use estafette_record::{Decode, Encode};
use serde::{Deserialize, Serialize};

/// The ID of a Raft group, which has one log and one state machine. IDs are never reused.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, Encode, Decode,
)]
#[cbor(transparent)]
pub struct GroupId(pub u32);

/// The ID of the first shard group. Lower IDs are for groups that exist once per cluster.
const FIRST_SHARD: u32 = 16;

impl GroupId {
    /// The group for the directory, the cluster membership and the shard map.
    pub const CONTROL: Self = Self(0);
    /// The group for shared anti-abuse state: the greylist, reputation and rate counters.
    pub const SHARED_STATE: Self = Self(1);

    /// Returns the group of a shard. Shard numbers above `u32::MAX - 17` all map to the last ID,
    /// which is unused.
    #[must_use]
    pub const fn shard(shard: u32) -> Self {
        Self(FIRST_SHARD.saturating_add(shard))
    }
}

impl fmt::Display for GroupId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            0 => f.write_str("control"),
            1 => f.write_str("shared-state"),
            other if other >= FIRST_SHARD => write!(f, "shard-{}", other - FIRST_SHARD),
            other => write!(f, "group-{other}"),
        }
    }
}

/// The ID of a node in the cluster. IDs are never reused.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, Encode, Decode,
)]
#[cbor(transparent)]
pub struct NodeId(pub u64);

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
