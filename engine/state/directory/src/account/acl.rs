//! The grants by which an account shares its mail, calendars and address books (decision 124). Their
//! rights are those of RFC 4314.
//!
//! Invariants:
//! - A grant names accounts and mailboxes by ID. IDs are never reused, so a grant survives a rename,
//!   and nothing that later takes an old name inherits it. A collection has only a name, so its
//!   server must forget the grants on that name when it deletes or creates the collection.
//! - A grant is in force only between [colleagues](Directory::are_colleagues). The grants of a deleted
//!   account or mailbox therefore need no timely removal.
//! - An account that leaves its customer loses the grants that it has made and those that it holds.
//! - A grant that could not be [made now](Directory::may_share_with), or that its recipient has
//!   [declined](Directory::has_declined), stays stored and gives no right.

use crate::model::Account;
use crate::policy::permissions::{Denial, Permission};
use crate::refusal::Refusal;
use crate::store::references::{IdMap, References};
use crate::store::table::Owner;
use crate::store::tables::Directory;
use crate::{AccountHome, FORMAT_V0_2};
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, Address, CustomerId, DomainId, MailRights, MailboxId, Rights, RightsEdit};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The most grants that one account makes.
pub const ACL_ENTRIES_MAX: usize = 5_000;
/// The identifier of [`Grantee::Anyone`].
const ANYONE: &str = "anyone";
/// The beginnings of the keys of calendars and address books.
const CALENDAR_PREFIX: &str = "c/";
const ADDRESS_BOOK_PREFIX: &str = "a/";
/// The longest key of a collection, in bytes.
const KEY_MAX_BYTES: usize = 255;
/// The collections that exist without a row in the shard.
const BUILT_IN: [&str; 3] = ["c/default", "a/default", "a/collected"];
/// The collections that the server fills.
const RESERVED: [&str; 3] = ["c/inbox", "c/outbox", "a/directory"];

/// The object of a grant.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(flat)]
pub enum Shared {
    /// The whole mailbox: every folder, present and future. With `p`, also sending as the account.
    #[n(0)] Mail,
    /// One folder.
    #[n(1)] Mailbox(#[n(0)] MailboxId),
    /// A calendar `c/NAME` or an address book `a/NAME`, by its key in the shard.
    #[n(2)] Collection(#[n(0)] String),
}

impl Shared {
    /// The calendar with this name, which is the last segment of its URL.
    pub fn calendar(name: &str) -> Shared {
        Shared::Collection(format!("{CALENDAR_PREFIX}{name}"))
    }

    /// The address book with this name, which is the last segment of its URL.
    pub fn address_book(name: &str) -> Shared {
        Shared::Collection(format!("{ADDRESS_BOOK_PREFIX}{name}"))
    }

    /// The collections that every account has, although its shard may have no row for them.
    pub fn built_in_collections() -> impl Iterator<Item = Shared> {
        BUILT_IN.into_iter().map(|key| Shared::Collection(key.to_owned()))
    }

    /// The name of a calendar; `None` for anything else.
    pub fn calendar_name(&self) -> Option<&str> {
        if let Shared::Collection(key) = self { key.strip_prefix(CALENDAR_PREFIX) } else { None }
    }

    /// The name of an address book; `None` for anything else.
    pub fn address_book_name(&self) -> Option<&str> {
        if let Shared::Collection(key) = self { key.strip_prefix(ADDRESS_BOOK_PREFIX) } else { None }
    }

    /// Its kind, for a report in English.
    pub(crate) fn kind(&self) -> &'static str {
        match self {
            Shared::Mail => "the mailbox",
            Shared::Mailbox(_) => "a folder",
            _ if self.calendar_name().is_some() => "a calendar",
            Shared::Collection(_) => "an address book",
        }
    }

    /// Whether a grant can name it. The scheduling inbox and outbox, the domain's directory and
    /// collections of other kinds are never shared.
    pub fn is_grantable(&self) -> bool {
        let Shared::Collection(key) = self else { return true };
        self.calendar_name().or(self.address_book_name()).is_some_and(|name| !name.is_empty())
            && key.len() <= KEY_MAX_BYTES
            && !RESERVED.contains(&key.as_str())
    }
}

/// The holder of a grant.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(flat)]
pub enum Grantee {
    /// Every account of the owner's domain.
    #[n(0)] Anyone,
    /// One account of the owner's customer.
    #[n(1)] Account(#[n(0)] AccountId),
}

/// A change to the grants that an account has made.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum AclChange {
    /// Changes the rights of one grantee. An account needs the right `a` on the objects, or must
    /// administer the domain.
    #[n(0)] Edit {
        /// The objects, which the proposer has looked up.
        #[n(0)] on: Vec<Shared>,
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
    /// Removes the grants on deleted mailboxes and collections. The server proposes this change.
    #[n(2)] Forget(#[n(0)] Vec<Shared>),
}

