//! Lets a blocking thread wait for a future while the runtime may shut down.
//!
//! A runtime stops its timers before it waits for its blocking threads, and a timer panics if it is
//! polled after that. The runtime drops all tasks first, which a sentinel task turns into a signal.
//!
//! Invariant: the future is polled only while the sentinel exists.

use parking_lot::Mutex;
use std::future::{pending, poll_fn};
use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::Poll;
use tokio::runtime::Handle;

/// The runtime shut down before the future had completed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the node is shutting down")]
pub struct ShuttingDown;

impl From<ShuttingDown> for io::Error {
    fn from(error: ShuttingDown) -> io::Error {
        io::Error::other(error)
    }
}

/// Clears its flag when it is dropped. That waits for a poll in progress, and so delays the shutdown.
struct Sentinel(Arc<Mutex<bool>>);

impl Drop for Sentinel {
    fn drop(&mut self) {
        *self.0.lock() = false;
    }
}

/// Runs a future on the calling thread, which must be a blocking one. Unlike a task, the future may
/// borrow from its caller.
///
/// # Errors
/// [`ShuttingDown`] if the runtime stops first. The future is then dropped, like a cancelled task.
pub fn block_on<T>(runtime: &Handle, future: impl Future<Output = T>) -> Result<T, ShuttingDown> {
    let flag = Arc::new(Mutex::new(true));
    let sentinel = Sentinel(Arc::clone(&flag));
    let mut task = runtime.spawn(async move {
        let _sentinel = sentinel;
        pending::<()>().await;
    });
    let mut future = pin!(future);
    let result = runtime.block_on(poll_fn(|context| {
        let is_running = flag.lock();
        if !*is_running || Pin::new(&mut task).poll(context).is_ready() {
            return Poll::Ready(Err(ShuttingDown));
        }
        future.as_mut().poll(context).map(Ok)
    }));
    task.abort();
    result
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc;
    use std::time::Duration;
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
