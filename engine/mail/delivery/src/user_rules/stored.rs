//! Tests stored messages against a rule, with the interpreter that runs at delivery.

use super::auto_reply::visible;
use estafette_sieve::rules::{self, Actions, Condition, Field, Rule};
use estafette_sieve::{Mail, Script};
use estafette_spam_checks::Message;

/// The conditions of a rule as a script that discards what matches. It has no other action, so it
/// can neither forward nor reply.
#[derive(Clone, Debug)]
pub struct Matcher {
    script: Script,
    reads_body: bool,
}

impl Matcher {
    /// Compiles the conditions of a rule, even a disabled one. Returns `None` if they are invalid.
    pub fn new(rule: &Rule) -> Option<Matcher> {
        let actions = Actions { discard: true, ..Actions::default() };
        let script = rules::write(&[Rule { enabled: true, actions, ..rule.clone() }]).ok()?.parse().ok()?;
        let is_on_body =
            |condition: &Condition| matches!(condition, Condition::Compare { field: Field::Text, .. });
        Some(Matcher { script, reads_body: rule.conditions.iter().any(is_on_body) })
    }

    /// Whether [`Matcher::matches`] needs more than the header.
    pub fn reads_body(&self) -> bool {
        self.reads_body
    }

    /// Tests the beginning of a message of `size` bytes. Returns `None` if the script exceeds its
    /// work limit.
    pub fn matches(&self, message: &Message<'_>, size: u64) -> Option<bool> {
        // A rule examines neither the envelope nor the time.
        let outcome = self.script.run(&Mail {
            header: message.header(),
            message: message.bytes(),
            size,
            sender: "",
            recipient: "",
            now_ms: 0,
            separator: None,
            html_to_text: &visible,
            context: &(),
        });
        outcome.problem.is_none().then_some(outcome.actions.is_empty())
    }
}
