//! The `[storage]` section of the settings.

use estafette_types::{OutOfRange, check_range};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Who has found a body by its last name may still be about to name it again: that takes no longer.
pub(crate) const COLLECT_AFTER_SECONDS_MIN: u64 = 5;

/// The database.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    /// Memory for what was read.
    pub cache_bytes: usize,
    /// Memory for the structures and envelopes of messages.
    pub structures_cache_bytes: u64,
    /// Memory for the UIDs of mailboxes.
    pub uids_cache_bytes: u64,
    /// Memory for the sizes of messages in maildrops.
    pub maildrops_cache_bytes: u64,
    /// With less room than this on the disk no new mail is taken (452). A half of it again is kept back from other
    /// programs.
    pub min_free_bytes: u64,
    /// How long a body is kept that no message refers to any more.
    pub collect_after_seconds: u64,
    /// A message of this size or more is written to the disk while it comes, not gathered in memory.
    pub stage_from_bytes: usize,
    /// So much of all of those may be under way; past it the next are told to come again.
    pub under_way_max_bytes: u64,
    /// Bytes a second of all bodies that are read again and compared with their hashes; 0 for none.
    pub scrub_bytes_per_second: u64,
}

impl Default for Settings {
    fn default() -> Self {
        Settings {
            cache_bytes: 256 * 1024 * 1024,
            structures_cache_bytes: estafette_mailbox::STRUCTURES_BYTES,
            uids_cache_bytes: estafette_mailbox::UID_MAPS_BYTES,
            maildrops_cache_bytes: estafette_mailbox::MAILDROPS_BYTES,
            min_free_bytes: 256 * 1024 * 1024,
            collect_after_seconds: 3_600,
            stage_from_bytes: 1024 * 1024,
            under_way_max_bytes: 16 << 30,
            scrub_bytes_per_second: 1 << 20,
        }
    }
}

impl Settings {
    /// Checks the ranges of all values.
    ///
    /// # Errors
    /// The first setting that is out of range.
    pub fn validate(&self) -> Result<(), OutOfRange> {
        check_range(
            "storage.min_free_bytes",
            self.min_free_bytes >= estafette_storage::MIN_FREE_BYTES_MIN,
            "134217728 (128 MiB) or more: what is under way when the disk fills up needs that much",
        )?;
        check_range(
            "storage.collect_after_seconds",
            self.collect_after_seconds >= COLLECT_AFTER_SECONDS_MIN,
            "5 or more: what is under way may still name a body that was just let go",
        )?;
        check_range(
            "storage.stage_from_bytes",
            (262_144..=67_108_864).contains(&self.stage_from_bytes),
            "262144 (256 KiB) to 67108864 (64 MiB)",
        )
    }

    /// The settings of the database, which may keep `open_files` files open.
    pub fn database(&self, open_files: i32) -> estafette_storage::Settings {
        estafette_storage::Settings {
            open_files,
            cache_bytes: self.cache_bytes,
            min_free_bytes: self.min_free_bytes,
            under_way_max_bytes: self.under_way_max_bytes,
            collect_after: Duration::from_secs(self.collect_after_seconds),
            ..estafette_storage::Settings::default()
        }
    }
}
