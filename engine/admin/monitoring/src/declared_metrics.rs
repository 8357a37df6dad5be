//! The metrics that this crate emits.

use estafette_metrics::Section::{Cluster, Jobs, Node, Storage, Webhooks};
use estafette_metrics::{Label, Metric, counter, gauge};

const GROUP: Label = ("group", &[]);
const PEER: Label = ("peer", &[]);
/// Prometheus reserves the label `job`.
const JOB: Label = ("name", &[]);

/// This crate's part of the catalogue of metrics.
pub const METRICS: &[Metric] = &[
    gauge(
        Node,
        "estafette_build_info",
        &[("version", &[])],
        "Always 1. The label is the version of the program.",
    ),
    gauge(
        Node,
        "estafette_accepting_mail",
        &[],
        "1 if the node accepts mail: the store is writable, and the node is not waiting for a Raft leader.",
    ),
    gauge(
        Node,
        "estafette_starting",
        &[("waiting_for", &["directory", "quorum", "shards"])],
        "1 while the node starts. The series is absent afterwards.",
    ),
    gauge(
        Node,
        "estafette_directory_longest_write_seconds",
        &[],
        "The longest time for which a change has locked the directory, since the start.",
    ),
    gauge(
        Node,
        "estafette_purging_accounts",
        &[],
        "Deleted accounts whose mail this node is still removing.",
    ),
    gauge(
        Node,
        "estafette_directory_entries",
        &[("kind", &["domains", "accounts", "aliases"])],
        "Domains, accounts and aliases in the directory. Every node reports the whole cluster.",
    ),
    counter(Node, "process_cpu_seconds_total", &[], "User and system CPU time of the process."),
    gauge(Node, "process_resident_memory_bytes", &[], "Resident memory of the process."),
    gauge(Node, "process_virtual_memory_bytes", &[], "Virtual memory of the process."),
    gauge(Node, "process_open_fds", &[], "Open file descriptors."),
    gauge(Node, "process_max_fds", &[], "The soft limit on open file descriptors."),
    gauge(Node, "process_threads", &[], "Threads of the process."),
    gauge(Node, "process_start_time_seconds", &[], "Unix time at which the process started."),
    gauge(Cluster, "estafette_cluster_format", &[], "The active cluster format."),
    gauge(
        Cluster,
        "estafette_cluster_has_quorum",
        &[],
        "0 if the node is partitioned: for some seconds, none of its Raft groups has had a quorum.",
    ),
    gauge(
        Cluster,
        "estafette_cluster_standing",
        &[],
        "The fitness of the node to lead: 0 is well, 1 recovering, 2 impaired and 3 unfit.",
    ),
    gauge(
        Cluster,
        "estafette_cluster_link_broken",
        &[PEER, ("direction", &["out", "in"])],
        "1 if no probe to (`out`) or from (`in`) the peer has succeeded for some seconds.",
    ),
    gauge(Cluster, "estafette_cluster_nodes", &[], "Nodes that are members of the cluster."),
    gauge(
        Cluster,
        "estafette_raft_has_leader",
        &[GROUP],
        "1 if the group runs on this node and has a leader and a quorum.",
    ),
    gauge(Cluster, "estafette_raft_is_leader", &[GROUP], "1 if this node is the leader of the group."),
    gauge(Cluster, "estafette_raft_term", &[GROUP], "The current term. It increases with every election."),
    gauge(Cluster, "estafette_raft_voters", &[GROUP], "Voters of the group."),
    gauge(
        Cluster,
        "estafette_raft_reachable_voters",
        &[GROUP],
        "Voters that this node is connected to, including itself if it is a voter.",
    ),
    gauge(Cluster, "estafette_raft_last_log_index", &[GROUP], "Index of the last entry in this node's log."),
    gauge(
        Cluster,
        "estafette_raft_replication_lag_entries",
        &[GROUP, PEER],
        "Log entries that a member has not acknowledged. Only the leader reports it.",
    ),
    gauge(
        Cluster,
        "estafette_raft_failed_command",
        &[("entry", &[]), ("account", &[]), ("state", &["stalled", "diverged", "set-aside"])],
        "1 for each failed command, with its ID and the IDs of its accounts.",
    ),
    gauge(
        Storage,
        "estafette_storage_disk_latency_seconds",
        &[],
        "The time that a commit takes at present. It grows while a write hangs.",
    ),
    gauge(Storage, "estafette_storage_disk_size_bytes", &[], "Size of the file system that holds the store."),
    gauge(
        Storage,
        "estafette_storage_disk_min_free_bytes",
        &[],
        "The configured free space below which the node defers new mail.",
    ),
    counter(Jobs, "estafette_job_runs_total", &[JOB], "Runs of a job that have ended."),
    counter(Jobs, "estafette_job_failures_total", &[JOB], "Runs that ended with an error or a panic."),
    counter(Jobs, "estafette_job_panics_total", &[JOB], "Runs that ended with a panic, which is a bug."),
    gauge(Jobs, "estafette_job_consecutive_failures", &[JOB], "Failed runs since the last successful one."),
    gauge(
        Jobs,
        "estafette_job_last_run_timestamp_seconds",
        &[JOB],
        "The end of the last run; 0 if there was none.",
    ),
    gauge(
        Jobs,
        "estafette_job_last_error_timestamp_seconds",
        &[JOB],
        "The end of the last failed run; 0 if there was none.",
    ),
    gauge(
        Webhooks,
        "estafette_webhooks_failing",
        &[],
        "Webhooks whose receivers fail, or that await a new secret.",
    ),
];
