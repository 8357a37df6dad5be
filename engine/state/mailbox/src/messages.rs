//! Reads messages from their pages. Only the hash of the blob needs a second row, that of the email.

use crate::email::EmailContent;
use crate::error::Error;
use crate::flags::{KeywordSet, SystemFlags};
use crate::key::{AccountRef, Kind, MailboxRef, after};
use crate::page::{Packed, Page};
use crate::pages::{self, Paged, flatten};
use crate::read::{self, Message, damaged};
use crate::rows::{MessageRow, MessageState};
use estafette_storage::{Direction, Family, Read};
use estafette_types::{EmailId, ModSeq, Uid};
use std::ops::RangeInclusive;

/// From this many emails on, a scan is cheaper than point lookups.
const SCAN_MIN: u64 = 6;
/// A scan may pass this many rows for each one that is wanted.
const SCAN_SPREAD_MAX: u64 = 4;

/// A message without its blob.
pub(crate) type Placed = (Uid, MessageState);

/// The flags of a message. They are much cheaper to read than a [`Message`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MessageFlags {
    /// Its UID.
    pub uid: Uid,
    /// The mod-sequence of its last change.
    pub modseq: ModSeq,
    /// System flags.
    pub flags: SystemFlags,
    /// Keywords, by their numbers in the mailbox.
    pub keywords: KeywordSet,
    /// EMAILID.
    pub email: EmailId,
}

fn only_flags((uid, MessageState { modseq, flags, keywords, email, .. }): Placed) -> MessageFlags {
    MessageFlags { uid, modseq, flags, keywords, email }
}

pub(crate) fn uid_of(key: u64) -> Option<Uid> {
    Uid::new(u32::try_from(key).ok()?)
}

pub(crate) fn page_of(uid: Uid) -> u64 {
    u64::from(uid.value()) / MessageState::WIDTH
}

/// The messages of a page that are within a range.
pub(crate) fn within(
    number: u64,
    page: Page<MessageState>,
    uids: RangeInclusive<Uid>,
) -> impl Iterator<Item = Placed> {
    let entries = page.into_entries(number);
    entries.filter_map(move |(key, state)| Some((uid_of(key).filter(|uid| uids.contains(uid))?, state)))
}

fn by_page<R: Read + ?Sized>(
    rows: &R,
    at: MailboxRef,
    uids: RangeInclusive<Uid>,
) -> Result<impl Iterator<Item = Result<impl Iterator<Item = Placed>, Error>>, Error> {
    let keys = uids.start().value().into()..=uids.end().value().into();
    let pages = pages::scan(rows, at, keys, Direction::Forward)?;
    Ok(pages.map(move |page| page.map(|(number, page)| within(number, page, uids.clone()))))
}

pub(crate) fn states<R: Read + ?Sized>(
    rows: &R,
    at: MailboxRef,
    uids: RangeInclusive<Uid>,
) -> Result<impl Iterator<Item = Result<Placed, Error>>, Error> {
    Ok(flatten(by_page(rows, at, uids)?))
}

fn states_of<R: Read + ?Sized>(rows: &R, at: MailboxRef, uids: &[Uid]) -> Result<Vec<Placed>, Error> {
    let mut found = Vec::with_capacity(uids.len());
    for part in uids.chunk_by(|one, other| page_of(*one) == page_of(*other)) {
        if let [uid] = *part {
            found.extend(MessageState::find(rows, at, uid.value().into())?.map(|state| (uid, state)));
            continue;
        }
        let page = MessageState::page(rows, at, part.first().copied().map_or(0, page_of))?;
        found.extend(part.iter().filter_map(|uid| Some((*uid, *page.get(uid.value().into())?))));
    }
    Ok(found)
}

/// Iterates lazily over the flags in a range of UIDs, in ascending order.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn flags<R: Read + ?Sized>(
    rows: &R,
    at: MailboxRef,
    uids: RangeInclusive<Uid>,
) -> Result<impl Iterator<Item = Result<MessageFlags, Error>> + '_, Error> {
    Ok(states(rows, at, uids)?.map(|found| found.map(only_flags)))
}

