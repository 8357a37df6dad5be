//! The storage part of the consistency check: verifies every blob against its hash, and every
//! reference count against the rows. It writes nothing.
//!
//! One merge join in hash order covers `blob_ref`, `blob` and the sorted references. The chunks of
//! spooled blobs lie at random locations, which the internal column family maps to their hashes.
//! All other column families are read completely, including rows under range tombstones, to verify
//! their checksums.
//!
//! A read error is reported as a problem. In `blob`, the check resumes at the next known blob. In
//! other column families, the remaining rows are skipped.

use std::borrow::Cow;
use std::collections::HashMap;
use std::iter::Peekable;
use std::vec;

use rocksdb::{ColumnFamily, Snapshot};

use crate::blob::{self, BlobHash, BlobState, CHUNK_BYTES, Location, Stored};
use crate::chunks::Chunks;
use crate::content::{Extent, extent_key};
use crate::database::{Database, INTERNAL};
use crate::error::Error;
use crate::family::Family;
use crate::gc::{Referrers, within};
use crate::holds::{self, Holds};
use crate::key::prefix_range;
use crate::missing;
use crate::packed;
use crate::read::{Cursor, Row, sweeping};
use crate::spool::{self, Finalized};

/// The maximum number of problems that a report lists. All problems are counted.
pub const PROBLEMS_MAX: usize = 10_000;
/// The number of blobs between progress reports.
const PROGRESS_BLOBS: u64 = 256;

/// The progress of a consistency check.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// The number of blobs checked so far.
    pub blobs: u64,
    /// The total size of those blobs in bytes.
    pub bytes: u64,
    /// The total number of blobs as RocksDB estimates it. It is at least `blobs`.
    pub blobs_estimated: u64,
}

/// The result of a consistency check.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// The number of stored blobs.
    pub blobs: u64,
    /// The total size of those blobs in bytes.
    pub bytes: u64,
    /// The number of references in the rows.
    pub references: u64,
    /// The number of holds by unapplied log entries.
    pub holds: u64,
    /// The number of blobs that must be fetched from another node.
    pub missing: u64,
    /// The number of uncommitted spooled blobs. They are invisible to readers and are deleted if
    /// abandoned.
    pub in_flight: u64,
    /// The number of problems found.
    pub problem_count: u64,
    /// The first [`PROBLEMS_MAX`] problems.
    pub problems: Vec<Problem>,
}

/// An inconsistency in the store.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Problem {
    /// A blob is unreadable or incomplete, or does not match its hash.
    Damaged {
        /// The hash of the blob.
        hash: BlobHash,
        /// A description of the corruption.
        reason: String,
    },
    /// A blob must still be fetched from another node ([`crate::Store::missing`]).
    ToFetch {
        /// The hash of the blob.
        hash: BlobHash,
    },
    /// A referenced blob is neither stored nor recorded as missing.
    Missing {
        /// The hash of the blob.
        hash: BlobHash,
        /// The shard that refers to it, or `None` for a log entry.
        scope: Option<u32>,
    },
    /// A reference count does not match the rows.
    WrongCount {
        /// The hash of the blob.
        hash: BlobHash,
        /// The shard whose count is wrong.
        scope: u32,
        /// The stored count.
        stored: i64,
        /// The number of references in the rows.
        counted: i64,
    },
    /// A blob is unreferenced but is not a candidate for garbage collection.
    Unreferenced {
        /// The hash of the blob.
        hash: BlobHash,
        /// The size of the blob in bytes.
        bytes: u64,
    },
    /// A chunk belongs to no stored blob.
    StrayChunk {
        /// The key prefix of the chunk.
        key: Vec<u8>,
    },
    /// Rows of a column family cannot be read. The rows after them were skipped (in `blob`, only up
    /// to the next known blob).
    Unreadable {
        /// The name of the column family.
        family: &'static str,
        /// RocksDB's error message.
        reason: String,
    },
}

