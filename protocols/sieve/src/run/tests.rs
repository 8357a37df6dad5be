//! Tests that run scripts against a sample message.

use crate::{Action, BodyPart, Mail, Outcome, Problem, Script};
use proptest::prelude::*;

const HEADER: &str = "Received: from a by b; Fri, 15 Jan 2027 08:00:00 +0000\r\n\
    From: \"Ann, of Sales\" <ann+news@lists.example>\r\nTo: bob+work@home.example, Team: c@x.example, d@y.example;\r\n\
    Subject: =?utf-8?q?[team]_Gr=C3=BC=C3=9Fe?= and more\r\nX-Empty:\r\nX-Hits: 12\r\n\r\n";

fn texts(part: BodyPart) -> Vec<String> {
    match part {
        BodyPart::Raw => vec!["<b>Offer</b>".to_owned()],
        BodyPart::Text => vec!["Offer".to_owned()],
        BodyPart::Source { html } => {
            html.filter(|html| !html).map_or_else(|| texts(BodyPart::Raw), |_| Vec::new())
        }
    }
}

fn run(script: &str) -> Outcome {
    let mail = Mail {
        header: HEADER.as_bytes(),
        size: 5000,
        sender: "bounces@lists.example",
        recipient: "bob+work@home.example",
        now_ms: 1_800_000_000_000,
        texts: &texts,
    };
    script.parse::<Script>().unwrap_or_else(|error| panic!("{error}: {script}")).run(&mail)
}

/// Runs a script and abbreviates its actions: `keep`, `keep \Seen`, `Folder`, `>address`.
fn done(script: &str) -> Vec<String> {
    let outcome = run(script);
    assert_eq!(outcome.problem, None, "{script}");
    let with = |name: &str, flags: &[String]| {
        std::iter::once(name.to_owned()).chain(flags.iter().cloned()).collect::<Vec<_>>().join(" ")
    };
    let short = |action: &Action| match action {
        Action::Keep { flags } => with("keep", flags),
        Action::FileInto { mailbox, flags } => with(mailbox, flags),
        Action::Redirect { address } => format!(">{address}"),
        Action::AutoReply(auto_reply) => format!("answer {}", auto_reply.text),
    };
    outcome.actions.iter().map(short).collect()
}

fn holds(test: &str) -> bool {
    let all = "require [\"fileinto\", \"envelope\", \"body\", \"relational\", \"subaddress\", \"variables\", \"date\", \
        \"imap4flags\", \"comparator-i;ascii-numeric\"];";
    match done(&format!("{all} if {test} {{ discard; }}")).as_slice() {
        [] => true,
        [kept] if kept == "keep" => false,
        other => panic!("{other:?}"),
    }
}

/// RFC 5228 §2.10, RFC 3894 §3.
#[test]
fn implicit_keep() {
    let with = |script: &str| done(&format!("require [\"fileinto\", \"copy\", \"mailbox\"]; {script}"));
    assert_eq!(with(""), ["keep"]);
    assert_eq!(with("discard;"), [""; 0]);
    assert_eq!(with("discard; keep;"), ["keep"]);
    assert_eq!(with("keep; keep; fileinto \"Inbox\";"), ["keep"]);
    assert_eq!(with("fileinto \"Work\"; fileinto :create \"Work\"; stop; keep;"), ["Work"]);
    assert_eq!(
        with("fileinto :copy \"Work\"; redirect :copy \"a@b.example\";"),
        ["Work", ">a@b.example", "keep"]
    );
    assert_eq!(with("redirect \"a@b.example\"; redirect \"a@b.example\";"), [">a@b.example"]);
}

#[test]
fn branches() {
    let script = |a, b| {
        format!(
            "require \"fileinto\"; if {a} {{ fileinto \"a\"; }} elsif {b} {{ fileinto \"b\"; }} else {{ fileinto \"c\"; }}"
        )
    };
    assert_eq!(done(&script("true", "true")), ["a"]);
    assert_eq!(done(&script("false", "true")), ["b"]);
    assert_eq!(done(&script("false", "not true")), ["c"]);
    assert!(holds("allof (true, not false)") && !holds("allof (true, false)"));
    assert!(holds("anyof (false, true)") && !holds("anyof (false, false)"));
}

