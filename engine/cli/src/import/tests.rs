//! Tests of import IDs and of the packing of messages into batches.

use super::batch::Ids;
use super::read::{self, Event, Limits, Source};
use estafette_types::MailboxName;
use std::fs;
use tokio::sync::mpsc;

#[test]
fn import_ids_are_repeatable_and_distinguish_identical_messages() {
    let run = || {
        let mut ids = Ids::default();
        let (inbox, other) = (MailboxName::inbox(), MailboxName::parse("x").unwrap());
        [ids.next(&inbox, b"a"), ids.next(&inbox, b"a"), ids.next(&inbox, b"b"), ids.next(&other, b"a")]
    };
    let first = run();
    assert_eq!(first, run());
    for (place, id) in first.iter().enumerate() {
        assert!(id.len() == 32 && !first[..place].contains(id));
    }
}

/// Reads a source to its end and collects the events.
fn events(source: Source, limits: Limits) -> Vec<Event> {
    let (sender, mut receiver) = mpsc::channel(1);
    let reader = std::thread::spawn(move || read::read(&source, limits, &sender));
    let mut events = Vec::new();
    while let Some(event) = receiver.blocking_recv() {
        events.push(event);
    }
    reader.join().unwrap().unwrap();
    events
}

#[test]
fn batches_keep_to_the_limits_and_the_order() {
    let root = tempfile::tempdir().unwrap();
    let path = root.path().join("mbox");
    let text: String = (0..10)
        .map(|n| format!("From x Sat Jan  3 01:05:34 1996\nA: {n}\n\n{}\n\n", "y".repeat(n * 50)))
        .collect();
    fs::write(&path, &text).unwrap();
    let limits = Limits { message_bytes: 400, batch_messages: 3, batch_bytes: 1000 };
    let events = events(Source::Mbox { path, mailbox: MailboxName::inbox() }, limits);
    let mut places = Vec::new();
    let (mut skipped, mut last) = (0, 0);
    for event in events {
        match event {
            Event::Total { amount, bytes } => assert!(bytes && amount == text.len() as u64),
            Event::Skipped { .. } => skipped += 1,
            Event::Batch { batch, position } => {
                assert!(
                    batch.parts.len() <= 3 && batch.parts.iter().map(|p| p.bytes()).sum::<usize>() <= 1000
                );
                assert!(position > last);
                last = position;
                places.extend(batch.parts.into_iter().map(|part| part.place));
            }
        }
    }
    assert_eq!((skipped, places.len()), (2, 8));
    let offset = |place: &String| place.rsplit(' ').next().unwrap().parse::<u64>().unwrap();
    assert!(places.windows(2).all(|pair| offset(&pair[0]) < offset(&pair[1])));
}

#[test]
fn a_source_in_the_wrong_format_is_rejected() {
    let root = tempfile::tempdir().unwrap();
    let limits = Limits { message_bytes: 400, batch_messages: 3, batch_bytes: 1000 };
    let refused = |source: Source| {
        let (sender, _receiver) = mpsc::channel(10);
        read::read(&source, limits, &sender).unwrap_err().to_string()
    };
    let path = root.path().join("text");
    fs::write(&path, "text\n").unwrap();
    assert!(refused(Source::Mbox { path, mailbox: MailboxName::inbox() }).contains("not an mbox"));
    assert!(refused(Source::Maildir { path: root.path().to_owned(), base: None }).contains("not a Maildir"));
    let path = root.path().join("absent");
    assert!(refused(Source::Mbox { path, mailbox: MailboxName::inbox() }).contains("absent"));
}
