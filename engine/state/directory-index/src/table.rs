//! A table of entries with one order for each sort key, and an inverted index of their terms.
//!
//! A query intersects the postings of its terms, which gives the candidates. Few candidates are
//! sorted directly. Otherwise the order is walked from the cursor, testing one bit for each entry,
//! until the page is full.

use crate::entries::{AccountKind, AccountState};
use crate::slots::{Bitmap, Postings, Slot, insert_sorted, remove_sorted};
use foldhash::fast::RandomState;
use std::collections::BTreeMap;

type HashMap<K, V> = std::collections::HashMap<K, V, RandomState>;

/// The length of the longest indexed substring, in bytes.
const GRAM_MAX: usize = 3;
/// The most n-grams of a search text that are looked up. Candidates are verified anyway.
const QUERY_GRAMS_MAX: usize = 24;
/// The most candidates that are sorted for one query.
const SORTED_MAX: usize = 512;

/// A property by which entries are found.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Term {
    /// The bytes of a substring of the text, padded with 0xFF, which UTF-8 never contains.
    Gram(u32),
    Domain(u64),
    Plan(u32),
    State(AccountState),
    Kind(AccountKind),
}

/// A sort key: a number, and then a text. One of them is usually constant.
pub(crate) type Key<'a> = (u64, &'a str);

/// What a table needs to know of an entry.
pub(crate) trait Entry {
    type Sort: Copy + PartialEq + 'static;
    const SORTS: &'static [Self::Sort];

    fn id(&self) -> u64;
    fn key(&self, sort: Self::Sort) -> Key<'_>;
    /// The folded texts that a search examines, one on each line.
    fn text(&self) -> &str;
    /// The terms other than n-grams.
    fn tags(&self) -> Vec<Term>;
}

/// A position in a sorted list: the two parts of the sort key, and the ID, which breaks ties.
pub type Cursor = (u64, String, u64);

/// Selects a page of a list that is sorted by `S`.
#[derive(Clone, Debug)]
pub struct Query<S> {
    /// A text that entries must contain, ignoring case and accents.
    pub search: String,
    /// The sort key.
    pub sort: S,
    /// Whether the greatest key comes first.
    pub descending: bool,
    /// The position after which the page begins.
    pub after: Option<Cursor>,
    /// The maximum number of entries, at least 1.
    pub limit: usize,
}

impl<S> Query<S> {
    /// The first page in ascending order, without a search.
    pub fn first(sort: S, limit: usize) -> Query<S> {
        Query { search: String::new(), sort, descending: false, after: None, limit }
    }
}

/// A page of a list.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Found {
    /// The IDs of the entries, in order.
    pub ids: Vec<u64>,
    /// The position of the last entry, if others follow.
    pub next: Option<Cursor>,
    /// The number of entries on all pages; `None` if many would have to be read to count them.
    pub total: Option<usize>,
}

/// The slots that may match a query; `None` stands for all.
#[derive(Default)]
pub(crate) struct Candidates(Option<Bitmap>);

impl Candidates {
    /// Keeps those in `allowed`.
    pub(crate) fn restrict(&mut self, allowed: Bitmap) {
        match &mut self.0 {
            Some(bitmap) => bitmap.intersect(&allowed),
            None => self.0 = Some(allowed),
        }
    }
}

pub(crate) struct Table<E> {
    entries: Vec<Option<E>>,
    slots: HashMap<u64, Slot>,
    free: Vec<Slot>,
    /// For each of [`Entry::SORTS`], the slots in ascending order of key and ID.
    orders: Vec<Vec<Slot>>,
    postings: HashMap<Term, Postings>,
}

impl<E: Entry> Default for Table<E> {
    fn default() -> Table<E> {
        Table::new(Vec::new())
    }
}

fn gram(bytes: &[u8]) -> Term {
    let at = |index: usize| bytes.get(index).copied().unwrap_or(0xFF);
    Term::Gram(u32::from_le_bytes([at(0), at(1), at(2), 0]))
}

fn grams(text: &str) -> impl Iterator<Item = Term> {
    let lines = text.split('\n').map(str::as_bytes);
    lines.flat_map(|line| (1..=GRAM_MAX).flat_map(|length| line.windows(length))).map(gram)
}

