//! The health checks of the server and of each domain (decision 127).
//!
//! The dashboard, a domain's overview, the CLI and the metrics all show these lists, and judge nothing
//! themselves. The words of a check are the Fluent messages `health-CODE` and `health-CODE-failed` of
//! the dashboard, whose English file is compiled in.
//!
//! Invariants:
//! - A check passes only if it has examined everything. Otherwise it has failed, or is unknown.
//! - The server's list needs no quorum, and every wait for it has a limit.
//! - No request waits for the DNS, the virus scanner or the backup repository, and a scrape of the
//!   metrics computes nothing.
#![forbid(unsafe_code)]

mod claims;
mod cold_tier;
mod declared_metrics;
mod dns;
mod domain;
mod elections;
mod integrations;
mod journals;
mod legal_holds;
mod nodes;
mod provider;
mod queue;
mod records;
mod server;
mod settings;
mod stalls;
#[cfg(test)]
mod tests;

pub use declared_metrics::METRICS;
pub use records::DomainRecords;

use estafette_api_types::{self as wire, HealthSeverity, HealthStatus};
use estafette_boxed::boxed;
use estafette_directory::HostedDomain;
use estafette_mailstore::MailStore;
use estafette_node::Peers;
use estafette_node::job::{Done, Job, Jobs};
use estafette_raft::{Group, Status};
use estafette_storage::now_ms;
use fluent_bundle::concurrent::FluentBundle;
use fluent_bundle::{FluentArgs, FluentResource};
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use std::cmp::Reverse;
use std::ops::{Deref, Range};
use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};

const ENGLISH: &str = include_str!("../../../web/app/src/features/dashboard/en.ftl");
/// The interval at which the list for the metrics is renewed.
const INTERVAL: Duration = Duration::from_secs(30);
/// The most names in a finding.
const NAMES_MAX: usize = 5;
/// A survey is used for this multiple of its duration, but no longer than the maximum.
const SURVEY_AGE_FACTOR: u64 = 100;
const SURVEY_AGE_MAX_MS: u64 = 60_000;

/// The services that the checks examine.
pub struct Services {
    /// The directory, the other nodes and this node's jobs.
    pub peers: Arc<Peers>,
    /// The shared-state group.
    pub shared_state: Group,
    /// The store, the shards, their queues and the support tickets.
    pub mail: Arc<MailStore>,
    /// Knows the identity providers and the LDAP syncs that fail.
    pub auth: Arc<estafette_auth::Authenticator>,
    /// Knows the failed commands.
    pub cluster: Arc<estafette_controller::ClusterController>,
    /// Knows the condition of the backup repository.
    pub backups: Arc<estafette_backup::Backups>,
    /// Reports on the bucket and its packs.
    pub cold_tier: Arc<estafette_cold_tier::ColdTier>,
    /// Probes the virus scanner.
    pub spam_filter: Arc<estafette_spam_filter::SpamFilter>,
    /// Knows the storage use of accounts.
    pub lists: Arc<estafette_listings::Listings>,
    /// The DNS records of domains, with the server's names and certificates.
    pub records: Arc<DomainRecords>,
    /// Compares the settings of the nodes.
    pub settings: Arc<estafette_settings::ClusterSettings>,
    /// The disk reserve, in bytes.
    pub min_free_bytes: u64,
}

/// The health checks of a node.
pub struct Health {
    services: Services,
    checks: Checks,
}

impl Deref for Health {
    type Target = Services;
    fn deref(&self) -> &Services {
        &self.services
    }
}

impl Health {
    /// Creates the checks. Nothing is examined yet.
    pub fn new(services: Services) -> Arc<Health> {
        Arc::new(Health { services, checks: Checks::default() })
    }

    /// Starts the jobs that feed the checks, and answers the other nodes until the jobs stop.
    pub fn start(self: &Arc<Self>, jobs: &mut Jobs) {
        nodes::serve(self);
        stalls::serve(self);
        dns::start(self, jobs);
        claims::start(self, jobs);
        elections::start(self, jobs);
        jobs.add(Job::every("health-checks", INTERVAL), self, |health| async move {
            health.check_server().await;
            Ok(Done)
        });
    }

    /// Computes the checks of the whole server, with the findings first. This needs no quorum.
    #[crate::boxed]
    pub async fn check_server(self: Arc<Self>) -> Vec<wire::HealthCheck> {
        let checks = server::checks(&self).await;
        self.checks.latest.lock().clone_from(&checks);
        checks
    }

