//! Storage and encoding errors. An invalid command yields a [`crate::Refusal`] instead.

/// An error that is fatal for the directory on this node.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A row or command cannot be decoded.
    #[error("{what} is damaged, or was written by another version of Estafette: {source}")]
    Encoding {
        /// The kind of value.
        what: &'static str,
        /// The cause.
        source: estafette_record::Error,
    },
    /// A row has an unknown key or an undecodable value.
    #[error("the row with the key {key:02x?} cannot be read")]
    Row {
        /// The row's key.
        key: Vec<u8>,
        /// The decoding error; `None` if the key is unknown.
        #[source]
        reason: Option<estafette_record::Error>,
    },
    /// A record refers to one that does not exist.
    #[error("{what} {id} refers to a record that does not exist")]
    Dangling {
        /// The kind of record.
        what: &'static str,
        /// The record's ID.
        id: u64,
    },
    /// A newer program has activated its cluster format.
    #[error(
        "the data has cluster format {active}, but this program supports only up to format {}; install the \
         newer program again",
        crate::FORMAT_NEWEST
    )]
    NewerFormat {
        /// The active format.
        active: u32,
    },
    /// The store failed.
    #[error(transparent)]
    Store(#[from] estafette_storage::Error),
}
