//! Read-only summaries of directory records, for the API. They contain no secrets.

use crate::customer::Customer;
use crate::model::{Account, Alias, CatchAll, HostedDomain, Plan};
use crate::store::table::Owner;
use crate::store::tables::Directory;
use estafette_model::CustomerInfo;
pub use estafette_model::{
    AccountInfo, AddressInfo, AliasInfo, DomainDetails, DomainInfo, PlanInfo, PlanUsage,
};
use estafette_types::{AccountId, DomainId};

/// The most entries in one page.
pub const PAGE_MAX: usize = 1_000;

impl Directory {
    /// Summarizes all plans.
    pub fn plan_list(&self) -> Vec<PlanInfo> {
        self.plans.values().map(|plan| self.plan_info(plan)).collect()
    }

    /// The domains that use a plan, without their subdomains.
    pub fn domains_with_plan(&self, plan: crate::PlanId) -> impl Iterator<Item = DomainId> {
        let all = self.customers_with_plan(plan).flat_map(|customer| self.customer_entries(customer.id));
        all.filter(|entry| entry.record.parent.is_none()).map(|entry| entry.record.id)
    }

    pub(crate) fn customers_with_plan(&self, plan: crate::PlanId) -> impl Iterator<Item = &Customer> {
        self.plan_customers.get(&plan).into_iter().flatten().filter_map(|id| self.customer(*id))
    }

