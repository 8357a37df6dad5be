//! `estafette queue`: manages the delivery queue.

use crate::client::{PAGE, escape, with_query};
use crate::output::{Column, bytes, optional, timestamp};
use crate::{CliError, Context};
use clap::Subcommand;
use estafette_api_types as wire;
use hyper::Method;

#[derive(Debug, Subcommand)]
pub enum QueueCommand {
    /// List the queued messages
    List {
        /// List only messages whose sender or recipients contain this text
        #[arg(long, default_value = "")]
        search: String,
    },
    /// Show a queued message with the last reply for each recipient
    Show {
        /// The ID of the queue entry
        id: String,
    },
    /// Attempt delivery now
    Retry {
        /// The ID of the queue entry
        id: String,
    },
    /// Remove a message from the queue
    Cancel {
        /// The ID of the queue entry
        id: String,
        /// Send a DSN (bounce) to the sender
        #[arg(long)]
        bounce: bool,
    },
}

const COLUMNS: [Column<wire::QueueEntry>; 7] = [
    ("ID", |v| v.id.clone()),
    ("SENDER", |v| if v.sender.is_empty() { "<>".to_owned() } else { v.sender.clone() }),
    ("RECIPIENTS", recipients),
    ("SIZE", |v| bytes(v.size)),
    ("QUEUED (UTC)", |v| timestamp(v.created_ms)),
    ("ATTEMPTS", |v| v.attempts.to_string()),
    ("NEXT (UTC)", next_attempt),
];

const RECIPIENTS: [Column<wire::QueueRecipient>; 4] = [
    ("RECIPIENT", |v| v.address.clone()),
    ("STATE", |v| v.state.clone()),
    ("LAST ATTEMPT (UTC)", |v| optional(v.last_attempt_ms.map(timestamp))),
    ("REPLY", |v| optional(v.last_reply.as_ref())),
];

fn next_attempt(entry: &wire::QueueEntry) -> String {
    let time = timestamp(entry.next_ms);
    if time.is_empty() { "now".to_owned() } else { time }
}

fn recipients(entry: &wire::QueueEntry) -> String {
    match entry.recipients.as_slice() {
        [] => String::new(),
        [only] => only.address.clone(),
        [first, rest @ ..] => format!("{} and {} more", first.address, rest.len()),
    }
}

impl QueueCommand {
    pub(super) async fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client().await?;
        let path = |id: &str| format!("/queue/{}", escape(id));
        match self {
            QueueCommand::List { search } => {
                let mut query = wire::QueueQuery { search, after: None, limit: Some(PAGE) };
                let mut items = Vec::new();
                loop {
                    let page: wire::QueuePage = client.get(&with_query("/queue", &query)?).await?;
                    query.after = page.items.last().map(|last| last.id.clone());
                    items.extend(page.items);
                    if !page.more || query.after.is_none() {
                        return context.output.list(&items, &COLUMNS);
                    }
                }
            }
            QueueCommand::Show { id } => {
                let entry: wire::QueueEntry = client.get(&path(&id)).await?;
                context.output.fields(&entry, &COLUMNS)?;
                if context.output.is_json() {
                    return Ok(());
                }
                context.output.line("")?;
                context.output.list(&entry.recipients, &RECIPIENTS)
            }
            QueueCommand::Retry { id } => {
                let response: wire::Empty =
                    client.call(Method::POST, &format!("{}/retry", path(&id))).await?;
                context.output.done(&response, &format!("{id} is scheduled for immediate delivery"))
            }
            QueueCommand::Cancel { id, bounce } => {
                let response: wire::Empty =
                    client.delete(&with_query(&path(&id), &wire::CancelQuery { bounce })?).await?;
                context.output.done(&response, &format!("{id} was removed from the queue"))
            }
        }
    }
}
