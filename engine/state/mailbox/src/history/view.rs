//! [`History`]: the mailboxes as they were at a past moment, or the deleted emails, page by page.
//!
//! The messages of a mailbox and their versions are both ordered by page, so a listing is a merge of
//! two scans. Its cost does not depend on how long ago the moment was.

use super::{ENTRY_EMAILS_MAX, Entry, Head, Queue, Record, Resolved, Version, VersionRow, decode, resolve};
use crate::email::{Deleted, EmailContent, LastCopy};
use crate::error::Error;
use crate::flags::{Flags, KeywordTable};
use crate::key::{AccountRef, Kind};
use crate::messages::{page_of, within};
use crate::page::Page;
use crate::pages::{self, Pages};
use crate::read;
use crate::rows::{MessageState, SpecialUse};
use estafette_storage::{BlobHash, Direction, Family, Read, View};
use estafette_types::{EmailId, MailboxId, MailboxName, Uid};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

/// The number of messages, listed or not, after which a page ends.
const EXAMINED_MAX: usize = 200_000;

/// The messages that a [`History`] lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Source {
    /// The emails that were deleted at or after this time, in the order of their deletion.
    DeletedSince(u64),
    /// The messages after all commands up to this time, by mailbox and UID. The time must not be
    /// before [`crate::HistoryUsage::floor_ms`]. Both times are in ms since 1970.
    Moment(u64),
}

/// A mailbox as it was.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PastMailbox {
    /// Its name at the moment, or else its latest name.
    pub name: MailboxName,
    /// Its ID and name now. If it was deleted, those of a newer mailbox with the same name, if any.
    pub current: Option<(MailboxId, MailboxName)>,
    /// The special use with which it was deleted; `None` if it still exists.
    pub lost_use: Option<SpecialUse>,
}

/// Where a listed message is now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CurrentLocation {
    /// In the same mailbox.
    Present,
    /// Only in other mailboxes, of which one is not Trash.
    Moved,
    /// Only in Trash, or marked `\Deleted`.
    Trashed,
    /// In no mailbox since this time, in ms since 1970.
    Deleted(u64),
}

/// A message as it was.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PastMessage {
    /// Its place in the listing; see [`History::positions`].
    pub position: u64,
    /// The ID that its email has now.
    pub email: EmailId,
    /// The mailbox that it was in.
    pub mailbox: MailboxId,
    /// The flags that it had.
    pub flags: Flags,
    /// Its INTERNALDATE, in ms since 1970.
    pub received_ms: i64,
    /// The size in bytes.
    pub size: u64,
    /// The hash of the blob.
    pub blob: BlobHash,
    /// Where it is now.
    pub current_location: CurrentLocation,
}

/// A part of a listing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HistoryPage {
    /// The messages. There may be none although the listing goes on.
    pub messages: Vec<PastMessage>,
    /// The position at which the listing continues, if it does.
    pub next: Option<u64>,
}

/// The state of one call of [`History::page`].
struct Pager {
    page: HistoryPage,
    limit: usize,
    examined: usize,
    /// The keyword table that was used last.
    table: Option<(MailboxId, KeywordTable)>,
}

impl Pager {
    /// Whether the message at `position` is for the next page.
    fn ends_at(&mut self, position: u64) -> bool {
        self.examined += 1;
        if self.page.messages.len() >= self.limit || self.examined > EXAMINED_MAX {
            self.page.next = Some(position);
        }
        self.page.next.is_some()
    }
}

/// One snapshot of an account's history. Drop it after one request, because it keeps old rows on disk.
#[derive(Debug)]
pub struct History {
    rows: View,
    at: AccountRef,
    head: Head,
    source: Source,
    mailboxes: BTreeMap<MailboxId, PastMailbox>,
    /// The mailboxes that exist now, other than Trash and the hidden ones.
    ordinary: BTreeSet<MailboxId>,
    /// The sequence number of the record of each deleted mailbox.
    deletions: BTreeMap<MailboxId, u64>,
}

