//! The migration of a domain: its old server, and the phase of each account.
//!
//! Invariants:
//! - Only a migrating domain has accounts whose mail and logins belong elsewhere.
//! - An account without a record is unmoved, unless it existed while its domain was live. Records from
//!   before that time are void. Neither an undo nor a restore therefore sends an account back.
//! - A stored password is only ever sent to the host and ports for which it was given or learned.
//! - An old server that an operator has named may have the accounts of other customers. Only operators
//!   change it or copy from it.
//! - The passwords and the records of the accounts end when the domain goes live.

mod command;
mod decide;
mod follow;
mod restore;
mod steps;

pub use command::{MigrationChange, MigrationRefusal, MoveChange, MoveStep};
pub use estafette_model::{DomainState, MigrationPhase, OldService};
pub(crate) use follow::retired_in;

use crate::account::imap_import::{ImapProgress, ImapSource};
use crate::model::{Account, HostedDomain};
use crate::seal::Sealed;
use crate::store::tables::Directory;
use estafette_model::{FolderRules, Phrase};
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, DomainId};
use std::sync::Arc;

/// The server on which the mail and the logins of an account belong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AccountHome {
    /// This server.
    Here,
    /// The old server of its domain.
    Old,
    /// Neither, until the switch has ended.
    Wait,
}

/// A user of the old server who can log in on behalf of every account.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct MasterUser {
    /// The login name.
    #[n(0)] pub name: String,
    /// The password.
    #[n(1)] pub password: Sealed,
}

/// The server from which a domain migrates, or with which it shares its addresses.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct OldServer {
    /// The name or IP address for IMAP, POP3 and submission.
    #[n(0)] pub host: String,
    /// Its IMAP service.
    #[n(1)] pub imap: OldService,
    /// Its POP3 service, if it has one.
    #[n(2)] pub pop3: Option<OldService>,
    /// Its submission service, if it has one.
    #[n(3)] pub submission: Option<OldService>,
    /// The name or IP address that accepts the domain's mail.
    #[n(4)] pub smtp_host: String,
    /// The port of `smtp_host`.
    #[n(5)] pub smtp_port: u16,
    /// The user who copies the mail. Without one, each account's own password is needed.
    #[n(6)] pub master: Option<MasterUser>,
    /// The folders that are left out or renamed.
    #[n(7)] pub folders: FolderRules,
    /// Whether it gets the mail for unknown recipients even when the domain is live.
    #[n(8)] pub split_delivery: bool,
    /// Whether an operator has named the server, which may therefore be in a private network.
    #[n(9)] pub by_operator: bool,
    /// The log time of the request to go live, while the last collection runs.
    #[n(10)] pub finishing_ms: Option<u64>,
    /// The URL of its CalDAV and CardDAV service, if calendars and contacts are copied.
    #[n(11)] pub dav_url: Option<String>,
}

impl OldServer {
    /// Whether the passwords that are stored for `former` would reach no new host, port or plain connection.
    pub fn may_use_passwords_of(&self, former: &OldServer) -> bool {
        self.host == former.host
            && self.imap == former.imap
            && (self.pop3.is_none() || self.pop3 == former.pop3)
            && (self.dav_url.is_none() || self.dav_url == former.dav_url)
    }
}

/// The move of one account.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct AccountMigration {
    /// The phase.
    #[n(0)] pub phase: MigrationPhase,
    /// Identifies the one worker whose steps are accepted.
    #[n(1)] pub run: u64,
    /// The login name on the old server, which is fixed when the account is first queued.
    #[n(2)] pub login: Option<String>,
    /// The number of its batch within the domain; 0 for none.
    #[n(3)] pub batch: u64,
    /// The latest change: log time, in milliseconds since the Unix epoch.
    #[n(4)] pub updated_ms: u64,
    /// Whether the account has moved with a copy of its mail, so that late arrivals are collected.
    #[n(5)] pub copied: bool,
    /// The latest [`OldServer::finishing_ms`] after which a whole collection has succeeded.
    #[n(6)] pub collected_ms: u64,
    /// The latest report. After the move, its error is that of the latest collection.
    #[n(7)] pub progress: ImapProgress,
    /// The findings of a failed comparison.
    #[n(8)] pub differences: Vec<Phrase>,
    /// The host and the login name for which a user of the account has proved the password.
    #[n(9)] pub confirmed: Option<(String, String)>,
    /// Whether the account may have its name from somebody who is no operator.
    #[n(10)] pub named_by_customer: bool,
}

