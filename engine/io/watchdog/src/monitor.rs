//! The watchdog's own thread, which finds the stalls while they last.
//!
//! It reads no clock of the wall to judge a run. Each look adds the processor time that the kernel has
//! charged to the thread, and one interval if the thread is blocked.

use crate::runs::{self, Activity, Published, ThreadKind};
use parking_lot::Mutex;
use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};
use std::{fmt, fs, io, thread};
use tokio::runtime::Handle;
use tokio::sync::watch;

/// The interval between two looks at the threads.
const INTERVAL: Duration = Duration::from_millis(500);
/// The processor time from which a run is a stall.
const COMPUTING_MAX: Duration = Duration::from_secs(1);
/// The same for a run that also waits for a lock or for the disk.
const BLOCKED_MAX: Duration = Duration::from_secs(5);
/// The time for which [`recent_stall`] returns a stall after its end.
const REMEMBERED: Duration = Duration::from_secs(5 * 60);
/// The unit of processor time in `/proc`, which Linux keeps at a hundredth of a second.
const TICK_MS: u64 = 10;

static STALLS: LazyLock<watch::Sender<Vec<Stall>>> = LazyLock::new(watch::Sender::default);
/// The last stall, and when it was last seen.
static RECENT: Mutex<Option<(Stall, Instant)>> = Mutex::new(None);

/// A run that has lasted too long.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stall {
    /// The kind of the stalled thread.
    pub thread: ThreadKind,
    /// What the thread is doing.
    pub activity: Activity,
    /// The time for which the thread has computed or was blocked.
    pub duration: Duration,
}

impl fmt::Display for Stall {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Stall { thread, activity, duration } = self;
        write!(f, "a {} thread did not yield for {} s ({activity})", thread.label(), duration.as_secs())
    }
}

/// Returns the stalls that are going on. The value changes twice a second while there is any.
pub fn stalls() -> watch::Receiver<Vec<Stall>> {
    STALLS.subscribe()
}

/// Returns the longest stall that is going on, or else the last one of the past five minutes.
pub fn recent_stall() -> Option<Stall> {
    RECENT.lock().filter(|(_, seen_at)| seen_at.elapsed() < REMEMBERED).map(|(stall, _)| stall)
}

/// Starts the watchdog's thread, which lasts as long as the process. `runtimes` are those that
/// [`crate::runtime`] has built.
///
/// # Errors
/// The error of the system if the thread cannot be started.
pub fn start(runtimes: Vec<Handle>) -> io::Result<()> {
    let watch = move || {
        let mut suspects = Vec::new();
        loop {
            thread::sleep(INTERVAL);
            suspects = look(suspects);
            publish(&suspects);
            if suspects.iter().any(|suspect| suspect.is_seen_again) {
                // If the busy worker was the one that waited for I/O, the others sleep until a task
                // wakes one of them.
                runtimes.iter().for_each(|runtime| drop(runtime.spawn(async {})));
            }
        }
    };
    thread::Builder::new().name("watchdog".to_owned()).spawn(watch).map(drop)
}

/// What the kernel says about a thread.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Sample {
    /// Whether the thread runs, or waits only for a processor.
    is_runnable: bool,
    processor_time: Duration,
}

impl Sample {
    /// Without `/proc`, every thread seems to be blocked.
    fn of(thread: &Published) -> Sample {
        let stat = thread.stat.as_ref().and_then(|path| fs::read_to_string(path).ok());
        stat.and_then(|stat| Sample::parse(&stat)).unwrap_or_default()
    }

    /// Reads the fields `state`, `utime` and `stime` of proc_pid_stat(5).
    fn parse(stat: &str) -> Option<Sample> {
        let mut fields = stat.rsplit_once(')')?.1.split_whitespace();
        let is_runnable = fields.next()? == "R";
        let user: u64 = fields.nth(10)?.parse().ok()?;
        let system: u64 = fields.next()?.parse().ok()?;
        let processor_time = Duration::from_millis(user.saturating_add(system).saturating_mul(TICK_MS));
        Some(Sample { is_runnable, processor_time })
    }
}

/// The time that a run is known to have taken.
#[derive(Default)]
struct Tally {
    computing: Duration,
    total: Duration,
}

