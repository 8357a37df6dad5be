//! Moves a future from its shared thread to a worker once it turns out to be costly (decision 140).
//!
//! A [`metered`] future is polled in place, so an ordinary message changes no thread. Code within it
//! calls [`offload`] before a step that it knows to be long, and [`pace`] between the items of a loop.
//! From the first such move on, each poll is a step of an [`Executor`], in the share of a customer.
//!
//! Invariants:
//! - A future that waits holds neither a thread nor a turn.
//! - A future whose caller has gone is dropped when its current poll ends.
//! - Outside a metered future, [`offload`] and [`pace`] complete at once.

use super::{Claimant, Executor, Interrupted};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use std::cell::Cell;
use std::future::{pending, poll_fn};
use std::panic::{AssertUnwindSafe, resume_unwind};
use std::sync::{Arc, LazyLock};
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};
use tracing::Instrument;

/// The duration of a poll after which [`pace`] ends it, on a shared thread and on a worker.
const SHARED_SLICE: Duration = Duration::from_millis(3);
const WORKER_SLICE: Duration = Duration::from_millis(10);

static EXECUTOR: LazyLock<Executor> = LazyLock::new(|| Executor::new("delivery"));

thread_local! {
    static METER: Cell<Option<Meter>> = const { Cell::new(None) };
}

/// The state of the poll that is going on.
#[derive(Clone, Copy)]
struct Meter {
    /// For whom the future works, unless it names somebody else for a step.
    owner: Claimant,
    /// Whose turn the poll has; `None` on a shared thread.
    turn: Option<Claimant>,
    ends_at: Instant,
    /// Whose turn the next poll is to take.
    wanted: Option<Claimant>,
}

impl Meter {
    fn is_used_up(&self) -> bool {
        Instant::now() >= self.ends_at
    }
}

/// Removes the meter when it is dropped, also after a panic.
struct EndOfPoll;

impl Drop for EndOfPoll {
    fn drop(&mut self) {
        METER.set(None);
    }
}

/// Polls a future once. Also returns the turn that it has asked for.
fn poll_metered<T>(
    future: &mut BoxFuture<'static, T>,
    waker: &Waker,
    owner: Claimant,
    turn: Option<Claimant>,
) -> (Poll<T>, Option<Claimant>) {
    let slice = if turn.is_some() { WORKER_SLICE } else { SHARED_SLICE };
    METER.set(Some(Meter { owner, turn, ends_at: Instant::now() + slice, wanted: None }));
    let _end = EndOfPoll;
    let polled = future.as_mut().poll(&mut Context::from_waker(waker));
    (polled, METER.get().and_then(|meter| meter.wanted))
}

/// Awaits `future`, whose costly steps count in the share of `owner`. Within another metered future, it
/// becomes a part of that one.
pub async fn metered<T: Send + 'static>(owner: Claimant, mut future: BoxFuture<'static, T>) -> T {
    if METER.get().is_some() {
        return future.await;
    }
    let in_place = poll_fn(|context| match poll_metered(&mut future, context.waker(), owner, None) {
        (Poll::Ready(output), _) => Poll::Ready(Ok(output)),
        (Poll::Pending, Some(wanted)) => Poll::Ready(Err(wanted)),
        (Poll::Pending, None) => Poll::Pending,
    });
    let first_turn = match in_place.await {
        Ok(output) => return output,
        Err(wanted) => wanted,
    };
    on_workers(future, owner, first_turn).await
}

