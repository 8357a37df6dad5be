//! Tests that run scripts against a sample message.

use crate::{Action, Mail, Outcome, Problem, Script};
use proptest::prelude::*;

const HEADER: &str = "Received: from a by b; Fri, 15 Jan 2027 08:00:00 +0000\r\n\
    From: \"Ann, of Sales\" <ann+news@lists.example>\r\nTo: bob+work@home.example, Team: c@x.example, d@y.example;\r\n\
    Subject: =?utf-8?q?[team]_Gr=C3=BC=C3=9Fe?= and more\r\nX-Empty:\r\nX-Hits: 12\r\n\r\n";

pub(super) const INVITATION: &str = "Content-Type: multipart/mixed; boundary=m\r\n\r\nBefore\r\n--m\r\n\
    Content-Type: multipart/alternative; boundary=a\r\n\r\n--a\r\n\r\nplain only\r\n--a\r\n\
    Content-Type: text/html\r\n\r\n<b>rich</b>\r\n--a\r\n\
    Content-Type: text/calendar\r\nContent-Transfer-Encoding: base64\r\n\r\nTUVUSE9EOlJFUVVFU1Q=\r\n--a--\r\n\
    --m\r\nContent-Type: application/json\r\nContent-Disposition: attachment\r\n\r\n{1}\r\n\
    --m\r\nContent-Type: message/rfc822\r\n\r\nSubject: inner\r\n\r\nnested\r\n--m--\r\nAfter\r\n";

fn without_tags(html: &str) -> String {
    html.replace("<b>", "").replace("</b>", "")
}

pub(super) fn mail() -> Mail<'static> {
    Mail {
        header: HEADER.as_bytes(),
        message: b"Content-Type: text/html\r\n\r\n<b>Offer</b>",
        size: 5000,
        sender: "bounces@lists.example",
        recipient: "bob+work@home.example",
        now_ms: 1_800_000_000_000,
        separator: Some('+'),
        html_to_text: &without_tags,
        context: &(),
    }
}

fn run_on(mail: &Mail<'_>, script: &str) -> Outcome {
    script.parse::<Script>().unwrap_or_else(|error| panic!("{error}: {script}")).run(mail)
}

fn run(script: &str) -> Outcome {
    run_on(&mail(), script)
}

/// Runs a script and abbreviates its actions: `keep`, `keep \Seen`, `Folder`, `>address`.
fn done(script: &str) -> Vec<String> {
    let outcome = run(script);
    assert_eq!(outcome.problem, None, "{script}");
    abbreviated(&outcome)
}

pub(super) fn abbreviated(outcome: &Outcome) -> Vec<String> {
    let with = |name: &str, flags: &[String]| {
        std::iter::once(name.to_owned()).chain(flags.iter().cloned()).collect::<Vec<_>>().join(" ")
    };
    let short = |action: &Action| match action {
        Action::Keep { flags } => with("keep", flags),
        Action::FileInto { mailbox, flags } => with(mailbox, flags),
        Action::Redirect { address } => format!(">{address}"),
        Action::AutoReply(auto_reply) => format!("answer {}", auto_reply.text),
        Action::Reject(rejection) => format!("reject {}", rejection.reason),
        Action::Notify(notification) => format!("notify {}", notification.to),
    };
    outcome.actions.iter().map(short).collect()
}

fn holds(test: &str) -> bool {
    holds_for(&mail(), test)
}

