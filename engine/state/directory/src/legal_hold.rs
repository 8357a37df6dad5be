//! Legal holds on accounts (decision 178). The account's shard preserves the mail, and follows the
//! record here by its revision.
//!
//! Invariants:
//! - An account under legal hold is neither deleted nor purged. The check reads the pending writes, so
//!   no command bypasses it.
//! - Nobody places, lifts or uses the legal hold of the own account, and the account's own history in
//!   the audit log has no entry about it.
//! - The record of a lifted legal hold stays until the purge, so that revisions only grow.

use crate::command::Reply;
use crate::decide::{Draft, Write, check_text};
use crate::policy::features::Feature;
use crate::policy::permissions::{Denial, PermissionScope, Right};
use crate::refusal::Refusal;
use crate::store::table::{Indexing, Owner};
use crate::store::tables::{Directory, Record, RecordName};
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, CustomerId};
use serde::{Deserialize, Serialize};

/// The reason of a legal hold that only a shard or the backup repository has remembered.
const RECOVERED_REASON: &str = "Recovered after a restore";

/// A legal hold that is in force.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct LegalHold {
    /// The matter that it serves.
    #[n(0)] pub reason: String,
    /// When it was placed: log time, in milliseconds since the Unix epoch.
    #[n(1)] pub since_ms: u64,
    /// A username, `console` or `system`.
    #[n(2)] pub placed_by: String,
    /// Whether only an operator may change or lift it.
    #[n(3)] pub by_operator: bool,
}

/// The latest decision on the legal hold of an account.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct LegalHoldRecord {
    /// Grows with each decision. It follows the log time, so it also grows across restores.
    #[n(0)] pub revision: u64,
    /// `None` once it is lifted.
    #[n(1)] pub in_force: Option<LegalHold>,
}

/// The deleted data of an account under legal hold, as it was last measured.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct LegalHoldUsage {
    /// The customer in whose storage it counts.
    #[n(0)] pub(crate) customer: CustomerId,
    #[n(1)] pub(crate) bytes: u64,
}

impl LegalHoldUsage {
    pub(crate) fn index(directory: &mut Directory, id: &AccountId, usage: &Self, indexing: Indexing) {
        indexing.apply(&mut directory.legal_hold_sizes, [(usage.customer, *id, usage.bytes)]);
    }
}

/// The argument of [`crate::Change::LegalHold`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum LegalHoldChange {
    /// Places a legal hold with this reason, or changes the reason of the one in force.
    #[n(0)] Place(#[n(0)] String),
    /// Lifts the legal hold.
    #[n(1)] Lift,
    /// Records a search, with its conditions. This and the next two write only an audit entry.
    #[n(2)] Search(#[n(0)] String),
    /// Records that the email with this ID is read.
    #[n(3)] Read(#[n(0)] u64),
    /// Records an export.
    #[n(4)] Export,
    /// Records the size of the deleted data, in bytes. Only the server may.
    #[n(5)] Measure(#[n(0)] u64),
    /// Puts a legal hold in force with a revision above this one, which the directory has
    /// lost in a restore. Only the server may.
    #[n(6)] Recover(#[n(0)] u64),
}

impl LegalHoldChange {
    /// The start of the [`crate::Change::code`] of every such change.
    pub const CODE_PREFIX: &'static str = "legal-hold.";

    pub(crate) fn code(&self) -> &'static str {
        match self {
            LegalHoldChange::Place(_) => "legal-hold.place",
            LegalHoldChange::Lift => "legal-hold.lift",
            LegalHoldChange::Search(_) => "legal-hold.search",
            LegalHoldChange::Read(_) => "legal-hold.read",
            LegalHoldChange::Export => "legal-hold.export",
            LegalHoldChange::Measure(_) | LegalHoldChange::Recover(_) => "legal-hold.recover",
        }
    }
}

/// Why a change that concerns a legal hold was refused.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error, Encode, Decode)]
#[cbor(flat)]
pub enum LegalHoldRefusal {
    /// The change would delete, purge or erase an account under legal hold.
    #[error("{name} is under legal hold, and cannot be deleted, purged or erased until that is lifted")]
    #[n(0)] InForce {
        /// The address of the account.
        #[n(0)] name: String,
    },
    /// The change needs a legal hold.
    #[error("the account is not under legal hold")]
    #[n(1)] NotInForce,
    /// The actor is the owner of the account.
    #[error("nobody can see or change the legal hold of their own account; ask another authorised person")]
    #[n(2)] OwnAccount,
}

