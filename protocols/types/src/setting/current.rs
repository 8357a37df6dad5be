//! A value that follows the settings while the server runs.

use arc_swap::ArcSwap;
use std::sync::Arc;

/// A value that a change of the settings can replace. All clones share it, and reading takes no lock.
#[derive(Debug, Default)]
pub struct Current<S>(Arc<ArcSwap<S>>);

impl<S> Clone for Current<S> {
    fn clone(&self) -> Self {
        Current(Arc::clone(&self.0))
    }
}

impl<S> From<S> for Current<S> {
    fn from(value: S) -> Current<S> {
        Current::new(value)
    }
}

impl<S> Current<S> {
    /// Creates the cell with its first value.
    pub fn new(value: S) -> Current<S> {
        Current(Arc::new(ArcSwap::from_pointee(value)))
    }

    /// Returns the present value, which later replacements do not affect.
    pub fn get(&self) -> Arc<S> {
        self.0.load_full()
    }

    /// Returns a copy of the present value.
    pub fn value(&self) -> S
    where
        S: Clone,
    {
        S::clone(&self.0.load())
    }

    /// Replaces the value.
    pub fn set(&self, value: S) {
        self.0.store(Arc::new(value));
    }

    /// Replaces the value, and returns whether the new one differs from the old one.
    pub fn update(&self, value: S) -> bool
    where
        S: PartialEq,
    {
        let value = Arc::new(value);
        self.0.swap(Arc::clone(&value)) != value
    }
}
