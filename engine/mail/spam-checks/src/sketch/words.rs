//! Splits a text into content words and stop words, omitting what varies between copies of bulk
//! mail.
//!
//! Numbers, addresses, URLs, random-looking tokens and [`super::hash_busters`] are omitted.
//! Spaced-out words (`v i a g r a`, `v.i.a.g.r.a`) are joined.

use super::hash_busters::Rows;
use super::token::{FREQUENT_WORDS, Frequent, Sign, Token, Word, mix, sign_of};
use crate::fold::{Folded, fold};
use crate::runs::{alphanumeric, among, runs, sixteen};
use std::ops::Range;

/// The fewest consecutive single letters that form a spaced-out word.
const SPELLED_MIN: u64 = 4;

/// If fewer words remain, the suspected hash busters are kept as the content.
const BESIDE_PADDING_MIN: usize = 8;

/// The initial capacity of the word lists.
const USUAL: usize = 512;

/// Mixed into the hashes of quoted words.
const QUOTED: u64 = b'>' as u64;

/// The words of a text, in order.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Wording {
    /// The content words.
    pub(crate) words: Vec<Word>,
    /// The stop words. They survive when content words are replaced by synonyms.
    pub(crate) stop_words: Vec<Word>,
}

/// Collects the words of one or more texts.
pub(crate) struct Words {
    found: Vec<Word>,
    stop_words: Vec<Word>,
    padding: Vec<Word>,
    rows: Rows,
    token: Token,
    /// The current run of single letters.
    spelled: Token,
    /// The first character of the current token.
    first: Sign,
    /// The previous character, in a script without spaces between words.
    before: Option<char>,
    max: usize,
    frequent: &'static Frequent,
}

impl Words {
    /// Creates a collector for at most `max` words of each kind.
    pub(crate) fn new(max: usize) -> Words {
        Words {
            found: Vec::with_capacity(max.min(USUAL)),
            stop_words: Vec::with_capacity(max.min(USUAL)),
            padding: Vec::new(),
            rows: Rows::default(),
            token: Token::default(),
            spelled: Token::default(),
            first: 0,
            before: None,
            max,
            frequent: &FREQUENT_WORDS,
        }
    }

    /// Adds the words of a text.
    pub(crate) fn read(&mut self, text: &str) {
        self.rows = Rows::after(self.found.len());
        self.gather(text);
        for row in std::mem::take(&mut self.rows).padding(text, self.found.len()) {
            self.padding.extend(self.found.drain(row));
        }
    }

    fn gather(&mut self, text: &str) {
        let bytes = text.as_bytes();
        let mut done = 0;
        // The slow path is only for pieces that may be addresses or contain non-ASCII characters.
        for signs in runs(bytes, bytes.len(), |bytes| bytes | among(bytes, b"@:.")) {
            let Some(before) = bytes.get(done..signs.start) else { continue };
            let is_www = before.last_chunk::<3>().is_some_and(|www| www.eq_ignore_ascii_case(b"www"));
            if !is_www && bytes.get(signs.clone()) == Some(b".") {
                continue;
            }
            let start = done + before.iter().rposition(u8::is_ascii_whitespace).map_or(0, |at| at + 1);
            self.whole_words(bytes, done..start);
            self.rows.move_to(start);
            let piece =
                text.get(start..).and_then(|rest| rest.split_ascii_whitespace().next()).unwrap_or_default();
            match () {
                () if is_address(piece) => {}
                () if piece.is_ascii() => self.plain(piece.as_bytes()),
                () => self.piece(piece),
            }
            self.end();
            done = start + piece.len();
        }
        self.whole_words(bytes, done..bytes.len());
        self.end_spelled();
    }

    /// Tokenizes an ASCII range that starts and ends at word boundaries.
    fn whole_words(&mut self, text: &[u8], part: Range<usize>) {
        let text = text.get(part.start..).unwrap_or_default();
        for run in runs(text, part.len(), |bytes| alphanumeric(bytes) | among(bytes, b"'`@$|")) {
            self.rows.move_to(part.start + run.start);
            match Token::of_letters(sixteen(text, run.start), run.len()).filter(|_| run.len() > 1) {
                Some(token) => self.take(token),
                None => {
                    self.plain(text.get(run).unwrap_or_default());
                    self.end();
                }
            }
        }
    }

