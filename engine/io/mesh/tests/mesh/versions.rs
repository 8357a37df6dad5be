//! Tests of version negotiation, as during a rolling upgrade.

use crate::world::{CLUSTER, Node, patient, soon};
use estafette_mesh::hello::Versions;
use estafette_mesh::{Authority, Channel, NodeName, Settings};
use std::collections::BTreeMap;

async fn speaking(authority: &Authority, node: u64, lowest: u16, highest: u16) -> Node {
    let versions = Versions { lowest, highest };
    Node::start(authority, node, Settings { versions, ..patient() }).await
}

/// Returns the negotiated version as the client reports it.
fn agreed(from: &Node, to: &Node) -> Option<u16> {
    let peers = from.mesh.peers();
    let peer = peers.iter().find(|peer| peer.node == to.name)?;
    peer.links.iter().find(|link| link.channel == Channel::Urgent)?.version
}

#[tokio::test]
async fn peers_negotiate_the_highest_common_version() {
    let authority = Authority::create(CLUSTER).unwrap();
    let nodes = [
        speaking(&authority, 1, 1, 1).await,
        speaking(&authority, 2, 1, 2).await,
        speaking(&authority, 3, 2, 3).await,
    ];
    let peers: BTreeMap<NodeName, String> = nodes.iter().map(|n| (n.name, n.address())).collect();
    nodes.iter().for_each(|node| node.mesh.set_peers(peers.clone()));
    let [one, two, three] = &nodes;
    for (from, to, version) in [(one, two, 1), (two, one, 1), (two, three, 2), (three, two, 2)] {
        assert_eq!(from.ask(to, Channel::Urgent, "who..").await.unwrap(), format!("{} on Urgent", from.name));
        assert_eq!(agreed(from, to), Some(version));
        let (response, stream) = from.stream(to, "echo").await.unwrap();
        assert_eq!(response, format!("hello {}", from.name));
        drop(stream);
    }
    // Nodes 1 and 3 have no common version. Both report that, and both still reach node 2.
    for (from, to) in [(one, three), (three, one)] {
        let error = from.ask(to, Channel::Urgent, "echo").await.unwrap_err();
        assert!(error.to_string().contains("no common protocol version"), "{error}");
        assert_eq!(agreed(from, to), None);
    }
    one.ask(two, Channel::Bulk, "echo").await.unwrap();
    three.ask(two, Channel::Bulk, "echo").await.unwrap();
}

#[tokio::test]
async fn an_upgraded_node_renegotiates_the_version() {
    let authority = Authority::create(CLUSTER).unwrap();
    let one = speaking(&authority, 1, 1, 2).await;
    let old = speaking(&authority, 2, 1, 1).await;
    let address = old.address();
    one.knows(&[(&old, &address)]);
    old.knows(&[(&one, &one.address())]);
    one.ask(&old, Channel::Urgent, "echo").await.unwrap();
    assert_eq!(agreed(&one, &old), Some(1));
    drop(old);
    soon("the end of the connection", || one.mesh.peers()[0].links[0].last_error.is_some()).await;
    let versions = Versions { lowest: 1, highest: 2 };
    let new = Node::at(&authority, 2, Settings { versions, ..patient() }, &address).await;
    new.knows(&[(&one, &one.address())]);
    one.ask_until(&new, Channel::Urgent, Result::is_ok).await;
    assert_eq!(agreed(&one, &new), Some(2));
}
