//! Tests of the extensions that need a context, MIME parts, or actions beyond delivery.

use super::tests::{INVITATION, abbreviated, mail};
use crate::{Action, Context, EXTENSIONS, Mail, Notification, Outcome, Problem, Script, TrackedId};

fn with_all(script: &str) -> String {
    format!("require {EXTENSIONS:?};\n{script}")
}

fn compiled(script: &str) -> Script {
    with_all(script).parse().unwrap_or_else(|error| panic!("{error}: {script}"))
}

/// An account with the mailbox `Spam`, which has seen the ID `old`.
#[derive(Default)]
struct Account(Vec<(String, Script)>);

impl Context for Account {
    fn script(&self, name: &str) -> Option<&Script> {
        self.0.iter().find(|(known, _)| known == name).map(|(_, script)| script)
    }

    fn environment(&self, item: &str) -> Option<String> {
        (item == "phase").then(|| "during".to_owned())
    }

    fn spam_percent(&self) -> Option<u8> {
        Some(55)
    }

    fn mailbox_exists(&self, mailbox: &str) -> Result<bool, Problem> {
        Ok(mailbox == "Spam")
    }

    fn mailbox_with_use(&self, attribute: &str) -> Result<Option<String>, Problem> {
        Ok((attribute == "\\Junk").then(|| "Spam".to_owned()))
    }

    fn annotation(&self, mailbox: Option<&str>, name: &str) -> Result<Option<String>, Problem> {
        Ok((name == "/private/a").then(|| mailbox.unwrap_or("server").to_owned()))
    }

    fn is_duplicate(&self, tracked: &TrackedId) -> Result<bool, Problem> {
        Ok(tracked.handle.is_empty() && tracked.id == "old")
    }
}

fn run(script: &str) -> Outcome {
    compiled(script).run(&Mail { context: &Account::default(), ..mail() })
}

fn run_on(message: &str, script: &str) -> Outcome {
    let header = &message[..message.find("\r\n\r\n").unwrap() + 4];
    compiled(script).run(&Mail { header: header.as_bytes(), message: message.as_bytes(), ..mail() })
}

/// The abbreviated actions, or the runtime error.
fn shown(outcome: Outcome) -> String {
    outcome.problem.as_ref().map_or_else(|| abbreviated(&outcome).join(", "), ToString::to_string)
}

fn assert_tests(run: impl Fn(&str) -> Outcome, tests: &[(&str, bool)]) {
    for (test, holds) in tests {
        assert_eq!(
            shown(run(&format!("if {test} {{ discard; }}"))),
            if *holds { "" } else { "keep" },
            "{test}"
        );
    }
}

