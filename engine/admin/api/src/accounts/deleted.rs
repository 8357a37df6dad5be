//! Handlers for `/deleted`: accounts and domains whose deletion can still be undone.
//!
//! They are named by ID, because several may have had the same name. The directory decides who may
//! restore and purge them.

use super::purge;
use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{JsonBody, PathParam, QueryParams};
use crate::http::paging::ShortList;
use crate::router::{Route, routes};
use crate::{Api, ApiError, accounts, domains};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{
    Change, DeletedAccount, DeletedDomain, Directory, HostingChange, Refusal, Removed, Reply, Right,
};
use estafette_types::{AccountId, DomainId};
use std::collections::BTreeSet;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowDeletionSettings => show_settings,
        op::SetDeletionSettings => set_settings,
        op::ListDeletedAccounts => list_accounts,
        op::RestoreAccount => restore_account,
        op::PurgeAccount => purge_account,
        op::ListDeletedDomains => list_domains,
        op::RestoreDomain => restore_domain,
        op::PurgeDomain => purge_domain,
    ]
}

const ACCOUNTS: ShortList<wire::DeletedAccount> = ShortList {
    id: |one| one.id.into(),
    text: |one| format!("{} {} {}", one.username, one.address.as_deref().unwrap_or_default(), one.real_name),
    sorts: &[
        ("deleted", |one| one.deleted_ms.into()),
        ("address", |one| one.address.as_deref().unwrap_or(&one.username).into()),
        ("username", |one| one.username.as_str().into()),
    ],
    order: wire::Order::Desc,
};

const DOMAINS: ShortList<wire::DeletedDomain> = ShortList {
    id: |one| one.id.into(),
    text: |one| one.name.clone(),
    sorts: &[("deleted", |one| one.deleted_ms.into()), ("name", |one| one.name.as_str().into())],
    order: wire::Order::Desc,
};

/// Makes a change on behalf of the caller.
pub(crate) async fn change(api: &Api, caller: Caller, change: HostingChange) -> Result<Reply, ApiError> {
    Ok(api.peers.change(caller.actor, caller.origin, Change::Hosting(change)).await?)
}

/// Completes a deletion or a purge: removes the mail that the reply names, and describes the result.
pub(crate) async fn finish(api: &Api, id: u64, reply: Reply, kept_accounts: usize) -> wire::Deletion {
    let Reply::Removed(removed) = reply else {
        let purge_ms = estafette_storage::now_ms().saturating_add(api.directory().keep_deleted_ms());
        return wire::Deletion { id, accounts: kept_accounts, purged: false, purge_ms: Some(purge_ms) };
    };
    let accounts = removed.iter().map(|Removed { account, .. }| account).collect::<BTreeSet<_>>().len();
    wire::Deletion { id, accounts, purged: purge::mailboxes(&api.mail, removed).await, purge_ms: None }
}

fn permits(directory: &Directory, caller: Caller, change: HostingChange) -> bool {
    caller.require_permission(directory, &Change::Hosting(change)).is_ok()
}

fn account(directory: &Directory, caller: Caller, deleted: &DeletedAccount) -> wire::DeletedAccount {
    let DeletedAccount { account, note, .. } = deleted;
    let name_of = |id| match directory.deleted_domain(id) {
        Some(deleted) => Some(&deleted.domain.name),
        None => Some(&directory.domain(id)?.name),
    };
    let address = account.addresses.first().zip(account.domain.and_then(name_of));
    wire::DeletedAccount {
        id: account.id.0,
        username: account.username.to_string(),
        address: address.map(|(address, domain)| format!("{}@{domain}", address.local)),
        real_name: account.real_name.to_string(),
        deleted_ms: note.time_ms,
        deleted_by: note.by.clone(),
        purge_ms: directory.purge_time_ms(note),
        permitted: permits(directory, caller, HostingChange::RestoreAccount(account.id)),
    }
}

fn domain(directory: &Directory, caller: Caller, deleted: &DeletedDomain) -> wire::DeletedDomain {
    let DeletedDomain { domain, note, .. } = deleted;
    wire::DeletedDomain {
        id: domain.id.0,
        name: domain.name.to_string(),
        plan: directory
            .plan_of(domain)
            .filter(|_| domain.parent.is_none())
            .map(|plan| plan.fields.name.clone()),
        subdomain: domain.parent.is_some(),
        accounts: directory.deleted_accounts_of(domain.id).filter(|one| one.with_domain).count(),
        deleted_ms: note.time_ms,
        deleted_by: note.by.clone(),
        purge_ms: directory.purge_time_ms(note),
        permitted: permits(directory, caller, HostingChange::RestoreDomain { domain: domain.id, plan: None }),
    }
}

