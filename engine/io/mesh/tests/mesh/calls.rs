//! Tests of calls: routing, flow control, cancellation and size limits.

use crate::world::{Flow, Node, Wire, cluster, patient, soon, wired};
use bytes::Bytes;
use estafette_mesh::{Channel, Error, NodeName, Settings};
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::timeout;

#[tokio::test]
async fn every_node_calls_every_other_on_every_channel() {
    let (_, nodes) = cluster(3, patient()).await;
    for asking in &nodes {
        for asked in nodes.iter().filter(|node| node.name != asking.name) {
            for channel in Channel::ALL {
                let response = asking.ask(asked, channel, "who..").await.unwrap();
                assert_eq!(response, format!("{} on {channel:?}", asking.name));
                assert_eq!(asking.ask(asked, channel, "").await.unwrap(), "");
            }
        }
    }
    let peers = nodes[0].mesh.peers();
    assert_eq!(peers.iter().map(|peer| peer.node.0).collect::<Vec<_>>(), [2, 3]);
    for peer in &peers {
        assert_eq!(peer.inbound_channels, Channel::ALL);
        assert!(peer.links.iter().all(|link| link.connected_for.is_some() && link.last_error.is_none()));
    }
    soon("a pong", || {
        let peers = nodes[0].mesh.peers();
        peers.iter().flat_map(|peer| &peer.links).all(|link| link.round_trip.is_some())
    })
    .await;
}