#[test]
fn tests_on_the_account_and_the_server() {
    assert_tests(
        run,
        &[
            (r#"mailboxexists "Spam""#, true),
            (r#"mailboxexists ["Spam", "Other"]"#, false),
            (r#"specialuse_exists "\\Junk""#, true),
            (r#"specialuse_exists "Spam" "\\Junk""#, true),
            (r#"specialuse_exists "Other" "\\Junk""#, false),
            (r#"specialuse_exists ["\\Junk", "\\Archive"]"#, false),
            (r#"allof (metadata "Spam" "/private/a" "spam", servermetadata "/private/a" "server")"#, true),
            (r#"allof (metadataexists "Spam" "/private/a", not servermetadataexists "/private/b")"#, true),
            (r#"environment "Phase" "during""#, true),
            (r#"environment :count "eq" "other" "0""#, false),
            (r#"allof (spamtest "6", spamtest :percent "55", spamtest :count "eq" "1")"#, true),
            (r#"allof (virustest "0", virustest :count "eq" "0")"#, true),
            (r#"valid_notify_method ["mailto:a@x.example?subject=a%20b", "mailto:?to=a@x.example"]"#, true),
            (r#"anyof (valid_notify_method "xmpp:a@x.example", valid_notify_method "mailto:a")"#, false),
            (r#"notify_method_capability "mailto:a@x.example" "Online" "maybe""#, true),
        ],
    );
    let script = r#"fileinto :specialuse "\\Junk" "a"; fileinto :specialuse "\\Archive" "b";"#;
    assert_eq!(shown(run(script)), "Spam, b");
}

/// RFC 7352 §3.
#[test]
fn duplicates_are_tracked_only_by_a_run_that_succeeds() {
    assert_tests(
        run,
        &[
            (r#"duplicate :uniqueid "old""#, true),
            (r#"duplicate :handle "h" :uniqueid "old""#, false),
            (r#"duplicate :seconds 0 :uniqueid "old""#, false),
            (r#"anyof (duplicate :uniqueid "new", duplicate :uniqueid "new")"#, false),
        ],
    );
    let script = r#"if anyof (duplicate, duplicate :header "x-empty", duplicate :header "x-hits" :last :seconds 9G) {}"#;
    let tracked =
        TrackedId { handle: String::new(), id: "12".into(), lifetime_ms: 30 * 86_400_000, renews: true };
    assert_eq!(run(script).tracked, [tracked]);
    assert_eq!(run(&format!(r#"{script} error "no";"#)), Outcome::failed(Problem::Error("no".into())));
}

/// RFC 5429 §2.4.
#[test]
fn a_rejection_excludes_other_actions() {
    assert_eq!(
        shown(run(r#"notify "mailto:a@x.example"; ereject "no"; discard;"#)),
        "notify a@x.example, reject no"
    );
    for other in
        ["keep;", r#"fileinto "a";"#, r#"redirect "a@x.example";"#, r#"vacation "a";"#, r#"reject "a";"#]
    {
        assert_eq!(run(&format!(r#"reject "no"; {other}"#)), Outcome::failed(Problem::Conflict), "{other}");
        assert_eq!(run(&format!(r#"{other} reject "no";"#)), Outcome::failed(Problem::Conflict), "{other}");
    }
}

/// RFC 5435 §3, RFC 5436 §2.
#[test]
fn notifications() {
    let script = r#"set :encodeurl "b" "a&é"; notify :from "B <b@x.example>" :importance "1"
        "mailto:a@x.example?subject=Hi&body=${b}&cc=c@x.example&bcc=d@x.example"; notify "mailto:A@x.example";"#;
    assert_eq!(shown(run(script)), "notify a@x.example, notify c@x.example, keep");
    let from = Some("b@x.example".into());
    let subject = Some("Hi".into());
    let body = Some("a&é".into());
    let first = Notification { to: "a@x.example".into(), from, importance: 1, subject, body };
    assert_eq!(run(script).actions[0], Action::Notify(Box::new(first)));
    assert_eq!(run(r#"notify "tel:+1555";"#).problem, Some(Problem::Invalid("notification method")));
    let legacy = r#"require "notify"; notify :low :options "a@x.example" :message "$env-from$!";"#;
    let Action::Notify(made) = legacy.parse::<Script>().unwrap().run(&mail()).actions.remove(0) else {
        panic!()
    };
    assert_eq!((made.importance, made.subject.as_deref()), (3, Some("bounces@lists.example!")));
}

#[test]
fn regular_expressions_set_match_variables() {
    let script = r#"if header :regex "subject" "^\\[([A-Z]+)] (x)?(.*) and" { fileinto "${1}/${2}/${3}"; }"#;
    assert_eq!(shown(run(script)), "team//Grüße");
    assert_eq!(
        shown(run(r#"set :quoteregex "a" "[t.]"; if string :regex "[t.]" "^${a}$" { discard; }"#)),
        ""
    );
    let invalid = run(r#"set "a" "["; if string :regex "a" "${a}" {}"#);
    assert_eq!(invalid.problem, Some(Problem::Invalid("regular expression")));
}

/// RFC 5051.
#[test]
fn unicode_casemap_ignores_the_case_of_all_letters() {
    let script = r#"if string :comparator "i;unicode-casemap" :matches "Été à ſ Noël" "éTÉ * ſ ?OË*" { fileinto "${1}${2}${3}"; }"#;
    assert_eq!(shown(run(script)), "àNl");
    assert_tests(
        run,
        &[
            (r#"header :comparator "i;unicode-casemap" :contains "subject" "GRÜßE""#, true),
            (r#"header :contains "subject" "GRÜßE""#, false),
            (r#"string :comparator "i;unicode-casemap" "Привет" "пРИВЕТ""#, true),
            (r#"string :comparator "i;unicode-casemap" "é" "e""#, false),
        ],
    );
}

const FIELDS: &str = "Return-Path: <a@x.example>\r\nReceived: by a; 1 Jan 2027 01:00 +0000\r\nX-A: one\r\n\
    Received: by b; 1 Jan 2027 02:00 +0000\r\nX-B: between\r\nX-A: two,\r\n folded\r\nX-A: three\r\n\r\nText";

/// RFC 5260 §6.
#[test]
fn index_selects_one_field() {
    assert_tests(
        |script| run_on(FIELDS, &format!(r#"set "z" "+0100"; {script}"#)),
        &[
            (r#"header :index 2 :contains "x-a" "two""#, true),
            (r#"header :index 1 :last "x-a" ["one", "between"]"#, false),
            (r#"header :index 4 ["x-a", "x-b"] "between""#, true),
            (
                r#"anyof (header :index 4 :contains "x-a" "", header :index 0 :last :contains "x-a" "")"#,
                false,
            ),
            (r#"date :index 1 :last :zone "${z}" "received" "hour" "03""#, true),
            (r#"date "received" "hour" "02""#, false),
        ],
    );
}

/// RFC 5293 §4 to §7.
#[test]
fn each_action_gets_the_header_of_its_moment() {
    let outcome = run_on(
        FIELDS,
        r#"fileinto :copy "before"; addheader "X-New" "é"; deleteheader :index 2 :last "x-a";
        if header "x-new" "é" { redirect :copy "a@x.example"; }
        deleteheader :matches "x-a" "t*"; addheader :last "X-End" "z";
        deleteheader "received"; deleteheader "return-path"; addheader "X-Loop-Token" "a";"#,
    );
    assert_eq!(abbreviated(&outcome), ["before", ">a@x.example", "keep"]);
    let second =
        FIELDS.replace(">\r\n", ">\r\nX-New: =?utf-8?b?w6k=?=\r\n").replace("X-A: two,\r\n folded\r\n", "");
    let second = second.replace("Text", "");
    let third = second.replace("X-A: three", "X-End: z");
    let headers: Vec<_> =
        outcome.headers.iter().map(|(at, block)| (*at, str::from_utf8(block).unwrap())).collect();
    assert_eq!(headers, [(1, second.as_str()), (2, third.as_str())]);
    assert!(run_on(FIELDS, r#"addheader "X-C" "a"; deleteheader "X-C";"#).headers.is_empty());
}

/// RFC 5703 §3, §4, §7.
#[test]
fn mime_parts() {
    let with = |script: &str| shown(run_on(INVITATION, script));
    let note = r#"if header :mime :subtype :matches "content-type" "*" { set "a" "${a} ${1}"; }"#;
    let visited = |loops: String| with(&format!(r#"{loops} fileinto "${{a}}";"#));
    assert_eq!(visited(format!("foreverypart {{ {note} }}")), " mixed alternative html calendar json rfc822");
    let inner = format!(r#"foreverypart {{ {note} if string "${{1}}" "html" {{ break :name "o"; }} }}"#);
    assert_eq!(visited(format!(r#"foreverypart :name "o" {{ {inner} }}"#)), " alternative html");
    let texts = r#"foreverypart { extracttext :upper :first 6 "t"; set "a" "${a}${t},"; }"#;
    assert_eq!(visited(texts.to_owned()), ",,PLAIN ,RICH,METHOD,,,NESTED,");
    let file =
        "Content-Disposition: Attachment (a; b);\r\n filename*0*=utf-8''%C3%A9; filename*1=.exe\r\n\r\n";
    assert_tests(
        |script| run_on(file, script),
        &[
            (r#"header :mime :param ["name", "FileName"] "content-disposition" "é.exe""#, true),
            (r#"header :mime :type "content-disposition" "attachment""#, true),
        ],
    );
    assert_tests(
        |script| run_on(INVITATION, script),
        &[
            (r#"header :mime :anychild :contenttype "content-type" "application/json""#, true),
            (r#"header :mime :type "content-type" "application""#, false),
            (r#"exists :mime :anychild ["content-type", "content-disposition"]"#, true),
            (r#"exists :mime :anychild ["subject", "content-disposition"]"#, false),
        ],
    );
}

fn run_scripts(scripts: &[(&str, &str)]) -> Outcome {
    let account = Account(scripts.iter().map(|(name, text)| ((*name).to_owned(), compiled(text))).collect());
    account.0[0].1.run(&Mail { context: &account, ..mail() })
}

/// RFC 6609 §3.
#[test]
fn included_scripts_share_only_global_variables() {
    let main = r#"global "g"; set "g" "1"; set "l" "main"; include "a"; include :once "a"; include "a";
        include :once "main"; include :optional "none"; fileinto "${g} ${l} ${global.h}"; include "b"; keep;"#;
    let a = r#"set "global.g" "${global.g}${l}${g}+"; set "l" "a"; global "h"; set "h" "2"; return; keep;"#;
    assert_eq!(shown(run_scripts(&[("main", main), ("a", a), ("b", "stop;")])), "1++ main 2");
    let problem = |main| run_scripts(&[("main", main), ("a", r#"include "main";"#)]).problem;
    assert_eq!(problem(r#"include "a";"#), Some(Problem::RecursiveInclude("main".into())));
    assert_eq!(problem(r#"include :global "a";"#), Some(Problem::MissingScript("a".into())));
}

/// RFC 5463 §4.
#[test]
fn ihave_enables_extensions_and_hides_unknown_ones() {
    let script = r#"require "ihave"; if allof (ihave "vnd.other", other :x) { other; }
        elsif ihave "fileinto" { fileinto "a"; } else { other; } if not ihave "variables" { fileinto "b"; }"#;
    assert_eq!(shown(script.parse::<Script>().unwrap().run(&mail())), "a, b");
    assert!(r#"require "ihave"; if ihave "copy" { other; }"#.parse::<Script>().is_err());
}

#[test]
fn every_limit_ends_the_run_and_keeps_the_message() {
    let repeated =
        |count: usize, line: &str| (0..count).map(|n| line.replace('#', &n.to_string())).collect::<String>();
    let large = format!(r#"set "a" "{}"; {}"#, "a ".repeat(4000), repeated(9, r#"addheader "X-#" "${a}";"#));
    for (script, problem) in [
        (repeated(6, r#"notify "mailto:a#@x.example";"#), Problem::TooManyNotifications),
        (repeated(17, r#"if duplicate :uniqueid "a#" {}"#), Problem::TooManyLookups),
        (large, Problem::HeaderTooLarge),
    ] {
        assert_eq!(run(&script), Outcome::failed(problem));
    }
    let chain = |count: usize, copies: usize, blocks: usize| {
        let includes = |n: usize| format!(r#"include :optional "{}";"#, n + 1).repeat(copies);
        let text = |n| format!("{}{}{}", "if true {".repeat(blocks), includes(n), "}".repeat(blocks));
        let account = Account((0..count).map(|n| (n.to_string(), compiled(&text(n)))).collect());
        account.0[0].1.run(&Mail { context: &account, ..mail() }).problem
    };
    assert_eq!((chain(11, 1, 0), chain(12, 1, 0)), (None, Some(Problem::TooDeep)));
    assert_eq!((chain(5, 1, 30), chain(10, 10, 0)), (Some(Problem::TooDeep), Some(Problem::TooMuchWork)));
    let nested = "Content-Type: message/rfc822\r\n\r\n".repeat(90);
    let loops = format!("{}{}", "foreverypart {".repeat(10), "}".repeat(10));
    assert_eq!(run_on(&nested, &loops).problem, Some(Problem::TooMuchWork));
}

#[test]
fn invalid_uses_are_compile_errors() {
    for (script, message) in [
        (r#"if header :regex "a" "(" {}"#, "'(' is not a valid regular expression"),
        (r#"if header :last "a" "b" {}"#, "'header' needs ':index' with ':last'"),
        (r#"if exists :anychild "a" {}"#, "'exists' needs ':mime' with its MIME options"),
        (r#"if duplicate :header "a" :uniqueid "b" {}"#, "'duplicate' does not take ':uniqueid'"),
        (r#"addheader "a:" "b";"#, "'a:' is not a valid header name"),
        (r#"notify "mailto:a";"#, "'mailto:a' is not a valid notification URI"),
        (r#"include "${a}";"#, "'${a}' is not a valid script name"),
        (r#"set "a" "b"; global "A";"#, "'A' is not a valid name for a new global variable"),
        (r#"fileinto :specialuse "Junk" "a";"#, "'Junk' is not a valid special-use attribute"),
        ("break;", "'break' needs an enclosing 'foreverypart'"),
        (r#"foreverypart { break :name "a"; }"#, "'a' is not a valid name of an enclosing loop"),
    ] {
        assert_eq!(with_all(script).parse::<Script>().unwrap_err().fault.to_string(), message);
    }
    let many = with_all(&r#"if string :regex "" ".{500}" {}"#.repeat(1000));
    assert!(many.parse::<Script>().unwrap_err().to_string().contains("within the total size"));
}