    /// Adds the words of a quoted text. They hash differently from the author's own words.
    pub(crate) fn read_quoted(&mut self, text: &str) {
        let words = self.found.len();
        let stop_words = self.stop_words.len();
        self.read(text);
        let quoted = self.found.iter_mut().skip(words).chain(self.stop_words.iter_mut().skip(stop_words));
        quoted.for_each(|word| *word = mix(*word, QUOTED));
    }

    /// Tokenizes ASCII one character at a time.
    fn plain(&mut self, piece: &[u8]) {
        let mut token = self.token;
        for byte in piece {
            let sign = sign_of(*byte);
            if sign != 0 {
                if token.length() == 0 {
                    self.first = sign;
                }
                token.push(sign);
            } else if token.length() > 0 {
                self.token = token;
                self.end();
                token = Token::default();
            }
        }
        self.token = token;
    }

    /// Returns the number of content words, without hash busters.
    pub(crate) fn len(&self) -> usize {
        self.found.len()
    }

    /// Returns the collected words.
    pub(crate) fn finish(mut self) -> Wording {
        if self.found.len() < BESIDE_PADDING_MIN {
            self.found.append(&mut self.padding);
            self.found.truncate(self.max);
        }
        Wording { words: self.found, stop_words: self.stop_words }
    }

    fn piece(&mut self, piece: &str) {
        for character in piece.chars() {
            match fold(character) {
                Folded::Nothing => {}
                Folded::Ascii(bytes) => {
                    bytes.into_iter().filter(|byte| *byte != 0).for_each(|byte| self.ascii(byte))
                }
                Folded::Other(other) if parts_no_words(other) => {
                    self.end();
                    if let Some(before) = self.before.replace(other) {
                        self.add(mix(u64::from(u32::from(before)), u64::from(u32::from(other))));
                        self.rows.end_if(true, self.found.len());
                    }
                }
                Folded::Other(other) if other.is_alphanumeric() => self.token.push_foreign(other),
                Folded::Other(_) => self.end(),
            }
        }
    }

    fn ascii(&mut self, byte: u8) {
        self.plain(&[byte]);
    }

    fn add(&mut self, word: Word) {
        if self.found.len() < self.max {
            self.found.push(word);
        }
    }

    fn end(&mut self) {
        if self.token.length() == 0 {
            return;
        }
        let token = std::mem::take(&mut self.token);
        self.before = None;
        if token.length() == 1 {
            self.spelled.push(self.first);
            return self.rows.end_if(true, self.found.len());
        }
        self.take(token);
    }

    /// Adds a token of at least two letters, without branching on whether it is kept.
    #[inline(always)]
    fn take(&mut self, token: Token) {
        self.before = None;
        self.end_spelled();
        let word = token.word();
        let count = self.found.len();
        let is_frequent = self.frequent.contains(word);
        let is_kept = token.is_word() & !is_frequent & (count < self.max);
        self.found.push(word);
        self.found.truncate(count + usize::from(is_kept));
        let stop_words = self.stop_words.len();
        self.stop_words.push(word);
        self.stop_words.truncate(stop_words + usize::from(is_frequent & (stop_words < self.max)));
        self.rows.end_if(is_frequent | token.binds(), self.found.len());
    }

    #[inline]
    fn end_spelled(&mut self) {
        if self.spelled.length() > 0 {
            let spelled = std::mem::take(&mut self.spelled);
            if spelled.length() >= SPELLED_MIN && spelled.has_vowel() {
                self.add(spelled.word());
            }
        }
    }
}

/// Returns whether a piece of text is a mail address or a URL.
fn is_address(piece: &str) -> bool {
    let bytes = piece.as_bytes();
    let Some(at) = bytes.iter().position(|byte| matches!(byte, b'@' | b':')) else {
        return matches!(bytes.first(), Some(b'w' | b'W'))
            && bytes.get(..4).is_some_and(|www| www.eq_ignore_ascii_case(b"www."));
    };
    let rest = bytes.get(at..).unwrap_or_default();
    let domain_ends = || {
        rest.iter()
            .position(|byte| *byte == b'.')
            .and_then(|dot| rest.get(dot + 1))
            .is_some_and(u8::is_ascii_alphabetic)
    };
    rest.starts_with(b"://")
        || (at > 0 && rest.starts_with(b"@") && domain_ends())
        || rest.get(1..).is_some_and(|rest| rest.contains(&b'@'))
}

