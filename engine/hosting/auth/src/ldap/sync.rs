//! Runs the syncs of all customers, on a schedule and on demand, and keeps their reports.
//!
//! Invariants:
//! - A sync that finds no difference proposes nothing. Its report is kept in the memory of the node that
//!   has run it, and other nodes ask for it.
//! - Syncs begin on the leader of the control group, and a customer has one at a time there. Two can
//!   overlap after an election, which is safe, because each step is decided when it is applied.
//! - Nothing is changed unless the listing is complete.

use super::entries::{LISTING_LIMITS, Listing};
use super::failure;
use super::login::{CHECK_TIMEOUT, within};
use crate::Authenticator;
use estafette_directory::{Change, LdapChange, LdapPlan, LdapSource, LdapStep, Reply, plan_ldap_sync};
use estafette_model::{LdapAction, LdapFailure, LdapItem, LdapProblem, LdapRun, LdapSkip, LdapSyncRequest};
use estafette_node::admission::{Permit, Pool, Shares};
use estafette_node::job::{Done, Job, JobResult, Jobs, NotDue};
use estafette_node::{AsJson, Channel, NodeId, PeerCall};
use estafette_storage::now_ms;
use estafette_types::CustomerId;
use futures_util::FutureExt;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::timeout;

/// The syncs that run at once. Each holds a listing.
const SYNCS: Shares = Shares::new(4, 1);
/// The memory of one report, and of all, in bytes.
const REPORT_MAX_BYTES: usize = 32 << 20;
const REPORTS: Shares = Shares::new(8 * REPORT_MAX_BYTES, 2 * REPORT_MAX_BYTES);
/// The items that a report keeps if that memory is used up.
const ITEMS_MIN: usize = 100;
/// How long a server may take for a listing.
const LISTING_TIMEOUT: Duration = Duration::from_secs(10 * 60);
/// The most plans of a sync. The last one only reports.
const PLANS_MAX: usize = 6;
/// The [`LdapStep::weight`] at which a proposal is complete.
const BATCH_WEIGHT: usize = 256;
/// The intervals at which the jobs look for due syncs, and for reports to drop.
const SCHEDULE_INTERVAL: Duration = Duration::from_secs(5);
const EXPIRY_INTERVAL: Duration = Duration::from_secs(60);
/// The time after which a failed sync is repeated, and that for which a dry run is kept.
const RETRY_MINUTES: u32 = 5;
const DRY_RUN_KEPT_MS: u64 = 60 * 60 * 1000;
/// How long the start of a run waits for its end.
const START_WAIT: Duration = Duration::from_secs(20);

/// A customer, a run, a search text, and the position and the number of the items.
type ItemQuery = (u64, u64, String, usize, usize);
/// A page of items, and the number of all that match.
type ItemPage = (Vec<LdapItem>, usize);

/// Starts a run. The response is `None` if the customer has one of that kind already.
const START: PeerCall<AsJson<(u64, LdapSyncRequest)>, AsJson<Option<LdapRun>>> =
    PeerCall::new("ldap-sync-start", Channel::Bulk, Duration::from_secs(25));
const RUNS: PeerCall<AsJson<u64>, AsJson<Vec<LdapRun>>> =
    PeerCall::new("ldap-sync-runs", Channel::Entries, Duration::from_secs(2));
const ITEMS: PeerCall<AsJson<ItemQuery>, Option<AsJson<ItemPage>>> =
    PeerCall::new("ldap-sync-items", Channel::Bulk, Duration::from_secs(10));

/// Why a run has not begun.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StartError {
    /// The customer has such a run already.
    Running,
    /// The leader of the control group is unknown, or did not respond.
    Unavailable,
}

/// A run, with its changes and its skipped entries once it has ended.
#[derive(Default)]
struct Report {
    run: LdapRun,
    items: Vec<LdapItem>,
    _memory: Option<Permit>,
}

/// The latest run of one kind for a customer.
struct Slot {
    revision: u64,
    report: watch::Receiver<Arc<Report>>,
}

impl Slot {
    fn report(&self) -> Arc<Report> {
        Arc::clone(&self.report.borrow())
    }
}

/// The syncs of this node.
pub(crate) struct Syncs {
    running: Pool,
    memory: Pool,
    /// By customer, and by whether it is a dry run.
    slots: Mutex<HashMap<(CustomerId, bool), Slot>>,
    tasks: Mutex<JoinSet<()>>,
}

impl Default for Syncs {
    fn default() -> Syncs {
        let running = Pool::new("ldap-syncs", SYNCS);
        let memory = Pool::new("ldap-reports", REPORTS);
        Syncs { running, memory, slots: Mutex::default(), tasks: Mutex::default() }
    }
}

