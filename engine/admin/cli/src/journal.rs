//! `estafette journal`: sends a copy of all mail of a domain to an archive.

use crate::output::{Column, bytes, optional, timestamp, yes_no};
use crate::queue::require_all_shards;
use crate::{CliError, Context};
use clap::Subcommand;
use estafette_api_types as wire;
use estafette_api_types::operations as op;

#[derive(Debug, Subcommand)]
pub enum JournalCommand {
    /// Show the archive of a domain, and the reports that wait for it
    Show {
        /// The domain
        domain: String,
    },
    /// Start the journal of a domain, or give it another archive, to which the waiting reports then go
    Set {
        /// The domain
        domain: String,
        /// A mailbox of the same customer, or an address on another server
        archive: String,
    },
    /// End the journal of a domain; the waiting reports still go to its archive
    End {
        /// The domain
        domain: String,
    },
    /// Attempt the delivery of the waiting reports at once
    Retry {
        /// The domain
        domain: String,
    },
    /// Delete the waiting reports, which then never reach the archive
    Discard {
        /// The domain
        domain: String,
        /// Delete only those whose last attempt has failed with a permanent error
        #[arg(long)]
        refused: bool,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
}

const FIELDS: [Column<wire::Journal>; 9] = [
    ("archive", |v| v.archive.clone().unwrap_or_else(|| "none".to_owned())),
    ("scope", |v| optional(v.scope)),
    ("accounts left out", |v| v.accounts_left_out.to_string()),
    ("waiting reports", |v| v.waiting.reports.to_string()),
    ("waiting size", |v| bytes(v.waiting.bytes)),
    ("delayed reports", |v| v.waiting.delayed.to_string()),
    ("last reply", |v| optional(v.waiting.last_reply.as_ref())),
    ("last failure", |v| optional(v.waiting.last_attempt_ms.map(timestamp))),
    ("defers mail", |v| yes_no(v.is_full)),
];

fn report(context: &Context, result: wire::JournalReportsChanged, what: &str) -> Result<(), CliError> {
    context.output.done(&result, &format!("reports {what}: {}", result.changed))?;
    require_all_shards(result.missing_shards)
}

impl JournalCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        let journal = match self {
            JournalCommand::Show { domain } => client.call(&op::ShowJournal { domain })?,
            JournalCommand::Set { domain, archive } => {
                client.send(&op::SetJournal { domain }, &wire::NewJournal { archive, code: None })?
            }
            JournalCommand::End { domain } => client.call(&op::EndJournal { domain })?,
            JournalCommand::Retry { domain } => {
                let result = client.call(&op::RetryJournalReports { domain })?;
                return report(context, result, "scheduled for immediate delivery");
            }
            JournalCommand::Discard { domain, refused, yes } => {
                if !yes {
                    let which = if refused { "refused" } else { "waiting" };
                    crate::confirm::ask(&format!("the {which} reports of {domain} never reach the archive"))?;
                }
                let query = wire::JournalDiscardQuery { refused };
                let result = client.query(&op::DiscardJournalReports { domain }, &query)?;
                return report(context, result, "discarded");
            }
        };
        context.output.fields(&journal, &FIELDS)?;
        require_all_shards(journal.missing_shards)
    }
}
