//! Keeps the three tables in step with the directory, and answers queries.

use crate::entries::{
    AccountEntry, AccountSort, AccountState, Activity, AliasEntry, AliasSort, DomainEntry, DomainSort,
    DomainUsage, NAME_START,
};
use crate::fold;
use crate::table::{Candidates, Found, Query, Table, Term};
use estafette_directory::{Directory, PlanId, Touched};
use estafette_types::{AccountId, DomainId};
use std::collections::{BTreeSet, HashMap};
use std::ops::Deref;

/// The most records that a rebuild reads while it holds the directory.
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

/// Maps IDs to entries, letting go of the directory between chunks.
fn read_all<D: Deref<Target = Directory>, I: Copy + Ord, E>(
    directory: &impl Fn() -> D,
    ids: impl FnOnce(&Directory) -> Vec<I>,
    entry: impl Fn(&Directory, I) -> Option<E>,
) -> Vec<E> {
    let mut ids = ids(&directory());
    ids.sort_unstable();
    let mut entries = Vec::with_capacity(ids.len());
    for chunk in ids.chunks(CHUNK_MAX) {
        let directory = directory();
        entries.extend(chunk.iter().filter_map(|id| entry(&directory, *id)));
    }
    entries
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
            (directory.journal_position(), touched.map(Iterator::collect::<BTreeSet<Touched>>))
        };
        match touched {
            Some(touched) => touched.into_iter().for_each(|touched| self.update(&directory(), touched)),
            None => self.rebuild(&directory),
        }
        // A record that has changed meanwhile is in the journal after this position.
        self.position = Some(end);
    }

    fn rebuild<D: Deref<Target = Directory>>(&mut self, directory: &impl Fn() -> D) {
        let accounts = read_all(
            directory,
            |directory| directory.account_ids(AccountId(0)).collect(),
            |directory, id| self.account_entry(directory, id),
        );
        self.usage.clear();
        accounts.iter().for_each(|account| count(&mut self.usage, account, u64::wrapping_add));
        self.accounts = Table::new(accounts);
        self.aliases = Table::new(read_all(
            directory,
            |directory| directory.alias_ids().collect(),
            |directory, id| Some(AliasEntry::new(directory, &directory.peek_alias(id)?)),
        ));
        self.domains = Table::new(read_all(
            directory,
            |directory| directory.all_domains().map(|domain| domain.id).collect(),
            |directory, id| self.domain_entry(directory, id),
        ));
    }

    fn account_entry(&self, directory: &Directory, id: AccountId) -> Option<AccountEntry> {
        let activity = self.accounts.get(id.0).map(|entry| entry.activity).unwrap_or_default();
        Some(AccountEntry::new(directory, &directory.peek_account(id)?, activity))
    }

    fn domain_entry(&self, directory: &Directory, id: DomainId) -> Option<DomainEntry> {
        Some(DomainEntry::new(directory, directory.domain(id)?, self.usage(id)))
    }

    fn update(&mut self, directory: &Directory, touched: Touched) {
        let domains: Vec<DomainId> = match touched {
            Touched::Account(id) => return self.set_account(id, self.account_entry(directory, id)),
            Touched::Alias(id) => {
                let entry = directory.alias(id).map(|alias| AliasEntry::new(directory, alias));
                return self.aliases.set(id.0, entry);
            }
            // Subdomains follow the plan of their parent.
            Touched::Domain(id) => directory.plan_family(id).chain([id]).collect(),
            Touched::Plan(id) => {
                directory.domains_with_plan(id).flat_map(|id| directory.plan_family(id)).collect()
            }
        };
        for id in domains {
            self.domains.set(id.0, self.domain_entry(directory, id));
        }
    }

    fn set_account(&mut self, id: AccountId, new: Option<AccountEntry>) {
        let old = self.accounts.get(id.0);
        let domains = [old, new.as_ref()].map(|entry| entry.and_then(|entry| entry.domain));
        old.into_iter().for_each(|old| count(&mut self.usage, old, u64::wrapping_sub));
        new.iter().for_each(|new| count(&mut self.usage, new, u64::wrapping_add));
        self.accounts.set(id.0, new);
        for domain in BTreeSet::from(domains).into_iter().flatten() {
            let Some(mut entry) = self.domains.get(domain.0).cloned() else { continue };
            entry.usage = self.usage(domain);
            self.domains.set(domain.0, Some(entry));
        }
    }

    /// Records the activity of an account, if it is in the index.
    pub fn set_activity(&mut self, id: AccountId, activity: Activity) {
        if let Some(mut entry) = self.accounts.get(id.0).filter(|entry| entry.activity != activity).cloned() {
            entry.activity = activity;
            self.set_account(id, Some(entry));
        }
    }

    /// The sums over the accounts of a domain, without those of its subdomains.
    pub fn usage(&self, domain: DomainId) -> DomainUsage {
        self.usage.get(&domain).copied().unwrap_or_default()
    }

    /// Finds the accounts of `domains`, and the account `own`, that are in `state`.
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
    ) -> Found {
        let mut candidates = Candidates::default();
        if let Some(domains) = domains {
            candidates.restrict(self.accounts.any_of(terms(domains), own.map(|id| id.0)));
        }
        if let Some(state) = state {
            candidates.restrict(self.accounts.any_of([Term::State(state)], []));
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
