//! The MIME structure of a DSN: multipart/report with message/delivery-status (RFC 3462, RFC 3464).

use super::{Inputs, Returned, text};
use estafette_delivery::compose;
use estafette_delivery::generated::{Composer, Mail, Part};
use estafette_mime::{field_values, unfolded};
use estafette_queue::{DsnKind, EntryId, LastReply, Recipient, State};
use estafette_types::{Address, ForwardPath};
use std::fmt::Write as _;

/// Builds the complete DSN.
pub(super) fn message(inputs: &Inputs<'_>, sender: &Address, returned: &Returned) -> Mail {
    let recipients: Vec<Recipient> =
        inputs.indexes.iter().filter_map(|index| inputs.recipient(*index)).collect();
    let reduced = recipients.iter().all(|recipient| recipient.forwarded).then(|| returned.identifying());
    let returned = reduced.as_ref().unwrap_or(returned);
    let mut status = per_message(inputs);
    for recipient in &recipients {
        status.extend(["\r\n", &per_recipient(inputs, recipient)]);
    }
    let (kind, description) = match (returned, inputs.entry.smtputf8 && !returned.is_ascii()) {
        (Returned::Whole(_), false) => ("message/rfc822", "Undelivered message"),
        (Returned::Whole(_), true) => ("message/global", "Undelivered message"),
        (Returned::Header(_), false) => ("text/rfc822-headers", "Message headers"),
        (Returned::Header(_), true) => ("message/global-headers", "Message headers"),
    };
    let parts = vec![
        Part::unencoded_text(&text::text(inputs, &recipients, returned))
            .field("Content-Language", inputs.language.tag().as_str())
            .field("Content-Description", "Notification"),
        Part::unencoded("message/delivery-status", vec![status.into()])
            .field("Content-Description", "Delivery report"),
        Part::unencoded(kind, returned.pieces().to_vec()).field("Content-Description", description),
    ];
    let report = Part::multipart("multipart/report; report-type=delivery-status", parts);
    let original = field_values(returned.start(), "Message-ID").next().map(unfolded).unwrap_or_default();
    Composer::new(&format!("{}@{}", inputs.name(), inputs.hostname), inputs.now_ms, &text::subject(inputs))
        .address("From", "Mail Delivery System", &format!("postmaster@{}", inputs.hostname))
        .address("To", "", &compose::header_address(sender))
        .auto_replied(&String::from_utf8_lossy(&original))
        .with_envelope(ForwardPath::Address(sender.clone()), report)
}

/// Builds the per-message fields (RFC 3464 §2.2).
fn per_message(inputs: &Inputs<'_>) -> String {
    let mut fields = String::new();
    if let Some(id) = &inputs.entry.dsn_envelope_id {
        let _ = write!(fields, "Original-Envelope-Id: {}\r\n", printable(id));
    }
    let _ = write!(
        fields,
        "Reporting-MTA: dns; {}\r\nArrival-Date: {}\r\n",
        inputs.hostname,
        compose::date(inputs.entry.created_ms)
    );
    let _ = write!(fields, "X-Estafette-Queue-ID: {}\r\n", EntryId(inputs.entry.message));
    fields
}

/// Builds the per-recipient fields (RFC 3464 §2.3).
fn per_recipient(inputs: &Inputs<'_>, recipient: &Recipient) -> String {
    let mut fields = String::new();
    if let Some((kind, address)) = &recipient.original {
        let kind = if address.is_ascii() { printable(kind) } else { "utf-8".to_owned() };
        let _ = write!(fields, "Original-Recipient: {kind}; {}\r\n", spelled(address));
    }
    let address = recipient.address.to_string();
    let kind = if address.is_ascii() { "rfc822" } else { "utf-8" };
    let _ = write!(fields, "Final-Recipient: {kind}; {}\r\n", spelled(&address));
    let _ = write!(
        fields,
        "Action: {}\r\nStatus: {}\r\n",
        action(inputs.kind, recipient.state),
        status(recipient)
    );
    if let Some(reply) = recipient.last.as_ref().filter(|reply| !reply.server.is_empty()) {
        let _ = write!(fields, "Remote-MTA: dns; {}\r\n", printable(&reply.server));
        let _ = write!(fields, "Diagnostic-Code: smtp; {}\r\n", folded(reply));
    }
    if recipient.last.is_some() {
        let _ = write!(fields, "Last-Attempt-Date: {}\r\n", compose::date(recipient.last_ms));
    }
    if inputs.kind == DsnKind::Delay {
        let _ = write!(fields, "Will-Retry-Until: {}\r\n", compose::date(inputs.retry_until_ms));
    }
    fields
}

fn action(kind: DsnKind, state: State) -> &'static str {
    match (kind, state) {
        (DsnKind::Delay, _) => "delayed",
        (DsnKind::Failure, _) => "failed",
        (DsnKind::Success, State::Delivered) => "delivered",
        (DsnKind::Success, _) => "relayed",
    }
}

/// Builds the Status field. The class follows the recipient's state, and the subject and detail
/// come from the last reply.
fn status(recipient: &Recipient) -> String {
    let said = recipient.last.as_ref().and_then(|reply| reply.status);
    let tail = said.map_or((0, 0), |status| (status.subject, status.detail));
    let (class, (subject, detail)) = match recipient.state {
        // RFC 3463 §3.5: delivery time expired.
        State::Expired => (5, (4, 7)),
        // The destination's status would read as one about the address that was written to.
        State::Failed if recipient.forwarded => (5, (4, 0)),
        State::Failed => (5, tail),
        State::Pending => (4, tail),
        State::Delivered | State::Relayed | State::Passed => (2, tail),
    };
    format!("{class}.{subject}.{detail}")
}

/// Folds a reply to stay within the line length limit (RFC 5322 §2.1.1).
fn folded(reply: &LastReply) -> String {
    let mut text = String::new();
    let mut line = "Diagnostic-Code: smtp;".len();
    for word in reply.to_string().split(' ').filter(|word| !word.is_empty()) {
        if line + word.len() > 76 && !text.is_empty() {
            text.push_str("\r\n\t");
            line = 8;
        } else if !text.is_empty() {
            text.push(' ');
            line += 1;
        }
        text.push_str(&printable(word));
        line += word.len();
    }
    text
}

/// Replaces all characters outside printable ASCII with `?`.
fn printable(text: &str) -> String {
    text.chars().map(|c| if matches!(c, ' '..='~') { c } else { '?' }).collect()
}

/// Escapes the non-ASCII characters of an address as `\x{HEX}` (RFC 6533 §3).
fn spelled(address: &str) -> String {
    let mut text = String::with_capacity(address.len());
    for c in address.chars() {
        if matches!(c, ' '..='~') && (c != '\\' || address.is_ascii()) {
            text.push(c);
        } else {
            let _ = write!(text, "\\x{{{:X}}}", u32::from(c));
        }
    }
    text
}
