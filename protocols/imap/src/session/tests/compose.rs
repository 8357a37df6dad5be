//! MULTIAPPEND, CATENATE and REPLACE.

use crate::session::testing::{Client, world};

const ORIGINAL: &[u8] = b"Subject: a\r\nTo: b\r\n\r\n0123456789";

fn bodies(client: &Client, name: &str) -> usize {
    client.world.borrow().folders[name].mails.len()
}

#[test]
fn several_messages_keep_their_order_and_flags() {
    let mut client = Client::selected(&world(&[ORIGINAL]), "INBOX");
    assert_eq!(
        client.run("a APPEND INBOX (\\Seen) {3+}\r\none \"01-Jan-2020 00:00:00 +0000\" ~{3+}\r\ntwo"),
        "* 3 EXISTS\r\na OK [APPENDUID 1001 2:3] APPEND completed\r\n"
    );
    let output = client.run("a FETCH 2:3 (FLAGS BODY.PEEK[])");
    assert!(output.starts_with(
        "* 2 FETCH (FLAGS (\\Seen) BODY[] {3}\r\none)\r\n* 3 FETCH (FLAGS () BODY[] {3}\r\ntwo)"
    ));
    // An empty message cancels the command (RFC 3502 §6.3.11).
    assert!(client.run("a APPEND INBOX {1+}\r\nx {0+}\r\n").starts_with("a NO "));
    assert!(client.run("a APPEND Absent {1+}\r\nx {1+}\r\ny").starts_with("a NO [TRYCREATE]"));
    assert_eq!(bodies(&client, "INBOX"), 3);
}

#[test]
fn urls_and_literals_are_concatenated() {
    let mut client = Client::selected(&world(&[ORIGINAL]), "INBOX");
    let output = client.run(
        "a APPEND INBOX CATENATE (URL \"/inbox;UIDVALIDITY=1001/;UID=1/;SECTION=HEADER.FIELDS%20(To)\" \
         TEXT {2+}\r\n<< URL {32+}\r\n;UID=1/;SECTION=TEXT/;PARTIAL=7. URL /INBOX/;UID=1)",
    );
    assert!(output.starts_with("a NO [BADURL ;UID=1/;SECTION=TEXT/;PARTIAL=7.] "), "{output}");
    let output = client.run(
        "a APPEND INBOX CATENATE (URL \"/inbox;UIDVALIDITY=1001/;UID=1/;SECTION=HEADER.FIELDS%20(To)\" \
         TEXT {2+}\r\n<< URL {33+}\r\n;UID=1/;SECTION=TEXT/;PARTIAL=7.2) CATENATE (URL /INBOX/;UID=1)",
    );
    assert!(output.ends_with("a OK [APPENDUID 1001 2:3] APPEND completed\r\n"), "{output}");
    assert!(client.run("a FETCH 2 BODY.PEEK[]").starts_with("* 2 FETCH (BODY[] {13}\r\nTo: b\r\n\r\n<<78)"));
    assert!(client.run("a FETCH 3 RFC822.SIZE").starts_with("* 3 FETCH (RFC822.SIZE 31)"));
    for url in
        ["/INBOX/;UID=9", "/INBOX;UIDVALIDITY=5/;UID=1", "/INBOX/;UID=1/;SECTION=2", "imap://x/INBOX/;UID=1"]
    {
        let output = client.run(&format!("a APPEND INBOX {{1+}}\r\nx CATENATE (URL \"{url}\")"));
        assert!(output.starts_with(&format!("a NO [BADURL {url}] ")), "{output}");
    }
    let output = client.run("a APPEND INBOX CATENATE (URL {5+}\r\na]\r\nb)");
    assert!(output.starts_with("a NO [BADURL a%5D%0D%0Ab] "), "{output}");
    for bad in ["CATENATE ()", "CATENATE (TEXT \"x\")", "CATENATE (URL)", "CATENATE ({1+}\r\nx)"] {
        assert!(client.run(&format!("a APPEND INBOX {bad}")).starts_with("a BAD"), "{bad}");
    }
    assert_eq!(bodies(&client, "INBOX"), 3);
}

#[test]
fn replace_expunges_only_the_named_message() {
    let mut client = Client::selected(&world(&[ORIGINAL, ORIGINAL]), "INBOX");
    client.run("a STORE 2 +FLAGS (\\Deleted)");
    assert_eq!(
        client.run("a REPLACE 1 INBOX (\\Draft) CATENATE (URL ;UID=1 TEXT {1+}\r\n!)"),
        "* OK [APPENDUID 1001 3] Replacement stored\r\n* 1 EXPUNGE\r\n* 2 EXISTS\r\na OK REPLACE completed\r\n"
    );
    assert!(client.run("a UID REPLACE 3 Absent {1+}\r\nx").starts_with("a NO [TRYCREATE]"));
    assert!(client.run("a UID REPLACE 1 Drafts {1+}\r\nx").starts_with("a NO "));
    assert!(client.run("a REPLACE 3 Drafts {1+}\r\nx").starts_with("a BAD "));
    assert_eq!(
        client.run("a UID REPLACE * Drafts {1+}\r\n\0"),
        "* OK [APPENDUID 1002 1] Replacement stored\r\n* 2 EXPUNGE\r\na OK REPLACE completed\r\n"
    );
    client.run("a EXAMINE INBOX");
    assert!(client.run("a REPLACE 1 Drafts {1+}\r\nx").starts_with("a NO [READ-ONLY]"));
    assert_eq!((bodies(&client, "INBOX"), bodies(&client, "Drafts")), (1, 1));
}
