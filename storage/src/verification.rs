//! The verification cache, which records which blobs were found intact or corrupt.
//!
//! It exists only in memory. After a restart, reads and the scrub fill it again. It holds:
//!
//! - The verified locations, whose content matched the hash once. Later reads skip hashing and rely
//!   on RocksDB's checksums (decision 014). This is a direct-mapped table, so a new entry may evict
//!   an old one.
//! - The blobs that were written or checked in the last minute, which a duplicate need not check.
//! - Up to [`DAMAGED_MAX`] corrupt blobs with the reasons, until they are repaired or deleted.
//! - The first error that showed rows to be corrupt. Rows cannot be repaired locally.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use quick_cache::sync::Cache;

use crate::blob::{BlobHash, Location};

/// The maximum number of recorded corrupt blobs. Further ones are found again after these are
/// repaired.
const DAMAGED_MAX: usize = 10_000;
/// The number of slots for verified locations, which take 512 KiB.
const VERIFIED_SLOTS: usize = 64 * 1024;
/// The number of blobs that are remembered as recent, and for how long.
const RECENT_MAX: usize = 4096;
const RECENT_AGE_MAX: Duration = Duration::from_secs(60);

pub(crate) struct VerificationCache {
    /// Each slot holds a tag from the first eight bytes of a location, or 0 if it is empty. The
    /// next eight bytes select the slot.
    verified: Box<[AtomicU64]>,
    recent: Cache<BlobHash, Instant>,
    damaged: Mutex<BTreeMap<BlobHash, Arc<str>>>,
    rows: OnceLock<Arc<str>>,
}

impl VerificationCache {
    pub(crate) fn new() -> VerificationCache {
        let verified = (0..VERIFIED_SLOTS).map(|_| AtomicU64::new(0)).collect();
        let recent = Cache::new(RECENT_MAX);
        VerificationCache { verified, recent, damaged: Mutex::default(), rows: OnceLock::new() }
    }

    pub(crate) fn mark_recent(&self, hash: BlobHash) {
        self.recent.insert(hash, Instant::now());
    }

    pub(crate) fn is_recent(&self, hash: &BlobHash) -> bool {
        self.recent.get(hash).is_some_and(|time| time.elapsed() < RECENT_AGE_MAX)
    }

    pub(crate) fn is_damaged(&self, hash: &BlobHash) -> bool {
        self.damaged.lock().contains_key(hash)
    }

    /// Records that an intact copy of a blob has been written.
    pub(crate) fn repaired(&self, hash: &BlobHash) {
        if self.clear_damage(hash) {
            tracing::info!(blob = %hash, "repaired damaged blob");
            metrics::counter!("estafette_storage_blobs_repaired_total").increment(1);
        }
    }

    /// Returns whether the content at `location` is known to match its hash.
    pub(crate) fn is_verified(&self, location: &Location) -> bool {
        let (slot, tag) = self.slot(location);
        slot.is_some_and(|slot| slot.load(Ordering::Relaxed) == tag)
    }

    pub(crate) fn mark_verified(&self, location: &Location) {
        let (slot, tag) = self.slot(location);
        if let Some(slot) = slot {
            slot.store(tag, Ordering::Relaxed);
        }
    }

    /// Invalidates a location whose content is deleted or rewritten.
    pub(crate) fn forget(&self, location: &Location) {
        let (slot, tag) = self.slot(location);
        if let Some(slot) = slot {
            let _ = slot.compare_exchange(tag, 0, Ordering::Relaxed, Ordering::Relaxed);
        }
    }

    fn slot(&self, location: &Location) -> (Option<&AtomicU64>, u64) {
        let [tag, slot, ..] = *location.0.as_chunks::<8>().0 else { return (None, 0) };
        let slot = usize::from_le_bytes(slot) % VERIFIED_SLOTS;
        (self.verified.get(slot), u64::from_le_bytes(tag) | 1)
    }

    /// Records a blob that does not match its hash or cannot be read.
    pub(crate) fn damaged(&self, hash: &BlobHash, location: Option<&Location>, reason: &str) {
        location.into_iter().for_each(|location| self.forget(location));
        let mut damaged = self.damaged.lock();
        if damaged.len() < DAMAGED_MAX && damaged.insert(*hash, reason.into()).is_none() {
            tracing::error!(blob = %hash, reason, "stored blob is damaged");
            metrics::counter!("estafette_storage_blob_corruptions_total").increment(1);
        }
    }

    /// Records that rows are corrupt. Only the first reason is kept.
    pub(crate) fn rows_damaged(&self, reason: &str) {
        if self.rows.set(reason.into()).is_ok() {
            tracing::error!(reason, "stored rows are damaged");
            metrics::gauge!("estafette_storage_database_corrupt").set(1.0);
        }
    }

    /// Returns the reason if rows were found corrupt.
    pub(crate) fn rows_reason(&self) -> Option<Arc<str>> {
        self.rows.get().cloned()
    }

    /// Forgets a blob that was repaired or deleted. Returns whether it was recorded as corrupt.
    pub(crate) fn clear_damage(&self, hash: &BlobHash) -> bool {
        self.damaged.lock().remove(hash).is_some()
    }

    /// Returns the number of blobs recorded as corrupt.
    pub(crate) fn damaged_count(&self) -> u64 {
        self.damaged.lock().len() as u64
    }

    /// Returns the corrupt blobs, ordered by hash.
    pub(crate) fn list(&self) -> Vec<(BlobHash, Arc<str>)> {
        self.damaged.lock().iter().map(|(hash, reason)| (*hash, Arc::clone(reason))).collect()
    }
}
