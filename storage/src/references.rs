//! Rebuilds the blob reference counts of a scope, after a snapshot is installed or a replica is
//! removed.
//!
//! The counts of a scope are spread over all of `blob_ref`, whose keys start with the hash. The
//! references are therefore sorted first, as counters in the internal column family:
//! `0x06 ‖ scope (u32 BE) ‖ hash ‖ length (u64 BE)`. A merge join then corrects the differing
//! counts in commits of bounded size. Memory use does not grow with the number of references.
//!
//! A scope that has no counts yet, as on a new replica, needs no join. Its counts are simply written, so
//! that filling a node with many shards does not read `blob_ref` once for each.
//!
//! The rebuild is idempotent, because every step depends only on the rows. Leftover sorted rows are
//! deleted when a rebuild starts and when the store opens.

use rocksdb::{DBRawIterator, WriteBatch};

use crate::batch::Batch;
use crate::blob::{self, BlobHash, BlobState, SCOPE_LIMIT};
use crate::committer::Shared;
use crate::count;
use crate::database::Database;
use crate::error::Error;
use crate::family::Family;
use crate::gc::within;
use crate::key::{Key, prefix_range};
use crate::new_blob::NewBlob;

const SORTED: u8 = 0x06;
/// The number of references in one write.
const SORT_REFERENCES: u64 = 4096;
/// The number of corrected blobs in one commit.
const SET_BLOBS: u64 = 1024;

/// The result of rebuilding the reference counts of a scope.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Rebuilt {
    /// The number of references in the scope's rows.
    pub references: u64,
    /// The number of distinct blobs that they refer to.
    pub blobs: u64,
    /// The number of blobs whose count was corrected or that were recorded as missing.
    pub changed: u64,
}

/// What `blob_ref` may hold of a scope before a rebuild.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FormerCounts {
    /// Any counts. All of `blob_ref` is read to find them.
    Any,
    /// No count.
    None,
}

/// Rebuilds the counts of a scope. `commit` must block until its batch is durable.
pub(crate) fn replace(
    shared: &Shared,
    scope: u32,
    former: FormerCounts,
    references: impl IntoIterator<Item = Result<(BlobHash, u64), Error>>,
    commit: impl Fn(Batch) -> Result<(), Error>,
) -> Result<Rebuilt, Error> {
    if scope >= SCOPE_LIMIT {
        return Err(Error::Invalid { reason: "reserved scope in a blob reference" });
    }
    let sorted = Key::new().u8(SORTED).u32(scope).build();
    clear(&shared.database, &sorted)?;
    let mut done = Rebuilt { references: sort(shared, &sorted, references)?, ..Rebuilt::default() };
    let mut sides = Sides::new(&shared.database, scope, former, &sorted);
    let mut batch = Batch::new();
    while let Some(found) = sides.next()? {
        done.blobs += u64::from(found.wanted > 0);
        if !found.is_wrong() {
            continue;
        }
        found.set(scope, &mut batch);
        done.changed += 1;
        if done.changed.is_multiple_of(SET_BLOBS) {
            commit(std::mem::take(&mut batch))?;
        }
    }
    if !batch.is_empty() {
        commit(batch)?;
    }
    clear(&shared.database, &sorted)?;
    Ok(done)
}

/// Deletes the sorted rows of rebuilds that were interrupted in an earlier run.
pub(crate) fn clear_leftovers(database: &Database) -> Result<(), Error> {
    clear(database, &[SORTED])
}

fn clear(database: &Database, prefix: &[u8]) -> Result<(), Error> {
    let range = prefix_range(prefix);
    let mut rows = database.db().raw_iterator_cf_opt(database.internal(), within(range.clone()));
    rows.seek_to_first();
    let is_empty = !rows.valid();
    rows.status()?;
    if !is_empty {
        let mut out = WriteBatch::default();
        out.delete_range_cf(database.internal(), range.start, range.end);
        database.write(out)?;
    }
    Ok(())
}

