//! The read interface that the store, views and transactions share.

use std::cell::Cell;
use std::fmt;
use std::ops::{Deref, Range};
use std::sync::Arc;

use bytes::Bytes;
use rocksdb::{DBPinnableSlice, DBRawIterator, ReadOptions, Snapshot};
use self_cell::self_cell;

use crate::database::Database;
use crate::error::Error;
use crate::family::Family;
use crate::overlay::Merged;

thread_local! {
    static ROWS_READ: Cell<u64> = const { Cell::new(0) };
}

/// The number of rows that the calling thread has looked up or scanned in RocksDB. The difference
/// between two calls is the cost of the work between them, whatever the load of the machine.
#[must_use]
pub fn rows_read() -> u64 {
    ROWS_READ.get()
}

fn count_rows(rows: usize) {
    ROWS_READ.set(ROWS_READ.get().wrapping_add(rows as u64));
}

/// Looks up a row that the caller decodes at once.
pub(crate) fn row<'a>(
    database: &'a Database,
    family: Family,
    key: &[u8],
) -> Result<Option<DBPinnableSlice<'a>>, Error> {
    count_rows(1);
    database.counters().rows_read.increment(1);
    let found = database.db().get_pinned_cf_opt(database.handle(family), key, database.cached());
    found.map_err(|error| database.read_error(family, error))
}

/// Point lookups and range scans of rows.
pub trait Read {
    /// Reads one row, or returns `None` if it does not exist.
    ///
    /// # Errors
    /// [`Error::Damaged`] if a checksum fails, or [`Error::Database`] for another RocksDB error.
    fn read(&self, family: Family, key: &[u8]) -> Result<Option<Pinned>, Error>;

    /// Reads several rows, and returns them in the order of `keys`.
    ///
    /// # Errors
    /// As for [`Read::read`].
    fn read_many(&self, family: Family, keys: &[Vec<u8>]) -> Result<Vec<Option<Pinned>>, Error>;

    /// Scans the rows of a range in key order. An empty end key means the end of the column family.
    ///
    /// # Errors
    /// As for [`Read::read`]. An error during the scan is yielded as its last item.
    fn scan(&self, family: Family, range: Range<Vec<u8>>, direction: Direction) -> Result<Scan<'_>, Error>;
}

/// The direction of a scan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    /// Ascending key order.
    Forward,
    /// Descending key order.
    Backward,
}

/// A key and value that a scan yields.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Row {
    /// The full key, including any prefix.
    pub key: Bytes,
    /// The stored value.
    pub value: Bytes,
}

self_cell!(
    struct PinnedRow {
        owner: Arc<Database>,
        #[covariant]
        dependent: DBPinnableSlice,
    }
);

type Slices<'a> = Vec<Option<DBPinnableSlice<'a>>>;

self_cell!(
    struct PinnedRows {
        owner: Arc<Database>,
        #[covariant]
        dependent: Slices,
    }
);

/// A value that is pinned in RocksDB's memory, without a copy.
///
/// It keeps the database open, so hold it for one response and not for a whole session.
pub struct Pinned(Inner);

enum Inner {
    One(PinnedRow),
    OfMany(Arc<PinnedRows>, usize),
    Owned(Bytes),
}

/// Why no [`PinnedRow`] was made.
enum NoRow {
    Missing,
    Error(Error),
}

impl Pinned {
    pub(crate) fn find(
        database: &Arc<Database>,
        family: Family,
        key: &[u8],
        options: Option<&ReadOptions>,
    ) -> Result<Option<Pinned>, Error> {
        count_rows(1);
        database.counters().rows_read.increment(1);
        let found = PinnedRow::try_new(Arc::clone(database), |database| {
            let db = database.db();
            let handle = database.handle(family);
            let slice = db.get_pinned_cf_opt(handle, key, options.unwrap_or(database.cached()));
            slice.map_err(|e| NoRow::Error(database.read_error(family, e)))?.ok_or(NoRow::Missing)
        });
        match found {
            Ok(row) => Ok(Some(Pinned(Inner::One(row)))),
            Err(NoRow::Missing) => Ok(None),
            Err(NoRow::Error(error)) => Err(error),
        }
    }

