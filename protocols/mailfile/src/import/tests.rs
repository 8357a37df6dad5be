//! Tests of import IDs and of the packing of messages into batches.

use super::Ids;
use super::pack::{Event, Limits, Loss};
use super::read::{self, Format, Source};
use crate::mbox::Quoting;
use crate::names::Naming;
use estafette_types::MailboxName;
use std::fs;
use std::path::PathBuf;

#[test]
fn import_ids_are_repeatable_and_distinguish_identical_messages() {
    let run = || {
        let mut ids = Ids::default();
        let inbox = MailboxName::inbox();
        let other = MailboxName::parse("x").unwrap();
        [ids.next(&inbox, b"a"), ids.next(&inbox, b"a"), ids.next(&inbox, b"b"), ids.next(&other, b"a")]
    };
    let first = run();
    assert_eq!(first, run());
    for (place, id) in first.iter().enumerate() {
        assert!(!first[..place].contains(id));
    }
}

#[test]
fn import_ids_of_messages_without_state_fields_never_change() {
    let mailbox = MailboxName::inbox();
    let body = b"Subject: a\r\n\r\nb\r\n";
    let mut hasher = blake3::Hasher::new_derive_key("estafette import of messages, 1");
    hasher.update(&5u64.to_le_bytes()).update(b"INBOX").update(blake3::hash(body).as_bytes());
    hasher.update(&0u64.to_le_bytes());
    assert_eq!(Ids::default().next(&mailbox, body), hasher.finalize().as_bytes()[..16]);
}

fn mbox(path: PathBuf) -> Source {
    Source {
        path,
        format: Format::Mbox { quoting: Quoting::Auto, use_labels: true },
        naming: Naming::default(),
    }
}

/// Reads a source to its end and collects the events.
fn events(source: Source, limits: Limits) -> Vec<Event> {
    let mut events = Vec::new();
    let mut collect = |event| {
        events.push(event);
        Ok(())
    };
    read::read(&source, limits, &mut collect).unwrap();
    events
}

#[test]
fn flags_that_a_maildir_keeps_elsewhere_are_reported() {
    for (message, file, content, wanted) in [
        ("1.a:2,Sa", "dovecot-keywords", "0 work\n", None),
        ("1.a:2,Sb", "dovecot-keywords", "0 work\n", Some("no valid name")),
        ("1.a:2,Sz", "dovecot-keywords", "25 last\n", Some("26 keyword letters")),
        ("1.a:2,", "dovecot.index.pvt.log", "", Some("private index")),
        ("1.a:2,", "courierimapkeywords/:list", "work\n\n1.a:0\n", Some("Courier")),
        ("1.a:2,", "courierimapkeywords/:list", "work\n\n2.gone:0\n", None),
    ] {
        let root = tempfile::tempdir().unwrap();
        for (name, text) in [(format!("cur/{message}"), "Subject: 1\n\n"), (file.to_owned(), content)] {
            let path = root.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        let source =
            Source { path: root.path().to_owned(), format: Format::Maildir, naming: Naming::default() };
        let limits = Limits { message_bytes: 1000, batch_messages: 10, batch_bytes: 10_000 };
        let mut reasons = Vec::new();
        for event in events(source, limits) {
            if let Event::Skipped { loss, reason, .. } = event {
                assert_eq!(loss, Loss::Label, "{reason}");
                reasons.push(reason);
            }
        }
        assert_eq!(reasons.len(), usize::from(wanted.is_some()), "{message} {file}: {reasons:?}");
        assert!(wanted.is_none_or(|text| reasons[0].contains(text)), "{reasons:?}");
    }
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
    let events = events(mbox(path), limits);
    let mut places = Vec::new();
    let mut skipped = 0;
    let mut last = 0;
    for event in events {
        match event {
            Event::Total { amount, bytes } => assert!(bytes && amount == text.len() as u64),
            Event::Skipped { .. } => skipped += 1,
            Event::Note { what, .. } => panic!("{what}"),
            Event::Mailbox { mailbox, .. } => assert!(mailbox.is_inbox() && places.is_empty()),
            Event::Batch { batch, position } => {
                assert!(
                    batch.parts.len() <= 3 && batch.parts.iter().map(|p| p.bytes()).sum::<usize>() <= 1000
                );
                assert!(position > last);
                last = position;
                places.extend(batch.parts.into_iter().map(|part| part.message.place));
            }
        }
    }
    assert_eq!((skipped, places.len()), (2, 8));
    let offset = |place: &String| place.rsplit(' ').next().unwrap().parse::<u64>().unwrap();
    assert!(places.windows(2).all(|pair| offset(&pair[0]) < offset(&pair[1])));
}

#[test]
fn interleaved_labels_share_batches() {
    let root = tempfile::tempdir().unwrap();
    let path = root.path().join("mbox");
    let message =
        |n| format!("From {n}@xxx Sat Jan  3 01:05:34 1996\nX-Gmail-Labels: L{}\nA: {n}\n\n", n % 2);
    fs::write(&path, (0..10).map(message).collect::<String>()).unwrap();
    let limits = Limits { message_bytes: 400, batch_messages: 100, batch_bytes: 10_000 };
    let size = |event| match event {
        Event::Batch { batch, .. } => Some((batch.mailbox.to_string(), batch.parts.len())),
        _ => None,
    };
    let batches: Vec<_> = events(mbox(path), limits).into_iter().filter_map(size).collect();
    assert_eq!(batches, [("L0".to_owned(), 5), ("L1".to_owned(), 5)]);
}

#[test]
fn a_source_in_the_wrong_format_is_rejected() {
    let root = tempfile::tempdir().unwrap();
    let limits = Limits { message_bytes: 400, batch_messages: 3, batch_bytes: 1000 };
    let refused = |source: Source| read::read(&source, limits, &mut |_| Ok(())).unwrap_err().to_string();
    let path = root.path().join("text");
    fs::write(&path, "text\n").unwrap();
    assert!(refused(mbox(path)).contains("not an mbox"));
    assert!(
        refused(Source { format: Format::Maildir, ..mbox(root.path().to_owned()) }).contains("not a Maildir")
    );
    let path = root.path().join("absent");
    assert!(refused(mbox(path)).contains("No such file"));
}
