//! The keys of the replicated rows that were written lately, so that a backup reads only those.
//!
//! The journal is in memory. It starts when a reader takes a position, and stops when it would have to
//! drop keys after the latest position.
//!
//! Invariant: if a position is taken before one view, and the changes since it are read after another
//! view, they cover every row in which the two views differ.

use std::collections::{BTreeSet, VecDeque};
use std::ops::Range;
use std::sync::Arc;

use parking_lot::{Mutex, RwLock};

use crate::error::Error;
use crate::family::Family;
use crate::store::Store;

const SEGMENT_BYTES: usize = 256 * 1024;
const SEGMENTS_MAX: usize = 128;
/// The most changes that are reported for one key range. Neighbours are joined beyond it.
const CHANGES_MAX: usize = 32 * 1024;

/// The random name of a journal, and the number of one of its segments.
pub type JournalPosition = (u64, u64);

/// A written key, or the start and the end of a deleted range.
pub(crate) type Written<'a> = (Family, &'a [u8], Option<&'a [u8]>);

#[derive(Default)]
pub(crate) struct Journal {
    /// Held by each writer until it has recorded its keys.
    writers: RwLock<()>,
    segments: Mutex<Option<Segments>>,
}

#[derive(Default)]
struct Segments {
    name: u64,
    /// The number of the first of `closed`.
    first: u64,
    /// The latest position that a reader has taken.
    wanted: u64,
    closed: VecDeque<Arc<[u8]>>,
    closed_bytes: usize,
    open: Vec<u8>,
}

impl Segments {
    fn close(&mut self) {
        if !self.open.is_empty() {
            self.closed_bytes += self.open.len();
            self.closed.push_back(self.open.as_slice().into());
            self.open.clear();
        }
        while self.closed_bytes > SEGMENT_BYTES * SEGMENTS_MAX {
            self.closed_bytes -= self.closed.pop_front().map_or(self.closed_bytes, |oldest| oldest.len());
            self.first += 1;
        }
    }

    fn push(&mut self, (family, key, end): Written<'_>) {
        self.open.extend([family as u8, u8::from(end.is_some())]);
        for field in std::iter::once(key).chain(end) {
            // RocksDB has no longer keys.
            self.open.extend(u32::try_from(field.len()).unwrap_or(u32::MAX).to_le_bytes());
            self.open.extend_from_slice(field);
        }
        if self.open.len() >= SEGMENT_BYTES {
            self.close();
        }
    }
}

fn field<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let len = bytes.split_off(..4)?.try_into().ok()?;
    bytes.split_off(..u32::from_le_bytes(len) as usize)
}

fn entries(mut bytes: &[u8]) -> impl Iterator<Item = Written<'_>> {
    std::iter::from_fn(move || {
        let &[family, is_range] = bytes.split_off(..2)? else { return None };
        let key = field(&mut bytes)?;
        let end = if is_range == 1 { field(&mut bytes) } else { None };
        Some((*Family::ALL.get(usize::from(family))?, key, end))
    })
}

impl Journal {
    /// Runs `write`, which writes these keys.
    pub(crate) fn record<'a, T>(
        &self,
        keys: impl Iterator<Item = Written<'a>>,
        write: impl FnOnce() -> T,
    ) -> T {
        use Family::{Directory, MessageLog, Queue, Row, SharedState};
        let mut keys =
            keys.filter(|key| matches!(key.0, Row | Queue | Directory | SharedState | MessageLog)).peekable();
        let Some(_writing) = keys.peek().map(|_| self.writers.read()) else { return write() };
        let result = write();
        let mut segments = self.segments.lock();
        if let Some(segments) = segments.as_mut() {
            keys.for_each(|key| segments.push(key));
        }
        segments.take_if(|segments| segments.first > segments.wanted);
        result
    }

    /// The memory of the recorded keys in bytes.
    pub(crate) fn len_bytes(&self) -> u64 {
        self.segments.lock().as_ref().map_or(0, |segments| segments.closed_bytes + segments.open.len()) as u64
    }

    fn since(&self, (name, number): JournalPosition) -> Option<Vec<Arc<[u8]>>> {
        // A view may already show a write whose keys are not recorded yet.
        drop(self.writers.write());
        let mut segments = self.segments.lock();
        let segments = segments.as_mut().filter(|segments| segments.name == name)?;
        segments.close();
        let skipped = usize::try_from(number.checked_sub(segments.first)?).ok()?;
        Some(segments.closed.iter().skip(skipped).cloned().collect())
    }
}

