//! Handlers for `/sessions`, the web sessions and the authenticated mail sessions of all nodes.
//!
//! Mail sessions are not replicated, so each request is sent to every node. A node applies the caller's
//! permissions before any other condition. The response names the nodes that did not respond.

use crate::http::caller::Caller;
use crate::http::extract::{PathParam, QueryParams};
use crate::http::paging::{Key, decode_cursor, encode_cursor, sort_key};
use crate::router::{Route, routes};
use crate::{Api, ApiError, Services};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_auth::{SessionInfo, Stage, WEB_LISTENER, WebSession};
use estafette_directory::{Directory, PAGE_MAX, Right};
use estafette_node::{AsJson, Channel, PeerCall};
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, DomainId, Network};
use std::sync::Arc;
use std::time::Duration;

/// Stands for the node in the [`Id`] of a web session. No node has this number.
const WEB: u64 = 0;
/// Lists or ends the mail sessions of a node. The calling node has authenticated the caller.
const SESSIONS: PeerCall<NodeRequest, NodeResponse> =
    PeerCall::new("sessions", Channel::Entries, Duration::from_secs(2));

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListSessions => list,
        op::EndSessions => end,
        op::EndSession => end_one,
    ]
}

/// A node, and the number of a session on it.
type Id = (u64, u64);

#[rustfmt::skip]
#[derive(Clone, Debug, Encode, Decode)]
struct NodeRequest {
    #[n(0)] caller: Caller,
    #[n(1)] conditions: Conditions,
    #[n(2)] action: Action,
}

#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Encode, Decode)]
struct Conditions {
    #[n(0)] account: Option<AccountId>,
    #[n(1)] domain: Option<DomainId>,
    #[n(2)] client: Option<Network>,
    #[n(3)] id: Option<Id>,
}

#[rustfmt::skip]
#[derive(Clone, Debug, Encode, Decode)]
#[cbor(flat)]
enum Action {
    #[n(0)] List(#[n(0)] Selection),
    /// `others` spares the caller's web session.
    #[n(1)] End { #[n(0)] others: bool },
}

#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Encode, Decode)]
#[cbor(index_only)]
enum Sort {
    #[n(0)] Id,
    #[n(1)] Username,
    #[n(2)] Address,
    #[n(3)] Listener,
    #[n(4)] Client,
    #[n(5)] Login,
    #[n(6)] Active,
}

const SORTS: [(&str, Sort); 7] = [
    ("id", Sort::Id),
    ("username", Sort::Username),
    ("address", Sort::Address),
    ("listener", Sort::Listener),
    ("client", Sort::Client),
    ("login", Sort::Login),
    ("active", Sort::Active),
];

/// The sort key of a session, and its ID.
type Position = (Key, Id);

/// A page of the list. Each node selects it from its sessions, and the asking node from theirs.
#[rustfmt::skip]
#[derive(Clone, Debug, Encode, Decode)]
struct Selection {
    /// In lower case.
    #[n(0)] search: String,
    #[n(1)] sort: Sort,
    #[n(2)] descending: bool,
    #[n(3)] after: Option<Position>,
    #[n(4)] limit: usize,
}

impl Selection {
    fn position(&self, session: &wire::Session) -> Position {
        let key: Key = match self.sort {
            Sort::Id => Key::Number(0),
            Sort::Username => session.username.as_str().into(),
            Sort::Address => session.address.as_ref().unwrap_or(&session.username).as_str().into(),
            Sort::Listener => session.listener.as_str().into(),
            Sort::Client => session.client.as_str().into(),
            Sort::Login => session.login_ms.into(),
            Sort::Active => session.active_ms.into(),
        };
        (key, parse_id("id", &session.id).unwrap_or_default())
    }

    /// Returns the page in order, and one more session if another page follows.
    fn take(&self, sessions: impl Iterator<Item = wire::Session>) -> Vec<wire::Session> {
        let compare = |a: &Position, b: &Position| if self.descending { b.cmp(a) } else { a.cmp(b) };
        let mut found: Vec<(Position, wire::Session)> = sessions
            .filter(|session| is_found(session, &self.search))
            .map(|session| (self.position(&session), session))
            .filter(|(position, _)| self.after.as_ref().is_none_or(|after| compare(position, after).is_gt()))
            .collect();
        found.sort_unstable_by(|(a, _), (b, _)| compare(a, b));
        found.into_iter().take(self.limit.saturating_add(1)).map(|(_, session)| session).collect()
    }
}

#[rustfmt::skip]
#[derive(Debug, Default, Encode, Decode)]
struct NodeResponse {
    #[n(0)] sessions: AsJson<Vec<wire::Session>>,
    #[n(1)] ended: u64,
}

