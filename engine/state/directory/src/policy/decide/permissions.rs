//! Decides commands on administrators, delegates and permissions.

use crate::command::{Change, Reply};
use crate::decide::{Draft, Write, check_range, check_text};
use crate::model::Destination;
use crate::policy::permissions::{
    Activity, Delegation, Denial, DomainAccess, OWN_ALIASES_MAX, Permission, PermissionChoices,
    PermissionScope, PermissionsChange, Right, STAFF_MAX,
};
use crate::refusal::Refusal;
use crate::store::indexes::destinations_of;
use crate::store::references::Without;
use crate::store::tables::{Record, RecordName};
use estafette_types::{AccountId, DomainId};
use std::collections::BTreeSet;

impl Draft<'_> {
    pub(crate) fn change_access(&mut self, change: &PermissionsChange) -> Result<Reply, Refusal> {
        match change {
            PermissionsChange::AssignAdministrator { domain, account, assigned } => {
                let mut access = self.edit_staff(*domain, *account)?;
                match assigned {
                    true => access.administrators.insert(*account),
                    false => access.administrators.remove(account),
                };
                check_count("administrators", access.administrators.len())?;
                self.put_domain_access(*domain, access);
            }
            PermissionsChange::SetDelegate { domain, account, delegation } => {
                self.set_delegate(*domain, *account, delegation.as_ref())?;
            }
            PermissionsChange::ChangePermissions { scope, switches, aliases } => {
                self.change_permissions(*scope, switches, *aliases)?;
            }
            PermissionsChange::ConfirmForwards { account, addresses } => {
                return self.confirm_forwards(*account, addresses.as_deref());
            }
            PermissionsChange::Note(Activity::Opened(account, area) | Activity::Changed(account, area)) => {
                self.directory.need_account(*account)?;
                check_text("area", area, false)?;
                self.audit.set("area", area);
            }
            PermissionsChange::Note(Activity::Inspected(subject, request)) => {
                if let Some(subject) = *subject {
                    self.name_subject(subject)?;
                }
                self.audit.set("request", request);
            }
            PermissionsChange::Note(Activity::Operated(area, request)) => {
                check_text("area", area, false)?;
                self.audit.object.clone_from(area);
                self.audit.set("request", request);
            }
        }
        Ok(Reply::Done)
    }

    /// Lists the audit entry under an account, a domain, or the oldest domain of a customer.
    fn name_subject(&mut self, subject: crate::Owner) -> Result<(), Refusal> {
        let directory = self.directory;
        self.name_in_audit(subject)?;
        self.audit.domain = match subject {
            crate::Owner::Account(id) => directory.need_account(id)?.domain,
            crate::Owner::Domain(id) => Some(id),
            crate::Owner::Customer(id) => directory.domains_of_customer(id).next(),
        };
        self.audit.parent = self.audit.domain.and_then(|id| directory.domain(id)?.parent);
        Ok(())
    }

    /// Returns a copy of a domain's record for changing the power of an account there.
    fn edit_staff(&mut self, domain: DomainId, id: AccountId) -> Result<DomainAccess, Refusal> {
        let name = &self.directory.need_domain(domain)?.record.name;
        let (account, _) = self.directory.need_mailbox(id)?;
        self.audit.object = account.username.to_string();
        self.audit.account = Some(id);
        self.audit.set("domain", name);
        Ok(self.domain_access(domain))
    }

    fn set_delegate(
        &mut self,
        domain: DomainId,
        id: AccountId,
        after: Option<&Delegation>,
    ) -> Result<(), Refusal> {
        if after.is_some_and(|after| after.rights.iter().any(|right| *right >= Right::LegalHold)) {
            self.directory.need_format(crate::FORMAT_V0_2)?;
        }
        let mut access = self.edit_staff(domain, id)?;
        let before = match after {
            Some(after) if after.rights.is_empty() => {
                return Err(Refusal::InvalidText { field: "rights".to_owned() });
            }
            Some(after) => access.delegates.insert(id, after.clone()),
            None => access.delegates.remove(&id),
        };
        check_count("delegates", access.delegates.len())?;
        let rights = |delegation: &Delegation| {
            let names: Vec<&str> = delegation.rights.iter().map(|right| right.as_str()).collect();
            names.join(" ")
        };
        self.audit.changed("rights", before.as_ref().map(rights), after.map(rights));
        self.audit.changed("locked-closed", before.map(|d| d.locked_closed), after.map(|d| d.locked_closed));
        self.put_domain_access(domain, access);
        Ok(())
    }

    fn change_permissions(
        &mut self,
        scope: PermissionScope,
        switches: &[(Permission, Option<bool>)],
        aliases: Option<Option<u32>>,
    ) -> Result<(), Refusal> {
        let names_share = switches.iter().any(|(permission, _)| *permission == Permission::Share);
        if names_share && self.directory.format() < crate::FORMAT_V0_2 {
            return Err(Refusal::FormatNotActive { format: crate::FORMAT_V0_2 });
        }
        let mut choices = self.directory.permission_choices(scope).cloned().unwrap_or_default();
        for (permission, after) in switches {
            let before = match after {
                Some(given) => choices.switches.insert(*permission, *given),
                None => choices.switches.remove(permission),
            };
            self.audit.changed(permission.name(), before, *after);
        }
        if let Some(aliases) = aliases {
            check_range("aliases", u64::from(aliases.unwrap_or(0)), 0, u64::from(OWN_ALIASES_MAX))?;
            self.audit.changed("aliases", choices.aliases, aliases);
            choices.aliases = aliases;
        }
        self.check_features(scope, switches)?;
        self.track_permissions(scope, switches, aliases)?;
        match scope {
            PermissionScope::Domain(domain) => {
                self.directory.need_domain(domain)?;
                match choices == PermissionChoices::default() {
                    true => self.remove(RecordName::PermissionDefaults(domain)),
                    false => self.put(Record::PermissionDefaults(domain, choices)),
                }
            }
            PermissionScope::Account(account) => {
                self.directory.need_mailbox(account)?;
                match choices == PermissionChoices::default() {
                    true => self.remove(RecordName::Permissions(account)),
                    false => self.put(Record::Permissions(account, choices)),
                }
            }
        }
        Ok(())
    }

    pub(crate) fn domain_access(&self, domain: DomainId) -> DomainAccess {
        self.directory.domain_access.get(&domain).cloned().unwrap_or_default()
    }

    pub(crate) fn put_domain_access(&mut self, domain: DomainId, access: DomainAccess) {
        match access == DomainAccess::default() {
            true => self.remove(RecordName::DomainAccess(domain)),
            false => self.put(Record::DomainAccess(domain, access)),
        }
    }

    /// Refuses a new destination to which the account may not pass mail on. One that it already has
    /// may stay: delivery skips it until the permission is given again.
    pub(crate) fn check_forward_outside(&self, change: &Change) -> Result<(), Refusal> {
        let (id, destinations): (_, &[Destination]) = match change {
            Change::SetForwarding { account, forwarding: Some(forwarding) } => (account, &forwarding.to),
            Change::ChangeMembers { group, add, .. } => (group, add),
            Change::SetBcc { account, to, .. } => (account, to),
            Change::SetResponder { account, responder: Some(responder), .. } => {
                (account, responder.forward_to.as_slice())
            }
            Change::CreateAlias(new) => return self.check_alias_reach(new.domain, None, &new.destinations),
            Change::ChangeAlias { alias, destinations, .. } => {
                let before = self.directory.need_alias(*alias)?;
                return self.check_alias_reach(before.domain, Some(before.as_ref()), destinations);
            }
            _ => return Ok(()),
        };
        let directory = self.directory;
        let account = self.directory.need_account(*id)?;
        let rules = directory.user_rules(*id).into_iter().flat_map(|rules| rules.destinations());
        let known: BTreeSet<&Destination> = destinations_of(account).chain(rules).collect();
        match destinations.iter().find(|to| !known.contains(to) && !directory.may_forward_to(account, to)) {
            Some(to) => Err(Denial::ForwardOutside(directory.destination_name(to)).into()),
            None => Ok(()),
        }
    }

    /// Ends the powers of the accounts that the pending writes delete, in the domains that stay.
    /// They wait as references until the deletion is undone.
    pub(crate) fn end_powers(&mut self) {
        let mut accounts = BTreeSet::new();
        let mut domains = BTreeSet::new();
        for write in &self.writes {
            match write {
                Write::Remove(RecordName::Account(id)) => drop(accounts.insert(*id)),
                Write::Remove(RecordName::Domain(id)) => drop(domains.insert(*id)),
                _ => {}
            }
        }
        let naming: BTreeSet<DomainId> =
            accounts.iter().flat_map(|id| self.directory.domains_naming(*id)).collect();
        for domain in naming.difference(&domains) {
            let record = Record::DomainAccess(*domain, self.domain_access(*domain));
            if let Some(Record::DomainAccess(_, access)) =
                record.translated(&Without(&|id| accounts.contains(&id)))
            {
                self.put_domain_access(*domain, access);
            }
        }
    }
}

fn check_count(field: &str, count: usize) -> Result<(), Refusal> {
    if count > STAFF_MAX {
        Err(Refusal::TooMany { field: field.to_owned(), max: STAFF_MAX as u64 })
    } else {
        Ok(())
    }
}
