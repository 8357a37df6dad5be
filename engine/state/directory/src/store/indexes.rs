//! The indexes of the tables. Invariant: every index is a function of the records.

use crate::account::acl::{AclRecord, Grantee};
use crate::account::owner::Disposable;
use crate::account::user_rules::UserRules;
use crate::customer::Customer;
use crate::destinations::redirects::Redirects;
use crate::destinations::unbound;
use crate::hosting::DeletedAccount;
use crate::login::sign_in::SignInRecord;
use crate::model::{Account, Alias, AliasId, Destination, HostedDomain, Role};
use crate::resolve::Node;
use crate::store::compact::{IdSet, NameIndex};
use crate::store::table::{Indexing, Owner, Slot};
use crate::store::tables::Directory;
use estafette_types::{AccountId, CustomerId, Domain, DomainId};
use std::collections::BTreeSet;
use std::hash::Hash;
use std::sync::Arc;

/// A domain and its indexes.
#[derive(Debug, PartialEq)]
pub(crate) struct DomainEntry {
    pub(crate) record: Arc<HostedDomain>,
    pub(crate) accounts: IdSet<AccountId>,
    pub(crate) aliases: IdSet<AliasId>,
    pub(crate) domain_aliases: BTreeSet<Domain>,
    pub(crate) subdomains: BTreeSet<DomainId>,
    pub(crate) usage: Usage,
}

/// The account and alias that have a local part. Both are set for an alias with local delivery.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct LocalPartEntry {
    pub(crate) account: Option<AccountId>,
    pub(crate) alias: Option<AliasId>,
}

/// A part of a customer's usage of its plan.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Usage {
    /// Accounts. One whose service `mailbox` is off counts too, because it keeps its mail and can send.
    pub(crate) mailboxes: u64,
    /// Sum of the quotas of the accounts.
    pub(crate) quota_bytes: u64,
    /// Accounts without a quota.
    pub(crate) unlimited: u64,
    /// Aliases, excluding default addresses.
    pub(crate) aliases: u64,
    /// Domains, excluding subdomains.
    pub(crate) domains: u64,
    pub(crate) subdomains: u64,
}

impl Usage {
    pub(crate) fn plus(self, other: Usage) -> Usage {
        Usage {
            mailboxes: self.mailboxes.saturating_add(other.mailboxes),
            quota_bytes: self.quota_bytes.saturating_add(other.quota_bytes),
            unlimited: self.unlimited.saturating_add(other.unlimited),
            aliases: self.aliases.saturating_add(other.aliases),
            domains: self.domains.saturating_add(other.domains),
            subdomains: self.subdomains.saturating_add(other.subdomains),
        }
    }

    pub(crate) fn minus(self, other: Usage) -> Usage {
        Usage {
            mailboxes: self.mailboxes.saturating_sub(other.mailboxes),
            quota_bytes: self.quota_bytes.saturating_sub(other.quota_bytes),
            unlimited: self.unlimited.saturating_sub(other.unlimited),
            aliases: self.aliases.saturating_sub(other.aliases),
            domains: self.domains.saturating_sub(other.domains),
            subdomains: self.subdomains.saturating_sub(other.subdomains),
        }
    }

    pub(crate) fn of_account(account: &Account) -> Usage {
        let counted = u64::from(account.domain.is_some());
        Usage {
            mailboxes: counted,
            quota_bytes: if counted == 1 { account.quota_bytes.unwrap_or(0) } else { 0 },
            unlimited: if account.quota_bytes.is_none() { counted } else { 0 },
            ..Usage::default()
        }
    }

    /// The domain itself, without its accounts and aliases.
    pub(crate) fn of_domain(domain: &HostedDomain) -> Usage {
        let is_subdomain = domain.parent.is_some();
        Usage { domains: u64::from(!is_subdomain), subdomains: u64::from(is_subdomain), ..Usage::default() }
    }

    pub(crate) fn of_alias(alias: &Alias) -> Usage {
        Usage { aliases: u64::from(!alias.is_default()), ..Usage::default() }
    }
}

