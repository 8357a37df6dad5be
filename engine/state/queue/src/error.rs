//! Errors of the queue's state machine and readers.

use estafette_mailbox::HexKey;

/// A failure to read or apply queue data.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The store could not be read.
    #[error(transparent)]
    Storage(#[from] estafette_storage::Error),
    /// A command or response is damaged, or was written by a newer version.
    #[error("cannot decode {what} of the queue: damaged, or written by a newer version")]
    Undecodable {
        /// The kind of value.
        what: &'static str,
    },
    /// A row is damaged, or was written by a newer version.
    #[error("cannot decode the queue's {what} row {key}; run `estafette check`")]
    Damaged {
        /// The kind of row.
        what: &'static str,
        /// Its key.
        key: HexKey,
    },
}

impl Error {
    /// Whether a retry cannot help.
    pub fn is_fatal(&self) -> bool {
        match self {
            Error::Storage(error) => error.is_fatal(),
            Error::Undecodable { .. } | Error::Damaged { .. } => true,
        }
    }
}
