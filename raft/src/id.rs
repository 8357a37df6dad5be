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
/// The position of a shard's generation in the ID of its group.
const GENERATION_SHIFT: u32 = 20;

impl GroupId {
    /// The group for the directory, the cluster membership and the shard map.
    pub const CONTROL: Self = Self(0);
    /// The group for shared anti-abuse state: the greylist, reputation and rate counters.
    pub const SHARED_STATE: Self = Self(1);

    /// The highest generation of a shard.
    pub const GENERATION_MAX: u16 = 2047;

    /// Returns the first group of a shard. A shard gets another one whenever it is rebuilt, so a
    /// server must ask its directory instead. Shard numbers must be below one million.
    #[must_use]
    pub const fn shard(shard: u32) -> Self {
        Self(FIRST_SHARD.saturating_add(shard))
    }

    /// Returns the group of a shard that has been rebuilt `generation` times.
    #[must_use]
    pub fn shard_in_generation(shard: u32, generation: u16) -> Self {
        Self(Self::shard(shard).0 | (u32::from(generation) << GENERATION_SHIFT))
    }

    /// Returns the number of the group's shard; `None` for a group that exists once per cluster.
    #[must_use]
    pub const fn shard_number(self) -> Option<u32> {
        (self.0 % (1 << GENERATION_SHIFT)).checked_sub(FIRST_SHARD)
    }
}

/// All generations of a shard have the same name.
impl fmt::Display for GroupId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (*self, self.shard_number()) {
            (Self::CONTROL, _) => f.write_str("control"),
            (Self::SHARED_STATE, _) => f.write_str("shared-state"),
            (_, Some(shard)) => write!(f, "shard-{shard}"),
            (Self(other), None) => write!(f, "group-{other}"),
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
