//! The checks of each domain: its DNS records, and the host names that its clients use.

use super::findings::{Kind, subject};
use super::nodes::NodeReport;
use super::run::Check;
use estafette_api_types::{self as wire, DnsPurpose, DnsStatus};
use estafette_directory::{DomainState, HostedDomain};
use estafette_types::Domain;
use futures_util::StreamExt;
use futures_util::future::join_all;
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::atomic::Ordering;

/// The most domains that are checked at once.
const CONCURRENT_MAX: usize = 8;
/// The first labels of the host names that providers commonly give to mail clients.
const CUSTOMARY_LABELS: [&str; 4] = ["mail", "imap", "pop", "smtp"];
/// The most domain aliases of one domain that are checked.
const ALIASES_MAX: usize = 20;

/// The faults of an SPF record that further terms repair.
const SPF_ADDITIONS: [&str; 3] = ["spf-omitted", "spf-uncertain", "spf-old-server"];
/// The size limit of one string in a TXT record (RFC 1035 §3.3).
const STRING_MAX_BYTES: usize = 255;

/// The addresses by which a host name is recognized.
struct Addresses {
    own: BTreeSet<IpAddr>,
    old: BTreeSet<IpAddr>,
}

fn kind_of(record: &wire::DnsRecord, problem: &wire::DnsProblem) -> Kind {
    match record.purpose {
        _ if problem.status == DnsStatus::Warning => Kind::DnsAdvice,
        DnsPurpose::Spf => Kind::Spf,
        DnsPurpose::Dkim => Kind::Dkim,
        DnsPurpose::Mx => Kind::Mx,
        _ => Kind::DnsAdvice,
    }
}

fn problems(check: Option<&wire::DnsCheck>) -> impl Iterator<Item = &wire::DnsProblem> {
    check.into_iter().flat_map(|check| &check.problems).filter(|problem| problem.status != DnsStatus::Ok)
}

/// An SPF record that exists keeps its other senders. A new one also names the old server, which still sends.
fn spf_suggestion(record: &wire::DnsRecord, problem: &wire::DnsProblem, old: &[IpAddr]) -> Option<String> {
    let (base, terms) = match record.check.as_ref()?.found.first() {
        Some(published) if SPF_ADDITIONS.contains(&problem.code.as_str()) => {
            (published, format!(" {}", problem.values.get("terms")?))
        }
        Some(_) => return None,
        None => {
            let term = |address: &IpAddr| format!(" ip{}:{address}", if address.is_ipv4() { 4 } else { 6 });
            (record.values.first()?, old.iter().map(term).collect())
        }
    };
    let text = format!("v=spf1{terms}{}", base.get("v=spf1".len()..)?);
    let is_plain = text.len() <= STRING_MAX_BYTES && !text.contains(['"', '\\']);
    is_plain.then(|| format!("{}. IN TXT \"{text}\"", record.name))
}

/// The lines of the domain's zone file that publish a record.
fn zone_lines(dns: &wire::DomainDns, record: &wire::DnsRecord) -> Option<String> {
    let owner = format!("{}. ", record.name);
    let kind = format!(" IN {} ", record.kind);
    let lines: Vec<&str> =
        dns.zone.lines().filter(|line| line.starts_with(&owner) && line.contains(&kind)).collect();
    (!lines.is_empty()).then(|| lines.join("\n"))
}

impl Check {
    pub(super) async fn domains(&self, reports: &[NodeReport]) {
        let public = &self.api.public;
        let names: BTreeSet<String> =
            public.configured_names().into_iter().chain(public.node_hosts()).collect();
        if self.scope.server.by_operator {
            self.old_host_among(public.configured_names());
        }
        let mut addresses = Addresses { own: BTreeSet::new(), old: BTreeSet::new() };
        for name in &names {
            addresses.own.extend(self.addresses_of(name).await);
        }
        let services = reports.iter().flat_map(|report| &report.services);
        addresses.old.extend(services.filter_map(|one| one.outcome.as_ref().ok()?.peer));
        let mut checks = Vec::new();
        for domain in &self.scope.domains {
            checks.push(self.domain(domain, &addresses));
        }
        futures_util::stream::iter(checks).buffer_unordered(CONCURRENT_MAX).count().await;
    }

    async fn addresses_of(&self, name: &str) -> Vec<IpAddr> {
        let resolver = self.api.for_domains.net.resolver().uncached();
        resolver.ips(name).await.map(|answer| answer.records).unwrap_or_default()
    }

