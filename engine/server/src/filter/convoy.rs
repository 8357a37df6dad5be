//! Messages that one thread examines go through the steps together: each step is done for all before the next, so that its code and
//! tables are fetched into the processor's caches once (`docs/decisions/029-steps-in-turn.md`).
//!
//! A step ends with [`yield_now`]. What comes while a convoy is under way waits for the next, as writes wait for the next sync.
//!
//! Must not: wait for company, or for anything but the work of its own thread.

use std::cell::RefCell;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use tokio::task::yield_now;

/// Turns that a message waits at most: more than a convoy has steps. One whose session stands still holds up nobody.
const TURNS_MAX: usize = 12;

thread_local! {
    /// The last of this thread, as long as it has a message.
    static LAST: RefCell<Weak<Convoy>> = const { RefCell::new(Weak::new()) };
}

/// See the module. A message belongs to it until it drops it.
#[derive(Default)]
pub(super) struct Convoy {
    has_left: AtomicBool,
}

impl Convoy {
    /// Returns as the next one leaves.
    pub(super) async fn join() -> Arc<Convoy> {
        for _ in 0..TURNS_MAX {
            if let Some(convoy) = LAST.with_borrow_mut(Convoy::boarding) {
                yield_now().await;
                convoy.has_left.store(true, Ordering::Relaxed);
                return convoy;
            }
            yield_now().await;
        }
        Arc::default()
    }

    /// `None`: the last is under way.
    fn boarding(last: &mut Weak<Convoy>) -> Option<Arc<Convoy>> {
        let convoy = last.upgrade().unwrap_or_default();
        *last = Arc::downgrade(&convoy);
        (!convoy.has_left.load(Ordering::Relaxed)).then_some(convoy)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::future::join_all;

    #[tokio::test]
    async fn those_that_come_meanwhile_go_together() {
        let done = RefCell::new(String::new());
        let message = async |late_turns: usize| {
            for _ in 0..late_turns {
                yield_now().await;
            }
            let _convoy = Convoy::join().await;
            for step in "abcdef".chars() {
                done.borrow_mut().push(step);
                yield_now().await;
            }
        };
        join_all([0, 2, 3, 5].map(message)).await;
        assert_eq!(done.into_inner(), "abcdefaaabbbcccdddeeefff");
    }

    #[tokio::test]
    async fn one_that_stands_still_holds_up_nobody() {
        let standing = Convoy::join().await;
        assert!(!Arc::ptr_eq(&standing, &Convoy::join().await));
    }
}
