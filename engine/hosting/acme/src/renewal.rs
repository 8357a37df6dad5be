//! The renewal job. On every node it records the node's host names and updates the metrics. On
//! the leader of the control group it also orders the certificates that are due.
//!
//! A round checks a bounded number of names in DNS and places a bounded number of orders, most
//! urgent first. A name that waits for DNS costs no log entry, unless a person needs the reason.

use crate::order::Authority;
use crate::schedule::{Budget, MINUTE_MS, Problem, RESERVED_ORDERS, dns_interval_ms, due_ms};
use crate::survey::{Host, Survey, record_metrics};
use crate::{CertificateService, Setup, now_ms};
use estafette_directory::{CertificateChange, Change, IssuanceCause, NodeNames, StoredCertificate};
use estafette_node::job::{Done, Job, JobResult, Jobs, NotDue};
use futures_util::future::join_all;
use std::collections::{BTreeSet, HashMap};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The interval at which the job looks for changes of the directory and of the leader.
const TICK: Duration = Duration::from_millis(500);
/// The longest time between two surveys.
const SURVEY_INTERVAL_MS: u64 = 30 * 1000;
/// A time that is further in the future stems from a clock that was ahead.
const CLOCK_STEP_MS: u64 = 3_600_000;
/// The job rests for at least this multiple of the time that a survey took.
pub(crate) const REST_FACTOR: u32 = 20;
/// The most orders in one round, which run concurrently.
const ORDERS_MAX: usize = 8;
/// The most names that are looked up concurrently.
const LOOKUPS_MAX: usize = 16;
/// A round starts no further look-ups after this time, so that a new request is not kept waiting.
const LOOKUP_PERIOD: Duration = Duration::from_secs(3);
/// The most obsolete records that one round removes.
const REMOVALS_MAX: usize = 16;
/// How long automatic orders pause after a failure that affects all names.
const PAUSE_MS: u64 = 5 * MINUTE_MS;
/// How often, and at which interval, the storing of a new certificate is tried.
const STORE_ATTEMPTS: (usize, Duration) = (10, Duration::from_secs(3));

type Entry<'a> = (&'a String, &'a Host);

/// What the leader keeps in memory. A new leader can do without it.
#[derive(Default)]
struct Renewer {
    /// The time of a name's next attempt, and the interval that led to it.
    delays: HashMap<String, (u64, u64)>,
    budget: Budget,
    paused_until_ms: u64,
    /// The time of the last change of the settings, after which failed orders are repeated once.
    setup_changed_ms: u64,
}

#[derive(Default)]
struct State {
    renewer: Renewer,
    /// The directory's revision at the last survey, and whether the node led and was in a cluster.
    seen: Option<(u64, bool, bool)>,
    /// The time of the next survey, unless one of these changes.
    next_ms: u64,
    /// The time of the previous call.
    called_ms: u64,
    /// The settings at that call.
    setup: Option<Arc<Setup>>,
}

pub(crate) fn start(service: &Arc<CertificateService>, jobs: &mut Jobs) {
    let job = Job::every("certificate-renewal", TICK).at_once();
    jobs.add_with_state(job, service, |service, state| Box::pin(run(service, state)));
}

