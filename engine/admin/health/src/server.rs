//! The checks of the whole server. A check that depends on another is left out while that one fails.

use super::nodes::{self, Report};
use super::{List, NAMES_MAX, Outcome, cold_tier, domain, integrations, queue};
use crate::Health;
use estafette_api_types::HealthSeverity::{Critical, Notice, Warning};
use estafette_api_types::{self as wire, CertificateSource, CertificateState, FaultKind};
use estafette_backup::Trial;
use estafette_spam_filter::ScannerState;
use estafette_storage::now_ms;
use estafette_tickets::{Answer, Page, Query, Scope};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

pub(super) const CLUSTER: &str = "/operator/cluster";
const CERTIFICATES: &str = "/operator/certificates";
const BACKUPS: &str = "/operator/backups";
const SCANNER: &str = "/operator/configuration/antivirus";

const HOUR_MS: u64 = 3_600_000;
/// The remaining validity below which a certificate that is not renewed automatically is a finding.
const EXPIRING_MS: u64 = 14 * 24 * HOUR_MS;
/// The age above which the newest backup is a finding.
const BACKUP_AGE_MAX_MS: u64 = 36 * HOUR_MS;
/// The jobs that write backups, and the one that lists them. The checks of backups report their failures.
const BACKUP_JOBS: [&str; 2] = ["backup", "backup-continuous"];
/// The jobs whose failures the checks `backup-locked` and `cluster-restore` report.
const GUARDED_JOBS: [&str; 2] = ["backup-lock", "restore-mail"];
const LISTING_JOB: &str = "backup-schedule";
/// A disk is a finding once less than one part in this many is free.
const DISK_PARTS: u64 = 10;
/// The most tickets that are examined, and the longest wait for them.
const TICKETS_MAX: usize = 1_000;
const TICKETS_TIME_MAX: Duration = Duration::from_secs(2);

/// The reports of the nodes, and the IDs of those that gave none.
pub(super) struct Cluster {
    pub(super) reports: Vec<Report>,
    pub(super) silent: Vec<u64>,
}

pub(super) async fn checks(health: &Arc<Health>) -> Vec<wire::HealthCheck> {
    let ((reports, silent), faults, stuck, backlogs, certificates, tickets, cold, restore, settings) = tokio::join!(
        nodes::collect(health),
        faults(health),
        queue::stuck(health),
        crate::journals::survey(health),
        survey_certificates(health),
        tickets(health),
        cold_tier::survey(health),
        health.backups.cluster_restore(),
        health.settings.compare()
    );
    let (groups, held, has_domains) = {
        let directory = health.directory();
        let shards = directory.shards().iter().map(|shard| format!("shard-{shard}"));
        let groups: Vec<String> =
            ["control", "shared-state"].map(String::from).into_iter().chain(shards).collect();
        (groups, directory.sending_holds().count(), directory.counts().0 > 0)
    };
    let cluster = Cluster { reports, silent };
    let mut list = List::default();
    cluster.service(&mut list, &groups);
    cluster.disks_and_links(&mut list, &faults);
    cluster.clocks(&mut list);
    crate::settings::add(&mut list, &settings);
    let waiting = Outcome::naming(&stuck.destinations).if_complete(stuck.is_complete);
    list.add("queue", Warning, "/operator/queue", waiting);
    crate::journals::add(&mut list, health, &backlogs);
    list.add("senders", Warning, "/operator/queue?tab=busiest", Outcome::counting(held as u64));
    Certificates::add(Option::as_ref(&certificates), &mut list);
    list.add("domain-created", Notice, "/domains", Outcome::fails_if(!has_domains)).setup(true);
    if has_domains {
        cluster.domains(&mut list);
    }
    crate::provider::add(&mut list, health);
    if restore.phase != wire::RestorePhase::None {
        let obstacles = restore.obstacles();
        let severity = if restore.phase == wire::RestorePhase::Messages && obstacles.is_empty() {
            Notice
        } else {
            Critical
        };
        list.add("cluster-restore", severity, BACKUPS, Outcome::fails_if(true).because(obstacles.first()));
    }
    cluster.backups(&mut list, now_ms());
    cold_tier::add(&mut list, cold);
    cluster.scanners(&mut list);
    list.add(
        "client-addresses",
        Warning,
        "/operator/configuration?q=proxy_from",
        cluster.nodes(|report| report.sees_private_clients),
    );
    cluster.jobs(&mut list);
    integrations::add(&mut list, &health.directory(), &cluster);
    crate::legal_holds::add(&mut list, crate::legal_holds::survey(health).await);
    list.add("tickets", Notice, "/operator/tickets", tickets);
    list.finish()
}

