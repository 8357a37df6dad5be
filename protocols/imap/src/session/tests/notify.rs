//! NOTIFY (RFC 5465).

use crate::session::Config;
use crate::session::request::Failure;
use crate::session::testing::{Client, world};
use estafette_machine::SessionMachine;

const TEXT: &[u8] = b"Subject: x\r\n\r\nbody\r\n";
const MESSAGES: &str = "MessageNew MessageExpunge";
const NOOP: &str = "a OK NOOP completed\r\n";
const OVERFLOW: &str =
    "* OK [NOTIFICATIONOVERFLOW] Events were lost, resynchronize and send NOTIFY again\r\n";

/// Two sessions with three messages in the selected INBOX. The first one has sent NOTIFY.
fn sessions(groups: &str) -> (Client, Client) {
    let world = world(&[TEXT; 3]);
    let mut client = Client::selected(&world, "INBOX");
    let other = Client::selected(&world, "INBOX");
    assert_eq!(client.run(&format!("a NOTIFY SET {groups}")), "a OK NOTIFY completed\r\n");
    (client, other)
}

fn run_all(client: &mut Client, commands: &[&str]) {
    for command in commands {
        let output = client.run(&format!("b {command}"));
        assert!(output.contains("b OK"), "{command}: {output}");
    }
}

fn deliver(client: &Client, name: &str) {
    client.world.borrow_mut().deliver(name, TEXT);
}

fn expunge_first(client: &mut Client) {
    run_all(client, &["MOVE 1 Drafts"]);
}

#[test]
fn the_selected_mailbox_is_reported_between_commands() {
    let (mut client, mut other) =
        sessions("(selected (MessageNew (BODY.PEEK[HEADER.FIELDS (Subject)]) MessageExpunge FlagChange))");
    deliver(&client, "INBOX");
    assert_eq!(
        client.notify(),
        "* 4 EXISTS\r\n* 4 FETCH (UID 4 BODY[HEADER.FIELDS (Subject)] {14}\r\nSubject: x\r\n\r\n)\r\n"
    );
    run_all(&mut other, &["STORE 2 +FLAGS (\\Seen)"]);
    expunge_first(&mut other);
    assert_eq!(client.notify(), "* 2 FETCH (UID 2 FLAGS (\\Seen))\r\n* 1 EXPUNGE\r\n");
    assert_eq!(client.notify(), "");
    // The session's own messages are not sent back.
    for (command, exists) in [("APPEND INBOX {1+}\r\nx", 4), ("UID COPY 2 INBOX", 5)] {
        let output = client.run(&format!("a {command}"));
        assert!(output.starts_with(&format!("* {exists} EXISTS\r\na OK")), "{output}");
    }
}

#[test]
fn uidonly_applies_to_events_and_to_esearch() {
    let world = world(&[TEXT]);
    let mut client = Client::new(&world);
    let mut other = Client::selected(&world, "INBOX");
    let notify = "NOTIFY SET (selected (MessageNew (FLAGS) MessageExpunge))";
    run_all(&mut client, &["ENABLE UIDONLY", "SELECT INBOX", notify, "ESEARCH UID 1"]);
    assert!(client.run("a ESEARCH IN (personal) 1").starts_with("a BAD [UIDREQUIRED]"));
    expunge_first(&mut other);
    deliver(&client, "INBOX");
    let output = client.notify();
    assert!(output.starts_with("* VANISHED 1\r\n* 1 EXISTS\r\n* 2 UIDFETCH ("), "{output}");
}

#[test]
fn an_expunge_follows_a_command_that_forbids_it() {
    let (mut client, mut other) = sessions(&format!("(selected ({MESSAGES}))"));
    expunge_first(&mut other);
    assert_eq!(
        client.run("a FETCH 2 UID"),
        "* 2 FETCH (UID 2)\r\na OK [EXPUNGEISSUED] FETCH completed\r\n* 1 EXPUNGE\r\n"
    );
}

#[test]
fn delayed_expunges_wait_for_a_command() {
    let (mut client, mut other) = sessions(&format!("(selected-delayed ({MESSAGES}))"));
    run_all(&mut other, &["STORE 2 +FLAGS (\\Seen)"]);
    expunge_first(&mut other);
    deliver(&client, "INBOX");
    assert_eq!(client.notify(), "* 4 EXISTS\r\n");
    assert_eq!(client.run("a NOOP"), format!("* 1 EXPUNGE\r\n{NOOP}"));
    run_all(&mut client, &["ENABLE QRESYNC"]);
    expunge_first(&mut other);
    assert_eq!(client.notify(), "* OK [HIGHESTMODSEQ 7] Highest modification sequence\r\n");
    assert!(client.run("a IDLE").starts_with("+ idling\r\n* VANISHED 2\r\n"));
}

