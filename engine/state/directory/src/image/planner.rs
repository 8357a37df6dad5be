//! Decides which customers, domains and accounts of a backup return.
//!
//! Invariants:
//! - Planning changes nothing, so a dry run reports exactly the plan of the real one.
//! - The live directory is locked for one object at a time. The commands check the names again.

use super::InstallStep;
use super::ids::Ids;
use crate::decide::limits::check_usage;
use crate::model::{Account, HostedDomain};
use crate::store::indexes::Usage;
use crate::store::references::IdMap;
use crate::store::table::Owner;
use crate::store::tables::Directory;
use crate::view::View;
use estafette_types::{AccountId, CustomerId, Domain, DomainId, LocalPart};
use std::collections::BTreeSet;

const NAME_CUSTOMER: &str = "use --customer to name the customer from whom you have the image";

/// The part of a backup that is to return.
#[derive(Clone, Copy, Debug)]
pub struct RestoreRequest {
    /// The owner, by its ID in the backup.
    pub owner: Owner,
    /// Whether the accounts that were purged on their own return with their domain or customer.
    pub with_purged: bool,
    /// Whether the source is an image file, which is not trusted.
    pub is_import: bool,
    /// Identifies the cluster that wrote the backup or the image.
    pub source: u64,
    /// The only existing customer that an import may change; `None` if the import creates its customer.
    pub customer: Option<CustomerId>,
}

/// The commands of a restore, and its report. An entry of the report is an object and a text in English.
#[derive(Debug, Default)]
pub struct RestorePlan {
    /// The names that the claims of other customers must [give up](crate::ClaimChange::Displace) first.
    pub displaced: Vec<Domain>,
    /// The steps to propose, in this order.
    pub steps: Vec<InstallStep>,
    /// The accounts whose mail is restored: their IDs in the backup and in the live directory.
    pub accounts: Vec<(AccountId, AccountId)>,
    /// The kind and the name of each object that the steps create.
    pub created: Vec<String>,
    /// The intended differences from the backup: newer state that is kept, and changed names.
    pub left_out: BTreeSet<(String, String)>,
    /// The things that do not return, although nobody has withdrawn them. They fail the job.
    pub problems: BTreeSet<(String, String)>,
}

/// The reason why an owner cannot return, and the remedy.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub struct RestoreError(pub(super) String);

pub(super) struct Planner<'a> {
    pub(super) old: &'a Directory,
    pub(super) now: &'a View,
    pub(super) request: RestoreRequest,
    pub(super) ids: Ids<'a>,
    pub(super) plan: RestorePlan,
    /// The usage of everything that returns.
    pub(super) asked: Usage,
}

pub(super) fn incomplete() -> RestoreError {
    RestoreError("the directory of the backup is inconsistent".to_owned())
}

fn still_deleted(kind: &str, name: &str) -> RestoreError {
    RestoreError(format!(
        "{name} is deleted but not purged; run `estafette deleted restore {kind} {name}` first"
    ))
}

impl Directory {
    /// Plans the return of an owner from this directory, which is that of a backup, into the live one.
    ///
    /// # Errors
    /// If the owner itself cannot return, or the plan of an existing customer has no room.
    pub fn plan_restore(&self, now: &View, request: RestoreRequest) -> Result<RestorePlan, RestoreError> {
        let ids = Ids::new(self, now, request);
        let plan = RestorePlan::default();
        let asked = Usage::default();
        let mut planner = Planner { old: self, now, request, ids, plan, asked };
        let customer = match request.owner {
            Owner::Customer(id) => planner.select_customer(id),
            Owner::Domain(id) => planner.select_domain(id),
            Owner::Account(id) => planner.select_single_account(id),
        }?;
        for (name, reason, id) in self.domains_left_out(request.owner) {
            let is_missing = id.is_some_and(|id| {
                planner.ids.domain(id).is_none() && planner.check_not_erased(Owner::Domain(id)).is_ok()
            });
            let report = if is_missing { &mut planner.plan.problems } else { &mut planner.plan.left_out };
            if !now.read().is_local_domain(name) {
                report.insert((name.to_string(), reason.to_owned()));
            }
        }
        planner.make_steps()?;
        customer.map_or(Ok(()), |id| planner.check_room(id))?;
        Ok(planner.plan)
    }
}

