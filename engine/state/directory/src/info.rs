//! Read-only summaries of directory records, for the API. They contain no secrets.

use crate::model::{Account, Alias, CatchAll, HostedDomain, Plan, PlanSource};
use crate::store::indexes::Usage;
use crate::store::tables::Directory;
pub use estafette_model::{
    AccountInfo, AddressInfo, AliasInfo, DomainDetails, DomainInfo, PlanInfo, PlanUsage,
};
use estafette_types::{AccountId, DomainId};
use std::collections::BTreeSet;

/// The most entries in one page.
pub const PAGE_MAX: usize = 1_000;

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
            overcommit: plan.fields.overcommit,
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
    /// The default addresses are left empty, because lists do not show them.
    pub fn domain_summary(&self, id: DomainId) -> Option<DomainDetails> {
        let entry = self.domains.get(&id)?;
        let root = self.root_of(&entry.record);
        let Usage { mailboxes, quota_bytes, aliases, .. } = self.family_usage(root);
        let subdomains = self.domains.get(&root).map_or(0, |top| top.subdomains.len() as u64);
        let limits = self.plan_of(&entry.record).map(|plan| &plan.fields);
        let limit = |of: fn(&crate::PlanFields) -> Option<u32>| limits.and_then(of).map(u64::from);
        Some(DomainDetails {
            domain: self.domain_info(&entry.record),
            accounts: entry.accounts.len(),
            aliases: entry.aliases.len(),
            mailboxes: PlanUsage::new(mailboxes, limit(|l| l.mailboxes)),
            storage_bytes: PlanUsage::new(quota_bytes, limits.and_then(|l| l.storage_bytes)),
            subdomains: PlanUsage::new(subdomains, limit(|l| l.subdomains)),
            plan_aliases: PlanUsage::new(aliases, limit(|l| l.aliases)),
            default_addresses: Vec::new(),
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
            forward_to: names(account.forwarding.as_ref().map(|r| r.to.as_slice())),
            forward_keeps_copy: account.forwarding.as_ref().is_some_and(|r| r.keep_copy),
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
