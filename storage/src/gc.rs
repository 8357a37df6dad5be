//! Garbage collection of unreferenced blobs.
//!
//! A blob that loses a hold or a reference is recorded as a candidate, without reading its counts.
//! A round examines the candidates that are older than the grace period, and deletes those with no
//! reference and no hold. Rounds run only on the committer thread, between commits, so they cannot
//! race with a commit that stores the same blob again. The caller reads a round's rows first
//! ([`prefetch`]), so that commits do not wait for the disk meanwhile.
//!
//! The internal column family lists the candidates in time order as
//! `0x02 ‖ time (u64 BE, ms) ‖ hash`. `blob_ref` holds the time of each blob's latest candidacy,
//! which supersedes earlier ones.

use std::collections::HashSet;
use std::ops::Range;

use rocksdb::{ReadOptions, WriteBatch};

use crate::blob::{self, BlobHash, BlobState, CANDIDATE_SCOPE, ChunkWrites, Location, Stored};
use crate::count;
use crate::database::Database;
use crate::error::Error;
use crate::family::Family;
use crate::holds::{self, Holds};
use crate::key::{Key, prefix_range, successor};
use crate::missing;
use crate::spool;
use crate::unpacked;

const CANDIDATE: u8 = 0x02;
const VALUE: [u8; 1] = [1];

/// The result of one round of garbage collection.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Collected {
    /// The number of candidates examined.
    pub examined: usize,
    /// The number of blobs deleted.
    pub blobs: usize,
    /// The total size of the deleted blobs in bytes.
    pub bytes: u64,
    /// Whether the round stopped at its limit, so that candidates remain.
    pub more: bool,
}

/// The result of a round.
pub(crate) struct Done {
    pub(crate) collected: Collected,
    pub(crate) emptied: Vec<Emptied>,
}

/// A location whose chunks were deleted.
pub(crate) struct Emptied {
    pub(crate) location: Location,
    /// The original size of the chunks in bytes, or `None` if it is unknown.
    pub(crate) bytes: Option<u64>,
    /// Whether the chunks were in content files, and not in RocksDB.
    pub(crate) was_in_files: bool,
}

/// Records that a blob may have become unreferenced.
pub(crate) fn write_candidate(database: &Database, out: &mut WriteBatch, hash: &BlobHash, now_ms: u64) {
    out.put_cf(database.handle(Family::BlobRef), blob::candidate_key(hash), blob::encode_u64(now_ms));
    out.put_cf(database.internal(), candidate(now_ms, hash), VALUE);
}

fn candidate(time_ms: u64, hash: &BlobHash) -> Vec<u8> {
    Key::new().u8(CANDIDATE).u64(time_ms).bytes(&hash.0).build()
}

/// Brings the rows that the next [`round`] reads into the block cache. It writes nothing.
pub(crate) fn prefetch(database: &Database, until_ms: u64, limit: usize) {
    let mut discarded = ChunkWrites::new(database, WriteBatch::default(), None);
    // The round itself reports any error.
    let _ = round(&mut discarded, until_ms, limit, &HashSet::new());
}

/// Examines up to `limit` candidates recorded until `until_ms`, and adds the deletions to `writes`.
/// Blobs in `owned` may be needed by pending commits. They remain candidates and do not count
/// towards the limit.
pub(crate) fn round(
    writes: &mut ChunkWrites<'_>,
    until_ms: u64,
    limit: usize,
    owned: &HashSet<BlobHash>,
) -> Result<Done, Error> {
    let database = writes.database;
    let mut done = Collected::default();
    let mut emptied = Vec::new();
    let range = vec![CANDIDATE]..Key::new().u8(CANDIDATE).u64(until_ms.saturating_add(1)).build();
    let mut rows = database.db().raw_iterator_cf_opt(database.internal(), within(range));
    rows.seek_to_first();
    // A hold that is released from now on makes a new candidate, which `rows` does not see.
    let holds = if rows.valid() { holds::load(database, None)? } else { Holds::new() };
    while let Some(key) = rows.key() {
        let candidate = parse(key);
        if candidate.is_some_and(|(_, hash)| owned.contains(&hash)) {
            rows.next();
            continue;
        }
        if done.examined == limit {
            done.more = true;
            break;
        }
        done.examined += 1;
        if let Some((time_ms, hash)) = candidate
            && let Some(named) = BlobRecord::load(database, &hash, &holds)?
            && is_garbage(&hash, &named.referrers)
            && named.referrers.candidate_ms.is_none_or(|last| last == time_ms)
        {
            remove_rows(database, &mut writes.out, &hash)?;
            if let Some(stored) = named.stored {
                emptied.push(remove_chunks(writes, &hash, &stored)?);
                done.blobs += 1;
                done.bytes += stored.len;
            } else {
                missing::end(database, &mut writes.out, &hash);
            }
        }
        writes.out.delete_cf(database.internal(), key);
        rows.next();
    }
    rows.status()?;
    Ok(Done { collected: done, emptied })
}

