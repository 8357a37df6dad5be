//! `estafette cluster activity` and `estafette queue summary`.

use crate::client::Client;
use crate::output::{Column, bytes, joined, optional, print_json, timestamp};
use crate::{CliError, Context};
use estafette_api_types as wire;
use estafette_api_types::operations as op;

const NODES: [Column<wire::NodeActivity>; 6] = [
    ("NODE", |v| v.node.to_string()),
    ("HOST", |v| v.hostname.clone()),
    ("VERSION", |v| v.version.clone()),
    ("SESSIONS", |v| v.sessions.to_string()),
    ("QUEUE", |v| optional(v.samples.last().map(|sample| sample.queue))),
    ("DISK FREE", |v| optional(v.disk.as_ref().map(|disk| bytes(disk.free_bytes)))),
];

const GROUPS: [Column<wire::QueueGroup>; 4] = [
    ("NAME", |v| v.name.clone()),
    ("MESSAGES", |v| v.messages.to_string()),
    ("OLDEST (UTC)", |v| timestamp(v.oldest_ms)),
    ("LAST REPLY", |v| optional(v.last_reply.as_ref())),
];

pub(crate) fn nodes(context: &Context, client: &mut Client) -> Result<(), CliError> {
    let activity = client.query(&op::ShowClusterActivity {}, &wire::ClusterActivityQuery::default())?;
    if context.output.is_json() {
        return print_json(&activity);
    }
    context.output.list(&activity.nodes, &NODES)?;
    if activity.unreachable_nodes.is_empty() {
        return Ok(());
    }
    let nodes = joined(activity.unreachable_nodes.iter().map(u64::to_string));
    context.output.line(&format!("These nodes did not respond: {nodes}"))
}

pub(crate) fn queue(context: &Context, client: &mut Client) -> Result<(), CliError> {
    let summary = client.call(&op::SummarizeQueue {})?;
    if context.output.is_json() {
        return print_json(&summary);
    }
    context.output.line("By destination:")?;
    context.output.list(&summary.destinations, &GROUPS)?;
    context.output.line("By sender:")?;
    context.output.list(&summary.senders, &GROUPS)?;
    if summary.truncated || !summary.missing_shards.is_empty() {
        context.output.line(&format!("Only {} messages of the queue were examined.", summary.examined))?;
    }
    Ok(())
}
