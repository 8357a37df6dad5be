//! Decides how far the old server of a domain is trusted with passwords (decision 120).
//!
//! Invariant: the old server sets only passwords that every administrator of the domain could set.

use crate::model::{Account, Role};
use crate::store::tables::Directory;
use crate::{AccountHome, DomainState};

impl Directory {
    /// Whether an account has rights that an administrator of its domain lacks.
    pub fn outranks_its_domain(&self, account: &Account) -> bool {
        let is_closed = |home| self.administrators_of(home).into_iter().any(|id| self.is_closed(id, account));
        account.role == Role::Operator || account.domain.is_none_or(is_closed)
    }

    /// Whether no password was set for an account, or learned from its old server, since its creation.
    pub fn awaits_password(&self, account: &Account) -> bool {
        account.password_ms <= account.created_ms
    }

    /// Whether a password that the old server accepts becomes the account's password.
    pub fn learns_password(&self, account: &Account) -> bool {
        let was_copied = || self.account_migration(account.id).is_some_and(|row| row.copied);
        account.domain.is_some_and(|home| self.domain_state(home) == DomainState::Migrating)
            && (self.account_home(account) != AccountHome::Here
                || (self.awaits_password(account) && was_copied()))
            && self.block(account).is_none()
            && !self.outranks_its_domain(account)
    }

    /// Whether the logins of any domain go to an old server.
    pub fn proxies_logins(&self) -> bool {
        self.old_servers.keys().any(|id| self.domain_state(*id) == DomainState::Migrating)
    }
}
