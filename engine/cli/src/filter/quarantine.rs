//! `estafette filter quarantine`: lists and releases quarantined messages.

use crate::client::escape;
use crate::output::{Column, bytes, optional, timestamp};
use crate::{CliError, Context};
use clap::Subcommand;
use estafette_api_types as wire;
use hyper::Method;

#[derive(Debug, Subcommand)]
pub enum QuarantineCommand {
    /// List the quarantined messages of an account
    List {
        /// Username or address
        account: String,
    },
    /// Move a message to the inbox, and train the classifier with it as ham
    Release {
        /// Username or address
        account: String,
        /// The ID of the message in the list
        id: u32,
    },
}

const COLUMNS: [Column<wire::QuarantinedMessage>; 5] = [
    ("ID", |v| v.id.to_string()),
    ("RECEIVED (UTC)", |v| timestamp(v.time_ms)),
    ("FROM", |v| optional(v.from.as_ref())),
    ("SUBJECT", |v| optional(v.subject.as_ref())),
    ("SIZE", |v| bytes(v.size)),
];

impl QuarantineCommand {
    pub(super) async fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client().await?;
        match self {
            QuarantineCommand::List { account } => {
                let page: wire::Page<wire::QuarantinedMessage> =
                    client.get(&format!("/accounts/{}/quarantine", escape(&account))).await?;
                context.output.list(&page.items, &COLUMNS)
            }
            QuarantineCommand::Release { account, id } => {
                let path = format!("/accounts/{}/quarantine/{id}/release", escape(&account));
                let response: wire::Empty = client.call(Method::POST, &path).await?;
                context.output.done(&response, "message released to the inbox")
            }
        }
    }
}
