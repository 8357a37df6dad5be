//! `estafette domain`: manages domains.

use crate::client::Client;
use crate::credentials::{OnboardingOptions, onboarding_lines};
use crate::lists::ListOptions;
use crate::output::{Column, bytes, joined, optional, timestamp, yes_no};
use crate::{CliError, Context, confirm, password_from_stdin, units, with_password};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;

#[derive(Debug, Subcommand)]
pub enum DomainCommand {
    /// Create a domain with its administrator account and its default addresses
    ///
    /// The default addresses are abuse, hostmaster, postmaster and webmaster. They are aliases of the
    /// administrator. --language also sets the language of the domain's service mail.
    Create(Box<Create>),
    /// Rename a domain
    ///
    /// The old name becomes a domain alias, so mail and logins with it go on working.
    Rename {
        /// The domain
        name: String,
        /// The new name, which is free or an alias of this domain
        new_name: String,
    },
    /// List domains
    ///
    /// A search examines names and descriptions. The sort keys are name, plan, accounts and used.
    List {
        /// List only the domains on this plan
        #[arg(long)]
        plan: Option<String>,
        #[command(flatten)]
        options: ListOptions,
    },
    /// Show a domain, its use of the plan, and its default addresses
    Show {
        /// The name of the domain
        name: String,
    },
    /// Print the DNS records that a domain needs, or check the published ones
    ///
    /// With --check, the exit status is 0 if the records work, even with warnings; 1 if one is
    /// missing or wrong; and 75 if only a DNS look-up failed, so that the check should be repeated.
    Dns(crate::domain_dns::Dns),
    /// Show whether a domain is proven to belong to its customer, and the TXT records that would prove it
    Proof(crate::domain_proof::Proof),
    /// Show or replace the signature that the webmail gives to the addresses of a domain
    ///
    /// The placeholders are `{name}`, `{address}`, `{domain}`, `{writer}` (the colleague who writes in a
    /// shared mailbox) and `{signature}` (the user's own). A line is left out if all its placeholders are empty.
    Signature(crate::domain_signature::Signature),
    /// Change a domain; omitted options are unchanged
    #[command(alias = "update")]
    Change(Box<Change>),
    /// Show nearly full mailboxes, faulty DNS records and stuck mail
    Warnings {
        /// The name of the domain
        name: String,
    },
    /// Delete a domain with all its accounts; `estafette deleted` restores it for some time
    Delete {
        /// The name of the domain
        name: String,
        /// Repeat the name to skip the prompt
        #[arg(long, value_name = "NAME")]
        confirm: Option<String>,
        /// Remove the mail at once, so that the deletion cannot be undone
        #[arg(long)]
        purge: bool,
    },
    /// Defer all mail for a domain and its subdomains, reject their logins and end their sessions
    Suspend {
        /// The name of the domain
        name: String,
    },
    /// End the suspension of a domain
    Resume {
        /// The name of the domain
        name: String,
    },
    /// Show or change the sending limits, DSN language, source address pool and MTA-STS policy
    ///
    /// The limits apply to all accounts of the domain together. Omitted options are unchanged.
    Sending(Box<crate::sending::DomainSending>),
    /// Manage the accounts that have all rights in a domain
    #[command(subcommand)]
    Administrator(crate::permissions::AdministratorCommand),
    /// Manage the accounts that have some rights in a domain
    #[command(subcommand)]
    Delegate(crate::permissions::DelegateCommand),
    /// List or revoke what former delegates and resellers have set
    #[command(subcommand)]
    FormerStaff(crate::leavers::FormerStaffCommand),
    /// Show or change what owners may do by default; omitted options are unchanged
    Permissions {
        /// The name of the domain
        name: String,
        #[command(flatten)]
        options: crate::permissions::PermissionOptions,
    },
    /// Manage domain aliases
    #[command(subcommand)]
    Alias(DomainAliasCommand),
    /// Manage the DKIM keys of a domain or domain alias
    #[command(subcommand)]
    Dkim(crate::signing::DkimCommand),
    /// Set the recipient of mail to unknown addresses
    CatchAll {
        /// The name of the domain
        name: String,
        /// An account or an alias
        #[arg(required_unless_present = "none")]
        to: Option<String>,
        /// Reject mail to unknown addresses
        #[arg(long, conflicts_with = "to")]
        none: bool,
    },
}

