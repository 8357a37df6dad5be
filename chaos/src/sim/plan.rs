//! The parameters of a run, derived from its seed before it starts.

use super::disk::Disks;
use super::episode::Kind;
use crate::random::Random;
use estafette_types::ShardId;
use parking_lot::Mutex;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// Replicas of a shard. With three, a cluster survives the loss of one disk.
const REPLICAS: u8 = 3;

/// A change of the set of nodes. A run has at most one, so that it never loses two disks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NodeEvent {
    /// A new node joins.
    Join,
    /// A node leaves while it is still running.
    Leave,
    /// A node leaves while it is still running, and a new one joins.
    Replace,
    /// A node and its disk are lost permanently. The operator removes it, and a new one joins.
    Lose,
}

/// The parameters of one run.
pub(super) struct Plan {
    pub(super) seed: u64,
    /// Nodes at the start. A single node is standalone.
    pub(super) nodes: u64,
    /// The long fault with which the run begins.
    pub(super) episode: Kind,
    pub(super) replicas: u8,
    /// How long the reconciler waits for an unreachable node before it places its shards elsewhere.
    pub(super) replace_after_ms: u64,
    pub(super) node_event: Option<NodeEvent>,
    /// Shards that the reconciler adds for each node; 0 keeps their number.
    pub(super) shards_per_node: u32,
    /// The longest interval between the starts of two shard moves.
    pub(super) move_ms_max: u64,
    pub(super) shards: u32,
    pub(super) clients: u64,
    /// Accounts that mail goes to.
    pub(super) accounts: u32,
    pub(super) load: Duration,
    /// The longest pause between two faults.
    pub(super) calm_ms_max: u64,
    pub(super) think_ms_max: u64,
    pub(super) sync_us_max: u64,
    compact_entries: u64,
    compact_bytes: u64,
    pub(super) keep_entries: u64,
    entries_in_flight: usize,
    max_entry_commands: usize,
    commit_wait_ms: u64,
    recent_bytes: usize,
    pub(super) disks: Arc<Mutex<Disks>>,
}

impl Plan {
    pub(super) fn new(seed: u64, disks: Disks) -> Plan {
        let mut random = Random::new(seed);
        let mut pick = |from: &[u64]| random.pick(from).copied().unwrap_or(1);
        let episode = Kind::of(seed);
        let nodes = if episode.needs_five_nodes() { 5 } else { pick(&[1, 1, 3, 3, 3, 3, 3, 4, 4, 5]) };
        let node_event = match pick(&[0, 1, 2, 3, 4, 5, 6, 7]) {
            _ if nodes == 1 => None,
            // A sixth node would not vote in the control group, which the oracle expects of all.
            0..=2 if nodes == 5 => None,
            0 => Some(NodeEvent::Join),
            1 => Some(NodeEvent::Replace),
            2 => Some(NodeEvent::Lose),
            3 | 4 if nodes > REPLICAS.into() => Some(NodeEvent::Leave),
            _ => None,
        };
        Plan {
            seed,
            nodes,
            episode: if nodes == 1 { Kind::ClockAhead } else { episode },
            replicas: REPLICAS,
            replace_after_ms: pick(&[1_000, 3_000, 600_000]),
            node_event,
            shards_per_node: u32::from(pick(&[0, 0, 0, 0, 0, 1]) == 1),
            move_ms_max: pick(&[1_000, 3_000, 8_000]),
            shards: u32::try_from(pick(&[1, 2, 2])).unwrap_or(1),
            clients: pick(&[2, 4, 8]),
            accounts: u32::try_from(pick(&[1, 3])).unwrap_or(1),
            load: Duration::from_secs(pick(&[8, 15, 25])),
            calm_ms_max: pick(&[400, 1_500, 4_000]),
            think_ms_max: pick(&[50, 200, 500]),
            sync_us_max: pick(&[1_000, 8_000, 30_000]),
            compact_entries: pick(&[5, 20, 100, 50_000]),
            keep_entries: pick(&[0, 1, 10, 100]),
            entries_in_flight: usize::try_from(pick(&[1, 1, 4])).unwrap_or(1),
            max_entry_commands: usize::try_from(pick(&[1, 4, 256])).unwrap_or(1),
            commit_wait_ms: pick(&[0, 2, 100, 100]),
            // The second size holds only a few rows, which exercises eviction.
            recent_bytes: usize::try_from(pick(&[0, 2_000, 1 << 20])).unwrap_or(0),
            compact_bytes: pick(&[4_000, 256 << 20, 256 << 20]),
            disks: Arc::new(Mutex::new(disks)),
        }
    }

    /// The shards at the start.
    pub(super) fn shards(&self) -> Vec<ShardId> {
        (1..=self.shards).map(ShardId).collect()
    }

    pub(super) fn raft_settings(&self, snapshots: &Path) -> estafette_raft::Settings {
        estafette_raft::Settings {
            compact_entries: self.compact_entries,
            compact_bytes: self.compact_bytes,
            keep_entries: self.keep_entries,
            entries_in_flight: self.entries_in_flight,
            max_entry_commands: self.max_entry_commands,
            commit_notify_delay_ms: self.commit_wait_ms,
            row_cache_bytes: self.recent_bytes,
            ..estafette_raft::Settings::new(snapshots)
        }
    }
}
