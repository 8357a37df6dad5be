//! A cache of data derived from mailbox rows, shared by all sessions of a node.
//!
//! An entry is valid while UIDNEXT and the mod-sequence of the last expunge are unchanged. A stale
//! entry is updated incrementally from the new and expunged messages.

use crate::error::Error;
use crate::key::MailboxRef;
use crate::read::{Vanished, vanished_since};
use crate::rows::MailboxRow;
use estafette_storage::Read;
use estafette_types::{ModSeq, Uid, UidSet, UidValidity};
use quick_cache::sync::{Cache, DefaultLifecycle};
use quick_cache::{DefaultHashBuilder, OptionsBuilder, Weighter};
use std::fmt;
use std::sync::Arc;

/// The estimated overhead of an entry in bytes.
const ENTRY_BYTES: u64 = 128;
/// The size of a typical entry in bytes, used to size the hash table.
const USUAL_BYTES: u64 = ENTRY_BYTES + 12;
/// The capacity of one separately locked partition in bytes. Larger entries are not cached.
const PART_BYTES: u64 = 8 << 20;
const PARTS_MAX: usize = 64;
/// A read is slow if it loads more messages than this.
const QUICK_MESSAGES_MAX: u32 = 2048;
/// A read is slow if it applies the expunges of more mod-sequences than this.
const QUICK_MODSEQS_MAX: u64 = 256;
/// A larger value is slow to update, and to work with.
const QUICK_BYTES_MAX: u64 = 512 << 10;

/// Data that is derived from a mailbox and can be updated incrementally.
pub trait Derived: Sized {
    /// The default cache size in bytes.
    const BYTES: u64;

    /// Computes the value from the whole mailbox.
    ///
    /// # Errors
    /// [`Error`] if the rows cannot be read.
    fn load<R: Read + ?Sized>(rows: &R, at: MailboxRef) -> Result<Self, Error>;

    /// Returns the value with the changes in `since` applied.
    ///
    /// # Errors
    /// [`Error`] if the rows cannot be read.
    fn update<R: Read + ?Sized>(&self, rows: &R, at: MailboxRef, since: &Delta) -> Result<Self, Error>;

    /// The approximate memory use in bytes.
    fn bytes(&self) -> u64;
}

/// The changes to a mailbox since a value was cached.
#[derive(Clone, Debug)]
pub struct Delta {
    /// The expunged messages.
    pub gone: UidSet,
    /// A lower bound of the UIDs of new messages; `None` if there are none.
    pub from: Option<Uid>,
}

#[derive(Debug)]
struct Entry<T> {
    uid_validity: UidValidity,
    uid_next: Uid,
    expunged_modseq: ModSeq,
    value: Arc<T>,
}

impl<T> Clone for Entry<T> {
    fn clone(&self) -> Self {
        Entry {
            uid_validity: self.uid_validity,
            uid_next: self.uid_next,
            expunged_modseq: self.expunged_modseq,
            value: Arc::clone(&self.value),
        }
    }
}

#[derive(Clone, Debug)]
struct Bytes;

impl<T: Derived> Weighter<MailboxRef, Entry<T>> for Bytes {
    fn weight(&self, _: &MailboxRef, known: &Entry<T>) -> u64 {
        ENTRY_BYTES + known.value.bytes()
    }
}

/// A size-limited cache with one derived value per mailbox.
pub struct MailboxCache<T> {
    cache: Cache<MailboxRef, Entry<T>, Bytes>,
}

impl<T: Derived> fmt::Debug for MailboxCache<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MailboxCache").field("mailboxes", &self.cache.len()).finish_non_exhaustive()
    }
}

impl<T: Derived> Default for MailboxCache<T> {
    fn default() -> MailboxCache<T> {
        MailboxCache::new(T::BYTES)
    }
}

impl<T: Derived> MailboxCache<T> {
    /// Creates an empty cache with a capacity of `bytes`.
    pub fn new(bytes: u64) -> MailboxCache<T> {
        let items = usize::try_from(bytes / USUAL_BYTES).unwrap_or(usize::MAX);
        let parts = usize::try_from(bytes / PART_BYTES).unwrap_or(usize::MAX).clamp(1, PARTS_MAX);
        let mut options = OptionsBuilder::new();
        options.estimated_items_capacity(items).weight_capacity(bytes).shards(parts);
        let cache = match options.build() {
            Ok(options) => Cache::with_options(
                options,
                Bytes,
                DefaultHashBuilder::default(),
                DefaultLifecycle::default(),
            ),
            Err(_) => Cache::with_weighter(items, bytes, Bytes),
        };
        MailboxCache { cache }
    }

    /// The approximate memory use in bytes.
    pub fn bytes(&self) -> u64 {
        self.cache.weight()
    }

    /// Whether [`MailboxCache::read`], or a pass over its result, takes too long for a shared thread.
    pub fn is_slow(&self, at: MailboxRef, row: &MailboxRow) -> bool {
        if row.exists <= QUICK_MESSAGES_MAX {
            return false;
        }
        self.cache.get(&at).filter(|known| known.uid_validity == row.uid_validity).is_none_or(|known| {
            let arrived = row.uid_next.value().checked_sub(known.uid_next.value());
            let modseqs = row.expunged_modseq.0.checked_sub(known.expunged_modseq.0);
            arrived.is_none_or(|count| count > QUICK_MESSAGES_MAX)
                || modseqs.is_none_or(|count| count > QUICK_MODSEQS_MAX)
                || known.value.bytes() > QUICK_BYTES_MAX
        })
    }

    /// Returns the value for a mailbox. `row` must have been read from the snapshot `rows`.
    ///
    /// # Errors
    /// [`Error`] if the rows cannot be read.
    pub fn read<R: Read + ?Sized>(
        &self,
        rows: &R,
        at: MailboxRef,
        row: &MailboxRow,
    ) -> Result<Arc<T>, Error> {
        let known = self.cache.get(&at).filter(|known| known.uid_validity == row.uid_validity);
        let found = match &known {
            Some(known) if known.uid_next == row.uid_next && known.expunged_modseq == row.expunged_modseq => {
                return Ok(Arc::clone(&known.value));
            }
            // The snapshot is older than the cached entry, which is kept.
            Some(known) if known.uid_next > row.uid_next || known.expunged_modseq > row.expunged_modseq => {
                return Ok(Arc::new(T::load(rows, at)?));
            }
            Some(known) => advance(rows, at, known, row)?,
            None => T::load(rows, at)?,
        };
        let value = Arc::new(found);
        let MailboxRow { uid_validity, uid_next, expunged_modseq, .. } = *row;
        let known = Entry { uid_validity, uid_next, expunged_modseq, value: Arc::clone(&value) };
        self.cache.insert(at, known);
        Ok(value)
    }
}

/// Updates a stale entry, or recomputes it if the expunge records no longer reach back far enough.
fn advance<R: Read + ?Sized, T: Derived>(
    rows: &R,
    at: MailboxRef,
    known: &Entry<T>,
    row: &MailboxRow,
) -> Result<T, Error> {
    match vanished_since(rows, at, row, known.expunged_modseq)? {
        Vanished::Unknown => T::load(rows, at),
        // A restore leaves such a gap, and brings back messages that the entry has seen expunged.
        Vanished::Uids(gone) if u64::from(gone.len()) >= crate::backup::UID_MARGIN => T::load(rows, at),
        Vanished::Uids(gone) => {
            let from = (row.uid_next > known.uid_next).then_some(known.uid_next);
            known.value.update(rows, at, &Delta { gone, from })
        }
    }
}
