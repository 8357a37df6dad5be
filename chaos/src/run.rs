//! `estafette-chaos run` injects faults into real nodes and runs the oracle after each round. A
//! single node gets one fault per round, and a cluster gets overlapping faults
//! ([`crate::cluster`]).

use crate::cluster::{self, Order};
use crate::error::{ChaosError, Stop};
use crate::faults::{Fault, Planted};
use crate::finding::Finding;
use crate::head::Head;
use crate::node::Node;
use crate::outbound::Outbound;
use crate::random::Random;
use crate::reader::Depth;
use crate::report::Report;
use crate::world::{Checked, Figures, Settings, World, check};
use clap::{Args, ValueEnum};
use indicatif::{ProgressBar, ProgressStyle};
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

/// Repeatedly apply load, inject a fault, restart and verify, on one data directory.
#[derive(Args, Clone, Debug)]
pub(crate) struct Run {
    /// Path of the `estafette` executable
    #[arg(long)]
    program: PathBuf,
    /// Number of rounds; the faults are used in rotation
    #[arg(long, default_value_t = 100)]
    rounds: u64,
    /// Faults to inject [default: all that apply to the number of nodes]
    #[arg(long, value_delimiter = ',')]
    faults: Vec<String>,
    /// Number of nodes; more than one uses network namespaces (needs root)
    #[arg(long, default_value_t = 1)]
    nodes: usize,
    /// Run a single node like a cluster member, with namespaces, its own disk and overlapping
    /// faults
    #[arg(long, hide = true)]
    namespaces: bool,
    /// Number of accounts reserved for availability probes (clusters only)
    #[arg(long, default_value_t = 4)]
    probed: usize,
    /// Seconds from the start of a fault by which every ready node must serve (clusters only)
    #[arg(long, default_value_t = 30, value_parser = clap::value_parser!(u64).range(15..=3600))]
    allowance: u64,
    /// Maximum number of faults that overlap in one round (clusters only)
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..=3))]
    overlap: u64,
    /// Random seed; reproduces the harness's choices, but not the timing of the processes
    #[arg(long)]
    seed: Option<u64>,
    /// Empty working directory, kept afterwards [default: a temporary one, kept if a violation is
    /// found]
    #[arg(long)]
    folder: Option<PathBuf>,
    /// Number of concurrent delivery sessions
    #[arg(long, default_value_t = 10)]
    sessions: usize,
    /// Number of recipient accounts
    #[arg(long, default_value_t = 20)]
    accounts: usize,
    /// Maximum duration of the load before a fault, in milliseconds
    #[arg(long, default_value_t = 1500)]
    load_ms_max: u64,
    /// Number of bits that each `flip-*` fault flips (clusters only)
    #[arg(long, default_value_t = 1)]
    flips: u64,
    /// Also submit mail for an unreliable relay host, and verify that it is relayed or bounced
    #[arg(long)]
    outbound: bool,
    /// Move all mail to an unreliable object store, and add the `cold-*` faults; uses network
    /// namespaces even for one node (needs root)
    #[arg(long)]
    cold_tier: bool,
    /// Plant a bug that the oracle must detect
    #[arg(long, value_enum)]
    planted: Option<Planted>,
    /// Commit to name in the report [default: the commit of the current directory]
    #[arg(long)]
    commit: Option<String>,
    /// Print the report as JSON
    #[arg(long)]
    pub(crate) json: bool,
    /// Write the report to this file as HTML
    #[arg(long)]
    html: Option<PathBuf>,
}