#[tokio::test]
async fn calls_to_self_or_an_unknown_node_fail() {
    let (_, nodes) = cluster(2, patient()).await;
    for to in [1, 9] {
        let error = nodes[0].mesh.call(NodeName(to), Channel::Urgent, Vec::new()).await.unwrap_err();
        assert_eq!(error.to_string(), format!("request not sent to node {to}: not a known peer"));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ten_thousand_calls_and_a_large_transfer_complete() {
    let (_, nodes) = cluster(2, patient()).await;
    let [one, two] = &nodes[..] else { panic!() };
    let mut calls = JoinSet::new();
    for part in 0..64u8 {
        let large = Bytes::from(vec![part; 1 << 20]);
        let call = one.mesh.call(two.name, Channel::Bulk, vec![large.clone()]);
        calls.spawn(async move { assert_eq!(call.await.unwrap(), large) });
    }
    for number in 0..10_000u32 {
        let channel = if number % 2 == 0 { Channel::Urgent } else { Channel::Entries };
        let call = one.mesh.call(two.name, channel, vec![number.to_string().into(), "!".into()]);
        calls.spawn(async move { assert_eq!(call.await.unwrap(), format!("{number}!")) });
    }
    while let Some(done) = calls.join_next().await {
        done.unwrap();
    }
    assert_eq!(two.answering.served.load(Ordering::SeqCst), 10_064);
    let peers = one.mesh.peers();
    assert!(peers[0].links.iter().all(|link| link.in_flight == 0), "{peers:?}");
}

#[tokio::test]
async fn a_request_on_a_slow_link_outlasts_the_timeout() {
    let mut settings = patient();
    settings.entries.call_timeout_ms = 8_000;
    let (nodes, wire) = wired(settings).await;
    let [one, two] = &nodes[..] else { panic!() };
    wire.set(Flow::Slow);
    // The wire needs at least ten seconds for this.
    let request = vec!["who..".into(), vec![0; 31 << 20].into()];
    one.mesh.call(two.name, Channel::Entries, request).await.unwrap();
}

fn narrow() -> Settings {
    let mut settings = patient();
    settings.entries.requests_max = 4;
    settings.entries.in_flight_max_bytes = 1000;
    settings.entries.frame_max_bytes = 2 << 20;
    settings
}

#[tokio::test]
async fn calls_beyond_the_in_flight_limit_wait_and_time_out() {
    let mut settings = narrow();
    settings.entries.call_timeout_ms = 4_000;
    let (_, nodes) = cluster(2, settings).await;
    let [one, two] = &nodes[..] else { panic!() };
    let mut calls = JoinSet::new();
    for _ in 0..10 {
        calls.spawn(one.mesh.call(two.name, Channel::Entries, vec!["never".into()]));
    }
    let mut unsent = 0;
    let mut unanswered = 0;
    while let Some(done) = calls.join_next().await {
        match done.unwrap().unwrap_err() {
            Error::NotSent { reason, .. } if &*reason == "too many requests in flight" => unsent += 1,
            Error::NoResponse { reason, .. } if &*reason == "request timed out" => unanswered += 1,
            other => panic!("{other}"),
        }
    }
    // A call may acquire permits just before its deadline, when earlier calls time out.
    assert!(unanswered >= 4 && unanswered + unsent == 10, "{unanswered} {unsent}");
    assert_eq!(two.answering.most.load(Ordering::SeqCst), 4);
    assert!(two.answering.served.load(Ordering::SeqCst) <= unanswered, "what was not sent was not served");
    // Both sides have released all permits.
    soon("the end of the work", || two.answering.in_flight.load(Ordering::SeqCst) == 0).await;
    assert_eq!(one.ask(two, Channel::Entries, "echo").await.unwrap(), "echo");
}

#[tokio::test]
async fn a_dropped_call_is_cancelled_on_the_peer() {
    let (_, nodes) = cluster(2, narrow()).await;
    let [one, two] = &nodes[..] else { panic!() };
    let in_flight = || two.answering.in_flight.load(Ordering::SeqCst);
    for _ in 0..20 {
        let call = one.mesh.call(two.name, Channel::Entries, vec!["never".into()]);
        assert!(timeout(Duration::from_millis(20), call).await.is_err());
    }
    soon("the end of the work", || in_flight() == 0).await;
    assert_eq!(one.ask(two, Channel::Entries, "echo").await.unwrap(), "echo");
    assert_eq!(one.mesh.peers()[0].links[1].in_flight, 0);
}

#[tokio::test]
async fn a_request_may_exceed_the_in_flight_limit_but_not_the_frame_limit() {
    let (_, nodes) = cluster(2, narrow()).await;
    let [one, two] = &nodes[..] else { panic!() };
    let body = Bytes::from(vec![1; 2 << 20]);
    let response = one.mesh.call(two.name, Channel::Entries, vec![body.clone()]).await;
    assert_eq!(response.unwrap(), body);
    let error = one.mesh.call(two.name, Channel::Entries, vec![body, "x".into()]).await.unwrap_err();
    assert_eq!(error, Error::TooLarge { bytes: (2 << 20) + 1, limit: 2 << 20 });
}

#[tokio::test]
async fn a_failed_response_reports_its_reason() {
    let (_, nodes) = cluster(2, narrow()).await;
    let [one, two] = &nodes[..] else { panic!() };
    for (text, expected) in [("large", "exceeds the frame size limit"), ("panic", "handler panicked")] {
        let error = one.ask(two, Channel::Entries, text).await.unwrap_err();
        assert!(matches!(&error, Error::NoResponse { reason, .. } if reason.contains(expected)), "{error}");
    }
    assert_eq!(one.ask(two, Channel::Entries, "echo").await.unwrap(), "echo");
}

#[tokio::test]
async fn both_sides_use_the_lower_limit() {
    let (authority, mut nodes) = cluster(1, patient()).await;
    let one = nodes.remove(0);
    let two = Node::start(&authority, 2, narrow()).await;
    let wire = Wire::to(two.address()).await;
    one.knows(&[(&two, &wire.address)]);
    two.knows(&[(&one, &one.address())]);
    let mut calls = JoinSet::new();
    for _ in 0..10 {
        calls.spawn(one.mesh.call(two.name, Channel::Entries, vec!["never".into()]));
    }
    soon("four requests", || two.answering.in_flight.load(Ordering::SeqCst) == 4).await;
    tokio::time::sleep(Duration::from_millis(50)).await;
    assert_eq!(two.answering.in_flight.load(Ordering::SeqCst), 4);
    assert_eq!(one.mesh.peers()[0].links[1].in_flight, 4);
}
