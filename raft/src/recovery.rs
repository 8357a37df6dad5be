//! Rewrites the logs of a node, so that it continues alone after the other members are lost.
//!
//! This gives up Raft's guarantees: entries that only the others had are lost, and entries that were
//! never committed take effect. The groups that a function concerns must not be open. Every function can
//! be repeated.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::Path;

use estafette_storage::{Batch, BlobHash, Direction, Family, FormerCounts, Mark, NewBlob, Read, Store};

use crate::codec::{self, Applied};
use crate::error::Error;
use crate::keys::{self, Meta};
use crate::log::LogBounds;
use crate::types::{Entry, Membership, Payload, StoredMembership, Vote};
use crate::{GroupId, NodeId, References};

/// The size of one write of copied rows.
const COPY_BYTES: usize = 256 * 1024;
/// More terms and entries than any other member can have beyond those of a survivor.
const TERM_JUMP: u64 = 1 << 24;
const INDEX_JUMP: u64 = 1 << 32;

/// What a store holds of one group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Replica {
    /// The group.
    pub group: GroupId,
    /// The time of the last applied command, in milliseconds since the Unix epoch; 0 for none.
    pub changed_ms: u64,
    /// Whether a snapshot is half installed. The node must run once to finish that.
    pub is_installing: bool,
    /// The number of voters in the last applied membership.
    pub voters: usize,
    /// The term, the leader and the index of the last entry. The more up-to-date log has the greater value.
    pub last: Option<(u64, u64, u64)>,
}

/// The groups that have any metadata.
fn known_groups(store: &Store) -> Result<BTreeSet<GroupId>, Error> {
    let mut groups = BTreeSet::new();
    for row in store.scan(Family::RaftMeta, Vec::new()..keys::NODE.to_vec(), Direction::Forward)? {
        groups.extend(row?.key.first_chunk().map(|group| GroupId(u32::from_be_bytes(*group))));
    }
    Ok(groups)
}

fn applied(store: &Store, group: GroupId) -> Result<Applied, Error> {
    let row = store.read(Family::RaftMeta, &keys::meta(group, Meta::Applied))?;
    let applied = row.map(|row| codec::decode_applied(&row)).transpose();
    Ok(applied.map_err(|_| Error::Undecodable { group, index: None })?.unwrap_or_default())
}

fn commit(store: &Store, batch: Batch, marks: Vec<Mark>) -> Result<(), Error> {
    let (done, wait) = std::sync::mpsc::channel();
    store.commit(batch, marks, move |result| drop(done.send(result)));
    Ok(wait.recv().unwrap_or(Err(estafette_storage::Error::Closed))?)
}

/// Lists the groups of which the store has a log.
///
/// # Errors
/// If the store cannot be read, or a log is corrupt.
pub fn replicas(store: &Store) -> Result<Vec<Replica>, Error> {
    let mut replicas = Vec::new();
    for group in known_groups(store)? {
        let last = LogBounds::read(store, group)?.last;
        let applied = applied(store, group)?;
        let is_installing = store.read(Family::RaftMeta, &keys::meta(group, Meta::Installing))?.is_some()
            || applied.log_id.map(|id| id.index) > last.map(|id| id.index);
        if last.is_some() || is_installing {
            let voters = applied.membership.membership().voter_ids().count();
            let last = last.map(|id| (id.leader_id.term, id.leader_id.node_id, id.index));
            replicas.push(Replica { group, changed_ms: applied.time_ms, is_installing, voters, last });
        }
    }
    Ok(replicas)
}

/// Passes the key and the blobs of each unapplied entry to `visit`.
fn held_blobs(store: &Store, group: GroupId, mut visit: impl FnMut(&[u8], &[BlobHash])) -> Result<(), Error> {
    let first = applied(store, group)?.log_id.map_or(0, |id| id.index + 1);
    for row in store.scan(Family::RaftLog, keys::entries(group, first, None), Direction::Forward)? {
        let row = row?;
        let index = keys::index(&row.key);
        let entry = index.and_then(|index| codec::decode_entry(index, &row.value).ok());
        if let Payload::Normal(data) = entry.ok_or(Error::Undecodable { group, index })?.payload {
            visit(&row.key, &data.commands.blobs());
        }
    }
    Ok(())
}

