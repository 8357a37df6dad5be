//! The journal of a domain: the archive that gets a copy of its mail (decision 179).
//!
//! Invariants:
//! - A journal copies no mail of an account that is closed to the person who has chosen its archive.
//! - Only a person whose scope includes that of a journal can change it, or open its archive mailbox.
//! - An archive on this server is a mailbox of the domain's customer, and cannot leave it or be deleted.

use crate::authorship::Author;
use crate::command::Reply;
use crate::decide::Draft;
use crate::model::{Account, Role};
use crate::policy::permissions::{Denial, PermissionScope, Right};
use crate::refusal::Refusal;
use crate::store::references::{IdMap, required};
use crate::store::table::{Indexing, Owner};
use crate::store::tables::{Directory, Record, RecordName};
use crate::{AccountHome, Feature};
pub use estafette_model::JournalScope;
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, Address, Domain, DomainId};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The destination of a journal's reports.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Archive {
    /// The address. That of a mailbox may have changed since it was stored.
    #[n(0)] pub address: Address,
    /// The account, unless the archive is on another server.
    #[n(1)] pub mailbox: Option<AccountId>,
}

/// The journal of a domain.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct DomainJournal {
    /// Where the reports go. [`Directory::archive_of`] gives the present address.
    #[n(0)] pub archive: Archive,
    /// Whose mail is copied.
    #[n(1)] pub scope: JournalScope,
    /// Whether so many reports wait that the mail of the domain is deferred.
    #[n(2)] pub is_full: bool,
    /// The account that has chosen the archive. It is no declared reference, so that it outlasts a purge.
    #[n(3)] pub(crate) author: Option<Author>,
}

/// A change of the journal of a domain.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum JournalChange {
    /// Starts the journal, or gives it another archive.
    #[n(0)] Set {
        /// An address on another server, or that of a mailbox.
        #[n(0)] address: Address,
        /// The scope of the person who makes the change. The journal gets `All` only if it needs that.
        #[n(1)] scope: JournalScope,
    },
    /// Ends the journal.
    #[n(1)] Remove,
    /// Records whether the waiting reports have reached their limit.
    #[n(2)] SetFull(#[n(0)] bool),
    /// Records in the audit log that this number of waiting reports is about to be discarded.
    #[n(3)] NoteDiscard(#[n(0)] u64),
}

/// Why a change that concerns a journal is refused.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error, Encode, Decode)]
#[cbor(flat)]
pub enum JournalRefusal {
    /// The address is hosted here, but is no mailbox of the customer.
    #[error("the archive must be a mailbox of the same customer, or an address on another server")]
    #[n(0)] InvalidArchive,
    /// An account that is to be deleted, or moved to another customer, is an archive.
    #[error("the journal of {domain} needs its archive mailbox; give it another archive, or end it first")]
    #[n(1)] ArchiveInUse {
        /// The name of the domain.
        #[n(0)] domain: String,
    },
}

impl JournalRefusal {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            JournalRefusal::InvalidArchive => "invalid-archive",
            JournalRefusal::ArchiveInUse { .. } => "archive-in-use",
        }
    }
}

impl JournalChange {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            JournalChange::Set { .. } | JournalChange::SetFull(_) => "domain.journal",
            JournalChange::Remove => "domain.journal-end",
            JournalChange::NoteDiscard(_) => "domain.journal-discard",
        }
    }
}

impl DomainJournal {
    pub(crate) fn translate(&mut self, ids: &dyn IdMap) -> bool {
        required(&mut self.archive.mailbox, ids)
    }

    pub(crate) fn index(directory: &mut Directory, id: &DomainId, journal: &DomainJournal, step: Indexing) {
        match journal.archive.mailbox {
            Some(account) => step.apply(&mut directory.archive_mailboxes, [(account, *id)]),
            None => {
                step.apply(&mut directory.remote_archives, [(journal.archive.address.domain.clone(), *id)])
            }
        }
    }
}

impl Directory {
    /// Whether any domain has a journal.
    pub fn has_journals(&self) -> bool {
        !self.journals.is_empty()
    }

    /// The journal of a domain, which may be deleted.
    pub fn domain_journal(&self, domain: DomainId) -> Option<&DomainJournal> {
        self.journals.get(&domain)
    }

    /// All journals, including those of deleted domains.
    pub fn domain_journals(&self) -> impl Iterator<Item = (DomainId, &DomainJournal)> {
        self.journals.iter().map(|(domain, journal)| (*domain, journal))
    }

