//! Queries over a store, a snapshot or a transaction. They never block on writers.
//!
//! Related rows, such as a mailbox and its messages, must be read from the same snapshot.

use crate::block;
use crate::email::{Copies, EmailContent, EmailRow, ThreadLinks};
use crate::error::{Error, HexKey};
use crate::flags::KeywordTable;
use crate::key::{AccountRef, Kind, MailboxRef, Parsed, after};
use crate::log::LogRow;
use crate::objects::{Object, ObjectKind};
use crate::page_index::Found;
use crate::pages::{Paged, Pages};
use crate::rows::{
    AccountRow, AccountState, MailboxRow, MessageRow, MessageState, NameRow, ShardMoveId, SpecialUse,
};
use crate::sign_ins::SignInHistory;
use estafette_storage::{Direction, Family, Read, Row, Scan};
use estafette_types::MailboxName;
use estafette_types::{AccountId, EmailId, MailboxId, ModSeq, ShardId, Uid, UidSet};
use std::collections::BTreeSet;
use std::ops::Range;

pub use crate::messages::{MessageFlags, flags, flags_of, message, messages, messages_of};

/// A name in the list of mailboxes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listed {
    /// The name.
    pub name: MailboxName,
    /// The mailbox and its counters; `None`: `\Noselect`.
    pub mailbox: Option<(MailboxRef, MailboxRow)>,
    /// The special-use attribute (RFC 6154).
    pub special_use: Option<SpecialUse>,
    /// Whether the name is subscribed.
    pub subscribed: bool,
}

/// A message with its UID.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Message {
    /// Its UID.
    pub uid: Uid,
    /// The stored metadata.
    pub row: MessageRow,
}

/// Flags that were changed after a ModSeq.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Changes {
    /// The ModSeq of each message's last change, and its UID; ascending.
    pub changed: Vec<(ModSeq, Uid)>,
    /// The last mod-sequence in `changed` if later changes remain; otherwise `None`.
    pub through: Option<ModSeq>,
}

/// The messages expunged since a mod-sequence (RFC 7162).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Vanished {
    /// The expunged UIDs.
    Uids(UidSet),
    /// The expunge records do not reach back that far. Any missing UID below UIDNEXT may be
    /// affected.
    Unknown,
}

pub(crate) fn damaged(kind: Kind, key: &[u8]) -> Error {
    Error::Damaged { what: kind.name(), key: HexKey(key.to_vec()) }
}

pub(crate) fn missing(kind: Kind, key: Vec<u8>) -> Error {
    Error::Missing { what: kind.name(), key: HexKey(key) }
}

pub(crate) fn row<R, T>(
    rows: &R,
    kind: Kind,
    key: impl AsRef<[u8]>,
    decode: impl FnOnce(&[u8]) -> Option<T>,
) -> Result<Option<T>, Error>
where
    R: Read + ?Sized,
{
    match rows.read(Family::Row, key.as_ref())? {
        None => Ok(None),
        Some(value) => decode(&value).map(Some).ok_or_else(|| damaged(kind, key.as_ref())),
    }
}

pub(crate) fn scan<R: Read + ?Sized>(rows: &R, range: Range<Vec<u8>>) -> Result<Scan<'_>, Error> {
    Ok(rows.scan(Family::Row, range, Direction::Forward)?)
}

/// Reads the account row, whatever the account's state.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn account_row<R: Read + ?Sized>(rows: &R, at: AccountRef) -> Result<Option<AccountRow>, Error> {
    row(rows, Kind::Account, at.key(Kind::Account, &[]), AccountRow::decode)
}

/// Reads the counters and usage of an account. `None` if it has no rows yet, is deleted, or is not
/// complete in this shard.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn account<R: Read + ?Sized>(rows: &R, at: AccountRef) -> Result<Option<AccountRow>, Error> {
    Ok(account_row(rows, at)?.filter(|row| row.state.is_complete()))
}

/// Reads the sign-in history of an account.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn sign_ins<R: Read + ?Sized>(rows: &R, at: AccountRef) -> Result<SignInHistory, Error> {
    Ok(row(rows, Kind::SignIns, at.key(Kind::SignIns, &[]), SignInHistory::decode)?.unwrap_or_default())
}

