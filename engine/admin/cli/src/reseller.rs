//! `estafette reseller` and `estafette support`: manage the accounts of these two roles.

use crate::lists::ListOptions;
use crate::output::{Column, bytes, joined, limit, timestamp, yes_no};
use crate::units::{self, Limit};
use crate::{CliError, Context, password_from_stdin, with_password};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;

#[derive(Debug, Subcommand)]
pub enum ResellerCommand {
    /// Create a reseller; a password is generated and shown once, and omitted totals are unlimited
    Create {
        #[command(flatten)]
        login: NewLogin,
        #[command(flatten)]
        allowance: AllowanceOptions,
    },
    /// List the resellers
    ///
    /// The sort keys are created, username and name.
    List(ListOptions),
    /// Show the allowance of a reseller, and how much of it is assigned
    Show {
        /// The username of the reseller
        username: String,
    },
    /// Change the allowance of a reseller; omitted options are unchanged
    Change {
        /// The username of the reseller
        username: String,
        #[command(flatten)]
        allowance: AllowanceOptions,
    },
    /// Give a customer to a reseller; its former reseller loses all access
    Assign {
        /// The username of the reseller
        username: String,
        /// The name of the customer
        customer: String,
        /// Also revoke the passwords, links, forwards and grants that the former reseller has set
        #[arg(long)]
        revoke: bool,
    },
    /// Return a customer from its reseller to the provider
    Release {
        /// The name of the customer
        customer: String,
        /// Also revoke the passwords, links, forwards and grants that the former reseller has set
        #[arg(long)]
        revoke: bool,
    },
}

#[derive(Debug, Subcommand)]
pub enum SupportCommand {
    /// Create a support account; a password is generated and shown once
    Create(NewLogin),
    /// List the support accounts
    ///
    /// The sort keys are created, username and name.
    List(ListOptions),
}

#[derive(Args, Debug)]
pub struct NewLogin {
    /// The login name, which must not end with a digit
    username: String,
    /// The name of the person or company
    #[arg(long, default_value = "")]
    name: String,
    /// Read the password from standard input
    #[arg(long)]
    password_stdin: bool,
}

#[derive(Args, Debug)]
pub struct AllowanceOptions {
    /// The plans that the reseller may assign, separated by commas
    #[arg(long, value_name = "PLANS", value_delimiter = ',')]
    plans: Option<Vec<String>>,
    /// Number of customers, or 'unlimited'
    #[arg(long, value_name = "N", value_parser = units::count_limit)]
    customers: Option<Limit<u32>>,
    /// Sum of the domains in the customers' plans, or 'unlimited'
    #[arg(long, value_name = "N", value_parser = units::count_limit)]
    domains: Option<Limit<u32>>,
    /// Sum of the mailboxes in the customers' plans and extras, or 'unlimited'
    #[arg(long, value_name = "N", value_parser = units::count_limit)]
    mailboxes: Option<Limit<u32>>,
    /// Sum of the storage in the customers' plans and extras: a size or 'unlimited'
    #[arg(long, value_name = "SIZE", value_parser = units::size_limit)]
    storage: Option<Limit<u64>>,
    /// Waive the proof of the domains that it enters
    #[arg(long, value_name = "yes|no", value_parser = units::yes_or_no)]
    any_domain: Option<bool>,
}

impl AllowanceOptions {
    fn apply(self, old: wire::ResellerAllowance) -> wire::ResellerAllowance {
        let plans = self.plans.map(|all| all.into_iter().filter(|name| !name.is_empty()).collect());
        wire::ResellerAllowance {
            plans: plans.unwrap_or(old.plans),
            customers: self.customers.map_or(old.customers, |limit| limit.0),
            domains: self.domains.map_or(old.domains, |limit| limit.0),
            mailboxes: self.mailboxes.map_or(old.mailboxes, |limit| limit.0),
            storage_bytes: self.storage.map_or(old.storage_bytes, |limit| limit.0),
            any_domain: self.any_domain.unwrap_or(old.any_domain),
        }
    }
}

impl NewLogin {
    fn body(self) -> Result<wire::NewOperator, CliError> {
        let password = password_from_stdin(self.password_stdin)?.map(Some);
        Ok(wire::NewOperator { username: self.username, real_name: self.name, password })
    }
}

