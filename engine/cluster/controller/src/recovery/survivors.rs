//! Gathers the best replica of each group in the store of the recovering node.
//!
//! The best replica is the one that Raft would elect: its log has every committed entry that any other
//! survivor has. The other survivors are only read.

use super::{ShardPlan, failed, refuse};
use crate::Error;
use estafette_mailstore::ShardMachine;
use estafette_node::NodeIdentity;
use estafette_raft::recovery::{self, Replica};
use estafette_raft::{GroupId, Machine};
use estafette_storage::{Batch, BlobHash, Family, NewBlob, Read, Store};
use estafette_types::ShardId;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

/// The number of missing blobs that are listed at once.
const PAGE_BLOBS: usize = 4096;
/// The size of the blobs in one commit.
const COMMIT_BYTES: u64 = 8 << 20;

/// A stopped member of the lost cluster.
pub struct Survivor {
    /// Its data directory.
    pub data: PathBuf,
    /// The store in that directory.
    pub store: Store,
}

/// The best replica of each group, and its holder.
pub(super) type Best<'a> = BTreeMap<GroupId, (Replica, &'a Survivor)>;

pub(super) fn best<'a>(own: &'a Survivor, others: &'a [Survivor]) -> Result<Best<'a>, Error> {
    let cluster = NodeIdentity::read_even_recovering(&own.data)?.and_then(|identity| identity.cluster());
    for other in others {
        let identity = NodeIdentity::read(&other.data)?;
        if identity.is_none_or(|identity| identity.cluster() != cluster) {
            return Err(refuse(format!("{} is not a member of this cluster", other.data.display())));
        }
    }
    let mut best = Best::new();
    for survivor in std::iter::once(own).chain(others) {
        for replica in recovery::replicas(&survivor.store)? {
            if replica.is_installing {
                return Err(refuse(format!(
                    "a snapshot of {} is half installed in {}; start the server once, and stop it again",
                    replica.group,
                    survivor.data.display()
                )));
            }
            if best.get(&replica.group).is_none_or(|(known, _)| known.last < replica.last) {
                best.insert(replica.group, (replica, survivor));
            }
        }
    }
    Ok(best)
}

/// Copies the better replicas of others, and the blobs that this node lacks. It also empties the shards
/// that no survivor supplies, of which an interrupted recovery may have left rows.
pub(super) fn gather(own: &Survivor, others: &[Survivor], shards: &[ShardPlan]) -> Result<(), Error> {
    let mut best = best(own, others)?;
    for one in shards.iter().filter(|one| one.survivor.is_none()) {
        best.remove(&one.group);
    }
    let mut groups = vec![
        (GroupId::CONTROL, vec![(Family::Directory, estafette_directory::key_range())], None),
        (GroupId::SHARED_STATE, vec![(Family::SharedState, Vec::new()..Vec::new())], None),
    ];
    groups.extend(shards.iter().map(|one| {
        let machine = ShardMachine::new(ShardId(one.shard), Arc::default(), Arc::default());
        (one.group, machine.ranges(), machine.references())
    }));
    // This node may have the log of another generation of a shard, whose rows are replaced below.
    for replica in recovery::replicas(&own.store)? {
        if groups.iter().all(|(group, ..)| *group != replica.group) {
            recovery::replace(&own.store, None, replica.group, &[], None)?;
        }
    }
    for (group, ranges, references) in groups {
        let holder = best.get(&group).map(|(_, holder)| *holder);
        if holder.is_none_or(|holder| holder.data != own.data) {
            recovery::replace(&own.store, holder.map(|holder| &holder.store), group, &ranges, references)?;
        }
    }
    copy_blobs(&own.store, others)
}

/// Reads an intact blob.
fn blob(store: &Store, hash: BlobHash) -> Option<NewBlob> {
    let blob = NewBlob::of(store.blob(&hash).ok()??.all().ok()?);
    let blob = match store.read(Family::Structure, &hash.0) {
        Ok(Some(row)) => blob.with_structure(row.into_bytes()),
        _ => blob,
    };
    (blob.hash() == hash).then_some(blob)
}

fn copy_blobs(store: &Store, others: &[Survivor]) -> Result<(), Error> {
    let mut after = None;
    let mut batch = Batch::new();
    let mut bytes = 0;
    loop {
        let missing = store.missing(after, PAGE_BLOBS).map_err(failed)?;
        let Some((last, _)) = missing.last() else { return store.commit_and_wait(batch).map_err(failed) };
        after = Some(*last);
        for (hash, _) in missing {
            let Some(found) = others.iter().find_map(|other| blob(&other.store, hash)) else { continue };
            bytes += found.len();
            batch.add_blob(found);
            if bytes >= COMMIT_BYTES {
                bytes = 0;
                store.commit_and_wait(std::mem::take(&mut batch)).map_err(failed)?;
            }
        }
    }
}
