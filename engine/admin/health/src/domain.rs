//! The checks of one domain.
//!
//! An overview asks this for many domains at once, so its cost does not follow the requests: the queue
//! is surveyed for all domains together, and DNS checks run in the background. No value names anything
//! outside the domain.

use super::dns::{self, Checked, REQUIRED};
use super::{List, Outcome, queue};
use crate::Health;
use estafette_api_types::HealthSeverity::{Critical, Warning};
use estafette_api_types::{self as wire, DnsPurpose, DnsStatus, HealthStatus};
use estafette_directory::{DomainState, HostedDomain};
use std::sync::Arc;

pub(super) async fn checks(health: &Arc<Health>, domain: &Arc<HostedDomain>) -> wire::DomainWarnings {
    let checked = health.checks.dns.of(domain);
    let fresh = checked.as_ref().filter(|checked| checked.is_fresh());
    let dns = match fresh {
        Some(fresh) => Some(fresh.status),
        None => (!dns::request(health, domain)).then_some(DnsStatus::Unknown),
    };
    let (stuck, backlogs) = tokio::join!(queue::stuck(health), crate::journals::survey(health));
    let stuck_messages = stuck.by_domain.get(&domain.id).copied().unwrap_or(0);
    let nearly_full = health.lists.read().await.usage(domain.id).nearly_full;
    let storage_full = health.directory().is_storage_full(domain.id);
    let dead_destinations = health.directory().with_dead_destinations(domain.id);

    let mut list = List::default();
    let page = |rest: &str| format!("/domains/{}/{rest}", domain.name);
    list.add(
        "domain-storage",
        Critical,
        &page("accounts?sort=used&order=desc"),
        Outcome::fails_if(storage_full),
    );
    list.add("domain-quotas", Warning, &page("accounts?state=nearly-full"), Outcome::counting(nearly_full));
    list.add("domain-destinations", Warning, &page("aliases"), Outcome::naming(&dead_destinations));
    let queued = Outcome::counting(stuck_messages).if_complete(stuck.is_complete);
    list.add("domain-queue", Warning, &page("log"), queued);
    crate::journals::add_of_domain(&mut list, health, &backlogs, domain);
    records(&mut list, domain, checked.as_ref(), &page("dns"));
    wire::DomainWarnings {
        checks: list.finish(),
        dead_destinations,
        nearly_full,
        storage_full,
        stuck_messages,
        dns,
        dns_faults: fresh.map(|fresh| fresh.faults.clone()).unwrap_or_default(),
    }
}

fn records(list: &mut List, domain: &HostedDomain, checked: Option<&Checked>, page: &str) {
    for (code, purpose) in
        ["domain-mx", "domain-spf", "domain-dkim", "domain-dmarc"].into_iter().zip(REQUIRED)
    {
        let outcome = checked.map_or_else(Outcome::unknown, |checked| {
            Outcome::fails_if(checked.faults.contains(&purpose))
                .if_complete(!checked.unknown.contains(&purpose))
        });
        // Before the domain is live, a correct MX record may still name the old server.
        let is_due = purpose != DnsPurpose::Mx || domain.state == DomainState::Live;
        if is_due || outcome.status == HealthStatus::Failed {
            list.add(code, Warning, page, outcome).setup(true);
        }
    }
    let others = checked.filter(|checked| checked.is_complete).map_or_else(Outcome::unknown, |checked| {
        let faults = checked.faults.iter().filter(|purpose| !REQUIRED.contains(purpose));
        Outcome::naming(faults.map(|purpose| purpose.title())).if_complete(checked.unknown.is_empty())
    });
    list.add("domain-records", Warning, page, others);
    list.add("host-names", Warning, page, hosts(checked.map(|checked| checked.hosts)));
}

/// Judges the records of the server's own host names.
pub(super) fn hosts(status: Option<DnsStatus>) -> Outcome {
    let status = status.unwrap_or(DnsStatus::Unknown);
    Outcome::fails_if(status >= DnsStatus::Missing).if_complete(status != DnsStatus::Unknown)
}
