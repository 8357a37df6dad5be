//! Tests of the readers with valid and hostile input.

mod formats;

use crate::header::{State, Writer};
use crate::maildir::{self, Content};
use crate::mbox::{Entry, Mbox, Message, Quoting};
use crate::names::{Naming, maildir_levels};
use crate::tree::{Remark, Tree};
use estafette_types::MailboxName;
use std::fs;
use std::io::{BufReader, Cursor, Read};
use std::path::Path;

const LIMIT: usize = 1 << 20;

fn read_all(text: &[u8], limit: usize) -> Vec<Entry> {
    // The small buffer makes lines span several reads.
    let source = BufReader::with_capacity(7, Cursor::new(text.to_vec()));
    let mut mbox = Mbox::open(source, limit, Quoting::Auto).unwrap().expect("an mbox");
    std::iter::from_fn(|| mbox.next_entry().unwrap()).collect()
}

fn bodies(text: &[u8]) -> Vec<String> {
    let one = |found| match found {
        Entry::Message(Message { body, .. }) => String::from_utf8(body).unwrap(),
        Entry::TooLarge { .. } => "too large".to_owned(),
    };
    read_all(text, LIMIT).into_iter().map(one).collect()
}

#[test]
fn messages_are_split_and_unquoted() {
    let text = b"From a@example.org Sat Jan  3 01:05:34 1996\nSubject: 1\n\n>From me\n>>From you\n> From them\nFrom here on, text\n\nFrom text too\n\nFrom b@example.org Sat Jan  3 01:05:35 1996\nSubject: 2\n\nend\n\n";
    assert_eq!(
        bodies(text),
        [
            "Subject: 1\r\n\r\nFrom me\r\n>From you\r\n> From them\r\nFrom here on, text\r\n\r\nFrom text too\r\n",
            "Subject: 2\r\n\r\nend\r\n"
        ]
    );
}

#[test]
fn line_ends_become_crlf_and_nothing_else_changes() {
    let text = b"From x Sat Jan  3 01:05:34 1996\r\nA: b\r\n\r\n\xff\0 bare \r inside\r\r\nlf\nno end";
    let Some(Entry::Message(Message { body, offset: 0, .. })) = read_all(text, LIMIT).pop() else { panic!() };
    assert_eq!(body, b"A: b\r\n\r\n\xff\0 bare \r inside\r\r\nlf\r\nno end");
    let text = b"From x Sat Jan  3 01:05:34 1996\nA: b\n\n\n\n\nc\n\n\n";
    assert_eq!(bodies(text), ["A: b\r\n\r\n\r\n\r\n\r\nc\r\n\r\n"]);
}

#[test]
fn separators_without_a_date_and_empty_messages() {
    assert_eq!(bodies(b"\n\nFrom \r\nA: 1\r\n\r\nFrom \r\nA: 2\r\n"), ["A: 1\r\n", "A: 2\r\n"]);
    assert_eq!(bodies(b"From - Sat Jan  3 01:05:34 1996\nFrom \nFrom \nA: 1\n"), ["A: 1\r\n"]);
    // Without an empty line before it, it is text.
    assert_eq!(bodies(b"From \nA: 1\nFrom \nB: 1\n"), ["A: 1\r\nFrom \r\nB: 1\r\n"]);
    assert!(bodies(b"From \n").is_empty());
    assert!(bodies(b"From x Sat Jan  3 01:05:34 1996\n\n").is_empty());
}

#[test]
fn other_files_are_rejected() {
    assert!(bodies(b"").is_empty() && bodies(b"\r\n\n").is_empty());
    for text in [b"Return-Path: <>\n".as_slice(), b"From", b"From x", b"\0\xff\n", b"from x\n"] {
        let source = BufReader::new(Cursor::new(text.to_vec()));
        assert!(Mbox::open(source, LIMIT, Quoting::Auto).unwrap().is_none(), "{text:?}");
    }
}

#[test]
fn dates_of_from_lines() {
    let date = |line: &str| {
        let text = format!("From {line}\nA: b\n");
        let Some(Entry::Message(Message { date_ms, .. })) = read_all(text.as_bytes(), LIMIT).pop() else {
            panic!()
        };
        date_ms
    };
    assert_eq!(date("a@b Thu Jan  1 00:00:01 1970"), Some(1000));
    assert_eq!(date("a@b Thu Jan  1 01:00 1970"), Some(3_600_000));
    assert_eq!(date("a@b Thu Jan  1 01:00:00 1970 +0100"), Some(0));
    assert_eq!(date("a@b Thu Jan  1 00:00:00 -0130 1970"), Some(5_400_000));
    assert_eq!(date("\"Sat x\"@b Thu Jan  1 00:00:00 UTC 1970"), Some(0));
    assert_eq!(date("a@b Sat Dec 31 23:59:60 2016"), Some(1_483_228_799_000));
    for bad in [
        "a@b",
        "",
        "a@b Sat Foo 1 00:00:00 1970",
        "a@b Sat Feb 30 00:00:00 1970",
        "Sat Jan 1 99:00:00 1970",
        "Sat",
    ] {
        assert_eq!(date(bad), None, "{bad}");
    }
}

