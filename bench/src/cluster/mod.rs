//! Measures the overhead of clustering by comparing three local nodes with a single node.
//!
//! The nodes share the CPUs and the disk, so separate machines would perform better. Each part of
//! the benchmark can run on its own. The nodes are child processes in a working directory that is
//! removed afterwards.

mod control;
mod idle;
mod latency;
mod nodes;
mod result;
mod scrape;
mod throughput;
mod trickle;
mod wipe;

use crate::error::BenchError;
use crate::report::Head;
use clap::{Args, ValueEnum};
use indicatif::{ProgressBar, ProgressStyle};
use nodes::{Make, Nodes, Returning, Setting};
use result::Report;
use std::io::Write;
use std::path::PathBuf;
use std::time::Duration;

/// Nodes of a cluster.
const NODES: usize = 3;
/// The number of accounts in the idle benchmark.
const ACCOUNTS_FEW: usize = 12;
/// The limit of messages per session while filling the nodes.
const SESSION_MESSAGES_MAX: usize = 1_000_000;

/// Compare three nodes with one: deliveries, idle usage and the rebuilding of a node.
#[derive(Args, Clone, Debug)]
pub(crate) struct Cluster {
    /// Path of the `estafette` executable.
    #[arg(long, default_value = "estafette")]
    program: PathBuf,
    /// Working directory on the disk under test; must not exist, and is removed afterwards
    /// [default: a temporary one].
    #[arg(long)]
    folder: Option<PathBuf>,
    /// Benchmarks to run.
    #[arg(long, value_enum, value_delimiter = ',', default_values_t = Part::value_variants().to_vec())]
    parts: Vec<Part>,
    /// Number of recipient accounts.
    #[arg(long, default_value_t = 60)]
    accounts: usize,
    /// Shards per node of the cluster; 0 uses the server's default.
    #[arg(long, default_value_t = 0)]
    shards: u32,
    /// Shards of the single node; 0 uses the server's default.
    #[arg(long, default_value_t = 0)]
    shards_alone: u32,
    /// throughput: numbers of concurrent sessions, one workload per value.
    #[arg(long, value_delimiter = ',', default_values_t = [20, 1, 100])]
    sessions: Vec<usize>,
    /// throughput: number of rounds; each runs every workload on both setups.
    #[arg(long, default_value_t = 3)]
    rounds: usize,
    /// throughput: duration of each workload, in seconds.
    #[arg(long, default_value_t = 4.0)]
    seconds: f64,
    /// latency: number of messages.
    #[arg(long, default_value_t = 500)]
    messages: usize,
    /// idle: shards per node, one cluster per value.
    #[arg(long, value_delimiter = ',', default_values_t = [4, 22, 86])]
    idle_shards: Vec<u32>,
    /// idle: duration of the measurement, in seconds.
    #[arg(long, default_value_t = 30)]
    idle_seconds: u64,
    /// wipe: amount of stored mail, in GiB.
    #[arg(long, default_value_t = 1.0)]
    gib: f64,
    /// wipe: compact each Raft log after this many entries, so that older data is transferred as a
    /// snapshot and blobs, as in a long-running cluster.
    #[arg(long, default_value_t = 1_000)]
    snapshot_after: u64,
    #[command(flatten)]
    returning: Returning,
    /// Set a setting on every node, as `SECTION.NAME=VALUE` with a TOML value. May be repeated.
    #[arg(long = "set", value_name = "SETTING", value_parser = Setting::parse)]
    settings: Vec<Setting>,
    /// Write the results to this file as JSON.
    #[arg(long)]
    json: Option<PathBuf>,
    /// Commit to name in the results [default: the commit of the current directory].
    #[arg(long)]
    commit: Option<String>,
}

/// A part of the cluster benchmark.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Part {
    /// Deliveries per second.
    Throughput,
    /// Delivery latency without other load.
    Latency,
    /// Resource usage of idle nodes.
    Idle,
    /// Time to rebuild a node that lost its disk.
    Wipe,
}

impl std::fmt::Display for Part {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.to_possible_value().as_ref().map_or("", |value| value.get_name()))
    }
}

/// A directory that is removed on drop.
struct Folder(PathBuf);

impl Drop for Folder {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}

