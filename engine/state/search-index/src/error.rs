//! Errors of searching and indexing. A damaged index is none of them, because it is bypassed.

/// A failure to read mail, or a search that exceeds a limit.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The store failed, or a blob is missing or damaged.
    #[error(transparent)]
    Storage(#[from] estafette_storage::Error),
    /// Mailbox rows cannot be read.
    #[error(transparent)]
    Mailbox(#[from] estafette_mailbox::Error),
    /// A filter has more than [`crate::TERMS_MAX`] words and phrases.
    #[error("the search has too many terms")]
    TooManyTerms,
}

/// A row of the index is missing, fails its checksum or cannot be decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Damaged;
