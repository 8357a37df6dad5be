//! The handler for `/domains/{domain}/warnings`, which says what needs attention in a domain.
//!
//! An overview asks this for many domains at once, so its cost does not follow the requests: the
//! queue is read at most once a minute for all domains, and DNS checks run in the background, a few
//! at a time, and are remembered.

use crate::domains::dns;
use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::PathParams;
use crate::{Api, ApiError, DomainApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_directory::Directory;
use estafette_node::admission::{Claimant, Pool, Shares};
use estafette_queue::{EntryInfo, Filter};
use estafette_storage::now_ms;
use estafette_types::{AccountId, Address, Domain, DomainId};
use parking_lot::Mutex;
use std::collections::{BTreeSet, HashMap};
use std::time::{Duration, Instant};
use utoipa_axum::router::OpenApiRouter;

/// The time in the queue after which a message counts as stuck.
const STUCK_AFTER_MS: u64 = 60 * 60 * 1_000;
/// How long the counts of stuck messages are used.
const QUEUE_AGE_MAX: Duration = Duration::from_secs(60);
/// The longest time for reading the queue.
const QUEUE_TIME_MAX: Duration = Duration::from_secs(2);
/// The entries that are fetched from a shard at once, and how often that is repeated.
const QUEUE_PAGE: usize = 250;
const QUEUE_PAGES_MAX: usize = 8;
/// How long the result of a DNS check is used.
const DNS_AGE_MAX: Duration = Duration::from_secs(600);
/// The longest time for one DNS check.
const DNS_TIME_MAX: Duration = Duration::from_secs(30);
/// The most DNS checks that run at once.
const DNS_CHECKS_MAX: usize = 4;
/// The most domains whose check is remembered or waiting.
const DNS_DOMAINS_MAX: usize = 10_000;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(show))
}

/// The worst status of a DNS check, and the records that are missing or wrong.
type DnsSummary = (wire::DnsStatus, Vec<wire::DnsPurpose>);

/// A check holds only for the state that the domain had.
type DnsKey = (Domain, wire::DomainState);

/// What has been found out recently.
pub(crate) struct Findings {
    stuck: tokio::sync::Mutex<Option<(Instant, HashMap<DomainId, u64>)>>,
    /// The summary is `None` while the check waits or runs.
    dns: Mutex<HashMap<DnsKey, (Instant, Option<DnsSummary>)>>,
    dns_checks: Pool,
}

impl Default for Findings {
    fn default() -> Findings {
        Findings {
            stuck: Default::default(),
            dns: Mutex::default(),
            dns_checks: Pool::new("dns-checks", Shares::new(DNS_CHECKS_MAX, DNS_CHECKS_MAX.div_ceil(2))),
        }
    }
}

impl Findings {
    /// Replaces what is remembered of a domain, so that a repaired record ends its warning at once.
    pub(crate) fn note_dns(&self, key: &DnsKey, checked: Option<&wire::DomainDns>) {
        let is_faulty = |check: &wire::DnsCheck| check.status >= wire::DnsStatus::Missing;
        let records = checked.iter().flat_map(|checked| &checked.records);
        let faulty = records.filter(|record| record.check.as_ref().is_some_and(is_faulty));
        let mut faults: Vec<_> = faulty.map(|record| record.purpose).collect();
        faults.dedup();
        let status = checked.and_then(|checked| checked.status).unwrap_or(wire::DnsStatus::Unknown);
        if let Some(entry) = self.dns.lock().get_mut(key) {
            *entry = (Instant::now(), Some((status, faults)));
        }
    }
}