    /// Reports a host name of the old server that is one of `names`, which will lead here.
    fn old_host_among(&self, names: Vec<String>) {
        let server = &self.scope.server;
        for name in names.into_iter().filter(|name| [&server.host, &server.smtp_host].contains(&name)) {
            self.findings.add(Kind::OwnName, subject(name, None));
        }
    }

    async fn domain(&self, domain: &HostedDomain, addresses: &Addresses) {
        if self.is_out_of_time() {
            return self.findings.add(Kind::Unchecked, subject(domain.name.as_str(), None));
        }
        let aliases = self.api.directory().domain_info(domain).aliases;
        let mut records = vec![Box::pin(self.records(domain.name.clone(), false, addresses))];
        for alias in aliases.iter().take(ALIASES_MAX).filter_map(|alias| Domain::parse(alias).ok()) {
            records.push(Box::pin(self.records(alias, true, addresses)));
        }
        tokio::join!(join_all(records), Box::pin(self.host_names(domain, addresses)));
        self.checked_domains.fetch_add(1, Ordering::Relaxed);
    }

    /// The faults of a domain alias are only warnings, because most aliases send no mail.
    async fn records(&self, name: Domain, is_alias: bool, addresses: &Addresses) {
        let old = addresses.old.iter().copied().collect();
        let dns = match self.api.health.records.look_up_for_move(&name, old).await {
            Ok(dns) => dns,
            Err(error) => {
                return self.findings.add(Kind::Dkim, subject(name.as_str(), Some(error.to_string().into())));
            }
        };
        // No receiver sees the old server under a private address.
        let guard = self.api.for_domains.net.guard();
        let public: Vec<IpAddr> =
            addresses.old.iter().copied().filter(|one| guard.check(*one).is_ok()).collect();
        // A move needs no optional record, and thousands of absent ones would hide the other warnings.
        for record in dns.records.iter().filter(|record| record.required) {
            for problem in problems(record.check.as_ref()) {
                let kind = if is_alias { Kind::DnsAdvice } else { kind_of(record, problem) };
                let title = if kind == Kind::DnsAdvice { record.purpose.title() } else { "" };
                let found = wire::MoveSubject {
                    name: format!("{name} {title}").trim_end().to_owned(),
                    detail: None,
                    dns: Some(problem.clone()),
                    record: match record.purpose {
                        DnsPurpose::Spf => spf_suggestion(record, problem, &public),
                        _ => zone_lines(&dns, record),
                    },
                };
                self.findings.add(kind, found);
            }
        }
        for host in &dns.hosts {
            for problem in problems(host.check.as_ref()) {
                let found = wire::MoveSubject { dns: Some(problem.clone()), ..subject(&host.name, None) };
                self.findings.add(Kind::DnsAdvice, found);
            }
        }
    }

    async fn host_names(&self, domain: &HostedDomain, addresses: &Addresses) {
        let own: Vec<String> =
            self.api.directory().own_hosts(domain.id).iter().map(Domain::to_ascii).collect();
        self.old_host_among(own.clone());
        let mut names: BTreeSet<String> = own.iter().cloned().collect();
        names.extend(CUSTOMARY_LABELS.map(|label| format!("{label}.{}", domain.name.to_ascii())));
        let mut checks = Vec::new();
        for name in &names {
            checks.push(self.host_name(domain, name, own.contains(name), addresses));
        }
        join_all(checks).await;
    }

    /// A name without an address has no clients. One that `is_own` was chosen for the domain's clients.
    async fn host_name(&self, domain: &HostedDomain, name: &str, is_own: bool, addresses: &Addresses) {
        let found = self.addresses_of(name).await;
        let leads_here = found.iter().any(|address| addresses.own.contains(address));
        let leads_there = found.iter().any(|one| addresses.old.contains(one) && !addresses.own.contains(one));
        let is_used = leads_here || (is_own && !found.is_empty());
        // Behind a reverse proxy, a name works without a certificate here.
        let works = self.api.directory().working_hosts(domain.id).any(|host| host.name.to_ascii() == name);
        if is_used && !works && !self.api.for_domains.certificates.is_certified(name) {
            self.findings.add(Kind::Certificate, subject(name, None));
        }
        if leads_there && is_own && domain.state == DomainState::Migrating {
            self.findings.add(Kind::OldName, subject(name, None));
        } else if leads_there && !is_own {
            self.findings.add(Kind::CustomaryName, subject(name, None));
        }
    }
}
