//! Collects the words of a new segment. This is the inner loop of indexing.
//!
//! All fields share one table, so an occurrence of a word costs one lookup and no allocation. A word
//! has one posting for each email, which names its fields. Postings are grouped by word at the end.

use crate::pairs::{Occurrence, PAIR_BYTES, Pair, can_pair};
use crate::pattern::listed_form;
use crate::words::{Encoders, Field, Fields};
use estafette_fold::fold_keeping_accents_into;
use foldhash::fast::RandomState;
use smallvec::SmallVec;
use std::borrow::Cow;
use std::collections::HashMap;
use std::ops::Range;
use wide::u8x16;

/// Words up to this length are padded with NUL, and hashed and compared in one piece.
const SHORT_BYTES: usize = 16;
/// The bytes in which the edges of words are found at once.
const BLOCK_BYTES: usize = u64::BITS as usize;
/// The memory that a word takes besides its text, in the table and while it is sorted.
pub(crate) const WORD_BYTES: usize = 88;
/// The memory that a posting takes, before and after it is grouped.
const POSTING_BYTES: usize = 12;
/// The table of one email's pairs shrinks to this size, because emptying it takes time in proportion.
const EMAIL_PAIRS_KEPT: usize = 1024;
/// A longer ASCII word is taken for encoded data, such as base64 in the quotation of a reply.
const NATURAL_WORD_MAX_BYTES: usize = 32;
/// The new encoded data at which a text is cut off. Its words would take as much space as the message,
/// and every search would read them there too.
const ENCODED_MAX_BYTES: usize = 48 << 10;

/// The memory limit of a segment keeps these numbers far below their maximum.
#[derive(Clone, Copy)]
struct Slot {
    /// The number of the word, in the order of first occurrence.
    word: u32,
    /// The number of its latest posting, from 1. Zero stands for none.
    last: u32,
}

#[derive(Clone, Copy)]
struct Posting {
    word: u32,
    ordinal: u16,
    fields: Fields,
}

#[derive(Default)]
pub(crate) struct Vocabulary {
    short: HashMap<[u8; SHORT_BYTES], Slot, RandomState>,
    long: HashMap<SmallVec<u8, { 2 * SHORT_BYTES }>, Slot, RandomState>,
    /// The number of words in both tables.
    words: u32,
    postings: Vec<Posting>,
    /// The ordinal of the current email.
    ordinal: u16,
    /// The number of postings before those of the current email.
    earlier: usize,
    /// The pairs in the body of the current email, each with whether it is loose.
    email_pairs: HashMap<(u32, u32), bool, RandomState>,
    /// The pairs of the earlier emails.
    pairs: Vec<Occurrence>,
    /// A buffer for folded text.
    folded: String,
    /// An estimate of its memory, in bytes.
    pub(crate) memory: usize,
}

impl Vocabulary {
    /// Begins an email. The ordinals must ascend.
    pub(crate) fn begin(&mut self, ordinal: u16) {
        self.end_email();
        self.ordinal = ordinal;
        self.earlier = self.postings.len();
    }

    fn end_email(&mut self) {
        let occurrence =
            |((left, right), is_loose)| Occurrence::new(Pair { left, right, is_loose }, self.ordinal);
        self.pairs.extend(self.email_pairs.drain().map(occurrence));
        self.email_pairs.shrink_to(EMAIL_PAIRS_KEPT);
    }

    /// Adds the words of a text to `field`, except those that the email has in one of `unless`.
    /// Returns false if it stopped because the memory would exceed `memory_max`, or at
    /// [`ENCODED_MAX_BYTES`].
    pub(crate) fn add(&mut self, text: &str, field: Field, unless: Fields, memory_max: usize) -> bool {
        const PADDING: &str =
            concat!("                                        ", "                                        ",);
        const { assert!(PADDING.len() == BLOCK_BYTES + SHORT_BYTES) };
        let mut folded = std::mem::take(&mut self.folded);
        fold_keeping_accents_into(text, &mut folded);
        folded.push_str(PADDING);
        let bytes = folded.as_bytes();
        let mut encoded = 0_usize;
        let has_pairs = matches!(field, Field::Body | Field::Markup);
        let mut previous = None;
        let is_whole = split(bytes.get(..bytes.len() - SHORT_BYTES).unwrap_or_default(), |word| {
            let fits = self.memory + word.len() <= memory_max && encoded <= ENCODED_MAX_BYTES;
            if fits {
                let known = self.words;
                let len = word.len();
                let number = self.post(bytes.get(word.start..).unwrap_or_default(), len, field, unless);
                let is_long_and_new = len > NATURAL_WORD_MAX_BYTES && self.words > known;
                if is_long_and_new && bytes.get(word.clone()).is_some_and(<[u8]>::is_ascii) {
                    encoded += len;
                }
                if has_pairs && let Some(left) = previous.replace((word.clone(), number)) {
                    self.add_pair(bytes, left, (word, number), field);
                }
            }
            fits
        });
        self.folded = folded;
        is_whole
    }

