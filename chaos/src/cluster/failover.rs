//! `estafette-chaos failover` measures how long a fault of one node interrupts service, as clients
//! behind a load balancer see it ([`super::traffic`]).
//!
//! The nodes run with the default settings of Raft, storage and the cluster, and connect to each other
//! directly. There is no other load. Only interfaces of version 0.1.0 are used, so that programs can be
//! compared. The command passes no verdict on the times.

use super::control::Status;
use super::faults::disk::SLOW_SYNC_MS;
use super::faults::half_alive::Defect;
use super::faults::{Fault, Scene};
use super::member::Manner;
use super::net::Number;
use super::prober::{self, Seen};
use super::traffic::{Attempt, Pace, Traffic};
use super::{Cluster, enter, fault_name, gaps, rounds, verify, watch};
use crate::error::{ChaosError, Stop};
use crate::finding::Finding;
use crate::head::Head;
use crate::oracle::Account;
use crate::random::Random;
use clap::Args;
use rustix::process::Signal;
use serde::Serialize;
use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The faults that can be measured.
const FAULTS: [Fault; 8] = [
    Fault::Kill,
    Fault::Stop,
    Fault::StalledDisk,
    Fault::SlowDisk,
    Fault::ClosedPort,
    Fault::CutLink,
    Fault::LargePackets,
    Fault::Rolling,
];
/// The number of accounts, which is enough for each of the first node's shards to get one.
const ACCOUNTS: usize = 20;
const PACE: Pace = Pace { interval: Duration::from_millis(150), patience: prober::PATIENCE };
/// Timeout for all nodes to serve before a fault.
const HEALTHY_WAIT: Duration = Duration::from_secs(60);
/// A fault is reverted after this time, even if service has not returned.
const FAULT_MAX: Duration = Duration::from_secs(16);

/// Measure how long each fault of one node interrupts service (needs root).
#[derive(Args, Clone, Debug)]
pub(crate) struct Failover {
    /// Path of the `estafette` executable
    #[arg(long)]
    program: PathBuf,
    /// Number of nodes
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(3..=9))]
    nodes: u8,
    /// Faults to measure [default: kill, stop, stalled-disk, slow-disk, closed-port, cut-link,
    /// large-packets, rolling]
    #[arg(long, value_delimiter = ',')]
    faults: Vec<String>,
    /// Number of times that `kill` and `stop` are measured; their times depend on random timeouts
    #[arg(long, default_value_t = 3)]
    repeat: usize,
    /// Empty working directory, kept afterwards [default: a temporary one]
    #[arg(long)]
    folder: Option<PathBuf>,
    /// Commit to name in the report [default: the commit of the current directory]
    #[arg(long)]
    commit: Option<String>,
    /// Print the report as JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// The results of all faults.
#[derive(Debug, Serialize)]
pub(crate) struct FailoverReport {
    #[serde(flatten)]
    head: Head,
    nodes: usize,
    trials: Vec<Trial>,
    /// What ended the measurement early.
    pub(crate) findings: Vec<Finding>,
}

/// The result of one fault.
#[derive(Debug, Serialize)]
struct Trial {
    fault: Fault,
    /// The affected node and its leaderships, in words.
    victim: String,
    /// The longest time in which no node served some account, in milliseconds.
    outage_ms: u64,
    /// The time from the start of the fault until every ready node served every account again, in
    /// milliseconds. `None` if that did not happen while the fault lasted.
    recovery_ms: Option<u64>,
    attempts: usize,
    refused: usize,
    delayed: usize,
    /// A few attempts that failed, beginning with the last refusals.
    failures: Vec<String>,
}

impl Failover {
    /// Starts a cluster and measures the faults one after the other.
    pub(crate) async fn run(&self) -> Result<FailoverReport, ChaosError> {
        let faults = crate::run::named(&FAULTS, &self.faults)?;
        enter::enter()?;
        enter::obey_signals()?;
        let (folder, _temporary) = crate::run::working_folder(self.folder.as_deref())?;
        let head = Head::read(self.commit.as_deref());
        let mut trials = Vec::new();
        let findings = match self.measure_all(&faults, &folder, &mut trials).await {
            Ok(()) | Err(Stop::Skipped(_)) => Vec::new(),
            Err(Stop::Found(findings)) => findings,
            Err(Stop::Failed(error)) => return Err(error),
        };
        Ok(FailoverReport { head, nodes: self.nodes.into(), trials, findings })
    }

