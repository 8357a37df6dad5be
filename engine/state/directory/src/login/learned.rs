//! Decides how far the old server of a domain is trusted with passwords (decision 120).
//!
//! Invariant: the old server sets only passwords that every administrator of the domain could set.

use crate::AccountHome;
use crate::model::{Account, Role};
use crate::store::tables::Directory;
use estafette_types::Domain;

impl Directory {
    /// Whether an account has rights that an administrator of its domain lacks.
    pub fn outranks_its_domain(&self, account: &Account) -> bool {
        let is_closed = |home| {
            let mut all = self.administrators_of(home).into_iter().chain(self.reseller_of_domain(home));
            all.any(|id| self.is_closed(id, account))
        };
        account.role == Role::Operator || account.domain.is_none_or(is_closed)
    }

    /// Whether no password was set for an account, or learned from its old server, since its creation.
    pub fn awaits_password(&self, account: &Account) -> bool {
        account.has_login() && account.password_ms <= account.created_ms && self.ldap_link(account).is_none()
    }

    /// Whether a password that the old server accepts becomes the account's password.
    pub fn learns_password(&self, account: &Account) -> bool {
        let was_copied = || self.account_migration(account.id).is_some_and(|row| row.copied);
        account.domain.is_some_and(|home| self.has_logins_on_old_server(home))
            && (self.login_home(account) != AccountHome::Here
                || (self.awaits_password(account) && was_copied()))
            && self.block(account).is_none()
            && self.ldap_link(account).is_none()
            && !self.outranks_its_domain(account)
    }

    /// Whether a client that has asked for `server_name` (SNI) may have its login on an old server. A
    /// domain's own host name is taken to serve only the accounts of its customer.
    pub fn proxies_logins(&self, server_name: Option<&str>) -> bool {
        let mut proxied = self.proxied_domains().peekable();
        let customer = server_name.filter(|_| proxied.peek().is_some()).and_then(|name| {
            let (_, domain) = self.closest_hosted(name)?;
            let host = Domain::parse(name).ok()?;
            self.customer_of_domain(domain).filter(|_| self.own_hosts(domain).contains(&host))
        });
        proxied.any(|id| customer.is_none() || self.customer_of_domain(id) == customer)
    }
}
