//! The word model: counts of each word in spam and ham, and the score that follows from them.
//!
//! The table is set-associative and has a fixed size. When a line is full, its least frequent word
//! is evicted, so the table depends on the order in which it is filled.

use crate::runs::chosen;
use std::hint::select_unpredictable;
use wide::u16x8;

/// The number of lines, and of entries per line.
const LINES: usize = 1 << 18;
const LINE: usize = 8;
/// The number of lines in an account's table.
const LINES_OF_ACCOUNT: usize = 1 << 9;

/// The prior spam probability of a word, and its strength in messages (Robinson's x and s).
const PRIOR: f32 = 0.52;
const PRIOR_WEIGHT: f32 = 0.0178;
/// The least distance from 0.5 at which a word's probability is significant.
const SIGNIFICANCE_MIN: f32 = 0.45;
/// The number of words that are prefetched together, one per bit of a mask.
const FETCHED: usize = u64::BITS as usize;
/// The most words that contribute to a score.
const SIGNIFICANT_WORDS_MAX: usize = 100;
/// The number of odds that can be multiplied without overflow before taking one logarithm.
const ODDS_AT_ONCE: usize = 4;
/// A variant of known spam has this many words that only spam has, and they make up these
/// percentages of all its words and of those that ham lacks. The second one keeps a language that
/// only spam has used from making a variant.
const VARIANT_WORDS_MIN: usize = 8;
const VARIANT_PERCENT_OF_ALL: usize = 25;
const VARIANT_PERCENT_OF_NEW: usize = 70;

/// The numbers of a message's words that the training data contains.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Coverage {
    all: usize,
    in_ham: usize,
    in_either: usize,
}

impl Coverage {
    #[expect(clippy::cast_precision_loss, reason = "thousands at most")]
    pub(super) fn ham_share(self) -> f32 {
        self.in_ham as f32 / self.all.max(1) as f32
    }

    #[expect(clippy::cast_precision_loss, reason = "thousands at most")]
    pub(super) fn known_share(self) -> f32 {
        self.in_either as f32 / self.all.max(1) as f32
    }

