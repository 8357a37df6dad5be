//! Hashes and classifies a single word, without regard to its context. Digits and symbols that
//! stand for letters (`v1agra`, `ca$h`) hash like those letters.

use super::quotes::TEXT_MAX_BYTES;
use crate::runs::{WIDTH, among, between, numbers};
use std::hint::select_unpredictable;
use std::sync::LazyLock;
use wide::u8x16;

/// The hash of a word.
pub(crate) type Word = u64;

/// The shortest word.
const LETTERS_MIN: u64 = 3;
/// The longest word.
const LETTERS_MAX: u64 = 24;
/// The most digits that may stand for letters in a word.
const DIGITS_MAX: u64 = 2;

const MULTIPLIER: u64 = 0x9e37_79b9_7f4a_7c15;

/// Mixes a value into a hash.
pub(crate) const fn mix(hash: u64, value: u64) -> u64 {
    let mixed = (hash ^ value).wrapping_mul(MULTIPLIER);
    mixed ^ mixed >> 32
}

/// The stop words of several European languages and of mail boilerplate.
const FREQUENT: &str = "the and you your for are with that this from have not will can our all but was they has its any been \
    their more who when what which out about would there them one get his her she him were than then also into only some here \
    how just may use other these those please click email mail message list send unsubscribe http www html com net org \
    der die das und ist nicht ein eine mit von den dem des auf sich fur les des une est pour dans que vous nous par sur pas \
    los las una por con para del che non per sono con een het van niet \
    of to in is it be as at so we he by or on do if me my up an go no us am de la le en et un du el se es lo al im zu er di da te op";

/// A set-associative table of the hashes of [`FREQUENT`]. No line overflows.
pub(super) struct Frequent([[Word; FREQUENT_OF_LINE]; FREQUENT_LINES]);
const FREQUENT_LINES: usize = 1 << u8::BITS;
const FREQUENT_OF_LINE: usize = 3;

pub(super) static FREQUENT_WORDS: LazyLock<Frequent> = LazyLock::new(|| {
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
    pub(super) fn contains(&self, word: Word) -> bool {
        self.0
            .get(Frequent::line(word))
            .is_some_and(|line| line.iter().fold(false, |has, known| has | (*known == word)))
    }
}

/// The encoded class of an ASCII character: the letter it stands for in the low byte, its increment
/// of [`Token::counts`] above that, and flags in the top bits. 0 ends a word.
pub(super) type Sign = u64;
/// The bit offsets of the vowel and digit counts. The letter count is at offset 0.
const VOWELS: u32 = COUNT_BITS;
const DIGITS: u32 = 2 * COUNT_BITS;
const LETTER: Sign = 1 << 8;
const VOWEL: Sign = LETTER | LETTER << VOWELS;
const DIGIT: Sign = LETTER | LETTER << DIGITS;
const CONSONANT: Sign = LETTER | 1 << 62;
/// The character is skipped, like the apostrophe in `don't`.
const PASSED: Sign = 1 << 63;

/// The width of each count. No input is long enough to overflow it.
const COUNT_BITS: u32 = 18;
const _: () = assert!(TEXT_MAX_BYTES < 1 << COUNT_BITS);

/// Classifies a byte. Substitutes map to their letters, and `i` maps to `l`.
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

/// Looks up the class of a byte.
#[inline]
pub(super) fn sign_of(byte: u8) -> Sign {
    SIGNS.get(usize::from(byte)).copied().unwrap_or_default()
}

/// The state of hashing one word.
#[derive(Clone, Copy, Default)]
pub(super) struct Token {
    hash: u64,
    /// The letters that have not been mixed into the hash yet.
    pending: u64,
    /// The counts of characters, vowels and digits, each [`COUNT_BITS`] wide.
    counts: u64,
    /// One bit per non-digit, the latest lowest. It is set for a consonant.
    consonants: u64,
    /// Whether the word has non-Latin letters, to which the vowel tests do not apply.
    is_foreign: bool,
    /// Whether the script is syllabic or has lost its vowel marks, so that two letters are a word.
    is_syllabic: bool,
}

impl Token {
    /// The fast equivalent of [`Token::push`] for the first `length` bytes, if all are letters.
    #[inline]
    pub(super) fn of_letters(bytes: u8x16, length: usize) -> Option<Token> {
        let small = bytes | u8x16::splat(0x20);
        let all = (1 << length.min(WIDTH + 1)) - 1;
        if between(small, b'a', b'z').to_bitmask() & all != all {
            return None;
        }
        let vowels = among(small, b"aeiouy").to_bitmask() & all;
        let letters = small + (among(small, b"i") & u8x16::splat(b'l' - b'i'));
        let [first, second] = numbers(letters, length).map(u64::swap_bytes);
        Some(Token {
            hash: select_unpredictable(length > 8, mix(0, first), 0),
            pending: select_unpredictable(length > 8, second, first) >> (8 * (length.wrapping_neg() % 8)),
            // Only the presence of vowels matters, and consonant runs are the same in either
            // direction.
            counts: length as u64 | u64::from(vowels != 0) << VOWELS,
            consonants: u64::from(all & !vowels),
            is_foreign: false,
            is_syllabic: false,
        })
    }

    /// Appends a letter or a digit.
    #[inline]
    pub(super) fn push(&mut self, sign: Sign) {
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
        // The counts cannot overflow into each other; see `COUNT_BITS`.
        self.counts = self.counts.wrapping_add(sign << 2 >> 10);
    }

    pub(super) fn push_foreign(&mut self, letter: char) {
        self.hash = mix(self.hash, u64::from(u32::from(letter)));
        self.counts = self.counts.wrapping_add(1);
        self.is_foreign = true;
        // Indic scripts, Sinhala and Hangul.
        self.is_syllabic |= matches!(letter, '\u{900}'..='\u{dff}' | '\u{ac00}'..='\u{d7a3}');
    }

    fn count(&self, at: u32) -> u64 {
        self.counts >> at & ((1 << COUNT_BITS) - 1)
    }

    pub(super) fn length(&self) -> u64 {
        self.count(0)
    }

    pub(super) fn word(&self) -> Word {
        mix(self.hash, self.pending)
    }

    #[inline]
    pub(super) fn has_vowel(&self) -> bool {
        self.count(VOWELS) > 0
    }

    /// Returns whether the token looks like a natural word. It is branchless, being unpredictable.
    #[inline]
    pub(super) fn is_word(&self) -> bool {
        let length = self.length();
        let digits = self.count(DIGITS);
        let is_spoken = self.is_foreign | (!self.is_jumble() & (self.has_vowel() | (length <= 4)));
        (LETTERS_MIN - u64::from(self.is_syllabic)..=LETTERS_MAX).contains(&length)
            & (length > 2 * digits)
            & (digits <= DIGITS_MAX)
            & is_spoken
    }

    /// Returns whether the token is a short word or a number, which interrupts a hash buster.
    #[inline]
    pub(super) fn binds(&self) -> bool {
        (self.length() < LETTERS_MIN) | (self.length() == self.count(DIGITS))
    }

    /// Returns whether the token has six consecutive consonants.
    fn is_jumble(&self) -> bool {
        let two = self.consonants & self.consonants >> 1;
        two & two >> 2 & two >> 4 != 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_frequent_words_have_room() {
        for word in FREQUENT.split_whitespace() {
            let token = Token::of_letters(crate::runs::sixteen(word.as_bytes(), 0), word.len()).unwrap();
            assert!(FREQUENT_WORDS.contains(token.word()), "{word}");
        }
    }
}
