//! Remembers which records changed lately, so that an index outside the directory can follow it.
//!
//! The journal is local to a node and is never stored. A reader that has fallen behind by more than
//! the journal keeps, or whose directory was replaced, must start afresh.

use crate::model::{AliasId, PlanId};
use crate::store::indexes::Referrer;
use crate::store::tables::{Directory, Record, RecordName};
use estafette_types::{AccountId, DomainId};
use std::collections::{BTreeSet, VecDeque};
use std::fmt;

/// The number of entries that the journal of a small directory keeps.
pub const JOURNAL_MIN: usize = 16_384;
/// A large directory keeps one entry for so many accounts. A change to a whole domain then forces no
/// rebuild, unless following it would cost about as much.
const ACCOUNTS_PER_ENTRY: usize = 4;

/// A record that was added, changed or removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Touched {
    /// An account or its credentials.
    Account(AccountId),
    /// An alias.
    Alias(AliasId),
    /// A domain, one of its domain aliases, or its customer.
    Domain(DomainId),
    /// A plan.
    Plan(PlanId),
}

#[derive(Default)]
pub(crate) struct Journal {
    /// The position of the first entry.
    start: u64,
    entries: VecDeque<Touched>,
}

/// Directories with equal records are equal, whatever their history.
impl PartialEq for Journal {
    fn eq(&self, _: &Journal) -> bool {
        true
    }
}

impl fmt::Debug for Journal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Journal").finish_non_exhaustive()
    }
}

impl Journal {
    /// An empty journal in which no position of this one is valid.
    pub(crate) fn successor(&self) -> Journal {
        Journal { start: self.end() + 1, entries: VecDeque::new() }
    }

    fn end(&self) -> u64 {
        self.start + self.entries.len() as u64
    }

    fn push(&mut self, touched: Touched) {
        self.entries.push_back(touched);
    }

    /// Notes the aliases that show a changed address among their destinations.
    fn push_aliases(&mut self, referrers: Option<&BTreeSet<Referrer>>) {
        for referrer in referrers.into_iter().flatten() {
            if let Referrer::Alias(id) = referrer {
                self.push(Touched::Alias(*id));
            }
        }
    }

    /// Drops the oldest entries beyond the limit for a directory of so many accounts.
    fn trim(&mut self, accounts: usize) {
        let excess = self.entries.len().saturating_sub(JOURNAL_MIN.max(accounts / ACCOUNTS_PER_ENTRY));
        self.entries.drain(..excess);
        self.start += excess as u64;
    }
}

impl Directory {
    /// The position after the latest change.
    pub fn journal_position(&self) -> u64 {
        self.journal.end()
    }

    /// The records that changed since `position`; `None` if the journal does not reach back so far.
    pub fn touched_since(&self, position: u64) -> Option<impl Iterator<Item = Touched>> {
        let skipped = usize::try_from(position.checked_sub(self.journal.start)?).ok()?;
        (skipped <= self.journal.entries.len()).then(|| self.journal.entries.range(skipped..).copied())
    }

    /// Notes a record that is about to be set.
    pub(crate) fn note_set(&mut self, record: &Record) {
        match record {
            Record::Account(_, account) => {
                self.journal.push(Touched::Account(account.id));
                let old = self.peek_account(account.id);
                if old.is_some_and(|old| old.domain != account.domain || old.addresses != account.addresses) {
                    self.journal.push_aliases(self.referrers.get(&account.id));
                }
            }
            Record::Credentials(id, _) | Record::LdapLink(id, _) => self.journal.push(Touched::Account(*id)),
            Record::OpenIdBinding(id, _) => self.journal.push(Touched::Account(*id)),
            Record::Alias(_, alias) => self.journal.push(Touched::Alias(alias.id)),
            Record::DomainAlias(_, id)
            | Record::Membership(id, _)
            | Record::OldServer(crate::OldServerId::OfDomain(id), _) => {
                self.journal.push(Touched::Domain(*id))
            }
            Record::Plan(_, plan) => self.journal.push(Touched::Plan(plan.id)),
            Record::Customer(id, _) => {
                let first = self.domains_of_customer(*id).next();
                self.journal.entries.extend(first.map(Touched::Domain));
            }
            Record::Domain(_, domain) => {
                self.journal.push(Touched::Domain(domain.id));
                // A new name changes the addresses of everything in the domain.
                if let Some(old) = self.domains.get(&domain.id).filter(|old| old.record.name != domain.name) {
                    old.accounts.iter().for_each(|id| self.journal.push(Touched::Account(*id)));
                    old.aliases.iter().for_each(|id| self.journal.push(Touched::Alias(*id)));
                    old.accounts.iter().for_each(|id| self.journal.push_aliases(self.referrers.get(id)));
                    old.aliases.iter().for_each(|id| self.journal.push_aliases(self.alias_referrers.get(id)));
                }
            }
            _ => {}
        }
        self.journal.trim(self.accounts.len());
    }

    /// Notes a record that is about to be removed.
    pub(crate) fn note_removal(&mut self, name: &RecordName) {
        match name {
            RecordName::Account(id) => self.journal.push(Touched::Account(*id)),
            RecordName::OpenIdBinding(id) => self.journal.push(Touched::Account(*id)),
            RecordName::Alias(id) => self.journal.push(Touched::Alias(*id)),
            RecordName::Domain(id) => self.journal.push(Touched::Domain(*id)),
            RecordName::DomainAlias(name) => {
                if let Some(domain) = self.names.get(name) {
                    self.journal.push(Touched::Domain(*domain));
                }
            }
            _ => {}
        }
        self.journal.trim(self.accounts.len());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_journal_of_a_large_directory_covers_a_large_domain() {
        let mut journal = Journal::default();
        (0..20_000).for_each(|id| journal.push(Touched::Account(AccountId(id))));
        journal.trim(1_000_000);
        assert_eq!((journal.start, journal.end()), (0, 20_000));
        journal.trim(1_000);
        assert_eq!((journal.entries.len(), journal.end()), (JOURNAL_MIN, 20_000));
    }
}