impl AccountMigration {
    /// The record of an account that is here without a copy.
    pub(crate) fn marked(updated_ms: u64) -> AccountMigration {
        AccountMigration { phase: MigrationPhase::Moved, updated_ms, ..AccountMigration::default() }
    }
}

/// The login of an account on the old server.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct OldPassword {
    /// The login name.
    #[n(0)] pub login: String,
    /// The password.
    #[n(1)] pub password: Sealed,
}

impl HostedDomain {
    /// Whether an account that was created at this log time has seen the domain live.
    fn was_live_since(&self, created_ms: u64) -> bool {
        self.state == DomainState::Live || self.live_until_ms.is_some_and(|until| created_ms <= until)
    }
}

impl Directory {
    /// The state of a domain. One that does not exist counts as live.
    pub fn domain_state(&self, id: DomainId) -> DomainState {
        self.domain(id).map_or(DomainState::Live, |domain| domain.state)
    }

    /// The old server of a domain. Even a migrating domain may lack one, which is a temporary failure.
    pub fn old_server(&self, id: DomainId) -> Option<&Arc<OldServer>> {
        self.old_servers.get(&id)
    }

    /// Whether mail for the unknown recipients of a domain goes to its old server.
    pub fn relays_unknown(&self, domain: &HostedDomain) -> bool {
        match domain.state {
            DomainState::Preparing => false,
            DomainState::Migrating => true,
            DomainState::Live => self.old_server(domain.id).is_some_and(|server| server.split_delivery),
        }
    }

    /// Where the mail and the logins of an account belong. The accounts of a preparing domain are here,
    /// although mail to their addresses follows the MX records.
    pub fn account_home(&self, account: &Account) -> AccountHome {
        if account.domain.is_none_or(|id| self.domain_state(id) != DomainState::Migrating) {
            return AccountHome::Here;
        }
        match self.migration_phase(account) {
            MigrationPhase::Moved => AccountHome::Here,
            MigrationPhase::Switching => AccountHome::Wait,
            _ => AccountHome::Old,
        }
    }

    /// The phase of an account. All accounts of a live domain are moved.
    pub fn migration_phase(&self, account: &Account) -> MigrationPhase {
        let domain = account.domain.and_then(|id| self.domain(id));
        domain
            .map_or(MigrationPhase::Moved, |domain| self.phase_in(domain, account.id, || account.created_ms))
    }

