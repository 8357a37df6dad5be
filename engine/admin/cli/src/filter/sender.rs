//! `estafette filter sender`: lists and undoes a user's decisions on senders.

use crate::output::{Column, timestamp};
use crate::{CliError, Context};
use clap::Subcommand;
use estafette_api_types as wire;
use estafette_api_types::operations as op;

#[derive(Debug, Subcommand)]
pub enum SenderCommand {
    /// List the senders whose mail goes to Junk or to the inbox because the user has moved it, latest first
    List {
        /// Username or address
        account: String,
    },
    /// Filter the mail of a sender like any other again
    Undo {
        /// Username or address
        account: String,
        /// The sender, as it is listed
        sender: String,
    },
}

const COLUMNS: [Column<wire::SenderDecision>; 4] = [
    ("SENDER", |v| v.sender.clone()),
    ("GOES TO", |v| v.decision.as_str().to_owned()),
    ("MOVED (UTC)", |v| timestamp(v.time_ms)),
    ("KNOWN SINCE (UTC)", |v| timestamp(v.first_ms)),
];

impl SenderCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        match self {
            SenderCommand::List { account } => {
                let all = client.list(&op::ListSenderDecisions { account }, wire::ListQuery::default())?;
                context.output.list(&all, &COLUMNS)
            }
            SenderCommand::Undo { account, sender } => {
                let done = format!("the decision on {sender} was undone");
                context.output.done(&client.call(&op::UndoSenderDecision { account, sender })?, &done)
            }
        }
    }
}
