//! The retention rules of customers, domains and accounts (decision 177).
//!
//! Invariants:
//! - Only an administrator sets rules, and never rules that reach an account which is closed to it.
//! - The plan must include the feature for a new or changed rule. Rules can always be removed.
//! - A restore from a backup brings back no rule that was removed, and no time that was changed.

use crate::command::Reply;
use crate::decide::{Draft, check_range};
use crate::image::tombstone::Review;
use crate::policy::permissions::Right;
use crate::refusal::Refusal;
use crate::store::table::Owner;
use crate::store::tables::{Directory, Record, RecordName};
use estafette_model::{Feature, RETENTION_DAYS_MAX, RETENTION_RULES_MAX, RetentionFolder, RetentionRule};
use estafette_types::{AccountId, DomainId, MailboxName};

impl Directory {
    /// The rules that are set for exactly this customer, domain or account.
    pub fn retention_rules(&self, owner: Owner) -> &[RetentionRule] {
        self.retention_rules.get(&owner).map_or(&[], Vec::as_slice)
    }

    /// The owners whose rules apply to `owner`: itself, and then its domain and its customer.
    pub fn retention_levels(&self, owner: Owner) -> impl Iterator<Item = Owner> {
        std::iter::successors(Some(owner), |owner| match *owner {
            Owner::Account(id) => self.account(id)?.domain.map(Owner::Domain),
            Owner::Domain(id) => self.customer_of_domain(id).map(Owner::Customer),
            Owner::Customer(_) => None,
        })
    }

    /// Whether an account inherits other rules in the domain `to` than in `from`. That is never so before
    /// the cluster format of version 0.2, which has brought the rules.
    pub(crate) fn changes_retention(&self, from: DomainId, to: DomainId) -> bool {
        let inherited = |domain| {
            let levels = self.retention_levels(Owner::Domain(domain));
            levels.map(|owner| self.retention_rules(owner)).filter(|rules| !rules.is_empty())
        };
        inherited(from).ne(inherited(to))
    }

    /// Whether any customer, domain or account has rules.
    pub fn has_retention_rules(&self) -> bool {
        !self.retention_rules.is_empty()
    }

    /// The accounts that the rules of `owner` can reach.
    pub fn accounts_under_retention(&self, owner: Owner) -> Vec<AccountId> {
        match owner {
            Owner::Account(id) => vec![id],
            Owner::Domain(id) => self.account_ids_in(id).collect(),
            Owner::Customer(id) => {
                self.domains_of_customer(id).flat_map(|domain| self.account_ids_in(domain)).collect()
            }
        }
    }

    /// Checks that the plan of `owner` includes retention rules.
    ///
    /// # Errors
    /// [`crate::FeatureRefusal::NotInPlan`] if it does not.
    pub fn permit_retention(&self, owner: Owner) -> Result<(), Refusal> {
        match self.retention_levels(owner).last() {
            Some(Owner::Customer(id)) => self.permit_customer_feature(id, Feature::Retention),
            _ => Ok(()),
        }
    }

    /// Checks that an actor may set the rules of `owner`. It examines all accounts that they can reach.
    pub(crate) fn allowed_retention(&self, actor: AccountId, owner: Owner) -> Result<(), Refusal> {
        let administers = match owner {
            Owner::Customer(id) => self.administers_customer(actor, id),
            Owner::Domain(id) => self.administers(actor, id),
            Owner::Account(id) => {
                let home = self.account(id).and_then(|account| account.domain);
                home.is_some_and(|home| self.administers(actor, home))
            }
        };
        if !administers {
            return Err(Refusal::NotAllowed);
        }
        let others = self.accounts_under_retention(owner).into_iter().filter(|id| *id != actor);
        let mut accounts = others.filter_map(|id| self.peek_account(id));
        accounts.try_for_each(|account| self.opens(actor, &account, Right::Accounts))
    }
}

fn check_rule(rule: &RetentionRule) -> Result<(), Refusal> {
    check_range("days", rule.days.into(), 0, RETENTION_DAYS_MAX.into())?;
    let has_valid_name = match &rule.name {
        Some(name) => {
            rule.folder == RetentionFolder::Named
                && MailboxName::parse(name).is_ok_and(|parsed| parsed.as_str() == name)
        }
        None => rule.folder != RetentionFolder::Named,
    };
    if has_valid_name { Ok(()) } else { Err(Refusal::InvalidText { field: "name".to_owned() }) }
}

impl Draft<'_> {
    /// Replaces the rules of a customer, a domain or an account.
    pub(crate) fn set_retention(&mut self, owner: Owner, rules: &[RetentionRule]) -> Result<Reply, Refusal> {
        let directory = self.directory;
        match owner {
            Owner::Customer(id) => self.edit_customer(id).map(drop)?,
            Owner::Domain(id) => directory.need_domain(id).map(drop)?,
            Owner::Account(id) => directory.need_mailbox(id).map(drop)?,
        }
        if rules.len() > RETENTION_RULES_MAX {
            return Err(Refusal::TooMany { field: "rules".to_owned(), max: RETENTION_RULES_MAX as u64 });
        }
        for (position, rule) in rules.iter().enumerate() {
            check_rule(rule)?;
            if rules.iter().take(position).any(|earlier| earlier.has_same_folder(rule)) {
                return Err(Refusal::InvalidText { field: "rules".to_owned() });
            }
        }
        let before = directory.retention_rules(owner);
        if rules.iter().any(|rule| !before.contains(rule)) {
            directory.permit_retention(owner)?;
        }
        for rule in rules {
            let old = before.iter().find(|old| old.has_same_folder(rule));
            self.audit.changed("retention-rule", old, Some(rule));
        }
        for old in before.iter().filter(|old| !rules.iter().any(|rule| rule.has_same_folder(old))) {
            self.audit.changed("retention-rule", Some(old), None);
        }
        if rules.is_empty() {
            self.remove(RecordName::RetentionRules(owner));
        } else {
            self.put(Record::RetentionRules(owner, rules.to_vec()));
        }
        Ok(Reply::Done)
    }
}

/// Gives each rule of a backup the time that it had at the deletion. A tombstone has only numbers, so a
/// later rule cannot return, and is reported.
pub(crate) fn review(_: &Owner, slot: &mut Option<Vec<RetentionRule>>, review: &mut Review<'_>) {
    let mut rules = slot.take().unwrap_or_default();
    let count = (!rules.is_empty()).then_some(rules.len() as u64);
    let latest_count = review.latest("retention rules", count).unwrap_or(0);
    rules.retain_mut(|rule| {
        let key = ("retention", rule.folder, rule.name.clone(), rule.subfolders);
        match review.latest(key, Some(rule.days.into())).and_then(|days| u32::try_from(days).ok()) {
            Some(days) => {
                rule.days = days;
                true
            }
            None => review.revoked(format_args!("the retention rule {rule}")),
        }
    });
    if latest_count > rules.len() as u64 {
        review.lose("retention rules were set after the backup, and do not return; set them again");
    }
    *slot = (!rules.is_empty()).then_some(rules);
}
