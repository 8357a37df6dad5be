//! Moves mail in from other servers, and out to files (decision 068).
//!
//! [`Importer`] runs the directory's IMAP import jobs. [`apply`] and [`add`] propose the steps of a
//! pass, for those jobs and for imports of Maildirs. [`export`] writes an account as a tar archive.
//!
//! Invariants:
//! - The old server is only read: folders are opened with `EXAMINE`, and bodies fetched with `PEEK`.
//! - Memory depends on the size of a batch and of the largest message, not on the amount of mail.
#![forbid(unsafe_code)]

mod export;
mod imap;
mod importer;
mod keys;
mod pass;
mod steps;

use async_recursion::async_recursion as boxed;

pub use export::{ExportFormat, ExportOptions, Pieces, dump, export};
pub use imap::response::{Response, Value, literal_length};
pub use importer::Importer;
pub use steps::{SourceMessage, add, apply};

/// The reason why an import or an export failed. Its text is shown to the administrator.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// No connection was established. This may be temporary.
    #[error("cannot connect to the old server: {0}")]
    Connect(String),
    /// The address is not permitted, or the connection cannot be secured.
    #[error("cannot use the old server: {0}")]
    Unusable(String),
    /// The old server has rejected the login.
    #[error("the old server has rejected the login: {0}")]
    Login(String),
    /// The old server has rejected a command.
    #[error("the old server has answered: {0}")]
    Rejected(String),
    /// The connection broke or timed out.
    #[error("the connection to the old server was lost: {0}")]
    Connection(#[from] std::io::Error),
    /// The old server does not follow the protocol, or exceeds a limit.
    #[error("the old server has sent {0}")]
    Protocol(&'static str),
    /// The mail cannot be stored or read here.
    #[error(transparent)]
    Store(#[from] estafette_mailstore::Error),
    /// The key of a password cannot be created.
    #[error("cannot store the key that encrypts the password: {0}")]
    Key(std::io::Error),
    /// No reachable node has the key of a password.
    #[error("no node has the key of the stored password; start the import again")]
    KeyLost,
    /// The archive cannot be written, usually because its reader has gone.
    #[error("cannot write the archive: {0}")]
    Archive(std::io::Error),
}

impl From<estafette_mailbox::Error> for Error {
    fn from(error: estafette_mailbox::Error) -> Error {
        Error::Store(error.into())
    }
}
