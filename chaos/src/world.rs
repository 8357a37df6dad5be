//! The state that persists across single-node rounds: the data directory, its node, the client
//! history and the checks.

use crate::error::{ChaosError, Stop};
use crate::faults::Planted;
use crate::finding::Finding;
use crate::load::{History, Load, Tally, Target};
use crate::node::{Home, Node, Plan, Started};
use crate::oracle::{Counts, Oracle, Tolerance, Verdict, Violation};
use crate::outbound::Outbound;
use crate::random::Random;
use crate::reader::{self, Depth, Wanted};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::{Duration, Instant};

/// The maximum number of findings kept from one comparison.
const FINDINGS_MAX: usize = 50;
/// The spool threshold, low enough that some messages of the load exceed it.
const STAGE_FROM_BYTES: u64 = 256 * 1024;
/// Inverse probability that a reading verifies every message byte for byte.
const ALL_ONE_IN: u64 = 10;
/// The longest wait for the first acknowledged delivery of a load.
const FIRST_DELIVERY_WAIT: Duration = Duration::from_secs(10);
/// The interval at which a condition is polled.
pub(crate) const LOOK_PAUSE: Duration = Duration::from_millis(20);

/// Polls a condition and returns whether it became true within `wait`.
pub(crate) async fn until(wait: Duration, mut happened: impl FnMut() -> bool) -> bool {
    let end = Instant::now() + wait;
    while !happened() && Instant::now() < end {
        tokio::time::sleep(LOOK_PAUSE).await;
    }
    happened()
}

/// Settings that are constant across rounds.
#[derive(Clone, Debug)]
pub(crate) struct Settings {
    pub(crate) program: PathBuf,
    pub(crate) accounts: usize,
    pub(crate) sessions: usize,
    pub(crate) load_ms_max: u64,
    /// The disk reserve, below which the node accepts no mail. `None` uses the server's default.
    pub(crate) min_free_bytes: Option<u64>,
    pub(crate) planted: Option<Planted>,
}

/// The statistics of one round.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Figures {
    pub(crate) tally: Tally,
    /// The counts of the last comparison.
    pub(crate) counts: Counts,
    pub(crate) starts: u64,
    pub(crate) longest_start: Duration,
    /// The numbers of refused and of successful starts on a corrupt data directory.
    pub(crate) refused_starts: u64,
    pub(crate) accepted_starts: u64,
    /// Reads of corrupt messages that returned an error.
    pub(crate) errors_told: u64,
    /// How long the disk took to fill up.
    pub(crate) longest_fill: Duration,
    /// The number of times that a full disk made a restart necessary.
    pub(crate) service_restarts: u64,
    /// Unsynced bytes that simulated power losses discarded.
    pub(crate) unsynced_bytes: u64,
}

/// A data directory with its client history.
pub(crate) struct World {
    pub(crate) settings: Settings,
    pub(crate) folder: PathBuf,
    pub(crate) data: PathBuf,
    pub(crate) random: Random,
    pub(crate) figures: Figures,
    /// Present if the load includes outgoing mail.
    pub(crate) outbound: Option<Arc<Outbound>>,
    oracle: Oracle,
    /// Violations that sessions detected during the load.
    unseen: Vec<Violation>,
    next_id: Arc<AtomicU64>,
    runs: u64,
}

impl World {
    pub(crate) fn new(settings: Settings, folder: &Path, data: &Path, random: Random) -> World {
        World {
            settings,
            folder: folder.to_owned(),
            data: data.to_owned(),
            random,
            figures: Figures::default(),
            outbound: None,
            oracle: Oracle::default(),
            unseen: Vec::new(),
            next_id: Arc::new(AtomicU64::new(1)),
            runs: 0,
        }
    }

    /// Plans a start on a data directory, with random settings that exercise rare code paths.
    pub(crate) fn plan(&mut self, data: &Path) -> Plan {
        self.runs += 1;
        let snapshot = self.random.pick(&[500, 5000, 50_000]).copied().unwrap_or(5000);
        let batch_delay = self.random.pick(&[0, 1, 20]).copied().unwrap_or(1);
        let collect = self.random.pick(&[5, 3600]).copied().unwrap_or(3600);
        let mut storage = vec![format!("gc_grace = \"{collect}s\"")];
        storage.push(format!("history_retention = \"{collect}s\""));
        // Make the largest messages of the load go through the spool.
        storage.push(format!("spool_threshold = {STAGE_FROM_BYTES}"));
        storage.extend(self.settings.min_free_bytes.map(|bytes| format!("min_free_space = {bytes}")));
        let mut settings = BTreeMap::from([
            ("storage", storage),
            (
                "raft",
                vec![
                    format!("snapshot_after_entries = {snapshot}"),
                    format!("batch_delay = \"{batch_delay}ms\""),
                ],
            ),
        ]);
        // A node on a damaged copy of the data must not send mail.
        settings.extend(
            self.outbound.iter().filter(|_| data == self.data).flat_map(|outbound| outbound.settings()),
        );
        Plan {
            program: self.settings.program.clone(),
            data: data.to_owned(),
            folder: self.folder.clone(),
            name: format!("node-{:04}", self.runs),
            home: Home::Loopback,
            accounts: self.settings.accounts,
            settings,
            environment: Vec::new(),
        }
    }