/// Matches scripts without spaces between words, in which each character pair counts as a word.
fn parts_no_words(character: char) -> bool {
    matches!(character, '\u{e00}'..='\u{eff}' | '\u{1000}'..='\u{109f}' | '\u{1780}'..='\u{17ff}' | '\u{3040}'..='\u{30ff}'
        | '\u{3400}'..='\u{9fff}' | '\u{f900}'..='\u{faff}' | '\u{20000}'..='\u{3ffff}')
}

#[cfg(test)]
mod tests {
    use super::*;

    fn wording(text: &str) -> Wording {
        let mut words = Words::new(1000);
        words.read(text);
        words.finish()
    }

    fn words(text: &str) -> Vec<Word> {
        wording(text).words
    }

    #[test]
    fn stop_words_survive_synonyms() {
        let stop_words = wording("Order 12 of the bottles to get one free").stop_words;
        assert_eq!(stop_words.len(), 5);
        assert_eq!(wording("Buy 30 OF THE large flasks x7 qz to get one gratis").stop_words, stop_words);
    }

    proptest::proptest! {
        #[test]
        fn fast_and_slow_tokenizers_agree(text in "([a-zA-Z]{0,18}(www)?[ -@`|é日]{0,2} ?){0,30}") {
            let mut slow = Words::new(1000);
            for piece in text.split_ascii_whitespace().filter(|piece| !is_address(piece)) {
                slow.piece(piece);
                slow.end();
            }
            slow.end_spelled();
            let mut fast = Words::new(1000);
            fast.gather(&text);
            assert_eq!(fast.finish(), slow.finish());
        }
    }

    #[test]
    fn one_word_however_it_is_written() {
        let viagra = words("viagra");
        assert_eq!(viagra.len(), 1);
        for text in [
            "V1@GRA!",
            "v i a g r a",
            "v.i.a.g.r.a",
            "Vïаgrа",
            "vi\u{200b}agra",
            "the viagra 12 x",
            "(viagra)",
        ] {
            assert_eq!(words(text), viagra, "{text}");
        }
    }

    #[test]
    fn hash_busters_are_dropped_but_lists_are_kept() {
        let sentence =
            "Wooden benches, folding chairs and sturdy tables leave the factory at half of what they were";
        let padding = "walrus cinema orchard ".repeat(10);
        assert_eq!(words(&format!("{padding} a {sentence} {padding}")), words(sentence));
        assert_eq!(words(&padding).len(), 30);
        for entry in ["Walrus Orchard\r\n", "Walrus Örchard, ", "walrus orchard 12 "] {
            let listed = words(&format!("{sentence} {}", entry.repeat(25)));
            assert_eq!(listed.len(), words(sentence).len() + 50, "{entry}");
        }
    }

    /// Korean, Hindi and Finnish text must not be dropped as too short or as hash busters.
    #[test]
    fn short_words_of_syllables_and_long_sentences_without_short_words_count() {
        assert_eq!((words("내일 회의 자료").len(), words("कल बैठक होगी").len()), (3, 3));
        let finnish = "Lähetämme huomenna tilaamanne varaosat Tampereen varastolta suoraan työmaallenne kuljetusliikkeen \
            autolla ennen puoltapäivää sovitun aikataulun mukaisesti. ";
        assert_eq!(
            words(&format!("{}{}", finnish.repeat(3), "word a ".repeat(9))).len(),
            3 * words(finnish).len() + 9
        );
    }

    #[test]
    fn variable_tokens_are_dropped() {
        let varying = "2002-08-10 a@b.example http://x.example/?id=7 x7k2q9z4 bcdfghkl $100 www.a.example";
        assert!(words(varying).is_empty());
        assert_eq!(words("日本語 です").len(), 4);
    }
}
