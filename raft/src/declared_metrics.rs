//! The metrics that this crate emits.

use estafette_metrics::Section::Cluster;
use estafette_metrics::{Label, Metric, counter, gauge, histogram};

const GROUP: Label = ("group", &[]);

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[
    gauge(
        Cluster,
        "estafette_raft_applied_index",
        &[GROUP],
        "Index of the last log entry that this node has applied.",
    ),
    counter(
        Cluster,
        "estafette_raft_proposals_total",
        &[GROUP],
        "Commands that this node proposed as the leader.",
    ),
    counter(
        Cluster,
        "estafette_raft_proposals_rejected_total",
        &[GROUP],
        "Proposals that failed, for example because the node was not the leader.",
    ),
    counter(
        Cluster,
        "estafette_raft_proposal_retries_total",
        &[],
        "Proposals that were retried after an unknown outcome.",
    ),
    counter(
        Cluster,
        "estafette_raft_apply_failures_total",
        &[GROUP],
        "Commands on which this replica has failed.",
    ),
    counter(
        Cluster,
        "estafette_raft_snapshots_sent_total",
        &[],
        "Snapshots that other nodes received from this one.",
    ),
    histogram(
        Cluster,
        "estafette_raft_proposal_duration_seconds",
        &[GROUP],
        "Time from a proposal to its result.",
    ),
    histogram(Cluster, "estafette_raft_entry_commands", &[GROUP], "Commands per log entry (group commit)."),
    counter(Cluster, "estafette_raft_log_entries_total", &[GROUP], "Entries appended to this node's log."),
    counter(Cluster, "estafette_raft_log_bytes_total", &[GROUP], "Bytes appended to this node's log."),
    histogram(
        Cluster,
        "estafette_raft_log_append_duration_seconds",
        &[GROUP],
        "Time until appended entries are durable on this node.",
    ),
    counter(
        Cluster,
        "estafette_raft_commands_applied_total",
        &[GROUP],
        "Commands applied to the state machine.",
    ),
    histogram(
        Cluster,
        "estafette_raft_apply_duration_seconds",
        &[GROUP],
        "Time to apply one batch of commands.",
    ),
    histogram(
        Cluster,
        "estafette_raft_read_index_duration_seconds",
        &[],
        "Time that a linearizable read waited for its read barrier (ReadIndex).",
    ),
];
