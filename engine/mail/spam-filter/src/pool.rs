//! The thread pool that scans messages. A slow scan blocks no session, and load is balanced across
//! the threads however the sessions are distributed (decision 031).
//!
//! A thread takes a batch of waiting scans and switches between them at each yield. The batch thus
//! passes through each step together, while that step's code and tables are in the CPU caches. A
//! scan that resumes after I/O, such as a DNS lookup, has priority on every thread.
//!
//! The queues are bounded by the number of sessions and requests. Tasks must not block.

use async_task::{Builder, Runnable, ScheduleInfo, WithInfo};
use crossbeam_channel::{Receiver, Sender, select_biased, unbounded};
use std::cell::RefCell;
use std::collections::VecDeque;
use std::io;
use tokio::runtime::Handle;

/// The largest batch. Its scans wait for the slowest among them.
const TAKEN_MAX: usize = 8;

thread_local! {
    /// This thread's batch, in round-robin order.
    static TAKEN: RefCell<VecDeque<Runnable>> = RefCell::default();
}

/// The scan threads. They end when this is dropped.
pub(crate) struct WorkerPool {
    new: Sender<Runnable>,
    woken: Sender<Runnable>,
}

/// One thread's end of the queues.
#[derive(Clone)]
struct Worker {
    new: Receiver<Runnable>,
    woken: Receiver<Runnable>,
    threads: usize,
}

impl WorkerPool {
    /// Starts `count` threads, whose tasks may use `runtime`.
    ///
    /// # Errors
    /// If a thread cannot be started.
    pub(crate) fn start(count: usize, runtime: &Handle) -> io::Result<WorkerPool> {
        let (new, new_tasks) = unbounded();
        let (woken, woken_tasks) = unbounded();
        let worker = Worker { new: new_tasks, woken: woken_tasks, threads: count.max(1) };
        for number in 0..worker.threads {
            let worker = worker.clone();
            let runtime = runtime.clone();
            std::thread::Builder::new().name(format!("scan-{number}")).spawn(move || {
                let _context = runtime.enter();
                while let Some(task) = worker.next() {
                    task.run();
                }
            })?;
        }
        Ok(WorkerPool { new, woken })
    }

    /// Runs `work` on one of the threads. Dropping the future cancels it; a panic is propagated.
    pub(crate) async fn run<T: Send + 'static>(&self, work: impl Future<Output = T> + Send + 'static) -> T {
        let woken = self.woken.clone();
        // A send fails only after the threads have ended; that drops the task.
        let schedule = move |task, info: ScheduleInfo| match info.woken_while_running {
            true => TAKEN.with_borrow_mut(|taken| taken.push_back(task)),
            false => drop(woken.send(task)),
        };
        let (task, done) = Builder::new().propagate_panic(true).spawn(|()| work, WithInfo(schedule));
        drop(self.new.send(task));
        done.await
    }
}

impl Worker {
    /// The next task for this thread, waiting if there is none. `None` when the pool was dropped.
    fn next(&self) -> Option<Runnable> {
        self.woken.try_recv().ok().or_else(|| self.next_of_batch()).or_else(|| {
            select_biased! {
                recv(self.woken) -> task => task.ok(),
                recv(self.new) -> task => task.ok(),
            }
        })
    }

    /// Takes this thread's share of the new tasks when its batch is finished or waiting.
    fn next_of_batch(&self) -> Option<Runnable> {
        TAKEN.with_borrow_mut(|taken| {
            if taken.is_empty() {
                taken.extend(self.new.try_iter().take(self.new.len().div_ceil(self.threads).min(TAKEN_MAX)));
            }
            taken.pop_front()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt;
    use futures_util::future::join_all;
    use parking_lot::Mutex;
    use std::panic::AssertUnwindSafe;
    use std::sync::Arc;
    use std::sync::mpsc;
    use std::time::Duration;
    use tokio::sync::oneshot;
    use tokio::task::yield_now;

    const LONG: Duration = Duration::from_secs(60);

    fn pool(count: usize) -> WorkerPool {
        WorkerPool::start(count, &Handle::current()).unwrap()
    }

    /// Submits work to the pool without waiting for its result.
    fn begun<F: Future>(work: F) -> impl Future<Output = F::Output> {
        let mut work = Box::pin(futures_util::future::maybe_done(work));
        work.as_mut().now_or_never();
        async move {
            work.as_mut().await;
            work.as_mut().take_output().unwrap()
        }
    }

    /// Keeps one thread busy until the sender is dropped.
    fn busy(pool: &WorkerPool) -> (mpsc::Sender<()>, impl Future<Output = bool>) {
        let (release, released) = mpsc::channel();
        let (begin, began) = mpsc::channel();
        let work = begun(pool.run(async move {
            begin.send(()).unwrap();
            released.recv_timeout(LONG) == Err(mpsc::RecvTimeoutError::Disconnected)
        }));
        began.recv_timeout(LONG).unwrap();
        (release, work)
    }

    #[tokio::test]
    async fn a_slow_task_blocks_neither_its_caller_nor_other_tasks() {
        let pool = pool(2);
        let (release, long) = busy(&pool);
        pool.run(async { tokio::time::sleep(Duration::from_millis(1)).await }).await;
        drop(release);
        assert!(long.await);
    }

    #[tokio::test]
    async fn tasks_alternate_and_woken_tasks_have_priority() {
        let pool = pool(1);
        let steps = Arc::new(Mutex::new(String::new()));
        let (answer, answered) = oneshot::channel();
        let noted = Arc::clone(&steps);
        let old = begun(pool.run(async move { answered.await.map(|step| noted.lock().push(step)) }));
        // Once this task runs, the first one is waiting on its channel.
        let (release, _long) = busy(&pool);
        let new = [['a', 'A'], ['b', 'B']].map(|[first, second]| {
            let steps = Arc::clone(&steps);
            begun(pool.run(async move {
                steps.lock().push(first);
                yield_now().await;
                steps.lock().push(second);
            }))
        });
        answer.send('!').unwrap();
        drop(release);
        join_all(new).await;
        old.await.unwrap();
        assert_eq!(*steps.lock(), "!abAB");
    }

    #[tokio::test]
    async fn a_panic_reaches_the_caller_and_spares_the_thread() {
        let pool = pool(1);
        let panicked = AssertUnwindSafe(pool.run(async { panic!("planned") })).catch_unwind().await;
        assert!(panicked.is_err());
        assert_eq!(tokio::time::timeout(LONG, pool.run(async { 7 })).await, Ok(7));
    }

    #[tokio::test]
    async fn cancelled_tasks_are_dropped_and_the_threads_end() {
        let pool = pool(1);
        let (held, dropped) = oneshot::channel::<()>();
        drop(begun(pool.run(async move { (held, std::future::pending::<()>().await) })));
        assert!(tokio::time::timeout(LONG, dropped).await.unwrap().is_err());
        let probe = pool.woken.clone();
        drop(pool);
        // The receivers are dropped with the last thread.
        let is_running = || {
            let (task, handle) = async_task::spawn(async {}, |_| {});
            handle.detach();
            probe.send(task).is_ok()
        };
        let ended = async {
            while is_running() {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        };
        tokio::time::timeout(LONG, ended).await.unwrap();
    }
}
