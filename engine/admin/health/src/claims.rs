//! Looks in the DNS for the proof of a name, and watches the MX records of live domains (decision 144).
//!
//! Invariants:
//! - No look-up uses the cache, and a failed one proves nothing.
//! - A TXT record names its customer, and an MX record does not. The latter therefore counts only while
//!   nothing suggests that it was published for somebody else, and only if a caller asks for the check.

use crate::Health;
use crate::dns::Checked;
use estafette_api_types::DnsPurpose;
use estafette_directory::{Actor, Change, ClaimChange, DomainState, HostedDomain, Origin, ProofMethod};
use estafette_node::Error;
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_storage::now_ms;
use estafette_types::{CustomerId, Domain, DomainId};
use futures_util::future::{join, join_all};
use parking_lot::Mutex;
use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

/// The job checks this many claims at once, and then pauses.
const BATCH: usize = 20;
const PAUSE: Duration = Duration::from_secs(5);
/// The longest time for the look-ups of one claim in the job.
const TIME_MAX: Duration = Duration::from_secs(30);
/// A claim is checked again after this fraction of its age, within the two limits.
const AGE_DIVISOR: u64 = 10;
const INTERVAL_MIN_MS: u64 = 10_000;
const INTERVAL_MAX_MS: u64 = 3_600_000;

/// The time at which the job checks each claim next, in milliseconds since the Unix epoch.
pub(super) type Schedule = Mutex<HashMap<DomainId, u64>>;

/// Where the MX records of a name lead.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Mx {
    /// At least one record names this server.
    Here,
    /// As `Here`, but the name is a CNAME, so the records are those of another name.
    HereByAlias,
    /// All records name other servers.
    Elsewhere,
    /// The name has no record.
    Absent,
    /// The lookup has failed.
    Unknown,
}

/// `name` is in A-labels.
async fn look_up_mx(health: &Health, name: &str) -> Mx {
    let Ok(found) = health.records.net.resolver().uncached().mx(name).await else { return Mx::Unknown };
    let own = health.records.public.mx_hosts();
    if found.records.iter().any(|mx| own.contains(&mx.host)) {
        if found.name == name { Mx::Here } else { Mx::HereByAlias }
    } else if found.records.is_empty() {
        Mx::Absent
    } else {
        Mx::Elsewhere
    }
}

/// Whether a wildcard may have supplied the MX records of a name (RFC 4592). It would answer for an
/// unpredictable sibling too.
async fn may_be_wildcard(health: &Health, name: &str) -> bool {
    let Some((_, parent)) = name.split_once('.') else { return true };
    let sibling = format!("x{:016x}.{parent}", RandomState::new().hash_one(name));
    !matches!(look_up_mx(health, &sibling).await, Mx::Absent | Mx::Elsewhere)
}

async fn has_txt(health: &Health, name: &Domain, customer: Option<CustomerId>) -> bool {
    let record = customer.and_then(|customer| health.directory().proof_record(customer, name));
    let Some(record) = record else { return false };
    let answer = health.records.net.resolver().uncached().txt(&record.name).await;
    answer.is_ok_and(|found| found.records.iter().any(|text| text.trim() == record.value))
}

impl Health {
    /// Looks for the proof that a name belongs to `customer`, which is `None` if it is yet to be created.
    /// `parent` is a domain of that customer below which the name may lie.
    #[crate::boxed]
    pub async fn find_proof(
        &self,
        name: &Domain,
        customer: Option<CustomerId>,
        parent: Option<&HostedDomain>,
    ) -> Option<ProofMethod> {
        let ascii = name.to_ascii();
        let (is_published, mx) = join(has_txt(self, name, customer), look_up_mx(self, &ascii)).await;
        if is_published {
            return Some(ProofMethod::Txt);
        }
        let is_covered = parent.is_some_and(|parent| {
            parent.state != DomainState::Preparing && ascii.ends_with(&format!(".{}", parent.name.to_ascii()))
        });
        // A name with mail servers of its own may have been delegated to somebody else.
        if is_covered && mx != Mx::Elsewhere {
            return Some(ProofMethod::Parent);
        }
        let counts = mx == Mx::Here && !self.directory().is_disputed(name, customer);
        (counts && !may_be_wildcard(self, &ascii).await).then_some(ProofMethod::Mx)
    }

    /// Records the proof or the waiver of a claim for its `names`. If another customer's claim holds the name,
    /// that is displaced first.
    ///
    /// # Errors
    /// If the name is taken, the names of the domain have changed, or the change cannot be committed.
    #[crate::boxed]
    pub async fn record_proof(
        &self,
        domain: &HostedDomain,
        names: Vec<Domain>,
        method: ProofMethod,
        author: (Actor, Origin),
    ) -> Result<(), Error> {
        if let Some(name) = domain.claimed_name() {
            self.displace_rival(name, Some(domain.customer)).await?;
        }
        let (actor, origin) = author;
        let change = Change::Claim(ClaimChange::Prove { domain: domain.id, names, method });
        self.peers.change(actor, origin, change).await.map(drop)
    }

