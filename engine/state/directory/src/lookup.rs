//! Lookups by ID, domain name, username and address.

use crate::login::password::PasswordHash;
use crate::model::{Account, Alias, AliasId, Destination, HostedDomain, Plan, PlanId, Settings};
use crate::store::indexes::{DomainEntry, LocalPartEntry, Referrer};
use crate::store::tables::Directory;
use estafette_types::{AccountId, Address, Domain, DomainId, LocalPart, ShardId, Username};
use std::sync::Arc;

/// Why an account may not log in, even with the correct password.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LoginBlock {
    /// The account is disabled.
    #[error("this account is disabled")]
    Disabled,
    /// The domain, its parent or its customer is suspended.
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
    /// The hash to pass to [`crate::login::password::Hasher::verify`]; `None` if no password is set.
    pub fn password_hash(&self) -> Option<&PasswordHash> {
        self.account.password_hash.as_ref()
    }
}

/// Whether `folded` is the lower-case form of `local`. An ASCII name is compared without allocation.
pub(crate) fn folds_to(local: &LocalPart, folded: &str) -> bool {
    let name = local.as_str();
    if name.is_ascii() {
        name.bytes().map(|byte| byte.to_ascii_lowercase()).eq(folded.bytes())
    } else {
        local.folded() == folded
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

    /// Whether an operator has its mailbox in a domain of a customer.
    pub fn hosts_operator(&self, customer: estafette_types::CustomerId) -> bool {
        self.operators.iter().any(|id| self.customer_of_account(*id) == Some(customer))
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

    /// The domain that a login name points to by its domain part or its username prefix, whether or not
    /// such an account exists.
    pub fn domain_of_login_name(&self, name: &str) -> Option<DomainId> {
        let name = name.trim();
        if let Some((_, domain)) = name.rsplit_once('@') {
            return self.names.get(&Domain::parse(domain).ok()?).copied();
        }
        let username = Username::parse(name).ok()?;
        self.prefixes.get(username.as_str().trim_end_matches(|c: char| c.is_ascii_digit()))?.domain
    }

    /// Whether the server has exactly one customer.
    pub fn has_one_customer(&self) -> bool {
        self.customers.len() == 1
    }

    /// Whether `name` is a hosted domain or domain alias, even a suspended one.
    pub fn is_local_domain(&self, name: &Domain) -> bool {
        self.names.contains_key(name)
    }

    /// Whether any domain is hosted, in whatever state.
    pub fn has_domains(&self) -> bool {
        !self.domains.is_empty()
    }

    /// Whether a domain has ever been created, even if it has been purged since.
    pub fn has_had_domains(&self) -> bool {
        self.counters.domain != crate::model::Counters::default().domain
    }

    /// Whether the server has no domain, not even one that can be restored.
    pub fn is_unused(&self) -> bool {
        !self.has_domains() && self.deleted_domains().next().is_none()
    }

    /// The names of all hosted domains and domain aliases, in no order.
    pub fn local_domains(&self) -> impl Iterator<Item = &Domain> {
        self.names.keys()
    }

    /// Looks up an account by ID.
    pub fn account(&self, id: AccountId) -> Option<&Arc<Account>> {
        self.accounts.get(id.0)
    }

    /// Looks up an account by username.
    pub fn account_named(&self, username: &Username) -> Option<&Arc<Account>> {
        let mut candidates =
            self.usernames.candidates(username.as_str()).filter_map(|id| self.accounts.get(id));
        candidates.find(|account| account.username == *username)
    }

    /// Looks up the account that has an address, even a disabled one. Domain aliases are followed.
    pub fn account_at(&self, address: &Address) -> Option<&Arc<Account>> {
        self.account(self.holder_at(address)?.account?)
    }

    /// Looks up an alias by ID.
    pub fn alias(&self, id: AliasId) -> Option<&Arc<Alias>> {
        self.aliases.get(id.0)
    }

    /// Looks up the alias that has an address. Domain aliases are followed.
    pub fn alias_at(&self, address: &Address) -> Option<&Arc<Alias>> {
        self.alias(self.holder_at(address)?.alias?)
    }

    fn holder_at(&self, address: &Address) -> Option<LocalPartEntry> {
        Some(self.holder(*self.names.get(&address.domain)?, &address.local.folded()))
    }

    /// The account and the alias that have the lower-case local part `folded` in a domain.
    pub(crate) fn holder(&self, domain: DomainId, folded: &str) -> LocalPartEntry {
        let name = (domain, folded);
        let has_it = |account: &&Arc<Account>| {
            account.domain == Some(domain)
                && account.addresses.iter().any(|address| folds_to(&address.local, folded))
        };
        let account =
            self.account_addresses.candidates(name).filter_map(|id| self.accounts.get(id)).find(has_it);
        let mut aliases = self.alias_addresses.candidates(name).filter_map(|id| self.aliases.get(id));
        let alias = aliases.find(|alias| alias.domain == domain && folds_to(&alias.local, folded));
        LocalPartEntry { account: account.map(|account| account.id), alias: alias.map(|alias| alias.id) }
    }

    /// Looks up a login name: a username, any address of the account, or one of [`Directory::login_names`].
    pub fn login(&self, name: &str) -> Option<Login> {
        let name = name.trim();
        let account = if name.contains('@') {
            Address::parse(name).ok().and_then(|address| self.account_at(&address))
        } else {
            Username::parse(name).ok().and_then(|username| self.account_named(&username))
        };
        let account = match account {
            // An address in a claim does not take the place of another customer's login name.
            Some(found) if found.domain.is_some_and(|id| self.is_claim_id(id)) => {
                let customer = self.customer_of_account(found.id);
                let other = self.account_with_login_name(name);
                other.filter(|other| self.customer_of_account(other.id) != customer).unwrap_or(found)
            }
            Some(found) => found,
            None => self.account_with_login_name(name)?,
        };
        Some(Login { account: Arc::clone(account), block: self.block(account) })
    }

    /// Why an account may not log in; `None` if it may.
    pub fn block(&self, account: &Account) -> Option<LoginBlock> {
        let suspended = account.domain.is_some_and(|id| self.is_suspended(id));
        match (account.disabled || self.has_left(account), suspended) {
            (true, _) => Some(LoginBlock::Disabled),
            (false, true) => Some(LoginBlock::Suspended),
            (false, false) => None,
        }
    }

    /// Whether an account is gone, or may not log in.
    pub fn is_blocked(&self, id: AccountId) -> bool {
        self.account(id).is_none_or(|account| self.block(account).is_some())
    }

    /// The primary address of an account; `None` for an operator without a mailbox.
    pub fn primary_address(&self, account: &Account) -> Option<Address> {
        let domain = self.domain(account.domain?)?;
        let first = account.addresses.first()?;
        Some(Address { local: first.local.clone(), domain: domain.name.clone() })
    }

    /// The groups of its own customer that list an account.
    pub fn groups_of(&self, id: AccountId) -> Vec<Arc<Account>> {
        let is_self = |member: &Destination| member.account() == Some(id);
        let groups = self.referrers.get(&id).into_iter().flatten().filter_map(|referrer| match referrer {
            Referrer::Account(group) => self.account(*group),
            Referrer::Alias(_) | Referrer::UserRules(_) | Referrer::Redirects(_) => None,
        });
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

    /// The shard with the fewest accounts, excluding `other`. Incoming shard moves count, and shards
    /// that are being drained or have no quorum come last.
    pub fn emptiest_shard_but(&self, other: Option<ShardId>) -> Option<ShardId> {
        let coming = |shard| self.shard_moves().filter(|shard_move| shard_move.to == shard).count() as u64;
        let shards = self.shards.iter().copied().filter(|shard| Some(*shard) != other);
        shards.min_by_key(|shard| {
            let load = self.shard_load(*shard) + coming(*shard);
            (!self.is_available(*shard), !self.takes_accounts(*shard), load, *shard)
        })
    }

    /// The numbers of domains, accounts and aliases.
    pub fn counts(&self) -> (usize, usize, usize) {
        (self.domains.len(), self.accounts.len(), self.aliases.len())
    }

    /// All domains, in the order of their IDs.
    pub fn all_domains(&self) -> impl Iterator<Item = &Arc<HostedDomain>> {
        self.domains.values().map(|entry| &entry.record)
    }

    /// The IDs of the accounts from `first` on, in ascending order.
    pub fn account_ids(&self, first: AccountId) -> impl Iterator<Item = AccountId> {
        self.accounts.ids_from(first.0).map(AccountId)
    }

    /// The IDs of the accounts of a domain, in their order. No account is decoded.
    pub fn account_ids_in(&self, domain: DomainId) -> impl Iterator<Item = AccountId> {
        self.domains.get(&domain).into_iter().flat_map(|entry| &entry.accounts).copied()
    }

    /// An ID above that of every account.
    pub fn account_id_end(&self) -> AccountId {
        AccountId(self.counters.account)
    }

    /// The IDs of all aliases, in ascending order.
    pub fn alias_ids(&self) -> impl Iterator<Item = AliasId> {
        self.aliases.ids_from(0).map(AliasId)
    }

    /// [`Directory::account`] for a scan, which must not displace the accounts that are in use.
    pub fn peek_account(&self, id: AccountId) -> Option<Account> {
        self.accounts.peek(id.0)
    }

    /// [`Directory::alias`] for a scan.
    pub fn peek_alias(&self, id: AliasId) -> Option<Alias> {
        self.aliases.peek(id.0)
    }

    /// All accounts, in the order of their IDs. To read more than a few, use
    /// [`crate::View::scan_accounts`].
    pub fn all_accounts(&self) -> impl Iterator<Item = &Arc<Account>> {
        self.accounts.values()
    }

    /// The accounts of a domain, in the order of their IDs.
    pub fn accounts_of(&self, domain: DomainId) -> impl Iterator<Item = &Arc<Account>> {
        let ids = self.domains.get(&domain).into_iter().flat_map(|entry| &entry.accounts);
        ids.filter_map(|id| self.account(*id))
    }

    /// The aliases of a domain, in the order of their IDs.
    pub fn aliases_of(&self, domain: DomainId) -> impl Iterator<Item = &Arc<Alias>> {
        let ids = self.domains.get(&domain).into_iter().flat_map(|entry| &entry.aliases);
        ids.filter_map(|id| self.alias(*id))
    }

    /// Whether the sync of an LDAP server has made an alias.
    pub fn is_ldap_alias(&self, alias: AliasId) -> bool {
        self.ldap_aliases.contains_key(&alias)
    }

    /// All aliases, in the order of their IDs.
    pub fn all_aliases(&self) -> impl Iterator<Item = &Arc<Alias>> {
        self.aliases.values()
    }

    /// The parent of a subdomain, or else the domain itself.
    pub(crate) fn root_of(&self, domain: &HostedDomain) -> DomainId {
        domain.parent.unwrap_or(domain.id)
    }

    /// The plan of a domain's customer, without the customer's extras.
    pub fn plan_of(&self, domain: &HostedDomain) -> Option<&Plan> {
        self.plan(self.customer(domain.customer)?.plan)
    }

    /// A domain and its subdomains.
    pub(crate) fn family(&self, root: DomainId) -> impl Iterator<Item = &DomainEntry> {
        let top = self.domains.get(&root);
        let below = top.into_iter().flat_map(|entry| entry.subdomains.iter());
        top.into_iter().chain(below.filter_map(|id| self.domains.get(id)))
    }
}
