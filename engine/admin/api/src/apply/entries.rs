//! Derives the change that brings one object nearer to its declaration. Nothing here does I/O.

use super::Entry;
use super::differences::{Differences, Step, count_limit, size, size_limit};
use crate::ApiError;
use crate::accounts::team;
use crate::domains::domain_name;
use crate::http::caller::Caller;
use crate::http::extract;
use estafette_api_types as wire;
use estafette_api_types::DeclaredKind;
use estafette_directory::password::PasswordHash;
use estafette_directory::{
    Account, AccountChange, Actor, Administrator, Change, CustomerChange, CustomerFields, CustomerRefusal,
    Destination, Directory, DomainChange, Grantee, HostedDomain, NewAccount, NewAlias, NewDomain, PlanFields,
    PlanId, PlanSource, QuotaChoice, Refusal, Role,
};
use estafette_types::{Address, Domain};
use std::collections::BTreeSet;

type Next = Result<Option<Step>, ApiError>;

/// The name or address of an entry, as it was written.
pub(super) fn name(state: &wire::DeclaredState, Entry { kind, index }: Entry) -> &str {
    let name = match kind {
        DeclaredKind::Plan => state.plans.get(index).map(|plan| &plan.name),
        DeclaredKind::Customer => state.customers.get(index).map(|customer| &customer.name),
        DeclaredKind::Domain => state.domains.get(index).map(|domain| &domain.name),
        DeclaredKind::Account => state.accounts.get(index).map(|account| &account.address),
        DeclaredKind::Alias => state.aliases.get(index).map(|alias| &alias.address),
    };
    name.map_or("", String::as_str)
}

/// A text that is the same for all spellings of an object's name, and for all addresses of an account.
pub(super) fn identity(directory: &Directory, state: &wire::DeclaredState, entry: Entry) -> String {
    let name = name(state, entry);
    let own_name = |name: Domain| directory.domain_named(&name).map_or(name, |domain| domain.name.clone());
    let of_address = |address: Address| {
        let account = directory.account_at(&address).filter(|_| entry.kind == DeclaredKind::Account);
        let spelled = || format!("{}@{}", address.local.folded(), own_name(address.domain.clone()));
        account.map_or_else(spelled, |account| account.username.to_string())
    };
    let parsed = match entry.kind {
        DeclaredKind::Plan | DeclaredKind::Customer => None,
        DeclaredKind::Domain => Domain::parse(name).ok().map(|name| own_name(name).to_string()),
        DeclaredKind::Account | DeclaredKind::Alias => Address::parse(name).ok().map(of_address),
    };
    parsed.unwrap_or_else(|| name.to_lowercase())
}

/// Returns `None` if the object is as declared.
pub(super) fn next_step(
    directory: &Directory,
    caller: Caller,
    state: &wire::DeclaredState,
    entry: Entry,
) -> Next {
    let index = entry.index;
    let next = match entry.kind {
        DeclaredKind::Plan => state.plans.get(index).map(|one| plan(directory, one)),
        DeclaredKind::Customer => state.customers.get(index).map(|one| customer(directory, one)),
        DeclaredKind::Domain => state.domains.get(index).map(|one| domain(directory, caller, one)),
        DeclaredKind::Account => state.accounts.get(index).map(|one| account(directory, caller, one)),
        DeclaredKind::Alias => state.aliases.get(index).map(|one| alias(directory, caller, one)),
    };
    next.unwrap_or(Ok(None))
}

fn plan(directory: &Directory, declared: &wire::DeclaredPlan) -> Next {
    let present = directory.plan_named(&declared.name);
    let new = || PlanFields { name: declared.name.clone(), ..PlanFields::default() };
    let mut fields = present.map_or_else(new, |plan| plan.fields.clone());
    let mut differences = Differences::default();
    differences.set("storage", &mut fields.storage_bytes, size_limit("storage", declared.storage.as_ref())?);
    for (name, value, amount) in [
        ("mailboxes", &mut fields.mailboxes, &declared.mailboxes),
        ("subdomains", &mut fields.subdomains, &declared.subdomains),
        ("aliases", &mut fields.aliases, &declared.aliases),
        ("max_domains", &mut fields.max_domains, &declared.max_domains),
    ] {
        differences.set(name, value, count_limit(name, amount.as_ref())?);
    }
    differences.set("overcommit", &mut fields.overcommit, declared.overcommit);
    differences.set("disabled_features", &mut fields.disabled_features, declared.disabled_features.clone());
    differences.set("account_limits", &mut fields.account_limits, declared.account_limits);
    differences.set("customer_limits", &mut fields.customer_limits, declared.customer_limits);
    Ok(match present {
        Some(plan) => differences.step(Change::ChangePlan { plan: plan.id, fields }),
        None => Step::creation(Change::CreatePlan(fields)),
    })
}

