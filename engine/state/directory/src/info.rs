//! Read-only summaries of directory records, for the API. They contain no secrets.

use crate::model::{Account, Alias, AliasOptions, CatchAll, HostedDomain, Plan, PlanSource, Role, Services};
use crate::store::indexes::Usage;
use crate::store::tables::Directory;
use estafette_types::{AccountId, DomainId};
use serde::Serialize;
use std::collections::BTreeSet;

/// The most entries in one page.
pub const PAGE_MAX: usize = 1_000;

/// A hosting plan. A limit that is `None` is unlimited.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct PlanInfo {
    /// The plan ID.
    pub id: u32,
    /// The plan's unique name.
    pub name: String,
    /// The limit on the sum of quotas, in bytes.
    pub storage_bytes: Option<u64>,
    /// The limit on mailboxes.
    pub mailboxes: Option<u32>,
    /// The limit on subdomains.
    pub subdomains: Option<u32>,
    /// The limit on aliases.
    pub aliases: Option<u32>,
    /// Whether the storage limit applies to real use instead.
    pub overcommit: bool,
    /// The number of domains that use the plan.
    pub domains: usize,
}

/// A hosted domain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DomainInfo {
    /// The domain ID.
    pub id: u64,
    /// The domain name.
    pub name: String,
    /// The names of its domain aliases.
    pub aliases: Vec<String>,
    /// The prefix of its usernames.
    pub prefix: String,
    /// The name of the plan that applies.
    pub plan: String,
    /// The parent domain of a subdomain.
    pub subdomain_of: Option<String>,
    /// A free-text description.
    pub description: String,
    /// The contact address.
    pub contact: Option<String>,
    /// The default quota of new accounts, in bytes.
    pub default_quota_bytes: u64,
    /// The administrator's username.
    pub administrator: String,
    /// Whether the domain is suspended.
    pub suspended: bool,
    /// The username or alias that receives mail to unknown addresses.
    pub catch_all: Option<String>,
    /// The domain's own host name for the manager.
    pub manager_host: Option<String>,
    /// Whether its accounts see each other in an address book.
    pub address_book: bool,
    /// Whether the plan's storage limit applies to real use instead of the sum of quotas.
    pub overcommit: bool,
    /// The creation time, in milliseconds since the Unix epoch.
    pub created_ms: u64,
    /// The creator: a username, `console` or `system`.
    pub created_by: String,
}

/// The usage of one plan limit. `None` means unlimited.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct UsageInfo {
    /// The amount in use.
    pub used: u64,
    /// The plan's limit.
    pub allowed: Option<u64>,
    /// The remainder; 0 if the limit is exceeded.
    pub left: Option<u64>,
}

/// A domain and the usage of its plan, which includes the parent and its subdomains.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct DomainSummary {
    /// The domain.
    pub domain: DomainInfo,
    /// The number of accounts in this domain, with or without a mailbox.
    pub accounts: usize,
    /// The number of aliases in this domain, including default addresses.
    pub aliases: usize,
    /// Mailboxes under the plan.
    pub mailboxes: UsageInfo,
    /// The sum of quotas under the plan, in bytes.
    pub storage_bytes: UsageInfo,
    /// Subdomains under the plan.
    pub subdomains: UsageInfo,
    /// Aliases under the plan, excluding default addresses.
    pub plan_aliases: UsageInfo,
}

/// An address of an account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct AddressInfo {
    /// The address, as `local@domain`.
    pub address: String,
    /// Whether mail to the address is accepted.
    pub enabled: bool,
    /// The Bcc recipients of the address.
    pub bcc: Vec<String>,
}

