//! Finds the records that have a given address as text, without a search through its domain.
//!
//! Invariants:
//! - The index does not depend on the detail separator, which can change. An address has one entry for
//!   its whole local part, and one for each character in it that may become the separator.
//! - The index holds hashes, whose key differs between nodes. Every match is compared with its record,
//!   so no result depends on them.

use crate::model::{Destination, may_separate_detail};
use crate::store::compact::hash;
use crate::store::indexes::Referrer;
use crate::store::table::Indexing;
use crate::store::tables::Directory;
use estafette_types::{AccountId, Address, Domain, DomainId};

/// The lowest value of its type.
const FIRST_REFERRER: Referrer = Referrer::Account(AccountId(0));

/// The key of a lower-case name, or with `separator` that of all its subaddresses.
fn key(domain: &Domain, folded: &str, separator: Option<char>) -> u64 {
    hash((domain, folded, separator))
}

/// Updates the indexes for an address that the record `by` has as text.
pub(crate) fn index(directory: &mut Directory, address: &Address, by: Referrer, step: Indexing) {
    step.apply_under(&mut directory.domain_referrers, &address.domain, by);
    let local = address.local.as_str();
    let whole = key(&address.domain, &local.to_lowercase(), None);
    let separators = local.char_indices().filter(|(_, character)| may_separate_detail(*character));
    let users = separators.filter_map(|(place, separator)| {
        // Only the first occurrence of a separator begins the detail.
        let user = local.get(..place).filter(|user| !user.contains(separator))?;
        Some(key(&address.domain, &user.to_lowercase(), Some(separator)))
    });
    step.apply(&mut directory.address_referrers, users.chain([whole]).map(|key| (key, by)));
}

impl Directory {
    /// The records of all customers that may have a lower-case name or a subaddress of it as text, under
    /// any name of its domain. A record may appear twice. [`Directory::has_as_text`] decides.
    pub(crate) fn candidates_for_name(&self, domain: DomainId, folded: &str) -> Vec<Referrer> {
        let Some(entry) = self.domains.get(&domain) else { return Vec::new() };
        let mut found = Vec::new();
        for name in entry.domain_aliases.iter().chain([&entry.record.name]) {
            let separator = self.settings.detail_separator;
            let subaddresses = separator.map(|separator| key(name, folded, Some(separator)));
            for wanted in subaddresses.into_iter().chain([key(name, folded, None)]) {
                let entries = self.address_referrers.range((wanted, FIRST_REFERRER)..);
                found.extend(entries.take_while(|(key, _)| *key == wanted).map(|(_, by)| *by));
            }
        }
        found
    }

    /// Whether the record `by` has a lower-case name or a subaddress of it as text.
    pub(crate) fn has_as_text(&self, by: Referrer, domain: DomainId, folded: &str) -> bool {
        self.listed_by(by).into_iter().any(|to| {
            let address: &Address = match to {
                Destination::Address(address) => address,
                Destination::ForeignSuccessor(address, _) => address,
                _ => return false,
            };
            let local = address.local.as_str();
            let parts = self.settings.detail_separator.and_then(|separator| local.split_once(separator));
            self.names.get(&address.domain) == Some(&domain)
                && (local.to_lowercase() == folded
                    || parts.is_some_and(|(user, _)| user.to_lowercase() == folded))
        })
    }
}
