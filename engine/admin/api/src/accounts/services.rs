//! Handlers for the services, the forwarding and the group members of an account.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::{self, JsonBody, PathParams};
use crate::{Api, ApiError, accounts};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_directory::{Change, Forwarding, HostingChange, Owner, OwnerChange, Restriction};
use estafette_directory::{Permission, PermissionScope, PermissionsChange};
use std::collections::BTreeSet;
use utoipa_axum::router::OpenApiRouter;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new()
        .routes(routes!(change))
        .routes(routes!(set_forward, remove_forward))
        .routes(routes!(change_members))
}

/// The protocols that an update names, as a change of permissions.
fn protocol_switches(input: &wire::ServicesUpdate) -> Vec<(Permission, Option<bool>)> {
    let all = [
        (Permission::Imap, input.imap),
        (Permission::Pop3, input.pop3),
        (Permission::Submission, input.submission),
        (Permission::Webmail, input.webmail),
        (Permission::Jmap, input.jmap),
        (Permission::Dav, input.dav),
        (Permission::ManageSieve, input.managesieve),
    ];
    all.into_iter().filter(|(_, given)| given.is_some()).collect()
}

/// Enables or disables the services of an account. The protocols and the webmail are permissions,
/// which only an administrator can change; `disabled_features` in the response shows their state.
#[utoipa::path(
    patch, path = "/accounts/{account}/services", operation_id = "change_services", tag = "accounts",
    request_body = wire::ServicesUpdate,
    responses((status = 200, description = "Success.", body = wire::AccountDetails)),
)]
pub(crate) async fn change(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::ServicesUpdate>,
) -> Result<Json<wire::AccountDetails>, ApiError> {
    let account = caller.account(&api.directory(), &name)?;
    let switches = protocol_switches(&input);
    if !switches.is_empty() {
        let scope = PermissionScope::Account(account.id);
        let change = PermissionsChange::ChangePermissions { scope, switches, aliases: None };
        api.peers.change(caller.actor, caller.origin, Change::Permissions(change)).await?;
    }
    let named = [
        (input.mailbox, Restriction::Mailbox),
        (input.forward, Restriction::Forward),
        (input.group, Restriction::Group),
        (input.auto_reply, Restriction::AutoReply),
    ];
    let services = input.apply(account.services);
    let change = Change::SetServices { account: account.id, services };
    api.change_forwards(caller, change).await?;
    // An operator also imposes a service that was off already, which the directory cannot tell.
    let owner = Owner::Account(account.id);
    let mut restrictions: BTreeSet<Restriction> = api.directory().restrictions(owner).cloned().collect();
    let recorded = restrictions.len();
    restrictions.extend(named.into_iter().filter(|(on, _)| *on == Some(false)).map(|(_, one)| one));
    let imposes = caller.is_operator(&api.directory()) && caller.own() != Some(account.id);
    if imposes && restrictions.len() > recorded {
        accounts::deleted::change(&api, caller, HostingChange::SetRestrictions { owner, restrictions })
            .await?;
    }
    accounts::details(&api, account.id).await.map(Json)
}

/// Forwards the mail of an account, or switches forwarding off and keeps the list.
#[utoipa::path(
    put, path = "/accounts/{account}/forward", operation_id = "set_forward", tag = "accounts",
    request_body = wire::Forward,
    responses((status = 200, description = "Success.", body = wire::AccountDetails)),
)]
pub(crate) async fn set_forward(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::Forward>,
) -> Result<Json<wire::AccountDetails>, ApiError> {
    let (account, to) = {
        let directory = api.directory();
        let account = caller.account(&directory, &name)?;
        (account.id, extract::destinations(&directory, caller, account.domain, &input.to)?)
    };
    let forwarding = Forwarding { to, keep_copy: input.keep_copy };
    let change = match input.enabled {
        true => Change::SetForwarding { account, forwarding: Some(forwarding) },
        false => Change::Owner { account, change: OwnerChange::PauseForwarding(forwarding) },
    };
    api.change_forwards(caller, change).await?;
    accounts::details(&api, account).await.map(Json)
}

/// Stops forwarding.
#[utoipa::path(
    delete, path = "/accounts/{account}/forward", operation_id = "remove_forward", tag = "accounts",
    responses((status = 200, description = "Success.", body = wire::AccountDetails)),
)]
pub(crate) async fn remove_forward(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::AccountDetails>, ApiError> {
    let account = caller.account(&api.directory(), &name)?.id;
    let change = Change::SetForwarding { account, forwarding: None };
    api.change_forwards(caller, change).await?;
    accounts::details(&api, account).await.map(Json)
}

/// Changes the members of a group account.
#[utoipa::path(
    patch, path = "/accounts/{account}/members", operation_id = "change_members", tag = "accounts",
    request_body = wire::MembersUpdate,
    responses((status = 200, description = "Success.", body = wire::AccountDetails)),
)]
pub(crate) async fn change_members(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::MembersUpdate>,
) -> Result<Json<wire::AccountDetails>, ApiError> {
    let (group, add, remove) = {
        let directory = api.directory();
        let group = caller.account(&directory, &name)?;
        let parse = |texts: &[String]| extract::destinations(&directory, caller, group.domain, texts);
        (group.id, parse(&input.add)?, parse(&input.remove)?)
    };
    let change = Change::ChangeMembers { group, add, remove, keep_copy: input.keep_copy };
    api.change_forwards(caller, change).await?;
    let mut services = caller.account(&api.directory(), &name)?.services;
    if !services.group && !input.add.is_empty() && input.enable != Some(false) {
        services.group = true;
        api.change_forwards(caller, Change::SetServices { account: group, services }).await?;
    }
    accounts::details(&api, group).await.map(Json)
}
