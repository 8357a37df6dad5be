//! Handlers for `/domains`, including domain aliases and the catch-all address.

pub(crate) mod address_test;
pub(crate) mod alias_files;
pub(crate) mod aliases;
pub(crate) mod branding;
pub(crate) mod certificates;
pub(crate) mod claims;
pub(crate) mod connections;
pub(crate) mod customers;
pub(crate) mod dns;
mod hosts;
pub(crate) mod journal;
pub(crate) mod languages;
pub(crate) mod list_policy;
pub(crate) mod mailing_lists;
pub(crate) mod migration;
pub(crate) mod plans;
pub(crate) mod reports;
pub(crate) mod service_mail;
pub(crate) mod signature;
pub(crate) mod signing;

use crate::accounts::{self, deleted};
use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{self, Authorized, JsonBody, PathParam, QueryParams};
use crate::login::credentials::Onboarding;
use crate::login::passwords::{Names, NewPassword};
use crate::router::{Route, routes};
use crate::{Api, ApiError, convert};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{
    Administrator, CatchAll, Change, DEFAULT_ADDRESSES, Directory, DomainChange, HostedDomain, HostingChange,
    NewAccount, NewDomain, PlanSource, Refusal, Reply, Right,
};
use estafette_types::{Address, Domain, DomainId, LocalPart, ShardId};
use std::sync::Arc;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowDomain => show,
        op::CreateDomain => create,
        op::ChangeDomain => change,
        op::DeleteDomain => delete,
        op::AddDomainAlias => add_alias,
        op::RemoveDomainAlias => remove_alias,
        op::SetCatchAll => set_catch_all,
        op::RemoveCatchAll => remove_catch_all,
    ]
}

pub(super) fn domain_name(text: &str) -> Result<Domain, ApiError> {
    Domain::parse(text)
        .map_err(|error| ApiError::invalid("name", "invalid-domain", format!("'{text}': {error}")))
}

/// Returns a domain with its use of the plan and its default addresses.
pub(super) fn details(directory: &Directory, domain: DomainId) -> Result<wire::DomainDetails, ApiError> {
    let summary = directory.domain_summary(domain).ok_or(Refusal::UnknownDomain)?;
    let record = directory.domain(domain).ok_or(Refusal::UnknownDomain)?;
    let defaults = DEFAULT_ADDRESSES.iter().filter_map(|name| default_address(directory, record, name));
    Ok(wire::DomainDetails { default_addresses: defaults.collect(), ..summary })
}

fn default_address(directory: &Directory, domain: &HostedDomain, name: &str) -> Option<wire::DefaultAddress> {
    let address = Address { local: LocalPart::parse(name).ok()?, domain: domain.name.clone() };
    let alias = directory.alias_at(&address).map(|alias| directory.alias_info(alias).destinations);
    let account = directory.account_at(&address).map(|account| account.username.to_string());
    let destinations: Vec<String> = account.into_iter().chain(alias.into_iter().flatten()).collect();
    Some(wire::DefaultAddress { address: address.to_string(), destinations })
}

/// Handles [`op::ShowDomain`].
async fn show(
    State(api): State<Api>,
    Authorized(domain): Authorized<DomainId>,
) -> Result<Json<wire::DomainDetails>, ApiError> {
    let directory = api.directory();
    details(&directory, domain).map(Json)
}

fn plan_source(
    directory: &Directory,
    caller: Caller,
    input: &wire::NewDomain,
) -> Result<PlanSource, ApiError> {
    match (&input.plan, &input.customer, &input.subdomain_of) {
        (Some(plan), None, None) => Ok(PlanSource::Plan(caller.plan(directory, plan)?.id)),
        (None, Some(name), None) => {
            Ok(PlanSource::Customer(caller.administered_customer(directory, name)?.id))
        }
        (None, None, Some(of)) => Ok(PlanSource::Subdomain { of: caller.domain(directory, of)?.id }),
        (None, None, None) => Err(ApiError::invalid(
            "plan",
            "value-required",
            "'plan', 'customer' or 'subdomain_of' is required",
        )),
        (_, Some(_), _) => Err(ApiError::invalid(
            "customer",
            "customer-plan",
            "a further domain shares the plan of its customer; omit 'plan' and 'subdomain_of'",
        )),
        (Some(_), None, Some(_)) => Err(ApiError::invalid(
            "plan",
            "subdomain-plan",
            "a subdomain shares the plan of its parent; omit 'plan'",
        )),
    }
}

/// Prepares the administrator account of a new domain. Also returns its password.
async fn new_administrator(
    api: &Api,
    caller: Caller,
    domain: &Domain,
    prefix: Option<&str>,
    new: wire::NewAdministrator,
    shard: ShardId,
) -> Result<(Administrator, NewPassword), ApiError> {
    caller.may_give_role(new.role.is_provider())?;
    let local = extract::local_part("new_administrator.local", &new.local)?;
    if estafette_types::Address::parse(&new.local).is_ok_and(|address| address.domain != *domain) {
        return Err(estafette_directory::Refusal::OtherDomain.into());
    }
    let names = Names { username: None, prefix, addresses: vec![format!("{local}@{domain}")] };
    let password = api.password(new.password, names).await?;
    let account = NewAccount {
        local,
        real_name: new.real_name,
        quota: new.quota.map(convert::quota).unwrap_or_default(),
        password_hash: password.hash.clone(),
        role: new.role,
        shard,
    };
    Ok((Administrator::New(account), password))
}

