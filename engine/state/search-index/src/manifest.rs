//! The manifest of an account: its segments, and how far the change log has been read.
//!
//! The ranges of the segments ascend and do not overlap. Emails between and after them are not
//! indexed.

use crate::error::{Damaged, Error};
use crate::rows::{self, Cursor, Part};
use crate::words::{Field, Fields};
use bytes::Bytes;
use estafette_fold::FOLD_TABLES;
use estafette_mailbox::{AccountView, EmailRow};
use estafette_record::{Decode, Encode};
use estafette_storage::{Batch, Family};
use estafette_types::EmailId;
use std::num::NonZeroU64;
use std::ops::Range;

#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Manifest {
    /// Words that were folded with other Unicode tables may differ from those of a search.
    #[n(0)] fold_tables: [(u8, u8, u8); 2],
    /// The creation time of the account, which tells it from another with the same ID.
    #[n(1)] created_ms: u64,
    /// The number of the latest change that the segments reflect.
    #[n(2)] pub(crate) position: u64,
    /// The highest segment number so far.
    #[n(3)] pub(crate) last_number: u64,
    #[n(4)] pub(crate) segments: Vec<Segment>,
    /// The epoch of the account, if it has one. A restore brings back emails that the segments lack.
    #[n(5)] epoch_ms: Option<NonZeroU64>,
}

#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Segment {
    /// Its part of the row keys. The rows under a number never change.
    #[n(0)] pub(crate) number: u64,
    /// The email IDs that it covers.
    #[n(1)] pub(crate) range: Range<u64>,
    /// The number of its emails.
    #[n(2)] pub(crate) emails: u16,
    /// The size of its rows before compression, in bytes.
    #[n(3)] pub(crate) bytes: u32,
    /// The memory that merging it takes, in bytes.
    #[n(4)] pub(crate) memory: u32,
    /// How many of its emails have left the account.
    #[n(5)] pub(crate) dropped: u16,
    /// When the first of those left, in ms since 1970.
    #[n(6)] pub(crate) dropped_ms: u64,
    /// One of its emails that could not be read, if there was any.
    #[n(7)] pub(crate) unreadable: Option<EmailId>,
    /// Whether it is to be built again from the messages. It is used until then.
    #[n(8)] pub(crate) is_stale: bool,
    /// The fields that have words. The others have no rows.
    #[n(9)] pub(crate) fields: Fields,
    /// The [version](rows::VERSION) with which it was built. Those of 0.1.0 have none.
    #[n(10)] pub(crate) version: Option<u8>,
}

impl Segment {
    /// Whether it has the words of version 0.1.0, and no pairs. It is then neither merged nor sent.
    pub(crate) fn is_outdated(&self) -> bool {
        self.version != Some(rows::VERSION)
    }

    /// Whether it is as a rebuild would make it.
    pub(crate) fn is_current(&self) -> bool {
        !self.is_stale && !self.is_outdated()
    }

    pub(crate) fn has_pairs(&self) -> bool {
        self.fields.has(Field::Body) && !self.is_outdated()
    }
}

impl Manifest {
    /// The manifest of an account without an index.
    pub(crate) fn empty(view: &AccountView) -> Manifest {
        let created_ms = view.row().created_ms;
        let position = view.row().log.last;
        let segments = Vec::new();
        let epoch_ms = NonZeroU64::new(view.row().epoch_ms);
        Manifest { fold_tables: FOLD_TABLES, created_ms, position, last_number: 0, segments, epoch_ms }
    }

    /// Reads the manifest. One that is ahead of the rows counts as damaged: its segments lack the
    /// emails that were dropped later.
    pub(crate) fn read(view: &AccountView) -> Result<Manifest, Damaged> {
        let Some(row) = rows::read(view.rows(), &rows::manifest_key(view.at()))? else {
            return Ok(Manifest::empty(view));
        };
        let manifest: Manifest = estafette_record::decode(&row).map_err(|_| Damaged)?;
        let account = view.row();
        if manifest.epoch_ms != NonZeroU64::new(account.epoch_ms) {
            return Ok(Manifest::empty(view));
        }
        let bounds = manifest.segments.iter().flat_map(|segment| [segment.range.start, segment.range.end]);
        let is_valid = manifest.fold_tables == FOLD_TABLES
            && manifest.created_ms == account.created_ms
            && manifest.position <= account.log.last
            && [1].into_iter().chain(bounds).chain([account.next_email.0]).is_sorted();
        if is_valid { Ok(manifest) } else { Err(Damaged) }
    }

