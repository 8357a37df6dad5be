//! Maps the IDs of a backup or an image to those of the live directory.
//!
//! Invariants:
//! - A live object is one of the backup only if its creation time agrees, and also its ID or its name.
//! - New IDs lie above those of both directories, so an imported object is never mistaken for another
//!   one of its image that was created in the same millisecond.

use crate::model::{Account, AliasId, Counters, Destination};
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

fn take(range: &mut (u64, u64)) -> u64 {
    let id = range.1;
    range.1 = id.saturating_add(1);
    id
}

impl<'a> Ids<'a> {
    pub(super) fn new(old: &'a Directory, now: &'a View) -> Ids<'a> {
        let live = now.read().counters;
        let kinds: [fn(Counters) -> u64; 4] = [|c| c.customer, |c| c.domain, |c| c.account, |c| c.alias];
        let first =
            kinds.map(|of| of(live).saturating_add(HEADROOM).max(of(old.counters).min(FOREIGN_COUNTER_MAX)));
        let (returning, substitutes, aliases, missing) = Default::default();
        Ids {
            old,
            now,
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
        let keeps = may_keep_id && self.now.read().tombstone_for(self.old, owner).is_some();
        let [customers, domains, accounts, _] = &mut self.reserved;
        let (id, range) = match owner {
            Owner::Customer(id) => (id.0, customers),
            Owner::Domain(id) => (id.0, domains),
            Owner::Account(id) => (id.0, accounts),
        };
        self.is_own |= keeps;
        self.returning.insert(owner, if keeps { id } else { take(range) });
    }

    pub(super) fn admit_alias(&mut self, id: AliasId, domain: DomainId) {
        let now = self.now.read();
        let is_unused = id.0 < now.counters.alias && now.alias(id).is_none();
        let keeps = self.is_own && is_unused && self.domain(domain) == Some(domain);
        let [.., range] = &mut self.reserved;
        self.aliases.entry(id).or_insert_with(|| if keeps { id } else { AliasId(take(range)) });
    }

    pub(super) fn returns(&self, owner: Owner) -> bool {
        self.returning.contains_key(&owner)
    }

    /// The live account, which may be deleted, that is one of the backup.
    pub(super) fn same_account(&self, id: AccountId) -> Option<AccountId> {
        let (old, now) = (self.old.kept_account(id)?, self.now.read());
        let is_staged = now.deleted_account(id).is_some_and(|one| one.note.staged_by.is_some());
        if !is_staged && now.kept_account(id).is_some_and(|live| live.created_ms == old.created_ms) {
            return Some(id);
        }
        let holder = now.holder(self.domain(old.domain?)?, &old.addresses.first()?.local.folded()).account;
        let is_imported = now.tombstone_for(self.old, Owner::Account(id)).is_none();
        let holder = holder.filter(|id| now.account(*id).is_some_and(|one| one.created_ms == old.created_ms));
        holder.or_else(|| self.readdressed(old, &now)).filter(|_| is_imported)
    }

    /// The imported account whose address has changed on either side. An import may give a username to
    /// another account, so the creation time must be unique in the domain.
    fn readdressed(&self, old: &Account, now: &Directory) -> Option<AccountId> {
        let (home, live) = (self.old.domain(old.domain?)?, now.account_named(&old.username)?);
        // An image has a prefix only if it has all accounts of the domain.
        let is_same = self.old.prefixes.contains_key(&home.prefix)
            && live.created_ms == old.created_ms
            && live.domain == Some(now.same_domain(self.old, home.id)?)
            && self.old.accounts_of(home.id).all(|one| one.id == old.id || one.created_ms != old.created_ms);
        is_same.then_some(live.id)
    }

    /// The live alias that is one of the backup.
    pub(super) fn same_alias(&self, id: AliasId) -> Option<AliasId> {
        let (old, now) = (self.old.alias(id)?, self.now.read());
        let live = now.alias(now.holder(self.domain(old.domain)?, &old.local.folded()).alias?)?;
        ((self.is_own && live.id == id) || live.created_ms == old.created_ms).then_some(live.id)
    }

    fn note_missing<T>(&self, name: Option<String>) -> Option<T> {
        self.missing.borrow_mut().extend(name);
        None
    }
}

impl Directory {
    /// The domain of this directory, which may be deleted, that is the domain `id` of `old`.
    fn same_domain(&self, old: &Directory, id: DomainId) -> Option<DomainId> {
        let old = old.domain(id)?;
        let deleted =
            self.deleted_domain(id).filter(|one| one.note.staged_by.is_none()).map(|one| &one.domain);
        let live = [self.domain(id), self.domain_named(&old.name)].into_iter().flatten().map(|one| &**one);
        deleted.into_iter().chain(live).find(|one| one.created_ms == old.created_ms).map(|one| one.id)
    }

    /// Finds a domain in the directory of a backup: by its present name, by its name in the backup, or
    /// by the name that it had when it was deleted.
    pub fn domain_in_backup(&self, backup: &Directory, name: &Domain) -> Option<DomainId> {
        let present = self.domain_named(name).map(|domain| domain.id);
        let had_name = |id: &DomainId| {
            self.tombstone_for(backup, Owner::Domain(*id)).is_some_and(|tombstone| tombstone.had_name(name))
        };
        present
            .filter(|id| self.same_domain(backup, *id) == Some(*id))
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

    /// A customer that has only taken the same name from its domain may be a stranger.
    fn customer(&self, id: CustomerId) -> Option<CustomerId> {
        let (old, now) = (self.old.customer(id)?, self.now.read());
        let same = now.customer(id).filter(|live| live.created_ms == old.created_ms);
        let named =
            now.customer_named(&old.name).filter(|live| !live.automatic || live.created_ms == old.created_ms);
        let owner_of = |domain| now.customer_of_domain(now.same_domain(self.old, domain)?);
        let returning = self.returning.get(&Owner::Customer(id)).copied().map(CustomerId);
        returning
            .or(same.map(|live| live.id))
            .or_else(|| self.old.domains_of_customer(id).find_map(owner_of))
            .or(named.map(|live| live.id))
    }

    fn domain(&self, id: DomainId) -> Option<DomainId> {
        let returning = self.returning.get(&Owner::Domain(id)).copied().map(DomainId);
        returning.or(self.substitutes.get(&id).copied()).or_else(|| self.now.read().same_domain(self.old, id))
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
