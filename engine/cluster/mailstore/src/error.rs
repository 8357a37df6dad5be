//! Errors of mailbox and queue operations.

use estafette_mailbox::Refusal;
use estafette_storage::BlobHash;
use estafette_types::{AccountId, ShardId};

/// A failure of the mail store. Protocol adapters turn it into their own replies.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The command is invalid or exceeds a limit. Nothing was changed.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// The selected mailbox was deleted.
    #[error("the mailbox was deleted")]
    MailboxGone,
    /// The account moved to another shard during a read. See [`crate::AccountSession::recover`].
    #[error("the account has migrated to another shard")]
    Relocated,
    /// Only other nodes hold the account's shard now.
    #[error("the account is no longer served by this node")]
    Remote,
    /// The disk is full or has failed, so no new mail is accepted.
    #[error("the disk is nearly full, so new mail is deferred; free some space")]
    DiskFull,
    /// A write to the disk of this node hangs.
    #[error("the disk of this node has stalled; try another node")]
    DiskStalled,
    /// The shard's group did not commit the proposal, or its outcome is unknown.
    #[error(transparent)]
    Raft(#[from] estafette_raft::Error),
    /// The store failed.
    #[error(transparent)]
    Storage(#[from] estafette_storage::Error),
    /// Mailbox rows cannot be read.
    #[error(transparent)]
    Mailbox(#[from] estafette_mailbox::Error),
    /// Queue rows or responses cannot be read.
    #[error(transparent)]
    Queue(#[from] estafette_queue::Error),
    /// Rows of the message log cannot be read.
    #[error(transparent)]
    MessageLog(#[from] estafette_message_log::Error),
    /// Rows of support tickets cannot be read.
    #[error(transparent)]
    Tickets(#[from] estafette_tickets::Error),
    /// No replica of the shard is known or reachable.
    #[error("no replica of shard {0} is reachable")]
    NoShard(ShardId),
    /// The cutover of the account's shard move took longer than the timeout.
    #[error("account {} is migrating to another shard; try again later", .0.0)]
    ShardMoveInProgress(AccountId),
    /// A restore or a recovery has not brought back the rows of the account yet.
    #[error("account {} is waiting for its data from a backup; try again later", .0.0)]
    AwaitingData(AccountId),
    /// The transfer of a blob that this replica lacks has failed or timed out.
    #[error("cannot fetch messages from another node; try again later")]
    FetchFailed,
    /// A message of the cold tier cannot be read now.
    #[error(transparent)]
    Cold(#[from] crate::ColdError),
    /// The command needs a cluster format that not all nodes support yet.
    #[error("cluster format {0} is not active; upgrade all nodes first")]
    FormatNotActive(u32),
    /// No shard is available for a queue entry.
    #[error("no shard is available for the mail queue")]
    NoQueue,
    /// A queue entry has a remote recipient that its clearance does not name.
    #[error("a remote recipient has not passed the check of outgoing mail")]
    NotCleared,
    /// The operating system's random number generator failed.
    #[error("the operating system's random number generator failed")]
    Random,
    /// Other work holds the memory that the command needs.
    #[error(transparent)]
    Busy(estafette_node::admission::Busy),
    /// A SORT or THREAD needs more memory than one command may have.
    #[error("the command needs more memory than one sort may have")]
    SortTooLarge,
    /// A read has stopped because nobody waits for its result any more.
    #[error("the client has gone")]
    Abandoned,
    /// A bug: a response does not fit its command, or a worker thread panicked.
    #[error("internal error: unexpected response")]
    Unexpected,
}

impl From<estafette_search_index::Error> for Error {
    fn from(error: estafette_search_index::Error) -> Error {
        match error {
            estafette_search_index::Error::Storage(error) => Error::Storage(error),
            estafette_search_index::Error::Mailbox(error) => Error::Mailbox(error),
            estafette_search_index::Error::TooManyTerms => Refusal::TooMuch.into(),
        }
    }
}

impl Error {
    /// Whether a retry cannot help and an operator is needed.
    pub fn is_fatal(&self) -> bool {
        match self {
            Error::Raft(error) => error.is_fatal(),
            Error::Storage(error) | Error::Mailbox(estafette_mailbox::Error::Storage(error)) => {
                error.is_fatal()
            }
            Error::Queue(error) => error.is_fatal(),
            Error::Mailbox(_) | Error::MessageLog(_) | Error::Tickets(_) | Error::Unexpected => true,
            Error::Refused(_) | Error::MailboxGone | Error::Relocated | Error::Remote => false,
            Error::DiskFull | Error::NoShard(_) | Error::ShardMoveInProgress(_) | Error::NoQueue => false,
            Error::AwaitingData(_) | Error::NotCleared | Error::FetchFailed | Error::Random => false,
            Error::Cold(_) | Error::FormatNotActive(_) | Error::DiskStalled => false,
            Error::Busy(_) | Error::SortTooLarge | Error::Abandoned => false,
        }
    }

    /// Whether the same request may succeed later without anybody's help. A missing blob does not
    /// count: on a standalone node it is lost.
    pub fn is_transient(&self) -> bool {
        !self.is_fatal()
            && self.unreadable_blob().is_none()
            && !matches!(self, Error::Refused(_) | Error::MailboxGone | Error::SortTooLarge)
    }

    /// Whether the node, as opposed to the account, is out of space.
    pub fn is_disk_full(&self) -> bool {
        use estafette_storage::Error::{Busy, Full};
        matches!(
            self,
            Error::DiskFull
                | Error::Raft(estafette_raft::Error::Full)
                | Error::Storage(Full { .. } | Busy { .. })
        )
    }

    /// Whether only this shard is unavailable, so that the queue of another shard may take the message.
    pub fn is_shard_unavailable(&self) -> bool {
        let transient =
            matches!(self, Error::Raft(error) if error.class() == estafette_raft::Class::Transient);
        (transient || matches!(self, Error::NoShard(_) | Error::ShardMoveInProgress(_)))
            && !self.is_disk_full()
            && !self.is_set_aside()
    }

    /// Whether the shard fails on this very command. A batch must then be split or dropped.
    pub fn is_set_aside(&self) -> bool {
        matches!(self, Error::Raft(error) if error.is_set_aside())
    }

    /// Whether the command may have taken effect although no response came.
    pub fn is_uncertain(&self) -> bool {
        matches!(self, Error::Raft(estafette_raft::Error::Interrupted { .. }))
    }

    /// The blob that is missing or corrupt on this node, if that is the cause.
    pub fn unreadable_blob(&self) -> Option<BlobHash> {
        match self {
            Error::Storage(error) | Error::Mailbox(estafette_mailbox::Error::Storage(error)) => {
                error.unreadable_blob()
            }
            _ => None,
        }
    }
}
