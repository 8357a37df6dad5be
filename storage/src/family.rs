//! The column families of a node. The set is fixed; there is never one per group or account.
//!
//! The store also has an *internal* column family for its own bookkeeping, which is not a
//! [`Family`].

/// A RocksDB column family. Keys are ordered bytewise.
///
/// [`crate::Batch::merge_add`] works in every column family except [`Family::Blob`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Family {
    /// The chunks of blobs or their places in content files, keyed by `location ‖ chunk (u32 BE)`.
    /// Write them only through the blob operations, such as [`crate::Batch::put_blob`].
    Blob,
    /// The lengths and reference counts of blobs. The module `blob` describes the layout.
    BlobRef,
    /// Mailboxes, messages and change logs.
    Row,
    /// Parsed headers and MIME structure. Keys start with a blob's hash, and the rows are deleted
    /// with the blob.
    Structure,
    /// The search index.
    Search,
    /// The outbound queue.
    Queue,
    /// Domains, accounts, aliases and policies.
    Directory,
    /// The shared anti-abuse state: counters and expiring records. Its name on disk is `traffic`.
    SharedState,
    /// The Raft log entries of all groups.
    RaftLog,
    /// The votes, applied indexes and snapshot markers of all groups. The store reserves the keys that
    /// begin with five bytes 0xFF.
    RaftMeta,
    /// The message log and the daily counters. Its name on disk is `quarantine`.
    MessageLog,
}

impl Family {
    /// All column families, in declaration order.
    pub const ALL: [Family; 11] = [
        Family::Blob,
        Family::BlobRef,
        Family::Row,
        Family::Structure,
        Family::Search,
        Family::Queue,
        Family::Directory,
        Family::SharedState,
        Family::RaftLog,
        Family::RaftMeta,
        Family::MessageLog,
    ];

    /// Returns the name used on disk.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Family::Blob => "blob",
            Family::BlobRef => "blob_ref",
            Family::Row => "row",
            Family::Structure => "structure",
            Family::Search => "search",
            Family::Queue => "queue",
            Family::Directory => "directory",
            Family::SharedState => "traffic",
            Family::RaftLog => "raft_log",
            Family::RaftMeta => "raft_meta",
            Family::MessageLog => "quarantine",
        }
    }

    /// Returns the name used in metrics.
    pub(crate) const fn label(self) -> &'static str {
        match self {
            Family::MessageLog => "message_log",
            other => other.name(),
        }
    }

    pub(crate) const fn index(self) -> usize {
        self as usize
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn index_is_the_position_in_all() {
        for (place, family) in Family::ALL.into_iter().enumerate() {
            assert_eq!(family.index(), place);
        }
    }
}
