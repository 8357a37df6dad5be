//! Compares a complete listing of an LDAP server with the directory, and finds the steps of a sync.
//!
//! Invariants:
//! - Every step of a plan is valid on its own. An entry that cannot be synced therefore causes no
//!   proposal, however often it is listed.
//! - No step takes a name of a closed account, or moves an account away from an operator's restriction.
//!   The state machine does not check this, because replicas with an older program would decide otherwise.
//! - The directory's lock is held for one entry at a time, because an entry can have many addresses.
//!
//! A step can enable another, such as a new account that joins a group. The caller applies a plan and
//! makes the next one, until no step is left.

use super::decide::merged;
use super::{LdapAliasKind, LdapChange, LdapId, LdapStep, LdapUser};
use crate::command::{Actor, Change, Command, Origin};
use crate::decide::limits::check_usage;
use crate::destinations::names::LocalName;
use crate::lists::check_literal;
use crate::model::{Account, Destination};
use crate::policy::permissions::Denial;
use crate::refusal::Refusal;
use crate::store::indexes::Usage;
use crate::store::tables::Directory;
use crate::view::View;
use estafette_model::{LdapAction, LdapItem, LdapSkip};
use estafette_types::{AccountId, Address, CustomerId, DomainId, LocalPart};
use std::collections::{HashMap, HashSet};

/// So many accounts, and so many aliases, may vanish without a confirmation, or else this part of them all.
const PLAUSIBLE_COUNT: usize = 5;
const PLAUSIBLE_PART: usize = 10;
/// The most addresses of one entry.
pub(super) const ADDRESSES_MAX: usize = 100;
/// The longest detail of an item, in bytes.
const DETAIL_MAX_BYTES: usize = 300;

/// A user or a group as the LDAP server lists it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LdapEntry {
    /// The identifier.
    pub id: LdapId,
    /// The DN, for the report.
    pub dn: String,
    /// The full name, without control characters.
    pub name: String,
    /// The addresses as text, beginning with the candidates for the primary one.
    pub addresses: Vec<String>,
    /// The number of these candidates.
    pub primaries: usize,
    /// Whether the user is disabled or expired.
    pub is_disabled: bool,
    /// The last change of the user's password, in milliseconds since the Unix epoch, if the entry shows it.
    pub password_changed_ms: Option<u64>,
    /// The direct members of a group, as indexes into [`LdapListing::users`].
    pub users: Vec<usize>,
    /// The groups among its members, as indexes into [`LdapListing::groups`].
    pub groups: Vec<usize>,
}

/// All users and groups of a server.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LdapListing {
    /// The users.
    pub users: Vec<LdapEntry>,
    /// The groups; `None` if they are not synced, which leaves their aliases as they are.
    pub groups: Option<Vec<LdapEntry>>,
}

/// The differences between a listing and the directory.
#[derive(Debug, Default)]
pub struct LdapPlan {
    /// The changes in order. One without a step must wait for an account that this plan creates.
    pub changes: Vec<(LdapItem, Option<LdapStep>)>,
    /// The entries and addresses that are left out.
    pub skipped: Vec<LdapItem>,
    /// The leavers and alias removals that need a confirmation.
    pub unconfirmed: u64,
}

/// The account of a listed user.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Member {
    Existing(AccountId),
    /// The plan creates it, for the user with this index.
    Planned(usize),
}

/// An address in a domain of the customer.
pub(super) struct Own<'a> {
    pub(super) text: &'a str,
    pub(super) domain: DomainId,
    pub(super) local: LocalPart,
}

impl Own<'_> {
    pub(super) fn name(&self) -> LocalName {
        (self.domain, self.local.folded())
    }
}

pub(super) struct Planner<'a> {
    pub(super) listing: &'a LdapListing,
    pub(super) customer: CustomerId,
    revision: u64,
    pub(super) adopts: bool,
    pub(super) plan: LdapPlan,
    /// The linked accounts whose entries have not been seen yet.
    unseen: HashMap<LdapId, AccountId>,
    seen: HashSet<LdapId>,
    /// The accounts whose entry has a newer account, as after a restore. They count as absent.
    replaced: Vec<AccountId>,
    /// The free addresses that the plan gives away.
    pub(super) claimed: HashSet<LocalName>,
    /// What the plan adds to the customer's usage.
    growth: Usage,
    /// The accounts whose addresses the plan knows in full.
    pub(super) settled: HashSet<AccountId>,
    /// The addresses of users outside the domains of their accounts.
    pub(super) elsewhere: Vec<(Own<'a>, Member)>,
}

