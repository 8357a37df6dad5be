//! The errors of this crate and their classification.

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use crate::{GroupId, MachineError, NodeId};

/// Classifies an [`Error`] by the action that it requires.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Class {
    /// The request is invalid. A retry will fail again.
    Caller,
    /// A retry may succeed, later or on another node.
    Transient,
    /// The group or node has stopped, and an operator must intervene.
    Fatal,
}

/// An error of a Raft group or node.
#[derive(Clone, Debug, thiserror::Error)]
pub enum Error {
    /// Another node is the leader, or there is no leader. Nothing was proposed.
    #[error("this node is not the leader of {group}")]
    NotLeader {
        /// The affected group.
        group: GroupId,
        /// The current leader, if known.
        leader: Option<NodeId>,
    },
    /// The group is closed, the node is shutting down, or no leader responded in time. Nothing was
    /// proposed.
    #[error("the Raft group {group} is unavailable; it may lack a leader or a quorum")]
    Unavailable {
        /// The affected group.
        group: GroupId,
    },
    /// Leadership or the connection was lost while a proposal was in flight, or this replica has not
    /// applied it in time. The caller must treat its outcome as unknown.
    #[error("{group} was interrupted; the outcome of the proposal is unknown")]
    Interrupted {
        /// The affected group.
        group: GroupId,
    },
    /// The disk is nearly full, so a proposal with blobs or a large command was rejected. Nothing
    /// was written.
    #[error("the disk is nearly full")]
    Full,
    /// The state machine fails on the command. It was set aside, or refused because it repeats a
    /// failure. It had no effect, and an immediate retry will fail too.
    #[error("{group} cannot apply this command; see `estafette cluster failed-commands list`")]
    SetAside {
        /// The affected group.
        group: GroupId,
    },
    /// An operator's order about a failed command does not fit the state of the group.
    #[error("{group}: {reason}")]
    Declined {
        /// The affected group.
        group: GroupId,
        /// A human-readable reason.
        reason: &'static str,
    },
    /// The command exceeds the size limit.
    #[error("command of {bytes} bytes exceeds the limit of {limit} bytes")]
    TooLarge {
        /// The size of the command in bytes.
        bytes: usize,
        /// The limit in bytes.
        limit: usize,
    },
    /// A membership change failed.
    #[error("{group}: membership change failed: {reason}")]
    Members {
        /// The affected group.
        group: GroupId,
        /// A human-readable reason.
        reason: String,
    },
    /// The group is already open on this node.
    #[error("{group} is already open")]
    AlreadyOpen {
        /// The affected group.
        group: GroupId,
    },
    /// The data directory belongs to another node.
    #[error("this data directory belongs to node {found}, not to node {given}")]
    OtherNode {
        /// The node ID recorded in the data directory.
        found: NodeId,
        /// The node ID that the caller gave.
        given: NodeId,
    },
    /// The log has lost entries that this node acknowledged.
    #[error(
        "{group}: the log on this disk ends at index {found}, but index {acknowledged} had been acknowledged: \
         {} entries are lost. In a cluster, empty the data directory and rejoin. Otherwise restore \
         a backup", acknowledged - found
    )]
    LogBehind {
        /// The affected group.
        group: GroupId,
        /// The last index in the log.
        found: u64,
        /// The last index that was acknowledged.
        acknowledged: u64,
    },
    /// The stored vote is older than one that this node acknowledged.
    #[error(
        "{group}: the stored vote has term {found_term}, but term {acknowledged_term} had been \
         acknowledged: the last writes are lost. In a cluster, empty the data directory and rejoin. \
         Otherwise restore a backup"
    )]
    VoteBehind {
        /// The affected group.
        group: GroupId,
        /// The term of the stored vote.
        found_term: u64,
        /// The term of the acknowledged vote.
        acknowledged_term: u64,
    },
    /// The log has a gap.
    #[error("{group}: log entry {index} is missing; restore the data directory from a backup")]
    Hole {
        /// The affected group.
        group: GroupId,
        /// Index of the missing entry.
        index: u64,
    },
    /// A log entry or a row of log metadata cannot be decoded.
    #[error("{group}: cannot decode a log record (index {index:?}): damaged, or written by a newer version")]
    Undecodable {
        /// The affected group.
        group: GroupId,
        /// The index of the entry, or `None` for metadata.
        index: Option<u64>,
    },
    /// An operation would have broken a safety rule of Raft. It was not carried out.
    #[error("{group} stopped to protect its data: {violation}. Restart the node, and report this as a bug")]
    Invariant {
        /// The group that stopped.
        group: GroupId,
        /// The operation that was refused, with the indexes or terms involved.
        violation: Arc<str>,
    },
    /// The store cannot read or write.
    #[error("storage: {0}")]
    Storage(#[source] Arc<estafette_storage::Error>),
    /// The group's state machine failed outside a command.
    #[error("{group}: the state machine failed at log index {index}: {cause}")]
    Machine {
        /// The affected group.
        group: GroupId,
        /// The index of the entry being applied, or 0 during loading.
        index: u64,
        /// The underlying error.
        #[source]
        cause: Arc<MachineError>,
    },
    /// A snapshot could not be written or read.
    #[error("snapshot {}: {cause}", path.display())]
    Snapshot {
        /// The snapshot file.
        path: PathBuf,
        /// The underlying error.
        #[source]
        cause: Arc<SnapshotError>,
    },
    /// openraft rejected its configuration or stopped.
    #[error("{group} has stopped: {cause}")]
    Stopped {
        /// The affected group.
        group: GroupId,
        /// The error that openraft reported.
        #[source]
        cause: Arc<dyn std::error::Error + Send + Sync>,
    },
}

