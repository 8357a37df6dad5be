//! The errors of the store, and which of them are fatal.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::blob::BlobHash;

/// An error of the store. It is cheap to clone, because one failed fsync is reported to many
/// callers.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The disk is full. Nothing was written, and the operation can be retried.
    #[error("the disk is full: {} MiB free, {} MiB needed", free_bytes >> 20, needed_bytes >> 20)]
    Full {
        /// The free space in bytes.
        free_bytes: u64,
        /// The free space that the operation requires, in bytes.
        needed_bytes: u64,
    },
    /// The spool has reached its size limit. The operation can be retried.
    #[error("the spool is full: {} MiB in use, the limit is {} MiB", bytes >> 20, most_bytes >> 20)]
    Busy {
        /// The current size of the spool in bytes.
        bytes: u64,
        /// The limit in bytes.
        most_bytes: u64,
    },
    /// A write or fsync has failed. The store rejects all writes until the process restarts.
    #[error("the store is read-only after a failed write: {reason}")]
    Failed {
        /// The first failure.
        reason: Arc<str>,
    },
    /// Stored data fails its checksum or is inconsistent. This error is fatal.
    #[error("damaged data in {location}: {reason}")]
    Damaged {
        /// The affected file, directory, row or blob.
        location: Arc<str>,
        /// A description of the corruption.
        reason: Arc<str>,
    },
    /// A blob has not been fetched yet, or has been deleted. This error is transient.
    #[error("blob {hash} is missing on this node")]
    Missing {
        /// The hash of the blob.
        hash: BlobHash,
    },
    /// The store has lost acknowledged commits. This error is fatal for a standalone node.
    #[error(
        "the store in {dir} ends at commit {found}, but commit {expected} was acknowledged: {reason}. Nothing \
         was changed. Restore a backup, or replace the node if it belongs to a cluster"
    )]
    Behind {
        /// The data directory.
        dir: PathBuf,
        /// The number of the last acknowledged commit.
        expected: u64,
        /// The number of the last commit on disk.
        found: u64,
        /// The defect in the write-ahead log, and its position.
        reason: Arc<str>,
    },
    /// Another process has the data directory open.
    #[error("the data directory {dir} is in use by another process")]
    Locked {
        /// The data directory.
        dir: PathBuf,
    },
    /// A newer version of the program wrote the data directory.
    #[error("the data directory {dir} has format {found}, but this version supports only up to {known}")]
    NewerFormat {
        /// The data directory.
        dir: PathBuf,
        /// The format version of the data directory.
        found: u32,
        /// The newest format version that this build supports.
        known: u32,
    },
    /// An earlier version of the program wrote the data directory, and there is no conversion.
    #[error(
        "the data directory {dir} has format {found}, but this version needs format {known} and cannot \
         convert it; run the earlier version on it, and copy the mail over IMAP to a new data directory"
    )]
    OlderFormat {
        /// The data directory.
        dir: PathBuf,
        /// The format version of the data directory.
        found: u32,
        /// The format version that this build supports.
        known: u32,
    },
    /// A file in the data directory cannot be read or written. This error is fatal.
    #[error("{path}: {source}")]
    Io {
        /// The affected file.
        path: PathBuf,
        /// The error from the operating system.
        source: Arc<std::io::Error>,
    },
    /// Any other RocksDB error. This error is fatal.
    #[error("database: {reason}")]
    Database {
        /// RocksDB's error message.
        reason: Arc<str>,
    },
    /// The caller submitted an invalid write.
    #[error("invalid batch: {reason}")]
    Invalid {
        /// The violated requirement.
        reason: &'static str,
    },
    /// Deleted data may still be in a file. The operation can be retried.
    #[error("deleted data is still in the files of the store: {reason}")]
    NotWiped {
        /// The obstacle.
        reason: &'static str,
    },
    /// The system's random number generator failed. This error is transient.
    #[error("the system's random number generator failed")]
    Random,
    /// The store is being closed.
    #[error("the store is closed")]
    Closed,
}

impl Error {
    /// Returns whether an operator must intervene before a retry can succeed.
    #[must_use]
    pub fn is_fatal(&self) -> bool {
        !matches!(
            self,
            Error::Full { .. }
                | Error::Busy { .. }
                | Error::Missing { .. }
                | Error::Invalid { .. }
                | Error::NotWiped { .. }
                | Error::Random
                | Error::Closed
        )
    }

    /// Returns the blob that is missing or corrupt on this node, if that is the cause.
    #[must_use]
    pub fn unreadable_blob(&self) -> Option<BlobHash> {
        match self {
            Error::Missing { hash } => Some(*hash),
            Error::Damaged { location, .. } => {
                BlobHash::from_slice(&hex::decode(location.strip_prefix("blob ")?).ok()?)
            }
            _ => None,
        }
    }

    /// Returns whether the error indicates corrupt or lost data.
    pub(crate) fn is_damage(&self) -> bool {
        match self {
            Error::Damaged { .. } => true,
            Error::Database { reason } => is_lost(reason),
            _ => false,
        }
    }

    /// Returns whether RocksDB's message names an SST file.
    pub(crate) fn names_table(&self) -> bool {
        matches!(self, Error::Damaged { reason, .. } | Error::Database { reason } if reason.contains(".sst"))
    }

    pub(crate) fn io(path: &Path, source: std::io::Error) -> Error {
        Error::Io { path: path.to_owned(), source: Arc::new(source) }
    }

    pub(crate) fn damaged(location: impl Into<Arc<str>>, reason: impl Into<Arc<str>>) -> Error {
        Error::Damaged { location: location.into(), reason: reason.into() }
    }
}

impl From<rocksdb::Error> for Error {
    fn from(error: rocksdb::Error) -> Error {
        let corrupt = error.kind() == rocksdb::ErrorKind::Corruption;
        let reason: Arc<str> = error.into_string().into();
        if corrupt {
            Error::Damaged { location: "database".into(), reason }
        } else {
            Error::Database { reason }
        }
    }
}

/// Returns whether an error message indicates an unreadable or missing file. Other system errors
/// may be transient.
pub(crate) fn is_lost(reason: &str) -> bool {
    ["Input/output error", "No such file"].iter().any(|lost| reason.contains(lost))
}
