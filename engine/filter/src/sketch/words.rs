//! The words of a text that say what it is about: what varies between copies of one mass mail is left out.
//!
//! Left out are short and frequent words, numbers, addresses, links, and tokens that look drawn by chance. Letters and the
//! signs that stand for them (`v1agra`, `ca$h`) are one; words that are spelled out (`v i a g r a`, `v.i.a.g.r.a`) are joined.
//! Padding is left out too, as [`super::padding`] knows it.

use super::own::TEXT_MAX_BYTES;
use super::padding::Rows;
use crate::fold::{Folded, fold};
use crate::runs::{WIDTH, alphanumeric, among, between, numbers, runs, sixteen};
use std::hint::select_unpredictable;
use std::ops::Range;
use std::sync::LazyLock;
use wide::u8x16;

/// A word, by its hash.
pub(crate) type Word = u64;

/// Letters of a word at least.
const LETTERS_MIN: u64 = 3;
/// Longer ones are no words.
const LETTERS_MAX: u64 = 24;
/// Digits that may stand for letters within a word.
const DIGITS_MAX: u64 = 2;
/// Letters that stand alone and follow one another, to be a word that is spelled out.
const SPELLED_MIN: u64 = 4;

/// With fewer words beside its padding, that is what a text says.
const BESIDE_PADDING_MIN: usize = 8;

/// Words of a usual message: room for them is made at once.
const USUAL: usize = 512;

/// Mixed into words that are quoted.
const QUOTED: u64 = b'>' as u64;

const MULTIPLIER: u64 = 0x9e37_79b9_7f4a_7c15;

/// Mixes a value into a hash.
pub(crate) const fn mix(hash: u64, value: u64) -> u64 {
    let mixed = (hash ^ value).wrapping_mul(MULTIPLIER);
    mixed ^ mixed >> 32
}

/// Words that every text has.
const FREQUENT: &str = "the and you your for are with that this from have not will can our all but was they has its any been \
    their more who when what which out about would there them one get his her she him were than then also into only some here \
    how just may use other these those please click email mail message list send unsubscribe http www html com net org \
    der die das und ist nicht ein eine mit von den dem des auf sich fur les des une est pour dans que vous nous par sur pas \
    los las una por con para del che non per sono con een het van niet";

/// The hashes of [`FREQUENT`], in lines that have room for all of theirs.
struct Frequent([[Word; FREQUENT_OF_LINE]; FREQUENT_LINES]);
const FREQUENT_LINES: usize = 1 << u8::BITS;
const FREQUENT_OF_LINE: usize = 3;

static FREQUENT_WORDS: LazyLock<Frequent> = LazyLock::new(|| {
    let mut lines = [[0; FREQUENT_OF_LINE]; FREQUENT_LINES];
    for word in FREQUENT.split_whitespace() {
        let mut token = Token::default();
        word.bytes().for_each(|byte| token.push(sign(byte)));
        if let Some([first, second, third]) = lines.get_mut(Frequent::line(token.word())) {
            (*first, *second, *third) = (token.word(), *first, *second);
        }
    }
    Frequent(lines)
});

impl Frequent {
    fn line(word: Word) -> usize {
        let [highest, ..] = word.to_be_bytes();
        usize::from(highest)
    }

    #[inline]
    fn contains(&self, word: Word) -> bool {
        self.0
            .get(Frequent::line(word))
            .is_some_and(|line| line.iter().fold(false, |has, known| has | (*known == word)))
    }
}

/// What an ASCII character is within a word: the letter that it stands for in the lowest byte, above it what it adds to
/// [`Token::counts`], and one of the marks below. 0: it ends a word.
type Sign = u64;
/// Where the counts of vowels and of digits stand; that of all letters is before them.
const VOWELS: u32 = COUNT_BITS;
const DIGITS: u32 = 2 * COUNT_BITS;
const LETTER: Sign = 1 << 8;
const VOWEL: Sign = LETTER | LETTER << VOWELS;
const DIGIT: Sign = LETTER | LETTER << DIGITS;
const CONSONANT: Sign = LETTER | 1 << 62;
/// It does not count (`don't`).
const PASSED: Sign = 1 << 63;

/// Of each count of a token: no text that is read has as many letters.
const COUNT_BITS: u32 = 18;
const _: () = assert!(TEXT_MAX_BYTES < 1 << COUNT_BITS);

