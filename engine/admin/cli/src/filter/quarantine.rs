//! `estafette filter quarantine`: lists, shows, releases and deletes quarantined messages.

use crate::client::{escape, with_query};
use crate::output::{Column, bytes, joined, optional, timestamp};
use crate::{CliError, Context};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use hyper::Method;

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

impl MessageName {
    fn path(&self) -> String {
        format!("/accounts/{}/quarantine/{}", escape(&self.account), self.id)
    }
}

impl QuarantineCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let (mut client, output) = (context.client()?, context.output);
        match self {
            QuarantineCommand::List { account, domain, search, reverse } => {
                let path = match domain {
                    Some(domain) => format!("/domains/{}/quarantine", escape(&domain)),
                    None => format!("/accounts/{}/quarantine", escape(&account.unwrap_or_default())),
                };
                let order = reverse.then_some(wire::Order::Asc);
                let query =
                    wire::ListQuery { search: search.unwrap_or_default(), order, ..Default::default() };
                output.list(&client.list(&path, query)?, &COLUMNS)
            }
            QuarantineCommand::Count { domain } => {
                let path = format!("/domains/{}/quarantine/accounts", escape(&domain));
                output.list(&client.list(&path, wire::ListQuery::default())?, &COUNTS)
            }
            QuarantineCommand::Show(message) => {
                let preview: wire::QuarantinePreview = client.get(&message.path())?;
                output.fields(&preview, &PREVIEW)?;
                [""].into_iter().chain(preview.text.lines()).try_for_each(|line| output.line(line))
            }
            QuarantineCommand::Release { message, allow } => {
                let path = with_query(&format!("{}/release", message.path()), &wire::ReleaseQuery { allow })?;
                let response: wire::ListedSender = client.call(Method::POST, &path)?;
                let listed = response.sender.as_ref().map(|sender| format!(", and {sender} allowlisted"));
                output
                    .done(&response, &format!("message released to the inbox{}", listed.unwrap_or_default()))
            }
            QuarantineCommand::Block(message) => {
                let path = format!("{}/block", message.path());
                let response: wire::ListedSender = client.call(Method::POST, &path)?;
                output.done(&response, &format!("{} denylisted", optional(response.sender.as_ref())))
            }
            QuarantineCommand::Delete(message) => {
                let response: wire::Empty = client.delete(&message.path())?;
                output.done(&response, "message deleted")
            }
        }
    }
}