fn position<E: Entry>(entries: &[Option<E>], sort: E::Sort, slot: Slot) -> (Key<'_>, u64) {
    let entry = entries.get(slot as usize).and_then(Option::as_ref);
    entry.map_or(((0, ""), 0), |entry| (entry.key(sort), entry.id()))
}

impl<E: Entry> Table<E> {
    /// Builds a table from entries with distinct IDs, much faster than [`Table::set`].
    pub(crate) fn new(entries: Vec<E>) -> Table<E> {
        let slots: HashMap<u64, Slot> = entries.iter().map(E::id).zip(0..).collect();
        let mut postings: HashMap<Term, Postings> = HashMap::default();
        let mut all = Vec::with_capacity(entries.len());
        for (entry, slot) in entries.iter().zip(0..) {
            all.push(slot);
            grams(entry.text())
                .chain(entry.tags())
                .for_each(|term| postings.entry(term).or_default().insert(slot));
        }
        postings.values_mut().for_each(Postings::shrink);
        let entries: Vec<Option<E>> = entries.into_iter().map(Some).collect();
        let sorted = |sort: &E::Sort| {
            let mut order = all.clone();
            order.sort_by_cached_key(|slot| position(&entries, *sort, *slot));
            order
        };
        let orders = E::SORTS.iter().map(sorted).collect();
        Table { entries, slots, free: Vec::new(), orders, postings }
    }

    fn at(&self, slot: Slot) -> Option<&E> {
        self.entries.get(slot as usize)?.as_ref()
    }

    pub(crate) fn get(&self, id: u64) -> Option<&E> {
        self.at(*self.slots.get(&id)?)
    }

    /// Adds, replaces or, with `None`, removes the entries with these IDs. Each order is shifted once
    /// for all of them, because one shift moves megabytes in a large table.
    pub(crate) fn set(&mut self, changes: BTreeMap<u64, Option<E>>) {
        let with_slot = |(id, new): (u64, Option<E>)| {
            let known = self.slots.get(&id).copied();
            Some((id, known.or_else(|| new.as_ref().and_then(|_| self.allocate(id)))?, new))
        };
        let changes: Vec<_> = changes.into_iter().filter_map(with_slot).collect();
        for (sort, order) in E::SORTS.iter().zip(&mut self.orders) {
            let mut removed = Vec::new();
            let mut added = Vec::new();
            for (id, slot, new) in &changes {
                let old = self.entries.get(*slot as usize).and_then(Option::as_ref);
                let from = old.map(|old| old.key(*sort));
                let to = new.as_ref().map(|new| new.key(*sort));
                if from != to {
                    removed.extend(from.map(|key| (key, *id)));
                    added.extend(to.map(|key| ((key, *id), *slot)));
                }
            }
            let at = |slot: &Slot| position(&self.entries, *sort, *slot);
            remove_sorted(order, &removed, at);
            insert_sorted(order, added, at);
        }
        changes.into_iter().for_each(|(id, slot, new)| self.replace(id, slot, new));
    }

    /// Replaces an entry and its postings.
    fn replace(&mut self, id: u64, slot: Slot, new: Option<E>) {
        let old = self.at(slot);
        let text_changed = old.map(E::text) != new.as_ref().map(E::text);
        let terms = |entry: Option<&E>| -> Vec<Term> {
            let text = entry.filter(|_| text_changed).map_or("", E::text);
            grams(text).chain(entry.into_iter().flat_map(E::tags)).collect()
        };
        let before = terms(old);
        let after = terms(new.as_ref());
        if before != after {
            self.repost(slot, before, after);
        }
        if new.is_none() {
            self.slots.remove(&id);
            self.free.push(slot);
        }
        if let Some(place) = self.entries.get_mut(slot as usize) {
            *place = new;
        }
    }

    fn allocate(&mut self, id: u64) -> Option<Slot> {
        let slot = self.free.pop().or_else(|| {
            let next = Slot::try_from(self.entries.len()).ok()?;
            self.entries.push(None);
            Some(next)
        })?;
        self.slots.insert(id, slot);
        Some(slot)
    }

    fn repost(&mut self, slot: Slot, before: Vec<Term>, after: Vec<Term>) {
        for term in before {
            if let Some(postings) = self.postings.get_mut(&term) {
                postings.remove(slot);
                if postings.is_empty() {
                    self.postings.remove(&term);
                }
            }
        }
        for term in after {
            self.postings.entry(term).or_default().insert(slot);
        }
    }