    /// Computes the checks of a domain. If its DNS was not checked lately, that begins in the background.
    #[crate::boxed]
    pub async fn check_domain(self: Arc<Self>, domain: &Arc<HostedDomain>) -> wire::DomainWarnings {
        domain::checks(&self, domain).await
    }

    /// Tells all connected nodes of a check of all records of a domain, which began at `began_ms` since 1970.
    #[crate::boxed]
    pub async fn note_dns(&self, domain: &HostedDomain, began_ms: u64, found: &wire::DomainDns) {
        dns::note(self, domain, began_ms, found).await;
    }

    /// Records the latest list in the current recorder. The metrics need no login, so they name no object.
    pub fn record_metrics(&self) {
        for check in self.checks.latest.lock().iter() {
            let labels = [
                ("check", check.code.clone()),
                ("severity", check.severity.as_str().to_owned()),
                ("status", check.status.as_str().to_owned()),
            ];
            metrics::gauge!("estafette_health_check", &labels).set(1);
        }
    }

    /// Returns the name and status of every Raft group on this node.
    pub fn groups(&self) -> Vec<(String, Status)> {
        let mut groups = vec![
            ("control".to_owned(), self.peers.control().group().status()),
            ("shared-state".to_owned(), self.shared_state.status()),
        ];
        for shard in self.mail.shards().all() {
            if let Ok(group) = self.mail.shards().group(shard) {
                groups.push((format!("shard-{shard}"), group.status()));
            }
        }
        groups
    }

    /// Whether the directory is current, and every group is running and knows a leader. A shard without
    /// a quorum needs none, because the node can still serve the other accounts. A group may also lack one for
    /// the moment of an election.
    pub fn has_leaders(&self) -> bool {
        self.waiting_for().is_none()
    }

    /// Describes why [`Health::has_leaders`] is false, as the object of "waits for". Anybody may read
    /// the text, so it names no path and no address.
    pub fn waiting_for(&self) -> Option<String> {
        if let Some(reason) = self.peers.waiting_for() {
            return Some(reason);
        }
        // A partitioned node still remembers the previous leaders.
        if self.peers.is_partitioned() {
            return Some(self.peers.describe_quorum());
        }
        self.groups().into_iter().find_map(|(name, status)| match status.leader {
            _ if !status.running => Some(format!("a restart, because its replica of {name} has stopped")),
            None if !self.peers.can_call_majority(&status) => None,
            None if self.checks.elections.is_brief(status.group, Instant::now()) => None,
            None => Some(format!("the election of a leader of {name}")),
            Some(_) => None,
        })
    }

    /// Queries the file system of the store; `None` if that fails. This function blocks.
    pub fn disk(&self) -> Option<wire::DiskSpace> {
        let disk = rustix::fs::statvfs(self.mail.store().dir()).ok()?;
        Some(wire::DiskSpace {
            free_bytes: disk.f_bavail.saturating_mul(disk.f_frsize),
            total_bytes: disk.f_blocks.saturating_mul(disk.f_frsize),
            min_free_bytes: self.min_free_bytes,
        })
    }

    /// Locks the local replica of the directory. The guard must not be held across an await.
    fn directory(&self) -> estafette_directory::ReadGuard<'_> {
        self.peers.directory().read()
    }
}

/// What a node has found out recently. All of it is derived, and kept only in memory.
#[derive(Default)]
struct Checks {
    dns: dns::Results,
    claims: claims::Schedule,
    elections: elections::Elections,
    domains: Survey<dns::Summary>,
    queue: Survey<queue::Stuck>,
    journals: Survey<estafette_mailstore::Backlogs>,
    certificates: Survey<Option<server::Certificates>>,
    /// The server's list, as it was last computed.
    latest: Mutex<Vec<wire::HealthCheck>>,
}

/// A result whose cost grows with the server. It is kept for so long that its computation takes about
/// 1% of the time, however many requests ask for it. On a small server it is therefore always current.
struct Survey<T>(Arc<tokio::sync::Mutex<Option<Kept<T>>>>);

/// The period in which a result is used, in Unix milliseconds, and the result.
type Kept<T> = (Range<u64>, Arc<T>);

impl<T> Default for Survey<T> {
    fn default() -> Survey<T> {
        Survey(Arc::default())
    }
}