#[test]
fn tests_on_fields() {
    for test in [
        "header :contains \"subject\" \"grüße AND\"",
        "header :is \"x-empty\" \"\"",
        "header :matches [\"x-none\", \"Subject\"] \"[*] *more\"",
        "exists [\"from\", \"to\"]",
        "address :is \"from\" \"ann+news@lists.example\"",
        "address :domain :is [\"to\"] \"Y.example\"",
        "address :user \"from\" \"ann\"",
        "address :detail \"to\" \"work\"",
        "envelope :localpart \"FROM\" \"bounces\"",
        "envelope :detail \"to\" \"work\"",
        "size :over 4K",
        "size :under 1M",
        "header :value \"ge\" :comparator \"i;ascii-numeric\" \"x-hits\" \"7\"",
        "address :count \"eq\" :comparator \"i;ascii-numeric\" \"to\" \"3\"",
        "header :comparator \"i;octet\" :contains \"subject\" \"[team]\"",
    ] {
        assert!(holds(test), "{test}");
    }
    for test in [
        "header :is \"subject\" \"[team]\"",
        "header :contains \"x-none\" \"\"",
        "header :comparator \"i;octet\" :contains \"subject\" \"[TEAM]\"",
        "exists [\"from\", \"x-none\"]",
        "address :detail \"to\" \"\"",
        "address :all \"from\" \"ann\"",
        "size :over 5000",
        "header :value \"lt\" :comparator \"i;ascii-numeric\" \"x-hits\" \"7\"",
    ] {
        assert!(!holds(test), "{test}");
    }
}

#[test]
fn tests_on_the_body_and_the_time() {
    assert!(holds("body \"offer\"") && !holds("body :contains \"<b>\""));
    assert!(holds("body :raw :contains \"<B>\"") && holds("body :content \"text/html\" :contains \"<b>\""));
    assert!(!holds("body :content [\"text/plain\", \"image\"] :contains \"o\""));
    assert!(holds("date :originalzone \"received\" \"hour\" \"08\""));
    assert!(holds("currentdate :zone \"+0100\" :value \"ge\" \"date\" \"2027-01-15\""));
    assert!(holds("string :count \"eq\" [\"${none}\", \"a\"] \"1\""));
    assert!(!holds("date \"x-none\" \"year\" \"\""));
}

/// RFC 5232 §2.3.
#[test]
fn flags() {
    let with =
        |script: &str| done(&format!("require [\"imap4flags\", \"fileinto\", \"variables\"]; {script}"));
    assert_eq!(with("addflag \"\\\\Seen\"; addflag [\"a b\", \"\\\\SEEN\"];"), ["keep \\Seen a b"]);
    assert_eq!(with("setflag \"a b\"; removeflag \"A\"; fileinto \"x\";"), ["x b"]);
    assert_eq!(with("setflag \"a\"; keep :flags \"c\"; fileinto :flags \"\" \"x\";"), ["keep c", "x"]);
    assert_eq!(with("addflag \"v\" \"a\"; if hasflag \"v\" \"a\" { keep :flags \"${v} b\"; }"), ["keep a b"]);
    assert_eq!(with("setflag \"a\"; if hasflag :contains [\"b\", \"A\"] { discard; }"), [""; 0]);
}

/// RFC 5229 §3, §4.
#[test]
fn variables() {
    let with = |script: &str| done(&format!("require [\"variables\", \"fileinto\"]; {script}"));
    let list = "if header :matches \"subject\" \"[*] *\" { fileinto \"Lists/${1}\"; }";
    assert_eq!(with(list), ["Lists/team"]);
    assert_eq!(with("set \"A\" \"x\"; set \"b\" \"${a}${A}${none}${\"; fileinto \"${b}!\";"), ["xx${!"]);
    assert_eq!(with("set :upperfirst :lower \"a\" \"éTé AB\"; fileinto \"${a}\";"), ["été ab"]);
    assert_eq!(
        with("set :length \"a\" \"été\"; set :quotewildcard \"b\" \"a*\"; fileinto \"${a}${b}\";"),
        ["3a\\*"]
    );
    assert_eq!(with("set \"a\" \"1\"; if string \"${a}\" \"1\" { discard; }"), [""; 0]);
    assert_eq!(done("require \"fileinto\"; fileinto \"${1}\";"), ["${1}"]);
}

