//! The IDs that the Sieve test `duplicate` has seen in an account's mail (RFC 7352).
//!
//! The IDs are spread over [`BUCKETS`] rows, so that a delivery rewrites little and the total is
//! bounded. A row drops its expired IDs whenever it is written, and its oldest when it is full.
//! Forgetting an ID is safe: a duplicate is then delivered like any other message.

use crate::codec::{Reader, Writer};
use crate::key::{AccountRef, Kind};
use crate::{Error, read};
use estafette_record::{Decode, Encode, as_bytes};
use estafette_storage::{Family, Read, Transaction};

/// The number of rows per account.
const BUCKETS: u8 = 64;
/// The maximum number of IDs in one row.
const BUCKET_IDS_MAX: usize = 256;

/// An ID to remember.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SeenId {
    /// A hash of the ID and of the list that it belongs to.
    #[cbor(n(0), with = "as_bytes")] pub hash: [u8; 16],
    /// How long it is remembered, in ms of log time.
    #[n(1)] pub lifetime_ms: u64,
    /// Whether that time starts again if the ID is known.
    #[n(2)] pub renews: bool,
}

/// Hashes with their times of expiry in ms since 1970, in the order of recording.
type Bucket = Vec<([u8; 16], u64)>;

fn key(at: AccountRef, [first, ..]: &[u8; 16]) -> Vec<u8> {
    at.key(Kind::Duplicates, &[first % BUCKETS])
}

pub(crate) fn decode(bytes: &[u8]) -> Option<Bucket> {
    let mut reader = Reader::new(bytes, 1)?;
    let mut bucket = Bucket::new();
    while let Some(hash) = reader.raw(16) {
        bucket.push((hash.try_into().ok()?, reader.number()?));
    }
    reader.end(bucket)
}

/// Reads the unexpired IDs of the row that `hash` belongs to.
fn bucket<R: Read + ?Sized>(rows: &R, at: AccountRef, hash: &[u8; 16], now_ms: u64) -> Result<Bucket, Error> {
    let mut bucket = read::row(rows, Kind::Duplicates, key(at, hash), decode)?.unwrap_or_default();
    bucket.retain(|(_, expiry_ms)| now_ms < *expiry_ms);
    Ok(bucket)
}

pub(crate) fn is_known<R: Read + ?Sized>(
    rows: &R,
    at: AccountRef,
    hash: &[u8; 16],
    now_ms: u64,
) -> Result<bool, Error> {
    Ok(bucket(rows, at, hash, now_ms)?.iter().any(|(known, _)| known == hash))
}

pub(crate) fn record(tx: &mut Transaction, at: AccountRef, ids: &[SeenId], now_ms: u64) -> Result<(), Error> {
    for id in ids {
        let mut bucket = bucket(&*tx, at, &id.hash, now_ms)?;
        bucket.retain(|(known, _)| !id.renews || *known != id.hash);
        if bucket.iter().all(|(known, _)| *known != id.hash) {
            bucket.push((id.hash, now_ms.saturating_add(id.lifetime_ms)));
        }
        let kept = bucket.iter().skip(bucket.len().saturating_sub(BUCKET_IDS_MAX));
        let row = kept.fold(Writer::new(1), |row, (hash, expiry_ms)| row.raw(hash).number(*expiry_ms));
        tx.put(Family::Row, key(at, &id.hash), row.done());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_storage::{Settings, Store};
    use estafette_types::{AccountId, ShardId};

    #[test]
    fn duplicates_expire_are_renewed_and_are_bounded() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), Settings { min_free_bytes: 0, ..Settings::default() }).unwrap();
        let mut tx = store.transaction();
        let at = AccountRef { shard: ShardId(1), account: AccountId(7) };
        // All of these share a row.
        let id = |number: u128, renews| SeenId { hash: number.to_be_bytes(), lifetime_ms: 100, renews };
        let known =
            |tx: &Transaction, number, now_ms| is_known(tx, at, &id(number, false).hash, now_ms).unwrap();
        for now_ms in [0, 50] {
            record(&mut tx, at, &[id(1, false), id(2, true)], now_ms).unwrap();
        }
        assert!(known(&tx, 1, 99) && !known(&tx, 1, 100) && !known(&tx, 3, 0));
        assert!(known(&tx, 2, 149) && !known(&tx, 2, 150));
        let many: Vec<SeenId> = (10..).map(|number| id(number, false)).take(BUCKET_IDS_MAX).collect();
        record(&mut tx, at, &many, 60).unwrap();
        assert!(known(&tx, 10, 60) && !known(&tx, 2, 60));
    }
}