/// Returns what needs attention in a domain. If `dns` is `null`, ask again in a moment.
#[utoipa::path(
    get, path = "/domains/{domain}/warnings", operation_id = "show_domain_warnings", tag = "domains",
    responses((status = 200, description = "Success.", body = wire::DomainWarnings)),
)]
async fn show(
    State(api): State<DomainApi>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::DomainWarnings>, ApiError> {
    let domain = caller.domain_any(&api.directory(), &name)?;
    let (dns, dns_faults) = dns(&api, &domain.name).unzip();
    let stuck_messages = stuck(&api, domain.id).await;
    let nearly_full = api.lists.read().await.usage(domain.id).nearly_full;
    let storage_full = api.directory().is_storage_full(domain.id);
    let dns_faults = dns_faults.unwrap_or_default();
    let dead_destinations = api.directory().with_dead_destinations(domain.id);
    Ok(Json(wire::DomainWarnings {
        dead_destinations,
        nearly_full,
        storage_full,
        stuck_messages,
        dns,
        dns_faults,
    }))
}

/// Returns the remembered check of a domain, or starts one.
fn dns(api: &DomainApi, name: &Domain) -> Option<DnsSummary> {
    let key = (name.clone(), dns::state(api, name));
    let mut known = api.findings.dns.lock();
    let is_current =
        |(since, summary): &(Instant, Option<DnsSummary>)| summary.is_none() || since.elapsed() < DNS_AGE_MAX;
    if let Some((_, summary)) = known.get(&key).filter(|entry| is_current(entry)) {
        return summary.clone();
    }
    known.retain(|_, entry| is_current(entry));
    if known.len() >= DNS_DOMAINS_MAX {
        return Some((wire::DnsStatus::Unknown, Vec::new()));
    }
    known.insert(key.clone(), (Instant::now(), None));
    let (api, name) = (api.clone(), name.clone());
    tokio::spawn(async move {
        let claimant = Claimant::domain_named(&api.directory(), &name);
        let _permit = api.findings.dns_checks.acquire(claimant).await;
        let checked = tokio::time::timeout(DNS_TIME_MAX, dns::look_up(&api, &name)).await;
        api.findings.note_dns(&key, checked.ok().and_then(Result::ok).as_ref());
    });
    None
}

async fn stuck(api: &Api, domain: DomainId) -> u64 {
    let mut known = api.findings.stuck.lock().await;
    if known.as_ref().is_none_or(|(since, _)| since.elapsed() >= QUEUE_AGE_MAX) {
        let mut counts = HashMap::new();
        // What was counted before the timeout is still worth a warning.
        let _ = tokio::time::timeout(QUEUE_TIME_MAX, count_stuck(api, &mut counts)).await;
        *known = Some((Instant::now(), counts));
    }
    known.as_ref().and_then(|(_, counts)| counts.get(&domain).copied()).unwrap_or(0)
}

/// Counts among the first entries of each reachable shard.
async fn count_stuck(api: &Api, counts: &mut HashMap<DomainId, u64>) {
    let shards = api.directory().shards().to_vec();
    let before_ms = now_ms().saturating_sub(STUCK_AFTER_MS);
    for shard in shards {
        let mut after = None;
        for _ in 0..QUEUE_PAGES_MAX {
            let Ok(page) = api.mail.queue_select(shard, Filter::default(), after, QUEUE_PAGE).await else {
                break;
            };
            let directory = api.directory();
            let old = page.entries.iter().filter(|entry| entry.created_ms <= before_ms);
            for domain in old.flat_map(|entry| domains_of(&directory, entry)) {
                *counts.entry(domain).or_default() += 1;
            }
            after = page.next;
            if after.is_none() {
                break;
            }
        }
    }
}

/// The hosted domains that sent a queued message, or whose accounts wait for it.
fn domains_of(directory: &Directory, entry: &EntryInfo) -> BTreeSet<DomainId> {
    let waiting = entry.recipients.iter().filter(|recipient| recipient.state == "waiting");
    let accounts = entry.submitter.into_iter().chain(waiting.filter_map(|recipient| recipient.account));
    let of_accounts = accounts.filter_map(|id| directory.account(AccountId(id))?.domain);
    let sender = Address::parse(&entry.sender).ok();
    of_accounts.chain(sender.and_then(|sender| Some(directory.domain_named(&sender.domain)?.id))).collect()
}
