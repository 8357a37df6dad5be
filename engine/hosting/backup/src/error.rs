//! The errors of backups and restores.

use estafette_node::admission::ShuttingDown;
use std::path::{Path, PathBuf};

/// The reason why a job or a request failed.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// Neither the request nor the settings name a repository.
    #[error("no backup repository is configured; set backup.repository, or name one with --repository")]
    NotConfigured,
    /// The request cannot be carried out. The text says why.
    #[error("{0}")]
    Invalid(String),
    /// The repository has no such backup, account, domain or folder.
    #[error("{0}")]
    NotFound(String),
    /// No key was given, and encryption was not switched off.
    #[error(
        "backups are encrypted, but no key was given; name the key with --key-file or backup.key_file \
         (`estafette backup key FILE` makes one), or switch encryption off with --no-encryption"
    )]
    NoKey,
    /// The key does not fit the repository.
    #[error("wrong key for the repository {repository}: {reason}")]
    WrongKey {
        /// The path or URL.
        repository: String,
        /// How the two differ.
        reason: &'static str,
    },
    /// The configured repository is not that of this cluster.
    #[error(
        "the repository {repository} {reason}. Nothing is written to it or pruned. If it is the right one, \
         confirm that with `estafette backup adopt`"
    )]
    Unconfirmed {
        /// The path or URL.
        repository: String,
        /// How it differs, and what to check.
        reason: &'static str,
    },
    /// The repository has no room. Earlier backups are intact.
    #[error("the repository {0} is full; earlier backups are intact. Free some space, or prune it")]
    Full(String),
    /// The repository cannot be read or written.
    #[error("cannot access {object} in the repository {repository}: {reason}")]
    Access {
        /// The path or URL.
        repository: String,
        /// The object or folder.
        object: String,
        /// The error of the system or of the service.
        reason: String,
    },
    /// An object of the repository does not exist.
    #[error("{0} is missing from the repository")]
    Missing(String),
    /// An object of the repository cannot be decrypted, decompressed or parsed.
    #[error("{object} is corrupt: {reason}")]
    Corrupt {
        /// The object.
        object: String,
        /// The step that failed.
        reason: String,
    },
    /// An object was written by a newer version.
    #[error("{0} has a newer format; use the version of Estafette that wrote it")]
    Newer(String),
    /// An object was written by an older version, whose format is no longer read.
    #[error(
        "{0} has an older format; restore it with the version of Estafette that wrote it, \
         and use an empty location for new backups"
    )]
    Older(String),
    /// The job ran, and listed its problems in its result.
    #[error("{0}")]
    Problems(String),
    /// Another node holds a conflicting lock.
    #[error(
        "the repository is in use by another node ({0}); try again. The lock of a node that has died \
         expires within 30 minutes"
    )]
    Locked(String),
    /// The lock was not renewed in time or was deleted, so another node may have taken it.
    #[error("the job stalled or a clock jumped, so that its lock on the repository expired; run it again")]
    LockExpired,
    /// Too many jobs are waiting.
    #[error("too many backup jobs are waiting; try again when one has ended")]
    Busy,
    /// The job is unknown.
    #[error("the job does not exist; a node forgets its jobs when it restarts")]
    UnknownJob,
    /// The node is shutting down.
    #[error("the job was interrupted, because the node is shutting down")]
    Cancelled,
    /// Another node did not answer, or reported a failure.
    #[error("{message}")]
    Remote {
        /// The [`Error::code`] on that node.
        code: String,
        /// Its description.
        message: String,
    },
    /// A local file cannot be accessed.
    #[error("{}: {source}", path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// The system's error.
        source: std::io::Error,
    },
    /// A store failed.
    #[error(transparent)]
    Storage(#[from] estafette_storage::Error),
    /// Mailbox rows cannot be read.
    #[error(transparent)]
    Mailbox(#[from] estafette_mailbox::Error),
    /// Rows of the queue cannot be read.
    #[error(transparent)]
    Queue(#[from] estafette_queue::Error),
    /// A shard failed or refused a command.
    #[error(transparent)]
    Mail(#[from] estafette_mailstore::Error),
    /// The rows of the directory cannot be read.
    #[error(transparent)]
    Directory(#[from] estafette_directory::Error),
    /// The directory refused a change, or could not commit it.
    #[error(transparent)]
    Peers(#[from] estafette_node::Error),
    /// A secret cannot be sealed with another key.
    #[error(transparent)]
    Seal(#[from] estafette_directory::SealError),
    /// A Raft group is unavailable.
    #[error(transparent)]
    Raft(#[from] estafette_raft::Error),
}

impl From<ShuttingDown> for Error {
    fn from(_: ShuttingDown) -> Error {
        Error::Cancelled
    }
}

impl Error {
    /// A stable name for scripts.
    pub fn code(&self) -> &str {
        match self {
            Error::NotConfigured => "backup-not-configured",
            Error::Invalid(_) => "invalid-argument",
            Error::NotFound(_) => "not-in-backup",
            Error::NoKey | Error::WrongKey { .. } => "backup-key",
            Error::Unconfirmed { .. } => "repository-unconfirmed",
            Error::Full(_) => "repository-full",
            Error::Missing(_) | Error::Corrupt { .. } | Error::Problems(_) => "damaged",
            Error::Locked(_) | Error::Busy => "backup-busy",
            Error::UnknownJob => "unknown-backup-job",
            Error::Remote { code, .. } => code,
            _ => "backup-failed",
        }
    }

    /// Whether an object itself is at fault, as opposed to the access to it.
    pub(crate) fn is_damage(&self) -> bool {
        matches!(self, Error::Missing(_) | Error::Corrupt { .. })
    }

    pub(crate) fn corrupt(object: &str, reason: impl ToString) -> Error {
        Error::Corrupt { object: object.to_owned(), reason: reason.to_string() }
    }

    pub(crate) fn file(path: &Path) -> impl Fn(std::io::Error) -> Error + '_ {
        move |source| Error::File { path: path.to_owned(), source }
    }

    pub(crate) fn remote(message: String) -> Error {
        Error::Remote { code: "backup-failed".to_owned(), message }
    }
}
