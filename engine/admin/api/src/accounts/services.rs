//! Handlers for the services, the forwarding and the group members of an account.

use crate::http::caller::Caller;
use crate::http::extract::{self, Authorized, JsonBody};
use crate::router::{Route, routes};
use crate::{Api, ApiError, accounts};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{
    Account, Change, Forwarding, HostingChange, Owner, OwnerChange, Refusal, Restriction,
};
use estafette_directory::{Permission, PermissionScope, PermissionsChange};
use estafette_types::AccountId;
use std::collections::BTreeSet;
use std::sync::Arc;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ChangeServices => change,
        op::SetForward => set_forward,
        op::RemoveForward => remove_forward,
        op::ChangeMembers => change_members,
        op::ConfirmForwards => confirm_forwards,
    ]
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

/// Handles [`op::ChangeServices`].
async fn change(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    JsonBody(input): JsonBody<wire::ServicesUpdate>,
) -> Result<Json<wire::AccountDetails>, ApiError> {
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

/// Handles [`op::SetForward`].
async fn set_forward(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    JsonBody(input): JsonBody<wire::Forward>,
) -> Result<Json<wire::AccountDetails>, ApiError> {
    let (account, to) = {
        let directory = api.directory();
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

/// Handles [`op::RemoveForward`].
async fn remove_forward(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
) -> Result<Json<wire::AccountDetails>, ApiError> {
    let change = Change::SetForwarding { account, forwarding: None };
    api.change_forwards(caller, change).await?;
    accounts::details(&api, account).await.map(Json)
}

/// Handles [`op::ConfirmForwards`].
async fn confirm_forwards(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    JsonBody(input): JsonBody<wire::ForwardConfirmation>,
) -> Result<Json<wire::AccountDetails>, ApiError> {
    let change = PermissionsChange::ConfirmForwards { account, addresses: input.destinations };
    api.peers.change(caller.actor, caller.origin, Change::Permissions(change)).await?;
    accounts::details(&api, account).await.map(Json)
}

/// Handles [`op::ChangeMembers`].
async fn change_members(
    State(api): State<Api>,
    caller: Caller,
    Authorized(group): Authorized<Arc<Account>>,
    JsonBody(input): JsonBody<wire::MembersUpdate>,
) -> Result<Json<wire::AccountDetails>, ApiError> {
    let (group, add, remove) = {
        let directory = api.directory();
        let parse = |texts: &[String]| extract::destinations(&directory, caller, group.domain, texts);
        (group.id, parse(&input.add)?, parse(&input.remove)?)
    };
    let change = Change::ChangeMembers { group, add, remove, keep_copy: input.keep_copy };
    api.change_forwards(caller, change).await?;
    let mut services = api.directory().account(group).ok_or(Refusal::UnknownAccount)?.services;
    if !services.group && !input.add.is_empty() && input.enable != Some(false) {
        services.group = true;
        api.change_forwards(caller, Change::SetServices { account: group, services }).await?;
    }
    accounts::details(&api, group).await.map(Json)
}
