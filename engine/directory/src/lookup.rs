//! Lookups by ID, domain name, username and address.

use crate::model::{Account, Alias, AliasId, Destination, HostedDomain, Plan, PlanId, PlanSource, Settings};
use crate::password::PasswordHash;
use crate::refusal::Refusal;
use crate::tables::{Directory, DomainEntry, Holder, Usage, split_username};
use estafette_types::{AccountId, Address, Domain, DomainId, ShardId, Username};
use std::sync::Arc;

/// Why an account may not log in, even with the correct password.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LoginBlock {
    /// The account is disabled.
    #[error("this account is disabled")]
    Disabled,
    /// The domain is suspended.
    #[error("this domain is suspended")]
    Suspended,
}

/// The result of looking up a login name. Reveal `block` only after the password is verified.
#[derive(Clone, Debug)]
pub struct Login {
    /// The account that the name belongs to.
    pub account: Arc<Account>,
    /// Why the login must be refused even with the correct password.
    pub block: Option<LoginBlock>,
}

impl Login {
    /// The hash to pass to [`crate::password::Hasher::verify`]; `None` if no password is set.
    pub fn password_hash(&self) -> Option<&PasswordHash> {
        self.account.password_hash.as_ref()
    }
}

impl Directory {
    /// The directory's replicated settings.
    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    /// Whether at least one operator exists.
    pub fn has_operator(&self) -> bool {
        !self.operators.is_empty()
    }

    /// Looks up a plan by ID.
    pub fn plan(&self, id: PlanId) -> Option<&Plan> {
        self.plans.get(&id)
    }

    /// Looks up a plan by name, ignoring case.
    pub fn plan_named(&self, name: &str) -> Option<&Plan> {
        let lower = name.to_lowercase();
        self.plans.values().find(|plan| plan.fields.name.to_lowercase() == lower)
    }

    /// Looks up a domain by ID.
    pub fn domain(&self, id: DomainId) -> Option<&Arc<HostedDomain>> {
        self.domains.get(&id).map(|entry| &entry.record)
    }

    /// Looks up a domain by its name or a domain alias.
    pub fn domain_named(&self, name: &Domain) -> Option<&Arc<HostedDomain>> {
        self.names.get(name).and_then(|id| self.domain(*id))
    }

    /// Whether `name` is a hosted domain or domain alias, even a suspended one.
    pub fn is_local_domain(&self, name: &Domain) -> bool {
        self.names.contains_key(name)
    }

    /// Looks up an account by ID.
    pub fn account(&self, id: AccountId) -> Option<&Arc<Account>> {
        self.accounts.get(&id)
    }

    /// Looks up an account by username.
    pub fn account_named(&self, username: &Username) -> Option<&Arc<Account>> {
        let id = match split_username(username) {
            Some((prefix, number)) => self.prefixes.get(prefix)?.numbers.get(&number),
            None => self.operator_names.get(username),
        };
        self.account(*id?)
    }

    /// Looks up the account that has an address, even a disabled one. Domain aliases are followed.
    pub fn account_at(&self, address: &Address) -> Option<&Arc<Account>> {
        self.account(self.holder_at(address)?.account?)
    }

    /// Looks up an alias by ID.
    pub fn alias(&self, id: AliasId) -> Option<&Arc<Alias>> {
        self.aliases.get(&id)
    }

    /// Looks up the alias that has an address. Domain aliases are followed.
    pub fn alias_at(&self, address: &Address) -> Option<&Arc<Alias>> {
        self.alias(self.holder_at(address)?.alias?)
    }

    fn holder_at(&self, address: &Address) -> Option<Holder> {
        let entry = self.domains.get(self.names.get(&address.domain)?)?;
        entry.locals.get(address.local.folded().as_str()).copied()
    }

    /// Looks up a login name: a username, or any address of the account.
    pub fn login(&self, name: &str) -> Option<Login> {
        let name = name.trim();
        let account = if name.contains('@') {
            self.account_at(&Address::parse(name).ok()?)
        } else {
            self.account_named(&Username::parse(name).ok()?)
        }?;
        Some(Login { account: Arc::clone(account), block: self.block(account) })
    }

    /// Why an account may not log in; `None` if it may.
    pub fn block(&self, account: &Account) -> Option<LoginBlock> {
        let suspended = account.domain.and_then(|id| self.domain(id)).is_some_and(|domain| domain.suspended);
        match (account.disabled, suspended) {
            (true, _) => Some(LoginBlock::Disabled),
            (false, true) => Some(LoginBlock::Suspended),
            (false, false) => None,
        }
    }

    /// The primary address of an account; `None` for an operator without a mailbox.
    pub fn primary_address(&self, account: &Account) -> Option<Address> {
        let domain = self.domain(account.domain?)?;
        let first = account.addresses.first()?;
        Some(Address { local: first.local.clone(), domain: domain.name.clone() })
    }

