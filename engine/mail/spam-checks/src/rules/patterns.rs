//! A set of regular expressions that is matched in one linear pass over a text.

use super::lanes::Search;
use super::transitions::Transitions;
use regex_automata::hybrid::dfa::DFA;
use regex_automata::meta::{BuildError, Regex};
use regex_automata::nfa::thompson::{self, WhichCaptures};
use regex_automata::util::pool::Pool;
use regex_automata::util::syntax;
use regex_automata::{Input, MatchKind, PatternID, PatternSet};
use std::ops::Range;

/// The memory limit of one automaton.
const AUTOMATON_MAX_BYTES: usize = 64 * 1024 * 1024;

/// Compiled patterns, identified by their indexes.
#[derive(Debug)]
pub(super) struct Patterns {
    /// The lazy DFA, which supports nearly all patterns, and each thread's transition table for it.
    quick: Option<DFA>,
    steps: Pool<Option<Transitions>>,
    /// The slower fallback, which always works.
    sure: Regex,
}

/// The set of patterns that matched.
pub(super) struct Found(PatternSet);

impl Patterns {
    /// Compiles the patterns.
    ///
    /// # Errors
    /// If a pattern is invalid, or the automaton exceeds its memory limit.
    pub(super) fn new(patterns: &[String], ignores_case: bool) -> Result<Patterns, Box<BuildError>> {
        Patterns::with_room(patterns, ignores_case, AUTOMATON_MAX_BYTES)
    }

    fn with_room(
        patterns: &[String],
        ignores_case: bool,
        cache_bytes: usize,
    ) -> Result<Patterns, Box<BuildError>> {
        let config = Regex::config()
            .match_kind(MatchKind::All)
            .nfa_size_limit(Some(AUTOMATON_MAX_BYTES))
            .hybrid_cache_capacity(AUTOMATON_MAX_BYTES)
            // The patterns start with common words, so a prefilter would only slow the search down.
            .auto_prefilter(false);
        let syntax = syntax::Config::new().utf8(false).case_insensitive(ignores_case);
        let patterns: Vec<String> = patterns.iter().map(|pattern| prepared(pattern)).collect();
        let sure =
            Regex::builder().configure(config).syntax(syntax).build_many(&patterns).map_err(Box::new)?;
        let config = DFA::config()
            .match_kind(MatchKind::All)
            .cache_capacity(cache_bytes)
            .minimum_cache_clear_count(Some(0));
        let plain = thompson::Config::new().which_captures(WhichCaptures::None);
        let quick =
            DFA::builder().configure(config).syntax(syntax).thompson(plain).build_many(&patterns).ok();
        Ok(Patterns { quick, steps: Pool::new(|| None), sure })
    }

    pub(super) fn find(&self, text: &[u8]) -> Found {
        let mut found = PatternSet::new(self.sure.pattern_len());
        if let Some(automaton) = &self.quick {
            let mut kept = self.steps.get();
            let steps = kept.get_or_insert_with(|| Transitions::new(automaton));
            if (Search { automaton, steps, found: &mut found }).read(text).is_some() {
                return Found(found);
            }
            *kept = None;
        }
        self.sure.which_overlapping_matches(&Input::new(text), &mut found);
        Found(found)
    }
}

impl Found {
    /// Returns whether any pattern in the range matched.
    pub(super) fn has_one(&self, mut of: Range<usize>) -> bool {
        !self.0.is_empty() && of.any(|at| PatternID::new(at).is_ok_and(|pattern| self.0.contains(pattern)))
    }
}

/// Enables multi-line mode, and disables Unicode unless the pattern needs it. Unicode automata are
/// three times as large and 50% slower.
fn prepared(pattern: &str) -> String {
    let names_others = [r"\p", r"\P", r"\x", r"\u", r"\U"].iter().any(|escape| pattern.contains(escape));
    if pattern.is_ascii() && !names_others {
        return format!("(?m-u){pattern}");
    }
    format!("(?m){}", pattern.replace(r"\b", r"(?-u:\b)"))
}

/// Formats a build error, preferring the more detailed syntax error.
pub(super) fn explained(error: &BuildError) -> String {
    error.syntax_error().map_or_else(|| error.to_string(), ToString::to_string)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// This pattern needs one state for each combination of the last 18 letters.
    #[test]
    fn state_overflow_loses_no_match() {
        let patterns = Patterns::new(&["a[ab]{17}c".to_owned()], false).unwrap();
        let letter = |at: u32| b'a' + (blake3::hash(&at.to_le_bytes()).as_bytes()[0] & 1);
        let text: Vec<u8> = (0..200_000).map(letter).chain(*b"abbbbbbbbbbbbbbbbbc").collect();
        assert!(patterns.find(&text).has_one(0..1));
        assert!(patterns.steps.get().is_none(), "the table had room for all");
        assert!(!patterns.find(b"abc").has_one(0..1));
        assert!(patterns.steps.get().is_some(), "it is not begun anew");
    }

    proptest::proptest! {
        #[test]
        fn lanes_find_the_same_matches(text in "([ab ]{0,90}[x-z\né]){0,12}", is_tight: bool) {
            let patterns = [r"\baaaa\b", "x.*y", "(?s)z.*z.*z", "^bb", "x$", r"\Aa", r"y\z", "a.{9}é", "ab ba ", "^[ab ]{70}"];
            let room = if is_tight { 16 * 1024 } else { AUTOMATON_MAX_BYTES };
            let patterns = Patterns::with_room(&patterns.map(str::to_owned), false, room).unwrap();
            assert!(patterns.quick.is_some());
            let mut all = PatternSet::new(patterns.sure.pattern_len());
            patterns.sure.which_overlapping_matches(&Input::new(&text), &mut all);
            assert_eq!(patterns.find(text.as_bytes()).0, all);
        }
    }
}
