//! Removes deleted mailboxes and accounts in bounded steps. Blob references are released email by
//! email, and rows are removed by range deletions.

use super::{Abort, Applier};
use crate::command::{COMMAND_MESSAGES_MAX, Context, Response};
use crate::key::{AccountRef, Kind, MailboxRef, parse};
use crate::messages::states;
use crate::pages::Pages;
use crate::read;
use crate::rows::{AccountRow, AccountState};
use crate::tables::referenced_blob;
use crate::watch::Notification;
use estafette_storage::{Family, Transaction};
use estafette_types::{MailboxId, Uid};

/// Releases the blobs of up to `limit` rows under one mailbox ID, and returns the number of these rows.
/// If it reaches the limit, the rows are removed. Otherwise the caller removes them with the rest.
fn release_blobs(tx: &mut Transaction, at: MailboxRef, limit: usize) -> Result<usize, Abort> {
    let mut count = 0;
    let mut released = Vec::new();
    for kind in Kind::with_blobs(at.mailbox) {
        let rows =
            read::scan(&*tx, at.kind_range(kind))?.take(limit - count).collect::<Result<Vec<_>, _>>()?;
        for row in &rows {
            let blob = referenced_blob(kind, &row.value).ok_or_else(|| read::damaged(kind, &row.key))?;
            blob.into_iter().for_each(|(hash, _)| tx.add_blob_ref(hash, at.shard.0, -1));
        }
        released.extend(rows.last().map(|last| at.key(kind, &[])..[&last.key[..], &[0]].concat()));
        count += rows.len();
    }
    if count == limit {
        released.into_iter().for_each(|range| tx.delete_range(Family::Row, range));
    }
    Ok(count)
}

impl Applier<'_> {
    /// Purges a deleted mailbox as far as the budget allows, and returns whether it is gone.
    pub(super) fn purge_mailbox(&mut self, mailbox: MailboxId) -> Result<bool, Abort> {
        let at = self.at.mailbox(mailbox);
        let mut is_hidden = false;
        let removed: Vec<_> =
            states(&*self.tx, at, Uid::MIN..=Uid::MAX)?.take(self.purge_budget).collect::<Result<_, _>>()?;
        for message in &removed {
            is_hidden = self.copy_removed(mailbox, message)?;
        }
        self.overwrite_messages(&mut Pages::new(at), is_hidden, &removed, |_| None)?;
        self.purge_budget -= removed.len();
        if self.purge_budget > 0 {
            self.tx.delete_range(Family::Row, at.range());
        }
        Ok(self.purge_budget > 0)
    }

    /// Continues purging the deleted mailboxes of a live account.
    pub(super) fn purge_mailboxes(&mut self) -> Result<Response, Abort> {
        loop {
            let Some(row) = read::scan(&*self.tx, self.at.kind_range(Kind::Purging))?.next().transpose()?
            else {
                return Ok(Response::Purged { more: false });
            };
            let id = parse(&row.key)?.number().ok_or_else(|| read::damaged(Kind::Purging, &row.key))?;
            if !self.purge_mailbox(MailboxId(id))? {
                return Ok(Response::Purged { more: true });
            }
            self.purge_budget -= 1;
            self.remove_row(row.key.to_vec());
        }
    }
}

/// Marks an account as deleted, which hides it at once, and starts purging it.
pub(super) fn delete_account(
    context: &Context,
    at: AccountRef,
    row: Option<AccountRow>,
    tx: &mut Transaction,
    notifications: &mut Vec<Notification>,
) -> Result<Response, Abort> {
    let row = row.unwrap_or(AccountRow::empty(AccountState::Gone, context.time_ms));
    match row.state {
        AccountState::Live | AccountState::Sealed => {
            for mailbox in named(at, tx)? {
                tx.delete(Family::Row, mailbox.key(Kind::Mailbox, &[]));
                notifications.push(Notification::of_mailbox(mailbox, Notification::GONE));
            }
            notifications.extend([Notification::of_names(at), Notification::of_emails(at)]);
            notifications.push(Notification::of_account(at, Notification::GONE.0));
            remove(at, AccountState::Purging, row, tx)
        }
        AccountState::Arriving | AccountState::Ready | AccountState::Leaving => {
            remove(at, AccountState::Purging, row, tx)
        }
        AccountState::Purging => account(at, row, tx),
        AccountState::Gone | AccountState::Moved => {
            tx.put(
                Family::Row,
                at.key(Kind::Account, &[]),
                AccountRow { state: AccountState::Gone, ..row }.encode(),
            );
            Ok(Response::Purged { more: false })
        }
    }
}

/// Lists the mailboxes that are not deleted.
pub(super) fn named(at: AccountRef, tx: &Transaction) -> Result<Vec<MailboxRef>, Abort> {
    let names = read::names(tx, at)?.into_iter();
    Ok(names.filter_map(|(_, row)| row.mailbox).map(|mailbox| at.mailbox(mailbox)).collect())
}

/// Starts purging an account. Where readers may exist, the caller has already removed the mailbox
/// rows, so a reader that finds a mailbox also finds all of its contents.
pub(super) fn remove(
    at: AccountRef,
    state: AccountState,
    row: AccountRow,
    tx: &mut Transaction,
) -> Result<Response, Abort> {
    let own = at.mailbox(MailboxId(0));
    release_blobs(tx, own, usize::MAX)?;
    tx.delete_range(Family::Row, at.kind_range(Kind::Account).end..own.range().end);
    account(at, AccountRow { state, bytes: 0, messages: 0, mailboxes: 0, installed: 0, ..row }, tx)
}

/// Continues purging a deleted or moved account. The account row remains as a tombstone.
pub(super) fn account(at: AccountRef, row: AccountRow, tx: &mut Transaction) -> Result<Response, Abort> {
    let mut limit = COMMAND_MESSAGES_MAX;
    let more = loop {
        let Some(next) = read::scan(&*tx, at.mailboxes_range())?.next().transpose()? else {
            break false;
        };
        let mailbox = parse(&next.key)?.at;
        let removed = release_blobs(tx, mailbox, limit)?;
        if removed < limit {
            tx.delete_range(Family::Row, mailbox.range());
        }
        match limit.checked_sub(removed + 1) {
            Some(left) => limit = left,
            None => break true,
        }
    };
    let state = match row.state {
        AccountState::Leaving if more => AccountState::Leaving,
        AccountState::Leaving => AccountState::Moved,
        _ if more => AccountState::Purging,
        _ => AccountState::Gone,
    };
    tx.put(Family::Row, at.key(Kind::Account, &[]), AccountRow { state, ..row }.encode());
    Ok(Response::Purged { more })
}