impl Cluster {
    /// Runs the benchmarks and prints the results.
    pub(crate) async fn run(self) -> Result<(), BenchError> {
        let name = format!("estafette-cluster-{}", std::process::id());
        let folder = self.folder.clone().unwrap_or_else(|| std::env::temp_dir().join(name));
        // Fail if the directory exists, so that only files of this run are removed.
        std::fs::create_dir(&folder)?;
        let folder = Folder(folder);
        let mut report = Report::new(self.head());
        let bar = ProgressBar::new_spinner();
        if let Ok(style) = ProgressStyle::with_template("{spinner} {msg} ({elapsed})") {
            bar.set_style(style);
        }
        bar.enable_steady_tick(Duration::from_secs(1));
        for part in Part::value_variants() {
            // Latency and throughput are measured together, on the same nodes.
            let with_throughput = *part == Part::Latency && self.wants(Part::Throughput);
            if self.wants(*part) && !with_throughput {
                bar.set_message(part.to_string());
                let measured = self.part(*part, &folder, &mut report, &bar).await;
                report.failures.extend(measured.err().map(|error| format!("{part}: {error}")));
                // Save the results so far in case a later part fails.
                if let Some(path) = &self.json {
                    std::fs::write(path, serde_json::to_vec_pretty(&report)?)?;
                }
            }
        }
        bar.finish_and_clear();
        write!(std::io::stdout(), "{report}")?;
        Ok(())
    }

    /// Builds the report header, which lists only Estafette.
    fn head(&self) -> Head {
        let mut head = Head::read(&self.program, self.commit.as_deref());
        head.programs.truncate(1);
        head
    }

    fn wants(&self, part: Part) -> bool {
        self.parts.contains(&part)
    }

    async fn part(
        &self,
        part: Part,
        folder: &Folder,
        report: &mut Report,
        bar: &ProgressBar,
    ) -> Result<(), BenchError> {
        match part {
            Part::Throughput | Part::Latency => self.beside_one(folder, report, bar).await,
            Part::Idle => {
                for shards in &self.idle_shards {
                    bar.set_message(format!("idle: {shards} shards for each node"));
                    let (_own, nodes) = start(folder, self.make(NODES, *shards, ACCOUNTS_FEW)).await?;
                    report.idle.push(idle::measure(self.idle_seconds, &nodes).await?);
                }
                Ok(())
            }
            Part::Wipe => {
                let mut make = self.make(NODES, self.shards, self.accounts);
                let own = [
                    Setting::new("raft", "snapshot_after_entries", self.snapshot_after),
                    Setting::new("smtp", "max_messages", SESSION_MESSAGES_MAX),
                ];
                make.settings.splice(0..0, own);
                let (_own, mut nodes) = start(folder, make).await?;
                report.wipe = Some(wipe::measure(self.gib, &self.returning, &mut nodes, bar).await?);
                Ok(())
            }
        }
    }

    /// Runs the parts that compare three nodes with one.
    async fn beside_one(
        &self,
        folder: &Folder,
        report: &mut Report,
        bar: &ProgressBar,
    ) -> Result<(), BenchError> {
        let (_own, alone) = start(folder, self.make(1, self.shards_alone, self.accounts)).await?;
        let (_own_three, three) = start(folder, self.make(NODES, self.shards, self.accounts)).await?;
        if self.wants(Part::Latency) {
            bar.set_message(Part::Latency.to_string());
            report.latency = Some(latency::measure(self.messages, &folder.0, &alone, &three).await?);
        }
        if self.wants(Part::Throughput) {
            bar.set_message(Part::Throughput.to_string());
            let order = throughput::Order {
                sessions: self.sessions.clone(),
                rounds: self.rounds,
                seconds: self.seconds,
            };
            report.throughput = throughput::measure(&order, &alone, &three).await?;
        }
        Ok(())
    }

    /// Builds the options of a cluster. [`start`] sets the directory.
    fn make(&self, nodes: usize, shards: u32, accounts: usize) -> Make {
        Make {
            program: self.program.clone(),
            folder: PathBuf::new(),
            nodes,
            shards,
            accounts,
            settings: self.settings.clone(),
        }
    }
}

/// Starts nodes in their own directory, which must be dropped after them.
async fn start(folder: &Folder, make: Make) -> Result<(Folder, Nodes), BenchError> {
    let own = Folder(folder.0.join(format!("{}-nodes", make.nodes)));
    std::fs::create_dir(&own.0)?;
    let nodes = Nodes::start(Make { folder: own.0.clone(), ..make }).await?;
    Ok((own, nodes))
}
