//! Reads a shard's queue from a store, a snapshot or a transaction. Reads never wait for writers.

use super::key::{self, Kind, Parsed};
use super::{Entry, EntryId};
use crate::Error;
use estafette_mailbox::HexKey;
use estafette_storage::{Direction, Family, Read};
use estafette_types::ShardId;
use serde::{Deserialize, Serialize};

const VERSION: u8 = 1;

/// The totals of a shard's queue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counters {
    /// The number of entries.
    pub entries: u64,
    /// The number of pending recipients.
    pub recipients: u64,
    /// The total size of the queued messages in bytes.
    pub bytes: u64,
    /// The deduplication period of the most recently removed entry.
    pub period: u32,
}

impl Counters {
    pub(super) fn add(&mut self, entry: Option<&Entry>) {
        let Some(entry) = entry else { return };
        self.entries = self.entries.saturating_add(1);
        self.recipients = self.recipients.saturating_add(entry.pending().count() as u64);
        self.bytes = self.bytes.saturating_add(entry.size);
    }

    pub(super) fn subtract(&mut self, entry: Option<&Entry>) {
        let Some(entry) = entry else { return };
        self.entries = self.entries.saturating_sub(1);
        self.recipients = self.recipients.saturating_sub(entry.pending().count() as u64);
        self.bytes = self.bytes.saturating_sub(entry.size);
    }

    /// Adds the totals of another shard.
    pub fn add_all(&mut self, other: &Counters) {
        self.entries = self.entries.saturating_add(other.entries);
        self.recipients = self.recipients.saturating_add(other.recipients);
        self.bytes = self.bytes.saturating_add(other.bytes);
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        super::encode(VERSION, self)
    }

    pub(super) fn decode(bytes: &[u8]) -> Option<Counters> {
        super::decode(VERSION, bytes)
    }
}

pub(super) fn damaged(kind: Kind, key: &[u8]) -> Error {
    Error::Damaged { what: kind.name(), key: HexKey(key.to_vec()) }
}

/// Reads an entry, if it exists.
///
/// # Errors
/// Fails if the store cannot be read or a row is damaged.
pub fn entry<R: Read + ?Sized>(rows: &R, shard: ShardId, id: EntryId) -> Result<Option<Entry>, Error> {
    let key = key::entry(shard, id);
    match rows.read(Family::Queue, &key)? {
        None => Ok(None),
        Some(value) => Entry::decode(&value).map(Some).ok_or_else(|| damaged(Kind::Entry, &key)),
    }
}

/// The lease on an entry. It exists for the duration of a delivery attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LeaseRow {
    /// The node that holds the lease.
    pub node: u64,
    /// A random number by which the holder recognizes its lease.
    pub token: u64,
    /// The Raft log index at which the lease was granted or last renewed.
    pub index: u64,
}

impl LeaseRow {
    pub(super) fn encode(&self) -> Vec<u8> {
        super::encode(VERSION, self)
    }

    pub(super) fn decode(bytes: &[u8]) -> Option<LeaseRow> {
        super::decode(VERSION, bytes)
    }
}

/// Reads the lease on an entry, if there is one.
///
/// # Errors
/// Fails if the store cannot be read or a row is damaged.
pub fn lease<R: Read + ?Sized>(rows: &R, shard: ShardId, id: EntryId) -> Result<Option<LeaseRow>, Error> {
    let key = key::lease(shard, id);
    match rows.read(Family::Queue, &key)? {
        None => Ok(None),
        Some(value) => LeaseRow::decode(&value).map(Some).ok_or_else(|| damaged(Kind::Lease, &key)),
    }
}

/// Reads the totals of a shard's queue.
///
/// # Errors
/// Fails if the store cannot be read or a row is damaged.
pub fn counters<R: Read + ?Sized>(rows: &R, shard: ShardId) -> Result<Counters, Error> {
    let key = key::counters(shard);
    match rows.read(Family::Queue, &key)? {
        None => Ok(Counters::default()),
        Some(value) => Counters::decode(&value).ok_or_else(|| damaged(Kind::Counters, &key)),
    }
}

/// Lists up to `limit` entries in ID order, starting after `after`.
///
/// # Errors
/// Fails if the store cannot be read or a row is damaged.
pub fn list<R: Read + ?Sized>(
    rows: &R,
    shard: ShardId,
    after: Option<EntryId>,
    limit: usize,
) -> Result<Vec<(EntryId, Entry)>, Error> {
    let mut range = key::kind_range(shard, Kind::Entry);
    if let Some(after) = after {
        range.start = key::entry(shard, after);
        range.start.push(0);
    }
    let mut found = Vec::new();
    for row in rows.scan(Family::Queue, range, Direction::Forward)?.take(limit) {
        let row = row?;
        match (Parsed::of(&row.key), Entry::decode(&row.value)) {
            (Some(Parsed::Entry(id)), Some(entry)) => found.push((id, entry)),
            _ => return Err(damaged(Kind::Entry, &row.key)),
        }
    }
    Ok(found)
}

/// The entries that are due.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Due {
    /// The due time in ms since 1970 and the ID of each entry, oldest first.
    pub entries: Vec<(u64, EntryId)>,
    /// The earliest due time in the future, in ms since 1970.
    pub next_ms: Option<u64>,
}

/// Lists up to `limit` entries that are due at `now_ms`.
///
/// # Errors
/// Fails if the store cannot be read or a row is damaged.
pub fn due<R: Read + ?Sized>(rows: &R, shard: ShardId, now_ms: u64, limit: usize) -> Result<Due, Error> {
    let mut found = Vec::new();
    let range = key::kind_range(shard, Kind::Due);
    for row in rows.scan(Family::Queue, range, Direction::Forward)? {
        let row = row?;
        let Some(Parsed::Due { time_ms, id }) = Parsed::of(&row.key) else {
            return Err(damaged(Kind::Due, &row.key));
        };
        if time_ms > now_ms {
            return Ok(Due { entries: found, next_ms: Some(time_ms) });
        }
        if found.len() == limit {
            break;
        }
        found.push((time_ms, id));
    }
    Ok(Due { entries: found, next_ms: next_after(rows, shard, now_ms)? })
}

/// Lists up to `limit` entries in order of due time and ID, starting after the given pair.
///
/// # Errors
/// Fails if the store cannot be read or a row is damaged.
pub fn due_after<R: Read + ?Sized>(
    rows: &R,
    shard: ShardId,
    (time_ms, id): (u64, EntryId),
    limit: usize,
) -> Result<Vec<(u64, EntryId)>, Error> {
    let mut range = key::due_from(shard, time_ms);
    range.start = key::due(shard, time_ms, id);
    range.start.push(0);
    let mut found = Vec::new();
    for row in rows.scan(Family::Queue, range, Direction::Forward)?.take(limit) {
        let row = row?;
        match Parsed::of(&row.key) {
            Some(Parsed::Due { time_ms, id }) => found.push((time_ms, id)),
            _ => return Err(damaged(Kind::Due, &row.key)),
        }
    }
    Ok(found)
}

fn next_after<R: Read + ?Sized>(rows: &R, shard: ShardId, now_ms: u64) -> Result<Option<u64>, Error> {
    let range = key::due_from(shard, now_ms.saturating_add(1));
    let Some(row) = rows.scan(Family::Queue, range, Direction::Forward)?.next() else { return Ok(None) };
    let row = row?;
    match Parsed::of(&row.key) {
        Some(Parsed::Due { time_ms, .. }) => Ok(Some(time_ms)),
        _ => Err(damaged(Kind::Due, &row.key)),
    }
}