impl<T: Default + Send + Sync + 'static> Survey<T> {
    /// Returns the kept result, or else that of `compute`, which must limit its own time. A task holds the
    /// lock, because a request would hold it while it waits for its customer's turn.
    async fn get(&self, compute: BoxFuture<'static, T>) -> Arc<T> {
        let survey = Survey(Arc::clone(&self.0));
        tokio::spawn(survey.renew_if_old(compute)).await.unwrap_or_default()
    }

    async fn renew_if_old(self, compute: BoxFuture<'static, T>) -> Arc<T> {
        let mut kept = self.0.lock().await;
        let began_ms = now_ms();
        if let Some((_, result)) = kept.as_ref().filter(|(period, _)| period.contains(&began_ms)) {
            return Arc::clone(result);
        }
        let result = Arc::new(compute.await);
        let ended_ms = now_ms();
        let age_max_ms = ended_ms.saturating_sub(began_ms).saturating_mul(SURVEY_AGE_FACTOR);
        let period = began_ms..ended_ms.saturating_add(age_max_ms.min(SURVEY_AGE_MAX_MS));
        *kept = Some((period, Arc::clone(&result)));
        result
    }
}

/// The result of a check, with the values of its finding.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Outcome {
    status: HealthStatus,
    count: u64,
    names: Vec<String>,
    detail: Option<String>,
}

impl Outcome {
    fn unknown() -> Outcome {
        Outcome::fails_if(false).if_complete(false)
    }

    fn fails_if(is_faulty: bool) -> Outcome {
        let status = if is_faulty { HealthStatus::Failed } else { HealthStatus::Passed };
        Outcome { status, count: 0, names: Vec::new(), detail: None }
    }

    /// Fails if the number of faulty objects is not 0.
    fn counting(count: u64) -> Outcome {
        Outcome { count, ..Outcome::fails_if(count > 0) }
    }

    /// Fails if there is any faulty object.
    fn naming<N: ToString>(faulty: impl IntoIterator<Item = N>) -> Outcome {
        let mut faulty = faulty.into_iter();
        let names: Vec<String> = faulty.by_ref().take(NAMES_MAX).map(|name| name.to_string()).collect();
        let count = names.len().saturating_add(faulty.count());
        Outcome { names, ..Outcome::counting(count as u64) }
    }

    /// Turns a pass into an unknown result, unless everything was examined.
    fn if_complete(self, is_complete: bool) -> Outcome {
        let least = if is_complete { HealthStatus::Passed } else { HealthStatus::Unknown };
        Outcome { status: self.status.max(least), ..self }
    }

    fn because(self, detail: Option<&String>) -> Outcome {
        Outcome { detail: detail.cloned(), ..self }
    }
}

/// Collects the checks of one scope.
#[derive(Default)]
struct List(Vec<wire::HealthCheck>);

impl List {
    /// Adds a check. The caller can mark the result as a step of the set-up.
    fn add(&mut self, code: &str, severity: HealthSeverity, remedy: &str, outcome: Outcome) -> Step<'_> {
        let message = english(code, &outcome);
        let Outcome { status, count, names, detail } = outcome;
        let code = code.to_owned();
        let remedy = remedy.to_owned();
        let setup = false;
        self.0.push(wire::HealthCheck {
            code,
            status,
            severity,
            setup,
            count,
            names,
            detail,
            message,
            remedy,
        });
        Step(self.0.last_mut())
    }

    /// Puts the findings first, and otherwise keeps the order.
    fn finish(mut self) -> Vec<wire::HealthCheck> {
        let rank = |check: &wire::HealthCheck| {
            Reverse((check.status, (check.status == HealthStatus::Failed).then_some(check.severity)))
        };
        self.0.sort_by_key(rank);
        self.0
    }
}

/// The check that was just added.
struct Step<'a>(Option<&'a mut wire::HealthCheck>);

impl Step<'_> {
    fn setup(self, is_step: bool) {
        if let Some(check) = self.0 {
            check.setup = is_step;
        }
    }
}

fn english(code: &str, outcome: &Outcome) -> String {
    static BUNDLE: LazyLock<FluentBundle<FluentResource>> = LazyLock::new(|| {
        let mut bundle = FluentBundle::new_concurrent(vec!["en".parse().unwrap_or_default()]);
        let resource = FluentResource::try_new(ENGLISH.to_owned()).unwrap_or_else(|(valid, _)| valid);
        bundle.set_use_isolating(false);
        bundle.add_resource_overriding(resource);
        bundle
    });
    let id = format!("health-{code}{}", if outcome.status == HealthStatus::Failed { "-failed" } else { "" });
    let Some(pattern) = BUNDLE.get_message(&id).and_then(|message| message.value()) else {
        return id;
    };
    let more = if outcome.count > outcome.names.len() as u64 { "…" } else { "" };
    let mut values = FluentArgs::new();
    values.set("count", outcome.count);
    values.set("names", outcome.names.join(", ") + more);
    BUNDLE.format_pattern(pattern, Some(&values), &mut Vec::new()).into_owned()
}
