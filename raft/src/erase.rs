//! Erases this node's replica of a group: its rows, its log and its blob references.
//!
//! The vote and the ID of the last log entry are kept. If the node rejoins the group, it must
//! not vote for a candidate, including itself, whose log ends before that entry.
//!
//! One write removes everything except the reference counts, and resets the group's watermark. If
//! the removal of the counts is interrupted, it resumes at startup or when the group is reopened.

use std::sync::Arc;

use estafette_storage::{Batch, Direction, Family, Mark, Read, Store};

use crate::GroupId;
use crate::blocking::blocking;
use crate::codec;
use crate::error::Error;
use crate::keys::{self, Meta};
use crate::log::{LogBounds, Shared};
use crate::state::Rows;
use crate::types::Payload;

/// The size of an encoded scope.
const SCOPE_BYTES: usize = 4;

/// Erases a closed group. `scope` is the scope of its blob reference counts.
///
/// # Errors
/// Storage errors.
pub(crate) async fn erase(shared: &Arc<Shared>, rows: &Rows, scope: Option<u32>) -> Result<(), Error> {
    let group = shared.group;
    let found = LogBounds::read(&shared.store, group)?;
    let mut batch = Batch::new();
    for (family, range) in &rows.ranges {
        batch.delete_range(*family, range.clone());
    }
    release(shared, &mut batch)?;
    batch.delete_range(Family::RaftLog, keys::entries(group, 0, None));
    batch.delete_range(Family::RaftMeta, keys::metas(group));
    if let Some(vote) = &found.vote {
        batch.put(Family::RaftMeta, keys::meta(group, Meta::Vote), codec::encode_vote(vote));
    }
    if let Some(last_before_erase) = shared.fence.floor().max(found.last) {
        batch.put(
            Family::RaftMeta,
            keys::meta(group, Meta::LastBeforeErase),
            codec::encode_log_id(&last_before_erase),
        );
    }
    if let Some(scope) = scope {
        batch.put(Family::RaftMeta, keys::meta(group, Meta::Erasing), scope.to_be_bytes());
    }
    // The empty mark records that this node no longer acknowledges any entry of the group.
    let (done, wait) = tokio::sync::oneshot::channel();
    shared.store.commit(batch, vec![Mark { group: group.0, ..Mark::default() }], move |result| {
        let _ = done.send(result);
    });
    wait.await.unwrap_or(Err(estafette_storage::Error::Closed))?;
    let store = shared.store.clone();
    let finished = blocking(&shared.store, move || finish(&store, group)).await;
    finished.map_err(|_| Error::Interrupted { group })?
}

/// Completes all interrupted erasures. This call blocks.
///
/// # Errors
/// Storage errors.
pub(crate) fn finish_all(store: &Store) -> Result<(), Error> {
    let mut groups = Vec::new();
    for row in store.scan(Family::RaftMeta, Vec::new()..Vec::new(), Direction::Forward)? {
        let key = row?.key;
        if let Some((group, rest)) = key.split_first_chunk::<4>()
            && *rest == [Meta::Erasing as u8]
        {
            groups.push(GroupId(u32::from_be_bytes(*group)));
        }
    }
    groups.into_iter().try_for_each(|group| finish(store, group))
}

/// Completes the group's interrupted erasure, if there is one. This call blocks.
///
/// # Errors
/// Storage errors.
pub(crate) fn finish(store: &Store, group: GroupId) -> Result<(), Error> {
    let key = keys::meta(group, Meta::Erasing);
    let Some(row) = store.read(Family::RaftMeta, &key)? else { return Ok(()) };
    let scope = row.first_chunk::<SCOPE_BYTES>().ok_or(Error::Undecodable { group, index: None })?;
    store.drop_scope(u32::from_be_bytes(*scope))?;
    let mut batch = Batch::new();
    batch.delete(Family::RaftMeta, key);
    Ok(store.apply_batch(batch)?)
}

/// Releases the blob holds of unapplied entries.
fn release(shared: &Shared, batch: &mut Batch) -> Result<(), Error> {
    let mut at = 0;
    loop {
        let entries = shared.present(at, u64::MAX)?;
        let Some(last) = entries.last() else { return Ok(()) };
        at = last.log_id.index.saturating_add(1);
        for entry in &entries {
            if let Payload::Normal(data) = &entry.payload {
                let holder = keys::entry(shared.group, entry.log_id.index);
                batch.release_blobs(&data.commands.blobs(), &holder);
            }
        }
    }
}
