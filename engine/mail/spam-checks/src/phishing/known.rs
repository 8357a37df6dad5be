//! What the brands and the host lists say about a domain, for blocklist lookups and for reports.

use super::Phishing;
use super::hosts::HostKind;
use super::links::path_of;
use estafette_message::Link;

impl Phishing {
    /// Returns whether a link leads to a service that forwards to a URL within the link.
    pub(crate) fn is_redirector(&self, link: &Link) -> bool {
        let kind = self.hosts.kind_of(link.host(), path_of(link));
        matches!(kind, Some(HostKind::Redirectors | HostKind::ClickTrackers))
    }

    /// Returns whether a registrable domain is that of a brand, a free mail provider or a work tool.
    /// Anybody can own a brand's name under a country code, so a wildcard counts only for `com`.
    pub fn is_well_known(&self, site: &str) -> bool {
        let is_named = |domains: &[String]| site.ends_with(".com") || domains.iter().any(|name| name == site);
        self.hosts.is_freemail(site)
            || self.hosts.is_under(HostKind::Services, site)
            || self.brands.owners(site).any(|brand| is_named(&brand.domains))
    }

    /// Returns whether a registrable domain is well known, or has a host in any list. Much good mail links
    /// to such a domain, so reports never count against it.
    pub fn is_widely_linked(&self, site: &str) -> bool {
        self.hosts.has_site(site) || self.is_well_known(site)
    }

    /// Returns the host and the path of a link to a shortener or a free host. They identify a page that
    /// anyone may have made, whereas the domain says nothing.
    pub fn hosted_page(&self, link: &Link) -> Option<String> {
        let path = path_of(link).split(['?', '#']).next().unwrap_or_default().trim_end_matches('/');
        let kind = self.hosts.kind_of(link.host(), path);
        let is_hosted = matches!(kind, Some(HostKind::Shorteners | HostKind::FreeHosts));
        (is_hosted && !path.is_empty()).then(|| format!("{}{path}", link.host()))
    }
}
