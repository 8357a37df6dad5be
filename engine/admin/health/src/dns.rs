//! Remembers the last DNS check of each domain, and repeats the checks in the background.
//!
//! The leader of the control group checks the required records of all domains in turn, at a bounded
//! rate. A look at a domain starts a check of all its records. Every result goes to all connected nodes,
//! so that a repair ends its finding everywhere, and a new leader need not begin again.
//!
//! Invariants:
//! - A result holds only for the name and the state that the domain had.
//! - The background pass generates no DKIM key. It writes only that MX records have moved away or back.
//! - The lock of the results is never held while the directory is locked.

use crate::{Health, NAMES_MAX};
use estafette_api_types::{self as wire, DnsPurpose, DnsStatus};
use estafette_directory::{DomainState, HostedDomain};
use estafette_node::admission::{Claimant, Pool, Shares};
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_node::{AsJson, Channel, PeerCall};
use estafette_storage::now_ms;
use estafette_types::DomainId;
use futures_util::future::join_all;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::{BinaryHeap, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

/// The records without which mail does not arrive, or is not trusted.
pub(super) const REQUIRED: [DnsPurpose; 4] =
    [DnsPurpose::Mx, DnsPurpose::Spf, DnsPurpose::Dkim, DnsPurpose::Dmarc];

const SHARE: PeerCall<AsJson<Checked>, bool> =
    PeerCall::new("dns-check-result", Channel::Entries, Duration::from_secs(1));
const MINUTE_MS: u64 = 60_000;
/// The age at which a look at the domain repeats its check.
const FRESH_MS: u64 = 10 * MINUTE_MS;
/// The age at which the background pass repeats a check that failed, found a fault, or found none.
const UNKNOWN_MS: u64 = 15 * MINUTE_MS;
const FAULTY_MS: u64 = 60 * MINUTE_MS;
const CORRECT_MS: u64 = 24 * 60 * MINUTE_MS;
/// The age at which a result no longer counts.
const AGE_MAX_MS: u64 = 3 * CORRECT_MS;
/// The background pass checks this many domains at once, and then pauses.
const BATCH: usize = 20;
const PAUSE: Duration = Duration::from_secs(5);
/// The longest time for one check.
const TIME_MAX: Duration = Duration::from_secs(30);
/// The checks that looks at domains have started: those that run, and those that run or wait.
const RUNNING: Shares = Shares::new(4, 2);
const REQUESTED_MAX: usize = 10_000;

/// The result of checking a domain.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Checked {
    domain: DomainId,
    /// The state of the domain, and the time of its last rename.
    version: (DomainState, Option<u64>),
    began_ms: u64,
    /// Whether the optional records were checked too.
    pub(super) is_complete: bool,
    /// The worst status of all records and hosts.
    pub(super) status: DnsStatus,
    /// The worst status of the server's own host names.
    pub(super) hosts: DnsStatus,
    /// The records that are missing or wrong.
    pub(super) faults: Vec<DnsPurpose>,
    /// The records that could not be looked up.
    pub(super) unknown: Vec<DnsPurpose>,
}

fn version(domain: &HostedDomain) -> (DomainState, Option<u64>) {
    (domain.state, domain.former_names.last().map(|(_, renamed_ms)| *renamed_ms))
}

impl Checked {
    /// Summarizes a check. Without `dns`, the check has failed as a whole.
    fn new(
        domain: &HostedDomain,
        began_ms: u64,
        is_complete: bool,
        dns: Option<&wire::DomainDns>,
    ) -> Checked {
        let mut checked = Checked {
            domain: domain.id,
            version: version(domain),
            began_ms,
            is_complete,
            status: DnsStatus::Unknown,
            hosts: DnsStatus::Unknown,
            faults: Vec::new(),
            unknown: REQUIRED.to_vec(),
        };
        let Some(dns) = dns else { return checked };
        let status = |check: Option<&wire::DnsCheck>| check.map_or(DnsStatus::Unknown, |check| check.status);
        let purposes = |statuses: &[DnsStatus]| {
            let records = dns.records.iter().filter(|one| statuses.contains(&status(one.check.as_ref())));
            let mut purposes: Vec<DnsPurpose> = records.map(|record| record.purpose).collect();
            purposes.dedup();
            purposes
        };
        checked.status = dns.status.unwrap_or(DnsStatus::Unknown);
        checked.hosts = dns.hosts.iter().map(|host| status(host.check.as_ref())).max().unwrap_or_default();
        checked.faults = purposes(&[DnsStatus::Missing, DnsStatus::Wrong]);
        checked.unknown = purposes(&[DnsStatus::Unknown]);
        // The key is generated at its first use. Until then, its record cannot have been published.
        if !dns.records.iter().any(|record| record.purpose == DnsPurpose::Dkim) {
            checked.faults.push(DnsPurpose::Dkim);
        }
        checked
    }

