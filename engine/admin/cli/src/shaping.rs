//! `estafette queue destinations` and `estafette queue resume`: the state of traffic shaping.

use crate::output::{Column, optional, timestamp};
use crate::{CliError, Context};
use estafette_api_types as wire;
use estafette_api_types::operations as op;

const COLUMNS: [Column<wire::QueueDestination>; 6] = [
    ("DESTINATION", |v| v.name.clone()),
    ("POOL", |v| optional(v.pool.as_ref())),
    ("CONNECTIONS", |v| format!("{} of {}", v.connections, v.max_connections)),
    ("PER MINUTE", |v| optional(v.messages_per_minute)),
    ("WAITING", |v| some_of(v.waiting_domains.iter().map(String::as_str))),
    ("STATE", state),
];

fn some_of<'a>(mut names: impl ExactSizeIterator<Item = &'a str>) -> String {
    match (names.next(), names.len()) {
        (Some(first), 1..) => format!("{first} and others"),
        (first, _) => first.unwrap_or_default().to_owned(),
    }
}

fn slow_down(slow: &wire::QueueSlowDown) -> String {
    let scope = slow.subject.as_ref().map(|name| format!(" for {} {name}", slow.scope)).unwrap_or_default();
    let rate = slow.messages_per_minute;
    let until = timestamp(slow.until_ms);
    format!("slowed down{scope} to {rate} a minute until {until} UTC: {}", slow.reply)
}

fn state(site: &wire::QueueDestination) -> String {
    match (&site.slow_down, site.unreachable.first()) {
        (Some(_), _) => site.slow_downs.iter().map(slow_down).collect::<Vec<_>>().join("; "),
        (None, Some(first)) => {
            let names = some_of(site.unreachable.iter().map(|one| one.destination.as_str()));
            format!("{names} unreachable: {}", first.reply)
        }
        (None, None) => "active".to_owned(),
    }
}

pub(super) fn list(context: &Context) -> Result<(), CliError> {
    let all = context.client()?.call(&op::ListQueueDestinations {})?;
    context.output.list(&all.items, &COLUMNS)?;
    if all.missing_nodes.is_empty() || context.output.is_json() {
        return Ok(());
    }
    let nodes: Vec<String> = all.missing_nodes.iter().map(u64::to_string).collect();
    context.output.line(&format!("These nodes did not answer: {}", nodes.join(", ")))
}

pub(super) fn resume(context: &Context, name: &str) -> Result<(), CliError> {
    let response = context.client()?.call(&op::ResumeQueueDestination { name: name.to_owned() })?;
    context.output.done(&response, &format!("{name} is no longer slowed down"))
}
