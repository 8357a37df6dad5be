//! Tables whose rows are [`Page`]s. The key of a row ends in the page number, and an empty page has no
//! row.

use crate::email::{Copies, Deleted, ThreadRow};
use crate::error::Error;
use crate::key::{Kind, MailboxRef, Parsed, after};
use crate::page::{Packed, Page};
use crate::read::{self, damaged};
use crate::rows::MessageState;
use estafette_storage::{Direction, Family, Read, Transaction};
use std::collections::btree_map::{BTreeMap, Entry};
use std::ops::RangeInclusive;

/// The entries of a paged table.
pub(crate) trait Paged: Packed {
    const KIND: Kind;

    fn page_key(at: MailboxRef, number: u64) -> Vec<u8> {
        at.key(Self::KIND, &number.to_be_bytes())
    }

    fn page<R: Read + ?Sized>(rows: &R, at: MailboxRef, number: u64) -> Result<Page<Self>, Error> {
        Ok(read::row(rows, Self::KIND, Self::page_key(at, number), Page::decode)?.unwrap_or_default())
    }

    /// Reads one entry. [`Pages`] is cheaper for several.
    fn find<R: Read + ?Sized>(rows: &R, at: MailboxRef, key: u64) -> Result<Option<Self>, Error> {
        let page = Self::page_key(at, key / Self::WIDTH);
        Ok(read::row(rows, Self::KIND, page, |bytes| Page::decode_one(bytes, key))?.flatten())
    }
}

impl Paged for MessageState {
    const KIND: Kind = Kind::Message;
}

impl Paged for Copies {
    const KIND: Kind = Kind::Copies;
}

impl Paged for ThreadRow {
    const KIND: Kind = Kind::Thread;
}

impl Paged for Deleted {
    const KIND: Kind = Kind::DeletedEmail;
}

/// A page and its number.
pub(crate) type Numbered<T> = (u64, Page<T>);

/// Iterates over the pages that cover a range of keys.
pub(crate) fn scan<T: Paged, R: Read + ?Sized>(
    rows: &R,
    at: MailboxRef,
    keys: RangeInclusive<u64>,
    direction: Direction,
) -> Result<impl Iterator<Item = Result<Numbered<T>, Error>>, Error> {
    let first = keys.start() / T::WIDTH;
    let last = keys.end().max(keys.start()) / T::WIDTH;
    let mut rows = rows.scan(Family::Row, T::page_key(at, first)..after(T::page_key(at, last)), direction)?;
    let parse = |key: &[u8], value: &[u8]| {
        let number = Parsed::of(key).and_then(|key| key.long());
        number.zip(Page::decode(value)).ok_or_else(|| damaged(T::KIND, key))
    };
    Ok(std::iter::from_fn(move || Some(rows.next_with(parse)?.unwrap_or_else(|error| Err(error.into())))))
}

/// Yields the items of each batch, or its error.
pub(crate) fn flatten<I: IntoIterator>(
    mut batches: impl Iterator<Item = Result<I, Error>>,
) -> impl Iterator<Item = Result<I::Item, Error>> {
    let mut batch: Option<I::IntoIter> = None;
    std::iter::from_fn(move || {
        loop {
            if let Some(item) = batch.as_mut().and_then(Iterator::next) {
                return Some(Ok(item));
            }
            match batches.next()? {
                Ok(next) => batch = Some(next.into_iter()),
                Err(error) => return Some(Err(error)),
            }
        }
    })
}

/// The pages of a table that have been read. Changes stay in memory until [`Pages::write`].
#[derive(Debug)]
pub(crate) struct Pages<T> {
    pub(crate) at: MailboxRef,
    loaded: BTreeMap<u64, Page<T>>,
    changed: Vec<u64>,
}

impl<T: Paged> Pages<T> {
    pub(crate) fn new(at: MailboxRef) -> Pages<T> {
        Pages { at, loaded: BTreeMap::new(), changed: Vec::new() }
    }

    fn load<R: Read + ?Sized>(&mut self, rows: &R, number: u64) -> Result<&mut Page<T>, Error> {
        Ok(match self.loaded.entry(number) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(T::page(rows, self.at, number)?),
        })
    }

    pub(crate) fn get<R: Read + ?Sized>(&mut self, rows: &R, key: u64) -> Result<Option<&T>, Error> {
        Ok(self.load(rows, key / T::WIDTH)?.get(key))
    }

    /// Reads an entry that another row refers to.
    pub(crate) fn existing<R: Read + ?Sized>(&mut self, rows: &R, key: u64) -> Result<&T, Error> {
        let at = self.at;
        self.get(rows, key)?.ok_or_else(|| read::missing(T::KIND, T::page_key(at, key / T::WIDTH)))
    }

    /// Like [`Pages::existing`], for a change in place.
    pub(crate) fn existing_mut(&mut self, tx: &Transaction, key: u64) -> Result<&mut T, Error> {
        let at = self.at;
        let number = key / T::WIDTH;
        self.page_mut(tx, number)?.get_mut(key).ok_or_else(|| read::missing(T::KIND, T::page_key(at, number)))
    }

    pub(crate) fn page_mut(&mut self, tx: &Transaction, number: u64) -> Result<&mut Page<T>, Error> {
        if self.changed.last() != Some(&number) {
            self.changed.push(number);
        }
        self.load(tx, number)
    }

    /// Sets or removes an entry, and returns the previous one.
    pub(crate) fn set(&mut self, tx: &Transaction, key: u64, entry: Option<T>) -> Result<Option<T>, Error> {
        Ok(self.page_mut(tx, key / T::WIDTH)?.set(key, entry))
    }

    pub(crate) fn write(&mut self, tx: &mut Transaction) {
        self.changed.sort_unstable();
        self.changed.dedup();
        for number in self.changed.drain(..) {
            match self.loaded.get(&number).filter(|page| !page.is_empty()) {
                Some(page) => tx.put(Family::Row, T::page_key(self.at, number), page.encode()),
                None => tx.delete(Family::Row, T::page_key(self.at, number)),
            }
        }
    }
}
