//! `estafette ticket`: reads and answers support tickets.

use crate::output::{Column, optional, timestamp, yes_no};
use crate::{CliError, Context};
use clap::{Args, Subcommand};
use estafette_api_types::operations as op;
use estafette_api_types::{self as wire, TicketAction};

#[derive(Debug, Subcommand)]
pub enum TicketCommand {
    /// List the tickets that were passed to the provider, or those of a domain or an account
    List {
        /// The domain
        #[arg(long, conflicts_with = "account")]
        domain: Option<String>,
        /// The username or an address of the account
        #[arg(long)]
        account: Option<String>,
        /// List only tickets whose number, subject or account contains this text
        #[arg(long, default_value = "")]
        search: String,
    },
    /// Show a ticket with its comments
    Show {
        /// The number of the ticket
        number: u64,
    },
    /// Open a ticket on behalf of an account
    Open {
        /// The username or an address of the account
        account: String,
        /// The subject
        subject: String,
        /// The description of the problem
        text: String,
        /// The category
        #[arg(long, default_value = "other", value_parser = wire::TICKET_CATEGORIES)]
        category: String,
    },
    /// Add a comment
    Reply(Reply),
    /// Close a ticket
    Close(Reply),
    /// Open a closed ticket again
    Reopen(Reply),
    /// Pass a ticket to the provider
    Escalate(Reply),
    /// Show or change how support is offered; an empty value removes a setting
    Settings {
        /// The HTTPS URL of a help desk that replaces the tickets
        #[arg(long)]
        url: Option<String>,
        /// The address that is told about tickets for the provider
        #[arg(long)]
        address: Option<String>,
    },
}

#[derive(Args, Debug)]
pub struct Reply {
    /// The number of the ticket
    number: u64,
    /// The text of the comment
    text: Option<String>,
}

const COLUMNS: [Column<wire::TicketSummary>; 6] = [
    ("NUMBER", |v| v.number.to_string()),
    ("STATE", |v| v.state.as_str().to_owned()),
    ("ESCALATED", |v| yes_no(v.escalated)),
    ("UPDATED", |v| timestamp(v.updated_ms)),
    ("ACCOUNT", |v| v.account.clone()),
    ("SUBJECT", |v| v.subject.clone()),
];
const SETTINGS: [Column<wire::SupportSettings>; 2] =
    [("URL", |v| optional(v.url.as_ref())), ("Address", |v| optional(v.address.as_ref()))];

fn describe(ticket: &wire::Ticket) -> String {
    let wire::TicketSummary { number, subject, category, state, .. } = &ticket.summary;
    let mut text = format!("Ticket {number} ({category}, {}): {subject}", state.as_str());
    for comment in &ticket.comments {
        let action = match comment.action {
            None => "wrote",
            Some(TicketAction::Close) => "closed the ticket",
            Some(TicketAction::Reopen) => "reopened the ticket",
            Some(TicketAction::Escalate) => "passed the ticket to the provider",
        };
        text += &format!("\n\n{} {} {action}", timestamp(comment.time_ms), comment.author);
        text.extend(comment.text.lines().flat_map(|line| ["\n    ", line]));
    }
    text
}

impl TicketCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        let print = |ticket: wire::Ticket| match context.output.is_json() {
            true => context.output.done(&ticket, ""),
            false => describe(&ticket).lines().try_for_each(|line| context.output.line(line)),
        };
        let (Reply { number, text }, action) = match self {
            TicketCommand::List { domain, account, search } => {
                let query = wire::ListQuery { search, ..Default::default() };
                let all = match (domain, account) {
                    (Some(domain), _) => client.list(&op::ListDomainTickets { domain }, query)?,
                    (_, Some(account)) => client.list(&op::ListAccountTickets { account }, query)?,
                    _ => client.list(&op::ListEscalatedTickets {}, query)?,
                };
                return context.output.list(&all, &COLUMNS);
            }
            TicketCommand::Show { number } => return print(client.call(&op::ShowTicket { number })?),
            TicketCommand::Open { account, subject, text, category } => {
                let body = wire::NewTicket { subject, category, text };
                return print(client.send(&op::OpenTicket { account }, &body)?);
            }
            TicketCommand::Settings { url, address } => {
                let mut settings = client.call(&op::ShowSupportSettings {})?;
                if url.is_some() || address.is_some() {
                    settings.url = url.or(settings.url).filter(|url| !url.is_empty());
                    settings.address = address.or(settings.address).filter(|address| !address.is_empty());
                    settings = client.send(&op::SetSupportSettings {}, &settings)?;
                }
                return context.output.fields(&settings, &SETTINGS);
            }
            TicketCommand::Reply(reply) => (reply, None),
            TicketCommand::Close(reply) => (reply, Some(TicketAction::Close)),
            TicketCommand::Reopen(reply) => (reply, Some(TicketAction::Reopen)),
            TicketCommand::Escalate(reply) => (reply, Some(TicketAction::Escalate)),
        };
        let comment = wire::NewTicketComment { text: text.unwrap_or_default(), action };
        print(client.send(&op::CommentOnTicket { number }, &comment)?)
    }
}