fn holds_for(mail: &Mail<'_>, test: &str) -> bool {
    let all = "require [\"fileinto\", \"envelope\", \"body\", \"relational\", \"subaddress\", \"variables\", \"date\", \
        \"imap4flags\", \"comparator-i;ascii-numeric\"];";
    let outcome = run_on(mail, &format!("{all} if {test} {{ discard; }}"));
    assert_eq!(outcome.problem, None);
    match outcome.actions.as_slice() {
        [] => true,
        [Action::Keep { flags }] if flags.is_empty() => false,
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

/// RFC 5173 §5.
#[test]
fn body_transforms_select_parts() {
    let mail = Mail { message: INVITATION.as_bytes(), ..mail() };
    for (test, expected) in [
        (r#":content "text/calendar" :is "METHOD:REQUEST""#, true),
        (r#":content "TEXT" :count "eq" "4""#, true),
        (r#":content "" :is "{1}""#, true),
        (r#":content "application" :is "{1}""#, true),
        (r#":content ["/json", "application/", "application/json/x"] :contains """#, false),
        (r#":content "multipart" :is "Before""#, true),
        (r#":content "multipart/mixed" :matches "After??""#, true),
        (r#":content "multipart" :contains ["--", "plain"]"#, false),
        (r#":content "message/rfc822" :matches "Subject: inner??""#, true),
        (r#":content "message/rfc822" :contains "nested""#, false),
        (r#":text :is "plain only""#, true),
        (r#":text :is "rich""#, true),
        (r#":text :is "nested""#, true),
        (r#":text :contains ["{1}", "Before", "<b>"]"#, false),
    ] {
        assert_eq!(holds_for(&mail, &format!("body {test}")), expected, "{test}");
    }
}

/// RFC 5173 §4, §6.
#[test]
fn body_needs_a_body_and_sets_no_match_variables() {
    let test = r#"body :raw :contains """#;
    assert!(!holds_for(&Mail { message: b"Subject: a\r\n", ..mail() }, test));
    assert!(holds_for(&Mail { message: b"Subject: a\r\n\r\n", ..mail() }, test));
    assert!(holds(r#"allof (header :matches "x-hits" "1*", body :matches "Of*", string "${1}" "2")"#));
}

#[test]
fn word_lists_on_a_long_text_stay_within_the_work_limit() {
    let message = format!("\r\n{}the End", "Some ordinary words were written here.\r\n".repeat(1600));
    let mail = Mail { message: message.as_bytes(), ..mail() };
    for (match_type, star) in [(":contains", ""), (":matches", "*")] {
        let words = (0..100).map(|n| format!("word number {n}")).chain(["THE end".to_owned()]);
        let keys: Vec<String> = words.map(|word| format!("\"{star}{word}{star}\"")).collect();
        assert!(holds_for(&mail, &format!("body :text {match_type} [{}]", keys.join(","))));
        let rules: Vec<String> = keys.iter().map(|key| format!("body :text {match_type} {key}")).collect();
        assert!(holds_for(&mail, &format!("anyof ({})", rules.join(","))));
    }
}

/// RFC 5228 §5.4, RFC 5231 §4.2, RFC 5233.
#[test]
fn envelope_addresses() {
    let bounce = Mail { sender: "", ..mail() };
    assert!(holds_for(&bounce, r#"allof (envelope :detail "from" "", envelope :count "eq" "from" "0")"#));
    let quoted = Mail { sender: r#"".a\"b"@x.example"#, ..mail() };
    assert!(holds_for(&quoted, r#"envelope :localpart "from" ".a\"b""#));
    let dashed = Mail { recipient: "bob+x-work@home.example", separator: Some('-'), ..mail() };
    assert!(holds_for(&dashed, r#"allof (envelope :user "to" "bob+x", envelope :detail "to" "work")"#));
    assert!(!holds_for(&Mail { separator: None, ..mail() }, r#"envelope :detail :contains "to" """#));
}

/// RFC 5228 §2.4.2.3.
#[test]
fn redirect_drops_the_display_name() {
    assert_eq!(done(r#"redirect "Ann B <a@b.example>"; redirect "a@b.example";"#), [">a@b.example"]);
    assert_eq!(done(r#"redirect "\"a b\"@b.example";"#), [r#">"a b"@b.example"#]);
}

/// RFC 5232 §2 to §4.
#[test]
fn flag_lists_are_sets_of_valid_flags() {
    let with = |script: &str| {
        done(&format!(r#"require ["imap4flags", "fileinto", "variables", "relational"]; {script}"#))
    };
    assert_eq!(with(r#"setflag "a \\Recent \\Odd b(c é";"#), ["keep a"]);
    assert_eq!(with(r#"fileinto :flags "a" "x"; fileinto :flags "b" "x";"#), ["x b"]);
    assert_eq!(with(r#"setflag "a b"; if hasflag "c B" { discard; }"#), [""; 0]);
    assert_eq!(with(r#"set "v" "a b A"; if hasflag :count "eq" "v" "2" { discard; }"#), [""; 0]);
}

/// RFC 6131 §2.
#[test]
fn vacation_seconds_implies_vacation() {
    assert_eq!(done(r#"require "vacation-seconds"; vacation :seconds 60 "a";"#), ["answer a", "keep"]);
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