/// An error in reading or writing a snapshot file.
#[derive(Debug, thiserror::Error)]
pub enum SnapshotError {
    /// An I/O error.
    #[error(transparent)]
    Io(#[from] std::io::Error),
    /// The file is not a snapshot, or has a newer format.
    #[error("unsupported snapshot format")]
    Format,
    /// The file is truncated, inconsistent, or fails its checksum.
    #[error("damaged: {0}")]
    Damaged(&'static str),
    /// The snapshot belongs to another group.
    #[error("belongs to {found}, not to {wanted}")]
    OtherGroup {
        /// The group named in the file.
        found: GroupId,
        /// The group that was to install the snapshot.
        wanted: GroupId,
    },
}

impl Error {
    /// Returns the class of this error.
    #[must_use]
    pub fn class(&self) -> Class {
        match self {
            Self::NotLeader { .. }
            | Self::Unavailable { .. }
            | Self::Interrupted { .. }
            | Self::Members { .. }
            | Self::SetAside { .. }
            | Self::Full => Class::Transient,
            Self::TooLarge { .. }
            | Self::AlreadyOpen { .. }
            | Self::Declined { .. }
            | Self::OtherNode { .. } => Class::Caller,
            Self::LogBehind { .. }
            | Self::VoteBehind { .. }
            | Self::Hole { .. }
            | Self::Undecodable { .. }
            | Self::Invariant { .. }
            | Self::Storage(_)
            | Self::Machine { .. }
            | Self::Snapshot { .. }
            | Self::Stopped { .. } => Class::Fatal,
        }
    }

    /// Returns whether the group or the node has stopped.
    #[must_use]
    pub fn is_fatal(&self) -> bool {
        self.class() == Class::Fatal
    }

    /// Returns whether the command itself fails. A caller must split or drop a batch that gets this error.
    #[must_use]
    pub fn is_set_aside(&self) -> bool {
        matches!(self, Self::SetAside { .. })
    }

    pub(crate) fn snapshot(path: &std::path::Path, cause: impl Into<SnapshotError>) -> Self {
        Self::Snapshot { path: path.to_owned(), cause: Arc::new(cause.into()) }
    }
}

impl From<estafette_storage::Error> for Error {
    fn from(cause: estafette_storage::Error) -> Self {
        match cause {
            estafette_storage::Error::Full { .. } => Self::Full,
            cause => Self::Storage(Arc::new(cause)),
        }
    }
}

/// openraft's storage traits report errors as `io::Error`.
impl From<Error> for std::io::Error {
    fn from(error: Error) -> Self {
        Self::other(error)
    }
}

/// The first fatal error of a group, shared with all callers.
#[derive(Clone, Debug, Default)]
pub(crate) struct Fault(Arc<OnceLock<Error>>);

impl Fault {
    /// Records `error` if it is the first, and converts it for openraft.
    pub(crate) fn raise(&self, error: Error) -> std::io::Error {
        if self.0.set(error.clone()).is_ok() {
            tracing::error!(%error, "Raft group stopped");
        }
        error.into()
    }

    pub(crate) fn seen(&self) -> Option<Error> {
        self.0.get().cloned()
    }
}
