//! Tests that unauthorized nodes are rejected and that both sides learn the reason.

use crate::world::{CLUSTER, HOUR, Node, cluster, identity, patient, soon};
use estafette_mesh::{Authority, Channel, ClusterId, Error};
use std::collections::BTreeMap;
use std::time::Duration;

/// Asserts that a call is not sent, and that the reason contains `expected`.
async fn not_sent(from: &Node, to: &Node, expected: &str) {
    let error = from.ask(to, Channel::Urgent, "echo").await.unwrap_err();
    assert!(matches!(&error, Error::NotSent { reason, .. } if reason.contains(expected)), "{error}");
    assert!(error.was_not_sent());
}

#[tokio::test]
async fn a_node_of_another_cluster_is_rejected() {
    let here = Authority::create(CLUSTER).unwrap();
    let there = Authority::create(ClusterId([0xd2; 16])).unwrap();
    let one = Node::start(&here, 1, patient()).await;
    let two = Node::start(&there, 2, patient()).await;
    one.knows(&[(&two, &two.address())]);
    two.knows(&[(&one, &one.address())]);
    let c1 = "c1".repeat(16);
    let d2 = "d2".repeat(16);
    not_sent(&one, &two, &format!("the certificate belongs to cluster {d2}, not to cluster {c1}")).await;
    not_sent(&two, &one, &format!("the certificate belongs to cluster {c1}, not to cluster {d2}")).await;
}

#[tokio::test]
async fn a_certificate_from_another_ca_is_rejected() {
    let here = Authority::create(CLUSTER).unwrap();
    let there = Authority::create(CLUSTER).unwrap();
    let one = Node::start(&here, 1, patient()).await;
    let two = Node::start(&there, 2, patient()).await;
    one.knows(&[(&two, &two.address())]);
    not_sent(&one, &two, "the certificate was issued by the CA of another cluster").await;
    // An identity cannot be built with the wrong CA, node or cluster either.
    let key = estafette_mesh::NodeKey::create().unwrap();
    let der = here.certify(one.name, key.public_key().unwrap(), HOUR).unwrap();
    let made = |cluster, node, authority: &Authority| {
        estafette_mesh::Identity::new(cluster, node, der.clone(), &key, authority.certificate().to_vec())
    };
    made(CLUSTER, one.name, &here).unwrap();
    made(CLUSTER, one.name, &there).unwrap_err();
    made(CLUSTER, two.name, &here).unwrap_err();
    made(ClusterId([0; 16]), one.name, &here).unwrap_err();
}

#[tokio::test]
async fn the_wrong_node_at_an_address_is_rejected() {
    let (_, nodes) = cluster(3, patient()).await;
    let [one, two, three] = &nodes[..] else { panic!() };
    one.knows(&[(two, &three.address())]);
    not_sent(one, two, "the certificate belongs to node 3, not to node 2").await;
}

#[tokio::test]
async fn a_removed_node_is_disconnected_and_refused() {
    let (_, nodes) = cluster(3, patient()).await;
    let [one, two, three] = &nodes[..] else { panic!() };
    three.ask(one, Channel::Urgent, "echo").await.unwrap();
    one.ask(three, Channel::Urgent, "echo").await.unwrap();
    one.knows(&[(two, &two.address())]);
    soon("the end of the connection", || {
        let links = &three.mesh.peers()[0].links;
        links[0].last_error.is_some()
    })
    .await;
    not_sent(three, one, "removed from the cluster").await;
    not_sent(one, three, "not a known peer").await;
    soon("the refusal", || {
        let peers = three.mesh.peers();
        let expected = "peer reported: node 3 was removed from the cluster, or is not yet known to this node";
        peers[0].links[0].last_error.as_deref() == Some(expected)
    })
    .await;
    // Other peers are unaffected, and the node can be added again.
    one.ask(two, Channel::Urgent, "echo").await.unwrap();
    one.knows(&[(two, &two.address()), (three, &three.address())]);
    three.ask_until(one, Channel::Urgent, Result::is_ok).await;
}

#[tokio::test]
async fn an_expired_certificate_is_replaced_without_a_restart() {
    let (authority, nodes) = cluster(1, patient()).await;
    let one = &nodes[0];
    let two = Node::start(&authority, 2, patient()).await;
    let short = identity(&authority, 2, Duration::from_secs(5)).unwrap();
    two.mesh.renew(short).unwrap();
    tokio::time::sleep(Duration::from_millis(6100)).await;
    one.knows(&[(&two, &two.address())]);
    two.knows(&[(one, &one.address())]);
    not_sent(one, &two, "the certificate has expired").await;
    not_sent(&two, one, "rejected this node's certificate as expired").await;
    two.mesh.renew(identity(&authority, 2, HOUR).unwrap()).unwrap();
    one.ask_until(&two, Channel::Urgent, Result::is_ok).await;
    two.ask_until(one, Channel::Urgent, Result::is_ok).await;
    assert!(two.mesh.renew(identity(&authority, 3, HOUR).unwrap()).is_err());
}

#[tokio::test]
async fn connections_stay_when_the_certificate_is_renewed() {
    let (authority, nodes) = cluster(2, patient()).await;
    let [one, two] = &nodes[..] else { panic!() };
    one.ask(two, Channel::Bulk, "echo").await.unwrap();
    let call = tokio::spawn(one.mesh.call(two.name, Channel::Bulk, vec!["never".into()]));
    for node in &nodes {
        node.mesh.renew(identity(&authority, node.name.0, HOUR).unwrap()).unwrap();
    }
    one.ask(two, Channel::Bulk, "echo").await.unwrap();
    one.ask(two, Channel::Urgent, "echo").await.unwrap();
    assert!(!call.is_finished());
}

#[tokio::test]
async fn the_peer_set_starts_empty_and_excludes_self() {
    let authority = Authority::create(CLUSTER).unwrap();
    let one = Node::start(&authority, 1, patient()).await;
    assert!(one.mesh.peers().is_empty());
    one.mesh.set_peers(BTreeMap::from([(one.name, one.address())]));
    assert!(one.mesh.peers().is_empty(), "a node is no peer of itself");
}