/// Returns whether nothing refers to a blob, and checks that no reference count is negative.
///
/// Counts are changed by merges without a read, so this is the first place where the check is free.
/// A negative count can come from damaged data. It is logged, and the blob is kept.
fn is_garbage(hash: &BlobHash, referrers: &Referrers) -> bool {
    if let Some((scope, count)) = referrers.references.iter().find(|(_, count)| *count < 0) {
        tracing::error!(%hash, scope, count, "a blob has a negative reference count; run `estafette check`");
    }
    !referrers.is_referenced()
}

fn parse(key: &[u8]) -> Option<(u64, BlobHash)> {
    let (time, hash) = key.strip_prefix(&[CANDIDATE])?.split_first_chunk::<8>()?;
    Some((u64::from_be_bytes(*time), BlobHash::from_slice(hash)?))
}

/// All that the store records about one blob.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct BlobRecord {
    /// `None` if the blob is missing.
    pub(crate) stored: Option<Stored>,
    pub(crate) referrers: Referrers,
}

/// The references, holds and latest candidacy of a blob.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Referrers {
    /// The non-zero reference counts by scope.
    pub(crate) references: Vec<(u32, i64)>,
    pub(crate) holds: usize,
    pub(crate) candidate_ms: Option<u64>,
}

impl BlobRecord {
    /// Reads all rows of a blob in `blob_ref`. Returns `None` if it is neither stored nor missing.
    pub(crate) fn load(
        database: &Database,
        hash: &BlobHash,
        holds: &Holds,
    ) -> Result<Option<BlobRecord>, Error> {
        let handle = database.handle(Family::BlobRef);
        let mut rows = database.db().raw_iterator_cf_opt(handle, within(prefix_range(&hash.0)));
        rows.seek_to_first();
        let mut known = BlobState::Nothing;
        let mut referrers =
            Referrers { holds: holds.get(hash).copied().unwrap_or(0), ..Referrers::default() };
        while let Some((key, value)) = rows.item() {
            let rest = key.get(hash.0.len()..).unwrap_or_default();
            if rest.is_empty() {
                known = BlobState::decode(hash, value).ok_or_else(|| unreadable(hash))?;
            } else {
                referrers.take(rest, value).ok_or_else(|| unreadable(hash))?;
            }
            rows.next();
        }
        rows.status()?;
        Ok((known != BlobState::Nothing).then(|| BlobRecord { stored: known.stored(), referrers }))
    }
}

impl Referrers {
    /// Decodes one row of `blob_ref`. `rest` is the part of its key after the hash.
    pub(crate) fn take(&mut self, rest: &[u8], value: &[u8]) -> Option<()> {
        let scope = u32::from_be_bytes(*rest.first_chunk::<4>()?);
        match scope {
            CANDIDATE_SCOPE => self.candidate_ms = Some(blob::decode_u64(value)?),
            scope => match count::decode(value)? {
                0 => {}
                number => self.references.push((scope, number)),
            },
        }
        Some(())
    }

    /// Returns whether the blob has a hold or a reference. A negative count also counts, because an
    /// inconsistency must not delete mail.
    pub(crate) fn is_referenced(&self) -> bool {
        self.holds > 0 || !self.references.is_empty()
    }
}

fn unreadable(hash: &BlobHash) -> Error {
    Error::damaged(format!("blob {hash}"), "unreadable references")
}

/// Deletes the chunks of a blob, and its location record if it was spooled.
pub(crate) fn remove_chunks(
    writes: &mut ChunkWrites<'_>,
    hash: &BlobHash,
    stored: &Stored,
) -> Result<Emptied, Error> {
    let database = writes.database;
    unpacked::forget(database.unpacked(), *hash, stored.len);
    let mut was_in_files = false;
    for number in 0..blob::chunks(stored.len) {
        was_in_files |= writes.delete(&stored.location, number)?;
    }
    if stored.location != Location::from(*hash) {
        writes.out.delete_cf(database.internal(), spool::internal_key(spool::FINALIZED, &stored.location));
    }
    Ok(Emptied { location: stored.location, bytes: Some(stored.len), was_in_files })
}

/// Deletes a blob's rows in `blob_ref` and `structure`.
fn remove_rows(database: &Database, out: &mut WriteBatch, hash: &BlobHash) -> Result<(), Error> {
    for family in [Family::BlobRef, Family::Structure] {
        let handle = database.handle(family);
        let mut rows = database.db().raw_iterator_cf_opt(handle, within(hash.0.to_vec()..successor(&hash.0)));
        rows.seek_to_first();
        while let Some(key) = rows.key() {
            out.delete_cf(handle, key);
            rows.next();
        }
        rows.status()?;
    }
    Ok(())
}

pub(crate) fn within(range: Range<Vec<u8>>) -> ReadOptions {
    let mut options = ReadOptions::default();
    options.set_iterate_lower_bound(range.start);
    if !range.end.is_empty() {
        options.set_iterate_upper_bound(range.end);
    }
    options
}