    pub(crate) fn find_many(
        database: &Arc<Database>,
        family: Family,
        keys: &[Vec<u8>],
        options: &ReadOptions,
    ) -> Result<Vec<Option<Pinned>>, Error> {
        count_rows(keys.len());
        database.counters().rows_read.increment(keys.len() as u64);
        let rows = PinnedRows::try_new(Arc::clone(database), |database| {
            let sorted = keys.is_sorted();
            let rows = database.db().batched_multi_get_cf_opt(database.handle(family), keys, sorted, options);
            rows.into_iter().collect::<Result<Slices<'_>, _>>().map_err(|e| database.read_error(family, e))
        })?;
        let rows = Arc::new(rows);
        let present = rows.borrow_dependent().iter().map(Option::is_some).collect::<Vec<_>>();
        let pin = |(place, present): (usize, bool)| {
            present.then(|| Pinned(Inner::OfMany(Arc::clone(&rows), place)))
        };
        Ok(present.into_iter().enumerate().map(pin).collect())
    }

    pub(crate) fn owned(value: Bytes) -> Pinned {
        Pinned(Inner::Owned(value))
    }

    /// Converts the value to shared bytes without copying.
    #[must_use]
    pub fn into_bytes(self) -> Bytes {
        match self.0 {
            Inner::Owned(bytes) => bytes,
            _ => Bytes::from_owner(self),
        }
    }
}

impl Deref for Pinned {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        match &self.0 {
            Inner::One(row) => row.borrow_dependent(),
            Inner::OfMany(rows, place) => {
                rows.borrow_dependent().get(*place).and_then(Option::as_deref).unwrap_or_default()
            }
            Inner::Owned(bytes) => bytes,
        }
    }
}

impl AsRef<[u8]> for Pinned {
    fn as_ref(&self) -> &[u8] {
        self
    }
}

impl PartialEq<[u8]> for Pinned {
    fn eq(&self, other: &[u8]) -> bool {
        **self == *other
    }
}

impl fmt::Debug for Pinned {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Pinned({} bytes)", self.len())
    }
}

/// An iterator over the rows of a range. It ends after the first error.
pub struct Scan<'a>(Source<'a>);

enum Source<'a> {
    Disk(Cursor<'a>),
    Merged(Box<Merged<'a>>),
}

impl<'a> Scan<'a> {
    pub(crate) fn disk(cursor: Cursor<'a>) -> Scan<'a> {
        Scan(Source::Disk(cursor))
    }

    pub(crate) fn merged(merged: Merged<'a>) -> Scan<'a> {
        Scan(Source::Merged(Box::new(merged)))
    }
}

impl Scan<'_> {
    /// Advances the scan and passes the borrowed key and value to `make`. This avoids the copies in
    /// [`Row`].
    pub fn next_with<T>(&mut self, make: impl FnOnce(&[u8], &[u8]) -> T) -> Option<Result<T, Error>> {
        match &mut self.0 {
            Source::Disk(cursor) => cursor.next_with(make),
            Source::Merged(merged) => merged.next().map(|row| row.map(|row| make(&row.key, &row.value))),
        }
    }
}

impl Iterator for Scan<'_> {
    type Item = Result<Row, Error>;

    fn next(&mut self) -> Option<Self::Item> {
        match &mut self.0 {
            Source::Disk(cursor) => cursor.next(),
            Source::Merged(merged) => merged.next(),
        }
    }
}

/// A RocksDB iterator that is bounded to a range.
pub(crate) struct Cursor<'a> {
    rows: Option<DBRawIterator<'a>>,
    of: (&'a Database, Family),
    direction: Direction,
    /// The first seek and the steps since. They are added to the shared counter only at the end.
    steps: u64,
}

impl Drop for Cursor<'_> {
    fn drop(&mut self) {
        self.of.0.counters().rows_read.increment(self.steps);
    }
}

