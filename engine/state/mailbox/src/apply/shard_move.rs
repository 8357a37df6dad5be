//! The steps of an account's move between shards.
//!
//! The source goes through live → sealed → leaving → moved. The target goes through absent or moved
//! → arriving → ready → live. The directory decides the outcome. Unseal, Adopt and Clear only apply
//! its decision: they are idempotent, any node may send them, and a late one has no effect. For
//! this purpose the account row keeps the ID of the shard's latest move.
//!
//! Invariants:
//! - A batch is installed only if it states the number of earlier batches, so the target is in the
//!   state that the batch was computed from.
//! - Blob references are updated together with their rows, so they are exact at every step.

use super::{Abort, purge};
use crate::command::{Context, INSTALL_BYTES_MAX, INSTALL_ROWS_MAX, Refusal, Response, TransferredRow};
use crate::key::{AccountRef, Kind, Parsed};
use crate::read::{self, damaged};
use crate::rows::{AccountRow, AccountState, ShardMoveId};
use crate::tables::referenced_blob;
use crate::watch::Notification;
use estafette_storage::{Family, Read, Transaction};

/// The arguments of [`crate::Action::Install`].
pub(super) struct Rows<'a> {
    pub(super) of: ShardMoveId,
    pub(super) after: u64,
    pub(super) rows: &'a [TransferredRow],
    pub(super) whole: Option<&'a [u8]>,
}

fn put(at: AccountRef, row: AccountRow, tx: &mut Transaction) -> Result<Response, Abort> {
    tx.put(Family::Row, at.key(Kind::Account, &[]), row.encode());
    Ok(Response::Done)
}

/// Returns the account row on the target for a new or continuing shard move.
fn arriving(row: Option<AccountRow>, of: ShardMoveId, time_ms: u64) -> Result<AccountRow, Refusal> {
    use AccountState::{Arriving, Gone, Moved, Purging, Ready};
    let begun = AccountRow { last_shard_move: of, ..AccountRow::empty(Arriving, time_ms) };
    match row {
        None => Ok(begun),
        Some(row) if row.state == Moved && row.last_shard_move < of => Ok(begun),
        Some(row) if row.state == Arriving && row.last_shard_move == of => Ok(row),
        Some(row) if matches!(row.state, Arriving | Ready) && row.last_shard_move < of => {
            Ok(AccountRow { installed: row.installed, ..begun })
        }
        Some(AccountRow { state: Purging | Gone, .. }) => Err(Refusal::NoAccount),
        Some(_) => Err(Refusal::NoShardMove),
    }
}

pub(super) fn install(
    context: &Context,
    at: AccountRef,
    row: Option<AccountRow>,
    batch: &Rows<'_>,
    tx: &mut Transaction,
) -> Result<Response, Abort> {
    let bytes = |row: &TransferredRow| row.tail.len().saturating_add(row.value.as_ref().map_or(0, Vec::len));
    let total = batch.rows.iter().map(bytes).fold(0, usize::saturating_add);
    if batch.rows.len() > INSTALL_ROWS_MAX || total > INSTALL_BYTES_MAX {
        return Err(Refusal::TooMuch.into());
    }
    let row = arriving(row, batch.of, context.time_ms)?;
    if row.installed != batch.after {
        return Err(Refusal::NoShardMove.into());
    }
    for moved in batch.rows {
        install_one(at, moved, tx)?;
    }
    let installed = row.installed.saturating_add(1);
    let row = match batch.whole {
        None => AccountRow { installed, ..row },
        Some(bytes) => {
            let source = AccountRow::decode(bytes).filter(|source| source.state == AccountState::Sealed);
            let source = source.ok_or(Refusal::BadRow)?;
            AccountRow { state: AccountState::Ready, last_shard_move: batch.of, installed, ..source }
        }
    };
    put(at, row, tx)
}

fn install_one(at: AccountRef, moved: &TransferredRow, tx: &mut Transaction) -> Result<(), Abort> {
    let key = at.full_key(&moved.tail);
    let parsed = Parsed::of(&key).ok_or(Refusal::BadRow)?;
    if parsed.kind == Kind::Account || !parsed.kind.belongs_in(parsed.at.mailbox) {
        return Err(Refusal::BadRow.into());
    }
    if let Some(blob) = parsed.kind.blob() {
        let decode =
            |value: &[u8]| referenced_blob(parsed.kind, value).map(|blob| blob.map(|(hash, _)| hash));
        if !(blob.is_valid_key)(&parsed) {
            return Err(Refusal::BadRow.into());
        }
        let before = match tx.read(Family::Row, &key)? {
            Some(value) => decode(&value).ok_or_else(|| damaged(parsed.kind, &key))?,
            None => None,
        };
        let after = match &moved.value {
            Some(value) => decode(value).ok_or(Refusal::BadRow)?,
            None => None,
        };
        if before != after {
            before.into_iter().for_each(|blob| tx.add_blob_ref(blob, at.shard.0, -1));
            after.into_iter().for_each(|blob| tx.add_blob_ref(blob, at.shard.0, 1));
        }
    }
    match &moved.value {
        Some(value) => tx.put(Family::Row, key, value),
        None => tx.delete(Family::Row, key),
    }
    Ok(())
}

