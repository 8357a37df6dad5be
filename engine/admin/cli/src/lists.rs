//! The `list` commands of accounts, domains, aliases, plans and operators, and `estafette search`.

use crate::client::Client;
use crate::output::{Column, print_json};
use crate::{CliError, Context};
use clap::Args;
use estafette_api_types as wire;
use estafette_api_types::operations as op;

/// The options that all these lists share.
#[derive(Debug, Args)]
pub struct ListOptions {
    /// List only entries that contain this text, ignoring case and accents
    #[arg(long, value_name = "TEXT", default_value = "")]
    search: String,
    /// Sort by this key; the default is the order of creation
    #[arg(long, value_name = "KEY")]
    sort: Option<String>,
    /// Sort in descending order
    #[arg(long)]
    reverse: bool,
}

impl ListOptions {
    pub(crate) fn query(self, domain: Option<String>) -> wire::ListQuery {
        let order = self.reverse.then_some(wire::Order::Desc);
        wire::ListQuery { domain, search: self.search, sort: self.sort, order, after: None, limit: None }
    }
}

#[derive(Debug, Args)]
pub struct Search {
    /// The text to look for, ignoring case and accents
    text: String,
    /// The most entries of each kind
    #[arg(long, value_name = "NUMBER", default_value_t = 10)]
    limit: usize,
}

const MATCHES: [Column<[String; 3]>; 3] = [
    ("KIND", |[kind, ..]| kind.clone()),
    ("NAME", |[_, name, _]| name.clone()),
    ("DETAILS", |[.., details]| details.clone()),
];

impl Search {
    pub(crate) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = Client::connect(&context.data)?;
        let query = wire::SearchQuery { search: self.text, limit: Some(self.limit) };
        let found = client.query(&op::Search {}, &query)?;
        if context.output.is_json() {
            return print_json(&found);
        }
        let more = found.customers.more || found.domains.more || found.accounts.more || found.aliases.more;
        let customers =
            found.customers.items.into_iter().map(|v| ["customer".into(), v.name, v.domain_names.join(", ")]);
        let domains = found.domains.items.into_iter().map(|v| ["domain".into(), v.name, v.description]);
        let accounts = found.accounts.items.into_iter().map(|v| {
            let address = v.addresses.into_iter().next().map(|primary| primary.address);
            ["account".into(), address.unwrap_or(v.username), v.real_name]
        });
        let aliases =
            found.aliases.items.into_iter().map(|v| ["alias".into(), v.address, v.destinations.join(", ")]);
        context
            .output
            .list(&customers.chain(domains).chain(accounts).chain(aliases).collect::<Vec<_>>(), &MATCHES)?;
        if more { context.output.line("more entries match; raise --limit to see them") } else { Ok(()) }
    }
}
