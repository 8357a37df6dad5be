//! Runs the futures of requests on blocking threads, in their customer's share (decision 147).
//!
//! Each poll of such a future is a step on [`Workers`]. Whatever the future computes therefore delays
//! no thread of the runtime, and it may call [`yield_turn`](super::yield_turn) and
//! [`is_abandoned`](super::is_abandoned).
//!
//! Invariants:
//! - A future that waits holds no thread, no place and no turn.
//! - A future is polled and dropped only on blocking threads.
//! - The steps are started by a task of their own. A future can therefore wait for another one of the
//!   same executor, whose turn is not held up until the former is polled.

use super::blocking::Task;
use super::{Claimant, Shares, Workers};
use futures_util::future::BoxFuture;
use std::task::Poll;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::task::JoinSet;

/// The steps that run at once in one executor. Each occupies a blocking thread.
const STEPS: Shares = Shares::new(32, 8).per_account(4);

/// A future of an [`Executor`] has panicked, or the node is shutting down.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the work was interrupted")]
pub struct Interrupted;

/// Polls the futures of one service on blocking threads. Clones share their threads.
#[derive(Clone)]
pub struct Executor {
    /// No other work may use these. A future that was granted a turn on them would need a second turn to
    /// be polled, and so wait for itself.
    workers: Workers,
}

impl Executor {
    /// Creates an executor. The metrics call its pools `name` and `name-cpu`.
    pub fn new(name: &str) -> Executor {
        Executor { workers: Workers::new(name, STEPS) }
    }

    /// Runs `future` to its end in the share of `claimant`. If the caller is dropped, `future` is dropped
    /// too, once its current step has ended.
    ///
    /// A woken future may have to wait for its turn. While it waits for something else, it should
    /// therefore neither hold nor queue for a lock that all customers need.
    ///
    /// # Errors
    /// [`Interrupted`].
    pub async fn run<T: Send + 'static>(
        &self,
        claimant: Claimant,
        future: BoxFuture<'static, T>,
    ) -> Result<T, Interrupted> {
        self.run_in_shares(move || claimant, future).await
    }

    /// Like [`Executor::run`], but asks before each step in whose share it counts.
    pub(super) async fn run_in_shares<T: Send + 'static>(
        &self,
        claimant: impl Fn() -> Claimant + Send + 'static,
        future: BoxFuture<'static, T>,
    ) -> Result<T, Interrupted> {
        let (sender, receiver) = oneshot::channel();
        let work = async move {
            // The caller may have left during the last step.
            let _ = sender.send(future.await);
        };
        let _stepping = self.start(claimant, Box::pin(work));
        receiver.await.map_err(|_| Interrupted)
    }

    /// Starts the task that runs the steps. It ends when the result is dropped.
    fn start(
        &self,
        claimant: impl Fn() -> Claimant + Send + 'static,
        work: BoxFuture<'static, ()>,
    ) -> JoinSet<()> {
        let workers = self.workers.clone();
        let task = Task::new(&Handle::current(), work);
        let wakeup = task.wakeup();
        let mut rest = Rest(Some(task));
        let mut stepping = JoinSet::new();
        stepping.spawn(async move {
            while let Ok(Some(pending)) = workers.run(claimant(), move || rest.step()).await {
                rest = pending;
                wakeup.wait().await;
            }
        });
        stepping
    }
}

/// A future that has not ended. Freeing what it holds is work too, which a blocking thread does.
struct Rest(Option<Task<BoxFuture<'static, ()>>>);

impl Rest {
    /// Polls the future once, and returns it if it needs another step.
    fn step(mut self) -> Option<Rest> {
        let mut task = self.0.take()?;
        (task.poll() == Ok(Poll::Pending)).then(|| Rest(Some(task)))
    }
}

impl Drop for Rest {
    fn drop(&mut self) {
        if let Some(task) = self.0.take()
            && let Ok(runtime) = Handle::try_current()
        {
            runtime.spawn_blocking(move || drop(task));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::future::pending;
    use std::thread;

    #[tokio::test]
    async fn nested_futures_run_on_other_threads_and_a_panic_is_an_error() {
        let executor = Executor::new("test");
        let inner = executor.clone();
        let nested = async move {
            tokio::task::yield_now().await;
            let second = inner.run(Claimant::SERVER, Box::pin(async { thread::current().id() })).await;
            [thread::current().id(), second.unwrap()]
        };
        let threads = executor.run(Claimant::SERVER, Box::pin(nested)).await.unwrap();
        assert!(!threads.contains(&thread::current().id()));
        let failing = async { "no number".parse::<u8>().unwrap() };
        assert_eq!(executor.run(Claimant::SERVER, Box::pin(failing)).await, Err(Interrupted));
    }

    #[tokio::test]
    async fn waiting_futures_hold_no_place_and_end_with_their_callers() {
        let executor = Executor::new("test");
        let mut callers = JoinSet::new();
        let mut ends = Vec::new();
        for _ in 0..100 {
            let (begin, has_begun) = oneshot::channel();
            let (held, has_ended) = oneshot::channel::<()>();
            let waiting = async move {
                let _held = held;
                begin.send(()).unwrap();
                pending::<()>().await;
            };
            let executor = executor.clone();
            callers.spawn(async move { executor.run(Claimant::SERVER, Box::pin(waiting)).await });
            has_begun.await.unwrap();
            ends.push(has_ended);
        }
        drop(callers);
        for has_ended in ends {
            assert!(has_ended.await.is_err());
        }
    }
}
