//! The match type `:regex` (draft-murchison-sieve-regex): POSIX extended regular expressions.
//!
//! A pattern is translated to the syntax of `regex-automata`, whose matchers never backtrack. All
//! compiling and matching is charged to the work limit.
//!
//! Differences from POSIX: back-references are refused, and match variables come from the first
//! alternative that matches, not from the longest.

use crate::Problem;
use regex_automata::Input;
use regex_automata::hybrid::dfa::{Cache, DFA};
use regex_automata::nfa::thompson::pikevm::PikeVM;
use regex_automata::nfa::thompson::{self, NFA};
use regex_automata::util::syntax;
use std::iter::Peekable;
use std::str::Chars;

/// The memory limit of one compiled pattern.
const AUTOMATON_MAX_BYTES: usize = 256 * 1024;
/// The memory limit of the transitions that matching computes for one pattern.
const CACHE_MAX_BYTES: usize = 512 * 1024;
/// The maximum product of states and groups for match variables. Each unit takes 32 bytes.
const CAPTURE_SLOTS_MAX: usize = 256 * 1024;
/// The maximum nesting depth of groups, repetitions and their sequences.
const DEPTH_MAX: u32 = 50;
/// The cost of compiling a pattern, in steps, apart from that of its states.
const COMPILE_STEPS: usize = 5000;
/// The cost of compiling one state or one byte of a pattern, in steps.
const STATE_STEPS: usize = 20;
/// The cost of computing a transition, in steps, in addition to one step for each state.
const TRANSITION_STEPS: usize = 200;
/// The number of bytes that known transitions cover in one step.
const BYTES_PER_STEP: usize = 2;
/// The character classes of POSIX.
const CLASSES: [&str; 12] = [
    "alnum", "alpha", "blank", "cntrl", "digit", "graph", "lower", "print", "punct", "space", "upper",
    "xdigit",
];

const INVALID: Problem = Problem::Invalid("regular expression");

/// A compiled pattern.
pub(crate) struct Regex {
    dfa: DFA,
    cache: Cache,
}

fn spend(work: &mut usize, steps: usize) -> Result<(), Problem> {
    *work = work.checked_sub(steps).ok_or(Problem::TooMuchWork)?;
    Ok(())
}

impl Regex {
    /// Compiles a pattern, and subtracts the cost from `work`. `folds` ignores the case of ASCII
    /// letters.
    pub(crate) fn new(pattern: &str, folds: bool, work: &mut usize) -> Result<Regex, Problem> {
        spend(work, COMPILE_STEPS + pattern.len() * STATE_STEPS)?;
        let nfa = NFA::compiler()
            .syntax(syntax::Config::new().utf8(false).dot_matches_new_line(true).nest_limit(DEPTH_MAX))
            .configure(thompson::Config::new().utf8(false).nfa_size_limit(Some(AUTOMATON_MAX_BYTES)))
            .build(&translate(pattern, folds).ok_or(INVALID)?)
            .map_err(|_| INVALID)?;
        spend(work, nfa.states().len() * STATE_STEPS)?;
        let config = DFA::config().cache_capacity(CACHE_MAX_BYTES).skip_cache_capacity_check(true);
        let dfa = DFA::builder().configure(config).build_from_nfa(nfa).map_err(|_| INVALID)?;
        Ok(Regex { cache: dfa.create_cache(), dfa })
    }

    /// Returns whether the pattern occurs in `text`. The automaton is driven here, and not by its
    /// library, so that each transition that it must compute can be charged.
    pub(crate) fn is_match(&mut self, text: &str, work: &mut usize) -> Result<bool, Problem> {
        let Regex { dfa, cache } = self;
        let transition_steps = TRANSITION_STEPS + dfa.get_nfa().states().len();
        spend(work, text.len() / BYTES_PER_STEP + transition_steps)?;
        let mut state = dfa.start_state_forward(cache, &Input::new(text)).map_err(|_| INVALID)?;
        for byte in text.bytes() {
            // Only matching and dead states are tagged.
            if state.is_tagged() {
                return Ok(state.is_match());
            }
            let known = dfa.next_state_untagged(cache, state, byte);
            state = if known.is_unknown() {
                spend(work, transition_steps)?;
                dfa.next_state(cache, state, byte).map_err(|_| INVALID)?
            } else {
                known
            };
        }
        if state.is_tagged() {
            return Ok(state.is_match());
        }
        Ok(dfa.next_eoi_state(cache, state).map_err(|_| INVALID)?.is_match())
    }

