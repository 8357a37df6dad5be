//! The LDAP server of a customer, and the accounts and aliases that follow it (decision 134).
//!
//! Invariants:
//! - An LDAP account has no local password, and no rights beyond its customer.
//! - The administrator of a top-level domain is never an LDAP account, so that somebody can always sign
//!   in and repair the settings.
//! - A leaver is blocked by its link alone. Its return therefore lifts nothing that a person has imposed.
//! - A step has the rights of the customer, never those of an operator.
//! - `Account::password_ms` changes whenever the server gains or loses its say over an account. That
//!   ends the account's sessions.

mod decide;
mod groups;
pub(crate) mod password;
mod plan;

pub use plan::{LdapEntry, LdapListing, LdapPlan, plan_ldap_sync};

use crate::command::{Change, Command};
use crate::model::{Account, AliasId};
use crate::refusal::Refusal;
use crate::seal::Sealed;
use crate::store::table::Indexing;
use crate::store::tables::Directory;
use estafette_model::{LdapAccountState, LdapAction, LdapSettings};
use estafette_record::{Decode, Encode, as_bytes};
use estafette_types::{AccountId, CustomerId, DomainId, LocalPart};
use serde::{Deserialize, Serialize};

/// The most members of the alias of a group.
const MEMBERS_MAX: usize = 5_000;

/// The `entryUUID` or `objectGUID` of an entry, which survives a rename.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
#[cbor(transparent)]
pub struct LdapId(#[cbor(n(0), with = "as_bytes")] pub [u8; 16]);

/// The LDAP server of a customer.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct LdapSource {
    /// The settings, which the proposer has checked and completed.
    #[n(0)] pub settings: LdapSettings,
    /// The password of the bind DN.
    #[n(1)] pub password: Option<Sealed>,
    /// Changes with the settings, so that a sync that began earlier changes nothing any more.
    #[n(2)] pub revision: u64,
}

/// Ties an account to an entry.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct LdapLink {
    /// The customer whose server has the entry.
    #[n(0)] pub customer: CustomerId,
    /// The entry.
    #[n(1)] pub id: LdapId,
    /// Whether the entry is absent, disabled or expired.
    #[n(2)] pub has_left: bool,
    /// The lower-case local parts that came from the entry. A sync removes no other address.
    #[n(3)] pub(crate) names: Vec<String>,
}

/// Why a sync maintains an alias.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum LdapAliasKind {
    /// It is an address of a user outside the domain of the user's account.
    #[n(0)] Address,
    /// It is an address of a group.
    #[n(1)] Group,
}

/// The values that an entry gives its account.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct LdapUser {
    /// The entry.
    #[n(0)] pub id: LdapId,
    /// The domain of the account.
    #[n(1)] pub domain: DomainId,
    /// The addresses in that domain, beginning with the primary one.
    #[n(2)] pub locals: Vec<LocalPart>,
    /// The full name. An empty one leaves the account's name as it is.
    #[n(3)] pub real_name: String,
}

/// One change of a sync.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum LdapStep {
    /// Creates an account.
    #[n(0)] Create(#[n(0)] LdapUser),
    /// Updates an account. The action is `Adopt`, `Return` or `Update`.
    #[n(1)] Update(#[n(0)] AccountId, #[n(1)] LdapAction, #[n(2)] LdapUser),
    /// Moves an account to this address in another domain of the customer.
    #[n(2)] Move(#[n(0)] AccountId, #[n(1)] DomainId, #[n(2)] LocalPart),
    /// Blocks an account, and revokes its credentials.
    #[n(3)] Leave(#[n(0)] AccountId),
    /// Creates an alias with these destinations.
    #[n(4)] CreateAlias(#[n(0)] DomainId, #[n(1)] LocalPart, #[n(2)] LdapAliasKind, #[n(3)] Vec<AccountId>),
    /// Replaces the destinations of an alias.
    #[n(5)] UpdateAlias(#[n(0)] AliasId, #[n(1)] LdapAliasKind, #[n(2)] Vec<AccountId>),
    /// Deletes an alias that a sync maintains.
    #[n(6)] RemoveAlias(#[n(0)] AliasId),
    /// Cuts off an account whose entry shows a new password, with the time of the change in milliseconds
    /// since the Unix epoch. It is valid only once the directory has cut-offs.
    #[n(7)] NewPassword(#[n(0)] AccountId, #[n(1)] u64),
}

impl LdapStep {
    /// The work of applying the step, in units of one new account.
    pub fn weight(&self) -> usize {
        match self {
            LdapStep::Create(user) | LdapStep::Update(_, _, user) => 1 + user.locals.len() / 4,
            LdapStep::CreateAlias(.., members) | LdapStep::UpdateAlias(.., members) => 4 + members.len() / 16,
            LdapStep::Move(..)
            | LdapStep::Leave(_)
            | LdapStep::NewPassword(..)
            | LdapStep::RemoveAlias(_) => 2,
        }
    }
}

