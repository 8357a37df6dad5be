//! Handlers for administrators, delegates and permissions, and for `/me/access`.

use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{Authorized, JsonBody, PathParam, QueryParams};
use crate::http::paging::ShortList;
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{
    Account, Change, Delegation, Directory, Permission, PermissionScope, PermissionsChange, Refusal, Right,
    Role,
};
use estafette_types::{AccountId, DomainId};
use std::sync::Arc;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowOwnAccess => own_access,
        op::ShowAccountAccess => account_access,
        op::ShowAccountPermissions => account_permissions,
        op::ChangeAccountPermissions => change_account_permissions,
        op::ShowDomainPermissions => domain_permissions,
        op::ChangeDomainPermissions => change_domain_permissions,
        op::ListDelegates => list_delegates,
        op::SetDelegate => set_delegate,
        op::RemoveDelegate => remove_delegate,
        op::ListAdministrators => list_administrators,
        op::AssignAdministrator => assign_administrator,
        op::RemoveAdministrator => remove_administrator,
    ]
}

const DELEGATES: ShortList<wire::Delegate> = ShortList {
    id: |one| format!("{} {:?}", one.username, one.inherited_from).as_str().into(),
    text: |one| format!("{} {} {}", one.username, one.address, one.real_name),
    sorts: &[("address", |one| one.address.as_str().into()), ("name", |one| one.real_name.as_str().into())],
    order: wire::Order::Asc,
};

const ADMINISTRATORS: ShortList<wire::DomainAdministrator> = ShortList {
    id: |one| one.username.as_str().into(),
    text: |one| format!("{} {} {}", one.username, one.address, one.real_name),
    sorts: &[("address", |one| one.address.as_str().into()), ("name", |one| one.real_name.as_str().into())],
    order: wire::Order::Asc,
};

fn rights(has: impl Fn(Right) -> bool) -> Vec<wire::Right> {
    Right::ALL.into_iter().filter(|right| has(*right)).collect()
}

fn address(directory: &Directory, account: &Account) -> Option<String> {
    directory.primary_address(account).map(|address| address.to_string())
}

fn access(directory: &Directory, account: &Account) -> wire::Access {
    let id = account.id;
    let domains = directory.domains_with(id, None).into_iter().filter_map(|domain| directory.domain(domain));
    let mut domains: Vec<wire::DomainAccess> = domains
        .map(|domain| wire::DomainAccess {
            name: domain.name.to_string(),
            administrator: directory.administers(id, domain.id),
            rights: rights(|right| directory.has_right(id, domain.id, right)),
        })
        .collect();
    domains.sort_by(|a, b| a.name.cmp(&b.name));
    let own =
        directory.administered_domains(id).into_iter().filter_map(|id| directory.customer_of_domain(id));
    let customers: std::collections::BTreeSet<_> = own.chain(directory.customers_of_reseller(id)).collect();
    let customers = customers.into_iter().filter(|customer| directory.administers_customer(id, *customer));
    let teams = directory.teams_acted_for(id).into_iter().filter_map(|team| directory.account(team));
    wire::Access {
        teams: teams.filter_map(|team| address(directory, team)).collect(),
        customers: customers.filter_map(|id| Some(directory.customer(id)?.name.clone())).collect(),
        username: account.username.to_string(),
        address: address(directory, account),
        role: match account.role {
            Role::Operator | Role::Reseller | Role::Support => account.role,
            _ if directory.is_administrator(id) => wire::Role::DomainAdministrator,
            _ => wire::Role::Owner,
        },
        domains,
        permissions: directory.permissions(id),
        sign_in_method: None,
        on_old_server: directory.login_home(account) != estafette_directory::AccountHome::Here,
    }
}

/// Handles [`op::ShowOwnAccess`].
async fn own_access(State(api): State<Api>, caller: Caller) -> Result<Json<wire::Access>, ApiError> {
    let directory = api.directory();
    let account = caller.own().and_then(|id| directory.account(id)).ok_or(Refusal::UnknownAccount)?;
    let sign_in_method = caller.method().map(crate::login::sign_in::method_name);
    Ok(Json(wire::Access { sign_in_method, ..access(&directory, account) }))
}

/// Handles [`op::ShowAccountAccess`].
async fn account_access(
    State(api): State<Api>,
    Authorized(account): Authorized<Arc<Account>>,
) -> Result<Json<wire::Access>, ApiError> {
    let directory = api.directory();
    Ok(Json(access(&directory, &account)))
}

