//! Maps the IDs of a backup or an image to those of the live directory.
//!
//! Invariants:
//! - A live owner is one of the backup only by its provenance, or if its ID and creation time agree.
//! - An image may be forged. Its IDs map only to new objects, and to those of the customer that the
//!   operator has named.
//! - A new ID differs from the old one, because the planner trusts an owner that keeps its ID.

use super::RestoreRequest;
use super::provenance::Provenance;
use crate::model::{AliasId, Counters, Destination, HostedDomain};
use crate::store::references::IdMap;
use crate::store::table::Owner;
use crate::store::tables::Directory;
use crate::view::View;
use estafette_types::{AccountId, Address, CustomerId, Domain, DomainId};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

/// The IDs of each kind that are left to other commands while a restore is planned.
const HEADROOM: u64 = 1_000;
/// The highest value to which the counter of another directory raises a live one.
const FOREIGN_COUNTER_MAX: u64 = 1 << 40;

pub(super) struct Ids<'a> {
    old: &'a Directory,
    now: &'a View,
    request: RestoreRequest,
    /// The owners that get new IDs, by those IDs.
    pub(super) provenances: Vec<(Owner, Provenance)>,
    /// The live ID of each owner that returns.
    pub(super) returning: BTreeMap<Owner, u64>,
    /// The live domains that stand for those of the backup, without being the same.
    pub(super) substitutes: BTreeMap<DomainId, DomainId>,
    /// The live ID of each alias that returns.
    pub(super) aliases: BTreeMap<AliasId, AliasId>,
    /// The argument of [`super::InstallStep::Reserve`].
    pub(super) reserved: [(u64, u64); 4],
    /// The names of the objects that were asked for, and do not exist.
    pub(super) missing: RefCell<BTreeSet<String>>,
    /// Whether the backup is one of this cluster.
    is_own: bool,
}

fn take(range: &mut (u64, u64), old: u64) -> u64 {
    let id = range.1.saturating_add((range.1 == old).into());
    range.1 = id.saturating_add(1);
    id
}

