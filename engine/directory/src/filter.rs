//! What people want of the mail filter: for the cluster, a domain, an account (SPEC §6).
//!
//! What an account does not say its domain says, and what that does not, the cluster; lists of all three count.

use estafette_types::{AccountId, DomainId};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// What an entry of the provider's list of unwanted senders begins with that is for attachments: their SHA-256 follows.
pub const FILE_ENTRY: &str = "sha256:";
/// Entries of a list.
pub(crate) const LIST_MAX: usize = 10_000;
/// Bytes of an entry.
pub(crate) const ENTRY_MAX_BYTES: usize = 320;
/// Stages that are switched.
pub(crate) const STAGES_MAX: usize = 100;

/// For whom a policy is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum FilterScope {
    /// For everybody.
    Cluster,
    /// For the accounts of a domain.
    Domain(DomainId),
    /// For an account.
    Account(AccountId),
}

/// What is done with spam.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SpamMode {
    /// It goes into the Junk folder.
    #[default]
    Junk,
    /// It is kept back, and can be released.
    Quarantine,
    /// It is delivered with a mark before its subject.
    Tag,
    /// It is deleted. An account's own choice.
    Delete,
}

/// What is wanted of the filter.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FilterPolicy {
    /// What is done with spam.
    pub mode: Option<SpamMode>,
    /// Tenths of points from which on a message is spam.
    pub threshold_tenths: Option<u16>,
    /// How sure the statistical judge has to be, from 1 to 7.
    pub level: Option<u8>,
    /// Stages that are switched on or off.
    pub stages: BTreeMap<String, bool>,
    /// Senders whose mail is wanted: addresses, domains, patterns with `*`.
    pub allow: BTreeSet<String>,
    /// Senders whose mail is not wanted.
    pub deny: BTreeSet<String>,
}

/// What of a policy to change; `None` leaves it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FilterChange {
    /// `Some(None)`: as above it.
    pub mode: Option<Option<SpamMode>>,
    /// Likewise.
    pub threshold_tenths: Option<Option<u16>>,
    /// Likewise.
    pub level: Option<Option<u8>>,
    /// `None` beside a name: as above it.
    pub stages: Vec<(String, Option<bool>)>,
    /// Added to the list of wanted senders.
    pub allow: Vec<String>,
    /// Added to the list of unwanted senders.
    pub deny: Vec<String>,
    /// Taken off both lists.
    pub unlist: Vec<String>,
}

/// A policy and for whom it is, as it is kept.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FilterRecord {
    pub(crate) scope: FilterScope,
    pub(crate) policy: FilterPolicy,
}

impl FilterPolicy {
    /// This one, and `above` where it says nothing. Lists are not joined.
    #[must_use]
    pub fn over(&self, above: &FilterPolicy) -> FilterPolicy {
        let mut stages = above.stages.clone();
        stages.extend(self.stages.iter().map(|(stage, on)| (stage.clone(), *on)));
        FilterPolicy {
            mode: self.mode.or(above.mode),
            threshold_tenths: self.threshold_tenths.or(above.threshold_tenths),
            level: self.level.or(above.level),
            stages,
            allow: self.allow.clone(),
            deny: self.deny.clone(),
        }
    }
}

/// Whether an entry of a list is for an address: the address itself, its domain (`example.org`, `@example.org`), or a pattern in
/// which `*` stands for anything.
pub fn matches_entry(entry: &str, address: &str) -> bool {
    let domain = address.rsplit_once('@').map_or("", |(_, domain)| domain);
    if entry.contains('*') {
        return matches_pattern(entry, if entry.contains('@') { address } else { domain });
    }
    // A network is for clients: anybody can write it after an `@`.
    entry == address
        || (entry.strip_prefix('@').unwrap_or(entry) == domain
            && estafette_types::Network::parse(entry).is_err())
}

/// Goes through the text once for each `*`, never back.
fn matches_pattern(pattern: &str, text: &str) -> bool {
    let mut parts = pattern.split('*');
    let Some(mut rest) = parts.next().and_then(|first| text.strip_prefix(first)) else { return false };
    let Some(last) = parts.next_back() else { return rest.is_empty() };
    for part in parts {
        match rest.find(part) {
            Some(at) => rest = rest.get(at + part.len()..).unwrap_or_default(),
            None => return false,
        }
    }
    rest.ends_with(last)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_are_for_addresses_domains_and_patterns() {
        for (entry, is_for) in [
            ("a@x.example", true),
            ("b@x.example", false),
            ("x.example", true),
            ("@x.example", true),
            ("*.example", true),
            ("*@x.example", true),
            ("a*@x.*", true),
            ("a*b@x.*", false),
            ("example", false),
            ("*", true),
        ] {
            assert_eq!(matches_entry(entry, "a@x.example"), is_for, "{entry}");
        }
    }
}