fn plan_named(directory: &Directory, name: &str) -> Result<PlanId, Refusal> {
    directory.plan_named(name).map(|plan| plan.id).ok_or(Refusal::UnknownPlan)
}

/// Returns the declared plan if it is not the present one.
fn other_plan(
    directory: &Directory,
    differences: &mut Differences,
    present: Option<PlanId>,
    declared: Option<&str>,
) -> Result<Option<PlanId>, Refusal> {
    let declared = declared.map(|name| plan_named(directory, name)).transpose()?;
    let name = |id: PlanId| directory.plan(id).map(|plan| &plan.fields.name);
    Ok(differences.of("plan", &present.and_then(name), declared.map(name)).and(declared))
}

fn customer(directory: &Directory, declared: &wire::DeclaredCustomer) -> Next {
    let Some(present) = directory.customer_named(&declared.name) else {
        let plan =
            declared.plan.as_ref().ok_or_else(|| ApiError::field("plan", "a new customer needs one"))?;
        let name = Some(declared.name.clone());
        let fields =
            CustomerFields { name, plan: Some(plan_named(directory, plan)?), ..CustomerFields::default() };
        return Ok(Step::creation(Change::Customer(CustomerChange::Create(fields))));
    };
    let mut differences = Differences::default();
    let extra_storage = size("extra_storage", declared.extra_storage.as_ref())?;
    let external_id = present.external_id.clone().unwrap_or_default();
    let update = CustomerFields {
        name: None,
        plan: other_plan(directory, &mut differences, Some(present.plan), declared.plan.as_deref())?,
        extra_storage_bytes: differences.of("extra_storage", &present.extra_storage_bytes, extra_storage),
        extra_mailboxes: differences.of(
            "extra_mailboxes",
            &present.extra_mailboxes,
            declared.extra_mailboxes,
        ),
        suspended: differences.of("suspended", &present.suspended, declared.suspended),
        external_id: differences.of("external_id", &external_id, declared.external_id.clone()),
    };
    Ok(differences.step(Change::Customer(CustomerChange::Update { customer: present.id, update })))
}

fn plan_source(
    directory: &Directory,
    declared: &wire::DeclaredDomain,
) -> Result<Option<PlanSource>, ApiError> {
    Ok(Some(match (&declared.plan, &declared.customer, &declared.subdomain_of) {
        (None, None, None) => return Ok(None),
        (Some(plan), None, None) => PlanSource::Plan(plan_named(directory, plan)?),
        (None, Some(name), None) => {
            let customer =
                directory.customer_named(name).ok_or(Refusal::Customer(CustomerRefusal::Unknown))?;
            PlanSource::Customer(customer.id)
        }
        (None, None, Some(parent)) => {
            let parent = directory.domain_named(&domain_name(parent)?).ok_or(Refusal::UnknownDomain)?;
            PlanSource::Subdomain { of: parent.id }
        }
        _ => return Err(ApiError::field("plan", "give only one of plan, customer and subdomain_of")),
    }))
}

