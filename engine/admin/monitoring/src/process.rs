//! The standard `process_*` metrics of Prometheus clients, read from `/proc`.
//!
//! A value that cannot be read is omitted.

use metrics::gauge;
use rustix::process::{Resource, getrlimit};
use rustix::time::{ClockId, clock_gettime};
use std::fs;
use std::sync::OnceLock;
use std::time::Duration;

/// The one counter that is rendered by hand, because the recorder's counters are integers.
pub(super) const CPU_SECONDS: &str = "process_cpu_seconds_total";
/// `USER_HZ`, the unit of times in `/proc`. It is 100 on every architecture except Alpha.
const TICKS_PER_SECOND: f64 = 100.0;
/// The position of `starttime` in `/proc/self/stat`, counted from the field after the command name.
const START_TIME_FIELD: usize = 19;

/// Records the gauges in the current recorder. Blocks.
pub(super) fn record() {
    static START_TIME: OnceLock<Option<f64>> = OnceLock::new();
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let bytes = |key| number_after(&status, key).map(|kib| kib * 1024.0);
    for (name, value) in [
        ("process_resident_memory_bytes", bytes("VmRSS:")),
        ("process_virtual_memory_bytes", bytes("VmSize:")),
        ("process_threads", number_after(&status, "Threads:")),
        ("process_open_fds", open_descriptors()),
        ("process_max_fds", getrlimit(Resource::Nofile).current.map(|limit| limit as f64)),
        ("process_start_time_seconds", *START_TIME.get_or_init(start_time)),
    ] {
        if let Some(value) = value {
            gauge!(name).set(value);
        }
    }
}

/// Returns the CPU time of the process in the Prometheus text format, without a help text.
pub(super) fn cpu_seconds() -> Option<String> {
    let seconds = Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).ok()?.as_secs_f64();
    Some(format!("# TYPE {CPU_SECONDS} counter\n{CPU_SECONDS} {seconds}\n"))
}

/// Parses the first word after `key` on the line that begins with `key`.
fn number_after(text: &str, key: &str) -> Option<f64> {
    text.lines().find_map(|line| line.strip_prefix(key))?.split_whitespace().next()?.parse().ok()
}

fn open_descriptors() -> Option<f64> {
    // Since Linux 6.2 the size of the directory is the number of its entries, which saves listing
    // one entry per session.
    match fs::metadata("/proc/self/fd").ok()?.len() {
        0 => Some(fs::read_dir("/proc/self/fd").ok()?.count() as f64),
        count => Some(count as f64),
    }
}

fn start_time() -> Option<f64> {
    let boot_time = number_after(&fs::read_to_string("/proc/stat").ok()?, "btime ")?;
    let stat = fs::read_to_string("/proc/self/stat").ok()?;
    // The command name is in parentheses, and may itself contain spaces and parentheses.
    let ticks: f64 = stat.rsplit_once(')')?.1.split_whitespace().nth(START_TIME_FIELD)?.parse().ok()?;
    Some(boot_time + ticks / TICKS_PER_SECOND)
}