/// Reads the flags of several messages. `uids` must be ascending; those that do not exist are skipped.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn flags_of<R: Read + ?Sized>(
    rows: &R,
    at: MailboxRef,
    uids: &[Uid],
) -> Result<Vec<MessageFlags>, Error> {
    Ok(states_of(rows, at, uids)?.into_iter().map(only_flags).collect())
}

/// Reads one message.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn message<R: Read + ?Sized>(rows: &R, at: MailboxRef, uid: Uid) -> Result<Option<MessageRow>, Error> {
    Ok(messages_of(rows, at, &[uid])?.pop().map(|message| message.row))
}

/// Reads several messages at once. `uids` must be ascending; those that do not exist are skipped.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn messages_of<R: Read + ?Sized>(rows: &R, at: MailboxRef, uids: &[Uid]) -> Result<Vec<Message>, Error> {
    with_blobs(rows, at, states_of(rows, at, uids)?)
}

/// Iterates lazily over a range of UIDs in ascending order. This is suitable for scanning a whole
/// mailbox.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn messages<R: Read + ?Sized>(
    rows: &R,
    at: MailboxRef,
    uids: RangeInclusive<Uid>,
) -> Result<impl Iterator<Item = Result<Message, Error>> + '_, Error> {
    Ok(flatten(by_page(rows, at, uids)?.map(move |page| with_blobs(rows, at, page?.collect()))))
}

fn with_blobs<R: Read + ?Sized>(
    rows: &R,
    at: MailboxRef,
    states: Vec<Placed>,
) -> Result<Vec<Message>, Error> {
    let ids: Vec<EmailId> = states.iter().map(|(_, state)| state.email).collect();
    let mut messages = Vec::with_capacity(ids.len());
    for ((uid, state), blob) in
        states.into_iter().zip(contents(rows, at.owner(), &ids, EmailContent::blob_of)?)
    {
        match blob {
            Some(blob) => messages.push(Message { uid, row: state.with_blob(blob) }),
            // Without a snapshot, the message can be expunged between the two reads.
            None if MessageState::find(rows, at, uid.value().into())?.is_none() => {}
            // A shard move sends the emails last.
            None if read::account(rows, at.owner())?.is_none() => {}
            None => return Err(read::missing(Kind::Email, at.owner().indexed(Kind::Email, state.email.0))),
        }
    }
    Ok(messages)
}

/// Reads the [`EmailContent`] rows of emails, in the order of `ids`.
pub(crate) fn contents<R: Read + ?Sized, T: Clone>(
    rows: &R,
    at: AccountRef,
    ids: &[EmailId],
    decode: impl Fn(&[u8]) -> Option<T>,
) -> Result<Vec<Option<T>>, Error> {
    let key = |id: &EmailId| at.indexed(Kind::Email, id.0);
    let parse = |key: &[u8], value: &[u8]| decode(value).ok_or_else(|| damaged(Kind::Email, key));
    let (Some(first), Some(last)) = (ids.iter().min(), ids.iter().max()) else { return Ok(Vec::new()) };
    let count = ids.len() as u64;
    if first == last {
        return Ok(vec![read::row(rows, Kind::Email, key(first), &decode)?; ids.len()]);
    }
    if count < SCAN_MIN || last.0 - first.0 > count * SCAN_SPREAD_MAX {
        let keys: Vec<Vec<u8>> = ids.iter().map(key).collect();
        let values = keys.iter().zip(rows.read_many(Family::Row, &keys)?);
        return values.map(|(key, value)| value.map(|value| parse(key, &value)).transpose()).collect();
    }
    let place = |id: u64| usize::try_from(id.checked_sub(first.0)?).ok();
    let mut found = vec![None; place(last.0).map_or(0, |last| last + 1)];
    let mut scan = read::scan(rows, key(first)..after(key(last)))?;
    while let Some(row) = scan.next_with(|key, value| (key.last_chunk().copied(), parse(key, value))) {
        let (id, content) = row?;
        if let Some(entry) = id.map(u64::from_be_bytes).and_then(place).and_then(|place| found.get_mut(place))
        {
            *entry = Some(content?);
        }
    }
    Ok(ids.iter().map(|id| found.get(place(id.0)?)?.clone()).collect())
}