    fn holds_for(&self, domain: &HostedDomain, now_ms: u64) -> bool {
        self.version == version(domain) && now_ms.abs_diff(self.began_ms) < AGE_MAX_MS
    }

    /// Whether a look at the domain need not repeat the check.
    pub(super) fn is_fresh(&self) -> bool {
        self.is_complete && now_ms().abs_diff(self.began_ms) < FRESH_MS
    }

    /// Whether the required records are correct; `None` if that is unknown.
    fn is_correct(&self) -> Option<bool> {
        let has_required = |purposes: &[DnsPurpose]| purposes.iter().any(|one| REQUIRED.contains(one));
        if has_required(&self.faults) { Some(false) } else { (!has_required(&self.unknown)).then_some(true) }
    }

    fn due_ms(&self) -> u64 {
        let pause_ms = match self.is_correct() {
            None => UNKNOWN_MS,
            Some(false) => FAULTY_MS,
            Some(true) => CORRECT_MS,
        };
        self.began_ms.saturating_add(pause_ms)
    }
}

/// The results that a node knows, and the checks that it has been asked for.
pub(super) struct Results {
    known: Mutex<HashMap<DomainId, Checked>>,
    requested: Mutex<HashSet<DomainId>>,
    running: Pool,
}

impl Default for Results {
    fn default() -> Results {
        Results {
            known: Mutex::default(),
            requested: Mutex::default(),
            running: Pool::new("dns-checks", RUNNING),
        }
    }
}

impl Results {
    pub(super) fn of(&self, domain: &HostedDomain) -> Option<Checked> {
        self.known.lock().get(&domain.id).filter(|checked| checked.holds_for(domain, now_ms())).cloned()
    }

    /// Keeps a result, unless a check that began later has overtaken it.
    fn keep(&self, checked: Checked) {
        let mut known = self.known.lock();
        let is_later = |other: &Checked| checked.began_ms < other.began_ms && other.began_ms <= now_ms();
        if !known.get(&checked.domain).is_some_and(is_later) {
            known.insert(checked.domain, checked);
        }
    }
}

/// Keeps a result on all connected nodes. A node that misses it has the leader's summary anyway.
async fn share(health: &Health, checked: Checked) {
    health.checks.dns.keep(checked.clone());
    let _ = health.peers.call_all(SHARE, health.peers.connected(), &AsJson(checked)).await;
}

/// Shares the result of a check, and follows the domain's MX records by it.
async fn conclude(health: &Health, domain: &HostedDomain, checked: Checked) {
    crate::claims::watch_mx(health, domain, &checked).await;
    share(health, checked).await;
}

/// Records a check of all records of a domain, which began at `began_ms`.
pub(super) async fn note(health: &Health, domain: &HostedDomain, began_ms: u64, dns: &wire::DomainDns) {
    conclude(health, domain, Checked::new(domain, began_ms, true, Some(dns))).await;
}

/// Has all records of a domain checked in the background. Returns false if too many checks are waiting.
pub(super) fn request(health: &Arc<Health>, domain: &Arc<HostedDomain>) -> bool {
    let mut requested = health.checks.dns.requested.lock();
    if requested.len() >= REQUESTED_MAX {
        return false;
    }
    if requested.insert(domain.id) {
        tokio::spawn(check_all(Arc::clone(health), Arc::clone(domain)));
    }
    true
}

async fn check_all(health: Arc<Health>, domain: Arc<HostedDomain>) {
    let claimant = Claimant::domain(&health.directory(), Some(domain.id));
    let _permit = health.checks.dns.running.acquire(claimant).await;
    let began_ms = now_ms();
    let dns = timeout(TIME_MAX, health.records.look_up(&domain.name)).await.ok().and_then(Result::ok);
    conclude(&health, &domain, Checked::new(&domain, began_ms, true, dns.as_ref())).await;
    health.checks.dns.requested.lock().remove(&domain.id);
}