/// Reads the time of the last successful sign-in, in milliseconds since the Unix epoch.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn last_sign_in<R: Read + ?Sized>(rows: &R, at: AccountRef) -> Result<Option<u64>, Error> {
    Ok(sign_ins(rows, at)?.last_success_ms())
}

/// Reads the state of an account in a shard and the ID of its latest shard move there. `None` if it
/// has no rows.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn state<R: Read + ?Sized>(
    rows: &R,
    at: AccountRef,
) -> Result<Option<(AccountState, ShardMoveId)>, Error> {
    Ok(account_row(rows, at)?.map(|row| (row.state, row.last_shard_move)))
}

/// Reads the total size in bytes and the number of an account's messages.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn usage<R: Read + ?Sized>(rows: &R, at: AccountRef) -> Result<(u64, u64), Error> {
    Ok(account(rows, at)?.map_or((0, 0), |row| (row.bytes, row.messages)))
}

/// Reads the time when this server accepted the message that was last delivered to an account, in ms
/// since 1970. Imports do not count, and it does not matter whether the message still exists.
///
/// The time is part of the ID in the deduplication record. The ID of a message that the server
/// generated has none, so after only such messages the result is the start of their period.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn last_received<R: Read + ?Sized>(
    rows: &R,
    at: AccountRef,
    row: &AccountRow,
) -> Result<Option<u64>, Error> {
    const WINDOW_MS: u64 = crate::command::DELIVERY_DEDUP_WINDOW_MS;
    let key = |period: u32, time_ms: u64| {
        let [_, _, time @ ..] = time_ms.to_be_bytes();
        at.key(Kind::Delivery, &[&period.to_be_bytes()[..], &time].concat())
    };
    let period = row.delivery_period;
    let start_ms = u64::from(period) * WINDOW_MS;
    // Other IDs are hashes, which rarely look like a time so near to the period.
    let plausible = key(period, start_ms.saturating_sub(WINDOW_MS))..key(period, start_ms + 2 * WINDOW_MS);
    let time_at = plausible.start.len() - 6;
    if let Some(found) = rows.scan(Family::Row, plausible, Direction::Backward)?.next().transpose()? {
        let time = found.key.iter().skip(time_at).take(6);
        return Ok(Some(time.fold(0, |time, byte| time << 8 | u64::from(*byte))));
    }
    let any = scan(rows, key(period, 0)..key(period.saturating_add(1), 0))?.next().transpose()?;
    Ok(any.map(|_| start_ms.max(row.created_ms)))
}

/// Looks up a mailbox name.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn name<R: Read + ?Sized>(
    rows: &R,
    at: AccountRef,
    name: &MailboxName,
) -> Result<Option<NameRow>, Error> {
    row(rows, Kind::Name, at.key(Kind::Name, name.as_str().as_bytes()), NameRow::decode)
}

/// Returns whether an email of the account has one of these links.
///
/// # Errors
/// [`Error`] if the store fails.
pub fn has_thread<R: Read + ?Sized>(rows: &R, at: AccountRef, links: &ThreadLinks) -> Result<bool, Error> {
    for link in links.iter() {
        if row(rows, Kind::Link, at.indexed(Kind::Link, link), |_| Some(()))?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Lists all mailbox names in byte order.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn names<R: Read + ?Sized>(rows: &R, at: AccountRef) -> Result<Vec<(MailboxName, NameRow)>, Error> {
    let parse = |row: Row| {
        let name = text_of(&row.key).ok_or_else(|| damaged(Kind::Name, &row.key))?;
        let value = NameRow::decode(&row.value).ok_or_else(|| damaged(Kind::Name, &row.key))?;
        Ok((name, value))
    };
    scan(rows, at.kind_range(Kind::Name))?.map(|row| parse(row?)).collect()
}

fn text_of(key: &[u8]) -> Option<MailboxName> {
    MailboxName::stored(std::str::from_utf8(Parsed::of(key)?.tail).ok()?).ok()
}

/// Lists the subscribed names in byte order. Some may not exist.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn subscriptions<R: Read + ?Sized>(rows: &R, at: AccountRef) -> Result<Vec<MailboxName>, Error> {
    let parse = |row: Row| text_of(&row.key).ok_or_else(|| damaged(Kind::Subscription, &row.key));
    scan(rows, at.kind_range(Kind::Subscription))?.map(|row| parse(row?)).collect()
}

/// Lists the mailboxes of an account with their counters, in byte order of their names.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn mailboxes<R: Read + ?Sized>(rows: &R, at: AccountRef) -> Result<Vec<Listed>, Error> {
    let names = names(rows, at)?;
    let subscribed: BTreeSet<MailboxName> = subscriptions(rows, at)?.into_iter().collect();
    let mut list = Vec::with_capacity(names.len());
    for (name, row) in names {
        let mailbox = match row.mailbox.map(|id| at.mailbox(id)) {
            None => None,
            Some(found) => Some((found, existing_mailbox(rows, found)?)),
        };
        list.push(Listed {
            mailbox,
            special_use: row.special_use,
            subscribed: subscribed.contains(&name),
            name,
        });
    }
    Ok(list)
}

