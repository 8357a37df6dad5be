//! The commands that create, change and list old servers, and choose their domains.

use super::settings::{ServerSettings, cells_of};
use crate::client::Client;
use crate::output::{Column, joined, optional};
use crate::{CliError, Context};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;

/// The most domains in one request.
const DOMAINS_MAX: usize = 2_000;

#[derive(Debug, Subcommand)]
pub enum ObjectCommand {
    /// Name a server from which domains are to move
    #[command(mut_arg("host", |host| host.required(true)))]
    Create {
        /// A short name without a dot, such as old-1
        name: String,
        #[command(flatten)]
        settings: Box<ServerSettings>,
    },
    /// Change an old server for all its domains; omitted options are unchanged
    Change {
        /// The name of the old server
        name: String,
        /// A new name
        #[arg(long = "name", value_name = "NAME")]
        new_name: Option<String>,
        #[command(flatten)]
        settings: Box<ServerSettings>,
    },
    /// List the old servers; one that `migration server` has named has the name of its domain
    List,
    /// Show the settings of an old server, and the numbers of its domains
    Show {
        /// The name of the old server
        name: String,
    },
    /// Delete an old server of which no domain is migrating, with all passwords for it; the domains stay
    Delete {
        /// The name of the old server
        name: String,
    },
    /// List the domains of an old server, and how many of their accounts have moved
    Domains {
        /// The name of the old server
        name: String,
    },
    /// Add domains to an old server; the exit status is 1 if one is refused
    ///
    /// The domains keep their states. The server takes the place of one that `migration server` has named,
    /// and moves from the same address continue.
    AddDomain(AddDomain),
    /// Take domains that are not migrating out of an old server
    RemoveDomain {
        /// The name of the old server
        name: String,
        /// The domains
        #[arg(required = true)]
        domains: Vec<String>,
    },
}

#[derive(Args, Debug)]
pub struct AddDomain {
    /// The name of the old server
    name: String,
    /// The domains
    #[arg(required_unless_present = "same_host")]
    domains: Vec<String>,
    /// Add all domains for which an operator has named the same host with `migration server`
    #[arg(long)]
    same_host: bool,
    /// Remove the stored passwords of the accounts, which another host or port requires
    #[arg(long)]
    forget_passwords: bool,
}

const SERVERS: [Column<wire::OldServerInfo>; 5] = [
    ("NAME", |v| v.name.clone()),
    ("HOST", |v| v.server.host.clone()),
    ("MASTER USER", |v| optional(v.server.master.as_ref())),
    ("DOMAINS", domain_counts),
    ("MOVE", |v| v.waves.to_string()),
];

const DOMAINS: [Column<wire::OldServerDomain>; 5] = [
    ("DOMAIN", |v| v.domain.clone()),
    ("CUSTOMER", |v| v.customer.clone()),
    ("STATE", |v| if v.finishing { "finishing".to_owned() } else { v.state.to_string() }),
    ("MOVED", |v| format!("{}/{}", v.moved, v.accounts)),
    ("FAILED", |v| optional((v.failed > 0).then_some(v.failed))),
];

const ADDED: [Column<wire::AddedDomain>; 2] = [
    ("DOMAIN", |v| v.domain.clone()),
    ("RESULT", |v| v.error.as_ref().map_or_else(|| "added".to_owned(), |error| error.message.clone())),
];

fn domain_counts(info: &wire::OldServerInfo) -> String {
    let present = info.domains.iter().filter(|(_, count)| **count > 0);
    joined(present.map(|(state, count)| format!("{count} {state}")))
}

fn show(context: &Context, info: &wire::OldServerInfo) -> Result<(), CliError> {
    let head = [("name", info.name.clone()), ("host", info.server.host.clone())];
    let tail = [("domains", domain_counts(info)), ("move", info.waves.to_string())];
    context.output.cells(info, head.into_iter().chain(cells_of(&info.server)).chain(tail))
}

impl ObjectCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        match self {
            ObjectCommand::Create { name, settings } => {
                let update = wire::OldServerUpdate { name: Some(name), ..settings.update()? };
                show(context, &client.send(&op::CreateOldServer {}, &update)?)
            }
            ObjectCommand::Change { name, new_name, settings } => {
                let update = wire::OldServerUpdate { name: new_name, ..settings.update()? };
                show(context, &client.send(&op::ChangeOldServer { server: name }, &update)?)
            }
            ObjectCommand::List => context
                .output
                .list(&client.list(&op::ListOldServers {}, wire::ListQuery::default())?, &SERVERS),
            ObjectCommand::Show { name } => show(context, &client.call(&op::ShowOldServer { server: name })?),
            ObjectCommand::Delete { name } => {
                let info = client.call(&op::DeleteOldServer { server: name })?;
                context.output.done(&info, &format!("deleted the old server {}", info.name))
            }
            ObjectCommand::Domains { name } => {
                let all =
                    client.list(&op::ListOldServerDomains { server: name }, wire::ListQuery::default())?;
                context.output.list(&all, &DOMAINS)
            }
            ObjectCommand::AddDomain(arguments) => arguments.run(context, &mut client),
            ObjectCommand::RemoveDomain { name, domains } => remove(context, &mut client, &name, &domains),
        }
    }
}

/// Removes each domain, even if another one is refused.
fn remove(context: &Context, client: &mut Client, name: &str, domains: &[String]) -> Result<(), CliError> {
    let mut refused = Vec::new();
    for domain in domains {
        match client.call(&op::RemoveOldServerDomain { server: name.to_owned(), domain: domain.clone() }) {
            Err(CliError::Refused { message, .. }) if domains.len() > 1 => {
                refused.push(format!("{domain}: {message}"));
            }
            result => result.map(drop)?,
        }
    }
    if !refused.is_empty() {
        return Err(CliError::Refused { code: "incomplete".to_owned(), message: refused.join("\n") });
    }
    let info = client.call(&op::ShowOldServer { server: name.to_owned() })?;
    context.output.done(&info, &format!("removed {} from the old server {name}", joined(domains)))
}

impl AddDomain {
    fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let named = self.domains.chunks(DOMAINS_MAX).map(|chunk| (chunk.to_vec(), false));
        let mut rows = Vec::new();
        for (domains, same_host) in named.chain(self.same_host.then(|| (Vec::new(), true))) {
            let request =
                wire::NewOldServerDomains { domains, same_host, forget_passwords: self.forget_passwords };
            rows.extend(client.send(&op::AddOldServerDomains { server: self.name.clone() }, &request)?.items);
        }
        if rows.is_empty() {
            return context.output.done(&rows, "no further domain has an old server with this host");
        }
        context.output.list(&rows, &ADDED)?;
        match rows.iter().filter(|row| row.error.is_some()).count() {
            0 => Ok(()),
            count => {
                let message = format!("{count} of {} domains were not added", rows.len());
                Err(CliError::Refused { code: "incomplete".to_owned(), message })
            }
        }
    }
}