impl Authenticator {
    /// The customers whose latest sync on this node has failed with their present settings, or waits for
    /// a confirmation. The directory must not be locked.
    pub fn failing_ldap_syncs(&self) -> Vec<CustomerId> {
        let failing = |(&(customer, is_dry), slot): (&(CustomerId, bool), &Slot)| {
            let report = slot.report();
            let has_failed = report.run.failure.is_some() || report.run.unconfirmed > 0;
            (has_failed && !is_dry).then_some((customer, slot.revision))
        };
        let failed: Vec<(CustomerId, u64)> = self.syncs.slots.lock().iter().filter_map(failing).collect();
        let directory = self.peers.directory().read();
        let current = failed.into_iter().filter(|(customer, revision)| {
            directory.ldap_source(*customer).is_some_and(|source| source.revision == *revision)
        });
        current.map(|(customer, _)| customer).collect()
    }
}

/// Aborts the runs when the jobs stop.
struct Stopper(Arc<Authenticator>);

impl Drop for Stopper {
    fn drop(&mut self) {
        self.0.syncs.tasks.lock().abort_all();
    }
}

fn size(count: usize) -> u64 {
    u64::try_from(count).unwrap_or(u64::MAX)
}

fn not_stored(cause: impl std::fmt::Display) -> LdapFailure {
    failure(LdapProblem::Store, cause)
}

impl Authenticator {
    /// Starts the scheduled syncs, and answers the other nodes.
    pub(crate) fn start_ldap(self: &Arc<Self>, jobs: &mut Jobs) {
        self.peers.serve(START, self, |auth, _, AsJson((customer, request))| async move {
            AsJson(auth.run_and_wait(CustomerId(customer), request).await)
        });
        self.peers.serve(RUNS, self, |auth, _, AsJson(customer)| async move {
            let reports = auth.reports(CustomerId(customer));
            AsJson(reports.iter().map(|report| report.run.clone()).collect())
        });
        self.peers.serve_blocking(ITEMS, self, |auth, AsJson(query)| auth.items(query).map(AsJson));
        jobs.add(Job::every("ldap-sync", SCHEDULE_INTERVAL).on_control_leader(), self, Self::begin_due_syncs);
        jobs.add(Job::every("ldap-report-expiry", EXPIRY_INTERVAL), self, Self::expire_reports);
        jobs.keep(Arc::new(Stopper(Arc::clone(self))));
    }

    /// Starts a sync or a dry run, and returns it as it is at its end, or after some seconds.
    ///
    /// # Errors
    /// [`StartError`].
    #[crate::boxed]
    pub async fn sync_ldap(
        &self,
        customer: CustomerId,
        request: LdapSyncRequest,
    ) -> Result<LdapRun, StartError> {
        let leader = self.peers.control().group().status().leader.ok_or(StartError::Unavailable)?;
        let started = self.peers.call(START, leader, &AsJson((customer.0, request))).await;
        started.map_err(|_| StartError::Unavailable)?.0.ok_or(StartError::Running)
    }

    /// The latest sync and the latest dry run of a customer, on any connected node.
    #[crate::boxed]
    pub async fn ldap_runs(&self, customer: CustomerId) -> [Option<LdapRun>; 2] {
        let (found, _) = self.peers.call_all(RUNS, self.reachable_nodes(), &AsJson(customer.0)).await;
        [false, true].map(|dry_run| {
            let runs = found.iter().flat_map(|runs| &runs.0).filter(|run| run.dry_run == dry_run);
            runs.max_by_key(|run| run.started_ms).cloned()
        })
    }

    /// The items of the run that began at `started_ms` whose names contain `search`: at most `limit` from
    /// position `first` on, and the number of all. `None` if no connected node has the run.
    #[crate::boxed]
    pub async fn ldap_items(
        &self,
        customer: CustomerId,
        started_ms: u64,
        search: String,
        first: usize,
        limit: usize,
    ) -> Option<(Vec<LdapItem>, usize)> {
        let query = AsJson((customer.0, started_ms, search, first, limit));
        self.peers.call_any(ITEMS, self.reachable_nodes(), &query).await.map(|page| page.0)
    }

    fn reachable_nodes(&self) -> Vec<NodeId> {
        self.peers.members().into_iter().filter(|node| self.peers.reaches(*node)).collect()
    }

    fn reports(&self, customer: CustomerId) -> Vec<Arc<Report>> {
        let slots = self.syncs.slots.lock();
        [false, true]
            .iter()
            .filter_map(|dry_run| slots.get(&(customer, *dry_run)))
            .map(Slot::report)
            .collect()
    }

