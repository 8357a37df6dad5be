//! `estafette customer`: manages customers.

use crate::domain::usage;
use crate::lists::ListOptions;
use crate::output::{Column, bytes, joined, optional, timestamp, yes_no};
use crate::{CliError, Context, units};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use serde::Serialize;

#[derive(Debug, Subcommand)]
pub enum CustomerCommand {
    /// Create a customer; `estafette domain create --customer` then adds its domains
    Create {
        /// The name of the customer
        name: String,
        /// The plan (see `estafette plan list`)
        #[arg(long)]
        plan: String,
        #[command(flatten)]
        extras: Extras,
    },
    /// List the customers
    ///
    /// The sort keys are created and name.
    List(ListOptions),
    /// List what the customers use, with their external IDs
    Usage(ListOptions),
    /// Show or change the sending limits and the source address pool of all domains of a customer
    Sending(Box<crate::sending::CustomerSending>),
    /// Show a customer, its domains and its use of the plan
    Show {
        /// The name of the customer
        name: String,
    },
    /// Change a customer; omitted options are unchanged
    Change {
        /// The name of the customer
        name: String,
        /// The new name
        #[arg(long)]
        rename: Option<String>,
        /// The new plan
        #[arg(long)]
        plan: Option<String>,
        #[command(flatten)]
        extras: Extras,
    },
    /// Change the budgets of a customer; omitted options are unchanged
    Budgets {
        /// The name of the customer
        name: String,
        #[command(flatten)]
        choices: BudgetChoices,
    },
    /// Defer the mail, reject the logins and end the sessions of all domains of a customer
    Suspend {
        /// The name of the customer
        name: String,
    },
    /// End the suspension of a customer; a domain that is suspended by itself stays so
    Resume {
        /// The name of the customer
        name: String,
    },
    /// Delete a customer whose domains have all been purged
    Delete {
        /// The name of the customer
        name: String,
    },
}

#[derive(Args, Debug)]
pub struct Extras {
    /// Storage in addition to that of the plan
    #[arg(long, value_name = "SIZE", value_parser = units::size)]
    extra_storage: Option<u64>,
    /// Mailboxes in addition to those of the plan
    #[arg(long, value_name = "N")]
    extra_mailboxes: Option<u32>,
    /// Its identifier in a billing system; an empty one removes it
    #[arg(long, value_name = "ID")]
    external_id: Option<String>,
}

#[derive(Args, Debug)]
#[group(required = true)]
pub struct BudgetChoices {
    /// The most bytes of its aliases, lists, rules and other settings in the directory, or `default`
    #[arg(long, value_name = "SIZE", value_parser = units::size_or_default)]
    directory: Option<units::Choice>,
    /// The most messages of each of its accounts, or `default`
    #[arg(long, value_name = "N", value_parser = units::count_or_default)]
    messages: Option<units::Choice>,
}

const COLUMNS: [Column<wire::CustomerInfo>; 6] = [
    ("NAME", |v| v.name.clone()),
    ("PLAN", |v| v.plan.clone()),
    ("DOMAINS", |v| count(v.domains)),
    ("MAILBOXES", |v| count(v.mailboxes)),
    ("STORAGE", |v| usage(v.storage_bytes, bytes)),
    ("SUSPENDED", |v| yes_no(v.suspended)),
];

const USAGE: [Column<wire::CustomerUsage>; 7] = [
    ("NAME", |v| v.name.clone()),
    ("EXTERNAL ID", |v| optional(v.external_id.as_ref())),
    ("PLAN", |v| v.plan.clone()),
    ("DOMAINS", |v| v.domains.to_string()),
    ("MAILBOXES", |v| v.mailboxes.to_string()),
    ("QUOTAS", |v| bytes(v.quota_bytes)),
    ("USED", |v| bytes(v.used_bytes)),
];

const FIELDS: [Column<wire::CustomerInfo>; 19] = [
    ("name", |v| v.name.clone()),
    ("external ID", |v| optional(v.external_id.as_ref())),
    ("plan", |v| v.plan.clone()),
    ("extra storage", |v| bytes(v.extra_storage_bytes)),
    ("extra mailboxes", |v| v.extra_mailboxes.to_string()),
    ("administrator", |v| optional(v.administrator.as_ref())),
    ("reseller", |v| optional(v.reseller.as_ref())),
    ("suspended", |v| yes_no(v.suspended)),
    ("created", |v| timestamp(v.created_ms)),
    ("domain names", |v| joined(&v.domain_names)),
    ("domains", |v| count(v.domains)),
    ("subdomains", |v| count(v.subdomains)),
    ("mailboxes", |v| count(v.mailboxes)),
    ("aliases", |v| count(v.aliases)),
    ("storage", |v| usage(v.storage_bytes, bytes)),
    ("storage used up", |v| yes_no(v.storage_full)),
    ("directory", |v| usage(v.directory_bytes, bytes)),
    ("largest account", |v| {
        optional(v.largest_account.as_ref().map(|one| format!("{} ({})", one.username, bytes(one.bytes))))
    }),
    ("messages per account", |v| {
        v.budgets.account_messages.map_or("default".to_owned(), |max| max.to_string())
    }),
];