/// A record that has destinations.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Referrer {
    /// An account's group or forward.
    Account(AccountId),
    Alias(AliasId),
    /// An account's Bcc lists and autoresponder forwards.
    UserRules(AccountId),
    /// The redirects of an account's Sieve scripts. They keep a deleted account until its purge.
    Redirects(AccountId),
}

impl Referrer {
    /// The account or alias that the record belongs to.
    pub(crate) fn node(self) -> Node {
        match self {
            Referrer::Account(id) | Referrer::UserRules(id) | Referrer::Redirects(id) => Node::Account(id),
            Referrer::Alias(id) => Node::Alias(id),
        }
    }
}

/// The group members and forward destinations of an account, even if those services are disabled.
pub(crate) fn destinations_of(account: &Account) -> impl Iterator<Item = &Destination> {
    let members = account.group.iter().flat_map(|group| group.members.iter());
    members.chain(account.forwarding.iter().flat_map(|forwarding| forwarding.to.iter()))
}

impl Slot<HostedDomain> for DomainEntry {
    fn fill(previous: Option<DomainEntry>, domain: HostedDomain) -> DomainEntry {
        let record = Arc::new(domain);
        match previous {
            Some(entry) => DomainEntry { record, ..entry },
            None => DomainEntry {
                record,
                accounts: IdSet::new(),
                aliases: IdSet::new(),
                domain_aliases: BTreeSet::new(),
                subdomains: BTreeSet::new(),
                usage: Usage::default(),
            },
        }
    }

    fn value(&self) -> &HostedDomain {
        &self.record
    }
}

impl Indexing {
    fn name(self, index: &mut NameIndex, name: impl Hash, id: u64) {
        match self {
            Indexing::Add => index.insert(name, id),
            Indexing::Remove => index.remove(name, id),
        }
    }

    fn domain_name(self, directory: &mut Directory, name: &Domain, id: DomainId) {
        let former = match self {
            Indexing::Add => directory.names.insert(name.clone(), id),
            Indexing::Remove => directory.names.remove(name),
        };
        directory.recharge_name(name, former);
    }

    fn member<T: Ord>(self, members: &mut IdSet<T>, id: T) {
        match self {
            Indexing::Add => members.insert(id),
            Indexing::Remove => members.remove(&id),
        }
    }

    fn usage(self, total: &mut Usage, part: Usage) {
        *total = if self == Indexing::Add { total.plus(part) } else { total.minus(part) };
    }

    fn destinations<'a>(
        self,
        directory: &mut Directory,
        all: impl Iterator<Item = &'a Destination>,
        by: Referrer,
    ) {
        for destination in all {
            match destination {
                Destination::Account(id) | Destination::Successor(id, _) => {
                    self.apply_under(&mut directory.referrers, id, by)
                }
                Destination::Bound(binding) => match &binding.target {
                    Node::Account(id) => self.apply_under(&mut directory.referrers, id, by),
                    Node::Alias(id) => self.apply_under(&mut directory.alias_referrers, id, by),
                },
                Destination::Address(to) => unbound::index(directory, to, by, self),
                Destination::ForeignSuccessor(to, _) => unbound::index(directory, to, by, self),
            }
        }
    }
}

pub(super) fn domain(directory: &mut Directory, &id: &DomainId, domain: &HostedDomain, step: Indexing) {
    step.domain_name(directory, &domain.name, id);
    step.apply(&mut directory.customer_domains, [(domain.customer, id)]);
    step.apply(&mut directory.preparing, (domain.state == crate::DomainState::Preparing).then_some(id));
    step.apply(&mut directory.migrating, (domain.state == crate::DomainState::Migrating).then_some(id));
    step.apply(&mut directory.domains_with_hosts, domain.stored_hosts().next().map(|_| id));
    if let Some(parent) = domain.parent.and_then(|parent| directory.domains.get_mut(&parent)) {
        step.apply(&mut parent.subdomains, [id]);
    }
}

pub(super) fn customer(directory: &mut Directory, &id: &CustomerId, customer: &Customer, step: Indexing) {
    step.name(&mut directory.customer_names, customer.name.to_lowercase().as_str(), id.0);
    step.apply(&mut directory.full_customers, customer.storage_full.then_some(id));
    step.apply_under(&mut directory.plan_customers, &customer.plan, id);
}