impl History {
    /// Reads the mailboxes of a source. Emails that were erased or have expired are not listed.
    ///
    /// # Errors
    /// [`Error`] if the store fails or a row is corrupt.
    pub fn open(rows: View, at: AccountRef, source: Source) -> Result<History, Error> {
        let moment = if let Source::Moment(time_ms) = source { Some(time_ms) } else { None };
        let head = Head::read(&rows, at)?;
        let mut live = BTreeMap::new();
        let mut ordinary = BTreeSet::new();
        let mut mailboxes = BTreeMap::new();
        for read::Listed { name, mailbox, special_use, .. } in read::mailboxes(&rows, at)? {
            let Some((found, row)) = mailbox.filter(|(_, row)| !row.hidden) else { continue };
            if special_use != Some(SpecialUse::Trash) {
                ordinary.insert(found.mailbox);
            }
            if moment.is_none_or(|time_ms| row.created_ms <= time_ms) {
                let current = Some((found.mailbox, name.clone()));
                mailboxes.insert(found.mailbox, PastMailbox { name: name.clone(), current, lost_use: None });
            }
            live.insert(name, found.mailbox);
        }
        let mut deletions = BTreeMap::new();
        let names = Queue::Names.range(at, head.extent(Queue::Names).first, u64::MAX);
        for row in rows.scan(Family::Row, names, Direction::Backward)? {
            let (sequence, Entry { time_ms: until_ms, record }) = Entry::of(&row?)?;
            let Record::Name { mailbox, name, created_ms, keywords, special_use } = record else { continue };
            if keywords.is_some() {
                deletions.insert(mailbox, sequence);
            }
            if moment.is_none_or(|time_ms| (created_ms..until_ms).contains(&time_ms)) {
                // The deletion of a mailbox is its last change, and is read first.
                let deleted = PastMailbox { name: name.clone(), current: None, lost_use: special_use };
                let past = mailboxes.entry(mailbox).or_insert(deleted);
                // The first change after the moment is read last.
                if moment.is_some() {
                    past.name = name;
                }
            }
        }
        for past in mailboxes.values_mut().filter(|past| past.current.is_none()) {
            past.current = live.get(&past.name).map(|id| (*id, past.name.clone()));
        }
        Ok(History { rows, at, head, source, mailboxes, ordinary, deletions })
    }

    /// The mailboxes at the moment, or else all that are known. Placeholders are left out.
    pub fn mailboxes(&self) -> &BTreeMap<MailboxId, PastMailbox> {
        &self.mailboxes
    }

    /// The positions of a mailbox in a [`Source::Moment`]: its ID, followed by 32 bits of UID.
    pub fn positions(mailbox: MailboxId) -> RangeInclusive<u64> {
        let first = u64::from(mailbox.0) << 32;
        first..=(first | u64::from(u32::MAX))
    }

    /// Lists up to `limit` messages within a range of positions.
    ///
    /// # Errors
    /// [`Error`] if the store fails or a row is corrupt.
    pub fn page(
        &self,
        positions: RangeInclusive<u64>,
        direction: Direction,
        limit: usize,
    ) -> Result<HistoryPage, Error> {
        let mut pager = Pager { page: HistoryPage::default(), limit, examined: 0, table: None };
        let (first, last) = positions.into_inner();
        match self.source {
            Source::DeletedSince(since_ms) => self.deleted(since_ms, first, last, direction, &mut pager)?,
            Source::Moment(time_ms) => {
                for mailbox in directed(self.mailboxes.keys().copied(), direction) {
                    let (start, end) = History::positions(mailbox).into_inner();
                    let uid = |position: u64| Uid::new(u32::try_from(position.checked_sub(start)?).ok()?);
                    if let (Some(low), Some(high)) = (uid(first.max(start + 1)), uid(last.min(end)))
                        && low <= high
                        && pager.page.next.is_none()
                    {
                        self.moment(time_ms, mailbox, (low, high), direction, &mut pager)?;
                    }
                }
            }
        }
        Ok(pager.page)
    }

