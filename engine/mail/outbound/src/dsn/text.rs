//! The subject and the human-readable part of a DSN.
//!
//! The texts are the Fluent messages `dsn-*`. Each recipient gets the cause in plain words, then
//! the reply itself.

use super::{Inputs, Returned};
use estafette_delivery::generated::{Texts, translate};
use estafette_queue::{DsnKind, EntryId, LastReply, Recipient, State};
use estafette_smtp::BounceClass;

/// The number of characters after which lines are wrapped (RFC 5322 §2.1.1).
const LINE_WIDTH: usize = 76;
const INDENT: &str = "    ";

/// Returns the subject, which names the kind of the DSN.
pub(super) fn subject(inputs: &Inputs<'_>) -> String {
    translate(inputs.language, &format!("dsn-subject-{}", inputs.kind.word()), &[])
}

/// Builds the first part of the multipart/report.
pub(super) fn text(inputs: &Inputs<'_>, recipients: &[Recipient], returned: &Returned) -> String {
    let language = inputs.language;
    let mut text = wrapped("", &translate(language, "dsn-greeting", &[("host", inputs.hostname)])) + "\r\n";
    text += &wrapped("", &translate(language, &format!("dsn-intro-{}", inputs.kind.word()), &[]));
    text += &match (inputs.kind, returned) {
        (DsnKind::Failure, Returned::Whole(_)) => {
            wrapped("", &translate(language, "dsn-attached-message", &[]))
        }
        (DsnKind::Failure, Returned::Header(_)) => {
            wrapped("", &translate(language, "dsn-attached-headers", &[]))
        }
        (DsnKind::Delay, _) => wrapped(
            "",
            &translate(language, "dsn-retry-until", &[("date", &language.date(inputs.retry_until_ms))]),
        ),
        (DsnKind::Success, _) => String::new(),
    };
    for recipient in recipients {
        text += &format!("\r\n<{}>:\r\n", recipient.address);
        text.extend(explanation(language, recipient).iter().map(|paragraph| wrapped(INDENT, paragraph)));
    }
    let id = EntryId(inputs.entry.message).to_string();
    text + "\r\n" + &wrapped("", &translate(language, "dsn-queue-id", &[("id", &id)]))
}

/// Returns the paragraphs about one recipient.
fn explanation(language: &Texts, recipient: &Recipient) -> Vec<String> {
    if recipient.forwarded {
        let id = match recipient.state {
            State::Pending => "dsn-forward-delayed",
            State::Failed | State::Expired => "dsn-forward-failed",
            State::Delivered | State::Relayed | State::Passed => "dsn-forward-passed",
        };
        return vec![translate(language, id, &[])];
    }
    let mut paragraphs = match recipient.state {
        State::Delivered => return vec![translate(language, "dsn-delivered", &[])],
        State::Relayed | State::Passed => vec![translate(language, "dsn-relayed", &[])],
        State::Expired => vec![translate(language, "dsn-expired", &[])],
        State::Failed | State::Pending => Vec::new(),
    };
    let Some(last) = &recipient.last else { return paragraphs };
    if !recipient.state.is_delivered() {
        let parts: &[&str] = if recipient.is_pending() { &["cause"] } else { &["cause", "advice"] };
        let sentences =
            parts.iter().map(|part| translate(language, &format!("dsn-{part}-{}", cause(last)), &[]));
        paragraphs.push(sentences.collect::<Vec<_>>().join(" "));
    }
    let id = if last.server.is_empty() { "dsn-local-reply" } else { "dsn-remote-reply" };
    paragraphs.push(translate(language, id, &[("server", &last.server), ("reply", &last.to_string())]));
    paragraphs
}

/// Names the cause of a failure. Some statuses have a more exact explanation than their class.
fn cause(reply: &LastReply) -> &'static str {
    let is_local = reply.server.is_empty();
    match reply.status.map(|status| (status.subject, status.detail)) {
        Some((1, 2 | 10)) if is_local => "domain",
        Some((0, 0)) if is_local && reply.code >= 500 => "cancelled",
        Some((4, 6)) => "loop",
        _ => BounceClass::of(reply.code, reply.status, &reply.text).name(),
    }
}

/// Wraps a paragraph into indented lines that end with CRLF. Control characters separate words, so
/// a quoted reply cannot start a line of its own.
fn wrapped(indent: &str, paragraph: &str) -> String {
    let mut text = String::new();
    let mut column = 0;
    for word in paragraph.split(|c: char| c == ' ' || c.is_control()).filter(|word| !word.is_empty()) {
        let width = word.chars().count();
        if column > 0 && column + 1 + width > LINE_WIDTH {
            text.push_str("\r\n");
            column = 0;
        }
        let gap = if column == 0 { indent } else { " " };
        text.extend([gap, word]);
        column += gap.len() + width;
    }
    text + "\r\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_cause_has_its_texts() {
        use BounceClass::*;
        let classes = [Recipient, Quota, Size, Policy, Reputation, Authentication, Tls, Connection, Other];
        for cause in classes.map(BounceClass::name).into_iter().chain(["domain", "cancelled", "loop"]) {
            for id in ["cause", "advice"].map(|part| format!("dsn-{part}-{cause}")) {
                assert_ne!(estafette_delivery::generated::english(&id, &[]), id);
            }
        }
    }
}