fn settings(api: &Api, caller: Caller, scope: PermissionScope) -> Json<wire::PermissionSettings> {
    let directory = api.directory();
    let own = directory.permission_choices(scope).cloned().unwrap_or_default();
    let switch = |permission| own.switches.get(&permission).copied();
    let (effective, unrestricted) = match scope {
        PermissionScope::Domain(domain) => (directory.default_permissions(domain), false),
        PermissionScope::Account(id) => (
            directory.permissions(id),
            directory.account(id).is_some_and(|one| directory.is_unrestricted(one)),
        ),
    };
    let change = Change::Permissions(PermissionsChange::ChangePermissions {
        scope,
        switches: Vec::new(),
        aliases: None,
    });
    let ceiling = directory.permission_ceiling(scope);
    let imposed = Permission::ALL.into_iter().filter(|permission| !permission.is_in(ceiling));
    let not_in_plan = directory.plan_at(scope).into_iter().flat_map(|plan| &plan.disabled_features);
    Json(wire::PermissionSettings {
        not_in_plan: not_in_plan.copied().collect(),
        imposed: imposed.map(|permission| permission.name().to_owned()).collect(),
        own: wire::PermissionChoices {
            manager: switch(Permission::Manager),
            change_password: switch(Permission::ChangePassword),
            forward_outside: switch(Permission::ForwardOutside),
            switch_services: switch(Permission::SwitchServices),
            change_filter: switch(Permission::ChangeFilter),
            choose_alias_names: switch(Permission::ChooseAliasNames),
            share: switch(Permission::Share),
            aliases: own.aliases,
            imap: switch(Permission::Imap),
            pop3: switch(Permission::Pop3),
            submission: switch(Permission::Submission),
            webmail: switch(Permission::Webmail),
            jmap: switch(Permission::Jmap),
            dav: switch(Permission::Dav),
            managesieve: switch(Permission::ManageSieve),
        },
        inherited: directory.inherited_permissions(scope),
        effective,
        unrestricted,
        editable: caller.require_permission(&directory, &change).is_ok(),
    })
}

async fn apply(api: &Api, caller: Caller, change: PermissionsChange) -> Result<Json<wire::Empty>, ApiError> {
    api.peers.change(caller.actor, caller.origin, Change::Permissions(change)).await?;
    Ok(Json(wire::Empty {}))
}

async fn change_permissions(
    api: &Api,
    caller: Caller,
    scope: PermissionScope,
    input: wire::PermissionsUpdate,
) -> Result<Json<wire::PermissionSettings>, ApiError> {
    let switches = [
        (Permission::Manager, input.manager),
        (Permission::ChangePassword, input.change_password),
        (Permission::ForwardOutside, input.forward_outside),
        (Permission::SwitchServices, input.switch_services),
        (Permission::ChangeFilter, input.change_filter),
        (Permission::ChooseAliasNames, input.choose_alias_names),
        (Permission::Share, input.share),
        (Permission::Imap, input.imap),
        (Permission::Pop3, input.pop3),
        (Permission::Submission, input.submission),
        (Permission::Webmail, input.webmail),
        (Permission::Jmap, input.jmap),
        (Permission::Dav, input.dav),
        (Permission::ManageSieve, input.managesieve),
    ];
    let switches =
        switches.into_iter().filter_map(|(permission, value)| Some((permission, value?))).collect();
    let change = PermissionsChange::ChangePermissions { scope, switches, aliases: input.aliases };
    apply(api, caller, change).await.map(|_| settings(api, caller, scope))
}

/// Handles [`op::ShowAccountPermissions`].
async fn account_permissions(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
) -> Result<Json<wire::PermissionSettings>, ApiError> {
    Ok(settings(&api, caller, PermissionScope::Account(account)))
}

/// Handles [`op::ChangeAccountPermissions`].
async fn change_account_permissions(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    JsonBody(input): JsonBody<wire::PermissionsUpdate>,
) -> Result<Json<wire::PermissionSettings>, ApiError> {
    change_permissions(&api, caller, PermissionScope::Account(account), input).await
}

/// Handles [`op::ShowDomainPermissions`].
async fn domain_permissions(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<DomainId>,
) -> Result<Json<wire::PermissionSettings>, ApiError> {
    Ok(settings(&api, caller, PermissionScope::Domain(domain)))
}

/// Handles [`op::ChangeDomainPermissions`].
async fn change_domain_permissions(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<DomainId>,
    JsonBody(input): JsonBody<wire::PermissionsUpdate>,
) -> Result<Json<wire::PermissionSettings>, ApiError> {
    change_permissions(&api, caller, PermissionScope::Domain(domain), input).await
}