    /// The accounts of a domain in the order of their IDs, each with its phase and its record.
    pub fn migration_phases<'a>(
        &'a self,
        domain: &'a HostedDomain,
    ) -> impl DoubleEndedIterator<Item = (AccountId, MigrationPhase, Option<&'a AccountMigration>)> {
        self.domains.get(&domain.id).into_iter().flat_map(|entry| &entry.accounts).map(move |&id| {
            let created_ms = || self.peek_account(id).map_or(0, |account| account.created_ms);
            (id, self.phase_in(domain, id, created_ms), self.migration_in(domain, id))
        })
    }

    /// `created_ms` is rarely called, so that a scan need not decode the accounts.
    fn phase_in(&self, domain: &HostedDomain, id: AccountId, created_ms: impl Fn() -> u64) -> MigrationPhase {
        match self.migration_in(domain, id) {
            Some(row) => row.phase,
            None if domain.state == DomainState::Live => MigrationPhase::Moved,
            None if domain.live_until_ms.is_some_and(|until| created_ms() <= until) => MigrationPhase::Moved,
            None => MigrationPhase::Unmoved,
        }
    }

    fn migration_in(&self, domain: &HostedDomain, id: AccountId) -> Option<&AccountMigration> {
        let row = self.migrations.get(&id)?;
        (domain.state != DomainState::Live && Some(row.updated_ms) >= domain.live_until_ms).then_some(row)
    }

    /// Whether an account counts as moved only because it was created together with its domain.
    pub(crate) fn is_generated(&self, account: &Account, domain: &HostedDomain) -> bool {
        let row = self.migration_in(domain, account.id);
        account.created_ms == domain.created_ms
            && row.is_some_and(|row| row.phase == MigrationPhase::Moved && row.run == 0)
            && !domain.was_live_since(account.created_ms)
    }

    /// The move of an account that exists and whose domain is not live.
    pub fn account_migration(&self, id: AccountId) -> Option<&AccountMigration> {
        self.migration_in(self.domain(self.account(id)?.domain?)?, id)
    }

    /// The migrating domains that have an old server.
    pub fn migrating_domains(&self) -> impl Iterator<Item = DomainId> {
        self.old_servers.keys().copied().filter(|id| self.domain_state(*id) == DomainState::Migrating)
    }

    /// The moves of the existing accounts of a domain.
    pub fn migrations_of(&self, domain: DomainId) -> impl Iterator<Item = (AccountId, &AccountMigration)> {
        self.domains.get(&domain).into_iter().flat_map(move |entry| {
            entry.accounts.iter().filter_map(move |&id| Some((id, self.migration_in(&entry.record, id)?)))
        })
    }

    /// The password that was learned or given for an account.
    pub fn old_password(&self, id: AccountId) -> Option<&OldPassword> {
        self.old_passwords.get(&id)
    }

    /// The name under which the mail of an account is copied. That of an earlier import from the same
    /// host is kept, because a pass recognizes its mail by the login name.
    pub fn old_login(&self, account: &Account) -> String {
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
            .or_else(|| self.old_login_name(account))
            .unwrap_or_default()
    }

    /// Whether a login has proved that the mailbox [`Directory::old_login`] is the account's. Its name
    /// alone proves nothing, because whoever manages the account can choose it.
    pub fn is_old_login_confirmed(&self, account: &Account, server: &OldServer) -> bool {
        let confirmed = self.account_migration(account.id).and_then(|row| row.confirmed.as_ref());
        confirmed.is_some_and(|(host, login)| *host == server.host && *login == self.old_login(account))
    }

    /// Whether an operator's master user might open a stranger's mailbox for an account, as it would
    /// on a server that ignores the domain of a login name.
    fn is_old_login_doubtful(&self, account: &Account, server: &OldServer) -> bool {
        server.by_operator
            && server.master.is_some()
            && self.account_migration(account.id).is_some_and(|row| row.named_by_customer)
            && !self.is_old_login_confirmed(account, server)
    }

    /// An account on the old server, and the password that opens it; `None` if either is unknown.
    pub fn old_account(&self, id: AccountId) -> Option<(ImapSource, &Sealed)> {
        let account = self.account(id)?;
        let server = self.old_server(account.domain?)?;
        let password = match &server.master {
            Some(_) if self.is_old_login_doubtful(account, server) => return None,
            Some(master) => &master.password,
            None => &self.old_password(id)?.password,
        };
        let source = ImapSource {
            host: server.host.clone(),
            port: server.imap.port,
            security: server.imap.security,
            login: self.old_login(account),
            master: server.master.as_ref().map(|master| master.name.clone()),
            by_operator: server.by_operator,
            pop3: server.pop3.map(|pop3| (pop3.port, pop3.security)),
            folders: server.folders.clone(),
        };
        Some((source, password))
    }

    /// The [`OldServer::finishing_ms`] of an account's domain, if going live waits for this account.
    pub fn awaits_last_collection(&self, id: AccountId) -> Option<u64> {
        let finishing_ms = self.old_server(self.account(id)?.domain?)?.finishing_ms?;
        self.account_migration(id).filter(|row| row.copied && row.collected_ms < finishing_ms)?;
        Some(finishing_ms)
    }
}
