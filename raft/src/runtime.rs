//! openraft's Tokio runtime, with the timers of all groups aligned to save wake-ups.
//!
//! Each group has a timer for its next heartbeat or election. With hundreds of groups, these wake-ups
//! and the separate heartbeat packets are most of the idle cost. Here the timers fire only at ticks,
//! which come twice per heartbeat interval and are the same for all groups, so their heartbeats are
//! also sent together. The other periodic timers of a node count from the same [origin](tick_origin).
//!
//! A timer fires at most a few microseconds early, and at most half a heartbeat interval late. Very
//! short timers are not delayed.

use std::future::Future;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use openraft::{AsyncRuntime, Instant as _, OptionalSend, TokioInstant};
use tokio::time::Instant;

#[allow(deprecated)] // The same type as in `openraft-rt-tokio`, without one more dependency.
type Tokio = openraft::impls::TokioRuntime;

/// The ticks per heartbeat interval.
const TICKS_PER_HEARTBEAT: u32 = 2;
/// Timers up to this length are not aligned.
const NEAR: Duration = Duration::from_millis(1);
/// Sleeps up to this length end immediately, because Tokio would round them up to a millisecond.
/// openraft sleeps for a microsecond between closely spaced flush notifications.
const IMMEDIATE: Duration = Duration::from_micros(50);
/// A deadline this far in the past has certainly expired for Tokio's timer, which is coarse and may
/// lag.
const PAST: Duration = Duration::from_secs(1);

/// The origin of the aligned ticks.
static FIRST: OnceLock<Instant> = OnceLock::new();
/// The tick period in milliseconds.
static PERIOD_MS: AtomicU64 = AtomicU64::new(u64::MAX);

/// Enables tick alignment for the whole process, based on the shortest heartbeat interval of any
/// node. Simulations must not call this, because each run has its own clock.
pub(crate) fn align_ticks(heartbeat_ms: u64) {
    PERIOD_MS.fetch_min((heartbeat_ms / u64::from(TICKS_PER_HEARTBEAT)).max(1), Ordering::Relaxed);
    FIRST.get_or_init(Instant::now);
}

/// Returns the instant from which the ticks of all groups count. A periodic timer that counts from it
/// shares its wake-ups with them (decision 153).
///
/// Before a node has started, and in a simulation, it is the present instant.
#[must_use]
pub fn tick_origin() -> Instant {
    FIRST.get().copied().unwrap_or_else(Instant::now)
}

/// Tokio's runtime with an aligned `timeout_at`.
#[derive(Debug)]
pub(crate) struct Runtime(Tokio);

/// Returns the first tick at or after `due`.
fn aligned_tick(period: Duration, first: Instant, due: Instant) -> Option<Instant> {
    let periods = due.saturating_duration_since(first).as_nanos().div_ceil(period.as_nanos().max(1));
    Some(first + period.checked_mul(u32::try_from(periods).ok()?)?)
}

/// Converts openraft's type of instant. A past instant becomes the present one.
fn tokio_instant(instant: TokioInstant) -> Instant {
    let ahead = instant.saturating_duration_since(TokioInstant::now());
    Instant::now() + ahead
}

/// Returns the tick at which a timer for `deadline` fires, or `None` if it keeps its deadline.
fn tick_for(deadline: Instant) -> Option<Instant> {
    // A simulation has no ticks.
    let first = FIRST.get()?;
    if deadline <= Instant::now() + NEAR {
        return None;
    }
    aligned_tick(Duration::from_millis(PERIOD_MS.load(Ordering::Relaxed)), *first, deadline)
}

