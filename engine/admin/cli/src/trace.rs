//! `estafette trace`: searches the message log, and shows what happened to each message.

use crate::filter::{print_advice, print_stage};
use crate::output::{bytes, joined, print_json, timestamp};
use crate::{CliError, Context};
use clap::Args;
use estafette_api_types::operations as op;
use estafette_api_types::{self as wire, MessageOrigin};
use std::fmt::Write as _;
use std::time::{SystemTime, UNIX_EPOCH};

const NONE: &str = "no message matches; the log keeps messages for message_log.retention";

#[derive(Args, Debug)]
pub struct TraceArguments {
    /// A queue ID, a client's IP address, or part of an address, a Message-ID or a subject
    message: Option<String>,
    /// Show only the message with exactly this Message-ID, which is faster than a search
    #[arg(long, value_name = "ID")]
    message_id: Option<String>,
    /// Show only mail from and to this account
    #[arg(long)]
    account: Option<String>,
    /// Show only mail from and to this hosted domain
    #[arg(long)]
    domain: Option<String>,
    /// Show only mail whose envelope sender contains this text
    #[arg(long, value_name = "TEXT")]
    sender: Option<String>,
    /// Show only mail with a recipient or forwarding address that contains this text
    #[arg(long, value_name = "TEXT")]
    recipient: Option<String>,
    /// Show only mail with a recipient in this state
    #[arg(long, value_enum)]
    status: Option<wire::DeliveryStatus>,
    /// Show only mail that was received (in) or sent (out)
    #[arg(long, value_enum)]
    direction: Option<wire::MailDirection>,
    /// Show only mail from this time on: an age such as 2h, or a UTC time such as "2027-01-31 09:00"
    #[arg(long, value_name = "TIME", value_parser = time_ms)]
    since: Option<u64>,
    /// Show only mail before this time
    #[arg(long, value_name = "TIME", value_parser = time_ms)]
    before: Option<u64>,
    /// The maximum number of messages, newest first
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..))]
    limit: u32,
    /// Show the oldest messages first
    #[arg(long)]
    reverse: bool,
    /// Continue an earlier search at the cursor that it printed
    #[arg(long, value_name = "CURSOR")]
    from: Option<String>,
    /// Also show the verdict without this stage; can be repeated
    #[arg(long, value_name = "STAGE")]
    without: Vec<String>,
}

/// Parses an age, or a UTC date with an optional time, into milliseconds since the Unix epoch.
pub(crate) fn time_ms(text: &str) -> Result<u64, &'static str> {
    let ago = humantime::parse_duration(text)
        .ok()
        .map(|age| SystemTime::now().checked_sub(age).unwrap_or(UNIX_EPOCH));
    let completed =
        ["", ":00", " 00:00:00"].map(|rest| humantime::parse_rfc3339_weak(&format!("{text}{rest}")));
    let time = ago.or(completed.into_iter().flatten().next());
    let time =
        time.ok_or("expected an age such as 2h, or a UTC time such as 2027-01-31 or \"2027-01-31 09:00\"")?;
    Ok(u64::try_from(time.duration_since(UNIX_EPOCH).unwrap_or_default().as_millis()).unwrap_or(u64::MAX))
}

/// Warns that an answer lacks the part of some shards.
pub(crate) fn print_unreachable(context: &Context, shards: &[u32]) -> Result<(), CliError> {
    if shards.is_empty() {
        return Ok(());
    }
    let shards = joined(shards);
    context.output.line(&format!(
        "warning: the answer may be incomplete, because these shards are unreachable: {shards}"
    ))
}

impl TraceArguments {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let without = self.without.join(", ");
        let further = if self.reverse { "newer" } else { "older" };
        let page = self.search(context)?;
        if context.output.is_json() {
            return print_json(&page);
        }
        for (number, trace) in page.items.iter().enumerate() {
            if number > 0 {
                context.output.line("")?;
            }
            print(context, trace, &without)?;
        }
        match &page.next {
            Some(next) => {
                context.output.line(&format!("{further} messages may match; continue with --from {next}"))?
            }
            None if page.items.is_empty() => context.output.line(NONE)?,
            None => {}
        }
        print_unreachable(context, &page.unreachable_shards)
    }

    /// Follows the cursor until the limit is reached or the whole log was searched.
    fn search(self, context: &Context) -> Result<wire::TracePage, CliError> {
        let mut client = context.client()?;
        let limit = usize::try_from(self.limit).unwrap_or(usize::MAX);
        let mut query = wire::TraceQuery {
            search: self.message.unwrap_or_default(),
            message_id: self.message_id,
            account: self.account,
            domain: self.domain,
            sender: self.sender,
            recipient: self.recipient,
            status: self.status,
            direction: self.direction,
            since_ms: self.since,
            before_ms: self.before,
            order: self.reverse.then_some(wire::Order::Asc),
            from: self.from,
            limit: None,
            without: self.without.join(","),
        };
        let mut all = wire::TracePage::default();
        loop {
            query.limit = Some(limit.saturating_sub(all.items.len()));
            let page = client.query(&op::ListTraces {}, &query)?;
            all.items.extend(page.items);
            all.unreachable_shards.extend(page.unreachable_shards);
            query.from = page.next;
            if query.from.is_none() || all.items.len() >= limit {
                all.unreachable_shards.sort_unstable();
                all.unreachable_shards.dedup();
                return Ok(wire::TracePage { more: query.from.is_some(), next: query.from, ..all });
            }
        }
    }
}

