//! Parses and runs Sieve scripts. A syntax error names a line of the script, and every valid script
//! terminates with a deterministic result. As the value of a rule, the input survives a round trip.

use crate::{bounded, head};
use estafette_sieve::{Mail, Script, rules};

const EXTENSIONS: &str = "require [\"body\", \"copy\", \"date\", \"encoded-character\", \"envelope\", \"fileinto\", \"imap4flags\", \
    \"mailbox\", \"relational\", \"subaddress\", \"vacation\", \"vacation-seconds\", \"variables\"];\n";

fn round_trip(text: &str) {
    let (field, comparison) = (rules::Field::Subject, rules::Comparison::StartsWith);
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

pub(super) fn run(data: &[u8]) {
    let (settings, _, script) = head(data);
    bounded(64 * 1024 * 1024 + 1000 * script.len(), || {
        round_trip(&String::from_utf8_lossy(script));
        let script = EXTENSIONS.to_owned() + &String::from_utf8_lossy(script);
        match script.parse::<Script>() {
            Err(error) => assert!(error.line as usize <= script.split('\n').count(), "{error}"),
            Ok(parsed) => {
                let text = "hello *?\\ world".repeat(usize::from(settings) % 100);
                // The script doubles as a MIME part, so that the body transforms see varied input.
                let message = format!(
                    "Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\n{text}\r\n--b\r\n{script}"
                );
                let mail = Mail {
                    header: b"From: \"A, B\" <a+b@x.example>\r\nTo: c@y.example\r\nSubject: [x] =?utf-8?q?=C3=A9?=\r\nDate: Fri, 15 Jan 2027 08:00:00 +0000\r\n\r\n",
                    size: u64::from(settings),
                    sender: "a@x.example",
                    recipient: "c@y.example",
                    now_ms: 1_800_000_000_000,
                    message: message.as_bytes(),
 separator: Some('+'),
 html_to_text: &str::to_owned,
                };
                let outcome = parsed.run(&mail);
                assert_eq!(outcome, parsed.run(&mail));
                assert!(outcome.problem.is_none() || outcome.actions.len() == 1);
            }
        }
    });
}
