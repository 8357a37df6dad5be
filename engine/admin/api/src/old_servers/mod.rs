//! Handlers for `/old-servers`, with which operators manage the servers that domains migrate from.
//!
//! A domain's own server is addressed by the name of that domain. No response contains a password.

pub(crate) mod check;
pub(crate) mod domains;
pub(crate) mod moves;
pub(crate) mod progress;
pub(crate) mod settings;

use crate::http::caller::Caller;
use crate::http::extract::{JsonBody, PathParam, QueryParams};
use crate::http::paging::ShortList;
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{
    Change, Directory, DomainState, MigrationChange, MigrationRefusal, OldServer, OldServerId, Refusal,
    ServerChange,
};
use settings::Settings;
use std::collections::BTreeMap;
use std::sync::Arc;

const SERVERS: ShortList<wire::OldServerInfo> = ShortList {
    id: |one| one.name.as_str().into(),
    text: |one| format!("{} {}", one.name, one.server.host),
    sorts: &[("name", |one| one.name.as_str().into()), ("host", |one| one.server.host.as_str().into())],
    order: wire::Order::Asc,
};

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListOldServers => list,
        op::CreateOldServer => create,
        op::ShowOldServer => show,
        op::ChangeOldServer => change,
        op::DeleteOldServer => delete,
    ]
}

/// Looks up the server that a path names.
pub(crate) fn find(directory: &Directory, name: &str) -> Result<(OldServerId, Arc<OldServer>), Refusal> {
    let found = directory.old_server_named(name).and_then(|id| Some((id, directory.old_server_by_id(id)?)));
    let (id, server) = found.ok_or(MigrationRefusal::UnknownServer)?;
    Ok((id, Arc::clone(server)))
}

fn describe(directory: &Directory, id: OldServerId) -> Result<wire::OldServerInfo, Refusal> {
    let server = directory.old_server_by_id(id).ok_or(MigrationRefusal::UnknownServer)?;
    let mut counts = BTreeMap::from(DomainState::ALL.map(|state| (state, 0)));
    for domain in directory.domains_of_old_server(id) {
        *counts.entry(domain.state).or_insert(0u64) += 1;
    }
    Ok(wire::OldServerInfo {
        name: directory.old_server_name(id).ok_or(MigrationRefusal::UnknownServer)?,
        shared: id.owner().is_none(),
        server: settings::to_wire(server),
        domains: counts.into_iter().map(|(state, count)| (state.to_string(), count)).collect(),
        waves: directory.waves(id).phase,
    })
}

fn describe_named(api: &Api, name: &str) -> Result<wire::OldServerInfo, Refusal> {
    let directory = api.directory();
    describe(&directory, find(&directory, name)?.0)
}

/// Handles [`op::ListOldServers`].
async fn list(
    State(api): State<Api>,
    QueryParams(query): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::OldServerInfo>>, ApiError> {
    let ids: Vec<OldServerId> = api.directory().all_old_servers().map(|(id, _)| id).collect();
    let all = ids.into_iter().filter_map(|id| describe(&api.directory(), id).ok());
    Ok(Json(SERVERS.page(all, &query)?))
}

/// Handles [`op::CreateOldServer`].
async fn create(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::OldServerUpdate>,
) -> Result<(StatusCode, Json<wire::OldServerInfo>), ApiError> {
    let Settings { server, .. } = settings::read(&api, caller, None, input)?;
    let name = server.name.clone().ok_or_else(|| ApiError::field("name", "is required"))?;
    api.peers.change(caller.actor, caller.origin, ServerChange::Create(server).into()).await?;
    Ok((StatusCode::CREATED, Json(describe_named(&api, &name)?)))
}

/// Handles [`op::ShowOldServer`].
async fn show(
    State(api): State<Api>,
    PathParam(name): PathParam<String>,
) -> Result<Json<wire::OldServerInfo>, ApiError> {
    Ok(Json(describe_named(&api, &name)?))
}

/// Handles [`op::ChangeOldServer`].
async fn change(
    State(api): State<Api>,
    caller: Caller,
    PathParam(name): PathParam<String>,
    JsonBody(input): JsonBody<wire::OldServerUpdate>,
) -> Result<Json<wire::OldServerInfo>, ApiError> {
    let (id, former) = find(&api.directory(), &name)?;
    if let Some(domain) = id.owner() {
        settings::set_own_server(&api, caller, domain, input).await?;
    } else {
        let Settings { server, keeps_master, forgets_passwords } =
            settings::read(&api, caller, Some(&former), input)?;
        let change = ServerChange::Replace { id, server, keeps_master, forgets_passwords };
        api.peers.change(caller.actor, caller.origin, change.into()).await?;
    }
    Ok(Json(describe(&api.directory(), id)?))
}

/// Handles [`op::DeleteOldServer`].
async fn delete(
    State(api): State<Api>,
    caller: Caller,
    PathParam(name): PathParam<String>,
) -> Result<Json<wire::OldServerInfo>, ApiError> {
    let (id, _) = find(&api.directory(), &name)?;
    let former = describe(&api.directory(), id)?;
    let change: Change = match id.owner() {
        Some(domain) => MigrationChange::RemoveOldServer(domain).into(),
        None => ServerChange::Delete(id).into(),
    };
    api.peers.change(caller.actor, caller.origin, change).await?;
    Ok(Json(former))
}