/// Signs that stand for letters are those letters; `i` and `l` are one.
const fn sign(byte: u8) -> Sign {
    let (kind, letter) = match byte.to_ascii_lowercase() {
        b'\'' | b'`' => (PASSED, 0),
        b'0' => (DIGIT, b'o'),
        b'1' => (DIGIT, b'l'),
        b'3' => (DIGIT, b'e'),
        b'4' => (DIGIT, b'a'),
        b'5' => (DIGIT, b's'),
        b'7' => (DIGIT, b't'),
        digit @ (b'2' | b'6' | b'8' | b'9') => (DIGIT, digit),
        b'@' => (VOWEL, b'a'),
        b'i' => (VOWEL, b'l'),
        b'$' => (CONSONANT, b's'),
        b'|' => (CONSONANT, b'l'),
        vowel @ (b'a' | b'e' | b'o' | b'u' | b'y') => (VOWEL, vowel),
        letter @ b'a'..=b'z' => (CONSONANT, letter),
        _ => (0, 0),
    };
    kind | letter as Sign
}

static SIGNS: [Sign; 256] = {
    let mut signs = [0; 256];
    let mut byte = 0u8;
    while byte < 128 {
        #[expect(clippy::indexing_slicing, reason = "within the length; const code has no other way")]
        {
            signs[byte as usize] = sign(byte);
        }
        byte += 1;
    }
    signs
};

/// A word that is being read.
#[derive(Clone, Copy, Default)]
struct Token {
    hash: u64,
    /// Letters that are not in the hash yet.
    pending: u64,
    /// Letters of all kinds, vowels and digits, [`COUNT_BITS`] for each.
    counts: u64,
    /// A bit for each letter that is no digit, the last lowest: whether it is a consonant.
    consonants: u64,
    /// It has letters of another alphabet, for which these rules do not hold.
    is_foreign: bool,
}

impl Token {
    /// What [`Token::push`] makes of the first of these bytes, if they are letters alone, as most words are.
    #[inline]
    fn of_letters(bytes: u8x16, length: usize) -> Option<Token> {
        let (small, all) = (bytes | u8x16::splat(0x20), (1 << length.min(WIDTH + 1)) - 1);
        if between(small, b'a', b'z').to_bitmask() & all != all {
            return None;
        }
        let vowels = among(small, b"aeiouy").to_bitmask() & all;
        let letters = small + (among(small, b"i") & u8x16::splat(b'l' - b'i'));
        let [first, second] = numbers(letters, length).map(u64::swap_bytes);
        Some(Token {
            hash: select_unpredictable(length > 8, mix(0, first), 0),
            pending: select_unpredictable(length > 8, second, first) >> (8 * (length.wrapping_neg() % 8)),
            // Nobody asks how many vowels there are, or from which end consonants are counted.
            counts: length as u64 | u64::from(vowels != 0) << VOWELS,
            consonants: u64::from(all & !vowels),
            is_foreign: false,
        })
    }

    /// Adds a letter or digit.
    #[inline]
    fn push(&mut self, sign: Sign) {
        if sign & PASSED != 0 {
            return;
        }
        if self.counts & 7 == 0 {
            self.hash = mix(self.hash, self.pending);
            self.pending = 0;
        }
        self.pending = self.pending << 8 | sign & 0xff;
        let is_digit = sign >> (8 + DIGITS) & 1;
        self.consonants = self.consonants << (1 - is_digit) | sign >> 62;
        // No count reaches the next: COUNT_BITS.
        self.counts = self.counts.wrapping_add(sign << 2 >> 10);
    }

    fn push_foreign(&mut self, letter: char) {
        self.hash = mix(self.hash, u64::from(u32::from(letter)));
        (self.counts, self.is_foreign) = (self.counts.wrapping_add(1), true);
    }

    fn count(&self, at: u32) -> u64 {
        self.counts >> at & ((1 << COUNT_BITS) - 1)
    }

    fn length(&self) -> u64 {
        self.count(0)
    }

    fn word(&self) -> Word {
        mix(self.hash, self.pending)
    }

    /// No branch: nobody could foretell it.
    #[inline]
    fn is_word(&self) -> bool {
        let (length, digits) = (self.length(), self.count(DIGITS));
        let has_vowel = self.count(VOWELS) > 0;
        let is_spoken = self.is_foreign | (!self.is_jumble() & (has_vowel | (length <= 4)));
        (LETTERS_MIN..=LETTERS_MAX).contains(&length)
            & (length > 2 * digits)
            & (digits <= DIGITS_MAX)
            & is_spoken
    }

