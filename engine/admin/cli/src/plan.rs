//! `estafette plan`: manages plans.

use crate::client::escape;
use crate::lists::ListOptions;
use crate::output::{Column, bytes, limit};
use crate::units::{self, Limit};
use crate::{CliError, Context};
use clap::{Args, Subcommand};
use estafette_api_types as wire;

#[derive(Debug, Subcommand)]
pub enum PlanCommand {
    /// Create a plan; omitted limits are unlimited
    Create {
        /// The name of the plan
        name: String,
        #[command(flatten)]
        limits: Limits,
    },
    /// List the plans
    ///
    /// The sort keys are name, storage, mailboxes, subdomains, aliases and domains.
    List(ListOptions),
    /// Change a plan; omitted options are unchanged
    Change {
        /// The name of the plan
        name: String,
        /// The new name
        #[arg(long)]
        rename: Option<String>,
        #[command(flatten)]
        limits: Limits,
    },
    /// Delete a plan that no domain uses
    Delete {
        /// The name of the plan
        name: String,
    },
}

#[derive(Args, Debug)]
pub struct Limits {
    /// Sum of the quotas: a size or 'unlimited'
    #[arg(long, value_name = "SIZE", value_parser = units::size_limit)]
    storage: Option<Limit<u64>>,
    /// Number of mailboxes, or 'unlimited'
    #[arg(long, value_name = "N", value_parser = units::count_limit)]
    mailboxes: Option<Limit<u32>>,
    /// Number of domains of one customer, or 'unlimited'
    #[arg(long, value_name = "N", value_parser = units::count_limit)]
    domains: Option<Limit<u32>>,
    /// Number of subdomains, or 'unlimited'
    #[arg(long, value_name = "N", value_parser = units::count_limit)]
    subdomains: Option<Limit<u32>>,
    /// Number of aliases, or 'unlimited'
    #[arg(long, value_name = "N", value_parser = units::count_limit)]
    aliases: Option<Limit<u32>>,
    /// Let the sum of the quotas exceed --storage, which then limits real use
    #[arg(long, value_name = "yes|no", value_parser = units::yes_or_no)]
    overcommit: Option<bool>,
}

const COLUMNS: [Column<wire::PlanInfo>; 8] = [
    ("NAME", |v| v.name.clone()),
    ("STORAGE", |v| limit(v.storage_bytes.map(bytes))),
    ("OVERCOMMIT", |v| crate::output::yes_no(v.overcommit)),
    ("MAILBOXES", |v| limit(v.mailboxes)),
    ("MAX DOMAINS", |v| limit(v.max_domains)),
    ("SUBDOMAINS", |v| limit(v.subdomains)),
    ("ALIASES", |v| limit(v.aliases)),
    ("DOMAINS", |v| v.domains.to_string()),
];

impl PlanCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        let path = |name: &str| format!("/plans/{}", escape(name));
        match self {
            PlanCommand::Create { name, limits } => {
                let body = wire::PlanFields {
                    name,
                    storage_bytes: limits.storage.and_then(|limit| limit.0),
                    mailboxes: limits.mailboxes.and_then(|limit| limit.0),
                    subdomains: limits.subdomains.and_then(|limit| limit.0),
                    aliases: limits.aliases.and_then(|limit| limit.0),
                    overcommit: limits.overcommit.unwrap_or(false),
                    max_domains: limits.domains.and_then(|limit| limit.0),
                };
                let plan: wire::PlanInfo = client.post("/plans", &body)?;
                context.output.done(&plan, &format!("plan {} created", body.name))
            }
            PlanCommand::List(options) => {
                let plans = client.list("/plans", options.query(None))?;
                context.output.list(&plans, &COLUMNS)
            }
            PlanCommand::Change { name, rename, limits } => {
                let update = wire::PlanUpdate {
                    name: rename,
                    storage_bytes: limits.storage.map(|limit| limit.0),
                    mailboxes: limits.mailboxes.map(|limit| limit.0),
                    subdomains: limits.subdomains.map(|limit| limit.0),
                    aliases: limits.aliases.map(|limit| limit.0),
                    overcommit: limits.overcommit,
                    max_domains: limits.domains.map(|limit| limit.0),
                };
                let plan: wire::PlanInfo = client.patch(&path(&name), &update)?;
                context.output.done(&plan, &format!("plan {} changed", plan.name))
            }
            PlanCommand::Delete { name } => {
                let response: wire::Empty = client.delete(&path(&name))?;
                context.output.done(&response, &format!("plan {name} deleted"))
            }
        }
    }
}
