//! Sets of slots, the small numbers under which a table stores its entries.

/// The position of an entry in its table. The slot of a removed entry is reused.
pub(crate) type Slot = u32;

/// A list with fewer slots never becomes a bitmap.
const DENSE_MIN: usize = 64;

/// Removes the slots with these distinct keys from an order that ascends by `key`, in one pass.
pub(crate) fn remove_sorted<K: Ord>(order: &mut Vec<Slot>, keys: &[K], key: impl Fn(&Slot) -> K) {
    let mut gaps: Vec<usize> =
        keys.iter().filter_map(|one| order.binary_search_by_key(one, &key).ok()).collect();
    gaps.sort_unstable();
    for (closed, gap) in gaps.iter().enumerate() {
        let end = gaps.get(closed + 1).copied().unwrap_or(order.len());
        order.copy_within(gap + 1..end, gap - closed);
    }
    order.truncate(order.len() - gaps.len());
}

/// Inserts slots with their keys into an order that ascends by `key`, in one pass from its end.
pub(crate) fn insert_sorted<K: Ord>(
    order: &mut Vec<Slot>,
    mut new: Vec<(K, Slot)>,
    key: impl Fn(&Slot) -> K,
) {
    new.sort_unstable();
    let mut end = order.len();
    order.resize(end + new.len(), 0);
    for (before, (own, slot)) in new.into_iter().enumerate().rev() {
        let start = order.get(..end).unwrap_or_default().partition_point(|other| key(other) < own);
        order.copy_within(start..end, start + before + 1);
        if let Some(place) = order.get_mut(start + before) {
            *place = slot;
        }
        end = start;
    }
}

/// A set with one bit for each slot.
#[derive(Clone, Debug, Default)]
pub(crate) struct Bitmap(Vec<u64>);

fn locate(slot: Slot) -> (usize, u64) {
    (slot as usize / 64, 1 << (slot % 64))
}

impl Bitmap {
    pub(crate) fn contains(&self, slot: Slot) -> bool {
        let (word, bit) = locate(slot);
        self.0.get(word).is_some_and(|word| word & bit != 0)
    }

    pub(crate) fn insert(&mut self, slot: Slot) {
        let (word, bit) = locate(slot);
        if self.0.len() <= word {
            self.0.resize(word + 1, 0);
        }
        if let Some(word) = self.0.get_mut(word) {
            *word |= bit;
        }
    }

    fn remove(&mut self, slot: Slot) {
        let (word, bit) = locate(slot);
        if let Some(word) = self.0.get_mut(word) {
            *word &= !bit;
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.0.iter().filter(|word| **word != 0).map(|word| word.count_ones() as usize).sum()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = Slot> {
        self.0.iter().zip((0..).step_by(64)).flat_map(|(word, first): (&u64, Slot)| {
            let words = std::iter::successors(Some(*word), |word| Some(word & word.wrapping_sub(1)));
            words.take_while(|word| *word != 0).map(move |word| first + word.trailing_zeros())
        })
    }

    /// Keeps the slots that are also in `other`.
    pub(crate) fn intersect(&mut self, other: &Bitmap) {
        self.0.truncate(other.0.len());
        self.0.iter_mut().zip(&other.0).for_each(|(word, other)| *word &= other);
    }

    /// Adds the slots of `postings`.
    pub(crate) fn unite(&mut self, postings: &Postings) {
        match postings {
            Postings::Sparse(slots) => slots.iter().for_each(|slot| self.insert(*slot)),
            Postings::Dense(other) => {
                self.0.resize(self.0.len().max(other.0.len()), 0);
                self.0.iter_mut().zip(&other.0).for_each(|(word, other)| *word |= other);
            }
        }
    }
}

/// The slots of the entries that have one term.
#[derive(Debug)]
pub(crate) enum Postings {
    /// An ascending list.
    Sparse(Vec<Slot>),
    /// A bitmap, from the time when it was smaller than the list.
    Dense(Bitmap),
}

impl Default for Postings {
    fn default() -> Postings {
        Postings::Sparse(Vec::new())
    }
}

impl Postings {
    pub(crate) fn insert(&mut self, slot: Slot) {
        match self {
            Postings::Dense(bitmap) => bitmap.insert(slot),
            Postings::Sparse(slots) => {
                // A rebuild inserts in ascending order, and often the same slot again.
                if slots.last() == Some(&slot) {
                    return;
                }
                if slots.last() < Some(&slot) {
                    slots.push(slot);
                } else if let Err(position) = slots.binary_search(&slot) {
                    slots.insert(position, slot);
                }
                let bits = slots.len() * Slot::BITS as usize;
                if slots.len() >= DENSE_MIN && slots.last().is_some_and(|last| (*last as usize) < bits) {
                    let mut bitmap = Bitmap::default();
                    bitmap.unite(self);
                    *self = Postings::Dense(bitmap);
                }
            }
        }
    }

    pub(crate) fn remove(&mut self, slot: Slot) {
        match self {
            Postings::Dense(bitmap) => bitmap.remove(slot),
            Postings::Sparse(slots) => {
                if let Ok(position) = slots.binary_search(&slot) {
                    slots.remove(position);
                }
            }
        }
    }

    /// Frees the spare capacity.
    pub(crate) fn shrink(&mut self) {
        match self {
            Postings::Dense(bitmap) => bitmap.0.shrink_to_fit(),
            Postings::Sparse(slots) => slots.shrink_to_fit(),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        match self {
            Postings::Dense(bitmap) => bitmap.0.iter().all(|word| *word == 0),
            Postings::Sparse(slots) => slots.is_empty(),
        }
    }
}
