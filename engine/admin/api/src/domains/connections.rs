//! The handler for `/customers/{customer}/connections`, a customer's use of its shares (decision 143).
//!
//! Shares are not replicated, so every node is asked. The response names the nodes that did not respond.

use crate::http::extract::Authorized;
use crate::router::{Route, routes};
use crate::{Api, ApiError, Server};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_node::admission::{Claimant, ShareUse};
use estafette_node::{AsJson, Channel, PeerCall};
use estafette_types::CustomerId;
use std::sync::Arc;
use std::time::Duration;

/// Asks a node for a customer's use of its shares. The calling node has authorized the caller.
const CONNECTIONS: PeerCall<CustomerId, AsJson<wire::NodeConnections>> =
    PeerCall::new("connections", Channel::Entries, Duration::from_secs(2));

pub(crate) fn routes() -> Vec<Route> {
    routes![op::ShowCustomerConnections => show]
}

/// Handles [`op::ShowCustomerConnections`].
async fn show(
    State(api): State<Api>,
    Authorized(customer): Authorized<CustomerId>,
) -> Result<Json<wire::CustomerConnections>, ApiError> {
    let (responses, silent) = api.peers.call_all(CONNECTIONS, api.peers.members(), &customer).await;
    let nodes = responses.into_iter().map(|response| response.0).collect();
    let unreachable_nodes = silent.iter().map(|node| node.0).collect();
    Ok(Json(wire::CustomerConnections { nodes, unreachable_nodes }))
}

fn to_wire(ShareUse { used, share }: ShareUse) -> wire::PlanUsage {
    wire::PlanUsage::new(used as u64, Some(share as u64))
}

async fn describe(server: &Server, customer: CustomerId) -> wire::NodeConnections {
    let claimant = Claimant::of_customer(&server.directory(), customer);
    let outgoing = server.for_mail.shaper.use_by(claimant).await;
    wire::NodeConnections {
        node: server.peers.id().0,
        sessions: to_wire(server.auth.sessions().use_by(claimant)),
        https_connections: to_wire(server.https_logins.use_by(claimant)),
        http_connections: to_wire(server.http_logins.use_by(claimant)),
        outgoing_connections: to_wire(outgoing),
    }
}

/// Lets all nodes ask for the use of this node's shares.
pub(crate) fn serve(server: &Arc<Server>) {
    server.peers.serve(CONNECTIONS, server, |server, _, customer| async move {
        AsJson(describe(&server, customer).await)
    });
}
