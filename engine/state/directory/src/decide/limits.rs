//! Enforces the limits of plans. A limit applies to all domains of a customer together.

use crate::command::QuotaChoice;
use crate::customer::Customer;
use crate::decide::Draft;
use crate::model::{Account, PlanFields};
use crate::refusal::{LimitKind, Refusal};
use crate::store::indexes::Usage;
use estafette_types::DomainId;

/// Refuses growth beyond a limit. Usage that already exceeds the limit may stay or shrink.
fn check(limit: LimitKind, allowed: Option<u64>, total: u64, before: u64, after: u64) -> Result<(), Refusal> {
    let asked = after.saturating_sub(before);
    match allowed {
        Some(allowed) if asked > 0 && total.saturating_add(asked) > allowed => {
            Err(Refusal::PlanLimit { limit, allowed, used: total, asked })
        }
        _ => Ok(()),
    }
}

/// Checks that a customer that uses `total` may replace `before` with `after`.
pub(crate) fn check_usage(
    plan: &PlanFields,
    total: Usage,
    before: Usage,
    after: Usage,
) -> Result<(), Refusal> {
    let boxes = plan.mailboxes.map(u64::from);
    let aliases = plan.aliases.map(u64::from);
    let domains = plan.max_domains.map(u64::from);
    let subdomains = plan.subdomains.map(u64::from);
    // The storage of an overcommitted plan limits real use instead.
    let storage = plan.storage_bytes.filter(|_| !plan.overcommit);
    check(LimitKind::Domains, domains, total.domains, before.domains, after.domains)?;
    check(LimitKind::Subdomains, subdomains, total.subdomains, before.subdomains, after.subdomains)?;
    check(LimitKind::Mailboxes, boxes, total.mailboxes, before.mailboxes, after.mailboxes)?;
    check(LimitKind::Storage, storage, total.quota_bytes, before.quota_bytes, after.quota_bytes)?;
    check(LimitKind::Aliases, aliases, total.aliases, before.aliases, after.aliases)?;
    match storage {
        Some(allowed) if after.unlimited > before.unlimited => Err(Refusal::PlanLimit {
            limit: LimitKind::Storage,
            allowed,
            used: total.quota_bytes,
            asked: u64::MAX,
        }),
        _ => Ok(()),
    }
}

/// Checks that the new limits of a customer cover all that it uses.
pub(crate) fn check_fits(plan: &PlanFields, usage: Usage) -> Result<(), Refusal> {
    check_usage(plan, Usage::default(), Usage::default(), usage).map_err(|refusal| match refusal {
        Refusal::PlanLimit { limit, allowed, asked, .. } => {
            Refusal::PlanTooSmall { limit, allowed, used: asked, domains: usage.domains }
        }
        other => other,
    })
}

impl Draft<'_> {
    /// Checks that the plan of a domain's customer allows it to replace `before` with `after`.
    pub(crate) fn check_growth(&self, domain: DomainId, before: Usage, after: Usage) -> Result<(), Refusal> {
        let directory = self.directory;
        let customer = directory.need_customer(directory.need_domain(domain)?.record.customer)?;
        let limits = customer.limits(directory.need_plan(customer)?);
        check_usage(&limits, directory.customer_usage(customer), before, after)
    }

    /// Checks that the plan allows the new quota of an account.
    pub(crate) fn check_quota(&self, new: &Account) -> Result<(), Refusal> {
        let directory = self.directory;
        let (old, home) = directory.need_mailbox(new.id)?;
        let plan = directory.plan_of(&home.record).ok_or(Refusal::UnknownPlan)?;
        let is_free = directory.customer_administrator(home.record.customer) == Some(new.id);
        let counted = |account: &Account| match is_free {
            true => plan.counted(Usage::of_account(account), account),
            false => Usage::of_account(account),
        };
        self.check_growth(home.record.id, counted(old), counted(new))
    }

    /// Checks that a customer has room for a domain that uses `asked`. `administrator` is the domain's
    /// administrator, if `asked` includes that account.
    pub(crate) fn check_room_for_domain(
        &self,
        customer: &Customer,
        asked: Usage,
        administrator: Option<&Account>,
    ) -> Result<(), Refusal> {
        let plan = self.directory.need_plan(customer)?;
        let total = self.directory.customer_usage(customer);
        let free = administrator.filter(|_| total.domains == 0);
        let asked = free.map_or(asked, |account| plan.counted(asked, account));
        check_usage(&customer.limits(plan), total, Usage::default(), asked)
    }
}

/// Resolves a quota choice to bytes; `None` is unlimited.
pub(crate) fn quota_bytes(choice: QuotaChoice, default_bytes: u64) -> Result<Option<u64>, Refusal> {
    match choice {
        QuotaChoice::Default => Ok(Some(default_bytes)),
        QuotaChoice::Bytes(0) => Err(Refusal::InvalidText { field: "quota".to_owned() }),
        QuotaChoice::Bytes(bytes) => Ok(Some(bytes)),
        QuotaChoice::Unlimited => Ok(None),
    }
}
