//! Floods the server with half-open and slow sessions, and measures the service to well-behaved
//! clients.

use super::counts::Counts;
use super::good::{self, Served};
use super::held::{Held, Stage};
use super::node::{Account, Node, NodeOptions};
use super::worker::{CONNECTIONS_MAX, Event, Job, Worker};
use crate::error::BenchError;
use clap::{Args, ValueEnum};
use serde::Serialize;
use std::time::Duration;
use tokio::sync::mpsc::{self, UnboundedReceiver};
use tokio::task::JoinSet;

/// The number of well-behaved clients.
const GOOD: usize = 100;
/// The number of times that the mailbox read by the flood is filled.
const FILLINGS: usize = 2;
/// Timeout for opening the connections of a flood.
const OPEN_MAX: Duration = Duration::from_secs(120);
/// Time for the connections of a flood to close.
const LEAVE: Duration = Duration::from_secs(5);
/// Limits that admit a whole flood. An io_uring ring holds about 20,000 sessions under an open file
/// limit of that size.
const SETTINGS: &str = "[node]\nthreads = 2\n[sessions]\nmax = 60000\nmax_per_account = 60000\n";

/// Flood each service with sessions stalled in each state in turn, and measure the latency of
/// well-behaved clients.
#[derive(Args, Clone, Debug)]
pub(crate) struct Flood {
    #[command(flatten)]
    node: NodeOptions,
    /// States in which the sessions stall [default: all].
    #[arg(long, value_enum, value_delimiter = ',')]
    stages: Vec<Stage>,
    /// Number of connections in each flood.
    #[arg(long, default_value_t = 10_000)]
    size: usize,
    /// Number of connections in the `not-reading` flood, whose unread responses use kernel memory.
    #[arg(long, default_value_t = 2_000)]
    not_reading: usize,
    /// Duration of each flood, in seconds.
    #[arg(long, default_value_t = 10)]
    seconds: u64,
    /// Well-behaved sessions per second.
    #[arg(long, default_value_t = 50)]
    per_second: u32,
}

/// The results of one flood.
#[derive(Debug, Serialize)]
struct Row {
    stage: Option<Stage>,
    service: &'static str,
    /// Sessions open at the end, including well-behaved ones.
    held: u64,
    /// Sessions that the server ended or refused.
    ended: usize,
    /// How the last of them ended.
    #[serde(skip_serializing_if = "Option::is_none")]
    why: Option<String>,
    pss_kib: u64,
    #[serde(flatten)]
    served: Served,
}

impl Flood {
    /// Runs all floods. Fails if any well-behaved session fails.
    pub(crate) async fn run(self) -> Result<(), BenchError> {
        let node = Node::start(&self.node, GOOD + 1, SETTINGS)?;
        let mut accounts = node.accounts();
        let Some(account) = accounts.pop() else { return Ok(()) };
        good::fill(&node, &accounts, &account, FILLINGS).await?;
        let mut failures = self.beside(&node, &accounts, None, "", 0, None).await?;
        let stages = if self.stages.is_empty() { Stage::value_variants() } else { &self.stages };
        for stage in stages {
            for service in stage.services() {
                failures += self.concurrency(&node, &accounts, &account, *stage, service).await?;
            }
        }
        failures += self.beside(&node, &accounts, None, "", 0, None).await?;
        if failures == 0 { Ok(()) } else { Err(BenchError::Unserved(failures)) }
    }

    /// Runs one flood and returns the number of failed well-behaved sessions.
    async fn concurrency(
        &self,
        node: &Node,
        accounts: &[Account],
        account: &Account,
        stage: Stage,
        service: &'static str,
    ) -> Result<usize, BenchError> {
        let size = if stage == Stage::NotReading { self.not_reading } else { self.size };
        let (sender, mut events) = mpsc::unbounded_channel();
        let mut workers = JoinSet::new();
        let mut next = 0;
        while next < size {
            let count = CONNECTIONS_MAX.min(size - next);
            let held = Held {
                address: node.address(service)?,
                service: service.to_owned(),
                stage,
                first: next,
                count,
                account: account.clone(),
            };
            let mut worker = Worker::start(&Job::Hold(held)).await?;
            let sender = sender.clone();
            workers.spawn(async move {
                while let Ok(event) = worker.event().await {
                    if sender.send(event).is_err() {
                        break;
                    }
                }
            });
            next += count;
        }
        let mut seen = Seen::default();
        let end = tokio::time::Instant::now() + OPEN_MAX;
        while seen.ready < workers.len() {
            match tokio::time::timeout_at(end, events.recv()).await {
                Ok(Some(event)) => seen.add(event),
                _ => break,
            }
        }
        let failures = self.beside(node, accounts, Some(stage), service, seen.ended, Some(&mut events)).await;
        workers.shutdown().await;
        tokio::time::sleep(LEAVE).await;
        failures
    }

    /// Measures the well-behaved clients and prints the results.
    async fn beside(
        &self,
        node: &Node,
        accounts: &[Account],
        stage: Option<Stage>,
        service: &'static str,
        ended: usize,
        events: Option<&mut UnboundedReceiver<Event>>,
    ) -> Result<usize, BenchError> {
        let served = good::work(node, accounts, self.per_second, Duration::from_secs(self.seconds)).await?;
        let counts = Counts::of(node).await?;
        let mut seen = Seen { ended, ..Seen::default() };
        if let Some(events) = events {
            while let Ok(event) = events.try_recv() {
                seen.add(event);
            }
        }
        let failures = served.failures;
        let Counts { sessions: held, pss_kib, .. } = counts;
        crate::print(&Row { stage, service, held, ended: seen.ended, why: seen.why, pss_kib, served })?;
        Ok(failures)
    }
}

/// The events received from the workers of a flood.
#[derive(Default)]
struct Seen {
    ready: usize,
    ended: usize,
    why: Option<String>,
}

impl Seen {
    fn add(&mut self, event: Event) {
        match event {
            Event::Ready => self.ready += 1,
            Event::Lost { count, why } => {
                self.ended += count;
                self.why = Some(why);
            }
            Event::Exists { .. } => {}
        }
    }
}
