//! The account's changes for NOTIFY, and the progress of long requests.

use super::*;
use estafette_imap::session::request::AccountChanges;
use estafette_types::TimeSpan;
use std::time::Duration;

const SOON: Duration = Duration::from_secs(20);

impl Client {
    pub(super) async fn watch(&mut self) -> u64 {
        match self.request(Request::Watch).await {
            Response::Watching { position } => position,
            other => panic!("{other:?}"),
        }
    }

    /// Waits for a notification, and then reads the changes.
    pub(super) async fn events(&mut self, since: u64) -> AccountChanges {
        tokio::time::timeout(SOON, self.0.changed()).await.unwrap();
        match self.request(events(since, 1 << 20)).await {
            Response::Events(changes) => *changes,
            other => panic!("{other:?}"),
        }
    }
}

fn events(since: u64, budget_bytes: usize) -> Request {
    Request::Events { since, also: None, budget_bytes, linearizable: false }
}

fn create(name: &str) -> Request {
    Request::Create { name: mailbox(name), special_use: Vec::new() }
}

/// The mailboxes with counts, their numbers of messages, and whether those are the same messages.
pub(super) fn counted(changes: &AccountChanges) -> Vec<(&str, u32, bool)> {
    let counted = changes.mailboxes.iter().filter_map(|info| {
        Some((info.name.as_str(), info.counts?.messages, changes.same_messages.contains(&info.id?)))
    });
    counted.collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_log_is_condensed_to_mailboxes_and_names() {
    let fixture = Fixture::new().await;
    let mut client = fixture.session();
    let mut other = fixture.session();
    other.append("Sent", Flags::default(), "x").await;
    other.done(create("old")).await;
    let old = other.select("old").await.id;
    let since = client.watch().await;
    // More changes than are read in one batch.
    fixture.fill(2).await;
    other.select("Sent").await;
    other.store(set(&[1]), StoreAction::Add, seen()).await;
    other.done(Request::Rename { from: mailbox("old"), to: mailbox("new") }).await;
    other.done(create("brief")).await;
    other.done(Request::Delete { name: mailbox("brief") }).await;
    other.done(Request::Subscribe { name: mailbox("Junk"), subscribed: false }).await;
    other
        .done(Request::SetMetadata { name: None, entries: vec![("/private/a".into(), Some(vec![1]))] })
        .await;
    let changes = client.events(since).await;
    assert_eq!(counted(&changes), [("INBOX", 4096, false), ("Sent", 1, true), ("new", 0, true)]);
    let names =
        changes.names.iter().map(|one| (one.name.as_str(), one.mailbox_changed, one.subscription_changed));
    assert_eq!(
        names.collect::<Vec<_>>(),
        [("Junk", false, true), ("brief", true, false), ("new", true, false), ("old", true, false)]
    );
    assert_eq!(changes.names[3].before, Some(old));
    assert_eq!(changes.metadata[&None].iter().collect::<Vec<_>>(), ["/private/a"]);
    assert_eq!(client.failure(events(since, 200)).await, Failure::Limit);

    other.append("new", seen(), "y").await;
    let later = client.events(changes.through).await;
    assert_eq!((counted(&later), later.names.len()), (vec![("new", 1, false)], 0));
    drop(other);
    assert_eq!(fixture.mail.watch_count(), 1);
    client.done(Request::Unwatch).await;
    assert_eq!(fixture.mail.watch_count(), 0);
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn hidden_mailboxes_cause_no_events() {
    let fixture = Fixture::new().await;
    let mut client = fixture.session();
    let since = client.watch().await;
    let action = Action::Create { name: estafette_mailbox::MailboxName::quarantine(), special_use: None };
    fixture.mail.execute(AT, action, Vec::new()).await.unwrap();
    let changes = client.events(since).await;
    assert!(changes.through > since && changes.names.is_empty() && changes.mailboxes.is_empty());
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_long_copy_reports_its_progress_and_outlives_its_session() {
    const MESSAGES: u32 = 3 * 2048;
    const COPIES_MAX: usize = 10;
    let mut fixture = Fixture::new().await;
    Arc::get_mut(&mut fixture.imap_pop3).unwrap().imap.progress_interval = TimeSpan::from_millis(1);
    fixture.fill(3).await;
    let mut client = fixture.session();
    let mut other = fixture.session();
    let inbox = client.select("INBOX").await.id;
    let copy = |to| Request::Copy {
        mailbox: inbox,
        uids: range(1, MESSAGES),
        require_all: true,
        to: mailbox(to),
        remove: false,
    };
    let mut counts = Vec::new();
    // On a busy machine, a copy can end before its progress has been seen twice.
    for _ in 0..COPIES_MAX {
        counts.clear();
        let mut response = client.request(copy("Sent")).await;
        while let Response::InProgress(progress) = response {
            counts.extend(progress.map(|progress| (progress.done, progress.goal)));
            response = client.request(Request::Continue).await;
        }
        assert!(matches!(response, Response::Copied { target, .. } if target.len() == MESSAGES));
        assert!(counts.is_sorted(), "{counts:?}");
        assert!(counts.iter().all(|(done, goal)| done < goal && *goal == MESSAGES), "{counts:?}");
        counts.dedup();
        if counts.len() > 1 {
            break;
        }
    }
    assert!(counts.len() > 1, "{counts:?}");

    let mut since = other.watch().await;
    assert!(matches!(client.request(copy("Trash")).await, Response::InProgress(_)));
    drop(client);
    loop {
        let changes = other.events(since).await;
        if counted(&changes) == [("Trash", MESSAGES, false)] {
            break;
        }
        since = changes.through;
    }
    fixture.end().await;
}