    /// Whether a domain was deleted and cannot return. A node that has not yet learned of a domain says no.
    pub fn was_domain_purged(&self, domain: DomainId) -> bool {
        self.tombstones.contains_key(&Owner::Domain(domain))
            && self.domain(domain).is_none()
            && self.deleted_domain(domain).is_none()
    }

    /// The archive of a journal, under its present address.
    pub fn archive_of(&self, journal: &DomainJournal) -> Archive {
        let present = journal.archive.mailbox.and_then(|id| self.primary_address(self.account(id)?));
        let address = present.unwrap_or_else(|| journal.archive.address.clone());
        Archive { address, mailbox: journal.archive.mailbox }
    }

    /// The archive that an address stands for.
    ///
    /// # Errors
    /// [`JournalRefusal::InvalidArchive`] unless [`Directory::is_valid_archive`] holds.
    pub fn archive_at(&self, domain: DomainId, address: &Address) -> Result<Archive, Refusal> {
        let is_hosted = self.receiving_domain(&address.domain).is_some();
        let account = self.account_at(address).filter(|account| {
            is_hosted && account.services.mailbox && self.account_home(account) == AccountHome::Here
        });
        let archive = Archive { address: address.clone(), mailbox: account.map(|account| account.id) };
        match self.is_valid_archive(domain, &archive) {
            true => Ok(archive),
            false => Err(Refusal::Journal(JournalRefusal::InvalidArchive)),
        }
    }

    /// Whether the reports of a domain may go to an archive. That ends if its mailbox moves to another
    /// customer, or if its remote address becomes a hosted one, which somebody else may come to hold.
    pub fn is_valid_archive(&self, domain: DomainId, archive: &Archive) -> bool {
        match archive.mailbox {
            Some(account) => self
                .customer_of_domain(domain)
                .is_some_and(|customer| self.customer_of_account(account) == Some(customer)),
            None => self.receiving_domain(&archive.address.domain).is_none(),
        }
    }

    /// The journals whose reports go to the mailbox of an account.
    pub fn journals_into(&self, account: AccountId) -> impl Iterator<Item = (DomainId, &DomainJournal)> {
        let domains = self.archive_mailboxes.range((account, DomainId(0))..=(account, DomainId(u64::MAX)));
        let journals = domains.filter_map(|(_, domain)| Some((*domain, self.journals.get(domain)?)));
        journals.filter(|(domain, journal)| self.is_valid_archive(*domain, &journal.archive))
    }

    /// Whether the reports of any journal go to an address in a remote domain.
    pub fn has_remote_archive_in(&self, name: &Domain) -> bool {
        let mut later = self.remote_archives.range((name.clone(), DomainId(0))..);
        later.next().is_some_and(|(known, _)| known == name)
    }

    /// The widest journal that an account may have in a domain; `None` without the right.
    pub fn journal_scope_of(&self, actor: AccountId, domain: DomainId) -> Option<JournalScope> {
        let customer = self.customer_of_domain(domain)?;
        if self.account(actor)?.role == Role::Operator {
            Some(JournalScope::All)
        } else if self.administers_customer(actor, customer) {
            Some(JournalScope::Customer)
        } else if self.administers(actor, domain) {
            Some(JournalScope::Domain)
        } else if !self.has_right(actor, domain, Right::Journal) {
            None
        } else if self.delegations(actor, domain).any(|delegation| delegation.locked_closed) {
            Some(JournalScope::Unlocked)
        } else {
            Some(JournalScope::Owners)
        }
    }

    /// The narrowest scope with which a journal of `domain` copies the mail of an account.
    pub fn journal_scope_for(&self, domain: DomainId, account: &Account) -> JournalScope {
        if !self.customer_of_domain(domain).is_some_and(|customer| self.is_confined_to(account, customer)) {
            return JournalScope::All;
        }
        let is_within = |seat: DomainId| self.lineage(seat).any(|above| above == domain);
        if !self.seats(account).all(is_within) {
            JournalScope::Customer
        } else if self.seats(account).next().is_some() || self.journals_into(account.id).next().is_some() {
            JournalScope::Domain
        } else if account.locked {
            JournalScope::Owners
        } else {
            JournalScope::Unlocked
        }
    }

