//! The report of a simulation, as text and as JSON.

use super::activity::Activity;
use super::history::Counts;
use super::seed::Outcome;
use super::violation::Violation;
use crate::head::Head;
use serde::Serialize;
use std::collections::BTreeMap;
use std::fmt;

/// The maximum number of failed seeds in the report.
const FAILED_MAX: usize = 100;

/// The report of a simulation.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Report {
    #[serde(flatten)]
    pub(super) head: Head,
    pub(crate) holds: bool,
    pub(super) planted: Option<String>,
    pub(super) first: u64,
    pub(super) last: u64,
    pub(super) seeds: u64,
    pub(super) seconds: f64,
    pub(super) seeds_an_hour: u64,
    pub(super) simulated_seconds: u64,
    pub(super) reported: Counts,
    pub(super) activity: Activity,
    /// The kinds of controller work that no seed exercised.
    pub(super) not_exercised: Vec<&'static str>,
    pub(super) requests: u64,
    pub(super) power_losses: super::disk::Losses,
    pub(super) faults: BTreeMap<String, u64>,
    /// Seeds by their number of nodes.
    pub(super) nodes: BTreeMap<u64, u64>,
    /// Seeds that were run twice, to see that a seed gives the same run.
    pub(super) repeated: u64,
    pub(super) failed: Vec<Failed>,
}

/// A seed that violated invariants.
#[derive(Debug, Serialize)]
pub(super) struct Failed {
    pub(super) seed: u64,
    pub(super) violations: Vec<Violation>,
}

impl Report {
    pub(super) fn add(&mut self, outcome: Outcome) {
        self.seeds += 1;
        self.simulated_seconds += outcome.virtual_ms / 1000;
        self.reported += outcome.reported;
        self.activity += outcome.activity;
        self.requests += outcome.requests;
        self.power_losses += outcome.power_losses;
        *self.nodes.entry(outcome.nodes).or_default() += 1;
        for (fault, times) in outcome.faults {
            *self.faults.entry(fault).or_default() += times;
        }
        if !outcome.violations.is_empty() && self.failed.len() < FAILED_MAX {
            self.failed.push(Failed { seed: outcome.seed, violations: outcome.violations });
        }
    }

    /// Whether no seed has violated an invariant so far.
    pub(super) fn all_hold(&self) -> bool {
        self.failed.is_empty()
    }

    /// Computes the final totals.
    pub(super) fn end(&mut self, seconds: f64) {
        self.failed.sort_by_key(|failed| failed.seed);
        self.holds = self.failed.is_empty();
        self.not_exercised = self.activity.not_exercised();
        self.seconds = seconds;
        #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss, clippy::cast_precision_loss)]
        let an_hour = (self.seeds as f64 * 3600.0 / seconds.max(0.001)) as u64;
        self.seeds_an_hour = an_hour;
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.head)?;
        writeln!(
            f,
            "seeds {}..{}: {} run ({} of them twice) in {:.0} s, {} an hour; {} s were simulated",
            self.first,
            self.last,
            self.seeds,
            self.repeated,
            self.seconds,
            self.seeds_an_hour,
            self.simulated_seconds
        )?;
        let nodes: Vec<String> =
            self.nodes.iter().map(|(nodes, seeds)| format!("{seeds} with {nodes}")).collect();
        writeln!(f, "nodes: {}; requests between them: {}", nodes.join(", "), self.requests)?;
        writeln!(
            f,
            "clients: {} requests acknowledged, {} without a clear answer, {} refused; {} readings; {} \
             answers before the node could show what they say, {} bodies seen before they could be read",
            self.reported.acknowledged,
            self.reported.unanswered,
            self.reported.refused,
            self.reported.reads,
            self.reported.lagging,
            self.reported.absent
        )?;
        let faults: Vec<String> =
            self.faults.iter().map(|(fault, times)| format!("{fault} {times}")).collect();
        writeln!(f, "faults: {}", faults.join(", "))?;
        let super::disk::Losses { all, before_sync, bytes } = self.power_losses;
        let percent = 100 * before_sync / all.max(1);
        writeln!(
            f,
            "power losses: {all}, {percent} % of them between a commit's write and its fsync; unsynced bytes lost: {bytes}"
        )?;
        let Activity { shard_moves, membership_changes, repaired_blobs, snapshots } = self.activity;
        writeln!(
            f,
            "controllers: {shard_moves} accounts migrated, {membership_changes} changes of voters, \
             {repaired_blobs} missing blobs repaired, {snapshots} snapshots transferred"
        )?;
        if !self.not_exercised.is_empty() {
            writeln!(f, "NOT exercised by these seeds: {}", self.not_exercised.join(", "))?;
        }
        for failed in &self.failed {
            for violation in &failed.violations {
                writeln!(f, "FOUND with seed {}: {violation}", failed.seed)?;
            }
        }
        match (&self.planted, self.holds) {
            (None, true) => writeln!(f, "the oracle holds: nothing lost, doubled or damaged"),
            (None, false) => writeln!(f, "the oracle does NOT hold: {} seeds", self.failed.len()),
            (Some(name), true) => writeln!(f, "the planted bug '{name}' was NOT found"),
            (Some(name), false) => {
                let first = self.failed.first().map_or(0, |failed| failed.seed);
                writeln!(f, "the planted bug '{name}' was found, first with seed {first}")
            }
        }
    }
}
