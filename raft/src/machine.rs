//! The interface of a replicated state machine, and the proposals that it applies.

use std::ops::Range;

use bytes::Bytes;
use estafette_storage::{BlobHash, Family, NewBlob, Read, Store, Transaction};

use crate::Subject;
use crate::settings::SMALL_BYTES;

/// The inputs of a command that are identical on all replicas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Context {
    /// The time at which the leader created the entry, in milliseconds since the Unix epoch. It
    /// decreases along the log only by [`Machine::rewind`].
    pub time_ms: u64,
    /// Whether `time_ms` is not confirmed. No data may then be dropped for its age, but credentials
    /// still expire (decision 149).
    pub time_in_doubt: bool,
    /// The index of the entry in the group's log.
    pub index: u64,
    /// The position of the command within its entry, starting at 0.
    pub ordinal: u32,
    /// Random bytes that are unique to this command. The seeds within one entry are correlated, so
    /// hash them where that matters.
    pub seed: [u8; 16],
}

impl Context {
    /// Builds the context of one command, deriving its seed from the entry's seed and the ordinal.
    pub(crate) fn new(time_ms: u64, index: u64, ordinal: u32, entry_seed: [u8; 16]) -> Self {
        /// The step is odd, so that different ordinals yield different seeds.
        const STEP: u128 = 0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835;
        let moved = u128::from_le_bytes(entry_seed).wrapping_add(STEP.wrapping_mul(u128::from(ordinal)));
        Self { time_ms, time_in_doubt: false, index, ordinal, seed: moved.to_le_bytes() }
    }
}

/// A deterministic state machine that keeps its whole state in rows of the store.
pub trait Machine: Send + 'static {
    /// Applies one command and returns its response. The result may depend only on `context`, the
    /// command and the rows. All writes must go through `tx`.
    ///
    /// To reject a command, undo its writes with [`Transaction::rollback_to`] and return an `Ok`
    /// response that says so. The command's blobs are held only until the entry is applied, so add
    /// a reference to each blob that must be kept.
    ///
    /// # Errors
    /// An error of the disk stops the group. After any other error, or a panic, the transaction is
    /// dropped and [`Machine::load`] is called. The command is set aside if all voters fail on it.
    fn apply(
        &mut self,
        context: &Context,
        command: &[u8],
        blobs: &[BlobHash],
        tx: &mut Transaction,
    ) -> Result<Bytes, MachineError>;

    /// Whether applying `command` takes about a millisecond at most, whatever the rows hold. Any other
    /// command is applied on a thread that no other group waits for, which costs a switch of threads.
    /// Only commands of at most 16 KiB are asked about.
    fn is_brief(&self, _command: &[u8]) -> bool {
        false
    }

    /// Describes a command. It is called only after a failure, and while a command is set aside.
    fn subject(&self, _command: &[u8], _rows: &dyn Read) -> Subject {
        Subject::default()
    }

    /// Returns an empty machine that can apply `command` and shares nothing with this one. The leader
    /// loads it, and tries a command on it that resembles a failed one. With `None`, each repetition
    /// enters the log and is set aside.
    fn scratch(&self, _command: &[u8]) -> Option<Box<dyn Machine>> {
        None
    }

    /// Called when the log's time has been set back to `time_ms`, after it had run ahead. Moves the times
    /// in the rows that are later to `time_ms`, where they would delay something. Returns whether it has
    /// stopped at a limit, and must be called again.
    ///
    /// # Errors
    /// Any error is fatal for the group.
    fn rewind(&mut self, _time_ms: u64, _tx: &mut Transaction) -> Result<bool, MachineError> {
        Ok(false)
    }

    /// Called after the transaction of the preceding commands has been written. Implementations
    /// publish views and wake watchers here.
    fn written(&mut self) {}

    /// Returns the key ranges that hold the whole state. Snapshots and checksums cover exactly
    /// these.
    fn ranges(&self) -> Vec<(Family, Range<Vec<u8>>)>;

    /// Returns the means to rebuild blob reference counts after a snapshot is installed, or `None`
    /// if the state machine never refers to blobs.
    fn references(&self) -> Option<References> {
        None
    }

    /// Replaces all in-memory state with that of the rows: at startup, after a snapshot is installed,
    /// and after a failed command, which may have left it half changed.
    ///
    /// # Errors
    /// Any error is fatal for the group.
    fn load(&mut self, rows: &dyn Read) -> Result<(), MachineError>;
}

