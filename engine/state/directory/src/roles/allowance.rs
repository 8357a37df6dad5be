//! The allowance of a reseller, and the check that no command exceeds it.
//!
//! A customer counts with all that its plan and its extras promise, or with its usage where that is
//! more. Its administrators therefore meet only the limits of their own plan, and learn nothing about
//! the reseller's other customers. The check reads the pending writes, so no command bypasses it.

use super::RoleRefusal;
use crate::command::Change;
use crate::customer::Customer;
use crate::decide::{Draft, Write};
use crate::hosting::HostingChange;
use crate::model::{Plan, PlanId};
use crate::refusal::Refusal;
use crate::store::indexes::Usage;
use crate::store::tables::{Directory, Record};
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, CustomerId, DomainId};
use std::collections::{BTreeMap, BTreeSet};

/// The amount that stands for a plan without a limit.
const UNLIMITED: u64 = u64::MAX;
const STORAGE: &str = "storage";
const NAMES: [&str; 4] = ["customers", "domains", "mailboxes", STORAGE];

/// What a reseller may give to all its customers together. `None` is no limit.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Allowance {
    /// The plans that it may assign. A deleted plan may remain in the set.
    #[n(0)] pub plans: BTreeSet<PlanId>,
    /// The number of customers.
    #[n(1)] pub customers: Option<u32>,
    /// The number of domains, without subdomains.
    #[n(2)] pub domains: Option<u32>,
    /// The number of mailboxes.
    #[n(3)] pub mailboxes: Option<u32>,
    /// The storage, in bytes.
    #[n(4)] pub storage_bytes: Option<u64>,
    /// Whether the domains that it enters need no proof.
    #[n(5)] pub any_domain: bool,
}

impl Allowance {
    /// The limits, in the order of [`Totals::amounts`].
    fn limits(&self) -> [Option<u64>; 4] {
        let count = |limit: Option<u32>| limit.map(u64::from);
        [count(self.customers), count(self.domains), count(self.mailboxes), self.storage_bytes]
    }
}

/// What the customers of a reseller take of its allowance. `u64::MAX` stands for an unlimited plan.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Totals {
    /// The number of customers.
    pub customers: u64,
    /// The number of domains, without subdomains.
    pub domains: u64,
    /// The number of mailboxes.
    pub mailboxes: u64,
    /// The storage, in bytes.
    pub storage_bytes: u64,
}

impl Totals {
    fn amounts(self) -> [u64; 4] {
        [self.customers, self.domains, self.mailboxes, self.storage_bytes]
    }

    /// Adds a customer that uses `used`. The plan is absent if it was deleted after the last domain.
    fn with(self, customer: &Customer, plan: Option<&Plan>, used: Usage) -> Totals {
        let limits = plan.map(|plan| customer.limits(plan));
        let (domains, mailboxes, storage_bytes) = limits.as_ref().map_or((0, 0, 0), |limits| {
            let count = |limit: Option<u32>| limit.map_or(UNLIMITED, u64::from);
            (count(limits.max_domains), count(limits.mailboxes), limits.storage_bytes.unwrap_or(UNLIMITED))
        });
        // The quotas of an overcommitted plan promise nothing.
        let quota_bytes = if limits.is_some_and(|limits| limits.overcommit) { 0 } else { used.quota_bytes };
        Totals {
            customers: self.customers.saturating_add(1),
            domains: self.domains.saturating_add(domains.max(used.domains)),
            mailboxes: self.mailboxes.saturating_add(mailboxes.max(used.mailboxes)),
            storage_bytes: self.storage_bytes.saturating_add(storage_bytes.max(quota_bytes)),
        }
    }
}

/// The pending writes that bear on allowances.
#[derive(Default)]
struct Pending<'a> {
    customers: BTreeMap<CustomerId, &'a Customer>,
    plans: BTreeMap<PlanId, &'a Plan>,
    resellers: BTreeMap<CustomerId, AccountId>,
    allowances: BTreeMap<AccountId, &'a Allowance>,
    /// The usage that returns from a backup, which no plan limits.
    restored: BTreeMap<CustomerId, Usage>,
}

impl Directory {
    /// The allowance of a reseller; `None` for any other account.
    pub fn allowance(&self, reseller: AccountId) -> Option<&Allowance> {
        self.allowances.get(&reseller)
    }

    /// What the customers of a reseller take of its allowance. It examines all their domains.
    pub fn totals_of(&self, reseller: AccountId) -> Totals {
        self.totals_after(reseller, &Pending::default())
    }

