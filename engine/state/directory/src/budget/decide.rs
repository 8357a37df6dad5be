//! Sets the budgets of a customer, and refuses the changes that would exceed its bytes in the directory.
//!
//! The check reads the pending writes of a command, so it covers every table and every command. Only the
//! exemptions are listed.

use super::{BudgetRefusal, CustomerBudgets, ROW_MAX_BYTES, account_share};
use crate::command::{Actor, Change, Command, Reply};
use crate::decide::{Draft, Write, check_range};
use crate::ldap::{LdapChange, LdapStep};
use crate::refusal::Refusal;
use crate::store::cost::RowCost;
use crate::store::table::Owner;
use crate::store::tables::{Record, RecordName};
use crate::{AclChange, FORMAT_V0_2, ImapImportChange, OpenIdChange, OwnerChange, ScriptChange};
use estafette_types::{AccountId, CustomerId};
use std::collections::BTreeMap;

/// The highest budget that can be chosen. JSON clients read it exactly.
const CHOICE_MAX: u64 = 1 << 50;
/// The size in bytes up to which an account's declines may grow although a budget is used up. The owner
/// of an unwanted share could otherwise use up the budget, and thereby force the share on its colleagues.
const DECLINES_ASSURED_BYTES: u64 = 64 * 1024;

/// Whether a command works even if it enlarges a customer that has used up its budget. Such a command
/// secures, restricts, moves or deletes something, and can add only a small or bounded amount.
fn is_exempt(command: &Command) -> bool {
    match &command.change {
        // The server proposes the steps of a sync, but the customer's LDAP server chooses them.
        Change::Ldap(_, LdapChange::Step(_, step)) => {
            !matches!(**step, LdapStep::Create(_) | LdapStep::CreateAlias(..) | LdapStep::UpdateAlias(..))
        }
        _ if command.actor == Actor::System => true,
        // The lists of an older policy become larger when a change moves them to rows of their own.
        Change::ChangeFilter { change, .. } => {
            change.allow.is_empty() && change.deny.is_empty() && change.no_warning.is_empty()
        }
        Change::Owner { change, .. } => is_exempt_for_owner(change),
        Change::SignIn { change, .. } => !change.adds_credential(),
        Change::ImapImport { change, .. } => !matches!(**change, ImapImportChange::Start { .. }),
        Change::OpenId(change) => !matches!(**change, OpenIdChange::SetProvider { .. }),
        Change::SetSendAs { granted, .. } => !granted,
        Change::ChangeMembers { add, .. } => add.is_empty(),
        Change::List(crate::ListChange::MailingList { .. }) => true,
        Change::Team(crate::TeamChange::Update { add, .. }) => add.is_empty(),
        Change::SetBcc { to, .. } => to.is_empty(),
        Change::Hosting(crate::HostingChange::Signature { template, .. }) => template.is_none(),
        // Credentials and keys.
        Change::SetPassword { .. } | Change::Credential(_) | Change::Dkim { .. } | Change::Ldap(..)
        // Holds, limits, roles and switches.
        | Change::HoldSending { .. } | Change::HoldMailing { .. } | Change::ConfirmMailing { .. }
        | Change::ReleaseSending { .. } | Change::LegalHold(..) | Change::ChangeAccountLimits { .. }
        | Change::ChangeDomainSending { .. } | Change::ChangeCustomerLimits { .. }
        | Change::SetCustomerPool(..) | Change::Permissions(_) | Change::Role(_) | Change::Customer(_)
        | Change::ChangeDomain { .. } | Change::ChangeAccount { .. } | Change::SetServices { .. }
        | Change::EnableAddress { .. } | Change::SetCatchAll { .. } | Change::Claim(_)
        // Deletions, their undo, and restores.
        | Change::Hosting(_) | Change::Erasure(..) | Change::DeleteDomain { .. }
        | Change::DeleteAccount { .. } | Change::DeleteAlias { .. } | Change::RemoveAddress { .. }
        | Change::RemoveDomainAlias { .. } | Change::SetForwarding { forwarding: None, .. }
        | Change::SetResponder { responder: None, .. } | Change::SetSieve { rules: None, .. }
        // Moves and renames.
        | Change::MoveAccount { .. } | Change::RenameDomain { .. } | Change::Migration(_)
        | Change::AssignShard { .. } | Change::StartShardMove { .. } | Change::AbortShardMove(_)
        | Change::RestartShardMove(_) | Change::FinishShardMove(_) => true,
        _ => false,
    }
}

fn is_exempt_for_owner(change: &OwnerChange) -> bool {
    match change {
        OwnerChange::Acl(change @ AclChange::Edit { .. }) => !change.may_grant(),
        OwnerChange::SetPreferences(_)
        | OwnerChange::ChangeWebmail(_)
        | OwnerChange::PauseForwarding(_)
        | OwnerChange::DeleteDisposable { .. }
        | OwnerChange::ReplaceSieve { script: None, .. }
        | OwnerChange::Script(ScriptChange::Delete(_) | ScriptChange::Activate(None)) => true,
        _ => false,
    }
}

