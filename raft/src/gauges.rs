//! The metrics of a group, labelled with its name. Handles are created once, so an update costs
//! only an atomic operation.

use std::time::Duration;

use metrics::{Counter, Gauge, Histogram};

use crate::GroupId;

/// The metric handles of one group.
pub(crate) struct Gauges {
    pub(crate) proposals: Counter,
    pub(crate) refused: Counter,
    pub(crate) apply_failures: Counter,
    pub(crate) entry_commands: Histogram,
    pub(crate) propose_seconds: Histogram,
    pub(crate) applied_index: Gauge,
    entries: Counter,
    log_bytes: Counter,
    commit_seconds: Histogram,
    apply_seconds: Histogram,
    commands: Counter,
}

impl Gauges {
    pub(crate) fn new(group: GroupId) -> Self {
        let labels = [("group", group.to_string())];
        Self {
            proposals: metrics::counter!("estafette_raft_proposals_total", &labels),
            refused: metrics::counter!("estafette_raft_proposals_rejected_total", &labels),
            apply_failures: metrics::counter!("estafette_raft_apply_failures_total", &labels),
            entry_commands: metrics::histogram!("estafette_raft_entry_commands", &labels),
            propose_seconds: metrics::histogram!("estafette_raft_proposal_duration_seconds", &labels),
            applied_index: metrics::gauge!("estafette_raft_applied_index", &labels),
            entries: metrics::counter!("estafette_raft_log_entries_total", &labels),
            log_bytes: metrics::counter!("estafette_raft_log_bytes_total", &labels),
            commit_seconds: metrics::histogram!("estafette_raft_log_append_duration_seconds", &labels),
            apply_seconds: metrics::histogram!("estafette_raft_apply_duration_seconds", &labels),
            commands: metrics::counter!("estafette_raft_commands_applied_total", &labels),
        }
    }

    /// Records entries that became durable. `took` is the time since they were submitted to the
    /// store.
    pub(crate) fn committed(&self, entries: u64, bytes: u64, took: Duration) {
        self.entries.increment(entries);
        self.log_bytes.increment(bytes);
        self.commit_seconds.record(took);
    }

    /// Records a round of commands, applied up to and including entry `index`.
    #[allow(clippy::cast_precision_loss)] // Gauges are floating-point numbers.
    pub(crate) fn applied(&self, index: u64, commands: usize, took: Duration) {
        self.commands.increment(commands as u64);
        self.applied_index.set(index as f64);
        self.apply_seconds.record(took);
    }
}
