//! The indexes of a mailbox by mod-sequence, by `\Deleted` and by date. They name pages of messages.
//!
//! Invariant: the index rows of a page are exactly [`IndexRow::of`] that page.

use crate::codec::{Reader, Writer};
use crate::email::Received;
use crate::error::Error;
use crate::flags::SystemFlags;
use crate::key::{HEAD, Kind, MailboxRef, after};
use crate::messages::uid_of;
use crate::page::{Packed, Page, ones};
use crate::pages::Paged;
use crate::read::{self, damaged};
use crate::rows::MessageState;
use estafette_storage::{Direction, Scan, View};
use estafette_types::{ModSeq, Uid};
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::ops::Range;

/// The place of an index row among those of its page.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum IndexKey {
    /// The value is a bitmap of the messages whose flags last changed at this mod-sequence.
    Changed(ModSeq),
    /// The value is a bitmap of the messages with `\Deleted`.
    Deleted,
    /// No message comes before the [`position`] `first`. The value is the upper half of the last position.
    Dates { is_backward: bool, first: u128 },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct IndexRow(pub(crate) IndexKey, u64);

/// The place of an email in a listing by date. The upper half depends on the date only.
fn position(received_ms: i64, email: u64, is_backward: bool) -> u128 {
    let rank = u128::from((received_ms ^ i64::MIN).cast_unsigned()) << 64 | u128::from(email);
    if is_backward { !rank } else { rank }
}

fn upper_half(position: u128) -> u64 {
    (position >> 64) as u64
}

impl IndexRow {
    /// The index rows of a page, ascending. A page that is not closed claims all dates, so that a
    /// delivery leaves its rows as they are. `wanted` selects the rows by mod-sequence.
    pub(crate) fn of(page: &Page<MessageState>, wanted: impl Fn(ModSeq) -> bool) -> Vec<IndexRow> {
        let mut changed: Vec<(ModSeq, u64)> = Vec::new();
        let mut deleted = 0;
        let mut low = u128::MAX;
        let mut high = 0;
        for (offset, state) in page.iter() {
            match changed.last_mut() {
                _ if state.modseq == state.arrival || !wanted(state.modseq) => {}
                Some((modseq, bits)) if *modseq == state.modseq => *bits |= 1 << offset,
                _ => changed.push((state.modseq, 1 << offset)),
            }
            deleted |= u64::from(state.flags.has(SystemFlags::DELETED)) << offset;
            let rank = position(state.received_ms, state.email.0, false);
            low = low.min(rank);
            high = high.max(rank);
        }
        changed.sort_unstable();
        let mut rows = Vec::with_capacity(changed.len() + 3);
        for (modseq, bits) in changed {
            match rows.last_mut() {
                Some(IndexRow(IndexKey::Changed(last), all)) if *last == modseq => *all |= bits,
                _ => rows.push(IndexRow(IndexKey::Changed(modseq), bits)),
            }
        }
        rows.extend((deleted != 0).then_some(IndexRow(IndexKey::Deleted, deleted)));
        if low <= high {
            let (low, high) = if page.is_closed { (low, high) } else { (0, u128::MAX) };
            for (is_backward, first, last) in [(false, low, high), (true, !high, !low)] {
                rows.push(IndexRow(IndexKey::Dates { is_backward, first }, upper_half(last)));
            }
        }
        rows
    }

    pub(crate) fn key(self, at: MailboxRef, page: u64) -> Vec<u8> {
        let page = page.to_be_bytes();
        match self.0 {
            IndexKey::Changed(modseq) => at.key(Kind::Change, [modseq.0.to_be_bytes(), page].as_flattened()),
            IndexKey::Deleted => at.key(Kind::Deleted, &page),
            IndexKey::Dates { is_backward, first } => {
                at.key(Kind::Received, &[&[u8::from(is_backward)][..], &first.to_be_bytes(), &page].concat())
            }
        }
    }

    pub(crate) fn value(self) -> Vec<u8> {
        Writer::new(1).number(self.1).done()
    }
}

