//! Follows what other commands do to the accounts of a domain that is not live.
//!
//! Invariants:
//! - An old login name that anybody but an operator has chosen is recorded as such.
//! - No API token chooses whose password on the old server becomes that of an existing account.
//! - The login names of a deleted account stay retired until its domain is live.
//! - A domain never waits for the last collection of a deleted account.

use super::{AccountMigration, DomainState, MigrationChange, MigrationPhase, MigrationRefusal, MoveChange};
use crate::command::Change;
use crate::decide::{Draft, Write};
use crate::destinations::names::LocalName;
use crate::model::Account;
use crate::refusal::Refusal;
use crate::store::table::Owner;
use crate::store::tables::{Directory, Record, RecordName};
use estafette_types::{Address, DomainId, LocalPart};

/// The key of a retired login name. It holds a hash, because it outlasts the erasure of the account.
fn retired(domain: DomainId, local: &LocalPart) -> LocalName {
    let digest = aws_lc_rs::digest::digest(&aws_lc_rs::digest::SHA256, local.folded().as_bytes());
    (domain, hex::encode(digest))
}

/// The keys of the retired login names of a domain.
pub(crate) fn retired_in(directory: &Directory, owner: Owner) -> Vec<LocalName> {
    let Owner::Domain(id) = owner else { return Vec::new() };
    let names = directory.retired_logins.range((id, String::new())..).map(|(name, ())| name);
    names.take_while(|name| name.0 == id).cloned().collect()
}

impl Directory {
    /// Whether a name in a domain has belonged to an account that is deleted, or was purged since the
    /// domain was last live. The old server may still accept that name.
    pub fn is_retired_login(&self, domain: DomainId, local: &LocalPart) -> bool {
        let mut deleted = self.deleted_accounts_of(domain).flat_map(|one| &one.account.addresses);
        let folded = local.folded();
        self.retired_logins.contains_key(&retired(domain, local))
            || deleted.any(|one| one.local.folded() == folded)
    }
}

/// The account whose default login name on the old server a write may change.
fn renamed<'a>(directory: &'a Directory, write: &'a Write) -> Option<&'a Account> {
    match write {
        Write::Put(Record::Account(id, new)) => {
            new.domain.filter(|home| directory.domain_state(*home) != DomainState::Live)?;
            let before = directory.account(*id).and_then(|old| directory.primary_address(old));
            (before != directory.primary_address(new)).then_some(new)
        }
        Write::Put(Record::LoginNames(id, _)) | Write::Remove(RecordName::LoginNames(id)) => {
            directory.account(*id).map(|account| &**account)
        }
        _ => None,
    }
}

impl Draft<'_> {
    /// Refuses an API token that would hand an existing account to the old server, or choose its login
    /// there. A password that the token's holder knows would then be learned.
    pub(crate) fn check_token(&self, change: &Change) -> Result<(), Refusal> {
        if !self.by_token {
            return Ok(());
        }
        let directory = self.directory;
        let renames_unmoved = |write: &Write| {
            let Write::Put(Record::Account(id, new)) = write else { return false };
            directory.kept_account(*id).is_some_and(|old| {
                directory.migration_phase(old) != MigrationPhase::Moved
                    && old.domain == new.domain
                    && directory.primary_address(old) != directory.primary_address(new)
            })
        };
        let chooses_login = match change {
            Change::Migration(change) => matches!(
                &**change,
                MigrationChange::Account(
                    _,
                    MoveChange::Queue { login: Some(_), .. }
                        | MoveChange::Queue { password: Some(_), .. }
                        | MoveChange::Mark { moved: false }
                )
            ),
            Change::RenameDomain { domain, .. } => directory.domain_state(*domain) != DomainState::Live,
            _ => self.writes.iter().any(renames_unmoved),
        };
        if chooses_login { Err(MigrationRefusal::ByToken.into()) } else { Ok(()) }
    }

    /// Retires the addresses and login names of the accounts that the command deletes.
    pub(crate) fn retire_logins(&mut self) {
        let directory = self.directory;
        let mut names = Vec::new();
        for write in &self.writes {
            let account = match write {
                Write::Remove(RecordName::Domain(_)) => return,
                Write::Remove(RecordName::Account(id)) => directory.peek_account(*id),
                _ => None,
            };
            let Some(account) = account else { continue };
            let is_bound = |home: &DomainId| directory.domain_state(*home) != DomainState::Live;
            let Some(domain) = account.domain.filter(is_bound) else { continue };
            names.extend(account.addresses.iter().map(|address| retired(domain, &address.local)));
            let old_login = directory.old_login(&account);
            let logins = directory.login_names(account.id).iter().chain([&old_login]);
            let own = logins.filter(|name| directory.is_in_domain_of(&account, name));
            names.extend(own.filter_map(|name| Some(retired(domain, &Address::parse(name).ok()?.local))));
        }
        names.into_iter().for_each(|name| self.put(Record::RetiredLogin(name, ())));
    }

    /// Sets [`AccountMigration::named_by_customer`] for the accounts that the command creates or renames.
    pub(crate) fn track_old_logins(&mut self) {
        if self.by_operator {
            return;
        }
        let directory = self.directory;
        let accounts = self.writes.iter().filter_map(|write| renamed(directory, write));
        let records: Vec<Record> = accounts.filter_map(|account| self.named_by_customer(account)).collect();
        records.into_iter().for_each(|record| self.put(record));
    }

    fn named_by_customer(&self, account: &Account) -> Option<Record> {
        let directory = self.directory;
        let id = account.id;
        let domain = directory.domain(account.domain?).filter(|domain| domain.state != DomainState::Live)?;
        let mut row = directory.migration_in(domain, id).cloned().unwrap_or_default();
        row.phase = directory.migration_phase(account);
        for write in &self.writes {
            match write {
                Write::Put(Record::Migration(other, new)) if *other == id => row.clone_from(new),
                Write::Remove(RecordName::Account(other)) if *other == id => return None,
                _ => {}
            }
        }
        let is_fixed =
            row.login.is_some() && directory.old_server(domain.id).is_some_and(|server| server.by_operator);
        let row = AccountMigration { named_by_customer: true, updated_ms: self.time_ms, ..row };
        (!is_fixed).then_some(Record::Migration(id, row))
    }

    /// Ends a last collection that waits only for an account that the command deletes. The domain keeps
    /// migrating, because whoever deletes an account may lack the right to make it live.
    pub(crate) fn end_idle_finishing(&mut self) {
        let directory = self.directory;
        let mut awaited = None;
        for write in &self.writes {
            match write {
                Write::Remove(RecordName::Domain(_)) => return,
                Write::Remove(RecordName::Account(id)) => {
                    awaited = directory.awaits_last_collection(*id).map(|ms| (*id, ms)).or(awaited);
                }
                _ => {}
            }
        }
        if let Some((id, finishing_ms)) = awaited
            && let Some(domain) = directory.account(id).and_then(|account| account.domain)
            && directory
                .migrations_of(domain)
                .all(|(other, row)| other == id || !row.copied || row.collected_ms >= finishing_ms)
        {
            self.set_finishing(domain, None);
        }
    }
}
