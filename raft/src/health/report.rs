//! What a node knows of its own health, and tells its peers with every probe.

use std::fmt;

use estafette_record::{Decode, Encode};

use crate::NodeId;

/// The health of a node, as that node judges it.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct HealthReport {
    /// How fit the node is to lead.
    #[n(0)] pub standing: Standing,
    /// Why the node is not ready, if its health is the reason.
    #[n(1)] pub obstacle: Option<Obstacle>,
    /// The milliseconds that its last write to disk took, or that the present one has taken if that is more.
    #[n(2)] pub disk_latency_ms: u64,
    /// The nodes that have answered none of its probes in time for some seconds, in ascending order.
    #[n(3)] pub cannot_call: Vec<NodeId>,
    /// The nodes that answer its probes, but whose own probes do not arrive, in ascending order.
    #[n(4)] pub not_called_by: Vec<NodeId>,
    /// The active leaders of its groups, in ascending order. The node itself can be one of them.
    #[n(5)] pub followed: Vec<NodeId>,
    /// Whether some node has just answered it quickly, which shows that it is not overloaded itself.
    #[n(6)] pub has_fast_link: bool,
    /// Whether it cannot tell yet if some link works, as after its start. `cannot_call` may then be too short.
    #[n(7)] pub has_doubtful_link: bool,
}

/// How fit a node is to lead. A lower value is better.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(index_only)]
pub enum Standing {
    /// The node takes its share of the leaderships.
    #[default]
    #[n(0)] Well,
    /// The node was impaired or unfit a short time ago. It gets no leadership back.
    #[n(1)] Recovering,
    /// The node has more broken links than another node, and gives way to a better connected one.
    #[n(2)] Impaired,
    /// The node is stopping, its disk is slow or full, its clock is wrong, or it has no working links
    /// with a majority. It gives way to any node that is not unfit.
    #[n(3)] Unfit,
}

/// A state of its health in which a node is not ready.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Obstacle {
    /// The node has been told to stop.
    #[n(0)] Stopping,
    /// Its disk is stalled, or much slower than the disks of a majority.
    #[n(1)] SlowDisk {
        /// See [`HealthReport::disk_latency_ms`].
        #[n(0)] latency_ms: u64,
        /// The median of that figure on the other nodes.
        #[n(1)] peers_ms: u64,
    },
    /// Its clock is far from that of the majority.
    #[n(2)] WrongClock {
        /// The milliseconds by which it is ahead. The value is negative if it is behind.
        #[n(0)] offset_ms: i64,
    },
    /// Its link with the leader of a group is broken in at least one direction.
    #[n(3)] LinkToLeader {
        /// The node that leads the group.
        #[n(0)] leader: NodeId,
    },
}

impl HealthReport {
    /// Whether calls work in both directions between the reporting node and `node`.
    #[must_use]
    pub fn is_linked_with(&self, node: NodeId) -> bool {
        !self.cannot_call.contains(&node) && !self.not_called_by.contains(&node)
    }

    /// Whether the disk is the node's obstacle.
    #[must_use]
    pub fn has_slow_disk(&self) -> bool {
        matches!(self.obstacle, Some(Obstacle::SlowDisk { .. }))
    }

    /// The number of nodes with which the link is broken in at least one direction.
    pub(crate) fn broken_links(&self) -> usize {
        self.cannot_call.len() + self.not_called_by.len()
    }
}

/// A clause about the node, such as "its clock is 10.0 days ahead of the other nodes".
impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Obstacle::Stopping => f.write_str("it is stopping"),
            Obstacle::SlowDisk { latency_ms, peers_ms } => write!(
                f,
                "a write to its disk takes {} or more, against {} on the other nodes",
                Milliseconds(latency_ms),
                Milliseconds(peers_ms)
            ),
            Obstacle::WrongClock { offset_ms } => {
                let direction = if offset_ms > 0 { "ahead of" } else { "behind" };
                let distance = Milliseconds(offset_ms.unsigned_abs());
                write!(f, "its clock is {distance} {direction} the other nodes")
            }
            Obstacle::LinkToLeader { leader } => {
                write!(f, "its link with node {leader}, which leads a group, is broken")
            }
        }
    }
}

/// Shows a duration in the largest unit that it fills, with one decimal.
struct Milliseconds(u64);

impl fmt::Display for Milliseconds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const UNITS: [(u64, &str); 4] =
            [(86_400_000, "days"), (3_600_000, "h"), (60_000, "min"), (1_000, "s")];
        let Some((size, name)) = UNITS.into_iter().find(|(size, _)| self.0 >= *size) else {
            return write!(f, "{} ms", self.0);
        };
        let tenths = self.0.saturating_add(size / 20) / (size / 10);
        write!(f, "{}.{} {name}", tenths / 10, tenths % 10)
    }
}