    pub(crate) fn write(&self, view: &AccountView, batch: &mut Batch) {
        let key = rows::manifest_key(view.at());
        let payload = estafette_record::encode(self);
        batch.put(Family::Search, &key, rows::seal(&key, &payload));
    }

    /// Returns the number for a new segment.
    pub(crate) fn take_number(&mut self) -> u64 {
        self.last_number = self.last_number.saturating_add(1);
        self.last_number
    }

    /// Adds a segment that overlaps no other.
    pub(crate) fn insert(&mut self, segment: Segment) {
        self.segments.insert(self.overlapping(&segment.range).start, segment);
    }

    /// The positions of the segments that cover a part of a range of IDs.
    pub(crate) fn overlapping(&self, range: &Range<u64>) -> Range<usize> {
        let first = self.segments.partition_point(|segment| segment.range.end <= range.start);
        first..self.segments.partition_point(|segment| segment.range.start < range.end).max(first)
    }

    /// The position of the segment that covers an email.
    pub(crate) fn position_of(&self, email: EmailId) -> Option<usize> {
        let at = self.segments.partition_point(|segment| segment.range.end <= email.0);
        self.segments.get(at).filter(|segment| segment.range.contains(&email.0)).map(|_| at)
    }

    /// The ranges of email IDs that no segment covers, ascending.
    pub(crate) fn gaps(&self, view: &AccountView) -> impl Iterator<Item = Range<u64>> + use<'_> {
        let starts = [1].into_iter().chain(self.segments.iter().map(|segment| segment.range.end));
        let ends = self.segments.iter().map(|segment| segment.range.start).chain([view.row().next_email.0]);
        starts.zip(ends).map(|(start, end)| start..end).filter(|gap| !gap.is_empty())
    }
}

/// Iterates over the emails that the account has in a range of IDs, ascending.
pub(crate) fn emails_in<'a>(
    view: &'a AccountView,
    range: &Range<u64>,
) -> Result<impl Iterator<Item = Result<(EmailId, EmailRow), estafette_mailbox::Error>> + use<'a>, Error> {
    let emails = view.emails_after(EmailId(range.start.saturating_sub(1)))?;
    let end = range.end;
    Ok(emails.take_while(move |email| !matches!(email, Ok((id, _)) if id.0 >= end)))
}

/// A segment with its rows.
#[derive(Clone, Copy)]
pub(crate) struct SegmentRows<'a> {
    origin: Origin<'a>,
    pub(crate) segment: &'a Segment,
}

#[derive(Clone, Copy)]
enum Origin<'a> {
    Snapshot(&'a AccountView),
    /// The payloads of the rows, in the order of [`Part::all`].
    Memory(&'a [Bytes]),
}

impl<'a> SegmentRows<'a> {
    pub(crate) fn stored(view: &'a AccountView, segment: &'a Segment) -> SegmentRows<'a> {
        SegmentRows { origin: Origin::Snapshot(view), segment }
    }

    /// `payloads` are in the order of [`Part::all`].
    pub(crate) fn in_memory(payloads: &'a [Bytes], segment: &'a Segment) -> SegmentRows<'a> {
        SegmentRows { origin: Origin::Memory(payloads), segment }
    }

    /// The number of its emails.
    pub(crate) fn len(self) -> usize {
        self.segment.emails.into()
    }

    pub(crate) fn read(self, part: Part) -> Result<Bytes, Damaged> {
        let payload = match self.origin {
            Origin::Snapshot(view) => rows::read(view.rows(), &part.key(view.at(), self.segment.number))?,
            Origin::Memory(payloads) => {
                let mut all = Part::all(self.segment).zip(payloads);
                all.find(|(one, _)| *one == part).map(|(_, payload)| payload.clone())
            }
        };
        payload.ok_or(Damaged)
    }

    /// Its emails, by ordinal. The row holds the differences between their IDs.
    pub(crate) fn emails(self) -> Result<Vec<EmailId>, Damaged> {
        let row = self.read(Part::Emails)?;
        let mut rest = Cursor(&row);
        let mut emails = Vec::with_capacity(self.len());
        let mut id = 0_u64;
        for _ in 0..self.len() {
            let next = id.checked_add(rest.number()?);
            id = next.filter(|next| *next > id && self.segment.range.contains(next)).ok_or(Damaged)?;
            emails.push(EmailId(id));
        }
        Ok(emails)
    }
}