/// Plans a sync for this revision of a customer's settings. `confirmed` is the number of leavers and alias
/// removals that a person has allowed. The call takes some microseconds for each entry.
pub fn plan_ldap_sync(
    view: &View,
    (customer, revision): (CustomerId, u64),
    listing: &LdapListing,
    confirmed: u64,
) -> LdapPlan {
    let mut planner = Planner::new(view, listing, customer, revision);
    let mut members = Vec::with_capacity(listing.users.len());
    for (index, user) in listing.users.iter().enumerate() {
        members.push(planner.user(&view.read(), index, user));
    }
    let mut absent: Vec<AccountId> = planner.unseen.values().chain(&planner.replaced).copied().collect();
    absent.sort_unstable();
    let leave = |id: AccountId| Some((LdapAction::Leave, leaver(&view.read(), id)?, LdapStep::Leave(id)));
    let mut ends: Vec<_> = absent.into_iter().filter_map(leave).collect();
    let active = || {
        let (all, left) = view.read().ldap_counts(customer);
        usize::try_from(all.saturating_sub(left)).unwrap_or(usize::MAX)
    };
    let is_doubtful = !ends.is_empty() && (listing.users.is_empty() || is_implausible(ends.len(), active()));
    let is_confirmed = |ends: usize| u64::try_from(ends).is_ok_and(|ends| ends <= confirmed);
    let earlier = planner.plan.changes.len();
    let (removals, maintained) = planner.aliases(view, &members);
    let needs_confirmation = is_doubtful || is_implausible(removals.len(), maintained);
    ends.extend(
        removals.into_iter().map(|(id, name)| (LdapAction::RemoveAlias, name, LdapStep::RemoveAlias(id))),
    );
    if needs_confirmation && !is_confirmed(ends.len()) {
        // A wrong filter or base would also empty the groups.
        planner.plan.changes.truncate(earlier);
        planner.plan.unconfirmed = u64::try_from(ends.len()).unwrap_or(u64::MAX);
        ends.iter().for_each(|(_, name, _)| planner.skip(name, LdapSkip::Unconfirmed));
    } else {
        for (action, name, step) in ends {
            planner.propose(&view.read(), item(action, &name, String::new()), step);
        }
    }
    planner.plan
}

/// The address of an LDAP account, unless it has left already.
fn leaver(directory: &Directory, id: AccountId) -> Option<String> {
    directory.ldap_links.get(&id).filter(|link| !link.has_left)?;
    let account = directory.peek_account(id).filter(|account| directory.ldap_link(account).is_some())?;
    Some(directory.primary_address(&account).map(|address| address.to_string()).unwrap_or_default())
}

fn is_implausible(going: usize, all: usize) -> bool {
    going > PLAUSIBLE_COUNT.max(all / PLAUSIBLE_PART)
}

pub(super) fn item(action: LdapAction, name: &str, mut detail: String) -> LdapItem {
    detail.truncate(detail.floor_char_boundary(DETAIL_MAX_BYTES));
    LdapItem { action, name: name.to_owned(), reason: None, detail }
}

