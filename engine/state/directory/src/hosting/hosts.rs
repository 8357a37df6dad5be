//! A domain's own host names for IMAP, POP3, submission and the pages (decision 122).
//!
//! Invariants:
//! - A stored name counts only while the domain controls it, so no rename, deletion or restore
//!   leaves one customer with the name of another.
//! - With `public.domain_host_names`, a service without a stored name has the customary one.
//! - A name is announced only while its last check has found that it works.

use crate::command::Reply;
use crate::decide::Draft;
use crate::model::HostedDomain;
use crate::refusal::Refusal;
use crate::store::tables::Directory;
pub use estafette_model::HostService;
use estafette_record::{Decode, Encode};
use estafette_types::{Domain, DomainId};

/// A host name that leads to this server, which has a certificate for it or stands behind a proxy.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct WorkingHost {
    /// The host name.
    #[n(0)] pub name: Domain,
    /// Whether the name is a CNAME, which cannot be the target of an SRV record (RFC 2782).
    #[n(1)] pub is_alias: bool,
    /// The one service for which the name works, if it does not work for all.
    #[n(2)] pub only_for: Option<HostService>,
}

impl HostedDomain {
    pub(crate) fn stored_hosts(&self) -> impl Iterator<Item = &Domain> {
        self.manager_host.iter().chain(self.mail_hosts.values())
    }

    fn stored_host(&self, service: HostService) -> Option<&Domain> {
        match service {
            HostService::Webmail => self.manager_host.as_ref(),
            _ => self.mail_hosts.get(&service),
        }
    }
}

impl Directory {
    /// The stored name of a service, or else the one that the settings give to every domain.
    fn host_of(&self, record: &HostedDomain, service: HostService) -> Option<Domain> {
        if let Some(stored) = record.stored_host(service) {
            return Some(stored.clone());
        }
        let label = match service {
            _ if !self.gives_host_names() => return None,
            HostService::Webmail => "webmail",
            HostService::Imap => "imap",
            HostService::Pop => "pop",
            HostService::Smtp => "smtp",
        };
        Domain::parse(&format!("{label}.{}", record.name)).ok()
    }

    /// Replaces the working names of a domain by those of `found` that it has.
    fn with_working_hosts(&self, record: HostedDomain, found: &[WorkingHost]) -> HostedDomain {
        let names = HostService::ALL.map(|service| self.host_of(&record, service));
        let kept = found.iter().filter(|host| names.iter().flatten().any(|name| *name == host.name));
        let working_hosts = kept.take(HostService::ALL.len()).cloned().collect();
        HostedDomain { working_hosts, ..record }
    }

    /// A domain's own host name for a service, whether or not it works.
    pub fn own_host(&self, domain: DomainId, service: HostService) -> Option<Domain> {
        self.host_of(self.domain(domain)?, service).filter(|host| self.controls_host(domain, host))
    }

    /// The own host names of a domain for all services, sorted and without duplicates.
    pub fn own_hosts(&self, domain: DomainId) -> Vec<Domain> {
        let mut hosts: Vec<_> =
            HostService::ALL.into_iter().filter_map(|of| self.own_host(domain, of)).collect();
        hosts.sort_by(|one, other| one.as_str().cmp(other.as_str()));
        hosts.dedup();
        hosts
    }

    /// The domains that may have host names of their own.
    pub fn domains_with_hosts(&self) -> Vec<DomainId> {
        if self.gives_host_names() {
            return self.domains.keys().copied().collect();
        }
        self.domains_with_hosts.iter().copied().collect()
    }

    /// Those own host names of a domain that passed their last check.
    pub fn working_hosts(&self, domain: DomainId) -> impl Iterator<Item = &WorkingHost> {
        let found = self.domain(domain).into_iter().flat_map(|record| &record.working_hosts);
        found.filter(move |host| self.own_hosts(domain).contains(&host.name))
    }

    /// The own host name that a domain's users are given for a service. The customer controls where
    /// it leads.
    pub fn working_host(&self, domain: DomainId, service: HostService) -> Option<&WorkingHost> {
        let name = self.own_host(domain, service)?;
        let mut found = self.domain(domain)?.working_hosts.iter();
        found.find(|host| host.name == name && host.only_for.is_none_or(|of| of == service))
    }

    /// Whether `host` is directly below one of the domain's names, and is no other hosted domain. A claim
    /// neither controls a name nor takes one away.
    pub fn controls_host(&self, domain: DomainId, host: &Domain) -> bool {
        self.zone_of_host(host) == Some(domain)
            && self.proven_domain(host).is_none_or(|owner| owner.id == domain)
    }

    /// Whether `host` is an own host name of any domain.
    pub(crate) fn is_own_host(&self, host: &Domain) -> bool {
        self.zone_of_host(host).is_some_and(|domain| self.own_hosts(domain).contains(host))
    }

    fn zone_of_host(&self, host: &Domain) -> Option<DomainId> {
        Some(self.proven_domain(&Domain::parse(host.as_str().split_once('.')?.1).ok()?)?.id)
    }
}

impl Draft<'_> {
    pub(crate) fn set_host(
        &mut self,
        domain: DomainId,
        service: HostService,
        host: Option<&Domain>,
    ) -> Result<Reply, Refusal> {
        let mut record = self.edit_domain(domain)?;
        if let Some(host) = host.filter(|host| !self.directory.controls_host(domain, host)) {
            return Err(Refusal::InvalidDomain { name: host.to_string() });
        }
        let before = record.stored_host(service).filter(|host| self.directory.controls_host(domain, host));
        match service {
            HostService::Webmail => self.audit.changed("manager-host", before, host),
            HostService::Imap => self.audit.changed("imap-host", before, host),
            HostService::Pop => self.audit.changed("pop-host", before, host),
            HostService::Smtp => self.audit.changed("smtp-host", before, host),
        }
        if service == HostService::Webmail {
            record.manager_host = host.cloned();
        } else {
            record.mail_hosts.remove(&service);
            record.mail_hosts.extend(host.map(|host| (service, host.clone())));
        }
        let found = std::mem::take(&mut record.working_hosts);
        self.put(self.directory.with_working_hosts(record, &found));
        Ok(Reply::Done)
    }

    pub(crate) fn set_working_hosts(
        &mut self,
        domain: DomainId,
        found: &[WorkingHost],
    ) -> Result<Reply, Refusal> {
        let record = self.edit_domain(domain)?;
        self.put(self.directory.with_working_hosts(record, found));
        Ok(Reply::Done)
    }
}
