//! The login names of accounts on their old server, and which of them a master user may open.
//!
//! Invariant: a master user opens no mailbox under a name that might be a stranger's, unless a login has
//! proved the name or an operator has given it.

use super::{MigrationRefusal, OldServer};
use crate::model::Account;
use crate::store::tables::Directory;
use estafette_types::Address;

/// The placeholders of [`OldServer::login_format`].
const LOCAL: &str = "{local}";
const DOMAIN: &str = "{domain}";
/// The longest format, in bytes.
const FORMAT_MAX_BYTES: usize = 100;

impl OldServer {
    /// Whether a text has `{local}` once, `{domain}` at most once, and no other braces and no spaces.
    pub fn is_login_format(format: &str) -> bool {
        let rest = format.replacen(LOCAL, "", 1).replacen(DOMAIN, "", 1);
        format.len() <= FORMAT_MAX_BYTES
            && format.contains(LOCAL)
            && format.matches('{').count() == format.matches(LOCAL).count() + format.matches(DOMAIN).count()
            && !rest.contains(|c: char| c.is_control() || c.is_whitespace() || "{}".contains(c))
    }

    /// The login name that follows from an address.
    fn login_for(&self, address: &Address) -> String {
        let Some(format) = &self.login_format else { return address.to_string() };
        // The local part comes last, because it may look like a placeholder.
        format.replace(DOMAIN, &address.domain.to_string()).replace(LOCAL, address.local.as_str())
    }

    /// Whether two addresses can have the same login name. They cannot if it has the domain, and a
    /// separator that no domain name contains.
    fn has_ambiguous_logins(&self) -> bool {
        let Some(format) = &self.login_format else { return false };
        let between = |first, second| Some(format.split_once(first)?.1.split_once(second)?.0);
        let separator = between(LOCAL, DOMAIN).or_else(|| between(DOMAIN, LOCAL));
        separator
            .is_none_or(|text| text.chars().all(|c| !c.is_ascii() || c.is_alphanumeric() || ".-".contains(c)))
    }
}

impl Directory {
    /// The name under which the mail of an account is copied.
    pub fn old_login(&self, account: &Account) -> String {
        let derived = || {
            let address = self.primary_address(account)?;
            let server = self.old_server(account.domain?);
            Some(server.map_or_else(|| address.to_string(), |server| server.login_for(&address)))
        };
        self.given_old_login(account).or_else(derived).unwrap_or_default()
    }

    /// The old login name, unless it only follows from the address. That of an earlier import from the same
    /// host is kept, because a pass recognizes its mail by the login name.
    fn given_old_login(&self, account: &Account) -> Option<String> {
        let imported = || {
            let job = self.imap_import(account.id)?;
            let server = self.old_server(account.domain?)?;
            let source = &job.source;
            // A delegate can begin an import under any name, which a master user would then open.
            let is_proven = source.port == server.imap.port && job.progress.done > 0;
            let is_trusted =
                source.by_operator || (!server.by_operator && (server.master.is_none() || is_proven));
            (is_trusted && !job.by_token && source.host == server.host).then(|| source.login.clone())
        };
        let fixed = self.account_migration(account.id).and_then(|row| row.login.clone());
        fixed
            .or_else(imported)
            .or_else(|| self.old_password(account.id).map(|known| known.login.clone()))
            .or_else(|| self.login_names(account.id).first().cloned())
    }

    /// Whether a login has proved that the mailbox [`Directory::old_login`] is the account's. Its name
    /// alone proves nothing, because whoever manages the account can choose it.
    pub fn is_old_login_confirmed(&self, account: &Account, server: &OldServer) -> bool {
        let confirmed = self.account_migration(account.id).and_then(|row| row.confirmed.as_ref());
        confirmed.is_some_and(|(host, login)| *host == server.host && *login == self.old_login(account))
    }

    /// The reason why the master user might open a stranger's mailbox for an account, and does not try.
    pub fn old_login_doubt(&self, account: &Account) -> Option<MigrationRefusal> {
        let server = self.old_server(account.domain?)?;
        if self.is_old_login_chosen(account, server) {
            return Some(MigrationRefusal::UnconfirmedLogin);
        }
        let is_derived = server.master.is_some() && self.is_old_login_derived(account, server);
        is_derived.then_some(MigrationRefusal::DerivedLogin)
    }

    /// Whether a customer may have chosen the name that an operator's master user would open. It can be a
    /// stranger's on a server that ignores the domain of a login name.
    pub(super) fn is_old_login_chosen(&self, account: &Account, server: &OldServer) -> bool {
        server.by_operator
            && server.master.is_some()
            && self.account_migration(account.id).is_some_and(|row| row.named_by_customer)
            && !self.is_old_login_confirmed(account, server)
    }

    /// Whether the name merely follows from the address, as it does from those of other domains too.
    pub(super) fn is_old_login_derived(&self, account: &Account, server: &OldServer) -> bool {
        server.has_ambiguous_logins()
            && self.given_old_login(account).is_none()
            && !self.is_old_login_confirmed(account, server)
    }
}
