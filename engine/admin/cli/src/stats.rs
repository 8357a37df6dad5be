//! `estafette stats`: shows the daily counters of the message log.

use crate::output::{Column, bytes, print_json};
use crate::trace::{print_unreachable, time_ms};
use crate::{CliError, Context};
use clap::Args;
use estafette_api_types::operations as op;
use estafette_api_types::{self as wire, Grouping};

#[derive(Args, Debug)]
pub struct StatsArguments {
    /// Count only the mail of this account
    #[arg(long, conflicts_with = "domain")]
    account: Option<String>,
    /// Count only the mail of this domain
    #[arg(long)]
    domain: Option<String>,
    /// Count only the mail of this address
    #[arg(long)]
    address: Option<String>,
    /// Show one row for each day, address or domain
    #[arg(long, default_value = "day", value_enum)]
    by: Grouping,
    /// The first day: an age such as 7d, or a UTC date such as 2027-01-31. The default gives 30 days
    #[arg(long, value_name = "TIME", value_parser = time_ms)]
    since: Option<u64>,
    /// Omit the days that begin at or after this time
    #[arg(long, value_name = "TIME", value_parser = time_ms)]
    before: Option<u64>,
    /// Also show the storage in use
    #[arg(long)]
    storage: bool,
}

impl StatsArguments {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let StatsArguments { account, domain, address, by, since: since_ms, before: before_ms, storage } =
            self;
        let mut query = wire::StatisticsQuery {
            account,
            domain,
            address,
            since_ms,
            before_ms,
            by,
            storage,
            ..Default::default()
        };
        let mut client = context.client()?;
        let mut found = client.query(&op::ShowStatistics {}, &query)?;
        while let Some(next) = found.next.take() {
            query.after = Some(next);
            let page = client.query(&op::ShowStatistics {}, &query)?;
            found.items.extend(page.items);
            found.next = page.next;
        }
        if context.output.is_json() {
            return print_json(&found);
        }
        let heading = match by {
            Grouping::Day => "DAY (UTC)",
            Grouping::Address => "ADDRESS",
            Grouping::Domain => "DOMAIN",
        };
        let mut columns: Vec<Column<wire::StatisticsRow>> = vec![
            (heading, |v| v.name.clone()),
            ("RECEIVED", |v| v.received.to_string()),
            ("SPAM", |v| v.spam.to_string()),
            ("REJECTED", |v| v.rejected.to_string()),
            ("SENT", |v| v.sent.to_string()),
            ("BOUNCED", |v| v.bounced.to_string()),
            ("SIZE IN", |v| bytes(v.received_bytes)),
            ("SIZE OUT", |v| bytes(v.sent_bytes)),
        ];
        if storage {
            columns.push(("STORAGE", |v| v.storage_bytes.map(bytes).unwrap_or_default()));
        }
        found.items.push(found.total);
        context.output.list(&found.items, &columns)?;
        print_unreachable(context, &found.unreachable_shards)
    }
}
