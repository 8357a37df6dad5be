//! `estafette audit`: shows the audit log.

use crate::client::{PAGE, with_query};
use crate::output::{Column, optional, timestamp};
use crate::{CliError, Context};
use clap::Args;
use estafette_api_types as wire;

#[derive(Args, Debug)]
pub struct AuditArguments {
    /// Show only the changes in this domain
    #[arg(long)]
    domain: Option<String>,
    /// The maximum number of entries, newest first
    #[arg(long, default_value_t = 50, value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    limit: u64,
}

const COLUMNS: [Column<wire::AuditEntry>; 6] = [
    ("TIME (UTC)", |v| timestamp(v.time_ms)),
    ("ACTOR", |v| v.actor.clone()),
    ("FROM", |v| v.origin.clone()),
    ("ACTION", |v| v.action.clone()),
    ("OBJECT", |v| v.object.clone()),
    ("CHANGES", changes),
];

fn changes(entry: &wire::AuditEntry) -> String {
    let change = |field: &wire::AuditField| {
        let (name, after) = (&field.name, optional(field.after.as_ref()));
        match field.before.as_deref() {
            None | Some("") => format!("{name}: {after}"),
            Some(before) => format!("{name}: {before} → {after}"),
        }
    };
    entry.fields.iter().map(change).collect::<Vec<_>>().join("; ")
}

impl AuditArguments {
    pub(super) async fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client().await?;
        let limit = usize::try_from(self.limit).unwrap_or(usize::MAX);
        let mut query = wire::AuditQuery { domain: self.domain, ..Default::default() };
        let mut items: Vec<wire::AuditEntry> = Vec::new();
        while items.len() < limit {
            query.limit = Some(PAGE.min(limit - items.len()));
            query.before_ms = items.last().map(|last| last.time_ms);
            query.before_sequence = items.last().map(|last| last.sequence);
            let page: wire::Page<wire::AuditEntry> = client.get(&with_query("/audit", &query)?).await?;
            let is_last = page.items.is_empty() || !page.more;
            items.extend(page.items);
            if is_last {
                break;
            }
        }
        context.output.list(&items, &COLUMNS)
    }
}