    /// Notes two neighbouring words, each with its range in `text` and its number, if they are a pair.
    #[inline(always)]
    fn add_pair(&mut self, text: &[u8], left: (Range<usize>, u32), right: (Range<usize>, u32), field: Field) {
        let part = |range: Range<usize>| text.get(range).unwrap_or_default();
        let gap = part(left.0.end..right.0.start);
        let is_loose = gap != b" ";
        let is_white = !is_loose || gap.iter().all(u8::is_ascii_whitespace);
        if !is_white || !can_pair(part(left.0.clone()), part(right.0.clone())) {
            return;
        }
        if field == Field::Body {
            let known = self.email_pairs.len();
            *self.email_pairs.entry((left.1, right.1)).or_insert(true) &= is_loose;
            self.memory += PAIR_BYTES * (self.email_pairs.len() - known);
        } else if !is_loose && self.email_pairs.get(&(left.1, right.1)) != Some(&false) {
            // Markup has few pairs that the body lacks, so they need no compact form.
            self.post(part(left.0.start..text.len()), right.0.end - left.0.start, field, Fields::default());
        }
    }

    /// Adds the empty word, which says that some words of the field are missing.
    pub(crate) fn add_empty(&mut self, field: Field) {
        self.post(&[], 0, field, Fields::default());
    }

    /// Posts the first `len` bytes of `text`. A word that is not empty is followed by padding.
    /// Returns the number of the word.
    #[inline(always)]
    fn post(&mut self, text: &[u8], len: usize, field: Field, unless: Fields) -> u32 {
        let new = Slot { word: self.words, last: 0 };
        let Slot { word, last } = match text.first_chunk() {
            Some(bytes) if (1..=SHORT_BYTES).contains(&len) => {
                let word = u128::from_le_bytes(*bytes) & (u128::MAX >> (8 * (SHORT_BYTES - len)));
                self.short.entry(word.to_le_bytes()).or_insert(new)
            }
            _ => self.long.entry(SmallVec::from(text.get(..len).unwrap_or_default())).or_insert(new),
        };
        if *last as usize <= self.earlier {
            if *last == 0 {
                self.words += 1;
                self.memory += WORD_BYTES + len;
            }
            self.memory += POSTING_BYTES;
            self.postings.push(Posting { word: *word, ordinal: self.ordinal, fields: field.into() });
            *last = u32::try_from(self.postings.len()).unwrap_or(u32::MAX);
        } else if let Some(posting) = self.postings.get_mut(*last as usize - 1)
            && !posting.fields.intersects(unless)
        {
            posting.fields = posting.fields.with(field.into());
        }
        *word
    }

    /// Sorts the postings by word, by counting. Returns them with the range of each word.
    fn grouped(&self) -> (Vec<(u16, Fields)>, Vec<Range<usize>>) {
        let mut ranges = vec![0..0; self.words as usize];
        for posting in &self.postings {
            if let Some(range) = ranges.get_mut(posting.word as usize) {
                range.end += 1;
            }
        }
        let mut start = 0;
        for range in &mut ranges {
            start += std::mem::replace(range, start..start).end;
        }
        let mut grouped = vec![(0, Fields::default()); self.postings.len()];
        for posting in &self.postings {
            if let Some(range) = ranges.get_mut(posting.word as usize)
                && let Some(place) = grouped.get_mut(range.end)
            {
                *place = (posting.ordinal, posting.fields.simplified());
                range.end += 1;
            }
        }
        (grouped, ranges)
    }

