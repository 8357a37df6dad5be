//! Enforces the limits of plans. A limit applies to a domain and its subdomains together.

use crate::command::QuotaChoice;
use crate::decide::Draft;
use crate::model::{HostedDomain, Plan, PlanFields};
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

/// Checks that domains that together use `total` may replace `before` with `after`.
pub(crate) fn check_usage(
    plan: &PlanFields,
    total: Usage,
    before: Usage,
    after: Usage,
) -> Result<(), Refusal> {
    let (boxes, aliases) = (plan.mailboxes.map(u64::from), plan.aliases.map(u64::from));
    check(LimitKind::Mailboxes, boxes, total.mailboxes, before.mailboxes, after.mailboxes)?;
    check(LimitKind::Storage, plan.storage_bytes, total.quota_bytes, before.quota_bytes, after.quota_bytes)?;
    check(LimitKind::Aliases, aliases, total.aliases, before.aliases, after.aliases)?;
    match plan.storage_bytes {
        Some(allowed) if after.unlimited > before.unlimited => Err(Refusal::PlanLimit {
            limit: LimitKind::Storage,
            allowed,
            used: total.quota_bytes,
            asked: u64::MAX,
        }),
        _ => Ok(()),
    }
}

/// Checks that `more` subdomains may be added to `total`.
pub(crate) fn check_subdomains(plan: &PlanFields, total: u64, more: u64) -> Result<(), Refusal> {
    check(LimitKind::Subdomains, plan.subdomains.map(u64::from), total, 0, more)
}

impl Draft<'_> {
    pub(crate) fn plan_of(&self, domain: &HostedDomain) -> Result<&Plan, Refusal> {
        self.directory.plan_of(domain).ok_or(Refusal::UnknownPlan)
    }

    /// Checks that a domain's plan allows it to replace `before` with `after`.
    pub(crate) fn check_growth(&self, domain: DomainId, before: Usage, after: Usage) -> Result<(), Refusal> {
        let record = &self.directory.need_domain(domain)?.record;
        let total = self.directory.family_usage(self.directory.root_of(record));
        check_usage(&self.directory.limits_of(self.plan_of(record)?), total, before, after)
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
