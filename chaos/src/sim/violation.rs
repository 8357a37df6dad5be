//! The invariant violations that the simulation reports.

use serde::{Deserialize, Serialize};
use std::fmt;

/// An invariant. Each variant is named after its violation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Rule {
    /// Acknowledged data exists.
    Lost,
    /// The blob of an acknowledged message is on a quorum.
    NotReplicated,
    /// No message is duplicated.
    Doubled,
    /// Rejected, deleted and unsent data does not exist.
    Unwanted,
    /// Every byte is as it was sent.
    Damaged,
    /// A UID is never reused.
    UidReused,
    /// UIDVALIDITY never changes.
    UidValidity,
    /// UIDNEXT and HIGHESTMODSEQ never decrease.
    WentBack,
    /// A change gets a new ModSeq.
    NoNewModSeq,
    /// A linearizable read sees everything reported to any client before it.
    Stale,
    /// Acknowledged flags persist.
    FlagLost,
    /// The changes since any state that a client has seen lead to the current state, on every node.
    ChangeMissed,
    /// All replicas are equal.
    ReplicasDiffer,
    /// Rows and references are consistent.
    Inconsistent,
    /// An account is live in the shard that the directory names, and in no other.
    Misplaced,
    /// The cluster reaches its placement, shard moves end, and missing blobs arrive.
    NoConvergence,
    /// A snapshot lets a follower catch up, and is not sent again and again.
    Livelock,
    /// A node restarts after any crash.
    NoStart,
    /// All Raft groups serve again after the faults have ended.
    NoService,
    /// While one fault lasts, the nodes that it does not concern are ready.
    NotReady,
    /// While one fault lasts, a ready node serves every account that has a quorum.
    NotServed,
    /// Leaders change only at the beginning of a fault, and not at all if it concerns all nodes alike.
    LeaderFlaps,
    /// A node gives up its leaderships while its disk, its network or its clock is faulty.
    UnfitLeader,
    /// A wrong clock dates no mail, and causes no purge.
    WrongTime,
    /// No component fails permanently.
    Fatal,
    /// The same seed gives the same run.
    NotReproducible,
}

/// A violation of an invariant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Violation {
    pub(super) rule: Rule,
    pub(super) what: String,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}: {}", self.rule, self.what)
    }
}