async fn run(service: Arc<CertificateService>, state: &mut State) -> JobResult {
    if now_ms().saturating_add(CLOCK_STEP_MS) < state.called_ms {
        // The pauses that began while the clock was ahead would last for as long.
        *state = State::default();
    }
    let setup = service.setup.get();
    if state.setup.replace(Arc::clone(&setup)).is_some_and(|old| old != setup) {
        // New settings may have removed the cause of the pauses. The budget of orders stays.
        state.seen = None;
        state.renewer.delays.clear();
        state.renewer.paused_until_ms = 0;
        state.renewer.setup_changed_ms = now_ms();
    }
    state.called_ms = now_ms();
    let peers = &service.peers;
    // A member that has lost its disk would use up the CA's limits on the cluster's names.
    let leads = setup.acme.enabled && peers.control().group().is_leader() && !peers.awaits_cluster();
    let current = Some((peers.directory().revision(), leads, peers.is_joined()));
    if current == state.seen && now_ms() < state.next_ms {
        return Ok(NotDue);
    }
    state.seen = current;
    state.next_ms = now_ms() + SURVEY_INTERVAL_MS;
    let recorded = record_names(&service).await;
    service.source.evict();
    let started = Instant::now();
    let surveyor = Arc::clone(&service);
    let survey = tokio::task::spawn_blocking(move || surveyor.survey()).await?;
    let rest = (started.elapsed() * REST_FACTOR).saturating_sub(TICK);
    record_metrics(&survey, now_ms());
    if leads {
        state.next_ms = state.next_ms.min(Box::pin(state.renewer.round(&service, &survey)).await);
    }
    // The rest is part of the run, because it must follow an error too.
    tokio::time::sleep(rest).await;
    recorded.map_err(|error| format!("cannot record the host names of this node: {error}"))?;
    let now = now_ms();
    match survey.iter().find_map(|(name, host)| Some((name, host.failure(now)?))) {
        Some((name, reason)) if leads => Err(format!("no new certificate for {name}: {reason}").into()),
        _ => Ok(Done),
    }
}

/// Tells the leader which certificates this node needs, and the other nodes its host name.
async fn record_names(service: &CertificateService) -> Result<(), estafette_node::Error> {
    let peers = &service.peers;
    let setup = service.setup.get();
    let settings = &setup.acme;
    let mut certificate_names = setup.server_names();
    certificate_names.retain(|name| settings.enabled && !service.has_file_for(name));
    let names = NodeNames { hostname: setup.names.first().cloned().unwrap_or_default(), certificate_names };
    let node = peers.id();
    let is_current = match peers.directory().read().node_names().find(|(other, _)| *other == node) {
        Some((_, recorded)) => *recorded == names,
        None => !peers.is_joined() && !settings.enabled,
    };
    if !is_current {
        let change = Change::Certificate(CertificateChange::SetNodeNames { node, names });
        peers.system_change(change).await?;
    }
    Ok(())
}

impl Renewer {
    /// Does one round of work, and returns the time at which the next one is due.
    async fn round(&mut self, service: &CertificateService, survey: &Survey) -> u64 {
        let now = now_ms();
        self.delays.retain(|name, _| survey.contains_key(name));
        // Orders do not wait for a confirmed time, because a certificate may expire during a long downtime.
        if let Some(confirmed_ms) = service.peers.confirmed_time_ms() {
            remove_obsolete(service, survey, confirmed_ms).await;
        }
        let managed = || survey.iter().filter(|(_, host)| host.is_managed);
        let mut due: Vec<Entry<'_>> = managed().filter(|entry| self.attempt_ms(*entry, now) <= now).collect();
        if due.is_empty() {
            return managed().map(|entry| self.attempt_ms(entry, now)).min().unwrap_or(u64::MAX);
        }
        due.sort_by_key(|(_, host)| {
            let expiry_ms = host.certificate().map_or(u64::MAX, |certificate| certificate.not_after_ms);
            (!host.is_requested(), !host.is_server, expiry_ms)
        });
        let ready = self.check_dns(service, &due).await;
        if !ready.is_empty() {
            self.order(service, &ready).await;
        }
        now
    }

