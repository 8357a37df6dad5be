use crate::session::Config;
use crate::session::testing::{Client, world};

#[test]
fn sequence_numbers_are_stable_under_concurrent_changes() {
    let world = world(&[b"1", b"2", b"3", b"4"]);
    let mut one = Client::selected(&world, "INBOX");
    let mut two = Client::selected(&world, "INBOX");
    one.run("a STORE 2 +FLAGS (\\Deleted)");
    one.run("a EXPUNGE");
    world.borrow_mut().deliver("INBOX", b"5");
    two.notify();
    // No EXPUNGE is sent during commands that use sequence numbers (RFC 9051 §7.5.1).
    assert_eq!(
        two.run("a FETCH 3 UID"),
        "* 3 FETCH (UID 3)\r\n* 5 EXISTS\r\na OK [EXPUNGEISSUED] FETCH completed\r\n"
    );
    assert_eq!(two.run("a SEARCH ALL"), "* SEARCH 1 3 4 5\r\na OK [EXPUNGEISSUED] SEARCH completed\r\n");
    assert_eq!(
        two.run("a STORE 2:3 +FLAGS (\\Seen)"),
        "* 3 FETCH (FLAGS (\\Seen))\r\na NO [EXPUNGEISSUED] Some of the requested messages no longer exist\r\n"
    );
    assert_eq!(
        two.run("a FETCH 2:3 UID"),
        "* 3 FETCH (UID 3)\r\na NO [EXPUNGEISSUED] Some of the requested messages no longer exist\r\n"
    );
    assert_eq!(two.run("a STORE 2:3 +FLAGS.SILENT (\\Seen)"), "a OK [EXPUNGEISSUED] STORE completed\r\n");
    // UID commands allow it.
    assert_eq!(
        two.run("a UID FETCH 3 FLAGS"),
        "* 3 FETCH (UID 3 FLAGS (\\Seen))\r\n* 2 EXPUNGE\r\na OK FETCH completed\r\n"
    );
    assert_eq!(one.run("a NOOP"), "* 2 FETCH (FLAGS (\\Seen))\r\n* 4 EXISTS\r\na OK NOOP completed\r\n");
    assert_eq!(one.run("a NOOP"), "a OK NOOP completed\r\n");
}

#[test]
fn a_message_that_came_and_went_is_never_seen() {
    let world = world(&[b"1"]);
    let mut client = Client::selected(&world, "INBOX");
    world.borrow_mut().deliver("INBOX", b"2");
    world.borrow_mut().folder("INBOX").mails.remove(&2);
    assert_eq!(client.run("a NOOP"), "a OK NOOP completed\r\n");
}

#[test]
fn idle_sends_updates_immediately() {
    let world = world(&[b"1", b"2"]);
    let mut client = Client::selected(&world, "INBOX");
    assert_eq!(client.run("a IDLE"), "+ idling\r\n");
    assert_eq!(client.notify(), "");
    world.borrow_mut().deliver("INBOX", b"3");
    assert_eq!(client.notify(), "* 3 EXISTS\r\n");
    let mut other = Client::selected(&world, "INBOX");
    other.run("b UID STORE 1 +FLAGS (\\Deleted)");
    other.run("b EXPUNGE");
    other.run("b STORE 1 FLAGS ($New)");
    let output = client.notify();
    assert!(output.starts_with("* FLAGS (") && output.contains("$New"), "{output}");
    assert!(output.ends_with("* 2 FETCH (FLAGS ($New))\r\n* 1 EXPUNGE\r\n"), "{output}");
    assert_eq!(client.wait(240), "* OK Still here\r\n");
    assert_eq!(client.run("done"), "a OK IDLE completed\r\n");

    client.run("c IDLE");
    assert!(client.run("d NOOP").starts_with("c BAD"));
    // IDLE is allowed without a selected mailbox.
    client.run("e UNSELECT");
    assert_eq!(
        client.run("f IDLE\r\nDONE\r\ng NOOP"),
        "+ idling\r\nf OK IDLE completed\r\ng OK NOOP completed\r\n"
    );
}

#[test]
fn idle_times_out() {
    let world = world(&[]);
    let mut client = Client::selected(&world, "INBOX");
    client.run("a IDLE");
    for _ in 0..7 {
        assert_eq!(client.wait(240), "* OK Still here\r\n");
    }
    assert!(client.wait(240).starts_with("* BYE"));
    assert!(client.closed);
}

#[test]
fn idle_reports_changes_made_during_a_backend_request() {
    let world = world(&[]);
    let mut client = Client::selected(&world, "INBOX");
    client.slow = true;
    assert_eq!(client.run("a IDLE\r\nDONE"), "+ idling\r\n");
    world.borrow_mut().deliver("INBOX", b"1");
    client.respond();
    // EXISTS does not wait for the request that claims `\Recent`.
    assert_eq!(client.text(), "* 1 EXISTS\r\n");
    client.respond();
    assert_eq!(client.text(), "a OK IDLE completed\r\n");
}

