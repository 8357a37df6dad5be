//! `estafette filter status`: shows the state of signed updates and of the DNS blocklists.

use crate::output::{Column, joined, optional, timestamp};
use crate::{CliError, Context};
use estafette_api_types as wire;
use estafette_api_types::operations as op;

const COLUMNS: [Column<wire::FilterSources>; 5] = [
    ("NODE", |v| v.node.to_string()),
    ("REFUSING BLOCKLISTS", |v| joined(&v.refusing_blocklists)),
    ("UPDATE", |v| v.update.as_ref().map_or_else(|| "off".to_owned(), serial)),
    ("CHECKED (UTC)", |v| optional(v.update.as_ref().and_then(|update| update.checked_ms).map(timestamp))),
    ("ERROR", |v| optional(v.update.as_ref().and_then(|update| update.error.as_ref()))),
];

fn serial(update: &wire::FilterUpdateStatus) -> String {
    let note = if update.rules_overridden { " (filter.rules replaces its rules)" } else { "" };
    update.serial.map_or_else(|| "none".to_owned(), |serial| format!("{serial}{note}"))
}

pub(super) fn run(context: &Context) -> Result<(), CliError> {
    let status = context.client()?.call(&op::ShowFilterStatus {})?;
    context.output.list(&status.items, &COLUMNS)?;
    if status.unreachable_nodes.is_empty() {
        return Ok(());
    }
    let nodes = joined(&status.unreachable_nodes);
    Err(CliError::Unreachable { nodes })
}
