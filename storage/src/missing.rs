//! Tracks blobs that are referenced but not yet stored, so that the replica can fetch them from a
//! peer.
//!
//! A log entry may refer to a blob that all other nodes have since deleted, and a snapshot's rows
//! arrive before their blobs. The blob's row in `blob_ref` then marks it as missing. References,
//! holds and garbage collection work as for any other blob. The commit that stores the blob
//! overwrites the marker.
//!
//! The internal column family indexes the missing blobs as `0x05 ‖ hash` → version and, if known,
//! the length (u64 BE), so that listing them needs no full scan. Only the committer thread writes
//! the marker and the index, so they cannot race with the arrival of the blob.

use rocksdb::{ReadOptions, Snapshot, WriteBatch};

use crate::blob::{self, BlobHash, MISSING_VALUE};
use crate::database::Database;
use crate::error::Error;
use crate::family::Family;
use crate::gc::{BlobRecord, within};
use crate::holds::{self, Holds};
use crate::key::{Key, prefix_range};

const MISSING: u8 = 0x05;
const VERSION: u8 = 1;

fn internal_key(hash: &BlobHash) -> Vec<u8> {
    Key::new().u8(MISSING).bytes(&hash.0).build()
}

/// Records that a blob without a row must be fetched.
pub(crate) fn write(database: &Database, out: &mut WriteBatch, hash: &BlobHash, len: Option<u64>) {
    out.put_cf(database.handle(Family::BlobRef), hash.0, MISSING_VALUE);
    let value = len.map_or(vec![VERSION], |len| blob::encode_u64(len).to_vec());
    out.put_cf(database.internal(), internal_key(hash), value);
}

/// Removes the index entry of a blob that has arrived or is garbage. The caller updates `blob_ref`.
pub(crate) fn end(database: &Database, out: &mut WriteBatch, hash: &BlobHash) {
    out.delete_cf(database.internal(), internal_key(hash));
}

/// Returns whether a blob is in the index of missing blobs.
pub(crate) fn was_listed(
    database: &Database,
    snapshot: &Snapshot<'_>,
    hash: &BlobHash,
) -> Result<bool, Error> {
    let mut options = ReadOptions::default();
    options.set_snapshot(snapshot);
    Ok(database.db().get_pinned_cf_opt(database.internal(), internal_key(hash), &options)?.is_some())
}

/// Lists up to `limit` missing blobs in hash order, with their lengths if known. Unreferenced ones
/// are omitted, because they await garbage collection and may exist on no node.
pub(crate) fn list(
    database: &Database,
    after: Option<BlobHash>,
    limit: usize,
) -> Result<Vec<(BlobHash, Option<u64>)>, Error> {
    let mut range = prefix_range(&[MISSING]);
    if let Some(hash) = after {
        range.start = Key::new().bytes(&internal_key(&hash)).u8(0).build();
    }
    let mut rows = database.db().raw_iterator_cf_opt(database.internal(), within(range));
    rows.seek_to_first();
    let holds = if rows.valid() { holds::load(database, None)? } else { Holds::new() };
    let mut found = Vec::new();
    while let Some((key, value)) = rows.item().filter(|_| found.len() < limit) {
        let unreadable = || Error::damaged(format!("row {key:02x?}"), "invalid missing-blob record");
        let (hash, len) = decode(key, value).ok_or_else(unreadable)?;
        if BlobRecord::load(database, &hash, &holds)?.is_some_and(|named| named.referrers.is_referenced()) {
            found.push((hash, len));
        }
        rows.next();
    }
    rows.status()?;
    Ok(found)
}

fn decode(key: &[u8], value: &[u8]) -> Option<(BlobHash, Option<u64>)> {
    let hash = BlobHash::from_slice(key.strip_prefix(&[MISSING])?)?;
    match value {
        [VERSION] => Some((hash, None)),
        value => Some((hash, Some(blob::decode_u64(value)?))),
    }
}