impl LegalHoldRefusal {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            LegalHoldRefusal::InForce { .. } => "legal-hold",
            LegalHoldRefusal::NotInForce => "no-legal-hold",
            LegalHoldRefusal::OwnAccount => "own-legal-hold",
        }
    }
}

impl From<LegalHoldRefusal> for Refusal {
    fn from(refusal: LegalHoldRefusal) -> Refusal {
        Refusal::LegalHold(refusal)
    }
}

impl Directory {
    /// The latest decision on the legal hold of an account; `None` if it has never had one.
    pub fn legal_hold_record(&self, id: AccountId) -> Option<&LegalHoldRecord> {
        self.legal_holds.get(&id)
    }

    /// The accounts that have a [`Directory::legal_hold_record`], in ascending order.
    pub fn accounts_with_legal_hold_records(&self) -> impl Iterator<Item = AccountId> {
        self.legal_holds.keys().copied()
    }

    /// The legal hold of an account, if one is in force.
    pub fn legal_hold(&self, id: AccountId) -> Option<&LegalHold> {
        self.legal_hold_record(id)?.in_force.as_ref()
    }

    /// Whether a legal hold is in force on an account. Never reveal this to its owner.
    pub fn is_under_legal_hold(&self, id: AccountId) -> bool {
        self.legal_hold(id).is_some()
    }

    /// All legal holds that are in force, in the order of the accounts' IDs.
    pub fn legal_holds(&self) -> impl Iterator<Item = (AccountId, &LegalHold)> {
        self.legal_holds.iter().filter_map(|(id, record)| Some((*id, record.in_force.as_ref()?)))
    }

    /// The size in bytes of the deleted data of an account under legal hold, as last measured, and the
    /// customer in whose storage it counts.
    pub fn legal_hold_usage(&self, id: AccountId) -> Option<(CustomerId, u64)> {
        self.legal_hold_usages.get(&id).map(|usage| (usage.customer, usage.bytes))
    }

    /// The sum of [`Directory::legal_hold_usage`] over the accounts of a customer.
    pub fn legal_hold_bytes(&self, id: CustomerId) -> u64 {
        let sizes = self.legal_hold_sizes.range((id, AccountId(0), 0)..=(id, AccountId(u64::MAX), u64::MAX));
        sizes.map(|(.., bytes)| *bytes).fold(0, u64::saturating_add)
    }

    /// The customers for which [`Directory::legal_hold_bytes`] is above 0.
    pub fn customers_with_legal_hold_bytes(&self) -> std::collections::BTreeSet<CustomerId> {
        self.legal_hold_sizes.iter().filter(|(.., bytes)| *bytes > 0).map(|(id, ..)| *id).collect()
    }

    /// Checks that an account may see and use the legal hold of another.
    ///
    /// # Errors
    /// [`LegalHoldRefusal::OwnAccount`]; as [`Directory::opens`].
    pub fn opens_legal_hold(&self, actor: AccountId, target: AccountId) -> Result<(), Refusal> {
        if actor == target {
            return Err(LegalHoldRefusal::OwnAccount.into());
        }
        self.opens(actor, self.account(target).ok_or(Refusal::NotAllowed)?, Right::LegalHold)
    }

    /// Whether a legal hold forbids the purge of an account. What an interrupted restore has staged is
    /// only a copy of a backup.
    pub(crate) fn must_stay(&self, id: AccountId) -> bool {
        self.is_under_legal_hold(id)
            && self.deleted_account(id).is_none_or(|deleted| deleted.note.staged_by.is_none())
    }

    fn require_no_legal_hold(&self, id: AccountId) -> Result<(), Refusal> {
        if !self.must_stay(id) {
            return Ok(());
        }
        Err(LegalHoldRefusal::InForce { name: self.label_of(Owner::Account(id)) }.into())
    }

    /// Refuses if an account of a customer is under legal hold.
    pub(crate) fn require_no_legal_holds_of(&self, customer: CustomerId) -> Result<(), Refusal> {
        let customer_of = |id| {
            let domain = self.kept_account(id)?.domain?;
            self.customer_of_domain(domain).or_else(|| Some(self.deleted_domain(domain)?.domain.customer))
        };
        let mut own = self.legal_holds().filter(|(id, _)| customer_of(*id) == Some(customer));
        own.try_for_each(|(id, _)| self.require_no_legal_hold(id))
    }
}

