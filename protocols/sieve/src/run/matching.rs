//! Match types and comparators (RFC 5228 §2.7, RFC 5231). String matching is charged to the work
//! limit.

use super::{BYTES_PER_STEP, Problem, Run};
use crate::regex::Regex;
use crate::script::{Comparator, MatchType, Matcher, Relation};
use std::borrow::Cow;
use std::cmp::Ordering;

/// An element of a `:matches` pattern.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Piece {
    /// `*`: zero or more characters, not greedy.
    Any,
    /// `?`: one character.
    One,
    /// A literal byte.
    Byte(u8),
}

/// A key that is ready for matching.
pub(super) enum Key {
    Text(String),
    Regex(Box<Regex>),
}

impl Matcher {
    /// Folds the case of a value or a key where that is not left to each comparison. Offsets in the
    /// result are those in `text`.
    fn folded(self, text: &str) -> Cow<'_, str> {
        match (self.comparator, self.match_type) {
            (Comparator::UnicodeCasemap, _) => text.chars().map(upper).collect(),
            (Comparator::Octet, _) => text.into(),
            (_, MatchType::Contains) => text.to_ascii_lowercase().into(),
            _ => text.into(),
        }
    }
}

/// Maps a letter to upper case for `i;unicode-casemap` (RFC 5051), unless that changes its length.
fn upper(letter: char) -> char {
    let mut mapped = letter.to_uppercase();
    mapped.next().filter(|upper| mapped.len() == 0 && upper.len_utf8() == letter.len_utf8()).unwrap_or(letter)
}

impl Run<'_> {
    /// Prepares expanded keys for [`Run::compare`].
    pub(super) fn keys(&mut self, matcher: Matcher, keys: Vec<String>) -> Result<Vec<Key>, Problem> {
        let key = |key: String| match matcher.match_type {
            MatchType::Regex => Regex::new(&key, matcher.comparator != Comparator::Octet, &mut self.work)
                .map(|regex| Key::Regex(Box::new(regex))),
            _ => Ok(Key::Text(matcher.folded(&key).into_owned())),
        };
        keys.into_iter().map(key).collect()
    }

    /// Returns whether any value matches any key. `:count` compares the number of values instead.
    /// If `captures` is set, a successful `:matches` or `:regex` sets the match variables.
    pub(super) fn compare(
        &mut self,
        matcher: Matcher,
        values: &[String],
        keys: &mut [Key],
        captures: bool,
    ) -> Result<bool, Problem> {
        if let MatchType::Count(relation) = matcher.match_type {
            let matcher =
                Matcher { match_type: MatchType::Value(relation), comparator: Comparator::AsciiNumeric };
            return self.compare(matcher, &[values.len().to_string()], keys, false);
        }
        let bytes_per_step =
            if matcher.comparator == Comparator::UnicodeCasemap { 1 } else { BYTES_PER_STEP };
        for value in values {
            self.spend(value.len() / bytes_per_step + 1)?;
            let folded = matcher.folded(value);
            for key in keys.iter_mut() {
                let fits = match key {
                    Key::Text(key) => self.fits(matcher, &folded, key, captures.then_some(value))?,
                    Key::Regex(regex) => self.fits_regex(regex, value, captures)?,
                };
                if fits {
                    return Ok(true);
                }
            }
        }
        Ok(false)
    }

    fn fits_regex(&mut self, regex: &mut Regex, value: &str, captures: bool) -> Result<bool, Problem> {
        let fits = regex.is_match(value, &mut self.work)?;
        if fits && captures {
            self.scope.captures = regex.captures(value, &mut self.work)?;
        }
        Ok(fits)
    }

    /// `captured` is the value before folding, if a match is to set the match variables.
    fn fits(
        &mut self,
        matcher: Matcher,
        value: &str,
        key: &str,
        captured: Option<&String>,
    ) -> Result<bool, Problem> {
        self.spend(value.len() / BYTES_PER_STEP + key.len() + 1)?;
        let Matcher { match_type, comparator } = matcher;
        match match_type {
            MatchType::Is => Ok(comparator.compare(value, key) == Ordering::Equal),
            MatchType::Value(relation) => Ok(relation.holds(comparator.compare(value, key))),
            MatchType::Count(_) | MatchType::Regex => Ok(false),
            // This search takes linear time in the worst case.
            MatchType::Contains => Ok(memchr::memmem::find(value.as_bytes(), key.as_bytes()).is_some()),
            MatchType::Matches => {
                let fold = comparator != Comparator::Octet;
                let found = wildcards(&pieces(key), value, fold, &mut self.work)?;
                let Some(found) = found else { return Ok(false) };
                if let Some(value) = captured {
                    self.spend(value.len())?;
                    let ranges = std::iter::once((0, value.len())).chain(found);
                    self.scope.captures =
                        ranges.map(|(from, to)| value.get(from..to).unwrap_or_default().to_owned()).collect();
                }
                Ok(true)
            }
        }
    }
}