/// The stored grants of one account.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct AclRecord {
    #[n(0)] pub(crate) owner: AccountId,
    /// The owner's domain. The record outlives the account until that is purged.
    #[n(1)] pub(crate) domain: DomainId,
    #[n(2)] pub(crate) grants: BTreeMap<(Shared, Grantee), Rights>,
}

impl References for (Shared, Grantee) {
    fn translate(&mut self, ids: &dyn IdMap) -> bool {
        match &mut self.1 {
            Grantee::Anyone => true,
            Grantee::Account(id) => id.translate(ids),
        }
    }
}

impl Directory {
    /// The rights of `user` on an object of `owner`: its own and those of [`Grantee::Anyone`]. On a
    /// mailbox, they include the rights on [`Shared::Mail`]. The owner has all rights.
    pub fn rights_on(&self, owner: AccountId, on: &Shared, user: AccountId) -> Rights {
        if user == owner {
            return Rights::ALL;
        }
        let Some((record, grantees)) = self.grants_for(owner, user) else { return Rights::NONE };
        let whole = matches!(on, Shared::Mailbox(_)).then_some(&Shared::Mail);
        let mut rights = Rights::NONE;
        for on in whole.into_iter().chain([on]).filter(|on| !self.has_declined(user, owner, on)) {
            for grantee in grantees {
                rights = rights | record.grants.get(&(on.clone(), grantee)).copied().unwrap_or_default();
            }
        }
        rights
    }

    /// The rights of `user` on all mail of `owner`. They are empty if none of it is shared.
    pub fn mail_rights(&self, owner: AccountId, user: AccountId) -> MailRights {
        let mut all = MailRights::default();
        if user == owner {
            all.add(None, Rights::ALL);
        } else if let Some((record, grantees)) = self.grants_for(owner, user) {
            for ((on, _), rights) in record.grants.iter().filter(|((_, to), _)| grantees.contains(to)) {
                match on {
                    _ if self.has_declined(user, owner, on) => {}
                    Shared::Mail => all.add(None, *rights),
                    Shared::Mailbox(id) => all.add(Some(*id), *rights),
                    Shared::Collection(_) => {}
                }
            }
        }
        all
    }

    /// The record of `owner` if it is in force for `user`, with the grantees that stand for the user.
    fn grants_for(&self, owner: AccountId, user: AccountId) -> Option<(&AclRecord, [Grantee; 2])> {
        let record = self.acls.get(&owner).filter(|_| self.are_colleagues(owner, user))?;
        let own = Grantee::Account(user);
        self.may_share_with(owner, own).ok()?;
        let is_anyone = self.account(user)?.domain == Some(record.domain) && self.knows_anyone(record.domain);
        Some((record, [own, if is_anyone { Grantee::Anyone } else { own }]))
    }

    /// Whether grants to [`Grantee::Anyone`] work in a domain. Version 0.1 does not ask for the
    /// directory, and all replicas must agree.
    fn knows_anyone(&self, domain: DomainId) -> bool {
        self.has_address_book(domain) || self.format() < FORMAT_V0_2
    }

    /// Checks that the grants of `owner` to a grantee can be made, and are in force. Whoever makes a
    /// grant, the permission is that of the owner. A team mailbox or a room needs none.
    ///
    /// # Errors
    /// [`Denial::NotPermitted`] without the permission, and [`Denial::NoDirectory`] for `anyone` in a
    /// domain whose directory is off.
    pub fn may_share_with(&self, owner: AccountId, grantee: Grantee) -> Result<(), Refusal> {
        if self.kind_of(owner) == crate::AccountKind::Person {
            self.permit(owner, Permission::Share)?;
        }
        let domain = self.account(owner).and_then(|account| account.domain);
        if grantee == Grantee::Anyone && !domain.is_some_and(|domain| self.knows_anyone(domain)) {
            return Err(Denial::NoDirectory.into());
        }
        Ok(())
    }

    /// The objects that `owner` shares with `user`, with the rights on each, including the declined ones.
    pub fn offered(&self, owner: AccountId, user: AccountId) -> BTreeMap<Shared, Rights> {
        let mut all: BTreeMap<Shared, Rights> = BTreeMap::new();
        if let Some((record, grantees)) = self.grants_for(owner, user).filter(|_| owner != user) {
            for ((on, _), rights) in record.grants.iter().filter(|((_, to), _)| grantees.contains(to)) {
                let held = all.entry(on.clone()).or_default();
                *held = *held | *rights;
            }
        }
        all
    }

    /// The colleagues that have made grants to `user`, in the order of their IDs.
    pub fn sharing_with(&self, user: AccountId) -> Vec<&Arc<Account>> {
        let owners = self.grantors_of(user).into_iter().filter(|owner| self.are_colleagues(*owner, user));
        owners.filter_map(|owner| self.account(owner)).collect()
    }

