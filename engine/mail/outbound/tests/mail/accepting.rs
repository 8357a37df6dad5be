//! Delivery to mailboxes on several shards and to remote addresses.

use crate::node::*;
use estafette_delivery::{Incoming, Outcome, Problem, Source};
use estafette_directory::{Change, QuotaChoice};
use estafette_queue::EntryId;
use estafette_raft::GroupId;
use estafette_types::ForwardPath;

const BODY: &str = "Subject: x\r\n\r\nText\r\n";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn recipients_of_all_kinds() {
    let folder = tempfile::tempdir().unwrap();
    let node = Node::open(folder.path()).await;
    let to = [
        "a@example.org",
        "b@example.org",
        "nobody@example.org",
        "x@example.com",
        "both@example.org",
        "A@EXAMPLE.org",
    ];
    let outcomes = node.submit(&to, BODY).await;
    for (place, outcome) in outcomes.iter().enumerate() {
        match outcome {
            Outcome::Done | Outcome::Sieve(_) => assert_ne!(place, 2),
            Outcome::Failed(problem) => assert!(place == 2 && matches!(problem, Problem::Unknown)),
        }
    }
    assert_eq!((node.inbox("a").len(), node.inbox("b").len(), node.inbox("c").len()), (1, 1, 0));
    let entries = node.entries();
    assert_eq!(entries.len(), 1);
    assert_eq!(
        (entries[0].sender.as_str(), entries[0].submitter),
        ("a@example.org", Some(node.account("a").0.0))
    );
    assert!(entries[0].id.starts_with("1-"), "its submitter's shard has it");
    let addresses: Vec<_> =
        entries[0].recipients.iter().map(|recipient| recipient.address.as_str()).collect();
    assert_eq!(addresses, ["x@example.com", "out@example.net"]);
    assert!(entries[0].recipients.iter().all(|recipient| recipient.state == "waiting"));
    serde_json::to_string(&entries).unwrap();

    // An unauthenticated client may not relay, but an alias may forward to a remote address.
    let outcomes =
        node.accept(envelope("z@example.com", &["x@example.com", "both@example.org"]), BODY, false).await;
    assert!(matches!(&outcomes[..], [Outcome::Failed(Problem::NotLocal), Outcome::Done]));
    assert_eq!((node.inbox("a").len(), node.entries().len()), (2, 2));
    let counters = node.queue.count(&node.store).unwrap();
    assert_eq!((counters.entries, counters.recipients), (2, 3));
    node.close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn delivery_is_idempotent() {
    let folder = tempfile::tempdir().unwrap();
    let node = Node::open(folder.path()).await;
    let incoming = || {
        node.incoming(
            envelope("a@example.org", &["b@example.org", "c@example.org", "x@example.com"]),
            BODY,
            true,
        )
    };
    for _ in 0..3 {
        assert!(all_done(&node.acceptor.accept(with_id(1, incoming())).await.outcomes));
    }
    // A different route to the same mailbox creates no duplicate.
    let mut other = incoming();
    other.envelope.recipients.remove(0);
    other.envelope.recipients.reverse();
    assert!(all_done(&node.acceptor.accept(with_id(1, other)).await.outcomes));
    assert_eq!((node.inbox("b").len(), node.inbox("c").len(), node.entries().len()), (1, 1, 1));
    assert!(all_done(&node.acceptor.accept(with_id(2, incoming())).await.outcomes));
    assert_eq!((node.inbox("b").len(), node.inbox("c").len(), node.entries().len()), (2, 2, 2));
    node.close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn quota_is_enforced_for_a_single_recipient() {
    let folder = tempfile::tempdir().unwrap();
    let node = Node::open(folder.path()).await;
    let account = node.account("b").0;
    let change =
        estafette_directory::AccountChange { quota: Some(QuotaChoice::Bytes(60)), ..Default::default() };
    node.change(Change::ChangeAccount { account, change }).await;
    assert!(all_done(&node.submit(&["b@example.org"], BODY).await));
    let full = node.submit(&["b@example.org"], BODY).await;
    assert!(matches!(&full[..], [Outcome::Failed(Problem::OverQuota)]), "{full:?}");
    // With several recipients, the copy waits, unless each has its own reply as in LMTP.
    assert!(all_done(&node.submit(&["b@example.org", "c@example.org"], BODY).await));
    assert_eq!((node.inbox("b").len(), node.inbox("c").len(), node.entries().len()), (1, 1, 1));
    let mut incoming = node.incoming(envelope("", &["b@example.org", "c@example.org"]), BODY, false);
    incoming.strict_quota = true;
    let outcomes = node.acceptor.accept(incoming).await.outcomes;
    assert!(matches!(&outcomes[..], [Outcome::Failed(Problem::OverQuota), Outcome::Done]), "{outcomes:?}");
    node.close().await;
}

/// Mail for an unavailable shard is queued on another shard, and later delivered exactly once.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unavailable_shard_gets_its_mail_later() {
    let folder = tempfile::tempdir().unwrap();
    let node = Node::open(folder.path()).await;
    let good = node.shards.group(SHARDS[1]).unwrap();
    // A group that was shut down, in the place of shard 2.
    let elsewhere = tempfile::tempdir().unwrap();
    let other = raft(&store(elsewhere.path()), elsewhere.path(), 1);
    let bad = open_shard(&other, SHARDS[1], &node.wakeup).await;
    other.shutdown().await;
    assert_eq!(bad.id(), GroupId::shard(2));

    // The shard committed this message before it failed, which the retry cannot know.
    let to = ["a@example.org", "b@example.org"];
    let incoming = |to: &[&str]| node.incoming(envelope("z@example.com", to), BODY, false);
    assert!(all_done(&node.acceptor.accept(with_id(1, incoming(&["b@example.org"]))).await.outcomes));
    node.shards.insert(SHARDS[1], bad);
    assert!(all_done(&node.acceptor.accept(with_id(1, incoming(&to))).await.outcomes));
    assert!(all_done(&node.acceptor.accept(with_id(2, incoming(&to))).await.outcomes));
    let entries = node.entries();
    assert_eq!((entries.len(), node.inbox("a").len(), node.inbox("b").len()), (2, 2, 1));
    assert!(entries.iter().all(|entry| entry.id.starts_with("1-") && entry.recipients.len() == 1));
    assert!(entries.iter().all(|entry| entry.recipients[0].account == Some(node.account("b").0.0)));

    let working = node.work(None);
    until("it was tried", || node.entries().iter().all(|entry| entry.attempts > 1)).await;
    assert_eq!(
        node.entries()[0].recipients[0].last_reply.as_deref(),
        Some("451 4.3.0 Mailbox temporarily unavailable")
    );
    node.shards.insert(SHARDS[1], good);
    node.sent().await;
    assert_eq!((node.inbox("a").len(), node.inbox("b").len()), (2, 2));
    assert!(node.inbox("a").iter().chain(&node.inbox("b")).all(|text| text.ends_with(BODY)));
    working.stop().await;
    node.close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn mail_is_deferred_when_all_shards_are_down() {
    let folder = tempfile::tempdir().unwrap();
    let node = Node::open(folder.path()).await;
    node.raft.shutdown().await;
    let outcomes = node.submit(&["a@example.org", "b@example.org", "x@example.com"], BODY).await;
    assert!(
        outcomes.iter().all(|outcome| matches!(outcome, Outcome::Failed(problem) if problem.is_transient()))
    );
    node.check();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_postmaster_without_a_domain_is_reached_through_the_queue_too() {
    let folder = tempfile::tempdir().unwrap();
    let node = Node::open(folder.path()).await;
    let mut incoming = node.incoming(envelope("", &["a@example.org"]), BODY, false);
    incoming.envelope.recipients[0].path = ForwardPath::Postmaster;
    assert!(all_done(&node.acceptor.accept(incoming).await.outcomes));
    assert_eq!(node.inbox("admin").len(), 1);
    node.close().await;
}

fn with_id(byte: u8, incoming: Incoming) -> Incoming {
    let id = EntryId([byte; 16]);
    Incoming { id, source: Source::Received { first: id }, ..incoming }
}
