//! The report of a single-node run, as text and as JSON.

use crate::cluster::ClusterReport;
use crate::faults::Fault;
use crate::finding::Finding;
use crate::head::Head;
use crate::load::Tally;
use crate::oracle::Counts;
use crate::outbound::Totals;
use comfy_table::{CellAlignment, Table, presets};
use serde::Serialize;
use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

const HEADER: [&str; 11] = [
    "fault",
    "rounds",
    "messages",
    "acknowl.",
    "unanswered",
    "deferred",
    "unfinished",
    "removed",
    "refused",
    "started",
    "errors",
];

/// Returns an empty table in Markdown style. All columns but the first are aligned to the right.
pub(crate) fn table(header: &[&str]) -> Table {
    let mut table = Table::new();
    table.load_style(presets::ASCII_MARKDOWN).set_header(header);
    table.column_iter_mut().skip(1).for_each(|column| column.set_cell_alignment(CellAlignment::Right));
    table
}

/// The report of a run.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Report {
    #[serde(flatten)]
    pub(crate) head: Head,
    pub(crate) holds: bool,
    pub(crate) seed: u64,
    pub(crate) seconds: u64,
    pub(crate) rounds: u64,
    pub(crate) faults: BTreeMap<Fault, OfFault>,
    /// The outcomes of all rounds.
    pub(crate) reported: Tally,
    /// The counts of the last comparison.
    pub(crate) compared: Counts,
    /// The totals of outgoing mail, if the load included it.
    pub(crate) outbound: Option<Totals>,
    pub(crate) starts: u64,
    pub(crate) longest_start_ms: u64,
    /// The result of the final `estafette check`.
    pub(crate) check: Option<&'static str>,
    pub(crate) findings: Vec<Finding>,
    /// The round that produced the findings.
    pub(crate) failed_round: Option<(u64, Fault)>,
    /// The results of a cluster run, which replace `faults`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) cluster: Option<ClusterReport>,
    /// The working directory, if it was kept.
    pub(crate) folder: Option<PathBuf>,
}

/// The totals of one kind of fault.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(crate) struct OfFault {
    pub(crate) rounds: u64,
    pub(crate) skipped: u64,
    pub(crate) why_skipped: Option<&'static str>,
    pub(crate) reported: Tally,
    /// The numbers of refused and of successful starts on a corrupt data directory.
    pub(crate) refused_starts: u64,
    pub(crate) accepted_starts: u64,
    /// Reads of corrupt messages or mailboxes that returned an error.
    pub(crate) errors_told: u64,
    /// The longest time that a disk took to fill up.
    pub(crate) longest_fill_ms: u64,
    /// The number of times that a full disk made a restart necessary.
    pub(crate) service_restarts: u64,
    /// Unsynced bytes that simulated power losses discarded.
    pub(crate) unsynced_bytes: u64,
}

impl Report {
    /// Returns the length of the run for display, such as `1h 5m`.
    pub(crate) fn duration(&self) -> humantime::FormattedDuration {
        humantime::format_duration(Duration::from_secs(self.seconds))
    }

    fn of_cluster(&self, f: &mut fmt::Formatter<'_>, cluster: &ClusterReport) -> fmt::Result {
        write!(f, "{cluster}")?;
        let reported = self.reported;
        let compared = self.compared;
        writeln!(
            f,
            "{} rounds in {}, seed {}; {} acknowledged, {} put off, {} unanswered, {} removed, {} flags stored, \
             {} resynchronized; last comparison: {} acknowledged, {} unsure there, {} unsure not there",
            self.rounds,
            self.duration(),
            self.seed,
            reported.acknowledged,
            reported.deferred,
            reported.unanswered,
            reported.erased,
            reported.stored,
            reported.resynced,
            compared.acknowledged,
            compared.unsure_there,
            compared.unsure_absent
        )?;
        match (&cluster.failed, cluster.rounds.last()) {
            (Some(faults), Some(last)) => {
                writeln!(f, "found in round {} ({})", last.round, crate::cluster::fault_names(faults))
            }
            _ => Ok(()),
        }
    }

    fn of_node(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.faults(f)?;
        let c = self.compared;
        writeln!(
            f,
            "{} rounds in {}, seed {}; {} starts, the longest {} ms; last comparison: {} acknowledged, {} \
             unsure there, {} unsure not there; check: {}",
            self.rounds,
            self.duration(),
            self.seed,
            self.starts,
            self.longest_start_ms,
            c.acknowledged,
            c.unsure_there,
            c.unsure_absent,
            self.check.unwrap_or("not run")
        )
    }

    /// Writes a row for each kind of fault, followed by the remarks on them.
    fn faults(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut table = table(&HEADER);
        let mut remarks = Vec::new();
        for (fault, of) in &self.faults {
            let name = clap::ValueEnum::to_possible_value(fault).map(|value| value.get_name().to_owned());
            let name = name.unwrap_or_default();
            let reported = of.reported;
            let cells = [
                of.rounds,
                reported.messages,
                reported.acknowledged,
                reported.unanswered,
                reported.deferred + reported.refused,
                reported.unfinished,
                reported.erased,
                of.refused_starts,
                of.accepted_starts,
                of.errors_told,
            ]
            .map(|number| number.to_string());
            if let Some(why) = of.why_skipped {
                remarks.push(format!("{name}: {} skipped: {why}", of.skipped));
            }
            if of.service_restarts > 0 {
                remarks
                    .push(format!("{name}: {} times only a restart restored service", of.service_restarts));
            }
            table.add_row([name].into_iter().chain(cells));
        }
        writeln!(f, "{table}")?;
        remarks.iter().try_for_each(|remark| writeln!(f, "{remark}"))
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.head)?;
        match &self.cluster {
            Some(cluster) => self.of_cluster(f, cluster)?,
            None => self.of_node(f)?,
        }
        if let Some(Totals { acknowledged, relayed, bounced, duplicates }) = self.outbound {
            writeln!(
                f,
                "outgoing: {acknowledged} acknowledged, {relayed} relayed, {bounced} bounced, {duplicates} duplicates"
            )?;
        }
        for finding in &self.findings {
            writeln!(f, "FOUND: {finding}")?;
        }
        if let Some((round, fault)) = self.failed_round {
            writeln!(f, "found in round {round} ({fault:?})")?;
        }
        if let Some(folder) = &self.folder {
            writeln!(f, "folder: {}", folder.display())?;
        }
        let mail = self.findings.iter().filter(|finding| finding.is_mail()).count();
        match self.holds {
            true => writeln!(f, "the oracle holds: nothing lost, doubled or damaged"),
            false if mail > 0 => writeln!(f, "the oracle does NOT hold: {mail} breaches of mail"),
            false => writeln!(f, "no wrong mail was seen, but the node did NOT behave"),
        }
    }
}
