//! Parses and runs Sieve scripts. A syntax error names a line of the script, and every valid script
//! terminates with a deterministic result. An edited header stays one header with its trace field.
//! As the value of a rule, the input survives a round trip.

use crate::{bounded, head};
use estafette_sieve::{
    Context, EXTENSIONS, HEADER_GROWTH_MAX_BYTES, Mail, Problem, Script, TrackedId, rules,
};

const HEADER: &[u8] =
    b"From: \"A, B\" <a+b@x.example>\r\nTo: c@y.example\r\nSubject: [x] =?utf-8?q?=C3=A9?=\r\n\
    Received: by y.example; Fri, 15 Jan 2027 08:00:00 +0000\r\nDate: Fri, 15 Jan 2027 08:00:00 +0000\r\n\r\n";

/// An account in which every name stands for the one script, and half of all lookups succeed.
struct Account(Script);

impl Context for Account {
    fn script(&self, _: &str) -> Option<&Script> {
        Some(&self.0)
    }

    fn environment(&self, item: &str) -> Option<String> {
        Some(item.to_owned())
    }

    fn mailbox_exists(&self, mailbox: &str) -> Result<bool, Problem> {
        Ok(mailbox.len().is_multiple_of(2))
    }

    fn is_duplicate(&self, tracked: &TrackedId) -> Result<bool, Problem> {
        self.mailbox_exists(&tracked.id)
    }
}

/// Returns a script that has `text` as a regular expression, a URI and a header value.
fn with_value(text: &str) -> String {
    let text = text.replace('\\', "\\\\").replace('"', "\\\"");
    format!(
        r#"set "v" "{text}"; addheader "X-V" "${{v}}"; if valid_notify_method "mailto:${{v}}" {{ notify "mailto:${{v}}"; }}
        if header :mime :param "a" "X-V" "" {{ stop; }} if header :regex ["subject", "x-v"] "${{v}}" {{ fileinto "${{1}}"; }}"#
    )
}

fn round_trip(text: &str) {
    let field = rules::Field::Subject;
    let comparison = rules::Comparison::StartsWith;
    let conditions = vec![rules::Condition::Compare { field, comparison, value: text.to_owned() }];
    let actions = rules::Actions { move_to: Some(text.to_owned()), ..rules::Actions::default() };
    let list =
        vec![rules::Rule { name: text.trim().to_owned(), enabled: true, any: false, conditions, actions }];
    if let Ok(script) = rules::write(&list) {
        assert_eq!(rules::read(&script), Some(list));
    }
    let script = format!("{}\n# Rule: a\n{text}", rules::write(&[]).unwrap_or_default());
    assert!(rules::read(&script).is_none() || script.parse::<Script>().is_ok(), "{script}");
}

fn compile_and_run(script: &str, settings: u8) {
    let script = format!("require {EXTENSIONS:?};\n{script}");
    let parsed = match script.parse::<Script>() {
        Err(error) => return assert!(error.line as usize <= script.split('\n').count(), "{error}"),
        Ok(parsed) => parsed,
    };
    let text = "hello *?\\ world".repeat(usize::from(settings) % 100);
    // The script doubles as a MIME part, so that the body transforms and the loops see varied input.
    let message =
        format!("Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\n{text}\r\n--b\r\n{script}");
    let mail = Mail {
        header: HEADER,
        size: u64::from(settings),
        sender: "a@x.example",
        recipient: "c@y.example",
        now_ms: 1_800_000_000_000,
        message: message.as_bytes(),
        separator: Some('+'),
        html_to_text: &str::to_owned,
        context: &Account(parsed.clone()),
    };
    let outcome = parsed.run(&mail);
    assert_eq!(outcome, parsed.run(&mail));
    assert!(outcome.problem.is_none() || (outcome.actions.len() == 1 && outcome.headers.is_empty()));
    for header in outcome.headers.values() {
        assert!(header.len() <= HEADER.len() + HEADER_GROWTH_MAX_BYTES);
        assert_eq!(estafette_mime::fields(header).last().map(|field| field.raw.end + 2), Some(header.len()));
        assert!(estafette_mime::field_values(header, "Received").next().is_some());
    }
}

pub(super) fn run(data: &[u8]) {
    let (settings, _, script) = head(data);
    bounded(64 * 1024 * 1024 + 1000 * script.len(), || {
        let text = String::from_utf8_lossy(script);
        round_trip(&text);
        compile_and_run(&text, settings);
        compile_and_run(&with_value(&text), settings);
    });
}
