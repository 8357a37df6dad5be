//! The session threads. Each has its own sockets, tasks and timers, and sessions never move.
//!
//! A thread polls its ready tasks, and then sleeps until a socket, a timer or another thread wakes
//! it. Other work of a session, such as Raft, hashing and file access, runs on other threads and
//! completes through wakers. Every session thread enters the given tokio runtime, so its tasks can
//! spawn there.
//!
//! A session thread must never block, and must hold no `RefCell` borrow while it polls a task.

#[allow(unsafe_code)]
mod epoll;
mod eventfd;
mod remote;
mod socket;
mod sockets;
mod tasks;
mod timers;
mod turns;
#[allow(unsafe_code)]
mod uring;

pub(crate) use socket::{Listening, Socket};
pub(crate) use sockets::BULK_BYTES;
pub(crate) use tasks::{poll_once, yield_now};
pub use turns::Party;

use crate::Error;
use crate::io::{Io, explain};
use parking_lot::Mutex;
use remote::Remote;
use sockets::Sockets;
use std::cell::{Cell, RefCell};
use std::future::{Future, poll_fn};
use std::io::ErrorKind;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::rc::Rc;
use std::sync::Arc;
use std::task::Poll;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use tasks::Tasks;
use timers::Timers;

thread_local! {
    static CURRENT: RefCell<Option<Rc<Core>>> = const { RefCell::new(None) };
}

/// The state of one session thread.
pub(crate) struct Core {
    tasks: Tasks,
    timers: RefCell<Timers>,
    sockets: RefCell<Sockets>,
    remote: Arc<Remote>,
    stopping: Cell<bool>,
}

/// Schedules a task if it belongs to the current thread. Returns false otherwise.
fn wake_here(remote: &Arc<Remote>, key: usize) -> bool {
    let wake = |core: &Rc<Core>| {
        let here = Arc::ptr_eq(&core.remote, remote);
        if here {
            core.tasks.push(key);
        }
        here
    };
    CURRENT.try_with(|current| current.borrow().as_ref().is_some_and(wake)).unwrap_or(false)
}

/// How long, and at which interval, the creation of a ring is retried while locked memory is
/// exhausted.
const RING_RETRY_TIMEOUT: Duration = Duration::from_secs(1);
const RING_RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// Tests whether io_uring works for a thread with `connections` connections.
pub(crate) fn probe(connections: u32) -> std::io::Result<()> {
    uring::probe()?;
    open(Io::Uring, &Remote::new()?, connections).map(drop)
}

/// Creates the I/O driver of a thread. The rings of a killed process count towards the
/// locked-memory limit a moment longer, so this function retries on `ENOMEM`. Blocks.
fn open(io: Io, remote: &Remote, connections: u32) -> std::io::Result<Sockets> {
    let end = Instant::now() + RING_RETRY_TIMEOUT;
    loop {
        match Sockets::open(io, remote.eventfd(), connections) {
            Err(error) if error.kind() == ErrorKind::OutOfMemory && Instant::now() < end => {
                std::thread::sleep(RING_RETRY_INTERVAL);
            }
            opened => return opened,
        }
    }
}

/// The pool of session threads. Dropping it stops the threads.
pub struct Threads {
    remotes: Vec<Arc<Remote>>,
    handles: Mutex<Vec<JoinHandle<()>>>,
}

impl Threads {
    /// Starts `count` threads with the driver `io`. Their tasks may spawn on `runtime`.
    ///
    /// Under io_uring, each thread has `connections` slots for connections. Under epoll, only the
    /// limit on open files applies.
    ///
    /// # Errors
    /// [`Error::Io`] if a ring or an epoll instance cannot be created, and [`Error::Thread`] if a
    /// thread cannot be started.
    pub fn start(
        count: usize,
        io: Io,
        connections: u32,
        runtime: &tokio::runtime::Handle,
    ) -> Result<Threads, Error> {
        let mut threads = Threads { remotes: Vec::new(), handles: Mutex::default() };
        for number in 0..count.max(1) {
            let remote = Arc::new(Remote::new().map_err(Error::Thread)?);
            let runtime = runtime.clone();
            let own = Arc::clone(&remote);
            let (opened, outcome) = std::sync::mpsc::sync_channel(1);
            let run = move || {
                let _context = runtime.enter();
                estafette_watchdog::enroll(estafette_watchdog::ThreadKind::Session);
                match open(io, &own, connections) {
                    Ok(sockets) => {
                        let _ = opened.send(Ok(()));
                        let core = Core::new(Arc::clone(&own), sockets);
                        let ended = catch_unwind(AssertUnwindSafe(|| core.run()));
                        if !matches!(ended, Ok(Ok(()))) {
                            // The thread's sessions would hang forever, and the kernel may still
                            // use its memory.
                            tracing::error!(?ended, "session thread failed; aborting");
                            std::process::abort();
                        }
                    }
                    Err(error) => _ = opened.send(Err(error)),
                }
            };
            let handle = std::thread::Builder::new()
                .name(format!("sessions-{number}"))
                .spawn(run)
                .map_err(Error::Thread)?;
            let opened = outcome.recv().unwrap_or_else(|_| Err(std::io::ErrorKind::Other.into()));
            opened.map_err(|error| match io {
                Io::Uring => Error::Io(explain(&error)),
                Io::Epoll => Error::Io(format!("cannot create an epoll instance: {error}")),
            })?;
            threads.remotes.push(remote);
            threads.handles.lock().push(handle);
        }
        Ok(threads)
    }

    /// Returns the number of threads.
    pub fn count(&self) -> usize {
        self.remotes.len()
    }

