//! The facts that only a node itself knows, and their collection from all nodes.

use super::dns;
use crate::Health;
use estafette_api_types::{self as wire, JobSchedule, JobState};
use estafette_node::{AsJson, Channel, PeerCall};
use estafette_spam_filter::ScannerState;
use estafette_types::CustomerId;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

const REPORT: PeerCall<(), AsJson<Report>> =
    PeerCall::new("health-report", Channel::Entries, Duration::from_secs(2));
/// A job that runs more often than this counts as failing only after several failures, because an
/// election interrupts single runs.
const FREQUENT_MS: u64 = 60_000;
const FAILURES_MIN: u32 = 3;
/// The most outside systems of one kind in a report.
const NAMED_MAX: usize = 1_000;

/// The state of one node.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Report {
    pub(super) node: u64,
    pub(super) version: String,
    pub(super) accepts_mail: bool,
    /// Why the node does not serve, as the object of "waits for".
    pub(super) waiting_for: Option<String>,
    pub(super) is_writable: bool,
    pub(super) disk: Option<wire::DiskSpace>,
    /// The description of a current or recent stall of a shared thread.
    pub(super) stall: Option<String>,
    /// `None` from a version that does not compare clocks.
    pub(super) clock: Option<wire::NodeClock>,
    /// The groups of the node that have a leader, each with that leader.
    pub(super) leaders: Vec<(String, u64)>,
    /// The ID of each failed command, and whether it was set aside.
    pub(super) failed_commands: Vec<(String, bool)>,
    /// The name and the last error of each failing job.
    pub(super) failing_jobs: Vec<(String, String)>,
    /// The customer, unless it is the provider's, and the error of each identity provider that fails.
    pub(super) failing_identity_providers: Vec<(Option<CustomerId>, String)>,
    /// The customers whose last LDAP sync on this node has failed, or waits for a confirmation.
    pub(super) failing_ldap_syncs: Vec<CustomerId>,
    /// `None` if the node's settings name no scanner.
    pub(super) scanner: Option<ScannerState>,
    /// Whether most mail from other servers seems to come from private addresses.
    pub(super) sees_private_clients: bool,
    /// `None` if the node's settings name no repository.
    pub(super) backups: Option<estafette_backup::Condition>,
    pub(super) domains: dns::Summary,
}

/// Answers the other nodes for as long as `health` lives.
pub(super) fn serve(health: &Arc<Health>) {
    health.peers.serve(REPORT, health, |health, _, ()| async move { AsJson(report(&health).await) });
}

/// Returns the reports in the order of the node IDs, and the nodes that gave none.
pub(super) async fn collect(health: &Arc<Health>) -> (Vec<Report>, Vec<u64>) {
    let mut others = health.peers.members();
    others.retain(|node| *node != health.peers.id());
    let (own, (theirs, silent)) = tokio::join!(report(health), health.peers.call_all(REPORT, others, &()));
    let mut reports: Vec<Report> = theirs.into_iter().map(|report| report.0).chain([own]).collect();
    reports.sort_by_key(|report| report.node);
    (reports, silent.into_iter().map(|node| node.0).collect())
}

async fn report(health: &Arc<Health>) -> Report {
    let own = Arc::clone(health);
    let disk = tokio::task::spawn_blocking(move || own.disk()).await.ok().flatten();
    let domains = dns::summary(health).await;
    let leaders = health.groups().into_iter().filter_map(|(name, status)| {
        let status = health.peers.without_stale_leader(status);
        Some((name, status.leader.filter(|_| status.running)?.0))
    });
    let commands = health.cluster.local_failed_commands().into_iter();
    let jobs = health.peers.jobs().list().into_iter().filter(is_failing);
    let providers = health.auth.failing_identity_providers().into_iter().take(NAMED_MAX);
    Report {
        node: health.peers.id().0,
        version: env!("CARGO_PKG_VERSION").to_owned(),
        accepts_mail: health.has_leaders() && health.mail.accepts_mail(),
        waiting_for: health.waiting_for(),
        is_writable: health.mail.store().health() == estafette_storage::Health::Good,
        disk,
        stall: estafette_watchdog::recent_stall().map(|stall| stall.to_string()),
        clock: Some(health.cluster.local_clock()),
        leaders: leaders.collect(),
        failed_commands: commands
            .map(|one| (one.id, one.state == wire::FailedCommandState::SetAside))
            .collect(),
        failing_jobs: jobs.map(|job| (job.name, job.last_error.unwrap_or_default())).collect(),
        failing_identity_providers: providers
            .map(|(customer, error)| (customer, error.to_string()))
            .collect(),
        failing_ldap_syncs: health.auth.failing_ldap_syncs().into_iter().take(NAMED_MAX).collect(),
        scanner: health.spam_filter.scanner_state(),
        sees_private_clients: health.spam_filter.sees_private_clients(),
        backups: health.backups.condition(),
        domains: dns::Summary::clone(&domains),
    }
}

fn is_failing(job: &wire::JobStatus) -> bool {
    // The next nightly backup is an hour away, although its job has no interval.
    let is_rare = job.schedule == JobSchedule::Hourly
        || job.interval_ms.is_some_and(|interval_ms| interval_ms > FREQUENT_MS)
        || job.name == "backup";
    job.state != JobState::Standby && job.consecutive_failures >= if is_rare { 1 } else { FAILURES_MIN }
}