/// Reads the counters of a mailbox; `None` if it was deleted.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn mailbox<R: Read + ?Sized>(rows: &R, at: MailboxRef) -> Result<Option<MailboxRow>, Error> {
    row(rows, Kind::Mailbox, at.key(Kind::Mailbox, &[]), MailboxRow::decode)
}

fn existing_mailbox<R: Read + ?Sized>(rows: &R, at: MailboxRef) -> Result<MailboxRow, Error> {
    mailbox(rows, at)?.ok_or_else(|| missing(Kind::Mailbox, at.key(Kind::Mailbox, &[])))
}

/// Looks up a mailbox by name; `None` for an unknown name or a placeholder.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn mailbox_by_name<R: Read + ?Sized>(
    rows: &R,
    at: AccountRef,
    wanted: &MailboxName,
) -> Result<Option<(MailboxRef, MailboxRow)>, Error> {
    let Some(id) = name(rows, at, wanted)?.and_then(|row| row.mailbox) else { return Ok(None) };
    let found = at.mailbox(id);
    Ok(Some((found, existing_mailbox(rows, found)?)))
}

/// Reads the keyword table of a mailbox.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn keywords<R: Read + ?Sized>(rows: &R, at: MailboxRef) -> Result<KeywordTable, Error> {
    let table = row(rows, Kind::Keywords, at.key(Kind::Keywords, &[]), KeywordTable::decode)?;
    Ok(table.unwrap_or_default())
}

/// Reads all UIDs of a mailbox. Sessions use the cache [`crate::UidMaps`] instead.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn uids<R: Read + ?Sized>(rows: &R, at: MailboxRef) -> Result<UidSet, Error> {
    block::read_from(rows, at, 0)
}

/// Reads the UIDs of the messages with `\Deleted`.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn deleted<R: Read + ?Sized>(rows: &R, at: MailboxRef) -> Result<UidSet, Error> {
    let mut index = scan(rows, at.kind_range(Kind::Deleted))?;
    let mut uids = Vec::new();
    while let Some(found) = Found::<0>::next(Kind::Deleted, &mut index)? {
        uids.extend(found.uids());
    }
    Ok(uids.into_iter().collect())
}

/// Returns the existing messages that were added or changed after `modseq`. `all` must be the
/// mailbox's UIDs in the same snapshot. The cost is at most one row per change.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn changed_since<R: Read + ?Sized>(
    rows: &R,
    at: MailboxRef,
    all: &UidSet,
    modseq: ModSeq,
) -> Result<UidSet, Error> {
    let changes = changes_after(rows, at, modseq, usize::MAX)?.changed;
    let mut changed: Vec<Uid> = changes.into_iter().map(|(_, uid)| uid).collect();
    changed.sort_unstable();
    let changed: UidSet = changed.into_iter().collect();
    let fresh = match first_arrived_after(rows, at, all, modseq)? {
        Some(first) => all.intersection(&UidSet::range(first, Uid::MAX)),
        None => UidSet::new(),
    };
    Ok(changed.union(&fresh))
}

