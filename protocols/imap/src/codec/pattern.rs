//! Patterns of LIST and LSUB (RFC 9051 §6.3.9): `*` stands for any text, `%` for any text without the
//! delimiter.
//!
//! A pattern is an automaton in which state `n` means that `n` of its literal bytes have been matched.
//! A wildcard is a loop on a state. The states are the bits of a few words, so the time is the length
//! of the name times [`Pattern::words`], whatever the pattern.

const WORD_BITS: usize = u64::BITS as usize;
const BYTE_VALUES: usize = 256;
const INBOX: &[u8] = b"INBOX";

/// A pattern, reference included.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pattern {
    /// The number of literal bytes, which is also the accepting state.
    literals: usize,
    /// For each byte value, the states that it leads to from their predecessors.
    advancing: Vec<u64>,
    /// The states with `*`, which stay active at the delimiter.
    kept_at_delimiter: Vec<u64>,
    /// The states with any wildcard, which stay active at other bytes.
    kept: Vec<u64>,
    delimiter: char,
}

fn is_wildcard(byte: u8) -> bool {
    matches!(byte, b'*' | b'%')
}

fn set_bit(words: &mut [u64], bit: usize) {
    if let Some(word) = words.get_mut(bit / WORD_BITS) {
        *word |= 1 << (bit % WORD_BITS);
    }
}

impl Pattern {
    /// Joins the reference and the pattern. A start of the pattern that is `INBOX` in any case, as a
    /// whole level, stands for `INBOX`. The delimiter must be an ASCII character.
    pub fn new(reference: &str, pattern: &str, delimiter: char) -> Pattern {
        let mut text = [reference.as_bytes(), pattern.as_bytes()].concat();
        let ends =
            text.get(INBOX.len()).is_none_or(|next| is_wildcard(*next) || char::from(*next) == delimiter);
        if let Some(head) =
            text.get_mut(..INBOX.len()).filter(|head| ends && head.eq_ignore_ascii_case(INBOX))
        {
            head.make_ascii_uppercase();
        }
        let literals = text.iter().filter(|byte| !is_wildcard(**byte)).count();
        let words = literals / WORD_BITS + 1;
        let mut advancing = vec![0; BYTE_VALUES * words];
        let mut kept_at_delimiter = vec![0; words];
        let mut kept = vec![0; words];
        let mut state = 0;
        for byte in text {
            if byte == b'*' {
                set_bit(&mut kept_at_delimiter, state);
            }
            if is_wildcard(byte) {
                set_bit(&mut kept, state);
            } else {
                state += 1;
                set_bit(&mut advancing, usize::from(byte) * words * WORD_BITS + state);
            }
        }
        Pattern { literals, advancing, kept_at_delimiter, kept, delimiter }
    }

    /// The number of machine words that [`Pattern::matches`] updates for each byte of a name.
    pub fn words(&self) -> usize {
        self.kept.len()
    }

    /// Whether the pattern matches `name`.
    pub fn matches(&self, name: &str) -> bool {
        if name.len() < self.literals {
            return false;
        }
        let mut states = vec![0; self.words()];
        set_bit(&mut states, 0);
        for byte in name.bytes() {
            let advancing = self.advancing.get(usize::from(byte) * self.words()..).unwrap_or_default();
            let kept = if char::from(byte) == self.delimiter { &self.kept_at_delimiter } else { &self.kept };
            let mut carry = 0;
            let mut active = 0;
            for ((word, advancing), kept) in states.iter_mut().zip(advancing).zip(kept) {
                let shifted = (*word << 1) | carry;
                carry = *word >> (WORD_BITS - 1);
                *word = (shifted & advancing) | (*word & kept);
                active |= *word;
            }
            if active == 0 {
                return false;
            }
        }
        states.last().is_some_and(|word| (word >> (self.literals % WORD_BITS)) & 1 == 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn matches(pattern: &str, name: &str) -> bool {
        Pattern::new("", pattern, '/').matches(name)
    }

    #[test]
    fn wildcards_mean_what_they_should() {
        for (pattern, name, expected) in [
            ("*", "", true),
            ("*", "a/b/c", true),
            ("%", "a", true),
            ("%", "a/b", false),
            ("%/%", "a/b", true),
            ("a/%", "a/b/c", false),
            ("a/*", "a/b/c", true),
            ("a*c", "a/b/c", true),
            ("a%c", "a/c", false),
            ("a%c", "abbc", true),
            ("%b*", "ab/c", true),
            ("inbox", "INBOX", true),
            ("InBoX/%", "INBOX/a", true),
            ("inboxes", "INBOXes", false),
            ("Inbox%", "INBOX", true),
            ("foo", "Foo", false),
            ("", "", true),
            ("", "a", false),
            ("%*%", "a/b", true),
            ("日*", "日本/語", true),
        ] {
            assert_eq!(matches(pattern, name), expected, "{pattern} {name}");
        }
        assert!(Pattern::new("Archive/", "%", '/').matches("Archive/2024"));
    }

    #[test]
    fn hostile_patterns_take_no_exponential_time() {
        let pattern = "a*".repeat(300);
        let name = "a".repeat(1000);
        assert!(matches(&pattern, &name));
        assert!(!matches(&format!("{pattern}b"), &name));
        assert!(!matches(&format!("{}b", "%*a".repeat(300)), &name));
    }

    /// A naive reference implementation.
    fn slow(pattern: &[char], name: &[char]) -> bool {
        match pattern.split_first() {
            None => name.is_empty(),
            Some((wild @ ('*' | '%'), rest)) => {
                let stop = if *wild == '%' { name.iter().position(|c| *c == '/') } else { None };
                (0..=stop.unwrap_or(name.len())).any(|i| slow(rest, &name[i..]))
            }
            Some((c, rest)) => name.first() == Some(c) && slow(rest, &name[1..]),
        }
    }

    proptest! {
        #[test]
        fn states_cross_the_words(length in 55_usize..135, pattern in "[ab/%*]{0,12}", name in "[ab/]{0,12}") {
            let prefix = "c".repeat(length);
            prop_assert_eq!(matches(&format!("{prefix}{pattern}"), &format!("{prefix}{name}")), matches(&pattern, &name));
        }

        #[test]
        fn agrees_with_the_definition(pattern in "[ab/%*]{0,8}", name in "[ab/]{0,8}") {
            let p: Vec<char> = pattern.chars().collect();
            let n: Vec<char> = name.chars().collect();
            prop_assert_eq!(matches(&pattern, &name), slow(&p, &n));
        }
    }
}
