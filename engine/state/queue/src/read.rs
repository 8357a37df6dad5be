//! Reads a shard's queue from a store, a snapshot or a transaction. Reads never wait for writers.

use super::key::{self, Kind, Parsed};
use super::{Entry, EntryId, Lane, Transcript};
use crate::Error;
use estafette_mailbox::HexKey;
use estafette_record::{Decode, Encode};
use estafette_storage::{Direction, Family, Read};
use estafette_types::ShardId;

/// The totals of a shard's queue.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Counters {
    /// The number of entries.
    #[n(0)] pub entries: u64,
    /// The number of pending recipients.
    #[n(1)] pub recipients: u64,
    /// The total size of the queued messages in bytes.
    #[n(2)] pub bytes: u64,
    /// The deduplication period of the most recently removed entry.
    #[n(3)] pub period: u32,
    /// The number of held entries.
    #[n(4)] pub held: u64,
}

impl Counters {
    pub(super) fn add(&mut self, entry: Option<&Entry>) {
        let Some(entry) = entry else { return };
        self.entries = self.entries.saturating_add(1);
        self.recipients = self.recipients.saturating_add(entry.pending().count() as u64);
        self.bytes = self.bytes.saturating_add(entry.size);
        self.held = self.held.saturating_add(entry.control.hold.is_some().into());
    }

    pub(super) fn subtract(&mut self, entry: Option<&Entry>) {
        let Some(entry) = entry else { return };
        self.entries = self.entries.saturating_sub(1);
        self.recipients = self.recipients.saturating_sub(entry.pending().count() as u64);
        self.bytes = self.bytes.saturating_sub(entry.size);
        self.held = self.held.saturating_sub(entry.control.hold.is_some().into());
    }

    /// Adds the totals of another shard.
    pub fn add_all(&mut self, other: &Counters) {
        self.entries = self.entries.saturating_add(other.entries);
        self.recipients = self.recipients.saturating_add(other.recipients);
        self.bytes = self.bytes.saturating_add(other.bytes);
        self.held = self.held.saturating_add(other.held);
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        estafette_record::encode(self)
    }

    pub(super) fn decode(row: &[u8]) -> Option<Counters> {
        estafette_record::decode(row).ok()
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
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct LeaseRow {
    /// The node that holds the lease.
    #[n(0)] pub node: u64,
    /// A random number by which the holder recognizes its lease.
    #[n(1)] pub token: u64,
    /// The Raft log index at which the lease was granted or last renewed.
    #[n(2)] pub index: u64,
}

impl LeaseRow {
    pub(super) fn encode(&self) -> Vec<u8> {
        estafette_record::encode(self)
    }

    pub(super) fn decode(bytes: &[u8]) -> Option<LeaseRow> {
        estafette_record::decode(bytes).ok()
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

/// Reads the transcripts of an entry, in order of destination.
///
/// # Errors
/// Fails if the store cannot be read or a row is damaged.
pub fn transcripts<R: Read + ?Sized>(
    rows: &R,
    shard: ShardId,
    id: EntryId,
) -> Result<Vec<Transcript>, Error> {
    let mut found = Vec::new();
    for destination in entry(rows, shard, id)?.into_iter().flat_map(|entry| entry.control.transcripts) {
        let key = key::transcript(shard, id, &destination);
        if let Some(value) = rows.read(Family::Queue, &key)? {
            found.push(estafette_record::decode(&value).map_err(|_| damaged(Kind::Transcript, &key))?);
        }
    }
    Ok(found)
}

/// A place in a lane: the due time in ms since 1970, and the entry.
pub type Position = (u64, EntryId);

/// Returns the lane that follows `after` in the index, or the first, with its earliest entry. This
/// takes one seek, however long the lanes are.
///
/// # Errors
/// Fails if the store cannot be read or a row is damaged.
pub fn next_lane<R: Read + ?Sized>(
    rows: &R,
    shard: ShardId,
    after: Option<&Lane>,
) -> Result<Option<(Lane, Position)>, Error> {
    let mut range = key::kind_range(shard, Kind::Due);
    if let Some(after) = after {
        range.start = key::lane_range(shard, after).end;
    }
    let Some(row) = rows.scan(Family::Queue, range, Direction::Forward)?.next() else { return Ok(None) };
    due_row(&row?.key).map(Some)
}

/// Lists up to `limit` entries of a lane in order of due time, starting at `from`.
///
/// # Errors
/// Fails if the store cannot be read or a row is damaged.
pub fn lane<R: Read + ?Sized>(
    rows: &R,
    shard: ShardId,
    lane: &Lane,
    from: Position,
    limit: usize,
) -> Result<Vec<Position>, Error> {
    let range = key::due(shard, lane, from.0, from.1)..key::lane_range(shard, lane).end;
    let found = rows.scan(Family::Queue, range, Direction::Forward)?.take(limit);
    found.map(|row| Ok(due_row(&row?.key)?.1)).collect()
}

pub(super) fn due_row(key: &[u8]) -> Result<(Lane, Position), Error> {
    match Parsed::of(key) {
        Some(Parsed::Due { lane, time_ms, id }) => Ok((lane, (time_ms, id))),
        _ => Err(damaged(Kind::Due, key)),
    }
}

/// The entries that are due.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Due {
    /// The earliest due time and the ID of each entry, oldest first.
    pub entries: Vec<Position>,
    /// The earliest due time of any other entry, in ms since 1970.
    pub next_ms: Option<u64>,
}

/// Lists up to `limit` entries that are due at `now_ms`. This reads the whole index.
///
/// # Errors
/// Fails if the store cannot be read or a row is damaged.
pub fn due<R: Read + ?Sized>(rows: &R, shard: ShardId, now_ms: u64, limit: usize) -> Result<Due, Error> {
    let mut entries = Vec::new();
    for row in rows.scan(Family::Queue, key::kind_range(shard, Kind::Due), Direction::Forward)? {
        entries.push(due_row(&row?.key)?.1);
    }
    entries.sort_unstable();
    let mut seen = std::collections::HashSet::new();
    entries.retain(|(_, id)| seen.insert(*id));
    let later = entries.split_off(entries.partition_point(|(time_ms, _)| *time_ms <= now_ms));
    entries.truncate(limit);
    Ok(Due { entries, next_ms: later.first().map(|(time_ms, _)| *time_ms) })
}