/// An account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct AccountInfo {
    /// The account ID.
    pub id: u64,
    /// The login name.
    pub username: String,
    /// The account's domain; `None` for an operator without a mailbox.
    pub domain: Option<String>,
    /// All addresses, beginning with the primary one.
    pub addresses: Vec<AddressInfo>,
    /// The person's full name.
    pub real_name: String,
    /// The quota in bytes; `None` is unlimited.
    pub quota_bytes: Option<u64>,
    /// The account's permissions.
    pub role: Role,
    /// The enabled services.
    pub services: Services,
    /// Whether login is disabled.
    pub disabled: bool,
    /// Whether delegates are denied access.
    pub locked: bool,
    /// Whether a password is set.
    pub has_password: bool,
    /// The shard that holds the mailboxes.
    pub shard: Option<u32>,
    /// The forward's destinations.
    pub redirect_to: Vec<String>,
    /// Whether forwarded mail is also delivered locally.
    pub redirect_keeps_copy: bool,
    /// The members, if the account is a group.
    pub members: Vec<String>,
    /// The creation time, in milliseconds since the Unix epoch.
    pub created_ms: u64,
    /// When the password was set, in milliseconds since the Unix epoch; 0 for never.
    pub password_ms: u64,
}

/// An alias.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct AliasInfo {
    /// The alias ID.
    pub id: u64,
    /// The address, as `local@domain`.
    pub address: String,
    /// The destinations, as usernames and addresses.
    pub destinations: Vec<String>,
    /// The delivery options.
    pub options: AliasOptions,
    /// Whether this is a default address, such as `postmaster`.
    pub default: bool,
    /// The creation time, in milliseconds since the Unix epoch.
    pub created_ms: u64,
}

impl UsageInfo {
    fn new(used: u64, allowed: Option<u64>) -> UsageInfo {
        UsageInfo { used, allowed, left: allowed.map(|allowed| allowed.saturating_sub(used)) }
    }
}

impl Directory {
    /// Summarizes all plans.
    pub fn plan_list(&self) -> Vec<PlanInfo> {
        self.plans.values().map(|plan| self.plan_info(plan)).collect()
    }

    /// The domains that use a plan, without their subdomains.
    pub fn domains_with_plan(&self, plan: crate::PlanId) -> impl Iterator<Item = DomainId> {
        self.plan_domains.get(&plan).into_iter().flatten().copied()
    }

    /// Summarizes a plan.
    pub fn plan_info(&self, plan: &Plan) -> PlanInfo {
        PlanInfo {
            id: plan.id.0,
            name: plan.fields.name.clone(),
            storage_bytes: plan.fields.storage_bytes,
            mailboxes: plan.fields.mailboxes,
            subdomains: plan.fields.subdomains,
            aliases: plan.fields.aliases,
            overcommit: self.is_overcommitted(plan.id),
            domains: self.plan_domains.get(&plan.id).map_or(0, BTreeSet::len),
        }
    }

    /// Summarizes a domain.
    pub fn domain_info(&self, domain: &HostedDomain) -> DomainInfo {
        let name_of = |id: DomainId| self.domain(id).map(|d| d.name.to_string());
        let username = |id: AccountId| self.account(id).map(|a| a.username.to_string());
        let entry = self.domains.get(&domain.id);
        DomainInfo {
            id: domain.id.0,
            name: domain.name.to_string(),
            aliases: entry
                .map_or_else(Vec::new, |e| e.domain_aliases.iter().map(ToString::to_string).collect()),
            prefix: domain.prefix.clone(),
            plan: self.plan_of(domain).map_or_else(String::new, |plan| plan.fields.name.clone()),
            subdomain_of: match domain.plan_source {
                PlanSource::Plan(_) => None,
                PlanSource::Subdomain { of } => name_of(of),
            },
            description: domain.description.clone(),
            contact: domain.contact.as_ref().map(ToString::to_string),
            default_quota_bytes: domain.default_quota_bytes,
            administrator: username(domain.administrator).unwrap_or_default(),
            suspended: domain.suspended,
            catch_all: domain.catch_all.and_then(|to| match to {
                CatchAll::Account(id) => username(id),
                CatchAll::Alias(id) => self.alias(id).map(|alias| self.alias_address(alias)),
            }),
            manager_host: self.manager_host(domain.id).map(ToString::to_string),
            address_book: self.has_address_book(domain.id),
            overcommit: self.use_limit_bytes(domain).is_some(),
            created_ms: domain.created_ms,
            created_by: domain.created_by.clone(),
        }
    }