    /// Returns the first match in `text`, followed by its groups.
    pub(crate) fn captures(&self, text: &str, work: &mut usize) -> Result<Vec<String>, Problem> {
        let nfa = self.dfa.get_nfa();
        // Each state holds the offsets of all groups.
        let groups = nfa.group_info().all_group_len();
        if nfa.states().len().saturating_mul(groups) > CAPTURE_SLOTS_MAX {
            return Err(Problem::TooMuchWork);
        }
        let per_byte = nfa.states().len().saturating_mul(1 + groups / 8);
        spend(work, per_byte.saturating_mul(text.len() + 8))?;
        let matcher = PikeVM::new_from_nfa(nfa.clone()).map_err(|_| INVALID)?;
        let mut found = matcher.create_captures();
        matcher.captures(&mut matcher.create_cache(), text, &mut found);
        let group = |span: Option<regex_automata::Span>| span.and_then(|span| text.get(span.range()));
        Ok(found.iter().map(|span| group(span).unwrap_or_default().to_owned()).collect())
    }
}

type Rest<'a> = Peekable<Chars<'a>>;

/// Translates a POSIX pattern. Returns `None` if it is invalid.
fn translate(pattern: &str, folds: bool) -> Option<String> {
    let mut out = String::new();
    let mut rest = pattern.chars().peekable();
    let mut open_groups = 0_usize;
    let mut follows_interval = false;
    while let Some(next) = rest.next() {
        match next {
            '\\' => escape(rest.next()?, folds, &mut out)?,
            '[' => bracket(&mut rest, folds, &mut out)?,
            // `(?` would set the library's flags, and stacked intervals are costly to compile.
            '(' if rest.peek() == Some(&'?') => return None,
            '{' if follows_interval => return None,
            '{' => {
                let bounds: String = std::iter::from_fn(|| rest.next_if(|c| *c != '}')).collect();
                let lower = if bounds.starts_with(',') { "0" } else { "" };
                out.push_str(&format!("{{{lower}{bounds}{}", rest.next()?));
            }
            '(' => {
                open_groups += 1;
                out.push(next);
            }
            ')' if open_groups > 0 => {
                open_groups -= 1;
                out.push(next);
            }
            '.' | '^' | '$' | '|' | '*' | '+' | '?' => out.push(next),
            _ => literal(next, folds, &mut out),
        }
        follows_interval = next == '{' || (follows_interval && matches!(next, '*' | '+' | '?'));
    }
    Some(out)
}

/// Translates the character after a backslash. The escapes of GNU are accepted, and `\d`.
fn escape(next: char, folds: bool, out: &mut String) -> Option<()> {
    match next {
        '1'..='9' => return None,
        'w' => out.push_str("[[:word:]]"),
        'W' => out.push_str("[^[:word:]]"),
        's' => out.push_str("[[:space:]]"),
        'S' => out.push_str("[^[:space:]]"),
        'd' => out.push_str("[0-9]"),
        'D' => out.push_str("[^0-9]"),
        'b' => out.push_str(r"(?-u:\b)"),
        'B' => out.push_str(r"(?-u:\B)"),
        '<' => out.push_str(r"(?-u:\b{start})"),
        '>' => out.push_str(r"(?-u:\b{end})"),
        _ => literal(next, folds, out),
    }
    Some(())
}

fn literal(letter: char, folds: bool, out: &mut String) {
    if folds && letter.is_ascii_alphabetic() {
        out.extend(['[', letter.to_ascii_lowercase(), letter.to_ascii_uppercase(), ']']);
    } else {
        out.push_str(&code(letter));
    }
}

fn code(letter: char) -> String {
    format!("\\x{{{:x}}}", u32::from(letter))
}

