//! The part of the `envelope_sender` stage that concerns the null sender.
//!
//! Bounces, read receipts and auto-replies have a null sender (RFC 5321 §4.5.5, RFC 3834 §3.3). Many
//! responders mark their replies in no standard way, so a missing mark is only weak evidence.

use super::score;
use crate::Message;
use crate::verdict::Effect;
use estafette_model::{Phrase, phrase};

const UNMARKED_SCORE: f64 = 2.0;
/// Headers whose presence marks a reply or a bounce.
const REPLY_FIELDS: [&str; 6] = [
    "in-reply-to",
    "references",
    "x-autoreply",
    "x-autorespond",
    "x-auto-response-suppress",
    "x-failed-recipients",
];
/// Headers that mark a bounce or an auto-reply if their value contains the given text.
const MARKS: [(&str, &str); 6] = [
    ("from", "mailer-daemon"),
    ("from", "postmaster"),
    ("content-type", "multipart/report"),
    ("content-type", "delivery-status"),
    ("auto-submitted", "auto-"),
    ("precedence", "auto_reply"),
];

/// Scores a message that has a null sender.
pub(super) fn result(message: &Message<'_>) -> Option<(Effect, Phrase)> {
    let has_mark = |(name, mark): &(&str, &str)| {
        message.field(name).is_some_and(|value| value.to_ascii_lowercase().contains(mark))
    };
    if REPLY_FIELDS.iter().any(|name| message.has(name)) || MARKS.iter().any(has_mark) {
        return None;
    }
    score(UNMARKED_SCORE, phrase!("null-sender"))
}
