//! Lets a blocking thread wait for a future while the runtime may shut down.
//!
//! A runtime stops its timers before it waits for its blocking threads, and a timer panics if it is
//! polled after that. The runtime drops all tasks first, which a sentinel task turns into a signal.
//!
//! Invariant: a poll of the future begins only while the sentinel exists.

use super::while_idle;
use parking_lot::Mutex;
use std::future::pending;
use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::Notify;
use tokio::task::AbortHandle;

/// How long a shutdown waits for a poll in progress. That poll may itself wait for a task which the
/// runtime has yet to drop.
const POLL_TIMEOUT: Duration = Duration::from_secs(5);

/// The runtime shut down before the future had completed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the node is shutting down")]
pub struct ShuttingDown;

impl From<ShuttingDown> for io::Error {
    fn from(error: ShuttingDown) -> io::Error {
        io::Error::other(error)
    }
}

/// Tells the owner of a [`Task`] when to poll it again.
pub(super) struct Wakeup {
    notify: Notify,
    /// Whether the sentinel exists.
    is_running: AtomicBool,
    /// Locked during a poll.
    polling: Mutex<()>,
}

impl Wakeup {
    /// Waits until the future has been woken since the last call, or the runtime shuts down.
    pub(super) async fn wait(&self) {
        self.notify.notified().await;
    }
}

impl Wake for Wakeup {
    fn wake(self: Arc<Self>) {
        self.notify.notify_one();
    }
}

/// Clears its flag when it is dropped. That waits for a poll in progress, and so delays the shutdown.
struct Sentinel(Arc<Wakeup>);

impl Drop for Sentinel {
    fn drop(&mut self) {
        self.0.is_running.store(false, Ordering::SeqCst);
        self.0.notify.notify_one();
        drop(self.0.polling.try_lock_for(POLL_TIMEOUT));
    }
}

/// A future that blocking threads poll.
pub(super) struct Task<F> {
    future: F,
    wakeup: Arc<Wakeup>,
    sentinel: AbortHandle,
}

impl<F: Future + Unpin> Task<F> {
    pub(super) fn new(runtime: &Handle, future: F) -> Task<F> {
        let is_running = AtomicBool::new(true);
        let wakeup = Arc::new(Wakeup { notify: Notify::new(), is_running, polling: Mutex::new(()) });
        let sentinel = Sentinel(Arc::clone(&wakeup));
        let sentinel = runtime.spawn(async move {
            let _sentinel = sentinel;
            pending::<()>().await;
        });
        Task { future, wakeup, sentinel: sentinel.abort_handle() }
    }

    pub(super) fn wakeup(&self) -> Arc<Wakeup> {
        Arc::clone(&self.wakeup)
    }

    /// Polls the future once, on the calling thread, which must have entered the runtime.
    pub(super) fn poll(&mut self) -> Result<Poll<F::Output>, ShuttingDown> {
        let _polling = self.wakeup.polling.lock();
        if !self.wakeup.is_running.load(Ordering::SeqCst) {
            return Err(ShuttingDown);
        }
        let waker = Waker::from(Arc::clone(&self.wakeup));
        Ok(Pin::new(&mut self.future).poll(&mut Context::from_waker(&waker)))
    }
}

impl<F> Drop for Task<F> {
    fn drop(&mut self) {
        self.sentinel.abort();
    }
}

/// Runs a future on the calling thread, which must be a blocking one. Unlike a task, the future may
/// borrow from its caller. On a worker, the future computes in the worker's turn, and the turn is given
/// up while the future waits.
///
/// # Errors
/// [`ShuttingDown`] if the runtime stops first. The future is then dropped, like a cancelled task.
pub fn block_on<T>(runtime: &Handle, future: impl Future<Output = T>) -> Result<T, ShuttingDown> {
    let _entered = runtime.enter();
    let future = pin!(future);
    let mut task = Task::new(runtime, future);
    loop {
        if let Poll::Ready(output) = task.poll()? {
            return Ok(output);
        }
        while_idle(|| runtime.block_on(task.wakeup.wait()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc;
    use tokio::time::sleep;

    #[test]
    fn a_shutdown_ends_a_wait_and_refuses_later_ones() {
        let runtime = tokio::runtime::Builder::new_multi_thread().enable_time().build().unwrap();
        let handle = runtime.handle().clone();
        let (begin, has_begun) = mpsc::channel();
        let waiter = std::thread::spawn(move || {
            let wait = |duration| {
                block_on(&handle, async {
                    begin.send(()).unwrap();
                    sleep(duration).await;
                })
            };
            [Duration::from_millis(1), Duration::from_secs(60), Duration::from_secs(60)].map(wait)
        });
        assert_eq!(has_begun.iter().take(2).count(), 2);
        drop(runtime);
        assert_eq!(waiter.join().unwrap(), [Ok(()), Err(ShuttingDown), Err(ShuttingDown)]);
    }
}
