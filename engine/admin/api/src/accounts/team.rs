//! The handler of `/accounts/{account}/team`, and the creation of team mailboxes and rooms.

use super::acl::find_grantee;
use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{Authorized, JsonBody};
use crate::http::typed;
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{
    Account, AccountKind, Change, Directory, Grantee, HostedDomain, NewAccount, Refusal, TEAM_MEMBERS_MAX,
    TeamChange, TeamRefusal,
};
use estafette_types::AccountId;
use std::sync::Arc;

pub(crate) fn routes() -> Vec<Route> {
    routes![op::ChangeTeam => change]
}

/// Looks up the members for an account in `domain`. A name at another customer is refused like an
/// unknown one.
pub(crate) fn members(
    directory: &Directory,
    caller: Caller,
    domain: &HostedDomain,
    field: &'static str,
    names: &[String],
) -> Result<Vec<AccountId>, ApiError> {
    if names.len() > TEAM_MEMBERS_MAX {
        return Err(Refusal::TooMany { field: field.to_owned(), max: TEAM_MEMBERS_MAX as u64 }.into());
    }
    let find = |text: &String| {
        let name = typed::name(directory, Some(domain.id), text);
        // The administrator stands for the customer, because the team may not exist yet.
        match find_grantee(directory, caller, domain.administrator, &name) {
            Some(Grantee::Account(id)) if directory.kind_of(id) == AccountKind::Person => Ok(id),
            _ => Err(invalid_member(field, name)),
        }
    };
    names.iter().map(find).collect()
}

fn invalid_member(field: &'static str, name: String) -> ApiError {
    let message = TeamRefusal::InvalidMember { name: name.clone() };
    Coded::invalid(field, "invalid-member", message).value("name", name).into()
}

/// The command that creates an account of any kind.
pub(crate) fn creation(
    directory: &Directory,
    caller: Caller,
    domain: &HostedDomain,
    account: NewAccount,
    kind: AccountKind,
    names: &[String],
) -> Result<Change, ApiError> {
    if kind == AccountKind::Person && names.is_empty() {
        return Ok(Change::CreateAccount { domain: domain.id, account });
    }
    let members = members(directory, caller, domain, "members", names)?;
    Ok(Change::Team(TeamChange::Create { domain: domain.id, account, kind, members }))
}

/// The command that changes the kind or the members of an account.
pub(crate) fn update(
    directory: &Directory,
    caller: Caller,
    account: &Account,
    input: &wire::TeamUpdate,
) -> Result<Change, ApiError> {
    let domain = account.domain.and_then(|id| directory.domain(id)).ok_or(Refusal::NoMailbox)?;
    let kind = input.kind.filter(|kind| *kind != account.kind());
    if kind.is_some() || !input.add.is_empty() {
        // Both change who can read the mail that is there, and would outlive a token.
        caller.require_direct()?;
    }
    let add = members(directory, caller, domain, "add", &input.add)?;
    let remove = members(directory, caller, domain, "remove", &input.remove)?;
    Ok(Change::Team(TeamChange::Update { account: account.id, kind, add, remove }))
}

/// Handles [`op::ChangeTeam`].
async fn change(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    JsonBody(input): JsonBody<wire::TeamUpdate>,
) -> Result<Json<wire::AccountDetails>, ApiError> {
    let change = update(&api.directory(), caller, &account, &input)?;
    api.peers.change(caller.actor, caller.origin, change).await?;
    super::details(&api, account.id).await.map(Json)
}
