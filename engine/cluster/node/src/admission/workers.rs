//! Blocking threads that take turns on their customer's share of the processors.
//!
//! Work holds a place from its start to its end, but a turn only while it computes. It gives the turn
//! up with [`while_idle`] and [`yield_turn`], which do nothing on other threads. Neither should be
//! called under a lock. Long work that changes nothing ends early if it [`is_abandoned`].

use super::{Busy, Claimant, Permit, Pool, Shares};
use std::cell::RefCell;
use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::task::{Context, Wake, Waker};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};
use tokio::task::JoinError;

/// The time after which [`yield_turn`] lets waiting work run.
const TIME_SLICE: Duration = Duration::from_millis(10);
/// The interval at which work that had to wait for its turn offers its processor to other threads. A
/// short request would otherwise wait for the end of the kernel's time slice, which takes milliseconds.
const OFFER_INTERVAL: Duration = Duration::from_micros(250);
/// How long started work waits for its next turn. It then runs one slice without, because the holder
/// of the turn may need something that it has.
const RESUME_TIMEOUT: Duration = Duration::from_secs(5);

thread_local! {
    static TURN: RefCell<Option<Turn>> = const { RefCell::new(None) };
    /// Refers to a value in the future that waits for this thread's work.
    static CALLER: RefCell<Option<Weak<()>>> = const { RefCell::new(None) };
}

struct Turn {
    permit: Permit,
    began: Instant,
    offered: Instant,
}

impl Turn {
    fn begin(permit: Permit) {
        let now = Instant::now();
        TURN.set(Some(Turn { permit, began: now, offered: now }));
    }

    /// Offers the processor if that is due, and returns whether the time slice is used up.
    fn tick(&mut self) -> bool {
        let now = Instant::now();
        if self.permit.0.ticket.is_some() && now.duration_since(self.offered) >= OFFER_INTERVAL {
            thread::yield_now();
            self.offered = Instant::now();
        }
        now.duration_since(self.began) >= TIME_SLICE
    }
}

/// Ends the turn of this thread when it is dropped, also after a panic.
struct EndOfTurn;

impl Drop for EndOfTurn {
    fn drop(&mut self) {
        TURN.set(None);
        CALLER.set(None);
    }
}

/// The number of processors on which one customer may compute in one pool.
pub fn processor_share() -> usize {
    Shares::of_processors(thread::available_parallelism().map_or(1, usize::from)).customer
}

/// The blocking threads of one service. Clones refer to the same threads.
#[derive(Clone)]
pub struct Workers {
    places: Pool,
    turns: Pool,
}

/// A place among [`Workers`], for work of one or more steps.
#[must_use]
pub struct Worker {
    place: Permit,
    turns: Pool,
}

impl Workers {
    /// Creates workers with so many `places`. The metrics call their pools `name` and `name-cpu`.
    pub fn new(name: &str, places: Shares) -> Workers {
        let turns = Pool::new(&format!("{name}-cpu"), Shares::new(places.total, processor_share()));
        Workers { places: Pool::new(name, places), turns }
    }

    /// Waits for a place.
    pub async fn admit(&self, claimant: Claimant) -> Worker {
        Worker { place: self.places.acquire(claimant).await, turns: self.turns.clone() }
    }

    /// Takes a place without waiting.
    ///
    /// # Errors
    /// The limit that has been reached.
    pub fn try_admit(&self, claimant: Claimant) -> Result<Worker, Busy> {
        Ok(Worker { place: self.places.try_acquire(claimant, 1)?, turns: self.turns.clone() })
    }

    /// Waits for a place and a turn, and runs `work` on a blocking thread.
    ///
    /// # Errors
    /// [`JoinError`] if the work has panicked or the runtime is shutting down.
    pub async fn run<T: Send + 'static>(
        &self,
        claimant: Claimant,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, JoinError> {
        self.admit(claimant).await.run(work).await
    }

    /// Holds a place and a turn while `work` waits for a short task on another thread. Both are free once
    /// `work` has ended, even if it has given up that task, such as a write to a stalled disk.
    pub async fn await_in_turn<T>(&self, claimant: Claimant, work: impl Future<Output = T>) -> T {
        let _place = self.places.acquire(claimant).await;
        let _turn = self.turns.acquire(claimant).await;
        work.await
    }
}

