//! Runs the same workloads against several servers and compares the results with the targets.
//!
//! All servers of a round run at the same time but are loaded in turn, seconds apart, so that drift
//! in the machine's performance affects them equally. Idle sessions are measured on separate,
//! freshly started servers.

mod goals;
mod measure;
mod works;

use crate::error::BenchError;
use crate::report::{self, Failure, Head, Measurement, Report};
use crate::servers::{InotifyLimit, Kind, Server};
use clap::Args;
use goals::{baseline_goals, goals};
use indicatif::{ProgressBar, ProgressStyle};
use std::path::{Path, PathBuf};
use std::time::Duration;
use works::{Work, works};

/// Run the same workloads against each server. All servers sync a delivery before they acknowledge
/// it.
#[derive(Args, Clone, Debug)]
pub(crate) struct Compare {
    /// Path of the `estafette` executable.
    #[arg(long)]
    program: PathBuf,
    /// Path of another `estafette` executable, to check every workload for a regression.
    #[arg(long)]
    baseline: Option<PathBuf>,
    /// Empty working directory on the disk under test.
    #[arg(long)]
    folder: PathBuf,
    /// Number of rounds; each runs every workload once on every server.
    #[arg(long, default_value_t = 3)]
    rounds: usize,
    /// Duration of each workload, in seconds.
    #[arg(long, default_value_t = 4.0)]
    seconds: f64,
    /// Accounts per server. The first 20 have identical contents on all servers and are read; the
    /// rest receive deliveries.
    #[arg(long, default_value_t = 120, value_parser = clap::value_parser!(u16).range(21..))]
    accounts: u16,
    /// Number of messages in each mailbox that is read.
    #[arg(long, default_value_t = 200)]
    messages: usize,
    /// Number of idle sessions to measure.
    #[arg(long, default_value_t = 5_000)]
    idle_sessions: usize,
    /// Number of idle sessions to open before measuring.
    #[arg(long, default_value_t = 1_000)]
    idle_before: usize,
    /// Number of idle sessions for servers that use one process per session.
    #[arg(long, default_value_t = 500)]
    idle_sessions_peers: usize,
    /// Run only workloads whose name contains one of these strings, such as `imap`, `fetch` or
    /// `lmtp 4 KiB in 20` [default: all].
    #[arg(long, value_delimiter = ',')]
    loads: Vec<String>,
    /// Servers to compare.
    #[arg(long, value_enum, value_delimiter = ',',
        default_values = ["estafette", "estafette-epoll", "dovecot", "dovecot-hibernate", "postfix"])]
    servers: Vec<Kind>,
    /// Write the results to this file as JSON.
    #[arg(long)]
    json: Option<PathBuf>,
    /// Write an HTML report with tables and plots to this file.
    #[arg(long)]
    html: Option<PathBuf>,
    /// Commit to name in the results [default: the commit of the current directory].
    #[arg(long)]
    commit: Option<String>,
}

/// The running servers of a round.
type Running = Vec<(Kind, Box<dyn Server>)>;

impl Compare {
    /// Runs it and prints the tables.
    pub(crate) async fn run(mut self) -> Result<(), BenchError> {
        self.servers.extend(self.baseline.as_ref().map(|_| Kind::Baseline));
        let works: Vec<Work> = works().into_iter().filter(|work| self.is_wanted(work)).collect();
        let mut report = Report::new(Head::read(&self.program, self.commit.as_deref()));
        let _raised = InotifyLimit::raise();
        let (idle, loads): (Vec<Work>, Vec<Work>) = works.into_iter().partition(Work::is_idle);
        let bar = ProgressBar::new((self.rounds * self.servers.len() * (idle.len() + loads.len())) as u64);
        if let Ok(style) = ProgressStyle::with_template("{bar:30} {pos}/{len} {msg} ({elapsed}, {eta} left)")
        {
            bar.set_style(style);
        }
        bar.enable_steady_tick(Duration::from_secs(1));
        for round in 0..self.rounds {
            self.idle(round, &idle, &mut report, &bar).await?;
            if !loads.is_empty() {
                let mut running = self.start_all(round, &mut report)?;
                self.fill(&mut running, round, &mut report, &bar).await;
                self.turns(round, &loads, &running, &mut report, &bar).await;
                for (kind, server) in &mut running {
                    server.stop();
                    std::fs::remove_dir_all(self.folder_of(*kind, round))?;
                }
            }
            // Save the results so far in case a later round fails.
            report.rows = report::rows(&goals(), &report.measurements);
            if self.baseline.is_some() {
                report.rows.extend(report::rows(&baseline_goals(&loads), &report.measurements));
            }
            self.write(&report)?;
        }
        bar.finish_and_clear();
        report::text::print(&report)
    }

