//! `estafette history`: lists, restores and erases the deleted mail and the past mailboxes of an account.

use crate::client::{Client, PAGE};
use crate::output::{Column, bytes, joined, optional, timestamp};
use crate::trace::time_ms;
use crate::{CliError, Context, confirm};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use std::time::Duration;

#[derive(Debug, Subcommand)]
pub enum HistoryCommand {
    /// Show how far back the history of an account reaches, and how much deleted mail it holds
    Show {
        /// Username or address
        account: String,
    },
    /// List the mailboxes as they were at a moment
    Mailboxes {
        /// Username or address
        account: String,
        /// The moment: an age such as 2h, or a UTC time such as "2027-01-31 09:00"
        #[arg(long, value_name = "TIME", value_parser = time_ms)]
        at: u64,
    },
    /// List the deleted messages, or with --at all messages as they were at a moment
    List {
        #[command(flatten)]
        selection: Selection,
        /// List only messages with this text in their sender or subject
        #[arg(long, value_name = "TEXT", default_value = "")]
        search: String,
    },
    /// Bring back the deleted messages, or with --at all that were there at a moment
    ///
    /// Messages get new UIDs and the flags that they had. Nothing is removed, and no message is added
    /// to a mailbox that has it, so the command can be repeated.
    Restore(Restore),
    /// List the earlier versions of overwritten and deleted contacts and events
    Documents(Documents),
    /// Bring back earlier versions of contacts and events
    ///
    /// Of several versions of one contact or event, the oldest is restored. The version that it
    /// replaces enters the history. Attendees get no mail.
    RestoreDocuments {
        #[command(flatten)]
        selection: Documents,
        /// The IDs of the versions, from `estafette history documents`
        #[arg(required_unless_present = "since", conflicts_with_all = ["since", "search"])]
        ids: Vec<String>,
        /// Restore into the address book or calendar "Restored", and keep the present versions
        #[arg(long)]
        beside: bool,
    },
    /// Erase deleted messages, or the whole history, for good
    Erase {
        /// Username or address
        account: String,
        /// The IDs of deleted messages, from `estafette history list` without --at
        #[arg(required_unless_present = "all")]
        ids: Vec<String>,
        /// Erase all deleted mail, all former flags and names, and all earlier contacts and events
        #[arg(long, conflicts_with = "ids")]
        all: bool,
        /// Skip the prompt
        #[arg(long)]
        yes: bool,
    },
}

#[derive(Debug, Args)]
pub struct Selection {
    /// Username or address
    account: String,
    /// The moment: an age such as 2h, or a UTC time such as "2027-01-31 09:00"
    #[arg(long, value_name = "TIME", value_parser = time_ms)]
    at: Option<u64>,
    /// Only the mail that was deleted from this time on
    #[arg(long, value_name = "TIME", value_parser = time_ms, conflicts_with = "at")]
    since: Option<u64>,
    /// Only the messages that were in this mailbox
    #[arg(long, value_name = "NAME")]
    mailbox: Option<String>,
    /// Include deleted drafts, of which mail programs discard one at every save
    #[arg(long, conflicts_with = "at")]
    drafts: bool,
}

#[derive(Debug, Args)]
pub struct Restore {
    #[command(flatten)]
    selection: Selection,
    /// Only the messages with these IDs, from `estafette history list` with or without --at
    #[arg(conflicts_with = "mailbox")]
    ids: Vec<String>,
    /// Restore the mailboxes below this one, instead of in place
    #[arg(long, value_name = "NAME")]
    into: Option<String>,
    /// Skip the messages that are still in a mailbox other than Trash
    #[arg(long, requires = "at")]
    only_deleted: bool,
    /// Also give the messages that are still in their mailbox the flags that they had
    #[arg(long, requires = "at")]
    reset_flags: bool,
}

#[derive(Debug, Args)]
pub struct Documents {
    /// Username or address
    account: String,
    /// Only the versions that were overwritten or deleted from this time on
    #[arg(long, value_name = "TIME", value_parser = time_ms)]
    since: Option<u64>,
    /// Only the versions with this text in their name or summary
    #[arg(long, value_name = "TEXT")]
    search: Option<String>,
}

const DOCUMENTS: [Column<wire::PastDocument>; 6] = [
    ("ID", |v| v.id.clone()),
    ("KIND", |v| format!("{:?}", v.kind).to_lowercase()),
    ("COLLECTION", |v| v.collection.clone()),
    ("UNTIL", |v| timestamp(v.until_ms)),
    ("NOW", |v| if v.deleted { "deleted" } else { "present" }.to_owned()),
    ("TITLE", |v| v.title.clone()),
];

const EXTENT: [Column<wire::MailHistory>; 5] = [
    ("retention", |v| humantime::format_duration(Duration::from_millis(v.retention_ms)).to_string()),
    ("earliest moment", |v| timestamp(v.since_ms)),
    ("deleted messages", |v| v.messages.to_string()),
    ("size", |v| format!("{} of {}", bytes(v.bytes), bytes(v.max_bytes))),
    ("incomplete until", |v| optional(v.evicted_ms.map(timestamp))),
];

const MAILBOXES: [Column<wire::PastMailbox>; 2] = [
    ("NAME", |v| v.name.clone()),
    ("NOW", |v| v.current_name.clone().unwrap_or_else(|| "(deleted)".to_owned())),
];

