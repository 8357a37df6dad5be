//! `estafette audit`: shows or exports the audit log.

use crate::client::PAGE;
use crate::output::{Column, timestamp};
use crate::{CliError, Context};
use clap::Args;
use estafette_api_types as wire;
use estafette_api_types::operations as op;

#[derive(Args, Debug)]
pub struct AuditArguments {
    /// Show only the entries of this domain and its subdomains
    #[arg(long)]
    domain: Option<String>,
    /// Show what others changed or opened in this account
    #[arg(long, conflicts_with_all = ["domain", "csv"])]
    account: Option<String>,
    /// Show only the entries of this author: a username, an address, console or system
    #[arg(long)]
    actor: Option<String>,
    /// Show only the entries whose object contains this text, or is the account with this address
    #[arg(long)]
    object: Option<String>,
    /// Show only this action, such as account.password, or a group of actions, such as account
    #[arg(long)]
    action: Option<String>,
    /// Show only the entries that contain this text in a name, an address or a value
    #[arg(long)]
    search: Option<String>,
    /// Omit earlier entries: a date, a time in UTC, or an age such as 2h
    #[arg(long, value_name = "TIME", value_parser = crate::trace::time_ms)]
    since: Option<u64>,
    /// Omit entries from this time on
    #[arg(long, value_name = "TIME", value_parser = crate::trace::time_ms)]
    before: Option<u64>,
    /// The maximum number of entries, newest first
    #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    limit: u64,
    /// Print all matching entries as CSV
    #[arg(long, conflicts_with = "limit")]
    csv: bool,
}

const COLUMNS: [Column<wire::AuditEntry>; 6] = [
    ("TIME (UTC)", |v| timestamp(v.time_ms)),
    ("ACTOR", |v| v.actor.clone()),
    ("FROM", |v| v.origin.clone()),
    ("ACTION", |v| v.action.clone()),
    ("OBJECT", |v| v.object.clone()),
    ("CHANGES", wire::AuditEntry::changes),
];

impl AuditArguments {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        let mut query = wire::AuditQuery {
            domain: self.domain,
            actor: self.actor.unwrap_or_default(),
            object: self.object.unwrap_or_default(),
            action: self.action.unwrap_or_default(),
            search: self.search.unwrap_or_default(),
            from_ms: self.since.unwrap_or(0),
            before_ms: self.before,
            ..Default::default()
        };
        if self.csv {
            return client.download(&op::ExportAuditEntries {}, &query, &mut std::io::stdout()).map(drop);
        }
        let limit = usize::try_from(self.limit).unwrap_or(usize::MAX);
        let mut items: Vec<wire::AuditEntry> = Vec::new();
        while items.len() < limit {
            query.limit = Some(PAGE.min(limit - items.len()));
            let page = match self.account.clone() {
                Some(account) => client.query(&op::ListAccountHistory { account }, &query)?,
                None => client.query(&op::ListAuditEntries {}, &query)?,
            };
            items.extend(page.items);
            query.after = page.next;
            if query.after.is_none() {
                break;
            }
        }
        context.output.list(&items, &COLUMNS)
    }
}
