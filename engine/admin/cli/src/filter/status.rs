//! `estafette filter status`: shows the state of signed updates, of feeds and of the DNS blocklists.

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

const FEED_COLUMNS: [Column<(u64, wire::FilterFeedStatus)>; 6] = [
    ("NODE", |(node, _)| node.to_string()),
    ("FEED", |(_, feed)| feed.url.clone()),
    ("CHECKSUMS", |(_, feed)| feed.checksums.to_string()),
    ("ISSUED (UTC)", |(_, feed)| optional(feed.issued_ms.map(timestamp))),
    ("CHECKED (UTC)", |(_, feed)| optional(feed.checked_ms.map(timestamp))),
    ("ERROR", |(_, feed)| optional(feed.error.as_ref())),
];

/// Prints the subscribed feeds of all nodes, and the key of this site's own feed.
fn print_feeds(context: &Context, status: &wire::FilterStatus) -> Result<(), CliError> {
    let mut feeds = Vec::new();
    for item in &status.items {
        feeds.extend(item.feeds.iter().map(|feed| (item.node, feed.clone())));
    }
    if !feeds.is_empty() {
        context.output.line("")?;
        context.output.list(&feeds, &FEED_COLUMNS)?;
    }
    if let Some(key) = &status.feed_public_key {
        context.output.line("")?;
        context.output.line(&format!("The public key of this site's feed: {key}"))?;
    }
    Ok(())
}

fn serial(update: &wire::FilterUpdateStatus) -> String {
    let note = if update.rules_overridden { " (filter.rules replaces its rules)" } else { "" };
    update.serial.map_or_else(|| "none".to_owned(), |serial| format!("{serial}{note}"))
}

pub(super) fn run(context: &Context) -> Result<(), CliError> {
    let status = context.client()?.call(&op::ShowFilterStatus {})?;
    context.output.list(&status.items, &COLUMNS)?;
    if !context.output.is_json() {
        print_feeds(context, &status)?;
    }
    if status.unreachable_nodes.is_empty() {
        return Ok(());
    }
    let nodes = joined(&status.unreachable_nodes);
    Err(CliError::Unreachable { nodes })
}