pub(super) fn domain_alias(directory: &mut Directory, name: &Domain, id: &DomainId, step: Indexing) {
    step.domain_name(directory, name, *id);
    if let Some(entry) = directory.domains.get_mut(id) {
        step.apply(&mut entry.domain_aliases, [name.clone()]);
    }
}

pub(super) fn account(directory: &mut Directory, &id: &AccountId, account: &Account, step: Indexing) {
    if let Some(domain) = account.domain
        && let Some(entry) = directory.domains.get_mut(&domain)
    {
        step.member(&mut entry.accounts, id);
        step.usage(&mut entry.usage, Usage::of_account(account));
        for address in &account.addresses {
            step.name(&mut directory.account_addresses, (domain, address.local.folded().as_str()), id.0);
        }
    }
    step.name(&mut directory.usernames, account.username.as_str(), id.0);
    step.apply(&mut directory.operators, (account.role == Role::Operator).then_some(id));
    let has_fixed_role = matches!(account.role, Role::Reseller | Role::Support);
    step.apply(&mut directory.resellers_and_support, has_fixed_role.then_some(id));
    if let Some(shard) = account.shard {
        let load = directory.shard_load.entry(shard).or_default();
        *load = load.saturating_add_signed(if step == Indexing::Add { 1 } else { -1 });
        if *load == 0 {
            directory.shard_load.remove(&shard);
        }
    }
    step.apply(&mut directory.forwarders, destinations_of(account).next().map(|_| id));
    step.destinations(directory, destinations_of(account), Referrer::Account(id));
}

pub(super) fn alias(directory: &mut Directory, &id: &AliasId, alias: &Alias, step: Indexing) {
    if let Some(entry) = directory.domains.get_mut(&alias.domain) {
        step.member(&mut entry.aliases, id);
        step.usage(&mut entry.usage, Usage::of_alias(alias));
    }
    step.name(&mut directory.alias_addresses, (alias.domain, alias.local.folded().as_str()), id.0);
    step.destinations(directory, alias.destinations.iter(), Referrer::Alias(id));
    let is_for_all = alias.options.everyone && alias.options.members_send_as;
    step.apply(&mut directory.aliases_for_all, is_for_all.then_some((alias.domain, id)));
}

pub(super) fn user_rules(directory: &mut Directory, &id: &AccountId, rules: &UserRules, step: Indexing) {
    step.destinations(directory, rules.destinations(), Referrer::UserRules(id));
}

pub(super) fn redirects(directory: &mut Directory, &id: &AccountId, all: &Redirects, step: Indexing) {
    step.destinations(directory, all.values().flatten(), Referrer::Redirects(id));
}

pub(super) fn acl(directory: &mut Directory, &id: &AccountId, acl: &AclRecord, step: Indexing) {
    let entries = acl.grants.keys().map(|(_, grantee)| match *grantee {
        Grantee::Anyone => (Owner::Domain(acl.domain), id),
        Grantee::Account(holder) => (Owner::Account(holder), id),
    });
    step.apply(&mut directory.acl_owners, entries);
}

pub(super) fn sign_in(directory: &mut Directory, &id: &AccountId, record: &SignInRecord, step: Indexing) {
    step.apply(&mut directory.token_holders, (!record.tokens.is_empty()).then_some(id));
}

pub(super) fn disposable(directory: &mut Directory, &id: &AliasId, record: &Disposable, step: Indexing) {
    step.apply(&mut directory.disposables_by_owner, [(record.owner, id)]);
    let pending = record.fields.expires_ms.filter(|_| !record.expired);
    step.apply(&mut directory.expiries, pending.map(|time_ms| (time_ms, id)));
}

pub(super) fn deleted_account(
    directory: &mut Directory,
    &id: &AccountId,
    deleted: &DeletedAccount,
    step: Indexing,
) {
    step.apply(&mut directory.deleted_by_domain, [(deleted.account.domain, id)]);
}