/// The argument of [`Change::Ldap`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum LdapChange {
    /// Sets the server. Without a password, [`Directory::ldap_password_for`] decides.
    #[n(0)] Configure(#[n(0)] Box<LdapSettings>, #[n(1)] Option<Sealed>),
    /// Removes the server, and releases all its accounts and aliases.
    #[n(1)] Remove,
    /// Makes an account local, without a password. One that has left is disabled.
    #[n(2)] Release(#[n(0)] AccountId),
    /// Makes one change for this [`LdapSource::revision`].
    #[n(3)] Step(#[n(0)] u64, #[n(1)] Box<LdapStep>),
    /// Applies each step as a command of its own, with its own audit entry. The reply is
    /// [`crate::Reply::Refused`].
    #[n(4)] Batch(#[n(0)] u64, #[n(1)] Vec<LdapStep>),
}

impl LdapChange {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            LdapChange::Configure(..) | LdapChange::Batch(..) => "customer.ldap",
            LdapChange::Remove => "customer.ldap.remove",
            LdapChange::Release(_) => "account.ldap.release",
            LdapChange::Step(_, step) => match **step {
                LdapStep::Create(_) => "account.create",
                LdapStep::Update(_, LdapAction::Adopt, _) => "account.ldap.adopt",
                LdapStep::Update(_, LdapAction::Return, _) => "account.ldap.return",
                LdapStep::Update(..) => "account.change",
                LdapStep::Move(..) => "account.domain",
                LdapStep::Leave(_) => "account.ldap.leave",
                LdapStep::NewPassword(..) => "account.ldap.password",
                LdapStep::CreateAlias(..) => "alias.create",
                LdapStep::UpdateAlias(..) => "alias.change",
                LdapStep::RemoveAlias(_) => "alias.delete",
            },
        }
    }

    /// The existing account that changes, if it is exactly one.
    pub(crate) fn account(&self) -> Option<AccountId> {
        match self {
            LdapChange::Release(id) => Some(*id),
            LdapChange::Step(_, step) => match **step {
                LdapStep::Update(id, ..)
                | LdapStep::Move(id, ..)
                | LdapStep::Leave(id)
                | LdapStep::NewPassword(id, _) => Some(id),
                _ => None,
            },
            _ => None,
        }
    }

    /// Whether only a sync makes the change.
    pub(crate) fn is_of_sync(&self) -> bool {
        matches!(self, LdapChange::Step(..) | LdapChange::Batch(..))
    }
}

impl Command {
    /// The commands of which a batch consists; `None` for any other command.
    pub(crate) fn parts(&self) -> Option<impl Iterator<Item = (u32, Command)>> {
        let Change::Ldap(customer, LdapChange::Batch(revision, steps)) = &self.change else { return None };
        let part = move |step: &LdapStep| Command {
            actor: self.actor,
            origin: self.origin,
            change: Change::Ldap(*customer, LdapChange::Step(*revision, Box::new(step.clone()))),
        };
        Some((0..=u32::MAX).zip(steps.iter().map(part)))
    }
}

/// Why a change that concerns LDAP was refused.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error, Encode, Decode)]
#[cbor(index_only)]
pub enum LdapRefusal {
    /// The customer has no server.
    #[error("the customer has no LDAP server")]
    #[n(0)] NoServer,
    /// The stored bind password would go to another server, or there is none.
    #[error("enter the bind password; a stored one is not used with another URL, certificate or bind DN")]
    #[n(1)] BindPasswordRequired,
    /// The change would give an LDAP account a local password, or a link that sets one.
    #[error("the LDAP server checks the password of this account; change or reset it there")]
    #[n(2)] Password,
    /// The change would give an LDAP account a position that needs a local account.
    #[error(
        "an LDAP account cannot be the administrator of a domain, leave its customer or have rights beyond it; make it a local account first"
    )]
    #[n(3)] NeedsLocalAccount,
    /// The account follows no entry of the customer's server.
    #[error("the account is not an LDAP account")]
    #[n(4)] NotLinked,
    /// The settings or the records have changed since the sync has read them.
    #[error("the settings or the accounts have changed during the sync; run it again")]
    #[n(5)] Outdated,
}

impl LdapRefusal {
    pub(crate) fn code(self) -> &'static str {
        match self {
            LdapRefusal::NoServer => "no-ldap-server",
            LdapRefusal::BindPasswordRequired => "ldap-bind-password-required",
            LdapRefusal::Password => "ldap-password",
            LdapRefusal::NeedsLocalAccount => "ldap-needs-local-account",
            LdapRefusal::NotLinked => "not-an-ldap-account",
            LdapRefusal::Outdated => "ldap-sync-outdated",
        }
    }
}

impl From<LdapRefusal> for Refusal {
    fn from(refusal: LdapRefusal) -> Refusal {
        Refusal::Ldap(refusal)
    }
}

