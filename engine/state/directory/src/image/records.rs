//! Turns the images of the owners that return into the steps of a restore.
//!
//! Invariants:
//! - Every record passes its table's `review` and `references`. Only the records that hold a name, or
//!   that mean something in one cluster alone, have a further rule here.
//! - Everything is staged before anything is committed, so references may lead in any direction.

use super::planner::{Planner, RestoreError, incomplete};
use super::tombstone::Review;
use super::{InstallStep, StagedAccount};
use crate::hosting::{Place, Reference};
use crate::model::{Account, Alias, AliasOptions, CatchAll, HostedDomain, Role};
use crate::policy::imposed::Restriction;
use crate::resolve::Node;
use crate::store::image::Image;
use crate::store::indexes::{LocalPartEntry, Usage};
use crate::store::references::{IdMap, References};
use crate::store::table::Owner;
use crate::store::tables::Record;
use crate::{Ownership, ProofMethod};
use estafette_record::encode;
use estafette_types::{AccountId, CustomerId, Domain, DomainId, ShardId};
use std::collections::{BTreeMap, BTreeSet};

/// The size at which a step is complete. Its last account or record may take it beyond.
const STEP_BYTES: usize = 64 * 1024;

type Places = BTreeMap<AccountId, Vec<Reference>>;

fn batches<T>(items: Vec<T>, size: impl Fn(&T) -> usize) -> Vec<Vec<T>> {
    let mut all = Vec::new();
    let mut batch = Vec::new();
    let mut bytes = 0;
    for item in items {
        bytes += size(&item);
        batch.push(item);
        if bytes >= STEP_BYTES {
            all.push(std::mem::take(&mut batch));
            bytes = 0;
        }
    }
    all.extend((!batch.is_empty()).then_some(batch));
    all
}

/// Disables the account of an image, so that only an operator can enable it.
fn disable(owner: Owner, records: &mut Vec<Record>) {
    let mut imposed = BTreeSet::from([Restriction::Login]);
    for record in records.iter_mut() {
        match record {
            Record::Account(_, account) => account.disabled = true,
            Record::Restrictions(_, all) => all.append(&mut imposed),
            _ => {}
        }
    }
    records.extend((!imposed.is_empty()).then_some(Record::Restrictions(owner, imposed)));
}

