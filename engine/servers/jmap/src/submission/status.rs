//! The `deliveryStatus` of a sent message (RFC 8621 §7), as the message log has it now.
//!
//! The log is read as the sender may see it, so the status never shows what a local recipient's filter,
//! rules or forwards did with the message.

use super::{Record, Stage};
use crate::context::Context;
use estafette_jmap::{Capability, Error};
use estafette_message_log::{Event, QueueId, Reply, Status, Viewer};
use serde_json::{Value, json};

/// The most submissions of one call whose status is read from the log. Each asks every shard.
pub(super) const TRACED_MAX: usize = 32;

fn reply_text(reply: &Reply) -> String {
    let status = reply.status.map(|status| format!("{status} ")).unwrap_or_default();
    format!("{} {status}{}", reply.code, reply.text)
}

/// Describes a recipient's latest event. `accepted` is this server's reply to the submission.
fn describe(event: &Event, accepted: &str) -> (&'static str, String) {
    let reply = event.reply.as_ref().map(reply_text);
    match event.status {
        Status::Queued | Status::Held | Status::Deferred | Status::Greylisted => {
            ("queued", reply.unwrap_or_else(|| accepted.to_owned()))
        }
        // Only the other server knows whether the message has reached a mailbox.
        Status::Sent => ("unknown", reply.unwrap_or_else(|| accepted.to_owned())),
        Status::Bounced | Status::Cancelled | Status::Rejected => {
            ("no", reply.unwrap_or_else(|| format!("550 5.0.0 {}", event.description)))
        }
        _ => ("yes", accepted.to_owned()),
    }
}

/// Replaces the status of each recipient that the log knows. `statuses` is the rendered property.
pub(super) fn refresh(context: &Context, record: &Record, statuses: &mut Value) -> Result<(), Error> {
    let (Stage::Sent(accepted), Some(id)) = (&record.stage, record.queue_id) else { return Ok(()) };
    context.check_time()?;
    let viewer = Viewer::Account(record.sender(context), Vec::new(), Vec::new());
    let trace = context.wait(|mail| async move { mail.trace(QueueId(id), &viewer).await.value })?;
    let deliveries = trace.iter().flat_map(|trace| &trace.deliveries);
    // An attempt that was deferred before the message was accepted has left a record too.
    for delivery in deliveries.filter(|one| one.recipient.is_direct && one.recipient.is_accepted()) {
        let position = usize::try_from(delivery.recipient.position).ok();
        let path = position.and_then(|position| record.envelope.rcpt_to.get(position));
        let Some(status) = path.and_then(|path| statuses.get_mut(&path.email)) else { continue };
        let event = delivery.latest();
        let (delivered, reply) = describe(event, accepted);
        *status = json!({"smtpReply": reply, "delivered": delivered, "displayed": "unknown"});
        if let Some(members) = status.as_object_mut().filter(|_| context.using.contains(&Capability::Webmail))
        {
            let host = event.reply.as_ref().map(|reply| reply.host.as_str()).filter(|host| !host.is_empty());
            members.insert("remoteHost".to_owned(), json!(host));
            members.insert("nextAttemptAt".to_owned(), json!(event.next_ms.map(estafette_jmap::date::utc)));
        }
    }
    Ok(())
}
