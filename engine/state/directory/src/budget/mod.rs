//! The budgets of a customer: its bytes in the directory, and the messages of each account (decision 142).
//!
//! Invariants:
//! - No budget applies before [`FORMAT_V0_2`] is active, because version 0.1.0 enforces none.
//! - A budget refuses only growth. Nothing is removed from a customer that exceeds one.
//! - The only customer of a server has only the budgets that an operator has chosen.

mod decide;

use crate::FORMAT_V0_2;
use crate::customer::Customer;
use crate::store::table::Owner;
use crate::store::tables::Directory;
use bytesize::ByteSize;
pub use estafette_model::CustomerBudgets;
use estafette_model::{LargestAccount, PlanUsage};
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, CustomerId, DomainId};
use serde::{Deserialize, Serialize};

/// The default budget in the directory: these bytes, and some more for each mailbox.
const BASE_BYTES: u64 = 16 << 20;
const BYTES_PER_MAILBOX: u64 = 256 << 10;
/// The most bytes to which a change may enlarge one row. A change rewrites whole rows, so this bounds
/// its cost. A collection that needs more keeps each entry in a row of its own.
const ROW_MAX_BYTES: u64 = 640 << 10;

/// The default limit on the messages of an account: this number, and one more for so many bytes of its
/// storage. Ordinary mail is larger, and so reaches the quota first.
const BASE_MESSAGES: u64 = 10_000;
const BYTES_PER_MESSAGE: u64 = 4096;
/// The default limit of an account whose storage is unlimited.
const UNLIMITED_STORAGE_MESSAGES: u64 = 10_000_000;

/// Why a change may not add to the directory. All sizes are in bytes.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error, Encode, Decode)]
#[cbor(flat)]
pub enum BudgetRefusal {
    /// The customer would exceed its budget.
    #[error(
        "the customer's directory budget of {} is used up; remove aliases, list entries or rules, or ask \
         the provider for more",
        ByteSize(*allowed).display().iec()
    )]
    #[n(0)] Customer {
        /// The budget.
        #[n(0)] allowed: u64,
    },
    /// One account would exceed its share of the customer's budget.
    #[error(
        "the account's share of the directory budget, {}, is used up; remove list entries or rules, or ask \
         the provider for more",
        ByteSize(*allowed).display().iec()
    )]
    #[n(1)] Account {
        /// The share.
        #[n(0)] allowed: u64,
    },
    /// One list would become too large.
    #[error(
        "the list would exceed the directory budget of one record, {}; divide it, or remove entries",
        ByteSize(*allowed).display().iec()
    )]
    #[n(2)] Record {
        /// The largest size of a record.
        #[n(0)] allowed: u64,
    },
}

impl BudgetRefusal {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            BudgetRefusal::Customer { .. } => "directory-budget",
            BudgetRefusal::Account { .. } => "account-budget",
            BudgetRefusal::Record { .. } => "record-too-large",
        }
    }
}

/// The part of a customer's budget that one account may use, so that it leaves room for the others.
fn account_share(budget_bytes: u64) -> u64 {
    budget_bytes - budget_bytes / 4
}

impl Directory {
    /// The budgets that an operator has chosen for a customer.
    pub fn chosen_budgets(&self, customer: CustomerId) -> CustomerBudgets {
        self.budgets.get(&customer).copied().unwrap_or_default()
    }

    /// Whether the defaults apply. They protect other customers, so they need at least one.
    fn has_default_budgets(&self) -> bool {
        self.format() >= FORMAT_V0_2 && self.customers.len() > 1
    }

    /// The most bytes that a customer may have in the directory; `None` if there is no limit.
    fn directory_budget(&self, customer: &Customer) -> Option<u64> {
        let chosen = self.chosen_budgets(customer.id).directory_bytes;
        if chosen.is_some() || !self.has_default_budgets() {
            return chosen;
        }
        let in_plan = self.plan(customer.plan).and_then(|plan| customer.limits(plan).mailboxes);
        let mailboxes = self.customer_usage(customer).mailboxes.max(in_plan.map_or(0, u64::from));
        Some(BASE_BYTES.saturating_add(mailboxes.saturating_mul(BYTES_PER_MAILBOX)))
    }

    /// The bytes that a customer has in the directory, and its budget.
    pub(crate) fn directory_usage(&self, customer: &Customer) -> PlanUsage {
        PlanUsage::new(self.ledger.bytes(Owner::Customer(customer.id)), self.directory_budget(customer))
    }

    /// The account that has the most bytes in the `visible` domains of a customer. The search visits every
    /// account, so it is made only once half of the budget is used.
    pub(crate) fn largest_account(
        &self,
        customer: CustomerId,
        usage: PlanUsage,
        visible: impl Fn(DomainId) -> bool,
    ) -> Option<LargestAccount> {
        if usage.used < usage.allowed? / 2 {
            return None;
        }
        let domains = self.customer_entries(customer).filter(|entry| visible(entry.record.id));
        let accounts = domains.flat_map(|entry| &entry.accounts);
        let (bytes, id) = accounts.map(|id| (self.ledger.bytes(Owner::Account(*id)), *id)).max()?;
        Some(LargestAccount { username: self.account(id)?.username.to_string(), bytes })
    }

    /// The most messages that an account may have in all its folders; `None` if there is no limit.
    pub fn message_limit(&self, id: AccountId) -> Option<u64> {
        let account = self.account(id)?;
        let customer = self.customer_of_domain(account.domain?)?;
        let chosen = self.chosen_budgets(customer).account_messages;
        if chosen.is_some() || !self.has_default_budgets() {
            return chosen;
        }
        // In an overcommitted plan, a quota can be larger than the storage of the whole customer.
        let storage_bytes = account.quota_bytes.into_iter().chain(self.use_limit_bytes(customer)).min();
        let by_storage = storage_bytes.map(|bytes| BASE_MESSAGES + bytes / BYTES_PER_MESSAGE);
        Some(by_storage.unwrap_or(UNLIMITED_STORAGE_MESSAGES))
    }
}