/// Handles [`op::ListDelegates`].
async fn list_delegates(
    State(api): State<Api>,
    Authorized(domain): Authorized<DomainId>,
    QueryParams(query): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::Delegate>>, ApiError> {
    let directory = api.directory();
    let delegates = directory.delegates_of(domain).filter_map(|(id, by, delegation)| {
        let account = directory.account(id)?;
        Some(wire::Delegate {
            username: account.username.to_string(),
            address: address(&directory, account)?,
            real_name: account.real_name.to_string(),
            inherited_from: directory.domain(by).filter(|_| by != domain).map(|by| by.name.to_string()),
            rights: rights(|right| delegation.rights.contains(&right)),
            locked_closed: delegation.locked_closed,
        })
    });
    DELEGATES.page(delegates, &query).map(Json)
}

/// Finds an account that is a delegate of `domain`, or lives in a domain of the caller.
fn appointee(api: &Api, caller: Caller, domain: DomainId, name: &str) -> Result<AccountId, ApiError> {
    let directory = api.directory();

    let is_visible = |account: &Account| {
        account.domain.is_some_and(|home| caller.administers(&directory, home))
            || directory.delegates_of(domain).any(|(id, ..)| id == account.id)
    };
    let account = directory.login(name).map(|login| login.account).filter(|account| is_visible(account));
    let unknown = || {
        let message = format!("'{name}' is not an account of a domain that you administer");
        Coded::new(axum::http::StatusCode::NOT_FOUND, "unknown-account", message).field("account")
    };
    Ok(account.ok_or_else(unknown)?.id)
}

/// Handles [`op::SetDelegate`].
async fn set_delegate(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<DomainId>,
    PathParam(name): PathParam<String>,
    JsonBody(input): JsonBody<wire::NewDelegate>,
) -> Result<Json<wire::Empty>, ApiError> {
    let account = appointee(&api, caller, domain, &name)?;
    if input.rights.is_empty() {
        return Err(Coded::invalid("rights", "no-rights", "rights: a delegate needs at least one").into());
    }
    let rights = input.rights.into_iter();
    let delegation =
        Delegation { rights: rights.collect(), locked_closed: input.locked_closed.unwrap_or(true) };
    apply(&api, caller, PermissionsChange::SetDelegate { domain, account, delegation: Some(delegation) })
        .await
}

/// Handles [`op::RemoveDelegate`].
async fn remove_delegate(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<DomainId>,
    PathParam(name): PathParam<String>,
) -> Result<Json<wire::Empty>, ApiError> {
    let account = appointee(&api, caller, domain, &name)?;
    if !api.directory().delegates_of(domain).any(|(id, by, _)| (id, by) == (account, domain)) {
        return Err(not_appointed(&name));
    }
    apply(&api, caller, PermissionsChange::SetDelegate { domain, account, delegation: None }).await
}

/// Success would suggest that the account has lost a power that it holds in another way.
fn not_appointed(name: &str) -> ApiError {
    let message = format!("'{name}' was not appointed in this domain; check its role and the parent domain");
    Coded::new(axum::http::StatusCode::NOT_FOUND, "not-appointed", message).into()
}

/// Handles [`op::ListAdministrators`].
async fn list_administrators(
    State(api): State<Api>,
    Authorized(domain): Authorized<DomainId>,
    QueryParams(query): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::DomainAdministrator>>, ApiError> {
    let directory = api.directory();
    let administrators = directory.administrators_of(domain).into_iter().filter_map(|id| {
        let account = directory.account(id)?;
        Some(wire::DomainAdministrator {
            username: account.username.to_string(),
            address: address(&directory, account)?,
            real_name: account.real_name.to_string(),
            assigned: directory.is_assigned(id, domain),
        })
    });
    ADMINISTRATORS.page(administrators, &query).map(Json)
}

/// Handles [`op::AssignAdministrator`].
async fn assign_administrator(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<DomainId>,
    PathParam(name): PathParam<String>,
) -> Result<Json<wire::Empty>, ApiError> {
    let account = appointee(&api, caller, domain, &name)?;
    apply(&api, caller, PermissionsChange::AssignAdministrator { domain, account, assigned: true }).await
}

/// Handles [`op::RemoveAdministrator`].
async fn remove_administrator(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<DomainId>,
    PathParam(name): PathParam<String>,
) -> Result<Json<wire::Empty>, ApiError> {
    let account = appointee(&api, caller, domain, &name)?;
    if !api.directory().is_assigned(account, domain) {
        return Err(not_appointed(&name));
    }
    apply(&api, caller, PermissionsChange::AssignAdministrator { domain, account, assigned: false }).await
}