async fn check_required(health: Arc<Health>, domain: Arc<HostedDomain>) {
    let began_ms = now_ms();
    let dns = timeout(TIME_MAX, health.records.look_up_required(&domain.name)).await.ok();
    conclude(&health, &domain, Checked::new(&domain, began_ms, false, dns.as_ref())).await;
}

pub(super) fn start(health: &Arc<Health>, jobs: &mut Jobs) {
    health.peers.serve(SHARE, health, |health, _, checked| async move {
        health.checks.dns.keep(checked.0);
        true
    });
    jobs.add(Job::every("domain-dns-check", PAUSE).on_control_leader(), health, check_batch);
}

async fn check_batch(health: Arc<Health>) -> JobResult {
    let own = Arc::clone(&health);
    let mut checks = Vec::new();
    for domain in spawn_blocking(move || most_due(&own)).await? {
        checks.push(check_required(Arc::clone(&health), domain));
    }
    join_all(checks).await;
    Ok(Done)
}

fn all_domains(health: &Health) -> Vec<Arc<HostedDomain>> {
    health.directory().all_domains().cloned().collect()
}

/// The next batch: the unchecked domains from the newest, and then the most overdue. It blocks.
fn most_due(health: &Health) -> Vec<Arc<HostedDomain>> {
    let domains = all_domains(health);
    let now_ms = now_ms();
    let known = health.checks.dns.known.lock();
    let mut batch = BinaryHeap::new();
    for (index, domain) in domains.iter().enumerate() {
        let checked = known.get(&domain.id).filter(|checked| checked.holds_for(domain, now_ms));
        let due_ms = checked.map_or(0, Checked::due_ms);
        if due_ms <= now_ms {
            batch.push((due_ms, Reverse(index)));
        }
        if batch.len() > BATCH {
            batch.pop();
        }
    }
    batch.into_iter().filter_map(|(_, Reverse(index))| domains.get(index).cloned()).collect()
}

/// The state of the required records of all domains.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Summary {
    pub(super) correct: u64,
    pub(super) faulty: u64,
    /// The names of the newest faulty domains.
    pub(super) names: Vec<String>,
    /// The number of live domains whose MX records have led elsewhere for days, and the newest of them.
    pub(super) moved: u64,
    pub(super) moved_names: Vec<String>,
    /// The domain of the latest check, and what that check found for the server's own host names.
    pub(super) hosts: Option<(String, DnsStatus)>,
    /// Whether every domain is known to be correct or faulty.
    pub(super) is_complete: bool,
}

pub(super) async fn summary(health: &Arc<Health>) -> Arc<Summary> {
    let own = Arc::clone(health);
    let survey = Box::pin(async move { spawn_blocking(move || summarize(&own)).await.unwrap_or_default() });
    health.checks.domains.get(survey).await
}

/// Also forgets the results that are too old, such as those of deleted domains. It blocks.
fn summarize(health: &Health) -> Summary {
    let domains = all_domains(health);
    let now_ms = now_ms();
    let mut known = health.checks.dns.known.lock();
    known.retain(|_, checked| now_ms.abs_diff(checked.began_ms) < AGE_MAX_MS);
    let mut summary = Summary::default();
    let mut latest = None::<(&Checked, &Arc<HostedDomain>)>;
    for domain in domains.iter().rev() {
        let Some(checked) = known.get(&domain.id).filter(|checked| checked.holds_for(domain, now_ms)) else {
            continue;
        };
        match checked.is_correct() {
            Some(true) => summary.correct += 1,
            Some(false) => {
                summary.faulty += 1;
                if summary.names.len() < NAMES_MAX {
                    summary.names.push(domain.name.to_string());
                }
            }
            None => {}
        }
        if checked.hosts != DnsStatus::Unknown
            && latest.is_none_or(|(last, _)| last.began_ms < checked.began_ms)
        {
            latest = Some((checked, domain));
        }
    }
    let moved = || domains.iter().rev().filter(|domain| domain.has_moved_away(now_ms));
    summary.moved = moved().count() as u64;
    summary.moved_names = moved().take(NAMES_MAX).map(|domain| domain.name.to_string()).collect();
    summary.hosts = latest.map(|(checked, domain)| (domain.name.to_string(), checked.hosts));
    summary.is_complete = summary.correct + summary.faulty == domains.len() as u64;
    summary
}