impl Comparator {
    fn compare(self, one: &str, other: &str) -> Ordering {
        match self {
            Comparator::Octet | Comparator::UnicodeCasemap => one.cmp(other),
            Comparator::AsciiCasemap => {
                let upper = |byte: u8| byte.to_ascii_uppercase();
                one.bytes().map(upper).cmp(other.bytes().map(upper))
            }
            Comparator::AsciiNumeric => numeric(one, other),
        }
    }
}

impl Relation {
    fn holds(self, order: Ordering) -> bool {
        match self {
            Relation::Greater => order.is_gt(),
            Relation::GreaterOrEqual => order.is_ge(),
            Relation::Less => order.is_lt(),
            Relation::LessOrEqual => order.is_le(),
            Relation::Equal => order.is_eq(),
            Relation::NotEqual => order.is_ne(),
        }
    }
}

/// The `i;ascii-numeric` comparator (RFC 4790 §9.1). Compares the leading digits. A string without
/// leading digits represents positive infinity.
fn numeric(one: &str, other: &str) -> Ordering {
    let digits = |text: &str| {
        let end = text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len());
        let digits = text.get(..end).filter(|digits| !digits.is_empty())?;
        let digits = digits.trim_start_matches('0');
        Some((digits.len(), digits.to_owned()))
    };
    match (digits(one), digits(other)) {
        (Some(one), Some(other)) => one.cmp(&other),
        (Some(_), None) => Ordering::Less,
        (None, Some(_)) => Ordering::Greater,
        (None, None) => Ordering::Equal,
    }
}

/// Parses a `:matches` pattern. A backslash escapes the next character.
fn pieces(key: &str) -> Vec<Piece> {
    let mut pieces = Vec::with_capacity(key.len());
    let mut bytes = key.bytes();
    while let Some(byte) = bytes.next() {
        pieces.push(match byte {
            b'*' => Piece::Any,
            b'?' => Piece::One,
            b'\\' => Piece::Byte(bytes.next().unwrap_or(b'\\')),
            other => Piece::Byte(other),
        });
    }
    pieces
}