    /// Summarizes a customer with its use of the plan. Only the domains that are `visible` are named.
    pub fn customer_info(&self, customer: &Customer, visible: impl Fn(DomainId) -> bool) -> CustomerInfo {
        let used = self.customer_usage(customer);
        let limits = self.plan(customer.plan).map(|plan| customer.limits(plan)).unwrap_or_default();
        let overcommit = self.use_limit_bytes(customer.id).is_some();
        let administrator = self.customer_administrator(customer.id).and_then(|id| self.account(id));
        let shown = self.customer_entries(customer.id).filter(|entry| visible(entry.record.id));
        let directory_bytes = self.directory_usage(customer);
        CustomerInfo {
            id: customer.id.0,
            name: customer.name.clone(),
            external_id: customer.external_id.clone(),
            plan: limits.name,
            extra_storage_bytes: customer.extra_storage_bytes,
            extra_mailboxes: customer.extra_mailboxes,
            suspended: customer.suspended,
            suspension_imposed: customer.suspended
                && !self.is_suspended_by_reseller(customer.id, Owner::Customer(customer.id)),
            reseller: self
                .reseller_of(customer.id)
                .and_then(|id| Some(self.account(id)?.username.to_string())),
            overcommit,
            storage_full: overcommit && customer.storage_full,
            administrator: administrator.map(|account| account.username.to_string()),
            domain_names: shown.map(|entry| entry.record.name.to_string()).collect(),
            domains: PlanUsage::new(used.domains, limits.max_domains.map(u64::from)),
            subdomains: PlanUsage::new(used.subdomains, limits.subdomains.map(u64::from)),
            mailboxes: PlanUsage::new(used.mailboxes, limits.mailboxes.map(u64::from)),
            storage_bytes: PlanUsage::new(used.quota_bytes, limits.storage_bytes),
            aliases: PlanUsage::new(used.aliases, limits.aliases.map(u64::from)),
            directory_bytes,
            largest_account: self.largest_account(customer.id, directory_bytes, &visible),
            budgets: self.chosen_budgets(customer.id),
            created_ms: customer.created_ms,
            created_by: customer.created_by.clone(),
        }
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
            domains: self.domains_with_plan(plan.id).count(),
            max_domains: plan.fields.max_domains,
            disabled_features: plan.fields.disabled_features.clone(),
            account_limits: plan.fields.account_limits,
            customer_limits: plan.fields.customer_limits,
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
            customer: self.customer(domain.customer).map_or_else(String::new, |one| one.name.clone()),
            subdomain_of: domain.parent.and_then(name_of),
            description: domain.description.clone(),
            contact: domain.contact.as_ref().map(ToString::to_string),
            default_quota_bytes: domain.default_quota_bytes,
            administrator: username(domain.administrator).unwrap_or_default(),
            language: self.domain_sending(domain.id).language,
            state: domain.state,
            proof: self.proof_info(domain),
            suspended: self.is_suspended(domain.id),
            suspended_with: self.suspended_with(domain).map(str::to_owned),
            catch_all: domain.catch_all.and_then(|to| match to {
                CatchAll::Account(id) => username(id),
                CatchAll::Alias(id) => self.alias(id).map(|alias| self.alias_address(alias)),
            }),
            manager_host: self.own_host(domain.id, crate::HostService::Webmail).map(|host| host.to_string()),
            imap_host: self.own_host(domain.id, crate::HostService::Imap).map(|host| host.to_string()),
            pop_host: self.own_host(domain.id, crate::HostService::Pop).map(|host| host.to_string()),
            smtp_host: self.own_host(domain.id, crate::HostService::Smtp).map(|host| host.to_string()),
            working_hosts: self.working_hosts(domain.id).map(|host| host.name.to_string()).collect(),
            address_book: self.has_address_book(domain.id),
            overcommit: self.use_limit_bytes(domain.customer).is_some(),
            created_ms: domain.created_ms,
            created_by: domain.created_by.clone(),
        }
    }

    /// The domains that share a plan with this one: all domains of its customer.
    pub fn plan_family(&self, id: DomainId) -> impl Iterator<Item = DomainId> {
        self.customer_of_domain(id).into_iter().flat_map(|customer| self.domains_of_customer(customer))
    }

    /// Reports the plan usage of a domain; `None` if the domain does not exist.
    /// The default addresses are left empty, because lists do not show them.
    pub fn domain_summary(&self, id: DomainId) -> Option<DomainDetails> {
        let entry = self.domains.get(&id)?;
        let customer = self.customer_info(self.customer(entry.record.customer)?, |_| false);
        Some(DomainDetails {
            domain: self.domain_info(&entry.record),
            accounts: entry.accounts.len(),
            aliases: entry.aliases.len(),
            mailboxes: customer.mailboxes,
            storage_bytes: customer.storage_bytes,
            subdomains: customer.subdomains,
            plan_aliases: customer.aliases,
            default_addresses: Vec::new(),
        })
    }

    /// The number of a domain's aliases, not counting the default addresses.
    pub fn alias_count(&self, id: DomainId) -> u64 {
        self.domains.get(&id).map_or(0, |entry| entry.usage.aliases)
    }

    /// Summarizes an account.
    pub fn account_info(&self, account: &Account) -> AccountInfo {
        let domain = account.domain.and_then(|id| self.domain(id)).map(|d| &d.name);
        let names = |list: Option<&[crate::Destination]>| self.destination_names(list.unwrap_or_default());
        let bcc = self.user_rules(account.id).map(|user_rules| &user_rules.bcc);
        let addresses = account.addresses.iter().filter_map(|address| {
            let bcc = bcc.and_then(|bcc| bcc.get(&address.local.folded()));
            domain.map(|domain| AddressInfo {
                address: format!("{}@{domain}", address.local),
                enabled: address.enabled,
                bcc: names(bcc.map(Vec::as_slice)),
            })
        });
        let is_live = account.domain.is_none_or(|id| self.domain_state(id) == crate::DomainState::Live);
        AccountInfo {
            id: account.id.0,
            username: account.username.to_string(),
            domain: domain.map(ToString::to_string),
            addresses: addresses.collect(),
            real_name: account.real_name.to_string(),
            kind: account.kind(),
            team_members: self.member_addresses(account),
            quota_bytes: account.quota_bytes,
            role: account.role,
            services: account.services,
            disabled: account.disabled,
            imposed: self.restrictions(Owner::Account(account.id)).map(ToString::to_string).collect(),
            locked: account.locked,
            has_password: account.password_hash.is_some(),
            ldap: self.ldap_state(account),
            shard: account.shard.map(|shard| shard.0),
            forward_to: names(account.forwarding.as_ref().map(|r| r.to.as_slice())),
            forward_keeps_copy: account.forwarding.as_ref().is_some_and(|r| r.keep_copy),
            members: names(account.group.as_ref().map(|g| g.members.as_slice())),
            dead_destinations: self.dead_in_account(account),
            paused_forwards: self.paused_forwards(account),
            created_ms: account.created_ms,
            password_ms: account.password_ms,
            migration: (!is_live).then(|| self.migration_phase(account)),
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
            destinations: self.destination_names(&alias.destinations),
            dead_destinations: self.dead_in_alias(alias),
            options: alias.options,
            allowed_senders: self.sender_names(self.senders_of(crate::resolve::Node::Alias(alias.id))),
            default: alias.is_default(),
            ldap: self.ldap_aliases.contains_key(&alias.id),
            created_ms: alias.created_ms,
        }
    }

    pub(crate) fn alias_address(&self, alias: &Alias) -> String {
        match self.domain(alias.domain) {
            Some(domain) => format!("{}@{}", alias.local, domain.name),
            None => alias.local.to_string(),
        }
    }
}
