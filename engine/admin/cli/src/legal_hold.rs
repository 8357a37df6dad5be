//! `estafette legal-hold`: places and lifts legal holds, and searches and exports the mail that they keep.

use crate::export::ExportArguments;
use crate::output::{Column, bytes, optional, timestamp, yes_no};
use crate::trace::time_ms;
use crate::{CliError, Context, confirm};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;

#[derive(Debug, Subcommand)]
pub enum LegalHoldCommand {
    /// List the accounts under legal hold
    List {
        /// Only the accounts of this domain
        #[arg(long)]
        domain: Option<String>,
    },
    /// Show the legal hold of an account
    Show {
        /// Username or address
        account: String,
    },
    /// Keep everything in an account, also what its owner deletes
    Place {
        /// Username or address
        account: String,
        /// The matter that the legal hold serves
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    /// End a legal hold; what only it has kept is erased after `storage.history_retention`
    Lift {
        /// Username or address
        account: String,
        /// Skip the prompt
        #[arg(long)]
        yes: bool,
    },
    /// Search the present and the deleted mail of an account under legal hold
    Search(Search),
    /// Write the present and the deleted data of an account under legal hold as a tar archive
    Export(ExportArguments),
}

#[derive(Debug, Args)]
pub struct Search {
    /// Username or address
    account: String,
    /// Words and quoted phrases that all occur in the addresses, the subject, the text or the files
    text: Option<String>,
    /// Only deleted messages
    #[arg(long)]
    deleted: bool,
    /// Only mail received from this time on: an age such as 2h, or a UTC time such as "2027-01-31 09:00"
    #[arg(long, value_name = "TIME", value_parser = time_ms)]
    since: Option<u64>,
    /// Only mail received before this time
    #[arg(long, value_name = "TIME", value_parser = time_ms)]
    until: Option<u64>,
}

const HOLDS: [Column<wire::LegalHold>; 6] = [
    ("ACCOUNT", |v| v.address.clone()),
    ("SINCE", |v| timestamp(v.since_ms)),
    ("BY", |v| v.placed_by.clone()),
    ("IN EFFECT", |v| yes_no(v.in_effect)),
    ("DELETED", |v| bytes(v.deleted_bytes)),
    ("REASON", |v| v.reason.clone()),
];

const FIELDS: [Column<wire::LegalHold>; 7] = [
    ("account", |v| v.address.clone()),
    ("reason", |v| v.reason.clone()),
    ("since", |v| timestamp(v.since_ms)),
    ("placed by", |v| v.placed_by.clone()),
    ("only an operator can lift it", |v| yes_no(v.by_operator)),
    ("in effect", |v| yes_no(v.in_effect)),
    ("deleted data", |v| bytes(v.deleted_bytes)),
];

const MESSAGES: [Column<wire::LegalHoldMessage>; 7] = [
    ("ID", |v| v.id.to_string()),
    ("MAILBOX", |v| optional(v.mailbox.as_ref())),
    ("RECEIVED", |v| timestamp(v.time_ms)),
    ("DELETED", |v| optional(v.deleted_ms.map(timestamp))),
    ("SIZE", |v| bytes(v.size)),
    ("FROM", |v| optional(v.from.as_ref())),
    ("SUBJECT", |v| if v.unreadable { "(unreadable)".to_owned() } else { optional(v.subject.as_ref()) }),
];

impl LegalHoldCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let output = context.output;
        match self {
            LegalHoldCommand::List { domain } => {
                let query = wire::ListQuery { domain, ..wire::ListQuery::default() };
                output.list(&context.client()?.list(&op::ListLegalHolds {}, query)?, &HOLDS)
            }
            LegalHoldCommand::Show { account } => {
                output.fields(&context.client()?.call(&op::ShowLegalHold { account })?, &FIELDS)
            }
            LegalHoldCommand::Place { account, reason } => {
                let hold = context
                    .client()?
                    .send(&op::PlaceLegalHold { account }, &wire::NewLegalHold { reason })?;
                output.done(&hold, &format!("{} is under legal hold", hold.address))
            }
            LegalHoldCommand::Lift { account, yes } => {
                if !yes {
                    confirm::ask(&format!(
                        "the deleted mail that the legal hold of {account} keeps would expire"
                    ))?;
                }
                let hold = context.client()?.call(&op::LiftLegalHold { account })?;
                output.done(&hold, &format!("the legal hold of {} is lifted", hold.address))
            }
            LegalHoldCommand::Search(search) => search.run(context),
            LegalHoldCommand::Export(export) => {
                export.write(context, |account| op::ExportLegalHold { account })
            }
        }
    }
}

impl Search {
    fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        let operation = op::SearchLegalHold { account: self.account };
        let mut query = wire::LegalHoldQuery {
            search: self.text.unwrap_or_default(),
            deleted: self.deleted,
            from_ms: self.since,
            before_ms: self.until,
            after: None,
            limit: None,
        };
        let mut pages = context.output.pages(&MESSAGES);
        let mut unreadable = 0;
        loop {
            let page = client.query(&operation, &query)?;
            unreadable += page.items.iter().filter(|message| message.unreadable).count();
            pages.print(&page.items)?;
            query.after = page.next;
            if query.after.is_none() {
                break;
            }
        }
        pages.finish()?;
        if unreadable == 0 {
            return Ok(());
        }
        let message = format!("{unreadable} of the listed messages cannot be read, and may not match");
        Err(CliError::Refused { code: "damaged".to_owned(), message })
    }
}