/// RFC 5230 §4.
#[test]
fn vacation() {
    let script = "require [\"vacation\", \"vacation-seconds\"]; vacation :days 0 :subject \"Away\" :from \"b@x.example\" \
        :addresses [\"c@x.example\"] \"Back soon\"; vacation \"no\";";
    let outcome = run(script);
    let [Action::AutoReply(auto_reply), Action::Keep { .. }] = outcome.actions.as_slice() else {
        panic!("{outcome:?}")
    };
    assert_eq!((auto_reply.interval_ms, auto_reply.subject.as_deref()), (Some(86_400_000), Some("Away")));
    assert_eq!(
        (auto_reply.text.as_str(), auto_reply.addresses.len(), auto_reply.is_mime),
        ("Back soon", 1, false)
    );
    let handle = |script: &str| match run(&format!("require \"vacation\"; {script}")).actions.first() {
        Some(Action::AutoReply(auto_reply)) => auto_reply.handle.clone(),
        other => panic!("{other:?}"),
    };
    assert_ne!(handle("vacation \"a\";"), handle("vacation \"b\";"));
    let with = "require \"variables\"; vacation :subject \"Away: ${1}\" \"a\";";
    assert_eq!(handle(with), "Away: ${1}\0\0a", "it is the same answer, whatever the variable holds");
    assert_eq!(handle("vacation :handle \"x\" \"a\";"), handle("vacation :handle \"x\" \"b\";"));
}

/// A runtime error results in the implicit keep.
#[test]
fn hostile_scripts_end_and_the_message_is_kept() {
    let redirects: String = (0..9).map(|n| format!("redirect \"{n}@a.example\";")).collect();
    let sets: String = (0..200).map(|n| format!("set \"v{n}\" \"x\";")).collect();
    let mailboxes: String = (0..30).map(|n| format!("fileinto \"{n}\";")).collect();
    let doubled = "set \"a\" \"${a}${a}x\";".repeat(60);
    let slow = format!("{doubled}if string :matches \"${{a}}\" \"*{}y\" {{ stop; }}", "x".repeat(4000));
    // Unterminated `${` sequences must not cause a quadratic search for `}`.
    let open = format!("set \"a\" \"{}\";", "${".repeat(30_000));
    let outcome = run(&format!("require [\"variables\", \"encoded-character\"]; {open}"));
    assert_eq!(outcome.problem, None);
    for (script, problem) in [
        (redirects, Problem::TooManyRedirects),
        (sets, Problem::TooManyVariables),
        (mailboxes, Problem::TooManyMailboxes),
        (slow, Problem::TooMuchWork),
    ] {
        let outcome = run(&format!("require [\"variables\", \"fileinto\"]; {script}"));
        assert_eq!(outcome.problem, Some(problem));
        assert_eq!(outcome.actions, [Action::Keep { flags: Vec::new() }]);
    }
}

proptest! {
    /// Any input either compiles or fails with a valid line number.
    #[test]
    fn any_text_is_read(words in proptest::collection::vec(prop::sample::select(vec![
        "if", "elsif", "else", "not", "anyof", "(", ")", "{", "}", "[", "]", ",", ";", "\"a\"", "\"", ":is", ":over", "10K",
        "header", "true", "keep", "discard", "fileinto", "require", "\"fileinto\"", "\n", "#", "/*", "text:", ".", "size",
    ]), 0..40)) {
        let script = words.join(" ");
        match script.parse::<Script>() {
            Ok(_) => drop(run(&script)),
            Err(error) => {
                let lines = u32::try_from(script.split('\n').count()).unwrap();
                prop_assert!((1..=lines).contains(&error.line), "{error}");
            }
        }
    }
}
