//! `estafette filter quarantine`: lists, shows, releases and deletes quarantined messages.

use crate::output::{Column, bytes, joined, optional, timestamp};
use crate::{CliError, Context};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;

#[derive(Debug, Subcommand)]
pub enum QuarantineCommand {
    /// List the quarantined messages of an account or a domain, newest first
    List {
        /// Username or address
        #[arg(required_unless_present = "domain")]
        account: Option<String>,
        /// List the messages of all accounts of this domain instead
        #[arg(long, conflicts_with = "account")]
        domain: Option<String>,
        /// List only messages whose sender, recipient or subject contains this text
        #[arg(long, value_name = "TEXT")]
        search: Option<String>,
        /// List the oldest messages first
        #[arg(long)]
        reverse: bool,
    },
    /// Count the quarantined messages of each account of a domain
    Count {
        /// Domain name
        domain: String,
    },
    /// Show the text of a message
    Show(MessageName),
    /// Move a message to the inbox, and train the classifier with it as ham
    Release {
        #[command(flatten)]
        message: MessageName,
        /// Also put the sender on the account's allowlist
        #[arg(long)]
        allow: bool,
    },
    /// Put the sender of a message on the account's denylist
    Block(MessageName),
    /// Delete a message for good
    Delete(MessageName),
}

#[derive(Args, Debug)]
pub struct MessageName {
    /// Username or address
    account: String,
    /// The ID of the message in the list
    id: u32,
}

const COLUMNS: [Column<wire::QuarantinedMessage>; 8] = [
    ("ID", |v| v.id.to_string()),
    ("RECEIVED (UTC)", |v| timestamp(v.time_ms)),
    ("TO", |v| v.address.clone()),
    ("FROM", |v| optional(v.from.as_ref())),
    ("SUBJECT", |v| optional(v.subject.as_ref())),
    ("SIZE", |v| bytes(v.size)),
    ("REASON", |v| v.reason.as_str().to_owned()),
    ("EXPIRES (UTC)", |v| timestamp(v.expires_ms)),
];

const COUNTS: [Column<wire::QuarantineCount>; 4] = [
    ("ADDRESS", |v| v.address.clone()),
    ("MESSAGES", |v| v.messages.to_string()),
    ("SIZE", |v| bytes(v.bytes)),
    ("NEWEST (UTC)", |v| timestamp(v.newest_ms)),
];

const PREVIEW: [Column<wire::QuarantinePreview>; 8] = [
    ("from", |v| optional(v.message.from.as_ref())),
    ("to", |v| optional(v.to.as_ref())),
    ("subject", |v| optional(v.message.subject.as_ref())),
    ("reason", |v| v.message.reason.as_str().to_owned()),
    ("stages", |v| joined(&v.message.checks)),
    ("queue ID", |v| optional(v.message.queue_id.as_ref())),
    ("attachments", |v| joined(&v.attachments)),
    ("links to", |v| joined(&v.link_hosts)),
];

impl QuarantineCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        let output = context.output;
        match self {
            QuarantineCommand::List { account, domain, search, reverse } => {
                let order = reverse.then_some(wire::Order::Asc);
                let query =
                    wire::QuarantineQuery { search: search.unwrap_or_default(), order, ..Default::default() };
                let all = match domain {
                    Some(domain) => client.list(&op::ListDomainQuarantine { domain }, query)?,
                    None => {
                        let account = account.unwrap_or_default();
                        client.list(&op::ListQuarantinedMessages { account }, query)?
                    }
                };
                output.list(&all, &COLUMNS)
            }
            QuarantineCommand::Count { domain } => {
                let query = wire::QuarantineCountQuery::default();
                output.list(&client.list(&op::CountDomainQuarantine { domain }, query)?, &COUNTS)
            }
            QuarantineCommand::Show(MessageName { account, id }) => {
                let preview = client.call(&op::PreviewQuarantinedMessage { account, id })?;
                output.fields(&preview, &PREVIEW)?;
                [""].into_iter().chain(preview.text.lines()).try_for_each(|line| output.line(line))
            }
            QuarantineCommand::Release { message: MessageName { account, id }, allow } => {
                let query = wire::ReleaseQuery { allow };
                let response = client.query(&op::ReleaseQuarantinedMessage { account, id }, &query)?;
                let listed = response.sender.as_ref().map(|sender| format!(", and {sender} allowlisted"));
                output
                    .done(&response, &format!("message released to the inbox{}", listed.unwrap_or_default()))
            }
            QuarantineCommand::Block(MessageName { account, id }) => {
                let response = client.call(&op::BlockQuarantinedSender { account, id })?;
                output.done(&response, &format!("{} denylisted", optional(response.sender.as_ref())))
            }
            QuarantineCommand::Delete(MessageName { account, id }) => {
                let response = client.call(&op::DeleteQuarantinedMessage { account, id })?;
                output.done(&response, "message deleted")
            }
        }
    }
}