impl Cluster {
    /// Fails for the nodes that are faulty, and is unknown if a node is silent.
    fn nodes(&self, is_faulty: impl Fn(&Report) -> bool) -> Outcome {
        let faulty = self.reports.iter().filter(|report| is_faulty(report));
        Outcome::naming(faulty.map(|report| report.node)).if_complete(self.silent.is_empty())
    }

    /// The leader of a group. A node may remember a leader that has failed, so that one must have answered.
    pub(super) fn leader(&self, group: &str) -> Option<&Report> {
        let mut known =
            self.reports.iter().flat_map(|report| &report.leaders).filter(|(name, _)| name == group);
        known.find_map(|(_, leader)| self.reports.iter().find(|report| report.node == *leader))
    }

    pub(super) fn service(&self, list: &mut List, groups: &[String]) {
        let commands = |is_set_aside: bool| {
            let all = self.reports.iter().flat_map(|report| &report.failed_commands);
            let ids: BTreeSet<&String> = all.filter(|one| one.1 == is_set_aside).map(|(id, _)| id).collect();
            Outcome::naming(ids).if_complete(self.silent.is_empty())
        };
        let disks = |is_faulty: fn(&wire::DiskSpace) -> bool| {
            let outcome = self.nodes(|report| report.disk.as_ref().is_some_and(is_faulty));
            outcome.if_complete(self.reports.iter().all(|report| report.disk.is_some()))
        };
        let leaderless = groups.iter().filter(|group| self.leader(group).is_none());
        let deferring = self.nodes(|report| !report.accepts_mail);
        let reason = self.reports.iter().find_map(|report| {
            Some(format!("node {} waits for {}", report.node, report.waiting_for.as_ref()?))
        });
        list.add("mail-accepted", Critical, CLUSTER, deferring.because(reason.as_ref()));
        list.add("leaders", Critical, CLUSTER, Outcome::naming(leaderless));
        list.add("replicas", Critical, CLUSTER, commands(false));
        list.add("stores", Critical, CLUSTER, self.nodes(|report| !report.is_writable));
        list.add("disk-reserve", Critical, CLUSTER, disks(|disk| disk.free_bytes < disk.min_free_bytes));
        list.add("nodes", Warning, CLUSTER, Outcome::naming(&self.silent));
        let stall = self.reports.iter().find_map(|report| report.stall.as_ref());
        list.add("threads", Warning, CLUSTER, self.nodes(|report| report.stall.is_some()).because(stall));
        list.add("commands", Warning, CLUSTER, commands(true));
        list.add(
            "disk-space",
            Warning,
            CLUSTER,
            disks(|disk| disk.free_bytes < disk.total_bytes / DISK_PARTS),
        );
        let mut versions: BTreeSet<&String> = self.reports.iter().map(|report| &report.version).collect();
        if versions.len() == 1 {
            versions.clear();
        }
        list.add("versions", Warning, CLUSTER, Outcome::naming(versions).if_complete(self.silent.is_empty()));
    }

    pub(super) fn disks_and_links(&self, list: &mut List, faults: &[wire::NodeFault]) {
        let outcome = |kind: FaultKind| {
            let found = || faults.iter().filter(move |fault| fault.kind == kind);
            let messages: Vec<&str> = found().take(NAMES_MAX).map(|fault| fault.message.as_str()).collect();
            let detail = (!messages.is_empty()).then(|| messages.join(" "));
            let outcome = Outcome::naming(found().map(|fault| fault.node));
            outcome.because(detail.as_ref()).if_complete(self.silent.is_empty())
        };
        list.add("disk-latency", Critical, CLUSTER, outcome(FaultKind::SlowDisk));
        list.add("links", Warning, CLUSTER, outcome(FaultKind::BrokenLink));
    }

    fn clocks(&self, list: &mut List) {
        use wire::ClockState::{Comparing, Confirmed};
        let clocks = || self.reports.iter().filter_map(|report| report.clock.as_ref());
        let is_complete = self.silent.is_empty()
            && clocks().filter(|clock| clock.state != Comparing).count() == self.reports.len();
        let doubted = clocks().filter(|clock| !matches!(clock.state, Confirmed | Comparing));
        let nodes = Outcome::naming(doubted.map(|clock| clock.node));
        list.add("clocks", Warning, CLUSTER, nodes.if_complete(is_complete));
        // Only a node with a confirmed time can tell, but any one replica of a group will do.
        let ahead: BTreeSet<&String> =
            clocks().flat_map(|clock| &clock.groups_ahead).map(|one| &one.group).collect();
        let is_complete = is_complete && clocks().any(|clock| clock.state == Confirmed);
        list.add("log-times", Warning, CLUSTER, Outcome::naming(ahead).if_complete(is_complete));
    }