pub(crate) fn verify(
    database: &Database,
    snapshot: &Snapshot<'_>,
    references: impl IntoIterator<Item = Result<(u32, BlobHash), Error>>,
    progress: &mut dyn FnMut(Progress),
) -> Result<Report, Error> {
    let mut sorted = references
        .into_iter()
        .map(|r| r.map(|(scope, hash)| (hash, scope)))
        .collect::<Result<Vec<_>, _>>()?;
    sorted.sort_unstable();
    let report = Report { references: sorted.len() as u64, ..Report::default() };
    let locations = locations(database, snapshot)?;
    let mut check = Check {
        database,
        snapshot,
        referrers: Cursor::sweep(database, Family::BlobRef, snapshot).peekable(),
        chunks: Chunks::new(database, snapshot),
        holds: holds::load(database, Some(snapshot))?,
        references: sorted.into_iter().peekable(),
        finalized: locations.iter().filter_map(|(location, at)| Some((*location, (*at)?))).collect(),
        locations: locations.into_iter().peekable(),
        report,
    };
    let estimate = database
        .db()
        .property_int_value_cf(database.handle(Family::BlobRef), rocksdb::properties::ESTIMATE_NUM_KEYS);
    // A blob has two or three rows: its length, a reference count and sometimes a GC candidacy.
    let blobs_estimated = estimate.ok().flatten().unwrap_or(0) / 2;
    while check.step() {
        let Report { blobs, bytes, .. } = check.report;
        if blobs % PROGRESS_BLOBS == 0 {
            progress(Progress { blobs, bytes, blobs_estimated: blobs_estimated.max(blobs) });
        }
    }
    for family in Family::ALL.into_iter().filter(|family| *family != Family::Blob) {
        check.read_all(database.handle(family), family.name());
    }
    check.read_all(database.internal(), INTERNAL);
    let Report { blobs, bytes, .. } = check.report;
    progress(Progress { blobs, bytes, blobs_estimated: blobs });
    Ok(check.report)
}

/// A spool location and its blob, or `None` if the blob is uncommitted.
type At = (Location, Option<Finalized>);

/// Returns the locations of all spooled blobs, sorted.
fn locations(database: &Database, snapshot: &Snapshot<'_>) -> Result<Vec<At>, Error> {
    let mut locations = Vec::new();
    for kind in [spool::IN_FLIGHT, spool::FINALIZED] {
        let mut options = within(prefix_range(&[kind]));
        options.set_snapshot(snapshot);
        let mut rows = database.db().raw_iterator_cf_opt(database.internal(), options);
        rows.seek_to_first();
        while let Some((key, value)) = rows.item() {
            let unreadable = || Error::damaged(format!("row {key:02x?}"), "invalid spool location record");
            let location = key
                .get(1..)
                .and_then(|location| location.try_into().ok())
                .map(Location)
                .ok_or_else(unreadable)?;
            let finalized = (kind == spool::FINALIZED)
                .then(|| Finalized::decode(value).ok_or_else(unreadable))
                .transpose()?;
            locations.push((location, finalized));
            rows.next();
        }
        rows.status()?;
    }
    locations.sort_unstable_by_key(|(location, _)| *location);
    Ok(locations)
}

struct Check<'a> {
    database: &'a Database,
    snapshot: &'a Snapshot<'a>,
    referrers: Peekable<Cursor<'a>>,
    chunks: Chunks<'a>,
    /// The holds on the blobs that have not been reached yet.
    holds: Holds,
    references: Peekable<vec::IntoIter<(BlobHash, u32)>>,
    locations: Peekable<vec::IntoIter<At>>,
    /// The committed spooled blobs whose row in `blob_ref` has not been reached yet.
    finalized: HashMap<Location, Finalized>,
    report: Report,
}

