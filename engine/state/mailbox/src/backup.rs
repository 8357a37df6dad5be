//! The rows of an account as a backup sees them, and their return to service after a restore.
//!
//! A restored account has forgotten the identifiers that it assigned after the backup, but clients
//! remember them. [`reopen`] therefore moves every counter past the values that may have been used,
//! and begins a new [epoch](AccountRow::epoch_ms) (decision 097).

use crate::cold::ColdEmail;
use crate::command::{Action, Command, Context};
use crate::email::{Deleted, EmailContent};
use crate::error::Error;
use crate::history::Head;
use crate::key::{ACCOUNT_HEAD, AccountRef, Kind, MailboxRef, Parsed, after};
use crate::log::{Change, LogRow};
use crate::pages;
use crate::read;
use crate::rows::{AccountRow, AccountState, DATA_TYPES, LogHead, MailboxRow};
use crate::tables::referenced_blob;
use estafette_storage::{BlobHash, Direction, Family, Read, Transaction};
use estafette_types::{AccountId, EmailId, MailboxId, ModSeq, ShardId, Uid, UidSet, UidValidity};
use std::num::NonZeroU32;
use std::ops::Range;

/// The part of the UID margin that does not depend on the age of the backup.
pub const UID_MARGIN: u64 = 1_000_000;
/// The margin grows by one UID in this time, so that a second restore of the same backup begins
/// above the UIDs of the first.
const MS_PER_UID: u64 = 100;
/// Some clients keep UIDs in signed integers. A mailbox that would pass this gets a new UIDVALIDITY.
const UID_NEXT_MAX: u64 = i32::MAX as u64;
/// The 64-bit counters resume at this multiple of the time in ms. No account counts as fast.
const WIDE_PER_MS: u64 = 1000;
/// How far the UIDVALIDITY of new mailboxes may have run ahead of the clock, in seconds.
const VALIDITY_MARGIN: u32 = 10_000;

/// The keys of all rows of an account. They all begin with the start of the range.
pub fn account_range(at: AccountRef) -> Range<Vec<u8>> {
    at.full_key(&[])..after(at.full_key(&[]))
}

/// The key range of the first row of an account, which [`complete_account`] decodes.
pub fn head_range(at: AccountRef) -> Range<Vec<u8>> {
    at.kind_range(Kind::Account)
}

/// The account to which a key belongs.
pub fn account_of(key: &[u8]) -> Option<AccountRef> {
    let (shard, account) = key.get(..ACCOUNT_HEAD)?.split_first_chunk::<4>()?;
    let account = AccountId(u64::from_be_bytes(account.try_into().ok()?));
    Some(AccountRef { shard: ShardId(u32::from_be_bytes(*shard)), account })
}

/// Decodes the first row of an account; `None` unless its shard has all of the account.
pub fn complete_account(key: &[u8], value: &[u8]) -> Option<AccountRow> {
    Parsed::of(key).filter(|key| key.kind == Kind::Account)?;
    AccountRow::decode(value).filter(|row| row.state.is_complete())
}

/// The blob that a row keeps alive.
pub fn blob_of(key: &[u8], value: &[u8]) -> Option<BlobHash> {
    referenced_blob(Parsed::of(key)?.kind, value).flatten().map(|(hash, _)| hash)
}

/// Decodes a row that describes the content of an email; `None` for any other.
pub fn email_of(key: &[u8], value: &[u8]) -> Option<(EmailId, EmailContent)> {
    let key = Parsed::of(key).filter(|key| key.kind == Kind::Email)?;
    Some((EmailId(key.long()?), EmailContent::decode(value)?))
}

/// The form of a row in a copy of an account that holds all mail itself, and names no cold pack.
pub enum Saved {
    /// The row stays as it is.
    Unchanged,
    /// The row exists only for the cold tier.
    Omitted,
    /// The row of a cold email gets this value, which refers to the blob.
    Local(Vec<u8>, ColdEmail),
}

