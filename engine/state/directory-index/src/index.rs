//! Keeps the three tables in step with the directory, and answers queries.

use crate::entries::{
    AccountEntry, AccountKind, AccountSort, AccountState, Activity, AliasEntry, AliasSort, DomainEntry,
    DomainSort, DomainUsage, NAME_START,
};
use crate::fold;
use crate::table::{Candidates, Found, Query, Table, Term};
use estafette_directory::{AliasId, Directory, PlanId, Touched};
use estafette_types::{AccountId, DomainId};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Deref;

/// The most records that are read while the directory is held.
const CHUNK_MAX: usize = 512;

/// The domains to which a list is restricted; `None` stands for all.
pub type Domains<'a> = Option<&'a BTreeSet<DomainId>>;

/// The sorted and searchable lists of one node.
#[derive(Default)]
pub struct Index {
    /// The position in the directory's journal up to which changes are included.
    position: Option<u64>,
    accounts: Table<AccountEntry>,
    aliases: Table<AliasEntry>,
    domains: Table<DomainEntry>,
    /// The sums over `accounts`. They are kept apart from `domains`, because the journal may name an
    /// account before its domain.
    usage: HashMap<DomainId, DomainUsage>,
}

fn terms(domains: &BTreeSet<DomainId>) -> impl Iterator<Item = Term> {
    domains.iter().map(|domain| Term::Domain(domain.0))
}

/// Locks the directory. Generic code would be compiled with the API crate, which is barely optimised.
type Lock<'a> = &'a dyn Fn() -> Box<dyn Deref<Target = Directory> + 'a>;

/// Maps IDs to entries, letting go of the directory between chunks.
fn read_all<I: Copy, E>(
    directory: Lock<'_>,
    ids: &[I],
    entry: impl Fn(&Directory, I) -> E,
) -> impl Iterator<Item = E> {
    ids.chunks(CHUNK_MAX).flat_map(move |chunk| {
        let directory = directory();
        chunk.iter().map(|id| entry(&directory, *id)).collect::<Vec<_>>()
    })
}

fn alias_entry(directory: &Directory, id: AliasId) -> Option<AliasEntry> {
    Some(AliasEntry::new(directory, &directory.peek_alias(id)?))
}

impl Index {
    /// Whether the index has ever caught up with the directory.
    pub fn is_built(&self) -> bool {
        self.position.is_some()
    }

    /// Whether the index includes every change of the directory.
    pub fn is_current(&self, directory: &Directory) -> bool {
        self.position == Some(directory.journal_position())
    }

    /// Includes the changes that were made before this call. `directory` locks the directory, which
    /// is held only briefly each time. A rebuild takes time in proportion to the whole directory.
    pub fn catch_up<D: Deref<Target = Directory>>(&mut self, directory: impl Fn() -> D) {
        let (end, touched) = {
            let directory = directory();
            let touched = self.position.and_then(|position| directory.touched_since(position));
            (directory.journal_position(), touched.map(Iterator::collect::<Vec<Touched>>))
        };
        let lock: Lock<'_> = &|| Box::new(directory());
        match touched {
            Some(touched) => self.update(lock, touched),
            None => self.rebuild(lock),
        }
        // A record that has changed meanwhile is in the journal after this position.
        self.position = Some(end);
    }

    fn rebuild(&mut self, directory: Lock<'_>) {
        let ids: Vec<_> = directory().account_ids(AccountId(0)).collect();
        let mut accounts = Vec::with_capacity(ids.len());
        accounts
            .extend(read_all(directory, &ids, |directory, id| self.account_entry(directory, id)).flatten());
        self.usage.clear();
        accounts.iter().for_each(|account| count(&mut self.usage, account, u64::wrapping_add));
        self.accounts = Table::new(accounts);
        let ids: Vec<_> = directory().alias_ids().collect();
        self.aliases = Table::new(read_all(directory, &ids, alias_entry).flatten().collect());
        let ids: Vec<_> = directory().all_domains().map(|domain| domain.id).collect();
        let domains = read_all(directory, &ids, |directory, id| self.domain_entry(directory, id));
        self.domains = Table::new(domains.flatten().collect());
    }

    fn account_entry(&self, directory: &Directory, id: AccountId) -> Option<AccountEntry> {
        let activity = self.accounts.get(id.0).map(|entry| entry.activity).unwrap_or_default();
        Some(AccountEntry::new(directory, &directory.peek_account(id)?, activity))
    }

    fn domain_entry(&self, directory: &Directory, id: DomainId) -> Option<DomainEntry> {
        Some(DomainEntry::new(directory, directory.domain(id)?, self.usage(id)))
    }

    fn update(&mut self, directory: Lock<'_>, touched: Vec<Touched>) {
        let mut accounts = Vec::new();
        let mut aliases = Vec::new();
        let mut domains = Vec::new();
        for touched in BTreeSet::from_iter(touched) {
            match touched {
                Touched::Account(id) => accounts.push(id),
                Touched::Alias(id) => aliases.push(id),
                // All domains of a customer follow its plan.
                Touched::Domain(id) => domains.extend(directory().plan_family(id).chain([id])),
                Touched::Plan(id) => {
                    let directory = directory();
                    domains.extend(directory.domains_with_plan(id).flat_map(|id| directory.plan_family(id)));
                }
            }
        }
        let accounts =
            read_all(directory, &accounts, |directory, id| (id.0, self.account_entry(directory, id)));
        self.set_accounts(accounts.collect());
        let aliases = read_all(directory, &aliases, |directory, id| (id.0, alias_entry(directory, id)));
        self.aliases.set(aliases.collect());
        let domains = read_all(directory, &domains, |directory, id| (id.0, self.domain_entry(directory, id)));
        self.domains.set(domains.collect());
    }

