//! `estafette cluster`, with the subcommands that run while the node's server does not.

use super::{CommandError, block_on};
use crate::config::Config;
use clap::Subcommand;
use estafette_api_types::NodeRef;
use estafette_cli::{CliError, Context, ownership};
use estafette_controller::JoinToken;
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
pub(super) enum ClusterCommand {
    #[command(flatten)]
    Client(estafette_cli::ClusterCommand),
    /// Join a cluster with an empty data directory; start the server afterwards
    Join {
        /// The token that `cluster init` or `cluster token` printed on a member
        token: String,
        /// The settings file of this node
        #[arg(long)]
        config: Option<PathBuf>,
    },
    /// Continue with this stopped node alone, after most nodes were lost for good
    Recover(super::recover::RecoverArguments),
}

impl ClusterCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CommandError> {
        match self {
            ClusterCommand::Client(command) => Ok(command.run(context, estafette_node::was_removed)?),
            ClusterCommand::Recover(arguments) => arguments.run(context),
            ClusterCommand::Join { token, config } => {
                ownership::preserve(std::slice::from_ref(&context.data), || {
                    block_on(join(context, &token, config))
                })
            }
        }
    }
}

async fn join(context: &Context, token: &str, config: Option<PathBuf>) -> Result<(), CommandError> {
    let config = match &config {
        Some(path) => Config::read(path).map_err(|error| CliError::argument("--config", error))?,
        None => Config::default(),
    };
    let token = JoinToken::parse(token).map_err(|error| CliError::argument("the token", error))?;
    let joined = estafette_controller::join(&context.data, &config.cluster, &config.secrets, &token).await?;
    let node = joined.node;
    let when = if joined.already { "had already joined" } else { "has joined" };
    let sentence = format!("this node {when} the cluster as node {node}; start it with `estafette serve`");
    Ok(context.output.done(&NodeRef { node: node.0 }, &sentence)?)
}
