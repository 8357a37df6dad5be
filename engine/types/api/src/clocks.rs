//! The clocks of the nodes and the times of the Raft groups: `/cluster/time`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The clocks of the nodes that respond.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ClusterTime {
    /// The clocks, in the order of the node IDs.
    pub nodes: Vec<NodeClock>,
    /// The nodes that did not respond, or that run a version which does not compare clocks.
    pub silent: Vec<u64>,
}

/// The wall clock of one node, as that node judges it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct NodeClock {
    /// The node ID.
    pub node: u64,
    /// The time that the clock shows, in milliseconds since the Unix epoch.
    pub time_ms: u64,
    /// The judgement. The node purges and expires nothing unless it is `confirmed`.
    pub state: ClockState,
    /// The milliseconds by which the clock is ahead of the other nodes or, after a jump, of the last
    /// confirmed time. It is negative for a clock that is behind, and 0 for one that is not in doubt.
    pub offset_ms: i64,
    /// After a jump, the milliseconds until the clock is believed without a confirmation.
    pub remaining_ms: Option<u64>,
    /// The Raft groups on this node whose time has run ahead.
    pub groups_ahead: Vec<GroupAhead>,
}

/// A node's judgement of its clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ClockState {
    /// A majority agrees with the clock, or it has not jumped since it was last believed.
    Confirmed,
    /// The node waits for the clocks of the other nodes, after its start or a jump.
    Comparing,
    /// The clock is far from those of the other nodes. The node does not lead, and defers mail.
    Wrong,
    /// The clock is far from that of another node, and no majority tells which one is right.
    Disputed,
    /// The clock has jumped, and no other node can judge it.
    Jumped,
}

impl ClockState {
    /// The name in JSON.
    pub fn as_str(self) -> &'static str {
        match self {
            ClockState::Confirmed => "confirmed",
            ClockState::Comparing => "comparing",
            ClockState::Wrong => "wrong",
            ClockState::Disputed => "disputed",
            ClockState::Jumped => "jumped",
        }
    }
}

/// A Raft group whose time is more than a minute ahead.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct GroupAhead {
    /// The name of the group, such as `shard-1`.
    pub group: String,
    /// The time of the group, in milliseconds since the Unix epoch.
    pub time_ms: u64,
}
