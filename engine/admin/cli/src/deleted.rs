//! `estafette deleted`: lists, restores and purges deleted accounts and domains.

use crate::client::Client;
use crate::output::{Column, optional, timestamp};
use crate::{CliError, Context, confirm};
use clap::{Subcommand, ValueEnum};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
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
        let mut client = context.client()?;
        let output = context.output;
        match self {
            DeletedCommand::List { kind, domain } => {
                let query = wire::ListQuery { domain, ..Default::default() };
                match kind {
                    Kind::Account => {
                        output.list(&client.list(&op::ListDeletedAccounts {}, query)?, &ACCOUNTS)
                    }
                    Kind::Domain => output.list(&client.list(&op::ListDeletedDomains {}, query)?, &DOMAINS),
                }
            }
            DeletedCommand::Restore { kind: Kind::Account, plan: Some(_), .. } => {
                Err(CliError::argument("--plan", "only a domain has a plan"))
            }
            DeletedCommand::Restore { kind, name, plan } => {
                let id = find(&mut client, kind, &name)?;
                match kind {
                    Kind::Account => {
                        let restored = client.call(&op::RestoreAccount { id })?;
                        output.done(&restored, &format!("account {name} restored"))
                    }
                    Kind::Domain => {
                        let restored = client.send(
                            &op::RestoreDomain { id },
                            &wire::DomainRestore { plan, waive_proof: false },
                        )?;
                        output.done(&restored, &format!("domain {name} restored"))
                    }
                }
            }
            DeletedCommand::Purge { kind, name, yes } => {
                let id = find(&mut client, kind, &name)?;
                if !yes {
                    confirm::ask(&format!("{name} and all its mail would be removed"))?;
                }
                let deletion = match kind {
                    Kind::Account => client.call(&op::PurgeAccount { id })?,
                    Kind::Domain => client.call(&op::PurgeDomain { id })?,
                };
                output.done(&deletion, &format!("{name} purged"))
            }
            DeletedCommand::Keep { time } => {
                let settings = match time {
                    Some(time) => {
                        let keep_ms = u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
                        client.send(&op::SetDeletionSettings {}, &wire::DeletionSettings { keep_ms })?
                    }
                    None => client.call(&op::ShowDeletionSettings {})?,
                };
                let time = humantime::format_duration(Duration::from_millis(settings.keep_ms));
                output.done(&settings, &format!("deletions can be undone for {time}"))
            }
        }
    }
}

/// Returns the ID of the deleted account or domain that `name` means.
fn find(client: &mut Client, kind: Kind, name: &str) -> Result<u64, CliError> {
    let query = wire::ListQuery { search: name.to_owned(), ..Default::default() };
    let is_named = |text: &str| text.to_lowercase() == name.to_lowercase();
    let id = match (name.parse::<u64>(), kind) {
        (Ok(id), _) => Some(id),
        (Err(_), Kind::Account) => {
            let all = client.list(&op::ListDeletedAccounts {}, query)?;
            let found = all
                .iter()
                .find(|one| is_named(&one.username) || one.address.as_deref().is_some_and(is_named));
            found.map(|one| one.id)
        }
        (Err(_), Kind::Domain) => {
            let all = client.list(&op::ListDeletedDomains {}, query)?;
            all.iter().find(|one| is_named(&one.name)).map(|one| one.id)
        }
    };
    id.ok_or_else(|| CliError::Refused {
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