    fn items(&self, (customer, started_ms, search, first, limit): ItemQuery) -> Option<ItemPage> {
        let report =
            self.reports(CustomerId(customer)).into_iter().find(|one| one.run.started_ms == started_ms)?;
        let is_wanted = |item: &&LdapItem| estafette_fold::contains(&item.name, search.trim());
        let wanted = || report.items.iter().filter(is_wanted);
        Some((wanted().skip(first).take(limit).cloned().collect(), wanted().count()))
    }

    async fn expire_reports(self: Arc<Self>) -> JobResult {
        let directory = self.peers.directory().read();
        self.syncs.slots.lock().retain(|(customer, dry_run), slot| {
            let is_old = |ended_ms: u64| *dry_run && now_ms().saturating_sub(ended_ms) > DRY_RUN_KEPT_MS;
            let is_useless = |ended_ms| is_old(ended_ms) || directory.ldap_source(*customer).is_none();
            !slot.report().run.finished_ms.is_some_and(is_useless)
        });
        Ok(Done)
    }

    async fn begin_due_syncs(self: Arc<Self>) -> JobResult {
        let due: Vec<CustomerId> = {
            let directory = self.peers.directory().read();
            let slots = self.syncs.slots.lock();
            let is_due = |(customer, source): &(CustomerId, &LdapSource)| {
                let is_served = directory.customer(*customer).is_some_and(|one| !one.suspended);
                let has_waited = slots.get(&(*customer, false)).is_none_or(|slot| {
                    let report = slot.report();
                    let minutes = source.settings.interval_minutes;
                    let minutes = if report.run.failure.is_some() { RETRY_MINUTES } else { minutes };
                    let is_over = |ended_ms| now_ms().saturating_sub(ended_ms) >= u64::from(minutes) * 60_000;
                    report
                        .run
                        .finished_ms
                        .is_some_and(|ended_ms| slot.revision != source.revision || is_over(ended_ms))
                });
                source.settings.interval_minutes > 0 && is_served && has_waited
            };
            directory.ldap_sources().filter(is_due).map(|(customer, _)| customer).collect()
        };
        let begun =
            due.into_iter().filter_map(|customer| self.begin_run(customer, LdapSyncRequest::default()));
        Ok(if begun.count() > 0 { Done } else { NotDue })
    }

    async fn run_and_wait(
        self: Arc<Self>,
        customer: CustomerId,
        request: LdapSyncRequest,
    ) -> Option<LdapRun> {
        let mut report = self.begin_run(customer, request)?;
        drop(timeout(START_WAIT, report.changed()).await);
        let run = report.borrow().run.clone();
        Some(run)
    }

    /// Starts a run in a task of its own; `None` if one of its kind is in progress.
    fn begin_run(
        self: &Arc<Self>,
        customer: CustomerId,
        request: LdapSyncRequest,
    ) -> Option<watch::Receiver<Arc<Report>>> {
        let source = self.peers.directory().read().ldap_source(customer)?.clone();
        let mut slots = self.syncs.slots.lock();
        let [same, other] =
            [request.dry_run, !request.dry_run].map(|kind| slots.get(&(customer, kind)).map(Slot::report));
        if same.as_ref().is_some_and(|last| last.run.finished_ms.is_none()) {
            return None;
        }
        let started_ms =
            same.iter().chain(&other).map(|last| last.run.started_ms + 1).fold(now_ms(), u64::max);
        let run = LdapRun { started_ms, dry_run: request.dry_run, ..LdapRun::default() };
        let (sender, report) = watch::channel(Arc::new(Report { run: run.clone(), ..Report::default() }));
        slots.insert((customer, request.dry_run), Slot { revision: source.revision, report: report.clone() });
        drop(slots);
        let auth = Arc::clone(self);
        let mut tasks = self.syncs.tasks.lock();
        while tasks.try_join_next().is_some() {}
        tasks.spawn(async move {
            let mut report = Report { run, ..Report::default() };
            let work = Box::pin(auth.run_sync(customer, &source, request, &mut report));
            let ended = AssertUnwindSafe(work).catch_unwind().await;
            report.run.failure =
                ended.unwrap_or_else(|_| Err(not_stored("internal error; see the log"))).err();
            sender.send_replace(Arc::new(auth.conclude_run(customer, &source, report)));
        });
        Some(report)
    }

