//! Finds the places that accounts have in the records of others, and puts back those that are no
//! destinations of mail. [`super::references`] keeps them while they wait.
//!
//! Invariant: a place that its holder has filled since is never replaced.

use super::references::{Found, Place, Reference, going, in_account, in_alias, in_user_rules};
use crate::account::acl::{ACL_ENTRIES_MAX, AclRecord, Grantee};
use crate::account::send_as::GRANTS_MAX;
use crate::model::{CatchAll, Destination, Forwarding};
use crate::policy::permissions::STAFF_MAX;
use crate::store::indexes::Referrer;
use crate::store::references::{IdMap, References, required};
use crate::store::table::Owner;
use crate::store::tables::{Directory, Record, RecordName};
use estafette_types::AccountId;
use std::collections::{BTreeMap, BTreeSet};

impl Place {
    /// The owner of the record that has the place.
    pub(crate) fn holder(&self) -> Owner {
        match self {
            Place::Alias { alias, .. } => Owner::Domain(alias.domain),
            Place::AllowedSender { holder, .. } => *holder,
            Place::CatchAll { domain, .. }
            | Place::Administrator { domain }
            | Place::Delegate { domain, .. } => Owner::Domain(*domain),
            Place::Member { group: id }
            | Place::Forward { from: id, .. }
            | Place::Bcc { of: id, .. }
            | Place::AutoReplyRule { of: id, .. }
            | Place::Share { owner: id, .. }
            | Place::SendAs { holder: id, .. }
            | Place::Redirect { of: id, .. }
            | Place::PausedForward { from: id, .. }
            | Place::DelegatedForward { from: id } => Owner::Account(*id),
        }
    }
}

impl References for Place {
    fn translate(&mut self, ids: &dyn IdMap) -> bool {
        match self {
            Place::Alias { alias, .. } => alias.id.translate(ids) && alias.domain.translate(ids),
            Place::CatchAll { domain, to } => domain.translate(ids) && to.translate(ids),
            Place::AllowedSender { list, holder } => list.translate(ids) && holder.translate(ids),
            Place::Administrator { domain } | Place::Delegate { domain, .. } => domain.translate(ids),
            Place::SendAs { holder, grant, .. } => {
                holder.translate(ids) && required(&mut grant.domain, ids) && required(&mut grant.binding, ids)
            }
            Place::Member { group: id }
            | Place::Forward { from: id, .. }
            | Place::Bcc { of: id, .. }
            | Place::AutoReplyRule { of: id, .. }
            | Place::Share { owner: id, .. }
            | Place::Redirect { of: id, .. }
            | Place::PausedForward { from: id, .. }
            | Place::DelegatedForward { from: id } => id.translate(ids),
        }
    }
}

/// The places in a record of the accounts for which `goes` is true.
pub(crate) fn places_in(record: &Record, goes: &impl Fn(AccountId) -> bool) -> Found {
    let at = |id: AccountId, place: Place| goes(id).then(|| (id, Reference::new(id, place, None)));
    match *record {
        Record::Account(_, ref account) => in_account(account, goes),
        Record::Alias(_, ref alias) => in_alias(alias, goes),
        Record::UserRules(of, ref rules) => in_user_rules(of, rules, goes),
        Record::Domain(domain, ref record) => match record.catch_all {
            Some(to @ CatchAll::Account(id)) => Vec::from_iter(at(id, Place::CatchAll { domain, to })),
            _ => Vec::new(),
        },
        Record::DomainAccess(domain, ref access) => {
            let delegates = access.delegates.clone().into_iter();
            let delegates = delegates.map(|(id, delegation)| at(id, Place::Delegate { domain, delegation }));
            let administrators =
                access.administrators.iter().map(|id| at(*id, Place::Administrator { domain }));
            administrators.chain(delegates).flatten().collect()
        }
        Record::Acl(owner, ref acl) => {
            Vec::from_iter(acl.grants.iter().filter_map(|((on, grantee), &rights)| match *grantee {
                Grantee::Account(id) => at(id, Place::Share { owner, on: on.clone(), rights }),
                Grantee::Anyone => None,
            }))
        }
        Record::SendAs(holder, ref grants) => {
            let all = grants.clone().into_iter();
            all.filter_map(|(pattern, grant)| at(grant.account()?, Place::SendAs { holder, pattern, grant }))
                .collect()
        }
        Record::Redirects(of, ref all) => all
            .iter()
            .flat_map(|(text, to)| going(to, goes, &Place::Redirect { of, address: text.clone() }))
            .collect(),
        Record::OwnerSettings(from, ref settings) => match &settings.paused_forwarding {
            Some(paused) => {
                going(&paused.to, goes, &Place::PausedForward { from, keep_copy: paused.keep_copy })
            }
            None => Vec::new(),
        },
        Record::AllowedSenders(list, ref all) => {
            Vec::from_iter(all.entries.iter().filter_map(|sender| match *sender {
                crate::AllowedSender::Account(id) => {
                    at(id, Place::AllowedSender { list, holder: all.holder })
                }
                _ => None,
            }))
        }
        Record::Delegated(from, ref set) => going(&set.forwards, goes, &Place::DelegatedForward { from }),
        _ => Vec::new(),
    }
}

