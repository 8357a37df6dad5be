//! Errors in reading rows and commands. An invalid command is not an error; it returns a
//! [`crate::Refusal`].

use std::fmt;

/// A failure of the store or of stored data, not caused by the request.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The store failed. The inner error says whether the failure is transient.
    #[error(transparent)]
    Storage(#[from] estafette_storage::Error),
    /// A row cannot be read: damaged, or written by a newer version. Fatal.
    #[error("the {what} row with key {key} is corrupt")]
    Damaged {
        /// The kind of row.
        what: &'static str,
        /// Its key.
        key: HexKey,
    },
    /// Rows contradict each other: one that must be there is missing. Fatal.
    #[error("the {what} row with key {key} is missing")]
    Missing {
        /// The kind of row.
        what: &'static str,
        /// Its key.
        key: HexKey,
    },
    /// A command or response has an unknown encoding. Fatal.
    #[error("cannot decode a mailbox command or response: damaged, or written by a newer version")]
    Undecodable,
}

/// A key, shown in hexadecimal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HexKey(pub Vec<u8>);

impl fmt::Display for HexKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(&self.0))
    }
}