fn count(used: wire::PlanUsage) -> String {
    usage(used, |count| count.to_string())
}

/// The shares that `customer show` prints, with one value for each node.
const SHARES: [Column<wire::NodeConnections>; 4] = [
    ("sessions", |v| count(v.sessions)),
    ("HTTPS connections", |v| count(v.https_connections)),
    ("HTTP connections", |v| count(v.http_connections)),
    ("outgoing connections", |v| count(v.outgoing_connections)),
];

/// The output of `customer show`.
#[derive(Serialize)]
struct Shown {
    #[serde(flatten)]
    customer: wire::CustomerInfo,
    connections: wire::CustomerConnections,
}

impl Shown {
    fn cells(&self) -> impl Iterator<Item = (&'static str, String)> {
        let wire::CustomerConnections { nodes, unreachable_nodes } = &self.connections;
        let fields = FIELDS.into_iter().map(|(name, cell)| (name, cell(&self.customer)));
        let shares = SHARES.into_iter().map(move |(name, cell)| {
            (name, joined(nodes.iter().map(|one| format!("{} on node {}", cell(one), one.node))))
        });
        let silent =
            (!unreachable_nodes.is_empty()).then(|| ("nodes not responding", joined(unreachable_nodes)));
        fields.chain(shares).chain(silent)
    }
}

impl CustomerCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        let suspended = |value| wire::CustomerUpdate { suspended: Some(value), ..Default::default() };
        let (customer, verb) = match self {
            CustomerCommand::List(options) => {
                let customers = client.list(&op::ListCustomers {}, options.query(None))?;
                return context.output.list(&customers, &COLUMNS);
            }
            CustomerCommand::Usage(options) => {
                let customers = client.list(&op::ListCustomerUsage {}, options.query(None))?;
                return context.output.list(&customers, &USAGE);
            }
            CustomerCommand::Sending(sending) => return sending.run(context, &mut client),
            CustomerCommand::Show { name } => {
                let customer = client.call(&op::ShowCustomer { customer: name.clone() })?;
                let connections = client.call(&op::ShowCustomerConnections { customer: name })?;
                let shown = Shown { customer, connections };
                return context.output.cells(&shown, shown.cells());
            }
            CustomerCommand::Delete { name } => {
                let response = client.call(&op::DeleteCustomer { customer: name.clone() })?;
                return context.output.done(&response, &format!("customer {name} deleted"));
            }
            CustomerCommand::Create { name, plan, extras } => {
                let Extras { extra_storage: extra_storage_bytes, extra_mailboxes, external_id } = extras;
                let body =
                    wire::NewCustomer { name, plan, extra_storage_bytes, extra_mailboxes, external_id };
                (client.send(&op::CreateCustomer {}, &body)?, "created")
            }
            CustomerCommand::Change { name, rename, plan, extras } => {
                let update = wire::CustomerUpdate {
                    name: rename,
                    plan,
                    extra_storage_bytes: extras.extra_storage,
                    extra_mailboxes: extras.extra_mailboxes,
                    external_id: extras.external_id,
                    suspended: None,
                };
                (client.send(&op::ChangeCustomer { customer: name }, &update)?, "changed")
            }
            CustomerCommand::Budgets { name, choices } => {
                let old = client.call(&op::ShowCustomer { customer: name.clone() })?.budgets;
                let budgets = wire::CustomerBudgets {
                    directory_bytes: choices.directory.map_or(old.directory_bytes, |choice| choice.0),
                    account_messages: choices.messages.map_or(old.account_messages, |choice| choice.0),
                };
                (client.send(&op::SetCustomerBudgets { customer: name }, &budgets)?, "changed")
            }
            CustomerCommand::Suspend { name } => {
                (client.send(&op::ChangeCustomer { customer: name }, &suspended(true))?, "suspended")
            }
            CustomerCommand::Resume { name } => {
                (client.send(&op::ChangeCustomer { customer: name }, &suspended(false))?, "resumed")
            }
        };
        context.output.done(&customer, &format!("customer {} {verb}", customer.name))
    }
}