/// Matches the whole text and returns the byte range of each wildcard, or `None` on a mismatch.
/// Only the most recent `*` backtracks, so the worst case is the product of the two lengths. Every
/// step is subtracted from `work`.
fn wildcards(
    pattern: &[Piece],
    text: &str,
    fold: bool,
    work: &mut usize,
) -> Result<Option<Vec<(usize, usize)>>, Problem> {
    let bytes = text.as_bytes();
    let mut place = 0;
    let mut at = 0;
    let mut found: Vec<(usize, usize)> = Vec::new();
    // The most recent `*`: its pattern index, its capture index and its current end in the text.
    let mut star: Option<(usize, usize, usize)> = None;
    loop {
        *work = work.checked_sub(1).ok_or(Problem::TooMuchWork)?;
        let next = bytes.get(at).copied();
        let fits = match (pattern.get(place), next) {
            (None, None) => return Ok(Some(found)),
            (Some(Piece::Any), _) => {
                star = Some((place, found.len(), at));
                found.push((at, at));
                place += 1;
                continue;
            }
            (Some(Piece::One), Some(_)) => {
                let end = text.ceil_char_boundary(at + 1);
                found.push((at, end));
                at = end;
                true
            }
            (Some(Piece::Byte(byte)), Some(next)) => {
                let is_same = if fold { byte.eq_ignore_ascii_case(&next) } else { *byte == next };
                at += usize::from(is_same);
                is_same
            }
            (None, Some(_)) | (Some(_), None) => false,
        };
        if fits {
            place += 1;
            continue;
        }
        let Some((of, before, end)) = star.as_mut() else { return Ok(None) };
        if *end >= bytes.len() {
            return Ok(None);
        }
        *end = text.ceil_char_boundary(*end + 1);
        // Skip to the next place at which the rest of the pattern can begin. The caller has paid
        // for one pass over the text.
        let rest = bytes.get(*end..).unwrap_or_default();
        *end += match pattern.get(*of + 1) {
            Some(Piece::Byte(byte)) if fold => {
                memchr::memchr2(byte.to_ascii_lowercase(), byte.to_ascii_uppercase(), rest)
                    .unwrap_or(rest.len())
            }
            Some(Piece::Byte(byte)) => memchr::memchr(*byte, rest).unwrap_or(rest.len()),
            Some(Piece::Any | Piece::One) => 0,
            None => rest.len(),
        };
        found.truncate(*before + 1);
        if let Some((_, last)) = found.last_mut() {
            *last = *end;
        }
        place = *of + 1;
        at = *end;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn found(pattern: &str, text: &str) -> Option<Vec<String>> {
        let mut work = 1_000_000;
        let found = wildcards(&pieces(pattern), text, true, &mut work).unwrap()?;
        Some(found.into_iter().map(|(from, to)| text[from..to].to_owned()).collect())
    }

    #[test]
    fn wildcards_are_not_greedy() {
        for (pattern, text, expected) in [
            ("*.example", "a.b.Example", Some(vec!["a.b"])),
            ("[*] *", "[list] [x] hello", Some(vec!["list", "[x] hello"])),
            ("?é*", "éé", Some(vec!["é", ""])),
            ("a\\*?", "a*b", Some(vec!["b"])),
            ("*", "", Some(vec![""])),
            ("?", "", None),
            ("a", "ab", None),
            ("*a*b", "xaab", Some(vec!["x", "a"])),
        ] {
            let expected = expected.map(|parts| parts.into_iter().map(str::to_owned).collect());
            assert_eq!(found(pattern, text), expected, "{pattern} {text}");
        }
    }

    #[test]
    fn numbers_are_compared_as_numbers() {
        for (one, other, order) in [
            ("10", "9", Ordering::Greater),
            ("010", "10 apples", Ordering::Equal),
            ("x", "99999999999999999999999", Ordering::Greater),
            ("x", "", Ordering::Equal),
        ] {
            assert_eq!(numeric(one, other), order, "{one} {other}");
        }
    }

    /// A reference matcher that uses exhaustive search.
    fn fits(pattern: &str, text: &str) -> bool {
        let Some(first) = pattern.chars().next() else { return text.is_empty() };
        let rest = &pattern[first.len_utf8()..];
        let after = |text: &str| text.chars().next().map(|c| c.len_utf8());
        match first {
            '*' => {
                text.char_indices().map(|(at, _)| at).chain([text.len()]).any(|at| fits(rest, &text[at..]))
            }
            '?' => after(text).is_some_and(|len| fits(rest, &text[len..])),
            _ => text.starts_with(first) && fits(rest, &text[first.len_utf8()..]),
        }
    }

    proptest! {
        #[test]
        fn wildcards_match_the_reference(pattern in "[ab?*é]{0,8}", text in "[abé]{0,10}") {
            let found = found(&pattern, &text);
            prop_assert_eq!(found.is_some(), fits(&pattern, &text));
            if let Some(found) = found {
                let mut parts = found.into_iter();
                let made: String = pattern
                    .chars()
                    .map(|c| if matches!(c, '*' | '?') { parts.next().unwrap() } else { c.to_string() })
                    .collect();
                prop_assert_eq!(made, text);
            }
        }
    }
}
