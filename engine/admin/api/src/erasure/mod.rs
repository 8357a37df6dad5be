//! Handlers for `/erasures`. A request only commits the first step, and [`estafette_erasure`]
//! does the rest.

use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{JsonBody, PathParam, QueryParams, confirm};
use crate::http::paging::ShortList;
use crate::router::{Route, routes};
use crate::{Api, ApiError, ClusterApi};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{
    Change, CustomerRefusal, Erasure, ErasureStep, Identities, Identity, Owner, Refusal, Reply, StoreRows,
};
use estafette_raft::{GroupId, NodeId};

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::BeginErasure => begin,
        op::ListErasures => list,
        op::ShowErasure => show,
        op::ShowErasureRemains => remains,
    ]
}

const ERASURES: ShortList<(String, u64)> = ShortList {
    id: |(id, _)| id.as_str().into(),
    text: |(id, _)| id.clone(),
    sorts: &[("requested", |(_, requested_ms)| (*requested_ms).into())],
    order: wire::Order::Desc,
};

fn find(api: &Api, id: &str) -> Result<Erasure, ApiError> {
    let found = api.directory().erasures().find(|one| Erasure::id_of(one.subject) == id).cloned();
    Ok(found.ok_or_else(|| Coded::new(StatusCode::NOT_FOUND, "unknown-erasure", "no erasure has this ID"))?)
}

fn describe(api: &Api, erasure: &Erasure) -> wire::Erasure {
    let mut groups = api.directory().uncleared_groups(erasure);
    groups.extend(erasure.cleared_ms.is_none().then_some(GroupId::CONTROL));
    let mut nodes = api.peers.members();
    nodes.retain(|node| erasure.finished_ms.is_none() && !erasure.wiped_nodes.contains(node));
    wire::Erasure {
        id: Erasure::id_of(erasure.subject),
        accounts: erasure.accounts().count() as u64,
        requested_ms: erasure.requested_ms,
        finished_ms: erasure.finished_ms,
        pending_groups: groups.iter().map(ToString::to_string).collect(),
        pending_nodes: nodes.iter().map(|node| node.0).collect(),
        unreachable_nodes: nodes
            .iter()
            .filter(|node| !api.peers.reaches(**node))
            .map(|node| node.0)
            .collect(),
        problems: Vec::new(),
    }
}

/// Finds the accounts or the customers that have a name, or had it when they were deleted. This blocks.
fn holders(api: &Api, name: &str, is_account: bool) -> Result<Vec<Identity>, ApiError> {
    let lower = name.to_lowercase();
    let is_named = |one: &Identity| {
        matches!((one.owner, is_account), (Owner::Account(_), true) | (Owner::Customer(_), false))
            && one.names.contains(&lower)
    };
    let stored = Identities::read(&StoreRows(api.mail.store()), is_named)?;
    let directory = api.directory();
    let deleted =
        directory.deleted_accounts().filter_map(|one| directory.identity(Owner::Account(one.account.id)));
    let mut found: Vec<_> = stored.purged(&directory).into_iter().chain(deleted).filter(is_named).collect();
    let live = match (is_account, estafette_types::Address::parse(name)) {
        (true, Ok(address)) => directory.account_at(&address).map(|account| Owner::Account(account.id)),
        (true, Err(_)) => directory.login(name).map(|login| Owner::Account(login.account.id)),
        (false, _) => directory.customer_named(name).map(|customer| Owner::Customer(customer.id)),
    };
    found.extend(live.and_then(|owner| directory.identity(owner)));
    Ok(found)
}

fn ambiguous(api: &Api, name: &str, found: &[Identity]) -> ApiError {
    let directory = api.directory();
    let shown = found.iter().map(|one| {
        let state = match (directory.identity(one.owner), one.owner) {
            (None, _) => "purged",
            (_, Owner::Account(id)) if directory.account(id).is_none() => "deleted",
            _ => "in use",
        };
        format!("{} ({}, {state})", Erasure::id_of(one.owner), one.names.first().map_or("", String::as_str))
    });
    let message =
        format!("{name} has had several holders; choose an ID: {}", Vec::from_iter(shown).join(", "));
    Coded::new(StatusCode::CONFLICT, "ambiguous-name", message).into()
}

/// Handles [`op::BeginErasure`].
async fn begin(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::NewErasure>,
) -> Result<Json<wire::Erasure>, ApiError> {
    let is_account = input.account.is_some();
    let name = input.account.xor(input.customer);
    let name = name.ok_or_else(|| ApiError::field("account", "name either an account or a customer"))?;
    confirm(&wire::ConfirmQuery { confirm: input.confirm }, &name)?;
    let reader = api.clone();
    let wanted = name.clone();
    let mut found = tokio::task::spawn_blocking(move || holders(&reader, &wanted, is_account)).await??;
    found.retain(|one| input.id.as_ref().is_none_or(|id| *id == Erasure::id_of(one.owner)));
    let subject = match found.as_slice() {
        [one] => one,
        [] if is_account => return Err(Refusal::UnknownAccount.into()),
        [] => return Err(Refusal::Customer(CustomerRefusal::Unknown).into()),
        several => return Err(ambiguous(&api, &name, several)),
    };
    let change = Change::Erasure(subject.owner, ErasureStep::Begin(subject.created_ms));
    if let Reply::Removed(removed) = api.peers.change(caller.actor, caller.origin, change).await? {
        crate::accounts::purge::mailboxes(&api.mail, removed).await;
    }
    Ok(Json(describe(&api, &find(&api, &Erasure::id_of(subject.owner))?)))
}

/// Handles [`op::ListErasures`].
async fn list(
    State(api): State<Api>,
    QueryParams(params): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::Erasure>>, ApiError> {
    let all: Vec<_> =
        api.directory().erasures().map(|one| (Erasure::id_of(one.subject), one.requested_ms)).collect();
    let wire::Page { items, more, next, total } = ERASURES.page(all, &params)?;
    let items = items.iter().filter_map(|(id, _)| Some(describe(&api, &find(&api, id).ok()?))).collect();
    Ok(Json(wire::Page { items, more, next, total }))
}

/// Handles [`op::ShowErasure`].
async fn show(
    State(api): State<Api>,
    PathParam(id): PathParam<String>,
) -> Result<Json<wire::Erasure>, ApiError> {
    let shown = describe(&api, &find(&api, &id)?);
    let nodes: Vec<_> =
        shown.pending_nodes.iter().copied().map(NodeId).filter(|node| api.peers.reaches(*node)).collect();
    let (problems, _) = api.peers.call_all(estafette_erasure::PROBLEMS, nodes, &()).await;
    Ok(Json(wire::Erasure { problems: problems.concat(), ..shown }))
}

/// Handles [`op::ShowErasureRemains`].
async fn remains(
    State(api): State<ClusterApi>,
    PathParam(id): PathParam<String>,
) -> Result<Json<wire::ErasureRemains>, ApiError> {
    let erasure = find(&api, &id)?;
    Ok(Json(api.group.backups.erasure_remains(&erasure).await.map_err(crate::cluster::backups::failure)?))
}