/// Writes the references as sorted counters, and returns their number.
fn sort(
    shared: &Shared,
    sorted: &[u8],
    references: impl IntoIterator<Item = Result<(BlobHash, u64), Error>>,
) -> Result<u64, Error> {
    let mut out = WriteBatch::default();
    let mut number = 0_u64;
    for reference in references {
        let (hash, len) = reference?;
        let key = Key::new().bytes(sorted).bytes(&hash.0).u64(len);
        out.merge_cf(shared.database.internal(), key, count::encode(1));
        number += 1;
        if number.is_multiple_of(SORT_REFERENCES) {
            shared.write_unsynced(std::mem::take(&mut out))?;
        }
    }
    shared.write_unsynced(out)?;
    Ok(number)
}

/// The stored and the recomputed state of one blob.
struct Found {
    hash: BlobHash,
    known: BlobState,
    /// The stored count. `wanted` is the recomputed one.
    counted: i64,
    wanted: i64,
    /// The blob's length according to the rows.
    len: u64,
}

impl Found {
    fn is_wrong(&self) -> bool {
        self.counted != self.wanted || (self.wanted > 0 && self.known == BlobState::Nothing)
    }

    fn set(&self, scope: u32, batch: &mut Batch) {
        batch.set_blob_refs(self.hash, scope, self.wanted);
        if self.wanted > 0 {
            // The committer decides whether the blob is missing, because it may arrive or be
            // collected in the meantime.
            batch.add_blob(NewBlob::absent(self.hash, Some(self.len)));
        }
    }
}

/// A merge join of `blob_ref` and the sorted references.
struct Sides<'a> {
    scope: u32,
    referrers: DBRawIterator<'a>,
    sorted: DBRawIterator<'a>,
    /// The length of the common key prefix of the sorted rows.
    prefix_len: usize,
}

impl<'a> Sides<'a> {
    fn new(database: &'a Database, scope: u32, former: FormerCounts, sorted: &[u8]) -> Sides<'a> {
        let prefix_len = sorted.len();
        let mut referrers = within(Vec::new()..Vec::new());
        referrers.fill_cache(false);
        referrers.set_auto_readahead_size(true);
        let mut referrers = database.db().raw_iterator_cf_opt(database.handle(Family::BlobRef), referrers);
        let mut sorted = database.db().raw_iterator_cf_opt(database.internal(), within(prefix_range(sorted)));
        // An iterator without a position yields nothing.
        if former == FormerCounts::Any {
            referrers.seek_to_first();
        }
        sorted.seek_to_first();
        Sides { scope, referrers, sorted, prefix_len }
    }

    /// Returns the next hash that occurs on either side.
    fn next(&mut self) -> Result<Option<Found>, Error> {
        let named = self.referrers.key().and_then(first_hash);
        let referred = self.sorted.key().and_then(|key| first_hash(key.get(self.prefix_len..)?));
        self.referrers.status()?;
        self.sorted.status()?;
        let Some(hash) = [named, referred].into_iter().flatten().min() else { return Ok(None) };
        let mut found = Found { hash, known: BlobState::Nothing, counted: 0, wanted: 0, len: 0 };
        self.take_referrers(&mut found)
            .ok_or_else(|| Error::damaged(format!("blob {hash}"), "unreadable references"))?;
        self.take_sorted(&mut found)
            .ok_or_else(|| Error::damaged(format!("blob {hash}"), "unreadable count"))?;
        Ok(Some(found))
    }

    fn take_referrers(&mut self, found: &mut Found) -> Option<()> {
        let counter = blob::ref_key(&found.hash, self.scope);
        while let Some((key, value)) = self.referrers.item().filter(|(key, _)| key.starts_with(&found.hash.0))
        {
            if key == found.hash.0 {
                found.known = BlobState::decode(&found.hash, value)?;
            } else if key == counter {
                found.counted = count::decode(value)?;
            }
            self.referrers.next();
        }
        Some(())
    }

    fn take_sorted(&mut self, found: &mut Found) -> Option<()> {
        while let Some((key, value)) = self.sorted.item() {
            let (hash, len) = key.get(self.prefix_len..)?.split_first_chunk::<32>()?;
            if *hash != found.hash.0 {
                break;
            }
            found.wanted += count::decode(value)?;
            found.len = u64::from_be_bytes(len.try_into().ok()?);
            self.sorted.next();
        }
        Some(())
    }
}

fn first_hash(key: &[u8]) -> Option<BlobHash> {
    key.first_chunk::<32>().map(|hash| BlobHash(*hash))
}