impl Planner<'_> {
    pub(super) fn leave_out(&mut self, owner: Owner, text: impl ToString) {
        self.plan.left_out.insert((self.old.label_of(owner), text.to_string()));
    }

    pub(super) fn problem(&mut self, owner: Owner, text: impl ToString) {
        self.plan.problems.insert((self.old.label_of(owner), text.to_string()));
    }

    /// Each `select` function for a request returns the live customer that receives the objects.
    fn select_customer(&mut self, id: CustomerId) -> Result<Option<CustomerId>, RestoreError> {
        let old = self.old;
        self.need_customer(id)?;
        for domain in old.domains_of_customer(id) {
            if let Err(error) = self.select_domain(domain) {
                // The operator may have forgotten to name the customer, so none is created.
                if self.request.is_import && self.request.customer.is_none() {
                    return Err(error);
                }
                self.problem(Owner::Domain(domain), error);
            }
        }
        Ok(self.ids.customer(id))
    }

    fn need_customer(&mut self, id: CustomerId) -> Result<(), RestoreError> {
        self.old.customer(id).ok_or_else(incomplete)?;
        if self.ids.customer(id).is_none() {
            self.check_not_erased(Owner::Customer(id))?;
            if let Some(live) = self.ids.claimed_customer(id) {
                let name = self.now.read().label_of(Owner::Customer(live));
                return Err(RestoreError(format!(
                    "the image claims to be of the existing customer {name}; {NAME_CUSTOMER}"
                )));
            }
            self.ids.admit(Owner::Customer(id), true);
        }
        Ok(())
    }

    fn check_not_erased(&self, owner: Owner) -> Result<(), RestoreError> {
        match self.ids.was_erased(owner) {
            true => {
                Err(RestoreError(format!("{} was erased, and cannot be restored", self.old.label_of(owner))))
            }
            false => Ok(()),
        }
    }

    /// Whether `domain` returns with its proof, and only the claim of another customer holds its `name`.
    /// An image displaces nothing, because its author can put any name into it.
    pub(super) fn displaces_claim(&self, domain: &HostedDomain, name: &Domain) -> bool {
        let customer = self.ids.customer(domain.customer);
        let now = self.now.read();
        // The waiver of a reseller may have ended since the backup.
        let is_proven = !self.old.is_unproven(domain) && !now.is_unproven(domain);
        !self.request.is_import && is_proven && now.has_rival_claim(name, customer)
    }

    /// The live domain that is `domain` or stands for it; `None` if its name is free, or will be.
    fn find_domain(&mut self, domain: &HostedDomain) -> Result<Option<DomainId>, RestoreError> {
        let now = self.now.read();
        if let Some(id) = self.ids.domain(domain.id) {
            let is_deleted = now.domain(id).is_none() && !self.ids.returns(Owner::Domain(domain.id));
            return if is_deleted {
                Err(still_deleted("domain", domain.name.as_str()))
            } else {
                Ok(Some(id))
            };
        }
        let Some(live) = now.domain_named(&domain.name) else { return Ok(None) };
        if self.displaces_claim(domain, &domain.name) {
            return Ok(None);
        }
        if self.ids.customer(domain.customer) != Some(live.customer) {
            let advice = if !self.request.is_import {
                "if it is the same owner, restore each account with --account and --into"
            } else if self.request.customer.is_some() && now.is_claim(live) {
                "it is only a claim, which you can rename or delete first"
            } else {
                NAME_CUSTOMER
            };
            return Err(RestoreError(format!("{} now belongs to another customer; {advice}", domain.name)));
        }
        self.ids.substitutes.insert(domain.id, live.id);
        Ok(Some(live.id))
    }

    fn need_domain(&mut self, id: DomainId) -> Result<DomainId, RestoreError> {
        let domain = self.old.domain(id).ok_or_else(incomplete)?;
        let advice = if self.request.is_import { "import or create it first" } else { "restore it first" };
        self.find_domain(domain)?
            .ok_or_else(|| RestoreError(format!("the domain {} does not exist; {advice}", domain.name)))
    }

    fn select_domain(&mut self, id: DomainId) -> Result<Option<CustomerId>, RestoreError> {
        let old = self.old;
        let owner = Owner::Domain(id);
        let domain = old.domain(id).filter(|domain| domain.id == id).ok_or_else(incomplete)?;
        if self.find_domain(domain)?.is_none() {
            self.check_not_erased(owner)?;
            let parent = domain.parent.map(|parent| self.need_domain(parent)).transpose()?;
            self.need_customer(domain.customer)?;
            self.ids.admit(owner, parent.is_none_or(|parent| parent < id));
        }
        let is_substituted = self.ids.substitutes.contains_key(&id);
        if is_substituted {
            self.leave_out(owner, "it was created anew, and keeps its present keys, aliases and settings");
        }
        let is_repeated = self.request.is_import && !self.ids.returns(owner);
        if self.loses_suspension(id) {
            self.leave_out(owner, "it is suspended in the image, but exists here and stays in service");
        }
        for account in old.accounts_within(owner) {
            let whole = Owner::Account(account);
            let went_with_domain = match self.now.read().tombstone_for(old, whole) {
                Some(tombstone) => tombstone.with_domain == Some(id),
                None => self.request.is_import || is_substituted || self.ids.returns(owner),
            };
            if let Err(error) = self.check_not_erased(whole) {
                self.leave_out(whole, error);
            } else if is_repeated && self.ids.was_removed(account) {
                self.leave_out(
                    whole,
                    "it was deleted or moved here, and returns only from an image of its own",
                );
            } else if !went_with_domain
                && !self.request.with_purged
                && self.ids.same_account(account).is_none()
            {
                self.leave_out(whole, "it was purged, and returns only with --with-purged or --account");
            } else if let Err(error) = self.select_account(account) {
                self.problem(whole, error);
            }
        }
        for deleted in old.deleted_accounts_of(id).filter(|one| one.note.staged_by.is_none()) {
            self.leave_out(
                Owner::Account(deleted.account.id),
                "it was already deleted at the time of the backup",
            );
        }
        Ok(self.ids.customer(domain.customer))
    }

    /// Whether a domain is suspended in an image, but exists here and is in service.
    pub(super) fn loses_suspension(&self, id: DomainId) -> bool {
        self.request.is_import
            && self.old.is_suspended(id)
            && !self.ids.returns(Owner::Domain(id))
            && self.ids.domain(id).is_some_and(|live| !self.now.read().is_suspended(live))
    }

    fn select_single_account(&mut self, id: AccountId) -> Result<Option<CustomerId>, RestoreError> {
        let no_mailbox = || RestoreError("the account has no mailbox".to_owned());
        let home = self.old.account(id).and_then(|account| account.domain).ok_or_else(no_mailbox)?;
        self.check_not_erased(Owner::Account(id))?;
        let live = self.ids.same_account(id).is_none().then(|| self.need_domain(home)).transpose()?;
        self.select_account(id)?;
        Ok(live.and_then(|live| self.now.read().customer_of_domain(live)))
    }

    fn select_account(&mut self, id: AccountId) -> Result<(), RestoreError> {
        let old = self.old;
        let owner = Owner::Account(id);
        let same = self.ids.same_account(id);
        if same.is_none_or(|live| self.now.read().account(live).is_none()) {
            let account = old.account(id).filter(|account| account.id == id).ok_or_else(incomplete)?;
            let name = old.label_of(owner);
            if !self.is_free_for(account, &account.addresses.first().ok_or_else(incomplete)?.local) {
                let advice = "free the address, or restore its mail with --account and --into";
                return Err(RestoreError(format!(
                    "{name} now belongs to another account or alias; {advice}"
                )));
            }
            if same.is_some() {
                return Err(still_deleted("account", &name));
            }
            self.ids.admit(owner, true);
        } else if self.request.is_import && old.is_under_legal_hold(id) {
            // An existing account gets only the present mail, and keeps its own records.
            self.leave_out(
                owner,
                "it exists here, so its legal hold's deleted data stays behind; export that",
            );
            if same.is_some_and(|live| !self.now.read().is_under_legal_hold(live)) {
                self.problem(owner, "it is under legal hold in the image, but not here; place one");
            }
        }
        self.plan.accounts.extend(self.ids.account(id).map(|live| (id, live)));
        Ok(())
    }

    /// Whether an account of the backup can have one of its addresses again.
    pub(super) fn is_free_for(&self, account: &Account, local: &LocalPart) -> bool {
        let now = self.now.read();
        let Some(home) = account.domain else { return false };
        let is_free = |entry| now.is_free(entry, local) || now.stand_in(account.id, entry, local).is_some();
        self.old.holder(home, &local.folded()).account == Some(account.id)
            && self.ids.domain(home).and_then(|id| now.domains.get(&id)).is_none_or(is_free)
    }

    /// A customer that has no domain gets back all that it had, even if its plan has shrunk since.
    fn check_room(&self, id: CustomerId) -> Result<(), RestoreError> {
        let now = self.now.read();
        let Some(customer) = now.customer(id) else { return Ok(()) };
        let total = now.customer_usage(customer);
        let asked = if total.domains == 0 { Usage::default() } else { self.asked };
        now.need_plan(customer)
            .and_then(|plan| check_usage(&customer.limits(plan), total, Usage::default(), asked))
            .map_err(|refusal| {
                RestoreError(format!("{refusal}; change the plan of the customer {}", customer.name))
            })
    }
}
