//! `estafette alias test` and `estafette domain warnings`: what happens to a domain's mail.

use crate::client::Client;
use crate::output::{Column, joined, optional, yes_no};
use crate::{CliError, Context};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use std::time::Duration;

/// How often, and at which interval, the warnings are read while the DNS check runs.
const POLLS_MAX: usize = 160;
const POLL_INTERVAL: Duration = Duration::from_millis(250);

const WARNINGS: [Column<wire::DomainWarnings>; 6] = [
    ("nearly full mailboxes", |v| v.nearly_full.to_string()),
    ("storage used up", |v| yes_no(v.storage_full)),
    ("stuck messages", |v| v.stuck_messages.to_string()),
    ("with dead destinations", |v| joined(&v.dead_destinations)),
    ("DNS", |v| optional(v.dns.map(wire::DnsStatus::as_str))),
    ("faulty records", |v| joined(v.dns_faults.iter().map(|purpose| purpose.title()))),
];

pub(super) fn warnings(context: &Context, client: &mut Client, domain: &str) -> Result<(), CliError> {
    let show = op::ShowDomainWarnings { domain: domain.to_owned() };
    let mut warnings = client.call(&show)?;
    for _ in 0..POLLS_MAX {
        if warnings.dns.is_some() {
            break;
        }
        std::thread::sleep(POLL_INTERVAL);
        warnings = client.call(&show)?;
    }
    context.output.fields(&warnings, &WARNINGS)?;
    crate::health::append(context, &warnings.checks)
}

pub(super) fn test(
    context: &Context,
    client: &mut Client,
    address: String,
    sender: Option<String>,
) -> Result<(), CliError> {
    let (_, domain) =
        address.rsplit_once('@').ok_or_else(|| CliError::argument("address", "it has no '@'"))?;
    let domain = domain.to_owned();
    let test = client.query(&op::TestAddress { domain }, &wire::AddressTestQuery { address, sender })?;
    if context.output.is_json() {
        return context.output.done(&test, "");
    }
    print_below(context, &test.steps, None, 0)?;
    let more = if test.truncated { " (further steps are left out)" } else { "" };
    context.output.line(&format!("verdict: {}{more}", test.verdict))
}

fn print_below(
    context: &Context,
    steps: &[wire::RouteStep],
    parent: Option<usize>,
    depth: usize,
) -> Result<(), CliError> {
    for (index, step) in
        steps.iter().enumerate().filter(|(index, step)| step.parent == parent && parent < Some(*index))
    {
        let reason = parent.map_or_else(String::new, |_| format!("{} → ", step.reason));
        let taken = step.taken_by.as_ref().zip(step.matched);
        let taken = taken.map_or_else(String::new, |(by, how)| format!(" ({how}: {by})"));
        let indent = "  ".repeat(depth);
        let writers = match step.writers {
            wire::Writers::Anyone => String::new(),
            writers => format!(" (writers: {writers})"),
        };
        context
            .output
            .line(&format!("{indent}{reason}{}{taken}: {}{writers}", step.address, step.outcome))?;
        print_below(context, steps, Some(index), depth + 1)?;
    }
    Ok(())
}