    async fn measure_all(
        &self,
        faults: &[Fault],
        folder: &Path,
        trials: &mut Vec<Trial>,
    ) -> Result<(), Stop> {
        let manner = Manner {
            program: std::path::absolute(&self.program).map_err(ChaosError::file(&self.program))?,
            folder: folder.to_owned(),
            accounts: ACCOUNTS,
            mesh: true,
            holds_format: false,
            is_measured: true,
            planted: None,
            outbound: None,
            bucket: None,
        };
        let mut random = Random::new(0);
        let cluster = Arc::new(Cluster::start(manner, self.nodes.into(), 0, &mut random).await?);
        let accounts = watch::account_of_each_shard(&cluster).await?;
        for fault in faults.iter().copied() {
            for _ in 0..if is_sudden(fault) { self.repeat } else { 1 } {
                trials.push(measure(&cluster, fault, &accounts, random.fork()).await?);
                rounds::heal(&cluster, &mut random).await?;
            }
        }
        Ok(())
    }
}

/// Whether the fault has its whole effect at once.
fn is_sudden(fault: Fault) -> bool {
    matches!(fault, Fault::Kill | Fault::Stop)
}

/// Injects a fault into a cluster that serves, and leaves it in effect.
async fn measure(
    cluster: &Arc<Cluster>,
    fault: Fault,
    accounts: &BTreeMap<u64, Account>,
    random: Random,
) -> Result<Trial, Stop> {
    let is_healthy = cluster.await_readiness(HEALTHY_WAIT).await && cluster.settle(HEALTHY_WAIT).await;
    let mut traffic = Traffic::start(cluster, accounts.values().copied().collect(), PACE).await;
    let started = Instant::now();
    if !is_healthy || !traffic.await_service(started, started + HEALTHY_WAIT).await {
        return Err(verify::not_settled(cluster).await.into());
    }
    let shards: Vec<u64> = accounts.keys().copied().collect();
    let (defect, victim) = aim(fault, &cluster.required_status().await?, &shards, cluster.nodes);
    let begin = Instant::now();
    match fault {
        Fault::Kill => cluster.member(defect.victim).await?.kill(),
        Fault::Stop => cluster.member(defect.victim).await?.signal(Signal::STOP),
        Fault::SlowDisk => cluster.member(defect.victim).await?.slow_disk(SLOW_SYNC_MS)?,
        Fault::Rolling => fault.strike(Scene::new(cluster, defect.victim, random)).await?,
        _ => defect.switch(cluster, true).await?,
    }
    let injected = Instant::now();
    let since = if is_sudden(fault) || fault == Fault::Rolling { injected } else { begin + watch::REACTION };
    let has_recovered = traffic.await_service(since, injected + FAULT_MAX).await;
    let end = Instant::now();
    let mut attempts = traffic.stop().await.attempts;
    // A failure before the fault is not its effect, unless the attempt was still under way.
    attempts.retain(|attempt| attempt.began + PACE.interval >= begin);
    let outage = outage(&attempts, begin, end);
    let recovery = recovery(&attempts, begin).filter(|_| has_recovered);
    let failed = || attempts.iter().filter(|attempt| attempt.has_failed());
    let refused = || failed().filter(|attempt| attempt.is_refused());
    Ok(Trial {
        fault,
        victim,
        outage_ms: crate::run::ms(outage),
        recovery_ms: recovery.map(|recovery| crate::run::ms(recovery.max(outage))),
        attempts: attempts.len(),
        refused: refused().count(),
        delayed: failed().count() - refused().count(),
        failures: watch::examples(refused().rev().chain(failed().rev())),
    })
}