    /// Whether a position of the deleted messages names one that has been restored since.
    ///
    /// # Errors
    /// [`Error`] if the store fails or a row is corrupt.
    pub fn was_restored(&self, position: u64) -> Result<bool, Error> {
        let range = Queue::Deleted.range(self.at, position.saturating_sub(ENTRY_EMAILS_MAX as u64), position);
        let row = self.rows.scan(Family::Row, range, Direction::Backward)?.next().transpose()?;
        let Some((sequence, Entry { record: Record::Deleted(emails), .. })) =
            row.as_ref().map(Entry::of).transpose()?
        else {
            return Ok(false);
        };
        let email = (sequence..=position).zip(emails).find(|(at, _)| *at == position).and_then(|(_, id)| id);
        let Some(email) = email else { return Ok(false) };
        let mut deleted = Pages::new(self.at.history());
        Ok(matches!(deleted.get(&self.rows, email.0)?, Some(Deleted::Restored(_))))
    }

    fn deleted(
        &self,
        since_ms: u64,
        first: u64,
        last: u64,
        direction: Direction,
        pager: &mut Pager,
    ) -> Result<(), Error> {
        // The entry that holds position `first` can begin before it.
        let start = first.saturating_sub(ENTRY_EMAILS_MAX as u64).max(self.head.extent(Queue::Deleted).first);
        if start > last {
            return Ok(());
        }
        let mut deleted = Pages::new(self.at.history());
        for row in self.rows.scan(Family::Row, Queue::Deleted.range(self.at, start, last), direction)? {
            let (sequence, Entry { time_ms, record }) = Entry::of(&row?)?;
            let Record::Deleted(emails) = record else { continue };
            let emails = (sequence..=last).zip(emails).filter_map(|(position, id)| Some((position, id?)));
            for (position, email) in directed(emails.filter(|(position, _)| *position >= first), direction) {
                if (time_ms < since_ms && direction == Direction::Backward) || pager.ends_at(position) {
                    return Ok(());
                }
                if time_ms >= since_ms
                    && let Some(Deleted::Kept(kept)) = deleted.get(&self.rows, email.0)?
                {
                    self.list(position, email, kept.last, CurrentLocation::Deleted(time_ms), pager)?;
                }
            }
        }
        Ok(())
    }

    fn moment(
        &self,
        time_ms: u64,
        mailbox: MailboxId,
        (first, last): (Uid, Uid),
        direction: Direction,
        pager: &mut Pager,
    ) -> Result<(), Error> {
        let at = self.at.mailbox(mailbox);
        let uids = first.value().into()..=last.value().into();
        let mut live = Lookahead::new(pages::scan::<MessageState, _>(&self.rows, at, uids, direction)?)?;
        let versions = Version::range(self.at, mailbox, page_of(first), page_of(last));
        let versions = self.rows.scan(Family::Row, versions, direction)?;
        let mut past = Lookahead::new(versions.map(|row| VersionRow::of(&row?)))?;
        loop {
            let numbers = live.number().into_iter().chain(past.number());
            let next = if direction == Direction::Forward { numbers.min() } else { numbers.max() };
            let Some(number) = next else { return Ok(()) };
            // The first change after the moment has the state of the moment.
            let mut former = Page::default();
            while let Some(VersionRow { until_ms, messages }) = past.take(number)? {
                for (offset, state) in messages.iter().filter(|_| until_ms > time_ms) {
                    if direction == Direction::Backward || former.get(offset).is_none() {
                        former.set(offset, Some(*state));
                    }
                }
            }
            let mut page = live.take(number)?.unwrap_or_default();
            for (offset, state) in former.iter() {
                page.set(offset, Some(*state));
            }
            for (uid, state) in directed(within(number, page, first..=last), direction) {
                let position = History::positions(mailbox).start() | u64::from(uid.value());
                if pager.ends_at(position) {
                    return Ok(());
                }
                let MessageState { flags, keywords, size, .. } = state;
                if state.save_date_ms <= time_ms
                    && let Some((email, location)) = self.find(mailbox, state.email)?
                {
                    self.list(position, email, LastCopy { mailbox, flags, keywords, size }, location, pager)?;
                }
            }
        }
    }

