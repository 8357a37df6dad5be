//! Restrictions that an operator has imposed, and that only an operator lifts (decision 084).
//!
//! Invariants:
//! - A recorded restriction is in effect. The check reads the pending writes, so no command bypasses it.
//! - The records last until the purge, so they survive a move and a deletion that is undone.
//! - No permission exceeds the operator's choice for the account, or else for the nearest domain.

use crate::command::{Actor, Change, Command, QuotaChoice, Reply};
use crate::decide::limits::quota_bytes;
use crate::decide::{Draft, Write};
use crate::model::{Account, Alias, Role};
use crate::policy::permissions::{
    Denial, Permission, PermissionChoices, PermissionScope, Permissions, PermissionsChange, all_permissions,
    overridden,
};
use crate::policy::sending::UNLIMITED;
use crate::refusal::Refusal;
use crate::store::table::Owner;
use crate::store::tables::{Directory, Record, RecordName};
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, DomainId};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

const IMPOSED: Refusal = Refusal::Denied(Denial::Imposed);

/// Something that an operator has switched off or limited.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(flat)]
pub enum Restriction {
    /// The login of an account.
    #[n(0)] Login,
    /// The service `mailbox`.
    #[n(1)] Mailbox,
    /// The service `forward`.
    #[n(2)] Forward,
    /// The service `group`.
    #[n(3)] Group,
    /// The service `auto_reply`.
    #[n(4)] AutoReply,
    /// A disabled address of an account, or a bouncing alias of a domain, by its lower-case local part.
    #[n(5)] Address(#[n(0)] String),
    /// The lock of an account.
    #[n(6)] Lock,
    /// The size to which the quota of an account was lowered, in bytes.
    #[n(7)] Quota(#[n(0)] u64),
}

impl Restriction {
    fn holds_for(&self, account: &Account) -> bool {
        match self {
            Restriction::Login => account.disabled,
            Restriction::Lock => account.locked,
            Restriction::Quota(max) => account.quota_bytes.is_some_and(|bytes| bytes <= *max),
            Restriction::Mailbox => !account.services.mailbox,
            Restriction::Forward => !account.services.forward,
            Restriction::Group => !account.services.group,
            Restriction::AutoReply => !account.services.auto_reply,
            Restriction::Address(name) => {
                account.addresses.iter().any(|one| !one.enabled && one.local.folded() == *name)
            }
        }
    }
}

impl fmt::Display for Restriction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Restriction::Login => f.write_str("login"),
            Restriction::Lock => f.write_str("lock"),
            Restriction::Quota(_) => f.write_str("quota"),
            Restriction::Mailbox => f.write_str("mailbox"),
            Restriction::Forward => f.write_str("forward"),
            Restriction::Group => f.write_str("group"),
            Restriction::AutoReply => f.write_str("auto-reply"),
            Restriction::Address(name) => write!(f, "{name}@"),
        }
    }
}

fn bounce_of(alias: &Alias) -> (Owner, Restriction) {
    (Owner::Domain(alias.domain), Restriction::Address(alias.local.folded()))
}

fn owner_of(scope: PermissionScope) -> Owner {
    match scope {
        PermissionScope::Domain(id) => Owner::Domain(id),
        PermissionScope::Account(id) => Owner::Account(id),
    }
}

impl Directory {
    /// The restrictions that an operator has imposed on an account, or on the aliases of a domain.
    pub fn restrictions(&self, owner: Owner) -> impl Iterator<Item = &Restriction> {
        self.restrictions.get(&owner).into_iter().flatten()
    }

    fn is_imposed(&self, (owner, restriction): &(Owner, Restriction)) -> bool {
        self.restrictions.get(owner).is_some_and(|all| all.contains(restriction))
    }

    /// The restriction that a new quota is, if it is lower than the present one.
    fn lowered_quota(&self, id: AccountId, choice: QuotaChoice) -> Option<Restriction> {
        let (account, home) = self.need_mailbox(id).ok()?;
        let lowered = Restriction::Quota(quota_bytes(choice, home.record.default_quota_bytes).ok()??);
        (!lowered.holds_for(account)).then_some(lowered)
    }

    /// The most that the operator's choices allow at a scope.
    pub fn permission_ceiling(&self, scope: PermissionScope) -> Permissions {
        let all = all_permissions();
        if self.permission_ceilings.is_empty() {
            return all;
        }
        let above =
            self.domain_above(scope).map_or(all, |id| self.permission_ceiling(PermissionScope::Domain(id)));
        overridden(above, self.permission_ceilings.get(&owner_of(scope)))
    }

    /// Whether an operator has withheld a permission at exactly this account or domain.
    fn has_withheld_permission(&self, owner: Owner) -> bool {
        self.permission_ceilings.get(&owner).is_some_and(|choices| {
            choices.switches.values().any(|given| !given)
                || choices.aliases.is_some_and(|count| count < Permissions::default().aliases)
        })
    }