    /// Starts the node. A failure to start is a finding.
    pub(crate) async fn start(&mut self, after: &'static str) -> Result<Node, Stop> {
        let data = self.data.clone();
        let plan = self.plan(&data);
        self.start_by(&plan, after).await
    }

    pub(crate) async fn start_by(&mut self, plan: &Plan, after: &'static str) -> Result<Node, Stop> {
        let node = plan.start().await?.serving(after)?;
        self.figures.starts += 1;
        self.figures.longest_start = self.figures.longest_start.max(node.start_time);
        Ok(node)
    }

    /// Starts a node on a corrupt data directory and returns the outcome.
    pub(crate) async fn try_start(&mut self, data: &Path) -> Result<Started, Stop> {
        Ok(self.plan(data).start().await?)
    }

    /// Starts a load against the node.
    pub(crate) fn load(&mut self, node: &Node) -> Result<Load, Stop> {
        let target = Target { outbound: self.outbound.clone(), ..node.target(&self.next_id)? };
        Ok(Load::start(&target, self.settings.sessions, &mut self.random))
    }

    /// Lets the load run for a random time after its first acknowledged delivery. On a busy machine,
    /// a fault would otherwise come before there is any mail to lose.
    pub(crate) async fn some_time(&mut self, load: &Load) {
        until(FIRST_DELIVERY_WAIT, || load.acknowledged() > 0).await;
        let ms = self.random.within(20..self.settings.load_ms_max.max(21));
        tokio::time::sleep(Duration::from_millis(ms)).await;
    }

    /// Stops a load and records its history.
    pub(crate) async fn end_load(&mut self, load: Load) -> History {
        let history = load.stop().await;
        self.figures.tally += Tally::of(&history);
        self.oracle.record(history.sent.iter().cloned());
        self.oracle.record_erased(history.erased.iter().copied());
        self.oracle.record_stored(history.stored.iter().copied());
        self.unseen.extend(history.unseen.iter().cloned());
        history
    }

    /// Reads all mailboxes, verifies them against the history, and keeps the readings as the new
    /// baseline.
    pub(crate) async fn verify(&mut self, node: &mut Node) -> Result<(), Stop> {
        let depth = if self.random.one_in(ALL_ONE_IN) { Depth::All } else { Depth::New };
        self.verify_to(node, depth).await
    }

    /// Verifies the node like [`World::verify`], at the given depth.
    pub(crate) async fn verify_to(&mut self, node: &mut Node, depth: Depth) -> Result<(), Stop> {
        let oracle = Arc::new(self.oracle.clone());
        let wanted: Wanted = Arc::new(move |account, uid| depth == Depth::All || !oracle.knows(account, uid));
        let outcomes = reader::read(&node.endpoint()?, &node.logins(), &wanted).await;
        let mut verdict = self.oracle.verify(&outcomes, Tolerance::None);
        verdict.violations.append(&mut self.unseen);
        self.oracle.absorb(&outcomes);
        self.figures.counts = verdict.counts;
        node.alive()?;
        passed(&verdict)
    }

    /// Verifies a node on a corrupt copy without updating the baseline. Returns the number of read
    /// errors.
    pub(crate) async fn verify_copy(&mut self, node: &Node, tolerance: Tolerance) -> Result<u64, Stop> {
        let wanted: Wanted = Arc::new(|_, _| true);
        let outcomes = reader::read(&node.endpoint()?, &node.logins(), &wanted).await;
        let verdict = self.oracle.verify(&outcomes, tolerance);
        self.figures.errors_told += verdict.counts.unreadable;
        passed(&verdict)?;
        Ok(verdict.counts.unreadable)
    }
}

fn passed(verdict: &Verdict) -> Result<(), Stop> {
    if verdict.violations.is_empty() {
        return Ok(());
    }
    Err(Stop::Found(verdict.violations.iter().take(FINDINGS_MAX).cloned().map(Finding::Mail).collect()))
}

/// The result of `estafette check`.
#[derive(Debug)]
pub(crate) enum Checked {
    Clean,
    Faults(String),
    /// The program has no such command.
    Unknown,
}

/// Runs `estafette check` on the data directory of a stopped node.
pub(crate) async fn check(program: &Path, data: &Path) -> Result<Checked, ChaosError> {
    let failed = |source| ChaosError::Program { program: program.display().to_string(), source };
    let help =
        tokio::process::Command::new(program).args(["check", "--help"]).output().await.map_err(failed)?;
    if !help.status.success() {
        return Ok(Checked::Unknown);
    }
    let run = tokio::process::Command::new(program).arg("check").arg("--data").arg(data).output();
    let output = run.await.map_err(failed)?;
    if output.status.success() {
        // Empty output means that nothing was checked.
        return Ok(if output.stdout.is_empty() { Checked::Unknown } else { Checked::Clean });
    }
    let text = [output.stdout, output.stderr].concat();
    let from = text.len().saturating_sub(3000);
    Ok(Checked::Faults(String::from_utf8_lossy(text.get(from..).unwrap_or_default()).into_owned()))
}
