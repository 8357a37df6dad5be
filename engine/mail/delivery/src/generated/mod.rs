//! Composes all mail that the server writes: notices, DSNs, auto-replies, challenges, alerts, reports
//! and invitations (decision 081).
//!
//! A [`Composer`] writes the header, a [`Part`] is the body, and [`translate`] supplies the words.
//!
//! Invariants:
//! - No value can end a header field or a MIME part early, or add another one.
//! - Mail from [`Composer::with_envelope`] has the null sender, so it causes no DSN and no auto-reply.

pub mod check;
mod part;
mod sender;
mod texts;

pub use part::Part;
pub use sender::ServiceSender;
pub use texts::{
    ENGLISH, Texts, available, built_in_name, english, language, language_at, languages, translate,
};

use crate::compose;
use bytes::Bytes;
use estafette_mime::encode::{folded_field, phrase, text_words};
use estafette_types::{BodyType, Envelope, ForwardPath, Recipient, ReversePath};

/// The longest Message-ID of another message that is quoted, in bytes.
const MESSAGE_ID_MAX_BYTES: usize = 250;

/// The envelope and the content of a generated message, as [`crate::Incoming::generated`] takes them.
pub type Mail = (Envelope, Vec<Bytes>);

/// The header of a new message (RFC 5322). Fields appear in the order of the calls.
#[derive(Debug)]
#[must_use]
pub struct Composer(String);

impl Composer {
    /// Starts a message. `message_id` has no angle brackets, and `date_ms` counts from 1970.
    pub fn new(message_id: &str, date_ms: u64, subject: &str) -> Composer {
        let subject = folded_field("Subject", &text_words(&words(subject).join(" ")));
        Composer(field("Date", &compose::date(date_ms)) + &subject)
            .field("Message-ID", &format!("<{message_id}>"))
    }

    /// Adds a structured field, which is folded at spaces and never encoded.
    pub fn field(self, name: &str, value: &str) -> Composer {
        Composer(self.0 + &field(name, value))
    }

    /// Adds a field with one address, such as From. An empty `display_name` is left out.
    pub fn address(self, name: &str, display_name: &str, address: &str) -> Composer {
        let mut words = if display_name.is_empty() { Vec::new() } else { phrase(display_name) };
        words.push(format!("<{}>", address.replace(char::is_control, "")));
        Composer(self.0 + &folded_field(name, &words))
    }

    /// Marks the message as the automatic response to the one whose Message-ID header is `original`
    /// (RFC 3834 §3.1). The ID is left out unless it is safe to quote.
    pub fn auto_replied(self, original: &str) -> Composer {
        let composer = self.field("Auto-Submitted", "auto-replied");
        match quotable_id(original) {
            Some(id) => composer.field("In-Reply-To", id).field("References", id),
            None => composer,
        }
    }

    /// Marks the message as automatic, and not as a response to another one (RFC 3834 §5.2).
    pub fn auto_generated(self) -> Composer {
        self.field("Auto-Submitted", "auto-generated")
    }

    /// Completes a message that is submitted in a user's name, or stored without a delivery.
    pub fn finish(self, body: Part) -> Vec<Bytes> {
        let mut pieces = body.into_pieces();
        pieces.insert(0, self.field("MIME-Version", "1.0").0.into());
        pieces
    }

    /// Completes a message from the null sender to one recipient.
    pub fn with_envelope(self, to: ForwardPath, body: Part) -> Mail {
        let mut pieces = self.finish(body);
        pieces.insert(0, compose::return_path(&ReversePath::Null));
        let is_ascii = pieces.iter().all(|piece| piece.is_ascii());
        let envelope = Envelope {
            body_type: if is_ascii { BodyType::SevenBit } else { BodyType::EightBitMime },
            smtputf8: matches!(&to, ForwardPath::Address(to) if to.needs_smtputf8()),
            ..Envelope::new(ReversePath::Null, vec![Recipient::new(to)])
        };
        (envelope, pieces)
    }
}

/// Returns a message ID with its angle brackets, if it is safe to quote.
pub(crate) fn quotable_id(id: &str) -> Option<&str> {
    let inner = id.trim().strip_prefix('<')?.strip_suffix('>')?;
    let is_plain = inner.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'<');
    (is_plain && inner.len() <= MESSAGE_ID_MAX_BYTES).then_some(id.trim())
}

fn field(name: &str, value: &str) -> String {
    folded_field(name, &words(value))
}

/// Splits a value at spaces and control characters.
fn words(value: &str) -> Vec<String> {
    let words = value.split(|c: char| c == ' ' || c.is_control());
    words.filter(|word| !word.is_empty()).map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_value_adds_a_field_or_a_part() {
        let hostile = "é\r\nBcc: b@example.org\r\n\r\n--=_";
        let composer = Composer::new(hostile, 0, hostile).address("From", hostile, hostile);
        let body =
            Part::multipart("multipart/mixed", vec![Part::unencoded_text(hostile), Part::text(hostile)]);
        let composer = composer.field("X-A", hostile).auto_replied(&format!("<{hostile}>"));
        let (envelope, pieces) = composer.with_envelope(ForwardPath::Postmaster, body);
        assert_eq!((envelope.reverse_path, envelope.body_type), (ReversePath::Null, BodyType::EightBitMime));
        let bytes = pieces.concat();
        let parsed = mail_parser::MessageParser::default().parse(&bytes).unwrap();
        assert_eq!((parsed.headers().len(), parsed.parts().len()), (9, 3));
        assert!(parsed.bcc().is_none() && parsed.subject().unwrap().starts_with('é'));
    }
}
