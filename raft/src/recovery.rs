//! Rewrites the logs of a stopped node, so that it continues alone after the other members are lost.
//!
//! This gives up Raft's guarantees: entries that only the others had are lost, and entries that were
//! never committed take effect. No group may be open on the store. Every function can be repeated.

use std::collections::BTreeSet;

use estafette_storage::{Batch, Direction, Family, Mark, Read, Store};

use crate::codec::{self, Applied};
use crate::error::Error;
use crate::keys::{self, Meta};
use crate::log::LogBounds;
use crate::types::{Entry, Membership, Payload, Vote};
use crate::{GroupId, NodeId};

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
        let (last, applied) = (LogBounds::read(store, group)?.last, applied(store, group)?);
        let is_installing = store.read(Family::RaftMeta, &keys::meta(group, Meta::Installing))?.is_some()
            || applied.log_id.map(|id| id.index) > last.map(|id| id.index);
        if last.is_some() || is_installing {
            let voters = applied.membership.membership().voter_ids().count();
            replicas.push(Replica { group, changed_ms: applied.time_ms, is_installing, voters });
        }
    }
    Ok(replicas)
}

/// Gives the store to the node `id`, and makes that node the only member of every group that has a
/// log. Other groups can be bootstrapped anew. This call blocks until the change is durable.
///
/// # Errors
/// If the store fails, or a log is corrupt.
pub fn make_sole_member(store: &Store, id: NodeId) -> Result<(), Error> {
    crate::erase::finish_all(store)?;
    let (mut batch, mut marks) = (Batch::new(), Vec::new());
    batch.put(Family::RaftMeta, keys::NODE, codec::encode_node(id.0));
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
