//! The subject and the human-readable part of a DSN, in English or French.
//!
//! The texts are in `locales/`. Each recipient gets the cause in plain words, then the reply itself.

use super::{Inputs, Returned};
use base64::prelude::{BASE64_STANDARD, Engine};
use estafette_delivery::Texts;
use estafette_directory::Language;
use estafette_queue::{DsnKind, EntryId, LastReply, Recipient, State};
use estafette_smtp::BounceClass;
use std::sync::LazyLock;

const ENGLISH: &str = include_str!("locales/en.ftl");
const FRENCH: &str = include_str!("locales/fr.ftl");
/// The number of characters after which lines are wrapped (RFC 5322 §2.1.1).
const LINE_WIDTH: usize = 76;
const INDENT: &str = "    ";

fn texts(language: Language) -> &'static Texts {
    static EN: LazyLock<Texts> = LazyLock::new(|| Texts::load(Language::En, ENGLISH));
    static FR: LazyLock<Texts> = LazyLock::new(|| Texts::load(Language::Fr, FRENCH));
    match language {
        Language::En => &EN,
        Language::Fr => &FR,
    }
}

/// Returns the value of the Subject header, as an encoded word if necessary (RFC 2047).
pub(super) fn subject(inputs: &Inputs<'_>) -> String {
    let subject = texts(inputs.language).get(&format!("subject-{}", inputs.kind.word()), &[]);
    if subject.is_ascii() { subject } else { format!("=?utf-8?B?{}?=", BASE64_STANDARD.encode(subject)) }
}

/// Builds the first part of the multipart/report.
pub(super) fn text(inputs: &Inputs<'_>, recipients: &[&Recipient], returned: &Returned) -> String {
    let texts = texts(inputs.language);
    let mut text = wrapped("", &texts.get("greeting", &[("host", inputs.hostname)])) + "\r\n";
    text += &wrapped("", &texts.get(&format!("intro-{}", inputs.kind.word()), &[]));
    text += &match (inputs.kind, returned) {
        (DsnKind::Failure, Returned::Whole(_)) => wrapped("", &texts.get("attached-message", &[])),
        (DsnKind::Failure, Returned::Header(_)) => wrapped("", &texts.get("attached-headers", &[])),
        (DsnKind::Delay, _) => {
            wrapped("", &texts.get("retry-until", &[("date", &date(inputs.retry_until_ms))]))
        }
        (DsnKind::Success, _) => String::new(),
    };
    for recipient in recipients {
        text += &format!("\r\n<{}>:\r\n", recipient.address);
        text.extend(explanation(texts, recipient).iter().map(|paragraph| wrapped(INDENT, paragraph)));
    }
    let id = EntryId(inputs.entry.message).to_string();
    text + "\r\n" + &wrapped("", &texts.get("queue-id", &[("id", &id)]))
}

/// Returns the paragraphs about one recipient.
fn explanation(texts: &Texts, recipient: &Recipient) -> Vec<String> {
    let mut paragraphs = match recipient.state {
        State::Delivered => return vec![texts.get("delivered", &[])],
        State::Relayed | State::Passed => vec![texts.get("relayed", &[])],
        State::Expired => vec![texts.get("expired", &[])],
        State::Failed | State::Pending => Vec::new(),
    };
    let Some(last) = &recipient.last else { return paragraphs };
    if !recipient.state.is_delivered() {
        let parts: &[&str] = if recipient.is_pending() { &["cause"] } else { &["cause", "advice"] };
        let sentences = parts.iter().map(|part| texts.get(&format!("{part}-{}", cause(last)), &[]));
        paragraphs.push(sentences.collect::<Vec<_>>().join(" "));
    }
    let id = if last.server.is_empty() { "local-reply" } else { "remote-reply" };
    paragraphs.push(texts.get(id, &[("server", &last.server), ("reply", &last.to_string())]));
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

/// Formats a time in a way that reads the same in every language.
fn date(time_ms: u64) -> String {
    let seconds = i64::try_from(time_ms / 1000).unwrap_or_default();
    let time = time::OffsetDateTime::from_unix_timestamp(seconds).unwrap_or(time::OffsetDateTime::UNIX_EPOCH);
    format!("{} {:02}:{:02} UTC", time.date(), time.hour(), time.minute())
}

/// Wraps a paragraph into indented lines that end with CRLF. Control characters separate words, so
/// a quoted reply cannot start a line of its own.
fn wrapped(indent: &str, paragraph: &str) -> String {
    let (mut text, mut column) = (String::new(), 0);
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

    fn ids(source: &str) -> Vec<&str> {
        Texts::ids(source).unwrap()
    }

    #[test]
    fn every_text_exists_in_both_languages() {
        use BounceClass::*;
        assert_eq!(ids(ENGLISH), ids(FRENCH));
        let classes = [Recipient, Quota, Size, Policy, Reputation, Authentication, Tls, Connection, Other];
        for cause in classes.map(BounceClass::name).into_iter().chain(["domain", "cancelled", "loop"]) {
            assert!(
                ["cause", "advice"].iter().all(|part| ids(ENGLISH).contains(&&*format!("{part}-{cause}")))
            );
        }
    }

    #[test]
    fn subjects_fit_one_encoded_word() {
        for id in ids(FRENCH).into_iter().filter(|id| id.starts_with("subject-")) {
            // RFC 2047 §2: 76 characters in the line, of which the name and the delimiters take 21.
            assert!(BASE64_STANDARD.encode(texts(Language::Fr).get(id, &[])).len() <= 55, "{id}");
        }
    }
}