/// Describes how to enumerate the blob references in a state machine's rows.
pub struct References {
    /// The scope in which the references are counted.
    pub scope: u32,
    /// Reports the hash and length of a blob once for every reference to it.
    pub walk: Walk,
}

/// The type of [`References::walk`].
pub type Walk =
    Box<dyn Fn(&dyn Read, &mut dyn FnMut(BlobHash, u64)) -> Result<(), MachineError> + Send + Sync>;

impl std::fmt::Debug for References {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "References(scope {})", self.scope)
    }
}

/// An error of a state machine.
#[derive(Debug, thiserror::Error)]
pub enum MachineError {
    /// The store could not be read or written.
    #[error(transparent)]
    Storage(#[from] estafette_storage::Error),
    /// A row that the state machine wrote cannot be decoded.
    #[error("cannot decode row {} of {family:?}: damaged, or written by a newer version", hex::encode(key))]
    BadRow {
        /// The column family of the row.
        family: Family,
        /// The key of the row.
        key: Vec<u8>,
    },
    /// A command in the log cannot be decoded.
    #[error("cannot decode a command with tag {tag}: damaged, or written by a newer version")]
    BadCommand {
        /// The command's first byte.
        tag: u8,
    },
    /// The rows are inconsistent. The text names the violated invariant.
    #[error("inconsistent rows: {0}")]
    Inconsistent(&'static str),
    /// The state machine panicked, which is a bug.
    #[error("panic in the state machine; report this as a bug")]
    Panicked,
}

/// One command for a group's state machine, with the blobs that it refers to.
#[derive(Clone, Debug, Default)]
pub struct Proposal {
    /// The command in the state machine's own encoding.
    pub command: Bytes,
    /// The blobs to store in the same write as the log entry. They are held until the entry is
    /// applied.
    pub blobs: Vec<NewBlob>,
}

/// The most bytes that a request packs or unpacks on its own thread, which also serves other sessions.
pub(crate) const PACKED_IN_PLACE_BYTES: u64 = 128 << 10;

impl Proposal {
    /// Packs the blobs on the node that proposes them, before they reach the log or a peer.
    pub(crate) async fn pack(&self, store: &Store) {
        if self.blobs.iter().map(NewBlob::bytes_to_pack).sum::<u64>() <= PACKED_IN_PLACE_BYTES {
            return self.blobs.iter().for_each(NewBlob::pack);
        }
        let blobs = self.blobs.clone();
        // If the work is cancelled, the blobs are packed when they are first needed.
        let _ = crate::blocking(store, move || blobs.iter().for_each(NewBlob::pack)).await;
    }

    /// Returns whether the proposal is small enough to be accepted on a nearly full disk.
    pub(crate) fn is_small(&self) -> bool {
        self.blobs.is_empty() && self.command.len() <= SMALL_BYTES
    }

    /// Returns the bytes that the proposal adds to a write.
    pub(crate) fn bytes(&self) -> usize {
        let blobs = self.blobs.iter().map(NewBlob::memory_bytes).sum::<usize>();
        self.command.len().saturating_add(blobs)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_of_one_entry_differ() {
        let seeds: std::collections::HashSet<_> =
            (0..10_000).map(|ordinal| Context::new(1, 2, ordinal, [7; 16]).seed).collect();
        assert_eq!(seeds.len(), 10_000);
        assert_eq!(Context::new(1, 2, 0, [7; 16]).seed, [7; 16]);
    }
}
