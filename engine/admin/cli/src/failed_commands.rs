//! `estafette cluster failed-commands`: shows and resolves the commands that a Raft group cannot apply.

use crate::client::Client;
use crate::output::{Column, joined};
use crate::{CliError, Context};
use clap::Subcommand;
use estafette_api_types as wire;
use estafette_api_types::operations as op;

/// The subcommands of `estafette cluster failed-commands`.
#[derive(Debug, Subcommand)]
pub enum FailedCommands {
    /// List the commands at which a replica is stalled, and those that were set aside
    List,
    /// Set a command aside without waiting for the replicas that are down
    SetAside {
        /// The ID of the command, such as shard-1:120.0
        id: String,
    },
    /// Submit a command that was set aside once more; it stays in the list
    Retry {
        /// The ID of the command
        id: String,
    },
    /// Delete a command that was set aside, with its messages
    Discard {
        /// The ID of the command
        id: String,
        /// The ID again, to confirm without a prompt
        #[arg(long, value_name = "ID")]
        confirm: Option<String>,
    },
}

const COLUMNS: [Column<wire::FailedCommand>; 6] = [
    ("FAILED COMMAND", |v| v.id.clone()),
    ("STATE", |v| v.state.as_str().to_owned()),
    ("NODES", |v| joined(&v.nodes)),
    ("KIND", |v| v.kind.clone()),
    ("ACCOUNTS", |v| joined(&v.usernames)),
    ("CAUSE", |v| v.cause.clone()),
];

/// Adds the failed commands, if there are any, to the text of a status.
pub(crate) fn append(context: &Context, commands: &[wire::FailedCommand]) -> Result<(), CliError> {
    if commands.is_empty() {
        return Ok(());
    }
    context.output.line("")?;
    context.output.list(commands, &COLUMNS)?;
    context.output.line("See `estafette cluster failed-commands --help`.")
}

impl FailedCommands {
    pub(crate) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let (response, sentence) = match self {
            FailedCommands::List => {
                let status = client.call(&op::ShowCluster {})?;
                return context.output.list(&status.failed_commands, &COLUMNS);
            }
            FailedCommands::SetAside { id } => {
                let sentence = format!("command {id} set aside");
                (client.call(&op::SetAsideFailedCommand { id })?, sentence)
            }
            FailedCommands::Retry { id } => {
                let sentence =
                    format!("command {id} submitted again; check its effect before you discard it");
                (client.call(&op::RetryFailedCommand { id })?, sentence)
            }
            FailedCommands::Discard { id, confirm } => {
                crate::confirm::confirm(&id, "the command and the messages that it carries", confirm)?;
                let sentence = format!("command {id} discarded");
                (client.call(&op::DiscardFailedCommand { id })?, sentence)
            }
        };
        context.output.done(&response, &sentence)
    }
}