/// A deterministic pseudo-random generator.
struct Numbers(u64);

impl Numbers {
    fn below(&mut self, limit: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(self.0 >> 33).unwrap() % limit
    }
}

#[test]
fn mboxrd_quoting_round_trips() {
    const PARTS: [&str; 12] = [
        "From ",
        ">From ",
        ">",
        ">>From x",
        "From a Sat Jan  3 01:05:34 1996",
        "\n",
        "\n\n",
        "\r",
        "\r\n",
        "From",
        "x",
        "é\0",
    ];
    let mut numbers = Numbers(1);
    for _ in 0..2000 {
        let count = 1 + numbers.below(4);
        let message = |numbers: &mut Numbers| {
            let parts = numbers.below(12);
            (0..parts).fold("A: b\n".to_owned(), |text, _| text + PARTS[numbers.below(PARTS.len())]) + "end\n"
        };
        let messages: Vec<String> = (0..count).map(|_| message(&mut numbers)).collect();
        let mut text = String::new();
        for message in &messages {
            text.push_str("From a Sat Jan  3 01:05:34 1996\n");
            for line in message.split_inclusive('\n') {
                let quoted = line.trim_start_matches('>').starts_with("From ");
                text.push_str(if quoted { ">" } else { "" });
                text.push_str(line);
            }
            text.push('\n');
        }
        let wanted: Vec<String> =
            messages.iter().map(|message| message.replace("\r\n", "\n").replace('\n', "\r\n")).collect();
        assert_eq!(bodies(text.as_bytes()), wanted, "{text:?}");
    }
}

#[test]
fn large_messages_are_skipped() {
    let mut text = b"From a Sat Jan  3 01:05:34 1996\nA: 1\n\n".to_vec();
    text.extend(std::iter::repeat_n(b'x', 5000));
    text.extend_from_slice(b"\n\nFrom b Sat Jan  3 01:05:34 1996\nA: 2\n");
    let found = read_all(&text, 1000);
    assert!(
        matches!(found.as_slice(), [Entry::TooLarge { offset: 0 }, Entry::Message(Message { body, .. })] if body == b"A: 2\r\n")
    );
}

/// Produces a header and then `left` copies of one byte, without storing them.
struct Endless {
    head: Cursor<&'static [u8]>,
    byte: u8,
    left: u64,
}

impl Read for Endless {
    fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
        let head = self.head.read(buffer)?;
        if head > 0 {
            return Ok(head);
        }
        let count = buffer.len().min(usize::try_from(self.left).unwrap());
        buffer[..count].fill(self.byte);
        self.left -= count as u64;
        Ok(count)
    }
}

/// The number of bytes that an [`Endless`] source repeats.
const TOTAL: u64 = 8 << 20;

#[test]
fn endless_lines_cost_time_but_no_memory() {
    for byte in [b'x', b'>', b'\n', b'\r', 0] {
        let head: &[u8] = b"From a Sat Jan  3 01:05:34 1996\nA: 1\n\n";
        let source = Endless { head: Cursor::new(head), byte, left: TOTAL };
        let mut mbox = Mbox::open(BufReader::new(source), 100_000, Quoting::Auto).unwrap().unwrap();
        assert!(matches!(mbox.next_entry().unwrap(), Some(Entry::TooLarge { .. })), "{byte}");
        assert!(mbox.next_entry().unwrap().is_none());
        assert_eq!(mbox.offset(), head.len() as u64 + TOTAL);
    }
}

#[test]
fn flags_of_the_header() {
    let flags = |text: &str| State::of(text.as_bytes(), Writer::Other).flags;
    assert_eq!(
        flags("Status: RO\r\nX-Status: AF\r\n\r\nStatus: D\r\n"),
        ["\\Seen", "\\Answered", "\\Flagged"]
    );
    assert_eq!(flags("X-STATUS:T\r\nX-Keywords: work, $Label1 b(d\r\n"), ["\\Draft", "work", "$Label1"]);
    assert_eq!(flags("X-Mozilla-Status: 1005\r\n"), ["\\Seen", "\\Flagged", "$Forwarded"]);
    assert!(flags("Status\r\nX-Mozilla-Status: zz\r\n: x\r\n").is_empty());
    assert!(State::of(&[b'\n'; 100], Writer::Other).flags.is_empty());
    State::of(&vec![b':'; 10 << 20], Writer::Other);
}