impl Planner<'_> {
    pub(super) fn make_steps(&mut self) -> Result<(), RestoreError> {
        let old = self.old;
        let mut domains = Vec::new();
        let mut accounts = BTreeSet::new();
        for owner in Vec::from_iter(self.ids.returning.keys().copied()) {
            match owner {
                Owner::Customer(id) => self.customer(id).ok_or_else(incomplete)?,
                Owner::Domain(id) => domains.extend(old.domain(id)),
                Owner::Account(id) => accounts.extend([id]),
            }
        }
        domains.iter().for_each(|domain| self.select_aliases(domain.id));
        let mut places = self.places(&accounts);
        // A domain needs its parent and its administrator.
        domains.sort_by_key(|one| {
            (
                one.parent.is_some(),
                old.account(one.administrator).is_none_or(|head| head.domain != Some(one.id)),
            )
        });
        let mut commits = Vec::new();
        for domain in domains {
            commits.push(InstallStep::CommitDomain(self.domain(domain)?));
        }
        let mut staged = BTreeMap::<DomainId, Vec<StagedAccount>>::new();
        let mut singles = Vec::new();
        for (turn, id) in accounts.into_iter().enumerate() {
            let one = self.account(id, turn, places.remove(&id)).ok_or_else(incomplete)?;
            let home = one.account.domain.ok_or_else(incomplete)?;
            singles.extend(self.now.read().domain(home).map(|_| InstallStep::CommitAccount(one.account.id)));
            staged.entry(home).or_default().push(one);
        }
        let steps = &mut self.plan.steps;
        for (home, all) in staged {
            let parts = batches(all, |one| encode(one).len());
            steps.extend(parts.into_iter().map(|part| InstallStep::Accounts(home, part)));
        }
        steps.extend(singles.into_iter().chain(commits));
        let provenances = batches(std::mem::take(&mut self.ids.provenances), |one| encode(one).len());
        steps.splice(..0, provenances.into_iter().map(InstallStep::Provenances));
        if self.ids.reserved.iter().any(|(first, end)| first < end) {
            steps.insert(0, InstallStep::Reserve(self.ids.reserved));
        }
        Ok(())
    }

    /// Runs `work` against the tombstone of an owner, and reports the differences.
    fn review<T>(&mut self, owner: Owner, work: impl FnOnce(&mut Review<'_>) -> T) -> T {
        let old = self.old;
        let now = self.now.read();
        let mut review = Review::new(old, owner, Some(&*now));
        let result = work(&mut review);
        review.notes.into_iter().for_each(|note| self.leave_out(owner, note));
        review.losses.into_iter().for_each(|loss| self.problem(owner, loss));
        result
    }

    /// Gives records the live IDs, and reports the references that lead nowhere.
    fn translate(&mut self, owner: Owner, records: Vec<Record>) -> Vec<Record> {
        self.ids.missing.take();
        let records = records.into_iter().filter_map(|record| record.translated(&self.ids)).collect();
        for name in self.ids.missing.take() {
            self.problem(owner, format!("its settings refer to {name}, which does not exist here"));
        }
        records
    }

    fn customer(&mut self, id: CustomerId) -> Option<()> {
        let owner = Owner::Customer(id);
        let now = self.now.read();
        let records = self.review(owner, |review| review.records());
        let mut records = self.translate(owner, records).into_iter();
        let Record::Customer(_, mut customer) = records.next()? else { return None };
        if now.customer_named(&customer.name).is_some() {
            customer.name = format!("{}-{}", customer.name, customer.id.0);
            self.leave_out(owner, format!("another customer has its name, so it is named {}", customer.name));
        }
        let was_resold = self.old.reseller_of(id).is_some() && !self.request.is_import;
        if was_resold && now.last_reseller(customer.id).is_none() {
            self.leave_out(owner, "it returns without a reseller; see `estafette reseller assign`");
        }
        let fields = &self.old.plan(self.old.customer(id)?.plan)?.fields;
        let live =
            now.plan(customer.plan).filter(|_| customer.id == id).or_else(|| now.plan_named(&fields.name));
        customer.plan = live.map_or(customer.plan, |plan| plan.id);
        let plan = live.is_none().then(|| Box::new(fields.clone()));
        self.plan.created.extend(plan.iter().map(|plan| format!("plan {}", plan.name)));
        self.plan.created.push(format!("customer {}", customer.name));
        self.plan.steps.push(InstallStep::Customer {
            customer: Box::new(customer),
            plan,
            records: Image::of(records),
        });
        Some(())
    }

    /// Lets the aliases of a domain return. A disposable one returns only to an owner who had kept it.
    fn select_aliases(&mut self, domain: DomainId) {
        let old = self.old;
        let ids = old.domains.get(&domain).into_iter().flat_map(|entry| &entry.aliases);
        for (id, alias) in ids.filter_map(|id| Some((*id, old.peek_alias(*id)?))) {
            let name = alias.local.clone();
            let place = Place::Alias { alias, emptied: true };
            match old.disposable(id).map(|one| one.owner) {
                Some(of) if !self.ids.returns(Owner::Account(of)) => {
                    self.leave_out(
                        Owner::Account(of),
                        format!("the disposable alias {name} does not return"),
                    );
                }
                Some(of) if !self.review(Owner::Account(of), |review| review.keeps_place(of, &place)) => {}
                _ => self.ids.admit_alias(id, domain),
            }
        }
    }

    /// The places of accounts in the records of owners that exist, with live IDs.
    fn places(&mut self, accounts: &BTreeSet<AccountId>) -> Places {
        let old = self.old;
        let mut places = Places::new();
        let waiting = accounts
            .iter()
            .flat_map(|id| old.detached.get(id).into_iter().flatten().map(|one| (*id, one.clone())));
        for (id, mut reference) in old.places_of(accounts).into_iter().chain(waiting) {
            let owner = Owner::Account(id);
            let what = old.describe(id, &reference.place);
            if self.ids.returns(reference.place.holder()) {
                continue;
            }
            let has_holder = reference.place.holder().translate(&self.ids);
            if has_holder && !self.review(owner, |review| review.keeps_place(id, &reference.place)) {
                continue;
            }
            let exists = match &mut reference.place {
                _ if !has_holder => false,
                Place::Alias { alias, emptied } => self.select_alias(owner, alias, emptied),
                Place::CatchAll { to: CatchAll::Alias(alias), .. }
                    if !self.ids.aliases.contains_key(alias) =>
                {
                    continue;
                }
                place => self.is_open(place) == Some(true),
            };
            if exists && reference.translate(&self.ids) {
                places.entry(id).or_default().push(reference);
            } else if self.request.is_import {
                self.problem(owner, format!("{what} is not imported, because that place is absent or taken"));
            } else {
                self.leave_out(owner, format!("{what} does not return, because that place is gone or taken"));
            }
        }
        places
    }

    /// Whether a catch-all is still vacant, and whether the holder of a grant is still in its domain.
    fn is_open(&self, place: &Place) -> Option<bool> {
        let ids = &self.ids;
        let now = self.now.read();
        Some(match *place {
            Place::CatchAll { domain, .. } => {
                now.domain(ids.domain(domain)?).is_none_or(|one| one.catch_all.is_none())
            }
            Place::SendAs { holder, .. } | Place::Share { owner: holder, .. } => {
                now.kept_account(ids.account(holder)?)?.domain
                    == ids.domain(self.old.kept_account(holder)?.domain?)
            }
            _ => true,
        })
    }

    /// Whether an alias of an existing domain is there, or returns because it went with its destinations.
    fn select_alias(&mut self, owner: Owner, alias: &Alias, emptied: &mut bool) -> bool {
        let old = self.old;
        let now = self.now.read();
        let is_gone = |id| self.ids.same_account(id).is_none_or(|live| now.account(live).is_none());
        let listed = old.alias(alias.id).map(|whole| &whole.destinations).filter(|all| !all.is_empty());
        *emptied |= listed.is_some_and(|all| all.iter().all(|to| to.account().is_some_and(is_gone)));
        if self.ids.aliases.contains_key(&alias.id) || self.ids.same_alias(alias.id).is_some() {
            return true;
        }
        let is_plain = alias.options == AliasOptions::default() || old.disposable(alias.id).is_some();
        let went = *emptied && is_plain && !alias.is_default();
        let Some(domain) = self.ids.domain(alias.domain).filter(|_| went) else { return false };
        if now.holder(domain, &alias.local.folded()) != LocalPartEntry::default() {
            self.problem(
                owner,
                format!("its alias {}@ now belongs to another account or alias", alias.local),
            );
            return false;
        }
        self.ids.admit_alias(alias.id, alias.domain);
        self.asked = self.asked.plus(Usage::of_alias(alias));
        true
    }

    /// The first of these that will be there: the last administrator, that of the backup, the customer's.
    /// An import, which cannot bring another domain along, falls back to the oldest account.
    fn administrator(&self, domain: &HostedDomain, last: AccountId) -> Result<AccountId, RestoreError> {
        let now = self.now.read();
        let customer = self.ids.customer(domain.customer);
        let live = |id: AccountId| {
            let returns = self.ids.returns(Owner::Account(id));
            self.ids.account(id).filter(|live| returns || now.customer_of_account(*live) == customer)
        };
        let found = live(last).or_else(|| live(domain.administrator));
        let oldest = || {
            self.old.accounts_of(domain.id).find_map(|one| live(one.id)).filter(|_| self.request.is_import)
        };
        found.or_else(|| now.customer_administrator(customer?)).or_else(oldest).ok_or_else(|| {
            let head = self.old.label_of(Owner::Account(domain.administrator));
            let advice = "bring back its domain first, or use --with-purged";
            RestoreError(format!("{head}, the administrator of {}, does not exist; {advice}", domain.name))
        })
    }

    /// Whether a domain that returns keeps its prefix. Under a new ID, it needs one that was never used.
    fn keeps_prefix(&self, domain: &HostedDomain) -> bool {
        let keeps_id = self.ids.domain(domain.id) == Some(domain.id);
        self.now.read().prefixes.get(&domain.prefix).is_none_or(|prefix| keeps_id && prefix.domain.is_none())
    }

    /// Suspends an imported domain whose existing parent or customer is suspended only in the image.
    fn inherit_suspension(&mut self, old: &HostedDomain, new: &mut HostedDomain) {
        let above = old.parent.map_or(Owner::Customer(old.customer), Owner::Domain);
        let joins = self.request.is_import && !self.ids.returns(above);
        let is_in_service = self.now.read().suspended_with(new).is_none();
        if let Some(name) = self.old.suspended_with(old).filter(|_| joins && is_in_service) {
            new.suspended = true;
            let note = format!("{name} is suspended in the image, so this domain arrives suspended");
            self.leave_out(Owner::Domain(old.id), note);
        }
    }

    /// An image file is not trusted, so its proofs give way to the waiver of the operator who imports it.
    /// A claim stays a claim.
    fn review_ownership(&self, domain: &mut HostedDomain) {
        domain.mx_elsewhere_ms = None;
        if !self.now.read().records_proofs() {
            domain.ownership = None;
        } else if self.request.is_import && !self.old.is_unproven(domain) {
            domain.ownership = Some(Ownership::Proven {
                method: ProofMethod::Operator,
                time_ms: domain.created_ms,
                waived_by: Some(crate::decide::CONSOLE.to_owned()),
            });
        }
    }

    /// Whether a domain that returns can have a name. If a claim must give way for that, the plan says so.
    fn take_name(&mut self, domain: &HostedDomain, name: &Domain) -> bool {
        if !self.displaces_claim(domain, name) {
            return !self.now.read().is_local_domain(name);
        }
        self.plan.displaced.push(name.clone());
        self.leave_out(
            Owner::Domain(domain.id),
            format!("it takes {name} from the claim of another customer"),
        );
        true
    }

    /// Stages a domain without its accounts, and returns its live ID.
    fn domain(&mut self, old: &HostedDomain) -> Result<DomainId, RestoreError> {
        let owner = Owner::Domain(old.id);
        let mut all = self.review(owner, |review| review.records()).into_iter();
        let Some(Record::Domain(_, mut domain)) = all.next() else { return Err(incomplete()) };
        domain.administrator = self.administrator(old, domain.administrator)?;
        if self.ids.account(old.administrator) != Some(domain.administrator) {
            self.leave_out(owner, "it gets another administrator; see `estafette domain show`");
        }
        if !(domain.id.translate(&self.ids) && domain.customer.translate(&self.ids)) {
            return Err(incomplete());
        }
        domain.parent.translate(&self.ids);
        self.inherit_suspension(old, &mut domain);
        self.review_ownership(&mut domain);
        if domain.catch_all.take_if(|to| !to.translate(&self.ids)).is_some() {
            self.problem(owner, "its catch-all leads to an account that does not exist here");
        }
        let id = domain.id;
        let mut names = vec![domain.name.clone()];
        self.take_name(old, &domain.name);
        let mut records = Vec::from_iter(all);
        records.retain_mut(|record| match record {
            Record::DomainAlias(name, _) if names.contains(name) || !self.take_name(old, name) => {
                self.problem(owner, format!("its domain alias {name} now belongs to another domain"));
                false
            }
            Record::DomainAlias(name, _) => {
                names.push(name.clone());
                true
            }
            Record::Dkim(name, _) => names.contains(name),
            Record::OldServer(..) if self.request.is_import => {
                self.problem(owner, "its old server is not imported; use `estafette migration server`");
                false
            }
            Record::Membership(_, member)
                if self.request.is_import || self.now.read().old_server_by_id(member.server).is_none() =>
            {
                if old.state != crate::DomainState::Live {
                    self.problem(owner, "its old server is not here; use `estafette old-server add-domain`");
                }
                false
            }
            Record::Alias(alias, _)
            | Record::LdapAlias(alias, _)
            | Record::AllowedSenders(Node::Alias(alias), _) => self.ids.aliases.contains_key(alias),
            Record::FormerName(_, former) if id != old.id => {
                former.alias = None;
                former.owner.translate(&self.ids)
            }
            _ => true,
        });
        let records = self.translate(owner, records);
        self.asked =
            records.iter().fold(self.asked.plus(Usage::of_domain(&domain)), |sum, record| match record {
                Record::Alias(_, alias) => sum.plus(Usage::of_alias(alias)),
                _ => sum,
            });
        let next_number =
            self.old.prefixes.get(&old.prefix).filter(|_| self.keeps_prefix(old)).map(|one| one.next_number);
        self.plan.created.push(format!("domain {}", domain.name));
        self.plan.steps.push(InstallStep::Domain { domain: Box::new(domain), next_number });
        let parts = batches(records, |record| <[Vec<u8>; 2]>::from(record.row()).concat().len());
        self.plan.steps.extend(parts.into_iter().map(|part| InstallStep::DomainRecords(id, Image::of(part))));
        Ok(id)
    }

    fn account(
        &mut self,
        id: AccountId,
        turn: usize,
        places: Option<Vec<Reference>>,
    ) -> Option<StagedAccount> {
        let old = self.old.account(id)?;
        let owner = Owner::Account(id);
        let live = self.ids.account(id)?;
        let mut taken = BTreeSet::new();
        for local in old.addresses.iter().map(|address| &address.local) {
            if !self.is_free_for(old, local) {
                self.problem(owner, format!("its address {local}@ now belongs to another account or alias"));
                taken.insert(local.folded());
            }
        }
        let mut records = self.review(owner, |review| review.records());
        if self.loses_suspension(old.domain?) {
            disable(owner, &mut records);
            self.leave_out(owner, "its domain is suspended in the image, so it arrives disabled");
        }
        records.retain_mut(|record| {
            match record {
                Record::Account(_, account) => {
                    account.addresses.retain(|one| !taken.contains(&one.local.folded()))
                }
                Record::UserRules(_, rules) => rules.bcc.retain(|local, _| !taken.contains(local)),
                Record::SendAs(_, grants) => {
                    for (pattern, grant) in std::mem::take(grants) {
                        let domain = grant.domain.and_then(|id| self.ids.domain(id));
                        grants.insert(self.now.read().renamed_pattern(&pattern, domain), grant);
                    }
                }
                Record::LoginNames(_, names) => return self.select_login_names(old, names),
                // All customers share the subjects of the server's identity provider.
                Record::OpenIdBinding(_, one) => return !(one.of_server && self.request.is_import),
                Record::Disposable(alias, _) => return self.ids.aliases.contains_key(alias),
                Record::SignIn(_, sign_in) if !sign_in.links.is_empty() => {
                    sign_in.links.clear();
                    self.problem(owner, "its links to other accounts do not return");
                }
                _ => {}
            }
            live == id || self.survives_new_id(owner, record)
        });
        if self.request.is_import {
            self.import_move(old, &mut records);
        }
        if self.old.imap_import(id).is_some() {
            self.problem(owner, "its migration from another IMAP server does not return");
        }
        let mut records = self.translate(owner, records).into_iter();
        let Record::Account(_, mut account) = records.next()? else { return None };
        account.shard = self.shard(account.shard.filter(|_| live == id), turn);
        let keeps_username = live == id || self.has_unused_username(old) == Some(true);
        if !keeps_username {
            self.leave_out(owner, format!("it gets a new username in place of {}", old.username));
        }
        self.asked = self.asked.plus(Usage::of_account(&account));
        self.plan.created.push(format!("account {}", self.old.label_of(owner)));
        let records = Image::of(records.chain(places.map(|list| Record::Detached(live, list))));
        Some(StagedAccount { account, keeps_username, records })
    }

    /// Keeps the login names that are free, and returns whether any is left. A stranger's image must not
    /// claim names that only an operator assigns.
    fn select_login_names(&mut self, account: &Account, names: &mut Vec<String>) -> bool {
        names.retain(|name| {
            let is_taken = {
                let now = self.now.read();
                let live = self.ids.account(account.id);
                now.login(name).is_some() || now.holders_of_login_name(name).any(|id| Some(id) != live)
            };
            let why = if is_taken {
                "now belongs to another account"
            } else if self.request.is_import && !self.old.is_in_domain_of(account, name) {
                "is not imported; add it with `estafette account login-name add`"
            } else {
                return true;
            };
            self.problem(Owner::Account(account.id), format!("its login name {name} {why}"));
            false
        });
        !names.is_empty()
    }

    /// Removes the parts of a record that belong to the account's former ID or cluster.
    fn survives_new_id(&mut self, owner: Owner, record: &mut Record) -> bool {
        match record {
            Record::Account(_, account) if account.role.is_provider() => {
                account.role = Role::Owner;
                self.problem(owner, "it does not become an operator");
            }
            Record::SignIn(_, sign_in) if !sign_in.tokens.is_empty() => {
                sign_in.tokens.clear();
                self.problem(owner, "its API tokens name its former ID, and do not return");
            }
            // Only an operator of this cluster lets an account send as a stranger.
            Record::SendAs(id, grants) if self.request.is_import => {
                let old = self.old;
                let customer = self.old.customer_of_account(*id);
                grants.retain(|pattern, grant| {
                    let domain = grant.domain.filter(|_| *pattern != crate::SenderPattern::Any);
                    let is_own = domain.is_some_and(|domain| old.customer_of_domain(domain) == customer);
                    if !is_own {
                        self.problem(owner, format!("its grant to send as {pattern} is not imported"));
                    }
                    is_own
                });
            }
            Record::Credentials(_, all) => {
                if !std::mem::take(&mut all.links).is_empty() {
                    self.problem(
                        owner,
                        "its invitation and reset links name its former ID, and do not return",
                    );
                }
                let is_known = all.recovery_holders.iter_mut().all(|holder| match holder {
                    Node::Account(id) => id.translate(&self.ids),
                    Node::Alias(id) => id.translate(&self.ids),
                });
                all.recovery_holders.sort_unstable();
                if !is_known && all.recovery_address.take().is_some() {
                    self.problem(owner, "its recovery address leads to an account that does not exist here");
                }
            }
            // The next login derives the verifiers again, and the other cluster sends the notices.
            Record::Scram(..) | Record::Announcements(..) => return false,
            _ => {}
        }
        true
    }

    /// Whether the username of an account comes from a prefix that this restore brings along.
    fn has_unused_username(&self, account: &Account) -> Option<bool> {
        let home = self.old.domain(account.domain?)?;
        let number: u32 = account.username.as_str().strip_prefix(&home.prefix)?.parse().ok()?;
        Some(
            self.ids.returns(Owner::Domain(home.id))
                && !self.now.read().prefixes.contains_key(&home.prefix)
                && number < self.old.prefixes.get(&home.prefix)?.next_number
                && self.old.account_named(&account.username)?.id == account.id,
        )
    }

    /// The former shard if it takes accounts. The other accounts take turns, from the emptiest shard on.
    fn shard(&self, former: Option<ShardId>, turn: usize) -> Option<ShardId> {
        let now = self.now.read();
        let mut open = now.shards().to_vec();
        open.retain(|shard| now.takes_accounts(*shard));
        former.filter(|shard| open.contains(shard)).or_else(|| {
            open.sort_by_key(|shard| now.shard_load(*shard));
            open.get(turn % open.len().max(1)).copied().or_else(|| now.emptiest_shard())
        })
    }
}
