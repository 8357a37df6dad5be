//! Messages read, changed, copied and removed.

use super::*;
use estafette_imap::codec::date::DateTime;
use estafette_imap::codec::flag::{Flag, Keyword};
use estafette_mailstore::BATCH_MESSAGES as WORK;
use estafette_storage::{Batch, Direction, Family, Read};

const BODY: FetchItems = FetchItems {
    structure: false,
    body: true,
    preview: false,
    changed_since: None,
    outline: false,
    readable: false,
};

#[tokio::test(flavor = "multi_thread")]
async fn an_appended_message_is_fetched_unchanged() {
    let fixture = Fixture::new().await;
    let mut client = fixture.session();
    let text = "Subject: one\r\nFrom: a@example.org\r\n\r\nbody\r\n";
    let date = Some(DateTime { unix_seconds: 1_000_000_000, zone_minutes: 120 });
    let flags = Flags::from_list([Flag::Flagged, Flag::Keyword(Keyword::new("$Label1").unwrap())]);
    let body: Vec<Bytes> = text.as_bytes().chunks(7).map(Bytes::copy_from_slice).collect();
    let request = Request::Append {
        name: mailbox("inbox"),
        flags: flags.clone(),
        date,
        spool_handle: None,
        body,
        binary: false,
    };
    assert!(matches!(client.request(request).await, Response::Appended { uid, .. } if uid.value() == 1));
    let selected = client.select("INBOX").await;
    assert_eq!((selected.uids.len(), selected.first_unseen), (1, Some(uid(1))));
    assert_eq!(selected.keywords, [Keyword::new("$Label1").unwrap()]);
    assert!(selected.allows_new_keywords && !selected.read_only);
    let items = FetchItems { structure: true, ..BODY };
    let (messages, through) = client.fetch(set(&[1, 5]), items, 1 << 20).await;
    let [message] = &messages[..] else { panic!("{messages:?}") };
    assert_eq!(through, uid(5));
    assert_eq!(message.flags, flags);
    assert_eq!(message.internal_date, DateTime::utc(1_000_000_000));
    assert_eq!(message.body.as_ref().unwrap().concat(), text.as_bytes());
    let envelope = message.structure.as_ref().unwrap().envelope().unwrap();
    assert_eq!(envelope.subject.as_deref(), Some(&b"one"[..]));
    let key = message.blob_key;
    let request = Request::Read { ranges: vec![(key, 9..12), (key, 0..7)] };
    let Response::Read(parts) = client.request(request).await else { panic!() };
    assert_eq!(parts.iter().map(|part| part.concat()).collect::<Vec<_>>(), [&b"one"[..], b"Subject"]);
    fixture.end().await;
}

