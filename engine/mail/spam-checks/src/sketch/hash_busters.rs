//! Detects hash busters: runs of random words that make each copy of a bulk message unique.
//!
//! Such runs lack stop words, sentence-ending punctuation, and the separators of a list.

use std::hint::select_unpredictable;
use std::ops::Range;

/// The shortest run of words without a stop word that is not a sentence.
const WORDS_MIN: usize = 24;
/// The most words between separators, on average, in a list.
const ENTRY_WORDS_MAX: usize = 4;
const PARTING: &[u8] = b",;\n";
const STOPS: &[u8] = b".!?";

/// A position in a text, as a word index and a byte offset.
#[derive(Clone, Copy, Default)]
struct Place {
    words: usize,
    bytes: usize,
}

/// Tracks the long runs without stop words while one text is tokenized.
#[derive(Default)]
pub(super) struct Rows {
    long: Vec<Range<Place>>,
    /// The start of the current run.
    start: Place,
    at_bytes: usize,
}

impl Rows {
    /// Starts a text whose first word has the index `words`.
    pub(super) fn after(words: usize) -> Rows {
        Rows { start: Place { words, bytes: 0 }, ..Rows::default() }
    }

    /// Sets the current byte offset.
    #[inline]
    pub(super) fn move_to(&mut self, bytes: usize) {
        self.at_bytes = bytes;
    }

    /// Ends the current run at word index `words` if `binds` is set. Only long runs cause a branch.
    #[inline]
    pub(super) fn end_if(&mut self, binds: bool, words: usize) {
        let here = Place { words, bytes: self.at_bytes };
        if binds & (words >= self.start.words + WORDS_MIN) {
            self.long.push(self.start..here);
        }
        self.start = select_unpredictable(binds, here, self.start);
    }

    /// Ends the text at word index `words`, and yields the ranges of hash busters, last first.
    pub(super) fn padding(mut self, text: &str, words: usize) -> impl Iterator<Item = Range<usize>> {
        self.move_to(text.len());
        self.end_if(true, words);
        self.long.into_iter().rev().filter_map(|Range { start, end }| {
            let written = text.as_bytes().get(start.bytes..end.bytes)?;
            let count = |signs: &[u8]| written.iter().filter(|byte| signs.contains(byte)).count();
            let parted_max = (count(PARTING) * ENTRY_WORDS_MAX).max(count(STOPS) * WORDS_MIN);
            Some(start.words..end.words).filter(|words| words.len() > parted_max)
        })
    }
}