    /// Sentences have such between their words; tables and logs have numbers.
    #[inline]
    fn binds(&self) -> bool {
        (self.length() < LETTERS_MIN) | (self.length() == self.count(DIGITS))
    }

    /// It has six consonants that follow one another.
    fn is_jumble(&self) -> bool {
        let two = self.consonants & self.consonants >> 1;
        two & two >> 2 & two >> 4 != 0
    }
}

/// Gathers the words of texts.
pub(crate) struct Words {
    found: Vec<Word>,
    padding: Vec<Word>,
    rows: Rows,
    token: Token,
    /// Letters that stand alone and follow one another.
    spelled: Token,
    /// The first sign of the word that is being read.
    first: Sign,
    /// The sign before, of a script that does not part words.
    before: Option<char>,
    max: usize,
    frequent: &'static Frequent,
}

impl Words {
    /// At most `max` words are gathered.
    pub(crate) fn new(max: usize) -> Words {
        Words {
            found: Vec::with_capacity(max.min(USUAL)),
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

    /// Adds those of a text.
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
        // What stands between white space is looked at by itself only where it may be an address, or is not ASCII.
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

    /// A part of a text that is ASCII, and neither begins nor ends within a word.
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

    /// Adds those of a text that somebody else wrote: they are other words than the same ones of its author.
    pub(crate) fn read_quoted(&mut self, text: &str) {
        let own = self.found.len();
        self.read(text);
        self.found.iter_mut().skip(own).for_each(|word| *word = mix(*word, QUOTED));
    }

    /// ASCII, sign by sign.
    fn plain(&mut self, piece: &[u8]) {
        let mut token = self.token;
        for byte in piece {
            let sign = SIGNS.get(usize::from(*byte)).copied().unwrap_or_default();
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

    /// How many were found, without padding.
    pub(crate) fn len(&self) -> usize {
        self.found.len()
    }

    /// The words in order.
    pub(crate) fn finish(mut self) -> Vec<Word> {
        if self.found.len() < BESIDE_PADDING_MIN {
            self.found.append(&mut self.padding);
            self.found.truncate(self.max);
        }
        self.found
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

    /// One of more than a letter. Whether it is kept is no branch.
    #[inline(always)]
    fn take(&mut self, token: Token) {
        self.before = None;
        self.end_spelled();
        let (word, count) = (token.word(), self.found.len());
        let is_frequent = self.frequent.contains(word);
        let is_kept = token.is_word() & !is_frequent & (count < self.max);
        self.found.push(word);
        self.found.truncate(count + usize::from(is_kept));
        self.rows.end_if(is_frequent | token.binds(), self.found.len());
    }

    #[inline]
    fn end_spelled(&mut self) {
        if self.spelled.length() > 0 {
            let spelled = std::mem::take(&mut self.spelled);
            if spelled.length() >= SPELLED_MIN && spelled.count(VOWELS) > 0 {
                self.add(spelled.word());
            }
        }
    }
}

/// An address of mail or of the web: its parts vary.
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

/// Scripts without spaces between words: each two signs that follow one another are taken for a word.
fn parts_no_words(character: char) -> bool {
    matches!(character, '\u{e00}'..='\u{eff}' | '\u{1000}'..='\u{109f}' | '\u{1780}'..='\u{17ff}' | '\u{3040}'..='\u{30ff}'
        | '\u{3400}'..='\u{9fff}' | '\u{f900}'..='\u{faff}' | '\u{20000}'..='\u{3ffff}')
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(text: &str) -> Vec<Word> {
        let mut words = Words::new(1000);
        words.read(text);
        words.finish()
    }

    proptest::proptest! {
        #[test]
        fn words_are_the_same_as_when_read_sign_by_sign(text in "([a-zA-Z]{0,18}(www)?[ -@`|é日]{0,2} ?){0,30}") {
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
    fn all_frequent_words_have_room() {
        assert!(words(FREQUENT).is_empty());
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
    fn padding_is_left_out_but_no_list_is() {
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

    #[test]
    fn what_varies_is_left_out() {
        let varying = "2002-08-10 a@b.example http://x.example/?id=7 x7k2q9z4 bcdfghkl $100 www.a.example";
        assert!(words(varying).is_empty());
        assert_eq!(words("日本語 です").len(), 4);
    }
}
