//! Describes quarantined mail. Its texts are hostile, so each is bounded, and loses the control
//! characters and the bidirectional overrides that could disguise it.

pub(crate) use estafette_delivery::quarantined::{line, sender};

use crate::{Api, MailApi};
use estafette_api_types as wire;
use estafette_delivery::quarantined::{plain, reason};
use estafette_mailstore::QuarantinePosition;
use estafette_message_log::QueueId;
use estafette_spam_checks::Message;
use estafette_types::AccountId;

/// The longest text of a preview, in characters.
const TEXT_MAX_CHARS: usize = 20_000;
/// The most attachments, and the most link hosts, that a preview names.
const NAMES_MAX: usize = 50;

/// The username and the primary address of an account.
pub(super) fn names(api: &Api, account: AccountId) -> (String, String) {
    let directory = api.directory();
    let Some(account) = directory.account(account) else { return Default::default() };
    let address = directory.primary_address(account).map(|address| address.to_string());
    (account.username.to_string(), address.unwrap_or_default())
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