impl Draft<'_> {
    pub(crate) fn change_legal_hold(
        &mut self,
        id: AccountId,
        change: &LegalHoldChange,
    ) -> Result<Reply, Refusal> {
        let directory = self.directory;
        let account = directory.kept_account(id).ok_or(Refusal::UnknownAccount)?;
        self.audit.object = account.username.to_string();
        let in_force = directory.legal_hold(id).ok_or(LegalHoldRefusal::NotInForce);
        match change {
            LegalHoldChange::Place(reason) => self.place_legal_hold(id, reason)?,
            LegalHoldChange::Lift => {
                let old = in_force?;
                self.check_operators_legal_hold(old)?;
                self.audit.changed("reason", Some(&old.reason), None);
                self.put_legal_hold(id, 0, None);
                if directory.legal_hold_usages.contains_key(&id) {
                    self.remove(RecordName::LegalHoldUsage(id));
                }
            }
            LegalHoldChange::Search(conditions) => {
                in_force?;
                self.audit.set("search", conditions);
            }
            LegalHoldChange::Read(email) => {
                in_force?;
                self.audit.set("message", email);
            }
            LegalHoldChange::Export => {
                in_force?;
            }
            LegalHoldChange::Measure(_) | LegalHoldChange::Recover(_) if !self.by_system => {
                return Err(Refusal::NotAllowed);
            }
            LegalHoldChange::Measure(bytes) => {
                if let Some(customer) = directory.customer_of_account(id)
                    && in_force.is_ok()
                {
                    self.put(Record::LegalHoldUsage(id, LegalHoldUsage { customer, bytes: *bytes }));
                }
            }
            LegalHoldChange::Recover(revision) => self.recover_legal_hold(id, *revision),
        }
        Ok(Reply::Done)
    }

    fn place_legal_hold(&mut self, id: AccountId, reason: &str) -> Result<(), Refusal> {
        let directory = self.directory;
        check_text("reason", reason, false)?;
        let (_, home) = directory.need_mailbox(id)?;
        if directory.is_erased(Owner::Customer(home.record.customer)) {
            return Err(Refusal::Erased);
        }
        let old = directory.legal_hold(id);
        let mut new = match old {
            Some(old) => {
                self.check_operators_legal_hold(old)?;
                old.clone()
            }
            None => {
                directory.permit_plan_feature(PermissionScope::Account(id), Feature::LegalHold)?;
                self.new_legal_hold()
            }
        };
        reason.trim().clone_into(&mut new.reason);
        new.by_operator = self.by_operator;
        self.audit.changed("reason", old.map(|old| &old.reason), Some(&new.reason));
        self.put_legal_hold(id, 0, Some(new));
        Ok(())
    }

    fn recover_legal_hold(&mut self, id: AccountId, revision: u64) {
        let directory = self.directory;
        // A decision may have come between the proposer's read and this command.
        if directory.legal_hold_record(id).is_some_and(|record| record.revision >= revision) {
            return;
        }
        let recovered = || LegalHold { reason: RECOVERED_REASON.to_owned(), ..self.new_legal_hold() };
        let hold = directory.legal_hold(id).cloned().unwrap_or_else(recovered);
        self.put_legal_hold(id, revision, Some(hold));
    }

    fn new_legal_hold(&self) -> LegalHold {
        LegalHold {
            reason: String::new(),
            since_ms: self.time_ms,
            placed_by: self.actor.clone(),
            by_operator: self.by_operator,
        }
    }

    fn check_operators_legal_hold(&self, hold: &LegalHold) -> Result<(), Refusal> {
        if hold.by_operator && !self.by_operator { Err(Denial::Imposed.into()) } else { Ok(()) }
    }

    /// Writes the next revision, which is also above `floor`.
    fn put_legal_hold(&mut self, id: AccountId, floor: u64, in_force: Option<LegalHold>) {
        let last = self.directory.legal_hold_record(id).map_or(0, |record| record.revision).max(floor);
        let revision = last.saturating_add(1).max(self.time_ms);
        self.put(Record::LegalHold(id, LegalHoldRecord { revision, in_force }));
    }

    /// Refuses pending writes that delete or purge an account under legal hold.
    pub(crate) fn check_legal_holds(&self) -> Result<(), Refusal> {
        self.writes.iter().try_for_each(|write| match write {
            Write::Remove(RecordName::Account(id) | RecordName::LegalHold(id)) => {
                self.directory.require_no_legal_hold(*id)
            }
            _ => Ok(()),
        })
    }
}
