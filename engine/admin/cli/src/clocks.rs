//! `estafette cluster time`: shows the clocks, confirms one, and repairs the time of a Raft group.

use crate::client::Client;
use crate::output::{Column, joined, optional, print_json, timestamp};
use crate::{CliError, Context};
use clap::Subcommand;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use std::collections::BTreeMap;
use std::time::Duration;

/// The subcommands of `estafette cluster time`.
#[derive(Debug, Subcommand)]
pub enum TimeCommand {
    /// Show the clock of each node, and the Raft groups whose time has run ahead
    Show,
    /// Confirm that this node's clock is right after a jump, so that purges and expiry resume
    Confirm,
    /// Set the time of a Raft group that has run ahead back to the present
    Repair {
        /// The name of the group, such as shard-1
        group: String,
    },
}

const COLUMNS: [Column<wire::NodeClock>; 5] = [
    ("NODE", |v| v.node.to_string()),
    ("TIME (UTC)", |v| timestamp(v.time_ms)),
    ("STATE", |v| v.state.as_str().to_owned()),
    ("OFFSET", |v| optional((v.offset_ms != 0).then(|| offset(v.offset_ms)))),
    ("BELIEVED IN", |v| optional(v.remaining_ms.map(minutes))),
];

/// A length of time in hours and minutes, or in days and hours.
fn minutes(length_ms: u64) -> String {
    let length = Duration::from_millis(length_ms.saturating_add(30_000));
    let minutes = length.as_secs() / 60;
    match minutes / (24 * 60) {
        0 => format!("{}h {}m", minutes / 60, minutes % 60),
        days => format!("{days}d {}h", minutes / 60 % 24),
    }
}

fn offset(offset_ms: i64) -> String {
    let direction = if offset_ms < 0 { "behind" } else { "ahead" };
    format!("{} {direction}", minutes(offset_ms.unsigned_abs()))
}

impl TimeCommand {
    pub(crate) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        match self {
            TimeCommand::Show => show(context, &client.call(&op::ShowClusterTime {})?),
            TimeCommand::Confirm => {
                let clock = client.call(&op::ConfirmTime {})?;
                let sentence =
                    format!("time of node {} confirmed: {} UTC", clock.node, timestamp(clock.time_ms));
                context.output.done(&clock, &sentence)
            }
            TimeCommand::Repair { group } => {
                let sentence = format!("time of {group} repaired");
                context.output.done(&client.call(&op::RepairGroupTime { group })?, &sentence)
            }
        }
    }
}

fn show(context: &Context, time: &wire::ClusterTime) -> Result<(), CliError> {
    let output = context.output;
    if output.is_json() {
        return print_json(time);
    }
    output.list(&time.nodes, &COLUMNS)?;
    if !time.silent.is_empty() {
        output.line(&format!("No response from nodes: {}", joined(&time.silent)))?;
    }
    let ahead = time.nodes.iter().flat_map(|clock| &clock.groups_ahead);
    let groups: BTreeMap<&str, u64> = ahead.map(|one| (one.group.as_str(), one.time_ms)).collect();
    for (group, time_ms) in groups {
        output.line(&format!(
            "The time of {group} has run ahead to {} UTC. Run `estafette cluster time repair {group}`.",
            timestamp(time_ms)
        ))?;
    }
    Ok(())
}
