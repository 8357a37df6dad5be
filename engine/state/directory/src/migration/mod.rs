//! The migration of a domain: its old server, and the phase of each account.
//!
//! Invariants:
//! - Only a migrating domain has accounts whose mail belongs on an old server. Logins go there as soon as
//!   an operator has named that server, so that no user finds an empty mailbox.
//! - An account without a record is unmoved, unless it existed while its domain was live. Records from
//!   before that time are void. Neither an undo nor a restore therefore sends an account back.
//! - A stored password is only ever sent to the host and ports for which it was given or learned.
//! - An old server that an operator has named may have the accounts of other customers. Only operators
//!   change it or copy from it.
//! - The passwords and the records of the accounts end when the domain goes live.

mod command;
mod decide;
mod follow;
mod logins;
mod restore;
mod server;
mod shared;
mod steps;
mod waves;

pub use command::{MigrationChange, MigrationRefusal, MoveChange, MoveStep};
pub use estafette_model::{DomainState, MigrationPhase, OldService};
pub(crate) use follow::retired_in;
pub use server::{MasterUser, OldServer, OldServerId};
pub(crate) use server::{Membership, own_server_key};
pub use shared::ServerChange;
pub use waves::*;

use crate::account::imap_import::{ImapProgress, ImapSource};
use crate::model::{Account, HostedDomain};
use crate::seal::Sealed;
use crate::store::table::Indexing;
use crate::store::tables::Directory;
use estafette_model::Phrase;
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, DomainId};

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
    /// The latest [`Directory::finishing_ms`] after which a whole collection has succeeded.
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

    pub(crate) fn index(directory: &mut Directory, &id: &AccountId, row: &AccountMigration, step: Indexing) {
        step.apply(&mut directory.moving_accounts, row.phase.is_active().then_some(id));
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

    /// Whether mail for the unknown recipients of a domain goes to its old server.
    pub fn relays_unknown(&self, domain: &HostedDomain) -> bool {
        match domain.state {
            DomainState::Preparing => false,
            DomainState::Migrating => true,
            DomainState::Live => self.old_server(domain.id).is_some_and(|server| server.split_delivery),
        }
    }

    /// Where the mail of an account belongs. The accounts of a preparing domain are here, although mail to
    /// their addresses follows the MX records.
    pub fn account_home(&self, account: &Account) -> AccountHome {
        if account.domain.is_none_or(|id| self.domain_state(id) != DomainState::Migrating) {
            return AccountHome::Here;
        }
        self.home_by_phase(account)
    }

    /// Where the logins of an account belong. Those of a team mailbox or a room are refused here.
    pub fn login_home(&self, account: &Account) -> AccountHome {
        if !account.has_login() || account.domain.is_none_or(|id| !self.has_logins_on_old_server(id)) {
            return AccountHome::Here;
        }
        self.home_by_phase(account)
    }

    /// Whether the old server serves the logins of a domain's unmoved accounts. This includes a preparing
    /// domain, because the host names of an operator's server may lead here already.
    pub fn has_logins_on_old_server(&self, domain: DomainId) -> bool {
        match self.domain_state(domain) {
            DomainState::Live => false,
            DomainState::Migrating => true,
            // Replicas with version 0.1.0 must decide alike.
            DomainState::Preparing => {
                self.format() >= crate::FORMAT_V0_2
                    && self.old_server(domain).is_some_and(|one| one.by_operator && !one.split_delivery)
            }
        }
    }

    fn home_by_phase(&self, account: &Account) -> AccountHome {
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

    /// The domains whose logins are passed to an old server, the migrating ones first.
    pub(crate) fn proxied_domains(&self) -> impl Iterator<Item = DomainId> {
        // Each connection asks. Claims are preparing too, and live domains stay members, so either set may
        // be large, and the smaller one is searched.
        let has_few_servers = self.old_servers.len() + self.old_server_members.len() < self.preparing.len();
        let owners = self.old_servers.keys().filter_map(|id| id.owner());
        let with_server = has_few_servers.then(|| owners.chain(self.old_server_members.keys().copied()));
        let preparing = (!has_few_servers).then(|| self.preparing.iter().copied());
        let others = with_server.into_iter().flatten().chain(preparing.into_iter().flatten());
        let all = self.migrating.iter().copied().chain(others);
        all.filter(|id| self.has_logins_on_old_server(*id) && self.old_server_id(*id).is_some())
    }

    /// The accounts of all domains that are queued, copying or switching.
    pub fn active_moves(&self) -> impl Iterator<Item = (AccountId, &AccountMigration)> {
        self.moving_accounts.iter().filter_map(|&id| Some((id, self.account_migration(id)?)))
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

    /// An account on the old server, and the password that opens it; `None` if either is unknown.
    pub fn old_account(&self, id: AccountId) -> Option<(ImapSource, &Sealed)> {
        let account = self.account(id)?;
        // A live domain has forgotten its old login names, but may still share a server with a master user.
        let domain = account.domain.filter(|home| self.domain_state(*home) != DomainState::Live)?;
        let server = self.old_server(domain)?;
        let password = match &server.master {
            Some(_) if self.old_login_doubt(account).is_some() => return None,
            Some(master) => &master.password,
            None => &self.old_password(id)?.password,
        };
        Some((server.source(self.old_login(account)), password))
    }

    /// The [`Directory::finishing_ms`] of an account's domain, if going live waits for this account.
    pub fn awaits_last_collection(&self, id: AccountId) -> Option<u64> {
        let finishing_ms = self.finishing_ms(self.account(id)?.domain?)?;
        self.account_migration(id).filter(|row| row.copied && row.collected_ms < finishing_ms)?;
        Some(finishing_ms)
    }
}
