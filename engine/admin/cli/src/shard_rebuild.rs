//! `estafette cluster rebuild-shard`: says what a rebuild loses, begins it, and waits for its end.

use crate::client::Client;
use crate::output::{joined, optional, print_json, timestamp};
use crate::{CliError, Context};
use clap::Args;
use estafette_api_types::operations as op;
use estafette_api_types::{self as wire, ShardRebuildSource};
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// The arguments of `estafette cluster rebuild-shard`.
#[derive(Args, Debug)]
pub struct RebuildArguments {
    /// The number of the shard
    shard: u32,
    /// Use this backup or `latest`, even if a survivor is newer
    #[arg(long, value_name = "ID")]
    backup: Option<String>,
    /// Use no backup. Without a survivor, all accounts of the shard then await their data
    #[arg(long, conflicts_with = "backup")]
    no_backup: bool,
    /// Only show what would be kept and lost
    #[arg(long)]
    dry_run: bool,
    /// Do not ask for confirmation
    #[arg(long, conflicts_with = "dry_run")]
    yes: bool,
}

impl RebuildArguments {
    pub(crate) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let RebuildArguments { shard, backup, no_backup, dry_run, yes } = self;
        let request =
            wire::NewShardRebuild { shard, backup, no_backup, expected_source: None, dry_run: true };
        let plan = client.send(&op::RebuildShard {}, &request)?;
        context.output.lines(&describe(&plan))?;
        if dry_run {
            return if context.output.is_json() { print_json(&plan) } else { Ok(()) };
        }
        if !yes {
            crate::ask(
                "the replicas on the unreachable nodes are given up, with the changes that only they have",
            )?;
        }
        let plan = client.send(
            &op::RebuildShard {},
            &wire::NewShardRebuild { dry_run: false, expected_source: Some(plan.source), ..request },
        )?;
        let status = wait(client, &plan)?;
        report(context, &plan, &status)
    }
}

fn describe(plan: &wire::ShardRebuildPlan) -> Vec<String> {
    let wire::ShardRebuildPlan { shard, accounts, node, .. } = plan;
    let source = match plan.source {
        ShardRebuildSource::Survivor => format!("from its replica on node {node}"),
        ShardRebuildSource::Backup => {
            format!("on node {node}, from the backup {}", optional(plan.backup.as_ref()))
        }
        ShardRebuildSource::Nothing => format!("on node {node}, WITHOUT ANY DATA"),
    };
    let loss = match plan.state_ms {
        Some(0) => "No change of it is known. All that the lost nodes had may be lost.".to_owned(),
        Some(time_ms) => format!("Mail and changes after {} (UTC) may be lost.", timestamp(time_ms)),
        None => "Its accounts will await a restore, and its queue is lost.".to_owned(),
    };
    let mut lines = vec![format!("Shard {shard} (accounts: {accounts}) is rebuilt {source}."), loss];
    if !plan.lost_nodes.is_empty() {
        let nodes = joined(plan.lost_nodes.iter().map(u64::to_string));
        lines
            .push(format!("These nodes lose their replicas of it. Make sure that they are stopped: {nodes}"));
    }
    lines
}

fn wait(client: &mut Client, plan: &wire::ShardRebuildPlan) -> Result<wire::ShardRebuildStatus, CliError> {
    loop {
        let status = client.call(&op::GetShardRebuild { shard: plan.shard })?;
        let failure = match &status.error {
            _ if status.generation != plan.generation => "another rebuild has replaced this one".to_owned(),
            Some(error) => {
                format!("{error}; the rebuild goes on when that is corrected, or you can begin another one")
            }
            None if status.node.is_none() => return Ok(status),
            None => {
                std::thread::sleep(POLL_INTERVAL);
                continue;
            }
        };
        return Err(CliError::Refused { code: "rebuild-failed".to_owned(), message: failure });
    }
}

fn report(
    context: &Context,
    plan: &wire::ShardRebuildPlan,
    status: &wire::ShardRebuildStatus,
) -> Result<(), CliError> {
    let result = &status.result;
    let sentence = format!(
        "shard {} serves again (accounts: {}, messages: {}); `estafette cluster status` shows its new replicas",
        plan.shard, result.accounts, result.messages
    );
    context.output.done(&serde_json::json!({"plan": plan, "status": status}), &sentence)?;
    crate::backup::print_held(context, result)?;
    let remarks = result.problems.iter().chain(&result.left_out);
    let remarks = remarks.map(|one| format!("{}: {}", one.object, one.reason));
    let awaiting = status.awaiting_data.iter().map(|name| format!("{name}: awaits its data"));
    context.output.lines(&remarks.chain(awaiting).collect::<Vec<_>>())?;
    if status.awaiting_count == 0 && result.problem_count == 0 {
        return Ok(());
    }
    let message = "the shard is rebuilt, but data is missing; use `estafette backup restore` or \
                   `estafette cluster abandon-data`";
    Err(CliError::Refused { code: "data-missing".to_owned(), message: message.to_owned() })
}