/// Chooses the node on which `fault` does most harm, and describes it. A fault of single connections hits
/// the leader of the control group. Any other hits a leader of some of `shards`, if possible the same node.
fn aim(fault: Fault, status: &Status, shards: &[u64], nodes: usize) -> (Defect, String) {
    let led = |node: Number| shards.iter().filter(|shard| status.shard_leader(**shard) == Some(node)).count();
    let leads_control = |node: Number| status.control_leader() == Some(node);
    let needs_shard = !matches!(fault, Fault::ClosedPort | Fault::CutLink);
    let harm = |node: &Number| (needs_shard && led(*node) > 0, leads_control(*node), led(*node));
    let victim = (1..=nodes).max_by_key(harm).unwrap_or(1);
    let partner = (1..=nodes).filter(|node| *node != victim).max_by_key(|node| led(*node)).unwrap_or(1);
    let describe = |node: Number| {
        let control = if leads_control(node) { "control, " } else { "" };
        format!("{node} ({control}{} of {} shards)", led(node), shards.len())
    };
    let description = match fault {
        Fault::Rolling => "each in turn".to_owned(),
        Fault::CutLink => format!("{} to {}", describe(victim), describe(partner)),
        _ => describe(victim),
    };
    (Defect { fault, victim, partner }, description)
}

/// Returns the longest time between `begin` and `end` in which no attempt for some account was completed.
fn outage(attempts: &[Attempt], begin: Instant, end: Instant) -> Duration {
    let seen = |attempt: &Attempt| Seen {
        account: attempt.account,
        successes: attempt.served_at().filter(|at| (begin..end).contains(at)).into_iter().collect(),
        ..Seen::default()
    };
    let seen: Vec<Seen> = attempts.iter().map(seen).collect();
    gaps::longest(&seen, begin, end).into_iter().max().unwrap_or_default()
}

/// Returns the time from `begin` until each failed attempt had been followed by a completed one for the
/// same account. `None` if one never was.
fn recovery(attempts: &[Attempt], begin: Instant) -> Option<Duration> {
    let mut recovered = begin;
    for failed in attempts.iter().filter(|attempt| attempt.has_failed()) {
        let later = attempts.iter().filter(|one| one.account == failed.account && one.began > failed.began);
        recovered = recovered.max(later.filter_map(Attempt::served_at).min()?);
    }
    Some(recovered - begin)
}

impl fmt::Display for FailoverReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}; {} nodes\n", self.head, self.nodes)?;
        let header = ["fault", "node (leads)", "outage ms", "recovery ms", "attempts", "refused", "delayed"];
        let mut table = crate::report::table(&header);
        for trial in &self.trials {
            let never = || format!("over {}", FAULT_MAX.as_millis());
            table.add_row([
                fault_name(trial.fault),
                trial.victim.clone(),
                trial.outage_ms.to_string(),
                trial.recovery_ms.map_or_else(never, |ms| ms.to_string()),
                trial.attempts.to_string(),
                trial.refused.to_string(),
                trial.delayed.to_string(),
            ]);
        }
        writeln!(f, "{table}")?;
        // During any other fault, some attempts are bound to fail.
        let needs_explanation = |trial: &&Trial| trial.recovery_ms.is_none() || trial.fault == Fault::Rolling;
        for trial in self.trials.iter().filter(needs_explanation) {
            trial.failures.iter().try_for_each(|text| writeln!(f, "{}: {text}", fault_name(trial.fault)))?;
        }
        self.findings.iter().try_for_each(|finding| writeln!(f, "NOT MEASURED: {finding}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::traffic::tests::attempts;

    /// Returns the outage and the recovery time in milliseconds.
    fn times(pattern: &str) -> (u128, Option<u128>) {
        let begin = Instant::now();
        let attempts = attempts(begin, pattern);
        let outage = outage(&attempts, begin, attempts.last().unwrap().began);
        (outage.as_millis(), recovery(&attempts, begin).map(|time| time.as_millis()))
    }

    #[test]
    fn attempts_that_wait_for_a_new_leader_show_an_outage() {
        assert_eq!(times("54321000"), (500, Some(0)));
        assert_eq!(times("xx321000"), (500, Some(500)));
    }

    #[test]
    fn a_ready_node_that_fails_delays_the_recovery() {
        assert_eq!(times("0x0x0x000"), (200, Some(600)));
        assert_eq!(times("0x0x0x"), (200, None));
    }
}