#[derive(Args, Debug)]
pub struct Create {
    /// The name of the domain
    name: String,
    /// Make a new customer with this plan for the domain (see `estafette plan list`)
    #[arg(long, required_unless_present_any = ["subdomain_of", "customer"], conflicts_with = "subdomain_of")]
    plan: Option<String>,
    /// Add the domain to this customer, whose administrator it gets unless options describe another
    #[arg(long, conflicts_with_all = ["plan", "subdomain_of"])]
    customer: Option<String>,
    /// Create it as a subdomain that shares this domain's plan
    #[arg(long, value_name = "DOMAIN")]
    subdomain_of: Option<String>,
    /// Which server is responsible for its mail [default: live]
    #[arg(long, value_enum)]
    state: Option<wire::DomainState>,
    /// Do not vouch for the name: the domain is only a claim until the DNS proves it
    #[arg(long)]
    require_proof: bool,
    /// Go on although another customer has an unproven claim to the name
    #[arg(long)]
    contest: bool,
    /// The prefix of usernames, as in example0001 [default: derived from the name]
    #[arg(long)]
    prefix: Option<String>,
    /// Free text
    #[arg(long, default_value = "")]
    description: String,
    /// The contact address
    #[arg(long, value_name = "ADDRESS")]
    contact: Option<String>,
    /// The quota of accounts that are created without one
    #[arg(long, value_name = "SIZE", value_parser = units::size)]
    default_quota: Option<u64>,
    /// Use this account of the same customer as the administrator
    #[arg(long, value_name = "ACCOUNT", conflicts_with_all = ["administrator_address", "administrator_name"])]
    administrator: Option<String>,
    /// The local part of the new administrator's address [default: admin]
    #[arg(long, value_name = "NAME")]
    administrator_address: Option<String>,
    /// The administrator's real name
    #[arg(long, value_name = "TEXT", default_value = "")]
    administrator_name: String,
    /// The administrator's quota: a size, 'default' or 'unlimited'
    #[arg(long, value_name = "SIZE", default_value = "default", value_parser = units::quota)]
    administrator_quota: wire::Quota,
    /// Read the administrator's password from standard input instead of generating one
    #[arg(long)]
    password_stdin: bool,
    #[command(flatten)]
    onboarding: OnboardingOptions,
}

#[derive(Args, Debug)]
pub struct Change {
    /// The name of the domain
    name: String,
    /// Free text
    #[arg(long)]
    description: Option<String>,
    /// The contact address; an empty value removes it
    #[arg(long, value_name = "ADDRESS")]
    contact: Option<String>,
    /// The quota of accounts that are created without one
    #[arg(long, value_name = "SIZE", value_parser = units::size)]
    default_quota: Option<u64>,
    /// The new plan, for all domains of the customer
    #[arg(long)]
    plan: Option<String>,
    /// The new administrator, who also gets the mail for postmaster and the other default addresses
    #[arg(long, value_name = "ACCOUNT")]
    administrator: Option<String>,
    /// A host name for the manager and the webmail; an empty value removes it
    #[arg(long, visible_alias = "webmail-host", value_name = "HOST")]
    manager_host: Option<String>,
    /// A host name for IMAP, such as imap.example.org; an empty value removes it
    #[arg(long, value_name = "HOST")]
    imap_host: Option<String>,
    /// A host name for POP3, such as pop.example.org; an empty value removes it
    #[arg(long, value_name = "HOST")]
    pop_host: Option<String>,
    /// A host name for submission, such as smtp.example.org; an empty value removes it
    #[arg(long, value_name = "HOST")]
    smtp_host: Option<String>,
    /// Whether the accounts see each other in a read-only address book
    #[arg(long, value_name = "BOOL")]
    address_book: Option<bool>,
    /// Which server is responsible for its mail; the accounts of a live domain count as moved
    #[arg(long, value_enum)]
    state: Option<wire::DomainState>,
    /// The language of invitations and other service mail; 'default' follows the parent or the server
    #[arg(long)]
    language: Option<String>,
    /// Change the state even if accounts would miss mail
    #[arg(long, requires = "state")]
    force: bool,
}

