//! Worker processes that share the connections, because each process has a limit on open files.
//!
//! A worker is this program, run with a hidden subcommand. It reads one job from standard input as
//! a JSON line, writes events as JSON lines, and exits when its input is closed.

use super::held::Held;
use super::watcher::Watched;
use crate::error::BenchError;
use serde::{Deserialize, Serialize};
use std::io::Write;
use std::process::Stdio;
use std::time::SystemTime;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};
use tokio::sync::{mpsc, oneshot};

/// The maximum connections per process, a few thousand below the open file limit.
pub(super) const CONNECTIONS_MAX: usize = 12_500;

/// What a worker does.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Job {
    /// Watches mailboxes.
    Watch(Watched),
    /// Holds sessions in one state.
    Hold(Held),
}

/// An event that a worker reports.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Event {
    /// All connections have been opened.
    Ready,
    /// A session received an EXISTS response.
    Exists {
        /// The session number.
        session: usize,
        /// The number of messages in the mailbox.
        count: u64,
        /// The wall-clock time in microseconds.
        at_us: u64,
    },
    /// The server ended connections, or refused them.
    Lost {
        /// The number of connections since the last event.
        count: usize,
        /// The reason for the last one.
        why: String,
    },
}

/// Microseconds of the clock that all processes of the machine share.
pub(super) fn now_us() -> u64 {
    let since = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_micros()).unwrap_or_default()
}

/// A worker, as the process that started it sees it.
pub(super) struct Worker {
    child: Child,
    input: Option<ChildStdin>,
    output: Lines<BufReader<ChildStdout>>,
}

impl Worker {
    /// Starts one.
    pub(super) async fn start(job: &Job) -> Result<Worker, BenchError> {
        let mut child = Command::new(std::env::current_exe()?)
            .arg(SUBCOMMAND)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()?;
        let (Some(mut input), Some(output)) = (child.stdin.take(), child.stdout.take()) else {
            return Err(std::io::Error::from(std::io::ErrorKind::BrokenPipe).into());
        };
        input.write_all((serde_json::to_string(job)? + "\n").as_bytes()).await?;
        Ok(Worker { child, input: Some(input), output: BufReader::new(output).lines() })
    }

    /// Reads the next event. Fails if the worker has exited.
    pub(super) async fn event(&mut self) -> Result<Event, BenchError> {
        match self.output.next_line().await? {
            Some(line) => Ok(serde_json::from_str(&line)?),
            None => Err(BenchError::Tool { tool: "worker", why: "it ended".to_owned() }),
        }
    }

    /// Ends it and its connections.
    pub(super) async fn end(mut self) -> Result<(), BenchError> {
        drop(self.input.take());
        self.child.wait().await?;
        Ok(())
    }
}

/// The name of the hidden subcommand.
const SUBCOMMAND: &str = "worker";

/// The hidden subcommand that runs the job given on standard input.
#[derive(clap::Args, Clone, Copy, Debug)]
pub(crate) struct Work;

impl Work {
    /// Runs the job until it finishes or standard input is closed.
    pub(crate) async fn run(self) -> Result<(), BenchError> {
        let mut line = String::new();
        std::io::stdin().read_line(&mut line)?;
        let job = serde_json::from_str(&line)?;
        // End of input means that the parent has exited or wants the worker to stop.
        let (ends, mut ended) = oneshot::channel();
        std::thread::spawn(move || {
            let _ = std::io::stdin().read_line(&mut String::new());
            let _ = ends.send(());
        });
        let (told, mut events) = mpsc::unbounded_channel();
        match job {
            Job::Watch(job) => tokio::spawn(job.run(told)),
            Job::Hold(job) => tokio::spawn(job.run(told)),
        };
        let mut output = std::io::stdout();
        loop {
            tokio::select! {
                event = events.recv() => {
                    let Some(event) = event else { return Ok(()) };
                    writeln!(output, "{}", serde_json::to_string(&event)?)?;
                }
                _ = &mut ended => return Ok(()),
            }
        }
    }
}
