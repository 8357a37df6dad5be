//! Tests with peers that are down, disconnect, hang or restart.

use crate::world::{Flow, GOODBYE_MS, NOT_WAITED, Node, cluster, patient, soon, wired};
use estafette_mesh::{Channel, Error, Settings};
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::{Instant, timeout};

#[tokio::test]
async fn calls_to_a_down_node_fail_immediately() {
    let (authority, nodes) = cluster(1, patient()).await;
    let one = &nodes[0];
    let two = Node::start(&authority, 2, patient()).await;
    let address = two.address();
    one.knows(&[(&two, &address)]);
    two.mesh.shutdown().await;
    let began = Instant::now();
    for _ in 0..100 {
        let error = one.ask(&two, Channel::Entries, "echo").await.unwrap_err();
        assert!(matches!(error, Error::NotSent { .. }), "{error}");
        assert!(began.elapsed() < Duration::from_secs(10), "all together take less than one timeout");
    }
    // The listener comes back at the same address.
    let two = Node::at(&authority, 2, patient(), &address).await;
    two.knows(&[(one, &one.address())]);
    one.ask_until(&two, Channel::Entries, Result::is_ok).await;
}

#[tokio::test]
async fn a_disconnect_during_a_call_yields_no_response() {
    let (nodes, _wire) = wired(patient()).await;
    let [one, two] = &nodes[..] else { panic!() };
    let call = tokio::spawn(one.mesh.call(two.name, Channel::Bulk, vec!["never".into()]));
    soon("the request", || two.answering.in_flight.load(Ordering::SeqCst) == 1).await;
    _wire.set(Flow::Cut);
    let error = call.await.unwrap().unwrap_err();
    assert!(matches!(error, Error::NoResponse { .. }), "{error}");
    // The handler of an abandoned request is aborted.
    soon("the end of the work", || two.answering.in_flight.load(Ordering::SeqCst) == 0).await;
    _wire.set(Flow::Open);
    one.ask_until(two, Channel::Bulk, Result::is_ok).await;
}

#[tokio::test]
async fn a_hung_peer_is_detected() {
    let mut settings = patient();
    settings.bulk.silent_max_ms = 500;
    settings.bulk.keepalive_ms = 100;
    let (nodes, wire) = wired(settings).await;
    let [one, two] = &nodes[..] else { panic!() };
    one.ask(two, Channel::Bulk, "echo").await.unwrap();
    let waits = tokio::spawn(one.mesh.call(two.name, Channel::Bulk, vec!["never".into()]));
    soon("the request", || two.answering.in_flight.load(Ordering::SeqCst) == 1).await;
    wire.set(Flow::Held);
    // Writes that the kernel buffers must not count as activity of the peer.
    let mut writes = Vec::new();
    for _ in 0..8 {
        let large = vec![0; 4 << 20].into();
        writes.push(tokio::spawn(one.mesh.call(two.name, Channel::Bulk, vec![large])));
    }
    let ended = timeout(Duration::from_secs(8), waits).await.unwrap().unwrap().unwrap_err();
    assert!(
        matches!(&ended, Error::NoResponse { reason, .. } if reason.contains("keepalive timeout")),
        "{ended}"
    );
    for write in writes {
        write.await.unwrap().unwrap_err();
    }
    soon("the other side's notice", || two.answering.in_flight.load(Ordering::SeqCst) == 0).await;
    wire.set(Flow::Open);
    one.ask_until(two, Channel::Bulk, Result::is_ok).await;
}

#[tokio::test]
async fn a_slow_handler_causes_no_keepalive_timeout() {
    let mut settings = patient();
    settings.urgent.silent_max_ms = 200;
    settings.urgent.keepalive_ms = 50;
    settings.urgent.call_timeout_ms = 700;
    let (nodes, _wire) = wired(settings).await;
    // Connect first, so that the connection time is not measured.
    nodes[0].ask_until(&nodes[1], Channel::Urgent, Result::is_ok).await;
    let error = nodes[0].ask(&nodes[1], Channel::Urgent, "never").await.unwrap_err();
    assert!(
        matches!(&error, Error::NoResponse { reason, .. } if &**reason == "request timed out"),
        "{error}"
    );
    assert!(nodes[0].mesh.peers()[0].links[0].connected_for.unwrap() > Duration::from_millis(600));
}

