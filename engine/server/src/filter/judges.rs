//! The threads on which messages are judged: one that takes long holds up no session, and whichever thread is free takes the next,
//! however the sessions are divided (`docs/decisions/031-threads-that-judge.md`).
//!
//! A thread takes its share of the messages that wait. Where one yields, the next of them has its turn: so they take each step one after another,
//! while its code and tables are in the processor's caches. One that has waited for others, as for name servers, has a deadline:
//! its turn is the next of any thread.
//!
//! Invariant: no more wait than there are sessions and requests. What runs here must not sleep but by awaiting.

use async_task::{Builder, Runnable, ScheduleInfo, WithInfo};
use parking_lot::{Condvar, Mutex};
use std::cell::RefCell;
use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use tokio::runtime::Handle;

/// Messages that a thread takes at once; they wait for the slowest of them.
const TAKEN_MAX: usize = 8;

thread_local! {
    /// What this thread has taken, in the order of its turns.
    static TAKEN: RefCell<VecDeque<Runnable>> = RefCell::default();
}

#[derive(Default)]
struct Waiting {
    new: VecDeque<Runnable>,
    woken: VecDeque<Runnable>,
    is_closed: bool,
}

#[derive(Default)]
struct Queue {
    waiting: Mutex<Waiting>,
    filled: Condvar,
    threads: usize,
}

/// See the module. By default there are no threads, and who asks does the work. They end when this is dropped.
#[derive(Default)]
pub(crate) struct Judges(Option<Arc<Queue>>);

impl Judges {
    /// So many threads. What they run may use the runtime.
    ///
    /// # Errors
    /// When the system gives no thread.
    pub(crate) fn start(count: usize, runtime: &Handle) -> io::Result<Judges> {
        let queue = Arc::new(Queue { threads: count.max(1), ..Queue::default() });
        let judges = Judges(Some(Arc::clone(&queue)));
        for number in 0..queue.threads {
            let (queue, runtime) = (Arc::clone(&queue), runtime.clone());
            std::thread::Builder::new().name(format!("judges-{number}")).spawn(move || {
                let _context = runtime.enter();
                while let Some(task) = queue.next() {
                    task.run();
                }
            })?;
        }
        Ok(judges)
    }

    /// Has one of the threads do some work. Dropped, it ends the work; a panic there is one here.
    pub(super) async fn run<T: Send + 'static>(&self, work: impl Future<Output = T> + Send + 'static) -> T {
        let Some(queue) = &self.0 else { return work.await };
        let again = Arc::clone(queue);
        let schedule = move |task, info: ScheduleInfo| match info.woken_while_running {
            true => TAKEN.with_borrow_mut(|taken| taken.push_back(task)),
            false => again.change(|waiting| waiting.woken.push_back(task)),
        };
        let (task, done) = Builder::new().propagate_panic(true).spawn(|()| work, WithInfo(schedule));
        queue.change(|waiting| waiting.new.push_back(task));
        done.await
    }
}

impl Drop for Judges {
    fn drop(&mut self) {
        if let Some(queue) = &self.0 {
            queue.waiting.lock().is_closed = true;
            queue.filled.notify_all();
        }
    }
}

impl Queue {
    fn change(&self, change: impl FnOnce(&mut Waiting)) {
        change(&mut self.waiting.lock());
        self.filled.notify_one();
    }

    /// Whose turn it is on this thread; waits for one. `None`: none will come any more.
    fn next(&self) -> Option<Runnable> {
        let mut waiting = self.waiting.lock();
        loop {
            let next = waiting.woken.pop_front().or_else(|| self.next_taken(&mut waiting.new));
            if next.is_some() || waiting.is_closed {
                return next;
            }
            self.filled.wait(&mut waiting);
        }
    }

    /// Takes more when all that was taken is done, or waits for others.
    fn next_taken(&self, new: &mut VecDeque<Runnable>) -> Option<Runnable> {
        TAKEN.with_borrow_mut(|taken| {
            if taken.is_empty() {
                taken.extend(new.drain(..new.len().div_ceil(self.threads).min(TAKEN_MAX)));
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
    use std::panic::AssertUnwindSafe;
    use std::sync::mpsc;
    use std::time::Duration;
    use tokio::sync::oneshot;
    use tokio::task::yield_now;

    const LONG: Duration = Duration::from_secs(60);

    fn judges(count: usize) -> Judges {
        Judges::start(count, &Handle::current()).unwrap()
    }

    /// Gives some work to the threads, without waiting for it.
    fn begun<F: Future>(work: F) -> impl Future<Output = F::Output> {
        let mut work = Box::pin(futures_util::future::maybe_done(work));
        work.as_mut().now_or_never();
        async move {
            work.as_mut().await;
            work.as_mut().take_output().unwrap()
        }
    }

    /// Keeps one thread busy until the sender is dropped.
    fn busy(judges: &Judges) -> (mpsc::Sender<()>, impl Future<Output = bool>) {
        let ((release, released), (begin, began)) = (mpsc::channel(), mpsc::channel());
        let work = begun(judges.run(async move {
            begin.send(()).unwrap();
            released.recv_timeout(LONG) == Err(mpsc::RecvTimeoutError::Disconnected)
        }));
        began.recv_timeout(LONG).unwrap();
        (release, work)
    }

    #[tokio::test]
    async fn work_that_takes_long_holds_up_neither_who_asked_nor_other_work() {
        let judges = judges(2);
        let (release, long) = busy(&judges);
        judges.run(async { tokio::time::sleep(Duration::from_millis(1)).await }).await;
        drop(release);
        assert!(long.await);
    }

    #[tokio::test]
    async fn steps_are_taken_in_turn_and_who_has_waited_goes_first() {
        let (judges, steps) = (judges(1), Arc::new(Mutex::new(String::new())));
        let ((answer, answered), noted) = (oneshot::channel(), Arc::clone(&steps));
        let old = begun(judges.run(async move { answered.await.map(|step| noted.lock().push(step)) }));
        // By the time of this one, the other waits for its answer.
        let (release, _long) = busy(&judges);
        let new = [['a', 'A'], ['b', 'B']].map(|[first, second]| {
            let steps = Arc::clone(&steps);
            begun(judges.run(async move {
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
    async fn a_panic_is_of_who_asked_and_ends_no_thread() {
        let judges = judges(1);
        let panicked = AssertUnwindSafe(judges.run(async { panic!("planned") })).catch_unwind().await;
        assert!(panicked.is_err());
        assert_eq!(tokio::time::timeout(LONG, judges.run(async { 7 })).await, Ok(7));
    }

    #[tokio::test]
    async fn work_that_nobody_waits_for_is_dropped_and_the_threads_end() {
        let judges = judges(1);
        let (held, dropped) = oneshot::channel::<()>();
        drop(begun(judges.run(async move { (held, std::future::pending::<()>().await) })));
        assert!(tokio::time::timeout(LONG, dropped).await.unwrap().is_err());
        let queue = Arc::downgrade(judges.0.as_ref().unwrap());
        drop(judges);
        let ended = async {
            while queue.strong_count() > 0 {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        };
        tokio::time::timeout(LONG, ended).await.unwrap();
    }
}