    fn domains(&self, list: &mut List) {
        // The leader runs the checks, so it has missed the fewest results.
        let Some(report) = self.leader("control").or(self.reports.first()) else { return };
        let summary = &report.domains;
        let page = |name: Option<&String>| {
            name.map_or_else(|| "/domains".to_owned(), |name| format!("/domains/{name}/dns"))
        };
        let hosts = domain::hosts(summary.hosts.as_ref().map(|(_, status)| *status));
        list.add("host-names", Warning, &page(summary.hosts.as_ref().map(|(name, _)| name)), hosts)
            .setup(true);
        let outcome = Outcome { names: summary.names.clone(), ..Outcome::counting(summary.faulty) };
        let remedy = page(summary.names.first().filter(|_| summary.faulty == 1));
        // Once a domain works, the faults of others are no longer part of the server's set-up.
        let is_step = summary.correct == 0 || summary.faulty == 0;
        list.add("domains-dns", Notice, &remedy, outcome.if_complete(summary.is_complete)).setup(is_step);
        let moved = Outcome { names: summary.moved_names.clone(), ..Outcome::counting(summary.moved) };
        let remedy = page(summary.moved_names.first().filter(|_| summary.moved == 1));
        list.add("domains-moved", Warning, &remedy, moved.if_complete(summary.is_complete));
    }

    pub(super) fn backups(&self, list: &mut List, now_ms: u64) {
        // The first node with a repository takes the backups. The same path may be empty on the others.
        let home = self.reports.iter().find_map(|report| Some((report, report.backups.as_ref()?)));
        let is_absent = home.is_none() && self.silent.is_empty();
        let configured = Outcome::fails_if(is_absent).if_complete(home.is_some());
        list.add("backup-configured", Warning, "/operator/configuration/backup", configured).setup(true);
        let Some((report, condition)) = home else { return };
        let readable = Outcome::fails_if(condition.error.is_some()).because(condition.error.as_ref());
        list.add("backup-readable", Warning, BACKUPS, readable.if_complete(condition.is_listed));
        if condition.error.is_some() {
            return;
        }
        let own = Outcome::fails_if(condition.unconfirmed.is_some()).because(condition.unconfirmed.as_ref());
        list.add("backup-repository", Warning, BACKUPS, own.if_complete(condition.is_listed));
        let missing = Vec::from_iter(condition.missing_shards.iter().map(u32::to_string));
        list.add(
            "backup-shards",
            Warning,
            BACKUPS,
            Outcome::naming(&missing).if_complete(condition.is_listed),
        );
        let failure = report.failing_jobs.iter().find(|(name, _)| BACKUP_JOBS.contains(&name.as_str()));
        let succeeded = Outcome::fails_if(failure.is_some()).because(failure.map(|(_, error)| error));
        list.add("backup-succeeded", Warning, BACKUPS, succeeded);
        let is_old =
            condition.newest_ms.is_none_or(|time_ms| now_ms.saturating_sub(time_ms) > BACKUP_AGE_MAX_MS);
        let recent = Outcome::fails_if(condition.is_listed && is_old).if_complete(condition.is_listed);
        list.add("backup-recent", Warning, BACKUPS, recent).setup(condition.newest_ms.is_none());
        let intact = Outcome::fails_if(condition.is_damaged).if_complete(condition.is_listed);
        list.add("backup-intact", Warning, BACKUPS, intact);
        let dates = Outcome::naming(&condition.future).if_complete(condition.is_listed);
        list.add("backup-dates", Warning, BACKUPS, dates);
        for (code, trial) in [("backup-locked", &condition.lock), ("backup-drill", &condition.drill)] {
            let outcome = match trial {
                None => continue,
                Some(Trial::Pending) => Outcome::unknown(),
                Some(Trial::Passed) => Outcome::fails_if(false),
                Some(Trial::Failed(reason)) => Outcome::fails_if(true).because(Some(reason)),
            };
            list.add(code, Warning, BACKUPS, outcome);
        }
    }

    fn scanners(&self, list: &mut List) {
        list.add("scanner-configured", Notice, SCANNER, self.nodes(|report| report.scanner.is_none()))
            .setup(true);
        let states = || self.reports.iter().filter_map(|report| report.scanner.as_ref());
        if states().next().is_none() {
            return;
        }
        let error = states().find_map(|state| match state {
            ScannerState::Failing(error) => Some(error),
            ScannerState::Unprobed | ScannerState::Responding => None,
        });
        let failing = self.nodes(|report| matches!(report.scanner, Some(ScannerState::Failing(_))));
        let is_probed = states().all(|state| *state != ScannerState::Unprobed);
        list.add("scanner-responding", Warning, SCANNER, failing.because(error).if_complete(is_probed));
    }