    fn is_wanted(&self, work: &Work) -> bool {
        let label = work.label();
        self.loads.is_empty() || self.loads.iter().any(|wanted| label.contains(wanted.as_str()))
    }

    fn folder_of(&self, kind: Kind, round: usize) -> PathBuf {
        self.folder.join(format!("{}-{round}", kind.name()))
    }

    fn start(&self, kind: Kind, folder: &Path) -> Result<Box<dyn Server>, BenchError> {
        std::fs::create_dir_all(folder)?;
        let program = self.baseline.as_ref().filter(|_| kind == Kind::Baseline).unwrap_or(&self.program);
        let started = kind.start(program, folder, usize::from(self.accounts));
        if started.is_err() {
            let _ = std::fs::remove_dir_all(folder);
        }
        started
    }

    fn start_all(&self, round: usize, report: &mut Report) -> Result<Running, BenchError> {
        let mut running = Vec::new();
        for kind in self.servers.iter().copied().filter(|kind| *kind != Kind::DovecotHibernate) {
            match self.start(kind, &self.folder_of(kind, round)) {
                Ok(server) => running.push((kind, server)),
                Err(error) => report.failures.push(Failure::new(round, kind, "start", &error)),
            }
        }
        if running.is_empty() {
            return Err(BenchError::Unknown {
                what: "server that starts of",
                name: format!("{:?}", self.servers),
            });
        }
        Ok(running)
    }

    /// Runs each idle workload on freshly started servers.
    async fn idle(
        &self,
        round: usize,
        works: &[Work],
        report: &mut Report,
        bar: &ProgressBar,
    ) -> Result<(), BenchError> {
        for work in works {
            for kind in self.servers.iter().copied() {
                bar.set_message(format!("{}: {}", kind.name(), work.label()));
                if kind != Kind::Postfix {
                    let folder = self.folder_of(kind, round);
                    match self.start(kind, &folder) {
                        Ok(mut server) => {
                            self.one(round, work, kind, server.as_ref(), report).await;
                            server.stop();
                            std::fs::remove_dir_all(&folder)?;
                        }
                        Err(error) => report.failures.push(Failure::new(round, kind, &work.label(), &error)),
                    }
                }
                bar.inc(1);
            }
        }
        Ok(())
    }

    /// Runs every workload on every server, rotating the order of the servers each round.
    async fn turns(
        &self,
        round: usize,
        works: &[Work],
        running: &Running,
        report: &mut Report,
        bar: &ProgressBar,
    ) {
        for work in works {
            for turn in 0..running.len() {
                let Some((kind, server)) = running.get((turn + round) % running.len()) else { continue };
                bar.set_message(format!("{}: {}", kind.name(), work.label()));
                self.one(round, work, *kind, server.as_ref(), report).await;
                bar.inc(1);
            }
            bar.inc((self.servers.len() - running.len()) as u64);
        }
    }

    async fn one(&self, round: usize, work: &Work, kind: Kind, server: &dyn Server, report: &mut Report) {
        match self.measure(work, kind, server).await {
            Ok(Some(figures)) => report.measurements.push(Measurement {
                round,
                server: kind.name().to_owned(),
                load: work.label(),
                figures,
            }),
            Ok(None) => {}
            Err(error) => report.failures.push(Failure::new(round, kind, &work.label(), &error)),
        }
    }

    fn write(&self, report: &Report) -> Result<(), BenchError> {
        if let Some(path) = &self.json {
            std::fs::write(path, serde_json::to_vec_pretty(report)?)?;
        }
        if let Some(path) = &self.html {
            std::fs::write(path, report::html::page(report))?;
        }
        Ok(())
    }
}
