//! The queue as a backup sees it, and its return to service after a restore.
//!
//! A restored entry may have been delivered since the backup, so only an operator releases it.

use crate::key::{self, Parsed};
use crate::{ACCOUNT_HOLD, Command, Entry, Error, apply, read};
use estafette_raft::Context;
use estafette_storage::{BlobHash, Family, Store};
use estafette_types::ShardId;

/// The reason for the hold on a restored entry.
const RESTORE_HOLD: &str = "restored from a backup";
/// The number of entries in one write.
const BATCH_ENTRIES: usize = 256;

/// The blob that a row of the queue keeps alive.
pub fn blob_of(key: &[u8], value: &[u8]) -> Option<BlobHash> {
    Parsed::of(key).filter(|key| matches!(key, Parsed::Entry(_)))?;
    Entry::decode(value).map(|entry| entry.body)
}

/// Holds all entries of a restored shard, and returns their number. The holds begin at `backup_ms`, so
/// that the age of the backup expires no entry. No Raft group may be open on the store.
///
/// # Errors
/// If the store fails or a row is corrupt.
pub fn hold_all(store: &Store, shard: ShardId, backup_ms: u64) -> Result<u64, Error> {
    let context = Context { time_ms: backup_ms, index: 0, ordinal: 0, seed: [0; 16], time_in_doubt: false };
    let mut after = None;
    let mut count = 0_u64;
    loop {
        let entries = read::list(store, shard, after, BATCH_ENTRIES)?;
        let mut tx = store.transaction();
        if entries.is_empty() {
            return Ok(count);
        }
        for (id, entry) in entries {
            // The hold of an account ends with that account's release. An operator's keeps its reason.
            let replaced = entry.control.hold.filter(|hold| hold.reason == ACCOUNT_HOLD);
            let hold = Command::Hold { id, reason: RESTORE_HOLD.to_owned() };
            for command in replaced.map(|_| Command::Unhold { id }).into_iter().chain([hold]) {
                apply(shard, &context, &command.encode(), &[], &mut tx, &mut Vec::new())?;
            }
            tx.delete(Family::Queue, key::lease(shard, id));
            after = Some(id);
            count = count.saturating_add(1);
        }
        store.apply(tx)?;
    }
}
