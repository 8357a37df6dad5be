//! Connects test nodes over a real mesh, without a directory that lists them.

use crate::TestNode;
use estafette_mesh::{Authority, NodeKey, NodeName};
use estafette_node::{Network, NodeIdentity};
use estafette_raft::NodeId;
use std::path::Path;
use std::time::Duration;

/// Makes the data directory that of `node` in the cluster of `authority`.
pub fn write_identity(data: &Path, authority: &Authority, node: NodeId) {
    let key = NodeKey::create().unwrap();
    let public = key.public_key().unwrap();
    let certificate = authority.certify(NodeName(node.0), public, Duration::from_secs(3600)).unwrap();
    let ca = authority.certificate().to_vec();
    let key = estafette_directory::DataKey::default().seal(key.pkcs8());
    NodeIdentity::new(authority.cluster(), node, key, certificate, ca, Vec::new()).write(data).unwrap();
}

/// Gives every node the addresses of all, and waits until they are connected.
pub async fn connect_all(nodes: &[&TestNode]) {
    let addresses: Vec<(NodeId, String)> =
        nodes.iter().map(|node| (node.peers.id(), node.network.address().unwrap().to_string())).collect();
    nodes.iter().for_each(|node| node.network.set_nodes(addresses.clone()));
    let connect = async {
        for (node, (other, _)) in
            nodes.iter().flat_map(|node| addresses.iter().map(move |other| (node, other)))
        {
            while !node.peers.reaches(*other) {
                node.peers.format_of(*other).await;
            }
        }
    };
    tokio::time::timeout(Duration::from_secs(30), connect).await.unwrap();
}