fn domain(directory: &Directory, caller: Caller, declared: &wire::DeclaredDomain) -> Next {
    let name = domain_name(&declared.name)?;
    let source = plan_source(directory, declared)?;
    let Some(present) = directory.domain_named(&name) else {
        if declared.waive_proof == Some(true) && !caller.is_operator_in_person(directory) {
            return Err(Refusal::NotAllowed.into());
        }
        let is_waived = declared.waive_proof.unwrap_or(caller.actor == Actor::Console);
        if !is_waived && declared.plan.is_some() {
            return Err(ApiError::field("customer", "a domain that needs a proof must name its customer"));
        }
        let needed = || ApiError::field("customer", "a new domain needs customer, plan or subdomain_of");
        let new = new_domain(directory, declared, name, source.ok_or_else(needed)?)?;
        return Ok(Step::creation(Change::CreateDomain(new)));
    };
    refuse_move(directory, present, &name, source)?;
    let mut differences = Differences::default();
    let plan = directory.plan_of(present).map(|plan| plan.id);
    let quota = size("default_quota", declared.default_quota.as_ref())?;
    let change = DomainChange {
        plan: other_plan(directory, &mut differences, plan, declared.plan.as_deref())?,
        description: differences.of(
            "description",
            &present.description.to_string(),
            declared.description.clone(),
        ),
        default_quota_bytes: differences.of("default_quota", &present.default_quota_bytes, quota),
        suspended: differences.of("suspended", &present.suspended, declared.suspended),
        ..DomainChange::default()
    };
    Ok(differences.step(Change::ChangeDomain { domain: present.id, change }))
}

/// Refuses a present domain that may be somebody else's.
fn refuse_move(
    directory: &Directory,
    present: &HostedDomain,
    name: &Domain,
    source: Option<PlanSource>,
) -> Result<(), ApiError> {
    match source {
        _ if present.name != *name => {
            Err(ApiError::field("name", format!("it is an alias of {}", present.name)))
        }
        None | Some(PlanSource::Plan(_)) if directory.proven_domain(name).is_none() => {
            Err(ApiError::field("customer", "the domain is only claimed; name the customer that claims it"))
        }
        Some(PlanSource::Plan(_))
            if directory.customer(present.customer).is_some_and(|one| !one.automatic) =>
        {
            Err(ApiError::field("plan", "the domain belongs to a customer; name that instead"))
        }
        Some(PlanSource::Customer(id)) if id != present.customer => {
            Err(ApiError::field("customer", "the domain belongs to another one"))
        }
        Some(PlanSource::Subdomain { of }) if Some(of) != present.parent => {
            Err(ApiError::field("subdomain_of", "the domain is no subdomain of that one"))
        }
        _ => Ok(()),
    }
}

fn new_domain(
    directory: &Directory,
    declared: &wire::DeclaredDomain,
    name: Domain,
    plan_source: PlanSource,
) -> Result<NewDomain, ApiError> {
    let existing = match plan_source {
        PlanSource::Customer(id) if declared.administrator.is_none() => directory.customer_administrator(id),
        _ => None,
    };
    let usual = wire::NewAdministrator::default();
    let new = NewAccount {
        local: extract::local_part("administrator", declared.administrator.as_ref().unwrap_or(&usual.local))?,
        real_name: usual.real_name,
        quota: QuotaChoice::Default,
        password_hash: None,
        role: usual.role,
        shard: directory.emptiest_shard().ok_or(ApiError::NotReady)?,
    };
    Ok(NewDomain {
        name,
        prefix: None,
        plan_source,
        description: declared.description.clone().unwrap_or_default(),
        contact: None,
        default_quota_bytes: size("default_quota", declared.default_quota.as_ref())?,
        administrator: existing.map_or(Administrator::New(new), Administrator::Existing),
        state: estafette_directory::DomainState::default(),
        language: None,
        basis: None,
    })
}

