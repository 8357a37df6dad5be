//! Tests of the variants that particular programs write. `tests/clients/migration/test_import.py`
//! uses the programs themselves.

use super::{LIMIT, bodies, read_all, write};
use crate::compression::unpack;
use crate::gmail::Labels;
use crate::header::{self, State, Writer};
use crate::maildir::{self, Content};
use crate::mbox::{Entry, Mbox, Quoting};
use crate::names::{Naming, Subscriptions, maildir_levels, mbox_levels};
use crate::tree::Tree;
use std::io::{BufReader, ErrorKind, Read, Write};
use std::os::unix::fs::symlink;

const FROM: &str = "From a@b Sat Jan  3 01:05:34 1996\n";

#[test]
fn undated_and_unspaced_separators_split() {
    for separator in
        ["From - ", "From -", "From a@b", "From MAILER-DAEMON", "From a@b Sa 3. Jän 1996", "From jane"]
    {
        let text = format!("{separator}\nA: 1\n\nx\n\n{separator}\nA: 2\n\nFrom here\non\n");
        assert_eq!(
            bodies(text.as_bytes()),
            ["A: 1\r\n\r\nx\r\n", "A: 2\r\n\r\nFrom here\r\non\r\n"],
            "{separator}"
        );
    }
    assert_eq!(bodies(b"From a@b\nA: 1\n\nx\nFrom a@b\nA: 2\n").len(), 2);
    assert!(Mbox::open(b"From here on\nprose\n".as_slice(), LIMIT, Quoting::Auto).unwrap().is_none());
    assert_eq!(bodies(format!("{FROM}A: 1\n\nx\n{FROM}A: 2\n").as_bytes()).len(), 2);
    assert_eq!(bodies(format!("{FROM}A: 1\n\nx\n{FROM}prose\n").as_bytes()).len(), 1);
    assert_eq!(bodies(format!("{FROM}A: 1\n\nFrom the agenda\nTopic: x\n").as_bytes()).len(), 1);
}

#[test]
fn a_correct_content_length_protects_the_body() {
    let body = format!("x\n\n{FROM}A: quoted\n>From y\n\n");
    let crlf = |text: String| text.replace('\n', "\r\n");
    let one = format!("Content-Length: {}\n\n{body}", body.len());
    for gap in ["\n", ""] {
        let text = format!("{FROM}{one}{gap}{FROM}{one}{gap}");
        assert_eq!(bodies(text.as_bytes()), [crlf(one.clone()), crlf(one.clone())]);
        let skipped = read_all(text.as_bytes(), 30);
        assert!(matches!(skipped.as_slice(), [Entry::TooLarge { .. }, Entry::TooLarge { .. }]));
    }
    for wrong in ["0", "3", "40", "9999", "18446744073709551615", "-1", "x"] {
        let first = format!("Content-Length: {wrong}\n\n>From y\n");
        let text = format!("{FROM}{first}\n{FROM}A: 2\n\nend\n");
        assert_eq!(bodies(text.as_bytes()), [crlf(first.replace('>', "")), crlf("A: 2\n\nend\n".into())]);
    }
    // In Thunderbird's files the field is the sender's, and may reach a later separator by chance.
    assert_eq!(bodies(b"From -\nContent-Length: 15\n\nx\n\nFrom -\nA: 2\n\nFrom -\nA: 3\n").len(), 3);
}

#[test]
fn a_file_that_ends_inside_a_counted_message_is_truncated() {
    let text = format!("{FROM}Content-Length: 2\n\nx\n\n{FROM}Content-Length: 500\n\nx\n\n{FROM}A: cut");
    let truncated = |entry| matches!(entry, Entry::Message(message) if message.truncated);
    assert_eq!(
        read_all(text.as_bytes(), LIMIT).into_iter().map(truncated).collect::<Vec<_>>(),
        [false, true]
    );
}

#[test]
fn quoting_can_be_chosen() {
    let text = format!("{FROM}A: 1\n\n>From a\n>>From b\n");
    for (quoting, wanted) in
        [(Quoting::Mboxo, "From a\r\n>>From b\r\n"), (Quoting::None, ">From a\r\n>>From b\r\n")]
    {
        let entry = Mbox::open(text.as_bytes(), LIMIT, quoting).unwrap().unwrap().next_entry().unwrap();
        let Some(Entry::Message(message)) = entry else { panic!() };
        assert_eq!(message.body, format!("A: 1\r\n\r\n{wanted}").as_bytes());
    }
}