fn parse_id(field: &'static str, text: &str) -> Result<Id, ApiError> {
    let parts = match text.strip_prefix("web.") {
        Some(number) => Some((WEB, number)),
        None => text.split_once(".s").and_then(|(node, number)| Some((node.parse().ok()?, number))),
    };
    let parsed = parts.and_then(|(node, number)| Some((node, u64::from_str_radix(number, 16).ok()?)));
    parsed.ok_or_else(|| {
        ApiError::invalid(field, "invalid-session-id", format!("'{text}' is not a session ID such as 1.s2f"))
    })
}

fn conditions(api: &Api, caller: Caller, query: &wire::EndSessionsQuery) -> Result<Conditions, ApiError> {
    let directory = api.directory();
    let account =
        query.account.as_deref().map(|name| caller.managed_account(&directory, name)).transpose()?;
    let domain = query
        .domain
        .as_deref()
        .map(|name| caller.domain_for(&directory, name, Right::Accounts))
        .transpose()?;
    let client = query.client.as_deref().map(Network::parse).transpose();
    Ok(Conditions {
        account,
        domain: domain.map(|domain| domain.id),
        client: client.map_err(|error| ApiError::invalid("client", "invalid-ip-address", error))?,
        id: None,
    })
}

fn to_wire(directory: &Directory, node: u64, session: &SessionInfo) -> wire::Session {
    let address =
        directory.account(session.account.id).and_then(|account| directory.primary_address(account));
    wire::Session {
        id: format!("{node}.{}", session.id),
        node: Some(node),
        username: session.account.username.to_string(),
        address: address.map(|address| address.to_string()),
        listener: session.listener.to_owned(),
        client: session.client.ip().to_canonical().to_string(),
        client_port: Some(session.client.port()),
        login_ms: session.login_ms,
        active_ms: session.active_ms,
        user_agent: None,
        via: None,
        current: false,
    }
}

fn web_to_wire(directory: &Directory, caller: Caller, session: &WebSession) -> Option<wire::Session> {
    let account = directory.account(session.account)?;
    let home = directory.account(session.home).filter(|home| home.id != account.id);
    Some(wire::Session {
        id: format!("web.{:x}", session.id),
        node: None,
        username: account.username.to_string(),
        address: directory.primary_address(account).map(|address| address.to_string()),
        listener: WEB_LISTENER.to_owned(),
        client: session.client.to_string(),
        client_port: None,
        login_ms: session.created_ms,
        active_ms: session.used_ms,
        user_agent: Some(session.user_agent.clone()),
        via: home.map(|home| home.username.to_string()),
        current: caller.session() == Some(session.id),
    })
}

fn is_found(session: &wire::Session, search: &str) -> bool {
    let mut texts =
        [&session.username, &session.client, &session.listener].into_iter().chain(&session.address);
    texts.any(|text| estafette_fold::contains(text, search))
}

/// Executes a request on the web sessions. A session that has switched to a linked account belongs
/// to both accounts, so that switching does not hide it.
async fn execute_web(api: &Api, request: &NodeRequest) -> Result<NodeResponse, ApiError> {
    let NodeRequest { caller, conditions, action } = request;
    let is_wanted = |session: &Arc<WebSession>| {
        let directory = api.directory();
        let is_visible = |id| {
            let domain = directory.account(id).and_then(|account| account.domain);
            caller.manages(&directory, id) && conditions.domain.is_none_or(|wanted| domain == Some(wanted))
        };
        conditions.id.is_none_or(|id| id == (WEB, session.id))
            && conditions.client.is_none_or(|network| network.contains(session.client))
            && (is_visible(session.account) || is_visible(session.home))
            && session.is_valid(&directory)
    };
    // Without a quorum the list shows the local replica, and ending a session fails below.
    drop(api.sign_ins.barrier().await);
    let mut found = api.sign_ins.list(conditions.account);
    found.retain(is_wanted);
    match action {
        Action::List(selection) => {
            found.retain(|session| session.stage == Stage::SignedIn);
            let directory = api.directory();
            let sessions = found.iter().filter_map(|session| web_to_wire(&directory, *caller, session));
            Ok(NodeResponse { sessions: AsJson(selection.take(sessions)), ended: 0 })
        }
        Action::End { others } => {
            let ids = found.iter().map(|session| session.id);
            let ids: Vec<u64> = ids.filter(|id| !(*others && caller.session() == Some(*id))).collect();
            api.sign_ins.end(&ids).await?;
            Ok(NodeResponse { sessions: AsJson::default(), ended: ids.len() as u64 })
        }
    }
}

/// Executes a request on the sessions of this node. It may examine all of them, so it blocks.
fn execute(services: &Services, NodeRequest { caller, conditions, action }: NodeRequest) -> NodeResponse {
    let node = services.peers.id().0;
    let registry = services.auth.sessions();
    let directory = services.peers.directory().read();
    let wanted = |session: &SessionInfo| {
        caller.manages(&directory, session.account.id)
            && conditions.domain.is_none_or(|domain| session.account.domain == Some(domain))
            && conditions.client.is_none_or(|network| network.contains(session.client.ip()))
            && conditions.id.is_none_or(|id| id == (node, session.id.0))
    };
    let Action::List(selection) = action else {
        return NodeResponse {
            sessions: AsJson::default(),
            ended: registry.end(conditions.account, wanted) as u64,
        };
    };
    let found = registry.list(conditions.account, wanted);
    // There can be many sessions, so changes of the directory may pass between them.
    drop(directory);
    let sessions = found.iter().map(|session| to_wire(&services.peers.directory().read(), node, session));
    let sessions = AsJson(selection.take(sessions));
    NodeResponse { sessions, ended: 0 }
}

