//! `estafette backup progress` and `continue`: the restore that fills a new cluster.

use crate::output::{Column, joined, optional, print_json};
use crate::{CliError, Context};
use estafette_api_types::operations as op;
use estafette_api_types::{self as wire, RestorePhase};
use std::time::{Duration, Instant};

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The least time between two lines of a command that waits.
const PRINT_INTERVAL: Duration = Duration::from_secs(10);
/// A command that waits ends if an obstacle lasts this long. The nodes overcome brief ones by themselves.
const OBSTACLE_TIME: Duration = Duration::from_secs(30);

const NODES: [Column<wire::NodeRestore>; 5] = [
    ("node", |v| v.node.to_string()),
    ("shards", |v| v.shards.len().to_string()),
    ("messages", |v| v.messages.to_string()),
    ("missing", |v| v.missing_messages.to_string()),
    ("cold accounts to verify", |v| v.unverified_cold_accounts.to_string()),
];

pub(crate) fn print_next_steps(context: &Context, nodes: u32) -> Result<(), CliError> {
    let steps = match nodes {
        1 => "start this node".to_owned(),
        _ => format!("start this node, run `estafette cluster init`, and join {} more", nodes - 1),
    };
    context.output.lines(&[format!("{steps}; `estafette backup progress` shows how the mail arrives")])
}

fn summary(status: &wire::ClusterRestore) -> String {
    let backup = optional(status.backup.as_ref());
    let wire::ClusterRestore { messages, missing_messages, .. } = status;
    match status.phase {
        RestorePhase::None => "no restore is in progress".to_owned(),
        RestorePhase::Nodes => {
            format!(
                "restoring {backup}: waiting for nodes ({} of {})",
                status.nodes.len(),
                status.nodes_wanted
            )
        }
        RestorePhase::Mailboxes => {
            let shards = joined(status.waiting_shards.iter().map(u32::to_string));
            format!("restoring {backup}: writing the mailboxes (shards that do not serve yet: {shards})")
        }
        RestorePhase::Messages => format!(
            "restoring {backup}: all shards serve (copies of messages that have arrived: {} of {messages})",
            messages.saturating_sub(*missing_messages)
        ),
    }
}

fn print(context: &Context, status: &wire::ClusterRestore) -> Result<(), CliError> {
    if context.output.is_json() {
        return print_json(status);
    }
    context.output.line(&summary(status))?;
    if !status.nodes.is_empty() {
        context.output.list(&status.nodes, &NODES)?;
    }
    let silent = status.silent_nodes.iter().map(|node| format!("node {node} does not respond"));
    let problems = status.nodes.iter().flat_map(|node| &node.problems);
    let mut lines =
        Vec::from_iter(silent.chain(problems.map(|one| format!("{}: {}", one.object, one.reason))));
    if status.awaiting_accounts > 0 {
        lines.push(format!("accounts that await their data: {}", status.awaiting_accounts));
    }
    context.output.lines(&lines)
}

pub(crate) fn progress(context: &Context, waits: bool) -> Result<(), CliError> {
    let mut client = context.client()?;
    let mut printed: Option<Instant> = None;
    let mut unhindered = Instant::now();
    loop {
        let status = client.call(&op::GetClusterRestore {})?;
        let obstacles = status.obstacles();
        if obstacles.is_empty() {
            unhindered = Instant::now();
        }
        if !waits || status.phase == RestorePhase::None || unhindered.elapsed() >= OBSTACLE_TIME {
            print(context, &status)?;
            if obstacles.is_empty() {
                return Ok(());
            }
            return Err(CliError::Refused {
                code: "restore-stalled".to_owned(),
                message: obstacles.join("; "),
            });
        }
        if printed.is_none_or(|at| at.elapsed() >= PRINT_INTERVAL) {
            context.output.lines(&[summary(&status)])?;
            printed = Some(Instant::now());
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

pub(crate) fn amend(context: &Context, amendment: &wire::RestoreAmendment) -> Result<(), CliError> {
    print(context, &context.client()?.send(&op::AmendClusterRestore {}, amendment)?)
}
