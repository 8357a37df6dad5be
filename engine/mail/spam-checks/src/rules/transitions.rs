//! A compact per-thread copy of a lazy DFA's transitions, which fits in the CPU caches.
//!
//! The DFA's own table has a row of hundreds of bytes per state, so most transitions miss the
//! cache. Here states are numbered in order of discovery, which puts frequent ones first, and the
//! table has one column per byte class.
//!
//! Invariant: a transition into a match state is never stored, so every match is recorded.

use crate::runs::CACHE_LINE_BYTES;
use foldhash::fast::RandomState;
use regex_automata::hybrid::LazyStateID;
use regex_automata::hybrid::dfa::{Cache, DFA};
use regex_automata::{Input, PatternSet};
use std::collections::HashMap;
use std::num::NonZeroU16;

/// The initial column height. A power of two would map all columns to the same cache set.
const HEIGHT_MIN: usize = FETCHED_STATES + STATES_OF_LINE;
/// The number of states from which most transitions start.
const FETCHED_STATES: usize = 256;
const STATES_OF_LINE: usize = CACHE_LINE_BYTES / size_of::<State>();

/// A state, numbered from 1 in order of discovery.
pub(super) type State = NonZeroU16;

/// The transition table of one DFA. The DFA must fail instead of clearing its cache, which would
/// invalidate the states. After any method but `known` returns `None`, the table must be discarded.
#[derive(Debug)]
pub(super) struct Transitions {
    cache: Cache,
    /// The mapping from our state numbers to the DFA's state IDs, and its inverse.
    names: Vec<LazyStateID>,
    states: HashMap<LazyStateID, State, RandomState>,
    /// The offset of each byte's column.
    columns: Box<[u32; 256]>,
    height: usize,
    table: Vec<Option<State>>,
}

impl Transitions {
    pub(super) fn new(automaton: &DFA) -> Transitions {
        Transitions {
            cache: automaton.create_cache(),
            names: Vec::new(),
            states: HashMap::default(),
            columns: Box::new([0; 256]),
            height: 0,
            table: Vec::new(),
        }
    }

    /// Prefetches the transitions of the most frequent states, so that their cache misses overlap.
    pub(super) fn fetch(&self) {
        let columns = self.table.chunks_exact(self.height.max(1));
        let lines = columns.flat_map(|column| column.iter().take(FETCHED_STATES).step_by(STATES_OF_LINE));
        std::hint::black_box(lines.fold(0, |all, state| all ^ state.map_or(0, State::get)));
    }

    /// Returns the next state, if the transition is in the table.
    #[inline(always)]
    pub(super) fn known(&self, state: State, byte: u8) -> Option<State> {
        *self.table.get(self.place(state, byte)?)?
    }

    #[inline(always)]
    fn place(&self, state: State, byte: u8) -> Option<usize> {
        Some(*self.columns.get(usize::from(byte))? as usize + usize::from(state.get()))
    }

    /// Computes a transition with the DFA, and records any patterns that match there.
    #[cold]
    pub(super) fn ask(
        &mut self,
        automaton: &DFA,
        state: State,
        byte: u8,
        found: &mut PatternSet,
    ) -> Option<State> {
        let from = self.name_of(state)?;
        let name = automaton.next_state(&mut self.cache, from, byte).ok()?;
        let next = self.state_of(automaton, name)?;
        if name.is_match() {
            self.record_matches(automaton, name, found);
        } else {
            let place = self.place(state, byte)?;
            *self.table.get_mut(place)? = Some(next);
        }
        Some(next)
    }

    /// Returns the start state for a search from offset `at`.
    pub(super) fn start(&mut self, automaton: &DFA, text: &[u8], at: usize) -> Option<State> {
        let name = automaton.start_state_forward(&mut self.cache, &Input::new(text).range(at..)).ok()?;
        self.state_of(automaton, name)
    }

    /// Records the patterns that match at the end of the text.
    pub(super) fn end(&mut self, automaton: &DFA, state: State, found: &mut PatternSet) -> Option<()> {
        let from = self.name_of(state)?;
        let name = automaton.next_eoi_state(&mut self.cache, from).ok()?;
        if name.is_match() {
            self.record_matches(automaton, name, found);
        }
        Some(())
    }

    fn record_matches(&self, automaton: &DFA, name: LazyStateID, found: &mut PatternSet) {
        for at in 0..automaton.match_len(&self.cache, name) {
            found.insert(automaton.match_pattern(&self.cache, name, at));
        }
    }

    fn name_of(&self, state: State) -> Option<LazyStateID> {
        self.names.get(usize::from(state.get() - 1)).copied()
    }

    fn state_of(&mut self, automaton: &DFA, name: LazyStateID) -> Option<State> {
        if let Some(state) = self.states.get(&name) {
            return Some(*state);
        }
        let state = State::new(u16::try_from(self.names.len() + 1).ok()?)?;
        self.names.push(name);
        self.states.insert(name, state);
        if self.names.len() >= self.height {
            self.grow(automaton)?;
        }
        Some(state)
    }

    /// Enlarges and clears the table. Later misses refill it.
    fn grow(&mut self, automaton: &DFA) -> Option<()> {
        let classes = automaton.byte_classes();
        self.height = 2 * self.height + HEIGHT_MIN;
        self.table = vec![None; self.height * classes.alphabet_len()];
        for (byte, column) in (0..=u8::MAX).zip(self.columns.iter_mut()) {
            *column = u32::try_from(usize::from(classes.get(byte)) * self.height).ok()?;
        }
        Some(())
    }
}
