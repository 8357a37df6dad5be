//! `estafette alias`: manages aliases.

use crate::client::escape;
use crate::lists::ListOptions;
use crate::output::{Column, joined, set_flags, yes_no};
use crate::units::yes_or_no;
use crate::{CliError, Context};
use clap::{Args, Subcommand};
use estafette_api_types as wire;

#[derive(Debug, Subcommand)]
pub enum AliasCommand {
    /// Create an alias
    Create {
        /// The address of the alias
        address: String,
        /// The destinations: usernames and addresses
        destinations: Vec<String>,
        #[command(flatten)]
        options: Options,
    },
    /// List the aliases of one domain or of all domains
    ///
    /// A search examines addresses and destinations. The sort key is address.
    List {
        /// The domain
        #[arg(long)]
        domain: Option<String>,
        #[command(flatten)]
        options: ListOptions,
    },
    /// Change an alias; omitted options are unchanged
    Change {
        /// The address of the alias
        address: String,
        /// Replace the destinations
        #[arg(long, value_delimiter = ',', value_name = "DESTINATION")]
        to: Vec<String>,
        /// Add destinations
        #[arg(long, value_delimiter = ',', value_name = "DESTINATION")]
        add: Vec<String>,
        /// Remove destinations
        #[arg(long, value_delimiter = ',', value_name = "DESTINATION")]
        remove: Vec<String>,
        #[command(flatten)]
        options: Options,
    },
    /// Show every final recipient of any hosted address, and why; no mail is sent
    Test {
        /// The address
        address: String,
    },
    /// Delete an alias
    Delete {
        /// The address of the alias
        address: String,
    },
}

#[derive(Args, Debug)]
pub struct Options {
    /// Also deliver to the account that has this address
    #[arg(long, value_name = "yes|no", value_parser = yes_or_no)]
    deliver_locally: Option<bool>,
    /// Reject mail to the alias
    #[arg(long, value_name = "yes|no", value_parser = yes_or_no)]
    bounce: Option<bool>,
    /// Also deliver to every account of the domain
    #[arg(long, value_name = "yes|no", value_parser = yes_or_no)]
    everyone: Option<bool>,
}

const COLUMNS: [Column<wire::AliasInfo>; 4] = [
    ("ADDRESS", |v| v.address.clone()),
    ("DESTINATIONS", destinations),
    ("OPTIONS", options),
    ("DEFAULT", |v| yes_no(v.default)),
];

fn destinations(alias: &wire::AliasInfo) -> String {
    let marked =
        |to: &String| if alias.dead_destinations.contains(to) { format!("{to} (dead)") } else { to.clone() };
    joined(alias.destinations.iter().map(marked))
}

fn options(alias: &wire::AliasInfo) -> String {
    let wire::AliasOptions { deliver_locally, bounce, everyone } = alias.options;
    set_flags(&[(bounce, "bounce"), (deliver_locally, "deliver-locally"), (everyone, "everyone")])
}

impl AliasCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        let path = |address: &str| format!("/aliases/{}", escape(address));
        let print = |address: &str, alias: wire::AliasInfo| {
            context.output.done(&alias, &format!("{address} expands to {}", joined(&alias.destinations)))
        };
        match self {
            AliasCommand::Create { address, destinations, options } => {
                let options = wire::AliasOptions {
                    deliver_locally: options.deliver_locally.unwrap_or_default(),
                    bounce: options.bounce.unwrap_or_default(),
                    everyone: options.everyone.unwrap_or_default(),
                };
                let body = wire::NewAlias { address, destinations, options };
                print(&body.address, client.post("/aliases", &body)?)
            }
            AliasCommand::List { domain, options } => {
                let items = client.list("/aliases", options.query(domain))?;
                context.output.list(&items, &COLUMNS)
            }
            AliasCommand::Change { address, to, add, remove, options } => {
                let Options { deliver_locally, bounce, everyone } = options;
                let destinations = (!to.is_empty()).then_some(to);
                let update =
                    wire::AliasUpdate { destinations, add, remove, deliver_locally, bounce, everyone };
                print(&address, client.patch(&path(&address), &update)?)
            }
            AliasCommand::Test { address } => crate::routing::test(context, &mut client, address),
            AliasCommand::Delete { address } => {
                let response: wire::Empty = client.delete(&path(&address))?;
                context.output.done(&response, &format!("alias {address} deleted"))
            }
        }
    }
}