    /// Finds the present ID and place of an email that was in `mailbox`.
    fn find(&self, mailbox: MailboxId, email: EmailId) -> Result<Option<(EmailId, CurrentLocation)>, Error> {
        let home = self.mailboxes.get(&mailbox).and_then(|past| past.current.as_ref()).map(|(id, _)| *id);
        Ok(resolve(&self.rows, self.at, email)?.map(|resolved| match resolved {
            Resolved::Kept(email, kept) => (email, CurrentLocation::Deleted(kept.deleted_ms)),
            Resolved::Live(email, row) => {
                let places = || row.copies.iter().filter(|copy| copy.is_visible()).map(|copy| copy.mailbox);
                let current_location = if places().any(|place| Some(place) == home) {
                    CurrentLocation::Present
                } else if places().any(|place| self.ordinary.contains(&place)) {
                    CurrentLocation::Moved
                } else {
                    CurrentLocation::Trashed
                };
                (email, current_location)
            }
        }))
    }

    fn list(
        &self,
        position: u64,
        email: EmailId,
        LastCopy { mailbox, flags, keywords, size }: LastCopy,
        current_location: CurrentLocation,
        pager: &mut Pager,
    ) -> Result<(), Error> {
        let mut flags = Flags::from(flags);
        if !keywords.is_empty() {
            let table = match pager.table.take() {
                Some((of, table)) if of == mailbox => table,
                _ => self.keywords(mailbox)?,
            };
            flags.extend(table.names(keywords));
            pager.table = Some((mailbox, table));
        }
        let EmailContent { received_ms, blob, .. } = read::content(&self.rows, self.at, email)?;
        let message =
            PastMessage { position, email, mailbox, flags, received_ms, size, blob, current_location };
        pager.page.messages.push(message);
        Ok(())
    }

    /// A keyword keeps its number, so the latest table of a mailbox serves all of its versions.
    fn keywords(&self, mailbox: MailboxId) -> Result<KeywordTable, Error> {
        let Some(sequence) = self.deletions.get(&mailbox) else {
            return read::keywords(&self.rows, self.at.mailbox(mailbox));
        };
        let table = |value: &[u8]| match decode::<Entry>(value)?.record {
            Record::Name { keywords, .. } => KeywordTable::decode(&keywords?),
            _ => None,
        };
        let key = Queue::Names.key(self.at, *sequence);
        Ok(read::row(&self.rows, Kind::HistoryQueue, key, table)?.unwrap_or_default())
    }
}

fn directed<T>(ascending: impl Iterator<Item = T>, direction: Direction) -> Vec<T> {
    let mut items: Vec<T> = ascending.collect();
    if direction == Direction::Backward {
        items.reverse();
    }
    items
}

/// A scan of rows with page numbers, whose next row is already decoded.
struct Lookahead<I, T> {
    rows: I,
    next: Option<(u64, T)>,
}

impl<I: Iterator<Item = Result<(u64, T), Error>>, T> Lookahead<I, T> {
    fn new(mut rows: I) -> Result<Self, Error> {
        Ok(Lookahead { next: rows.next().transpose()?, rows })
    }

    fn number(&self) -> Option<u64> {
        self.next.as_ref().map(|(number, _)| *number)
    }

    /// Takes the next row if it has this page number.
    fn take(&mut self, number: u64) -> Result<Option<T>, Error> {
        if self.number() != Some(number) {
            return Ok(None);
        }
        let next = self.rows.next().transpose()?;
        Ok(std::mem::replace(&mut self.next, next).map(|(_, row)| row))
    }
}