impl Run {
    /// Runs all rounds. The report says whether the oracle passed.
    pub(crate) async fn run(&self) -> Result<Report, ChaosError> {
        if self.several() {
            self.order()?.draw_from()?;
            cluster::enter()?;
        }
        let begin = Instant::now();
        let (folder, temporary) = working_folder(self.folder.as_deref())?;
        let seed = self.seed.unwrap_or_else(random_seed);
        let mut report = Report { head: Head::read(self.commit.as_deref()), seed, ..Report::default() };
        let result = match self.several() {
            true => cluster::run(&self.order()?, &folder, seed, &mut report).await,
            false => self.one_node(&folder, seed, &mut report).await,
        };
        report.seconds = begin.elapsed().as_secs();
        match result {
            Ok(()) => report.holds = true,
            Err(Stop::Found(findings)) => report.findings = findings,
            Err(Stop::Skipped(_)) => {}
            Err(Stop::Failed(error)) => {
                if let Some(temporary) = temporary {
                    let _ = temporary.keep();
                }
                return Err(error);
            }
        }
        report.folder = match temporary {
            Some(temporary) if report.holds => temporary.close().ok().and(None),
            Some(temporary) => Some(temporary.keep()),
            None => Some(folder),
        };
        if let Some(html) = &self.html {
            std::fs::write(html, crate::html::page(&report)).map_err(ChaosError::file(html))?;
        }
        Ok(report)
    }

    fn several(&self) -> bool {
        self.nodes > 1 || self.namespaces || self.cold_tier
    }

    fn program(&self) -> Result<PathBuf, ChaosError> {
        std::path::absolute(&self.program).map_err(ChaosError::file(&self.program))
    }

    fn order(&self) -> Result<Order, ChaosError> {
        Ok(Order {
            program: self.program()?,
            nodes: self.nodes,
            rounds: self.rounds,
            faults: self.faults.clone(),
            sessions: self.sessions,
            accounts: self.accounts,
            probed: self.probed.min(self.accounts.saturating_sub(1)),
            load_ms_max: self.load_ms_max,
            allowance: Duration::from_secs(self.allowance),
            overlap: self.overlap,
            flips: self.flips.max(1),
            outbound: self.outbound,
            cold_tier: self.cold_tier,
            planted: self.planted,
        })
    }

    async fn one_node(&self, folder: &Path, seed: u64, report: &mut Report) -> Result<(), Stop> {
        let settings = Settings {
            program: self.program()?,
            accounts: self.accounts,
            sessions: self.sessions,
            load_ms_max: self.load_ms_max,
            min_free_bytes: None,
            planted: self.planted,
        };
        let mut world = World::new(settings, folder, &folder.join("data"), Random::new(seed));
        if self.outbound {
            world.outbound =
                Some(Outbound::start(Ipv4Addr::LOCALHOST, Ipv4Addr::LOCALHOST, world.random.fork()).await?);
        }
        let result = self.rounds(&mut world, report).await;
        report.compared = world.figures.counts;
        result
    }

    /// Returns the selected single-node faults.
    fn faults(&self) -> Result<Vec<Fault>, ChaosError> {
        named(Fault::value_variants(), &self.faults)
    }

    async fn rounds(&self, world: &mut World, report: &mut Report) -> Result<(), Stop> {
        let faults = self.faults()?;
        let bar = bar(self.rounds);
        let mut node = world.start("on an empty folder").await?;
        if self.outbound {
            Outbound::create_sender(&world.settings.program, &world.data).await?;
        }
        for (round, fault) in (0..self.rounds).zip(faults.iter().cycle()) {
            bar.set_message(format!("{fault:?}, {} acknowledged", report.reported.acknowledged));
            world.figures = Figures { counts: world.figures.counts, ..Figures::default() };
            let result = self.round(world, node, *fault, report).await;
            self.count(world, report, *fault);
            node = match result {
                Ok(node) => node,
                Err(stop) => {
                    report.failed_round = Some((round + 1, *fault));
                    bar.abandon();
                    return Err(stop);
                }
            };
            bar.inc(1);
        }
        bar.finish_and_clear();
        self.end(world, node, report).await
    }

    /// Runs one round. If the machine does not support the fault, counts it as skipped and restarts
    /// the node.
    async fn round(
        &self,
        world: &mut World,
        node: Node,
        fault: Fault,
        report: &mut Report,
    ) -> Result<Node, Stop> {
        match fault.round(world, node).await {
            Err(Stop::Skipped(why)) => {
                let of = report.faults.entry(fault).or_default();
                of.skipped += 1;
                of.why_skipped = Some(why);
                world.start("after a round that was skipped").await
            }
            result => result,
        }
    }