fn gzip(data: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(data).unwrap();
    encoder.finish().unwrap()
}

fn unpacked(data: &[u8], limit: u64) -> std::io::Result<Vec<u8>> {
    let mut out = Vec::new();
    unpack(data, limit)?.unwrap().read_to_end(&mut out).map(|_| out)
}

#[test]
fn compressed_data_is_whole_or_an_error() {
    let text = b"Subject: packed\n\n0123456789 0123456789 0123456789\n";
    let mut bzip2 = bzip2::write::BzEncoder::new(Vec::new(), bzip2::Compression::fast());
    bzip2.write_all(text).unwrap();
    let mut zstd = zstd::Encoder::new(Vec::new(), 1).unwrap();
    zstd.include_checksum(true).unwrap();
    zstd.write_all(text).unwrap();
    let block = lz4_flex::block::compress(text);
    let size = u32::try_from(block.len()).unwrap().to_be_bytes();
    let lz4 = [b"Dovecot-LZ4\r*\x9b\xc5\0\x01\0\0".as_slice(), &size, &block].concat();
    for (packed, has_checksum) in
        [(gzip(text), true), (bzip2.finish().unwrap(), true), (zstd.finish().unwrap(), true), (lz4, false)]
    {
        assert_eq!(unpacked(&packed, text.len() as u64).unwrap(), text);
        assert_eq!(unpacked(&packed, text.len() as u64 - 1).unwrap_err().kind(), ErrorKind::FileTooLarge);
        for length in 20..packed.len() {
            assert!(unpacked(&packed[..length], 1000).is_err(), "{length} of {packed:?}");
        }
        if has_checksum {
            assert_eq!(unpacked(&packed.repeat(2), 1000).unwrap(), text.repeat(2));
            assert!(unpacked(&packed.repeat(2)[..packed.len() + 20], 1000).is_err());
            for at in 20..packed.len() {
                let mut changed = packed.clone();
                changed[at] ^= 0x10;
                assert!(unpacked(&changed, 1000).ok().is_none_or(|out| out == text), "{at} of {packed:?}");
            }
        }
    }
}

#[test]
fn the_window_of_a_zstd_frame_is_limited() {
    // The magic, a header with only the window size, and one raw block.
    let frame = |window_log: u8| [0x28, 0xb5, 0x2f, 0xfd, 0, (window_log - 10) << 3, 9, 0, 0, b'x'];
    assert_eq!(unpacked(&frame(27), 1000).unwrap(), b"x");
    assert!(unpacked(&frame(28), 1000).is_err());
    assert!(unpacked(&[frame(27), frame(28)].concat(), 1000).is_err());
}

#[test]
fn messages_before_a_read_error_are_returned() {
    let text = format!("{FROM}Content-Length: 9999\n\nx\n\n{FROM}A: 2\n\ncut");
    let packed = gzip(text.as_bytes());
    let source = BufReader::new(unpack(&packed[..packed.len() - 4], 1000).unwrap().unwrap());
    let mut mbox = Mbox::open(source, LIMIT, Quoting::Auto).unwrap().unwrap();
    assert!(matches!(mbox.next_entry(), Ok(Some(Entry::Message(_)))));
    assert!(mbox.next_entry().is_err());
}

#[test]
fn maildir_files_that_are_no_message_are_recognized() {
    let root = tempfile::tempdir().unwrap();
    let content = |name: &str, data: &[u8]| {
        std::fs::write(root.path().join(name), data).unwrap();
        maildir::content(&root.path().join(name), 1000).unwrap()
    };
    assert_eq!(content("a", b"CRYPTED\x03\x07\x02"), Content::Encrypted);
    assert_eq!(content("a", &gzip(b"")), Content::Empty);
    assert_eq!(content("a", &gzip(&[b'x'; 2000])), Content::TooLarge);
    for data in
        [b"\x04\x22\x4d\x18Subject: x\n".as_slice(), b"PK\x03\x04", b"a:\x01\x02", b"notes\n", &[0; 9]]
    {
        assert_eq!(content("a", data), Content::Unknown, "{data:?}");
    }
    assert_eq!(content("a", &gzip(&gzip(b"A: 1\n"))), Content::Unknown);
    for text in ["\nno header\n", "\u{feff}A: 1\n", "From a\nA: 1\n", "Subject: \0\n"] {
        assert!(matches!(content("a", text.as_bytes()), Content::Body { .. }), "{text:?}");
    }
    for (name, wanted) in [("1,S=5:2,", false), ("1,S=6", false), ("1,S=3", false), ("1,S=70,W=72", true)] {
        assert!(matches!(content(name, b"A: 1\n"), Content::Body { truncated, .. } if truncated == wanted));
    }
}