const MESSAGES: [Column<wire::PastMessage>; 8] = [
    ("ID", |v| v.id.clone()),
    ("MAILBOX", |v| v.mailbox.clone()),
    ("RECEIVED", |v| timestamp(v.time_ms)),
    ("NOW", state),
    ("SIZE", |v| bytes(v.size)),
    ("FLAGS", |v| joined(&v.flags)),
    ("FROM", |v| optional(v.from.as_ref())),
    ("SUBJECT", |v| optional(v.subject.as_ref())),
];

fn state(message: &wire::PastMessage) -> String {
    match message.state {
        wire::PastMessageState::Present => "present".to_owned(),
        wire::PastMessageState::Moved => "moved".to_owned(),
        wire::PastMessageState::Trashed => "trashed".to_owned(),
        wire::PastMessageState::Deleted => format!("deleted {}", optional(message.deleted_ms.map(timestamp))),
    }
}

impl HistoryCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        let output = context.output;
        match self {
            HistoryCommand::Show { account } => {
                let history = client.call(&op::ShowMailHistory { account })?;
                output.fields(&history, &EXTENT)
            }
            HistoryCommand::Mailboxes { account, at } => {
                let query = wire::MomentQuery { at_ms: Some(at) };
                let page = client.query(&op::ListPastMailboxes { account }, &query)?;
                output.list(&page.items, &MAILBOXES)
            }
            HistoryCommand::List { selection, search } => list(context, &mut client, selection, search),
            HistoryCommand::Restore(restore) => restore.run(context, &mut client),
            HistoryCommand::Documents(selection) => output.list(&selection.list(&mut client)?, &DOCUMENTS),
            HistoryCommand::RestoreDocuments { selection, ids, beside } => {
                let total = selection.restore(&mut client, ids, beside)?;
                output.done(&total, &format!("contacts and events restored: {}", total.restored))
            }
            HistoryCommand::Erase { account, ids, all, yes } => {
                if !yes {
                    confirm::ask(&format!("deleted mail of {account} would be erased"))?;
                }
                erase(context, &mut client, &account, (!all).then_some(ids))
            }
        }
    }
}

fn list(
    context: &Context,
    client: &mut Client,
    selection: Selection,
    search: String,
) -> Result<(), CliError> {
    let Selection { account, at: at_ms, since: deleted_since_ms, mailbox, drafts } = selection;
    let mut query = wire::PastMessageQuery {
        at_ms,
        deleted_since_ms,
        mailbox,
        drafts,
        search,
        after: None,
        limit: Some(PAGE),
    };
    let mut pages = context.output.pages(&MESSAGES);
    loop {
        let page = client.query(&op::ListPastMessages { account: account.clone() }, &query)?;
        pages.print(&page.items)?;
        query.after = page.next;
        if query.after.is_none() {
            return pages.finish();
        }
    }
}

impl Documents {
    fn list(&self, client: &mut Client) -> Result<Vec<wire::PastDocument>, CliError> {
        let search = self.search.clone().unwrap_or_default();
        let mut all = Vec::new();
        let mut query = wire::PastDocumentQuery { since_ms: self.since, search, ..Default::default() };
        loop {
            let page = client.query(&op::ListPastDocuments { account: self.account.clone() }, &query)?;
            all.extend(page.items);
            query.after = page.next;
            if query.after.is_none() {
                return Ok(all);
            }
        }
    }

    fn restore(
        &self,
        client: &mut Client,
        mut ids: Vec<String>,
        beside: bool,
    ) -> Result<wire::DocumentsRestored, CliError> {
        if ids.is_empty() {
            // The oldest versions come last, and therefore stay.
            ids = self.list(client)?.into_iter().map(|version| version.id).collect();
        }
        let mut restored = 0;
        for part in ids.chunks(PAGE) {
            let body = wire::DocumentRestore { documents: part.to_vec(), beside };
            let done = client.send(&op::RestorePastDocuments { account: self.account.clone() }, &body)?;
            restored += done.restored;
        }
        Ok(wire::DocumentsRestored { restored })
    }
}

impl Restore {
    fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let Restore { selection, ids, into, only_deleted, reset_flags } = self;
        let Selection { account, at: at_ms, since: deleted_since_ms, mailbox, drafts } = selection;
        let messages = Some(ids).filter(|ids| !ids.is_empty());
        let mut body = wire::HistoryRestore {
            at_ms,
            deleted_since_ms,
            mailbox,
            drafts,
            messages,
            into,
            only_deleted,
            reset_flags,
            after: None,
        };
        let mut total = wire::HistoryRestored::default();
        loop {
            let part = client.send(&op::RestorePastMessages { account: account.clone() }, &body)?;
            total.restored += part.restored;
            body.after = part.next;
            if body.after.is_none() {
                return context.output.done(&total, &format!("messages restored: {}", total.restored));
            }
        }
    }
}

fn erase(
    context: &Context,
    client: &mut Client,
    account: &str,
    messages: Option<Vec<String>>,
) -> Result<(), CliError> {
    let details = client.call(&op::ShowAccount { account: account.to_owned() })?;
    let body = wire::HistoryErasure { messages, confirm: details.account.username };
    let mut total = wire::HistoryErased::default();
    loop {
        let part = client.send(&op::EraseMailHistory { account: account.to_owned() }, &body)?;
        total.erased += part.erased;
        if !part.more {
            return context.output.done(&total, &format!("messages erased: {}", total.erased));
        }
    }
}
