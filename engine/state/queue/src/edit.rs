//! The effects of commands on a single entry. Each function returns the indexes of the recipients
//! that it affected.

use crate::{AttemptResult, DsnKind, Entry, Hold, LastReply, REPLY_TEXT_MAX, Retry, State};
use estafette_types::{AccountId, Address, Domain};

/// The address that takes the place of an erased one (RFC 2606 §2).
const ERASED: &str = "erased@erased.invalid";

/// Applies results to pending recipients. A final state never changes.
pub(crate) fn results(
    entry: &mut Entry,
    time_ms: u64,
    replies: &[LastReply],
    results: &[AttemptResult],
) -> Vec<u32> {
    let mut affected = Vec::new();
    for result in results {
        let index = usize::try_from(result.index).unwrap_or(usize::MAX);
        let Some(recipient) = entry.recipients.get(index).filter(|recipient| recipient.is_pending()) else {
            continue;
        };
        let falls_back = matches!(result.state, State::Failed | State::Expired)
            && (entry.relayed(result.index).is_some()
                || entry.control.forwarders.get(&result.index).is_some_and(|hops| hops.fallback.is_some()));
        let owed = if falls_back { Some(DsnKind::Failure) } else { entry.owed(recipient, result.state) };
        let reply = usize::try_from(result.reply).ok().and_then(|reply| replies.get(reply)).cloned();
        if let Some(recipient) = entry.recipients.get_mut(index) {
            recipient.state = result.state;
            recipient.owed = owed;
            recipient.last = reply;
            recipient.last_ms = time_ms;
            affected.push(result.index);
        }
    }
    affected
}

/// Sets the schedule of the recipients that have a result.
pub(crate) fn schedule(entry: &mut Entry, retry: Retry, results: &[AttemptResult]) {
    entry.split_schedule();
    entry.attempts = entry.attempts.max(retry.attempts);
    entry.control.retries.extend(results.iter().map(|result| (result.index, retry)));
}

/// Makes the pending recipients of `domain`, or all, due. Time 0 is due by every clock.
pub(crate) fn retry_now(entry: &mut Entry, domain: Option<&Domain>) -> Vec<u32> {
    let indexes = pending_in(entry, domain);
    entry.split_schedule();
    for index in &indexes {
        entry.control.retries.entry(*index).and_modify(|retry| retry.next_ms = 0);
    }
    indexes
}

pub(crate) fn dsn_sent(entry: &mut Entry, kind: DsnKind, mut indexes: Vec<u32>) -> Vec<u32> {
    if kind == DsnKind::Delay {
        let count = if entry.delay_dsn_sent { 0 } else { entry.recipients.len() };
        entry.delay_dsn_sent = true;
        indexes.retain(|index| usize::try_from(*index).is_ok_and(|index| index < count));
        return indexes;
    }
    indexes.retain(|index| {
        let recipient = usize::try_from(*index).ok().and_then(|index| entry.recipients.get_mut(index));
        recipient.is_some_and(|recipient| recipient.owed.take_if(|owed| *owed == kind).is_some())
    });
    indexes
}

/// Holds an entry. An existing hold keeps its reason.
pub(crate) fn hold(entry: &mut Entry, time_ms: u64, reason: &str) -> Vec<u32> {
    if entry.control.hold.is_some() {
        return Vec::new();
    }
    let line = |c: char| if c.is_control() { ' ' } else { c };
    let reason = reason.chars().take(REPLY_TEXT_MAX).map(line).collect();
    entry.control.hold = Some(Hold { reason, since_ms: time_ms });
    pending_in(entry, None)
}

pub(crate) fn unhold(entry: &mut Entry, time_ms: u64) -> Vec<u32> {
    let Some(hold) = entry.control.hold.take() else { return Vec::new() };
    entry.control.held_ms = entry.control.held_ms.saturating_add(time_ms.saturating_sub(hold.since_ms));
    retry_now(entry, None)
}

/// Moves the times that are later than `time_ms` back to it. The times of the next attempts stay, because
/// the due rows depend on them; the sender corrects those that are too far ahead.
pub(crate) fn redate(entry: &mut Entry, time_ms: u64) {
    entry.created_ms = entry.created_ms.min(time_ms);
    entry.control.held_ms = entry.control.held_ms.min(time_ms.saturating_sub(entry.created_ms));
    if let Some(hold) = &mut entry.control.hold {
        hold.since_ms = hold.since_ms.min(time_ms);
    }
    for recipient in &mut entry.recipients {
        recipient.last_ms = recipient.last_ms.min(time_ms);
    }
}

pub(crate) fn reroute(entry: &mut Entry, domain: Option<&Domain>, host: Option<&str>) -> Vec<u32> {
    let remote: Vec<u32> =
        entry.pending().filter(|(_, recipient)| recipient.local.is_none()).map(|(index, _)| index).collect();
    let mut indexes = retry_now(entry, domain);
    indexes.retain(|index| remote.binary_search(index).is_ok());
    for index in &indexes {
        match host {
            Some(host) => entry.control.routes.insert(*index, host.to_owned()),
            None => entry.control.routes.remove(index),
        };
    }
    indexes
}

/// Fails the pending recipients of `domain`, or all, with `reply`.
pub(crate) fn cancel(
    entry: &mut Entry,
    time_ms: u64,
    domain: Option<&Domain>,
    bounce: bool,
    reply: LastReply,
) -> Vec<u32> {
    let failed = |index| AttemptResult { index, state: State::Failed, reply: 0 };
    let failed: Vec<AttemptResult> = pending_in(entry, domain).into_iter().map(failed).collect();
    for result in &failed {
        entry.control.forwarders.entry(result.index).and_modify(|hops| hops.fallback = None);
    }
    let affected = results(entry, time_ms, &[reply], &failed);
    for recipient in entry.recipients.iter_mut().filter(|_| !bounce) {
        if domain.is_none_or(|domain| recipient.address.domain == *domain) {
            recipient.owed = None;
        }
    }
    affected
}

/// Fails the pending recipients whose copies have passed through `account`.
pub(crate) fn cancel_forwards(entry: &mut Entry, time_ms: u64, account: AccountId) -> Vec<u32> {
    let failed = |index| AttemptResult { index, state: State::Failed, reply: 0 };
    let failed: Vec<AttemptResult> = entry.forwarded_by(account).map(failed).collect();
    results(entry, time_ms, &[LastReply::own(550, (5, 7, 1), "Forwarding was cancelled")], &failed)
}

/// Fails recipients without a DSN, and removes all that describes them. The others keep their indexes.
pub(crate) fn erase(entry: &mut Entry, indexes: &[u32]) -> Vec<u32> {
    let mut affected = Vec::new();
    for index in indexes {
        let recipient = usize::try_from(*index).ok().and_then(|index| entry.recipients.get_mut(index));
        let (Some(to), Ok(address)) = (recipient, Address::parse(ERASED)) else { continue };
        to.address = address;
        to.state = State::Failed;
        to.local = None;
        to.original = None;
        to.owed = None;
        to.last = None;
        entry.local_actions.remove(index);
        entry.control.forwarders.remove(index);
        entry.control.routes.remove(index);
        affected.push(*index);
    }
    affected
}

/// Returns the indexes of the pending recipients of `domain`, or of all.
pub(crate) fn pending_in(entry: &Entry, domain: Option<&Domain>) -> Vec<u32> {
    let pending = entry.pending();
    let chosen = pending.filter(|(_, one)| domain.is_none_or(|domain| one.address.domain == *domain));
    chosen.map(|(index, _)| index).collect()
}
