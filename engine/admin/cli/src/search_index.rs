//! `estafette search-index`: shows, updates and rebuilds the search index of one node.

use crate::output::{Column, bytes, yes_no};
use crate::{CliError, Context};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;

#[derive(Debug, Subcommand)]
pub enum SearchIndexCommand {
    /// Show how much mail is indexed
    Status(Selection),
    /// Build the index again from the messages, in the background
    Rebuild(Selection),
    /// Index the messages that wait for a full batch, in the background
    Update(Selection),
}

#[derive(Args, Debug)]
pub struct Selection {
    /// Only this account (a username or an address)
    #[arg(long)]
    account: Option<String>,
}

const FIELDS: [Column<wire::SearchIndex>; 6] = [
    ("enabled", |v| yes_no(v.enabled)),
    ("pending accounts", |v| v.pending_accounts.to_string()),
    ("indexed messages", |v| v.indexed_messages.to_string()),
    ("unindexed messages", |v| v.unindexed_messages.to_string()),
    ("stale messages", |v| v.stale_messages.to_string()),
    ("uncompressed size", |v| bytes(v.bytes)),
];

impl SearchIndexCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut api = context.client()?;
        let query = |Selection { account }| wire::SearchIndexQuery { account };
        match self {
            SearchIndexCommand::Status(selection) => {
                let index = api.query(&op::GetSearchIndex {}, &query(selection))?;
                context.output.fields(&index, &FIELDS)
            }
            SearchIndexCommand::Rebuild(selection) => {
                let rebuild = api.query(&op::RebuildSearchIndex {}, &query(selection))?;
                context.output.done(&rebuild, &format!("accounts queued for a rebuild: {}", rebuild.accounts))
            }
            SearchIndexCommand::Update(selection) => {
                let update = api.query(&op::UpdateSearchIndex {}, &query(selection))?;
                context.output.done(&update, &format!("accounts queued for an update: {}", update.accounts))
            }
        }
    }
}
