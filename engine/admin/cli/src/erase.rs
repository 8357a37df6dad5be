//! `estafette erase`: erases an account or a customer, and reports what remains.

use crate::client::Client;
use crate::confirm::confirm;
use crate::lists::ListOptions;
use crate::output::{Column, joined, optional, timestamp};
use crate::{CliError, Context};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use serde::Serialize;
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Debug, Subcommand)]
pub enum EraseCommand {
    /// Erase an account, given by its username or an address, even if it is deleted or purged
    Account(Subject),
    /// Erase a customer with all its domains and accounts, even if they are deleted or purged
    Customer(Subject),
    /// List the erasures
    ///
    /// The sort key is requested.
    List(ListOptions),
    /// Show the progress of an erasure, and the backups that still hold its data
    Status {
        /// The ID of the erasure, such as account-17
        id: String,
    },
}

#[derive(Args, Debug)]
pub struct Subject {
    /// The name
    name: String,
    /// Repeat the name to confirm
    #[arg(long, value_name = "NAME")]
    confirm: Option<String>,
    /// Choose among several that have had the name
    #[arg(long)]
    id: Option<String>,
    /// Return as soon as the erasure has begun
    #[arg(long)]
    no_wait: bool,
}

#[derive(Serialize)]
struct Report {
    #[serde(flatten)]
    erasure: wire::Erasure,
    #[serde(flatten)]
    remains: Option<wire::ErasureRemains>,
}

const COLUMNS: [Column<wire::Erasure>; 5] = [
    ("ID", |v| v.id.clone()),
    ("ACCOUNTS", |v| v.accounts.to_string()),
    ("REQUESTED", |v| timestamp(v.requested_ms)),
    ("FINISHED", |v| optional(v.finished_ms.map(timestamp))),
    ("PENDING NODES", |v| joined(&v.pending_nodes)),
];

impl EraseCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        let is_account = matches!(self, EraseCommand::Account(_));
        let Subject { name, confirm: given, id, no_wait } = match self {
            EraseCommand::Account(subject) | EraseCommand::Customer(subject) => subject,
            EraseCommand::List(options) => {
                return context
                    .output
                    .list(&client.list(&op::ListErasures {}, options.query(None))?, &COLUMNS);
            }
            EraseCommand::Status { id } => {
                let erasure = client.call(&op::ShowErasure { id })?;
                return report(context, &mut client, erasure);
            }
        };
        confirm(&name, &format!("all data of {name}, and no backup will restore it"), given)?;
        let account = is_account.then(|| name.clone());
        let customer = (!is_account).then(|| name.clone());
        let body = wire::NewErasure { account, customer, confirm: name, id };
        let mut erasure = client.send(&op::BeginErasure {}, &body)?;
        let begun = format!("erasure {} has begun, and continues without this command", erasure.id);
        if no_wait {
            return context.output.done(&erasure, &begun);
        }
        context.output.line(&begun)?;
        while erasure.problems.is_empty() && erasure.pending_nodes != erasure.unreachable_nodes {
            std::thread::sleep(POLL_INTERVAL);
            erasure = client.call(&op::ShowErasure { id: erasure.id })?;
        }
        report(context, &mut client, erasure)
    }
}

/// Prints the state of the nodes and the backups. Fails unless all nodes are done.
fn report(context: &Context, client: &mut Client, erasure: wire::Erasure) -> Result<(), CliError> {
    let id = erasure.id.clone();
    let is_finished = erasure.finished_ms.is_some();
    let remains = client.call(&op::ShowErasureRemains { id: id.clone() });
    let sentence = match erasure.finished_ms {
        Some(time_ms) => format!("{id} is erased on all nodes since {}", timestamp(time_ms)),
        None => format!("data of {id} remains on these nodes: {}", joined(&erasure.pending_nodes)),
    };
    let mut lines = erasure.problems.clone();
    lines.extend(
        erasure.unreachable_nodes.iter().map(|node| format!("node {node} will erase it when it returns")),
    );
    lines.extend(remains.iter().flat_map(describe));
    context.output.done(&Report { erasure, remains: remains.as_ref().ok().cloned() }, &sentence)?;
    context.output.lines(&lines)?;
    remains?;
    let message = format!("the erasure is not finished; see `estafette erase status {id}`");
    if is_finished { Ok(()) } else { Err(CliError::Refused { code: "incomplete".to_owned(), message }) }
}

fn describe(remains: &wire::ErasureRemains) -> Vec<String> {
    let mut lines = vec![match &remains.repository {
        None => "no reachable node has a backup repository in its settings".to_owned(),
        Some(name) if !remains.backups.is_empty() => format!("data remains in these backups of {name}:"),
        Some(name) if remains.holds_data => format!("data may remain in {name} until the next prune"),
        Some(name) => format!("no data remains in {name}"),
    }];
    for backup in &remains.backups {
        let until = backup.expires_ms.map_or_else(|| "you prune it".to_owned(), timestamp);
        lines.push(format!("  {}, until {until}", backup.id));
    }
    lines.push("not covered: other repositories, exported files and the log output of the nodes".to_owned());
    lines
}