    /// Takes a name that `customer` has proven from the claim of another customer, if one holds it.
    ///
    /// # Errors
    /// If that claim has been proven meanwhile, or the change cannot be committed.
    #[crate::boxed]
    pub async fn displace_rival(&self, name: &Domain, customer: Option<CustomerId>) -> Result<(), Error> {
        let has_rival = self.directory().has_rival_claim(name, customer);
        if has_rival {
            self.peers.system_change(Change::Claim(ClaimChange::Displace(name.clone()))).await?;
        }
        Ok(())
    }
}

pub(super) fn start(health: &Arc<Health>, jobs: &mut Jobs) {
    jobs.add(Job::every("domain-claims", PAUSE).on_control_leader(), health, check_batch);
}

async fn check_batch(health: Arc<Health>) -> JobResult {
    let own = Arc::clone(&health);
    let mut checks = Vec::new();
    for domain in spawn_blocking(move || take_due(&own)).await? {
        checks.push(check_claim(Arc::clone(&health), domain));
    }
    for result in join_all(checks).await {
        // A refusal concerns one claim, whose administrator learns the reason by asking for a check.
        if !matches!(result, Err(Error::Refused(_))) {
            result?;
        }
    }
    Ok(Done)
}

/// Returns the most overdue claims, and schedules their next checks. It blocks.
fn take_due(health: &Health) -> Vec<Arc<HostedDomain>> {
    let claims: Vec<Arc<HostedDomain>> = health.directory().claims().cloned().collect();
    let now_ms = now_ms();
    let mut schedule = health.checks.claims.lock();
    let before = std::mem::take(&mut *schedule);
    let mut due = Vec::new();
    for domain in claims {
        let due_ms = before.get(&domain.id).copied().unwrap_or(domain.created_ms);
        schedule.insert(domain.id, due_ms);
        if due_ms <= now_ms {
            due.push((due_ms, domain));
        }
    }
    due.sort_by_key(|(due_ms, _)| *due_ms);
    due.truncate(BATCH);
    for (_, domain) in &due {
        let age_ms = now_ms.saturating_sub(domain.created_ms);
        let interval_ms = (age_ms / AGE_DIVISOR).clamp(INTERVAL_MIN_MS, INTERVAL_MAX_MS);
        schedule.insert(domain.id, now_ms.saturating_add(interval_ms));
    }
    due.into_iter().map(|(_, domain)| domain).collect()
}

/// Proves a claim all of whose names have their TXT records.
async fn check_claim(health: Arc<Health>, domain: Arc<HostedDomain>) -> Result<(), Error> {
    let names = health.directory().names_to_prove(&domain);
    let are_published = async {
        for name in &names {
            if !has_txt(&health, name, Some(domain.customer)).await {
                return false;
            }
        }
        true
    };
    if timeout(TIME_MAX, are_published).await != Ok(true) {
        return Ok(());
    }
    let is_foreign = names.iter().any(|name| health.directory().overlaps_stranger(name, domain.customer));
    if is_foreign {
        return Ok(());
    }
    health.record_proof(&domain, names, ProofMethod::Txt, (Actor::System, Origin::Internal)).await
}

/// Notes in the directory when the MX records of a live domain begin or cease to lead elsewhere. The
/// time thus outlasts a restart and a change of the leader.
pub(super) async fn watch_mx(health: &Health, domain: &HostedDomain, checked: &Checked) {
    let is_watched = domain.state == DomainState::Live && health.directory().records_proofs();
    if !is_watched || checked.unknown.contains(&DnsPurpose::Mx) {
        return;
    }
    // With split delivery, the other server is meant to get the mail first.
    let is_faulty = checked.faults.contains(&DnsPurpose::Mx) && !health.directory().relays_unknown(domain);
    let mx = if is_faulty { look_up_mx(health, &domain.name.to_ascii()).await } else { Mx::Here };
    let is_elsewhere = mx == Mx::Elsewhere;
    if mx == Mx::Unknown || is_elsewhere == domain.mx_elsewhere_ms.is_some() {
        return;
    }
    let change = Change::Claim(ClaimChange::NoteMx { domain: domain.id, is_elsewhere });
    if let Err(error) = health.peers.system_change(change).await {
        tracing::debug!(domain = %domain.name, %error, "the next check will note where the MX records lead");
    }
}
