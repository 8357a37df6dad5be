//! Plans the aliases of a sync: those of groups, and those of users outside their account's domain.
//!
//! The alias of a group lists the accounts of all its members, through any depth of nested groups. It
//! therefore forms no loop, even if the groups contain each other.

use super::plan::{ADDRESSES_MAX, LdapEntry, Member, Own, Planner, item};
use super::{LdapAliasKind, LdapStep, MEMBERS_MAX};
use crate::model::{AliasId, Destination};
use crate::store::indexes::Usage;
use crate::store::tables::Directory;
use crate::view::View;
use estafette_model::{LdapAction, LdapSkip};
use estafette_types::AccountId;
use std::collections::{BTreeSet, HashSet};

/// The most memberships that one plan follows, and the most destinations of all its aliases.
const MEMBERSHIPS_MAX: usize = 10_000_000;

/// The most changed destinations of an alias that the report names.
const DIFFERENCES_MAX: usize = 8;

/// The accounts in a group and in the groups that it contains; `None` beyond a limit.
fn flatten(
    groups: &[LdapEntry],
    start: usize,
    accounts: &[Option<Member>],
    budget: &mut usize,
) -> Option<BTreeSet<Member>> {
    let mut found = BTreeSet::new();
    let mut visited = HashSet::from([start]);
    let mut waiting = vec![start];
    while let Some(group) = waiting.pop().and_then(|index| groups.get(index)) {
        *budget = budget.checked_sub(1 + group.users.len() + group.groups.len())?;
        found.extend(group.users.iter().filter_map(|user| *accounts.get(*user)?));
        waiting.extend(group.groups.iter().copied().filter(|inner| visited.insert(*inner)));
        if found.len() > MEMBERS_MAX {
            return None;
        }
    }
    Some(found)
}

impl<'a> Planner<'a> {
    /// Plans the new and the changed aliases. Returns the aliases that are no longer listed, each with its
    /// address, and the number of all that the sync maintains.
    pub(super) fn aliases(
        &mut self,
        view: &View,
        accounts: &[Option<Member>],
    ) -> (Vec<(AliasId, String)>, usize) {
        let listing = self.listing;
        let mut kept = HashSet::new();
        let mut budget = MEMBERSHIPS_MAX;
        for (address, member) in std::mem::take(&mut self.elsewhere) {
            self.alias(&view.read(), &address, LdapAliasKind::Address, &BTreeSet::from([member]), &mut kept);
        }
        let groups = listing.groups.as_deref().unwrap_or_default();
        for (index, group) in groups.iter().enumerate().filter(|(_, group)| !group.addresses.is_empty()) {
            let members = flatten(groups, index, accounts, &mut budget);
            let mut names = HashSet::new();
            if let Some(first) = group.addresses.get(ADDRESSES_MAX) {
                self.skip(first, LdapSkip::TooManyAddresses);
            }
            for text in group.addresses.iter().take(ADDRESSES_MAX) {
                let directory = view.read();
                let address = self.own(&directory, text).filter(|address| names.insert(address.name()));
                let Some(address) = address else { continue };
                match members.as_ref().filter(|members| members.len() <= budget) {
                    Some(members) if members.is_empty() => self.skip(text, LdapSkip::NoMembers),
                    Some(members) => {
                        budget = budget.saturating_sub(members.len());
                        self.alias(&directory, &address, LdapAliasKind::Group, members, &mut kept);
                    }
                    None => {
                        kept.extend(directory.holder(address.domain, &address.local.folded()).alias);
                        self.skip(text, LdapSkip::TooManyMembers);
                    }
                }
            }
        }
        let maintained: Vec<_> = view.read().maintained_aliases(self.customer).collect();
        let obsolete = maintained.iter().filter(|(id, _)| !kept.contains(id)).filter_map(|(id, kind)| {
            let directory = view.read();
            let alias = directory.peek_alias(*id)?;
            // A leaver keeps its addresses, and so does a user whose entry is skipped.
            let is_settled = |to: &Destination| to.account().is_none_or(|id| self.settled.contains(&id));
            let goes = match kind {
                LdapAliasKind::Address => alias.destinations.iter().all(is_settled),
                LdapAliasKind::Group => listing.groups.is_some(),
            };
            goes.then_some((*id, crate::decide::at(&alias.local, directory.domain(alias.domain)?)))
        });
        (obsolete.collect(), maintained.len())
    }