    pub(super) fn is_variant_of_spam(self) -> bool {
        let only_in_spam = self.in_either - self.in_ham;
        only_in_spam >= VARIANT_WORDS_MIN
            && only_in_spam * 100 >= self.all * VARIANT_PERCENT_OF_ALL
            && only_in_spam * 100 >= (self.all - self.in_ham) * VARIANT_PERCENT_OF_NEW
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Entry {
    /// Hash bits that identify the word within its line. 0 marks a free entry.
    pub(super) tag: u16,
    pub(super) spam: u16,
    pub(super) ham: u16,
}

/// One cache line of entries, laid out as a struct of arrays for SIMD comparison.
#[derive(Clone, Copy, Debug, Default)]
#[repr(align(64))]
pub(super) struct Line {
    tags: [u16; LINE],
    spam: [u16; LINE],
    ham: [u16; LINE],
}

impl Line {
    fn entry(&self, at: usize) -> Option<Entry> {
        Some(Entry { tag: *self.tags.get(at)?, spam: *self.spam.get(at)?, ham: *self.ham.get(at)? })
    }

    fn set(&mut self, at: usize, entry: Entry) -> Option<()> {
        *self.tags.get_mut(at)? = entry.tag;
        *self.spam.get_mut(at)? = entry.spam;
        *self.ham.get_mut(at)? = entry.ham;
        Some(())
    }

    fn place_of(&self, tag: u16) -> Option<usize> {
        self.tags.iter().position(|known| *known == tag)
    }

    /// Returns the index of the entry to evict.
    fn least(&self) -> usize {
        let seen = self.spam.iter().zip(&self.ham).map(|(spam, ham)| u32::from(*spam) + u32::from(*ham));
        seen.enumerate().min_by_key(|(_, seen)| *seen).map_or(0, |(at, _)| at)
    }

    /// Returns a word's spam and ham counts. It is branchless, so later loads can overlap.
    fn counts(&self, tag: u16) -> (u16, u16) {
        let at =
            u16x8::from_array(self.tags).simd_eq(u16x8::splat(tag)).to_bitmask().trailing_zeros() as usize;
        let of = |counts: &[u16; LINE]| {
            counts.get(at % LINE).map_or(0, |count| select_unpredictable(at < LINE, *count, 0))
        };
        (of(&self.spam), of(&self.ham))
    }
}

#[derive(Clone, Debug)]
pub(super) struct Words {
    /// Empty until the first word is stored, so that an untrained model takes no memory.
    lines: Vec<Line>,
    /// The number of lines from then on, a power of two.
    size: usize,
}

impl Default for Words {
    fn default() -> Words {
        Words { lines: Vec::new(), size: LINES }
    }
}

impl Words {
    /// Creates the table of one account.
    pub(super) fn small() -> Words {
        Words { lines: Vec::new(), size: LINES_OF_ACCOUNT }
    }

    fn line_mut(&mut self, line: usize) -> Option<&mut Line> {
        if self.lines.is_empty() {
            self.lines = vec![Line::default(); self.size];
        }
        self.lines.get_mut(line)
    }

    /// Returns the line index and the tag of a word.
    fn place(&self, word: u64) -> (usize, u16) {
        let line = usize::try_from(word >> 40).unwrap_or_default();
        let tag = u16::try_from(word >> 16 & 0xffff).unwrap_or_default();
        (line & (self.size - 1), tag.max(1))
    }

    /// Yields the occupied entries with their indexes.
    pub(super) fn entries(&self) -> impl Iterator<Item = (u32, Entry)> {
        let entries = self.lines.iter().flat_map(|line| (0..LINE).filter_map(|at| line.entry(at)));
        (0..).zip(entries).filter(|(_, entry)| entry.tag != 0)
    }

    /// Sets the entry at an index. Returns `None` if the index is out of range.
    pub(super) fn restore(&mut self, at: usize, entry: Entry) -> Option<()> {
        self.line_mut(at / LINE)?.set(at % LINE, entry)
    }

    pub(super) fn learn(&mut self, words: &[u64], is_spam: bool) {
        for words in words.chunks(FETCHED) {
            self.fetch(words);
            words.iter().for_each(|word| self.count(*word, is_spam));
        }
    }

    /// Increments a word's count. A new word evicts the least frequent one of its line.
    fn count(&mut self, word: u64, is_spam: bool) {
        let (line, tag) = self.place(word);
        let Some(line) = self.line_mut(line) else { return };
        let at = line.place_of(tag).unwrap_or_else(|| line.least());
        let known = line.entry(at).filter(|entry| entry.tag == tag);
        let mut entry = known.unwrap_or(Entry { tag, spam: 0, ham: 0 });
        let count = if is_spam { &mut entry.spam } else { &mut entry.ham };
        *count = count.saturating_add(1);
        line.set(at, entry);
    }

    /// Removes those of `words` that occur in one ham message and nowhere else.
    pub(super) fn forget_unique(&mut self, words: &[u64]) {
        for word in words {
            let (line, tag) = self.place(*word);
            if let Some(line) = self.lines.get_mut(line)
                && let Some(at) = line.place_of(tag)
                && line.entry(at) == Some(Entry { tag, spam: 0, ham: 1 })
            {
                line.set(at, Entry::default());
            }
        }
    }

    /// Prefetches the lines of several words, so that their cache misses overlap.
    fn fetch(&self, words: &[u64]) {
        let line = |word: &u64| self.lines.get(self.place(*word).0);
        std::hint::black_box(
            words.iter().filter_map(line).fold(0, |all, Line { tags: [tag, ..], .. }| all ^ tag),
        );
    }

    /// Returns a word's spam and ham counts.
    #[inline]
    fn counts(&self, word: u64) -> (u16, u16) {
        let (line, tag) = self.place(word);
        self.lines.get(line).map_or((0, 0), |line| line.counts(tag))
    }

    /// Returns the spam probability for each pair of counts. An unknown word gets the prior.
    fn shares(in_spam: [f32; FETCHED], in_ham: [f32; FETCHED], (spam, ham): (u32, u32)) -> [f32; FETCHED] {
        #[expect(clippy::cast_precision_loss, reason = "a share needs no more than the first digits")]
        let (spam, ham) = (spam.max(1) as f32, ham.max(1) as f32);
        let mut shares = in_spam;
        for (share, in_ham) in shares.iter_mut().zip(in_ham) {
            let count = *share + in_ham;
            let of_spam = *share * ham;
            let of_both = (of_spam + in_ham * spam).max(1.0);
            *share = (PRIOR_WEIGHT * PRIOR * of_both + count * of_spam) / ((PRIOR_WEIGHT + count) * of_both);
        }
        shares
    }

    /// Returns the normalized sum of the log-odds of the most significant words. `totals` are the
    /// numbers of spam and ham messages in which these words were counted.
    pub(super) fn score(&self, words: &[u64], totals: (u32, u32)) -> (f32, Coverage) {
        let mut coverage = Coverage { all: words.len(), ..Coverage::default() };
        let far = |share: f32| (share - 0.5).abs();
        let mut significant = Vec::with_capacity(words.len());
        // Each step is branchless over a chunk of words, so that it can be vectorized.
        for words in words.chunks(FETCHED) {
            self.fetch(words);
            let mut in_spam = [0.0; FETCHED];
            let mut in_ham = [0.0; FETCHED];
            for ((word, in_spam), in_ham) in words.iter().zip(&mut in_spam).zip(&mut in_ham) {
                let (spam, ham) = self.counts(*word);
                *in_spam = f32::from(spam);
                *in_ham = f32::from(ham);
            }
            coverage.in_ham += in_ham.iter().filter(|ham| **ham > 0.0).count();
            coverage.in_either +=
                in_spam.iter().zip(&in_ham).filter(|(spam, ham)| *spam + *ham > 0.0).count();
            let shares = Words::shares(in_spam, in_ham, totals);
            let are_significant = shares
                .iter()
                .rev()
                .fold(0, |bits, share| bits << 1 | u64::from(far(*share) > SIGNIFICANCE_MIN));
            chosen(&shares, are_significant).for_each(|share| significant.push(*share));
        }
        if significant.len() > SIGNIFICANT_WORDS_MAX {
            // Positive floats have the same order as their bit patterns.
            significant.select_nth_unstable_by_key(SIGNIFICANT_WORDS_MAX, |share| {
                u64::from(!far(*share).to_bits()) << 32 | u64::from(share.to_bits())
            });
            significant.truncate(SIGNIFICANT_WORDS_MAX);
        }
        let odds = |shares: &[f32]| shares.iter().map(|share| share / (1.0 - share)).product::<f32>();
        let sum: f32 = significant.chunks(ODDS_AT_ONCE).map(|shares| odds(shares).ln()).sum();
        #[expect(clippy::cast_precision_loss, reason = "100 at most")]
        let count = significant.len().max(1) as f32;
        (sum / count.sqrt(), coverage)
    }
}