/// Converts a row for a copy of its account that does without the cold tier.
pub fn saved_form(key: &[u8], value: &[u8]) -> Saved {
    let local = |key: Parsed<'_>| {
        let content = EmailContent::decode(value)?;
        let email = ColdEmail::of(EmailId(key.long()?), &content)?;
        Some(Saved::Local(EmailContent { cold: None, ..content }.encode(), email))
    };
    match Parsed::of(key) {
        Some(Parsed { kind: Kind::ColdState | Kind::ColdHash | Kind::ColdSummary, .. }) => Saved::Omitted,
        Some(key @ Parsed { kind: Kind::Email, .. }) => local(key).unwrap_or(Saved::Unchanged),
        _ => Saved::Unchanged,
    }
}

/// Iterates over the deleted emails that the history of an account keeps.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn deleted_emails<R: Read + ?Sized>(
    rows: &R,
    at: AccountRef,
) -> Result<impl Iterator<Item = Result<(EmailId, EmailContent), Error>>, Error> {
    let all = pages::scan::<Deleted, _>(rows, at.history(), 0..=u64::MAX, Direction::Forward)?;
    Ok(pages::flatten(all.map(move |page| -> Result<Vec<(EmailId, EmailContent)>, Error> {
        let (number, page) = page?;
        let kept = page.into_entries(number).filter(|(_, deleted)| matches!(deleted, Deleted::Kept(_)));
        kept.map(|(id, _)| Ok((EmailId(id), read::content(rows, at, EmailId(id))?))).collect()
    })))
}

/// The circumstances of a restore.
#[derive(Clone, Copy, Debug)]
pub struct Reopening {
    /// The time of the backup, in ms since 1970.
    pub backup_ms: u64,
    /// The time of the restore, in ms since 1970.
    pub now_ms: u64,
    /// The [margins](Reopening::margin_ms) of the other restores since the backup.
    pub skipped_ms: u64,
    /// Whether every mailbox gets a new UIDVALIDITY instead of a margin in its UIDs.
    pub new_uid_validity: bool,
}

impl Reopening {
    /// Describes the first restore since a backup.
    pub fn new(backup_ms: u64, now_ms: u64, new_uid_validity: bool) -> Reopening {
        Reopening { backup_ms, now_ms, skipped_ms: 0, new_uid_validity }
    }

    /// Widens the margin by those of the restores between the `saved` state of an account and its `last`
    /// one. Mailbox IDs have the margin of UIDs, so their counter holds the sum.
    #[must_use]
    pub fn beyond(self, saved: Option<&AccountRow>, last: &AccountRow) -> Reopening {
        let skipped =
            u64::from(last.next_mailbox.0.saturating_sub(saved.map_or(0, |row| row.next_mailbox.0)));
        Reopening { skipped_ms: skipped * MS_PER_UID, ..self }
    }

    /// The time with which all margins grow: the age of the backup plus [`Reopening::skipped_ms`].
    pub fn age_ms(self) -> u64 {
        self.now_ms.saturating_sub(self.backup_ms).saturating_add(self.skipped_ms)
    }

    /// The additional age with which another restore skips all that this one skips, in every counter.
    pub fn margin_ms(self) -> u64 {
        self.age_ms().saturating_add(UID_MARGIN * MS_PER_UID)
    }

    fn margin(self) -> u64 {
        self.margin_ms() / MS_PER_UID
    }

    /// A value above those of all earlier epochs, whichever backups they began with.
    fn past(self, counter: u64) -> u64 {
        match self.now_ms.saturating_mul(WIDE_PER_MS) {
            clock if clock > counter => clock,
            _ => counter.saturating_add(self.margin().saturating_mul(WIDE_PER_MS)),
        }
    }
}

