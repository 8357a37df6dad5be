//! Derives the records of the message log from the changes of queue entries. Every replica does so
//! while it applies the queue's command, so these records cost no proposal and are never lost.

use estafette_message_log::{Body, Destination, Event, QueueId, Record, Reply, Status};
use estafette_model::{Phrase, phrase};
use estafette_queue::{ACCOUNT_HOLD, Cause, Change, DsnKind, LocalAction, Recipient, State};

/// Returns the record of a change at the log's time `time_ms`, if it concerns any recipient.
pub(crate) fn record_of(change: &Change, time_ms: u64) -> Option<Record> {
    let entry = &change.after;
    // A DSN's ID is derived as the sender does it.
    let dsn = match change.cause {
        Cause::DsnSent(DsnKind::Delay) => Some(change.id.derived(DsnKind::Delay.word(), &[])),
        Cause::DsnSent(kind) => Some(change.id.derived(kind.word(), &change.recipients)),
        _ => None,
    };
    // A journal report has no record of its arrival, and the log must not show the archive to owners.
    if entry.control.journal.is_some() {
        return None;
    }
    let update = |index: &u32| {
        let recipient = entry.recipients.get(usize::try_from(*index).ok()?)?;
        // An auto-reply or a notification is logged as a message of its own.
        let action = entry.local_actions.get(index);
        if matches!(
            action,
            Some(LocalAction::AutoReply(_) | LocalAction::TransferredReply(..) | LocalAction::Notify(_))
        ) {
            return None;
        }
        let dsn = dsn.filter(|_| !is_for_owner(change, recipient));
        let event =
            Event { dsn: dsn.map(|id| QueueId(id.0)), ..event_of(change, *index, recipient, time_ms)? };
        let remote = || Destination::Remote(recipient.address.to_string());
        Some((recipient.local.map_or_else(remote, Destination::Mailbox), event))
    };
    let updates: Vec<_> = change.recipients.iter().filter_map(update).collect();
    let body = (!updates.is_empty()).then_some(Body::Updates(updates))?;
    Some(Record { id: QueueId(entry.message), arrival_ms: entry.created_ms, body })
}

/// Returns whether a change reports a failed forward to its owner alone.
fn is_for_owner(change: &Change, recipient: &Recipient) -> bool {
    change.cause == Cause::DsnSent(DsnKind::Failure)
        && change.after.owed(recipient, recipient.state).is_none()
}

fn event_of(change: &Change, index: u32, recipient: &Recipient, time_ms: u64) -> Option<Event> {
    let entry = &change.after;
    let event = |status, text: Phrase| Event::new(time_ms, status, text);
    let reply = || {
        let last = recipient.last.clone()?;
        Some(Reply { host: last.server, code: last.code, status: last.status, text: last.text })
    };
    let hold = entry.control.hold.as_ref();
    Some(match change.cause {
        Cause::Enqueued | Cause::Held if hold?.reason == ACCOUNT_HOLD => {
            event(Status::Held, phrase!("held-account"))
        }
        Cause::Enqueued | Cause::Held => event(Status::Held, phrase!("held", detail = &hold?.reason)),
        Cause::Unheld => event(Status::Queued, phrase!("unheld")),
        Cause::Rerouted => {
            let status = if hold.is_some() { Status::Held } else { Status::Queued };
            event(
                status,
                entry
                    .route(index)
                    .map_or(phrase!("rerouted-normal"), |route| phrase!("rerouted", route = route)),
            )
        }
        _ if is_for_owner(change, recipient) && entry.relayed(index).is_some() => {
            event(Status::Notified, phrase!("old-server-kept"))
        }
        _ if is_for_owner(change, recipient) => event(Status::Notified, phrase!("forward-returned")),
        Cause::DsnSent(kind) => {
            event(Status::Notified, phrase!("dsn", part = Phrase::coded(format!("dsn-{}", kind.word()))))
        }
        Cause::Cancelled { bounce: true } if recipient.state == State::Failed => {
            Event { reply: reply(), ..event(Status::Bounced, phrase!("bounced-administrator")) }
        }
        Cause::Cancelled { .. } if change.before.as_ref()?.pending().any(|(pending, _)| pending == index) => {
            event(Status::Cancelled, phrase!("cancelled"))
        }
        Cause::Attempted => {
            let (status, text) = match recipient.state {
                State::Pending if hold.is_some() => (Status::Held, phrase!("deferred-held")),
                State::Pending => (Status::Deferred, phrase!("deferred")),
                State::Delivered => (Status::Delivered, phrase!("delivered")),
                State::Relayed | State::Passed => (Status::Sent, phrase!("sent")),
                State::Failed => (Status::Bounced, phrase!("bounced")),
                State::Expired => (Status::Bounced, phrase!("expired")),
            };
            let retry = entry.retry(index);
            let earlier = change.before.as_ref()?.retry(index);
            let attempt =
                if recipient.is_pending() { retry.attempts } else { earlier.attempts.saturating_add(1) };
            let next_ms = (status == Status::Deferred).then_some(retry.next_ms.max(time_ms));
            Event { reply: reply(), attempt, next_ms, ..event(status, text) }
        }
        Cause::Cancelled { .. } | Cause::Retried | Cause::Other => return None,
    })
}