/// Turns the tombstone of a purge into that of a move, which still rejects a late delivery.
pub(super) fn revive(
    at: AccountRef,
    row: Option<AccountRow>,
    tx: &mut Transaction,
) -> Result<Response, Abort> {
    let Some(row) = row else { return Ok(Response::Done) };
    match row.state {
        AccountState::Gone | AccountState::Moved => {
            put(at, AccountRow { state: AccountState::Moved, ..row }, tx)
        }
        AccountState::Live => Err(Refusal::Exists.into()),
        _ => Err(Refusal::NoShardMove.into()),
    }
}

/// Freezes writes to an existing account.
pub(super) fn seal(
    at: AccountRef,
    row: AccountRow,
    of: ShardMoveId,
    tx: &mut Transaction,
) -> Result<Response, Abort> {
    match row.state {
        AccountState::Live if row.last_shard_move < of => {
            put(at, AccountRow { state: AccountState::Sealed, last_shard_move: of, ..row }, tx)
        }
        AccountState::Sealed if row.last_shard_move == of => Ok(Response::Done),
        AccountState::Purging | AccountState::Gone => Err(Refusal::NoAccount.into()),
        _ => Err(Refusal::NoShardMove.into()),
    }
}

pub(super) fn unseal(
    at: AccountRef,
    row: Option<AccountRow>,
    of: ShardMoveId,
    tx: &mut Transaction,
) -> Result<Response, Abort> {
    let Some(row) = row else { return Err(Refusal::NoShardMove.into()) };
    match row.state {
        // Recording the ID makes a delayed Seal fail.
        AccountState::Live if row.last_shard_move < of => {
            put(at, AccountRow { last_shard_move: of, ..row }, tx)
        }
        AccountState::Sealed if row.last_shard_move == of => {
            put(at, AccountRow { state: AccountState::Live, ..row }, tx)
        }
        AccountState::Live => Ok(Response::Done),
        _ => Err(Refusal::NoShardMove.into()),
    }
}

pub(super) fn adopt(
    at: AccountRef,
    row: Option<AccountRow>,
    of: ShardMoveId,
    tx: &mut Transaction,
    notifications: &mut Vec<Notification>,
) -> Result<Response, Abort> {
    let row = row.filter(|row| row.last_shard_move == of).ok_or(Refusal::NoShardMove)?;
    match row.state {
        AccountState::Ready => {
            for mailbox in purge::named(at, tx)? {
                if let Some(row) = read::mailbox(&*tx, mailbox)? {
                    notifications.push(Notification::of_mailbox(mailbox, row.highest_modseq));
                }
            }
            notifications.extend([Notification::of_names(at), Notification::of_documents(at)]);
            notifications.extend([Notification::of_account(at, row.log.last), Notification::of_emails(at)]);
            put(at, AccountRow { state: AccountState::Live, installed: 0, ..row }, tx)
        }
        AccountState::Live => Ok(Response::Done),
        _ => Err(Refusal::NoShardMove.into()),
    }
}

/// Starts removing the account from this shard. Watchers are not notified, because the mailboxes
/// still exist in another shard.
pub(super) fn clear(
    at: AccountRef,
    row: Option<AccountRow>,
    of: ShardMoveId,
    time_ms: u64,
    tx: &mut Transaction,
) -> Result<Response, Abort> {
    use AccountState::{Arriving, Gone, Leaving, Live, Moved, Purging, Ready, Sealed};
    let row = row.unwrap_or(AccountRow::empty(Moved, time_ms));
    let is_of_it = row.last_shard_move == of;
    let newest = AccountRow { last_shard_move: row.last_shard_move.max(of), ..row };
    match row.state {
        Sealed if !is_of_it => Err(Refusal::NoShardMove.into()),
        Arriving | Ready if row.last_shard_move > of => Err(Refusal::NoShardMove.into()),
        Sealed | Arriving | Ready => {
            for mailbox in purge::named(at, tx)? {
                tx.delete(Family::Row, mailbox.key(Kind::Mailbox, &[]));
            }
            purge::remove(at, Leaving, newest, tx)
        }
        // Recording the ID makes a delayed Install fail.
        Leaving | Moved => purge::account(at, AccountRow { state: Leaving, ..newest }, tx),
        Purging => purge::account(at, row, tx),
        Gone => Ok(Response::Purged { more: false }),
        Live => Err(Refusal::NoShardMove.into()),
    }
}
