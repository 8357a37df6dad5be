//! Each node's index of the accounts that have a quarantine, with their counts.
//!
//! The index of a shard is built from its rows when it is first needed. From then on, the state
//! machine marks the accounts whose quarantine may have changed, and a query reads only those again.
//! The index is never stored or replicated.

use super::QuarantineCount;
use crate::Error;
use estafette_mailbox::{AccountRef, MailboxName, Notification, Topic, read};
use estafette_storage::{Read, Store};
use estafette_types::{AccountId, MailboxId, ShardId};
use parking_lot::Mutex;
use std::collections::{BTreeSet, HashMap};

#[derive(Default)]
pub(crate) struct Index {
    shards: Mutex<HashMap<ShardId, Entries>>,
    /// Held while rows are read, so that `shards` need not be and the state machine never waits.
    updating: Mutex<()>,
}

#[derive(Default)]
struct Entries {
    known: HashMap<AccountId, (MailboxId, QuarantineCount)>,
    stale: BTreeSet<AccountId>,
    /// False during an update, when `known` may still lack the mailbox that a change concerns.
    is_settled: bool,
}

impl Index {
    /// Notes the changes of a shard, after their rows were written.
    pub(crate) fn note(&self, shard: ShardId, notifications: &[Notification]) {
        if notifications.is_empty() {
            return;
        }
        let mut shards = self.shards.lock();
        let Some(Entries { known, stale, is_settled }) = shards.get_mut(&shard) else { return };
        stale.extend(notifications.iter().filter_map(|notification| match notification.topic {
            Topic::Account(_) | Topic::Documents(_) | Topic::Emails(_) => None,
            Topic::AllAccounts | Topic::AllDocuments | Topic::AllEmails => None,
            Topic::Mailboxes(account) => Some(account),
            Topic::Mailbox(account, mailbox) => {
                let is_quarantine = known.get(&account).is_some_and(|(id, _)| *id == mailbox);
                (is_quarantine || !*is_settled).then_some(account)
            }
        }));
    }

    /// Drops the index of a shard whose rows were replaced.
    pub(crate) fn forget(&self, shard: ShardId) {
        self.shards.lock().remove(&shard);
    }

    /// Returns the quarantines of a shard that are not empty. Blocks.
    pub(crate) fn counts(&self, store: &Store, shard: ShardId) -> Result<Vec<QuarantineCount>, Error> {
        let _updating = self.updating.lock();
        let stale = {
            let mut shards = self.shards.lock();
            let is_built = shards.contains_key(&shard);
            let entries = shards.entry(shard).or_default();
            entries.is_settled = false;
            is_built.then(|| std::mem::take(&mut entries.stale))
        };
        let found = read_counts(&store.view(), shard, stale.as_ref()).inspect_err(|_| self.forget(shard))?;
        let mut shards = self.shards.lock();
        let entries = shards.get_mut(&shard).ok_or(Error::NoShard(shard))?;
        stale.iter().flatten().for_each(|account| _ = entries.known.remove(account));
        entries.known.extend(found.into_iter().map(|(mailbox, count)| (count.account, (mailbox, count))));
        entries.is_settled = true;
        Ok(entries.known.values().map(|(_, count)| *count).filter(|count| count.messages > 0).collect())
    }
}

/// Reads the quarantines of some accounts, or of all in the shard.
fn read_counts(
    rows: &dyn Read,
    shard: ShardId,
    only: Option<&BTreeSet<AccountId>>,
) -> Result<Vec<(MailboxId, QuarantineCount)>, Error> {
    let mut accounts: Vec<AccountId> = only.into_iter().flatten().copied().collect();
    if only.is_none() {
        while let Some(next) = read::next_account(rows, shard, accounts.last().copied())? {
            accounts.push(next.at.account);
        }
    }
    let mut found = Vec::new();
    for account in accounts {
        let at = AccountRef { shard, account };
        // The rows of an account that is being copied or purged are incomplete.
        if read::account(rows, at)?.is_none() {
            continue;
        }
        let Some((mailbox, row)) = read::mailbox_by_name(rows, at, &MailboxName::quarantine())? else {
            continue;
        };
        let last = read::uids(rows, mailbox)?.last();
        let newest = last.map(|uid| read::message(rows, mailbox, uid)).transpose()?.flatten();
        let newest_ms = newest.map_or(0, |message| message.save_date_ms);
        let count = QuarantineCount { account, messages: row.exists, bytes: row.bytes, newest_ms };
        found.push((mailbox.mailbox, count));
    }
    Ok(found)
}