#[test]
fn a_qresync_client_learns_the_mod_sequence_of_new_messages() {
    let (mut client, _) = sessions(&format!("(selected ({MESSAGES} FlagChange))"));
    run_all(&mut client, &["ENABLE QRESYNC"]);
    deliver(&client, "INBOX");
    assert_eq!(client.notify(), "* 4 EXISTS\r\n* OK [HIGHESTMODSEQ 5] Highest modification sequence\r\n");
    assert_eq!(client.notify(), "");
}

#[test]
fn without_events_the_selected_mailbox_is_a_snapshot() {
    let (mut client, mut other) = sessions("(selected NONE)");
    run_all(&mut other, &["STORE 2 +FLAGS (\\Seen)"]);
    deliver(&client, "INBOX");
    assert_eq!(client.notify(), "");
    assert_eq!(client.run("a NOTIFY NONE"), "a OK NOTIFY completed\r\n");
    assert_eq!(client.run("a NOOP"), NOOP);
    assert_eq!(client.run("a IDLE\r\nDONE"), "+ idling\r\na OK IDLE completed\r\n");
    assert!(client.run("a MOVE 1 Drafts").ends_with("moved\r\n* 1 EXPUNGE\r\na OK MOVE completed\r\n"));
    assert_eq!(
        client.run(&format!("a NOTIFY SET (selected ({MESSAGES}))")),
        "* 1 FETCH (UID 2 FLAGS (\\Seen))\r\n* 3 EXISTS\r\na OK NOTIFY completed\r\n"
    );
}

#[test]
fn a_large_new_message_is_streamed_with_backpressure() {
    let world = world(&[]);
    let config = Config {
        login_without_tls: true,
        fetch_budget_bytes: 100,
        unsent_bytes_max: 100,
        ..Config::default()
    };
    let mut client = Client::with(&world, config);
    run_all(
        &mut client,
        &["SELECT INBOX", "NOTIFY SET (selected (MessageNew (BODY.PEEK[]) MessageExpunge))"],
    );
    let body = "x".repeat(5000);
    world.borrow_mut().deliver("INBOX", body.as_bytes());
    client.stuck = true;
    let mut output = client.notify();
    assert!(output.len() < 300, "{output}");
    client.stuck = false;
    output += &client.run("a NOOP");
    assert_eq!(output, format!("* 1 EXISTS\r\n* 1 FETCH (UID 1 BODY[] {{5000}}\r\n{body})\r\n{NOOP}"));
}

#[test]
fn other_mailboxes_are_reported_by_status() {
    let (mut client, mut other) = sessions(&format!("(personal ({MESSAGES}))"));
    let drafts =
        |counts: &str| format!("* STATUS Drafts (MESSAGES 1 UIDNEXT 2 UIDVALIDITY 1002 {counts})\r\n");
    deliver(&client, "Drafts");
    assert_eq!(client.notify(), drafts("UNSEEN 1"));
    run_all(&mut other, &["SELECT Drafts", "STORE 1 +FLAGS (\\Seen)"]);
    assert_eq!(client.notify(), "");
    assert_eq!(
        client.run(&format!("a NOTIFY SET STATUS (inboxes ({MESSAGES} FlagChange))")),
        drafts("UNSEEN 0 HIGHESTMODSEQ 3") + "a OK NOTIFY completed\r\n"
    );
    run_all(&mut other, &["STORE 1 -FLAGS (\\Seen)"]);
    assert_eq!(client.run("a NOOP"), drafts("UNSEEN 1") + NOOP);
    run_all(&mut client, &["ENABLE CONDSTORE"]);
    client.run("a IDLE");
    run_all(&mut other, &["STORE 1 +FLAGS (\\Seen)"]);
    assert_eq!(client.notify(), drafts("UNSEEN 0 HIGHESTMODSEQ 5"));
    assert_eq!(client.run("DONE"), "a OK IDLE completed\r\n");
}

#[test]
fn no_event_is_lost_when_the_filters_or_the_selection_change() {
    let groups = format!("(selected-delayed ({MESSAGES})) (personal ({MESSAGES}))");
    let (mut client, mut other) = sessions(&groups);
    deliver(&client, "Drafts");
    assert!(client.run(&format!("a NOTIFY SET {groups}")).starts_with("* STATUS Drafts (MESSAGES 1 "));
    expunge_first(&mut other);
    assert!(!client.notify().contains("INBOX"));
    assert!(client.run("a UNSELECT").starts_with("* STATUS INBOX (MESSAGES 2 "));
    assert!(client.session.watching());
    // A change that the client knows is not repeated.
    run_all(&mut client, &["SELECT INBOX"]);
    deliver(&client, "INBOX");
    assert_eq!(client.notify(), "* 3 EXISTS\r\n");
    assert_eq!(client.run("a UNSELECT"), "a OK UNSELECT completed\r\n");
}