impl Check<'_> {
    /// Reads a whole column family, including the rows under range tombstones, which a compaction
    /// would also read.
    fn read_all(&mut self, family: &ColumnFamily, name: &'static str) {
        let mut options = sweeping(self.snapshot);
        #[expect(
            deprecated,
            reason = "the only way to what ranges hide; RocksDB's own check of checksums is not in the binding"
        )]
        options.set_ignore_range_deletions(true);
        let mut rows = self.database.db().raw_iterator_cf_opt(family, options);
        rows.seek_to_first();
        while rows.valid() {
            rows.next();
        }
        let is_reported =
            |problem: &Problem| matches!(problem, Problem::Unreadable { family, .. } if *family == name);
        if let Err(error) = rows.status()
            && !self.report.problems.iter().any(is_reported)
        {
            self.problem(Problem::Unreadable { family: name, reason: Error::from(error).to_string() });
        }
    }

    /// Checks the smallest hash or location among all inputs. Returns false at the end.
    fn step(&mut self) -> bool {
        let named = match self.referrers.peek() {
            Some(Ok(row)) => hash_of(&row.key),
            // Without `blob_ref`, the remaining blobs cannot be checked.
            Some(Err(error)) => {
                let reason = error.to_string();
                self.problem(Problem::Unreadable { family: Family::BlobRef.name(), reason });
                return false;
            }
            None => None,
        };
        let stored = self.chunks.key().and_then(hash_of);
        let referred = self.references.peek().map(|(hash, _)| *hash);
        let finalized = self.locations.peek().map(|(location, _)| BlobHash(location.0));
        let held = self.holds.keys().next().copied();
        let Some(hash) = [named, stored, referred, held, finalized].into_iter().flatten().min() else {
            let fault = self.chunks.fault();
            self.unreadable_chunks(fault);
            self.report_unlinked_locations();
            return false;
        };
        if stored.is_none() {
            // A read error is attributed to this blob if its chunks are unreadable, and otherwise
            // to the data before it.
            let fault = self.chunks.resume_at(&hash);
            self.unreadable_chunks(fault);
        }
        if finalized == Some(hash)
            && let Some(at) = self.locations.next()
        {
            self.spooled(at);
            return true;
        }
        let name = self.rows_of(&hash);
        let here = name
            .as_ref()
            .and_then(|name| name.known.stored())
            .filter(|stored| stored.location == Location::from(hash));
        let chunks = self.chunks_of(&hash.into(), here.map(|stored| (hash, stored.len)));
        let counted = self.references_of(&hash);
        match name {
            Some(BlobRows { known: BlobState::Stored(stored), referrers }) => {
                self.report.blobs += 1;
                // The length of an undecodable row is the largest number.
                self.report.bytes = self.report.bytes.saturating_add(stored.len);
                self.report.holds += referrers.holds as u64;
                if let Err(reason) = chunks.and_then(|()| self.check_location(&hash, &stored)) {
                    self.problem(Problem::Damaged { hash, reason });
                }
                self.compare(hash, stored.len, &referrers, &counted);
            }
            Some(BlobRows { known: BlobState::Missing, referrers }) => {
                self.missing(hash, &referrers, &counted, chunks.is_ok());
            }
            name => self.absent(hash, name.as_ref(), &counted, chunks.is_ok()),
        }
        true
    }

    /// Checks the chunks of a spooled blob.
    fn spooled(&mut self, (location, finalized): At) {
        let Some(Finalized { len, hash }) = finalized else {
            self.report.in_flight += 1;
            return self.chunks.skip(&location);
        };
        if let Err(reason) = self.chunks_of(&location, Some((hash, len))) {
            self.problem(Problem::Damaged { hash, reason });
        }
    }

    /// Checks that a blob's row and the record of its location agree.
    fn check_location(&mut self, hash: &BlobHash, stored: &Stored) -> Result<(), String> {
        let expected = Finalized { len: stored.len, hash: *hash };
        if stored.location == Location::from(*hash)
            || self.finalized.remove(&stored.location) == Some(expected)
        {
            return Ok(());
        }
        Err("the location record does not match the blob".to_owned())
    }

    /// Reports the spooled blobs that no row in `blob_ref` points to.
    fn report_unlinked_locations(&mut self) {
        let mut left: Vec<Location> = self.finalized.drain().map(|(location, _)| location).collect();
        left.sort_unstable();
        left.into_iter().for_each(|location| self.problem(Problem::StrayChunk { key: location.0.to_vec() }));
    }

    fn unreadable_chunks(&mut self, fault: Option<String>) {
        if let Some(reason) = fault {
            self.problem(Problem::Unreadable { family: Family::Blob.name(), reason });
        }
    }

    fn problem(&mut self, problem: Problem) {
        self.report.problem_count += 1;
        if self.report.problems.len() < PROBLEMS_MAX {
            self.report.problems.push(problem);
        }
    }

    /// Compares the stored counts with the references, and detects an unreferenced blob.
    fn compare(&mut self, hash: BlobHash, bytes: u64, named: &Referrers, counted: &[(u32, i64)]) {
        let number = |side: &[(u32, i64)], scope| {
            side.iter().find(|(s, _)| *s == scope).map_or(0, |(_, number)| *number)
        };
        let mut scopes: Vec<u32> = named.references.iter().chain(counted).map(|(scope, _)| *scope).collect();
        scopes.sort_unstable();
        scopes.dedup();
        for scope in scopes {
            let stored = number(&named.references, scope);
            let counted = number(counted, scope);
            if stored != counted {
                self.problem(Problem::WrongCount { hash, scope, stored, counted });
            }
        }
        if !named.is_referenced() && named.candidate_ms.is_none() && counted.is_empty() {
            self.problem(Problem::Unreferenced { hash, bytes });
        }
    }

    /// Checks a blob that is recorded as missing.
    fn missing(&mut self, hash: BlobHash, referrers: &Referrers, counted: &[(u32, i64)], no_chunks: bool) {
        self.report.missing += 1;
        self.report.holds += referrers.holds as u64;
        match missing::was_listed(self.database, self.snapshot, &hash) {
            // An unreferenced missing blob awaits garbage collection and need not be fetched.
            Ok(true) if !referrers.is_referenced() && counted.is_empty() => {}
            Ok(true) => self.problem(Problem::ToFetch { hash }),
            listed => {
                let reason = listed.map_or_else(
                    |error| error.to_string(),
                    |_| "the blob is missing but not listed for fetching".to_owned(),
                );
                self.problem(Problem::Damaged { hash, reason });
            }
        }
        self.compare(hash, 0, referrers, counted);
        if !no_chunks {
            self.problem(Problem::StrayChunk { key: hash.0.to_vec() });
        }
    }

    /// Checks a hash that has chunks or references but no blob row. Leftover zero counts are
    /// harmless.
    fn absent(&mut self, hash: BlobHash, name: Option<&BlobRows>, counted: &[(u32, i64)], no_chunks: bool) {
        for (scope, _) in counted {
            self.problem(Problem::Missing { hash, scope: Some(*scope) });
        }
        let Some(BlobRows { referrers: named, .. }) = name else {
            if !no_chunks {
                self.problem(Problem::StrayChunk { key: hash.0.to_vec() });
            }
            return;
        };
        if named.holds > 0 {
            self.problem(Problem::Missing { hash, scope: None });
        }
        for (scope, stored) in
            named.references.iter().filter(|(scope, _)| !counted.iter().any(|(s, _)| s == scope))
        {
            self.problem(Problem::WrongCount { hash, scope: *scope, stored: *stored, counted: 0 });
        }
        if !no_chunks {
            self.problem(Problem::StrayChunk { key: hash.0.to_vec() });
        }
    }

    fn rows_of(&mut self, hash: &BlobHash) -> Option<BlobRows> {
        let mut name: Option<BlobRows> = None;
        if let Some(holds) = self.holds.remove(hash) {
            name.get_or_insert_default().referrers.holds = holds;
        }
        while let Some(row) = next_of(&mut self.referrers, hash) {
            let name = name.get_or_insert_default();
            match row.key.get(hash.0.len()..).filter(|rest| !rest.is_empty()) {
                None => name.known = BlobState::decode(hash, &row.value).unwrap_or(unreadable(hash)),
                Some(rest) if name.referrers.take(rest, &row.value).is_some() => {}
                Some(_) => {
                    self.problem(Problem::Damaged { hash: *hash, reason: "unreadable references".to_owned() })
                }
            }
        }
        name
    }

    /// Verifies the chunks at a location against the expected hash and length. If `blob` is `None`,
    /// succeeds only if there are no chunks.
    fn chunks_of(&mut self, location: &Location, blob: Option<(BlobHash, u64)>) -> Result<(), String> {
        let len = blob.map(|(_, len)| len);
        let mut hasher = blake3::Hasher::new();
        let mut count = 0_u32;
        let mut bytes = 0_u64;
        let mut fault = None;
        let mut is_deleted = false;
        while let Some((key, value)) = self.chunks.item().filter(|(key, _)| key.starts_with(&location.0)) {
            let value = match stored_form(self.database, location, count, key, value) {
                Ok(Some(value)) => value,
                Ok(None) => {
                    is_deleted = true;
                    Cow::default()
                }
                Err(reason) => {
                    fault.get_or_insert(reason);
                    Cow::default()
                }
            };
            count = count.saturating_add(1);
            let expected = blob::offset(len.unwrap_or(0).saturating_sub(bytes)).min(CHUNK_BYTES);
            // A chunk that cannot be unpacked is reported for its length.
            let unpacked = packed::unpack(&value, expected);
            let value = unpacked.as_deref().unwrap_or(&value);
            bytes += value.len() as u64;
            if len.is_some_and(|len| bytes < len) && value.len() != CHUNK_BYTES {
                fault.get_or_insert(format!("chunk {} is too short", count - 1));
            }
            hasher.update(value);
            self.chunks.advance();
        }
        let Some((hash, len)) = blob else { return if count == 0 { Ok(()) } else { Err(String::new()) } };
        if is_deleted {
            return Ok(());
        }
        // If chunks are absent and the iterator has failed, report the read error as the cause.
        if bytes < len
            && let Some(reason) = self.chunks.fault()
        {
            return Err(format!("chunk {count}: {reason}"));
        }
        if bytes != len {
            fault.get_or_insert(format!("only {bytes} of {len} bytes are stored"));
        }
        if fault.is_none() && *hasher.finalize().as_bytes() != hash.0 {
            fault = Some("hash mismatch".to_owned());
        }
        fault.map_or(Ok(()), Err)
    }

    /// Counts the references to a hash by shard.
    fn references_of(&mut self, hash: &BlobHash) -> Vec<(u32, i64)> {
        let mut counted: Vec<(u32, i64)> = Vec::new();
        while let Some((_, scope)) = self.references.next_if(|(other, _)| other == hash) {
            match counted.last_mut() {
                Some((last, number)) if *last == scope => *number += 1,
                _ => counted.push((scope, 1)),
            }
        }
        counted
    }
}