#[derive(Debug, Subcommand)]
pub enum DomainAliasCommand {
    /// Add a domain alias
    Add {
        /// The domain
        name: String,
        /// The domain alias
        alias: String,
    },
    /// Remove a domain alias
    Remove {
        /// The domain
        name: String,
        /// The domain alias
        alias: String,
    },
}

fn own_host(details: &wire::DomainDetails, host: Option<&String>) -> String {
    match host {
        Some(host) if !details.domain.working_hosts.contains(host) => {
            format!("{host} (not in use until it leads here and has a certificate)")
        }
        _ => optional(host),
    }
}

const COLUMNS: [Column<wire::DomainOverview>; 11] = [
    ("NAME", |v| v.domain.name.clone()),
    ("PREFIX", |v| v.domain.prefix.clone()),
    ("CUSTOMER", |v| v.domain.customer.clone()),
    ("PLAN", |v| v.domain.plan.clone()),
    ("SUBDOMAIN OF", |v| optional(v.domain.subdomain_of.as_ref())),
    ("ADMINISTRATOR", |v| v.domain.administrator.clone()),
    ("ACCOUNTS", |v| v.accounts.to_string()),
    ("USED", |v| bytes(v.usage.used_bytes)),
    ("STATE", |v| v.domain.state.to_string()),
    ("SUSPENDED", |v| yes_no(v.domain.suspended)),
    ("DESCRIPTION", |v| v.domain.description.clone()),
];

const FIELDS: [Column<wire::DomainDetails>; 25] = [
    ("name", |v| v.domain.name.clone()),
    ("domain aliases", |v| joined(&v.domain.aliases)),
    ("prefix", |v| v.domain.prefix.clone()),
    ("customer", |v| v.domain.customer.clone()),
    ("plan", |v| v.domain.plan.clone()),
    ("subdomain of", |v| optional(v.domain.subdomain_of.as_ref())),
    ("description", |v| v.domain.description.clone()),
    ("contact", |v| optional(v.domain.contact.as_ref())),
    ("default quota", |v| bytes(v.domain.default_quota_bytes)),
    ("administrator", |v| v.domain.administrator.clone()),
    ("state", |v| v.domain.state.to_string()),
    ("proof", |v| v.domain.proof.method.map_or("none", wire::ProofMethod::as_str).to_owned()),
    ("suspended", |v| yes_no(v.domain.suspended)),
    ("catch-all", |v| optional(v.domain.catch_all.as_ref())),
    ("manager host", |v| own_host(v, v.domain.manager_host.as_ref())),
    ("IMAP host", |v| own_host(v, v.domain.imap_host.as_ref())),
    ("POP3 host", |v| own_host(v, v.domain.pop_host.as_ref())),
    ("submission host", |v| own_host(v, v.domain.smtp_host.as_ref())),
    ("address book", |v| yes_no(v.domain.address_book)),
    ("language", |v| v.domain.language.map_or_else(|| "default".to_owned(), |tag| tag.to_string())),
    ("created", |v| timestamp(v.domain.created_ms)),
    ("mailboxes", |v| usage(v.mailboxes, |count| count.to_string())),
    ("storage", |v| usage(v.storage_bytes, bytes)),
    ("subdomains", |v| usage(v.subdomains, |count| count.to_string())),
    ("default addresses", default_addresses),
];

pub(crate) fn usage(usage: wire::PlanUsage, render: fn(u64) -> String) -> String {
    match usage.allowed {
        Some(allowed) => format!("{} of {}", render(usage.used), render(allowed)),
        None => format!("{} (unlimited)", render(usage.used)),
    }
}