/// A large message is spooled. Its structure and header are served without the blob, and only the
/// requested ranges are read.
#[tokio::test(flavor = "multi_thread")]
async fn only_requested_ranges_of_a_large_message_are_read() {
    let fixture = Fixture::new().await;
    let mut client = fixture.session();
    let text = format!("Subject: large\r\n\r\n{}", "0123456789 abcdef\r\n".repeat(80_000));
    let mut spool_handle = None;
    let pieces: Vec<Bytes> = text.as_bytes().chunks(300_000).map(Bytes::copy_from_slice).collect();
    let (last, first) = pieces.split_last().unwrap();
    for piece in first {
        let request = Request::Spool {
            spool_handle,
            size: text.len() as u64,
            pieces: vec![piece.clone()],
            binary: false,
        };
        let Response::Spooled(kept) = client.request(request).await else { panic!() };
        spool_handle = Some(kept);
    }
    let name = mailbox("inbox");
    let flags = Flags::default();
    let request =
        Request::Append { name, flags, date: None, spool_handle, body: vec![last.clone()], binary: false };
    assert!(matches!(client.request(request).await, Response::Appended { .. }));
    client.select("INBOX").await;
    let key = client.fetch(set(&[1]), FetchItems::default(), 0).await.0[0].blob_key;
    let read = |range: std::ops::Range<u64>| Request::Read { ranges: vec![(key, range)] };
    let Response::Read(parts) = client.request(read(0..text.len() as u64)).await else { panic!() };
    assert_eq!(parts[0].concat(), text.as_bytes());
    // Delete all chunks but the third, so that reading any other fails.
    let store = fixture.mail.store();
    let rows = store.scan(Family::Blob, Vec::new()..Vec::new(), Direction::Forward).unwrap();
    let keys: Vec<Bytes> = rows.map(|row| row.unwrap().key).collect();
    let mut batch = Batch::new();
    keys.iter().filter(|key| !key.ends_with(&[0, 0, 0, 2])).for_each(|key| batch.delete(Family::Blob, key));
    store.apply_batch(batch).unwrap();
    let (messages, _) =
        client.fetch(set(&[1]), FetchItems { structure: true, ..FetchItems::default() }, 1 << 20).await;
    let structure = messages[0].structure.as_ref().unwrap();
    assert_eq!(structure.envelope().unwrap().subject.as_deref(), Some(&b"large"[..]));
    assert!(matches!(structure.header(), estafette_mime::HeaderBlock::Kept(_)));
    let Response::Read(parts) = client.request(read(600_000..700_000)).await else { panic!() };
    assert_eq!(parts[0].concat(), text.as_bytes()[600_000..700_000]);
    assert_eq!(client.failure(read(0..10)).await, Failure::Damaged);
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn fetch_batches_respect_the_budget() {
    let fixture = Fixture::new().await;
    let mut client = fixture.session();
    for size in [10, 10, 1000, 10] {
        client.append("INBOX", seen(), &"x".repeat(size)).await;
    }
    client.select("INBOX").await;
    let bodies = |messages: &[Message]| -> Vec<Option<usize>> {
        messages.iter().map(|m| m.body.as_ref().map(|body| body.concat().len())).collect()
    };
    let (messages, through) = client.fetch(range(1, 9), BODY, 15).await;
    assert_eq!((bodies(&messages), through), (vec![Some(10)], uid(1)));
    // A message larger than the budget is left for ranged reads.
    let (messages, through) = client.fetch(range(2, 9), BODY, 15).await;
    assert_eq!((bodies(&messages), through), (vec![Some(10), None], uid(3)));
    let (messages, through) = client.fetch(range(4, 9), BODY, 15).await;
    assert_eq!((bodies(&messages), through), (vec![Some(10)], uid(9)));
    let items = FetchItems { structure: true, ..FetchItems::default() };
    let (messages, through) = client.fetch(range(1, 9), items, 0).await;
    assert_eq!((messages.len(), through), (1, uid(1)));
    let (_, modseq) = client.store(set(&[2]), StoreAction::Add, deleted()).await;
    let items = FetchItems { changed_since: Some(ModSeq(modseq.0 - 1)), ..FetchItems::default() };
    let (messages, through) = client.fetch(range(1, 9), items, 15).await;
    assert_eq!((messages.len(), through), (1, uid(9)));
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fetched_message_is_readable_after_an_expunge() {
    let fixture = Fixture::new().await;
    let mut client = fixture.session();
    let mut other = fixture.session();
    client.append("INBOX", deleted(), "0123456789").await;
    client.select("INBOX").await;
    let (messages, _) = client.fetch(range(1, 9), BODY, 5).await;
    assert!(messages[0].body.is_none(), "it is to be streamed");
    other.select("INBOX").await;
    assert_eq!(other.expunge(range(1, 9)).await, set(&[1]));
    for (range, text) in [(0..5, b"01234"), (5..10, b"56789")] {
        let request = Request::Read { ranges: vec![(messages[0].blob_key, range)] };
        let Response::Read(parts) = client.request(request).await else { panic!() };
        assert_eq!(parts.concat().concat(), text);
    }
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn flags_are_stored() {
    let fixture = Fixture::new().await;
    let mut client = fixture.session();
    for _ in 0..3 {
        client.append("INBOX", Flags::default(), "x").await;
    }
    let before = client.select("INBOX").await.highest_modseq;
    let mailbox = client.id();
    let (messages, modseq) = client.store(set(&[1, 3, 9]), StoreAction::Add, seen()).await;
    assert_eq!(modseq, ModSeq(before.0 + 1));
    assert_eq!(
        messages.iter().map(|m| (m.uid.value(), m.modseq)).collect::<Vec<_>>(),
        [(1, modseq), (3, modseq)]
    );
    let request = Request::Store {
        mailbox,
        uids: range(1, 3),
        how: StoreAction::Replace,
        flags: deleted(),
        unchanged_since: Some(before),
        silent: false,
    };
    let Response::Stored { messages, modified, own_modseq, modseq } = client.request(request).await else {
        panic!()
    };
    assert_eq!((messages.len(), modified, own_modseq), (1, set(&[1, 3]), Some(modseq)));
    assert_eq!(*messages[0].flags, deleted());
    // Unchanged flags are reported without a new mod-sequence.
    let (messages, same) = client.store(set(&[2]), StoreAction::Replace, deleted()).await;
    assert_eq!((messages.len(), same), (1, modseq));
    let long = Flags::from_list([Flag::Keyword(Keyword::new(&"k".repeat(200)).unwrap())]);
    let request = Request::Store {
        mailbox,
        uids: range(1, 3),
        how: StoreAction::Add,
        flags: long,
        unchanged_since: None,
        silent: false,
    };
    assert_eq!(client.failure(request).await, Failure::Limit);
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn large_sets_are_copied_moved_and_expunged_in_parts() {
    let fixture = Fixture::new().await;
    fixture.fill(2).await;
    let mut client = fixture.session();
    let total = client.select("INBOX").await.uids.len();
    assert_eq!(total, 2 * WORK);
    let from = client.id();
    let copy =
        |uids, to, remove| Request::Copy { mailbox: from, uids, to: mailbox(to), remove, require_all: false };
    assert_eq!(client.failure(copy(range(1, 9), "nowhere", false)).await, Failure::NonExistent);
    let Response::Copied { source, target, .. } = client.request(copy(range(1, 9999), "Sent", false)).await
    else {
        panic!()
    };
    assert_eq!((source, target), (range(1, total), range(1, total)));
    let moved = range(2, WORK + 10);
    let Response::Copied { source, target, modseq, .. } =
        client.request(copy(moved.clone(), "Sent", true)).await
    else {
        panic!()
    };
    assert_eq!((&source, target.len()), (&moved, moved.len()));
    assert_eq!(target.first(), Some(uid(total + 1)));
    let selected = client.select("INBOX").await;
    assert_eq!((selected.uids.len(), selected.highest_modseq), (total - moved.len(), modseq));
    // The set includes UIDs that do not exist.
    client.select("Sent").await;
    let all = range(1, 99_999);
    let (messages, _) = client.store(all.clone(), StoreAction::Add, deleted()).await;
    assert_eq!(u32::try_from(messages.len()), Ok(total + moved.len()));
    assert_eq!(client.expunge(all).await.len(), total + moved.len());
    assert!(client.select("Sent").await.uids.is_empty());
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_full_disk_rejects_appends_but_serves_reads() {
    let settings = estafette_storage::Settings { min_free_bytes: u64::MAX, ..Default::default() };
    let fixture = Fixture::with(Options { storage: settings, ..Options::default() }).await;
    let mut client = fixture.session();
    assert!(client.select("INBOX").await.uids.is_empty());
    let body = vec![Bytes::from_static(b"x")];
    let request = Request::Append {
        name: mailbox("INBOX"),
        flags: seen(),
        date: None,
        spool_handle: None,
        body,
        binary: false,
    };
    assert_eq!(client.failure(request).await, Failure::Unavailable);
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_lost_blob_is_an_error_and_not_an_expunge() {
    let fixture = Fixture::new().await;
    let mut client = fixture.session();
    for text in ["one", "two"] {
        client.append("INBOX", seen(), text).await;
    }
    let mailbox = client.select("INBOX").await.id;
    let row =
        estafette_mailbox::read::message(fixture.mail.store(), AT.mailbox(mailbox), uid(2)).unwrap().unwrap();
    let mut batch = Batch::new();
    let mut end = row.blob.0.to_vec();
    end.push(0xFF);
    batch.delete_range(Family::Blob, row.blob.0.to_vec()..end.clone());
    batch.delete_range(Family::BlobRef, row.blob.0.to_vec()..end);
    fixture.mail.store().apply_batch(batch).unwrap();
    // The messages before the lost one are returned.
    let (messages, through) = client.fetch(range(1, 2), BODY, 100).await;
    assert_eq!((messages.len(), through), (1, uid(1)));
    let request = Request::Fetch { mailbox, uids: set(&[2]), items: BODY, budget_bytes: 100 };
    assert_eq!(client.failure(request).await, Failure::Damaged);
    assert_eq!(client.fetch(range(1, 2), FetchItems::default(), 100).await.0.len(), 2);
    fixture.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn keywords_and_modseq_are_as_current_as_fetched_messages() {
    let fixture = Fixture::new().await;
    let mut reader = fixture.session();
    let mut writer = fixture.session();
    reader.append("INBOX", seen(), "one").await;
    let before = reader.select("INBOX").await.highest_modseq;
    writer.select("INBOX").await;
    assert_eq!(reader.fetch(set(&[1]), FetchItems::default(), 0).await.0[0].flags, seen());
    for round in 0..20 {
        let keyword = Flag::Keyword(Keyword::new(&format!("$Round{round}")).unwrap());
        let flags = Flags::from_list([keyword]);
        let (_, modseq) = writer.store(set(&[1]), StoreAction::Replace, flags.clone()).await;
        let mailbox = reader.id();
        let request =
            Request::Fetch { mailbox, uids: set(&[1]), items: FetchItems::default(), budget_bytes: 0 };
        let Response::Fetched { messages, modseq: reported, .. } = reader.request(request).await else {
            panic!()
        };
        assert_eq!(messages[0].flags, flags);
        assert_eq!((messages[0].modseq, reported), (modseq, modseq));
        let changes = reader.changes(before, &set(&[1]), 10).await;
        assert_eq!((changes.through, changes.changed.len()), (modseq, 1));
        assert!(reader.changes(modseq, &set(&[1]), 10).await.changed.is_empty());
    }
    let request = Request::Delete { name: mailbox("other") };
    reader.done(Request::Create { name: mailbox("other"), special_use: Vec::new() }).await;
    writer.append("other", seen(), "two").await;
    writer.select("other").await;
    assert_eq!(writer.fetch(set(&[1]), FetchItems::default(), 0).await.0.len(), 1);
    reader.done(request).await;
    let mailbox = writer.id();
    let request = Request::Fetch { mailbox, uids: set(&[1]), items: FetchItems::default(), budget_bytes: 0 };
    assert_eq!(writer.failure(request).await, Failure::MailboxGone);
    fixture.end().await;
}
