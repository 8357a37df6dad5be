//! Long queues, holds, routes and transcripts.

use crate::node::*;
use crate::relay::{Relay, Script};
use estafette_outbound::{RelayTarget, RelayTls, Schedule};
use estafette_queue::{Command, EntryKey, read};
use futures_util::future::join_all;
use std::time::Duration;

fn text(name: &str) -> String {
    format!("Subject: {name}\r\n\r\nText\r\n")
}

fn patient() -> Schedule {
    Schedule { retry_first: Duration::from_secs(500), retry_max: Duration::from_secs(500), ..quick() }
}

impl Node {
    async fn submit_many(&self, count: usize) {
        let texts: Vec<String> = (0..count).map(|number| text(&format!("{number:04}"))).collect();
        join_all(texts.iter().map(|text| self.submit(&["x@example.net"], text))).await;
    }

    fn only_key(&self) -> EntryKey {
        self.entries().remove(0).id.parse().unwrap()
    }
}

/// The backlog is longer than what the scheduler keeps in memory.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backlog_is_sent_once_and_lets_another_account_pass() {
    let folder = tempfile::tempdir().unwrap();
    let node = Node::open(folder.path()).await;
    node.submit_many(300).await;
    let mut other = node.incoming(envelope("c@example.org", &["x@example.net"]), &text("other"), true);
    other.submitter = Some(node.account("c").0);
    node.acceptor.accept(other).await;
    let relay = Relay::start(Script::default()).await;
    let working =
        node.work(Some(RelayTarget { connections_max: 1, ..target(relay.address, RelayTls::None) }));
    node.sent().await;
    let place = relay.mails.lock().iter().position(|mail| mail.body == text("other"));
    let mut bodies = relay.bodies();
    bodies.dedup();
    assert_eq!((relay.bodies().len(), bodies.len()), (301, 301));
    assert!(place.unwrap() < 3, "{place:?}");
    working.stop().await;
    node.close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_long_queue_for_a_dead_host_is_left_alone() {
    let folder = tempfile::tempdir().unwrap();
    let node = Node::open(folder.path()).await;
    node.submit_many(400).await;
    let address = Relay::start(Script::default()).await.address;
    let working = node.work_by(Some(target(address, RelayTls::None)), patient());
    let tried = || node.entries().iter().filter(|entry| entry.attempts > 0).count();
    until("some are deferred", || tried() > 100).await;
    working.stop().await;
    assert!(tried() < 300, "{}", tried());
    node.close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn mail_that_never_gets_its_turn_is_reported_and_expires() {
    let folder = tempfile::tempdir().unwrap();
    let node = Node::open(folder.path()).await;
    let relay = Relay::start(Script { slow_data_ms: vec![60_000], ..Script::default() }).await;
    let mut tarpit = RelayTarget { connections_max: 1, ..target(relay.address, RelayTls::None) };
    tarpit.times.command = Duration::from_secs(60);
    let schedule = Schedule {
        lifetime: Duration::from_secs(4),
        delay_warning: Some(Duration::from_millis(100)),
        ..quick()
    };
    let working = node.work_by(Some(tarpit), schedule);
    node.submit_many(2).await;
    until("the second has expired", || node.inbox("a").len() == 2).await;
    let inbox = node.inbox("a");
    assert!(inbox[0].contains("Action: delayed") && inbox[1].contains("Action: failed"), "{inbox:?}");
    assert_eq!(*relay.connections.lock(), 1);
    until("only the one that is being sent remains", || node.entries().len() == 1).await;
    working.kill();
    node.close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn held_mail_outlives_its_lifetime_and_is_sent_on_release() {
    let folder = tempfile::tempdir().unwrap();
    let node = Node::open(folder.path()).await;
    node.submit(&["x@example.net"], &text("held")).await;
    let EntryKey { shard, id } = node.only_key();
    node.queue.execute(shard, vec![Command::Hold { id, reason: "test".into() }]).await.unwrap();
    let relay = Relay::start(Script::default()).await;
    let schedule = Schedule { lifetime: Duration::from_millis(1), ..quick() };
    let working = node.work_by(Some(target(relay.address, RelayTls::None)), schedule);
    node.submit(&["x@example.net"], &text("free")).await;
    until("the other is sent", || node.entries().len() == 1).await;
    assert_eq!(relay.bodies(), [text("free")]);
    node.queue.execute(shard, vec![Command::Unhold { id }]).await.unwrap();
    node.sent().await;
    assert_eq!(relay.bodies(), [text("free"), text("held")]);
    working.stop().await;
    node.close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn deferred_mail_has_a_transcript_and_can_be_rerouted() {
    let folder = tempfile::tempdir().unwrap();
    let node = Node::open(folder.path()).await;
    let relay = Relay::start(Script { mail: vec!["451 4.3.0 not today".into()], ..Script::default() }).await;
    let working = node.work_by(Some(target(relay.address, RelayTls::None)), patient());
    node.submit(&["x@example.net"], &text("1")).await;
    let EntryKey { shard, id } = node.only_key();
    until("it is deferred", || node.entries()[0].attempts == 1).await;
    let transcript = read::transcripts(&node.store, shard, id).unwrap().remove(0);
    assert!(transcript.text.contains("MAIL FROM:<a@example.org>") && transcript.text.contains("not today"));
    let other = Relay::start(Script::default()).await;
    let reroute = Command::Reroute { id, domain: None, host: Some(other.address.to_string()) };
    node.queue.execute(shard, vec![reroute]).await.unwrap();
    node.sent().await;
    assert_eq!((relay.bodies().len(), other.bodies().len()), (0, 1));
    working.stop().await;
    node.close().await;
}
