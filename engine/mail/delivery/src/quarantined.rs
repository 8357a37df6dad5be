//! Reads the facts that digests and lists show of a quarantined message.
//!
//! Its texts are hostile, so each is bounded, and loses the control characters and the bidirectional
//! overrides that could disguise it.

use estafette_model::QuarantineReason;
use estafette_spam_checks::Message;
use estafette_spam_checks::verdict::adverse_stages;
use estafette_types::Address;

/// The longest header value or file name, in characters.
const FIELD_MAX_CHARS: usize = 500;

/// Returns the first `max_chars` harmless characters of `text`. Line feeds and tabs are kept.
pub fn plain(text: &str, max_chars: usize) -> String {
    let is_kept = |c: &char| {
        matches!(c, '\n' | '\t')
            || !(c.is_control() || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}'))
    };
    text.chars().filter(is_kept).take(max_chars).collect()
}

/// Returns a header value or a file name as one harmless line of at most 500 characters.
pub fn line(text: &str) -> String {
    plain(text, FIELD_MAX_CHARS).replace(['\n', '\t'], " ")
}

/// The From address, or else the envelope sender. An address with `*` is unusable, because a list
/// would take it for a pattern that matches other senders.
pub fn sender(message: &Message<'_>) -> Option<String> {
    let envelope =
        message.field("x-envelope-from").map(|path| path.trim_matches(['<', '>', ' ']).to_lowercase());
    let is_usable = |address: &String| {
        Address::parse(address).is_ok() && !address.contains(['*', ' ', '"']) && line(address) == *address
    };
    message.authors().first().cloned().into_iter().chain(envelope).find(is_usable)
}

/// Reads the reason and the stages that counted against a message from its `X-Spam-Status`.
pub fn reason(status: &str, is_denylisted: bool) -> (QuarantineReason, Vec<String>) {
    let results = adverse_stages(status);
    let reason = match results.first() {
        Some((_, weight)) if weight.is_infinite() => QuarantineReason::Virus,
        _ if is_denylisted => QuarantineReason::Denylist,
        _ if status.starts_with("No") => QuarantineReason::Clawback,
        _ => QuarantineReason::Spam,
    };
    (reason, results.into_iter().map(|(stage, _)| stage.to_owned()).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reason_follows_from_the_status_header() {
        let scored = "Yes, hits=8 required=7 tests=spf_dkim: -0.5, helo: 0.5, rules: 8";
        assert_eq!(reason(scored, false), (QuarantineReason::Spam, vec!["rules".into(), "helo".into()]));
        assert_eq!(reason(scored, true).0, QuarantineReason::Denylist);
        assert_eq!(
            reason("Yes, hits=9 required=7 tests=rules: 9, antivirus: virus", true).0,
            QuarantineReason::Virus
        );
        assert_eq!(reason("No, hits=0 required=7 tests=none", false), (QuarantineReason::Clawback, vec![]));
    }

    #[test]
    fn a_pattern_is_never_offered_for_a_list() {
        let of = |header: &str| sender(&Message::read(header.as_bytes(), false));
        assert_eq!(of("From: A <A@x.example>\r\n\r\n").as_deref(), Some("a@x.example"));
        assert_eq!(
            of("X-Envelope-From: <b@y.example>\r\nFrom: *@x.example\r\n\r\n").as_deref(),
            Some("b@y.example")
        );
        assert_eq!(of("X-Envelope-From: <>\r\nFrom: @x.example\r\n\r\n"), None);
    }
}
