//! The containers that keep millions of accounts in little memory (decision 073).
//!
//! None of them ever rehashes or moves all its entries, so no insertion holds the directory's lock for
//! long.

use estafette_record::Record;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;
use std::hash::{BuildHasher, Hash, RandomState};
use std::ops::Deref;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, LazyLock, OnceLock};

/// The number of consecutive IDs whose rows share an allocation.
const PAGE: usize = 32;
/// The number of decoded records that [`Packed::trim`] leaves.
pub(crate) const DECODED_MAX: usize = 20_000;

type Decoded<T> = Box<[OnceLock<Arc<T>>; PAGE]>;

/// Records by ID, held as their rows. A record is decoded when it is first looked up.
pub(crate) struct Packed<T> {
    pages: BTreeMap<u64, Box<Page<T>>>,
    len: usize,
    /// The pages that have decoded records, oldest first.
    decoded_pages: Mutex<VecDeque<u64>>,
    decoded_records: AtomicUsize,
}

struct Page<T> {
    /// The concatenated rows. That of an absent record is empty.
    rows: Vec<u8>,
    ends: [u32; PAGE],
    decoded: OnceLock<Decoded<T>>,
}

impl<T> Page<T> {
    fn range(&self, slot: usize) -> std::ops::Range<usize> {
        let end =
            |slot: Option<usize>| slot.and_then(|slot| self.ends.get(slot)).map_or(0, |end| *end as usize);
        end(slot.checked_sub(1))..end(Some(slot))
    }

    fn row(&self, slot: usize) -> Option<&[u8]> {
        self.rows.get(self.range(slot)).filter(|row| !row.is_empty())
    }
}

/// Decodes a row that was decoded before, or encoded by this program, and so cannot be invalid.
fn decode_record<T: Record>(row: &[u8]) -> Option<T> {
    estafette_record::decode(row).inspect_err(|error| debug_assert!(false, "{error}")).ok()
}

/// The page of an ID, and its slot there.
fn place(id: u64) -> (u64, usize) {
    (id / PAGE as u64, usize::try_from(id % PAGE as u64).unwrap_or(0))
}

impl<T: Record> Packed<T> {
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn get(&self, id: u64) -> Option<&Arc<T>> {
        let (number, slot) = place(id);
        let page = self.pages.get(&number)?;
        let row = page.row(slot)?;
        let decoded = page.decoded.get_or_init(|| {
            self.decoded_pages.lock().push_back(number);
            Box::default()
        });
        let known = decoded.get(slot)?;
        if known.get().is_none() && known.set(Arc::new(decode_record(row)?)).is_ok() {
            self.decoded_records.fetch_add(1, Ordering::Relaxed);
        }
        known.get()
    }

    /// Decodes a record without keeping it, for a scan.
    pub(crate) fn peek(&self, id: u64) -> Option<T> {
        decode_record(self.row(id)?)
    }

    pub(crate) fn row(&self, id: u64) -> Option<&[u8]> {
        let (number, slot) = place(id);
        self.pages.get(&number)?.row(slot)
    }

    /// The IDs from `first` on, in ascending order.
    pub(crate) fn ids_from(&self, first: u64) -> impl Iterator<Item = u64> {
        let ids = self.pages.range(place(first).0..).flat_map(|(number, page)| {
            (0..PAGE)
                .filter(|slot| page.row(*slot).is_some())
                .map(move |slot| number * PAGE as u64 + slot as u64)
        });
        ids.skip_while(move |id| *id < first)
    }

    pub(crate) fn values(&self) -> impl Iterator<Item = &Arc<T>> {
        self.ids_from(0).filter_map(|id| self.get(id))
    }

    /// Replaces the row of a record, or removes it if `row` is empty.
    pub(crate) fn set(&mut self, id: u64, row: &[u8]) {
        let (number, slot) = place(id);
        let empty = || Box::new(Page { rows: Vec::new(), ends: [0; PAGE], decoded: OnceLock::new() });
        let page = self.pages.entry(number).or_insert_with(empty);
        let range = page.range(slot);
        self.len = self.len + usize::from(!row.is_empty()) - usize::from(!range.is_empty());
        // The limits on names and destinations keep a page far below 4 GiB.
        let [removed, added] = [range.len(), row.len()].map(|len| u32::try_from(len).unwrap_or(u32::MAX));
        page.rows.reserve_exact(row.len().saturating_sub(range.len()));
        page.rows.splice(range, row.iter().copied());
        page.ends.iter_mut().skip(slot).for_each(|end| *end = *end - removed + added);
        let known = page.decoded.get_mut().and_then(|decoded| decoded.get_mut(slot)?.take());
        *self.decoded_records.get_mut() -= usize::from(known.is_some());
        if page.rows.is_empty() {
            self.pages.remove(&number);
        }
    }

    /// Whether [`Packed::trim`] has work to do.
    pub(crate) fn has_excess(&self) -> bool {
        self.decoded_records.load(Ordering::Relaxed).max(self.decoded_pages.lock().len()) > DECODED_MAX
    }