/// Refuses a restore into a domain that is deleted too.
fn require_domain(directory: &Directory, id: Option<DomainId>) -> Result<(), Coded> {
    let Some(deleted) = id.and_then(|id| directory.deleted_domain(id)) else { return Ok(()) };
    let name = deleted.domain.name.as_str();
    let message = format!("the domain {name} is deleted; restore it first");
    Err(Coded::new(StatusCode::CONFLICT, "domain-deleted", message).value("domain", name))
}

/// Handles [`op::ShowDeletionSettings`].
async fn show_settings(State(api): State<Api>) -> Result<Json<wire::DeletionSettings>, ApiError> {
    let directory = api.directory();
    Ok(Json(wire::DeletionSettings { keep_ms: directory.keep_deleted_ms() }))
}

/// Handles [`op::SetDeletionSettings`].
async fn set_settings(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::DeletionSettings>,
) -> Result<Json<wire::DeletionSettings>, ApiError> {
    change(&api, caller, HostingChange::KeepDeleted { keep_ms: input.keep_ms }).await?;
    Ok(Json(input))
}

/// Handles [`op::ListDeletedAccounts`].
async fn list_accounts(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(query): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::DeletedAccount>>, ApiError> {
    let directory = api.directory();
    let all: Vec<_> = match &query.domain {
        Some(name) => {
            directory.deleted_accounts_of(caller.domain_for(&directory, name, Right::Accounts)?.id).collect()
        }
        None => caller.require_operator(&directory).map(|()| directory.deleted_accounts().collect())?,
    };
    let single = all.into_iter().filter(|one| !one.with_domain && one.note.staged_by.is_none());
    ACCOUNTS.page(single.map(|one| account(&directory, caller, one)), &query).map(Json)
}

/// Handles [`op::RestoreAccount`].
async fn restore_account(
    State(api): State<Api>,
    caller: Caller,
    PathParam(id): PathParam<u64>,
) -> Result<Json<wire::AccountDetails>, ApiError> {
    let id = AccountId(id);
    let restore = HostingChange::RestoreAccount(id);
    {
        let directory = api.directory();
        caller.require_permission(&directory, &Change::Hosting(restore.clone()))?;
        require_domain(&directory, directory.deleted_account(id).and_then(|one| one.account.domain))?;
    }
    change(&api, caller, restore).await?;
    accounts::details(&api, id).await.map(Json)
}

/// Handles [`op::PurgeAccount`].
async fn purge_account(
    State(api): State<Api>,
    caller: Caller,
    PathParam(id): PathParam<u64>,
) -> Result<Json<wire::Deletion>, ApiError> {
    let reply = change(&api, caller, HostingChange::PurgeAccount(AccountId(id))).await?;
    Ok(Json(finish(&api, id, reply, 0).await))
}

/// Handles [`op::ListDeletedDomains`].
async fn list_domains(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(query): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::DeletedDomain>>, ApiError> {
    let directory = api.directory();
    let parent = match &query.domain {
        Some(name) => Some(caller.domain(&directory, name)?.id),
        None => caller.require_seller(&directory).map(|()| None)?,
    };
    let reseller = caller.reseller(&directory);
    let found = directory.deleted_domains().filter(|one| parent.is_none() || parent == one.domain.parent);
    let found = found.filter(|one| one.note.staged_by.is_none());
    let found =
        found.filter(|one| reseller.is_none() || reseller == directory.reseller_of(one.domain.customer));
    DOMAINS.page(found.map(|one| domain(&directory, caller, one)), &query).map(Json)
}

/// Handles [`op::RestoreDomain`].
async fn restore_domain(
    State(api): State<Api>,
    caller: Caller,
    PathParam(id): PathParam<u64>,
    JsonBody(input): JsonBody<wire::DomainRestore>,
) -> Result<Json<wire::DomainDetails>, ApiError> {
    let domain = DomainId(id);
    let (restore, deleted) = {
        let directory = api.directory();
        let plan = input.plan.map(|plan| caller.plan(&directory, &plan)).transpose()?;
        let restore = HostingChange::RestoreDomain { domain, plan: plan.map(|plan| plan.id) };
        caller.require_permission(&directory, &Change::Hosting(restore.clone()))?;
        let deleted = directory.deleted_domain(domain).ok_or(Refusal::UnknownDomain)?;
        require_domain(&directory, deleted.domain.parent)?;
        (restore, deleted.domain.clone())
    };
    domains::claims::check_restore(&api, caller, &deleted, input.waive_proof).await?;
    change(&api, caller, restore).await?;
    domains::details(&api.directory(), domain).map(Json)
}

/// Handles [`op::PurgeDomain`].
async fn purge_domain(
    State(api): State<Api>,
    caller: Caller,
    PathParam(id): PathParam<u64>,
) -> Result<Json<wire::Deletion>, ApiError> {
    let reply = change(&api, caller, HostingChange::PurgeDomain(DomainId(id))).await?;
    Ok(Json(finish(&api, id, reply, 0).await))
}