    /// The earliest time at which a name may be tried.
    fn attempt_ms(&self, (name, host): Entry<'_>, now: u64) -> u64 {
        let reserve = if host.is_requested() || host.is_server { 0 } else { RESERVED_ORDERS };
        if self.budget.available(now) <= reserve {
            return now + SURVEY_INTERVAL_MS;
        }
        if host.is_requested() {
            return now;
        }
        let delayed_ms = self.delays.get(name).map_or(0, |(until_ms, _)| *until_ms);
        let failure = host.record.as_ref().and_then(|record| record.failure.as_ref());
        // A failure from the future, recorded under a wrong clock, must not delay a renewal.
        let is_misdated = failure.is_some_and(|failure| failure.at_ms > now.saturating_add(CLOCK_STEP_MS));
        let is_outdated = failure.is_some_and(|failure| {
            host.is_server
                && failure.at_ms < self.setup_changed_ms
                && failure.cause != IssuanceCause::RateLimit
        });
        let is_overdue = (is_misdated || is_outdated) && host.needs_order(now);
        let due_ms = if is_overdue { now } else { due_ms(host.record.as_deref()) };
        due_ms.max(delayed_ms).max(self.paused_until_ms)
    }

    fn delay(&mut self, name: &str) {
        let (until_ms, interval_ms) = self.delays.entry(name.to_owned()).or_default();
        *interval_ms = dns_interval_ms(*interval_ms);
        *until_ms = now_ms() + *interval_ms;
    }

    /// Returns the first of the `due` names that point at the server.
    async fn check_dns<'a>(&mut self, service: &CertificateService, due: &[Entry<'a>]) -> Vec<Entry<'a>> {
        let wanted = ORDERS_MAX.min(self.budget.available(now_ms()));
        let own = own_addresses(service).await.0;
        let mut ready = Vec::new();
        let started = Instant::now();
        for batch in due.chunks(LOOKUPS_MAX) {
            let mut checks = Vec::new();
            for (name, host) in batch {
                checks.push(check_name(service, name, (!host.is_server).then_some(&own)));
            }
            for (&(name, host), result) in batch.iter().zip(join_all(checks).await) {
                let Err(problem) = result else {
                    ready.push((name, host));
                    continue;
                };
                self.delay(name);
                let is_news =
                    host.cause() != Some(IssuanceCause::Dns) && (host.is_server || host.record.is_some());
                if host.is_requested() || is_news {
                    record_failure(service, (name, host), &problem).await;
                }
            }
            if ready.len() >= wanted || started.elapsed() >= LOOKUP_PERIOD {
                break;
            }
        }
        ready.truncate(wanted);
        ready
    }

    async fn order(&mut self, service: &CertificateService, ready: &[Entry<'_>]) {
        let authority = Authority::new(service, service.setup.get());
        let mut results = order_all(&authority, ready).await;
        if authority.is_account_lost() {
            tracing::warn!("the CA no longer accepts the ACME account; registering a new one");
            results = order_all(&authority, ready).await;
        }
        for (&(name, host), result) in ready.iter().zip(results) {
            self.budget.spend(now_ms());
            let label = if result.is_ok() { "issued" } else { "failed" };
            metrics::counter!("estafette_acme_orders_total", "result" => label).increment(1);
            let result = match result {
                Ok(certificate) => store(service, name, certificate).await,
                Err(problem) => Err(problem),
            };
            let Err(problem) = result else {
                self.delays.remove(name);
                continue;
            };
            // The backoff must hold even if it cannot be written to the directory.
            self.delay(name);
            if problem.affects_all() {
                self.paused_until_ms = now_ms() + PAUSE_MS;
            }
            record_failure(service, (name, host), &problem).await;
        }
    }
}

