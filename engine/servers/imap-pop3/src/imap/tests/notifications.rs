//! Change notifications between sessions.

use super::*;
use std::time::Duration;

const SOON: Duration = Duration::from_secs(10);
const A_WHILE: Duration = Duration::from_millis(150);

impl Client {
    async fn is_notified(&mut self, within: Duration) -> bool {
        tokio::time::timeout(within, self.0.changed()).await.is_ok()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_change_notifies_only_other_sessions() {
    let fixture = Fixture::new().await;
    let mut client = fixture.session();
    let mut other = fixture.session();
    assert!(!client.is_notified(A_WHILE).await);
    client.append("INBOX", Flags::default(), "x").await;
    client.select("INBOX").await;
    other.select("INBOX").await;
    client.store(set(&[1]), StoreAction::Add, seen()).await;
    assert!(other.is_notified(SOON).await);
    assert!(!client.is_notified(A_WHILE).await);
    // Another mailbox is watched from the next SELECT on.
    other.select("Sent").await;
    client.store(set(&[1]), StoreAction::Remove, seen()).await;
    assert!(!other.is_notified(A_WHILE).await);
    client.append("Sent", Flags::default(), "x").await;
    assert!(other.is_notified(SOON).await);
    assert_eq!(fixture.mail.watch_count(), 2);
    drop((client, other));
    assert_eq!(fixture.mail.watch_count(), 0);
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn changes_report_flags_new_and_expunged_messages() {
    let fixture = Fixture::new().await;
    let mut client = fixture.session();
    let mut other = fixture.session();
    for _ in 0..4 {
        client.append("INBOX", Flags::default(), "x").await;
    }
    let selected = client.select("INBOX").await;
    let known = &*selected.uids;
    let since = selected.highest_modseq;
    let nothing = client.changes(since, known, 100).await;
    assert_eq!((nothing.changed.len(), nothing.through, nothing.more), (0, since, false));
    other.select("INBOX").await;
    other.store(set(&[1, 2]), StoreAction::Add, seen()).await;
    other.store(set(&[3]), StoreAction::Add, deleted()).await;
    other.expunge(range(1, 9)).await;
    other.append("INBOX", seen(), "y").await;
    let delta = client.changes(since, known, 100).await;
    let changed: Vec<u32> = delta.changed.iter().map(|one| one.uid.value()).collect();
    assert_eq!(changed, [1, 2]);
    assert_eq!((delta.vanished, delta.arrived, delta.more), (set(&[3]), set(&[5]), false));
    assert_eq!(delta.through, other.select("INBOX").await.highest_modseq);
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn batches_of_changes_never_split_a_modseq() {
    let fixture = Fixture::new().await;
    fixture.fill(1).await;
    let mut client = fixture.session();
    let mut other = fixture.session();
    let selected = client.select("INBOX").await;
    other.select("INBOX").await;
    other.store(range(11, 20), StoreAction::Add, seen()).await;
    other.store(range(1, 4), StoreAction::Add, seen()).await;
    other.store(range(5, 6), StoreAction::Add, deleted()).await;
    other.expunge(set(&[6])).await;
    let mut since = selected.highest_modseq;
    let mut reported = Vec::new();
    loop {
        let delta = client.changes(since, &selected.uids, 7).await;
        reported.push(delta.changed.iter().map(|one| one.uid.value()).collect::<Vec<_>>());
        assert_eq!(delta.vanished, set(&[6]));
        since = delta.through;
        if !delta.more {
            break;
        }
    }
    assert_eq!(reported, [(11..=20).collect::<Vec<_>>(), vec![1, 2, 3, 4, 5]]);
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_changes_are_reported_last() {
    let fixture = Fixture::new().await;
    fixture.fill(1).await;
    let mut client = fixture.session();
    let mut other = fixture.session();
    let selected = client.select("INBOX").await;
    other.select("INBOX").await;
    for moment in [range(11, 14), range(1, 4)] {
        other.store(moment, StoreAction::Add, seen()).await;
    }
    let mut since = selected.highest_modseq;
    for expected in [vec![11, 12, 13, 14], vec![1, 3, 4, 2]] {
        let delta = client.changes(since, &selected.uids, 4).await;
        assert_eq!(delta.changed.iter().map(|one| one.uid.value()).collect::<Vec<_>>(), expected);
        assert_eq!(delta.more, since == selected.highest_modseq);
        assert!(delta.arrived.is_empty() || !delta.more);
        if since == selected.highest_modseq {
            other.store(set(&[2]), StoreAction::Add, deleted()).await;
            other.append("INBOX", seen(), "new").await;
        }
        since = delta.through;
    }
    assert_eq!(client.changes(since, &range(1, 2048), 4).await.through, since);
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn mailbox_deletion_is_notified() {
    let fixture = Fixture::new().await;
    let mut client = fixture.session();
    let mut other = fixture.session();
    other.done(Request::Create { name: mailbox("short"), special_use: Vec::new() }).await;
    let selected = client.select("short").await;
    other.done(Request::Rename { from: mailbox("short"), to: mailbox("shorter") }).await;
    assert!(!client.is_notified(A_WHILE).await);
    other.done(Request::Delete { name: mailbox("shorter") }).await;
    assert!(client.is_notified(SOON).await);
    let since = selected.highest_modseq;
    let known = Arc::clone(&selected.uids);
    let changes = |mailbox| Request::Changes {
        mailbox,
        since,
        known: Arc::clone(&known),
        limit: 9,
        linearizable: true,
    };
    assert_eq!(client.failure(changes(selected.id)).await, Failure::MailboxGone);
    let fetch = Request::Fetch {
        mailbox: selected.id,
        uids: set(&[1]),
        items: FetchItems::default(),
        budget_bytes: 1,
    };
    assert_eq!(client.failure(fetch).await, Failure::MailboxGone);

    // RENAME of INBOX moves its messages; sessions that have it selected see expunges.
    other.append("INBOX", seen(), "one").await;
    let inbox = client.select("INBOX").await;
    other.done(Request::Rename { from: mailbox("INBOX"), to: mailbox("old") }).await;
    assert!(client.is_notified(SOON).await);
    let delta = client.changes(inbox.highest_modseq, &inbox.uids, 9).await;
    assert_eq!((delta.vanished, delta.arrived), (set(&[1]), UidSet::new()));
    assert_eq!(client.select("INBOX").await.id, inbox.id);
    assert_eq!(client.select("old").await.uids.len(), 1);
    fixture.end().await;
}
