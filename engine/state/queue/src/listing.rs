//! Lists queue entries in an order, through the rows that the scheduler needs anyway.
//!
//! Entries are stored in ID order, and each lane is stored in order of due time. A listing reads
//! these rows from its cursor on, so it adds no write to the queueing or the delivery of a message.
//! One call examines at most [`EXAMINED_MAX`] entries.

use crate::key::{self, Kind, Parsed};
use crate::read::{self, Position};
use crate::{Destination, Entry, EntryId, EntryInfo, EntryKey, Error, Filter, Lane};
use estafette_record::{Decode, Encode};
use estafette_storage::{Direction, Family, Read};
use estafette_types::ShardId;
use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::ops::Range;

/// The maximum number of entries that one call examines.
const EXAMINED_MAX: usize = 10_000;
/// The most due rows that one call merges or collects.
const DUE_ROWS_MAX: usize = 5_000;
/// The most lanes that are visited to find the entries of an account or a destination.
const LANES_MAX: usize = 2_000;
/// The next attempt of a held entry.
const NEVER: u64 = u64::MAX;

/// What a listing is sorted by.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum Sort {
    /// The ID. That of a received message begins with its time of arrival.
    #[default]
    #[n(0)] Id,
    /// The time of the next attempt. Held entries come last. A page costs a seek for each lane.
    #[n(1)] NextAttempt,
}

/// The place of an entry in a listing of all shards: its sort key (0 for [`Sort::Id`]), its ID and
/// its shard.
pub type Place = (u64, EntryId, ShardId);

/// A request for one page. It is the same for every shard.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Listing {
    /// The conditions.
    #[n(0)] pub filter: Filter,
    /// The sort key.
    #[n(1)] pub sort: Sort,
    /// Whether the order is descending.
    #[n(2)] pub descending: bool,
    /// The `next` of the previous page.
    #[n(3)] pub after: Option<Place>,
    /// The maximum number of entries. At least one is listed.
    #[n(4)] pub limit: usize,
    /// The number of recipients at which the page ends early.
    #[n(5)] pub recipients_max: usize,
}

/// One page of a listing. It may be empty although further pages follow.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Listed {
    /// The entries, in order.
    #[n(0)] pub entries: Vec<(Place, EntryInfo)>,
    /// The last place that was examined, or `None` at the end.
    #[n(1)] pub next: Option<Place>,
}

impl Listing {
    fn compare<T: Ord>(&self, one: &T, other: &T) -> Ordering {
        if self.descending { other.cmp(one) } else { one.cmp(other) }
    }

    fn direction(&self) -> Direction {
        if self.descending { Direction::Backward } else { Direction::Forward }
    }

    /// Limits a range to the rows from `cursor` on, in the direction of the listing.
    fn rest(&self, range: Range<Vec<u8>>, cursor: Option<Vec<u8>>) -> Range<Vec<u8>> {
        match cursor {
            Some(key) if self.descending => range.start..[key, vec![0]].concat(),
            Some(key) => key..range.end,
            None => range,
        }
    }

    /// Reads the page from the rows of one shard.
    ///
    /// # Errors
    /// Fails if the store cannot be read or a row is damaged.
    pub fn run<R: Read + ?Sized>(&self, rows: &R, shard: ShardId) -> Result<Listed, Error> {
        let matches = self.filter.predicate();
        let listed = Listed::default();
        let mut page = Page { listing: self, rows, shard, matches, listed, examined: 0, recipients: 0 };
        let has_held = self.filter.held != Some(false) && read::counters(rows, shard)?.held > 0;
        let has_due = self.filter.held != Some(true);
        let is_complete = match self.sort {
            _ if !has_held && !has_due => true,
            // A held entry is in no lane.
            Sort::Id if has_held => page.add_by_id(0)?,
            Sort::Id => match page.candidates()? {
                Some(ids) => page.add_each(ids.into_iter().map(|id| (0, id)).collect())?,
                None => page.add_by_id(0)?,
            },
            Sort::NextAttempt if self.descending => {
                (!has_held || page.add_by_id(NEVER)?) && (!has_due || page.add_due()?)
            }
            Sort::NextAttempt => (!has_due || page.add_due()?) && (!has_held || page.add_by_id(NEVER)?),
        };
        Ok(Listed { next: page.listed.next.filter(|_| !is_complete), ..page.listed })
    }

    /// Combines the pages of several shards, as far as all of them were examined.
    pub fn merge(&self, pages: Vec<Listed>) -> Listed {
        let mut next = pages.iter().filter_map(|page| page.next).min_by(|a, b| self.compare(a, b));
        let mut entries: Vec<_> = pages.into_iter().flat_map(|page| page.entries).collect();
        entries.retain(|(place, _)| next.is_none_or(|next| self.compare(place, &next).is_le()));
        entries.sort_unstable_by(|(a, _), (b, _)| self.compare(a, b));
        if entries.len() > self.limit.max(1) {
            entries.truncate(self.limit.max(1));
            next = entries.last().map(|(place, _)| *place);
        }
        Listed { entries, next }
    }
}

/// A page that is being filled. Its `add` methods return false when it takes no more entries.
struct Page<'a, R: ?Sized, F> {
    listing: &'a Listing,
    rows: &'a R,
    shard: ShardId,
    matches: F,
    listed: Listed,
    examined: usize,
    recipients: usize,
}

