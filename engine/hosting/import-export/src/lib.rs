//! Moves mail in from other servers, and out to files (decision 068).
//!
//! [`Importer`] runs the directory's IMAP import jobs. [`apply`] and [`add`] propose the steps of a
//! pass, for those jobs and for imports of Maildirs. [`export`] writes an account as a tar archive.
//!
//! Invariants:
//! - The old server is only read: no command changes its messages, their flags or its folders.
//! - Memory depends on the size of a batch and of the largest message, not on the amount of mail.
//!   Only the POP3 listing of an INBOX is held as a whole.
#![forbid(unsafe_code)]

mod compare;
mod export;
mod imap;
mod importer;
mod inspect;
mod keys;
mod mover;
mod pass;
mod pop3;
mod steps;
mod transport;
mod unique_ids;

use estafette_boxed::boxed;

pub use export::{ExportFormat, ExportOptions, Pieces, dump, export};
pub use imap::response::{Response, Value, literal_length};
pub use importer::Importer;
pub use inspect::{MailboxIdentity, OldMailbox};
pub use mover::{CollectionCopier, CollectionCopy, Obstacle, Standing, standings};
pub use pass::IMAP_SOURCE_PREFIX;
pub use pop3::listing_entry;
pub use steps::{SourceMessage, add, apply, keep_spelling, source_folders};
pub use unique_ids::header_digest;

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
    /// The POP3 service has rejected credentials that are valid for IMAP.
    #[error("the old server has rejected the login: {0}")]
    Pop3Denied(String),
    /// The old server has rejected a command.
    #[error("the old server has answered: {0}")]
    Rejected(String),
    /// The connection broke or timed out.
    #[error("the connection to the old server was lost: {0}")]
    Connection(#[from] std::io::Error),
    /// The old server does not follow the protocol, or exceeds a limit.
    #[error("the old server has sent {0}")]
    Protocol(&'static str),
    /// The old server has the keys of an earlier import, but not its messages.
    #[error(
        "the account has mail from an earlier import with the same login name and UIDVALIDITY, but this \
         server does not have those messages and may be another one; move that mail to other folders \
         here, or use another account"
    )]
    OtherServer,
    /// The mail cannot be stored or read here.
    #[error(transparent)]
    Store(#[from] estafette_mailstore::Error),
    /// The directory has refused the old server's folder separator and prefix.
    #[error("cannot keep the folder separator and prefix of the old server: {0}")]
    Naming(String),
    /// The key of a password cannot be created.
    #[error("cannot store the key that encrypts the password: {0}")]
    Key(std::io::Error),
    /// No reachable node has the key of a password.
    #[error("no node has the key of the stored password; start the import again")]
    KeyLost,
    /// A move has no password for the old server.
    #[error("the password on the old server is unknown; give it, or name a master user")]
    NoPassword,
    /// Another node has switched the account during this pass.
    #[error("the account has moved meanwhile")]
    Moved,
    /// The switch of an account was abandoned after this number of seconds.
    #[error("the switch has not ended within {0} seconds, so the account stays on the old server")]
    SwitchTimeout(u64),
    /// The calendars and contacts of a move were not copied.
    #[error("cannot copy the calendars and contacts: {reason}")]
    Collections {
        /// The explanation.
        reason: String,
        /// Whether a later attempt may succeed.
        is_temporary: bool,
    },
    /// The archive cannot be written, usually because its reader has gone.
    #[error("cannot write the archive: {0}")]
    Archive(std::io::Error),
}

impl From<estafette_mailbox::Error> for Error {
    fn from(error: estafette_mailbox::Error) -> Error {
        Error::Store(error.into())
    }
}
