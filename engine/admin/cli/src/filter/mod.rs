//! The subcommands of `estafette filter` that use a running server.

mod explain;
mod policy;
mod quarantine;
mod sender;
mod status;

pub use explain::ExplainArguments;
pub(crate) use explain::{print_advice, print_stage};

use crate::{CliError, Context};
use clap::Subcommand;
use estafette_api_types::operations as op;

/// The subcommands of `estafette filter` that need a running server.
#[derive(Debug, Subcommand)]
pub enum FilterCommand {
    /// Show or change the filter policy of a domain, an account or the whole server
    Policy(Box<policy::PolicyArguments>),
    /// Show the state of signed updates and of the DNS blocklists on each node
    Status,
    /// Manage quarantined messages
    #[command(subcommand)]
    Quarantine(quarantine::QuarantineCommand),
    /// List or undo what a user has decided by moving mail into or out of Junk
    #[command(subcommand)]
    Sender(sender::SenderCommand),
    /// Delete the training data of an account, and its history of senders
    Reset {
        /// Username or address
        #[arg(required_unless_present = "cluster")]
        account: Option<String>,
        /// Delete the training data of the shared Bayes classifier instead
        #[arg(long, conflicts_with = "account")]
        cluster: bool,
    },
}

impl FilterCommand {
    /// Runs the command.
    ///
    /// # Errors
    /// Fails if an argument is invalid, or if the server is unreachable or rejects the request.
    pub fn run(self, context: &Context) -> Result<(), CliError> {
        match self {
            FilterCommand::Policy(arguments) => arguments.run(context),
            FilterCommand::Status => status::run(context),
            FilterCommand::Quarantine(command) => command.run(context),
            FilterCommand::Sender(command) => command.run(context),
            FilterCommand::Reset { account, .. } => reset(context, account),
        }
    }
}

fn reset(context: &Context, account: Option<String>) -> Result<(), CliError> {
    let mut client = context.client()?;
    let (response, what) = match account {
        Some(account) => (client.call(&op::ResetAccountTraining { account: account.clone() })?, account),
        None => (client.call(&op::ResetClusterTraining {})?, "the shared Bayes classifier".to_owned()),
    };
    context.output.done(&response, &format!("the training data of {what} was deleted"))
}
