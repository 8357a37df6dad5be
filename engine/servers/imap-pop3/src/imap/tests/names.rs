//! Names of mailboxes and counts.

use super::*;
use estafette_imap::codec::flag::SpecialUse;
use estafette_imap::session::request::{Counts, MailboxInfo, Quota};

impl Client {
    async fn list(&mut self) -> Vec<MailboxInfo> {
        match self.request(Request::Mailboxes { counts: true, deleted_bytes: true }).await {
            Response::Mailboxes(list) => list,
            other => panic!("{other:?}"),
        }
    }

    async fn status(&mut self, name: &str) -> Counts {
        match self.request(Request::Status { name: mailbox(name), deleted_bytes: true }).await {
            Response::Status(_, counts) => counts,
            other => panic!("{other:?}"),
        }
    }
}

fn create(name: &str) -> Request {
    Request::Create { name: mailbox(name), special_use: Vec::new() }
}

fn delete(name: &str) -> Request {
    Request::Delete { name: mailbox(name) }
}

fn rename(from: &str, to: &str) -> Request {
    Request::Rename { from: mailbox(from), to: mailbox(to) }
}

#[tokio::test(flavor = "multi_thread")]
async fn names_are_listed_with_their_attributes() {
    let fixture = Fixture::new().await;
    let mut client = fixture.session();
    for name in ["Entwürfe/日本語", "a b/.. &~"] {
        client.done(create(name)).await;
    }
    client.done(delete("a b")).await;
    client.done(Request::Subscribe { name: mailbox("no/such"), subscribed: true }).await;
    let list = client.list().await;
    let entry = |name: &str| list.iter().find(|info| info.name.as_str() == name).unwrap();
    let names: Vec<&str> = list.iter().map(|info| info.name.as_str()).collect();
    let expected = [
        "Drafts",
        "Entwürfe",
        "Entwürfe/日本語",
        "INBOX",
        "Junk",
        "Sent",
        "Trash",
        "a b",
        "a b/.. &~",
        "no/such",
    ];
    assert_eq!(names, expected);
    assert!(entry("a b").no_select && entry("a b").id.is_some() && entry("a b").counts.is_none());
    assert!(entry("no/such").subscribed && entry("no/such").id.is_none());
    assert_eq!(entry("Junk").special_use, [SpecialUse::Junk]);
    assert!(entry("INBOX").counts.is_some());
    client.done(Request::Subscribe { name: mailbox("no/such"), subscribed: false }).await;
    assert_eq!(client.list().await.len(), expected.len() - 1);
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_requests_fail_with_their_reason() {
    let fixture = Fixture::new().await;
    let mut client = fixture.session();
    client.done(create("a/b")).await;
    let junk = Request::Create { name: mailbox("Spam"), special_use: vec![SpecialUse::Junk] };
    let all = Request::Create { name: mailbox("Everything"), special_use: vec![SpecialUse::All] };
    let nowhere = Request::Append {
        name: mailbox("nowhere"),
        flags: seen(),
        date: None,
        spool_handle: None,
        body: vec![Bytes::from_static(b"x")],
        binary: false,
    };
    let cases = [
        (create("a/b"), Failure::AlreadyExists),
        (create("a//b"), Failure::Cannot),
        (create("#quarantine/news"), Failure::Cannot),
        (create(&"x".repeat(300)), Failure::Cannot),
        (delete("INBOX"), Failure::Cannot),
        (delete("nowhere"), Failure::NonExistent),
        (delete("a//b"), Failure::NonExistent),
        (rename("nowhere", "b"), Failure::NonExistent),
        (rename("a", "a/b"), Failure::AlreadyExists),
        (rename("a", "a/c"), Failure::Cannot),
        (rename("a", "b//c"), Failure::Cannot),
        (junk, Failure::UseAttribute),
        (all, Failure::UseAttribute),
        (Request::Status { name: mailbox("nowhere"), deleted_bytes: false }, Failure::NonExistent),
        (
            Request::Select { name: mailbox("nowhere"), read_only: true, claim_recent: false },
            Failure::NonExistent,
        ),
        (Request::Quota { of_mailbox: Some(mailbox("nowhere")) }, Failure::NonExistent),
        (nowhere, Failure::NonExistent),
    ];
    for (request, failure) in cases {
        let asked = format!("{request:?}");
        assert_eq!(client.failure(request).await, failure, "{asked}");
    }
    client.done(delete("a")).await;
    assert_eq!(client.failure(delete("a")).await, Failure::HasChildren);
    assert_eq!(
        client.failure(Request::Select { name: mailbox("a"), read_only: true, claim_recent: false }).await,
        Failure::NonExistent
    );
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn counts_include_the_size_of_deleted_messages() {
    let fixture = Fixture::new().await;
    let mut client = fixture.session();
    client.append("INBOX", seen(), "12345").await;
    client.append("INBOX", deleted(), "1234567").await;
    let counts = client.status("INBOX").await;
    assert_eq!((counts.messages, counts.unseen, counts.deleted), (2, 1, 1));
    assert_eq!((counts.size_bytes, counts.deleted_bytes), (12, 7));
    client.select("INBOX").await;
    client.store(set(&[1]), StoreAction::Add, deleted()).await;
    assert_eq!(client.status("INBOX").await.deleted_bytes, 12);
    let Response::Quota(quota) = client.request(Request::Quota { of_mailbox: None }).await else { panic!() };
    assert_eq!(quota, Quota { used_bytes: 12, used_messages: 2, limit_bytes: None, limit_messages: None });
    fixture.end().await;
}
