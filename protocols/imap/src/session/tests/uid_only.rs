//! UIDONLY (RFC 9586).

use crate::session::testing::{Backend, Client, world};
use std::cell::RefCell;
use std::rc::Rc;

const REFUSED: &str = "a BAD [UIDREQUIRED] Message numbers are not allowed once UIDONLY is enabled\r\n";

/// The UIDs 4, 5 and 6, none of which is a sequence number, at mod-sequence 9.
fn three_messages() -> Rc<RefCell<Backend>> {
    let world = world(&[&b"x"[..]; 6]);
    let mut other = Client::selected(&world, "INBOX");
    for command in ["a STORE 1:3 +FLAGS (\\Deleted)", "a EXPUNGE"] {
        other.run(command);
    }
    world
}

fn selected(world: &Rc<RefCell<Backend>>, extensions: &str) -> Client {
    let mut client = Client::new(world);
    assert!(client.run(&format!("a ENABLE UIDONLY{extensions}")).starts_with("* ENABLED UIDONLY"));
    let output = client.run("a SELECT INBOX");
    assert!(output.contains("* 3 EXISTS\r\n") && !output.contains("UNSEEN"), "{output}");
    client
}

#[test]
fn commands_with_sequence_numbers_are_refused() {
    let world = three_messages();
    for command in [
        "FETCH 1 FLAGS",
        "FETCH $ FLAGS",
        "STORE 1 +FLAGS (\\Seen)",
        "COPY 1 Drafts",
        "MOVE 1 Drafts",
        "REPLACE 1 INBOX {1+}\r\ny",
        "SEARCH ALL",
        "SORT (SIZE) UTF-8 ALL",
        "THREAD REFERENCES UTF-8 ALL",
        "UID SEARCH 1:*",
        "UID SEARCH UNSEEN OR SEEN (NOT 2)",
        "UID SORT (SIZE) UTF-8 1",
        "UID THREAD REFERENCES UTF-8 1",
        "SELECT INBOX (QRESYNC (1001 6 1:6 (1,2 4,5)))",
        "EXAMINE INBOX (QRESYNC (1001 6 1:6 (1,2 4,5)))",
    ] {
        let mut client = selected(&world, " QRESYNC");
        assert_eq!(client.run(&format!("a {command}")), REFUSED, "{command}");
        assert_eq!(client.run("a UID SEARCH UNSEEN"), "* SEARCH 4 5 6\r\na OK SEARCH completed\r\n");
    }
}

#[test]
fn uid_commands_answer_with_uids() {
    let mut client = selected(&three_messages(), "");
    for (command, expected) in [
        ("UID FETCH 5 FLAGS", "* 5 UIDFETCH (FLAGS ())\r\n"),
        ("UID FETCH * (UID RFC822.SIZE)", "* 6 UIDFETCH (UID 6 RFC822.SIZE 1)\r\n"),
        ("UID FETCH 4 BODY[]", "* 4 UIDFETCH (FLAGS (\\Seen) BODY[] {1}\r\nx)\r\n"),
        ("UID STORE 5 +FLAGS (\\Deleted)", "* 5 UIDFETCH (FLAGS (\\Deleted))\r\n"),
        ("UID SEARCH RETURN (SAVE) UID 5:6", ""),
        ("UID SEARCH $ UNDELETED", "* SEARCH 6\r\n"),
        ("UID SORT (SIZE) UTF-8 $", "* SORT 5 6\r\n"),
        ("EXPUNGE", "* VANISHED 5\r\n"),
        ("UID FETCH $ FLAGS", "* 6 UIDFETCH (FLAGS ())\r\n"),
    ] {
        let output = client.run(&format!("a {command}"));
        assert!(output.starts_with(&format!("{expected}a OK ")), "{command}: {output}");
    }
    assert!(client.run("a UID MOVE 4 Drafts").ends_with("* VANISHED 4\r\na OK MOVE completed\r\n"));
    let output = client.run("a UID REPLACE 6 INBOX {1+}\r\ny");
    assert!(output.contains("* VANISHED 6\r\n") && !output.contains("EXPUNGE"), "{output}");
}

#[test]
fn changes_by_others_are_reported_by_uid() {
    let world = three_messages();
    let mut idling = selected(&world, "");
    let mut other = Client::selected(&world, "INBOX");
    idling.run("i IDLE");
    other.run("a STORE 2 +FLAGS (\\Deleted)");
    assert_eq!(idling.notify(), "* 5 UIDFETCH (FLAGS (\\Deleted))\r\n");
    other.run("a EXPUNGE");
    assert_eq!(idling.notify(), "* VANISHED 5\r\n");
}

#[test]
fn resynchronizing_and_conditional_stores_use_uidfetch() {
    let mut client = selected(&three_messages(), " QRESYNC");
    let stored = client.run("a UID STORE 5 +FLAGS.SILENT (\\Flagged)");
    assert_eq!(stored, "* 5 UIDFETCH (MODSEQ (10))\r\na OK STORE completed\r\n");
    assert!(client.run("a UID STORE 5 (UNCHANGEDSINCE 9) FLAGS ()").starts_with("a OK [MODIFIED 5] "));
    let output = client.run("a SELECT INBOX (QRESYNC (1001 7 1:6))");
    let expected = "* VANISHED (EARLIER) 1:3\r\n* 5 UIDFETCH (FLAGS (\\Flagged) MODSEQ (10))\r\n";
    assert!(output.contains(expected), "{output}");
}

#[test]
fn the_mode_ends_with_the_login() {
    let mut client = selected(&three_messages(), "");
    for command in ["a UNAUTHENTICATE", "a LOGIN user secret"] {
        client.run(command);
    }
    assert!(client.run("a SELECT INBOX").contains("[UNSEEN 1]"));
    assert_eq!(client.run("a FETCH 1 UID"), "* 1 FETCH (UID 4)\r\na OK FETCH completed\r\n");
}