/// An index row as it is read. `N` bytes of its key lie between the kind and the page number.
pub(crate) struct Found<const N: usize> {
    pub(crate) prefix: [u8; N],
    page: u64,
    value: u64,
}

impl<const N: usize> Found<N> {
    pub(crate) fn next(kind: Kind, rows: &mut Scan<'_>) -> Result<Option<Found<N>>, Error> {
        let parse = |key: &[u8], value: &[u8]| {
            let (prefix, page) = key.get(HEAD..)?.split_first_chunk::<N>()?;
            let page = u64::from_be_bytes(page.try_into().ok()?);
            let mut reader = Reader::new(value, 1)?;
            let value = reader.number()?;
            reader.end(Found { prefix: *prefix, page, value })
        };
        rows.next_with(|key, value| parse(key, value).ok_or_else(|| damaged(kind, key)))
            .transpose()?
            .transpose()
    }

    /// The messages of a row whose value is a bitmap.
    pub(crate) fn uids(&self) -> impl Iterator<Item = Uid> + use<N> {
        let first = self.page.saturating_mul(MessageState::WIDTH);
        ones(self.value).filter_map(move |offset| uid_of(first | offset))
    }
}

/// At equal positions, a page is opened before an email is listed.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Next {
    Page { scan: usize, number: u64 },
    Email(Received),
}

/// Lists the emails of several mailboxes by date. A page is read when its first message is due.
pub(crate) struct ByDate<'a> {
    rows: &'a View,
    is_backward: bool,
    range_ms: Range<i64>,
    scans: Vec<(MailboxRef, Scan<'a>)>,
    /// The next page of each scan, and the remaining emails of the pages that were read.
    queue: BinaryHeap<Reverse<(u128, Next)>>,
    previous: Option<Received>,
}

impl<'a> ByDate<'a> {
    pub(crate) fn new(rows: &'a View, range_ms: Range<i64>, direction: Direction) -> ByDate<'a> {
        let is_backward = direction == Direction::Backward;
        ByDate { rows, is_backward, range_ms, scans: Vec::new(), queue: BinaryHeap::new(), previous: None }
    }

    pub(crate) fn add(&mut self, at: MailboxRef) -> Result<(), Error> {
        let start = at.key(Kind::Received, &[u8::from(self.is_backward)]);
        self.scans.push((at, read::scan(self.rows, start.clone()..after(start))?));
        self.advance(self.scans.len() - 1)
    }

    /// Queues the next page of a scan that may have a date in the range.
    fn advance(&mut self, scan: usize) -> Result<(), Error> {
        let Some((_, rows)) = self.scans.get_mut(scan) else { return Ok(()) };
        let [one, other] =
            [self.range_ms.start, self.range_ms.end].map(|ms| upper_half(position(ms, 0, self.is_backward)));
        while let Some(Found { prefix: [_, first @ ..], page, value }) =
            Found::<17>::next(Kind::Received, rows)?
        {
            let first = u128::from_be_bytes(first);
            if upper_half(first) > one.max(other) {
                break;
            }
            if value >= one.min(other) {
                self.queue.push(Reverse((first, Next::Page { scan, number: page })));
                break;
            }
        }
        Ok(())
    }

    fn open(&mut self, scan: usize, number: u64) -> Result<(), Error> {
        let Some((at, _)) = self.scans.get(scan) else { return Ok(()) };
        for (_, state) in MessageState::page(self.rows, *at, number)?.iter() {
            let MessageState { received_ms, email, thread, flags, .. } = *state;
            if !flags.has(SystemFlags::DELETED) && self.range_ms.contains(&received_ms) {
                let next = Next::Email(Received { received_ms, email, thread });
                self.queue.push(Reverse((position(received_ms, email.0, self.is_backward), next)));
            }
        }
        self.advance(scan)
    }

    pub(crate) fn step(&mut self) -> Result<Option<Received>, Error> {
        while let Some(Reverse((_, next))) = self.queue.pop() {
            match next {
                Next::Page { scan, number } => self.open(scan, number)?,
                Next::Email(entry) if self.previous.replace(entry) != Some(entry) => return Ok(Some(entry)),
                Next::Email(_) => {}
            }
        }
        Ok(None)
    }
}