    /// The slots of the entries that have one of these terms or one of these IDs.
    pub(crate) fn any_of(
        &self,
        terms: impl IntoIterator<Item = Term>,
        ids: impl IntoIterator<Item = u64>,
    ) -> Bitmap {
        let mut bitmap = Bitmap::default();
        terms.into_iter().filter_map(|term| self.postings.get(&term)).for_each(|some| bitmap.unite(some));
        ids.into_iter().filter_map(|id| self.slots.get(&id)).for_each(|slot| bitmap.insert(*slot));
        bitmap
    }

    /// Keeps the candidates that have the n-grams of `needle`.
    fn narrow(&self, candidates: &mut Candidates, needle: &str) {
        let grams = needle.as_bytes().windows(needle.len().clamp(1, GRAM_MAX)).take(QUERY_GRAMS_MAX);
        grams.for_each(|bytes| candidates.restrict(self.any_of([gram(bytes)], [])));
    }

    /// The IDs of all entries that contain `needle`, which is folded and not empty.
    pub(crate) fn containing(&self, needle: &str) -> Vec<u64> {
        let mut candidates = Candidates::default();
        self.narrow(&mut candidates, needle);
        let entries = candidates.0.iter().flat_map(Bitmap::iter).filter_map(|slot| self.at(slot));
        entries.filter(|entry| entry.text().contains(needle)).map(E::id).collect()
    }

    /// Returns a page of the candidates that contain `needle`, which is folded and takes the place of
    /// the query's search text.
    pub(crate) fn select(&self, mut candidates: Candidates, needle: &str, query: &Query<E::Sort>) -> Found {
        self.narrow(&mut candidates, needle);
        // The postings of a needle that is itself an n-gram hold nothing but matches.
        let is_exact = needle.len() <= GRAM_MAX;
        let matches = |slot: &Slot| is_exact || self.at(*slot).is_some_and(|e| e.text().contains(needle));
        let count = candidates.0.as_ref().map_or(self.slots.len(), Bitmap::len);
        if let Some(few) = candidates.0.as_ref().filter(|_| count <= SORTED_MAX) {
            let mut order: Vec<Slot> = few.iter().filter(matches).collect();
            order.sort_by_cached_key(|slot| position(&self.entries, query.sort, *slot));
            return Found { total: Some(order.len()), ..self.walk(&order, query, |_| true) };
        }
        let sort = E::SORTS.iter().position(|sort| *sort == query.sort);
        let order = sort.and_then(|sort| self.orders.get(sort)).map_or(&[][..], Vec::as_slice);
        let found = match &candidates.0 {
            Some(bitmap) => self.walk(order, query, |slot| bitmap.contains(*slot) && matches(slot)),
            None => self.walk(order, query, |_| true),
        };
        Found { total: is_exact.then_some(count), ..found }
    }

    /// Collects a page of the wanted slots of an ascending order.
    fn walk(&self, order: &[Slot], query: &Query<E::Sort>, wanted: impl Fn(&Slot) -> bool) -> Found {
        let at = |slot: &Slot| position(&self.entries, query.sort, *slot);
        let after = query.after.as_ref().map(|(number, text, id)| ((*number, text.as_str()), *id));
        let wanted = |slot: &&Slot| wanted(slot);
        let most = query.limit.saturating_add(1);
        let mut page: Vec<&Slot> = if query.descending {
            let end = after.map_or(order.len(), |after| order.partition_point(|slot| at(slot) < after));
            order.get(..end).unwrap_or_default().iter().rev().filter(wanted).take(most).collect()
        } else {
            let start = after.map_or(0, |after| order.partition_point(|slot| at(slot) <= after));
            order.get(start..).unwrap_or_default().iter().filter(wanted).take(most).collect()
        };
        let more = page.len() > query.limit;
        page.truncate(query.limit);
        let last = page.last().filter(|_| more).map(|slot| at(slot));
        Found {
            next: last.map(|((number, text), id)| (number, text.to_owned(), id)),
            ids: page.into_iter().map(|slot| at(slot).1).collect(),
            total: None,
        }
    }
}