impl<'a> Cursor<'a> {
    pub(crate) fn new(
        database: &'a Database,
        family: Family,
        range: Range<Vec<u8>>,
        direction: Direction,
        snapshot: Option<&Snapshot<'_>>,
    ) -> Cursor<'a> {
        if !range.end.is_empty() && range.start >= range.end {
            return Cursor { rows: None, of: (database, family), direction, steps: 0 };
        }
        let mut options = ReadOptions::default();
        if let Some(snapshot) = snapshot {
            options.set_snapshot(snapshot);
        }
        // Every node loads the whole directory into memory, and the cache would hold a second copy.
        options.fill_cache(family != Family::Directory);
        options.set_iterate_lower_bound(range.start);
        if !range.end.is_empty() {
            options.set_iterate_upper_bound(range.end);
        }
        options.set_auto_readahead_size(true);
        let mut rows = database.db().raw_iterator_cf_opt(database.handle(family), options);
        match direction {
            Direction::Forward => rows.seek_to_first(),
            Direction::Backward => rows.seek_to_last(),
        }
        Cursor { rows: Some(rows), of: (database, family), direction, steps: 1 }
    }

    /// Scans a whole column family without filling the block cache.
    pub(crate) fn sweep(database: &'a Database, family: Family, snapshot: &Snapshot<'_>) -> Cursor<'a> {
        let mut rows = database.db().raw_iterator_cf_opt(database.handle(family), sweeping(snapshot));
        rows.seek_to_first();
        Cursor { rows: Some(rows), of: (database, family), direction: Direction::Forward, steps: 1 }
    }

    /// Returns the current key and value.
    pub(crate) fn item(&self) -> Option<(&[u8], &[u8])> {
        self.rows.as_ref()?.item()
    }

    pub(crate) fn advance(&mut self) {
        count_rows(1);
        self.steps += 1;
        if let Some(rows) = &mut self.rows {
            match self.direction {
                Direction::Forward => rows.next(),
                Direction::Backward => rows.prev(),
            }
        }
    }

    /// Skips the rest of `range`, which contains the current row.
    pub(crate) fn leave(&mut self, range: &Range<Vec<u8>>) {
        let Some(rows) = &mut self.rows else { return };
        match self.direction {
            Direction::Forward if range.end.is_empty() => {
                // Step past the last row, which leaves the iterator invalid but without an error.
                rows.seek_to_last();
                rows.next();
            }
            Direction::Forward => rows.seek(&range.end),
            Direction::Backward => {
                rows.seek_for_prev(&range.start);
                if rows.key() == Some(range.start.as_slice()) {
                    rows.prev();
                }
            }
        }
    }

    fn next_with<T>(&mut self, make: impl FnOnce(&[u8], &[u8]) -> T) -> Option<Result<T, Error>> {
        match self.item() {
            Some((key, value)) => {
                let made = make(key, value);
                self.advance();
                Some(Ok(made))
            }
            None => self.end().map(Err),
        }
    }

    /// Returns the error that stopped the cursor, once, or `None` at the normal end.
    pub(crate) fn end(&mut self) -> Option<Error> {
        let (database, family) = self.of;
        self.rows.take()?.status().err().map(|error| database.read_error(family, error))
    }
}

/// Returns the read options for a scan of a whole column family.
pub(crate) fn sweeping(snapshot: &Snapshot<'_>) -> ReadOptions {
    let mut options = ReadOptions::default();
    options.set_snapshot(snapshot);
    options.fill_cache(false);
    options.set_auto_readahead_size(true);
    options
}

impl Iterator for Cursor<'_> {
    type Item = Result<Row, Error>;

    fn next(&mut self) -> Option<Self::Item> {
        let copy = Bytes::copy_from_slice;
        self.next_with(|key, value| Row { key: copy(key), value: copy(value) })
    }
}
