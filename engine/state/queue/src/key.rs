//! The keys of queue rows: shard, row kind, and a kind-specific suffix. Numbers are big-endian.

use super::{Destination, EntryId, Lane};
use estafette_record::{decode_prefix, encode};
use estafette_storage::{Key, prefix_range};
use estafette_types::{AccountId, Domain, DomainId, ShardId};
use std::ops::Range;

/// Kinds of rows. Numbers are on disk: never change or reuse one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub(crate) enum Kind {
    /// The counters of the shard's queue.
    Counters = 1,
    /// `id` → the entry.
    Entry = 2,
    /// `period (u32) ‖ id` → empty: a removed entry, for deduplication.
    Known = 4,
    /// `id` → the lease on the entry.
    Lease = 5,
    /// `lane ‖ time (u64) ‖ id` → empty: the index of due times.
    Due = 6,
    /// `id ‖ destination` → a transcript.
    Transcript = 7,
    /// `account (u64)` → the totals of the copies that wait for its mailbox.
    Waiting = 8,
    /// `domain (u64)` → the totals of the reports of its journal.
    Backlog = 9,
}

impl Kind {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Kind::Counters => "counters",
            Kind::Entry => "entry",
            Kind::Due => "due time",
            Kind::Transcript => "transcript",
            Kind::Known => "deduplication",
            Kind::Lease => "lease",
            Kind::Waiting => "waiting copies",
            Kind::Backlog => "journal backlog",
        }
    }
}

fn start(shard: ShardId, kind: Kind) -> Key {
    Key::new().u32(shard.0).u8(kind as u8)
}

/// Returns the key range of all queue rows of a shard.
pub fn shard_range(shard: ShardId) -> Range<Vec<u8>> {
    prefix_range(&shard.0.to_be_bytes())
}

pub(crate) fn kind_range(shard: ShardId, kind: Kind) -> Range<Vec<u8>> {
    prefix_range(&start(shard, kind).build())
}

pub(crate) fn counters(shard: ShardId) -> Vec<u8> {
    start(shard, Kind::Counters).build()
}

pub(crate) fn entry(shard: ShardId, id: EntryId) -> Vec<u8> {
    start(shard, Kind::Entry).bytes(&id.0).build()
}

/// Begins the key of a lane with its domain, which is empty for local work.
fn destination_start(shard: ShardId, destination: &Destination) -> Key {
    let domain = match destination {
        Destination::Local => "",
        Destination::Remote { domain, .. } => domain.as_str(),
    };
    start(shard, Kind::Due).bytes(&encode(domain))
}

/// The fields are listed here, because a key must not change when its type gains a field. No
/// encoding is a prefix of another.
fn lane_start(shard: ShardId, lane: &Lane) -> Key {
    let Lane { destination, account, sender, forwarded, charged_to, has_notices } = lane;
    let via = match destination {
        Destination::Local => &None,
        Destination::Remote { via, .. } => via,
    };
    // A lane that is charged to no domain has the key that version 0.1 gave it.
    let owner = match charged_to {
        None => encode(&(via, account, sender, forwarded)),
        Some(domain) => encode(&(via, account, sender, forwarded, domain, has_notices)),
    };
    destination_start(shard, destination).bytes(&owner)
}

/// Decodes a lane, and returns it with the rest of the key.
fn split_lane(tail: &[u8]) -> Option<(Lane, &[u8])> {
    let (domain, tail) = decode_prefix::<&str>(tail).ok()?;
    let ((via, account, sender, forwarded, charged_to, has_notices), tail) =
        decode_prefix(tail).ok().or_else(|| {
            let ((via, account, sender, forwarded), tail) = decode_prefix(tail).ok()?;
            Some(((via, account, sender, forwarded, None, false), tail))
        })?;
    let destination = match domain {
        "" => Destination::Local,
        domain => Destination::Remote { domain: Domain::parse(domain).ok()?, via },
    };
    Some((Lane { destination, account, sender, forwarded, charged_to, has_notices }, tail))
}

pub(crate) fn due(shard: ShardId, lane: &Lane, time_ms: u64, id: EntryId) -> Vec<u8> {
    lane_start(shard, lane).u64(time_ms).bytes(&id.0).build()
}

/// Returns the range of the due rows of a lane.
pub(crate) fn lane_range(shard: ShardId, lane: &Lane) -> Range<Vec<u8>> {
    prefix_range(&lane_start(shard, lane).build())
}

/// Returns the range of the due rows of all lanes to a destination, rerouted or not.
pub(crate) fn destination_range(shard: ShardId, destination: &Destination) -> Range<Vec<u8>> {
    destination_start(shard, destination).range()
}

pub(crate) fn transcript(shard: ShardId, id: EntryId, destination: &str) -> Vec<u8> {
    start(shard, Kind::Transcript).bytes(&id.0).bytes(destination.as_bytes()).build()
}

pub(crate) fn known(shard: ShardId, period: u32, id: EntryId) -> Vec<u8> {
    start(shard, Kind::Known).u32(period).bytes(&id.0).build()
}