    /// Whether creating a domain anew would rid it of something that an operator has imposed.
    fn is_restricted_domain(&self, id: DomainId, by_reseller: bool) -> bool {
        let is_bound = if by_reseller { self.binds_reseller(id) } else { self.is_suspended(id) };
        is_bound
            || self.restrictions.contains_key(&Owner::Domain(id))
            || self.has_withheld_permission(Owner::Domain(id))
            || !self.domain_sending(id).limits.operator.is_empty()
    }

    /// Whether a move to another domain of the customer would rid an account of something that an
    /// operator has imposed on its domain.
    pub(crate) fn escapes_by_move(&self, from: DomainId, to: DomainId) -> bool {
        let [before, after] = [from, to].map(|id| self.permission_ceiling(PermissionScope::Domain(id)));
        let [old_pool, new_pool] = [from, to].map(|id| self.domain_sending(id).pool.as_deref());
        // The limits of a domain cover its subdomains.
        let limits =
            |id: DomainId| self.lineage(id).flat_map(move |id| &self.domain_sending(id).limits.operator);
        self.is_suspended(from)
            || Permission::ALL.into_iter().any(|one| one.is_in(after) && !one.is_in(before))
            || after.aliases > before.aliases
            || (old_pool.is_some() && old_pool != new_pool)
            || limits(from).any(|(limit, max)| {
                *max != UNLIMITED && !limits(to).any(|(other, new)| other == limit && new <= max)
            })
    }
}

