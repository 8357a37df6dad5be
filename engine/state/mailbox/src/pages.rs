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

/// From this many neighbouring pages on, a scan is cheaper than point lookups.
const SCAN_PAGES_MIN: usize = 8;
/// Pages are neighbours if their numbers differ by at most this much.
const SCAN_STEP_MAX: u64 = 4;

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

    /// Prepares the use of many keys, in any order: reads each run of neighbouring pages with one scan.
    /// The other pages are read when they are used.
    ///
    /// A scan also bypasses the row cache, so a large command does not evict the rows of other accounts.
    pub(crate) fn prefetch<R: Read + ?Sized>(
        &mut self,
        rows: &R,
        keys: impl Iterator<Item = u64>,
    ) -> Result<(), Error> {
        let mut numbers = Vec::new();
        for number in keys.map(|key| key / T::WIDTH) {
            if numbers.last() != Some(&number) {
                numbers.push(number);
            }
        }
        numbers.sort_unstable();
        numbers.dedup();
        // A loaded page may have changes that are not written yet.
        numbers.retain(|number| !self.loaded.contains_key(number));
        let runs = numbers.chunk_by(|one, next| next - one <= SCAN_STEP_MAX);
        runs.filter(|run| run.len() >= SCAN_PAGES_MIN).try_for_each(|run| self.load_run(rows, run))
    }

    /// Loads those of the pages that have a row. `numbers` must be ascending.
    fn load_run<R: Read + ?Sized>(&mut self, rows: &R, numbers: &[u64]) -> Result<(), Error> {
        let (Some(first), Some(last)) = (numbers.first(), numbers.last()) else { return Ok(()) };
        let mut scan = read::scan(rows, T::page_key(self.at, *first)..after(T::page_key(self.at, *last)))?;
        let mut load = |key: &[u8], value: &[u8]| -> Result<(), Error> {
            let corrupt = || damaged(T::KIND, key);
            let number = Parsed::of(key).and_then(|key| key.long()).ok_or_else(corrupt)?;
            if numbers.binary_search(&number).is_ok() {
                self.loaded.insert(number, Page::decode(value).ok_or_else(corrupt)?);
            }
            Ok(())
        };
        while let Some(loaded) = scan.next_with(&mut load) {
            loaded??;
        }
        Ok(())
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::key::AccountRef;
    use estafette_storage::{Settings, Store, rows_read};
    use estafette_types::{AccountId, EmailId, ShardId};

    #[test]
    fn a_prefetch_loads_neighbours_and_keeps_unwritten_changes() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), Settings { min_free_bytes: 0, ..Settings::default() }).unwrap();
        let at = AccountRef { shard: ShardId(1), account: AccountId(7) }.history();
        let key = |page: u64| page * Deleted::WIDTH;
        let entry = |id| Some(Deleted::Restored(EmailId(id)));
        let mut tx = store.transaction();
        let mut pages = Pages::new(at);
        for page in 0..100 {
            pages.set(&tx, key(page), entry(1)).unwrap();
        }
        pages.write(&mut tx);
        store.apply(tx).unwrap();
        // Page 2 is written to the transaction, and page 4 is changed only in memory.
        let mut tx = store.transaction();
        pages.set(&tx, key(2), entry(2)).unwrap();
        pages.write(&mut tx);
        let mut pages = Pages::new(at);
        pages.set(&tx, key(4), entry(4)).unwrap();

        let before = rows_read();
        pages.prefetch(&tx, [99].into_iter().chain((0..=20).step_by(2)).map(key)).unwrap();
        assert!(rows_read() - before < 30, "the scan has gone on to the distant page");
        assert!(pages.loaded.keys().copied().eq((0..=20).step_by(2)));
        for (page, id) in [(0, 1), (2, 2), (4, 4), (20, 1), (99, 1)] {
            assert_eq!(pages.get(&tx, key(page)).unwrap().copied(), entry(id));
        }
    }
}