    fn set_accounts(&mut self, changes: BTreeMap<u64, Option<AccountEntry>>) {
        let mut domains = BTreeSet::new();
        for (id, new) in &changes {
            let old = self.accounts.get(*id);
            domains.extend(old.into_iter().chain(new).filter_map(|entry| entry.domain));
            old.into_iter().for_each(|old| count(&mut self.usage, old, u64::wrapping_sub));
            new.iter().for_each(|new| count(&mut self.usage, new, u64::wrapping_add));
        }
        self.accounts.set(changes);
        let domains = domains.into_iter().filter_map(|domain| {
            let mut entry = self.domains.get(domain.0)?.clone();
            entry.usage = self.usage(domain);
            Some((domain.0, Some(entry)))
        });
        self.domains.set(domains.collect());
    }

    /// Records the activity of those accounts that are in the index. One call for many accounts is much
    /// faster than one for each.
    pub fn set_activity(&mut self, accounts: &[(AccountId, Activity)]) {
        let changes = accounts.iter().filter_map(|(id, activity)| {
            let mut entry = self.accounts.get(id.0).filter(|entry| entry.activity != *activity)?.clone();
            entry.activity = *activity;
            Some((id.0, Some(entry)))
        });
        self.set_accounts(changes.collect());
    }

    /// The size of an account's messages at the last refresh, in bytes.
    pub fn used_bytes(&self, account: AccountId) -> u64 {
        self.accounts.get(account.0).map_or(0, |entry| entry.activity.used_bytes)
    }

    /// The sums over the accounts of a domain, without those of its subdomains.
    pub fn usage(&self, domain: DomainId) -> DomainUsage {
        self.usage.get(&domain).copied().unwrap_or_default()
    }

    /// Finds the accounts of `domains`, and the account `own`, that are in `state` and of `kind`.
    ///
    /// A search examines the username, the person's name and the local parts. A search with `@`
    /// looks for a local part that ends with its left side, in a domain whose name or domain alias
    /// begins with its right side.
    pub fn accounts(
        &self,
        query: &Query<AccountSort>,
        domains: Domains<'_>,
        own: Option<AccountId>,
        state: Option<AccountState>,
        kind: Option<AccountKind>,
    ) -> Found {
        let mut candidates = Candidates::default();
        if let Some(domains) = domains {
            candidates.restrict(self.accounts.any_of(terms(domains), own.map(|id| id.0)));
        }
        if let Some(state) = state {
            candidates.restrict(self.accounts.any_of([Term::State(state)], []));
        }
        if let Some(kind) = kind {
            candidates.restrict(self.accounts.any_of([Term::Kind(kind)], []));
        }
        let mut needle = fold(query.search.trim());
        if let Some(at) = needle.rfind('@').filter(|at| at + 1 < needle.len()) {
            let named = self.domains.containing(&format!("{NAME_START}{}", needle.split_off(at + 1)));
            candidates.restrict(self.accounts.any_of(named.into_iter().map(Term::Domain), []));
        }
        self.accounts.select(candidates, &needle, query)
    }

    /// Finds the aliases of `domains`. A search examines the address and the destinations.
    pub fn aliases(&self, query: &Query<AliasSort>, domains: Domains<'_>) -> Found {
        let mut candidates = Candidates::default();
        if let Some(domains) = domains {
            candidates.restrict(self.aliases.any_of(terms(domains), []));
        }
        self.aliases.select(candidates, &fold(query.search.trim()), query)
    }

    /// Finds those of `domains` to which `plan` applies. A search examines the name, the domain
    /// aliases and the description.
    pub fn domains(&self, query: &Query<DomainSort>, domains: Domains<'_>, plan: Option<PlanId>) -> Found {
        let mut candidates = Candidates::default();
        if let Some(domains) = domains {
            candidates.restrict(self.domains.any_of([], domains.iter().map(|domain| domain.0)));
        }
        if let Some(plan) = plan {
            candidates.restrict(self.domains.any_of([Term::Plan(plan.0)], []));
        }
        self.domains.select(candidates, &fold(query.search.trim()), query)
    }
}

/// Adds an account to the sums of its domain, or subtracts it.
fn count(usage: &mut HashMap<DomainId, DomainUsage>, account: &AccountEntry, apply: fn(u64, u64) -> u64) {
    let Some(domain) = account.domain else { return };
    let sums = usage.entry(domain).or_default();
    sums.accounts = apply(sums.accounts, 1);
    sums.used_bytes = apply(sums.used_bytes, account.activity.used_bytes);
    sums.nearly_full = apply(sums.nearly_full, account.is_nearly_full().into());
    if sums.accounts == 0 {
        usage.remove(&domain);
    }
}
