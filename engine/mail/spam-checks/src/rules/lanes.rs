//! Runs a DFA over several parts of a text in an interleaved loop.
//!
//! Each transition is a memory load that depends on the previous one, so independent lanes cost
//! little more than one. Matches that cross a boundary are found afterwards, by continuing from the
//! end of a part until the state converges with that of the next lane.
//!
//! Invariant: no byte is read more than three times.

use super::transitions::{State, Transitions};
use regex_automata::PatternSet;
use regex_automata::hybrid::dfa::DFA;

/// The number of parts.
const LANES: usize = 4;
/// The shortest part for which lanes pay off.
const PART_MIN_BYTES: usize = 64;
/// The shortest text for which prefetching the frequent transitions pays off.
const FETCHED_FROM_BYTES: usize = 800;

/// The state of one search.
pub(super) struct Search<'a> {
    pub(super) automaton: &'a DFA,
    pub(super) steps: &'a mut Transitions,
    pub(super) found: &'a mut PatternSet,
}

impl Search<'_> {
    /// Records all patterns that match. Returns `None`, with incomplete results, if the DFA has too
    /// many states.
    pub(super) fn read(&mut self, text: &[u8]) -> Option<()> {
        let mut state = self.steps.start(self.automaton, text, 0)?;
        let mut rest = text;
        let length = text.len() / LANES;
        if text.len() >= FETCHED_FROM_BYTES {
            self.steps.fetch();
        }
        if length >= PART_MIN_BYTES {
            let mut parts = [text; LANES];
            let mut starts = [state; LANES];
            for (part, start) in parts.iter_mut().zip(&mut starts) {
                *start = self.steps.start(self.automaton, text, text.len() - rest.len())?;
                (*part, rest) = rest.split_at_checked(length)?;
            }
            let ends = self.side_by_side(parts, starts)?;
            for ((part, start), end) in parts.into_iter().zip(starts).zip(ends) {
                state = self.read_on(state, part, start, end)?;
            }
        }
        for byte in rest {
            state = self.step(state, *byte)?;
        }
        self.steps.end(self.automaton, state, self.found)
    }

    fn side_by_side(&mut self, parts: [&[u8]; LANES], starts: [State; LANES]) -> Option<[State; LANES]> {
        let [first, second, third, fourth] = parts;
        let [mut a, mut b, mut c, mut d] = starts;
        for (((one, two), three), four) in first.iter().zip(second).zip(third).zip(fourth) {
            a = self.step(a, *one)?;
            b = self.step(b, *two)?;
            c = self.step(c, *three)?;
            d = self.step(d, *four)?;
        }
        Some([a, b, c, d])
    }

    /// Returns the state after `part` when it is entered in `state`. The part's lane started in
    /// `own` and finished in `end`.
    fn read_on(&mut self, mut state: State, part: &[u8], mut own: State, end: State) -> Option<State> {
        for byte in part {
            if state == own {
                return Some(end);
            }
            state = self.step(state, *byte)?;
            own = self.step(own, *byte)?;
        }
        Some(state)
    }

    #[inline(always)]
    fn step(&mut self, state: State, byte: u8) -> Option<State> {
        self.steps.known(state, byte).or_else(|| self.steps.ask(self.automaton, state, byte, self.found))
    }
}