fn print(context: &Context, trace: &wire::Trace, without: &str) -> Result<(), CliError> {
    let output = context.output;
    let verdicts = || trace.recipients.iter().filter_map(|one| one.verdict.as_ref());
    let reasons: Vec<_> = verdicts().map(|verdict| verdict.reason.as_str()).collect();
    let print_result = |result: &wire::StageResult| {
        let score = if let wire::Effect::Score(score) = result.effect { score } else { 0.0 };
        print_stage(context, &result.stage, score, &result.description, &reasons)
    };
    let wire::Trace { id, sender, subject, .. } = trace;
    output.line(&format!("{id}  {}  from <{sender}>  {subject:?}", timestamp(trace.time_ms)))?;
    output.line(&format!("  {}", origin(trace)))?;
    if !trace.message_id.is_empty() {
        output.line(&format!("  Message-ID {}", trace.message_id))?;
    }
    for wire::TraceRecipient { address, recipient_result, verdict, disposition, events, .. } in
        &trace.recipients
    {
        let who = if address.is_empty() { "before RCPT".to_owned() } else { format!("<{address}>") };
        let why = verdict.as_ref().map(|verdict| format!(", because {}", verdict.reason)).unwrap_or_default();
        output.line(&format!("  {who}: {disposition}{why}"))?;
        // A single event without details would only repeat the line above.
        if events.len() > 1 || events.iter().any(|event| event.reply.is_some() || event.copy_to.is_some()) {
            events.iter().try_for_each(|event| output.line(&format!("    {}", line_of(event))))?;
        }
        recipient_result.iter().try_for_each(print_result)?;
    }
    for wire::WhatIf { address, verdict } in trace.what_if.iter().flatten() {
        let class = verdict.class.as_str();
        output.line(&format!("  <{address}>: {class} without {without}, because {}", verdict.reason))?;
    }
    trace.results.iter().try_for_each(print_result)?;
    let mut printed = Vec::new();
    for advice in verdicts().filter_map(|verdict| verdict.advice.as_ref()) {
        if !printed.contains(&advice) {
            print_advice(context, Some(advice))?;
            printed.push(advice);
        }
    }
    Ok(())
}

fn origin(trace: &wire::Trace) -> String {
    let wire::Trace { client, node, .. } = trace;
    let mut line = match (trace.origin, &trace.submitter, &trace.cause) {
        (MessageOrigin::Generated, _, Some(cause)) => {
            format!("generated by this server in response to {cause}")
        }
        (MessageOrigin::Generated, _, None) => "generated by this server".to_owned(),
        (MessageOrigin::Submission, Some(name), _) => {
            format!("submitted by {name} from {client} to node {node}")
        }
        (MessageOrigin::Submission, None, _) => format!("submitted from {client} to node {node}"),
        (MessageOrigin::Lmtp, ..) => format!("received from {client} by node {node} over LMTP"),
        (MessageOrigin::Smtp, ..) => format!("received from {client} by node {node}"),
    };
    if trace.size > 0 {
        let _ = write!(line, ", {}", bytes(trace.size));
    }
    line
}

fn line_of(event: &wire::TraceEvent) -> String {
    let part = |value: Option<String>| value.unwrap_or_default();
    let reply = event.reply.as_ref().map(|reply| match &event.remote_host {
        Some(host) => format!(": {host} said: {reply}"),
        None => format!(": {reply}"),
    });
    [
        format!("{}  ", timestamp(event.time_ms)),
        part(event.copy_to.as_ref().map(|address| format!("copy to <{address}>: "))),
        event.description.clone(),
        part(event.attempt.filter(|attempt| *attempt > 1).map(|attempt| format!(" in attempt {attempt}"))),
        part(event.class.as_ref().map(|class| format!(" ({class})"))),
        part(reply),
        part(event.next_attempt_ms.map(|next_ms| format!("; next attempt at {}", timestamp(next_ms)))),
        part(event.dsn.as_ref().map(|dsn| format!(" as {dsn}"))),
    ]
    .concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_dates_or_ages() {
        assert_eq!(time_ms("1970-01-02"), Ok(86_400_000));
        assert_eq!((time_ms("1970-01-01 00:01"), time_ms("1970-01-01T00:00:02Z")), (Ok(60_000), Ok(2000)));
        assert!(time_ms("2h").unwrap() < time_ms("1h").unwrap() && time_ms("yesterday").is_err());
    }
}
