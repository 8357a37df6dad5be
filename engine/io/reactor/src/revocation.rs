//! The signal with which any thread ends an authenticated session.
//!
//! A revoked session starts no further command or backend request. It ends within
//! [`SESSION_GRACE`], whatever its client and its backend do.

use crate::thread::Timer;
use estafette_machine::Revocation;
use parking_lot::Mutex;
use std::future::{Future, poll_fn};
use std::pin::{Pin, pin};
use std::task::{Context, Poll, Waker};
use std::time::{Duration, SystemTime};

/// How long a revoked session waits for a backend request in progress, so that the client learns
/// the outcome of a write.
pub(crate) const REQUEST_GRACE: Duration = Duration::from_millis(750);
/// The time after which the connection of a revoked session is closed, even if its client has not
/// read the last response.
pub(crate) const SESSION_GRACE: Duration = Duration::from_millis(1250);

/// Tells the driver of one session that its login was revoked. The signal cannot be reset.
#[derive(Debug, Default)]
pub struct RevocationSignal(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    reason: Option<Revocation>,
    task: Option<Waker>,
    /// When the client last sent something.
    active: Option<SystemTime>,
}

impl RevocationSignal {
    /// Ends the session. Only the first reason is kept.
    pub fn raise(&self, reason: Revocation) {
        let mut state = self.0.lock();
        state.reason.get_or_insert(reason);
        let task = state.task.take();
        drop(state);
        task.into_iter().for_each(Waker::wake);
    }

    /// Returns the reason, once the signal has been raised.
    pub fn reason(&self) -> Option<Revocation> {
        self.0.lock().reason
    }

    /// Returns when the client last sent something, if it ever did.
    pub fn last_input(&self) -> Option<SystemTime> {
        self.0.lock().active
    }

    /// Notes that the client has sent something.
    pub(crate) fn note_input(&self) {
        self.0.lock().active = Some(SystemTime::now());
    }

    /// Whether the signal has been raised. Otherwise the task is woken when it is.
    fn poll(&self, context: &Context<'_>) -> bool {
        let mut state = self.0.lock();
        if !state.task.as_ref().is_some_and(|task| task.will_wake(context.waker())) {
            state.task = Some(context.waker().clone());
        }
        state.reason.is_some()
    }
}

/// Returns the output of `future`, or `None` if it is still pending `grace` after the signal was
/// raised. The signal causes a poll of `future`, which therefore needs no waker to observe it.
pub(crate) fn unless_revoked<F: Future>(
    signal: Option<&RevocationSignal>,
    grace: Duration,
    mut future: Pin<&mut F>,
) -> impl Future<Output = Option<F::Output>> {
    let mut timer: Option<Timer> = None;
    poll_fn(move |context| {
        let is_revoked = signal.is_some_and(|signal| signal.poll(context));
        if let Poll::Ready(output) = future.as_mut().poll(context) {
            return Poll::Ready(Some(output));
        }
        if !is_revoked {
            return Poll::Pending;
        }
        let timer = timer.get_or_insert_with(|| {
            let mut timer = Timer::new();
            timer.set(Some(grace));
            timer
        });
        pin!(timer.expired()).poll(context).map(|()| None)
    })
}
