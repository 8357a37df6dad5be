//! Computes, in batches, the difference between two copies of an account, which a shard move must
//! send.
//!
//! Invariants:
//! - Every change to a mailbox changes its mailbox row, so equal mailbox rows mean equal mailboxes.
//!   The mailbox row is therefore sent last, and is deleted first if the rest takes several
//!   batches.
//! - Each call reads one snapshot, and later calls may use newer ones. The mailbox row is sent as
//!   it was when the comparison of that mailbox began, so the next pass detects later changes.
//!
//! The history is treated like a mailbox. The rows that span all mailboxes come last; see `index`. This
//! module neither writes nor transports batches.

mod index;

use crate::command::TransferredRow;
use crate::error::Error;
use crate::key::{ACCOUNT_HEAD, AccountRef, HISTORY, INDEX, Kind, after};
use crate::read;
use bytes::Bytes;
use estafette_storage::{Family, Read, Row, Scan};
use index::IndexTransfer;

/// A key without its shard and account prefix.
type Tail = Vec<u8>;

/// Rows to be sent together.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Batch {
    /// The rows that differ; possibly none.
    pub rows: Vec<TransferredRow>,
    /// The total size of the keys and values in bytes.
    pub bytes: usize,
    /// Whether this batch completes the pass. The account row is not included.
    pub last: bool,
}

impl Batch {
    fn push(&mut self, tail: Tail, value: Option<Vec<u8>>) {
        self.bytes += tail.len() + value.as_ref().map_or(0, Vec::len);
        self.rows.push(TransferredRow { tail, value });
    }
}

/// The size at which a batch is full.
#[derive(Clone, Copy)]
struct Limits {
    rows: usize,
    bytes: usize,
}

impl Limits {
    fn is_reached(self, batch: &Batch) -> bool {
        batch.rows.len() >= self.rows || batch.bytes >= self.bytes
    }
}

/// The source and the target.
#[derive(Clone, Copy)]
struct Sides {
    from: AccountRef,
    to: AccountRef,
}

/// The mailbox, or the account-level rows, currently being compared.
struct Section {
    mailbox: u32,
    /// The key at which the comparison resumes.
    next: Tail,
    /// The mailbox row on the source and on the target.
    own: (Option<Bytes>, Option<Bytes>),
}

/// One comparison pass over an account.
pub struct Transfer {
    sides: Sides,
    section: Option<Section>,
    next_mailbox: Option<u32>,
    index: Option<IndexTransfer>,
}

impl Transfer {
    /// Starts a pass from the source `from` to the target `to`.
    pub fn new(from: AccountRef, to: AccountRef) -> Transfer {
        Transfer { sides: Sides { from, to }, section: None, next_mailbox: Some(0), index: None }
    }

    /// Returns the next batch, of about `rows_max` rows or `bytes_max` bytes at most.
    ///
    /// # Errors
    /// [`Error`] if the store fails or a row is corrupt.
    pub fn next<R: Read + ?Sized>(
        &mut self,
        rows: &R,
        rows_max: usize,
        bytes_max: usize,
    ) -> Result<Batch, Error> {
        let mut batch = Batch::default();
        let limits = Limits { rows: rows_max, bytes: bytes_max };
        while let Some(mut section) = match self.section.take() {
            Some(section) => Some(section),
            None => self.next_section(rows)?,
        } {
            let end = after(section.mailbox.to_be_bytes().to_vec());
            if !self.sides.compare(rows, &mut section.next, &end, &mut batch, limits)? {
                // The target's copy is inconsistent until the remaining batches arrive.
                if section.own.1.take().is_some() {
                    batch.push(own_tail(section.mailbox), None);
                }
                self.section = Some(section);
                return Ok(batch);
            }
            if section.own.0 != section.own.1 {
                batch.push(own_tail(section.mailbox), section.own.0.map(Vec::from));
            }
            self.next_mailbox = section.mailbox.checked_add(1);
            if limits.is_reached(&batch) {
                return Ok(batch);
            }
        }
        let index = match &mut self.index {
            Some(index) => index,
            none => none.insert(IndexTransfer::new(rows, self.sides)?),
        };
        batch.last = index.next(rows, &mut batch, limits)?;
        Ok(batch)
    }

