//! Moves a future from its shared thread to a worker once it turns out to be costly (decision 140).
//!
//! A [`metered`] future is polled in place, so an ordinary message changes no thread. Code within it
//! calls [`offload`] before a step that it knows to be long, and [`pace`] between the items of a loop.
//! From the first such move on, each poll runs on a worker and takes a turn of a customer.
//!
//! Invariants:
//! - A future that waits holds neither a thread nor a turn.
//! - A future whose caller has gone is dropped when its current poll ends.
//! - Outside a metered future, [`offload`] and [`pace`] complete at once.

use super::{Claimant, Shares, Workers, block_on};
use futures_util::future::BoxFuture;
use std::cell::Cell;
use std::future::{pending, poll_fn};
use std::sync::{Arc, LazyLock};
use std::task::{Context, Poll, Wake, Waker};
use std::time::{Duration, Instant};
use tokio::runtime::Handle;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tracing::Instrument;

/// The duration of a poll after which [`pace`] ends it, on a shared thread and on a worker.
const SHARED_SLICE: Duration = Duration::from_millis(3);
const WORKER_SLICE: Duration = Duration::from_millis(10);
/// The polls that run on workers at one time.
const PLACES: Shares = Shares::new(32, 8);

static WORKERS: LazyLock<Workers> = LazyLock::new(|| Workers::new("delivery", PLACES));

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
    // A task takes the turns, because the caller may itself have to wait for one before it is polled.
    let mut stepping = JoinSet::new();
    stepping.spawn(on_workers(future, owner, first_turn).in_current_span());
    match stepping.join_next().await {
        Some(Ok(output)) => output,
        Some(Err(error)) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
        // The runtime is shutting down, and the caller is about to be dropped.
        _ => pending().await,
    }
}

/// The waker of a future that is polled on workers.
#[derive(Default)]
struct Wakeup(Notify);

impl Wake for Wakeup {
    fn wake(self: Arc<Self>) {
        self.0.notify_one();
    }
}

async fn on_workers<T: Send + 'static>(
    mut future: BoxFuture<'static, T>,
    owner: Claimant,
    mut turn: Claimant,
) -> T {
    let wakeup = Arc::new(Wakeup::default());
    loop {
        let waker = Waker::from(Arc::clone(&wakeup));
        let span = tracing::Span::current();
        let poll = move || {
            let _span = span.enter();
            // This keeps the runtime's timers from stopping during the poll.
            let polled =
                block_on(&Handle::current(), async { poll_metered(&mut future, &waker, owner, Some(turn)) });
            polled.map(|polled| (polled, future))
        };
        match WORKERS.run(turn, poll).await {
            Ok(Ok(((Poll::Ready(output), _), _))) => return output,
            Ok(Ok(((Poll::Pending, wanted), returned))) => {
                future = returned;
                turn = wanted.unwrap_or(owner);
            }
            Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
            // The runtime is shutting down, and the caller is about to be dropped.
            Ok(Err(_)) | Err(_) => return pending().await,
        }
        wakeup.0.notified().await;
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
