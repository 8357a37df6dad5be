//! `estafette alias`: manages aliases.

use crate::lists::ListOptions;
use crate::output::{Column, joined, set_flags, yes_no};
use crate::units::yes_or_no;
use crate::{CliError, Context};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;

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
        /// Apply the limits on who may write to this sender
        #[arg(long, value_name = "ADDRESS")]
        from: Option<String>,
    },
    /// Create and change aliases from a CSV file
    ///
    /// The first row names the columns: address, and optionally destinations, writers, allowed_senders,
    /// members_send_as, deliver_locally, everyone and bounce. If a row is bad, nothing is saved.
    Import(crate::alias_files::Import),
    /// Print the aliases of a domain as CSV, without the disposable ones
    Export {
        /// The domain
        domain: String,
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
    #[command(flatten)]
    policy: Policy,
}

/// The options that aliases and groups share.
#[derive(Args, Debug)]
pub(crate) struct Policy {
    /// Who may write to it
    #[arg(long, value_enum)]
    writers: Option<wire::Writers>,
    /// Let only these addresses, usernames and @domains write to it; this implies --writers listed
    #[arg(long, value_delimiter = ',', value_name = "SENDER")]
    allow: Vec<String>,
    /// Let its direct members send from its address
    #[arg(long, value_name = "yes|no", value_parser = yes_or_no)]
    members_send_as: Option<bool>,
}

impl Policy {
    pub(crate) fn update(self) -> wire::GroupPolicyUpdate {
        let allowed_senders = (!self.allow.is_empty()).then_some(self.allow);
        let writers = self.writers.or(allowed_senders.as_ref().map(|_| wire::Writers::Listed));
        wire::GroupPolicyUpdate { writers, allowed_senders, members_send_as: self.members_send_as }
    }
}

const COLUMNS: [Column<wire::AliasInfo>; 5] = [
    ("ADDRESS", |v| v.address.clone()),
    ("DESTINATIONS", destinations),
    ("OPTIONS", options),
    ("DEFAULT", |v| yes_no(v.default)),
    ("WRITERS", writers),
];

fn writers(alias: &wire::AliasInfo) -> String {
    match alias.options.writers {
        wire::Writers::Listed if alias.allowed_senders.is_empty() => "nobody".to_owned(),
        wire::Writers::Listed => joined(&alias.allowed_senders),
        writers => writers.to_string(),
    }
}

/// Confirms a change with the destinations, and with the options that differ from the defaults.
fn summary(address: &str, alias: &wire::AliasInfo) -> String {
    let everyone = alias.options.everyone.then_some("everyone in the domain");
    let to = joined(alias.destinations.iter().map(String::as_str).chain(everyone));
    let mut parts =
        vec![format!("{address} expands to {}", if to.is_empty() { "nobody" } else { to.as_str() })];
    if !matches!(alias.options.writers, wire::Writers::Anyone) {
        parts.push(format!("writers: {}", writers(alias)));
    }
    if alias.options.members_send_as {
        parts.push("its members may send from it".to_owned());
    }
    parts.join("; ")
}

fn destinations(alias: &wire::AliasInfo) -> String {
    let marked =
        |to: &String| if alias.dead_destinations.contains(to) { format!("{to} (dead)") } else { to.clone() };
    joined(alias.destinations.iter().map(marked))
}

fn options(alias: &wire::AliasInfo) -> String {
    let wire::AliasOptions { deliver_locally, bounce, everyone, members_send_as, .. } = alias.options;
    set_flags(&[
        (bounce, "bounce"),
        (deliver_locally, "deliver-locally"),
        (everyone, "everyone"),
        (members_send_as, "members-send-as"),
    ])
}

impl AliasCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        let print =
            |address: &str, alias: wire::AliasInfo| context.output.done(&alias, &summary(address, &alias));
        match self {
            AliasCommand::Create { address, destinations, options } => {
                let policy = options.policy.update();
                let options = wire::AliasOptions {
                    deliver_locally: options.deliver_locally.unwrap_or_default(),
                    bounce: options.bounce.unwrap_or_default(),
                    everyone: options.everyone.unwrap_or_default(),
                    writers: policy.writers.unwrap_or_default(),
                    members_send_as: policy.members_send_as.unwrap_or_default(),
                };
                let allowed_senders = policy.allowed_senders.unwrap_or_default();
                let body = wire::NewAlias { address, destinations, options, allowed_senders };
                print(&body.address, client.send(&op::CreateAlias {}, &body)?)
            }
            AliasCommand::List { domain, options } => {
                let items = client.list(&op::ListAliases {}, options.query(domain))?;
                context.output.list(&items, &COLUMNS)
            }
            AliasCommand::Change { address, to, add, remove, options } => {
                let Options { deliver_locally, bounce, everyone, policy } = options;
                let wire::GroupPolicyUpdate { writers, allowed_senders, members_send_as } = policy.update();
                let destinations = (!to.is_empty()).then_some(to);
                let update = wire::AliasUpdate {
                    destinations,
                    add,
                    remove,
                    deliver_locally,
                    bounce,
                    everyone,
                    writers,
                    allowed_senders,
                    members_send_as,
                };
                print(&address, client.send(&op::ChangeAlias { alias: address.clone() }, &update)?)
            }
            AliasCommand::Test { address, from } => crate::routing::test(context, &mut client, address, from),
            AliasCommand::Import(import) => import.run(context, &mut client),
            AliasCommand::Export { domain } => crate::alias_files::export(context, &mut client, &domain),
            AliasCommand::Delete { address } => {
                let response = client.call(&op::DeleteAlias { alias: address.clone() })?;
                context.output.done(&response, &format!("alias {address} deleted"))
            }
        }
    }
}