impl Tally {
    fn add(&mut self, before: Sample, now: Sample) {
        // A hypervisor may charge the whole pause of a virtual machine to the thread that was running.
        let computed = now.processor_time.saturating_sub(before.processor_time).min(INTERVAL);
        self.computing += computed;
        self.total += if now.is_runnable { computed } else { INTERVAL };
    }

    fn is_stall(&self) -> bool {
        self.computing >= COMPUTING_MAX || self.total >= BLOCKED_MAX
    }
}

/// A run that was going on at the last look.
struct Suspect {
    thread: Arc<Published>,
    number: u64,
    activity: Activity,
    sample: Sample,
    tally: Tally,
    is_seen_again: bool,
}

impl Suspect {
    fn stall(&self) -> Option<Stall> {
        let stall = Stall { thread: self.thread.kind, activity: self.activity, duration: self.tally.total };
        self.tally.is_stall().then_some(stall)
    }
}

/// Returns the runs that are going on, and reports those that have become stalls or have ended.
fn look(mut earlier: Vec<Suspect>) -> Vec<Suspect> {
    let mut suspects = Vec::new();
    for thread in runs::enrolled() {
        let run = *thread.run.lock();
        let Some(activity) = run.activity else { continue };
        let sample = Sample::of(&thread);
        let is_same = |known: &Suspect| Arc::ptr_eq(&known.thread, &thread) && known.number == run.number;
        let Some(position) = earlier.iter().position(is_same) else {
            let tally = Tally::default();
            suspects.push(Suspect {
                thread,
                number: run.number,
                activity,
                sample,
                tally,
                is_seen_again: false,
            });
            continue;
        };
        let mut suspect = earlier.swap_remove(position);
        let was_stall = suspect.tally.is_stall();
        suspect.tally.add(suspect.sample, sample);
        suspect = Suspect { activity, sample, is_seen_again: true, ..suspect };
        if let Some(stall) = suspect.stall().filter(|_| !was_stall) {
            report(&stall);
        }
        suspects.push(suspect);
    }
    for stall in earlier.iter().filter_map(Suspect::stall) {
        tracing::info!(
            thread = stall.thread.label(),
            seconds = stall.duration.as_secs(),
            "a stall has ended"
        );
    }
    suspects
}

fn report(Stall { thread, activity, .. }: &Stall) {
    metrics::counter!("estafette_thread_stalls_total", "thread" => thread.label()).increment(1);
    tracing::warn!(
        thread = thread.label(),
        task = activity.task,
        command = activity.command,
        account = activity.account.map(|account| account.0),
        "a shared thread is stalled"
    );
}

fn publish(suspects: &[Suspect]) {
    let stalls: Vec<Stall> = suspects.iter().filter_map(Suspect::stall).collect();
    if let Some(longest) = stalls.iter().max_by_key(|stall| stall.duration) {
        *RECENT.lock() = Some((*longest, Instant::now()));
    }
    if *STALLS.borrow() != stalls {
        STALLS.send_replace(stalls);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the number of looks after which a run is a stall, if the thread computes for `step_ms`
    /// between two of them.
    fn looks(is_runnable: bool, step_ms: u64) -> Option<u64> {
        let sample =
            |look: u64| Sample { is_runnable, processor_time: Duration::from_millis(look * step_ms) };
        let mut tally = Tally::default();
        (1..1000).find(|look| {
            tally.add(sample(look - 1), sample(*look));
            tally.is_stall()
        })
    }

    #[test]
    fn computing_and_blocking_count_but_starving_does_not() {
        assert_eq!(looks(true, 500), Some(2));
        assert_eq!(looks(true, 50), Some(20));
        assert_eq!(looks(false, 0), Some(10));
        assert_eq!(looks(true, 0), None);
    }

    #[test]
    fn one_pause_of_the_machine_is_no_stall() {
        assert_eq!(looks(true, 3_600_000), Some(2));
    }

    #[test]
    fn the_name_of_a_thread_may_contain_anything() {
        let sample = Sample::parse("7 (a) S (b) R 1 7 7 0 -1 4194304 90 0 0 0 120 30 0 0 20 0 1 0");
        assert_eq!(sample, Some(Sample { is_runnable: true, processor_time: Duration::from_millis(1500) }));
    }
}