    /// Those of [`Directory::sharing_with`] that share mail, each with the rights of `user`.
    pub fn sharing_mail_with(&self, user: AccountId) -> Vec<(&Arc<Account>, MailRights)> {
        let all = self.sharing_with(user).into_iter().map(|owner| (owner, self.mail_rights(owner.id, user)));
        all.filter(|(_, rights)| !rights.is_empty()).collect()
    }

    /// The other accounts that have made a grant to `user`, whether or not it is in force.
    pub fn grantors_of(&self, user: AccountId) -> BTreeSet<AccountId> {
        let domain = self.account(user).and_then(|account| account.domain).map(Owner::Domain);
        let granting = |to: Owner| self.acl_owners.range((to, AccountId(0))..=(to, AccountId(u64::MAX)));
        let all = domain.into_iter().chain([Owner::Account(user)]).flat_map(granting);
        all.map(|(_, owner)| *owner).filter(|owner| *owner != user).collect()
    }

    /// The other accounts that have given `user` the right `p` on their whole mailbox, even if that
    /// grant is suspended. They may hold mail that the user has scheduled.
    pub fn posting_accounts(&self, user: AccountId) -> Vec<AccountId> {
        let has_granted = |owner: &AccountId| {
            let mut whole = self.grants_of(*owner).take_while(|(on, ..)| **on == Shared::Mail);
            whole.any(|(_, to, rights)| {
                [Grantee::Anyone, Grantee::Account(user)].contains(&to) && rights.has(Rights::POST)
            })
        };
        self.grantors_of(user).into_iter().filter(has_granted).collect()
    }

    /// Whether `user` may send as the account that owns `address`, by the right `p` on its whole
    /// mailbox. A hold on that account suspends the right.
    pub(crate) fn posts_as(&self, user: AccountId, address: &Address) -> bool {
        let may_post = |owner: AccountId| {
            self.rights_on(owner, &Shared::Mail, user).has(Rights::POST)
                && !self.is_sending_stopped(owner)
                && self.permissions(owner).submission
        };
        self.owners(address).into_iter().any(|owner| owner != user && may_post(owner))
    }

    /// Whether two accounts belong to one customer, have mailboxes, may log in, and are at home on
    /// this server.
    pub fn are_colleagues(&self, one: AccountId, other: AccountId) -> bool {
        self.working_customer(one).is_some_and(|customer| self.working_customer(other) == Some(customer))
    }

    /// The customer of an account that has mailboxes and may log in. Those of an unmoved account are
    /// only a copy.
    fn working_customer(&self, id: AccountId) -> Option<CustomerId> {
        let account = self.account(id).filter(|account| {
            account.services.mailbox
                && self.block(account).is_none()
                && self.account_home(account) == AccountHome::Here
        })?;
        self.customer_of_domain(account.domain?)
    }

    /// Whether two accounts exist and belong to one customer, whatever their state.
    pub(crate) fn have_one_customer(&self, one: AccountId, other: AccountId) -> bool {
        self.customer_of_account(one)
            .is_some_and(|customer| self.customer_of_account(other) == Some(customer))
    }

    /// The grants that an account has made, sorted. Their objects and grantees may be deleted.
    pub fn grants_of(&self, owner: AccountId) -> impl Iterator<Item = (&Shared, Grantee, Rights)> {
        let grants = self.acls.get(&owner).into_iter().flat_map(|record| &record.grants);
        grants.map(|((on, grantee), rights)| (on, *grantee, *rights))
    }

    /// Looks up `anyone`, or a login name at the customer of `owner`. Accounts of other customers are
    /// not found. Where a directory is off, only the primary address is, because the list of grants
    /// would turn any other name into that address.
    pub fn grantee_named(&self, owner: AccountId, identifier: &str) -> Option<Grantee> {
        if identifier.eq_ignore_ascii_case(ANYONE) {
            return Some(Grantee::Anyone);
        }
        let account = self.login(identifier)?.account;
        let is_listed = |id: AccountId| {
            self.account(id).and_then(|one| one.domain).is_some_and(|domain| self.has_address_book(domain))
        };
        let is_primary = || {
            let typed = Address::parse(identifier.trim()).ok()?;
            let holder = self.account_at(&typed)?;
            Some(holder.addresses.first()?.local.folded() == typed.local.folded())
        };
        let is_known =
            account.id == owner || (is_listed(owner) && is_listed(account.id)) || is_primary() == Some(true);
        (is_known && self.have_one_customer(owner, account.id)).then_some(Grantee::Account(account.id))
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
        let AclChange::Edit { on, .. } = change else { return false };
        !on.is_empty() && on.iter().all(|one| self.rights_on(owner, one, actor).has(Rights::ADMINISTER))
    }
}

impl AclChange {
    /// Whether the change can give somebody a right.
    pub(crate) fn may_grant(&self) -> bool {
        !matches!(self, AclChange::Edit { edit, .. } if edit.apply(Rights::NONE) == Rights::NONE)
    }
}
