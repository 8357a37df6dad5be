//! Collects the present and former names of erased objects, and takes them out of the audit log.
//!
//! An entry keeps its time and its action. An entry about an erased object loses its object and its
//! fields, one by an erased account loses its actor and the client's address, and any other entry loses
//! only the names.

use super::{Erasure, ErasureStep, Identities, Identity};
use crate::audit::{AuditEntry, read_audit};
use crate::command::Origin;
use crate::error::Error;
use crate::store::rows::{RowSource, audit_range};
use crate::store::table::Owner;
use crate::store::tables::Directory;
use crate::view::View;
use estafette_types::{Address, Domain};
use std::collections::BTreeSet;

/// The text that takes the place of a name.
const ERASED: &str = "[erased]";
/// The size of the entries at which one [`ErasureStep::Redact`] ends.
const REDACTION_BYTES: usize = 256 * 1024;
/// The fields in which the entries about an account or a domain show its names.
const NAME_FIELDS: [&str; 3] = ["address", "alias", "name"];

/// The names of the members of an erasure that nobody else has now, in lower case.
#[derive(Debug, Default)]
pub struct ErasedNames {
    members: BTreeSet<Owner>,
    usernames: BTreeSet<String>,
    customers: BTreeSet<String>,
    /// The names of domains, and the addresses outside these domains.
    pub addresses: BTreeSet<String>,
    identity_rows: Vec<(u64, Owner)>,
}

/// The entries that a pass through the audit log changes. The members' own entries come last, because an
/// interrupted erasure reads the former names from them again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RedactionPass {
    /// The entries about other objects.
    Others,
    /// All entries.
    All,
}

impl ErasedNames {
    /// Collects the names. This reads the whole audit log, and blocks.
    ///
    /// # Errors
    /// If the store fails or a row cannot be decoded.
    pub fn read(rows: &dyn RowSource, view: &View, erasure: &Erasure) -> Result<ErasedNames, Error> {
        let mut all =
            ErasedNames { members: erasure.members.keys().copied().collect(), ..Default::default() };
        for (period, identity) in Identities::read(rows, |one| erasure.members.contains_key(&one.owner))?.0 {
            all.identity_rows.push((period, identity.owner));
            all.add(identity);
        }
        all.usernames.retain(|name| view.read().login(name).is_none());
        rows.scan(audit_range(0, None), true, &mut |_, value| {
            all.add_former_names(&read_audit(value)?);
            Ok(true)
        })?;
        all.customers.retain(|name| view.read().customer_named(name).is_none());
        let is_free = |name: &Domain| !view.read().is_local_domain(name);
        let domains = all.addresses.iter().filter_map(|name| Domain::parse(name).ok()).filter(is_free);
        let domains: BTreeSet<Domain> = domains.collect();
        all.addresses.retain(|name| {
            let directory = view.read();
            let Ok(address) = Address::parse(name) else { return false };
            let is_held = directory.account_at(&address).is_some() || directory.alias_at(&address).is_some();
            !is_held && !domains.contains(&address.domain)
        });
        all.addresses.extend(domains.iter().flat_map(|name| [name.to_string(), name.to_ascii()]));
        Ok(all)
    }

    /// Collects the addresses and domain names that the members have or had in an earlier directory,
    /// as the identity of one member.
    pub(super) fn recall(
        rows: &dyn RowSource,
        earlier: &Directory,
        erasure: &Erasure,
    ) -> Result<Option<Identity>, Error> {
        let mut all =
            ErasedNames { members: erasure.members.keys().copied().collect(), ..Default::default() };
        let is_member = |one: &Identity| erasure.members.get(&one.owner) == Some(&one.created_ms);
        let deleted = Identities::read(rows, is_member)?.0.into_iter().map(|(_, one)| one);
        let kept = erasure.members.keys().filter_map(|owner| earlier.identity(*owner)).filter(is_member);
        let known: Vec<Identity> = deleted.chain(kept).collect();
        // Only the identity of a domain can hold the names of domains.
        let is_holder = |one: &&Identity| match erasure.subject {
            Owner::Customer(_) => matches!(one.owner, Owner::Domain(_)),
            subject => one.owner == subject,
        };
        let Some(holder) = known.iter().find(is_holder).cloned() else { return Ok(None) };
        known.into_iter().for_each(|identity| all.add(identity));
        rows.scan(audit_range(0, None), true, &mut |_, value| {
            all.add_former_names(&read_audit(value)?);
            Ok(true)
        })?;
        Ok(Some(Identity { names: all.addresses.into_iter().collect(), ..holder }))
    }

    fn add(&mut self, identity: Identity) {
        for name in identity.names {
            match identity.owner {
                Owner::Customer(_) => self.customers.insert(name),
                Owner::Account(_) if !name.contains('@') => self.usernames.insert(name),
                Owner::Account(_) | Owner::Domain(_) => self.addresses.insert(name),
            };
        }
    }

