//! Tests of delivery status notifications.

use crate::node::*;
use crate::relay::{Relay, Script};
use estafette_outbound::{RelayTls, Schedule};
use estafette_types::{DsnNotify, DsnReturn};
use mail_parser::MessageParser;
use std::time::Duration;

const BODY: &str = "Message-ID: <m@example.org>\r\nSubject: hello\r\n\r\nSecret text\r\n";

fn field(dsn: &str, name: &str) -> Option<String> {
    let parsed = MessageParser::default().parse(dsn.as_bytes()).unwrap();
    assert_eq!(parsed.content_type().unwrap().attribute("report-type"), Some("delivery-status"));
    let found = dsn.lines().find_map(|line| line.strip_prefix(&format!("{name}: ")));
    found.map(str::to_owned)
}

fn refusing() -> Script {
    let rcpt = ("x@example.net".into(), vec!["550 5.1.1 no such user".into(); 9]);
    Script { rcpt: [rcpt].into(), ..Script::default() }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rejected_recipient_bounces_once() {
    let folder = tempfile::tempdir().unwrap();
    let node = Node::open(folder.path()).await;
    let relay = Relay::start(refusing()).await;
    let working = node.work(Some(target(relay.address, RelayTls::None)));
    let mut envelope = envelope("a@example.org", &["x@example.net", "y@example.net"]);
    envelope.dsn_envelope_id = Some("ENV1".into());
    assert!(all_done(&node.accept(envelope, BODY, true).await));
    node.sent().await;
    assert_eq!(relay.mails.lock()[0].to, ["RCPT TO:<y@example.net>"]);
    let inbox = node.inbox("a");
    assert_eq!(inbox.len(), 1);
    let get = |name| field(&inbox[0], name);
    assert_eq!(get("Final-Recipient").as_deref(), Some("rfc822; x@example.net"));
    assert_eq!((get("Action").as_deref(), get("Status").as_deref()), (Some("failed"), Some("5.1.1")));
    assert_eq!(get("Diagnostic-Code").as_deref(), Some("smtp; 550 5.1.1 no such user"));
    assert_eq!(get("Remote-MTA").as_deref(), Some("dns; 127.0.0.1"));
    assert_eq!(get("Original-Envelope-Id").as_deref(), Some("ENV1"));
    assert_eq!(get("In-Reply-To").as_deref(), Some("<m@example.org>"));
    assert!(inbox[0].contains("Secret text") && !inbox[0].contains("y@example.net"));
    working.stop().await;
    node.close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rejected_message_bounces() {
    let folder = tempfile::tempdir().unwrap();
    let node = Node::open(folder.path()).await;
    let relay =
        Relay::start(Script { message: vec!["554 5.7.1 looks like spam".into()], ..Script::default() }).await;
    let working = node.work(Some(target(relay.address, RelayTls::None)));
    let mut envelope = envelope("a@example.org", &["x@example.net", "y@example.net"]);
    envelope.dsn_return = Some(DsnReturn::Headers);
    node.accept(envelope, BODY, true).await;
    node.sent().await;
    let inbox = node.inbox("a");
    assert_eq!((inbox.len(), relay.mails.lock().len()), (1, 0));
    assert_eq!(inbox[0].matches("Action: failed\r\nStatus: 5.7.1\r\n").count(), 2);
    assert!(inbox[0].contains("Subject: hello\r\n") && !inbox[0].contains("Secret text"));
    working.stop().await;
    node.close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn null_sender_and_notify_suppress_bounces() {
    let folder = tempfile::tempdir().unwrap();
    let node = Node::open(folder.path()).await;
    let relay = Relay::start(refusing()).await;
    let working = node.work(Some(target(relay.address, RelayTls::None)));
    node.accept(envelope("", &["x@example.net"]), BODY, true).await;
    let mut never = envelope("a@example.org", &["x@example.net"]);
    never.recipients[0].notify = Some(DsnNotify::Never);
    node.accept(never, BODY, true).await;
    let mut only_success = envelope("a@example.org", &["x@example.net"]);
    notify(&mut only_success, true, false, true);
    node.accept(only_success, BODY, true).await;
    node.sent().await;
    assert!(node.inbox("a").is_empty() && node.inbox("admin").is_empty() && relay.mails.lock().is_empty());
    working.stop().await;
    node.close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn delay_dsn_precedes_expiry() {
    let folder = tempfile::tempdir().unwrap();
    let node = Node::open(folder.path()).await;
    let relay =
        Relay::start(Script { mail: vec!["451 4.7.1 greylisted".into(); 1000], ..Script::default() }).await;
    let schedule = Schedule {
        lifetime: Duration::from_millis(1500),
        delay_warning: Some(Duration::from_millis(400)),
        ..quick()
    };
    let working = node.work_by(Some(target(relay.address, RelayTls::None)), schedule);
    node.submit(&["x@example.net"], BODY).await;
    until("the sender heard that it is late", || node.inbox("a").len() == 1).await;
    let late = node.inbox("a").remove(0);
    assert_eq!(
        (field(&late, "Action").as_deref(), field(&late, "Status").as_deref()),
        (Some("delayed"), Some("4.7.1"))
    );
    assert!(field(&late, "Will-Retry-Until").is_some() && !late.contains("Secret text"));
    node.sent().await;
    let inbox = node.inbox("a");
    assert_eq!(inbox.len(), 2, "one DSN of each kind");
    let given_up = (field(&inbox[1], "Action"), field(&inbox[1], "Status"));
    assert_eq!(given_up, (Some("failed".into()), Some("5.4.7".into())));
    assert!(inbox[1].contains("451 4.7.1 greylisted") && inbox[1].contains("Secret text"));
    working.stop().await;
    node.close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dsns_are_sent_without_a_relay() {
    let folder = tempfile::tempdir().unwrap();
    let node = Node::open(folder.path()).await;
    let schedule = Schedule {
        lifetime: Duration::from_millis(900),
        delay_warning: Some(Duration::from_millis(300)),
        ..quick()
    };
    let working = node.work_by(None, schedule);
    node.submit(&["x@example.net"], BODY).await;
    node.sent().await;
    let actions: Vec<_> = node.inbox("a").iter().map(|dsn| field(dsn, "Action").unwrap()).collect();
    assert_eq!(actions, ["delayed", "failed"]);
    working.stop().await;
    node.close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_sender_is_not_told_of_one_failed_member() {
    let folder = tempfile::tempdir().unwrap();
    let node = Node::open(folder.path()).await;
    let rcpt = ("out@example.net".into(), vec!["550 5.2.1 gone".into()]);
    let relay = Relay::start(Script { rcpt: [rcpt].into(), ..Script::default() }).await;
    let working = node.work(Some(target(relay.address, RelayTls::None)));
    assert!(all_done(&node.accept(envelope("z@example.com", &["both@example.org"]), BODY, false).await));
    node.sent().await;
    assert!(relay.mails.lock().is_empty());
    assert_eq!(node.inbox("a").len(), 1, "the mailbox of the alias has it");
    working.stop().await;
    node.close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn success_dsn_is_sent_on_request() {
    let folder = tempfile::tempdir().unwrap();
    let node = Node::open(folder.path()).await;
    let relay = Relay::start(Script::default()).await;
    let working = node.work(Some(target(relay.address, RelayTls::None)));
    let mut asks = envelope("a@example.org", &["b@example.org", "c@example.org", "x@example.net"]);
    notify(&mut asks, true, true, false);
    asks.recipients[1].notify = None;
    assert!(all_done(&node.accept(asks.clone(), BODY, true).await));
    node.sent().await;
    assert_eq!((node.inbox("b").len(), node.inbox("c").len()), (1, 1), "the mailbox has it once");
    let inbox = node.inbox("a").concat();
    assert_eq!(inbox.matches("Final-Recipient").count(), 2);
    assert!(inbox.contains("Final-Recipient: rfc822; b@example.org\r\nAction: delivered\r\n"));
    assert!(inbox.contains("Final-Recipient: rfc822; x@example.net\r\nAction: relayed\r\n"));
    assert!(!inbox.contains("Secret text"));

    // A server that supports DSN takes over the notification, so this server sends none.
    relay.script.lock().offers = vec!["DSN"];
    working.stop().await;
    let working = node.work(Some(target(relay.address, RelayTls::None)));
    let told = node.inbox("a").len();
    let mut asks = envelope("a@example.org", &["x@example.net"]);
    notify(&mut asks, true, true, false);
    asks.recipients[0].original = Some(("rfc822".into(), "o@example.net".into()));
    asks.dsn_return = Some(DsnReturn::Headers);
    asks.dsn_envelope_id = Some("E=1".into());
    node.accept(asks, BODY, true).await;
    node.sent().await;
    let mail = relay.mails.lock().last().unwrap().clone();
    assert_eq!(mail.from, "MAIL FROM:<a@example.org> RET=HDRS ENVID=E+3D1");
    assert_eq!(mail.to, ["RCPT TO:<x@example.net> NOTIFY=SUCCESS,FAILURE ORCPT=rfc822;o@example.net"]);
    assert_eq!(node.inbox("a").len(), told);
    working.stop().await;
    node.close().await;
}

/// A DSN that was delivered but not recorded is composed again, and then deduplicated.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dsn_arrives_once_despite_crashes() {
    let folder = tempfile::tempdir().unwrap();
    let mut node = Node::open(folder.path()).await;
    let relay = Relay::start(Script {
        rcpt: (0..12).map(|n| (format!("x{n}@example.net"), vec!["550 5.1.1 no".to_owned(); 99])).collect(),
        ..Script::default()
    })
    .await;
    for number in 0..12 {
        node.submit(&[&format!("x{number}@example.net")], BODY).await;
    }
    let mut deaths = 0;
    while !node.entries().is_empty() {
        let working = node.work(Some(target(relay.address, RelayTls::None)));
        tokio::time::sleep(Duration::from_millis(10 + deaths * 3)).await;
        working.kill();
        node.raft.shutdown().await;
        drop(node);
        node = Node::open(folder.path()).await;
        deaths += 1;
    }
    let mut told: Vec<_> = node.inbox("a").iter().map(|dsn| field(dsn, "Final-Recipient").unwrap()).collect();
    told.sort();
    let mut want: Vec<_> = (0..12).map(|number| format!("rfc822; x{number}@example.net")).collect();
    want.sort();
    assert_eq!(told, want, "{deaths} deaths");
    node.close().await;
}
