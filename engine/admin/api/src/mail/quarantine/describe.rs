//! Describes quarantined mail. Its texts are hostile, so each is bounded, and loses the control
//! characters and the bidirectional overrides that could disguise it.

use crate::{Api, MailApi};
use estafette_api_types::{self as wire, QuarantineReason};
use estafette_mailstore::QuarantinePosition;
use estafette_message_log::QueueId;
use estafette_spam_checks::Message;
use estafette_spam_checks::verdict::adverse_stages;
use estafette_types::{AccountId, Address};

/// The longest header value or file name, in characters.
const FIELD_MAX_CHARS: usize = 500;
/// The longest text of a preview, in characters.
const TEXT_MAX_CHARS: usize = 20_000;
/// The most attachments, and the most link hosts, that a preview names.
const NAMES_MAX: usize = 50;

fn plain(text: &str, max_chars: usize) -> String {
    let is_kept = |c: &char| {
        matches!(c, '\n' | '\t')
            || !(c.is_control() || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}'))
    };
    text.chars().filter(is_kept).take(max_chars).collect()
}

pub(crate) fn line(text: &str) -> String {
    plain(text, FIELD_MAX_CHARS).replace(['\n', '\t'], " ")
}

/// The username and the primary address of an account.
pub(super) fn names(api: &Api, account: AccountId) -> (String, String) {
    let directory = api.directory();
    let Some(account) = directory.account(account) else { return Default::default() };
    let address = directory.primary_address(account).map(|address| address.to_string());
    (account.username.to_string(), address.unwrap_or_default())
}

/// The From address, or else the envelope sender. An address with `*` is unusable, because a list
/// would take it for a pattern that matches other senders.
pub(super) fn sender(message: &Message<'_>) -> Option<String> {
    let envelope =
        message.field("x-envelope-from").map(|path| path.trim_matches(['<', '>', ' ']).to_lowercase());
    let is_usable = |address: &String| {
        Address::parse(address).is_ok() && !address.contains(['*', ' ', '"']) && line(address) == *address
    };
    message.authors().first().cloned().into_iter().chain(envelope).find(is_usable)
}

/// Reads the reason and the stages that counted against a message from its `X-Spam-Status`.
pub(super) fn reason(status: &str, is_denylisted: bool) -> (QuarantineReason, Vec<String>) {
    let results = adverse_stages(status);
    let reason = match results.first() {
        Some((_, weight)) if weight.is_infinite() => QuarantineReason::Virus,
        _ if is_denylisted => QuarantineReason::Denylist,
        _ if status.starts_with("No") => QuarantineReason::Clawback,
        _ => QuarantineReason::Spam,
    };
    (reason, results.into_iter().map(|(stage, _)| stage.to_owned()).collect())
}

pub(super) fn summary(
    api: &MailApi,
    at: QuarantinePosition,
    size: u64,
    message: &Message<'_>,
) -> wire::QuarantinedMessage {
    let field = |name| message.field(name).map(|value| line(&value));
    let status = field("x-spam-status");
    let (reason, checks) = reason(status.as_deref().unwrap_or_default(), message.has("x-denylist-reason"));
    let (account, address) = names(api, at.account);
    wire::QuarantinedMessage {
        id: at.uid,
        account,
        address,
        time_ms: at.time_ms,
        expires_ms: at.time_ms.saturating_add(api.group.spam_filter.settings().quarantine_retention.millis()),
        size,
        from: field("from"),
        sender: sender(message),
        subject: field("subject"),
        status,
        reason,
        checks,
        queue_id: field("x-queue-id").and_then(|id| QueueId::parse(id.trim())).map(|id| id.to_string()),
    }
}

/// The text that a mail client would display, and whether it had to be truncated.
pub(crate) fn text(message: &Message<'_>) -> (String, bool) {
    let whole = message.shown().map(str::trim).collect::<Vec<_>>().join("\n\n");
    (plain(&whole, TEXT_MAX_CHARS), whole.chars().count() > TEXT_MAX_CHARS)
}

/// The names of the first attachments, or else their media types.
pub(crate) fn attachments(message: &Message<'_>) -> Vec<String> {
    let files = message.files().iter().take(NAMES_MAX);
    files.map(|file| line(file.names.first().unwrap_or(&file.media_type))).collect()
}

pub(super) fn preview(summary: wire::QuarantinedMessage, message: &Message<'_>) -> wire::QuarantinePreview {
    let (text, is_truncated) = text(message);
    let mut link_hosts: Vec<String> = Vec::new();
    for host in message.links().iter().map(|link| line(link.host())) {
        if !host.is_empty() && !link_hosts.contains(&host) && link_hosts.len() < NAMES_MAX {
            link_hosts.push(host);
        }
    }
    wire::QuarantinePreview {
        message: summary,
        to: message.field("to").map(|to| line(&to)),
        text,
        truncated: message.is_cut() || is_truncated || message.files().len() > NAMES_MAX,
        attachments: attachments(message),
        link_hosts,
    }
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
