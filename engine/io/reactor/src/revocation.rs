//! The signal with which any thread ends a session.
//!
//! A revoked session starts no further command or backend request. It ends within
//! [`SESSION_GRACE`], whatever its client and its backend do.

use crate::limiter::{Place, Standing};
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

/// The same time for a connection that gives way, whose successor is already running.
const GIVE_WAY_GRACE: Duration = Duration::from_millis(20);

/// Tells the driver of one session that its login was revoked, or that it must give way to a new
/// connection. The signal cannot be reset.
#[derive(Debug, Default)]
pub struct RevocationSignal(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    reason: Option<Revocation>,
    task: Option<Waker>,
    /// When the client last sent something.
    active: Option<SystemTime>,
    /// The limiters that may make the connection give way.
    places: Vec<Place>,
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

    /// Completes when the signal has been raised. Only one task may wait for a signal.
    pub async fn raised(&self) {
        poll_fn(|context| if self.poll(context) { Poll::Ready(()) } else { Poll::Pending }).await;
    }

    /// Says how readily the connection gives way. Returns false if it has already been chosen to.
    pub fn set_standing(&self, standing: Standing) -> bool {
        // A limiter never locks a signal while it is locked itself.
        self.0.lock().places.iter().all(|place| place.set_standing(standing))
    }

    pub(crate) fn add_place(&self, place: Place) {
        let mut state = self.0.lock();
        state.places.reserve_exact(1);
        state.places.push(place);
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
            let gives_way = signal.and_then(RevocationSignal::reason) == Some(Revocation::ServerFull);
            timer.set(Some(if gives_way { GIVE_WAY_GRACE } else { grace }));
            timer
        });
        pin!(timer.expired()).poll(context).map(|()| None)
    })
}
