//! The rows of failed commands, in the column family `RaftMeta`.
//!
//! - group ‖ [`Meta::Stalled`] → the [`Failure`] of this replica. It is not replicated.
//! - group ‖ [`Meta::SetAside`] ‖ index (u64 BE) ‖ ordinal (u32 BE) → a [`SetAside`]
//! - group ‖ [`Meta::SetAsideCommand`] ‖ index ‖ ordinal → the bytes of the command
//!
//! Each blob of a [`SetAside`] has one reference in the scope of the group's state machine.

use std::ops::Range;

use bytes::Bytes;
use estafette_record::Record;
use estafette_storage::{BlobHash, Direction, Family, Read, Transaction, prefix_range};

use super::{Failure, Position, SetAside};
use crate::keys::{self, Meta};
use crate::{Error, GroupId, MachineError, References};

fn key(group: GroupId, what: Meta, at: Position) -> Vec<u8> {
    [keys::meta(group, what).as_slice(), &at.index.to_be_bytes(), &at.ordinal.to_be_bytes()].concat()
}

fn decode<T: Record>(group: GroupId, row: &[u8]) -> Result<T, Error> {
    estafette_record::decode(row).map_err(|_| Error::Undecodable { group, index: None })
}

/// Returns the range of the replicated rows, which snapshots and checksums cover.
pub(crate) fn range(group: GroupId) -> (Family, Range<Vec<u8>>) {
    let end = prefix_range(&keys::meta(group, Meta::SetAsideCommand)).end;
    (Family::RaftMeta, keys::meta(group, Meta::SetAside).to_vec()..end)
}

/// Reads the failure at which the store's replica of `group` is stalled.
///
/// # Errors
/// The row cannot be read or decoded.
pub fn stalled_at(rows: &dyn Read, group: GroupId) -> Result<Option<Failure>, Error> {
    rows.read(Family::RaftMeta, &keys::meta(group, Meta::Stalled))?.map(|row| decode(group, &row)).transpose()
}

/// Lists the commands that `group` has set aside, oldest first.
///
/// # Errors
/// A row cannot be read or decoded.
pub fn commands_set_aside(rows: &dyn Read, group: GroupId) -> Result<Vec<SetAside>, Error> {
    let range = prefix_range(&keys::meta(group, Meta::SetAside));
    rows.scan(Family::RaftMeta, range, Direction::Forward)?.map(|row| decode(group, &row?.value)).collect()
}

pub(crate) fn find(rows: &dyn Read, group: GroupId, at: Position) -> Result<Option<SetAside>, Error> {
    rows.read(Family::RaftMeta, &key(group, Meta::SetAside, at))?.map(|row| decode(group, &row)).transpose()
}

pub(crate) fn command(rows: &dyn Read, group: GroupId, at: Position) -> Result<Option<Bytes>, Error> {
    let row = rows.read(Family::RaftMeta, &key(group, Meta::SetAsideCommand, at))?;
    Ok(row.map(|row| Bytes::copy_from_slice(&row)))
}

pub(crate) fn add(tx: &mut Transaction, group: GroupId, scope: Option<u32>, kept: &SetAside, command: &[u8]) {
    let at = kept.failure.position;
    tx.put(Family::RaftMeta, key(group, Meta::SetAside, at), estafette_record::encode(kept));
    tx.put(Family::RaftMeta, key(group, Meta::SetAsideCommand, at), command);
    count_references(tx, scope, kept, 1);
}

pub(crate) fn remove(
    tx: &mut Transaction,
    group: GroupId,
    scope: Option<u32>,
    at: Position,
) -> Result<(), Error> {
    let Some(kept) = find(&*tx, group, at)? else { return Ok(()) };
    tx.delete(Family::RaftMeta, key(group, Meta::SetAside, at));
    tx.delete(Family::RaftMeta, key(group, Meta::SetAsideCommand, at));
    count_references(tx, scope, &kept, -1);
    Ok(())
}

fn count_references(tx: &mut Transaction, scope: Option<u32>, kept: &SetAside, delta: i64) {
    let Some(scope) = scope else { return };
    kept.blobs.iter().for_each(|(hash, _)| tx.add_blob_ref(*hash, scope, delta));
}

/// Adds the blobs of the commands that are set aside to the references of a state machine.
pub(crate) fn with_references(group: GroupId, References { scope, walk }: References) -> References {
    let both = move |rows: &dyn Read, note: &mut dyn FnMut(BlobHash, u64)| -> Result<(), MachineError> {
        let all = commands_set_aside(rows, group)
            .map_err(|_| MachineError::Inconsistent("the commands that were set aside cannot be read"))?;
        for (hash, len) in all.into_iter().flat_map(|kept| kept.blobs) {
            note(hash, len);
        }
        walk(rows, note)
    };
    References { scope, walk: Box::new(both) }
}