fn default_addresses(details: &wire::DomainDetails) -> String {
    let route =
        |default: &wire::DefaultAddress| format!("{} → {}", default.address, joined(&default.destinations));
    details.default_addresses.iter().map(route).collect::<Vec<_>>().join("; ")
}

fn rename(context: &Context, client: &mut Client, old: &str, name: String) -> Result<(), CliError> {
    let sentence = format!("{old} is now {name}; publish the records of `estafette domain dns {name}`");
    let details = client.send(
        &op::RenameDomain { domain: old.to_owned() },
        &wire::DomainRename { name, waive_proof: false },
    )?;
    context.output.done(&details, &sentence)
}

fn resumed(details: wire::DomainDetails) -> (wire::DomainDetails, String) {
    let name = &details.domain.name;
    let sentence = match &details.domain.suspended_with {
        Some(cause) => format!("{name} stays suspended until its customer or parent {cause} is resumed"),
        None => format!("{name} resumed"),
    };
    (details, sentence)
}

impl DomainCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        let suspended = |value| wire::DomainUpdate { suspended: Some(value), ..Default::default() };
        let (details, sentence) = match self {
            DomainCommand::Rename { name, new_name } => {
                return rename(context, &mut client, &name, new_name);
            }
            DomainCommand::Create(create) => return create.run(context, &mut client),
            DomainCommand::Administrator(command) => return command.run(context, &mut client),
            DomainCommand::Delegate(command) => return command.run(context, &mut client),
            DomainCommand::FormerStaff(command) => return command.run(context, &mut client),
            DomainCommand::Permissions { name, options } => {
                return options.run_on_domain(context, &mut client, name);
            }
            DomainCommand::Dkim(command) => return command.run(context, &mut client),
            DomainCommand::Sending(sending) => return sending.run(context, &mut client),
            DomainCommand::Proof(proof) => return proof.run(context, &mut client),
            DomainCommand::Signature(signature) => return signature.run(context, &mut client),
            DomainCommand::Dns(dns) => return dns.run(context, &mut client),
            DomainCommand::List { plan, options } => {
                let wire::ListQuery { search, sort, order, .. } = options.query(None);
                let query = wire::DomainQuery { plan, search, sort, order, after: None, limit: None };
                let items = client.list(&op::ListDomains {}, query)?;
                return context.output.list(&items, &COLUMNS);
            }
            DomainCommand::Show { name } => {
                return context.output.fields(&client.call(&op::ShowDomain { domain: name })?, &FIELDS);
            }
            DomainCommand::Warnings { name } => {
                return crate::routing::warnings(context, &mut client, &name);
            }
            DomainCommand::Delete { name, confirm, purge } => {
                return delete(context, &mut client, &name, confirm, purge);
            }
            DomainCommand::Change(change) => return change.run(context, &mut client),
            DomainCommand::Suspend { name } => {
                let details = client.send(&op::ChangeDomain { domain: name.clone() }, &suspended(true))?;
                (details, format!("{name} suspended"))
            }
            DomainCommand::Resume { name } => {
                resumed(client.send(&op::ChangeDomain { domain: name }, &suspended(false))?)
            }
            DomainCommand::Alias(DomainAliasCommand::Add { name, alias }) => {
                let sentence = format!("{alias} is now an alias of {name}");
                (
                    client
                        .query(&op::AddDomainAlias { domain: name, alias }, &wire::ProofQuery::default())?,
                    sentence,
                )
            }
            DomainCommand::Alias(DomainAliasCommand::Remove { name, alias }) => {
                let removed = client.call(&op::RemoveDomainAlias { domain: name, alias: alias.clone() })?;
                return alias_removed(context, &alias, &removed);
            }
            DomainCommand::CatchAll { name, to, none: _ } => {
                let sentence = format!("catch-all of {name}: {}", to.as_deref().unwrap_or("none"));
                match to {
                    Some(to) => {
                        (client.send(&op::SetCatchAll { domain: name }, &wire::CatchAll { to })?, sentence)
                    }
                    None => (client.call(&op::RemoveCatchAll { domain: name })?, sentence),
                }
            }
        };
        context.output.done(&details, &sentence)
    }
}

