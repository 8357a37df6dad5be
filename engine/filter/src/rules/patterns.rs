//! The patterns that look at one place of a message, as one automaton: however many there are, a text is read once, in time
//! linear in its length.

use super::lanes::Search;
use super::steps::Steps;
use regex_automata::hybrid::dfa::DFA;
use regex_automata::meta::{BuildError, Regex};
use regex_automata::nfa::thompson::{self, WhichCaptures};
use regex_automata::util::pool::Pool;
use regex_automata::util::syntax;
use regex_automata::{Input, MatchKind, PatternID, PatternSet};
use std::ops::Range;

/// Memory that the automaton of one place may take.
const AUTOMATON_MAX_BYTES: usize = 64 * 1024 * 1024;

/// Patterns, known by their places in order.
#[derive(Debug)]
pub(super) struct Patterns {
    /// The quick way, which nearly all patterns allow, and the states that each thread has met on it.
    quick: Option<DFA>,
    steps: Pool<Option<Steps>>,
    /// The way that never fails.
    sure: Regex,
}

/// Those that a text has.
pub(super) struct Found(PatternSet);

impl Patterns {
    /// # Errors
    /// When one of them is no pattern, or all together need too much memory.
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
            // Words by which patterns begin are in every text: to look for them first takes longer than the patterns do.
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
            let steps = kept.get_or_insert_with(|| Steps::new(automaton));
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
    /// One of these patterns was found.
    pub(super) fn has_one(&self, mut of: Range<usize>) -> bool {
        !self.0.is_empty() && of.any(|at| PatternID::new(at).is_ok_and(|pattern| self.0.contains(pattern)))
    }
}

/// Lines count, and classes are those of ASCII unless a pattern names other signs: automata that know all of Unicode are three
/// times as large, and take half as long again.
fn prepared(pattern: &str) -> String {
    let names_others = [r"\p", r"\P", r"\x", r"\u", r"\U"].iter().any(|escape| pattern.contains(escape));
    if pattern.is_ascii() && !names_others {
        return format!("(?m-u){pattern}");
    }
    format!("(?m){}", pattern.replace(r"\b", r"(?-u:\b)"))
}

/// What is wrong with a pattern, as its author needs to know it.
pub(super) fn explained(error: &BuildError) -> String {
    error.syntax_error().map_or_else(|| error.to_string(), ToString::to_string)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// This pattern has a state for each way that the last 18 letters can be.
    #[test]
    fn more_states_than_can_be_numbered_hide_nothing() {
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
        fn parts_that_are_read_side_by_side_hide_nothing(text in "([ab ]{0,90}[x-z\né]){0,12}", is_tight: bool) {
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