/// Replaces the replica of a group with that of another store, or with none. The blobs that the store
/// then lacks are recorded as missing. After an interruption, [`replicas`] does not list the group.
///
/// # Errors
/// If a store fails, or a log or a row is corrupt.
pub fn replace(
    store: &Store,
    from: Option<&Store>,
    group: GroupId,
    ranges: &[(Family, Range<Vec<u8>>)],
    references: Option<References>,
) -> Result<(), Error> {
    let ranges = || ranges.iter().cloned().chain([(Family::RaftLog, keys::entries(group, 0, None))]);
    let mut batch = Batch::new();
    held_blobs(store, group, |holder, blobs| batch.release_blobs(blobs, holder))?;
    ranges().for_each(|(family, range)| batch.delete_range(family, range));
    batch.delete_range(Family::RaftMeta, keys::metas(group));
    // After an interruption, the next start removes the counts. A replica without rows must have none.
    let erasing = keys::meta(group, Meta::Erasing);
    if let Some(references) = &references {
        batch.put(Family::RaftMeta, erasing, references.scope.to_be_bytes());
    }
    commit(store, std::mem::take(&mut batch), vec![Mark { group: group.0, ..Mark::default() }])?;
    let Some(from) = from else { return crate::erase::finish(store, group) };
    for (family, range) in ranges() {
        for row in from.scan(family, range, Direction::Forward)? {
            let row = row?;
            batch.put(family, &*row.key, &*row.value);
            if batch.len_bytes() >= COPY_BYTES {
                store.apply_batch(std::mem::take(&mut batch))?;
            }
        }
    }
    store.apply_batch(std::mem::take(&mut batch))?;
    crate::snapshot::replace_references(store, group, FormerCounts::Any, references)?;
    batch.delete(Family::RaftMeta, erasing);
    held_blobs(from, group, |holder, blobs| {
        blobs.iter().for_each(|hash| batch.add_blob(NewBlob::absent(*hash, None)));
        batch.hold_blobs(blobs, holder);
    })?;
    for row in from.scan(Family::RaftMeta, keys::metas(group), Direction::Forward)? {
        let row = row?;
        batch.put(Family::RaftMeta, &*row.key, &*row.value);
    }
    commit(store, batch, Vec::new())
}

/// Starts the log of a group whose rows were written without one, and date from `time_ms`. The node `id`
/// is its only member. The log is purged, so that a future member gets a snapshot.
///
/// # Errors
/// If the store fails.
pub fn start_log(store: &Store, group: GroupId, id: NodeId, time_ms: u64) -> Result<(), Error> {
    start_log_among(store, group, id, &[], time_ms)
}

/// Like [`start_log`], with `others` as further voters, which must have no log of the group. Only `id` can
/// then be elected, and nothing is committed until a majority has its snapshot.
///
/// # Errors
/// If the store fails.
pub fn start_log_among(
    store: &Store,
    group: GroupId,
    id: NodeId,
    others: &[NodeId],
    time_ms: u64,
) -> Result<(), Error> {
    let mut batch = Batch::new();
    let voters = others.iter().chain([&id]).map(|node| node.0).collect();
    put_purged_log(&mut batch, group, (1, id, 1), voters, time_ms);
    commit(store, batch, Vec::new())
}

/// Replaces the log of a group without blobs by an empty one, whose only member is `id`. All entries must
/// have been applied. The term and the index jump far ahead, so that any former member that is added again
/// takes a snapshot in place of all that it has. `snapshots` is the folder of the snapshot files.
///
/// # Errors
/// If the store fails, or the log is corrupt.
pub fn restart_log(store: &Store, group: GroupId, id: NodeId, snapshots: &Path) -> Result<(), Error> {
    let found = LogBounds::read(store, group)?;
    let term = found.vote.map(|vote| vote.leader_id.term).max(found.last.map(|last| last.leader_id.term));
    let term = term.unwrap_or(0).saturating_add(TERM_JUMP);
    let index = found.last.map_or(0, |last| last.index).saturating_add(INDEX_JUMP);
    let time_ms = applied(store, group)?.time_ms;
    crate::snapshot::remove_older(snapshots, group, Path::new(""));
    let mut batch = Batch::new();
    batch.delete_range(Family::RaftLog, keys::entries(group, 0, None));
    batch.delete_range(Family::RaftMeta, keys::metas(group));
    put_purged_log(&mut batch, group, (term, id, index), BTreeSet::from([id.0]), time_ms);
    commit(store, batch, Vec::new())
}