async fn on_workers<T: Send + 'static>(
    mut future: BoxFuture<'static, T>,
    owner: Claimant,
    first_turn: Claimant,
) -> T {
    let next_turn = Arc::new(Mutex::new(first_turn));
    let shared_turn = Arc::clone(&next_turn);
    let polls = poll_fn(move |context| {
        let turn = *shared_turn.lock();
        let (polled, wanted) = poll_metered(&mut future, context.waker(), owner, Some(turn));
        *shared_turn.lock() = wanted.unwrap_or(owner);
        polled
    });
    // The caller sees a panic, as it would if the future had stayed on its thread.
    let work = AssertUnwindSafe(polls.in_current_span()).catch_unwind();
    match EXECUTOR.run_in_shares(move || *next_turn.lock(), Box::pin(work)).await {
        Ok(Ok(output)) => output,
        Ok(Err(panic)) => resume_unwind(panic),
        // The runtime is shutting down, and the caller is about to be dropped.
        Err(Interrupted) => pending().await,
    }
}

/// Ends the current poll if `choose` names a claimant, whose turn the next poll then takes.
fn move_on(choose: impl FnOnce(&Meter) -> Option<Claimant> + Send) -> impl Future<Output = ()> + Send {
    let mut choose = Some(choose);
    poll_fn(move |context| {
        let Some((choose, meter)) = choose.take().zip(METER.get()) else { return Poll::Ready(()) };
        let Some(wanted) = choose(&meter) else { return Poll::Ready(()) };
        METER.set(Some(Meter { wanted: Some(wanted), ..meter }));
        context.waker().wake_by_ref();
        Poll::Pending
    })
}

/// Goes on with a new turn on a worker if the current poll has lasted for some milliseconds.
pub fn pace() -> impl Future<Output = ()> + Send {
    move_on(|meter| meter.is_used_up().then_some(meter.owner))
}

/// Goes on with a turn of the future's owner on a worker.
pub fn offload() -> impl Future<Output = ()> + Send {
    move_on(|meter| (meter.turn != Some(meter.owner) || meter.is_used_up()).then_some(meter.owner))
}

/// Goes on with a turn of `claimant` on a worker. The turn lasts until the future waits or is paced.
pub fn offload_for(claimant: Claimant) -> impl Future<Output = ()> + Send {
    move_on(move |meter| (meter.turn != Some(claimant) || meter.is_used_up()).then_some(claimant))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::thread;

    #[tokio::test]
    async fn a_future_leaves_its_thread_only_when_it_asks_and_can_still_wait() {
        let home = thread::current().id();
        offload().await;
        let work = async move {
            tokio::task::yield_now().await;
            assert_eq!(thread::current().id(), home);
            metered(Claimant::SERVER, Box::pin(offload_for(Claimant::UNRESTRICTED))).await;
            assert!(METER.get().unwrap().turn == Some(Claimant::UNRESTRICTED));
            tokio::time::sleep(Duration::from_millis(20)).await;
            thread::current().id()
        };
        assert_ne!(metered(Claimant::SERVER, Box::pin(work)).await, home);
    }

    #[tokio::test]
    async fn a_panic_on_a_worker_reaches_the_caller() {
        let failing = async {
            offload().await;
            "no number".parse::<u8>().unwrap()
        };
        assert!(tokio::spawn(metered(Claimant::SERVER, Box::pin(failing))).await.unwrap_err().is_panic());
    }

    #[tokio::test]
    async fn a_waiting_future_ends_with_its_caller() {
        let (begin, has_begun) = tokio::sync::oneshot::channel();
        let (held, has_ended) = tokio::sync::oneshot::channel::<()>();
        let waiting = async move {
            let _held = held;
            offload().await;
            begin.send(()).unwrap();
            pending::<()>().await;
        };
        let caller = tokio::spawn(metered(Claimant::SERVER, Box::pin(waiting)));
        has_begun.await.unwrap();
        caller.abort();
        assert!(has_ended.await.is_err());
    }

    #[tokio::test]
    async fn a_long_loop_is_moved() {
        let home = thread::current().id();
        let work = async {
            thread::sleep(SHARED_SLICE);
            pace().await;
            thread::current().id()
        };
        assert_ne!(metered(Claimant::SERVER, Box::pin(work)).await, home);
    }
}
