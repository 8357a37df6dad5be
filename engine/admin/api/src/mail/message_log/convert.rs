//! Converts traces to the wire format.

use crate::{Api, MailApi, convert};
use estafette_api_types as wire;
use estafette_message_log::{Delivery, Destination, Event, Status, Trace};
use estafette_smtp::BounceClass;
use estafette_spam_checks::stages::POLICY_STAGES;
use estafette_spam_checks::verdict::{DENYLIST, StageResult};
use estafette_spam_filter::{decode_results, decode_verdict};
use estafette_types::AccountId;

/// Converts a trace, and adds the verdicts without the stages in `without` if there are any.
pub(crate) fn trace(api: &MailApi, trace: Trace, without: &[String]) -> wire::Trace {
    let Trace { id, arrival_ms, message, deliveries } = trace;
    let results = decode_results(&message.results);
    let is_same = |one: &Delivery, next: &Delivery| {
        (one.recipient.position, &one.recipient.address) == (next.recipient.position, &next.recipient.address)
    };
    let of_recipients = || deliveries.chunk_by(is_same);
    let what_if = of_recipients().filter_map(|all| what_if(api, all.first()?, &results, without));
    let submitter = message.submitter.and_then(|submitter| submitter.party.account);
    wire::Trace {
        id: id.to_string(),
        time_ms: arrival_ms,
        origin: message.origin,
        node: message.node,
        client: message.client,
        submitter: submitter.and_then(|account| Some(api.directory().account(account)?.username.to_string())),
        cause: message.cause.map(|cause| cause.to_string()),
        sender: message.sender,
        subject: message.subject,
        message_id: message.message_id,
        size: message.size,
        recipients: of_recipients().filter_map(|all| recipient(api, all, &results)).collect(),
        what_if: (!without.is_empty()).then(|| what_if.collect()),
        results: results.into_iter().map(convert::stage_result).collect(),
    }
}

/// Converts an envelope recipient with its copies. The first that the caller may see gives the status.
fn recipient(api: &Api, all: &[Delivery], results: &[StageResult]) -> Option<wire::TraceRecipient> {
    let first = all.first()?;
    let latest = first.latest();
    let (verdict, own) = decode_verdict(&first.recipient.verdict).unzip();
    let own = own.flatten();
    let mut verdict = verdict.map(|verdict| convert::verdict(verdict, own.as_ref(), results));
    let mut disposition = first.recipient.event.description.to_string();
    for event in &first.updates {
        let why = match event.status {
            Status::Junk => {
                "later copies showed it to be bulk mail, and other evidence or the policy made that spam"
            }
            Status::Released => "its release was requested",
            Status::Notified => continue,
            _ => {
                disposition = event.description.to_string();
                continue;
            }
        };
        disposition = format!("{disposition}, then {}", event.description);
        if let Some(verdict) = &mut verdict {
            verdict.reason = format!("{why} (on arrival: {})", verdict.reason);
        }
    }
    let mut events = Vec::new();
    for Delivery { recipient, updates } in all {
        let copy_to = match (&recipient.destination, recipient.owner.account) {
            _ if recipient.is_direct => None,
            (Destination::Remote(address), _) => Some(address.clone()),
            (_, account) => Some(account.and_then(|account| address_of(api, account)).unwrap_or_default()),
        };
        events.extend([&recipient.event].into_iter().chain(updates).map(|one| event(one, copy_to.clone())));
    }
    events.sort_by_key(|event| event.time_ms.max(first.recipient.event.time_ms));
    Some(wire::TraceRecipient {
        address: first.recipient.address.clone(),
        status: latest.status,
        disposition,
        verdict,
        recipient_result: own.map(convert::stage_result),
        events,
    })
}

fn address_of(api: &Api, account: AccountId) -> Option<String> {
    let directory = api.directory();
    let account = directory.account(account)?;
    Some(
        directory
            .primary_address(account)
            .map_or_else(|| account.username.to_string(), |one| one.to_string()),
    )
}

pub(crate) fn event(event: &Event, copy_to: Option<String>) -> wire::TraceEvent {
    let reply = event.reply.as_ref();
    let has_failed =
        event.status == Status::Bounced || (event.attempt > 0 && reply.is_some_and(|one| one.code >= 400));
    wire::TraceEvent {
        time_ms: event.time_ms,
        status: event.status,
        description: event.description.to_string(),
        phrase: event.description.clone(),
        copy_to,
        attempt: Some(event.attempt).filter(|attempt| *attempt > 0),
        remote_host: reply.map(|reply| reply.host.clone()).filter(|host| !host.is_empty()),
        reply: reply.map(|reply| match reply.status {
            Some(status) => format!("{} {status} {}", reply.code, reply.text),
            None => format!("{} {}", reply.code, reply.text),
        }),
        class: reply
            .filter(|_| has_failed)
            .map(|reply| BounceClass::of(reply.code, reply.status, &reply.text).name().to_owned()),
        next_attempt_ms: event.next_ms,
        dsn: event.dsn.map(|id| id.to_string()),
    }
}

/// Computes a recipient's verdict from the recorded stage results and the current policy, ignoring
/// the stages in `without`.
fn what_if(
    api: &MailApi,
    delivery: &Delivery,
    results: &[StageResult],
    without: &[String],
) -> Option<wire::WhatIf> {
    let (then, own) = decode_verdict(&delivery.recipient.verdict)?;
    let address = delivery.recipient.address.clone();
    // Decisions of the allowlist and the denylist are not recorded as stage results.
    let by_list =
        then.decided_by.as_deref().filter(|stage| POLICY_STAGES.iter().any(|(name, _)| name == stage));
    let verdict = if by_list.is_some_and(|stage| !without.iter().any(|one| one == stage) || stage == DENYLIST)
    {
        then
    } else {
        let as_then = |result: &StageResult| {
            own.as_ref().filter(|own| own.stage == result.stage).unwrap_or(result).clone()
        };
        let added = own.iter().filter(|own| results.iter().all(|result| result.stage != own.stage));
        let results: Vec<StageResult> = results.iter().map(as_then).chain(added.cloned()).collect();
        api.group.spam_filter.what_if(&address, &results, then.threshold, without)
    };
    Some(wire::WhatIf { address, verdict: convert::verdict(verdict, own.as_ref(), results) })
}