/// Writes the metadata of a log whose last entry, of a term, a leader and an index, is applied and purged.
fn put_purged_log(
    batch: &mut Batch,
    group: GroupId,
    (term, id, index): (u64, NodeId, u64),
    voters: BTreeSet<u64>,
    time_ms: u64,
) {
    let last = codec::log_id(term, id.0, index);
    let members = Membership::new_with_defaults(vec![voters], []);
    let applied =
        Applied { log_id: Some(last), membership: StoredMembership::new(Some(last), members), time_ms };
    let vote = Vote::new(term.saturating_add(1), id.0);
    batch.put(Family::RaftMeta, keys::NODE, codec::encode_node(id.0));
    batch.put(Family::RaftMeta, keys::meta(group, Meta::Applied), codec::encode_applied(&applied));
    batch.put(Family::RaftMeta, keys::meta(group, Meta::Purged), codec::encode_log_id(&last));
    batch.put(Family::RaftMeta, keys::meta(group, Meta::Vote), codec::encode_vote(&vote));
}

/// Counts the references to blobs anew, after the rows of a group were changed outside its log. The blobs
/// that the store lacks are recorded as missing.
///
/// # Errors
/// If the store fails, or a row is corrupt.
pub fn count_references(store: &Store, group: GroupId, references: Option<References>) -> Result<(), Error> {
    crate::snapshot::replace_references(store, group, FormerCounts::Any, references)
}

/// Gives the store to the node `id`, and makes that node the only member of every group that has a
/// log. Other groups can be bootstrapped anew. This call blocks until the change is durable.
///
/// # Errors
/// If the store fails, or a log is corrupt.
pub fn make_sole_member(store: &Store, id: NodeId) -> Result<(), Error> {
    crate::erase::finish_all(store)?;
    let mut batch = Batch::new();
    let mut marks = Vec::new();
    batch.put(Family::RaftMeta, keys::NODE, codec::encode_node(id.0));
    batch.delete_range(Family::RaftMeta, keys::generations());
    for group in known_groups(store)? {
        let found = LogBounds::read(store, group)?;
        let Some(last) = found.last else {
            batch.delete_range(Family::RaftMeta, keys::metas(group));
            marks.push(Mark { group: group.0, ..Mark::default() });
            continue;
        };
        let term = found.vote.map_or(0, |vote| vote.leader_id.term).max(last.leader_id.term) + 1;
        let membership = Membership::new_with_defaults(vec![BTreeSet::from([id.0])], []);
        let entry = Entry {
            log_id: codec::log_id(term, id.0, last.index + 1),
            payload: Payload::Membership(membership),
        };
        batch.put(Family::RaftLog, keys::entry(group, entry.log_id.index), codec::encode_entry(&entry));
        batch.put(
            Family::RaftMeta,
            keys::meta(group, Meta::Vote),
            codec::encode_vote(&Vote::new(term + 1, id.0)),
        );
        batch.delete(Family::RaftMeta, keys::meta(group, Meta::LastBeforeErase));
    }
    commit(store, batch, marks)
}

/// Purges all applied entries, so that a future member gets a snapshot. That is necessary if rows were
/// changed outside the log. This call blocks until all earlier writes are durable too.
///
/// # Errors
/// If the store fails, or a log is corrupt.
pub fn purge_logs(store: &Store) -> Result<(), Error> {
    let mut batch = Batch::new();
    for group in known_groups(store)? {
        let Some(last) = applied(store, group)?.log_id else { continue };
        batch.put(Family::RaftMeta, keys::meta(group, Meta::Purged), codec::encode_log_id(&last));
        batch.delete_range(Family::RaftLog, keys::entries(group, 0, Some(last.index + 1)));
    }
    commit(store, batch, Vec::new())
}
