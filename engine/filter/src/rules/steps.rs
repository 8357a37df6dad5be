//! The steps of a lazy automaton that a thread has taken, in a table that stays in the processor's caches.
//!
//! The automaton has a row of some hundred bytes for each state, so nearly each byte of a text waits for memory. Here states are
//! numbered as they are met, the frequent ones first, and a byte has a column: steps that are taken often lie side by side.
//! Invariant: a step at which a pattern ends is never in the table, so that it is noted each time.

use crate::runs::CACHE_LINE_BYTES;
use foldhash::fast::RandomState;
use regex_automata::hybrid::LazyStateID;
use regex_automata::hybrid::dfa::{Cache, DFA};
use regex_automata::{Input, PatternSet};
use std::collections::HashMap;
use std::num::NonZeroU16;

/// States that a column has room for at first. No power of two: all columns would begin in one set of the caches.
const HEIGHT_MIN: usize = FETCHED_STATES + STATES_OF_LINE;
/// States that most steps begin at.
const FETCHED_STATES: usize = 256;
const STATES_OF_LINE: usize = CACHE_LINE_BYTES / size_of::<State>();

/// A state, by the order in which they were met.
pub(super) type State = NonZeroU16;

/// Of one automaton, which must give up when its cache is full: to clear it would make the states void.
/// Who gets `None` from here has met too many, and is to begin anew.
#[derive(Debug)]
pub(super) struct Steps {
    cache: Cache,
    /// What the automaton calls them, from 1 on, and the other way round.
    names: Vec<LazyStateID>,
    states: HashMap<LazyStateID, State, RandomState>,
    /// Where the column of each byte begins.
    columns: Box<[u32; 256]>,
    height: usize,
    table: Vec<Option<State>>,
}

impl Steps {
    pub(super) fn new(automaton: &DFA) -> Steps {
        Steps {
            cache: automaton.create_cache(),
            names: Vec::new(),
            states: HashMap::default(),
            columns: Box::new([0; 256]),
            height: 0,
            table: Vec::new(),
        }
    }

    /// Touches the steps of the states that were met first, so that the processor waits for all of them at once, not with each byte.
    pub(super) fn fetch(&self) {
        let columns = self.table.chunks_exact(self.height.max(1));
        let lines = columns.flat_map(|column| column.iter().take(FETCHED_STATES).step_by(STATES_OF_LINE));
        std::hint::black_box(lines.fold(0, |all, state| all ^ state.map_or(0, State::get)));
    }

    /// Where a byte leads, if that is in the table.
    #[inline(always)]
    pub(super) fn known(&self, state: State, byte: u8) -> Option<State> {
        *self.table.get(self.place(state, byte)?)?
    }

    #[inline(always)]
    fn place(&self, state: State, byte: u8) -> Option<usize> {
        Some(*self.columns.get(usize::from(byte))? as usize + usize::from(state.get()))
    }

    /// Asks the automaton where a byte leads, and notes the patterns that end there.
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
            self.note(automaton, name, found);
        } else {
            let place = self.place(state, byte)?;
            *self.table.get_mut(place)? = Some(next);
        }
        Some(next)
    }

    /// The state of who begins to read a text there.
    pub(super) fn start(&mut self, automaton: &DFA, text: &[u8], at: usize) -> Option<State> {
        let name = automaton.start_state_forward(&mut self.cache, &Input::new(text).range(at..)).ok()?;
        self.state_of(automaton, name)
    }

    /// Notes the patterns that end with the text.
    pub(super) fn end(&mut self, automaton: &DFA, state: State, found: &mut PatternSet) -> Option<()> {
        let from = self.name_of(state)?;
        let name = automaton.next_eoi_state(&mut self.cache, from).ok()?;
        if name.is_match() {
            self.note(automaton, name, found);
        }
        Some(())
    }

    fn note(&self, automaton: &DFA, name: LazyStateID, found: &mut PatternSet) {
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

    /// The table is filled again by who asks.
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