pub(crate) fn index(directory: &mut Directory, &account: &AccountId, link: &LdapLink, step: Indexing) {
    step.apply(&mut directory.ldap_entries, [(link.customer, link.id, account)]);
}

impl Directory {
    /// The LDAP server of a customer.
    pub fn ldap_source(&self, customer: CustomerId) -> Option<&LdapSource> {
        self.ldap_sources.get(&customer)
    }

    /// All LDAP servers, by customer.
    pub fn ldap_sources(&self) -> impl Iterator<Item = (CustomerId, &LdapSource)> {
        self.ldap_sources.iter().map(|(customer, source)| (*customer, source))
    }

    /// The stored bind password, if `settings` send it to the same server under the same name.
    ///
    /// # Errors
    /// [`LdapRefusal::BindPasswordRequired`] if they have a bind DN, and no stored password may be used.
    pub fn ldap_password_for(
        &self,
        customer: CustomerId,
        settings: &LdapSettings,
    ) -> Result<Option<Sealed>, Refusal> {
        fn peer(of: &LdapSettings) -> [&str; 4] {
            [&of.url, &of.ca_certificate, &of.pinned_certificate, &of.bind_dn].map(String::as_str)
        }
        if settings.bind_dn.is_empty() {
            return Ok(None);
        }
        let same = self.ldap_source(customer).filter(|old| peer(&old.settings) == peer(settings));
        Ok(Some(same.and_then(|old| old.password.clone()).ok_or(LdapRefusal::BindPasswordRequired)?))
    }

    /// The link of an account, if it is in effect. A restore can bring one back that is not.
    pub fn ldap_link(&self, account: &Account) -> Option<&LdapLink> {
        self.ldap_links.get(&account.id).filter(|link| {
            account.password_hash.is_none()
                && self.ldap_sources.contains_key(&link.customer)
                && self.is_confined_to(account, link.customer)
        })
    }

    /// Whether the LDAP server of its customer checks the password of an account.
    pub fn is_ldap_account(&self, account: AccountId) -> bool {
        self.ldap_links.contains_key(&account)
            && self.account(account).is_some_and(|account| self.ldap_link(account).is_some())
    }

    /// The state of an LDAP account; `None` for a local account.
    pub fn ldap_state(&self, account: &Account) -> Option<LdapAccountState> {
        let link = self.ldap_link(account)?;
        Some(if link.has_left { LdapAccountState::Left } else { LdapAccountState::Active })
    }

    /// Whether the entry of an account is absent, disabled or expired. A leaver that a restore brings back
    /// without its server stays one until it is given a password.
    pub(crate) fn has_left(&self, account: &Account) -> bool {
        account.password_hash.is_none() && self.ldap_links.get(&account.id).is_some_and(|link| link.has_left)
    }

    /// The numbers of a customer's LDAP accounts, and of those among them that have left.
    pub fn ldap_counts(&self, customer: CustomerId) -> (u64, u64) {
        let live = self.linked_accounts(customer).filter(|(_, id)| self.accounts.row(id.0).is_some());
        let links = live.filter_map(|(_, id)| self.ldap_links.get(&id));
        links.fold((0, 0), |(all, left), link| (all + 1, left + u64::from(link.has_left)))
    }

    /// The accounts that have a link to the server of a customer, including deleted ones.
    fn linked_accounts(&self, customer: CustomerId) -> impl Iterator<Item = (LdapId, AccountId)> {
        let all = self.ldap_entries.range((customer, LdapId::default(), AccountId(0))..);
        all.take_while(move |(of, ..)| *of == customer).map(|(_, id, account)| (*id, *account))
    }

    /// The aliases that the sync of a customer maintains.
    fn maintained_aliases(&self, customer: CustomerId) -> impl Iterator<Item = (AliasId, LdapAliasKind)> {
        let all = self.customer_entries(customer).flat_map(|entry| &entry.aliases);
        all.filter_map(move |id| Some((*id, *self.ldap_aliases.get(id)?)))
    }

    /// Whether the server of a customer may get a say over a local account.
    fn may_adopt(&self, account: &Account, customer: CustomerId) -> bool {
        let mut domains = self.customer_entries(customer).map(|entry| &entry.record);
        self.is_confined_to(account, customer)
            && !domains.any(|domain| domain.parent.is_none() && domain.administrator == account.id)
    }

    /// The domain of the new account or of the alias that a step concerns.
    pub(crate) fn domain_of_ldap_step(&self, step: &LdapStep) -> Option<DomainId> {
        match step {
            LdapStep::Create(LdapUser { domain, .. }) | LdapStep::CreateAlias(domain, ..) => Some(*domain),
            LdapStep::UpdateAlias(id, ..) | LdapStep::RemoveAlias(id) => Some(self.alias(*id)?.domain),
            LdapStep::Update(id, ..)
            | LdapStep::Move(id, ..)
            | LdapStep::Leave(id)
            | LdapStep::NewPassword(id, _) => self.account(*id)?.domain,
        }
    }
}
