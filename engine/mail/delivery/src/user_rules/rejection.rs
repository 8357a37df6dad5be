//! The texts with which a Sieve script rejects a message (RFC 5429): a reply in the protocol, or a
//! notice to the sender.
//!
//! A notice is sent as an auto-reply, under the same safeguards. It returns nothing of the message but
//! its subject and its ID, so it cannot carry spam to a forged sender.

use super::name_of;
use crate::compose::header_address;
use crate::generated::{Part, english, quotable_id};
use estafette_mailbox::AutoReplyLimits;
use estafette_queue::{AutoReply, TextKind};
use estafette_sieve::Rejection;
use estafette_spam_checks::Message;
use estafette_types::Address;

/// The limits on the notices of one account to one sender.
const LIMITS: AutoReplyLimits = AutoReplyLimits { per_day: 10, interval_ms: 0, remembered: 1000 };
/// The text that replaces a reason that cannot be shown.
pub(super) const DEFAULT_REASON: &str = "Message rejected by the recipient's mail filter";
/// The maximum number of characters in one line of a notice, which keeps it within 998 bytes.
const LINE_MAX_CHARS: usize = 240;

/// Returns the text of the SMTP or LMTP reply, which can only be ASCII (RFC 5429 §2.1.1).
pub(super) fn reply_text(rejection: &Rejection) -> String {
    let reason = rejection.reason.trim();
    if reason.is_empty() || !reason.is_ascii() { DEFAULT_REASON.to_owned() } else { lines(reason).join("\n") }
}

/// Splits a text into lines of bounded length, without control characters.
fn lines(text: &str) -> Vec<String> {
    let mut lines = Vec::new();
    for line in text.lines() {
        let letters: Vec<char> = line.replace(char::is_control, " ").chars().collect();
        lines.extend(letters.chunks(LINE_MAX_CHARS).map(String::from_iter));
        lines.extend(line.is_empty().then(String::new));
    }
    lines
}

/// Returns the notice that a message for `recipient` was rejected: a DSN for `ereject` (RFC 5429
/// §2.1.2), and an MDN for `reject` (§2.2.1).
pub(super) fn notice(rejection: &Rejection, recipient: &Address, message: &Message<'_>) -> AutoReply {
    let address = header_address(recipient);
    let final_recipient =
        format!("Final-Recipient: {}; {address}\r\n", if address.is_ascii() { "rfc822" } else { "utf-8" });
    let (kind, fields) = if rejection.is_extended {
        let server = recipient.domain.to_ascii();
        (
            "delivery-status",
            format!(
                "Reporting-MTA: dns; {server}\r\n\r\n{final_recipient}Action: failed\r\nStatus: 5.7.1\r\n"
            ),
        )
    } else {
        let id = message.field("message-id").unwrap_or_default();
        let id = quotable_id(&id).map(|id| format!("Original-Message-ID: {id}\r\n"));
        let disposition = "Disposition: automatic-action/MDN-sent-automatically; deleted\r\n";
        ("disposition-notification", format!("{final_recipient}{}{disposition}", id.unwrap_or_default()))
    };
    let reason = lines(&rejection.reason).join("\r\n");
    let parts = vec![
        Part::unencoded_text(&english("rejection-body", &[("address", &address), ("reason", &reason)])),
        Part::unencoded(&format!("message/{kind}"), vec![fields.into()]),
    ];
    let report = Part::multipart(&format!("multipart/report; report-type={kind}"), parts);
    let text = String::from_utf8_lossy(&report.into_pieces().concat()).into_owned();
    AutoReply {
        by: name_of(&["rejection"]),
        limits: LIMITS,
        from: None,
        reply_to: None,
        subject: Some(english("rejection-subject", &[("subject", message.subject())])),
        text,
        kind: TextKind::Mime,
        files: Vec::new(),
    }
}
