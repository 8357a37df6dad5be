//! `estafette deleted`: lists, restores and purges deleted accounts and domains.

use crate::client::Client;
use crate::output::{Column, optional, timestamp};
use crate::{CliError, Context, confirm};
use clap::{Subcommand, ValueEnum};
use estafette_api_types as wire;
use hyper::Method;
use std::time::Duration;

#[derive(Debug, Subcommand)]
pub enum DeletedCommand {
    /// List the deleted accounts or domains, newest first
    List {
        /// What to list
        #[arg(value_enum)]
        kind: Kind,
        /// List only the accounts or subdomains of this domain
        #[arg(long)]
        domain: Option<String>,
    },
    /// Bring back an account or a domain with its mail and settings
    Restore {
        /// What to restore
        #[arg(value_enum)]
        kind: Kind,
        /// The ID, the username, the address or the name; of several, the last that was deleted
        name: String,
        /// Restore a domain on this plan instead of the one it had
        #[arg(long)]
        plan: Option<String>,
    },
    /// Remove a deleted account or domain and its mail for good
    Purge {
        /// What to purge
        #[arg(value_enum)]
        kind: Kind,
        /// The ID, the username, the address or the name; of several, the last that was deleted
        name: String,
        /// Skip the prompt
        #[arg(long)]
        yes: bool,
    },
    /// Show or set how long deletions can be undone; this also applies to earlier ones
    Keep {
        /// A time such as 7days
        #[arg(value_parser = humantime::parse_duration)]
        time: Option<Duration>,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Kind {
    /// Accounts that were deleted on their own
    #[value(alias = "accounts")]
    Account,
    /// Domains with their accounts
    #[value(alias = "domains")]
    Domain,
}

const ACCOUNTS: [Column<wire::DeletedAccount>; 6] = [
    ("ID", |v| v.id.to_string()),
    ("USERNAME", |v| v.username.clone()),
    ("ADDRESS", |v| optional(v.address.as_ref())),
    ("DELETED", |v| timestamp(v.deleted_ms)),
    ("BY", |v| v.deleted_by.clone()),
    ("KEPT UNTIL", |v| timestamp(v.purge_ms)),
];

const DOMAINS: [Column<wire::DeletedDomain>; 6] = [
    ("ID", |v| v.id.to_string()),
    ("NAME", |v| v.name.clone()),
    ("ACCOUNTS", |v| v.accounts.to_string()),
    ("DELETED", |v| timestamp(v.deleted_ms)),
    ("BY", |v| v.deleted_by.clone()),
    ("KEPT UNTIL", |v| timestamp(v.purge_ms)),
];

impl DeletedCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let (mut client, output) = (context.client()?, context.output);
        match self {
            DeletedCommand::List { kind, domain } => {
                let query = wire::ListQuery { domain, ..Default::default() };
                match kind {
                    Kind::Account => output.list(&client.list("/deleted/accounts", query)?, &ACCOUNTS),
                    Kind::Domain => output.list(&client.list("/deleted/domains", query)?, &DOMAINS),
                }
            }
            DeletedCommand::Restore { kind: Kind::Account, plan: Some(_), .. } => {
                Err(CliError::argument("--plan", "only a domain has a plan"))
            }
            DeletedCommand::Restore { kind, name, plan } => {
                let path = format!("{}/restore", find(&mut client, kind, &name)?);
                let restored: serde_json::Value = match kind {
                    Kind::Account => client.call(Method::POST, &path)?,
                    Kind::Domain => client.post(&path, &wire::DomainRestore { plan })?,
                };
                let noun = if matches!(kind, Kind::Account) { "account" } else { "domain" };
                output.done(&restored, &format!("{noun} {name} restored"))
            }
            DeletedCommand::Purge { kind, name, yes } => {
                let path = find(&mut client, kind, &name)?;
                if !yes {
                    confirm::ask(&format!("{name} and all its mail would be removed"))?;
                }
                let deletion: wire::Deletion = client.delete(&path)?;
                output.done(&deletion, &format!("{name} purged"))
            }
            DeletedCommand::Keep { time } => {
                let settings: wire::DeletionSettings = match time {
                    Some(time) => {
                        let keep_ms = u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
                        client.put("/deleted/settings", &wire::DeletionSettings { keep_ms })?
                    }
                    None => client.get("/deleted/settings")?,
                };
                let time = humantime::format_duration(Duration::from_millis(settings.keep_ms));
                output.done(&settings, &format!("deletions can be undone for {time}"))
            }
        }
    }
}

/// Returns the path of the deleted account or domain that `name` means.
fn find(client: &mut Client, kind: Kind, name: &str) -> Result<String, CliError> {
    let query = wire::ListQuery { search: name.to_owned(), ..Default::default() };
    let is_named = |text: &str| text.to_lowercase() == name.to_lowercase();
    let path = if kind == Kind::Account { "/deleted/accounts" } else { "/deleted/domains" };
    let id = match (name.parse::<u64>(), kind) {
        (Ok(id), _) => Some(id),
        (Err(_), Kind::Account) => {
            let all: Vec<wire::DeletedAccount> = client.list(path, query)?;
            let found = all
                .iter()
                .find(|one| is_named(&one.username) || one.address.as_deref().is_some_and(is_named));
            found.map(|one| one.id)
        }
        (Err(_), Kind::Domain) => {
            let all: Vec<wire::DeletedDomain> = client.list(path, query)?;
            all.iter().find(|one| is_named(&one.name)).map(|one| one.id)
        }
    };
    id.map(|id| format!("{path}/{id}")).ok_or_else(|| CliError::Refused {
        code: if kind == Kind::Account { "unknown-account" } else { "unknown-domain" }.to_owned(),
        message: format!("{name} is not among the deleted ones; see `estafette deleted list`"),
    })
}

/// The sentence that reports a deletion. `what` describes the object.
pub(super) fn sentence(deletion: &wire::Deletion, what: &str) -> String {
    match deletion.purge_ms {
        Some(ms) => {
            format!("deleted {what}; `estafette deleted restore` undoes this until {}", timestamp(ms))
        }
        None if deletion.purged => format!("deleted {what}"),
        None => format!("deleted {what}; the mail is removed in the background, see `estafette status`"),
    }
}