/// Returns the flag changes after `modseq`, oldest first, without new messages. The result has at
/// most `limit` entries, except that one mod-sequence (up to [`crate::COMMAND_MESSAGES_MAX`]
/// messages) is never split. Continue from [`Changes::through`].
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn changes_after<R: Read + ?Sized>(
    rows: &R,
    at: MailboxRef,
    modseq: ModSeq,
    limit: usize,
) -> Result<Changes, Error> {
    let Some(next) = modseq.0.checked_add(1) else { return Ok(Changes::default()) };
    let mut changed: Vec<(ModSeq, Uid)> = Vec::new();
    // The index of the first change with the current mod-sequence.
    let mut group_start = 0;
    let mut index = scan(rows, at.kind_from(Kind::Change, &next.to_be_bytes()))?;
    while let Some(found) = Found::next(Kind::Change, &mut index)? {
        let modseq = ModSeq(u64::from_be_bytes(found.prefix));
        if changed.last().is_none_or(|last| last.0 != modseq) {
            group_start = changed.len();
        }
        changed.extend(found.uids().map(|uid| (modseq, uid)));
        // The first mod-sequence is returned in full, even beyond the limit.
        if changed.len() > limit && group_start > 0 {
            changed.truncate(group_start);
            let through = changed.last().map(|last| last.0);
            return Ok(Changes { changed, through });
        }
    }
    Ok(Changes { changed, through: None })
}

/// Finds the lowest UID added after `modseq`. Arrival order follows UID order, so this is an
/// exponential search from the end, followed by a binary search.
fn first_arrived_after<R: Read + ?Sized>(
    rows: &R,
    at: MailboxRef,
    all: &UidSet,
    modseq: ModSeq,
) -> Result<Option<Uid>, Error> {
    let mut pages = Pages::<MessageState>::new(at);
    let mut is_after = |sequence: u32| -> Result<bool, Error> {
        let Some(uid) = all.uid_at(sequence) else { return Ok(false) };
        Ok(pages.existing(rows, uid.value().into())?.arrival > modseq)
    };
    // Messages from sequence number `after` on are newer than `modseq`; those up to `before` are
    // not.
    let mut after = all.len().saturating_add(1);
    let mut before = 0;
    let mut step = 1;
    while let Some(probe) = after.checked_sub(step).filter(|probe| *probe > 0) {
        if !is_after(probe)? {
            before = probe;
            break;
        }
        after = probe;
        step = step.saturating_mul(2);
    }
    while after - before > 1 {
        let middle = before + (after - before) / 2;
        if is_after(middle)? {
            after = middle;
        } else {
            before = middle;
        }
    }
    Ok(all.uid_at(after))
}

/// Returns the messages expunged after `modseq`. `row` must come from the same snapshot.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn vanished_since<R: Read + ?Sized>(
    rows: &R,
    at: MailboxRef,
    row: &MailboxRow,
    modseq: ModSeq,
) -> Result<Vanished, Error> {
    if row.expunged_modseq <= modseq {
        return Ok(Vanished::Uids(UidSet::new()));
    }
    if modseq < row.expunge_floor {
        return Ok(Vanished::Unknown);
    }
    let mut runs = Vec::new();
    for row in scan(rows, at.kind_from(Kind::Expunged, &modseq.0.saturating_add(1).to_be_bytes()))? {
        let row = row?;
        let uids = decode_expunged(&row.value).ok_or_else(|| damaged(Kind::Expunged, &row.key))?;
        runs.extend(uids.runs());
    }
    Ok(Vanished::Uids(UidSet::from_runs(runs)))
}

pub(crate) fn encode_expunged(uids: &UidSet) -> Vec<u8> {
    crate::codec::Writer::new(1).runs(uids, 0).done()
}

pub(crate) fn decode_expunged(bytes: &[u8]) -> Option<UidSet> {
    crate::codec::Reader::new(bytes, 1)?.runs(0)
}

/// An account that has rows in a shard, as seen by maintenance tasks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FoundAccount {
    /// The account.
    pub at: AccountRef,
    /// The state of the account in this shard.
    pub state: AccountState,
    /// Whether deleted data remains for [`crate::Action::Purge`] to remove.
    pub unfinished: bool,
}

/// Returns the next account of a shard after `after`. It reads only a few rows, regardless of
/// account sizes.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn next_account<R: Read + ?Sized>(
    rows: &R,
    shard: ShardId,
    after: Option<AccountId>,
) -> Result<Option<FoundAccount>, Error> {
    let mut range = crate::key::shard_range(shard);
    if let Some(next) = after.map(|account| AccountId(account.0.saturating_add(1))) {
        range.start = AccountRef { shard, account: next }.key(Kind::Account, &[]);
    }
    let Some(row) = scan(rows, range)?.next().transpose()? else { return Ok(None) };
    let key = Parsed::of(&row.key).ok_or_else(|| damaged(Kind::Account, &row.key))?;
    let at = key.at.owner();
    let state = account_row(rows, at)?.map_or(AccountState::Live, |row| row.state);
    let waiting = scan(rows, at.kind_range(Kind::Purging))?.next().transpose()?.is_some();
    let going = matches!(state, AccountState::Purging | AccountState::Leaving);
    let unfinished = going || (waiting && state == AccountState::Live);
    Ok(Some(FoundAccount { at, state, unfinished }))
}

