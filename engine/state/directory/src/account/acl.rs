//! The access control lists of mailboxes (RFC 4314; decision 060).
//!
//! Invariants:
//! - A grant names accounts and mailboxes by ID. IDs are never reused, so a grant survives a rename,
//!   and nothing that later takes an old name inherits it.
//! - A grant is in force only inside the owner's domain, and while both accounts may log in here. The
//!   grants of a deleted account or mailbox therefore need no timely removal.

use crate::AccountHome;
use crate::model::Account;
use crate::store::references::{IdMap, References};
use crate::store::tables::Directory;
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, DomainId, MailboxId, Rights, RightsEdit};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The most grants on all mailboxes of one account.
pub const ACL_ENTRIES_MAX: usize = 5_000;
/// The identifier of [`Grantee::Anyone`].
const ANYONE: &str = "anyone";

/// The holder of a grant.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(flat)]
pub enum Grantee {
    /// Every account of the owner's domain.
    #[n(0)] Anyone,
    /// One account of the owner's domain.
    #[n(1)] Account(#[n(0)] AccountId),
}

/// A change to the grants on an account's mailboxes.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum AclChange {
    /// Changes the rights of one grantee. An account needs the right `a` on the mailboxes, or must
    /// administer the domain.
    #[n(0)] Edit {
        /// The mailboxes, which the proposer has looked up.
        #[n(0)] mailboxes: Vec<MailboxId>,
        /// Their name for the audit log.
        #[n(1)] name: String,
        /// The holder.
        #[n(2)] grantee: Grantee,
        /// The change. A grant without rights is removed.
        #[n(3)] edit: RightsEdit,
    },
    /// Copies the grants on a mailbox to its new descendants. The server proposes this change.
    #[n(1)] Inherit {
        /// The nearest ancestor that existed before.
        #[n(0)] parent: MailboxId,
        /// The new mailboxes.
        #[n(1)] children: Vec<MailboxId>,
    },
    /// Removes the grants on deleted mailboxes. The server proposes this change.
    #[n(2)] Forget(#[n(0)] Vec<MailboxId>),
}

/// The stored grants on the mailboxes of one account.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct AclRecord {
    #[n(0)] pub(crate) owner: AccountId,
    /// The owner's domain. The record outlives the account until that is purged.
    #[n(1)] pub(crate) domain: DomainId,
    #[n(2)] pub(crate) grants: BTreeMap<(MailboxId, Grantee), Rights>,
}

impl References for (MailboxId, Grantee) {
    fn translate(&mut self, ids: &dyn IdMap) -> bool {
        match &mut self.1 {
            Grantee::Anyone => true,
            Grantee::Account(id) => id.translate(ids),
        }
    }
}

impl Directory {
    /// The rights of `user` on a mailbox of `owner`: its own and those of [`Grantee::Anyone`]. The
    /// owner has all rights.
    pub fn mailbox_rights(&self, owner: AccountId, mailbox: MailboxId, user: AccountId) -> Rights {
        if user == owner {
            return Rights::ALL;
        }
        let Some(record) = self.acls.get(&owner) else { return Rights::NONE };
        if [owner, user].into_iter().any(|id| self.sharing_account(id, record.domain).is_none()) {
            return Rights::NONE;
        }
        let of = |grantee| record.grants.get(&(mailbox, grantee)).copied().unwrap_or_default();
        of(Grantee::Anyone) | of(Grantee::Account(user))
    }

    /// The other accounts that have granted something to `user`, in the order of their IDs.
    pub fn sharing_with(&self, user: AccountId) -> Vec<&Arc<Account>> {
        let Some(domain) = self.account(user).and_then(|account| account.domain) else { return Vec::new() };
        let granting =
            |to| self.acl_owners.range((domain, to, AccountId(0))..=(domain, to, AccountId(u64::MAX)));
        let all = granting(Grantee::Anyone).chain(granting(Grantee::Account(user)));
        let owners: BTreeSet<AccountId> = all.map(|(.., owner)| *owner).filter(|id| *id != user).collect();
        owners.into_iter().filter_map(|id| self.sharing_account(id, domain)).collect()
    }

    /// An account of `domain`, if it has mailboxes and may log in. Those of an unmoved account are
    /// only a copy.
    fn sharing_account(&self, id: AccountId, domain: DomainId) -> Option<&Arc<Account>> {
        self.account(id).filter(|account| {
            account.domain == Some(domain)
                && account.services.mailbox
                && self.block(account).is_none()
                && self.account_home(account) == AccountHome::Here
        })
    }

    /// The grants on an account's mailboxes, sorted. Their mailboxes and grantees may be deleted.
    pub fn mailbox_grants(&self, owner: AccountId) -> impl Iterator<Item = (MailboxId, Grantee, Rights)> {
        let grants = self.acls.get(&owner).into_iter().flat_map(|record| &record.grants);
        grants.map(|((mailbox, grantee), rights)| (*mailbox, *grantee, *rights))
    }

    /// Looks up `anyone`, or a login name in the domain of `owner`. Accounts of other domains are
    /// not found.
    pub fn grantee_named(&self, owner: AccountId, identifier: &str) -> Option<Grantee> {
        if identifier.eq_ignore_ascii_case(ANYONE) {
            return Some(Grantee::Anyone);
        }
        let (domain, account) = (self.account(owner)?.domain?, self.login(identifier)?.account);
        (account.domain == Some(domain)).then_some(Grantee::Account(account.id))
    }

    /// `anyone`, or the primary address of an account; `None` if the account is deleted.
    pub fn grantee_name(&self, grantee: Grantee) -> Option<String> {
        match grantee {
            Grantee::Anyone => Some(ANYONE.to_owned()),
            Grantee::Account(id) => Some(self.primary_address(self.account(id)?)?.to_string()),
        }
    }

    /// Whether the grants themselves allow `actor` to make a change.
    pub(crate) fn holds_acl_right(&self, actor: AccountId, owner: AccountId, change: &AclChange) -> bool {
        let AclChange::Edit { mailboxes, .. } = change else { return false };
        let is_held = |id: &MailboxId| self.mailbox_rights(owner, *id, actor).has(Rights::ADMINISTER);
        !mailboxes.is_empty() && mailboxes.iter().all(is_held)
    }
}

impl AclChange {
    /// Whether the change can give somebody a right.
    pub(crate) fn may_grant(&self) -> bool {
        !matches!(self, AclChange::Edit { edit, .. } if edit.apply(Rights::NONE) == Rights::NONE)
    }
}
