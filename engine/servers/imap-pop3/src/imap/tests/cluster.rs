//! Sessions under cluster faults: lost responses, lost leaders, and a replica that lags.

use super::*;
use estafette_test_support::{Faults, faulty_client, lost, refused};
use std::time::Instant;

impl Fixture {
    /// Installs a fault injector in front of the shard.
    fn inject_faults(&self) -> Arc<Faults> {
        let faults = Arc::new(Faults::default());
        let group = self.mail.shards().group(AT.shard).unwrap();
        self.mail.shards().put(AT.shard, faulty_client(group, &faults));
        faults
    }
}

fn status(name: &str) -> Request {
    Request::Status { name: mailbox(name), deleted_bytes: false }
}

fn append(name: &str) -> Request {
    let body = vec![Bytes::from_static(b"Subject: x\r\n\r\nx\r\n")];
    Request::Append {
        name: mailbox(name),
        flags: deleted(),
        date: None,
        spool_handle: None,
        body,
        binary: false,
    }
}

fn changes(selected: &Selected, linearizable: bool) -> Request {
    let since = selected.highest_modseq;
    let known = Arc::clone(&selected.uids);
    Request::Changes { mailbox: selected.id, since, known, limit: 9, linearizable }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_partitioned_node_fails_fast_but_serves_the_selected_mailbox() {
    let fixture = Fixture::new().await;
    let mut client = fixture.session();
    client.append("INBOX", seen(), "x").await;
    let selected = client.select("INBOX").await;
    let faults = fixture.inject_faults();
    *faults.partitioned.lock() = true;
    let since = Instant::now();
    for request in [
        status("INBOX"),
        Request::Mailboxes { counts: true, deleted_bytes: false },
        Request::Mailboxes { counts: false, deleted_bytes: false },
        Request::Quota { of_mailbox: None },
        changes(&selected, true),
        append("nowhere"),
    ] {
        assert_eq!(client.failure(request).await, Failure::Unavailable);
    }
    assert!(since.elapsed().as_secs() < 10, "quickly: {:?}", since.elapsed());
    let asked = *faults.barriers.lock();
    assert!(matches!(client.request(changes(&selected, false)).await, Response::Changed(_)));
    assert_eq!(client.fetch(set(&[1]), FetchItems::default(), 1000).await.0.len(), 1);
    assert_eq!(*faults.barriers.lock(), asked, "reads of the selected mailbox need no read barrier");
    // It closes the mailbox that was open (RFC 9051 §6.3.2).
    let select = Request::Select { name: mailbox("INBOX"), read_only: true, claim_recent: false };
    assert_eq!(client.failure(select).await, Failure::Unavailable);
    *faults.partitioned.lock() = false;
    client.select("INBOX").await;
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn writes_acknowledged_by_other_nodes_are_visible() {
    let fixture = Fixture::new().await;
    let mut client = fixture.session();
    let faults = fixture.inject_faults();
    let on_other_node = |request: Request| {
        let mut other = fixture.session();
        let done = async move {
            let response = other.request(request).await;
            assert!(!matches!(response, Response::Failed(_)), "{response:?}");
            Ok(())
        };
        *faults.on_barrier.lock() = Some(Box::pin(done));
    };
    on_other_node(append("INBOX"));
    let selected = client.select("INBOX").await;
    assert_eq!(selected.uids.len(), 1);
    on_other_node(append("INBOX"));
    let Response::Changed(delta) = client.request(changes(&selected, true)).await else { panic!() };
    assert_eq!(delta.arrived, set(&[2]));
    on_other_node(append("INBOX"));
    let Response::Status(_, counts) = client.request(status("INBOX")).await else { panic!() };
    assert_eq!(counts.messages, 3);
    // A mailbox that this node has not replicated yet.
    on_other_node(Request::Create { name: mailbox("new"), special_use: Vec::new() });
    assert!(matches!(client.request(append("new")).await, Response::Appended { .. }));
    on_other_node(Request::Create { name: mailbox("newer"), special_use: Vec::new() });
    let to = mailbox("newer");
    let uids = set(&[1]);
    let copy = Request::Copy { mailbox: selected.id, uids, to, remove: false, require_all: false };
    assert!(matches!(client.request(copy).await, Response::Copied { .. }));
    // A mailbox that does not exist on any node.
    assert_eq!(client.failure(append("newest")).await, Failure::NonExistent);
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn retried_commands_take_effect_once() {
    let fixture = Fixture::new().await;
    let mut client = fixture.session();
    let faults = fixture.inject_faults();
    let inject_failures = || faults.next.lock().extend([refused(), lost(), refused(), lost()]);
    inject_failures();
    let response = client.request(append("INBOX")).await;
    assert!(matches!(response, Response::Appended { uid: first, .. } if first == uid(1)), "{response:?}");
    let selected = client.select("INBOX").await;
    assert_eq!(selected.uids.len(), 1);
    for (remove, target) in [(false, 1), (true, 2)] {
        inject_failures();
        let to = mailbox("Sent");
        let uids = set(&[1]);
        let mailbox = selected.id;
        let response = client.request(Request::Copy { mailbox, uids, to, remove, require_all: false }).await;
        let Response::Copied { source, target: there, .. } = response else { panic!("{response:?}") };
        assert_eq!((source, there), (set(&[1]), set(&[target])));
    }
    client.select("Sent").await;
    inject_failures();
    assert_eq!(client.expunge(range(1, 9)).await, range(1, 2));
    for request in [
        Request::Create { name: mailbox("a"), special_use: Vec::new() },
        Request::Rename { from: mailbox("a"), to: mailbox("b") },
        Request::Delete { name: mailbox("b") },
        Request::Subscribe { name: mailbox("c"), subscribed: true },
    ] {
        inject_failures();
        client.done(request).await;
    }
    assert!(faults.next.lock().is_empty());
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn writes_fail_temporarily_without_a_leader() {
    let fixture = Fixture::new().await;
    let mut client = fixture.session();
    let faults = fixture.inject_faults();
    *faults.always.lock() = refused();
    let since = Instant::now();
    assert_eq!(client.failure(append("INBOX")).await, Failure::Unavailable);
    assert!(since.elapsed().as_millis() < 2_000, "{:?}", since.elapsed());
    *faults.always.lock() = lost();
    assert_eq!(client.failure(append("INBOX")).await, Failure::Unavailable);
    *faults.always.lock() = None;
    // The first APPEND failed. The second had an unknown outcome, and was applied once despite its
    // retries.
    assert_eq!(client.select("INBOX").await.uids.len(), 1);
    fixture.end().await;
}
