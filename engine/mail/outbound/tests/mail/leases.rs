//! Two senders on one store act as two nodes that both believe they lead. Nothing is sent twice.

use crate::node::*;
use crate::relay::{Relay, Script};
use estafette_mailstore::Shards;
use estafette_outbound::{LeaseSettings, RelayTarget, RelayTls, Settings};
use estafette_queue::read;
use estafette_raft::{Error, Fault, FaultInjector, GroupClient, GroupId, NodeId, Timeouts};
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

fn text(name: &str) -> String {
    format!("Subject: {name}\r\n\r\nText\r\n")
}

fn leases(node: u64, lease_ms: u64) -> LeaseSettings {
    LeaseSettings { node: NodeId(node), lease: Duration::from_millis(lease_ms), always: true }
}

fn plain(relay: &Relay) -> Option<RelayTarget> {
    let mut target = target(relay.address, RelayTls::None);
    // Longer than any delay in these tests, so that only lease expiry ends an attempt.
    target.times.command = Duration::from_secs(30);
    Some(target)
}

/// Simulates a partitioned node: once set, all proposals are rejected.
#[derive(Default)]
struct Cut(AtomicBool);

impl FaultInjector for Cut {
    fn fault(&self) -> Option<Fault> {
        let cut = self.0.load(Ordering::Relaxed);
        cut.then_some(Fault::Rejected(Error::NotLeader { group: GroupId::shard(1), leader: None }))
    }

    fn before_read_barrier(&self) -> Pin<Box<dyn Future<Output = Result<(), Error>> + Send>> {
        Box::pin(async { Ok(()) })
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_senders_send_each_message_once() {
    let folder = tempfile::tempdir().unwrap();
    let node = Node::open(folder.path()).await;
    let relay = Relay::start(Script { slow_ms: 30, ..Script::default() }).await;
    let want: Vec<String> = (0..60).map(|number| text(&format!("{number:02}"))).collect();
    for body in &want[..30] {
        node.submit(&["x@example.net"], body).await;
    }
    let working = [1, 2].map(|id| node.work_with(plain(&relay), quick(), leases(id, 60_000)));
    for body in &want[30..] {
        node.submit(&["x@example.net"], body).await;
    }
    node.sent().await;
    assert_eq!(relay.bodies(), want);
    for working in working {
        working.stop().await;
    }
    node.close().await;
}

/// Entries leased by a dead node wait for the lease to expire. Other entries do not wait.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leases_of_a_dead_node_are_taken_over() {
    let folder = tempfile::tempdir().unwrap();
    let node = Node::open(folder.path()).await;
    let relay = Relay::start(Script { slow_data_ms: vec![60_000], ..Script::default() }).await;
    node.submit(&["x@example.net"], &text("leased")).await;
    let dying = node.work_with(plain(&relay), quick(), leases(1, 6_000));
    until("it is leased", || node.leases() == 1).await;
    until("it is being sent", || *relay.connections.lock() == 1).await;
    dying.kill();
    node.submit(&["x@example.net"], &text("free")).await;
    let working = node.work_with(plain(&relay), quick(), leases(2, 6_000));
    until("the other is sent", || relay.bodies() == [text("free")]).await;
    node.sent().await;
    assert_eq!(relay.bodies(), [text("free"), text("leased")]);
    working.stop().await;
    node.close().await;
}

/// A partitioned or paused node aborts a transaction when its lease expires.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn partitioned_node_aborts_after_lease_expiry() {
    let folder = tempfile::tempdir().unwrap();
    let node = Node::open(folder.path()).await;
    let relay = Relay::start(Script { slow_data_ms: vec![7_000], ..Script::default() }).await;
    let cut = Arc::new(Cut::default());
    let timeouts = Timeouts { leader: Duration::from_millis(100), ..Timeouts::default() };
    let shards = Shards::new(timeouts);
    for shard in SHARDS {
        let reach = GroupClient::new(node.shards.group(shard).unwrap(), timeouts);
        shards.put(shard, reach.with_faults(Arc::clone(&cut) as _));
    }
    node.submit(&["x@example.net"], &text("once")).await;
    let settings = Settings {
        hostname: "mx.example.org".into(),
        shaper: estafette_outbound::Shaper::new(&Default::default(), None).unwrap(),
        router: router(plain(&relay)),
        schedule: quick(),
        leases: leases(1, 4_000),
        observer: None,
        keyring: None,
    };
    let slow = node.work_by_way_of(&shards, settings);
    until("it is leased", || node.leases() == 1).await;
    until("it is being sent", || *relay.connections.lock() == 1).await;
    cut.0.store(true, Ordering::Relaxed);
    let other = node.work_with(plain(&relay), quick(), leases(2, 4_000));
    node.sent().await;
    assert_eq!(relay.bodies(), [text("once")]);
    // The slow server now replies 354, but the message must not be completed.
    tokio::time::sleep(Duration::from_secs(4)).await;
    assert_eq!(relay.bodies(), [text("once")]);
    assert_eq!(*relay.connections.lock(), 2);
    slow.kill();
    other.stop().await;
    node.close().await;
}

