//! The metrics for the state of the node, its disk, its jobs and its Raft groups, read during a scrape.

use estafette_api_types::{FailedCommand, JobStatus};
use estafette_health::Health;
use estafette_raft::{Standing, Status};
use metrics::{counter, gauge};

/// Records the gauges in the current recorder. Blocks for one `statvfs` call.
pub(super) fn record(health: &Health) {
    gauge!("estafette_build_info", "version" => env!("CARGO_PKG_VERSION")).set(1);
    gauge!("estafette_accepting_mail").set(u8::from(health.has_leaders() && health.mail.accepts_mail()));

    let ((domains, accounts, aliases), nodes) = {
        let directory = health.peers.directory().read();
        (directory.counts(), directory.nodes().count())
    };
    for (kind, count) in [("domains", domains), ("accounts", accounts), ("aliases", aliases)] {
        gauge!("estafette_directory_entries", "kind" => kind).set(count as f64);
    }
    gauge!("estafette_directory_longest_write_seconds")
        .set(health.peers.directory().longest_write().as_secs_f64());
    gauge!("estafette_cluster_format").set(health.peers.directory().read().format());
    gauge!("estafette_webhooks_failing")
        .set(health.peers.directory().read().failing_webhooks().count() as f64);
    gauge!("estafette_purging_accounts").set(health.mail.purging_accounts() as f64);
    // The directory lists no nodes until a cluster is initialized.
    gauge!("estafette_cluster_nodes").set(nodes.max(1) as f64);

    gauge!("estafette_storage_disk_min_free_bytes").set(health.min_free_bytes as f64);
    if let Some(disk) = health.disk() {
        gauge!("estafette_storage_disk_size_bytes").set(disk.total_bytes as f64);
    }

    let has_quorum = !health.peers.is_partitioned();
    gauge!("estafette_cluster_has_quorum").set(u8::from(has_quorum));
    for group in health.peers.raft().groups() {
        record_group(health, &health.peers.without_stale_leader(group.status()));
    }
    record_standing(health);
    health.record_metrics();
    health.peers.jobs().list().into_iter().for_each(record_job);
    health.cluster.local_failed_commands().into_iter().for_each(record_failed_command);
}

fn record_standing(health: &Health) {
    let report = health.peers.raft().health();
    let standing: u8 = match report.standing {
        Standing::Well => 0,
        Standing::Recovering => 1,
        Standing::Impaired => 2,
        Standing::Unfit => 3,
    };
    gauge!("estafette_cluster_standing").set(standing);
    gauge!("estafette_storage_disk_latency_seconds").set(report.disk_latency_ms as f64 / 1000.0);
    for peer in health.peers.members().into_iter().filter(|node| *node != health.peers.id()) {
        for (direction, broken) in [("out", &report.cannot_call), ("in", &report.not_called_by)] {
            let labels = [("peer", peer.to_string()), ("direction", direction.to_owned())];
            gauge!("estafette_cluster_link_broken", &labels).set(u8::from(broken.contains(&peer)));
        }
    }
}

/// Accounts are named by their IDs, because the metrics need no login.
fn record_failed_command(command: FailedCommand) {
    /// The most accounts in one label.
    const ACCOUNTS_MAX: usize = 10;
    let accounts: Vec<String> = command.accounts.iter().take(ACCOUNTS_MAX).map(u64::to_string).collect();
    let accounts = if accounts.is_empty() { "none".to_owned() } else { accounts.join("+") };
    let labels = [("entry", command.id), ("account", accounts), ("state", command.state.as_str().to_owned())];
    gauge!("estafette_raft_failed_command", &labels).set(1);
}

fn record_job(job: JobStatus) {
    let labels = [("name", job.name)];
    let seconds = |ms: Option<u64>| ms.unwrap_or(0) as f64 / 1000.0;
    counter!("estafette_job_runs_total", &labels).absolute(job.runs);
    counter!("estafette_job_failures_total", &labels).absolute(job.failures);
    counter!("estafette_job_panics_total", &labels).absolute(job.panics);
    gauge!("estafette_job_consecutive_failures", &labels).set(job.consecutive_failures);
    gauge!("estafette_job_last_run_timestamp_seconds", &labels).set(seconds(job.last_run_ms));
    gauge!("estafette_job_last_error_timestamp_seconds", &labels).set(seconds(job.last_error_ms));
}

fn record_group(health: &Health, status: &Status) {
    let group = status.group.to_string();
    let labels = [("group", group.clone())];
    let has_leader = status.running && status.leader.is_some();
    let reachable = status.voter_ids().into_iter().filter(|node| health.peers.reaches(*node)).count();
    let last_index = status.last.unwrap_or(0);
    gauge!("estafette_raft_has_leader", &labels).set(u8::from(has_leader));
    gauge!("estafette_raft_is_leader", &labels).set(u8::from(status.is_leader));
    gauge!("estafette_raft_term", &labels).set(status.term as f64);
    gauge!("estafette_raft_voters", &labels).set(status.voters as f64);
    gauge!("estafette_raft_reachable_voters", &labels).set(reachable as f64);
    gauge!("estafette_raft_last_log_index", &labels).set(last_index as f64);
    if !status.is_leader {
        return;
    }
    for member in status.members.iter().filter(|member| member.node != health.peers.id()) {
        // A member that has acknowledged nothing to this leader counts as lacking the whole log.
        let lag = status.lag(member.node).unwrap_or(last_index);
        let labels = [("group", group.clone()), ("peer", member.node.0.to_string())];
        gauge!("estafette_raft_replication_lag_entries", &labels).set(lag as f64);
    }
}
