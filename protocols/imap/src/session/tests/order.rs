//! SORT, THREAD and PARTIAL.

use crate::codec::order::{Order, ThreadItem};
use crate::session::order::{Arranged, FirstAddress, OrderKeys, Summary};
use crate::session::testing::{Client, uid, world};
use proptest::prelude::*;

/// Selects a mailbox with these headers, whose lines are separated by `|`.
fn mailbox(headers: &[&str]) -> Client {
    let messages: Vec<String> =
        headers.iter().map(|one| format!("{}\r\n\r\n", one.replace('|', "\r\n"))).collect();
    Client::selected(&world(&messages.iter().map(String::as_bytes).collect::<Vec<_>>()), "INBOX")
}

/// The first response to a command that succeeds.
fn first(client: &mut Client, command: &str) -> String {
    let output = client.run(&format!("a {command}"));
    assert!(output.lines().last().unwrap().starts_with("a OK"), "{output}");
    output.lines().next().unwrap().to_owned()
}

#[test]
fn every_key_sorts() {
    let mut client = mailbox(&[
        "From: Zoe <a@z.example>|To: c@example.org|Subject: Re: [x] beta|Date: 2 Jan 2020 00:30 +0100",
        "From: b@example.org|To: Ann <d@example.org>|Cc: b@x|Subject: ALPHA|Date: 1 Jan 2020 23:45 +0000",
        "From: =?utf-8?q?=C3=89mile?= <C@example.org>|Cc: a@x|Subject: Beta",
    ]);
    for (keys, expected) in [
        ("ARRIVAL", "1 2 3"),
        ("REVERSE ARRIVAL", "1 2 3"),
        ("DATE", "3 1 2"),
        ("reverse date", "2 1 3"),
        ("SIZE", "3 1 2"),
        ("SUBJECT", "2 1 3"),
        ("REVERSE SUBJECT", "1 3 2"),
        ("SUBJECT SUBJECT REVERSE FROM", "2 3 1"),
        ("FROM", "1 2 3"),
        ("DISPLAYFROM", "2 3 1"),
        ("TO", "3 1 2"),
        ("DISPLAYTO", "3 2 1"),
        ("CC", "1 3 2"),
    ] {
        assert_eq!(
            first(&mut client, &format!("SORT ({keys}) UTF-8 ALL")),
            format!("* SORT {expected}"),
            "{keys}"
        );
    }
    assert_eq!(first(&mut client, "SORT (DATE) \"US-ASCII\" SUBJECT beta MODSEQ 1").get(..4), Some("* OK"));
    assert_eq!(first(&mut client, "SORT (DATE) US-ASCII SUBJECT beta MODSEQ 1"), "* SORT 3 1 (MODSEQ 4)");
    assert_eq!(first(&mut client, "SORT (DATE) US-ASCII SEEN"), "* SORT");
    assert!(client.run("a SORT (DATE) NONSENSE ALL").starts_with("a NO [BADCHARSET"));
    for bad in ["SORT () UTF-8 ALL", "SORT (REVERSE) UTF-8 ALL", "SORT (DATE) UTF-8", "THREAD REFS UTF-8 ALL"]
    {
        assert!(client.run(&format!("a {bad}")).starts_with("a BAD"), "{bad}");
    }
}

#[test]
fn sequence_numbers_outlive_an_expunge_by_another_session() {
    let mut client = mailbox(&["Subject: c", "Subject: b", "Subject: a"]);
    let mut other = Client::selected(&client.world, "INBOX");
    other.run("a STORE 1 +FLAGS (\\Deleted)");
    other.run("a EXPUNGE");
    assert_eq!(
        client.run("a SORT (SUBJECT) UTF-8 ALL"),
        "* SORT 3 2\r\na OK [EXPUNGEISSUED] SORT completed\r\n"
    );
    assert_eq!(
        client.run("a UID THREAD REFERENCES UTF-8 ALL"),
        "* THREAD (2)(3)\r\n* 1 EXPUNGE\r\na OK THREAD completed\r\n"
    );
    assert_eq!(first(&mut client, "THREAD REFERENCES UTF-8 ALL"), "* THREAD (1)(2)");
    assert_eq!(first(&mut client, "UID SORT (SUBJECT) UTF-8 ALL"), "* SORT 3 2");
}

