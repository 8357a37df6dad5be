//! The side of the shared threads: they publish their runs, and log the long ones when these end.
//!
//! Tokio has no stable hook around a poll, so a task marks its own polls through [`watch`]. The tasks
//! that do not are measured together, from the worker's last mark to its next one.

use estafette_types::AccountId;
use parking_lot::Mutex;
use rustix::time::{ClockId, clock_gettime};
use std::cell::RefCell;
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll};
use std::time::{Duration, Instant};
use std::{fmt, fs, io, thread};
use tokio::runtime::{Builder, Runtime};

/// The processor time from which a run is logged. `tests/clients/helpers/stalls.py` reads these lines.
const LONG_RUN: Duration = Duration::from_millis(50);
/// The age at which a thread's reading of its processor time is renewed, which takes a system call. The
/// time of a run is overestimated by at most this much.
const READING_AGE_MAX: Duration = Duration::from_millis(1);
/// What a worker of a runtime does between the polls that are marked.
const UNMARKED: Activity = Activity::of("unnamed");

/// The enrolled threads. An entry dies with its thread.
static THREADS: Mutex<Vec<Weak<Published>>> = Mutex::new(Vec::new());

thread_local! {
    static OWN: RefCell<Option<Own>> = const { RefCell::new(None) };
}

/// The duty of a shared thread.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ThreadKind {
    /// Runs SMTP, IMAP, POP3 and ManageSieve sessions.
    Session,
    /// Runs HTTP, the handlers of peer calls, the queue and the background jobs.
    Runtime,
    /// Runs Raft and the mesh.
    Raft,
}

impl ThreadKind {
    /// Returns the value of the label `thread` in the metrics and in the log.
    pub fn label(self) -> &'static str {
        match self {
            ThreadKind::Session => "session",
            ThreadKind::Runtime => "runtime",
            ThreadKind::Raft => "raft",
        }
    }
}

/// What a task is doing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Activity {
    /// The kind of task, such as `imaps`, `http` or the name of a job.
    pub task: &'static str,
    /// The last command that the task has passed to [`describe`].
    pub command: Option<&'static str>,
    /// The account for which that command runs.
    pub account: Option<AccountId>,
}

impl Activity {
    const fn of(task: &'static str) -> Activity {
        Activity { task, command: None, account: None }
    }
}

impl fmt::Display for Activity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "task {}", self.task)?;
        if let Some(command) = self.command {
            write!(f, ", command {command}")?;
        }
        if let Some(account) = self.account {
            write!(f, ", account {}", account.0)?;
        }
        Ok(())
    }
}

/// What the monitor can see of a thread.
pub(crate) struct Published {
    pub(crate) kind: ThreadKind,
    /// The thread's file `stat`; `None` without `/proc`.
    pub(crate) stat: Option<PathBuf>,
    pub(crate) run: Mutex<Run>,
}

/// The current run of a thread.
#[derive(Clone, Copy, Default)]
pub(crate) struct Run {
    /// Tells a run from the next one of the same task.
    pub(crate) number: u64,
    /// `None` while no task waits for the thread to yield.
    pub(crate) activity: Option<Activity>,
}

/// What only the thread itself uses.
struct Own {
    published: Arc<Published>,
    processor_time: Duration,
    read_at: Instant,
}

/// Returns the threads that are enrolled and alive.
pub(crate) fn enrolled() -> Vec<Arc<Published>> {
    THREADS.lock().iter().filter_map(Weak::upgrade).collect()
}

fn processor_time() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap_or_default()
}

fn with_own<T>(action: impl FnOnce(&mut Own) -> T) -> Option<T> {
    OWN.try_with(|own| own.borrow_mut().as_mut().map(action)).ok().flatten()
}

/// Puts the calling thread under the watchdog, for the rest of its life.
pub fn enroll(kind: ThreadKind) {
    let stat = fs::read_link("/proc/thread-self").ok().map(|own| Path::new("/proc").join(own).join("stat"));
    let published = Arc::new(Published { kind, stat, run: Mutex::default() });
    {
        let mut threads = THREADS.lock();
        threads.retain(|thread| thread.strong_count() > 0);
        threads.push(Arc::downgrade(&published));
    }
    OWN.set(Some(Own { published, processor_time: processor_time(), read_at: Instant::now() }));
}

