//! Finds out which of the domains' own host names work, and records that in the directory.
//!
//! A name works if the server has a certificate for it, and all its addresses are the server's.
//! A reverse proxy has its own certificates and addresses, so behind one the webmail name of a live domain
//! always works. That of another domain may still lead to the old server.
//!
//! Invariants:
//! - A failed look-up changes nothing, and an unchanged result costs no log entry.
//! - A name without a certificate is not looked up.

use crate::renewal::{REST_FACTOR, own_addresses};
use crate::schedule::MINUTE_MS;
use crate::source::select;
use crate::{CertificateService, Error, now_ms};
use estafette_directory::{Change, DomainState, HostService, HostingChange, WorkingHost};
use estafette_node::job::{Done, Job, JobResult, Jobs, NotDue};
use estafette_types::{Domain, DomainId};
use futures_util::future::join_all;
use std::collections::{BTreeSet, HashMap};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

/// The interval at which the job looks for new names and certificates.
const TICK: Duration = Duration::from_secs(5);
/// The time after which the names of a domain are looked up again.
const CHECK_INTERVAL_MS: u64 = 10 * MINUTE_MS;
/// The most domains that one run checks, concurrently.
const DOMAINS_MAX: usize = 64;

/// The time of each domain's last check, and its candidates then.
type Checked = HashMap<DomainId, (u64, Candidates)>;
/// The names of a domain that have certificates, and the name that a proxy serves.
type Candidates = (Vec<Domain>, Option<Domain>);

pub(crate) fn start(service: &Arc<CertificateService>, jobs: &mut Jobs) {
    let job = Job::every("host-name-checks", TICK).on_control_leader();
    jobs.add_with_state(job, service, |service, checked| Box::pin(run(service, checked)));
}

async fn run(service: Arc<CertificateService>, checked: &mut Checked) -> JobResult {
    let domains = service.peers.directory().read().domains_with_hosts();
    let reader = Arc::clone(&service);
    let survey = move || {
        domains.into_iter().map(|id| (id, (reader.certified_names(id), reader.proxied_name(id)))).collect()
    };
    let started = std::time::Instant::now();
    let current: HashMap<DomainId, Candidates> = tokio::task::spawn_blocking(survey).await?;
    tokio::time::sleep((started.elapsed() * REST_FACTOR).saturating_sub(TICK)).await;
    checked.retain(|id, (_, names)| current.get(id) == Some(&*names));
    let now = now_ms();
    let last_ms = |id: &DomainId| checked.get(id).map_or(0, |(time_ms, _)| *time_ms);
    let mut due: Vec<_> =
        current.into_iter().filter(|(id, _)| last_ms(id) + CHECK_INTERVAL_MS <= now).collect();
    if due.is_empty() {
        return Ok(NotDue);
    }
    due.sort_by_key(|(id, _)| last_ms(id));
    due.truncate(DOMAINS_MAX);
    let own = own_addresses(&service).await;
    let mut checks = Vec::new();
    for (id, _) in &due {
        checks.push(service.check_names(*id, &own));
    }
    let results = join_all(checks).await;
    for ((id, names), result) in due.into_iter().zip(results) {
        result?;
        checked.insert(id, (now, names));
    }
    Ok(Done)
}

impl CertificateService {
    /// Checks the own host names of a domain now, and records which of them work.
    ///
    /// # Errors
    /// [`Error::Peers`] if a new result cannot be recorded.
    #[crate::boxed]
    pub async fn check_own_hosts(&self, domain: DomainId) -> Result<(), Error> {
        if self.peers.directory().read().own_hosts(domain).is_empty() {
            return Ok(());
        }
        self.check_names(domain, &own_addresses(self).await).await
    }

    /// The own host names of a domain that have a certificate file, or a valid stored certificate.
    fn certified_names(&self, domain: DomainId) -> Vec<Domain> {
        let directory = self.peers.directory().read();
        let expiry_ms = |name: &str| Some(select(&directory, name)?.certificate.as_ref()?.not_after_ms);
        let is_certified = |name: &str| self.has_file_for(name) || expiry_ms(name) > Some(now_ms());
        directory.own_hosts(domain).into_iter().filter(|name| is_certified(&name.to_ascii())).collect()
    }

    /// The webmail name of a live domain, if a reverse proxy serves the pages.
    fn proxied_name(&self, domain: DomainId) -> Option<Domain> {
        let directory = self.peers.directory().read();
        // Nothing says that the proxy knows a name which only the settings give to the domain.
        let is_chosen = directory.domain(domain)?.manager_host.is_some();
        let is_served = self.is_proxied && is_chosen && directory.domain_state(domain) == DomainState::Live;
        directory.own_host(domain, HostService::Webmail).filter(|_| is_served)
    }

    async fn check_names(
        &self,
        domain: DomainId,
        (own, is_complete): &(BTreeSet<IpAddr>, bool),
    ) -> Result<(), Error> {
        let before = self.peers.directory().read().domain(domain).map(|record| record.working_hosts.clone());
        let Some(before) = before else { return Ok(()) };
        let resolver = self.net.resolver().uncached();
        let mut hosts = Vec::new();
        for name in self.certified_names(domain) {
            let ascii = name.to_ascii();
            match resolver.ips(&ascii).await {
                Ok(answer) if answer.records.is_empty() => {}
                Ok(answer) if answer.records.iter().all(|address| own.contains(address)) => {
                    hosts.push(WorkingHost { name, is_alias: answer.name != ascii, only_for: None });
                }
                Ok(_) if *is_complete => {}
                _ => hosts
                    .extend(before.iter().find(|host| host.name == name && host.only_for.is_none()).cloned()),
            }
        }
        if let Some(name) =
            self.proxied_name(domain).filter(|name| hosts.iter().all(|host| host.name != *name))
        {
            hosts.push(WorkingHost { name, is_alias: true, only_for: Some(HostService::Webmail) });
        }
        if hosts != before {
            self.peers.system_change(Change::Hosting(HostingChange::WorkingHosts { domain, hosts })).await?;
        }
        Ok(())
    }
}
