//! Finds thousands of phrases at the beginnings of words.
//!
//! A bit set of the phrases' first bytes rejects most words, and a binary search decides the rest.
//! Unlike an automaton of the same phrases, both fit into the processor's cache.
//!
//! Invariant: a position costs at most one binary search, and a step for each phrase that is a prefix
//! of the phrase found.

use crate::runs::{WIDTH, alphanumeric, among, between, sixteen};
use std::ops::Range;

/// The lengths of the prefixes in the bit set. A phrase is entered with the longest that it fills.
const PREFIX_BYTES: [usize; 5] = [2, 3, 4, 6, 8];
/// The bit set has two to this power of bits.
const HASH_BITS: u32 = 18;
/// The multiplier of Fibonacci hashing.
const HASH_FACTOR: u64 = 0x9e37_79b9_7f4a_7c15;

#[derive(Debug)]
struct Entry<T> {
    phrase: Box<[u8]>,
    value: T,
    /// The last earlier entry whose phrase is a prefix of this one, or equal to it.
    parent: Option<usize>,
}

/// Phrases with a value for each. A phrase has at least two bytes, and does not begin with a space.
#[derive(Debug)]
pub(super) struct Dictionary<T> {
    /// Sorted by phrase.
    entries: Vec<Entry<T>>,
    /// The [`head`] of each entry.
    heads: Vec<u64>,
    prefixes: Vec<u64>,
}

impl<T> Default for Dictionary<T> {
    fn default() -> Dictionary<T> {
        Dictionary { entries: Vec::new(), heads: Vec::new(), prefixes: Vec::new() }
    }
}

/// Returns the first eight bytes, padded with zeros, as a number that sorts like them.
#[inline]
fn head(text: &[u8]) -> u64 {
    sixteen(text, 0).to_array().first_chunk().copied().map_or(0, u64::from_be_bytes)
}

/// Returns the word and the mask of the bit for the first `length` bytes of a head.
#[inline]
fn bit(head: u64, length: usize) -> (usize, u64) {
    let hash = (head >> (64 - 8 * length)).wrapping_mul(HASH_FACTOR) >> (64 - HASH_BITS);
    (usize::try_from(hash / 64).unwrap_or_default(), 1 << (hash % 64))
}

impl<T: Copy> Dictionary<T> {
    pub(super) fn new(mut phrases: Vec<(String, T)>) -> Dictionary<T> {
        phrases.sort_by(|one, other| one.0.cmp(&other.0));
        let mut all = Dictionary { prefixes: vec![0; (1 << HASH_BITS) / 64], ..Dictionary::default() };
        for (phrase, value) in phrases {
            let phrase = phrase.into_bytes().into_boxed_slice();
            let Some(length) = PREFIX_BYTES.into_iter().rfind(|length| *length <= phrase.len()) else {
                continue;
            };
            let (word, mask) = bit(head(&phrase), length);
            if let Some(word) = all.prefixes.get_mut(word) {
                *word |= mask;
            }
            let parent = all.prefixes_of(&phrase, all.entries.len()).next().map(|(index, _)| index);
            all.heads.push(head(&phrase));
            all.entries.push(Entry { phrase, value, parent });
        }
        all
    }

    /// Yields the entries with which `text` begins, the longest first. `rank` is the number of
    /// entries that do not sort after `text`.
    fn prefixes_of(&self, text: &[u8], rank: usize) -> impl Iterator<Item = (usize, &Entry<T>)> {
        let entry = move |index: Option<usize>| Some((index?, self.entries.get(index?)?));
        std::iter::successors(entry(rank.checked_sub(1)), move |(_, last)| entry(last.parent))
            .skip_while(move |(_, entry)| !text.starts_with(&entry.phrase))
    }

    fn rank(&self, text: &[u8]) -> usize {
        let own = head(text);
        let start = self.heads.partition_point(|other| *other < own);
        let end = self.heads.partition_point(|other| *other <= own);
        let alike = self.entries.get(start..end).unwrap_or_default();
        start + alike.partition_point(|entry| &*entry.phrase <= text)
    }

    #[inline]
    fn may_begin(&self, text: &[u8]) -> bool {
        let own = head(text);
        let probe = |found: u64, length: usize| {
            let (word, mask) = bit(own, length);
            found | self.prefixes.get(word).map_or(0, |word| word & mask)
        };
        PREFIX_BYTES.into_iter().fold(0, probe) != 0
    }

    /// Calls `found` for each phrase in `text` that does not begin inside an ASCII word, from left to
    /// right.
    pub(super) fn find(&self, text: &[u8], mut found: impl FnMut(T, Range<usize>)) {
        let mut was_letter = 0;
        for block in (0..text.len()).step_by(WIDTH) {
            let bytes = sixteen(text, block);
            let letters = alphanumeric(bytes).to_bitmask();
            let skipped = (among(bytes, b" \0") | between(bytes, 0x80, 0xbf)).to_bitmask();
            let mut starts = !(skipped | (letters & (letters << 1 | was_letter))) & ((1 << WIDTH) - 1);
            was_letter = letters >> (WIDTH - 1);
            while starts != 0 {
                let at = block + starts.trailing_zeros() as usize;
                starts &= starts - 1;
                let Some(rest) = text.get(at..).filter(|rest| self.may_begin(rest)) else { continue };
                for (_, entry) in self.prefixes_of(rest, self.rank(rest)) {
                    found(entry.value, at..at + entry.phrase.len());
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn it_finds_what_a_naive_search_finds(
            phrases in proptest::collection::vec("(a|b|é|\\.|aaaa aaa)(a|b| |é|aaaa){1,3}", 0..40),
            text in "(a|b| |é|\\.|aaaa| aaaa aaa){0,40}",
        ) {
            let text = text.as_bytes();
            let mut found = Vec::new();
            let mut expected = Vec::new();
            let dictionary = Dictionary::new(phrases.iter().cloned().zip(0usize..).collect());
            dictionary.find(text, |index, place| found.push((place.start, index)));
            found.sort_unstable();
            for at in 0..text.len() {
                if at == 0 || !text[at - 1..=at].iter().all(u8::is_ascii_alphanumeric) {
                    let begins = |index: &usize| text[at..].starts_with(phrases[*index].as_bytes());
                    expected.extend((0..phrases.len()).filter(begins).map(|index| (at, index)));
                }
            }
            assert_eq!(found, expected);
        }
    }
}
