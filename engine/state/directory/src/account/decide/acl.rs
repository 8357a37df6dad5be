//! Decides commands on the grants by which accounts share mail, calendars and address books.

use crate::account::acl::{ACL_ENTRIES_MAX, AclChange, AclRecord, Grantee, Shared};
use crate::command::Reply;
use crate::decide::Draft;
use crate::refusal::Refusal;
use crate::store::tables::RecordName;
use estafette_types::{AccountId, DomainId, Rights};
use std::collections::{BTreeMap, BTreeSet};

/// The fields of the audit log for the name of some objects, and for the rights on them.
fn audit_fields(on: &[Shared]) -> (&'static str, &'static str) {
    match on {
        [one] if one.calendar_name().is_some() => ("shared-calendar", "shared-rights"),
        [one] if one.address_book_name().is_some() => ("shared-address-book", "shared-rights"),
        [Shared::Mailbox(_)] => ("folder", "folder-rights"),
        _ => ("folder", "shared-rights"),
    }
}

impl Draft<'_> {
    pub(crate) fn change_acl(&mut self, owner: AccountId, change: &AclChange) -> Result<Reply, Refusal> {
        let directory = self.directory;
        let domain = directory.need_mailbox(owner)?.1.record.id;
        let mut grants: BTreeMap<_, _> = directory
            .grants_of(owner)
            .filter(|(_, grantee, _)| !matches!(grantee, Grantee::Account(id) if !directory.is_kept(*id)))
            .map(|(on, grantee, rights)| ((on.clone(), grantee), rights))
            .collect();
        match change {
            AclChange::Edit { on, name, grantee, edit } => {
                self.check_grantee(owner, *grantee)?;
                if change.may_grant() {
                    directory.may_share_with(owner, *grantee)?;
                }
                if !on.iter().all(Shared::is_grantable) {
                    return Err(Refusal::InvalidText { field: "collection".to_owned() });
                }
                let (name_field, rights_field) = audit_fields(on);
                self.audit.set(name_field, name);
                self.audit.changed("grantee", None, directory.grantee_name(*grantee));
                let mut changes = BTreeSet::new();
                for one in on {
                    let rights = grants.entry((one.clone(), *grantee)).or_default();
                    let before = std::mem::replace(rights, edit.apply(*rights));
                    changes.insert((before.to_string(), rights.to_string()));
                }
                for (before, after) in changes {
                    let shown = |letters: String| Some(letters).filter(|letters| !letters.is_empty());
                    self.audit.changed(rights_field, shown(before), shown(after));
                }
                grants.retain(|_, rights| *rights != Rights::NONE);
            }
            AclChange::Inherit { parent, children } => {
                self.inherit_answers(owner, *parent, children);
                let inherited = grants.iter().filter(|((on, _), _)| *on == Shared::Mailbox(*parent));
                let inherited: Vec<_> = inherited.map(|((_, to), rights)| (*to, *rights)).collect();
                for (child, (to, rights)) in
                    children.iter().flat_map(|child| inherited.iter().map(move |grant| (*child, *grant)))
                {
                    grants.entry((Shared::Mailbox(child), to)).or_insert(rights);
                    // The product of children and grants can be far beyond the limit.
                    if grants.len() > ACL_ENTRIES_MAX {
                        break;
                    }
                }
            }
            AclChange::Forget(gone) => {
                let gone: BTreeSet<&Shared> = gone.iter().collect();
                grants.retain(|(on, _), _| !gone.contains(on));
            }
        }
        if grants.len() > ACL_ENTRIES_MAX {
            let field = "grants on folders, calendars and address books".to_owned();
            return Err(Refusal::TooMany { field, max: ACL_ENTRIES_MAX as u64 });
        }
        self.put_acl(AclRecord { owner, domain, grants });
        Ok(Reply::Done)
    }

    pub(super) fn put_acl(&mut self, record: AclRecord) {
        if record.grants.is_empty() {
            self.remove(RecordName::Acl(record.owner));
        } else {
            self.put(record);
        }
    }

    /// An account of another customer is refused like one that does not exist.
    fn check_grantee(&self, owner: AccountId, grantee: Grantee) -> Result<(), Refusal> {
        let Grantee::Account(id) = grantee else { return Ok(()) };
        let is_known = id != owner && self.directory.have_one_customer(owner, id);
        if is_known { Ok(()) } else { Err(Refusal::UnknownAccount) }
    }

    /// Adapts the grants to the move of an account to `domain`. Its grants to `anyone` end, because they
    /// would reach other people. If it leaves its customer, all grants that name it end.
    pub(crate) fn move_grants(&mut self, id: AccountId, domain: DomainId, leaves_customer: bool) {
        let directory = self.directory;
        if let Some(mut record) = directory.acls.get(&id).cloned() {
            record.grants.retain(|(_, to), _| !leaves_customer && *to != Grantee::Anyone);
            self.put_acl(AclRecord { domain, ..record });
        }
        for name in directory.records_naming(id).filter(|_| leaves_customer) {
            if let RecordName::Acl(owner) = name
                && *owner != id
                && let Some(mut record) = directory.acls.get(owner).cloned()
            {
                record.grants.retain(|(_, to), _| *to != Grantee::Account(id));
                self.put_acl(record);
            }
        }
    }
}