impl<'a> Planner<'a> {
    fn new(view: &View, listing: &'a LdapListing, customer: CustomerId, revision: u64) -> Planner<'a> {
        let linked: Vec<(LdapId, AccountId)> = view.read().linked_accounts(customer).collect();
        let mut unseen = HashMap::with_capacity(linked.len());
        let mut replaced = Vec::new();
        for (id, account) in linked {
            let known = unseen.entry(id).or_insert(account);
            if *known != account && view.read().is_ldap_account(account) {
                replaced.push(std::mem::replace(known, account));
            }
        }
        let adopts = view.read().ldap_source(customer).is_some_and(|source| source.settings.adopt);
        Planner {
            listing,
            customer,
            revision,
            adopts,
            plan: LdapPlan::default(),
            seen: HashSet::with_capacity(unseen.len()),
            settled: HashSet::with_capacity(unseen.len()),
            unseen,
            replaced,
            claimed: HashSet::new(),
            growth: Usage::default(),
            elsewhere: Vec::new(),
        }
    }

    pub(super) fn skip(&mut self, name: &str, reason: LdapSkip) {
        self.plan
            .skipped
            .push(LdapItem { reason: Some(reason), ..item(LdapAction::Skip, name, String::new()) });
    }

    /// Adds a step if it is valid now, and otherwise its refusal.
    pub(super) fn propose(&mut self, directory: &Directory, change: LdapItem, step: LdapStep) -> bool {
        let alone = Change::Ldap(self.customer, LdapChange::Step(self.revision, Box::new(step.clone())));
        let command = Command { actor: Actor::System, origin: Origin::Internal, change: alone };
        let result = self.check_rights(directory, &step).and_then(|()| directory.validate(&command));
        match &result {
            Ok(()) => self.plan.changes.push((change, Some(step))),
            Err(refusal) => self.refuse(&change.name, refusal),
        }
        result.is_ok()
    }

    fn refuse(&mut self, name: &str, refusal: &Refusal) {
        match refusal {
            Refusal::NameTaken { .. } | Refusal::Denied(Denial::Closed) => {
                self.skip(name, LdapSkip::AddressTaken);
            }
            Refusal::PlanLimit { .. } => self.skip(name, LdapSkip::PlanLimit),
            _ => {
                let refused = item(LdapAction::Skip, name, refusal.to_string());
                self.plan.skipped.push(LdapItem { reason: Some(LdapSkip::Refused), ..refused });
            }
        }
    }

    /// Refuses a step that goes beyond the rights of the customer.
    fn check_rights(&self, directory: &Directory, step: &LdapStep) -> Result<(), Refusal> {
        let is_closed = |domain: DomainId, local: &LocalPart| {
            directory.is_closed_to_customer(self.customer, domain, &local.folded())
        };
        let diverts = match step {
            LdapStep::Create(user) => user.locals.iter().any(|local| is_closed(user.domain, local)),
            LdapStep::Update(id, _, user) => user.locals.iter().any(|local| {
                is_closed(user.domain, local)
                    && directory.holder(user.domain, &local.folded()).account != Some(*id)
            }),
            LdapStep::Move(_, to, local) => {
                if directory
                    .domain_of_ldap_step(step)
                    .is_some_and(|from| directory.escapes_by_move(from, *to))
                {
                    return Err(Denial::Imposed.into());
                }
                is_closed(*to, local)
            }
            LdapStep::CreateAlias(domain, local, ..) => is_closed(*domain, local),
            LdapStep::UpdateAlias(id, ..) => {
                directory.alias(*id).is_some_and(|alias| is_closed(alias.domain, &alias.local))
            }
            LdapStep::Leave(_) | LdapStep::NewPassword(..) | LdapStep::RemoveAlias(_) => false,
        };
        if diverts { Err(Denial::Closed.into()) } else { Ok(()) }
    }

    /// Whether the customer's plan has room for `more`, beside all that is planned. If so, it is reserved.
    pub(super) fn reserve(&mut self, directory: &Directory, name: &str, more: Usage) -> bool {
        let fits = directory.customer(self.customer).is_some_and(|customer| {
            let total = directory.customer_usage(customer).plus(self.growth);
            let limits = directory.plan(customer.plan).map(|plan| customer.limits(plan));
            limits.is_some_and(|limits| check_usage(&limits, total, Usage::default(), more).is_ok())
        });
        if fits {
            self.growth = self.growth.plus(more);
        } else {
            self.skip(name, LdapSkip::PlanLimit);
        }
        fits
    }

    /// Parses an address, or reports why it cannot be used.
    pub(super) fn own(&mut self, directory: &Directory, text: &'a str) -> Option<Own<'a>> {
        let is_valid =
            |local: &LocalPart| LocalPart::parse(local.as_str()).is_ok() && check_literal(local).is_ok();
        let parsed = Address::parse(text).ok().filter(|one| is_valid(&one.local));
        let Some(address) = parsed else {
            self.skip(text, LdapSkip::InvalidAddress);
            return None;
        };
        let domain =
            directory.domain_named(&address.domain).filter(|domain| domain.customer == self.customer);
        if domain.is_none() {
            self.skip(text, LdapSkip::ForeignDomain);
        }
        Some(Own { text, domain: domain?.id, local: address.local })
    }

    /// Plans the account of a user, and returns it if the user's groups are to include it.
    fn user(&mut self, directory: &Directory, index: usize, entry: &'a LdapEntry) -> Option<Member> {
        // A paged search can return an entry twice.
        if !self.seen.insert(entry.id) {
            return None;
        }
        let label = entry.addresses.first().unwrap_or(&entry.dn);
        let account = match self.unseen.remove(&entry.id).map(|id| directory.peek_account(id)) {
            Some(None) => {
                self.skip(label, LdapSkip::Deleted);
                return None;
            }
            linked => linked.flatten().filter(|account| account.password_hash.is_none()),
        };
        if entry.is_disabled {
            // No wrong filter makes an entry look disabled, so this waits for no confirmation.
            match account.map(|account| (account.id, leaver(directory, account.id))) {
                Some((id, Some(name))) => {
                    self.propose(
                        directory,
                        item(LdapAction::Leave, &name, String::new()),
                        LdapStep::Leave(id),
                    );
                }
                Some((_, None)) => {}
                None => self.skip(label, LdapSkip::Disabled),
            }
            return None;
        }
        if let (Some(account), Some(changed_ms)) = (&account, entry.password_changed_ms)
            && directory.has_new_ldap_password(account, changed_ms)
        {
            let change = item(LdapAction::NewPassword, label, String::new());
            self.propose(directory, change, LdapStep::NewPassword(account.id, changed_ms));
        }
        if entry.primaries == 0 {
            self.skip(&entry.dn, LdapSkip::InvalidAddress);
        }
        if entry.addresses.len() > ADDRESSES_MAX {
            self.skip(label, LdapSkip::TooManyAddresses);
            return account.map(|account| Member::Existing(account.id));
        }
        let (first, further) = entry.addresses.split_at_checked(entry.primaries)?;
        let mut addresses: Vec<Own<'a>> = first.iter().filter_map(|text| self.own(directory, text)).collect();
        if addresses.is_empty() {
            return account.map(|account| Member::Existing(account.id));
        }
        // The values of an attribute have no order, so the present primary address stays if it is among them.
        if let Some(account) = account.as_ref().filter(|_| addresses.len() > 1) {
            let primary = account.domain.zip(account.addresses.first().map(|one| one.local.folded()));
            addresses.sort_by_key(|one| Some(one.name()) != primary);
        }
        addresses.extend(further.iter().filter_map(|text| self.own(directory, text)));
        match account {
            Some(account) => Some(self.linked_user(directory, entry, &account, addresses)),
            None => self.new_user(directory, index, entry, addresses),
        }
    }

    /// Splits the addresses of a user into those of its account, and those in other domains.
    fn values(
        &mut self,
        directory: &Directory,
        entry: &LdapEntry,
        account: Option<&Account>,
        addresses: Vec<Own<'a>>,
    ) -> (LdapUser, Vec<Own<'a>>) {
        let domain = addresses.first().map_or(DomainId(0), |primary| primary.domain);
        let mut locals = Vec::new();
        let mut elsewhere = Vec::new();
        let mut names = Vec::new();
        for one in addresses {
            let name = one.name();
            if names.contains(&name) {
                continue;
            }
            let is_held =
                account.is_some_and(|own| own.addresses.iter().any(|own| own.local.folded() == name.1));
            let customer = self.customer;
            let is_free = || {
                directory.domains.get(&domain).is_some_and(|home| directory.is_free(home, &one.local))
                    && !directory.is_closed_to_customer(customer, domain, &name.1)
            };
            if one.domain != domain {
                elsewhere.push(one);
            } else if is_held || (is_free() && self.claimed.insert(name.clone())) || locals.is_empty() {
                // A primary address that is taken makes the whole step fail.
                locals.push(one.local);
            } else {
                self.skip(one.text, LdapSkip::AddressTaken);
            }
            names.push(name);
        }
        // Two replicas of a server may return the values of an attribute in different orders.
        if let [_, further @ ..] = locals.as_mut_slice() {
            further.sort_by_cached_key(LocalPart::folded);
        }
        (LdapUser { id: entry.id, domain, locals, real_name: entry.name.clone() }, elsewhere)
    }

    fn linked_user(
        &mut self,
        directory: &Directory,
        entry: &LdapEntry,
        account: &Account,
        addresses: Vec<Own<'a>>,
    ) -> Member {
        let member = Member::Existing(account.id);
        let (Some(link), Some(primary)) = (directory.ldap_links.get(&account.id), addresses.first()) else {
            return member;
        };
        let label = primary.text;
        let former = || directory.primary_address(account).map(|old| old.to_string()).unwrap_or_default();
        if account.domain != Some(primary.domain) {
            self.move_user(directory, account.id, primary, format!("{} → {label}", former()));
            return member;
        }
        let (user, elsewhere) = self.values(directory, entry, Some(account), addresses);
        self.settled.insert(account.id);
        self.elsewhere.extend(elsewhere.into_iter().map(|one| (one, member)));
        let is_renamed = !user.real_name.is_empty() && *account.real_name != *user.real_name;
        let is_same = !link.has_left
            && !is_renamed
            && user.locals.iter().map(LocalPart::folded).eq(link.names.iter().map(String::as_str))
            && merged(&account.addresses, &link.names, &user.locals) == account.addresses;
        if !is_same {
            let action = if link.has_left { LdapAction::Return } else { LdapAction::Update };
            let mut detail = describe(&user);
            if former() != label {
                detail = format!("{} → {detail}", former());
            }
            self.propose(directory, item(action, label, detail), LdapStep::Update(account.id, action, user));
        }
        member
    }

    fn move_user(&mut self, directory: &Directory, id: AccountId, to: &Own<'_>, detail: String) {
        let change = item(LdapAction::Move, to.text, detail);
        let step = LdapStep::Move(id, to.domain, to.local.clone());
        let own_alias = directory.holder(to.domain, &to.local.folded()).alias.filter(|alias| {
            directory.ldap_aliases.get(alias) == Some(&LdapAliasKind::Address)
                && directory
                    .alias(*alias)
                    .is_some_and(|alias| alias.destinations == [Destination::Account(id)])
        });
        match own_alias {
            // A further address becomes the primary one. The move is valid as soon as its alias has gone.
            Some(alias) => {
                if let Err(refusal) = self.check_rights(directory, &step) {
                    return self.refuse(to.text, &refusal);
                }
                let removal = item(LdapAction::RemoveAlias, to.text, String::new());
                if self.propose(directory, removal, LdapStep::RemoveAlias(alias)) {
                    self.plan.changes.push((change, Some(step)));
                }
            }
            None => _ = self.propose(directory, change, step),
        }
    }

    fn new_user(
        &mut self,
        directory: &Directory,
        index: usize,
        entry: &LdapEntry,
        addresses: Vec<Own<'a>>,
    ) -> Option<Member> {
        let (label, name) = addresses.first().map(|primary| (primary.text, primary.name()))?;
        let local = directory.holder(name.0, &name.1).account.and_then(|id| directory.peek_account(id));
        let is_linked = local.as_ref().is_some_and(|account| directory.ldap_link(account).is_some());
        let is_adopted = local.as_ref().is_some_and(|account| self.settled.contains(&account.id));
        let is_shared = local.as_ref().is_some_and(|account| !account.has_login());
        if is_linked || is_adopted || is_shared || self.claimed.contains(&name) {
            self.skip(label, LdapSkip::AddressTaken);
            return None;
        }
        let member = local.as_ref().map_or(Member::Planned(index), |account| Member::Existing(account.id));
        if let Some(account) = &local {
            let is_adoptable = directory.may_adopt(account, self.customer);
            if !(is_adoptable && self.adopts) {
                self.skip(label, if is_adoptable { LdapSkip::NotAdopted } else { LdapSkip::Administrator });
                return Some(member);
            }
            self.settled.insert(account.id);
        } else if !directory.is_free(directory.domains.get(&name.0)?, &addresses.first()?.local) {
            self.skip(label, LdapSkip::AddressTaken);
            return None;
        } else {
            let quota_bytes = directory.domain(name.0)?.default_quota_bytes;
            self.reserve(directory, label, Usage { mailboxes: 1, quota_bytes, ..Usage::default() })
                .then_some(())?;
        }
        let (user, elsewhere) = self.values(directory, entry, local.as_ref(), addresses);
        let detail = describe(&user);
        let (action, step) = match &local {
            Some(account) => (LdapAction::Adopt, LdapStep::Update(account.id, LdapAction::Adopt, user)),
            None => (LdapAction::Create, LdapStep::Create(user)),
        };
        self.propose(directory, item(action, label, detail), step).then_some(())?;
        self.elsewhere.extend(elsewhere.into_iter().map(|one| (one, member)));
        Some(member)
    }
}

/// The name and the local parts of a user, for the report.
fn describe(user: &LdapUser) -> String {
    let locals: Vec<String> = user.locals.iter().map(|local| format!("{local}@")).collect();
    format!("{} ({})", user.real_name, locals.join(" ")).trim_start().to_owned()
}