#[test]
fn filters_choose_the_mailboxes() {
    let world = world(&[]);
    let mut client = Client::new(&world);
    run_all(&mut client, &["CREATE a", "CREATE a/b", "CREATE a/b/c", "CREATE ab", "SUBSCRIBE ab"]);
    for (groups, expected) in [
        ("(personal E)", "Drafts INBOX a a/b a/b/c ab"),
        ("(subtree \"\" E)", "Drafts INBOX a a/b a/b/c ab"),
        ("(subscribed E)", "ab"),
        ("(subtree a/ E)", "a a/b a/b/c"),
        ("(mailboxes (inbox a absent a/* %) E)", "INBOX a"),
        ("(subscribed E) (subtree (a/b) E) (personal (MailboxName))", "a/b a/b/c ab"),
        ("(personal E) (subtree a NONE) (mailboxes a/b E)", "Drafts INBOX a/b ab"),
        ("(personal NONE) (subtree a E) (mailboxes a NONE)", "a/b a/b/c"),
    ] {
        let groups = groups.replace(" E)", &format!(" ({MESSAGES}))"));
        let output = client.run(&format!("a notify set status {groups}"));
        let names = output.lines().filter_map(|line| line.strip_prefix("* STATUS ")?.split(' ').next());
        assert_eq!(names.collect::<Vec<_>>().join(" "), expected, "{groups}");
    }
}

/// Returns the events of commands that another session runs before the log is read again.
fn list_events(groups: &str, commands: &[&str]) -> Vec<String> {
    let world = world(&[]);
    let mut client = Client::new(&world);
    let mut other = Client::new(&world);
    run_all(
        &mut client,
        &["CREATE a", "CREATE a/x", "CREATE b", "SUBSCRIBE b", &format!("NOTIFY SET {groups}")],
    );
    run_all(&mut other, commands);
    client.notify().lines().map(|line| line.replace("* LIST ", "").replace(" \"/\"", "")).collect()
}

