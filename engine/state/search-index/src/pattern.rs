//! Finds the words of a search string in a word list.
//!
//! A word with accents is listed as its form without them, a mark, and its own form. A string without
//! accents therefore finds the word in the first form, and a string with accents only in the second.

use crate::words::{has_empty_word, is_separator, listed};
use estafette_fold::{fold_keeping_accents, without_accents};
use memchr::memmem::Finder;
use std::borrow::Cow;

/// Separates the forms of one word in a list.
const FORM_MARK: u8 = 1;

/// A folded word as a word list has it.
pub(crate) fn listed_form(word: &[u8]) -> Cow<'_, [u8]> {
    let text = if word.is_ascii() { "" } else { str::from_utf8(word).unwrap_or_default() };
    match without_accents(text) {
        Cow::Borrowed(_) => word.into(),
        Cow::Owned(plain) => [plain.as_bytes(), &[FORM_MARK], word].concat().into(),
    }
}

/// Folds a word list of version 0.1.0 again, so that its segment serves until it is rebuilt. The words keep
/// their numbers. One that now has a separator, such as `l’eau`, gets a form for each piece.
pub(crate) fn refolded(list: &[u8]) -> Vec<u8> {
    let mut out = Vec::with_capacity(list.len());
    for word in listed(list) {
        out.push(0);
        if word.is_ascii() {
            out.extend_from_slice(word);
            continue;
        }
        let text = String::from_utf8_lossy(word);
        let folded = fold_keeping_accents(&text);
        let marked = |byte: &u8| if is_separator(*byte) { FORM_MARK } else { *byte };
        out.extend(listed_form(folded.as_bytes()).iter().map(marked));
        // A word of invisible characters must not become the empty word.
        out.push(FORM_MARK);
    }
    out.push(0);
    out
}

/// One word of a search string. Where the string has a separator beside it, a word of the message
/// must begin or end there too.
#[derive(Clone, Debug)]
pub(crate) struct Pattern {
    finder: Box<Finder<'static>>,
    is_start: bool,
    is_end: bool,
}

impl Pattern {
    /// `word` is not empty.
    pub(crate) fn new(word: &[u8], is_start: bool, is_end: bool) -> Pattern {
        Pattern { finder: Box::new(Finder::new(word).into_owned()), is_start, is_end }
    }

    /// The numbers of the words in `list` that match, ascending, including the empty word.
    pub(crate) fn matches<'a>(&'a self, list: &'a [u8]) -> impl Iterator<Item = usize> + 'a {
        let mut rest = list;
        // `number` counts the NULs before `rest`, which begins with one.
        let mut number = 0_usize;
        let matches = std::iter::from_fn(move || {
            let (before, word) = rest.split_at_checked(self.find(rest)?)?;
            number += memchr::memchr_iter(0, before).count();
            rest = word.get(memchr::memchr(0, word)?..)?;
            number.checked_sub(1)
        });
        has_empty_word(list).then_some(0).into_iter().chain(matches)
    }

    /// The position of the first match.
    fn find(&self, list: &[u8]) -> Option<usize> {
        let is_edge = |byte: &u8| *byte <= b' ';
        let len = self.finder.needle().len();
        let mut from = 0;
        loop {
            let (before, word) = list.split_at_checked(from + self.finder.find(list.get(from..)?)?)?;
            let after = word.get(len..)?;
            let begins = !self.is_start || before.last().is_some_and(is_edge);
            if begins && (!self.is_end || after.first().is_some_and(is_edge)) {
                return Some(before.len());
            }
            // Only the end of this word can still match. Skipping to it keeps the time linear.
            from = before.len() + after.iter().position(is_edge)? + if self.is_start { len } else { 0 };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_words_of_the_previous_version_are_found_in_the_new_forms() {
        let list = refolded("\0eau\0l’e\u{301}quipe\0\u{200b}\0\u{1109}\u{1161}\u{11bc}\0".as_bytes());
        let find = |word: &str, is_whole| {
            Vec::from_iter(Pattern::new(word.as_bytes(), is_whole, is_whole).matches(&list))
        };
        assert_eq!([find("equipe", true), find("équipe", true), find("l", true)], [[1]; 3]);
        assert_eq!([find("상", true), find("사", false), find("e", false)], [vec![3], vec![], vec![0, 1]]);
    }
}