    async fn run_sync(
        &self,
        customer: CustomerId,
        source: &LdapSource,
        request: LdapSyncRequest,
        report: &mut Report,
    ) -> Result<(), LdapFailure> {
        let permit = self.syncs.running.acquire(self.claimant_of(customer)).await;
        let exchange = async {
            let settings = &source.settings;
            let password = source.password.as_ref();
            // A server that hangs must not keep the permit from the syncs of other customers.
            let mut certificate = None;
            let connected = self.connect_ldap(settings, password, LISTING_LIMITS, &mut certificate);
            let mut connection = within(CHECK_TIMEOUT, connected).await?;
            let listing = Listing::read(&mut connection, settings).await?;
            connection.close().await;
            Ok(listing)
        };
        let listing = within(LISTING_TIMEOUT, Box::pin(exchange)).await?;
        let listing = Arc::new(permit.run(move || listing.linked()).await.map_err(not_stored)?);
        report.run.users = size(listing.users.len());
        report.run.groups = size(listing.groups.as_ref().map_or(0, Vec::len));
        let of = (customer, source.revision);
        for round in 1..=PLANS_MAX {
            self.peers.directory_barrier().await.map_err(not_stored)?;
            if self.peers.directory().read().ldap_source(customer).is_none_or(|now| now.revision != of.1) {
                return Err(not_stored("the settings have changed during the sync; run it again"));
            }
            let view = self.peers.directory().clone();
            let listing = Arc::clone(&listing);
            let planned = permit.run(move || plan_ldap_sync(&view, of, &listing, request.confirm)).await;
            let LdapPlan { changes, mut skipped, unconfirmed } = planned.map_err(not_stored)?;
            if !(request.dry_run || changes.is_empty() || round == PLANS_MAX) {
                self.apply_changes(of, changes, report).await?;
                continue;
            }
            let rest = changes.into_iter().map(|(item, _)| item);
            if request.dry_run {
                report.items.extend(rest);
                report.run.changes = size(report.items.len());
            } else {
                let action = LdapAction::Skip;
                let reason = Some(LdapSkip::Refused);
                let detail = "left for the next sync";
                skipped.extend(rest.map(|item| LdapItem {
                    action,
                    reason,
                    detail: detail.to_owned(),
                    ..item
                }));
            }
            report.run.skipped = size(skipped.len());
            report.run.unconfirmed = unconfirmed;
            // The skipped entries need attention, so they come first.
            skipped.append(&mut report.items);
            report.items = skipped;
            break;
        }
        if !request.dry_run && report.run.changes > 0 {
            self.peers.propagate_directory().await;
        }
        Ok(())
    }

    /// Proposes the steps in batches, one at a time, so that the changes of others come in between.
    async fn apply_changes(
        &self,
        (customer, revision): (CustomerId, u64),
        changes: Vec<(LdapItem, Option<LdapStep>)>,
        report: &mut Report,
    ) -> Result<(), LdapFailure> {
        let mut changes = changes.into_iter();
        while changes.len() > 0 {
            let mut items = Vec::new();
            let mut steps = Vec::new();
            let mut weight = 0;
            while weight < BATCH_WEIGHT {
                let Some((item, step)) = changes.next() else { break };
                let Some(step) = step else { continue };
                weight += step.weight();
                items.push(item);
                steps.push(step);
            }
            if steps.is_empty() {
                break;
            }
            let batch = Change::Ldap(customer, LdapChange::Batch(revision, steps));
            let reply = self.peers.system_change(batch).await.map_err(not_stored)?;
            let refused = if let Reply::Refused(positions) = reply { positions } else { Vec::new() };
            // The next plan finds the reason for a refusal.
            for (_, item) in (0..=u32::MAX).zip(items).filter(|(position, _)| !refused.contains(position)) {
                metrics::counter!("estafette_ldap_sync_changes_total", "action" => item.action.as_str())
                    .increment(1);
                report.run.changes += 1;
                report.items.push(item);
            }
        }
        Ok(())
    }

    /// Logs and counts a run that has ended, and cuts its items to the memory that is left.
    fn conclude_run(&self, customer: CustomerId, source: &LdapSource, report: Report) -> Report {
        let Report { mut run, mut items, .. } = report;
        let url = &source.settings.url;
        let all = items.len();
        let mut bytes = 0;
        items.retain(|item| {
            bytes += size_of::<LdapItem>() + item.name.len() + item.detail.len();
            bytes <= REPORT_MAX_BYTES
        });
        let memory =
            self.syncs.memory.try_acquire(self.claimant_of(customer), bytes.min(REPORT_MAX_BYTES)).ok();
        if memory.is_none() {
            items.truncate(ITEMS_MIN);
        }
        items.shrink_to_fit();
        run.unlisted = size(all - items.len());
        run.finished_ms = Some(now_ms().max(run.started_ms));
        if !run.dry_run {
            let result = match (&run.failure, run.unconfirmed) {
                (Some(error), _) => {
                    tracing::warn!(%url, %error, "LDAP sync failed");
                    "failed"
                }
                (None, 0) => "complete",
                (None, unconfirmed) => {
                    tracing::warn!(%url, unconfirmed, "LDAP sync needs a confirmation for its leavers");
                    "unconfirmed"
                }
            };
            metrics::counter!("estafette_ldap_syncs_total", "result" => result).increment(1);
        }
        Report { run, items, _memory: memory }
    }
}
