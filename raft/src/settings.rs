//! The settings and limits of a node's Raft groups.

use std::path::PathBuf;
use std::time::Duration;

use crate::GroupId;

/// The settings of a [`crate::Node`]. All but the snapshot directory have defaults.
#[derive(Clone, Debug)]
pub struct Settings {
    /// The directory for snapshot files. It is created on first use.
    pub snapshots: PathBuf,
    /// The maximum number of commands in one log entry.
    pub max_entry_commands: usize,
    /// The maximum size of one log entry, including blobs. A larger proposal gets an entry of its
    /// own.
    pub max_entry_bytes: usize,
    /// The maximum size of one command, excluding blobs. It must fit into a frame of the mesh together
    /// with a batch of other entries.
    pub max_command_bytes: usize,
    /// The maximum number of uncommitted entries per group.
    pub entries_in_flight: usize,
    /// The maximum number of entries per group whose callers have no response yet.
    pub entries_unanswered: usize,
    /// Group commit: the longest delay for batching proposals into one log entry, in milliseconds.
    /// 0 disables it. It is capped at [`BATCH_DELAY_MS_MAX`], and ignored if `entries_in_flight`
    /// exceeds 1.
    pub batch_delay_ms: u64,
    /// How long the commit notification of a shard waits to piggyback on entries, in milliseconds. 0
    /// disables the delay. It is skipped while a reader on a follower waits for the commit.
    pub commit_notify_delay_ms: u64,
    /// The capacity of each group's proposal queue. Further callers wait.
    pub queue: usize,
    /// The log is compacted after this many entries have been appended.
    pub compact_entries: u64,
    /// The log is compacted after this many bytes have been appended, excluding blobs.
    pub compact_bytes: u64,
    /// The number of entries kept after compaction, so that a slightly lagging replica needs no
    /// snapshot. Fewer are kept if they would exceed `compact_bytes`.
    pub keep_entries: u64,
    /// The size of each group's row cache in bytes. 0 disables the cache.
    pub row_cache_bytes: usize,
    /// The heartbeat interval in milliseconds. A group with a single member has no timer.
    pub heartbeat_ms: u64,
    /// How long a proposal waits for a leader, in milliseconds.
    pub propose_wait_ms: u64,
    /// The timeout of a read barrier (ReadIndex) in milliseconds.
    pub read_index_timeout_ms: u64,
    /// Whether to start although acknowledged log entries or votes are lost. This is a last resort
    /// when there is no backup.
    pub accept_loss: bool,
    /// A failpoint for tests that run several nodes in one process: on this node, a command that
    /// contains one of these byte strings panics after it has made its changes.
    pub failing_markers: Vec<[u8; 8]>,
}

impl Settings {
    /// Returns the default settings with the given snapshot directory.
    #[must_use]
    pub fn new(snapshots: impl Into<PathBuf>) -> Self {
        Self {
            snapshots: snapshots.into(),
            max_entry_commands: 256,
            max_entry_bytes: 8 << 20,
            max_command_bytes: 24 << 20,
            entries_in_flight: 1,
            entries_unanswered: 8,
            batch_delay_ms: 1,
            commit_notify_delay_ms: 100,
            queue: 4096,
            compact_entries: 50_000,
            compact_bytes: 256 << 20,
            keep_entries: 1_000,
            row_cache_bytes: 1 << 20,
            heartbeat_ms: 500,
            propose_wait_ms: 8_000,
            read_index_timeout_ms: 2_000,
            accept_loss: false,
            failing_markers: Vec::new(),
        }
    }

    /// Returns how long a commit notification of `group` waits to piggyback on entries.
    pub(crate) fn commit_notify_delay(&self, group: GroupId) -> Duration {
        let delay = Duration::from_millis(self.commit_notify_delay_ms);
        let is_shard = ![GroupId::CONTROL, GroupId::SHARED_STATE].contains(&group);
        if is_shard { delay } else { delay.min(PROMPT_NOTIFY_DELAY_MAX) }
    }
}

/// The upper limit of [`Settings::batch_delay_ms`], far below any client's timeout.
pub const BATCH_DELAY_MS_MAX: u64 = 1_000;
/// The recommended upper limit of [`Settings::commit_notify_delay_ms`], well below the timeout of a
/// read barrier.
pub const COMMIT_NOTIFY_DELAY_MS_MAX: u64 = 100;
/// The longest delay of a commit notification in the control and shared-state groups, whose state is
/// mostly read without a barrier.
const PROMPT_NOTIFY_DELAY_MAX: Duration = Duration::from_millis(2);
/// The maximum bytes of entries in one read from the store.
pub(crate) const READ_BYTES: usize = 4 << 20;
/// The maximum number of entries in one read from the store.
pub(crate) const READ_ENTRIES: u64 = 256;
/// An apply transaction ends after this many commands.
pub(crate) const ROUND_COMMANDS: usize = 1024;
/// An apply transaction ends after this many bytes of commands.
pub(crate) const ROUND_BYTES: usize = 16 << 20;
/// The size of the largest command that can be [brief](crate::Machine::is_brief).
pub(crate) const BRIEF_COMMAND_BYTES: usize = 16 << 10;
/// The time for which a round applies brief commands before it leaves the threads of Raft.
pub(crate) const ROUND_SLICE: Duration = Duration::from_millis(5);
/// The size above which durable but unapplied entries are evicted from the log cache.
pub(crate) const LOG_CACHE_BYTES: usize = 64 << 20;
/// The largest command without blobs that is accepted on a nearly full disk. It must allow deleting
/// a long list of messages.
pub(crate) const SMALL_BYTES: usize = 1 << 20;
/// The interval between write attempts while the disk is full.
pub(crate) const SPACE_RETRY_INTERVAL: Duration = Duration::from_millis(50);