impl Draft<'_> {
    /// Records the restrictions that an operator imposes or lifts, and refuses that anybody else lifts one.
    pub(crate) fn track_restrictions(&mut self, command: &Command) -> Result<(), Refusal> {
        let directory = self.directory;
        let lifted = self.lifted();
        if !self.by_operator {
            return if lifted.is_empty() && !self.evades(&command.change) { Ok(()) } else { Err(IMPOSED) };
        }
        let mut changed: BTreeMap<Owner, BTreeSet<Restriction>> = BTreeMap::new();
        let current = |owner: &Owner| directory.restrictions(*owner).cloned().collect::<BTreeSet<_>>();
        for (owner, restriction) in lifted {
            changed.entry(owner).or_insert_with_key(current).remove(&restriction);
        }
        for (owner, restriction) in self.imposed(&command.change) {
            // In its own account, an operator acts as the owner.
            if !matches!(owner, Owner::Account(id) if command.actor == Actor::Account(id)) {
                let all = changed.entry(owner).or_insert_with_key(current);
                all.retain(|old| {
                    !matches!((old, &restriction), (Restriction::Quota(_), Restriction::Quota(_)))
                });
                all.insert(restriction);
            }
        }
        changed.into_iter().for_each(|(owner, all)| self.put_restrictions(owner, all));
        Ok(())
    }

    /// The restrictions that a change asks for, even if they are in effect already. A change of services
    /// does not say which of them were named, so only those that it switches off count.
    fn imposed(&self, change: &Change) -> Vec<(Owner, Restriction)> {
        let directory = self.directory;
        match change {
            Change::ChangeAccount { account, change } => {
                let all = [
                    (change.disabled == Some(true)).then_some(Restriction::Login),
                    (change.locked == Some(true)).then_some(Restriction::Lock),
                    change.quota.and_then(|choice| directory.lowered_quota(*account, choice)),
                ];
                all.into_iter().flatten().map(|one| (Owner::Account(*account), one)).collect()
            }
            Change::EnableAddress { account, local, enabled: false } => {
                vec![(Owner::Account(*account), Restriction::Address(local.folded()))]
            }
            Change::SetServices { account, services } => {
                let Some(old) = directory.account(*account) else { return Vec::new() };
                let new = Account { services: *services, ..Account::clone(old) };
                let all =
                    [Restriction::Mailbox, Restriction::Forward, Restriction::Group, Restriction::AutoReply];
                let switched = all.into_iter().filter(|one| one.holds_for(&new) && !one.holds_for(old));
                switched.map(|one| (Owner::Account(*account), one)).collect()
            }
            Change::CreateAlias(new) if new.options.bounce => {
                vec![(Owner::Domain(new.domain), Restriction::Address(new.local.folded()))]
            }
            Change::ChangeAlias { alias, options, .. } if options.bounce => {
                directory.alias(*alias).map(|alias| bounce_of(alias)).into_iter().collect()
            }
            _ => Vec::new(),
        }
    }

    /// The recorded restrictions that the pending writes end.
    fn lifted(&self) -> Vec<(Owner, Restriction)> {
        let directory = self.directory;
        let mut lifted = Vec::new();
        if directory.restrictions.is_empty() {
            return lifted;
        }
        let mut deleted = None;
        for write in &self.writes {
            match write {
                Write::Put(Record::Account(id, new)) => {
                    let ended = directory.restrictions(Owner::Account(*id)).filter(|one| !one.holds_for(new));
                    lifted.extend(ended.map(|one| (Owner::Account(*id), one.clone())));
                }
                Write::Put(Record::Alias(_, new)) if !new.options.bounce => lifted.push(bounce_of(new)),
                Write::Remove(RecordName::Alias(id)) => {
                    lifted.extend(directory.peek_alias(*id).as_ref().map(bounce_of))
                }
                Write::Remove(RecordName::Domain(id)) => deleted = Some(Owner::Domain(*id)),
                _ => {}
            }
        }
        // The aliases of a deleted domain come back with it.
        lifted.retain(|one| Some(one.0) != deleted && directory.is_imposed(one));
        lifted
    }

    /// Whether the pending writes leave a restriction in place, but without its effect.
    fn evades(&self, change: &Change) -> bool {
        let directory = self.directory;
        // Administrators and delegates have permissions by their role.
        let is_restricted = |id: AccountId| directory.has_withheld_permission(Owner::Account(id));
        if let Change::Permissions(PermissionsChange::SetDelegate { account, delegation: Some(_), .. }) =
            change
        {
            return !directory.is_staff(*account)
                && !directory.permission_ceiling(PermissionScope::Account(*account)).manager;
        }
        self.writes.iter().any(|write| match write {
            Write::Put(Record::Account(id, new)) => {
                new.role != Role::Owner
                    && is_restricted(*id)
                    && directory.account(*id).is_some_and(|old| old.role == Role::Owner)
            }
            // An alias would take the mail of a disabled address, and a deletion would free the address.
            Write::Put(Record::Alias(id, new)) if id.0 >= directory.counters.alias => {
                let name = new.local.folded();
                let holder = directory.holder(new.domain, &name).account;
                holder
                    .is_some_and(|id| directory.is_imposed(&(Owner::Account(id), Restriction::Address(name))))
            }
            Write::Remove(RecordName::Account(id)) => {
                directory.restrictions(Owner::Account(*id)).any(|one| matches!(one, Restriction::Address(_)))
            }
            Write::Remove(RecordName::Domain(id)) => {
                directory.is_restricted_domain(*id, self.reseller.is_some())
            }
            _ => false,
        })
    }

    /// Replaces the recorded restrictions with those of `wanted` that are in effect.
    pub(crate) fn set_restrictions(
        &mut self,
        owner: Owner,
        wanted: &BTreeSet<Restriction>,
    ) -> Result<Reply, Refusal> {
        let directory = self.directory;
        self.name_in_audit(owner)?;
        let mut all = wanted.clone();
        all.retain(|one| match (owner, one) {
            (Owner::Account(id), _) => directory.account(id).is_some_and(|account| one.holds_for(account)),
            (Owner::Domain(id), Restriction::Address(name)) => {
                let alias = directory.holder(id, name).alias.and_then(|id| directory.alias(id));
                alias.is_some_and(|alias| alias.options.bounce)
            }
            _ => false,
        });
        self.audit.set("imposed", all.iter().map(ToString::to_string).collect::<Vec<_>>().join(" "));
        self.put_restrictions(owner, all);
        Ok(Reply::Done)
    }

    fn put_restrictions(&mut self, owner: Owner, all: BTreeSet<Restriction>) {
        match all.is_empty() {
            true => self.remove(RecordName::Restrictions(owner)),
            false => self.put(Record::Restrictions(owner, all)),
        }
    }

    /// Records an operator's choice of permissions, and refuses that anybody else goes beyond it.
    pub(crate) fn track_permissions(
        &mut self,
        scope: PermissionScope,
        switches: &[(Permission, Option<bool>)],
        aliases: Option<Option<u32>>,
    ) -> Result<(), Refusal> {
        let directory = self.directory;
        let owner = owner_of(scope);
        if !self.by_operator {
            let ceiling = directory.permission_ceiling(scope);
            let inherited = directory.inherited_permissions(scope);
            let exceeds = switches
                .iter()
                .any(|(one, given)| given.unwrap_or(one.is_in(inherited)) && !one.is_in(ceiling))
                || aliases.is_some_and(|count| count.unwrap_or(inherited.aliases) > ceiling.aliases);
            return if exceeds { Err(IMPOSED) } else { Ok(()) };
        }
        let mut choices = directory.permission_ceilings.get(&owner).cloned().unwrap_or_default();
        for (permission, given) in switches {
            choices.switches.remove(permission);
            choices.switches.extend(given.map(|given| (*permission, given)));
        }
        choices.aliases = aliases.unwrap_or(choices.aliases);
        match choices == PermissionChoices::default() {
            true => self.remove(RecordName::PermissionCeiling(owner)),
            false => self.put(Record::PermissionCeiling(owner, choices)),
        }
        Ok(())
    }
}