#[test]
fn names_are_reported_in_an_order_that_a_client_can_apply() {
    let events = |commands: &[&str]| list_events("(personal (MailboxName))", commands);
    assert_eq!(events(&["CREATE b/y", "UNSUBSCRIBE b"]), [r"(\HasChildren) b", r"(\HasNoChildren) b/y"]);
    assert_eq!(events(&["DELETE a/x"]), [r"(\NonExistent \HasNoChildren) a/x", r"(\HasNoChildren) a"]);
    // The test backend renames one name at a time.
    assert_eq!(events(&["RENAME a c", "RENAME a/x c/x"]), [r#"(\HasChildren) c ("OLDNAME" (a))"#]);
    assert_eq!(
        events(&["RENAME a/x z", "RENAME a c"]),
        [
            r#"(\HasNoChildren) z ("OLDNAME" (a/x))"#,
            r#"(\HasNoChildren) c ("OLDNAME" (a))"#,
            r"(\NonExistent \HasNoChildren) a"
        ]
    );
    assert_eq!(
        events(&["RENAME b c", "RENAME Drafts b"]),
        [
            r"(\NonExistent \HasNoChildren) Drafts",
            r"(\HasNoChildren \Subscribed \Drafts) b",
            r"(\HasNoChildren) c"
        ]
    );
    assert_eq!(
        list_events("(mailboxes a/x (MailboxName))", &["RENAME a c", "RENAME a/x c/x", "CREATE d"]),
        [r#"(\HasNoChildren) c/x ("OLDNAME" (a/x))"#]
    );
    assert_eq!(
        list_events("(subscribed (SubscriptionChange))", &["UNSUBSCRIBE b", "SUBSCRIBE n", "CREATE d"]),
        [r"(\HasNoChildren) b", r"(\NonExistent \HasNoChildren \Subscribed) n"]
    );
    let recreated = list_events(&format!("(mailboxes b ({MESSAGES} FlagChange))"), &["DELETE b", "CREATE b"]);
    assert_eq!(recreated, ["* STATUS b (MESSAGES 0 UIDNEXT 1 UIDVALIDITY 1006 UNSEEN 0)"]);
}

#[test]
fn own_changes_of_the_hierarchy_are_not_reported() {
    let (mut client, mut other) = sessions("(personal (MailboxName SubscriptionChange))");
    for command in ["CREATE a/", "RENAME a b", "SUBSCRIBE b", "UNSUBSCRIBE b", "DELETE b"] {
        let output = client.run(&format!("a {command}")) + &client.notify();
        assert!(output.starts_with("a OK") && output.lines().count() == 1, "{command}: {output}");
    }
    run_all(&mut other, &["CREATE c"]);
    assert!(client.run("a CREATE c").starts_with("* LIST (\\HasNoChildren) \"/\" c\r\na NO"));
}

#[test]
fn changed_metadata_entries_are_named() {
    let (mut client, mut other) = sessions("(mailboxes INBOX (MailboxMetadataChange ServerMetadataChange))");
    let commands = [
        "SETMETADATA INBOX (/private/a \"1\" /shared/b \"2\")",
        "SETMETADATA Drafts (/private/a \"1\")",
        "SETMETADATA \"\" (/private/c \"3\")",
    ];
    run_all(&mut other, &commands);
    assert_eq!(client.notify(), "* METADATA INBOX /private/a /shared/b\r\n* METADATA \"\" /private/c\r\n");
    run_all(&mut other, &["SETMETADATA INBOX (/private/a NIL)"]);
    assert_eq!(client.notify(), "* METADATA INBOX /private/a\r\n");
}

#[test]
fn a_lost_event_ends_the_notifications() {
    for groups in [format!("(personal ({MESSAGES}))"), format!("(selected ({MESSAGES}))")] {
        let (mut client, mut other) = sessions(&groups);
        expunge_first(&mut other);
        // A failed poll loses nothing.
        client.world.borrow_mut().fail_next = Some(Failure::Unavailable);
        assert!(client.run("a NOOP").starts_with("a NO [UNAVAILABLE]"));
        assert_eq!(client.notify().lines().count(), 1);
        expunge_first(&mut other);
        client.world.borrow_mut().fail_next = Some(Failure::Limit);
        assert_eq!(client.notify(), OVERFLOW);
        assert_eq!(client.notify() + &client.run("a NOOP"), NOOP);
    }
}

#[test]
fn a_deleted_mailbox_or_a_moved_account_ends_the_session() {
    let (mut client, _) = sessions(&format!("(selected ({MESSAGES}))"));
    client.world.borrow_mut().folders.remove("INBOX");
    assert_eq!(client.notify(), "* BYE Selected mailbox was deleted\r\n");
    let (mut client, _) = sessions("(personal (MailboxName))");
    client.world.borrow_mut().fail_next = Some(Failure::Remote);
    assert!(client.notify().starts_with("* BYE [UNAVAILABLE]") && client.closed);
}

#[test]
fn a_refused_command_leaves_the_previous_one_in_effect() {
    let (mut client, _) = sessions(&format!("(personal ({MESSAGES}))"));
    for arguments in [
        "",
        "SET",
        "SET STATUS",
        "NONE (personal NONE)",
        "SET (personal)",
        "SET (personal ())",
        "SET (personal (MessageNew))",
        "SET (personal (MessageExpunge))",
        "SET (personal (FlagChange))",
        "SET (personal (MessageNew (UID) MessageExpunge))",
        "SET (selected (MailboxName))",
        "SET (selected NONE) (selected-delayed NONE)",
        "SET (subtree-one a NONE)",
    ] {
        assert!(client.run(&format!("a NOTIFY {arguments}")).starts_with("a BAD"), "{arguments}");
    }
    let names = format!(" (mailboxes ({}) NONE)", ["a"; 4000].join(" "));
    assert!(client.run(&format!("a NOTIFY SET{}", names.repeat(3))).starts_with("a BAD [LIMIT]"));
    assert_eq!(
        client.run(&format!("a NOTIFY SET (personal ({MESSAGES} AnnotationChange))")),
        "a NO [BADEVENT (MessageNew MessageExpunge FlagChange MailboxName SubscriptionChange \
         MailboxMetadataChange ServerMetadataChange)] Unsupported event\r\n"
    );
    client.world.borrow_mut().fail_next = Some(Failure::Unavailable);
    assert!(client.run("a NOTIFY SET (personal NONE)").starts_with("a NO [UNAVAILABLE]"));
    deliver(&client, "Drafts");
    assert!(client.notify().starts_with("* STATUS Drafts "));
    run_all(&mut client, &["UNAUTHENTICATE"]);
    assert!(!client.session.watching());
    assert!(client.run("a NOTIFY NONE").starts_with("a BAD"));

    let config = Config { login_without_tls: true, notify_bytes_max: 100, ..Config::default() };
    let output = Client::with(&client.world, config).run("a NOTIFY SET (mailboxes (a b) (MailboxName))");
    assert!(output.starts_with("a NO [NOTIFICATIONOVERFLOW]"), "{output}");
}
