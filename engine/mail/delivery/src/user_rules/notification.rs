//! The notifications that Sieve scripts send by mail (RFC 5436).
//!
//! A notification has a null sender and is marked as automatic. Neither kind of message causes a
//! notification, so there is no loop even through a server that drops one of the two marks.

use super::auto_reply::one_line;
use crate::compose;
use bytes::Bytes;
use estafette_mailbox::AutoReplyLimits;
use estafette_queue::Notification;
use estafette_spam_checks::Message;
use estafette_types::{Address, BodyType, Envelope, ForwardPath, Recipient, ReversePath};
use mail_builder::MessageBuilder;
use mail_builder::headers::address::Address as Mailbox;
use mail_builder::headers::date::Date;
use mail_builder::headers::message_id::MessageId;
use mail_builder::headers::raw::Raw;

/// The limits on the notifications of one account to one address. They also cover local addresses,
/// which the sending limits do not.
pub const LIMITS: AutoReplyLimits = AutoReplyLimits { per_day: 200, interval_ms: 0, remembered: 100 };

/// Returns whether a message may cause notifications (RFC 5436 §2.7).
pub(super) fn is_allowed(sender: &ReversePath, message: &Message<'_>) -> bool {
    let is_no = |value: String| {
        value.split([';', '(']).next().is_some_and(|word| word.trim().eq_ignore_ascii_case("no"))
    };
    *sender != ReversePath::Null && message.fields("auto-submitted").all(is_no)
}

/// Completes what a script asks for with the defaults from `message`.
pub(super) fn of(
    asked: estafette_sieve::Notification,
    from: Address,
    to: Address,
    message: &Message<'_>,
) -> Notification {
    let line = |name: &str| format!("{name}: {}\n", one_line(&message.field(name).unwrap_or_default()));
    let subject = one_line(asked.subject.as_deref().unwrap_or(message.subject()));
    let text = asked.body.unwrap_or_else(|| ["From", "To", "Subject"].map(line).concat());
    Notification { to, from, importance: asked.importance, subject, text }
}

/// Returns the envelope and the content of a notification. `now_ms` counts from 1970.
pub fn compose(notification: &Notification, message_id: &str, now_ms: u64) -> (Envelope, Vec<Bytes>) {
    let Notification { to, from, importance, subject, text } = notification;
    let mailbox = |address| Mailbox::new_address(None::<&str>, compose::header_address(address));
    let owner = compose::header_address(from).replace('\\', "\\\\").replace('"', "\\\"");
    let importance = match importance {
        1 => "high",
        3 => "low",
        _ => "normal",
    };
    let mut content = Vec::new();
    MessageBuilder::new()
        .date(Date::new(i64::try_from(now_ms / 1000).unwrap_or(0)))
        .from(mailbox(from))
        .to(mailbox(to))
        .subject(subject.as_str())
        .message_id(MessageId::new(message_id))
        .header("Auto-Submitted", Raw::new(format!("auto-notified; owner-email=\"{owner}\"")))
        .header("Importance", Raw::new(importance))
        .text_body(text.replace("\r\n", "\n"))
        .serialize(&mut content);
    let envelope = Envelope {
        body_type: if content.is_ascii() { BodyType::SevenBit } else { BodyType::EightBitMime },
        smtputf8: to.needs_smtputf8() || from.needs_smtputf8(),
        ..Envelope::new(ReversePath::Null, vec![Recipient::new(ForwardPath::Address(to.clone()))])
    };
    (envelope, vec![compose::return_path(&ReversePath::Null), content.into()])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_notification_causes_no_other_and_takes_no_header_from_a_script() {
        let address = Address::parse("a@x.example").unwrap();
        let (subject, person) = (Some("Hi\r\nX-Added: 1".to_owned()), ReversePath::Address(address.clone()));
        let asked = estafette_sieve::Notification {
            to: String::new(),
            from: None,
            importance: 1,
            subject,
            body: None,
        };
        let original = Message::read(b"Auto-Submitted: No (a person)\r\nSubject: Lunch\r\n\r\n", true);
        let (envelope, pieces) = compose(&of(asked, address.clone(), address, &original), "1@x.example", 0);
        let bytes = pieces.concat();
        let made = Message::read(&bytes, true);
        assert_eq!((made.subject(), made.field("x-added")), ("HiX-Added: 1", None));
        assert!(made.shown().any(|text| text.contains("Subject: Lunch")));
        assert!(is_allowed(&person, &original));
        assert!(!is_allowed(&person, &made) && !is_allowed(&envelope.reverse_path, &original));
    }
}
