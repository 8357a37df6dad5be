//! The subject and the human-readable part of a DSN, in English.

use super::{Inputs, Returned};
use estafette_delivery::compose;
use estafette_queue::{DsnKind, LastReply, Recipient, State};
use std::fmt::Write as _;

pub(super) fn subject(kind: DsnKind) -> &'static str {
    match kind {
        DsnKind::Failure => "Undelivered Mail Returned to Sender",
        DsnKind::Delay => "Delayed Mail (still being retried)",
        DsnKind::Success => "Successful Mail Delivery Report",
    }
}

/// Builds the first part of the multipart/report.
pub(super) fn text(inputs: &Inputs<'_>, recipients: &[&Recipient], returned: &Returned) -> String {
    let mut text = format!("This is the mail system at {}.\r\n\r\n", inputs.hostname);
    // Writing to a String cannot fail.
    match inputs.kind {
        DsnKind::Failure => {
            text.push_str("Your message could not be delivered to one or more recipients.\r\n");
            text.push_str(match returned {
                Returned::Whole(_) => "The message is attached below.\r\n",
                Returned::Header(_) => "The headers of the message are attached below.\r\n",
            });
        }
        DsnKind::Delay => {
            text.push_str("Your message could not yet be delivered to one or more recipients.\r\n");
            let _ =
                write!(text, "Delivery will be retried until {}.\r\n", compose::date(inputs.retry_until_ms));
            text.push_str("This is a warning only. You do not need to resend your message.\r\n");
        }
        DsnKind::Success => {
            text.push_str("This is the delivery report that you requested for your message.\r\n");
        }
    }
    for recipient in recipients {
        let _ = write!(text, "\r\n<{}>:\r\n", recipient.address);
        text.push_str(&became(recipient));
    }
    text
}

fn became(recipient: &Recipient) -> String {
    let said = |reply: &LastReply| match reply.server.as_str() {
        "" => format!("    {reply}\r\n"),
        server => format!("    {server} said: {reply}\r\n"),
    };
    let mut text = String::new();
    match recipient.state {
        State::Delivered => text.push_str("    delivered to mailbox\r\n"),
        State::Relayed | State::Passed => {
            text.push_str("    relayed to a server that does not send delivery reports\r\n");
        }
        State::Expired => text.push_str("    delivery time expired\r\n"),
        State::Failed | State::Pending => {}
    }
    if let Some(reply) = recipient.last.as_ref().filter(|_| recipient.state != State::Delivered) {
        text.push_str(&said(reply));
    }
    text
}