impl<R: Read + ?Sized, F: Fn(&Entry) -> bool> Page<'_, R, F> {
    fn is_ahead(&self, (key, id): Position) -> bool {
        let place = (key, id, self.shard);
        self.listing.after.is_none_or(|after| self.listing.compare(&place, &after).is_gt())
    }

    /// Lists an entry if it matches. It is listed only at its own sort key, although each of its
    /// lanes leads to it.
    fn add(&mut self, (key, id): Position, entry: &Entry) -> bool {
        let own_key = || match self.listing.sort {
            Sort::Id => 0,
            Sort::NextAttempt if entry.control.hold.is_some() => NEVER,
            Sort::NextAttempt => entry.lanes().into_values().min().unwrap_or(0),
        };
        let place = (key, id, self.shard);
        let count = self.listed.entries.len();
        if (self.matches)(entry) && own_key() == key {
            if count > 0 && (count >= self.listing.limit || self.recipients >= self.listing.recipients_max) {
                return false;
            }
            self.recipients += entry.recipients.len();
            self.listed.entries.push((place, entry.info(EntryKey { shard: self.shard, id })));
        }
        self.listed.next = Some(place);
        self.examined += 1;
        self.examined < EXAMINED_MAX
    }

    /// Adds the entries whose sort key is `key`, by reading all entries in ID order.
    fn add_by_id(&mut self, key: u64) -> Result<bool, Error> {
        let listing = self.listing;
        let rows = self.rows;
        let shard = self.shard;
        if listing.after.is_some_and(|(after, ..)| listing.compare(&after, &key).is_gt()) {
            return Ok(true);
        }
        let cursor = listing.after.filter(|after| after.0 == key).map(|(_, id, _)| key::entry(shard, id));
        let range = listing.rest(key::kind_range(shard, Kind::Entry), cursor);
        for row in rows.scan(Family::Queue, range, listing.direction())? {
            let row = row?;
            let (Some(Parsed::Entry(id)), Some(entry)) = (Parsed::of(&row.key), Entry::decode(&row.value))
            else {
                return Err(read::damaged(Kind::Entry, &row.key));
            };
            if self.is_ahead((key, id)) && !self.add((key, id), &entry) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Adds the entries at these positions.
    fn add_each(&mut self, mut positions: Vec<Position>) -> Result<bool, Error> {
        positions.retain(|position| self.is_ahead(*position));
        positions.sort_unstable_by(|a, b| self.listing.compare(a, b));
        for position in positions {
            let entry = read::entry(self.rows, self.shard, position.1)?;
            if entry.is_some_and(|entry| !self.add(position, &entry)) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Adds the entries that are not held, by merging all lanes of the selected account.
    fn add_due(&mut self) -> Result<bool, Error> {
        let listing = self.listing;
        let shard = self.shard;
        if !listing.descending && listing.after.is_some_and(|after| after.0 == NEVER) {
            return Ok(true);
        }
        // Without a condition, each row is an entry of the page, or another lane of one.
        let is_plain = listing.filter == Filter::default();
        let wanted = if is_plain { listing.limit.saturating_add(1).saturating_mul(4) } else { DUE_ROWS_MAX };
        let mut first = BTreeSet::new();
        let mut is_complete = true;
        let mut range = key::kind_range(shard, Kind::Due);
        while let Some(lane) = self.take_lane(&mut range)? {
            if listing.filter.account.is_some_and(|account| lane.account != Some(account)) {
                continue;
            }
            let cursor = listing.after.map(|(time_ms, id, _)| key::due(shard, &lane, time_ms, id));
            let rest = listing.rest(key::lane_range(shard, &lane), cursor);
            for row in self.rows.scan(Family::Queue, rest, listing.direction())? {
                let (_, position) = read::due_row(&row?.key)?;
                if self.is_ahead(position) && first.insert(position) && first.len() > wanted.min(DUE_ROWS_MAX)
                {
                    is_complete = false;
                    if Some(position) == if listing.descending { first.pop_first() } else { first.pop_last() }
                    {
                        break;
                    }
                }
            }
        }
        Ok(self.add_each(first.into_iter().collect())? && is_complete)
    }

    /// Returns the first lane in a range of due rows, and advances the range beyond it.
    fn take_lane(&self, range: &mut Range<Vec<u8>>) -> Result<Option<Lane>, Error> {
        if range.is_empty() {
            return Ok(None);
        }
        let Some(row) = self.rows.scan(Family::Queue, range.clone(), Direction::Forward)?.next() else {
            return Ok(None);
        };
        let (lane, _) = read::due_row(&row?.key)?;
        range.start = key::lane_range(self.shard, &lane).end;
        Ok(Some(lane))
    }

    /// Returns the entries in the lanes of the selected account and destination. Returns `None` if
    /// neither is selected, or if the lanes are too many or too long to be read for each page.
    fn candidates(&self) -> Result<Option<BTreeSet<EntryId>>, Error> {
        let filter = &self.listing.filter;
        let shard = self.shard;
        let ranges = match filter.destination_domain() {
            Some(domain) => {
                let remote = Destination::Remote { domain, via: None };
                vec![
                    key::destination_range(shard, &remote),
                    key::destination_range(shard, &Destination::Local),
                ]
            }
            None if filter.account.is_some() => vec![key::kind_range(shard, Kind::Due)],
            None => return Ok(None),
        };
        let mut ids = BTreeSet::new();
        let mut lanes = 0;
        let mut rows = 0;
        for mut range in ranges {
            while let Some(lane) = self.take_lane(&mut range)? {
                if filter.account.is_none_or(|account| lane.account == Some(account)) {
                    let found =
                        read::lane(self.rows, shard, &lane, (0, EntryId([0; 16])), DUE_ROWS_MAX - rows)?;
                    rows += found.len();
                    ids.extend(found.into_iter().map(|(_, id)| id));
                }
                lanes += 1;
                if rows >= DUE_ROWS_MAX || lanes >= LANES_MAX {
                    return Ok(None);
                }
            }
        }
        Ok(Some(ids))
    }
}