/// Returns the stored form of chunk `number` from its row in `blob`, or `None` if the chunk has left its
/// content file since the snapshot was taken. The error is the reason why the chunk is damaged.
fn stored_form<'a>(
    database: &Database,
    location: &Location,
    number: u32,
    key: &[u8],
    value: &'a [u8],
) -> Result<Option<Cow<'a, [u8]>>, String> {
    if key == blob::chunk_key(location, number) {
        return Ok(Some(Cow::Borrowed(value)));
    }
    if key != extent_key(location, number) {
        return Err(format!("chunk {number} is missing"));
    }
    let extent = Extent::decode(value).ok_or_else(|| format!("chunk {number}: invalid extent"))?;
    let read = extent.read(database, location, number).map_err(|error| format!("chunk {number}: {error}"))?;
    Ok(read.map(|bytes| Cow::Owned(bytes.into())))
}

/// The rows of a hash in `blob_ref`.
#[derive(Default)]
struct BlobRows {
    known: BlobState,
    referrers: Referrers,
}

/// Returns a placeholder for an undecodable row, with a length that no blob has.
fn unreadable(hash: &BlobHash) -> BlobState {
    BlobState::Stored(Stored { len: u64::MAX, location: Location::from(*hash) })
}

/// Returns the next row if its key starts with `hash`. An error is left for [`Check::step`].
fn next_of(cursor: &mut Peekable<Cursor<'_>>, hash: &BlobHash) -> Option<Row> {
    let row = cursor.next_if(|row| row.as_ref().is_ok_and(|row| row.key.starts_with(&hash.0)));
    row.and_then(Result::ok)
}

fn hash_of(key: &[u8]) -> Option<BlobHash> {
    key.first_chunk::<32>().map(|hash| BlobHash(*hash))
}
