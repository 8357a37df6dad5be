//! In how much spam and good mail each word was, and what that says of a message.
//!
//! A table of fixed size: a word has its place in one line of it, where the least telling gives way when there is no room.

use super::Sample;
use crate::runs::chosen;
use std::hint::select_unpredictable;
use wide::u16x8;

/// Lines of the table, and words of a line.
const LINES: usize = 1 << 18;
const LINE: usize = 8;
/// Lines of the table of one account.
const LINES_OF_ACCOUNT: usize = 1 << 9;

/// What is believed of a word before it was seen, and how many messages that weighs.
const BELIEF: f32 = 0.52;
const BELIEF_WEIGHT: f32 = 0.0178;
/// How far from even a word has to be to count.
const TELLING_MIN: f32 = 0.45;
/// Words whose lines are fetched at once: each has a bit.
const FETCHED: usize = u64::BITS as usize;
/// The words that count.
const TELLING_MAX: usize = 100;
/// The odds of so many have room in one number, and need one logarithm.
const ODDS_AT_ONCE: usize = 4;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Entry {
    /// Bits of the word's hash that its line does not tell; 0: free.
    pub(super) tag: u16,
    pub(super) spam: u16,
    pub(super) good: u16,
}

/// The entries of a line, each kind of number by itself, so that all are looked at with one instruction.
#[derive(Clone, Copy, Debug, Default)]
#[repr(align(64))]
pub(super) struct Line {
    tags: [u16; LINE],
    spam: [u16; LINE],
    good: [u16; LINE],
}

impl Line {
    fn entry(&self, at: usize) -> Option<Entry> {
        Some(Entry { tag: *self.tags.get(at)?, spam: *self.spam.get(at)?, good: *self.good.get(at)? })
    }

    fn set(&mut self, at: usize, entry: Entry) -> Option<()> {
        *self.tags.get_mut(at)? = entry.tag;
        *self.spam.get_mut(at)? = entry.spam;
        *self.good.get_mut(at)? = entry.good;
        Some(())
    }

    fn place_of(&self, tag: u16) -> Option<usize> {
        self.tags.iter().position(|known| *known == tag)
    }

    /// The entry that gives way.
    fn least(&self) -> usize {
        let seen = self.spam.iter().zip(&self.good).map(|(spam, good)| u32::from(*spam) + u32::from(*good));
        seen.enumerate().min_by_key(|(_, seen)| *seen).map_or(0, |(at, _)| at)
    }

    /// In how much spam and good mail a word was. No branch: the processor fetches the lines of the next words meanwhile.
    fn counts(&self, tag: u16) -> (u16, u16) {
        let at =
            u16x8::from_array(self.tags).simd_eq(u16x8::splat(tag)).to_bitmask().trailing_zeros() as usize;
        let of = |counts: &[u16; LINE]| {
            counts.get(at % LINE).map_or(0, |count| select_unpredictable(at < LINE, *count, 0))
        };
        (of(&self.spam), of(&self.good))
    }
}

#[derive(Clone, Debug)]
pub(super) struct Words {
    lines: Vec<Line>,
    pub(super) spam: u32,
    pub(super) good: u32,
}

impl Default for Words {
    fn default() -> Words {
        Words { lines: vec![Line::default(); LINES], spam: 0, good: 0 }
    }
}

impl Words {
    /// For one account.
    pub(super) fn small() -> Words {
        Words { lines: vec![Line::default(); LINES_OF_ACCOUNT], spam: 0, good: 0 }
    }

    /// The line of a word and its tag there.
    fn place(&self, word: u64) -> (usize, u16) {
        let line = usize::try_from(word >> 40).unwrap_or_default();
        let tag = u16::try_from(word >> 16 & 0xffff).unwrap_or_default();
        (line & (self.lines.len() - 1), tag.max(1))
    }

    pub(super) fn learned(&self) -> (u32, u32) {
        (self.spam, self.good)
    }

    /// All entries in use, each with its place.
    pub(super) fn entries(&self) -> impl Iterator<Item = (u32, Entry)> {
        let entries = self.lines.iter().flat_map(|line| (0..LINE).filter_map(|at| line.entry(at)));
        (0..).zip(entries).filter(|(_, entry)| entry.tag != 0)
    }

    /// Puts an entry back in its place, if there is such a place.
    pub(super) fn restore(&mut self, at: usize, entry: Entry) -> Option<()> {
        self.lines.get_mut(at / LINE)?.set(at % LINE, entry)
    }

    pub(super) fn learn(&mut self, sample: &Sample, is_spam: bool) {
        let total = if is_spam { &mut self.spam } else { &mut self.good };
        *total = total.saturating_add(1);
        for words in sample.parts().into_iter().flat_map(|part| part.words.chunks(FETCHED)) {
            self.fetch(words);
            words.iter().for_each(|word| self.count(*word, is_spam));
        }
    }