/// The number of messages that no session has claimed as `\Recent` (RFC 3501 §6.3.10). `row` must
/// have been read from the snapshot `rows`.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn recent_count<R: Read + ?Sized>(rows: &R, at: MailboxRef, row: &MailboxRow) -> Result<u32, Error> {
    if row.first_recent == Uid::MIN {
        return Ok(row.exists);
    }
    if row.first_recent >= row.uid_next {
        return Ok(0);
    }
    Ok(block::existing(rows, at, row, &UidSet::range(row.first_recent, row.uid_next))?.len())
}

/// Reads an email with all of its copies, whether JMAP shows them or not. `rows` must be a snapshot.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn email<R: Read + ?Sized>(rows: &R, at: AccountRef, id: EmailId) -> Result<Option<EmailRow>, Error> {
    let Some(copies) = Copies::find(rows, at.index(), id.0)? else { return Ok(None) };
    Ok(Some(EmailRow::join(id, copies, content(rows, at, id)?)))
}

/// Reads the content of an email that another row refers to.
pub(crate) fn content<R: Read + ?Sized>(
    rows: &R,
    at: AccountRef,
    id: EmailId,
) -> Result<EmailContent, Error> {
    let key = at.indexed(Kind::Email, id.0);
    row(rows, Kind::Email, &key, EmailContent::decode)?.ok_or_else(|| missing(Kind::Email, key))
}

/// Iterates over the rows of the change log that have a change after number `since`.
pub(crate) fn log_rows<R: Read + ?Sized>(
    rows: &R,
    at: AccountRef,
    since: u64,
) -> Result<impl Iterator<Item = Result<LogRow, Error>> + '_, Error> {
    let range = at.index().kind_from(Kind::Log, &since.saturating_add(1).to_be_bytes());
    Ok(scan(rows, range)?.map(|row| LogRow::of(&row?)))
}

/// Lists the annotations of a mailbox, or of the account, in byte order of their lower-case names.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn annotations<R: Read + ?Sized>(
    rows: &R,
    at: AccountRef,
    mailbox: Option<MailboxId>,
) -> Result<Vec<(String, Vec<u8>)>, Error> {
    let start = at.annotation(mailbox, "");
    let parse = |row: Row| {
        let name = row.key.get(start.len()..).and_then(|name| String::from_utf8(name.to_vec()).ok());
        name.zip(decode_annotation(&row.value)).ok_or_else(|| damaged(Kind::Annotation, &row.key))
    };
    scan(rows, start.clone()..after(start.clone()))?.map(|row| parse(row?)).collect()
}

pub(crate) fn encode_annotation(value: &[u8]) -> Vec<u8> {
    crate::codec::Writer::new(1).raw(value).done()
}

pub(crate) fn decode_annotation(bytes: &[u8]) -> Option<Vec<u8>> {
    Some(crate::codec::Reader::new(bytes, 1)?.rest().to_vec())
}

pub(crate) fn objects<R: Read + ?Sized>(
    rows: &R,
    at: AccountRef,
    kind: ObjectKind,
) -> Result<Vec<(u64, Object)>, Error> {
    let start = at.key(Kind::Object, &[kind as u8]);
    let parse = |row: Row| {
        let id = Parsed::of(&row.key).and_then(|key| ObjectKind::parse(key.tail)).map(|(_, id)| id);
        id.zip(Object::decode(&row.value)).ok_or_else(|| damaged(Kind::Object, &row.key))
    };
    scan(rows, start.clone()..after(start))?.map(|row| parse(row?)).collect()
}

pub(crate) fn object<R: Read + ?Sized>(
    rows: &R,
    at: AccountRef,
    kind: ObjectKind,
    id: u64,
) -> Result<Option<Object>, Error> {
    row(rows, Kind::Object, at.key(Kind::Object, &kind.tail(id)), Object::decode)
}