fn alias_removed(context: &Context, alias: &str, result: &wire::RemovedDomainAlias) -> Result<(), CliError> {
    context
        .output
        .done(result, &format!("{alias} is no longer an alias of {}", result.details.domain.name))?;
    let warn = |list| context.output.line(&format!("warning: {list} still passes mail to {alias}"));
    result.still_named_by.iter().try_for_each(warn)
}

impl Change {
    fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let update = wire::DomainUpdate {
            description: self.description,
            contact: self.contact.map(|contact| (!contact.is_empty()).then_some(contact)),
            default_quota_bytes: self.default_quota,
            plan: self.plan,
            suspended: None,
            administrator: self.administrator,
            manager_host: self.manager_host.map(|host| (!host.is_empty()).then_some(host)),
            imap_host: self.imap_host.map(|host| (!host.is_empty()).then_some(host)),
            pop_host: self.pop_host.map(|host| (!host.is_empty()).then_some(host)),
            smtp_host: self.smtp_host.map(|host| (!host.is_empty()).then_some(host)),
            address_book: self.address_book,
            state: self.state,
            force: self.force,
            waive_proof: false,
            language: crate::language::choice(self.language, "default")?,
        };
        let details = client.send(&op::ChangeDomain { domain: self.name.clone() }, &update)?;
        context.output.done(&details, &format!("{} changed", self.name))?;
        self.state.map_or(Ok(()), |_| crate::migration::explain_state(context, client, &self.name))
    }
}

impl Create {
    fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let is_described = self.administrator_address.is_some()
            || !self.administrator_name.is_empty()
            || self.administrator_quota != wire::Quota::Named(wire::NamedQuota::Default)
            || self.password_stdin;
        let new_administrator = wire::NewAdministrator {
            local: self.administrator_address.unwrap_or_else(|| "admin".to_owned()),
            real_name: self.administrator_name,
            quota: Some(self.administrator_quota),
            password: password_from_stdin(self.password_stdin && self.administrator.is_none())?.map(Some),
            ..Default::default()
        };
        let onboarding = self.onboarding.body();
        let body = wire::NewDomain {
            name: self.name,
            prefix: self.prefix,
            plan: self.plan,
            customer: self.customer,
            subdomain_of: self.subdomain_of,
            description: self.description,
            contact: self.contact,
            default_quota_bytes: self.default_quota,
            new_administrator: is_described.then_some(new_administrator),
            language: onboarding.as_ref().and_then(|wanted| wanted.language),
            onboarding,
            administrator: self.administrator,
            state: self.state,
            waive_proof: self.require_proof.then_some(false),
            contest: self.contest,
        };
        let created = client.send(&op::CreateDomain {}, &body)?;
        let wire::Credentials { username, password } = &created.administrator;
        let name = &created.details.domain.name;
        let password = with_password(password.as_deref());
        context
            .output
            .done(&created, &format!("domain {name} created; its administrator is {username}{password}"))?;
        if created.details.domain.proof.method.is_none() {
            context.output.line(&crate::domain_proof::describe(&created.details.domain))?;
            context.output.lines(&crate::domain_proof::records(&created.details.domain))?;
        } else if body.state.is_some() {
            crate::migration::explain_state(context, client, name)?;
        }
        context.output.lines(&onboarding_lines(created.onboarding.as_ref()))
    }
}

fn delete(
    context: &Context,
    client: &mut Client,
    name: &str,
    confirmed: Option<String>,
    purge: bool,
) -> Result<(), CliError> {
    let wire::DomainDetails { domain, accounts, aliases, .. } =
        client.call(&op::ShowDomain { domain: name.to_owned() })?;
    let name = domain.name;
    let what = format!("the domain {name} with {accounts} accounts, all their mail, and {aliases} aliases");
    confirm::confirm(&name, &what, confirmed)?;
    let query = wire::DeleteQuery { confirm: name.clone(), purge };
    let deletion = client.query(&op::DeleteDomain { domain: name }, &query)?;
    context.output.done(&deletion, &crate::deleted::sentence(&deletion, &what))
}