    fn add_former_names(&mut self, entry: &AuditEntry) {
        if !self.is_in_domain(entry) && !self.is_object(entry) {
            return;
        }
        for field in entry.fields.iter().filter(|field| NAME_FIELDS.contains(&field.name.as_str())) {
            let values = field.before.iter().chain(&field.after).map(|name| name.to_lowercase());
            match entry.action.split('.').next() {
                Some("customer") => self.customers.extend(values),
                Some("domain") if self.is_in_domain(entry) => self.addresses.extend(values),
                _ if field.name == "address" && self.is_object(entry) => self.addresses.extend(values),
                _ => {}
            }
        }
    }

    fn is_in_domain(&self, entry: &AuditEntry) -> bool {
        entry.domain.is_some_and(|id| self.members.contains(&Owner::Domain(id)))
    }

    fn is_object(&self, entry: &AuditEntry) -> bool {
        let names = if entry.action.starts_with("customer.") { &self.customers } else { &self.usernames };
        names.contains(&entry.object.to_lowercase())
    }

    /// The step that ends the clearing.
    pub fn last_step(&self) -> ErasureStep {
        ErasureStep::Cleared(self.identity_rows.clone())
    }

    /// Returns the next entries that change, in their new form; none at the end. `cursor` is empty at
    /// the start of a pass. This blocks.
    ///
    /// # Errors
    /// If the store fails or an entry cannot be decoded.
    pub fn redactions(
        &self,
        rows: &dyn RowSource,
        pass: RedactionPass,
        cursor: &mut Vec<u8>,
    ) -> Result<Vec<AuditEntry>, Error> {
        let all = audit_range(0, None);
        let mut changed = Vec::new();
        let mut bytes = 0;
        rows.scan(all.start.max(cursor.clone())..all.end, false, &mut |key, value| {
            let old = read_audit(value)?;
            let is_own = self.is_in_domain(&old) || self.is_object(&old);
            let new = self.redacted(old.clone(), is_own);
            if new != old && (pass == RedactionPass::All || !is_own) {
                changed.push(new);
                bytes += value.len();
                *cursor = [key, &[0]].concat();
            }
            Ok(bytes < REDACTION_BYTES)
        })?;
        Ok(changed)
    }

    fn redacted(&self, mut entry: AuditEntry, is_own: bool) -> AuditEntry {
        let is_actor = entry.actor_account.is_some_and(|id| self.members.contains(&Owner::Account(id)));
        if is_actor {
            ERASED.clone_into(&mut entry.actor);
        }
        // A visitor who is not signed in, as with a reset link, is the account's owner.
        if entry.origin.client().is_some() && (is_actor || (is_own && entry.actor_account.is_none())) {
            entry.origin = Origin::Internal;
        }
        if is_own {
            entry.object = ERASED.to_owned();
            entry.fields = Vec::new();
        }
        let values =
            entry.fields.iter_mut().flat_map(|field| field.before.iter_mut().chain(&mut field.after));
        for text in values.chain([&mut entry.object]) {
            *text = self.without_names(text);
        }
        for event in &mut entry.events {
            for (name, is_erased) in event.names_mut(|owner| self.members.contains(&owner)) {
                *name = if is_erased { ERASED.to_owned() } else { self.without_names(name) };
            }
        }
        entry
    }

    fn without_names(&self, text: &str) -> String {
        let is_separator = |c: char| c.is_whitespace() || ",;:<>()\"/?&=".contains(c);
        let replaced = text.split_inclusive(is_separator).flat_map(|piece| {
            let (word, separator) = piece.split_at(piece.trim_end_matches(is_separator).len());
            let name = word.to_lowercase().replace("%40", "@");
            let is_host = !name.contains('@') && name.split_once('.').is_some_and(|(_, of)| self.has(of));
            [
                if self.usernames.contains(&name) || self.has(&name) || is_host { ERASED } else { word },
                separator,
            ]
        });
        replaced.collect()
    }

    /// Whether a text is an erased domain, an address in one, or an erased address with any detail.
    pub fn has(&self, text: &str) -> bool {
        let text = text.to_lowercase();
        self.addresses.contains(&text)
            || text.rsplit_once('@').is_some_and(|(local, domain)| {
                let base = local.split_once('+').map(|(user, _)| format!("{user}@{domain}"));
                self.addresses.contains(domain) || base.is_some_and(|base| self.addresses.contains(&base))
            })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_names_are_replaced() {
        let addresses = ["ann@a.test", "b.test"].map(String::from).into();
        let names = ErasedNames { addresses, usernames: ["a0002".to_owned()].into(), ..Default::default() };
        let erased = "Ann@a.test, ann+x@a.test a0002 /queue?sender=ann%40a.test&to=é@b.test mail.b.test";
        let expected = "[erased], [erased] [erased] /queue?sender=[erased]&to=[erased] [erased]";
        assert_eq!(names.without_names(erased), expected);
        let others = "joann@a.test, jo.ann@a.test ann@a.test.example a00021 x@ab.test\u{2003}a.test";
        assert_eq!(names.without_names(others), others);
    }
}
