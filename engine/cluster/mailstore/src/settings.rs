//! The `[storage]` section of the settings.

use estafette_storage::Machine;
use estafette_types::{Size, TimeSpan, settings};
use std::path::Path;

/// The shortest grace period. A command that has looked up a blob adds its reference within this
/// time.
pub(crate) const GC_GRACE_MIN: TimeSpan = TimeSpan::seconds(5);

/// The value of a size that follows the machine.
const AUTOMATIC: Size = Size::from_bytes(0);

settings! {
    /// The node's store: its caches, its use of the disk and its upkeep.
    #[section("storage")]
    pub struct Settings {
        /// The size of the RocksDB block cache. Decompressed messages are cached in another quarter of
        /// it, up to 256MiB. 0 means an eighth of the memory, and at least 256MiB.
        #[scope(NodeAtStart)]
        pub cache_size: Size = AUTOMATIC,
        /// The size of all of RocksDB's write buffers. Its files and levels grow in proportion. 0 means
        /// 1/128 of the memory or 1/16384 of the disk, whichever is less, from 64MiB to 1GiB.
        #[scope(NodeAtStart), zero_or_between(AUTOMATIC, Size::mib(1), Size::gib(4))]
        pub write_buffer_size: Size = AUTOMATIC,
        /// The size of the files that hold the content of messages.
        #[scope(NodeAtStart), between(Size::mib(1), Size::gib(64))]
        pub content_file_size: Size = Size::gib(1),
        /// The size of the cache of MIME structures and envelopes.
        #[scope(NodeAtStart)]
        pub structure_cache_size: Size = Size::from_bytes(estafette_mailbox::STRUCTURES_BYTES),
        /// The size of the cache of mailbox UID lists.
        #[scope(NodeAtStart)]
        pub uid_cache_size: Size = Size::from_bytes(estafette_mailbox::UID_MAPS_BYTES),
        /// The size of the cache of POP3 maildrop listings.
        #[scope(NodeAtStart)]
        pub maildrop_cache_size: Size = Size::from_bytes(estafette_mailbox::MAILDROPS_BYTES),
        /// The size of the cache of the message lists that IMAP SORT and THREAD read.
        #[scope(NodeAtStart)]
        pub sort_cache_size: Size = Size::from_bytes(crate::session::LISTINGS_BYTES),
        /// The free disk space below which new mail is deferred with a 452 reply. In addition, half of
        /// this amount (from 128MiB to 256MiB) is reserved in the data directory, so that mail can still
        /// be deleted after other programs have filled the disk. A value below twice `write_buffer_size`
        /// is raised to that.
        #[scope(NodeAtStart), at_least(Size::from_bytes(estafette_storage::MIN_FREE_BYTES_MIN))]
        pub min_free_space: Size = Size::mib(256),
        /// The grace period before an unreferenced blob (the stored content of a message) is
        /// garbage-collected.
        #[scope(Cluster), at_least(GC_GRACE_MIN)]
        pub gc_grace: TimeSpan = TimeSpan::hours(1),
        /// How long deleted mail, and the former flags and mailbox names, are kept for their owner to
        /// restore. 0 keeps nothing, and erases what is kept.
        #[scope(Cluster), at_most(TimeSpan::days(365))]
        pub history_retention: TimeSpan = TimeSpan::days(7),
        /// The most deleted mail that is kept for an account without a quota. For other accounts, the
        /// limit is the size of their quota. Beyond it, the mail that was deleted first is dropped early.
        #[scope(Cluster)]
        pub history_max_size: Size = Size::gib(16),
        /// The size from which an incoming message is spooled to disk instead of buffered in memory.
        #[scope(NodeAtStart), between(Size::kib(256), Size::mib(64))]
        pub spool_threshold: Size = Size::mib(1),
        /// The maximum total size of the messages that are being spooled. Further ones get a temporary
        /// failure. It must be at least twice `smtp.max_message_size` and `imap.max_append_size`.
        #[scope(NodeAtStart)]
        pub max_spool_size: Size = Size::gib(16),
        /// The amount of stored mail per second that is read in the background and verified against its
        /// hashes. Damaged blobs are repaired from another node. 0 disables scrubbing.
        #[scope(Cluster)]
        pub scrub_rate: Size = Size::mib(1),
        /// The time in which all stored mail is verified once. The scrub exceeds `scrub_rate` where that
        /// is necessary. 0 keeps to the rate, however long it takes.
        #[scope(Cluster)]
        pub scrub_period: TimeSpan = TimeSpan::days(30),
        /// Whether this node keeps a search index. Searches give the same results without it, but scan
        /// all messages. Disabling it deletes the index.
        #[scope(NodeAtStart)]
        pub search_index: bool = true,
    }
}

impl Settings {
    /// Returns the settings of the store in the data directory `data`, which may keep up to `open_files`
    /// files open.
    pub fn database(&self, data: &Path, open_files: i32) -> estafette_storage::Settings {
        let machine = Machine::of(&data.join("store"));
        let or_automatic =
            |size: Size, automatic| if size == AUTOMATIC { automatic } else { size.as_usize() };
        let write_buffer_bytes = or_automatic(self.write_buffer_size, machine.write_buffer_bytes());
        estafette_storage::Settings {
            open_files,
            cache_bytes: or_automatic(self.cache_size, machine.cache_bytes()),
            write_buffer_bytes,
            content_file_bytes: self.content_file_size.bytes(),
            background_jobs: machine.background_jobs(),
            // A flush of all buffers, and the next write-ahead log, must still fit.
            min_free_bytes: self.min_free_space.bytes().max(2 * write_buffer_bytes as u64),
            spool_max_bytes: self.max_spool_size.bytes(),
            gc_grace: self.gc_grace.get(),
            ..estafette_storage::Settings::default()
        }
    }
}