/// Handles [`op::CreateDomain`].
async fn create(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::NewDomain>,
) -> Result<Json<wire::CreatedDomain>, ApiError> {
    let name = domain_name(&input.name)?;
    let contact = input.contact.as_deref().map(|text| extract::address("contact", text)).transpose()?;
    let (plan_source, shard) = {
        let directory = api.directory();
        let plan_source = plan_source(&directory, caller, &input)?;
        if matches!(plan_source, PlanSource::Plan(_)) {
            caller.require_seller(&directory)?;
        }
        (plan_source, directory.emptiest_shard().ok_or(ApiError::NotReady)?)
    };
    languages::check_choice(&api, input.language)?;
    let onboarding = Onboarding::parse(&api, input.onboarding)?;
    let existing = match (&input.administrator, plan_source) {
        (Some(account), _) => Some(caller.account(&api.directory(), account)?.id),
        (None, PlanSource::Customer(id)) if input.new_administrator.is_none() => {
            api.directory().customer_administrator(id)
        }
        (None, _) => None,
    };
    let (administrator, password) = match existing {
        Some(account) => (Administrator::Existing(account), NewPassword::default()),
        None => {
            let prefix = input.prefix.as_deref();
            let mut new = input.new_administrator.unwrap_or_default();
            new.password = onboarding.password(new.password);
            new_administrator(&api, caller, &name, prefix, new, shard).await?
        }
    };
    let mut new = NewDomain {
        name,
        prefix: input.prefix,
        plan_source,
        description: input.description,
        contact,
        default_quota_bytes: input.default_quota_bytes,
        administrator,
        state: input.state.unwrap_or_default(),
        language: input.language,
        basis: None,
    };
    let entry = claims::Entry { waive_proof: input.waive_proof, contest: input.contest };
    claims::enter(&api, caller, &mut new, entry).await?;
    let reply = api.peers.change(caller.actor, caller.origin, Change::CreateDomain(new)).await?;
    let Reply::Domain { id, administrator, username } = reply else { return Err(ApiError::Unexpected) };
    api.store_scram_verifier(administrator, &password).await;
    accounts::ensure_mailboxes(&api, administrator).await;
    let onboarding = onboarding.finish(&api, caller, administrator).await;
    let details = details(&api.directory(), id)?;
    let administrator = wire::Credentials { username: username.to_string(), password: password.generated };
    Ok(Json(wire::CreatedDomain { details, administrator, onboarding }))
}

/// Handles [`op::ChangeDomain`].
async fn change(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<DomainId>,
    JsonBody(input): JsonBody<wire::DomainUpdate>,
) -> Result<Json<wire::DomainDetails>, ApiError> {
    caller.may_give_role(input.administrator.is_some())?;
    languages::check_choice(&api, input.language.flatten())?;
    let contact = match input.contact {
        Some(Some(text)) => Some(Some(extract::address("contact", &text)?)),
        Some(None) => Some(None),
        None => None,
    };
    let (domain, change) = {
        let directory = api.directory();
        let plan = input.plan.map(|plan| caller.plan(&directory, &plan)).transpose()?;
        let account = input.administrator.map(|account| caller.account(&directory, &account)).transpose()?;
        let change = DomainChange {
            description: input.description,
            contact,
            default_quota_bytes: input.default_quota_bytes,
            plan: plan.map(|plan| plan.id),
            suspended: input.suspended,
            administrator: account.map(|account| account.id),
            state: input.state,
            force: input.force,
            language: input.language,
        };
        (domain, change)
    };
    claims::prove_for_change(&api, caller, domain, change.state, input.waive_proof).await?;
    let hosts = [input.manager_host, input.imap_host, input.pop_host, input.smtp_host];
    let hosts = hosts::changes(&api, caller, domain, hosts)?;
    let address_book = input.address_book.filter(|on| *on != api.directory().has_address_book(domain));
    if (hosts.is_empty() && address_book.is_none()) || change != DomainChange::default() {
        api.peers.change(caller.actor, caller.origin, Change::ChangeDomain { domain, change }).await?;
    }
    for host in hosts {
        deleted::change(&api, caller, host).await?;
    }
    if let Some(enabled) = address_book {
        deleted::change(&api, caller, HostingChange::AddressBook { domain, enabled }).await?;
    }
    details(&api.directory(), domain).map(Json)
}

