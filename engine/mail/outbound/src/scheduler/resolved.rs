//! Remembers the site of each domain, so that its lanes line up there before any look-up.
//!
//! Every job checks the site against its own look-up, and returns unsent if it differs. A domain
//! whose MX hosts change with each look-up would never be sent to, so it becomes a site of its own.
//! So does a domain whose look-ups are slow, because its jobs would hold up the others at its site.

use estafette_types::Domain;
use std::collections::HashMap;
use std::time::Duration;
use tokio::time::Instant;

/// The maximum number of domains that are remembered.
const DOMAINS_MAX: usize = 50_000;
/// A domain is unstable if it has two different sites within this time, and stays so for as long.
const UNSTABLE: Duration = Duration::from_secs(60);

/// The site of each domain and since when it is known. `None` marks an unstable domain.
#[derive(Debug, Default)]
pub(super) struct Resolved(HashMap<Domain, (Option<String>, Instant)>);

impl Resolved {
    /// Returns the name of a domain's site, which is its own name unless another is known.
    pub(super) fn site<'a>(&'a self, domain: &'a Domain) -> &'a str {
        self.0.get(domain).and_then(|(site, _)| site.as_deref()).unwrap_or(domain.as_str())
    }

    /// Returns whether jobs for the domain must send wherever its look-up points.
    pub(super) fn is_unstable(&self, domain: &Domain, now: Instant) -> bool {
        self.0.get(domain).is_some_and(|(site, since)| site.is_none() && now < *since + UNSTABLE)
    }

    /// Notes the result of a look-up.
    pub(super) fn found(&mut self, domain: Domain, site: String, now: Instant) {
        let recent = self.0.get(&domain).filter(|(_, since)| now < *since + UNSTABLE);
        let site = match recent {
            None => Some(site),
            Some((Some(known), _)) if *known != site => None,
            Some(_) => return,
        };
        self.insert(domain, site, now);
    }

    /// Makes a domain a site of its own, for as long as if it were unstable.
    pub(super) fn isolate(&mut self, domain: Domain, now: Instant) {
        self.insert(domain, None, now);
    }

    fn insert(&mut self, domain: Domain, site: Option<String>, now: Instant) {
        if self.0.len() >= DOMAINS_MAX {
            self.0.clear();
        }
        self.0.insert(domain, (site, now));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_domain_whose_hosts_keep_changing_is_a_site_of_its_own() {
        let mut resolved = Resolved::default();
        let domain = Domain::parse("a.example").unwrap();
        let start = Instant::now();
        let mut find = |site: &str, seconds| {
            let now = start + Duration::from_secs(seconds);
            resolved.found(domain.clone(), site.to_owned(), now);
            (resolved.site(&domain).to_owned(), resolved.is_unstable(&domain, now))
        };
        assert_eq!([find("one", 0), find("one", 1)], [("one".into(), false), ("one".into(), false)]);
        assert_eq!(
            [find("two", 2), find("one", 3)],
            [("a.example".into(), true), ("a.example".into(), true)]
        );
        assert_eq!([find("two", 70), find("one", 200)], [("two".into(), false), ("one".into(), false)]);
    }
}
