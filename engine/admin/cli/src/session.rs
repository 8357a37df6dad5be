//! `estafette session`: lists and ends the authenticated sessions of all nodes.

use crate::client::PAGE;
use crate::lists::ListOptions;
use crate::output::{Column, joined, optional, timestamp};
use crate::{CliError, Context};
use clap::{ArgGroup, Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use std::collections::BTreeSet;

#[derive(Debug, Subcommand)]
pub enum SessionCommand {
    /// List the web, IMAP, POP3, ManageSieve and submission sessions that are logged in
    ///
    /// The command fails if a node does not respond, after listing the sessions of the others.
    /// The sort keys are username, address, listener, client, login and active.
    List {
        #[command(flatten)]
        conditions: Conditions,
        #[command(flatten)]
        options: ListOptions,
    },
    /// End one session, or all that match
    ///
    /// The clients can log in again. To prevent that, change the password or disable the account,
    /// which also ends its sessions.
    #[command(group(ArgGroup::new("which").required(true).multiple(true).args(["id", "account", "domain", "client"])))]
    End {
        /// The ID of a session
        #[arg(conflicts_with_all = ["account", "domain", "client"])]
        id: Option<String>,
        #[command(flatten)]
        conditions: Conditions,
    },
    /// Show the successful and failed sign-ins of an account, latest first
    History {
        /// A username or an address
        account: String,
    },
    /// Show or set whether an account allows only one web session at a time
    Single {
        /// A username or an address
        account: String,
        /// `yes` makes each web sign-in end the other web sessions
        #[arg(value_parser = crate::units::yes_or_no, value_name = "yes|no", action = clap::ArgAction::Set)]
        single: Option<bool>,
    },
}

#[derive(Args, Debug)]
pub struct Conditions {
    /// Only the sessions of this account (a username or an address)
    #[arg(long)]
    account: Option<String>,
    /// Only the sessions of this domain
    #[arg(long)]
    domain: Option<String>,
    /// Only the sessions from this IP address or network
    #[arg(long, value_name = "NETWORK")]
    client: Option<String>,
}

const COLUMNS: [Column<wire::Session>; 7] = [
    ("ID", |v| v.id.clone()),
    ("USERNAME", |v| v.username.clone()),
    ("ADDRESS", |v| optional(v.address.as_ref())),
    ("LISTENER", |v| v.listener.clone()),
    ("CLIENT", |v| v.client.clone()),
    ("LOGIN (UTC)", |v| timestamp(v.login_ms)),
    ("ACTIVE (UTC)", |v| timestamp(v.active_ms)),
];

fn all_responded(unreachable: impl IntoIterator<Item = u64>) -> Result<(), CliError> {
    let nodes = joined(unreachable);
    if nodes.is_empty() { Ok(()) } else { Err(CliError::Unreachable { nodes }) }
}

impl SessionCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut api = context.client()?;
        match self {
            SessionCommand::List { conditions: Conditions { account, domain, client }, options } => {
                let wire::ListQuery { search, sort, order, .. } = options.query(None);
                let mut query = wire::SessionQuery {
                    account,
                    domain,
                    client,
                    search: Some(search),
                    sort,
                    order,
                    after: None,
                    limit: Some(PAGE),
                };
                let mut items = Vec::new();
                let mut unreachable = BTreeSet::new();
                loop {
                    let page = api.query(&op::ListSessions {}, &query)?;
                    query.after = page.next;
                    items.extend(page.items);
                    unreachable.extend(page.unreachable_nodes);
                    if query.after.is_none() {
                        context.output.list(&items, &COLUMNS)?;
                        return all_responded(unreachable);
                    }
                }
            }
            SessionCommand::History { account } => crate::sign_in::history(context, api, &account),
            SessionCommand::Single { account, single } => {
                crate::sign_in::single_session(context, api, &account, single)
            }
            SessionCommand::End { id, conditions: Conditions { account, domain, client } } => {
                let result = match id {
                    Some(id) => api.call(&op::EndSession { id })?,
                    None => {
                        let query = wire::EndSessionsQuery { account, domain, client, others: false };
                        api.query(&op::EndSessions {}, &query)?
                    }
                };
                context.output.done(&result, &format!("sessions ended: {}", result.ended))?;
                all_responded(result.unreachable_nodes)
            }
        }
    }
}
