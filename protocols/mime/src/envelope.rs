//! The envelope of a message (RFC 9051 §7.5.2), from its header fields.

use crate::address::address_list;
use crate::text::{display_text, sanitized};
use bytes::Bytes;

/// The IMAP `ENVELOPE` of a message (RFC 9051 §7.5.2). `None` stands for a missing header (NIL).
///
/// Strings are unfolded, and encoded words are not decoded. They can contain any byte except CR, LF
/// and NUL, which becomes U+FFFD. White space is collapsed in the subject and in display names. If
/// a header is repeated, the last string wins, and address lists are concatenated.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Envelope {
    /// `Date`.
    pub date: Option<Bytes>,
    /// `Subject`.
    pub subject: Option<Bytes>,
    /// `From`. In all address lists, an empty list stands for NIL.
    pub from: Vec<EnvelopeAddress>,
    /// `Sender`, without a default. IMAP reports [`Envelope::sender_or_from`].
    pub sender: Vec<EnvelopeAddress>,
    /// `Reply-To`, without a default. IMAP reports [`Envelope::reply_to_or_from`].
    pub reply_to: Vec<EnvelopeAddress>,
    /// `To`.
    pub to: Vec<EnvelopeAddress>,
    /// `Cc`.
    pub cc: Vec<EnvelopeAddress>,
    /// `Bcc`.
    pub bcc: Vec<EnvelopeAddress>,
    /// `In-Reply-To`.
    pub in_reply_to: Option<Bytes>,
    /// `Message-ID`.
    pub message_id: Option<Bytes>,
}

/// An envelope address. IMAP formats it as `(name route mailbox host)`, with NIL for `None`.
///
/// A group (RFC 5322 §3.4) starts with an entry that has the group name as `mailbox` and no `host`.
/// It ends with an entry that has neither (RFC 9051 §7.5.2).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EnvelopeAddress {
    /// The display name, unquoted. Encoded words are not decoded.
    pub name: Option<Bytes>,
    /// The source route (`@a,@b`), obsolete.
    pub route: Option<Bytes>,
    /// The local part, or the name of a group.
    pub mailbox: Option<Bytes>,
    /// The domain.
    pub host: Option<Bytes>,
}

impl Envelope {
    /// Returns the `Sender` addresses, or the `From` addresses if there are none.
    pub fn sender_or_from(&self) -> &[EnvelopeAddress] {
        if self.sender.is_empty() { &self.from } else { &self.sender }
    }

    /// Returns the `Reply-To` addresses, or the `From` addresses if there are none.
    pub fn reply_to_or_from(&self) -> &[EnvelopeAddress] {
        if self.reply_to.is_empty() { &self.from } else { &self.reply_to }
    }
}

impl Envelope {
    /// Whether a field of this name goes into an envelope.
    pub(crate) fn wants(name: &[u8]) -> bool {
        const NAMES: [&[u8]; 10] = [
            b"date",
            b"subject",
            b"from",
            b"sender",
            b"reply-to",
            b"to",
            b"cc",
            b"bcc",
            b"in-reply-to",
            b"message-id",
        ];
        NAMES.iter().any(|known| name.eq_ignore_ascii_case(known))
    }

    /// Records a header, keeping at most `limit` addresses per list. Other headers are ignored.
    pub(crate) fn take(&mut self, name: &[u8], value: &[u8], limit: usize) {
        fn add(list: &mut Vec<EnvelopeAddress>, value: &[u8], limit: usize) {
            list.append(&mut address_list(value, limit.saturating_sub(list.len())));
        }
        match name.to_ascii_lowercase().as_slice() {
            b"date" => self.date = Some(sanitized(value)),
            b"subject" => self.subject = Some(display_text(value)),
            b"from" => add(&mut self.from, value, limit),
            b"sender" => add(&mut self.sender, value, limit),
            b"reply-to" => add(&mut self.reply_to, value, limit),
            b"to" => add(&mut self.to, value, limit),
            b"cc" => add(&mut self.cc, value, limit),
            b"bcc" => add(&mut self.bcc, value, limit),
            b"in-reply-to" => self.in_reply_to = Some(sanitized(value)),
            b"message-id" => self.message_id = Some(sanitized(value)),
            _ => {}
        }
    }
}
