//! Spam filter policies of the cluster, of domains and of accounts.
//!
//! An account inherits unset fields from its domain, and the domain from the cluster. The
//! allowlists and denylists of all three levels apply, unless a policy ignores the allowlists above it.

use crate::policy::filter_options::{FilterOptions, FilterOptionsChange};
use crate::store::references::{IdMap, References};
use crate::store::table::{Key, Owner};
pub use estafette_model::SpamMode;
use estafette_record::{Decode, Encode, nested_option};
use estafette_types::{AccountId, DomainId};
use std::collections::{BTreeMap, BTreeSet};

/// The prefix of a cluster denylist entry that blocks an attachment by its SHA-256 hash.
pub const FILE_ENTRY: &str = "sha256:";
/// The most entries in one list.
pub(crate) const LIST_MAX: usize = 10_000;
/// The longest list entry, in bytes.
pub(crate) const ENTRY_MAX_BYTES: usize = 320;
/// The most stage switches in one policy.
pub(crate) const STAGES_MAX: usize = 100;

/// The level at which a policy applies.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
#[cbor(flat)]
pub enum FilterScope {
    /// All accounts.
    #[n(0)] Cluster,
    /// The accounts of one domain.
    #[n(1)] Domain(#[n(0)] DomainId),
    /// One account.
    #[n(2)] Account(#[n(0)] AccountId),
}

impl FilterScope {
    /// The domain or the account; `None` for the cluster.
    pub(crate) fn owner(self) -> Option<Owner> {
        match self {
            FilterScope::Cluster => None,
            FilterScope::Domain(id) => Some(Owner::Domain(id)),
            FilterScope::Account(id) => Some(Owner::Account(id)),
        }
    }
}

/// The settings of a spam filter policy. Fields that are `None` are inherited. [`crate::PolicyView`]
/// adds the lists.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct FilterPolicy {
    /// The action for spam.
    #[n(0)] pub mode: Option<SpamMode>,
    /// The spam threshold, in tenths of a score point.
    #[n(1)] pub threshold_tenths: Option<u16>,
    /// The sensitivity setting of the Bayes classifier, from 1 to 7.
    #[n(2)] pub level: Option<u8>,
    /// Filter stages that are explicitly enabled or disabled, by name.
    #[n(3)] pub stages: BTreeMap<String, bool>,
    /// The allowlist, if it is still stored as version 0.1.0 did.
    #[n(4)] pub(crate) inline_allow: BTreeSet<String>,
    /// The denylist, likewise.
    #[n(5)] pub(crate) inline_deny: BTreeSet<String>,
    /// The settings that do not influence the score.
    #[n(6)] pub options: FilterOptions,
    /// The senders whose authenticated mail gets no impersonation warning, likewise.
    #[cbor(n(7), default)] pub(crate) inline_no_warning: BTreeSet<String>,
}

/// The fields of a policy to update. `None` leaves a field unchanged.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct FilterChange {
    /// The action for spam; `Some(None)` inherits it.
    #[cbor(n(0), with = "nested_option")] pub mode: Option<Option<SpamMode>>,
    /// The spam threshold in tenths; `Some(None)` inherits it.
    #[cbor(n(1), with = "nested_option")] pub threshold_tenths: Option<Option<u16>>,
    /// The Bayes sensitivity; `Some(None)` inherits it.
    #[cbor(n(2), with = "nested_option")] pub level: Option<Option<u8>>,
    /// Stages to enable or disable; `None` inherits the stage's state.
    #[n(3)] pub stages: Vec<(String, Option<bool>)>,
    /// Entries to add to the allowlist.
    #[n(4)] pub allow: Vec<String>,
    /// Entries to add to the denylist.
    #[n(5)] pub deny: Vec<String>,
    /// Entries to remove from both lists.
    #[n(6)] pub unlist: Vec<String>,
    /// The options to update.
    #[n(7)] pub options: FilterOptionsChange,
    /// Entries to add to [`crate::PolicyView::no_warning`].
    #[cbor(n(8), default)] pub no_warning: Vec<String>,
    /// Entries to remove from [`crate::PolicyView::no_warning`].
    #[cbor(n(9), default)] pub warn: Vec<String>,
}

impl Key for FilterScope {
    fn append(&self, key: &mut Vec<u8>) {
        estafette_record::encode_into(self, key);
    }

    fn from_key(bytes: &[u8]) -> Option<FilterScope> {
        estafette_record::decode(bytes).ok()
    }
}

impl References for FilterScope {
    fn translate(&mut self, ids: &dyn IdMap) -> bool {
        match self {
            FilterScope::Cluster => true,
            FilterScope::Domain(id) => id.translate(ids),
            FilterScope::Account(id) => id.translate(ids),
        }
    }
}

/// Whether a list entry matches an address. An entry is an address, a domain (`example.org` or
/// `@example.org`), or a pattern in which `*` matches any text.
pub fn matches_entry(entry: &str, address: &str) -> bool {
    let domain = address.rsplit_once('@').map_or("", |(_, domain)| domain);
    if entry.contains('*') {
        return matches_pattern(entry, if entry.contains('@') { address } else { domain });
    }
    // A network entry matches only client addresses, because a sender can put any text after the
    // `@`.
    entry == address
        || (entry.strip_prefix('@').unwrap_or(entry) == domain
            && estafette_types::Network::parse(entry).is_err())
}

/// Matches in one pass, without backtracking.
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