    fn totals_after(&self, reseller: AccountId, pending: &Pending<'_>) -> Totals {
        let joining = pending.resellers.iter().filter(|(_, to)| **to == reseller).map(|(id, _)| *id);
        let ids: BTreeSet<CustomerId> = self.customers_of_reseller(reseller).chain(joining).collect();
        let customers = ids
            .into_iter()
            .filter_map(|id| pending.customers.get(&id).copied().or_else(|| self.customer(id)));
        customers.fold(Totals::default(), |totals, customer| {
            let plan = pending.plans.get(&customer.plan).copied().or_else(|| self.plan(customer.plan));
            let before = self.customer_usage(customer);
            let mut used = before.plus(pending.restored.get(&customer.id).copied().unwrap_or_default());
            if before.domains == 0 {
                // The administrator of the first domain does not count.
                let quota_bytes = plan.map_or(0, Plan::allowance_bytes);
                used = used.minus(Usage { mailboxes: 1, quota_bytes, ..Usage::default() });
            }
            totals.with(customer, plan, used)
        })
    }
}

impl Draft<'_> {
    /// Refuses pending writes that take a reseller beyond its allowance, whoever makes them.
    pub(super) fn check_allowances(&self, change: &Change) -> Result<(), Refusal> {
        let directory = self.directory;
        let mut pending = Pending::default();
        for write in &self.writes {
            match write {
                Write::Put(Record::Customer(id, new)) => pending.customers.extend([(*id, new)]),
                Write::Put(Record::Plan(id, new)) => pending.plans.extend([(*id, new)]),
                Write::Put(Record::Resale(id, new)) => pending.resellers.extend([(*id, new.reseller)]),
                Write::Put(Record::Allowance(id, new)) => pending.allowances.extend([(*id, new)]),
                _ => {}
            }
        }
        if matches!(change, Change::Hosting(HostingChange::Install { .. })) {
            pending.restored = self.restored_usage();
        }
        let holders =
            pending.plans.keys().flat_map(|id| directory.customers_with_plan(*id)).map(|one| one.id);
        let customers = pending.customers.keys().chain(pending.restored.keys()).copied().chain(holders);
        let mut resellers: BTreeSet<AccountId> =
            customers.filter_map(|id| directory.reseller_of(id)).collect();
        resellers.extend(pending.resellers.values().chain(pending.allowances.keys()).copied());
        resellers.into_iter().try_for_each(|reseller| check(directory, reseller, &pending))
    }

    /// The usage of the domains and accounts that the pending writes bring back, by customer.
    fn restored_usage(&self) -> BTreeMap<CustomerId, Usage> {
        let directory = self.directory;
        let customer_of = |id: DomainId| {
            directory.customer_of_domain(id).or_else(|| Some(directory.deleted_domain(id)?.domain.customer))
        };
        let mut seen = BTreeSet::new();
        let mut all = BTreeMap::<CustomerId, Usage>::new();
        for write in &self.writes {
            let (customer, usage) = match write {
                Write::Put(Record::Domain(id, new)) if directory.domain(*id).is_none() => {
                    (Some(new.customer), Usage::of_domain(new))
                }
                Write::Put(Record::Account(id, new))
                    if directory.account(*id).is_none() && seen.insert(*id) =>
                {
                    (new.domain.and_then(customer_of), Usage::of_account(new))
                }
                _ => continue,
            };
            if let Some(sum) = customer.map(|id| all.entry(id).or_default()) {
                *sum = sum.plus(usage);
            }
        }
        all
    }
}

/// A total that is beyond its limit may stay there, so that a suspension, for example, always succeeds.
fn check(directory: &Directory, reseller: AccountId, pending: &Pending<'_>) -> Result<(), Refusal> {
    let Some(old) = directory.allowance(reseller) else { return Ok(()) };
    let new = pending.allowances.get(&reseller).copied().unwrap_or(old);
    let before = directory.totals_of(reseller).amounts().into_iter().zip(old.limits());
    let after = directory.totals_after(reseller, pending).amounts().into_iter().zip(new.limits());
    for (name, ((had, old_limit), (needed, limit))) in NAMES.into_iter().zip(before.zip(after)) {
        let Some(allowed) = limit.filter(|allowed| needed > *allowed) else { continue };
        if needed <= had && limit == old_limit {
            continue;
        }
        let reseller = directory.need_account(reseller)?.username.to_string();
        let total = name.to_owned();
        let shown = |amount: u64| if name == STORAGE { size(amount) } else { amount.to_string() };
        let refusal = match needed {
            UNLIMITED => RoleRefusal::Unlimited { reseller, total },
            _ => RoleRefusal::Exceeded { reseller, total, allowed: shown(allowed), needed: shown(needed) },
        };
        return Err(refusal.into());
    }
    Ok(())
}

/// A size in the largest unit that shows it exactly, or else rounded up to MiB.
fn size(bytes: u64) -> String {
    match bytes.is_multiple_of(1 << 30) {
        true => format!("{} GiB", bytes >> 30),
        false => format!("{} MiB", bytes.div_ceil(1 << 20)),
    }
}