/// Makes a restored account live, and creates one that has no rows. The skipped UIDs count as expunged,
/// all JMAP states and DAV sync tokens become invalid, and scheduled mail is held. No Raft group may be
/// open on the rows.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn reopen(tx: &mut Transaction, at: AccountRef, how: Reopening) -> Result<(), Error> {
    if read::account_row(&*tx, at)?.is_none() {
        let context = Context { shard: at.shard, time_ms: how.now_ms, time_in_doubt: false };
        crate::apply(&context, &Command::new(at.account, Action::Ensure), tx, &mut Vec::new())?;
    }
    let Some(mut account) = read::account(&*tx, at)? else { return Ok(()) };
    // An imported UIDVALIDITY can be far ahead of the clock, and must still differ between two restores.
    let seconds = |ms: u64| u32::try_from(ms / 1000).unwrap_or(u32::MAX);
    let margin = seconds(how.age_ms()).saturating_add(VALIDITY_MARGIN);
    account.last_uid_validity = account.last_uid_validity.max(seconds(how.backup_ms)).saturating_add(margin);
    for (mailbox, row) in read::mailboxes(&*tx, at)?.into_iter().filter_map(|listed| listed.mailbox) {
        let row = reopen_mailbox(tx, mailbox, row, how, &mut account.last_uid_validity);
        tx.put(Family::Row, mailbox.key(Kind::Mailbox, &[]), row.encode());
    }
    let mut history = Head::read(&*tx, at)?;
    history.next = how.past(history.next);
    tx.put(Family::Row, at.history().key(Kind::History, &[]), crate::codec::encode(&history));
    // The log has no gaps and is never empty, so it starts anew with one change.
    let floor = how.past(account.log.last);
    let change = Change::Counts { id: MailboxId(1) };
    let last = floor.saturating_add(1);
    let floors = [floor; DATA_TYPES];
    account.log = LogHead { last, floor, last_dropped: floor, oldest_ms: how.now_ms, states: floors, floors };
    change.mark(last, &mut account.log.states);
    tx.delete_range(Family::Row, at.index().kind_range(Kind::Log));
    tx.put(Family::Row, at.indexed(Kind::Log, last), LogRow::encode(how.now_ms, &[change]));
    let room = (u32::MAX - account.next_mailbox.0) / 2;
    account.next_mailbox.0 += u32::try_from(how.margin()).unwrap_or(room).min(room);
    account.next_email = EmailId(how.past(account.next_email.0));
    account.epoch_ms = how.now_ms.max(account.epoch_ms.saturating_add(1));
    let account = AccountRow { state: AccountState::Live, installed: 0, ..account };
    tx.put(Family::Row, at.key(Kind::Account, &[]), account.encode());
    Ok(())
}

fn reopen_mailbox(
    tx: &mut Transaction,
    at: MailboxRef,
    row: MailboxRow,
    how: Reopening,
    last_validity: &mut u32,
) -> MailboxRow {
    let modseq = ModSeq(how.past(row.highest_modseq.0));
    let next = u64::from(row.uid_next.value()).saturating_add(how.margin());
    let uid = |value: u64| Uid::new(u32::try_from(value).ok()?);
    match uid(next - 1).zip(uid(next)).filter(|_| next <= UID_NEXT_MAX && !how.new_uid_validity) {
        Some((skipped, uid_next)) => {
            let gap = UidSet::range(row.uid_next, skipped);
            tx.put(Family::Row, at.expunged(modseq), read::encode_expunged(&gap));
            let expunge_rows = row.expunge_rows.saturating_add(1);
            MailboxRow { uid_next, highest_modseq: modseq, expunged_modseq: modseq, expunge_rows, ..row }
        }
        None => {
            *last_validity = last_validity.saturating_add(1);
            let uid_validity = UidValidity(NonZeroU32::new(*last_validity).unwrap_or(NonZeroU32::MAX));
            MailboxRow { uid_validity, ..row }
        }
    }
}