    /// [`Directory::journal_scope_for`] of each account of a domain. It examines all of them.
    pub fn journal_scopes_in(&self, domain: DomainId) -> impl Iterator<Item = JournalScope> {
        let accounts = self.domains.get(&domain).into_iter().flat_map(|entry| &entry.accounts);
        accounts.filter_map(move |id| Some(self.journal_scope_for(domain, &self.peek_account(*id)?)))
    }

    /// Whether an account is the archive of a journal that is beyond the reach of `actor`. Such a mailbox
    /// is closed to all delegates, like the accounts of the staff.
    pub(crate) fn is_closed_archive(&self, actor: AccountId, account: AccountId) -> bool {
        self.journals_into(account).any(|(domain, journal)| {
            self.journal_scope_of(actor, domain) < Some(journal.scope.max(JournalScope::Domain))
        })
    }

    /// Checks the permission of an account that is no operator.
    pub(crate) fn allowed_journal(
        &self,
        actor: AccountId,
        domain: DomainId,
        change: &JournalChange,
    ) -> Result<(), Refusal> {
        let own = self.journal_scope_of(actor, domain).ok_or(Refusal::NotAllowed)?;
        if self.domain_journal(domain).is_some_and(|journal| journal.scope > own) {
            return Err(Denial::Closed.into());
        }
        match change {
            JournalChange::Set { address, scope } if *scope <= own => {
                let mailbox = self.archive_at(domain, address)?.mailbox.filter(|id| *id != actor);
                let account = mailbox.and_then(|id| self.account(id));
                account.map_or(Ok(()), |account| self.opens(actor, account, Right::Journal))
            }
            JournalChange::Remove | JournalChange::NoteDiscard(_) => Ok(()),
            JournalChange::Set { .. } | JournalChange::SetFull(_) => Err(Refusal::NotAllowed),
        }
    }

    /// Refuses the loss of `accounts` if a journal needs one of them. `domain` is deleted with them.
    pub(crate) fn check_archives(
        &self,
        accounts: &BTreeSet<AccountId>,
        domain: Option<DomainId>,
    ) -> Result<(), Refusal> {
        let journaled = accounts.iter().flat_map(|id| self.journals_into(*id)).map(|(id, _)| id);
        match journaled.filter(|id| Some(*id) != domain).find_map(|id| self.domain(id)) {
            Some(other) => {
                Err(Refusal::Journal(JournalRefusal::ArchiveInUse { domain: other.name.to_string() }))
            }
            None => Ok(()),
        }
    }
}

impl Draft<'_> {
    pub(crate) fn change_journal(
        &mut self,
        domain: DomainId,
        change: &JournalChange,
    ) -> Result<Reply, Refusal> {
        let directory = self.directory;
        self.edit_domain(domain)?;
        let before = directory.domain_journal(domain);
        let old_address = before.map(|journal| directory.archive_of(journal).address);
        match (change, before) {
            (JournalChange::Set { address, scope }, _) => {
                // A journal that has outlasted the feature must still be able to follow its archive.
                if before.is_none() {
                    directory.permit_plan_feature(PermissionScope::Domain(domain), Feature::Journal)?;
                }
                let archive = directory.archive_at(domain, address)?;
                let old_scope = before.map(|journal| journal.scope);
                // An operator's journal is the customer's to change, unless it has to cover more. Below that
                // scope, an administrator would drop out of it as soon as the customer gets another domain.
                let needed = directory.journal_scopes_in(domain).chain(old_scope);
                let scope = needed.fold(JournalScope::Customer, Ord::max).min(*scope);
                self.audit.changed("archive", old_address.as_ref(), Some(address));
                self.audit.changed("journal-scope", old_scope, Some(scope));
                let is_full = before.is_some_and(|journal| journal.is_full);
                let author = self.author_in(domain);
                self.put(Record::DomainJournal(domain, DomainJournal { archive, scope, is_full, author }));
            }
            (JournalChange::Remove, Some(_)) => {
                self.audit.changed("archive", old_address, None);
                self.remove(RecordName::DomainJournal(domain));
            }
            (JournalChange::SetFull(is_full), Some(journal)) => {
                self.audit.set("full", is_full);
                self.put(Record::DomainJournal(
                    domain,
                    DomainJournal { is_full: *is_full, ..journal.clone() },
                ));
            }
            (JournalChange::NoteDiscard(count), _) => self.audit.set("reports", count),
            (JournalChange::Remove | JournalChange::SetFull(_), None) => {}
        }
        Ok(Reply::Done)
    }
}
