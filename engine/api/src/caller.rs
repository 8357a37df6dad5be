//! The rules for what a caller may see.
//!
//! The control socket and operators see everything, domain administrators their domains and
//! subdomains, and owners their own account. Only operators learn whether a name exists: all others
//! get 403 where an operator would get 404.

use super::authentication::Credential;
use estafette_directory::{
    Account, Actor, Alias, Change, Directory, HostedDomain, Origin, Plan, Refusal, Role,
};
use estafette_types::{AccountId, Address, Domain, DomainId, Username};
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The authenticated author of a request, and its origin.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Caller {
    pub(super) actor: Actor,
    pub(super) origin: Origin,
    pub(super) credential: Credential,
}

impl Caller {
    /// The caller's own account.
    pub(super) fn own(self) -> Option<AccountId> {
        match self.actor {
            Actor::Account(id) => Some(id),
            Actor::System | Actor::Console => None,
        }
    }

    fn role(self, directory: &Directory) -> Role {
        match self.actor {
            Actor::System | Actor::Console => Role::Operator,
            Actor::Account(id) => directory.account(id).map_or(Role::Owner, |account| account.role),
        }
    }

    pub(super) fn is_operator(self, directory: &Directory) -> bool {
        self.role(directory) == Role::Operator && self.credential.reaches_all()
    }

    pub(super) fn require_operator(self, directory: &Directory) -> Result<(), Refusal> {
        if self.is_operator(directory) { Ok(()) } else { Err(Refusal::NotAllowed) }
    }

    /// Requires a domain administrator or an operator.
    pub(super) fn require_administrator(self, directory: &Directory) -> Result<(), Refusal> {
        if self.role(directory) == Role::Owner { Err(Refusal::NotAllowed) } else { Ok(()) }
    }

    pub(super) fn administers(self, directory: &Directory, domain: DomainId) -> bool {
        match self.actor {
            Actor::System | Actor::Console => true,
            Actor::Account(id) => {
                directory.administers(id, domain) && self.credential.reaches(directory, domain)
            }
        }
    }

    /// Checks the permission for a change before expensive work such as password hashing. The
    /// directory checks it again when the change is applied.
    pub(super) fn require_permission(self, directory: &Directory, change: &Change) -> Result<(), Refusal> {
        match self.actor {
            Actor::System | Actor::Console => Ok(()),
            Actor::Account(id) => directory.allowed(id, change),
        }
    }

    fn sees(self, directory: &Directory, account: &Account) -> bool {
        self.is_operator(directory)
            || self.own() == Some(account.id)
            || account.domain.is_some_and(|domain| self.administers(directory, domain))
    }

    /// Whether the caller may see and end the sessions and login blocks of an account. As with
    /// changes, a domain administrator has no power over an operator.
    pub(super) fn manages(self, directory: &Directory, id: AccountId) -> bool {
        self.is_operator(directory)
            || directory
                .account(id)
                .is_some_and(|account| account.role != Role::Operator && self.sees(directory, account))
    }

    /// Finds an account that the caller [manages](Caller::manages) by its username or an address.
    pub(super) fn managed_account(self, directory: &Directory, name: &str) -> Result<AccountId, Refusal> {
        let id = self.account(directory, name)?.id;
        if self.manages(directory, id) { Ok(id) } else { Err(Refusal::NotAllowed) }
    }

    /// The caller's username, or `console`, for the log.
    pub(super) fn name(self, directory: &Directory) -> String {
        let account = self.own().and_then(|id| directory.account(id));
        account.map_or_else(|| "console".to_owned(), |account| account.username.to_string())
    }

    /// Chooses the error for a name that is unknown or invisible to the caller.
    fn absent(self, directory: &Directory, unknown: Refusal) -> Refusal {
        if self.is_operator(directory) { unknown } else { Refusal::NotAllowed }
    }

    /// Finds a plan by name.
    pub(super) fn plan(self, directory: &Directory, name: &str) -> Result<Plan, Refusal> {
        self.require_administrator(directory)?;
        directory.plan_named(name).cloned().ok_or(Refusal::UnknownPlan)
    }

    /// Finds a visible domain by its name or a domain alias.
    pub(super) fn domain(self, directory: &Directory, name: &str) -> Result<Arc<HostedDomain>, Refusal> {
        let found = Domain::parse(name).ok().and_then(|name| directory.domain_named(&name));
        let visible = found.filter(|domain| self.administers(directory, domain.id));
        visible.cloned().ok_or_else(|| self.absent(directory, Refusal::UnknownDomain))
    }

    /// Finds a visible account by its username or an address.
    pub(super) fn account(self, directory: &Directory, name: &str) -> Result<Arc<Account>, Refusal> {
        let found = if name.contains('@') {
            Address::parse(name).ok().and_then(|address| directory.account_at(&address))
        } else {
            Username::parse(name).ok().and_then(|username| directory.account_named(&username))
        };
        let visible = found.filter(|account| self.sees(directory, account));
        visible.cloned().ok_or_else(|| self.absent(directory, Refusal::UnknownAccount))
    }

    /// Finds a visible alias by its address.
    pub(super) fn alias(self, directory: &Directory, name: &str) -> Result<Arc<Alias>, Refusal> {
        let found = Address::parse(name).ok().and_then(|address| directory.alias_at(&address));
        let visible = found.filter(|alias| self.administers(directory, alias.domain));
        visible.cloned().ok_or_else(|| self.absent(directory, Refusal::UnknownAlias))
    }
}
