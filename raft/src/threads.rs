//! Keeps the tasks of Raft on threads of their own, and long work off those threads (decision 140).
//!
//! openraft spawns its tasks through a function without arguments, so the choice of threads holds for
//! the whole process. Without that choice, as in tests and in the simulator, tasks run on the caller's
//! runtime, and nothing leaves its thread.

use std::future::poll_fn;
use std::sync::OnceLock;

use tokio::runtime::Handle;
use tokio::task::{JoinHandle, JoinSet};

use crate::types::{Entry, Payload};

/// The number of bytes from which copying entries is long work.
pub(crate) const LONG_COPY_BYTES: usize = 1 << 20;

static THREADS: OnceLock<Threads> = OnceLock::new();

/// The threads of all Raft groups of the process.
#[derive(Debug)]
pub struct Threads {
    /// A runtime of the multi-threaded kind, on which no request of a user runs.
    pub runtime: Handle,
    /// Is called before each poll of a task.
    pub on_poll: fn(),
    /// Is called before a thread hands its other tasks to another thread, in order to do long work.
    pub on_step_aside: fn(),
}

impl Threads {
    /// Makes these the threads of all tasks that are spawned from now on. Only the first call has an effect.
    pub fn dedicate(self) {
        let _ = THREADS.set(self);
    }
}

/// Spawns a task on the dedicated [`Threads`], or else on the current runtime.
pub fn spawn<F>(future: F) -> JoinHandle<F::Output>
where
    F: Future + Send + 'static,
    F::Output: Send + 'static,
{
    runtime().spawn(marked(future))
}

/// Like [`spawn`], for a task that ends when the returned set is dropped.
pub(crate) fn spawn_scoped<F>(future: F) -> JoinSet<F::Output>
where
    F: Future + Send + 'static,
    F::Output: Send + 'static,
{
    let mut task = JoinSet::new();
    task.spawn_on(marked(future), &runtime());
    task
}

fn runtime() -> Handle {
    THREADS.get().map_or_else(Handle::current, |threads| threads.runtime.clone())
}

/// Makes `future` call [`Threads::on_poll`].
fn marked<F: Future>(future: F) -> impl Future<Output = F::Output> {
    let mut future = Box::pin(future);
    poll_fn(move |context| {
        if let Some(threads) = THREADS.get() {
            (threads.on_poll)();
        }
        future.as_mut().poll(context)
    })
}

/// Whether encoding these entries is long work.
pub(crate) fn is_long_copy(entries: &[Entry]) -> bool {
    let bytes = |entry: &Entry| match &entry.payload {
        Payload::Normal(data) => data.commands.bytes(),
        Payload::Blank | Payload::Membership(_) => 0,
    };
    entries.iter().map(bytes).sum::<usize>() >= LONG_COPY_BYTES
}

/// Runs `work` in place. If it `is_long`, another thread takes over all other tasks first, so that
/// heartbeats and the other groups go on.
pub(crate) fn aside_if<T>(is_long: bool, work: impl FnOnce() -> T) -> T {
    match THREADS.get().filter(|_| is_long) {
        Some(threads) => {
            (threads.on_step_aside)();
            tokio::task::block_in_place(work)
        }
        None => work(),
    }
}