    /// Encodes the words in ascending order. Returns the pairs, by the numbers of their words in the list.
    pub(crate) fn encode(mut self, encoders: &mut Encoders) -> Vec<Occurrence> {
        self.end_email();
        let mut pairs = std::mem::take(&mut self.pairs);
        let short = self.short.iter().map(|(padded, slot)| {
            let len = SHORT_BYTES - u128::from_le_bytes(*padded).leading_zeros() as usize / 8;
            (listed_form(padded.get(..len).unwrap_or_default()), slot.word)
        });
        let long = self.long.iter().map(|(word, slot)| (listed_form(word), slot.word));
        let mut words: Vec<(u64, Cow<'_, [u8]>, u32)> =
            short.chain(long).map(|(word, number)| (sort_prefix(&word), word, number)).collect();
        words.sort_unstable_by(|one, other| one.0.cmp(&other.0).then_with(|| one.1.cmp(&other.1)));
        let (grouped, ranges) = self.grouped();
        let mut ordinals = Vec::new();
        let mut in_body = vec![0; words.len()];
        for (_, word, number) in words {
            if let Some(place) = in_body.get_mut(number as usize) {
                *place = encoders.body_words.next_word();
            }
            let postings =
                ranges.get(number as usize).and_then(|own| grouped.get(own.clone())).unwrap_or_default();
            for field in postings.iter().fold(Fields::default(), |all, one| all.with(one.1)).iter() {
                ordinals.clear();
                ordinals.extend(postings.iter().filter(|one| one.1.has(field)).map(|one| one.0));
                encoders.add(field, &word, &ordinals);
            }
        }
        let listed = |number: u32| in_body.get(number as usize).copied().unwrap_or_default();
        for occurrence in &mut pairs {
            let pair = occurrence.pair();
            let pair = Pair { left: listed(pair.left), right: listed(pair.right), ..pair };
            *occurrence = Occurrence::new(pair, occurrence.ordinal());
        }
        pairs
    }
}

/// The first bytes of a word as a number, which decides most comparisons.
pub(crate) fn sort_prefix(word: &[u8]) -> u64 {
    let padded = || std::array::from_fn(|at| word.get(at).copied().unwrap_or_default());
    u64::from_be_bytes(word.first_chunk().copied().unwrap_or_else(padded))
}

/// Passes the words of folded text to `found` while it returns true, and returns whether it always
/// did. The text must end with [`BLOCK_BYTES`] separators.
fn split(text: &[u8], mut found: impl FnMut(Range<usize>) -> bool) -> bool {
    let mut open = None;
    for (number, block) in text.as_chunks::<BLOCK_BYTES>().0.iter().enumerate() {
        let inside = word_bits(block);
        let mut edges = inside ^ (inside << 1 | u64::from(open.is_some()));
        let mut next_edge = || {
            let at = edges.trailing_zeros() as usize;
            edges &= edges.checked_sub(1)?;
            Some(number * BLOCK_BYTES + at)
        };
        while let Some(start) = open.take().or_else(&mut next_edge) {
            let Some(end) = next_edge() else {
                open = Some(start);
                break;
            };
            if !found(start..end) {
                return false;
            }
        }
    }
    true
}

/// One bit for each byte that belongs to a word. The lowest bit is that of the first byte.
fn word_bits(block: &[u8; BLOCK_BYTES]) -> u64 {
    block.as_chunks().0.iter().rev().fold(0, |bits, bytes| {
        let bytes = u8x16::from_array(*bytes);
        let between = |first: u8, last: u8| {
            let above = bytes - u8x16::splat(first);
            above.min(u8x16::splat(last - first)).simd_eq(above)
        };
        bits << 16 | u64::from((between(b'a', b'z') | between(b'0', b'9') | between(0x80, 0xFF)).to_bitmask())
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::words::{listed, pieces};
    use proptest::prelude::*;
    use std::collections::BTreeSet;

    proptest! {
        #[test]
        fn a_text_has_the_words_that_a_search_string_would_have(
            text in "([azAZ09é東]{0,20}[\\x00-\\x7f]|[ab]{60,70}){0,12}",
        ) {
            let mut vocabulary = Vocabulary::default();
            let mut encoders = Encoders::default();
            prop_assert!(vocabulary.add(&text, Field::Body, Fields::default(), usize::MAX));
            vocabulary.encode(&mut encoders);
            let list = encoders.finish().next().map(|(_, list, _)| list).unwrap_or_default();
            let folded = estafette_fold::fold_keeping_accents(&text);
            let expected: BTreeSet<_> = pieces(&folded).filter(|word| !word.is_empty()).map(listed_form).collect();
            prop_assert!(listed(&list).eq(expected.iter().map(|word| &**word)));
        }
    }
}