fn write(folder: &Path, name: &str, text: &str) {
    fs::create_dir_all(folder).unwrap();
    fs::write(folder.join(name), text).unwrap();
}

#[test]
fn maildir_folders_and_flags() {
    let root = tempfile::tempdir().unwrap();
    let root = root.path();
    write(&root.join("cur"), "1.a:2,RS", "A: 1\n");
    write(&root.join("cur"), "2.b;2,FTDPab", "A: 2\n");
    write(&root.join("cur"), ".hidden", "");
    write(&root.join("new"), "3.c", "A: 3\n");
    write(&root.join("tmp"), "4.d", "A: 4\n");
    write(root, "dovecot-keywords", "0 work\n1 bad keyword\n2 later\nx\n");
    write(&root.join(".Sent.2024/cur"), "5", "A: 5\n");
    write(&root.join(".R&AOk-sum&AOk-/new"), "6", "A: 6\n");
    write(&root.join(".a&b/cur"), "7", "A: 7\n");
    write(&root.join(".x..y/cur"), "8", "A: 8\n");
    fs::create_dir_all(root.join(".no-maildir")).unwrap();
    let tree = Tree::of_maildirs(root, &Naming::default()).unwrap().unwrap();
    let names: Vec<&str> = tree.folders.iter().map(|folder| folder.mailbox.as_str()).collect();
    assert_eq!(names, ["INBOX", "Résumé", "Sent/2024", "a&b"]);
    assert!(matches!(tree.remarks.as_slice(), [(path, Remark::InvalidName(_))] if path.ends_with(".x..y")));
    let naming = Naming { base: MailboxName::parse("Old").ok(), keep_names: false };
    let below = Tree::of_maildirs(root, &naming).unwrap().unwrap();
    assert_eq!(below.folders[2].mailbox.as_str(), "Old/Sent/2024");
    let entries = maildir::entries(root).unwrap();
    let flags: Vec<&[String]> = entries.iter().map(|entry| entry.flags.as_slice()).collect();
    assert_eq!(flags[0], ["\\Answered", "\\Seen"]);
    assert_eq!(flags[1], ["\\Flagged", "\\Deleted", "\\Draft", "$Forwarded", "work"]);
    assert_eq!(flags[2], [] as [&str; 0]);
    assert_eq!(entries.len(), 3);
}

#[test]
fn maildir_reads_plain_files_only() {
    let root = tempfile::tempdir().unwrap();
    let path = root.path().join("message");
    fs::write(&path, b"A: 1\n\nb\r\nc\n\xff\0\n").unwrap();
    let file = fs::File::options().write(true).open(&path).unwrap();
    file.set_modified(std::time::UNIX_EPOCH + std::time::Duration::from_millis(1_500)).unwrap();
    let body = b"A: 1\r\n\r\nb\r\nc\r\n\xff\0\r\n".to_vec();
    assert_eq!(
        maildir::content(&path, LIMIT).unwrap(),
        Content::Body { body, date_ms: Some(1500), truncated: false }
    );
    assert_eq!(maildir::content(&path, 5).unwrap(), Content::TooLarge);
    let link = root.path().join("link");
    std::os::unix::fs::symlink(&path, &link).unwrap();
    assert_eq!(maildir::content(&link, LIMIT).unwrap(), Content::NotRegularFile);
    assert_eq!(maildir::content(root.path(), LIMIT).unwrap(), Content::NotRegularFile);
}

#[test]
fn folder_names_are_decoded_from_modified_utf7() {
    let name = |text: &str| {
        let levels = maildir_levels(format!(".{text}").as_ref(), false)?;
        Naming::default().mailbox(&levels).map(String::from).ok()
    };
    for (encoded, decoded) in [
        ("Sent", "Sent"),
        ("R&AOk-sum&AOk-", "Résumé"),
        ("Q&-A", "Q&A"),
        ("~peter.mail.&U,BTFw-.&ZeVnLIqe-", "~peter/mail/台北/日本語"),
        ("&2D3eAA-", "😀"),
    ] {
        assert_eq!(name(encoded).as_deref(), Some(decoded));
    }
    for literal in ["&", "&AOk", "&A-", "&AOkA-", "&2D0-", "&====-", "é"] {
        assert_eq!(name(literal).as_deref(), Some(literal));
    }
    assert_eq!(name("&\u{7f}-"), None);
}
