//! Finds what a declared state leaves out. Only a deletion that can be undone is ever made.

use crate::ApiError;
use crate::domains::require_no_srs_domain;
use estafette_api_types as wire;
use estafette_api_types::DeclaredKind;
use estafette_directory::{
    Account, Alias, AliasId, AliasOptions, CatchAll, Change, Destination, Directory, HostedDomain,
    HostingChange, Role,
};
use estafette_types::{AccountId, Address, Domain, DomainId};
use std::collections::BTreeSet;
use std::ops::Deref;

/// An object that is not declared.
pub(super) struct Deletion {
    kind: DeclaredKind,
    name: String,
    pub(super) change: Change,
    /// Whether it must wait for the declared changes, which may move a role or a destination away from it.
    pub(super) is_late: bool,
    /// An alias is not kept after its deletion, so its declaration is returned instead.
    pub(super) alias: Option<wire::DeclaredAlias>,
}

impl Deletion {
    pub(super) fn describe(&self) -> wire::AppliedChange {
        let action = wire::AppliedAction::Delete;
        wire::AppliedChange { action, kind: self.kind, name: self.name.clone(), fields: Vec::new() }
    }

    pub(super) fn blame(&self, error: ApiError) -> ApiError {
        error.into_coded().about(&format!("cannot delete the {} {}", self.kind.as_str(), self.name)).into()
    }
}

/// The present objects that the state declares.
struct Declared {
    domains: BTreeSet<DomainId>,
    /// Those, the domains of the declared addresses, and the parents of all of them.
    needed: BTreeSet<DomainId>,
    accounts: BTreeSet<AccountId>,
    aliases: BTreeSet<AliasId>,
}

/// `read` locks the directory, for one entry or one domain at a time.
pub(super) fn find<Guard: Deref<Target = Directory>>(
    read: &dyn Fn() -> Guard,
    state: &wire::DeclaredState,
) -> Result<Vec<Deletion>, ApiError> {
    if !state.delete {
        return Ok(Vec::new());
    }
    let domain = |name: &str| Some(read().domain_named(&Domain::parse(name).ok()?)?.id);
    let account = |address: &str| Some(read().account_at(&Address::parse(address).ok()?)?.id);
    let alias = |address: &str| Some(read().alias_at(&Address::parse(address).ok()?)?.id);
    let addresses =
        state.accounts.iter().map(|one| &one.address).chain(state.aliases.iter().map(|one| &one.address));
    let mut names: BTreeSet<&str> = addresses.filter_map(|text| Some(text.rsplit_once('@')?.1)).collect();
    names.extend(
        state.domains.iter().flat_map(|one| [Some(one.name.as_str()), one.subdomain_of.as_deref()]).flatten(),
    );
    let with_parent = |id: DomainId| [Some(id), read().domain(id).and_then(|domain| domain.parent)];
    let declared = Declared {
        needed: names.into_iter().filter_map(domain).flat_map(with_parent).flatten().collect(),
        domains: state.domains.iter().filter_map(|one| domain(&one.name)).collect(),
        accounts: state.accounts.iter().filter_map(|one| account(&one.address)).collect(),
        aliases: state.aliases.iter().filter_map(|one| alias(&one.address)).collect(),
    };
    let mut deletions = Vec::new();
    for id in &declared.domains {
        let directory = read();
        let Some(domain) = directory.domain(*id) else { continue };
        deletions.extend(aliases(&directory, domain, &declared)?);
        deletions.extend(accounts(&directory, domain, &declared));
    }
    for customer in &state.customers {
        deletions.extend(domains(&read(), &customer.name, &declared)?);
    }
    if read().keep_deleted_ms() == 0 && deletions.iter().any(|deletion| deletion.alias.is_none()) {
        let reason =
            "this server keeps no deleted accounts and domains, so the deletions could not be undone";
        return Err(ApiError::field("delete", reason));
    }
    Ok(deletions)
}

/// Default addresses, disposable aliases and the aliases of an LDAP server belong to others, and stay.
fn aliases(
    directory: &Directory,
    domain: &HostedDomain,
    declared: &Declared,
) -> Result<Vec<Deletion>, ApiError> {
    let stays = |alias: &Alias| {
        declared.aliases.contains(&alias.id)
            || alias.is_default()
            || directory.disposable(alias.id).is_some()
            || directory.is_ldap_alias(alias.id)
    };
    let mut deletions = Vec::new();
    for alias in directory.aliases_of(domain.id).filter(|alias| !stays(alias)) {
        let name = format!("{}@{}", alias.local, domain.name);
        let AliasOptions { deliver_locally, bounce, everyone, writers, members_send_as } = alias.options;
        if writers != AliasOptions::default().writers || domain.catch_all == Some(CatchAll::Alias(alias.id)) {
            let reason =
                format!("{name} restricts its senders or is a catch-all; declare or delete it yourself");
            return Err(ApiError::field("delete", reason));
        }
        let declaration = wire::DeclaredAlias {
            address: name.clone(),
            destinations: Some(directory.destination_names(&alias.destinations)),
            deliver_locally: deliver_locally.then_some(true),
            bounce: bounce.then_some(true),
            everyone: everyone.then_some(true),
            members_send_as: members_send_as.then_some(true),
        };
        let change = Change::DeleteAlias { alias: alias.id };
        deletions.push(Deletion {
            kind: DeclaredKind::Alias,
            name,
            change,
            is_late: false,
            alias: Some(declaration),
        });
    }
    Ok(deletions)
}

/// Whether an account is one of the provider's staff, or belongs to an LDAP server.
fn is_protected(directory: &Directory, account: &Account) -> bool {
    account.role.is_provider() || directory.ldap_link(account).is_some()
}

/// The administrator of the domain stays too.
fn accounts(directory: &Directory, domain: &HostedDomain, declared: &Declared) -> Vec<Deletion> {
    let mut deletions = Vec::new();
    for account in directory.accounts_of(domain.id) {
        let stays = declared.accounts.contains(&account.id)
            || account.id == domain.administrator
            || is_protected(directory, account);
        if !stays {
            deletions.push(Deletion {
                kind: DeclaredKind::Account,
                name: directory
                    .destination_address(&Destination::Account(account.id))
                    .map_or_else(|| account.username.to_string(), |address| address.to_string()),
                change: Change::Hosting(HostingChange::DeleteAccount(account.id)),
                is_late: account.role != Role::Owner,
                alias: None,
            });
        }
    }
    deletions
}

fn domains(directory: &Directory, customer: &str, declared: &Declared) -> Result<Vec<Deletion>, ApiError> {
    let Some(customer) = directory.customer_named(customer) else { return Ok(Vec::new()) };
    let others = directory.domains_of_customer(customer.id).filter(|id| !declared.needed.contains(id));
    let mut deletions = Vec::new();
    for domain in others.filter_map(|id| directory.domain(id)) {
        require_no_srs_domain(directory, domain.id)?;
        if directory.accounts_of(domain.id).any(|account| is_protected(directory, account)) {
            let reason =
                format!("{} has staff or LDAP accounts; declare it, or delete it by itself", domain.name);
            return Err(ApiError::field("delete", reason));
        }
        deletions.push(Deletion {
            kind: DeclaredKind::Domain,
            name: domain.name.to_string(),
            change: Change::Hosting(HostingChange::DeleteDomain(domain.id)),
            is_late: true,
            alias: None,
        });
    }
    // The newest first: a subdomain before its parent, and a domain before the one of its administrator.
    deletions.reverse();
    Ok(deletions)
}