impl<'a> Ids<'a> {
    pub(super) fn new(old: &'a Directory, now: &'a View, request: RestoreRequest) -> Ids<'a> {
        let live = now.read().counters;
        let kinds: [fn(Counters) -> u64; 4] = [|c| c.customer, |c| c.domain, |c| c.account, |c| c.alias];
        let first =
            kinds.map(|of| of(live).saturating_add(HEADROOM).max(of(old.counters).min(FOREIGN_COUNTER_MAX)));
        let (returning, substitutes, aliases, missing) = Default::default();
        Ids {
            old,
            now,
            request,
            provenances: Vec::new(),
            returning,
            substitutes,
            aliases,
            reserved: first.map(|id| (id, id)),
            missing,
            is_own: false,
        }
    }

    /// Lets an owner return, with its own ID if that is allowed and its tombstone is here.
    pub(super) fn admit(&mut self, owner: Owner, may_keep_id: bool) {
        let is_allowed = may_keep_id && !self.request.is_import;
        let keeps = is_allowed && self.now.read().tombstone_for(self.old, owner).is_some();
        let [customers, domains, accounts, _] = &mut self.reserved;
        let mut live = owner;
        let (id, range) = match &mut live {
            Owner::Customer(id) => (&mut id.0, customers),
            Owner::Domain(id) => (&mut id.0, domains),
            Owner::Account(id) => (&mut id.0, accounts),
        };
        if !keeps {
            *id = take(range, *id);
        }
        self.is_own |= keeps;
        self.returning.insert(owner, *id);
        self.provenances.extend(self.provenance(owner).filter(|_| !keeps).map(|one| (live, one)));
    }

    pub(super) fn admit_alias(&mut self, id: AliasId, domain: DomainId) {
        let now = self.now.read();
        let is_unused = id.0 < now.counters.alias && now.alias(id).is_none();
        let keeps = self.is_own && is_unused && self.domain(domain) == Some(domain);
        let [.., range] = &mut self.reserved;
        self.aliases.entry(id).or_insert_with(|| if keeps { id } else { AliasId(take(range, id.0)) });
    }

    pub(super) fn returns(&self, owner: Owner) -> bool {
        self.returning.contains_key(&owner)
    }

    fn provenance(&self, owner: Owner) -> Option<Provenance> {
        let RestoreRequest { source, is_import, .. } = self.request;
        let created_ms = match owner {
            Owner::Account(id) => self.old.kept_account(id)?.created_ms,
            _ => self.old.creation_of(owner)?,
        };
        Some(Provenance { source, owner, created_ms, is_import })
    }

    /// Searches the IDs that an owner may have had here, in any customer. `test` also gets the creation
    /// time, which it must compare.
    fn find<T>(&self, owner: Owner, test: impl Fn(&Directory, Owner, u64) -> Option<T>) -> Option<T> {
        let provenance = self.provenance(owner)?;
        let now = self.now.read();
        let copies = now.owners_by_provenance.get(&provenance).into_iter().flatten().rev();
        copies.chain([&owner]).find_map(|live| test(&now, *live, provenance.created_ms))
    }

    /// Whether an owner was erased here, under any of its IDs.
    pub(super) fn was_erased(&self, owner: Owner) -> bool {
        self.old.was_erased_in(&self.now.read(), owner)
            || self.find(owner, |now, live, ms| now.is_erased_as(live, ms).then_some(())).is_some()
    }

    /// Whether an account was here, and was deleted on its own or has moved to another customer.
    pub(super) fn was_removed(&self, id: AccountId) -> bool {
        let has_left = |now: &Directory, live, ms| {
            let tombstone = now.tombstones.get(&live).filter(|one| one.with_domain.is_none());
            (tombstone.map(|one| one.created_ms).or(now.creation_of(live)) == Some(ms)).then_some(())
        };
        self.same_account(id).is_none_or(|live| self.now.read().account(live).is_none())
            && self.find(Owner::Account(id), has_left).is_some()
    }

    /// Whether the objects of a live domain, which may be deleted, can stand for those of the backup.
    fn may_use(&self, now: &Directory, domain: Option<DomainId>) -> bool {
        let domain = domain.and_then(|id| now.unstaged_domain(id));
        !self.request.is_import || domain.is_some_and(|one| Some(one.customer) == self.request.customer)
    }

    /// The live account, which may be deleted, that is one of the backup.
    pub(super) fn same_account(&self, id: AccountId) -> Option<AccountId> {
        self.find(Owner::Account(id), |now, live, ms| {
            let Owner::Account(id) = live else { return None };
            let is_staged = now.deleted_account(id).is_some_and(|one| one.note.staged_by.is_some());
            let account = now.kept_account(id).filter(|one| !is_staged && one.created_ms == ms)?;
            self.may_use(now, account.domain).then_some(id)
        })
    }

    fn same_domain(&self, id: DomainId) -> Option<DomainId> {
        self.find(Owner::Domain(id), |now, live, ms| {
            let Owner::Domain(id) = live else { return None };
            (now.unstaged_domain(id)?.created_ms == ms && self.may_use(now, Some(id))).then_some(id)
        })
    }

    /// The live customer that one of the backup claims to be. An import must not act on the claim.
    pub(super) fn claimed_customer(&self, id: CustomerId) -> Option<CustomerId> {
        self.find(Owner::Customer(id), |now, live, ms| {
            now.customer_of_owner(live).filter(|_| now.creation_of(live) == Some(ms))
        })
    }

    /// The live alias that is one of the backup.
    pub(super) fn same_alias(&self, id: AliasId) -> Option<AliasId> {
        let old = self.old.alias(id)?;
        let now = self.now.read();
        let live = now.alias(now.holder(self.domain(old.domain)?, &old.local.folded()).alias?)?;
        ((self.is_own && live.id == id) || live.created_ms == old.created_ms).then_some(live.id)
    }

    fn note_missing<T>(&self, name: Option<String>) -> Option<T> {
        self.missing.borrow_mut().extend(name);
        None
    }
}

