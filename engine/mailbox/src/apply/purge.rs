//! Removes deleted mailboxes and accounts in bounded steps. Blob references are released message by
//! message, and rows are removed by range deletions.

use super::Abort;
use crate::command::{COMMAND_MESSAGES_MAX, Context, Response};
use crate::key::{AccountRef, Kind, MailboxRef, after, parse};
use crate::read::{self, damaged};
use crate::rows::{AccountRow, AccountState, MessageRow};
use crate::watch::Notification;
use estafette_storage::{Family, Transaction};
use estafette_types::MailboxId;

/// Removes up to `limit` messages. If none remain, removes the rest of the mailbox and returns the
/// unused part of the limit. Returns `None` if more work remains.
pub(super) fn purge_mailbox(
    tx: &mut Transaction,
    at: MailboxRef,
    limit: usize,
) -> Result<Option<usize>, Abort> {
    let messages = at.kind_range(Kind::Message);
    let mut blobs = Vec::new();
    let mut last = None;
    for row in read::scan(&*tx, messages.clone())?.take(limit) {
        let row = row?;
        blobs.push(MessageRow::decode(&row.value).ok_or_else(|| damaged(Kind::Message, &row.key))?.blob);
        last = Some(row.key);
    }
    for blob in &blobs {
        tx.add_blob_ref(*blob, at.shard.0, -1);
    }
    if blobs.len() < limit {
        tx.delete_range(Family::Row, at.range());
        return Ok(Some(limit - blobs.len()));
    }
    if let Some(last) = last {
        tx.delete_range(Family::Row, messages.start..after(last.to_vec()));
    }
    Ok(None)
}

/// Continues purging the deleted mailboxes of a live account.
pub(super) fn mailboxes(at: AccountRef, tx: &mut Transaction) -> Result<Response, Abort> {
    let mut limit = COMMAND_MESSAGES_MAX;
    loop {
        let Some(row) = read::scan(&*tx, at.kind_range(Kind::Purging))?.next().transpose()? else {
            return Ok(Response::Purged { more: false });
        };
        let id = parse(&row.key)?.number().ok_or_else(|| damaged(Kind::Purging, &row.key))?;
        match purge_mailbox(tx, at.mailbox(MailboxId(id)), limit)?.and_then(|left| left.checked_sub(1)) {
            Some(left) => limit = left,
            None => return Ok(Response::Purged { more: true }),
        }
        tx.delete(Family::Row, row.key);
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
            notifications.push(Notification::of_names(at));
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
    tx.delete_range(Family::Row, at.key(Kind::Name, &[])..at.key(Kind::Mailbox, &[]));
    account(at, AccountRow { state, bytes: 0, messages: 0, mailboxes: 0, installed: 0, ..row }, tx)
}

/// Continues purging a deleted or migrated account. The account row remains as a tombstone.
pub(super) fn account(at: AccountRef, row: AccountRow, tx: &mut Transaction) -> Result<Response, Abort> {
    let mut limit = COMMAND_MESSAGES_MAX;
    let more = loop {
        let Some(next) = read::scan(&*tx, at.mailboxes_range())?.next().transpose()? else {
            break false;
        };
        let mailbox = parse(&next.key)?.at;
        match purge_mailbox(tx, mailbox, limit)?.and_then(|left| left.checked_sub(1)) {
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