#[test]
fn only_the_writers_own_state_fields_count() {
    let state = |text: &str, writer| State::of(text.as_bytes(), writer);
    let twice = "X-Mozilla-Status: 0000\r\nStatus: RO\r\nX-Mozilla-Status: 0009\r\n";
    assert_eq!(state(twice, Writer::Thunderbird), State::default());
    assert!(state("X-Mozilla-Status: 0009\r\n", Writer::Other).expunged);
    assert!(state("X-Mozilla-Status: 0009\r\nReceived: x\r\n", Writer::Thunderbird).expunged);
    assert!(!state("Received: x\r\nX-Mozilla-Status: 0009\r\n", Writer::Thunderbird).expunged);
    assert!(!state("Return-Path: <>\r\nX-Mozilla-Status: 0008\r\n", Writer::Other).expunged);
    assert_eq!(state("X-Mozilla-Status: 0009\r\nX-UID: 4\r\n", Writer::Other), State::default());
    assert_eq!(state("Return-Path: <>\r\nX-Gmail-Labels: Trash\r\n", Writer::Other), State::default());
    assert_eq!(state("Status: Delivered\r\n", Writer::Other), State::default());
    assert_eq!(state("X-Keywords: a\r\n b\r\n", Writer::Other).flags, ["a", "b"]);
    assert!(header::is_folder_data(b"X-IMAP: 17 0000000001\r\n"));
    assert!(!header::is_folder_data(b"Received: by x\r\nX-IMAP: 17 1\r\n"));
    assert!(!header::is_folder_data(b"X-IMAPbase: 17 1\r\n"));
}

#[test]
fn the_date_falls_back_to_the_last_delivery() {
    let received = "Received: by x;\r\n Fri, 2 Jan 1970 00:00:00 +0000\r\n";
    let date = |field: &str| header::date_ms(format!("{received}{field}").as_bytes());
    assert_eq!(date("Date: Thu, 1 Jan 1970 00:00:01 +0000\r\n"), Some(1000));
    for field in ["", "Date: soon\r\n", "Date: Sat, 1 Jan 2050 00:00:00 +0000\r\n"] {
        assert_eq!(date(field), Some(86_400_000));
    }
}

#[test]
fn stable_parts_omit_state_and_quoting_only() {
    let mut stable = Vec::new();
    let text =
        "X-Mozilla-Status: 1\r\nA: 1\r\nX-Keywords: a\r\n b\r\n\r\n>>From a\r\nx>From b\r\nStatus: R\r\n";
    header::stable_parts(text.as_bytes(), |part| stable.extend_from_slice(part));
    assert_eq!(stable, b"A: 1\r\n\r\nFrom a\r\nx>From b\r\nStatus: R\r\n");
}

#[test]
fn labels_give_folders_and_flags() {
    for (value, folders, flags) in [
        ("Spam,Unread,Work", "Junk", ""),
        ("Inbox,Important,Opened,Category Updates", "INBOX", "$Important \\Seen"),
        ("Archived,Starred,IMAP_$Forwarded", "Archive", "\\Flagged $Forwarded \\Seen"),
        ("", "Archive", "\\Seen"),
        ("Drafts", "Drafts", "\\Seen \\Draft"),
        ("\"a, \"\"b\"\"\",5\" disk,Work/2024,\r\n Unread", "a, \"b\"|5\" disk|Work/2024", ""),
        ("=?UTF-8?Q?Posteingang,Ge=C3=B6ffnet,B=C3=BCro?=", "INBOX|Büro", "\\Seen"),
        ("Boîte de réception,Non lus,Catégorie\u{a0}: Promotions", "INBOX", ""),
    ] {
        let labels = Labels::parse(value.as_bytes());
        assert_eq!((labels.folders.join("|").as_str(), labels.flags.join(" ").as_str()), (folders, flags));
    }
}