impl AsyncRuntime for Runtime {
    type JoinError = <Tokio as AsyncRuntime>::JoinError;
    type JoinHandle<T: OptionalSend + 'static> = <Tokio as AsyncRuntime>::JoinHandle<T>;
    type Sleep = <Tokio as AsyncRuntime>::Sleep;
    type Instant = TokioInstant;
    type TimeoutError = <Tokio as AsyncRuntime>::TimeoutError;
    type Timeout<R, T: Future<Output = R> + OptionalSend> = <Tokio as AsyncRuntime>::Timeout<R, T>;
    type ThreadLocalRng = <Tokio as AsyncRuntime>::ThreadLocalRng;
    type Mpsc = <Tokio as AsyncRuntime>::Mpsc;
    type Watch = <Tokio as AsyncRuntime>::Watch;
    type Oneshot = <Tokio as AsyncRuntime>::Oneshot;
    type Mutex<T: OptionalSend + 'static> = <Tokio as AsyncRuntime>::Mutex<T>;

    fn spawn<T>(future: T) -> Self::JoinHandle<T::Output>
    where
        T: Future + OptionalSend + 'static,
        T::Output: OptionalSend + 'static,
    {
        crate::spawn(future)
    }

    fn sleep(duration: Duration) -> Self::Sleep {
        Tokio::sleep(duration)
    }

    fn sleep_until(deadline: TokioInstant) -> Self::Sleep {
        let now = Instant::now();
        // A simulated timer must not fire early, because its clock advances only while all tasks wait.
        let is_immediate = FIRST.get().is_some() && tokio_instant(deadline) <= now + IMMEDIATE;
        match now.checked_sub(PAST) {
            Some(past) if is_immediate => tokio::time::sleep_until(past),
            _ => Tokio::sleep_until(deadline),
        }
    }

    fn timeout<R, F: Future<Output = R> + OptionalSend>(
        duration: Duration,
        future: F,
    ) -> Self::Timeout<R, F> {
        Tokio::timeout(duration, future)
    }

    /// Aligns the deadline. openraft waits this way for the next heartbeat or election, and for the
    /// time limits of reads and leadership transfers.
    fn timeout_at<R, F: Future<Output = R> + OptionalSend>(
        deadline: TokioInstant,
        future: F,
    ) -> Self::Timeout<R, F> {
        match tick_for(tokio_instant(deadline)) {
            Some(tick) => tokio::time::timeout_at(tick, future),
            None => Tokio::timeout_at(deadline, future),
        }
    }

    fn is_panic(join_error: &Self::JoinError) -> bool {
        Tokio::is_panic(join_error)
    }

    fn thread_rng() -> Self::ThreadLocalRng {
        Tokio::thread_rng()
    }

    fn new(threads: usize) -> Self {
        Runtime(Tokio::new(threads))
    }

    fn block_on<F, T>(&mut self, future: F) -> T
    where
        F: Future<Output = T>,
    {
        self.0.block_on(future)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tick_is_aligned_to_the_origin() {
        let first = Instant::now();
        let period = Duration::from_millis(250);
        let at = |ms| first + Duration::from_millis(ms);
        for (due, tick) in [(1, 250), (250, 250), (251, 500)] {
            assert_eq!(aligned_tick(period, first, at(due)), Some(at(tick)), "{due} ms");
        }
        let years = 40 * 365 * 24 * 3600 * 1000;
        assert_eq!(aligned_tick(period, first, at(years)), None);
    }

    #[tokio::test]
    async fn a_microsecond_timer_fires_immediately() {
        align_ticks(100);
        let due = TokioInstant::now() + Duration::from_micros(1);
        assert!(futures_util::FutureExt::now_or_never(Runtime::sleep_until(due)).is_some());
    }

    /// The requested timers are ten times shorter than the period.
    #[tokio::test]
    async fn a_repeating_timer_fires_once_per_period() {
        align_ticks(100);
        let period = Duration::from_millis(PERIOD_MS.load(Ordering::Relaxed));
        let begun = Instant::now();
        for _ in 0..5 {
            let due = TokioInstant::now() + Duration::from_millis(5);
            Runtime::timeout_at(due, std::future::pending::<()>()).await.unwrap_err();
        }
        assert!(begun.elapsed() >= period * 4);
        assert_eq!(tick_for(Instant::now() + NEAR), None, "a short timer is not delayed");
    }
}
