//! The `[storage]` section of the settings.

use estafette_storage::Machine;
use estafette_types::{OutOfRange, Size, TimeSpan, check_range};
use serde::{Deserialize, Serialize};
use std::path::Path;

/// The shortest grace period. A command that has looked up a blob adds its reference within this
/// time.
pub(crate) const GC_GRACE_MIN: TimeSpan = TimeSpan::seconds(5);

/// The value of a size that follows the machine.
const AUTOMATIC: Size = Size::from_bytes(0);

/// Caches, disk space and maintenance of the store.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    /// The size of the RocksDB block cache. Decompressed messages are cached in another quarter of it, up
    /// to 256MiB. 0 means an eighth of the memory, and at least 256MiB.
    pub cache_size: Size,
    /// The size of all of RocksDB's write buffers. Its files and levels grow in proportion. 0 means 1/128
    /// of the memory or 1/16384 of the disk, whichever is less, from 64MiB to 1GiB. Range: 1MiB to 4GiB.
    pub write_buffer_size: Size,
    /// The size of the files that hold the content of messages. Range: 1MiB to 64GiB.
    pub content_file_size: Size,
    /// The size of the cache of MIME structures and envelopes.
    pub structure_cache_size: Size,
    /// The size of the cache of mailbox UID lists.
    pub uid_cache_size: Size,
    /// The size of the cache of POP3 maildrop listings.
    pub maildrop_cache_size: Size,
    /// The size of the cache of the message lists that IMAP SORT and THREAD read.
    pub sort_cache_size: Size,
    /// The free disk space below which new mail is deferred with a 452 reply. In addition, half of
    /// this amount (from 128MiB to 256MiB) is reserved in the data directory, so that mail can still be
    /// deleted after other programs have filled the disk. Minimum: 128MiB. A value below twice
    /// `write_buffer_size` is raised to that.
    pub min_free_space: Size,
    /// The grace period before an unreferenced blob (the stored content of a message) is
    /// garbage-collected. Minimum: 5s.
    pub gc_grace: TimeSpan,
    /// How long deleted mail, and the former flags and mailbox names, are kept for their owner to
    /// restore. 0 keeps nothing, and erases what is kept. Use the same value on all nodes.
    /// Maximum: 365d.
    pub history_retention: TimeSpan,
    /// The most deleted mail that is kept for an account without a quota. For other accounts, the limit
    /// is the size of their quota. Beyond it, the mail that was deleted first is dropped early.
    pub history_max_size: Size,
    /// The size from which an incoming message is spooled to disk instead of buffered in memory.
    /// Range: 256KiB to 64MiB.
    pub spool_threshold: Size,
    /// The maximum total size of the messages that are being spooled. Further ones get a temporary
    /// failure. It must be at least twice `smtp.max_message_size` and `imap.max_append_size`.
    pub max_spool_size: Size,
    /// The amount of stored mail per second that is read in the background and verified against its
    /// hashes. Damaged blobs are repaired from another node. 0 disables scrubbing.
    pub scrub_rate: Size,
    /// The time in which all stored mail is verified once. The scrub exceeds `scrub_rate` where that is
    /// necessary. 0 keeps to the rate, however long it takes.
    pub scrub_period: TimeSpan,
    /// Whether this node keeps a search index. Searches give the same results without it, but scan
    /// all messages. Disabling it deletes the index.
    pub search_index: bool,
}

impl Default for Settings {
    fn default() -> Self {
        Settings {
            cache_size: AUTOMATIC,
            write_buffer_size: AUTOMATIC,
            content_file_size: Size::gib(1),
            structure_cache_size: Size::from_bytes(estafette_mailbox::STRUCTURES_BYTES),
            uid_cache_size: Size::from_bytes(estafette_mailbox::UID_MAPS_BYTES),
            maildrop_cache_size: Size::from_bytes(estafette_mailbox::MAILDROPS_BYTES),
            sort_cache_size: Size::from_bytes(crate::session::LISTINGS_BYTES),
            min_free_space: Size::mib(256),
            gc_grace: TimeSpan::hours(1),
            history_retention: TimeSpan::days(7),
            history_max_size: Size::gib(16),
            spool_threshold: Size::mib(1),
            max_spool_size: Size::gib(16),
            scrub_rate: Size::mib(1),
            scrub_period: TimeSpan::days(30),
            search_index: true,
        }
    }
}

impl Settings {
    /// Checks the ranges of all values.
    ///
    /// # Errors
    /// [`OutOfRange`] for the first setting that is out of range.
    pub fn validate(&self) -> Result<(), OutOfRange> {
        check_range(
            "storage.min_free_space",
            self.min_free_space.bytes() >= estafette_storage::MIN_FREE_BYTES_MIN,
            "at least 128MiB, because writes in progress need that much when the disk fills up",
        )?;
        check_range(
            "storage.gc_grace",
            self.gc_grace >= GC_GRACE_MIN,
            "at least 5s, because a write in progress may still refer to a blob that was just released",
        )?;
        check_range(
            "storage.history_retention",
            self.history_retention <= TimeSpan::days(365),
            "at most 365d",
        )?;
        check_range(
            "storage.write_buffer_size",
            self.write_buffer_size == AUTOMATIC
                || (Size::mib(1)..=Size::gib(4)).contains(&self.write_buffer_size),
            "0, or between 1MiB and 4GiB",
        )?;
        check_range(
            "storage.content_file_size",
            (Size::mib(1)..=Size::gib(64)).contains(&self.content_file_size),
            "between 1MiB and 64GiB",
        )?;
        let threshold = Size::kib(256)..=Size::mib(64);
        check_range(
            "storage.spool_threshold",
            threshold.contains(&self.spool_threshold),
            "between 256KiB and 64MiB",
        )
    }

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
