//! The ACL commands (RFC 4314), LIST-MYRIGHTS (RFC 8440), and what rights change in a session.

use crate::session::Share;
use crate::session::request::Failure;
use crate::session::testing::{Client, world};
use estafette_types::{AccountId, MailboxId, Rights};

/// A client that has selected INBOX as a mailbox of account 9, and the response to that.
fn guest(rights: &str) -> (Client, String) {
    let world = world(&[b"Subject: one\r\n\r\n"]);
    let rights = Rights::parse(rights).unwrap();
    world.borrow_mut().folder("INBOX").share =
        Some(Share { owner: AccountId(9), mailbox: MailboxId(5), rights });
    let mut client = Client::new(&world);
    let selected = client.run("a SELECT INBOX");
    (client, selected)
}

#[test]
fn rights_are_set_and_reported_with_the_virtual_ones() {
    let mut client = Client::new(&world(&[]));
    for (command, expected) in [
        ("SETACL inbox \"a b\" lrd", "a OK SETACL completed"),
        ("SETACL INBOX \"a b\" -e", "a OK SETACL completed"),
        ("setacl INBOX anyone +k", "a OK SETACL completed"),
        ("GETACL INBOX", "* ACL INBOX \"a b\" lrtd anyone kc\r\na OK GETACL completed"),
        ("DELETEACL INBOX anyone", "a OK DELETEACL completed"),
        ("DELETEACL INBOX nobody", "a NO [CANNOT] No such user in this organization"),
        ("MYRIGHTS INBOX", "* MYRIGHTS INBOX lrswipkxteacd\r\na OK MYRIGHTS completed"),
        ("LISTRIGHTS INBOX user", "* LISTRIGHTS INBOX user lrswipkxteacd\r\na OK LISTRIGHTS completed"),
        (
            "LISTRIGHTS INBOX b",
            "* LISTRIGHTS INBOX b \"\" l r s w i p k x t e a c d\r\na OK LISTRIGHTS completed",
        ),
        ("SETACL INBOX -b l", "a NO [CANNOT] Negative rights are not supported"),
        ("GETACL missing", "a NO [NONEXISTENT] Mailbox doesn't exist"),
    ] {
        assert_eq!(client.run(&format!("a {command}")), format!("{expected}\r\n"));
    }
    for command in
        ["SETACL INBOX b lR", "SETACL INBOX b", "SETACL INBOX \"\" l", "GETACL INBOX b", "MYRIGHTS"]
    {
        assert!(client.run(&format!("a {command}")).starts_with("a BAD "), "{command}");
    }
}

#[test]
fn list_returns_the_rights_of_mailboxes_only() {
    let (mut client, _) = guest("lr");
    client.world.borrow_mut().folder("a/b");
    let listed = client.run("a LIST \"\" * RETURN (MYRIGHTS)");
    let rights: Vec<&str> = listed.lines().filter_map(|line| line.strip_prefix("* MYRIGHTS ")).collect();
    assert_eq!(rights, ["Drafts lrswipkxteacd", "INBOX lr", "a/b lrswipkxteacd"]);
}

#[test]
fn rights_limit_permanent_flags_and_the_implicit_seen() {
    for (rights, permanent, is_seen) in [
        ("lrs", "(\\Seen)", true),
        ("lrt", "(\\Deleted)", false),
        ("lrw", "(\\Answered \\Flagged \\Draft \\*)", false),
    ] {
        let (mut client, selected) = guest(rights);
        assert!(selected.contains(&format!("[PERMANENTFLAGS {permanent}]")), "{selected}");
        assert_eq!(client.run("a FETCH 1 BODY[]").contains("\\Seen"), is_seen, "{rights}");
        client.world.borrow_mut().fail_next = Some(Failure::NoPermission);
        assert_eq!(client.run("a CLOSE"), "a OK CLOSE completed\r\n");
    }
}

#[test]
fn object_ids_of_a_shared_mailbox_name_its_account() {
    let (mut client, selected) = guest("lr");
    assert!(selected.contains("[MAILBOXID (F5-9)]"), "{selected}");
    assert!(client.run("a FETCH 1 (EMAILID THREADID)").contains("EMAILID (M1-9) THREADID (T1-9)"));
    assert!(client.run("a SEARCH EMAILID M1-9 THREADID T1-9").starts_with("* SEARCH 1\r\n"));
    assert!(client.run("a SEARCH OR EMAILID M1 THREADID T1-8").starts_with("* SEARCH\r\n"));
}