    /// The first destinations that an alias loses and gains, for the report.
    fn differences(
        &self,
        directory: &Directory,
        alias: Option<AliasId>,
        members: &BTreeSet<Member>,
    ) -> String {
        let old =
            alias.and_then(|id| directory.peek_alias(id)).map(|alias| alias.destinations).unwrap_or_default();
        let known: BTreeSet<Member> =
            old.iter().filter_map(Destination::account).map(Member::Existing).collect();
        let name = |member: &Member| match *member {
            Member::Existing(id) => {
                Some(directory.destination_address(&Destination::Account(id))?.to_string())
            }
            Member::Planned(index) => self.listing.users.get(index)?.addresses.first().cloned(),
        };
        let lost =
            old.iter().filter(|to| to.account().is_none_or(|id| !members.contains(&Member::Existing(id))));
        let lost = lost.filter_map(|to| Some(format!("-{}", directory.destination_address(to)?)));
        let mut all =
            lost.chain(members.difference(&known).filter_map(|one| Some(format!("+{}", name(one)?))));
        let mut words: Vec<String> = all.by_ref().take(DIFFERENCES_MAX).collect();
        words.extend(all.next().map(|_| "…".to_owned()));
        words.join(" ")
    }

    /// Plans one alias, and adds it to `kept` if it exists.
    fn alias(
        &mut self,
        directory: &Directory,
        address: &Own<'_>,
        kind: LdapAliasKind,
        members: &BTreeSet<Member>,
        kept: &mut HashSet<AliasId>,
    ) {
        let name = address.name();
        let text = address.text;
        let holder = directory.holder(name.0, &name.1);
        let existing = |member: &Member| if let Member::Existing(id) = member { Some(*id) } else { None };
        let ids: Vec<AccountId> = members.iter().filter_map(existing).collect();
        let is_ready = ids.len() == members.len();
        let (action, step) = match holder.alias.and_then(|id| directory.peek_alias(id)) {
            Some(alias) => {
                let is_same = is_ready
                    && alias.destinations.iter().map(Destination::account).eq(ids.iter().copied().map(Some));
                let known = directory.ldap_aliases.get(&alias.id).copied();
                let is_reserved = alias.is_default() || directory.disposable(alias.id).is_some();
                // The address of a user never passes to another entry while the alias lasts.
                let is_of_other = known == Some(LdapAliasKind::Address)
                    && !is_same
                    && alias
                        .destinations
                        .iter()
                        .filter_map(Destination::account)
                        .any(|id| !self.settled.contains(&id));
                if is_reserved || is_of_other || !kept.insert(alias.id) {
                    return self.skip(text, LdapSkip::AddressTaken);
                }
                if known.is_none() && !is_same && !self.adopts {
                    return self.skip(text, LdapSkip::NotAdopted);
                }
                if is_same && known == Some(kind) {
                    return;
                }
                (LdapAction::UpdateAlias, LdapStep::UpdateAlias(alias.id, kind, ids))
            }
            None if holder.account.is_some() || !self.claimed.insert(name) => {
                return self.skip(text, LdapSkip::AddressTaken);
            }
            None if !self.reserve(directory, text, Usage { aliases: 1, ..Usage::default() }) => return,
            None => (
                LdapAction::CreateAlias,
                LdapStep::CreateAlias(address.domain, address.local.clone(), kind, ids),
            ),
        };
        let change = item(action, text, self.differences(directory, holder.alias, members));
        if is_ready {
            self.propose(directory, change, step);
        } else {
            self.plan.changes.push((change, None));
        }
    }
}