    /// Finds the next mailbox whose mailbox rows differ.
    fn next_section<R: Read + ?Sized>(&mut self, rows: &R) -> Result<Option<Section>, Error> {
        while let Some(mailbox) = self.next_mailbox {
            if mailbox == 0 {
                let next = [&mailbox.to_be_bytes()[..], &[Kind::Name as u8]].concat();
                return Ok(Some(Section { mailbox, next, own: (None, None) }));
            }
            let from = first_mailbox(rows, self.sides.from, mailbox)?;
            let to = first_mailbox(rows, self.sides.to, mailbox)?;
            let Some(mailbox) = from.into_iter().chain(to).min().filter(|id| *id != INDEX.0) else { break };
            let own = |at: AccountRef| -> Result<Option<Bytes>, Error> {
                let row = rows.read(Family::Row, &at.full_key(&own_tail(mailbox)))?;
                Ok(row.map(|row| row.into_bytes()))
            };
            let own = (own(self.sides.from)?, own(self.sides.to)?);
            if own.0.is_none() || own.0 != own.1 {
                let next = [&mailbox.to_be_bytes()[..], &[own_kind(mailbox) as u8 + 1]].concat();
                return Ok(Some(Section { mailbox, next, own }));
            }
            self.next_mailbox = mailbox.checked_add(1);
        }
        self.next_mailbox = None;
        Ok(None)
    }
}

impl Sides {
    /// Adds the differences from `next` up to `end` to the batch. If the batch fills up first, sets
    /// `next` to the key at which to resume, and returns false.
    fn compare<R: Read + ?Sized>(
        self,
        rows: &R,
        next: &mut Tail,
        end: &[u8],
        batch: &mut Batch,
        limits: Limits,
    ) -> Result<bool, Error> {
        let range = |at: AccountRef| at.full_key(next)..at.full_key(end);
        let mut from = Side::new(read::scan(rows, range(self.from))?)?;
        let mut to = Side::new(read::scan(rows, range(self.to))?)?;
        loop {
            let order = match (from.tail(), to.tail()) {
                (None, None) => return Ok(true),
                (Some(_), None) => std::cmp::Ordering::Less,
                (None, Some(_)) => std::cmp::Ordering::Greater,
                (Some(one), Some(other)) => one.cmp(other),
            };
            if limits.is_reached(batch) {
                let first = if order.is_le() { from.tail() } else { to.tail() };
                *next = first.unwrap_or_default().to_vec();
                return Ok(false);
            }
            let coming = if order.is_le() { from.advance()? } else { None };
            let there = if order.is_ge() { to.advance()? } else { None };
            match (coming, there) {
                (Some(row), Some(other)) if row.value == other.value => {}
                (Some(row), _) => batch.push(tail_of(&row).to_vec(), Some(row.value.to_vec())),
                (None, Some(row)) => batch.push(tail_of(&row).to_vec(), None),
                (None, None) => return Ok(true),
            }
        }
    }
}

/// The kind of the first row of a section, which changes whenever another row of it does.
fn own_kind(mailbox: u32) -> Kind {
    if mailbox == HISTORY.0 { Kind::History } else { Kind::Mailbox }
}

fn own_tail(mailbox: u32) -> Tail {
    [&mailbox.to_be_bytes()[..], &[own_kind(mailbox) as u8]].concat()
}

fn tail_of(row: &Row) -> &[u8] {
    row.key.get(ACCOUNT_HEAD..).unwrap_or_default()
}

/// Finds the lowest mailbox ID from `from` on that has any row.
fn first_mailbox<R: Read + ?Sized>(rows: &R, at: AccountRef, from: u32) -> Result<Option<u32>, Error> {
    let range = at.full_key(&from.to_be_bytes())..after(at.full_key(&[]));
    let Some(row) = read::scan(rows, range)?.next().transpose()? else { return Ok(None) };
    let number = tail_of(&row).first_chunk::<4>().copied();
    Ok(number.map(u32::from_be_bytes))
}

/// One side of a comparison, with one row of lookahead.
struct Side<'a> {
    rows: Scan<'a>,
    next: Option<Row>,
}

impl<'a> Side<'a> {
    fn new(rows: Scan<'a>) -> Result<Side<'a>, Error> {
        let mut side = Side { rows, next: None };
        side.advance()?;
        Ok(side)
    }

    fn tail(&self) -> Option<&[u8]> {
        self.next.as_ref().map(tail_of)
    }

    fn advance(&mut self) -> Result<Option<Row>, Error> {
        let next = self.rows.next().transpose()?;
        Ok(std::mem::replace(&mut self.next, next))
    }
}
