//! Authenticated sessions and blocked logins: `/sessions` and `/login-blocks`.

use crate::PlanUsage;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// Selects a page of sessions. All given conditions must hold.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct SessionQuery {
    /// The username or an address of an account.
    pub account: Option<String>,
    /// The name of a domain.
    pub domain: Option<String>,
    /// The client's IP address, or a network such as `192.0.2.0/24`.
    pub client: Option<String>,
    /// A part of the username, the address, the client's address or the listener.
    pub search: Option<String>,
    /// `id` (the default), `username`, `address`, `listener`, `client`, `login` or `active`.
    pub sort: Option<String>,
    /// The direction of the sort.
    #[param(inline)]
    pub order: Option<crate::Order>,
    /// The `next` of the previous page, which must have had the same `sort` and `order`.
    pub after: Option<String>,
    /// The maximum number of entries. The default and upper bound is 1,000.
    pub limit: Option<usize>,
}

/// Selects the sessions to end. At least one condition is required, and all given ones must hold.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct EndSessionsQuery {
    /// The username or an address of an account.
    pub account: Option<String>,
    /// The name of a domain.
    pub domain: Option<String>,
    /// The client's IP address, or a network such as `192.0.2.0/24`.
    pub client: Option<String>,
    /// Spares the web session that makes the request.
    pub others: bool,
}

/// An authenticated web, IMAP, POP3, ManageSieve or submission session.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Session {
    /// The node, a dot, and the session's ID in that node's log, such as `2.s1f`. The ID of a web
    /// session begins with `web.`.
    pub id: String,
    /// The node that holds the client's connection; absent for a web session.
    pub node: Option<u64>,
    /// The username of the account.
    pub username: String,
    /// The primary address of the account, if it has one.
    pub address: Option<String>,
    /// The name of the listener, such as `imaps`, or `web`.
    pub listener: String,
    /// The client's IP address.
    pub client: String,
    /// The client's TCP port; absent for a web session.
    pub client_port: Option<u16>,
    /// The time of the login, in milliseconds since the Unix epoch.
    pub login_ms: u64,
    /// When the client was last active, in milliseconds since the Unix epoch. For a web session it
    /// lags by up to five minutes.
    pub active_ms: u64,
    /// The start of the browser's `User-Agent` header.
    pub user_agent: Option<String>,
    /// The username with which the user signed in, if it differs: a switch to a linked account.
    pub via: Option<String>,
    /// Whether this is the web session that makes the request.
    pub current: bool,
}

/// One page of the sessions of all nodes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SessionPage {
    /// The entries of this page, web sessions first, and then by node and time of connection.
    pub items: Vec<Session>,
    /// Whether further pages follow.
    pub more: bool,
    /// The value of `after` for the next page, if there is one.
    pub next: Option<String>,
    /// The nodes that did not respond, and whose sessions are therefore missing.
    pub unreachable_nodes: Vec<u64>,
}

/// The result of ending sessions.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct EndedSessions {
    /// The number of sessions that were ended.
    pub ended: u64,
    /// The nodes that did not respond. Their sessions may still be open.
    pub unreachable_nodes: Vec<u64>,
}

/// A customer's present use of its shares of sessions and connections.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct CustomerConnections {
    /// The use on each node that has responded. Every node has shares of its own.
    pub nodes: Vec<NodeConnections>,
    /// The nodes that did not respond, or that run version 0.1.
    pub unreachable_nodes: Vec<u64>,
}

/// A customer's use of its shares on one node. The only customer of a server may use all of each pool.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct NodeConnections {
    /// The number of the node.
    pub node: u64,
    /// The sessions of IMAP, POP3, ManageSieve and submission that have a login.
    pub sessions: PlanUsage,
    /// The connections with a login on the `https` listener.
    pub https_connections: PlanUsage,
    /// The connections with a login on the `http` listener.
    pub http_connections: PlanUsage,
    /// The running deliveries to other servers, apart from those through a relay host.
    pub outgoing_connections: PlanUsage,
}

/// Selects login blocks. Lifting them requires at least one condition.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct LoginBlockQuery {
    /// The username or an address of an account.
    pub account: Option<String>,
    /// The client's IP address. An IPv6 address stands for its /64.
    pub client: Option<String>,
}

/// The logins that a block rejects.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum LoginBlockScope {
    /// All logins from one client address.
    Client,
    /// The logins to one account from addresses that it has not logged in from before.
    Account,
    /// The logins to one account from one client address.
    ClientAndAccount,
    /// Like `account`, but only the logins from one IPv6 /48.
    SiteAndAccount,
}

/// A block after too many failed logins.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct LoginBlock {
    /// The logins that are rejected.
    pub scope: LoginBlockScope,
    /// The IPv4 address, or the first address of the IPv6 /64. For the scope `site-and-account`,
    /// the /48 in CIDR notation. Absent for the scope `account`.
    pub client: Option<String>,
    /// The username. Absent for the scope `client`, and for a login name that does not exist.
    pub account: Option<String>,
    /// The failed logins that currently count towards the block.
    pub failures: u32,
}

/// The result of lifting login blocks.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct LiftedBlocks {
    /// The number of blocks that have ended.
    pub lifted: usize,
}
