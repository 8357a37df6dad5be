//! Follows what other commands do to the accounts of a domain that is not live.
//!
//! Invariants:
//! - An old login name that anybody but an operator has chosen is recorded as such.
//! - A domain never waits for the last collection of a deleted account.

use super::{AccountMigration, DomainState};
use crate::decide::{Draft, Write};
use crate::model::Account;
use crate::store::tables::{Directory, Record, RecordName};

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
        let (directory, id) = (self.directory, account.id);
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
        let (directory, mut awaited) = (self.directory, None);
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
