//! An opaque handle to a message that the engine is spooling.

use std::any::Any;
use std::fmt;

/// The engine's state for a large message that arrives in parts.
///
/// The session receives the handle with each response and returns it with the next request, but
/// cannot inspect it. Dropping the handle discards the spooled data, so an aborted session leaves
/// nothing behind.
pub struct SpoolHandle(Box<dyn Any + Send>);

impl SpoolHandle {
    /// Wraps the engine's state.
    pub fn new<T: Any + Send>(kept: T) -> SpoolHandle {
        SpoolHandle(Box::new(kept))
    }

    /// Unwraps the state. Returns `None` if it is not a `T`.
    pub fn open<T: Any + Send>(self) -> Option<Box<T>> {
        self.0.downcast().ok()
    }
}

impl fmt::Debug for SpoolHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SpoolHandle(…)")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn open_requires_the_right_type() {
        assert_eq!(SpoolHandle::new(7_u32).open::<u32>().as_deref(), Some(&7));
        assert!(SpoolHandle::new(7_u32).open::<u64>().is_none());
    }
}
