//! GETMETADATA and SETMETADATA (RFC 5464).

use crate::session::testing::{Client, world};

const DONE: &str = "a OK GETMETADATA completed\r\n";

#[test]
fn entries_are_read_by_name_depth_and_size() {
    let mut client = Client::new(&world(&[]));
    assert_eq!(
        client.run("a SETMETADATA inbox (/Private/A \"1\" /private/a/b ~{2+}\r\n\0x /private/a/b/c {3+}\r\nx\r\n /private/ab \"\")"),
        "a OK SETMETADATA completed\r\n"
    );
    for (arguments, expected) in [
        ("INBOX /private/A", "/private/a \"1\""),
        ("INBOX (/private/ab /shared/comment)", "/private/ab \"\" /shared/comment NIL"),
        ("(DEPTH 1) INBOX /private/a", "/private/a \"1\" /private/a/b ~{2}\r\n\0x"),
        (
            "INBOX (DEPTH infinity) (/private/a/b /shared)",
            "/private/a/b ~{2}\r\n\0x /private/a/b/c {3}\r\nx\r\n",
        ),
    ] {
        assert_eq!(
            client.run(&format!("a GETMETADATA {arguments}")),
            format!("* METADATA INBOX ({expected})\r\n{DONE}")
        );
    }
    assert_eq!(
        client.run("a GETMETADATA (MAXSIZE 0 DEPTH infinity) INBOX /private"),
        "* METADATA INBOX (/private/ab \"\")\r\na OK [METADATA LONGENTRIES 3] GETMETADATA completed\r\n"
    );
    client.run("a SETMETADATA INBOX (/private/ab NIL)");
    assert_eq!(client.run("a GETMETADATA (DEPTH 1) INBOX /private/ab"), DONE);
    client.run("a SETMETADATA \"\" (/private/a \"server\")");
    assert_eq!(
        client.run("a GETMETADATA \"\" /private/a"),
        format!("* METADATA \"\" (/private/a \"server\")\r\n{DONE}")
    );
}

#[test]
fn invalid_and_excessive_entries_are_refused() {
    let mut client = Client::new(&world(&[]));
    let many: Vec<String> = (0..6).map(|number| format!("/private/{number} \"x\"")).collect();
    for (arguments, expected) in [
        (format!("INBOX (/private/a \"{}\")", "x".repeat(101)), "NO [METADATA MAXSIZE 100]"),
        (format!("INBOX ({})", many.join(" ")), "NO [METADATA TOOMANY]"),
        ("Absent (/private/a \"x\")".into(), "NO [NONEXISTENT]"),
        ("\"\" (/shared/admin \"x\")".into(), "NO [NOPERM]"),
        ("INBOX (/private/specialuse \"x\")".into(), "NO [USEATTR]"),
    ] {
        let output = client.run(&format!("a SETMETADATA {arguments}"));
        assert!(output.starts_with(&format!("a {expected} ")), "{output}");
    }
    for entry in
        ["/private", "/other/a", "private/a", "/private/a/", "/private//a", "/private/*", "\"/private/é\""]
    {
        assert!(client.run(&format!("a SETMETADATA INBOX ({entry} NIL)")).starts_with("a BAD"), "{entry}");
    }
    assert!(client.run("a GETMETADATA (DEPTH 2) INBOX /private").starts_with("a BAD"));
    assert_eq!(client.run("a GETMETADATA (DEPTH infinity) INBOX /private"), DONE);
}
