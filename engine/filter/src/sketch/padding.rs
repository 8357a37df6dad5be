//! Words drawn by chance, which make each copy of a mass mail another. They are known by what they lack: the short words that bind a
//! sentence, the stops that end one in languages with few of those, and the commas and line ends that part a list.

use std::hint::select_unpredictable;
use std::ops::Range;

/// So many words in a row with nothing that binds them are no sentence.
const WORDS_MIN: usize = 24;
/// A list has no more words than this from one of [`PARTING`] to the next, in the mean.
const ENTRY_WORDS_MAX: usize = 4;
const PARTING: &[u8] = b",;\n";
const STOPS: &[u8] = b".!?";

/// A place in a text, by the words that were found before it, and by bytes.
#[derive(Clone, Copy, Default)]
struct Place {
    words: usize,
    bytes: usize,
}

/// Follows the reading of one text, and notes the long rows of words that nothing binds.
#[derive(Default)]
pub(super) struct Rows {
    long: Vec<Range<Place>>,
    /// Of the row that is being read.
    start: Place,
    at_bytes: usize,
}

impl Rows {
    /// For a text before which so many words were found.
    pub(super) fn after(words: usize) -> Rows {
        Rows { start: Place { words, bytes: 0 }, ..Rows::default() }
    }

    /// The reading has come so far.
    #[inline]
    pub(super) fn move_to(&mut self, bytes: usize) {
        self.at_bytes = bytes;
    }

    /// Ends the row after so many words of all, if what was read `binds`. Only a long row is a branch.
    #[inline]
    pub(super) fn end_if(&mut self, binds: bool, words: usize) {
        let here = Place { words, bytes: self.at_bytes };
        if binds & (words >= self.start.words + WORDS_MIN) {
            self.long.push(self.start..here);
        }
        self.start = select_unpredictable(binds, here, self.start);
    }

    /// Which of the words are padding, the last first, once the text has ended after so many.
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