    /// Forgets the decoded records of at most `pages` pages. The caller drops them without the lock.
    pub(crate) fn trim(&mut self, pages: usize) -> Vec<Decoded<T>> {
        let mut taken = Vec::new();
        for _ in 0..pages {
            let oldest = self.has_excess().then(|| self.decoded_pages.get_mut().pop_front()).flatten();
            if let Some(decoded) = oldest.and_then(|number| self.pages.get_mut(&number)?.decoded.take()) {
                *self.decoded_records.get_mut() -= decoded.iter().filter_map(OnceLock::get).count();
                taken.push(decoded);
            }
        }
        taken
    }
}

impl<T> Default for Packed<T> {
    fn default() -> Packed<T> {
        Packed {
            pages: BTreeMap::new(),
            len: 0,
            decoded_pages: Mutex::default(),
            decoded_records: AtomicUsize::new(0),
        }
    }
}

impl<T> PartialEq for Packed<T> {
    fn eq(&self, other: &Packed<T>) -> bool {
        let mut pairs = self.pages.values().zip(other.pages.values());
        self.pages.keys().eq(other.pages.keys())
            && pairs.all(|(one, two)| one.ends == two.ends && one.rows == two.rows)
    }
}

impl<T: Record + fmt::Debug> fmt::Debug for Packed<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.ids_from(0).filter_map(|id| self.peek(id))).finish()
    }
}

/// IDs by the hash of a name. The name itself is only in the record, so the caller compares it.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct NameIndex {
    entries: BTreeSet<(u64, u64)>,
    /// The insertions of a load, which become visible with [`NameIndex::end_load`].
    loading: Option<Vec<(u64, u64)>>,
}

/// The key is random, so that nobody can choose names that collide. It affects no result.
pub(crate) fn hash(name: impl Hash) -> u64 {
    static HASHER: LazyLock<RandomState> = LazyLock::new(RandomState::new);
    HASHER.hash_one(name)
}

impl NameIndex {
    pub(crate) fn insert(&mut self, name: impl Hash, id: u64) {
        match &mut self.loading {
            Some(loading) => loading.push((hash(name), id)),
            None => drop(self.entries.insert((hash(name), id))),
        }
    }

    pub(crate) fn remove(&mut self, name: impl Hash, id: u64) {
        self.entries.remove(&(hash(name), id));
    }

    /// The IDs of the records that may have this name.
    pub(crate) fn candidates<N: Hash>(&self, name: N) -> impl Iterator<Item = u64> + use<'_, N> {
        let hash = hash(name);
        self.entries.range((hash, 0)..=(hash, u64::MAX)).map(|(_, id)| *id)
    }

    /// Collects the next insertions. Sorting them once is faster, and leaves the tree's nodes full.
    pub(crate) fn begin_load(&mut self) {
        self.loading = Some(Vec::new());
    }

    pub(crate) fn end_load(&mut self) {
        self.entries.append(&mut self.loading.take().into_iter().flatten().collect());
    }
}

/// A sorted set of IDs. New IDs are the highest, so an insertion usually appends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct IdSet<T>(Vec<T>);

impl<T: Ord> IdSet<T> {
    pub(crate) fn new() -> IdSet<T> {
        IdSet(Vec::new())
    }

    pub(crate) fn insert(&mut self, id: T) {
        if self.0.last().is_none_or(|last| *last < id) {
            self.0.push(id);
        } else if let Err(at) = self.0.binary_search(&id) {
            self.0.insert(at, id);
        }
    }

    pub(crate) fn remove(&mut self, id: &T) {
        if let Ok(at) = self.0.binary_search(id) {
            self.0.remove(at);
        }
    }

    pub(crate) fn shrink(&mut self) {
        self.0.shrink_to_fit();
    }
}

impl<T> Deref for IdSet<T> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        &self.0
    }
}

impl<'a, T> IntoIterator for &'a IdSet<T> {
    type Item = &'a T;
    type IntoIter = std::slice::Iter<'a, T>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.iter()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn row(text: &str) -> Vec<u8> {
        estafette_record::encode(text)
    }

    #[test]
    fn trimming_bounds_the_decoded_records_and_loses_none() {
        let mut table = Packed::<String>::default();
        let count = DECODED_MAX as u64 * 2;
        (0..count).for_each(|id| table.set(id, &row(&id.to_string())));
        assert!(!table.has_excess());
        assert_eq!(table.values().count() as u64, count);
        assert!(table.has_excess());
        assert_eq!(table.trim(2 * DECODED_MAX).len(), DECODED_MAX / PAGE);
        assert!(!table.has_excess());
        assert!((0..count).all(|id| **table.get(id).unwrap() == id.to_string()));
    }

    proptest! {
        #[test]
        fn a_table_behaves_like_a_map(steps in proptest::collection::vec((0..70_u64, proptest::option::of(".{0,9}")), 0..200)) {
            let mut table = Packed::<String>::default();
            let mut map = BTreeMap::new();
            for (id, text) in steps {
                let previous = table.peek(id);
                table.set(id, &text.as_deref().map(row).unwrap_or_default());
                prop_assert_eq!(previous, match text { Some(text) => map.insert(id, text), None => map.remove(&id) });
                prop_assert_eq!(table.get(id).map(AsRef::as_ref), map.get(&id));
                prop_assert!(table.ids_from(id).eq(map.range(id..).map(|(id, _)| *id)));
                prop_assert_eq!(table.len(), map.len());
            }
            prop_assert!(table.values().map(AsRef::as_ref).eq(map.values()));
        }
    }
}