#[test]
fn large_updates_are_sent_in_batches() {
    let world = world(&vec![&b"x"[..]; 50]);
    let config =
        Config { login_without_tls: true, changes_batch: 7, unsent_bytes_max: 1, ..Config::default() };
    let mut client = Client::with(&world, config);
    client.run("a SELECT INBOX");
    let mut other = Client::selected(&world, "INBOX");
    for number in 1..=50 {
        other.run(&format!("a STORE {number} +FLAGS (\\Deleted)"));
    }
    let output = client.run("b NOOP");
    assert_eq!(output.matches("FETCH (FLAGS (\\Deleted))").count(), 50, "{output}");
    other.run("a EXPUNGE");
    // If the client does not read, only one batch is sent.
    client.stuck = true;
    assert_eq!(client.run("c NOOP").matches("EXPUNGE").count(), 7);
    client.stuck = false;
    client.step(|_, _, _| {});
    let output = client.text();
    assert_eq!(output.matches("EXPUNGE").count(), 43);
    assert!(output.ends_with("* 1 EXPUNGE\r\nc OK NOOP completed\r\n"));
}

fn in_a_deleted_mailbox() -> Client {
    let world = world(&[]);
    world.borrow_mut().folder("old");
    let client = Client::selected(&world, "old");
    world.borrow_mut().folders.remove("old");
    client
}

#[test]
fn a_deleted_mailbox_ends_the_session() {
    let mut client = in_a_deleted_mailbox();
    let output = client.run("a NOOP");
    assert!(output.starts_with("* BYE "), "{output}");
    assert!(client.closed);
}

/// A command on another mailbox must get its tagged response, not BYE.
#[test]
fn a_deleted_selection_does_not_fail_commands_on_other_mailboxes() {
    let mut client = in_a_deleted_mailbox();
    client.notify();
    assert!(client.run("a CREATE new").starts_with("a OK"));
    assert!(client.run("b SUBSCRIBE new").starts_with("b OK"));
    assert!(client.run("c IDLE").contains("* BYE "));
}

#[test]
fn polling_fails_if_changes_are_unavailable() {
    let world = world(&[]);
    let mut client = Client::selected(&world, "INBOX");
    world.borrow_mut().deliver("INBOX", b"1");
    for command in ["NOOP", "CHECK"] {
        world.borrow_mut().fail_next = Some(crate::session::request::Failure::Unavailable);
        let output = client.run(&format!("a {command}"));
        assert!(output.starts_with("a NO [UNAVAILABLE] "), "{output}");
    }
    assert_eq!(client.run("a NOOP"), "* 1 EXISTS\r\na OK NOOP completed\r\n");
}

/// A client that is not polling gets the updates later.
#[test]
fn unavailable_changes_do_not_fail_other_commands() {
    let world = world(&[]);
    let mut client = Client::selected(&world, "INBOX");
    world.borrow_mut().deliver("INBOX", b"1");
    world.borrow_mut().fail_next = Some(crate::session::request::Failure::Unavailable);
    let output = client.run("a IDLE");
    assert!(output.starts_with("+ "), "{output}");
    assert_eq!(client.run("DONE"), "a OK IDLE completed\r\n");
    assert_eq!(client.run("a NOOP"), "* 1 EXISTS\r\na OK NOOP completed\r\n");
}

#[test]
fn an_expunged_message_fails_a_whole_copy_or_move() {
    for verb in ["COPY", "MOVE"] {
        let world = world(&[b"1", b"2", b"3"]);
        let mut client = Client::selected(&world, "INBOX");
        Client::selected(&world, "INBOX").run("a STORE 2 +FLAGS (\\Deleted)\r\nb EXPUNGE");
        assert_eq!(
            client.run(&format!("a {verb} 1:3 Drafts")),
            "* 2 EXPUNGE\r\na NO [EXPUNGEISSUED] Some of the requested messages no longer exist\r\n"
        );
        assert_eq!(world.borrow().folders["Drafts"].mails.len(), 0);
        assert!(client.run(&format!("a {verb} 1:2 Drafts")).contains(" 1,3 1:2] "));
    }
}

#[test]
fn a_message_is_recent_in_the_first_session_that_can_write() {
    let world = world(&[b"1"]);
    world.borrow_mut().folder("INBOX").first_recent = Some(1);
    let mut reader = Client::selected(&world, "Drafts");
    assert!(reader.run("a EXAMINE INBOX").contains("* 1 RECENT\r\n"));
    let mut first = Client::selected(&world, "INBOX");
    let mut second = Client::selected(&world, "INBOX");
    world.borrow_mut().deliver("INBOX", b"2");
    assert_eq!(reader.run("a NOOP"), "* 2 EXISTS\r\n* 2 RECENT\r\na OK NOOP completed\r\n");
    assert_eq!(second.run("a NOOP"), "* 2 EXISTS\r\n* 1 RECENT\r\na OK NOOP completed\r\n");
    assert_eq!(first.run("a NOOP"), "* 2 EXISTS\r\na OK NOOP completed\r\n");
    let flags = "* 1 FETCH (FLAGS (\\Recent))\r\n* 2 FETCH (FLAGS ())\r\n";
    assert!(first.run("a FETCH 1:2 FLAGS").starts_with(flags));
    assert!(first.run("a STORE 1 FLAGS (\\Deleted)").starts_with("* 1 FETCH (FLAGS (\\Deleted \\Recent))"));
    assert_eq!(first.run("a EXPUNGE"), "* 1 EXPUNGE\r\n* 0 RECENT\r\na OK EXPUNGE completed\r\n");
}