/// Returns `None` if the changes have no upper bound.
fn changes_in(segments: &[Arc<[u8]>], family: Family, range: &Range<Vec<u8>>) -> Option<Vec<Range<Vec<u8>>>> {
    let start = range.start.as_slice();
    let is_below_end = |key: &[u8]| range.end.is_empty() || *key < *range.end;
    let mut sorted = BTreeSet::new();
    let written = segments.iter().flat_map(|segment| entries(segment));
    for (_, key, end) in written.filter(|(found, key, _)| *found == family && is_below_end(key)) {
        sorted.extend(match end {
            Some([]) => return None,
            Some(end) if end <= key.max(start) => None,
            Some(end) => {
                Some((key.max(start), Some(if is_below_end(end) { end } else { range.end.as_slice() })))
            }
            None => (key >= start).then_some((key, None)),
        });
    }
    let joined = sorted.len().div_ceil(CHANGES_MAX);
    let mut changes = Vec::<Range<Vec<u8>>>::new();
    for (number, (key, end)) in sorted.into_iter().enumerate() {
        let end = end.map_or_else(|| [key, &[0]].concat(), <[u8]>::to_vec);
        match changes.last_mut().filter(|last| *key <= *last.end || !number.is_multiple_of(joined)) {
            Some(last) => last.end = std::mem::take(&mut last.end).max(end),
            None => changes.push(key.to_vec()..end),
        }
    }
    Some(changes)
}

impl Store {
    /// Returns the position from which [`Store::changes`] can report. Take it before the view that
    /// later ones are compared with.
    ///
    /// # Errors
    /// [`Error::Random`].
    pub fn journal_position(&self) -> Result<JournalPosition, Error> {
        let name = getrandom::u64().map_err(|_| Error::Random)?;
        let mut segments = self.shared().journal.segments.lock();
        let segments = segments.get_or_insert_with(|| Segments { name, ..Segments::default() });
        segments.close();
        segments.wanted = segments.first + segments.closed.len() as u64;
        Ok((segments.name, segments.wanted))
    }

    /// Returns the parts of a range of replicated rows that may have changed since a position, in order
    /// and without overlap. That is the whole range if the position is absent, too old, or from another
    /// process. This call blocks.
    #[must_use]
    pub fn changes(
        &self,
        since: Option<JournalPosition>,
        family: Family,
        range: &Range<Vec<u8>>,
    ) -> Vec<Range<Vec<u8>>> {
        let segments = since.and_then(|since| self.shared().journal.since(since));
        segments
            .and_then(|segments| changes_in(&segments, family, range))
            .unwrap_or_else(|| vec![range.clone()])
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Batch, Settings};

    #[test]
    fn every_way_of_writing_is_recorded_and_an_overflow_covers_everything() {
        let folder = tempfile::tempdir().unwrap();
        let store =
            Store::open(folder.path(), Settings { min_free_bytes: 0, ..Settings::default() }).unwrap();
        let since = store.journal_position().unwrap();
        let range = vec![2]..vec![9];
        let changes = |since| store.changes(Some(since), Family::Row, &range);
        let mut tx = store.transaction();
        let mut applied = Batch::new();
        let mut committed = Batch::new();
        tx.delete_range(Family::Row, vec![1]..vec![3]);
        tx.put(Family::Row, [4], []);
        tx.put(Family::Queue, [5], []);
        applied.delete(Family::Row, [6]);
        committed.delete_range(Family::Row, vec![8]..vec![10]);
        store.apply(tx).and(store.apply_batch(applied)).and(store.commit_and_wait(committed)).unwrap();
        assert_eq!(
            changes(since),
            [vec![2]..vec![3], vec![4]..vec![4, 0], vec![6]..vec![6, 0], vec![8]..vec![9]]
        );
        let later = store.journal_position().unwrap();
        assert!(changes(later).is_empty());
        assert_eq!(changes((!later.0, later.1)), std::slice::from_ref(&range));

        let keys: Vec<_> =
            (0..100_000_u32).map(|number| ((3 << 24) + number).to_be_bytes().to_vec()).collect();
        store.shared().journal.record(keys.iter().map(|key| (Family::Row, &key[..], None)), || ());
        let joined = changes(later);
        assert!(joined.len() <= CHANGES_MAX);
        assert!(keys.iter().all(|key| joined[joined.partition_point(|one| one.end <= *key)].contains(key)));

        let long = vec![0; SEGMENT_BYTES];
        store.shared().journal.record((0..SEGMENTS_MAX).map(|_| (Family::Row, &long[..], None)), || ());
        assert_eq!(changes(later), std::slice::from_ref(&range));
    }
}
