//! Runs Postfix's `smtp-sink` as the next hop, and counts the messages that it has received.

use crate::error::BenchError;
use crate::servers::{answers, free_port, wait_for};
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::process::{Child, Command};
use std::time::{Duration, Instant};

/// The longest time without a new message while more are expected.
const STALL_SECONDS_MAX: u64 = 60;
/// The interval between reads of the counter.
const POLL: Duration = Duration::from_millis(1);
/// The length of the end of the output that holds the latest counters.
const TAIL_BYTES: u64 = 128;

/// A running `smtp-sink`, which is killed when this is dropped.
pub(super) struct Sink {
    child: Child,
    counters: File,
    /// The port on 127.0.0.1.
    pub(super) port: u16,
}

impl Sink {
    /// Starts the sink. Its counters go to a file in `folder`.
    pub(super) fn start(folder: &Path) -> Result<Sink, BenchError> {
        let port = free_port()?;
        let path = folder.join("sink.txt");
        let mut command = Command::new("smtp-sink");
        if rustix::process::geteuid().is_root() {
            command.args(["-u", "nobody"]);
        }
        command.args(["-c", &format!("127.0.0.1:{port}"), "1000"]).stdout(File::create(&path)?);
        let counters = File::open(&path)?;
        let failed = |error: std::io::Error| BenchError::Tool { tool: "smtp-sink", why: error.to_string() };
        let sink = Sink { child: command.spawn().map_err(failed)?, counters, port };
        wait_for("smtp-sink", || answers(port))?;
        Ok(sink)
    }

    /// Returns the number of messages received so far.
    pub(super) fn received(&self) -> Result<usize, BenchError> {
        let length = self.counters.metadata()?.len();
        let mut tail = vec![0; usize::try_from(length.min(TAIL_BYTES)).unwrap_or_default()];
        self.counters.read_exact_at(&mut tail, length.saturating_sub(TAIL_BYTES))?;
        let tail = String::from_utf8_lossy(&tail);
        let counts = tail.split("mesg=").skip(1).filter_map(|rest| rest.split_once('\r')?.0.parse().ok());
        Ok(counts.last().unwrap_or(0))
    }

    /// Waits until `count` messages have been received in all.
    pub(super) async fn wait_for(&self, count: usize) -> Result<(), BenchError> {
        let mut seen = 0;
        let mut since = Instant::now();
        loop {
            let received = self.received()?;
            if received >= count {
                return Ok(());
            }
            if received > seen {
                seen = received;
                since = Instant::now();
            } else if since.elapsed().as_secs() >= STALL_SECONDS_MAX {
                return Err(BenchError::Slow(STALL_SECONDS_MAX));
            }
            tokio::time::sleep(POLL).await;
        }
    }
}

impl Drop for Sink {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
