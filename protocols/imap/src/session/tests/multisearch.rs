//! ESEARCH (RFC 7377) and INPROGRESS (RFC 9585).

use crate::codec::response::Progress;
use crate::session::Config;
use crate::session::request::Failure;
use crate::session::testing::{Client, world};
use std::time::Duration;

const RED: &[u8] = b"Subject: red\r\n\r\n";
const BLUE: &[u8] = b"Subject: blue\r\n\r\n";
const DONE: &str = "a OK ESEARCH completed\r\n";

/// INBOX holds a red, a blue and a red message, and four other mailboxes a blue and a red one.
fn logged_in(config: Config) -> Client {
    let world = world(&[RED, BLUE, RED]);
    for name in ["a", "a/b", "a/b/c", "é"] {
        world.borrow_mut().deliver(name, BLUE);
        world.borrow_mut().deliver(name, RED);
    }
    Client::with(&world, Config { login_without_tls: true, ..config })
}

fn found(name: &str, uid_validity: u32, results: &str) -> String {
    format!("* ESEARCH (TAG \"a\" MAILBOX \"{name}\" UIDVALIDITY {uid_validity}) UID {results}\r\n")
}

#[test]
fn each_matching_mailbox_is_reported_once() {
    let mut client = logged_in(Config::default());
    client.run("a SUBSCRIBE a/b");
    for (filters, expected) in [
        ("personal", "INBOX a a/b a/b/c &AOk-"),
        ("inboxes subscribed", "INBOX a a/b a/b/c &AOk-"),
        ("subscribed", "a/b"),
        ("subtree a", "a a/b a/b/c"),
        ("subtree-one a", "a a/b"),
        ("mailboxes (inbox absent Drafts a/*) subtree-one (a/b) mailboxes a/b", "INBOX a/b a/b/c"),
    ] {
        let output = client.run(&format!("a ESEARCH IN ({filters}) SUBJECT red"));
        let names: Vec<&str> = output.lines().filter_map(|line| line.split('"').nth(3)).collect();
        assert_eq!(names.join(" "), expected, "{filters}");
        assert!(output.ends_with(DONE), "{output}");
    }
    assert_eq!(client.run("a ESEARCH IN (personal) RETURN (COUNT) SUBJECT green"), DONE);
}

#[test]
fn results_are_uids_of_their_own_mailbox() {
    let mut client = logged_in(Config::default());
    client.run("a SELECT INBOX");
    client.run("a MOVE 1 Drafts");
    for (arguments, inbox, other) in [
        ("SUBJECT red", "ALL 3", "ALL 2"),
        ("1", "ALL 2", "ALL 1"),
        ("RETURN (MIN MAX COUNT) UID 2:*", "MIN 2 MAX 3 COUNT 2", "MIN 2 MAX 2 COUNT 1"),
        ("RETURN (PARTIAL -1:-1) CHARSET UTF-8 ALL", "PARTIAL (-1:-1 3)", "PARTIAL (-1:-1 2)"),
    ] {
        assert_eq!(
            client.run(&format!("a ESEARCH IN (selected mailboxes (a INBOX)) {arguments}")),
            found("INBOX", 1001, inbox) + &found("a", 1003, other) + DONE
        );
    }
    assert!(client.run("a ESEARCH MODSEQ 4").ends_with(&(found("INBOX", 1001, "ALL 3 MODSEQ 4") + DONE)));
    assert_eq!(client.run("a ESEARCH RETURN (SAVE) SUBJECT blue"), DONE);
    assert_eq!(client.run("a ESEARCH IN (personal) $"), found("INBOX", 1001, "ALL 2") + DONE);
    client.world.borrow_mut().fail_next = Some(Failure::Unavailable);
    assert!(client.run("a ESEARCH RETURN (SAVE) ALL").starts_with("a NO [NOTSAVED]"));
    assert_eq!(client.run("a ESEARCH $"), DONE);
}

#[test]
fn invalid_sources_are_refused() {
    let mut client = logged_in(Config::default());
    for arguments in [
        "ALL",
        "IN (selected personal) ALL",
        "IN () ALL",
        "IN (personal)",
        "IN (selected-delayed) ALL",
        "IN (personal (depth 1)) ALL",
        "IN (personal) RETURN (SAVE) ALL",
    ] {
        assert!(client.run(&format!("a ESEARCH {arguments}")).starts_with("a BAD"), "{arguments}");
    }
}

#[test]
fn a_mailbox_may_disappear_while_the_client_does_not_read() {
    let mut client = logged_in(Config { unsent_bytes_max: 10, ..Config::default() });
    client.stuck = true;
    assert_eq!(client.run("a ESEARCH IN (subtree a) 1"), found("a", 1003, "ALL 1"));
    client.world.borrow_mut().folders.remove("a/b");
    client.stuck = false;
    client.send(b"");
    assert_eq!(client.text(), found("a/b/c", 1005, "ALL 1") + DONE);
}

#[test]
fn a_long_request_reports_its_progress() {
    let mut client = logged_in(Config::default());
    client.run("a SELECT INBOX");
    let steps = [None, Some(Progress { done: 1, goal: 3 }), Some(Progress { done: 3, goal: 3 })];
    for (tag, shown) in [("a", "\"a\""), ("a]", "NIL")] {
        client.world.borrow_mut().progress = steps.into();
        let line = |counts| format!("* OK [INPROGRESS ({shown} {counts})] Still working\r\n");
        assert_eq!(
            client.run(&format!("{tag} SEARCH SUBJECT red")),
            ["NIL NIL", "1 3", "1 3"].map(line).concat()
                + &format!("* SEARCH 1 3\r\n{tag} OK SEARCH completed\r\n")
        );
    }
}

#[test]
fn a_command_of_many_requests_reports_at_intervals() {
    let mut client = logged_in(Config { store_batch_messages: 1, ..Config::default() });
    client.run("a SELECT INBOX");
    client.slow = true;
    for (command, requests, reports) in [
        ("ESEARCH IN (subtree a) SUBJECT green", 7, &["1 3", "2 3"][..]),
        ("STORE 1:3 +FLAGS.SILENT (x)", 3, &[]),
    ] {
        client.run(&format!("a {command}"));
        for _ in 0..requests {
            client.clock += Duration::from_secs(4);
            client.respond();
        }
        let lines =
            reports.iter().map(|counts| format!("* OK [INPROGRESS (\"a\" {counts})] Still working\r\n"));
        assert!(client.text().starts_with(&(lines.collect::<String>() + "a OK")), "{command}");
    }
    client.run("a STORE 1:3 -FLAGS.SILENT (x)");
    client.clock += Duration::from_secs(10);
    client.respond();
    assert_eq!(client.text(), "* OK [INPROGRESS (\"a\" NIL NIL)] Still working\r\n");
}
