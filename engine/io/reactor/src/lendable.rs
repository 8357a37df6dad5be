//! Holds a session's state machine, which a worker can take for one step.
//!
//! Invariant: a driver that does not get its state machine back only closes its connection.

use std::ops::{Deref, DerefMut};

pub(crate) struct Lendable<M>(Option<M>);

impl<M> Lendable<M> {
    pub(crate) fn new(machine: M) -> Lendable<M> {
        Lendable(Some(machine))
    }

    /// Takes the state machine. This holder must not be dereferenced until it has been replaced.
    pub(crate) fn lend(&mut self) -> Lendable<M> {
        Lendable(self.0.take())
    }
}

impl<M> Deref for Lendable<M> {
    type Target = M;

    fn deref(&self) -> &M {
        self.0.as_ref().unwrap_or_else(|| unreachable!("a worker has the state machine"))
    }
}

impl<M> DerefMut for Lendable<M> {
    fn deref_mut(&mut self) -> &mut M {
        self.0.as_mut().unwrap_or_else(|| unreachable!("a worker has the state machine"))
    }
}
