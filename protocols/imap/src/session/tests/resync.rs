//! QRESYNC (RFC 7162 §3.2).

use crate::session::request::Failure;
use crate::session::testing::{Backend, Client, world};
use std::cell::RefCell;
use std::rc::Rc;

/// Five messages at mod-sequence 6. Then 2 is flagged at 7, and 3 and 5 are expunged at 9.
fn changed_world() -> Rc<RefCell<Backend>> {
    let world = world(&[&b"x"[..]; 5]);
    let mut other = Client::selected(&world, "INBOX");
    for command in ["a STORE 2 +FLAGS (\\Flagged)", "a STORE 3,5 +FLAGS (\\Deleted)", "a EXPUNGE"] {
        other.run(command);
    }
    world
}

fn enabled(world: &Rc<RefCell<Backend>>) -> Client {
    let mut client = Client::new(world);
    assert_eq!(
        client.run("a ENABLE QRESYNC CONDSTORE"),
        "* ENABLED CONDSTORE QRESYNC\r\na OK ENABLE completed\r\n"
    );
    client
}

#[test]
fn select_reports_what_the_client_has_missed() {
    let mut client = enabled(&changed_world());
    let flagged = "* 2 FETCH (UID 2 FLAGS (\\Flagged) MODSEQ (7))\r\n";
    let done = "a OK [READ-WRITE] SELECT completed\r\n";
    for (known, expected) in [
        ("1001 6", format!("* VANISHED (EARLIER) 3,5\r\n{flagged}")),
        ("1001 6 1,3:4 (1,2 1,2)", "* VANISHED (EARLIER) 3\r\n".to_owned()),
        ("1001 6 2", flagged.to_owned()),
        ("1001 9", String::new()),
        ("7 6", String::new()),
    ] {
        let output = client.run(&format!("a SELECT INBOX (QRESYNC ({known}))"));
        assert!(output.ends_with(&format!("Mailbox identifier\r\n{expected}{done}")), "{known}: {output}");
    }
}

#[test]
fn a_failed_resynchronization_fails_the_select() {
    let world = changed_world();
    let mut client = enabled(&world);
    client.slow = true;
    client.run("a SELECT INBOX (QRESYNC (1001 6))");
    client.respond();
    world.borrow_mut().fail_next = Some(Failure::Unavailable);
    client.respond();
    assert!(client.text().lines().last().unwrap().starts_with("a NO [UNAVAILABLE]"));
    assert_eq!(client.run("b FETCH 1 UID"), "b BAD No mailbox selected\r\n");
}

#[test]
fn uid_fetch_reports_vanished_messages_beyond_the_last_one() {
    let world = changed_world();
    let mut plain = Client::selected(&world, "INBOX");
    for command in ["a UID FETCH 1:* FLAGS (CHANGEDSINCE 6 VANISHED)", "a SELECT INBOX (QRESYNC (1001 6))"] {
        assert_eq!(plain.run(command), "a BAD QRESYNC is not enabled\r\n");
    }
    let mut client = enabled(&world);
    client.run("a SELECT INBOX");
    assert_eq!(
        client.run("a UID FETCH 2:* FLAGS (CHANGEDSINCE 6 VANISHED)"),
        "* VANISHED (EARLIER) 3,5\r\n* 2 FETCH (UID 2 FLAGS (\\Flagged) MODSEQ (7))\r\na OK FETCH completed\r\n"
    );
    // The client still counts message 1, so that one is not EARLIER.
    plain.run("a STORE 1 +FLAGS (\\Deleted)");
    plain.run("a EXPUNGE");
    assert_eq!(
        client.run("a UID FETCH 1:3 FLAGS (CHANGEDSINCE 8 VANISHED)"),
        "* VANISHED (EARLIER) 3\r\n* VANISHED 1\r\na OK [HIGHESTMODSEQ 11] FETCH completed\r\n"
    );
}

#[test]
fn vanished_replaces_expunge() {
    let world = changed_world();
    let mut client = enabled(&world);
    let mut idling = enabled(&world);
    client.run("a SELECT INBOX");
    idling.run("a SELECT INBOX");
    idling.run("i IDLE");
    assert!(client.run("a STORE 1 +FLAGS (\\Deleted)").starts_with("* 1 FETCH (UID 1 FLAGS "));
    assert_eq!(client.run("a EXPUNGE"), "* VANISHED 1\r\na OK [HIGHESTMODSEQ 11] EXPUNGE completed\r\n");
    assert_eq!(idling.notify(), "* VANISHED 1\r\n* OK [HIGHESTMODSEQ 11] Highest modification sequence\r\n");
    assert!(
        client.run("a MOVE 2 Drafts").ends_with("* VANISHED 4\r\na OK [HIGHESTMODSEQ 12] MOVE completed\r\n")
    );
}

#[test]
fn a_deferred_expunge_holds_back_the_highest_mod_sequence() {
    let world = changed_world();
    let mut client = enabled(&world);
    let mut other = Client::selected(&world, "INBOX");
    client.run("a SELECT INBOX");
    for command in ["a STORE 1 +FLAGS (\\Deleted)", "a EXPUNGE", "a STORE 1 +FLAGS (\\Seen)"] {
        other.run(command);
    }
    let output = client.run("a FETCH 2 MODSEQ");
    assert!(output.contains("MODSEQ (12)") && output.contains("* OK [HIGHESTMODSEQ 9] "), "{output}");
    assert_eq!(client.run("a NOOP"), "* VANISHED 1\r\na OK [HIGHESTMODSEQ 12] NOOP completed\r\n");
}

#[test]
fn the_last_uids_are_served() {
    let world = world(&[]);
    world.borrow_mut().folder("INBOX").next = u32::MAX - 2;
    for _ in 0..2 {
        world.borrow_mut().deliver("INBOX", b"x");
    }
    let mut client = enabled(&world);
    for (command, expected) in [
        ("CREATE Other", "OK"),
        ("SELECT INBOX", "[UIDNEXT 4294967295]"),
        ("UID FETCH 4294967295:* BODY.PEEK[]", "UID 4294967294"),
        ("UID SEARCH UID 1:4294967295", "SEARCH 4294967293 4294967294"),
        ("UID SEARCH RETURN (MAX) NOT UID 4294967295", "MAX 4294967294"),
        ("UID SORT (REVERSE SIZE) UTF-8 ALL", "SORT 4294967293 4294967294"),
        ("UID STORE 1:4294967295 +FLAGS (\\Deleted)", "UID 4294967294"),
        ("UID COPY 1:* Other", "4294967293:4294967294 1:2"),
        ("UID MOVE 4294967294:4294967295 Other", "VANISHED 4294967294"),
        ("UID EXPUNGE 1:4294967295", "VANISHED 4294967293"),
        ("SELECT INBOX (QRESYNC (1001 1 4294967293:4294967295))", "(EARLIER) 4294967293:4294967294"),
    ] {
        let output = client.run(&format!("a {command}"));
        assert!(output.contains(expected) && output.contains("a OK"), "{command}: {output}");
    }
}
