//! `estafette plan`: manages plans.

use crate::lists::ListOptions;
use crate::output::{Column, bytes, joined, limit};
use crate::units::{self, Limit};
use crate::{CliError, Context};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use std::collections::BTreeSet;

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
    /// Features to leave out, separated by commas
    #[arg(long, value_name = "FEATURES", value_delimiter = ',', value_enum)]
    disable: Vec<wire::Feature>,
    /// Features to include again, separated by commas
    #[arg(long, value_name = "FEATURES", value_delimiter = ',', value_enum)]
    enable: Vec<wire::Feature>,
    /// A sending limit of each account, such as messages_per_day=200; may be repeated
    #[arg(long, value_name = "NAME=N|default", value_parser = rate)]
    account_limit: Vec<Rate>,
    /// A sending limit of a whole customer; may be repeated
    #[arg(long, value_name = "NAME=N|default", value_parser = rate)]
    customer_limit: Vec<Rate>,
}

/// The name of a sending limit, and its value or `None` for the server's default.
type Rate = (&'static str, Option<u64>);

fn rate(text: &str) -> Result<Rate, String> {
    let names = wire::PlanRates::default().named().map(|(name, _)| name);
    let (name, value) = text.split_once('=').ok_or("expected NAME=N or NAME=default")?;
    let name = names.into_iter().find(|known| *known == name.replace('-', "_"));
    let name = name.ok_or_else(|| format!("the limits are {}", names.join(", ")))?;
    let value = (value != "default").then(|| value.parse()).transpose();
    Ok((name, value.map_err(|_| "expected a number or default")?))
}

fn with_rates(mut rates: wire::PlanRates, changes: &[Rate]) -> wire::PlanRates {
    for (name, slot) in rates.named() {
        *slot = changes.iter().rfind(|(changed, _)| *changed == name).map_or(*slot, |(_, value)| *value);
    }
    rates
}

fn shown_rates(mut rates: wire::PlanRates) -> String {
    joined(rates.named().into_iter().filter_map(|(name, value)| Some(format!("{name}={}", (*value)?))))
}

impl Limits {
    /// The features that are left out after the change.
    fn disabled(&self, mut before: BTreeSet<wire::Feature>) -> Result<BTreeSet<wire::Feature>, CliError> {
        if let Some(both) = self.disable.iter().find(|feature| self.enable.contains(feature)) {
            return Err(CliError::argument("--disable", format!("{both} is also listed in --enable")));
        }
        before.retain(|feature| !self.enable.contains(feature));
        before.extend(&self.disable);
        Ok(before)
    }
}

const COLUMNS: [Column<wire::PlanInfo>; 11] = [
    ("NAME", |v| v.name.clone()),
    ("STORAGE", |v| limit(v.storage_bytes.map(bytes))),
    ("OVERCOMMIT", |v| crate::output::yes_no(v.overcommit)),
    ("MAILBOXES", |v| limit(v.mailboxes)),
    ("MAX DOMAINS", |v| limit(v.max_domains)),
    ("SUBDOMAINS", |v| limit(v.subdomains)),
    ("ALIASES", |v| limit(v.aliases)),
    ("DOMAINS", |v| v.domains.to_string()),
    ("WITHOUT", |v| joined(&v.disabled_features)),
    ("ACCOUNT LIMITS", |v| shown_rates(v.account_limits)),
    ("CUSTOMER LIMITS", |v| shown_rates(v.customer_limits)),
];

impl PlanCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        match self {
            PlanCommand::Create { name, limits } => {
                let body = wire::PlanFields {
                    name,
                    disabled_features: limits.disabled(BTreeSet::new())?,
                    account_limits: with_rates(wire::PlanRates::default(), &limits.account_limit),
                    customer_limits: with_rates(wire::PlanRates::default(), &limits.customer_limit),
                    storage_bytes: limits.storage.and_then(|limit| limit.0),
                    mailboxes: limits.mailboxes.and_then(|limit| limit.0),
                    subdomains: limits.subdomains.and_then(|limit| limit.0),
                    aliases: limits.aliases.and_then(|limit| limit.0),
                    overcommit: limits.overcommit.unwrap_or(false),
                    max_domains: limits.domains.and_then(|limit| limit.0),
                };
                let plan = client.send(&op::CreatePlan {}, &body)?;
                context.output.done(&plan, &format!("plan {} created", body.name))
            }
            PlanCommand::List(options) => {
                let plans = client.list(&op::ListPlans {}, options.query(None))?;
                context.output.list(&plans, &COLUMNS)
            }
            PlanCommand::Change { name, rename, limits } => {
                let before = client.call(&op::ShowPlan { plan: name.clone() })?;
                let update = wire::PlanUpdate {
                    name: rename,
                    disabled_features: Some(limits.disabled(before.disabled_features)?),
                    account_limits: Some(with_rates(before.account_limits, &limits.account_limit)),
                    customer_limits: Some(with_rates(before.customer_limits, &limits.customer_limit)),
                    storage_bytes: limits.storage.map(|limit| limit.0),
                    mailboxes: limits.mailboxes.map(|limit| limit.0),
                    subdomains: limits.subdomains.map(|limit| limit.0),
                    aliases: limits.aliases.map(|limit| limit.0),
                    overcommit: limits.overcommit,
                    max_domains: limits.domains.map(|limit| limit.0),
                };
                let plan = client.send(&op::ChangePlan { plan: name }, &update)?;
                context.output.done(&plan, &format!("plan {} changed", plan.name))
            }
            PlanCommand::Delete { name } => {
                let response = client.call(&op::DeletePlan { plan: name.clone() })?;
                context.output.done(&response, &format!("plan {name} deleted"))
            }
        }
    }
}