/// After a graceful shutdown, the next node need not wait for leases to expire.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn shutdown_releases_unused_leases() {
    let folder = tempfile::tempdir().unwrap();
    let node = Node::open(folder.path()).await;
    let relay = Relay::start(Script { slow_ms: 500, ..Script::default() }).await;
    let want: Vec<String> = (0..40).map(|number| text(&format!("{number:02}"))).collect();
    for body in &want {
        node.submit(&["x@example.net"], body).await;
    }
    // A single connection keeps most entries leased for several seconds.
    let narrow = plain(&relay).map(|target| RelayTarget { connections_max: 1, ..target });
    let first = node.work_with(narrow, quick(), leases(1, 600_000));
    until("they are leased", || node.leases() >= 30).await;
    first.stop().await;
    assert_eq!(node.leases(), 0);
    let second = node.work_with(plain(&relay), quick(), leases(2, 600_000));
    node.sent().await;
    let mut sent = relay.bodies();
    sent.sort_unstable();
    assert_eq!(sent, want);
    second.stop().await;
    node.close().await;
}

/// The lease is renewed during a delivery that outlasts it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lease_is_renewed_during_a_slow_delivery() {
    let folder = tempfile::tempdir().unwrap();
    let node = Node::open(folder.path()).await;
    let relay = Relay::start(Script { slow_data_ms: vec![7_000], ..Script::default() }).await;
    node.submit(&["x@example.net"], &text("long")).await;
    let slow = node.work_with(plain(&relay), quick(), leases(1, 4_500));
    until("it is being sent", || *relay.connections.lock() == 1).await;
    let other = node.work_with(plain(&relay), quick(), leases(2, 4_500));
    node.sent().await;
    assert_eq!((relay.bodies(), *relay.connections.lock()), (vec![text("long")], 1));
    slow.stop().await;
    other.stop().await;
    node.close().await;
}

impl Node {
    fn leases(&self) -> usize {
        let claimed = |shard| {
            let due = read::list(&self.store, shard, None, 100).unwrap();
            due.iter().filter(|(id, _)| read::lease(&self.store, shard, *id).unwrap().is_some()).count()
        };
        SHARDS.map(claimed).iter().sum()
    }
}

/// Measures throughput to a fast relay with and without leases, on a single node. Run it with
/// `cargo test --release -p estafette-outbound --test mail cost -- --ignored --nocapture`.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "a measurement"]
async fn cost_of_leases() {
    const MESSAGES: usize = 2_000;
    let folder = tempfile::tempdir().unwrap();
    let node = Node::open(folder.path()).await;
    for round in 0..6 {
        let relay = Relay::start(Script { offers: vec!["PIPELINING"], ..Script::default() }).await;
        for number in 0..MESSAGES {
            node.submit(&["x@example.net"], &text(&format!("{number:04}"))).await;
        }
        let entries = || SHARDS.map(|shard| node.shards.group(shard).unwrap().status().last.unwrap_or(0));
        let before = entries().iter().sum::<u64>();
        let since = std::time::Instant::now();
        let always = round % 2 == 1;
        let working = node.work_with(plain(&relay), quick(), LeaseSettings { always, ..leases(1, 60_000) });
        node.sent().await;
        let seconds = since.elapsed().as_secs_f64();
        let after = entries().iter().sum::<u64>();
        let rate = MESSAGES as f64 / seconds;
        println!("leases {always}: {rate:.0} messages/s, {} entries", after - before);
        assert_eq!(relay.bodies().len(), MESSAGES);
        working.stop().await;
    }
    node.close().await;
}