/// Returns the combined responses in the order of the nodes, and the nodes that did not respond.
async fn broadcast(api: &Api, request: NodeRequest) -> Result<(NodeResponse, Vec<u64>), ApiError> {
    let mut nodes = api.peers.members();
    nodes.retain(|node| request.conditions.id.is_none_or(|(only, _)| only == node.0));
    let (responses, silent) = api.peers.call_all(SESSIONS, nodes, &request).await;
    let mut all = execute_web(api, &request).await?;
    for NodeResponse { sessions, ended } in responses {
        all.sessions.0.extend(sessions.0);
        all.ended += ended;
    }
    Ok((all, silent.iter().map(|node| node.0).collect()))
}

/// Handles [`op::ListSessions`].
async fn list(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::SessionQuery>,
) -> Result<Json<wire::SessionPage>, ApiError> {
    let wire::SessionQuery { account, domain, client, search, sort, order, after, limit } = params;
    let conditions =
        conditions(&api, caller, &wire::EndSessionsQuery { account, domain, client, others: false })?;
    let sort = sort_key(&SORTS, &wire::ListQuery { sort, ..wire::ListQuery::default() })?;
    // In the default order, the cursor is the ID of a session.
    let after: Option<Position> = match after {
        Some(id) if sort == Sort::Id => Some((Key::Number(0), parse_id("after", &id)?)),
        Some(cursor) => Some(decode_cursor(&cursor)?),
        None => None,
    };
    let limit = limit.unwrap_or(PAGE_MAX).clamp(1, PAGE_MAX);
    let search = search.unwrap_or_default().trim().to_lowercase();
    let selection = Selection { search, sort, descending: order == Some(wire::Order::Desc), after, limit };
    let action = Action::List(selection.clone());
    let (response, unreachable_nodes) = broadcast(&api, NodeRequest { caller, conditions, action }).await?;
    let mut items = selection.take(response.sessions.0.into_iter());
    let more = items.len() > limit;
    items.truncate(limit);
    let cursor = |last: &wire::Session| match sort {
        Sort::Id => last.id.clone(),
        _ => encode_cursor(&selection.position(last)),
    };
    let next = items.last().filter(|_| more).map(cursor);
    Ok(Json(wire::SessionPage { items, more, next, unreachable_nodes }))
}

async fn end_matching(
    api: &Api,
    caller: Caller,
    conditions: Conditions,
    others: bool,
) -> Result<wire::EndedSessions, ApiError> {
    let (NodeResponse { ended, .. }, unreachable_nodes) =
        broadcast(api, NodeRequest { caller, conditions, action: Action::End { others } }).await?;
    tracing::info!(
        by = caller.name(&api.directory()),
        ended,
        ?unreachable_nodes,
        "sessions ended on request"
    );
    Ok(wire::EndedSessions { ended, unreachable_nodes })
}

/// Ends the mail sessions of an account, and returns the nodes that did not respond.
pub(super) async fn end_mail_sessions(api: &Api, caller: Caller, account: AccountId) -> Vec<u64> {
    let conditions = Conditions { account: Some(account), ..Conditions::default() };
    let request = NodeRequest { caller, conditions, action: Action::End { others: false } };
    let (_, silent) = api.peers.call_all(SESSIONS, api.peers.members(), &request).await;
    silent.iter().map(|node| node.0).collect()
}

/// Handles [`op::EndSessions`].
async fn end(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::EndSessionsQuery>,
) -> Result<Json<wire::EndedSessions>, ApiError> {
    let conditions = conditions(&api, caller, &params)?;
    if conditions == Conditions::default() {
        return Err(ApiError::invalid(
            "account",
            "selection-required",
            "at least one of 'account', 'domain' and 'client' is required",
        ));
    }
    end_matching(&api, caller, conditions, params.others).await.map(Json)
}

/// Handles [`op::EndSession`].
async fn end_one(
    State(api): State<Api>,
    caller: Caller,
    PathParam(id): PathParam<String>,
) -> Result<Json<wire::EndedSessions>, ApiError> {
    let conditions = Conditions { id: Some(parse_id("id", &id)?), ..Conditions::default() };
    let result = end_matching(&api, caller, conditions, false).await?;
    if result.ended == 0 && result.unreachable_nodes.is_empty() {
        return Err(ApiError::UnknownSession);
    }
    Ok(Json(result))
}

/// Lets all nodes list and end the sessions of this node.
pub(crate) fn serve(services: &Arc<Services>) {
    services.peers.serve_blocking(SESSIONS, services, execute);
}