impl Directory {
    /// Looks up a domain that exists or is deleted.
    fn unstaged_domain(&self, id: DomainId) -> Option<&HostedDomain> {
        let deleted = self.deleted_domain(id).filter(|one| one.note.staged_by.is_none());
        self.domain(id).map(|one| &**one).or(deleted.map(|one| &one.domain))
    }

    /// Finds a domain in the directory of a backup: by its present name, by its name in the backup, or
    /// by the name that it had when it was deleted.
    pub fn domain_in_backup(&self, backup: &Directory, name: &Domain) -> Option<DomainId> {
        let present = self.domain_named(name).map(|domain| domain.id);
        let had_name = |id: &DomainId| {
            self.tombstone_for(backup, Owner::Domain(*id)).is_some_and(|tombstone| tombstone.had_name(name))
        };
        present
            .filter(|id| self.creation_of(Owner::Domain(*id)) == backup.creation_of(Owner::Domain(*id)))
            .or_else(|| backup.domain_named(name).map(|domain| domain.id))
            .or_else(|| backup.domains.keys().copied().find(had_name))
    }
}

impl IdMap for Ids<'_> {
    fn account(&self, id: AccountId) -> Option<AccountId> {
        let returning = self.returning.get(&Owner::Account(id)).copied().map(AccountId);
        returning
            .or_else(|| self.same_account(id))
            .or_else(|| self.note_missing(Some(self.old.label_of(Owner::Account(id)))))
    }

    /// A customer that has only taken the same name from its domain, from an image or from another
    /// reseller may be a stranger.
    fn customer(&self, id: CustomerId) -> Option<CustomerId> {
        let old = self.old.customer(id)?;
        let now = self.now.read();
        let returning = self.returning.get(&Owner::Customer(id)).copied().map(CustomerId);
        if self.request.is_import {
            let is_subject = self.old.customer_of_owner(self.request.owner) == Some(id);
            return returning.or(self.request.customer).filter(|_| is_subject);
        }
        let is_imported = |id| now.provenances.get(&Owner::Customer(id)).is_some_and(|one| one.is_import);
        let reseller = now.tombstone_for(self.old, Owner::Customer(id)).and_then(|_| now.last_reseller(id));
        let has_other_reseller = |id| now.reseller_of(id).is_some_and(|one| Some(one) != reseller);
        let named = now
            .customer_named(&old.name)
            .filter(|live| !live.automatic && !is_imported(live.id) && !has_other_reseller(live.id));
        let owner_of = |domain| now.customer_of_domain(self.same_domain(domain)?);
        returning
            .or_else(|| self.claimed_customer(id))
            .or_else(|| self.old.domains_of_customer(id).find_map(owner_of))
            .or(named.map(|live| live.id))
    }

    fn domain(&self, id: DomainId) -> Option<DomainId> {
        let returning = self.returning.get(&Owner::Domain(id)).copied().map(DomainId);
        returning.or(self.substitutes.get(&id).copied()).or_else(|| self.same_domain(id))
    }

    /// Within one cluster, a binding to an alias that is gone stays, and is dead.
    fn alias(&self, id: AliasId) -> Option<AliasId> {
        let is_dead = || self.is_own && self.now.read().alias(id).is_none();
        let known = self.aliases.get(&id).copied().or_else(|| self.same_alias(id));
        known.or_else(|| is_dead().then_some(id)).or_else(|| {
            self.note_missing(self.old.alias(id).map(|alias| format!("the alias {}", alias.local)))
        })
    }

    /// The directory binds the address when its domain is restored too.
    fn awaited(&self, to: &Destination) -> Option<Address> {
        let address = self.old.destination_address(to)?;
        let is_here = self.domain(self.old.domain_named(&address.domain)?.id).is_some();
        (!is_here && !self.now.read().is_local_domain(&address.domain)).then_some(address)
    }
}