    /// Parses a destination that a user typed: a local username or an email address.
    ///
    /// # Errors
    /// [`Refusal::UnknownDestination`] if the text is neither.
    pub fn destination(&self, text: &str) -> Result<Destination, Refusal> {
        let text = text.trim();
        let unknown = || Refusal::UnknownDestination { text: text.to_owned() };
        if text.contains('@') {
            return Address::parse(text).map(Destination::Address).map_err(|_| unknown());
        }
        let username = Username::parse(text).map_err(|_| unknown())?;
        let account = self.account_named(&username).ok_or_else(unknown)?;
        Ok(Destination::Account(account.id))
    }

    /// Formats a destination as a username or an address.
    pub fn destination_name(&self, destination: &Destination) -> String {
        match destination {
            Destination::Account(id) => {
                self.account(*id).map_or_else(|| format!("#{id}"), |account| account.username.to_string())
            }
            Destination::Address(address) => address.to_string(),
        }
    }

    /// The groups that list an account by its username, and those in its domain that list one of
    /// its addresses.
    pub fn groups_of(&self, id: AccountId) -> Vec<Arc<Account>> {
        let Some(account) = self.account(id) else { return Vec::new() };
        let Some(entry) = account.domain.and_then(|domain| self.domains.get(&domain)) else {
            return Vec::new();
        };
        let is_self = |member: &Destination| match member {
            Destination::Account(member) => *member == id,
            Destination::Address(address) => self.account_at(address).is_some_and(|a| a.id == id),
        };
        let in_domain = entry.accounts.iter().copied();
        let mentions = self.mentions.get(&id).into_iter().flatten();
        let elsewhere = mentions.filter_map(|mention| match mention {
            crate::tables::Mention::Account(group) => Some(*group),
            crate::tables::Mention::Alias(_) | crate::tables::Mention::UserRules(_) => None,
        });
        let candidates: std::collections::BTreeSet<AccountId> = in_domain.chain(elsewhere).collect();
        let groups = candidates.into_iter().filter_map(|group| self.account(group));
        groups
            .filter(|account| account.group.as_ref().is_some_and(|group| group.members.iter().any(is_self)))
            .cloned()
            .collect()
    }

    /// The shards that accounts may be assigned to, in ascending order.
    pub fn shards(&self) -> &[ShardId] {
        &self.shards
    }

    /// The number of accounts in a shard.
    pub fn shard_load(&self, shard: ShardId) -> u64 {
        self.shard_load.get(&shard).copied().unwrap_or(0)
    }

    /// The shard with the fewest accounts, to which the next account should be assigned.
    pub fn emptiest_shard(&self) -> Option<ShardId> {
        self.emptiest_shard_but(None)
    }

    /// The shard with the fewest accounts, excluding `other`. Incoming migrations count.
    pub fn emptiest_shard_but(&self, other: Option<ShardId>) -> Option<ShardId> {
        let coming = |shard| self.migrations().filter(|migration| migration.to == shard).count() as u64;
        let shards = self.shards.iter().copied().filter(|shard| Some(*shard) != other);
        shards.min_by_key(|shard| (self.shard_load(*shard) + coming(*shard), *shard))
    }

    /// The numbers of domains, accounts and aliases.
    pub fn counts(&self) -> (usize, usize, usize) {
        (self.domains.len(), self.accounts.len(), self.aliases.len())
    }

    /// All domains, in the order of their IDs.
    pub fn all_domains(&self) -> impl Iterator<Item = &Arc<HostedDomain>> {
        self.domains.values().map(|entry| &entry.record)
    }

    /// All accounts, in arbitrary order.
    pub fn all_accounts(&self) -> impl Iterator<Item = &Arc<Account>> {
        self.accounts.values()
    }

    /// The accounts of a domain, in the order of their IDs.
    pub fn accounts_of(&self, domain: DomainId) -> impl Iterator<Item = &Arc<Account>> {
        let ids = self.domains.get(&domain).into_iter().flat_map(|entry| &entry.accounts);
        ids.filter_map(|id| self.account(*id))
    }

    /// All aliases, in arbitrary order.
    pub fn all_aliases(&self) -> impl Iterator<Item = &Arc<Alias>> {
        self.aliases.values()
    }

    /// The domain that holds the plan: the domain itself or its parent.
    pub(crate) fn root_of(&self, domain: &HostedDomain) -> DomainId {
        match domain.plan_source {
            PlanSource::Plan(_) => domain.id,
            PlanSource::Subdomain { of } => of,
        }
    }

    /// The plan that applies to a domain.
    pub fn plan_of(&self, domain: &HostedDomain) -> Option<&Plan> {
        match self.domain(self.root_of(domain))?.plan_source {
            PlanSource::Plan(plan) => self.plan(plan),
            PlanSource::Subdomain { .. } => None,
        }
    }

    /// A domain and its subdomains.
    pub(crate) fn family(&self, root: DomainId) -> impl Iterator<Item = &DomainEntry> {
        let top = self.domains.get(&root);
        let below = top.into_iter().flat_map(|entry| entry.subdomains.iter());
        top.into_iter().chain(below.filter_map(|id| self.domains.get(id)))
    }

    pub(crate) fn family_usage(&self, root: DomainId) -> Usage {
        self.family(root).fold(Usage::default(), |sum, entry| sum.plus(entry.usage))
    }
}