/// The refusal to remove the name in which forwarded mail leaves. No restore would bring that role back.
fn srs_domain_in_use(name: &Domain) -> ApiError {
    let message = format!(
        "{name} is the SRS domain; an operator must first choose another with `estafette srs change --domain`"
    );
    Coded::new(StatusCode::CONFLICT, "srs-domain-in-use", message).value("name", name.as_str()).into()
}

/// Refuses if the domain or one of its aliases is the SRS domain.
pub(crate) fn require_no_srs_domain(directory: &Directory, id: DomainId) -> Result<(), ApiError> {
    let is_own = |name: &&Domain| directory.domain_named(name).is_some_and(|found| found.id == id);
    directory.srs().domain.as_ref().filter(is_own).map_or(Ok(()), |name| Err(srs_domain_in_use(name)))
}

/// Handles [`op::DeleteDomain`].
async fn delete(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<Arc<HostedDomain>>,
    QueryParams(wire::DeleteQuery { confirm, purge }): QueryParams<wire::DeleteQuery>,
) -> Result<Json<wire::Deletion>, ApiError> {
    let change = Change::DeleteDomain { domain: domain.id };
    caller.require_permission(&api.directory(), &change)?;
    require_no_srs_domain(&api.directory(), domain.id)?;
    extract::confirm(&wire::ConfirmQuery { confirm }, domain.name.as_str())?;
    let accounts = api.directory().domain_summary(domain.id).map_or(0, |summary| summary.accounts);
    let undoable = Change::Hosting(HostingChange::DeleteDomain(domain.id));
    let change = if purge { change } else { undoable };
    let reply = api.peers.change(caller.actor, caller.origin, change).await?;
    Ok(Json(deleted::finish(&api, domain.id.0, reply, accounts).await))
}

/// Handles [`op::AddDomainAlias`].
async fn add_alias(
    State(api): State<Api>,
    caller: Caller,
    Authorized(hosted): Authorized<Arc<HostedDomain>>,
    PathParam(name): PathParam<String>,
    QueryParams(query): QueryParams<wire::ProofQuery>,
) -> Result<Json<wire::DomainDetails>, ApiError> {
    let name = domain_name(&name)?;
    claims::check_further_name(&api, caller, &hosted, &name, query.waive_proof).await?;
    let domain = hosted.id;
    api.peers.change(caller.actor, caller.origin, Change::AddDomainAlias { domain, name }).await?;
    details(&api.directory(), domain).map(Json)
}

/// The most accounts and aliases that the removal of a domain alias lists.
const STILL_NAMED_MAX: usize = 1000;

/// Handles [`op::RemoveDomainAlias`].
async fn remove_alias(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<DomainId>,
    PathParam(name): PathParam<String>,
) -> Result<Json<wire::RemovedDomainAlias>, ApiError> {
    let name = domain_name(&name)?;
    let domain = {
        let directory = api.directory();
        if directory.domain_named(&name).is_none_or(|found| found.id != domain) {
            return Err(Refusal::UnknownDomain.into());
        }
        if directory.srs().domain.as_ref() == Some(&name) {
            return Err(srs_domain_in_use(&name));
        }
        domain
    };
    api.peers.change(caller.actor, caller.origin, Change::RemoveDomainAlias { name: name.clone() }).await?;
    let directory = api.directory();
    let still_named_by = directory.lists_naming(&name).into_iter().take(STILL_NAMED_MAX).collect();
    Ok(Json(wire::RemovedDomainAlias { details: details(&directory, domain)?, still_named_by }))
}

/// Resolves a catch-all target: an account by username or address, or an alias of the domain.
fn catch_all(
    directory: &Directory,
    caller: Caller,
    domain: DomainId,
    to: &str,
) -> Result<CatchAll, ApiError> {
    let to = &crate::http::typed::name(directory, Some(domain), to);
    let alias = Address::parse(to).ok().and_then(|address| directory.alias_at(&address));
    let account = caller.account_for(directory, to, Right::Aliases);
    match (account, alias.filter(|alias| alias.domain == domain)) {
        (Ok(account), _) => Ok(CatchAll::Account(account.id)),
        (Err(_), Some(alias)) => Ok(CatchAll::Alias(alias.id)),
        (Err(refusal), None) => Err(refusal.into()),
    }
}

/// Handles [`op::SetCatchAll`].
async fn set_catch_all(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<DomainId>,
    JsonBody(input): JsonBody<wire::CatchAll>,
) -> Result<Json<wire::DomainDetails>, ApiError> {
    let (domain, to) = {
        let directory = api.directory();
        (domain, catch_all(&directory, caller, domain, &input.to)?)
    };
    api.peers.change(caller.actor, caller.origin, Change::SetCatchAll { domain, to: Some(to) }).await?;
    details(&api.directory(), domain).map(Json)
}

/// Handles [`op::RemoveCatchAll`].
async fn remove_catch_all(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<DomainId>,
) -> Result<Json<wire::DomainDetails>, ApiError> {
    api.peers.change(caller.actor, caller.origin, Change::SetCatchAll { domain, to: None }).await?;
    details(&api.directory(), domain).map(Json)
}
