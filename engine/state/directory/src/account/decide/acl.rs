//! Decides commands on the access control lists of mailboxes.

use crate::account::acl::{ACL_ENTRIES_MAX, AclChange, AclRecord, Grantee};
use crate::command::Reply;
use crate::decide::Draft;
use crate::refusal::Refusal;
use crate::store::tables::RecordName;
use estafette_types::{AccountId, DomainId, Rights};
use std::collections::{BTreeMap, BTreeSet};

impl Draft<'_> {
    pub(crate) fn change_acl(&mut self, owner: AccountId, change: &AclChange) -> Result<Reply, Refusal> {
        let directory = self.directory;
        let domain = directory.need_mailbox(owner)?.1.record.id;
        let mut grants: BTreeMap<_, _> = directory
            .mailbox_grants(owner)
            .filter(|(_, grantee, _)| !matches!(grantee, Grantee::Account(id) if !directory.is_kept(*id)))
            .map(|(mailbox, grantee, rights)| ((mailbox, grantee), rights))
            .collect();
        match change {
            AclChange::Edit { mailboxes, name, grantee, edit } => {
                self.check_grantee(owner, domain, *grantee)?;
                self.audit.set("folder", name);
                self.audit.changed("grantee", None, directory.grantee_name(*grantee));
                let mut changes = BTreeSet::new();
                for mailbox in mailboxes {
                    let rights = grants.entry((*mailbox, *grantee)).or_default();
                    let before = std::mem::replace(rights, edit.apply(*rights));
                    changes.insert((before.to_string(), rights.to_string()));
                }
                for (before, after) in changes {
                    let shown = |letters: String| Some(letters).filter(|letters| !letters.is_empty());
                    self.audit.changed("folder-rights", shown(before), shown(after));
                }
                grants.retain(|_, rights| *rights != Rights::NONE);
            }
            AclChange::Inherit { parent, children } => {
                let inherited = grants.iter().filter(|((mailbox, _), _)| mailbox == parent);
                let inherited: Vec<_> = inherited.map(|((_, to), rights)| (*to, *rights)).collect();
                for (child, (to, rights)) in
                    children.iter().flat_map(|child| inherited.iter().map(move |grant| (*child, *grant)))
                {
                    grants.entry((child, to)).or_insert(rights);
                }
            }
            AclChange::Forget(mailboxes) => {
                let mailboxes: BTreeSet<_> = mailboxes.iter().collect();
                grants.retain(|(mailbox, _), _| !mailboxes.contains(mailbox));
            }
        }
        if grants.len() > ACL_ENTRIES_MAX {
            let field = "grants on folders".to_owned();
            return Err(Refusal::TooMany { field, max: ACL_ENTRIES_MAX as u64 });
        }
        if grants.is_empty() {
            self.remove(RecordName::Acl(owner));
        } else {
            self.put(AclRecord { owner, domain, grants });
        }
        Ok(Reply::Done)
    }

    /// An account of another domain is refused like one that does not exist.
    fn check_grantee(&self, owner: AccountId, domain: DomainId, grantee: Grantee) -> Result<(), Refusal> {
        let Grantee::Account(id) = grantee else { return Ok(()) };
        let account = self.directory.account(id).filter(|account| account.domain == Some(domain));
        if account.is_some() && id != owner { Ok(()) } else { Err(Refusal::UnknownAccount) }
    }
}
