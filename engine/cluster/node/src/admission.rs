//! Limits the work that runs on blocking threads.
//!
//! A blocking thread cannot be cancelled: it goes on when its caller is dropped, for example because
//! a client has disconnected.
//!
//! Invariant: a [`Permit`] returns to its pool only when its holder has dropped it and all work that
//! was started with it has ended. A caller that is dropped while it waits starts no work.

use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::task::{JoinError, JoinHandle};

/// A limit on one kind of blocking work. Callers are admitted in the order of their arrival.
#[derive(Debug)]
pub struct BlockingPool(Arc<Semaphore>);

/// The right to run blocking work in a [`BlockingPool`].
#[derive(Debug)]
#[must_use]
pub struct Permit(Option<Arc<OwnedSemaphorePermit>>);

impl BlockingPool {
    /// Creates a pool of `size` units, such as threads or KiB of memory.
    pub fn new(size: usize) -> BlockingPool {
        BlockingPool(Arc::new(Semaphore::new(size)))
    }

    /// Waits for one unit.
    pub async fn acquire(&self) -> Permit {
        self.acquire_many(1).await
    }

    /// Waits for `units`, which must not exceed the size of the pool.
    pub async fn acquire_many(&self, units: u32) -> Permit {
        // Only a closed semaphore fails, and this one is never closed.
        Permit(Arc::clone(&self.0).acquire_many_owned(units).await.ok().map(Arc::new))
    }

    /// Takes one unit if one is free.
    pub fn try_acquire(&self) -> Option<Permit> {
        Arc::clone(&self.0).try_acquire_owned().ok().map(|permit| Permit(Some(Arc::new(permit))))
    }

    /// Waits for one unit, and runs `work` with it on a blocking thread.
    ///
    /// # Errors
    /// [`JoinError`] if the work has panicked or the runtime is shutting down.
    pub async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, JoinError> {
        let running = self.acquire().await.run(work);
        running.await
    }
}

impl Permit {
    /// Starts `work` on a blocking thread, which shares the permit until the work ends.
    pub fn run<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> JoinHandle<T> {
        let shared = self.0.clone();
        tokio::task::spawn_blocking(move || {
            let _shared = shared;
            work()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt;

    #[tokio::test]
    async fn work_keeps_its_permit_when_its_caller_is_dropped() {
        let (pool, (finish, finished)) = (BlockingPool::new(1), std::sync::mpsc::channel());
        assert!(pool.run(move || finished.recv()).now_or_never().is_none());
        assert!(pool.try_acquire().is_none());
        finish.send(()).unwrap();
        assert_eq!(pool.run(|| 7).await.unwrap(), 7);
    }

    #[tokio::test]
    async fn a_holder_keeps_its_permit_between_steps_and_a_panic_loses_none() {
        let pool = BlockingPool::new(2);
        let permit = pool.acquire_many(2).await;
        assert!(permit.run(|| "no number".parse::<u8>().unwrap()).await.is_err());
        assert!(pool.try_acquire().is_none());
        drop(permit);
        assert!(pool.acquire_many(2).now_or_never().is_some());
    }
}