/// Translates a bracket expression after its `[`. A backslash is an ordinary character there.
fn bracket(rest: &mut Rest<'_>, folds: bool, out: &mut String) -> Option<()> {
    out.push('[');
    out.extend(rest.next_if_eq(&'^'));
    let mut first = rest.next()?;
    loop {
        if first == '[' && rest.next_if_eq(&':').is_some() {
            let name: String = rest.by_ref().take_while(|c| *c != ']').collect();
            let name = name.strip_suffix(':').filter(|name| CLASSES.contains(name))?;
            let name = if folds && matches!(name, "lower" | "upper") { "alpha" } else { name };
            out.push_str(&format!("[:{name}:]"));
        } else {
            let mut ahead = rest.clone();
            let is_range = ahead.next() == Some('-') && ahead.next().is_some_and(|c| c != ']');
            let last = if is_range { rest.nth(1)? } else { first };
            out.push_str(&format!("{}-{}", code(first), code(last)));
            let letters = (first..=last.min('z')).filter(|letter| folds && letter.is_ascii_alphabetic());
            out.extend(letters.flat_map(|letter| [letter.to_ascii_lowercase(), letter.to_ascii_uppercase()]));
        }
        first = rest.next()?;
        if first == ']' {
            out.push(']');
            return Some(());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::WORK_MAX;

    fn found(pattern: &str, folds: bool, text: &str) -> Result<bool, Problem> {
        let mut work = WORK_MAX;
        Regex::new(pattern, folds, &mut work)?.is_match(text, &mut work)
    }

    #[test]
    fn patterns_follow_posix() {
        for (pattern, matching, other) in [
            ("", "", None),
            ("^a.c$", "aéc", Some("ac")),
            ("a.b", "a\nb", Some("ab")),
            ("b$", "ab", Some("b\n")),
            (r"^[\w]+$", r"\w", Some("a")),
            ("^[]a-]+$", "]-a", Some("b")),
            ("[^]]", "a", Some("]")),
            ("^[a&&b[]+$", "&[", Some("c")),
            ("^[[:upper:][:digit:]]{2,3}$", "A1", Some("a1")),
            ("^a{,2}$", "", Some("aaa")),
            (r"\<cat\>", "a cat.", Some("cats")),
            (r"a\.\-\d\s\w", "a.-1 _", Some("ax-1 _")),
            ("a)}", "a)}", Some("a")),
            ("x(a|b)+y", "xaby", Some("xy")),
        ] {
            assert_eq!(found(pattern, false, matching), Ok(true), "{pattern}");
            assert!(other.is_none_or(|other| found(pattern, false, other) == Ok(false)), "{pattern}");
        }
    }

    #[test]
    fn only_ascii_letters_are_folded() {
        assert_eq!(found("^a[b-c][[:lower:]]$", true, "ACZ"), Ok(true));
        assert_eq!(found("[^a]", true, "A"), Ok(false));
        assert_eq!(found("é", true, "É"), Ok(false));
    }

    #[test]
    fn invalid_and_oversized_patterns_are_refused() {
        for pattern in [
            "[",
            "(",
            "(+a)",
            "a{",
            "[z-a]",
            "[[:odd:]]",
            r"(a)\1",
            "(?i)a",
            "\\",
            "a{2}{2}",
            "(.{200}){200}",
        ] {
            assert_eq!(found(pattern, true, "a"), Err(INVALID), "{pattern}");
        }
    }

    #[test]
    fn match_variables_take_bounded_memory() {
        let groups = |count: usize| {
            let mut work = WORK_MAX;
            let found = Regex::new(&"(a?)".repeat(count), false, &mut work)?.captures("a", &mut work)?;
            Ok(found.len())
        };
        assert_eq!([groups(50), groups(400)], [Ok(51), Err(Problem::TooMuchWork)]);
    }

    #[test]
    fn a_long_text_is_cheap_unless_the_automaton_explodes() {
        let text = "Some ordinary words were written here.\r\n".repeat(25_000);
        assert_eq!(found(r#"filename=".*\.(doc|exe)""#, true, &text), Ok(false));
        let bits: String = (0..20_000_u32).map(|n| format!("{:b}", n.wrapping_mul(2_654_435_761))).collect();
        assert_eq!(found("1[01]{30}x", false, &bits), Err(Problem::TooMuchWork));
    }
}