    fn jobs(&self, list: &mut List) {
        let is_other =
            |name: &str| name != LISTING_JOB && !GUARDED_JOBS.contains(&name) && !BACKUP_JOBS.contains(&name);
        let mut names = BTreeSet::new();
        let mut detail = None;
        for report in &self.reports {
            for (name, error) in report.failing_jobs.iter().filter(|(name, _)| is_other(name)) {
                names.insert(name);
                detail.get_or_insert_with(|| format!("{name} on node {}: {error}", report.node));
            }
        }
        let outcome = Outcome::naming(names).because(detail.as_ref()).if_complete(self.silent.is_empty());
        list.add("jobs", Warning, "/operator/jobs", outcome);
    }
}

/// The faults of the nodes that run. The check `nodes` names the others.
async fn faults(health: &Health) -> Vec<wire::NodeFault> {
    let reports = health.cluster.health_reports();
    let mut faults = health.cluster.faults(&reports).await;
    faults.retain(|fault| reports.is_heard(estafette_node::NodeId(fault.node)));
    faults
}

async fn tickets(health: &Arc<Health>) -> Outcome {
    let page = Page { scope: Scope::Provider, descending: true, after: None, limit: TICKETS_MAX };
    let answer = tokio::time::timeout(TICKETS_TIME_MAX, health.mail.tickets(Query::Page(page))).await;
    let Ok(Ok(Answer::List(found))) = answer else { return Outcome::unknown() };
    // The open tickets come first.
    let is_complete = found.len() < TICKETS_MAX || found.last().is_some_and(|last| !last.is_open);
    let waiting = found.iter().filter(|ticket| ticket.is_open && !ticket.is_answered);
    Outcome::naming(waiting.map(|ticket| ticket.number)).if_complete(is_complete)
}

/// The results for the certificates of the directory, and for the files of this node.
pub(super) struct Certificates {
    installed: Outcome,
    valid: Outcome,
    renewed: Outcome,
    lasting: Outcome,
}

async fn survey_certificates(health: &Arc<Health>) -> Arc<Option<Certificates>> {
    let records = Arc::clone(&health.records);
    let judge = move || {
        let service = &records.certificates;
        let host = &*records.public.hostname();
        Certificates::judge(&service.list_in_use(), (!service.is_certified(host)).then_some(host), now_ms())
    };
    health
        .checks
        .certificates
        .get(Box::pin(async move { tokio::task::spawn_blocking(judge).await.ok() }))
        .await
}

impl Certificates {
    /// `uncertified` is the name under which clients reach the server, if no CA has certified it.
    pub(super) fn judge(all: &[wire::Certificate], uncertified: Option<&str>, now_ms: u64) -> Certificates {
        let real = || all.iter().filter(|one| one.source != CertificateSource::SelfSigned);
        let faulty = |is_faulty: &dyn Fn(&wire::Certificate) -> bool| {
            Outcome::naming(
                real().filter(|one| is_faulty(one)).map(|one| one.names.first().unwrap_or(&one.id)),
            )
        };
        let has_failed =
            |one: &wire::Certificate| one.error.is_some() || one.state == CertificateState::Failed;
        let error = real().find_map(|one| one.error.as_ref());
        Certificates {
            installed: Outcome::naming(uncertified),
            valid: faulty(&|one| one.state == CertificateState::Expired),
            renewed: faulty(&has_failed).because(error),
            lasting: faulty(&|one| {
                let ends_soon =
                    one.expires_ms.is_some_and(|end_ms| end_ms.saturating_sub(now_ms) < EXPIRING_MS);
                ends_soon && one.state == CertificateState::Valid && one.source != CertificateSource::Acme
            }),
        }
    }

    pub(super) fn add(found: Option<&Certificates>, list: &mut List) {
        let of =
            |pick: fn(&Certificates) -> &Outcome| found.map(pick).cloned().unwrap_or_else(Outcome::unknown);
        let installed = of(|all| &all.installed);
        list.add("certificate-installed", Warning, "/operator/configuration/acme", installed).setup(true);
        list.add("certificates-valid", Critical, CERTIFICATES, of(|all| &all.valid));
        list.add("certificates-renewed", Warning, CERTIFICATES, of(|all| &all.renewed));
        list.add("certificates-lasting", Warning, CERTIFICATES, of(|all| &all.lasting));
    }
}
