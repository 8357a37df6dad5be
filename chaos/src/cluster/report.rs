//! The report of a cluster run, as text and as JSON.

use super::faults::Fault;
use super::gaps::percentile;
use crate::load::Tally;
use clap::ValueEnum;
use serde::Serialize;
use std::collections::BTreeMap;
use std::fmt;

/// The totals of all rounds.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct ClusterReport {
    pub(crate) nodes: usize,
    /// The number of rounds and the outages for each fault.
    pub(crate) faults: BTreeMap<Fault, OfFault>,
    pub(crate) rounds: Vec<OfRound>,
    /// Percentiles of the longest outage per account and round, in milliseconds.
    pub(crate) gap_p50_ms: u64,
    pub(crate) gap_p99_ms: u64,
    pub(crate) gap_max_ms: u64,
    pub(crate) probes: u64,
    /// The number of flipped bits, followed by the numbers of blobs found corrupt and repaired.
    pub(crate) flipped: u64,
    pub(crate) bodies_damaged: u64,
    pub(crate) bodies_repaired: u64,
    /// Blobs still known to be corrupt after verification. Other unrepaired blobs were deleted.
    pub(crate) bodies_left: u64,
    /// Nodes that were wiped and rejoined because their database was corrupt.
    pub(crate) replaced: u64,
    /// Leaders killed during a snapshot transfer. Not every `snapshot` round achieves this.
    pub(crate) snapshots_interrupted: u64,
    /// How often each fault of the cold tier had each of its effects. 0 means that it was not exercised.
    pub(crate) cold_events: BTreeMap<String, u64>,
    /// The faults of the round that failed.
    pub(crate) failed: Option<Vec<Fault>>,
}

/// The totals of one kind of fault, including rounds in which it overlapped with others.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct OfFault {
    pub(crate) rounds: u64,
    /// The number of rounds in which service was checked while it lasted.
    pub(crate) watched: u64,
    /// The number of rounds in which it was the only fault.
    pub(crate) alone: u64,
    /// Percentiles of the longest outage per account in the rounds without other faults.
    pub(crate) alone_gap_p50_ms: u64,
    pub(crate) alone_gap_p99_ms: u64,
    pub(crate) gap_max_ms: u64,
    #[serde(skip)]
    alone_gaps: Vec<u64>,
}

/// The results of one round.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct OfRound {
    pub(crate) round: u64,
    pub(crate) faults: Vec<Fault>,
    /// The fault during which service was checked.
    pub(crate) watched: Option<Fault>,
    /// Whether the round passed verification.
    pub(crate) verified: bool,
    pub(crate) seconds: u64,
    pub(crate) reported: Tally,
    /// Probes that succeeded.
    pub(crate) probes: u64,
    /// The longest outage of each probed account, in milliseconds.
    pub(crate) gaps_ms: Vec<u64>,
    /// See [`ClusterReport::flipped`].
    pub(crate) flipped: u64,
    pub(crate) bodies_damaged: u64,
    pub(crate) bodies_repaired: u64,
    pub(crate) bodies_left: u64,
    pub(crate) replaced: u64,
    pub(crate) snapshots_interrupted: u64,
}

/// The name of a fault, as on the command line.
pub(crate) fn name(fault: Fault) -> String {
    fault.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default()
}

pub(crate) fn names(faults: &[Fault]) -> String {
    faults.iter().map(|fault| name(*fault)).collect::<Vec<_>>().join(" + ")
}

impl OfRound {
    pub(crate) fn longest_gap_ms(&self) -> u64 {
        self.gaps_ms.iter().max().copied().unwrap_or(0)
    }
}

impl ClusterReport {
    /// Returns the numbers of `snapshot` rounds and of interrupted snapshots, if that fault ran.
    pub(crate) fn of_snapshots(&self) -> Option<(u64, u64)> {
        self.faults.get(&Fault::Snapshot).map(|of| (of.rounds, self.snapshots_interrupted))
    }