async fn order_all(
    authority: &Authority<'_>,
    ready: &[Entry<'_>],
) -> Vec<Result<StoredCertificate, Problem>> {
    let account = match authority.account().await {
        Ok(account) => account,
        Err(problem) => return vec![Err(problem); ready.len()],
    };
    let mut orders = Vec::new();
    for (name, host) in ready {
        orders.push(authority.order(&account, name, host.is_server));
    }
    join_all(orders).await
}

/// Stores a new certificate. It persists through an election, because CAs limit duplicates.
async fn store(
    service: &CertificateService,
    name: &str,
    certificate: StoredCertificate,
) -> Result<(), Problem> {
    let change =
        CertificateChange::Store { names: vec![name.to_owned()], certificate: Box::new(certificate) };
    let mut attempts = 0;
    while let Err(error) = service.peers.system_change(Change::Certificate(change.clone())).await {
        attempts += 1;
        if attempts >= STORE_ATTEMPTS.0 {
            return Err(Problem::Order(format!("cannot store the certificate: {error}")));
        }
        tokio::time::sleep(STORE_ATTEMPTS.1).await;
    }
    tracing::info!(name, "certificate obtained by ACME");
    Ok(())
}

async fn record_failure(service: &CertificateService, (name, host): Entry<'_>, problem: &Problem) {
    let failure = problem.failure(host.record.as_deref(), now_ms());
    tracing::warn!(name, reason = failure.message, "cannot obtain a certificate by ACME");
    // A request that arrived during the attempt gets an attempt of its own.
    let is_requested = service.peers.directory().read().certified_host(name).is_some_and(|now| now.requested);
    if is_requested && !host.is_requested() && failure.cause != IssuanceCause::RateLimit {
        return;
    }
    let change = Change::Certificate(CertificateChange::Fail { name: name.clone(), failure });
    if let Err(error) = service.peers.system_change(change).await {
        tracing::warn!(name, %error, "cannot record the failure of an ACME order");
    }
}

/// Removes the records of names that ACME no longer manages. A valid certificate stays, in case the
/// name returns.
async fn remove_obsolete(service: &CertificateService, survey: &Survey, now: u64) {
    let is_obsolete = |host: &Host| {
        !host.is_managed
            && host.certificate().is_none_or(|stored| !stored.imported && stored.not_after_ms <= now)
    };
    let obsolete = survey.iter().filter(|(_, host)| is_obsolete(host)).take(REMOVALS_MAX);
    for (name, host) in obsolete.collect::<Vec<_>>() {
        // An operator may have imported a certificate since the survey.
        if service.peers.directory().read().certified_host(name) != host.record.as_ref() {
            continue;
        }
        let change = Change::Certificate(CertificateChange::Remove { name: name.clone() });
        if let Err(error) = service.peers.system_change(change).await {
            tracing::debug!(name, %error, "cannot remove an obsolete certificate");
            return;
        }
    }
}

/// Returns the addresses of the host names of all nodes, and whether no look-up has failed.
pub(crate) async fn own_addresses(service: &CertificateService) -> (BTreeSet<IpAddr>, bool) {
    let mut names: BTreeSet<String> = service.source.default_names.get().iter().cloned().collect();
    for (_, node) in service.peers.directory().read().node_names() {
        names.insert(node.hostname.clone());
        names.extend(node.certificate_names.iter().cloned());
    }
    let resolver = service.net.resolver().uncached();
    let mut lookups = Vec::new();
    for name in &names {
        lookups.push(resolver.ips(name));
    }
    let answers = join_all(lookups).await;
    let is_complete = answers.iter().all(Result::is_ok);
    (answers.into_iter().flatten().flat_map(|answer| answer.records).collect(), is_complete)
}

/// Checks that a name has addresses, and that all of them are among `own` if that is given.
pub(crate) async fn check_name(
    service: &CertificateService,
    name: &str,
    own: Option<&BTreeSet<IpAddr>>,
) -> Result<(), Problem> {
    let answer = service.net.resolver().uncached().ips(name).await;
    let addresses = answer.map_err(|error| Problem::Dns(format!("cannot look up {name}: {error}")))?.records;
    if addresses.is_empty() {
        return Err(Problem::Dns(format!("{name} has no address in DNS")));
    }
    match own.and_then(|own| addresses.iter().find(|address| !own.contains(address))) {
        Some(foreign) => Err(Problem::Dns(format!(
            "{name} points at {foreign}, which is not an address of one of this server's host names"
        ))),
        None => Ok(()),
    }
}