fn account(directory: &Directory, caller: Caller, declared: &wire::DeclaredAccount) -> Next {
    let address = extract::address("address", &declared.address)?;
    let quota = size_limit("quota", declared.quota.as_ref())?;
    let choice = |bytes: Option<u64>| bytes.map_or(QuotaChoice::Unlimited, QuotaChoice::Bytes);
    let check_role = |role: Option<Role>| caller.may_give_role(role.is_some_and(|role| role != Role::Owner));
    let Some(present) = directory.account_at(&address) else {
        check_role(declared.role)?;
        let domain = directory.domain_named(&address.domain).ok_or(Refusal::UnknownDomain)?;
        let account = NewAccount {
            local: address.local,
            real_name: declared.real_name.clone().unwrap_or_default(),
            quota: quota.map(choice).unwrap_or_default(),
            password_hash: declared.password_hash.as_deref().map(password_hash).transpose()?,
            role: declared.role.unwrap_or(Role::Owner),
            shard: directory.emptiest_shard().ok_or(ApiError::NotReady)?,
        };
        let kind = declared.kind.unwrap_or_default();
        let members = declared.members.as_deref().unwrap_or_default();
        return Ok(Step::creation(team::creation(directory, caller, domain, account, kind, members)?));
    };
    if let Some(step) = kind_and_members(directory, caller, present, declared)? {
        return Ok(Some(step));
    }
    let mut differences = Differences::default();
    // The administrator of a new domain is created with it, and has never had a password.
    let awaits_password = present.password_hash.is_none() && present.password_ms <= present.created_ms;
    if let Some(text) = declared.password_hash.as_deref().filter(|_| awaits_password) {
        differences.of("password_hash", &None, Some(Some(wire::REDACTED)));
        let password_hash = Some(password_hash(text)?);
        return Ok(differences.step(Change::SetPassword { account: present.id, password_hash }));
    }
    let change = AccountChange {
        real_name: differences.of("real_name", &present.real_name.to_string(), declared.real_name.clone()),
        quota: differences.of("quota", &present.quota_bytes, quota).map(choice),
        role: differences.of("role", &present.role, declared.role),
        disabled: differences.of("disabled", &present.disabled, declared.disabled),
        ..AccountChange::default()
    };
    check_role(change.role)?;
    Ok(differences.step(Change::ChangeAccount { account: present.id, change }))
}

fn kind_and_members(
    directory: &Directory,
    caller: Caller,
    present: &Account,
    declared: &wire::DeclaredAccount,
) -> Next {
    let mut differences = Differences::default();
    let kind = differences.of("kind", &present.kind(), declared.kind);
    let mut update = wire::TeamUpdate { kind, ..wire::TeamUpdate::default() };
    if let Some(names) = &declared.members {
        let domain = present.domain.and_then(|id| directory.domain(id)).ok_or(Refusal::NoMailbox)?;
        let ids = team::members(directory, caller, domain, "members", names)?;
        let before = BTreeSet::from_iter(directory.member_addresses(present));
        let after = ids.into_iter().filter_map(|id| directory.grantee_name(Grantee::Account(id))).collect();
        if let Some(after) = differences.of("members", &before, Some(after)) {
            update.add = after.difference(&before).cloned().collect();
            // An account that becomes a person loses its members anyway.
            if kind != Some(wire::AccountKind::Person) {
                update.remove = before.difference(&after).cloned().collect();
            }
        }
    }
    if update == wire::TeamUpdate::default() {
        return Ok(None);
    }
    Ok(differences.step(team::update(directory, caller, present, &update)?))
}

fn password_hash(text: &str) -> Result<PasswordHash, ApiError> {
    let hash = PasswordHash::imported(text)?;
    if hash.is_valid() {
        Ok(hash)
    } else {
        Err(ApiError::field("password_hash", "its scheme is not supported"))
    }
}

fn alias(directory: &Directory, caller: Caller, declared: &wire::DeclaredAlias) -> Next {
    let address = extract::address("address", &declared.address)?;
    let domain = directory.domain_named(&address.domain).ok_or(Refusal::UnknownDomain)?;
    let present = directory.alias_at(&address);
    let mut differences = Differences::default();
    let mut options = present.map(|alias| alias.options).unwrap_or_default();
    differences.set("deliver_locally", &mut options.deliver_locally, declared.deliver_locally);
    differences.set("bounce", &mut options.bounce, declared.bounce);
    differences.set("everyone", &mut options.everyone, declared.everyone);
    differences.set("members_send_as", &mut options.members_send_as, declared.members_send_as);

    let mut destinations = present.map(|alias| alias.destinations.clone()).unwrap_or_default();
    if let Some(texts) = &declared.destinations {
        let typed = extract::destinations(directory, caller, Some(domain.id), texts)?;
        let stored: Vec<_> = typed.iter().map(|to| directory.stored_form(domain.customer, to)).collect();
        let names = |list: &[Destination]| -> BTreeSet<String> {
            list.iter().map(|to| directory.destination_name(to).to_lowercase()).collect()
        };
        if differences.of("destinations", &names(&destinations), Some(names(&stored))).is_some() {
            destinations = stored;
        }
    }
    Ok(match present {
        Some(alias) => differences.step(Change::ChangeAlias { alias: alias.id, destinations, options }),
        None => {
            let new = NewAlias { domain: domain.id, local: address.local, destinations, options };
            Step::creation(Change::CreateAlias(new))
        }
    })
}