    /// The domains that share a plan with this one: its parent or itself, and the subdomains of that.
    pub fn plan_family(&self, id: DomainId) -> impl Iterator<Item = DomainId> {
        let root = self.domain(id).map(|domain| self.root_of(domain));
        root.into_iter().flat_map(|root| self.family(root)).map(|entry| entry.record.id)
    }

    /// Reports the plan usage of a domain; `None` if the domain does not exist.
    pub fn domain_summary(&self, id: DomainId) -> Option<DomainSummary> {
        let entry = self.domains.get(&id)?;
        let root = self.root_of(&entry.record);
        let Usage { mailboxes, quota_bytes, aliases, .. } = self.family_usage(root);
        let subdomains = self.domains.get(&root).map_or(0, |top| top.subdomains.len() as u64);
        let limits = self.plan_of(&entry.record).map(|plan| &plan.fields);
        let limit = |of: fn(&crate::PlanFields) -> Option<u32>| limits.and_then(of).map(u64::from);
        Some(DomainSummary {
            domain: self.domain_info(&entry.record),
            accounts: entry.accounts.len(),
            aliases: entry.aliases.len(),
            mailboxes: UsageInfo::new(mailboxes, limit(|l| l.mailboxes)),
            storage_bytes: UsageInfo::new(quota_bytes, limits.and_then(|l| l.storage_bytes)),
            subdomains: UsageInfo::new(subdomains, limit(|l| l.subdomains)),
            plan_aliases: UsageInfo::new(aliases, limit(|l| l.aliases)),
        })
    }

    /// Summarizes an account.
    pub fn account_info(&self, account: &Account) -> AccountInfo {
        let domain = account.domain.and_then(|id| self.domain(id)).map(|d| &d.name);
        let names = |list: Option<&[crate::Destination]>| {
            list.unwrap_or_default().iter().map(|d| self.destination_name(d)).collect::<Vec<_>>()
        };
        let bcc = self.user_rules(account.id).map(|user_rules| &user_rules.bcc);
        let addresses = account.addresses.iter().filter_map(|address| {
            let bcc = bcc.and_then(|bcc| bcc.get(&address.local.folded()));
            domain.map(|domain| AddressInfo {
                address: format!("{}@{domain}", address.local),
                enabled: address.enabled,
                bcc: names(bcc.map(Vec::as_slice)),
            })
        });
        AccountInfo {
            id: account.id.0,
            username: account.username.to_string(),
            domain: domain.map(ToString::to_string),
            addresses: addresses.collect(),
            real_name: account.real_name.to_string(),
            quota_bytes: account.quota_bytes,
            role: account.role,
            services: account.services,
            disabled: account.disabled,
            locked: account.locked,
            has_password: account.password_hash.is_some(),
            shard: account.shard.map(|shard| shard.0),
            redirect_to: names(account.forwarding.as_ref().map(|r| r.to.as_slice())),
            redirect_keeps_copy: account.forwarding.as_ref().is_some_and(|r| r.keep_copy),
            members: names(account.group.as_ref().map(|g| g.members.as_slice())),
            created_ms: account.created_ms,
            password_ms: account.password_ms,
        }
    }

    /// Lists all operators, with or without a mailbox.
    pub fn operator_list(&self) -> Vec<AccountInfo> {
        let operators = self.operators.iter().filter_map(|id| self.account(*id));
        operators.map(|account| self.account_info(account)).collect()
    }

    /// Summarizes an alias.
    pub fn alias_info(&self, alias: &Alias) -> AliasInfo {
        AliasInfo {
            id: alias.id.0,
            address: self.alias_address(alias),
            destinations: alias.destinations.iter().map(|d| self.destination_name(d)).collect(),
            options: alias.options,
            default: alias.is_default(),
            created_ms: alias.created_ms,
        }
    }

    fn alias_address(&self, alias: &Alias) -> String {
        match self.domain(alias.domain) {
            Some(domain) => format!("{}@{}", alias.local, domain.name),
            None => alias.local.to_string(),
        }
    }
}
