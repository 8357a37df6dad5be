//! The facts that only a node itself knows, and their collection from all nodes.

use super::{dns, internal};
use crate::cluster::activity;
use crate::{Api, ClusterApi, Server};
use axum::extract::FromRef;
use estafette_api_types::{self as wire, JobSchedule, JobState};
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_node::{AsJson, Channel, PeerCall};
use estafette_spam_checks::antivirus::Scanner;
use estafette_storage::Health;
use estafette_types::CustomerId;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

const REPORT: PeerCall<(), AsJson<Report>> =
    PeerCall::new("health-report", Channel::Entries, Duration::from_secs(2));
const PROBE_INTERVAL: Duration = Duration::from_secs(15);
/// The message that the probe has scanned.
const PROBE: &[u8] = b"Subject: Probe\r\n\r\nThe mail server checks that its virus scanner responds.\r\n";
/// A job that runs more often than this counts as failing only after several failures, because an
/// election interrupts single runs.
const FREQUENT_MS: u64 = 60_000;
const FAILURES_MIN: u32 = 3;
/// The most outside systems of one kind in a report.
const NAMED_MAX: usize = 1_000;

/// The result of the last probe of the virus scanner.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum ScannerState {
    #[default]
    Unprobed,
    Responding,
    Failing(String),
}

/// The state of one node.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Report {
    pub(super) node: u64,
    pub(super) version: String,
    pub(super) accepts_mail: bool,
    pub(super) is_writable: bool,
    pub(super) disk: Option<wire::DiskSpace>,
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
    /// `None` if the node's settings name no repository.
    pub(super) backups: Option<estafette_backup::Condition>,
    pub(super) domains: dns::Summary,
}

pub(super) fn start(server: &Arc<Server>, jobs: &mut Jobs) {
    server.peers.serve(
        REPORT,
        server,
        |server, _, ()| async move { AsJson(report(&internal(server)).await) },
    );
    jobs.add(Job::every("virus-scanner-probe", PROBE_INTERVAL).at_once(), server, probe);
}

/// Returns the reports in the order of the node IDs, and the nodes that gave none.
pub(super) async fn collect(api: &Api) -> (Vec<Report>, Vec<u64>) {
    let mut others = api.peers.members();
    others.retain(|node| *node != api.peers.id());
    let (own, (theirs, silent)) = tokio::join!(report(api), api.peers.call_all(REPORT, others, &()));
    let mut reports: Vec<Report> = theirs.into_iter().map(|report| report.0).chain([own]).collect();
    reports.sort_by_key(|report| report.node);
    (reports, silent.into_iter().map(|node| node.0).collect())
}

async fn report(api: &Api) -> Report {
    let services = Arc::clone(&api.services);
    let disk = tokio::task::spawn_blocking(move || activity::disk(&services)).await.ok().flatten();
    let domains = dns::summary(api).await;
    let api = ClusterApi::from_ref(api);
    let leaders = api.groups().into_iter().filter_map(|(name, status)| {
        let status = api.peers.without_stale_leader(status);
        Some((name, status.leader.filter(|_| status.running)?.0))
    });
    let commands = api.group.cluster.local_failed_commands().into_iter();
    let jobs = api.peers.jobs().list().into_iter().filter(is_failing);
    let providers = api.auth.failing_identity_providers().into_iter().take(NAMED_MAX);
    let scanner = api.checks.scanner.lock().clone();
    Report {
        node: api.peers.id().0,
        version: env!("CARGO_PKG_VERSION").to_owned(),
        accepts_mail: api.has_leaders() && api.mail.accepts_mail(),
        is_writable: api.mail.store().health() == Health::Good,
        disk,
        leaders: leaders.collect(),
        failed_commands: commands
            .map(|one| (one.id, one.state == wire::FailedCommandState::SetAside))
            .collect(),
        failing_jobs: jobs.map(|job| (job.name, job.last_error.unwrap_or_default())).collect(),
        failing_identity_providers: providers
            .map(|(customer, error)| (customer, error.to_string()))
            .collect(),
        failing_ldap_syncs: api.auth.failing_ldap_syncs().into_iter().take(NAMED_MAX).collect(),
        scanner: api.group.spam_filter.is_available("antivirus").then_some(scanner),
        backups: api.group.backups.condition(),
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

/// Has the scanner examine a message, because a quiet server would otherwise not notice its failure.
async fn probe(server: Arc<Server>) -> JobResult {
    let settings = server.for_cluster.spam_filter.settings();
    let state = match Scanner::parse(&settings.antivirus) {
        None => ScannerState::Unprobed,
        Some(scanner) => {
            let message = futures_util::stream::iter([Ok::<_, std::io::Error>(PROBE.to_vec())]);
            let scanned =
                Box::pin(scanner.scan(message, PROBE.len(), settings.antivirus_timeout.get())).await;
            scanned
                .map_or_else(|error| ScannerState::Failing(error.to_string()), |_| ScannerState::Responding)
        }
    };
    *server.checks.scanner.lock() = state;
    Ok(Done)
}