fn share(assigned: Option<u64>, allowed: Option<u32>) -> String {
    format!("{} of {}", limit(assigned), limit(allowed))
}

fn storage(one: &wire::Reseller) -> String {
    format!(
        "{} of {}",
        limit(one.assigned.storage_bytes.map(bytes)),
        limit(one.allowance.storage_bytes.map(bytes))
    )
}

const COLUMNS: [Column<wire::Reseller>; 6] = [
    ("USERNAME", |v| v.username.clone()),
    ("NAME", |v| v.real_name.clone()),
    ("CUSTOMERS", |v| share(Some(v.assigned.customers), v.allowance.customers)),
    ("MAILBOXES", |v| share(v.assigned.mailboxes, v.allowance.mailboxes)),
    ("STORAGE", storage),
    ("DISABLED", |v| yes_no(v.disabled)),
];

const FIELDS: [Column<wire::Reseller>; 10] = [
    ("username", |v| v.username.clone()),
    ("name", |v| v.real_name.clone()),
    ("disabled", |v| yes_no(v.disabled)),
    ("created", |v| timestamp(v.created_ms)),
    ("plans", |v| joined(&v.allowance.plans)),
    ("customers", |v| share(Some(v.assigned.customers), v.allowance.customers)),
    ("domains", |v| share(v.assigned.domains, v.allowance.domains)),
    ("mailboxes", |v| share(v.assigned.mailboxes, v.allowance.mailboxes)),
    ("storage", storage),
    ("any domain", |v| yes_no(v.allowance.any_domain)),
];

const SUPPORT_COLUMNS: [Column<wire::AccountInfo>; 3] = [
    ("USERNAME", |v| v.username.clone()),
    ("NAME", |v| v.real_name.clone()),
    ("DISABLED", |v| yes_no(v.disabled)),
];

fn print_created(context: &Context, role: &str, created: &wire::CreatedOperator) -> Result<(), CliError> {
    let password = with_password(created.password.as_deref());
    context.output.done(created, &format!("{role} {} created{password}", created.account.username))
}

impl ResellerCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        let (customer, reseller, revoke) = match self {
            ResellerCommand::Create { login, allowance } => {
                let wire::NewOperator { username, real_name, password } = login.body()?;
                let allowance = allowance.apply(wire::ResellerAllowance::default());
                let body = wire::NewReseller { username, real_name, password, allowance };
                return print_created(context, "reseller", &client.send(&op::CreateReseller {}, &body)?);
            }
            ResellerCommand::List(options) => {
                let all = client.list(&op::ListResellers {}, options.query(None))?;
                return context.output.list(&all, &COLUMNS);
            }
            ResellerCommand::Show { username } => {
                let reseller = client.call(&op::ShowReseller { reseller: username })?;
                return context.output.fields(&reseller, &FIELDS);
            }
            ResellerCommand::Change { username, allowance } => {
                let old = client.call(&op::ShowReseller { reseller: username.clone() })?;
                let body = allowance.apply(old.allowance);
                let new = client.send(&op::SetResellerAllowance { reseller: username.clone() }, &body)?;
                return context.output.done(&new, &format!("reseller {username} changed"));
            }
            ResellerCommand::Assign { username, customer, revoke } => (customer, Some(username), revoke),
            ResellerCommand::Release { customer, revoke } => (customer, None, revoke),
        };
        let former = client.call(&op::ShowCustomer { customer: customer.clone() })?.reseller;
        let changed =
            client.send(&op::SetCustomerReseller { customer }, &wire::CustomerReseller { reseller })?;
        let holder = changed.reseller.as_deref().unwrap_or("the provider");
        context.output.done(&changed, &format!("customer {} now belongs to {holder}", changed.name))?;
        let Some(former) = former else { return Ok(()) };
        crate::leavers::review_role(context, &mut client, &changed.domain_names, &former, revoke)
    }
}

impl SupportCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        match self {
            SupportCommand::Create(login) => {
                let created = client.send(&op::CreateSupportAccount {}, &login.body()?)?;
                print_created(context, "support account", &created)
            }
            SupportCommand::List(options) => {
                let all = client.list(&op::ListSupportAccounts {}, options.query(None))?;
                context.output.list(&all, &SUPPORT_COLUMNS)
            }
        }
    }
}
