//! The inbox through which other threads wake tasks of a session thread, send it jobs, or stop it.
//!
//! A sleeping thread is woken by one write to its eventfd, however many senders there are. No
//! wake-up is lost, because the `sleeping` flag is under the same lock as the inbox. The thread
//! sets the flag only if the inbox is empty, and the next sender clears it and writes to the
//! eventfd.

use super::eventfd::EventFd;
#[cfg(feature = "loom")]
use loom::sync::{Mutex, MutexGuard};
use std::os::fd::BorrowedFd;
#[cfg(not(feature = "loom"))]
use std::sync::{Mutex, MutexGuard, PoisonError};

/// A closure that runs on the session thread.
pub(super) type Job = Box<dyn FnOnce() + Send>;

/// The pending requests to a session thread.
#[derive(Default)]
pub(super) struct Inbox {
    pub(super) woken: Vec<usize>,
    pub(super) jobs: Vec<Job>,
    pub(super) stop: bool,
    sleeping: bool,
}

pub(crate) struct Remote {
    inbox: Mutex<Inbox>,
    eventfd: EventFd,
}

impl Remote {
    pub(super) fn new() -> std::io::Result<Remote> {
        Ok(Remote { inbox: Mutex::new(Inbox::default()), eventfd: EventFd::new()? })
    }

    /// Schedules a task.
    pub(super) fn wake(&self, key: usize) {
        self.post(|inbox| inbox.woken.push(key));
    }

    /// Runs a job on the thread.
    pub(super) fn run(&self, job: Job) {
        self.post(|inbox| inbox.jobs.push(job));
    }

    /// Ends the thread's loop.
    pub(super) fn stop(&self) {
        self.post(|inbox| inbox.stop = true);
    }

    fn post(&self, update: impl FnOnce(&mut Inbox)) {
        let mut inbox = self.inbox();
        update(&mut inbox);
        let sleeping = std::mem::take(&mut inbox.sleeping);
        drop(inbox);
        if sleeping {
            self.eventfd.notify();
        }
    }

    /// Empties the inbox, and marks the thread as awake.
    pub(super) fn take(&self) -> Inbox {
        std::mem::take(&mut *self.inbox())
    }

    /// Marks the thread as sleeping and returns true, unless the inbox has work.
    pub(super) fn may_sleep(&self) -> bool {
        let mut inbox = self.inbox();
        inbox.sleeping = inbox.woken.is_empty() && inbox.jobs.is_empty() && !inbox.stop;
        inbox.sleeping
    }

    /// Returns the eventfd that signals each wake-up.
    pub(super) fn eventfd(&self) -> BorrowedFd<'_> {
        self.eventfd.fd()
    }

    #[cfg(not(feature = "loom"))]
    fn inbox(&self) -> MutexGuard<'_, Inbox> {
        // Every update leaves the inbox consistent, so poisoning can be ignored.
        self.inbox.lock().unwrap_or_else(PoisonError::into_inner)
    }

    #[cfg(feature = "loom")]
    fn inbox(&self) -> MutexGuard<'_, Inbox> {
        self.inbox.lock().unwrap_or_else(|_| unreachable!("no model panics with it"))
    }
}

/// Loom explores all interleavings of the senders and the session thread.
#[cfg(all(test, feature = "loom"))]
mod tests {
    use super::*;
    use loom::sync::Arc;
    use loom::thread;

    /// Sleeps until `count` wake-ups have arrived. Loom reports a lost wake-up as a deadlock.
    fn receive(remote: &Remote, count: usize) -> Vec<usize> {
        let mut received = Vec::new();
        while received.len() < count {
            received.append(&mut remote.take().woken);
            if received.len() < count && remote.may_sleep() {
                remote.eventfd.wait();
            }
        }
        received
    }

    #[test]
    fn no_wake_up_is_lost() {
        loom::model(|| {
            let remote = Arc::new(Remote::new().unwrap());
            let callers: Vec<_> = (1..=2)
                .map(|key| {
                    let remote = Arc::clone(&remote);
                    thread::spawn(move || remote.wake(key))
                })
                .collect();
            let mut received = receive(&remote, 2);
            received.sort_unstable();
            assert_eq!(received, [1, 2]);
            callers.into_iter().for_each(|caller| caller.join().unwrap());
        });
    }

    #[test]
    fn repeated_wake_ups_arrive_in_order() {
        loom::model(|| {
            let remote = Arc::new(Remote::new().unwrap());
            let caller = {
                let remote = Arc::clone(&remote);
                thread::spawn(move || (1..=3).for_each(|key| remote.wake(key)))
            };
            assert_eq!(receive(&remote, 3), [1, 2, 3]);
            caller.join().unwrap();
        });
    }
}