    /// Counts a word once more; when it is new, the least telling of its line gives way.
    fn count(&mut self, word: u64, is_spam: bool) {
        let (line, tag) = self.place(word);
        let Some(line) = self.lines.get_mut(line) else { return };
        let at = line.place_of(tag).unwrap_or_else(|| line.least());
        let known = line.entry(at).filter(|entry| entry.tag == tag);
        let mut entry = known.unwrap_or(Entry { tag, spam: 0, good: 0 });
        let count = if is_spam { &mut entry.spam } else { &mut entry.good };
        *count = count.saturating_add(1);
        line.set(at, entry);
    }

    pub(super) fn forget(&mut self, sample: &Sample, is_spam: bool) {
        let total = if is_spam { &mut self.spam } else { &mut self.good };
        *total = total.saturating_sub(1);
        for word in sample.parts().into_iter().flat_map(|part| &part.words) {
            let (line, tag) = self.place(*word);
            let Some(line) = self.lines.get_mut(line) else { continue };
            let Some((at, mut entry)) = line.place_of(tag).and_then(|at| Some((at, line.entry(at)?))) else {
                continue;
            };
            let count = if is_spam { &mut entry.spam } else { &mut entry.good };
            *count = count.saturating_sub(1);
            let is_left = entry.spam > 0 || entry.good > 0;
            line.set(at, if is_left { entry } else { Entry::default() });
        }
    }

    /// Touches the lines of some words, so that the processor waits for all of them at once and not for one after another.
    fn fetch(&self, words: &[u64]) {
        let line = |word: &u64| self.lines.get(self.place(*word).0);
        std::hint::black_box(
            words.iter().filter_map(line).fold(0, |all, Line { tags: [tag, ..], .. }| all ^ tag),
        );
    }

    /// In how much spam and good mail a word was.
    #[inline]
    fn counts(&self, word: u64) -> (u16, u16) {
        let (line, tag) = self.place(word);
        self.lines.get(line).map_or((0, 0), |line| line.counts(tag))
    }

    /// The shares of spam among messages with words of these counts; even for a word that was in none.
    fn shares(&self, in_spam: [f32; FETCHED], in_good: [f32; FETCHED]) -> [f32; FETCHED] {
        #[expect(clippy::cast_precision_loss, reason = "a share needs no more than the first digits")]
        let (spam, good) = (self.spam.max(1) as f32, self.good.max(1) as f32);
        let mut shares = in_spam;
        for (share, in_good) in shares.iter_mut().zip(in_good) {
            let (count, of_spam) = (*share + in_good, *share * good);
            let of_both = (of_spam + in_good * spam).max(1.0);
            *share =
                (BELIEF_WEIGHT * BELIEF * of_both + count * of_spam) / ((BELIEF_WEIGHT + count) * of_both);
        }
        shares
    }

    /// The joined logarithms of the odds of the most telling words.
    pub(super) fn score(&self, words: &[u64]) -> f32 {
        let far = |share: f32| (share - 0.5).abs();
        let mut telling = Vec::with_capacity(words.len());
        // Each step is done for many words without a branch, which the processor does for several at once.
        for words in words.chunks(FETCHED) {
            self.fetch(words);
            let (mut in_spam, mut in_good) = ([0.0; FETCHED], [0.0; FETCHED]);
            for ((word, in_spam), in_good) in words.iter().zip(&mut in_spam).zip(&mut in_good) {
                let (spam, good) = self.counts(*word);
                (*in_spam, *in_good) = (f32::from(spam), f32::from(good));
            }
            let shares = self.shares(in_spam, in_good);
            let are_telling =
                shares.iter().rev().fold(0, |bits, share| bits << 1 | u64::from(far(*share) > TELLING_MIN));
            chosen(&shares, are_telling).for_each(|share| telling.push(*share));
        }
        if telling.len() > TELLING_MAX {
            // Numbers above zero are in the order of their bits.
            telling.select_nth_unstable_by_key(TELLING_MAX, |share| {
                u64::from(!far(*share).to_bits()) << 32 | u64::from(share.to_bits())
            });
            telling.truncate(TELLING_MAX);
        }
        let odds = |shares: &[f32]| shares.iter().map(|share| share / (1.0 - share)).product::<f32>();
        let sum: f32 = telling.chunks(ODDS_AT_ONCE).map(|shares| odds(shares).ln()).sum();
        #[expect(clippy::cast_precision_loss, reason = "100 at most")]
        let count = telling.len().max(1) as f32;
        sum / count.sqrt()
    }
}
