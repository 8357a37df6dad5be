//! Lost responses from the leader: a retried proposal delivers the message once.

use crate::node::*;
use estafette_delivery::Outcome;
use estafette_raft::{Error, Fault, FaultInjector, GroupClient, GroupId, Timeouts};
use parking_lot::Mutex;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The numbers of upcoming proposals that lose their response or are rejected.
#[derive(Default)]
struct LossyLink {
    lost: Mutex<u32>,
    refused: Mutex<u32>,
}

fn one_of(left: &Mutex<u32>) -> bool {
    let mut left = left.lock();
    let some = *left > 0;
    *left = left.saturating_sub(1);
    some
}

impl FaultInjector for LossyLink {
    fn fault(&self) -> Option<Fault> {
        let group = GroupId::shard(1);
        if one_of(&self.lost) {
            return Some(Fault::ResponseLost(Error::Interrupted { group }));
        }
        one_of(&self.refused).then_some(Fault::Rejected(Error::NotLeader { group, leader: None }))
    }

    fn before_read_barrier(&self) -> Pin<Box<dyn Future<Output = Result<(), Error>> + Send>> {
        Box::pin(async { Ok(()) })
    }
}

impl Node {
    /// Installs the fault injector for all shards.
    fn inject_faults(&self) -> Arc<LossyLink> {
        let way = Arc::new(LossyLink::default());
        let timeouts = Timeouts {
            leader: Duration::from_secs(2),
            outcome: Duration::from_secs(4),
            ..Timeouts::default()
        };
        for shard in SHARDS {
            let reach = GroupClient::new(self.shards.group(shard).unwrap(), timeouts);
            self.shards.put(shard, reach.with_faults(Arc::clone(&way) as _));
        }
        way
    }
}

const BODY: &str = "Subject: x\r\n\r\nonce\r\n";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn retried_proposal_delivers_once() {
    let folder = tempfile::tempdir().unwrap();
    let node = Node::open(folder.path()).await;
    let way = node.inject_faults();
    for to in [&["a@example.org"][..], &["x@example.net"], &["b@example.org", "both@example.org"]] {
        *way.lost.lock() = 3;
        *way.refused.lock() = 2;
        assert!(all_done(&node.submit(to, BODY).await));
    }
    assert_eq!((node.inbox("a").len(), node.inbox("b").len(), node.entries().len()), (2, 1, 2));
    node.close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn mail_is_deferred_promptly_without_a_leader() {
    let folder = tempfile::tempdir().unwrap();
    let node = Node::open(folder.path()).await;
    *node.inject_faults().refused.lock() = u32::MAX;
    let since = Instant::now();
    let outcomes = node.submit(&["a@example.org", "x@example.net"], BODY).await;
    assert!(matches!(&outcomes[..], [Outcome::Failed(one), Outcome::Failed(two)]
        if one.is_transient() && two.is_transient()));
    let took = since.elapsed();
    assert!((4..12).contains(&took.as_secs()), "one wait for all shards: {took:?}");
    assert!(node.inbox("a").is_empty() && node.entries().is_empty());
    node.close().await;
}

/// A success DSN makes the queue repeat the delivery, as an unavailable shard does.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_queue_delivers_a_retried_message_once() {
    let folder = tempfile::tempdir().unwrap();
    let node = Node::open(folder.path()).await;
    for (attempt, to) in [(2, "b@example.org"), (3, "c@example.org")] {
        let mut envelope = envelope("a@example.org", &[to]);
        notify(&mut envelope, true, true, false);
        let [message, first] = [attempt, 1].map(|byte| estafette_queue::EntryId([byte; 16]));
        let mut incoming = node.incoming(envelope, BODY, true);
        incoming.id = message;
        incoming.source = estafette_delivery::Source::Received { first };
        let accepted = node.acceptor.accept(incoming).await;
        assert!(all_done(&accepted.outcomes));
    }
    let working = node.work(None);
    node.sent().await;
    assert_eq!(["a", "b", "c"].map(|name| node.inbox(name).len()), [2, 1, 1]);
    working.stop().await;
    node.close().await;
}