#[test]
fn paths_become_mailbox_names() {
    let name = |levels: Option<Vec<String>>| Naming::default().mailbox(&levels.unwrap()).unwrap().to_string();
    for (path, wanted) in [
        (r".v1\2e2.a\5c2e", r"v1.2/a\2e"),
        (r".a\2fb", "a_b"),
        ("Work/v1.2", "Work/v1.2"),
        ("Work/.2024", "Work/2024"),
        ("..sub", "INBOX/sub"),
        (".Sent Messages.2020", "Sent/2020"),
        (".INBOX.spam", "Junk"),
        ("[Gmail]/Sent Mail", "Sent"),
        ("Work/Sent Items", "Work/Sent Items"),
        ("Inbox.sbd/a", "INBOX/a"),
    ] {
        assert_eq!(name(maildir_levels(path.as_ref(), false)), wanted);
    }
    assert_eq!(name(maildir_levels("Work.2024".as_ref(), true)), "Work/2024");
    for (path, wanted) in [("a.sbd/b.c", "a/b.c"), ("A.mbox/mbox", "A"), ("mbox", "mbox"), ("x.mbox.gz", "x")]
    {
        assert_eq!(name(mbox_levels(path.as_ref())), wanted);
    }
    let levels = ["a".to_owned(), "é".to_owned()];
    for file in ["V\t2\n\na\t&AOk-\n", "a.é\n", "a/é\n", "INBOX.a.&AOk-\n"] {
        let subscriptions = Subscriptions::parse(file.as_bytes());
        assert!(subscriptions.contains(&levels) && !subscriptions.contains(&levels[..1]), "{file:?}");
    }
}

#[test]
fn whatever_a_maildir_tree_leaves_out_has_a_remark() {
    let root = tempfile::tempdir().unwrap();
    let outside = tempfile::tempdir().unwrap();
    let root = root.path();
    for folder in ["cur", ".A/cur", "B/new/cur", "example.org/jane/cur", "..DOVECOT-TRASHED/cur"] {
        write(&root.join(folder), "1", "A: 1\n");
    }
    write(&root.join("example.org/jane"), "maildirsize", "0S\n");
    write(root, "old.mbox", FROM);
    write(root, "dovecot-uidlist", "3 V1 N1\n");
    write(&root.join(".Empty"), "maildirfolder", "");
    symlink(".A", root.join(".Alias")).unwrap();
    symlink(outside.path(), root.join(".A/new")).unwrap();
    write(outside.path(), "2", "A: 2\n");
    let tree = Tree::of_maildirs(root, &Naming::default()).unwrap().unwrap();
    let names: Vec<&str> = tree.folders.iter().map(|folder| folder.mailbox.as_str()).collect();
    assert_eq!(names, ["INBOX", "A", "Empty", "B/new"]);
    let remarks: Vec<(&str, bool)> = (tree.remarks.iter())
        .map(|(path, remark)| (path.strip_prefix(root).unwrap().to_str().unwrap(), remark.is_loss()))
        .collect();
    let wanted = [
        ("..DOVECOT-TRASHED", false),
        (".A/new", true),
        (".Alias", false),
        ("example.org/jane", true),
        ("old.mbox", true),
    ];
    assert_eq!(remarks, wanted);
    assert_eq!(maildir::entries(&root.join(".A")).unwrap().len(), 1);
}

#[test]
fn binary_parts_keep_their_line_endings() {
    let before = "Content-Type: multipart/mixed; boundary=b\n\n--b\nContent-Transfer-Encoding: binary\n\n";
    let content = "\n\0\n\r\n\nx\r\n\n";
    let after = "--b\n\ntext\n--b--\n";
    let message = [before, content, after].concat();
    let expected = [&before.replace('\n', "\r\n"), content, &after.replace('\n', "\r\n")].concat();
    assert_eq!(bodies(format!("{FROM}{message}\n{FROM}{message}\n").as_bytes()), [expected.as_str(); 2]);
    let mut file = tempfile::NamedTempFile::new().unwrap();
    file.write_all(message.as_bytes()).unwrap();
    let Content::Body { body, .. } = maildir::content(file.path(), LIMIT).unwrap() else { panic!() };
    assert_eq!(body, expected.as_bytes());
    assert!(matches!(maildir::content(file.path(), expected.len() - 1).unwrap(), Content::TooLarge));
}

#[test]
fn xz_is_refused() {
    let error = unpack(b"\xfd7zXZ\0\0\x04".as_slice(), u64::MAX).err().unwrap();
    assert_eq!(error.kind(), ErrorKind::Unsupported);
}