    /// Creates and spawns a task on the thread with the given index, modulo the number of threads.
    pub(crate) fn spawn<F: Future<Output = ()> + 'static>(
        &self,
        thread: usize,
        make: impl FnOnce() -> F + Send + 'static,
    ) {
        if let Some(remote) = self.remotes.get(thread % self.remotes.len().max(1)) {
            remote.run(Box::new(move || {
                let core = Core::current();
                core.spawn("sessions", make());
            }));
        }
    }

    /// Notifies the sessions of all threads that the server is shutting down.
    pub(crate) fn notify_stopping(&self) {
        for remote in &self.remotes {
            remote.run(Box::new(|| {
                let core = Core::current();
                core.stopping.set(true);
                core.tasks.wake_all();
            }));
        }
    }
}

impl Drop for Threads {
    /// Stops and joins the threads. Their remaining tasks are dropped.
    fn drop(&mut self) {
        self.remotes.iter().for_each(|remote| remote.stop());
        for handle in self.handles.lock().drain(..) {
            let _ = handle.join();
        }
    }
}

impl Core {
    fn new(remote: Arc<Remote>, sockets: Sockets) -> Rc<Core> {
        let core = Rc::new(Core {
            tasks: Tasks::new(Arc::clone(&remote)),
            timers: RefCell::default(),
            sockets: RefCell::new(sockets),
            remote,
            stopping: Cell::new(false),
        });
        CURRENT.with(|current| *current.borrow_mut() = Some(Rc::clone(&core)));
        core
    }

    /// Returns the state of the current thread. Panics unless that is a session thread.
    pub(crate) fn current() -> Rc<Core> {
        CURRENT
            .with(|current| current.borrow().clone())
            .unwrap_or_else(|| unreachable!("not a session thread"))
    }

    /// Adds a task to this thread. The watchdog logs it as `name`.
    pub(crate) fn spawn(&self, name: &'static str, work: impl Future<Output = ()> + 'static) {
        self.tasks.spawn(Box::pin(estafette_watchdog::watch(name, work)));
    }

    /// Names the party in whose share the running task works from now on.
    pub(crate) fn set_party(&self, party: Option<Party>) {
        self.tasks.set_party(party);
    }

    /// Whether the running task has worked for so long that it must yield.
    pub(crate) fn is_slice_used(&self) -> bool {
        self.tasks.is_slice_used()
    }

    /// Lets the other tasks and the I/O of the thread run, if the running task has used up its time
    /// slice. Every loop that a client can keep from waiting calls this.
    pub(crate) async fn yield_if_due(&self) {
        if self.is_slice_used() {
            yield_now().await;
        }
    }

    /// Whether the server is shutting down.
    pub(crate) fn is_stopping(&self) -> bool {
        self.stopping.get()
    }

    /// Returns the output of `future`, or `None` if shutdown begins first.
    pub(crate) async fn unless_stopping<F: Future>(&self, future: F) -> Option<F::Output> {
        let mut future = std::pin::pin!(future);
        // No waker is needed, because shutdown polls every task of the thread.
        poll_fn(|context| match future.as_mut().poll(context) {
            Poll::Pending if self.is_stopping() => Poll::Ready(None),
            polled => polled.map(Some),
        })
        .await
    }

    fn run(&self) -> std::io::Result<()> {
        loop {
            let inbox = self.remote.take();
            if inbox.stop {
                break;
            }
            inbox.jobs.into_iter().for_each(|job| job());
            inbox.woken.into_iter().for_each(|key| self.tasks.push(key));
            self.tasks.run();
            let max_wait = self.max_sleep();
            self.sockets.borrow_mut().wait(max_wait)?;
            self.timers.borrow_mut().expire(Instant::now());
        }
        self.tasks.clear();
        CURRENT.with(|current| *current.borrow_mut() = None);
        Ok(())
    }

    /// Returns the timeout of the next wait for I/O.
    fn max_sleep(&self) -> Option<Duration> {
        if self.tasks.is_ready() || !self.remote.may_sleep() {
            return Some(Duration::ZERO);
        }
        let next = self.timers.borrow().next();
        next.map(|time| time.saturating_duration_since(Instant::now()))
    }
}

/// A deadline that can be awaited and reset.
pub(crate) struct Timer {
    core: Rc<Core>,
    key: usize,
}

impl Timer {
    pub(crate) fn new() -> Timer {
        let core = Core::current();
        let key = core.timers.borrow_mut().add();
        Timer { core, key }
    }

    /// Sets the deadline relative to now, or clears it.
    pub(crate) fn set(&mut self, after: Option<Duration>) {
        let deadline = after.and_then(|after| Instant::now().checked_add(after));
        self.core.timers.borrow_mut().set(self.key, deadline);
    }

    /// Completes at the deadline, and never if none is set.
    pub(crate) async fn expired(&mut self) {
        poll_fn(|context| {
            let expired = self.core.timers.borrow_mut().poll(self.key, Instant::now(), context.waker());
            if expired { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
    }
}

impl Drop for Timer {
    fn drop(&mut self) {
        self.core.timers.borrow_mut().remove(self.key);
    }
}

/// Returns the output of `future`, or `None` on timeout. The timer is created only if the future is
/// not ready at once.
pub(crate) async fn within<F: Future>(max_wait: Duration, future: F) -> Option<F::Output> {
    let mut future = std::pin::pin!(future);
    let mut timer: Option<Timer> = None;
    poll_fn(|context| {
        if let Poll::Ready(output) = future.as_mut().poll(context) {
            return Poll::Ready(Some(output));
        }
        let timer = timer.get_or_insert_with(|| {
            let mut timer = Timer::new();
            timer.set(Some(max_wait));
            timer
        });
        let expired = timer.core.timers.borrow_mut().poll(timer.key, Instant::now(), context.waker());
        if expired { Poll::Ready(None) } else { Poll::Pending }
    })
    .await
}