#[test]
fn threads_follow_references_and_then_subjects() {
    for (headers, expected) in [
        (&[][..], ""),
        (
            &["Message-ID: a", "Message-ID: b|References: a", "References: a b", "References: a"],
            " (1 (2 3)(4))",
        ),
        // A reply before its parent, and a missing link between them.
        (&["References: a b", "Message-ID: a"], " (2 1)"),
        // A missing root keeps its children together, unless there is only one.
        (&["References: a", "References: a b", "References: c"], " ((1)(2))(3)"),
        // A repeated ID belongs to its first message.
        (&["Message-ID: a", "Message-ID: a", "References: a"], " (1 3)(2)"),
        (
            &["Message-ID: a|References: b", "Message-ID: b|References: a", "Message-ID: c|References: c"],
            " (2 1)(3)",
        ),
        // A message's own header overrides that of another.
        (
            &["References: a b", "Message-ID: b|References: c", "Message-ID: a", "Message-ID: c"],
            " (3)(4 2 1)",
        ),
        (&["Subject: Re: x", "Subject: x", "Subject: y", "Subject: Fwd: X"], " (2 (1)(4))(3)"),
        (&["Subject: x", "Subject: x", "Subject: Re: x"], " ((1)(2)(3))"),
        (
            &[
                "Subject: x",
                "Subject: x|References: a",
                "References: a",
                "Subject: x|References: b",
                "References: b",
            ],
            " ((1)(2)(3)(4)(5))",
        ),
        (&["Date: 2 Jan 2020 00:00 +0000", "Date: 1 Jan 2020 00:00 +0000"], " (2)(1)"),
    ] {
        let found = first(&mut mailbox(headers), "THREAD REFERENCES UTF-8 ALL");
        assert_eq!(found, format!("* THREAD{expected}"), "{headers:?}");
    }
    let mut client =
        mailbox(&["Subject: Re: x", "Subject: y", "Subject: x", "Subject: X", "Subject: y", "To: z"]);
    assert_eq!(first(&mut client, "THREAD ORDEREDSUBJECT UTF-8 ALL"), "* THREAD (1 (3)(4))(2 5)(6)");
}

fn summary(number: u32, subject: &str, message_id: Option<u64>, references: &[u64]) -> Summary {
    let none = FirstAddress::default();
    let uid = uid(number);
    let sent = None;
    let from = none;
    let to = none;
    let cc = none;
    let keys =
        OrderKeys { uid, arrival: 0, sent, size_bytes: 1, subject, from, to, cc, message_id, references };
    Order::References.summarize(&keys)
}

fn threaded(summaries: Vec<Summary>) -> Vec<ThreadItem<u32>> {
    let Arranged::Threads(items) = Order::References.arrange(summaries) else { panic!("not threads") };
    let plain = |item| match item {
        ThreadItem::Open => ThreadItem::Open,
        ThreadItem::Message(of) => ThreadItem::Message(estafette_types::Uid::value(of)),
        ThreadItem::Close => ThreadItem::Close,
    };
    items.into_iter().map(plain).collect()
}

#[test]
fn a_deep_thread_needs_no_deep_stack() {
    let chain = (1..=50_000).map(|number| summary(number, "", Some(number.into()), &[u64::from(number) + 1]));
    let items = threaded(chain.collect());
    assert_eq!(
        (items.len(), items[1], items[50_000]),
        (50_002, ThreadItem::Message(50_000), ThreadItem::Message(1))
    );
}

proptest! {
    #[test]
    fn every_message_is_threaded_once(
        messages in prop::collection::vec(
            ("(Re: )?[ab]?", prop::option::of(0..12_u64), prop::collection::vec(0..12_u64, 0..4)),
            0..16,
        ),
    ) {
        let summaries = (1..).zip(&messages).map(|(number, (subject, id, ids))| summary(number, subject, *id, ids));
        let items = threaded(summaries.collect());
        let mut numbers: Vec<u32> =
            items.iter().filter_map(|item| if let ThreadItem::Message(number) = item { Some(*number) } else { None }).collect();
        numbers.sort_unstable();
        prop_assert!(numbers.into_iter().eq(1..=messages.len() as u32));
        prop_assert!(items.windows(2).all(|pair| pair != [ThreadItem::Open, ThreadItem::Close]));
    }
}

#[test]
fn partial_selects_a_window_of_the_result() {
    let mut client = mailbox(&["To: a"; 6]);
    client.run("a STORE 2 +FLAGS (\\Deleted)");
    client.run("a EXPUNGE");
    for (command, expected) in [
        ("UID SEARCH RETURN (PARTIAL 1:3) ALL", "UID PARTIAL (1:3 1,3:4)"),
        ("SEARCH RETURN (PARTIAL 9:4 COUNT) ALL", "COUNT 5 PARTIAL (4:9 4:5)"),
        ("UID SEARCH RETURN (PARTIAL -2:-3) ALL", "UID PARTIAL (-2:-3 4:5)"),
        ("UID SEARCH RETURN (PARTIAL -5:-4294967295) ALL", "UID PARTIAL (-5:-4294967295 1)"),
        ("SEARCH RETURN (PARTIAL 6:7) ALL", "PARTIAL (6:7 NIL)"),
        ("UID SEARCH RETURN (SAVE MAX PARTIAL 2:2) ALL", "UID MAX 6 PARTIAL (2:2 3)"),
        ("UID SEARCH RETURN (ALL) $", "UID ALL 3,6"),
    ] {
        assert_eq!(first(&mut client, command), format!("* ESEARCH (TAG \"a\") {expected}"));
    }
    assert_eq!(
        client.run("a UID FETCH 1:5 UID (PARTIAL -1:-2)"),
        "* 3 FETCH (UID 4)\r\n* 4 FETCH (UID 5)\r\na OK FETCH completed\r\n"
    );
    for bad in [
        "PARTIAL 1",
        "PARTIAL 0:1",
        "PARTIAL 1:*",
        "PARTIAL -1:2",
        "PARTIAL 1:2 ALL",
        "PARTIAL 1:2 PARTIAL 3:4",
    ] {
        assert!(client.run(&format!("a SEARCH RETURN ({bad}) ALL")).starts_with("a BAD"), "{bad}");
    }
}
