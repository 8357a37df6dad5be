//! The lists of shorteners, redirectors, free hosts, free mail providers and the like.

use super::PhishingError;
use estafette_message::registrable_domain;
use foldhash::fast::FixedState;
use serde::Deserialize;
use std::collections::{BTreeMap, HashMap};

/// The list in which a host stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum HostKind {
    Shorteners,
    Redirectors,
    FreeHosts,
    Freemail,
    ClickTrackers,
    AbusedTlds,
    CheapTlds,
    Services,
}

impl HostKind {
    fn is_about_links(self) -> bool {
        !matches!(self, HostKind::Freemail | HostKind::CheapTlds | HostKind::Services)
    }
}

/// Yields a host and each of its parent domains.
fn with_parents(host: &str) -> impl Iterator<Item = &str> {
    std::iter::successors(Some(host), |host| Some(host.split_once('.')?.1))
}

/// Maps a domain to its lists, each with the prefix that a path must have.
#[derive(Debug, Default)]
pub(super) struct Hosts(HashMap<String, Vec<(HostKind, String)>, FixedState>);

/// Rejects an entry that could never match a host.
pub(super) fn check_domain(domain: &str) -> Result<(), PhishingError> {
    let is_label = |label: &str| {
        !label.is_empty() && label.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-')
    };
    match domain.split('.').all(is_label) {
        true => Ok(()),
        false => Err(PhishingError::entry(domain, "write a domain in lower-case ASCII, without a scheme")),
    }
}

impl Hosts {
    pub(super) fn new(lists: &BTreeMap<HostKind, Vec<String>>) -> Result<Hosts, PhishingError> {
        let mut hosts = Hosts::default();
        for (kind, entries) in lists {
            for entry in entries {
                let (domain, path) = entry.split_at(entry.find('/').unwrap_or(entry.len()));
                check_domain(domain)?;
                hosts.0.entry(domain.to_owned()).or_default().push((*kind, path.to_owned()));
                hosts.0.entry(registrable_domain(domain).to_owned()).or_default();
            }
        }
        Ok(hosts)
    }

    /// Returns the list of the most specific entry for a URL. The lists of senders are left out.
    pub(super) fn kind_of(&self, host: &str, path: &str) -> Option<HostKind> {
        with_parents(host).find_map(|domain| {
            let mut entries = self.0.get(domain)?.iter();
            let found = entries.find(|(kind, prefix)| kind.is_about_links() && path.starts_with(prefix));
            found.map(|(kind, _)| *kind)
        })
    }

    /// Returns whether any list has a host in this registrable domain.
    pub(super) fn has_site(&self, site: &str) -> bool {
        self.0.contains_key(site)
    }

    /// Returns whether a domain, or one of its parents, is in a list.
    pub(super) fn is_under(&self, list: HostKind, domain: &str) -> bool {
        with_parents(domain).filter_map(|domain| self.0.get(domain)).flatten().any(|(kind, _)| *kind == list)
    }

    /// Returns whether anyone can get an address in exactly this domain.
    pub(super) fn is_freemail(&self, domain: &str) -> bool {
        self.0.get(domain).is_some_and(|entries| entries.iter().any(|(kind, _)| *kind == HostKind::Freemail))
    }
}