/// Builds a runtime with so many `workers`, which are under the watchdog whenever they are not parked.
///
/// # Errors
/// The error of the system if the runtime's descriptors cannot be created.
pub fn runtime(kind: ThreadKind, workers: usize) -> io::Result<Runtime> {
    Builder::new_multi_thread()
        .worker_threads(workers)
        .thread_name(kind.label())
        .on_thread_start(move || enroll(kind))
        .on_thread_unpark(|| _ = switch(|_| Some(UNMARKED)))
        .on_thread_park(step_aside)
        .enable_all()
        .build()
}

/// Ends the thread's run, and returns its activity. `next` gets that too, and gives the next one.
fn switch(next: impl FnOnce(Option<Activity>) -> Option<Activity>) -> Option<Activity> {
    with_own(|own| {
        let ended = {
            let mut run = own.published.run.lock();
            let ended = run.activity;
            *run = Run { number: run.number.wrapping_add(1), activity: next(ended) };
            ended
        };
        let now = Instant::now();
        if now.duration_since(own.read_at) >= READING_AGE_MAX {
            let before = std::mem::replace(&mut own.processor_time, processor_time());
            own.read_at = now;
            let used = own.processor_time.saturating_sub(before);
            if let Some(activity) = ended.filter(|_| used >= LONG_RUN && !thread::panicking()) {
                log_long_run(own.published.kind, activity, used);
            }
        }
        ended
    })
    .flatten()
}

#[cold]
fn log_long_run(kind: ThreadKind, activity: Activity, used: Duration) {
    tracing::info!(
        thread = kind.label(),
        task = activity.task,
        command = activity.command,
        account = activity.account.map(|account| account.0),
        cpu_ms = u64::try_from(used.as_millis()).unwrap_or(u64::MAX),
        "a shared thread yielded late"
    );
}

/// Marks the beginning of a poll, for a worker's task that cannot use [`watch`].
pub fn begin_run(task: &'static str) {
    switch(|_| Some(Activity::of(task)));
}

/// Declares that no other task waits for this thread until its next run begins.
pub fn step_aside() {
    switch(|_| None);
}

/// Like [`tokio::task::block_in_place`], whose thread would otherwise be taken for a stalled worker.
pub fn block_in_place<T>(work: impl FnOnce() -> T) -> T {
    step_aside();
    tokio::task::block_in_place(work)
}

/// Says what the current task is doing. That holds until the task calls this function again.
///
/// In a test build, the failpoint `stall::COMMAND` stalls the thread here.
pub fn describe(command: &'static str, account: Option<AccountId>) {
    with_own(|own| {
        if let Some(activity) = &mut own.published.run.lock().activity {
            activity.command = Some(command);
            activity.account = account;
        }
    });
    fail::fail_point!(&format!("stall::{command}"));
}

/// A task whose polls are runs of their own.
#[must_use]
pub struct Watched<F> {
    future: Pin<Box<F>>,
    activity: Activity,
}

/// Wraps the future of a task before it is spawned. `task` is its name in the log.
pub fn watch<F: Future>(task: &'static str, future: F) -> Watched<F> {
    Watched { future: Box::pin(future), activity: Activity::of(task) }
}

/// Ends a run when it is dropped, also after a panic.
struct EndOfRun<'a> {
    activity: &'a mut Activity,
    /// What the thread did before the run, and does again afterwards.
    outer: Option<Activity>,
}

impl Drop for EndOfRun<'_> {
    fn drop(&mut self) {
        // A thread that has stepped aside may be a worker no longer.
        if let Some(ended) = switch(|ended| ended.and(self.outer).map(|_| UNMARKED)) {
            *self.activity = ended;
        }
    }
}

impl<F: Future> Future for Watched<F> {
    type Output = F::Output;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<F::Output> {
        let Watched { future, activity } = self.get_mut();
        let outer = switch(|_| Some(*activity));
        let _end = EndOfRun { activity, outer };
        future.as_mut().poll(context)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::future::poll_fn;
    use std::task::Waker;

    fn current() -> Option<Activity> {
        with_own(|own| own.published.run.lock().activity).flatten()
    }

    #[test]
    fn a_description_follows_its_task() {
        enroll(ThreadKind::Session);
        let mut seen = Vec::new();
        let mut task = watch(
            "imap",
            poll_fn(|_| {
                seen.extend(current().map(|activity| activity.to_string()));
                describe("list", Some(AccountId(7)));
                Poll::<()>::Pending
            }),
        );
        for _ in 0..2 {
            assert!(Pin::new(&mut task).poll(&mut Context::from_waker(Waker::noop())).is_pending());
            assert_eq!(current(), None);
        }
        drop(task);
        assert_eq!(seen, ["task imap", "task imap, command list, account 7"]);
    }
}
