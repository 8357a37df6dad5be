//! Bounds the mail that waits for a full or suspended mailbox.
//!
//! Invariant: the row of an account holds the totals of its pending [`crate::WaitingCopy`] recipients in
//! this shard, apart from those in excess. An account without any has no row.

use crate::key::{self, Kind};
use crate::read::damaged;
use crate::{Entry, Error, LocalAction};
use estafette_record::{Decode, Encode};
use estafette_storage::{Family, Read, Transaction};
use estafette_types::{AccountId, ShardId};

/// The most copies that wait for one account.
const COPIES_MAX: u64 = 1000;
/// The total size from which no further copy waits for an account. One message of any size can wait.
const BYTES_MAX: u64 = 50 * 1024 * 1024;

/// The copies that wait for one account.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Totals {
    #[n(0)] copies: u64,
    #[n(1)] bytes: u64,
}

impl Totals {
    pub(crate) fn add(&mut self, size: u64) {
        self.copies = self.copies.saturating_add(1);
        self.bytes = self.bytes.saturating_add(size);
    }

    fn has_room(self) -> bool {
        self.copies < COPIES_MAX && self.bytes < BYTES_MAX
    }

    fn read(rows: &impl Read, key: &[u8]) -> Result<Totals, Error> {
        match rows.read(Family::Queue, key)? {
            None => Ok(Totals::default()),
            Some(row) => estafette_record::decode(&row).map_err(|_| damaged(Kind::Waiting, key)),
        }
    }
}

impl Entry {
    /// Returns the account of the recipient at `index`, if the recipient counts in its totals.
    fn waits_for(&self, index: u32) -> Option<AccountId> {
        let LocalAction::Wait(copy) = self.local_actions.get(&index)? else { return None };
        let recipient = self.recipients.get(usize::try_from(index).ok()?)?;
        recipient.local.filter(|_| recipient.is_pending() && !copy.is_excess)
    }

    /// Returns the indexes and the accounts of the recipients that count in the totals.
    pub(crate) fn waiting_copies(&self) -> Vec<(u32, AccountId)> {
        self.local_actions.keys().filter_map(|index| Some((*index, self.waits_for(*index)?))).collect()
    }
}

/// Returns whether one more copy can wait for the mailbox of `account` in the queue of `shard`.
///
/// # Errors
/// Fails if the row cannot be read, or is damaged.
pub fn can_wait(rows: &impl Read, shard: ShardId, account: AccountId) -> Result<bool, Error> {
    Ok(Totals::read(rows, &key::waiting(shard, account))?.has_room())
}

/// Counts the waiting copies of a new entry, and marks those in excess.
pub(crate) fn admit(tx: &mut Transaction, shard: ShardId, entry: &mut Entry) -> Result<(), Error> {
    for (index, account) in entry.waiting_copies() {
        let key = key::waiting(shard, account);
        let mut totals = Totals::read(tx, &key)?;
        if totals.has_room() {
            totals.add(entry.size);
            tx.put(Family::Queue, key, estafette_record::encode(&totals));
        } else if let Some(LocalAction::Wait(copy)) = entry.local_actions.get_mut(&index) {
            copy.is_excess = true;
        }
    }
    Ok(())
}

/// Subtracts the copies that a change of an entry has ended.
pub(crate) fn release(
    tx: &mut Transaction,
    shard: ShardId,
    before: &Entry,
    after: &Entry,
) -> Result<(), Error> {
    for (_, account) in
        before.waiting_copies().into_iter().filter(|(index, _)| after.waits_for(*index).is_none())
    {
        let key = key::waiting(shard, account);
        let Totals { copies, bytes } = Totals::read(tx, &key)?;
        let totals = Totals { copies: copies.saturating_sub(1), bytes: bytes.saturating_sub(before.size) };
        match totals.copies {
            0 => tx.delete(Family::Queue, key),
            _ => tx.put(Family::Queue, key, estafette_record::encode(&totals)),
        }
    }
    Ok(())
}