/// Returns the range of deduplication rows of all periods before `period`.
pub(crate) fn known_before(shard: ShardId, period: u32) -> Range<Vec<u8>> {
    start(shard, Kind::Known).build()..start(shard, Kind::Known).u32(period).build()
}

pub(crate) fn lease(shard: ShardId, id: EntryId) -> Vec<u8> {
    start(shard, Kind::Lease).bytes(&id.0).build()
}

pub(crate) fn waiting(shard: ShardId, account: AccountId) -> Vec<u8> {
    start(shard, Kind::Waiting).u64(account.0).build()
}

pub(crate) fn backlog(shard: ShardId, domain: DomainId) -> Vec<u8> {
    start(shard, Kind::Backlog).u64(domain.0).build()
}

/// A decoded key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Parsed {
    Counters,
    Entry(EntryId),
    Due { lane: Lane, time_ms: u64, id: EntryId },
    Transcript { id: EntryId, destination: String },
    Known { period: u32 },
    Lease(EntryId),
    Waiting(AccountId),
    Backlog(DomainId),
}

impl Parsed {
    pub(crate) fn of(key: &[u8]) -> Option<Parsed> {
        let (_, rest) = key.split_first_chunk::<4>()?;
        let (kind, tail) = rest.split_first()?;
        match *kind {
            kind if kind == Kind::Counters as u8 => tail.is_empty().then_some(Parsed::Counters),
            kind if kind == Kind::Entry as u8 => Some(Parsed::Entry(EntryId(tail.try_into().ok()?))),
            kind if kind == Kind::Lease as u8 => Some(Parsed::Lease(EntryId(tail.try_into().ok()?))),
            kind if kind == Kind::Waiting as u8 => {
                Some(Parsed::Waiting(AccountId(u64::from_be_bytes(tail.try_into().ok()?))))
            }
            kind if kind == Kind::Backlog as u8 => {
                Some(Parsed::Backlog(DomainId(u64::from_be_bytes(tail.try_into().ok()?))))
            }
            kind if kind == Kind::Due as u8 => {
                let (lane, tail) = split_lane(tail)?;
                let (time, id) = tail.split_first_chunk::<8>()?;
                let id = EntryId(id.try_into().ok()?);
                Some(Parsed::Due { lane, time_ms: u64::from_be_bytes(*time), id })
            }
            kind if kind == Kind::Transcript as u8 => {
                let (id, destination) = tail.split_first_chunk::<16>()?;
                let destination = String::from_utf8(destination.to_vec()).ok()?;
                Some(Parsed::Transcript { id: EntryId(*id), destination })
            }
            kind if kind == Kind::Known as u8 => {
                let (period, id) = tail.split_first_chunk::<4>()?;
                (id.len() == 16).then_some(Parsed::Known { period: u32::from_be_bytes(*period) })
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_keep_their_layout() {
        let shard = ShardId(0x0102);
        let id = EntryId([9; 16]);
        assert_eq!(counters(shard), [0, 0, 1, 2, 1]);
        let lane = crate::samples::entry(vec![]).local_lane();
        let key = due(shard, &lane, 0x0A0B, id);
        assert!(key.starts_with(b"\0\0\x01\x02\x06\x60\x84\xf6\xf6\xf6\xf4\0\0\0\0\0\0\x0a\x0b"));
        assert_eq!(Parsed::of(&key), Some(Parsed::Due { lane: lane.clone(), time_ms: 0x0A0B, id }));
        assert_eq!(Parsed::of(&entry(shard, id)), Some(Parsed::Entry(id)));
        assert_eq!(Parsed::of(&lease(shard, id)), Some(Parsed::Lease(id)));
        assert_eq!(lease(shard, id).get(..6), Some(&[0, 0, 1, 2, 5, 9][..]));
        assert_eq!(Parsed::of(&known(shard, 3, id)), Some(Parsed::Known { period: 3 }));
        assert!(shard_range(shard).contains(&key) && !shard_range(ShardId(0x0103)).contains(&key));
        assert!(lane_range(shard, &lane).contains(&key));
        let charged = Lane { charged_to: Some(DomainId(7)), ..lane.clone() };
        let charged_key = due(shard, &charged, 1, id);
        assert!(charged_key.starts_with(b"\0\0\x01\x02\x06\x60\x86\xf6\xf6\xf6\xf4\x07\xf4"));
        assert!(!lane_range(shard, &lane).contains(&charged_key));
        assert_eq!(Parsed::of(&charged_key), Some(Parsed::Due { lane: charged, time_ms: 1, id }));
        assert!(!lane_range(shard, &Lane { forwarded: true, ..lane }).contains(&key));
        assert!(destination_range(shard, &Destination::Local).contains(&key));
        assert!(known_before(shard, 4).contains(&known(shard, 3, id)));
        assert!(!known_before(shard, 3).contains(&known(shard, 3, id)));
        for bad in [&[][..], &[0, 0, 0, 1], &[0, 0, 0, 1, 9], &[0, 0, 0, 1, 2, 3], &[0, 0, 0, 1, 3, 3]] {
            assert_eq!(Parsed::of(bad), None);
        }
    }
}