/// The bytes that some rows cost before and after a command.
#[derive(Clone, Copy, Default)]
struct Growth {
    before: u64,
    after: u64,
}

impl Growth {
    fn add(&mut self, other: Growth) {
        self.before = self.before.saturating_add(other.before);
        self.after = self.after.saturating_add(other.after);
    }

    /// Whether the command adds bytes to `used`, and more than are `allowed`.
    fn exceeds(self, used: u64, allowed: u64) -> bool {
        self.after > self.before && used.saturating_add(self.after - self.before) > allowed
    }
}

impl Draft<'_> {
    pub(crate) fn set_budgets(&mut self, id: CustomerId, new: CustomerBudgets) -> Result<Reply, Refusal> {
        self.edit_customer(id)?;
        check_range("directory_bytes", new.directory_bytes.unwrap_or(1), 1, CHOICE_MAX)?;
        check_range("account_messages", new.account_messages.unwrap_or(1), 1, CHOICE_MAX)?;
        let old = self.directory.chosen_budgets(id);
        self.audit.changed("directory-bytes", old.directory_bytes, new.directory_bytes);
        self.audit.changed("account-messages", old.account_messages, new.account_messages);
        if new == CustomerBudgets::default() {
            self.remove(RecordName::Budgets(id));
        } else {
            self.put(Record::Budgets(id, new));
        }
        Ok(Reply::Done)
    }

    /// Refuses pending writes that enlarge a row, an account or a customer beyond its budget.
    pub(crate) fn check_budget(&self, command: &Command) -> Result<(), Refusal> {
        let directory = self.directory;
        if directory.format() < FORMAT_V0_2 || is_exempt(command) {
            return Ok(());
        }
        let is_answer =
            matches!(command.change, Change::Owner { change: OwnerChange::AnswerShare { .. }, .. });
        if is_answer && self.written_bytes() <= DECLINES_ASSURED_BYTES {
            return Ok(());
        }
        let mut total = Growth::default();
        let mut accounts: BTreeMap<AccountId, Growth> = BTreeMap::new();
        // A command that is not exempt concerns one customer. The ledger does not know its new owners yet.
        let mut customer = self.audit.domain.and_then(|id| directory.customer_of_domain(id));
        for (name, record) in self.last_writes() {
            let before = directory.stored_cost(&name);
            let after = record.and_then(|record| directory.cost_of(record));
            let Some((payer, _)) = after.or(before) else { continue };
            let [before, after] = [before, after].map(|one| one.map_or(RowCost::default(), |(_, cost)| cost));
            let written = Growth { before: before.written, after: after.written };
            if written.exceeds(written.before, ROW_MAX_BYTES) {
                return Err(Refusal::Budget(BudgetRefusal::Record { allowed: ROW_MAX_BYTES }));
            }
            let row = Growth { before: before.charged, after: after.charged };
            total.add(row);
            if let Owner::Account(id) = payer {
                accounts.entry(id).or_default().add(row);
            }
            customer = customer.or(match record {
                Some(Record::Domain(_, domain)) => Some(domain.customer),
                _ => directory.ledger.customer_of(payer),
            });
        }
        let Some(customer) = customer.and_then(|id| directory.customer(id)) else { return Ok(()) };
        let Some(allowed) = directory.directory_budget(customer) else { return Ok(()) };
        if total.exceeds(directory.ledger.bytes(Owner::Customer(customer.id)), allowed) {
            return Err(Refusal::Budget(BudgetRefusal::Customer { allowed }));
        }
        let allowed = account_share(allowed);
        for (id, growth) in accounts {
            if growth.exceeds(directory.ledger.bytes(Owner::Account(id)), allowed) {
                return Err(Refusal::Budget(BudgetRefusal::Account { allowed }));
            }
        }
        Ok(())
    }

    /// The record that each pending write leaves under its name; `None` if it is removed.
    fn last_writes(&self) -> BTreeMap<RecordName, Option<&Record>> {
        let mut last = BTreeMap::new();
        for write in &self.writes {
            match write {
                Write::Put(record) => last.extend(record.name().map(|name| (name, Some(record)))),
                Write::Remove(name) => last.extend([(name.clone(), None)]),
            }
        }
        last
    }

    /// The size in bytes of the rows of customers that the command writes.
    pub(crate) fn written_bytes(&self) -> u64 {
        let costs = self.writes.iter().filter_map(|write| match write {
            Write::Put(record) => self.directory.cost_of(record),
            Write::Remove(_) => None,
        });
        costs.fold(0, |sum, (_, cost)| sum.saturating_add(cost.written))
    }
}
