//! Compares the delivery throughput of three nodes with that of one.
//!
//! Both setups run throughout and are loaded alternately, seconds apart, in an order that changes
//! each round. The load generator shares their CPUs.

use super::nodes::Nodes;
use super::result::{Verdict, percent};
use crate::error::BenchError;
use crate::load::{Ingest, LoadResult, Mail, Protocol, Span, Target};
use crate::process::Meter;
use crate::report::{Spread, text::number};
use serde::Serialize;
use std::fmt;
use std::time::{Duration, Instant};

/// Bytes of each message.
const MESSAGE_BYTES: usize = 4 * 1024;
/// The target throughput of three nodes, as a fraction of that of one.
const SHARE_LEAST: f64 = 1.0 / 3.0;
/// Time for deferred work to finish after a workload.
const REST: Duration = Duration::from_secs(2);
/// The duration of the idle measurement, whose CPU usage is subtracted from that of deliveries.
const IDLE: Duration = Duration::from_secs(5);
/// The duration of the warm-up.
const WARM_SECONDS: f64 = 1.0;

/// The options of the throughput benchmark.
#[derive(Clone, Debug)]
pub(super) struct Order {
    pub(super) sessions: Vec<usize>,
    pub(super) rounds: usize,
    pub(super) seconds: f64,
}

/// The results for one number of sessions.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Throughput {
    sessions: usize,
    alone: Side,
    three: Side,
    /// The throughput of three nodes as a fraction of that of one, over all rounds.
    share: Option<Spread>,
    wanted: f64,
    verdict: Verdict,
}

/// The results of one setup, over all rounds.
#[derive(Clone, Debug, Default, Serialize)]
struct Side {
    per_second: Option<Spread>,
    p50_ms: Option<Spread>,
    p99_ms: Option<Spread>,
    /// Each node's CPU time per message delivered to the cluster, excluding idle usage.
    cpu_ms_each: Vec<Spread>,
    /// How many shards each node leads.
    leads: Vec<usize>,
}

/// The result of one workload on one setup.
struct Run {
    load: LoadResult,
    cpu_ms_each: Vec<f64>,
}

/// A setup and the idle CPU usage of each of its nodes.
struct Loaded<'a> {
    nodes: &'a Nodes,
    idle: Vec<f64>,
}

/// Loads both setups alternately.
pub(super) async fn measure(
    order: &Order,
    alone: &Nodes,
    three: &Nodes,
) -> Result<Vec<Throughput>, BenchError> {
    let first = order.sessions.first().copied().unwrap_or(1);
    let alone = Loaded::warm(alone, first).await?;
    let three = Loaded::warm(three, first).await?;
    let mut measured = Vec::new();
    for sessions in order.sessions.iter().copied() {
        let mut of_alone = Vec::new();
        let mut of_three = Vec::new();
        for round in 0..order.rounds.max(1) {
            // Alternate the order in each round.
            if round % 2 == 0 {
                of_alone.push(alone.load(sessions, order.seconds).await?);
                of_three.push(three.load(sessions, order.seconds).await?);
            } else {
                of_three.push(three.load(sessions, order.seconds).await?);
                of_alone.push(alone.load(sessions, order.seconds).await?);
            }
        }
        let shares = of_alone.iter().zip(&of_three);
        let share = Spread::of(shares.map(|(one, three)| three.load.per_second / one.load.per_second));
        measured.push(Throughput {
            sessions,
            alone: Side::of(&of_alone, alone.nodes).await,
            three: Side::of(&of_three, three.nodes).await,
            share,
            wanted: SHARE_LEAST,
            verdict: Verdict::at_least(share.map(|share| share.median), SHARE_LEAST),
        });
    }
    Ok(measured)
}

impl Loaded<'_> {
    /// Runs a warm-up and then measures idle CPU usage.
    async fn warm(nodes: &Nodes, sessions: usize) -> Result<Loaded<'_>, BenchError> {
        let mut side = Loaded { nodes, idle: Vec::new() };
        side.load(sessions, WARM_SECONDS).await?;
        let before = nodes.cpu_seconds();
        let began = Instant::now();
        tokio::time::sleep(IDLE).await;
        let took = began.elapsed().as_secs_f64();
        let used = nodes.cpu_seconds().into_iter().zip(before);
        side.idle = used.map(|(after, before)| (after - before) / took).collect();
        Ok(side)
    }

    async fn load(&self, sessions: usize, seconds: f64) -> Result<Run, BenchError> {
        let mail = Mail {
            protocol: Protocol::Lmtp,
            target: Target::default(),
            recipients: self.nodes.recipients(),
            size: MESSAGE_BYTES,
            span: Span::seconds(seconds),
            // CPU time is measured per node here, and cluster nodes are never completely idle.
            meter: Meter::default(),
        };
        let before = self.nodes.cpu_seconds();
        let began = Instant::now();
        let load = Ingest::of(mail, sessions).run_over(&self.nodes.targets()?).await?;
        tokio::time::sleep(REST).await;
        let took = began.elapsed().as_secs_f64();
        let idle = self.idle.iter().copied().chain(std::iter::repeat(0.0));
        let used = self.nodes.cpu_seconds().into_iter().zip(before).zip(idle);
        let each = |((after, before), idle): ((f64, f64), f64)| {
            (after - before - idle * took).max(0.0) * 1000.0 / load.operations.max(1) as f64
        };
        let cpu_ms_each = used.map(each).collect();
        Ok(Run { load, cpu_ms_each })
    }
}

impl Side {
    async fn of(runs: &[Run], nodes: &Nodes) -> Side {
        let spread = |figure: fn(&Run) -> f64| Spread::of(runs.iter().map(figure));
        let of_node =
            |number: usize| Spread::of(runs.iter().filter_map(|run| run.cpu_ms_each.get(number).copied()));
        Side {
            per_second: spread(|run| run.load.per_second),
            p50_ms: spread(|run| run.load.p50_ms),
            p99_ms: spread(|run| run.load.p99_ms),
            cpu_ms_each: (0..).map_while(of_node).collect(),
            leads: nodes.status().await.map(|status| nodes.leads(&status)).unwrap_or_default(),
        }
    }
}

impl fmt::Display for Side {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let middle = |spread: &Option<Spread>| spread.map_or("-".to_owned(), |spread| number(spread.median));
        let cpu: Vec<String> = self.cpu_ms_each.iter().map(|spread| number(spread.median)).collect();
        write!(
            f,
            "{:>8} a second, p50 {} ms, p99 {} ms; CPU ms a message by node {}; leads shards {:?}",
            middle(&self.per_second),
            middle(&self.p50_ms),
            middle(&self.p99_ms),
            cpu.join(" + "),
            self.leads
        )
    }
}

impl fmt::Display for Throughput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "lmtp 4 KiB in {} sessions", self.sessions)?;
        writeln!(f, "  one node    {}", self.alone)?;
        writeln!(f, "  three nodes {}", self.three)?;
        let Some(Spread { median, low, high }) = self.share else { return Ok(()) };
        writeln!(
            f,
            "  share {} ({} to {}); wanted {} at least: {}",
            percent(median),
            percent(low),
            percent(high),
            percent(self.wanted),
            self.verdict.word()
        )
    }
}
