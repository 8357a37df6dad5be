//! The indexes of the log, which list the messages of a [`Scope`] in the order of their arrival.
//!
//! Time is divided into slices of [`SLICE_MS`]. An entry is the offset of the arrival in its slice
//! (one byte) and the queue ID. The indexes of all mail and of a domain have one row for each slice,
//! with the sorted entries as its value, so the messages of one Raft entry share that row. In the
//! other indexes, a slice rarely has two entries. Each entry ends a key there, which saves a read.
//!
//! Invariant: the rows depend only on the set of entries, and no row is without an entry.

use crate::{DAY_MS, Error, FAMILY, Position, QueueId, Scope, day_of, key};
use estafette_storage::{Direction, Read, Row, Transaction};
use estafette_types::ShardId;
use std::ops::RangeInclusive;

/// A slice lasts for a few Raft entries of a busy shard. Each of them writes the row again.
const SLICE_MS: u64 = 8;
const _: () = assert!(DAY_MS.is_multiple_of(SLICE_MS) && SLICE_MS <= 256);
const ENTRY_BYTES: usize = 17;

fn entry_of(at: Position) -> [u8; ENTRY_BYTES] {
    let mut entry = [0; ENTRY_BYTES];
    let [offset, id @ ..] = &mut entry;
    *offset = u8::try_from(at.time_ms % SLICE_MS).unwrap_or(0);
    *id = at.id.0;
    entry
}

/// Adds a message to an index if `is_listed`, and removes it otherwise.
pub(crate) fn set(
    tx: &mut Transaction,
    shard: ShardId,
    (scope, at): (Scope, Position),
    is_listed: bool,
) -> Result<(), Error> {
    let row = key::index(shard, day_of(at.time_ms), scope).u64(at.time_ms / SLICE_MS);
    let entry = entry_of(at);
    if matches!(scope, Scope::Account(_) | Scope::MessageId(_)) {
        match is_listed {
            true => tx.put(FAMILY, row.bytes(&entry), []),
            false => tx.delete(FAMILY, row.bytes(&entry)),
        }
        return Ok(());
    }
    let value = tx.read(FAMILY, row.as_ref())?;
    let (entries, []) = value.as_deref().unwrap_or_default().as_chunks::<ENTRY_BYTES>() else {
        return Err(Error::Damaged(row.build()));
    };
    let (earlier, rest) = entries.split_at(entries.partition_point(|other| *other < entry));
    let later = rest.strip_prefix(&[entry]).unwrap_or(rest);
    match [earlier, is_listed.then_some(entry).as_slice(), later].concat().as_flattened() {
        [] => tx.delete(FAMILY, row),
        entries => tx.put(FAMILY, row, entries),
    }
    Ok(())
}

/// Lists the messages of one day's index whose time of arrival is in a slice that `times` touches.
pub(crate) fn scan(
    rows: &dyn Read,
    shard: ShardId,
    (day, scope): (u32, Scope),
    times: RangeInclusive<u64>,
    direction: Direction,
) -> Result<impl Iterator<Item = Result<Position, Error>>, Error> {
    let prefix = key::index(shard, day, scope);
    let prefix_len = prefix.as_ref().len();
    let keys =
        prefix.clone().u64(times.start() / SLICE_MS).build()..prefix.u64(times.end() / SLICE_MS + 1).build();
    let positions = move |row: Row| {
        let mut found = positions_in(&row, prefix_len).ok_or_else(|| Error::Damaged(row.key.to_vec()))?;
        if direction == Direction::Backward {
            found.reverse();
        }
        Ok(found)
    };
    Ok(rows.scan(FAMILY, keys, direction)?.flat_map(move |row| {
        match row.map_err(Error::from).and_then(positions) {
            Ok(found) => found.into_iter().map(Ok).collect(),
            Err(error) => vec![Err(error)],
        }
    }))
}

fn positions_in(row: &Row, prefix_len: usize) -> Option<Vec<Position>> {
    let (slice, in_key) = row.key.get(prefix_len..)?.split_first_chunk()?;
    let start_ms = u64::from_be_bytes(*slice).checked_mul(SLICE_MS)?;
    let entries: &[u8] = if in_key.is_empty() { &row.value } else { in_key };
    let (entries, []) = entries.as_chunks::<ENTRY_BYTES>() else { return None };
    let position = |&[offset, ref id @ ..]: &[u8; ENTRY_BYTES]| {
        Some(Position { time_ms: start_ms.checked_add(offset.into())?, id: QueueId(*id) })
    };
    entries.iter().map(position).collect()
}