impl Worker {
    /// Waits for a turn, and runs `work` on a blocking thread, which shares the place until it ends.
    ///
    /// # Errors
    /// [`JoinError`] if the work has panicked or the runtime is shutting down.
    pub async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, JoinError> {
        let permit = self.turns.acquire(self.place.0.claimant).await;
        let waiting = Arc::new(());
        let caller = Arc::downgrade(&waiting);
        let running = self.place.run(move || {
            let _end = EndOfTurn;
            CALLER.set(Some(caller));
            Turn::begin(permit);
            work()
        });
        running.await
    }
}

struct Unpark(Thread);

impl Wake for Unpark {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}

/// Blocks until the claimant has a turn. It uses no timer of the runtime, which may be stopping.
fn resume(turns: &Pool, claimant: Claimant) -> Permit {
    let (permit, granted) = turns.claim(claimant, 1);
    let Some(mut granted) = granted else { return permit };
    let waker = Waker::from(Arc::new(Unpark(thread::current())));
    let began = Instant::now();
    while Pin::new(&mut granted).poll(&mut Context::from_waker(&waker)).is_pending() {
        match RESUME_TIMEOUT.checked_sub(began.elapsed()) {
            Some(rest) => thread::park_timeout(rest),
            None => return turns.empty_permit(claimant),
        }
    }
    permit
}

/// Gives up this thread's turn while `wait` blocks on a commit, another node or a client.
pub fn while_idle<T>(wait: impl FnOnce() -> T) -> T {
    let owner = TURN.take().map(|turn| (turn.permit.0.pool.clone(), turn.permit.0.claimant));
    let result = wait();
    if let Some((turns, claimant)) = owner {
        let permit = resume(&turns, claimant);
        Turn::begin(permit);
    }
    result
}

/// Lets the customer's other work run, if this thread has used up its time slice. Long work calls it
/// between its items.
pub fn yield_turn() {
    if TURN.with_borrow_mut(|turn| turn.as_mut().is_some_and(Turn::tick)) {
        while_idle(|| ());
    }
}

/// Whether this is a worker's thread whose caller has dropped its future, so that nobody will see the
/// result. Long work tests this beside [`yield_turn`].
pub fn is_abandoned() -> bool {
    CALLER.with_borrow(|caller| caller.as_ref().is_some_and(|caller| caller.strong_count() == 0))
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt;
    use std::sync::mpsc;

    #[tokio::test]
    async fn work_learns_that_its_caller_has_gone() {
        let workers = Workers::new("test", Shares::new(4, 4));
        assert!(!workers.run(Claimant::SERVER, is_abandoned).await.unwrap());
        let (proceed, may_proceed) = mpsc::channel::<()>();
        let (report, reported) = mpsc::channel();
        let work = move || may_proceed.recv().map(|()| report.send(is_abandoned()));
        assert!(workers.run(Claimant::SERVER, work).now_or_never().is_none());
        proceed.send(()).unwrap();
        assert_eq!(reported.recv(), Ok(true));
        assert!(!is_abandoned());
    }

    #[tokio::test]
    async fn waiting_yielding_and_panicking_free_the_only_turn() {
        let places = Pool::new("test", Shares::new(4, 4));
        let turns = Pool::new("test", Shares::new(4, 1));
        let workers = Workers { places, turns };
        assert!(workers.run(Claimant::SERVER, || "no number".parse::<u8>().unwrap()).await.is_err());
        for is_computing in [true, false] {
            let (finish, finished) = mpsc::channel::<()>();
            let work = move || {
                while is_computing && finished.try_recv() == Err(mpsc::TryRecvError::Empty) {
                    yield_turn();
                }
                while_idle(|| finished.recv())
            };
            let mut long = Box::pin(workers.run(Claimant::SERVER, work));
            assert!(long.as_mut().now_or_never().is_none());
            workers.run(Claimant::SERVER, move || drop(finish)).await.unwrap();
            assert!(long.await.is_ok());
        }
        assert_eq!((workers.places.held(), workers.turns.held()), (0, 0));
    }
}