impl Directory {
    /// The places of some accounts of one customer. A catch-all comes after the alias that it names.
    pub(crate) fn places_of(&self, accounts: &BTreeSet<AccountId>) -> Found {
        let mut names = BTreeSet::new();
        for id in accounts {
            names.extend(self.records_naming(*id).cloned());
            names.extend(self.referrers.get(id).into_iter().flatten().filter_map(
                |referrer| match *referrer {
                    Referrer::Account(id) => Some(RecordName::Account(id)),
                    Referrer::Alias(id) => Some(RecordName::Alias(id)),
                    Referrer::UserRules(_) | Referrer::Redirects(_) => None,
                },
            ));
        }
        let customer = accounts.first().and_then(|id| self.customer_of_account(*id));
        let entries = customer.into_iter().flat_map(|id| self.customer_entries(id));
        names.extend(
            entries.filter_map(|entry| entry.record.catch_all.map(|_| RecordName::Domain(entry.record.id))),
        );
        let records = names.into_iter().filter_map(|name| self.record(name));
        let mut found: Found =
            records.flat_map(|record| places_in(&record, &|id| accounts.contains(&id))).collect();
        let caught = Vec::from_iter(found.iter().filter_map(|(id, reference)| {
            let Place::Alias { alias, .. } = &reference.place else { return None };
            let to = self.domain(alias.domain)?.catch_all.filter(|to| *to == CatchAll::Alias(alias.id))?;
            Some((*id, Reference::new(*id, Place::CatchAll { domain: alias.domain, to }, None)))
        }));
        found.extend(caught);
        found
    }

    /// Describes the place of an account for a report.
    pub(crate) fn describe(&self, account: AccountId, place: &Place) -> String {
        let name = self.label_of(Owner::Account(account));
        let holder = self.label_of(place.holder());
        match place {
            Place::Alias { alias, .. } => format!("the alias {}@{holder} for {name}", alias.local),
            Place::CatchAll { .. } => format!("the catch-all of {holder} for {name}"),
            Place::Administrator { .. } | Place::Delegate { .. } => {
                format!("the appointment of {name} in {holder}")
            }
            Place::Member { .. } => format!("the membership of {name} in {holder}"),
            Place::Share { on, .. } => format!("a grant to {name} on {} of {holder}", on.kind()),
            Place::SendAs { pattern, .. } => format!("the grant to {holder} to send as {pattern}"),
            Place::AllowedSender { .. } => format!("the place of {name} as an allowed sender in {holder}"),
            Place::Bcc { .. } => format!("the Bcc from {holder} to {name}"),
            Place::Forward { .. }
            | Place::AutoReplyRule { .. }
            | Place::Redirect { .. }
            | Place::PausedForward { .. }
            | Place::DelegatedForward { .. } => format!("the forward from {holder} to {name}"),
        }
    }

    /// The holder's record with an account put back into a place that does not route mail by itself.
    pub(super) fn with_place(&self, id: AccountId, place: Place, to: Destination) -> Option<Record> {
        match place {
            Place::Administrator { domain } => {
                let mut access = self.domain_access.get(&domain).cloned().unwrap_or_default();
                access.administrators.insert(id);
                (access.administrators.len() <= STAFF_MAX).then_some(Record::DomainAccess(domain, access))
            }
            Place::Delegate { domain, delegation } => {
                let mut access = self.domain_access.get(&domain).cloned().unwrap_or_default();
                access.delegates.entry(id).or_insert(delegation);
                (access.delegates.len() <= STAFF_MAX).then_some(Record::DomainAccess(domain, access))
            }
            Place::Share { owner, on, rights } => {
                let domain = self.account(owner)?.domain.filter(|_| self.have_one_customer(owner, id))?;
                let mut grants = self.acls.get(&owner).map_or_else(BTreeMap::new, |acl| acl.grants.clone());
                grants.entry((on, Grantee::Account(id))).or_insert(rights);
                (grants.len() <= ACL_ENTRIES_MAX).then(|| AclRecord { owner, domain, grants }.into())
            }
            Place::SendAs { holder, pattern, grant } => {
                let mut grants = self.send_as.get(&holder).cloned().unwrap_or_default();
                grants.entry(self.renamed_pattern(&pattern, grant.domain)).or_insert(grant);
                (grants.len() <= GRANTS_MAX).then_some(Record::SendAs(holder, grants))
            }
            Place::Redirect { of, address } => {
                let mut all = self.redirects.get(&of)?.clone();
                all.get_mut(&address)?.get_or_insert(to);
                Some(Record::Redirects(of, all))
            }
            Place::PausedForward { from, keep_copy } if self.account(from)?.forwarding.is_none() => {
                let mut settings = self.owner_settings.get(&from).cloned().unwrap_or_default();
                let paused =
                    settings.paused_forwarding.get_or_insert(Forwarding { to: Vec::new(), keep_copy });
                paused.to.retain(|other| *other != to);
                paused.to.push(to);
                Some(Record::OwnerSettings(from, settings))
            }
            Place::AllowedSender { list, .. } => self.with_allowed_sender(list, id),
            Place::DelegatedForward { from } => {
                let mut set = self.delegated.get(&from).cloned().unwrap_or_default();
                set.forwards.insert(to);
                Some(Record::Delegated(from, set))
            }
            _ => None,
        }
    }
}
