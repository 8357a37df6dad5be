//! The notifications that Sieve scripts send by mail (RFC 5436).
//!
//! A notification has a null sender and is marked as automatic. Neither kind of message causes a
//! notification, so there is no loop even through a server that drops one of the two marks.

use super::auto_reply::one_line;
use crate::compose::header_address;
use crate::generated::{Composer, Mail, Part};
use estafette_mailbox::AutoReplyLimits;
use estafette_queue::Notification;
use estafette_spam_checks::Message;
use estafette_types::{Address, ForwardPath, ReversePath};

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
pub fn compose(notification: &Notification, message_id: &str, now_ms: u64) -> Mail {
    let Notification { to, from, importance, subject, text } = notification;
    let owner = estafette_mime::encode::quoted(&header_address(from));
    let importance = match importance {
        1 => "high",
        3 => "low",
        _ => "normal",
    };
    let (mut envelope, content) = Composer::new(message_id, now_ms, subject)
        .address("From", "", &header_address(from))
        .address("To", "", &header_address(to))
        .field("Auto-Submitted", &format!("auto-notified; owner-email={owner}"))
        .field("Importance", importance)
        .with_envelope(ForwardPath::Address(to.clone()), Part::text(&text.replace("\r\n", "\n")));
    envelope.smtputf8 |= from.needs_smtputf8();
    (envelope, content)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_notification_causes_no_other_and_takes_no_header_from_a_script() {
        let address = Address::parse("a@x.example").unwrap();
        let subject = Some("Hi\r\nX-Added: 1".to_owned());
        let person = ReversePath::Address(address.clone());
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