#[tokio::test]
async fn a_local_stall_causes_no_keepalive_timeout() {
    let mut settings = patient();
    settings.urgent.silent_max_ms = 200;
    settings.urgent.keepalive_ms = 50;
    let (nodes, _wire) = wired(settings).await;
    nodes[0].ask(&nodes[1], Channel::Urgent, "echo").await.unwrap();
    // This blocks the test's only thread, and so both nodes.
    std::thread::sleep(Duration::from_millis(500));
    tokio::time::sleep(Duration::from_millis(200)).await;
    assert!(nodes[0].mesh.peers()[0].links[0].connected_for.unwrap() > Duration::from_millis(600));
    assert!(nodes[1].mesh.peers()[0].inbound_channels.contains(&Channel::Urgent));
}

#[tokio::test]
async fn unsent_and_unanswered_requests_fail_differently() {
    let mut settings = patient();
    settings.bulk.silent_max_ms = 600;
    settings.bulk.keepalive_ms = 100;
    let (nodes, wire) = wired(settings).await;
    let [one, two] = &nodes[..] else { panic!() };
    one.ask(two, Channel::Bulk, "echo").await.unwrap();
    wire.set(Flow::Held);
    // The first request fills the socket buffer, so the second is never sent.
    let large = tokio::spawn(one.mesh.call(two.name, Channel::Bulk, vec![vec![0; 30 << 20].into()]));
    tokio::time::sleep(Duration::from_millis(200)).await;
    let behind = tokio::spawn(one.mesh.call(two.name, Channel::Bulk, vec!["echo".into()]));
    assert!(matches!(large.await.unwrap().unwrap_err(), Error::NoResponse { .. }));
    assert!(matches!(behind.await.unwrap().unwrap_err(), Error::NotSent { .. }));
}

#[tokio::test]
async fn shutdown_notifies_peers_and_closes_all_connections() {
    let (_, nodes) = cluster(2, Settings { goodbye_ms: GOODBYE_MS, ..patient() }).await;
    let [one, two] = &nodes[..] else { panic!() };
    one.ask(two, Channel::Urgent, "echo").await.unwrap();
    two.ask(one, Channel::Urgent, "echo").await.unwrap();
    assert!(two.mesh.is_connected(one.name));
    let began = Instant::now();
    two.mesh.shutdown().await;
    assert!(began.elapsed() < NOT_WAITED, "nobody had to be waited for");
    soon("the end of all links", || !one.mesh.is_connected(two.name)).await;
    two.mesh.shutdown().await;
    assert!(matches!(two.ask(one, Channel::Urgent, "echo").await, Err(Error::NotSent { .. })));
    let expected = "peer reported: the node is shutting down";
    soon("the goodbye", || one.mesh.peers()[0].links[0].last_error.is_some()).await;
    let status = one.mesh.peers();
    let error = status[0].links[0].last_error.as_deref().unwrap();
    assert!(error == expected || error.contains("refused"), "{error}");
}

#[tokio::test]
async fn a_dropped_mesh_releases_its_port() {
    let (authority, mut nodes) = cluster(2, patient()).await;
    nodes[0].ask(&nodes[1], Channel::Urgent, "echo").await.unwrap();
    let two = nodes.remove(1);
    let address = two.address();
    drop(two);
    soon("the port", || std::net::TcpListener::bind(&address).is_ok()).await;
    let two = Node::at(&authority, 2, patient(), &address).await;
    two.knows(&[(&nodes[0], &nodes[0].address())]);
    nodes[0].ask_until(&two, Channel::Urgent, Result::is_ok).await;
}