    fn count(&self, world: &World, report: &mut Report, fault: Fault) {
        let figures = &world.figures;
        let of = report.faults.entry(fault).or_default();
        of.rounds += 1;
        of.reported += figures.tally;
        of.refused_starts += figures.refused_starts;
        of.accepted_starts += figures.accepted_starts;
        of.service_restarts += figures.service_restarts;
        of.longest_fill_ms = of.longest_fill_ms.max(ms(figures.longest_fill));
        of.unsynced_bytes += figures.unsynced_bytes;
        of.errors_told += figures.errors_told;
        report.rounds += 1;
        report.reported += figures.tally;
        report.starts += figures.starts;
        report.longest_start_ms = report.longest_start_ms.max(ms(figures.longest_start));
    }

    /// Verifies every message byte for byte, and runs `estafette check`.
    async fn end(&self, world: &mut World, mut node: Node, report: &mut Report) -> Result<(), Stop> {
        world.verify_to(&mut node, Depth::All).await?;
        if let Some(outbound) = &world.outbound {
            report.outbound = Some(outbound.verify(&node.listener("imap")?).await?);
        }
        node.stop().await?;
        match check(&world.settings.program, &world.data).await? {
            Checked::Clean => report.check = Some("clean"),
            Checked::Unknown => report.check = Some("the program has no such command"),
            Checked::Faults(output) => {
                report.check = Some("faults");
                return Err(Finding::CheckFaults { output }.into());
            }
        }
        Ok(())
    }
}

/// Returns the empty directory `folder`, or else a temporary one with its guard.
pub(crate) fn working_folder(
    folder: Option<&Path>,
) -> Result<(PathBuf, Option<tempfile::TempDir>), ChaosError> {
    let Some(folder) = folder else {
        let temporary = tempfile::Builder::new().prefix("estafette-chaos-").tempdir();
        let temporary = temporary.map_err(ChaosError::file(&std::env::temp_dir()))?;
        return Ok((temporary.path().to_owned(), Some(temporary)));
    };
    std::fs::create_dir_all(folder).map_err(ChaosError::file(folder))?;
    if std::fs::read_dir(folder).map_err(ChaosError::file(folder))?.next().is_some() {
        return Err(ChaosError::NotEmpty { path: folder.to_owned() });
    }
    Ok((std::path::absolute(folder).map_err(ChaosError::file(folder))?, None))
}

/// Converts a duration to milliseconds.
pub(crate) fn ms(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// Selects faults from `possible` by name, or all of them if `names` is empty.
pub(crate) fn named<F: ValueEnum>(possible: &[F], names: &[String]) -> Result<Vec<F>, ChaosError> {
    if names.is_empty() {
        return Ok(possible.to_vec());
    }
    let value = |fault: &F| fault.to_possible_value();
    let one = |name: &String| {
        let fault = possible.iter().find(|fault| value(fault).is_some_and(|value| value.matches(name, true)));
        fault.cloned().ok_or_else(|| {
            let all = possible.iter().filter_map(value).map(|value| value.get_name().to_owned());
            ChaosError::NoFault(name.clone(), all.collect::<Vec<_>>().join(", "))
        })
    };
    names.iter().map(one).collect()
}

/// Creates a progress bar for the rounds.
pub(crate) fn bar(rounds: u64) -> ProgressBar {
    let style =
        ProgressStyle::with_template("{elapsed_precise} {wide_bar} {pos}/{len} {msg} (ends in {eta})");
    let bar = ProgressBar::new(rounds);
    match style {
        Ok(style) => bar.with_style(style),
        Err(_) => bar,
    }
}

fn random_seed() -> u64 {
    use std::hash::{BuildHasher, Hasher};
    std::collections::hash_map::RandomState::new().build_hasher().finish() >> 16
}