    /// Describes each of the [`ClusterReport::cold_events`].
    pub(crate) fn cold_lines(&self) -> Vec<String> {
        let line = |(event, times): (&String, &u64)| match times {
            0 => format!("{event}: NOT EXERCISED"),
            _ => format!("{event}: {times}"),
        };
        self.cold_events.iter().map(line).collect()
    }

    /// Adds a round to the totals.
    pub(super) fn take(&mut self, round: OfRound, failed: bool) {
        for fault in &round.faults {
            let of = self.faults.entry(*fault).or_default();
            of.rounds += 1;
            of.watched += u64::from(round.watched == Some(*fault));
            of.gap_max_ms = of.gap_max_ms.max(round.longest_gap_ms());
            if round.faults.len() == 1 {
                of.alone += 1;
                of.alone_gaps.extend(&round.gaps_ms);
                of.alone_gap_p50_ms = percentile(&of.alone_gaps, 50);
                of.alone_gap_p99_ms = percentile(&of.alone_gaps, 99);
            }
        }
        self.probes += round.probes;
        self.flipped += round.flipped;
        self.bodies_damaged += round.bodies_damaged;
        self.bodies_repaired += round.bodies_repaired;
        self.bodies_left += round.bodies_left;
        self.replaced += round.replaced;
        self.snapshots_interrupted += round.snapshots_interrupted;
        if failed {
            self.failed = Some(round.faults.clone());
        }
        self.rounds.push(round);
        let gaps: Vec<u64> = self.rounds.iter().flat_map(|round| &round.gaps_ms).copied().collect();
        self.gap_p50_ms = percentile(&gaps, 50);
        self.gap_p99_ms = percentile(&gaps, 99);
        self.gap_max_ms = percentile(&gaps, 100);
    }
}

impl fmt::Display for ClusterReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut table =
            crate::report::table(&["fault", "rounds", "watched", "alone", "gap p50 ms", "p99", "longest"]);
        for (fault, of) in &self.faults {
            let cells =
                [of.rounds, of.watched, of.alone, of.alone_gap_p50_ms, of.alone_gap_p99_ms, of.gap_max_ms];
            table.add_row([name(*fault)].into_iter().chain(cells.map(|cell| cell.to_string())));
        }
        writeln!(f, "{table}")?;
        writeln!(
            f,
            "{} nodes; without service for at most {} ms (p50), {} ms (p99), {} ms (longest) of an account in a \
             round; {} probes succeeded",
            self.nodes, self.gap_p50_ms, self.gap_p99_ms, self.gap_max_ms, self.probes
        )?;
        if self.flipped > 0 {
            let flipped = self.flipped;
            let damaged = self.bodies_damaged;
            let repaired = self.bodies_repaired;
            let left = self.bodies_left;
            writeln!(
                f,
                "{flipped} bits flipped; {damaged} bodies found damaged, {repaired} repaired, {left} damaged still"
            )?;
            writeln!(f, "{} damaged nodes emptied and joined anew", self.replaced)?;
        }
        if let Some((rounds, interrupted)) = self.of_snapshots() {
            writeln!(f, "{rounds} rounds with `snapshot`, {interrupted} snapshots interrupted")?;
        }
        self.cold_lines().iter().try_for_each(|line| writeln!(f, "{line}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gaps_count_for_faults_that_were_alone() {
        let mut report = ClusterReport::default();
        let round = |faults: &[Fault], gaps: &[u64]| OfRound {
            faults: faults.to_vec(),
            gaps_ms: gaps.to_vec(),
            ..OfRound::default()
        };
        report.take(round(&[Fault::Kill], &[100, 300]), false);
        report.take(round(&[Fault::Kill, Fault::Cut], &[9000]), true);
        let kill = report.faults[&Fault::Kill].clone();
        assert_eq!((kill.rounds, kill.alone, kill.alone_gap_p99_ms, kill.gap_max_ms), (2, 1, 300, 9000));
        assert_eq!((report.gap_p50_ms, report.gap_max_ms), (300, 9000));
        assert_eq!(report.failed, Some(vec![Fault::Kill, Fault::Cut]));
        assert!(report.to_string().contains("kill"));
    }
}
