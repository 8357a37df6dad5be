//! `estafette account preferences`, `delivery`, `disposable`, `rule` and `client-settings`, and
//! `estafette mailbox largest` and `empty`.

use crate::account::AccountArgument;
use crate::client::Client;
use crate::output::{Column, bytes, joined, optional, print_json, timestamp, yes_no};
use crate::user_rules::{read, time_ms};
use crate::{CliError, Context, confirm, units};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
pub enum OwnAccountCommand {
    /// Show or change the language, the time zone and the theme
    Preferences(Preferences),
    /// Show or change the folder separator and prefix of IMAP clients and Sieve scripts
    FolderNaming {
        #[command(flatten)]
        account: AccountArgument,
        /// The character between the levels of a name, such as / or .
        #[arg(long)]
        separator: Option<String>,
        /// The prefix of the account's folders, such as INBOX. [default: none]
        #[arg(long, requires = "separator")]
        prefix: Option<String>,
    },
    /// Show the forward, the group, and the groups that the account is in
    Delivery(AccountArgument),
    /// Manage disposable aliases, which the owner can switch off
    #[command(subcommand)]
    Disposable(DisposableCommand),
    /// Manage the Sieve script as a list of rules, and run a rule on stored mail
    #[command(subcommand)]
    Rule(RuleCommand),
    /// Show the settings for mail clients
    ClientSettings(AccountArgument),
}

#[derive(Args, Debug)]
pub struct Preferences {
    #[command(flatten)]
    account: AccountArgument,
    /// The language of the pages and of the server's mail, such as 'fr', or 'auto'
    #[arg(long)]
    language: Option<String>,
    /// A time zone such as Europe/Paris, or 'auto'
    #[arg(long, value_name = "ZONE")]
    time_zone: Option<String>,
    /// The colour scheme of the pages
    #[arg(long, value_parser = ["system", "light", "dark"])]
    theme: Option<String>,
}

#[derive(Debug, Subcommand)]
pub enum DisposableCommand {
    /// List the disposable aliases of an account
    List(AccountArgument),
    /// Create a disposable alias
    Create {
        #[command(flatten)]
        account: AccountArgument,
        /// The part before the @ [default: a random one]
        name: Option<String>,
        /// A reminder of who is given the address
        #[arg(long, default_value = "")]
        note: String,
        /// When mail starts to be rejected: 2027-01-31 or 2027-01-31T08:00:00Z
        #[arg(long, value_name = "TIME", value_parser = time_ms)]
        expires: Option<u64>,
    },
    /// Change a disposable alias; omitted options are unchanged
    Change {
        #[command(flatten)]
        account: AccountArgument,
        /// The address of the alias
        address: String,
        /// A reminder of who was given the address
        #[arg(long)]
        note: Option<String>,
        /// When mail starts to be rejected
        #[arg(long, value_name = "TIME", value_parser = time_ms)]
        expires: Option<u64>,
        /// Remove the expiry time
        #[arg(long, conflicts_with = "expires")]
        no_expiry: bool,
        /// Accept mail
        #[arg(long, value_name = "yes|no", value_parser = units::yes_or_no)]
        enabled: Option<bool>,
    },
    /// Delete a disposable alias, which frees its address
    Delete {
        #[command(flatten)]
        account: AccountArgument,
        /// The address of the alias
        address: String,
    },
}

#[derive(Debug, Subcommand)]
pub enum RuleCommand {
    /// List the rules in running order; with --json, in the form that 'set' reads
    List(AccountArgument),
    /// Replace the rules, unless they were changed since they were listed
    Set {
        #[command(flatten)]
        account: AccountArgument,
        /// The edited output of 'list --json'
        file: PathBuf,
    },
    /// Show the Sieve script that was last replaced
    Previous(AccountArgument),
    /// List the stored messages that match a rule
    Preview(RuleRun),
    /// Run a rule on stored messages; nothing is forwarded, and discarded mail goes to Trash
    Apply(RuleRun),
}

#[derive(Args, Debug)]
pub struct RuleRun {
    #[command(flatten)]
    account: AccountArgument,
    /// The name of the rule
    name: String,
    /// The mailbox to examine
    #[arg(long, default_value = "INBOX")]
    mailbox: String,
}

#[derive(Args, Debug)]
pub struct Empty {
    #[command(flatten)]
    account: AccountArgument,
    /// The mail to delete
    #[arg(value_enum)]
    target: wire::EmptyTarget,
    /// Repeat the username to skip the prompt of 'all'
    #[arg(long, value_name = "USERNAME")]
    confirm: Option<String>,
}

const PREFERENCES: [Column<wire::Preferences>; 3] = [
    ("language", |v| v.language.map_or_else(|| "auto".to_owned(), |it| it.to_string())),
    ("time zone", |v| v.time_zone.clone().unwrap_or_else(|| "auto".to_owned())),
    ("theme", |v| format!("{:?}", v.theme).to_lowercase()),
];

const DELIVERY: [Column<wire::AccountDelivery>; 9] = [
    ("forward enabled", |v| yes_no(v.forward.enabled)),
    ("forwards to", |v| joined(&v.forward.to)),
    ("forward keeps a copy", |v| yes_no(v.forward.keep_copy)),
    ("group enabled", |v| yes_no(v.group.enabled)),
    ("members", |v| joined(&v.group.to)),
    ("group keeps a copy", |v| yes_no(v.group.keep_copy)),
    ("member of", |v| joined(&v.member_of)),
    ("receives as", |v| joined(v.arriving.iter().map(|one| &one.address))),
    ("may send as", |v| joined(v.arriving.iter().filter(|one| one.may_send).map(|one| &one.address))),
];

const CLIENT_SETTINGS: [Column<wire::ClientSettings>; 6] = [
    ("login", |v| format!("{} or {}", v.address, v.username)),
    ("needs an app password", |v| yes_no(v.needs_app_password)),
    ("IMAP", |v| servers(v, wire::ClientProtocol::Imap)),
    ("POP3", |v| servers(v, wire::ClientProtocol::Pop3)),
    ("SMTP", |v| servers(v, wire::ClientProtocol::Smtp)),
    ("message size limit", |v| bytes(v.message_max_bytes)),
];

const FOLDER_NAMING: [Column<wire::FolderNaming>; 2] = [
    ("separator", |v| v.separator.clone()),
    ("prefix", |v| optional(Some(&v.prefix).filter(|prefix| !prefix.is_empty()))),
];

const DISPOSABLES: [Column<wire::DisposableAlias>; 5] = [
    ("ADDRESS", |v| v.address.clone()),
    ("ENABLED", |v| yes_no(v.enabled)),
    ("EXPIRES", |v| optional(v.expires_ms.map(timestamp))),
    ("EXPIRED", |v| yes_no(v.expired)),
    ("NOTE", |v| v.note.clone()),
];

const RULES: [Column<wire::Rule>; 4] = [
    ("NAME", |v| v.name.clone()),
    ("ENABLED", |v| yes_no(v.enabled)),
    ("CONDITIONS", |v| v.conditions.len().to_string()),
    ("MOVES TO", |v| optional(v.actions.move_to.as_ref())),
];

const MESSAGES: [Column<wire::MessageSummary>; 6] = [
    ("MAILBOX", |v| v.mailbox.clone()),
    ("UID", |v| v.uid.to_string()),
    ("RECEIVED", |v| timestamp(v.time_ms)),
    ("SIZE", |v| bytes(v.size)),
    ("FROM", |v| optional(v.from.as_ref())),
    ("SUBJECT", |v| optional(v.subject.as_ref())),
];

fn servers(settings: &wire::ClientSettings, protocol: wire::ClientProtocol) -> String {
    joined(settings.servers.iter().filter(|server| server.protocol == protocol).map(|server| {
        format!("{}:{} ({})", server.host, server.port, if server.starttls { "STARTTLS" } else { "TLS" })
    }))
}

impl OwnAccountCommand {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        match self {
            Self::Preferences(preferences) => preferences.run(context, client),
            Self::FolderNaming { account: AccountArgument { account }, separator, prefix } => {
                let prefix = prefix.unwrap_or_default();
                let naming = match separator {
                    Some(separator) => {
                        let body = wire::NewFolderNaming { separator, prefix, if_unused: false };
                        client.send(&op::SetFolderNaming { account }, &body)?
                    }
                    None => client.call(&op::ShowFolderNaming { account })?,
                };
                context.output.fields(&naming, &FOLDER_NAMING)
            }
            Self::Delivery(one) => {
                context.output.fields(&client.call(&op::ShowDelivery { account: one.account })?, &DELIVERY)
            }
            Self::Disposable(command) => command.run(context, client),
            Self::Rule(command) => command.run(context, client),
            Self::ClientSettings(one) => {
                let settings = client.call(&op::ShowClientSettings { account: one.account })?;
                context.output.fields(&settings, &CLIENT_SETTINGS)
            }
        }
    }
}

impl Preferences {
    fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let update = wire::PreferencesUpdate {
            language: crate::language::choice(self.language, "auto")?,
            time_zone: self.time_zone.map(|zone| Some(zone).filter(|zone| zone != "auto")),
            theme: self.theme.map(|theme| match theme.as_str() {
                "light" => wire::Theme::Light,
                "dark" => wire::Theme::Dark,
                _ => wire::Theme::System,
            }),
        };
        let preferences = client.send(&op::ChangePreferences { account: self.account.account }, &update)?;
        context.output.fields(&preferences, &PREFERENCES)
    }
}

impl DisposableCommand {
    fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        match self {
            Self::List(AccountArgument { account }) => {
                let all = client.list(&op::ListDisposableAliases { account }, wire::ListQuery::default())?;
                context.output.list(&all, &DISPOSABLES)
            }
            Self::Create { account, name, note, expires } => {
                let body = wire::NewDisposableAlias { name, note, expires_ms: expires };
                let alias = client.send(&op::CreateDisposableAlias { account: account.account }, &body)?;
                context.output.done(&alias, &format!("disposable alias {} created", alias.address))
            }
            Self::Change { account, address, note, expires, no_expiry, enabled } => {
                let expires_ms = (no_expiry || expires.is_some()).then_some(expires);
                let body = wire::DisposableAliasUpdate { note, expires_ms, enabled };
                let change = op::ChangeDisposableAlias { account: account.account, alias: address };
                let alias = client.send(&change, &body)?;
                context.output.done(&alias, &format!("disposable alias {} changed", alias.address))
            }
            Self::Delete { account: AccountArgument { account }, address } => {
                let done = client.call(&op::DeleteDisposableAlias { account, alias: address.clone() })?;
                context.output.done(&done, &format!("disposable alias {address} deleted"))
            }
        }
    }
}

/// Fetches the rules, which must be in the form of a list.
fn rules_of(client: &mut Client, account: &AccountArgument) -> Result<wire::RulesUpdate, CliError> {
    let wire::Rules { revision, rules, .. } =
        client.call(&op::ShowRules { account: account.account.clone() })?;
    let hand_written =
        || CliError::argument("the rules", "the script is hand-written; see `account sieve-script`");
    Ok(wire::RulesUpdate { revision, rules: rules.ok_or_else(hand_written)? })
}

impl RuleCommand {
    fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        match self {
            Self::List(account) => {
                let list = rules_of(client, &account)?;
                if context.output.is_json() {
                    print_json(&list)
                } else {
                    context.output.list(&list.rules, &RULES)
                }
            }
            Self::Set { account, file } => {
                let body: wire::RulesUpdate = serde_json::from_slice(&read(&file)?)
                    .map_err(|error| CliError::argument("the file", error))?;
                let rules = client.send(&op::ReplaceRules { account: account.account.clone() }, &body)?;
                let is_unused = rules.script.is_some() && rules.active_script.as_deref() != Some("rules");
                let note = if is_unused { ", but the script `rules` is not the active one" } else { "" };
                context.output.done(&rules, &format!("rules of {} saved{note}", account.account))
            }
            Self::Previous(one) => {
                let rules = client.call(&op::ShowRules { account: one.account })?;
                if context.output.is_json() {
                    return print_json(&wire::SieveScript { script: rules.previous });
                }
                rules.previous.unwrap_or_default().lines().try_for_each(|line| context.output.line(line))
            }
            Self::Preview(run) => {
                let preview = op::PreviewRule { account: run.account.account.clone() };
                context.output.list(&run.complete(client, &preview)?.items, &MESSAGES)
            }
            Self::Apply(run) => {
                let apply = op::ApplyRule { account: run.account.account.clone() };
                let total = run.complete(client, &apply)?;
                let wire::RuleRunResult { matched, examined, skipped, .. } = total;
                let sentence = format!("rule applied to {matched} of {examined} messages; {skipped} skipped");
                context.output.done(&total, &sentence)
            }
        }
    }
}

impl RuleRun {
    /// Follows the cursor to the oldest message, and adds up the results.
    fn complete<O>(self, client: &mut Client, operation: &O) -> Result<wire::RuleRunResult, CliError>
    where
        O: op::Operation<Query = op::NoQuery, Request = wire::RuleRun, Response = wire::RuleRunResult>,
    {
        let rule = rules_of(client, &self.account)?.rules.into_iter().find(|rule| rule.name == self.name);
        let rule =
            rule.ok_or_else(|| CliError::argument("the rule", format!("none is named '{}'", self.name)))?;
        let mut body = wire::RuleRun { rule, mailbox: self.mailbox, after: None };
        let mut total = wire::RuleRunResult::default();
        loop {
            let part = client.send(operation, &body)?;
            total.items.extend(part.items);
            total.examined += part.examined;
            total.matched += part.matched;
            total.skipped += part.skipped;
            body.after = part.next;
            if body.after.is_none() {
                return Ok(total);
            }
        }
    }
}

/// Prints the largest messages of an account.
pub(super) fn largest(
    context: &Context,
    client: &mut Client,
    account: &AccountArgument,
) -> Result<(), CliError> {
    let largest = client.call(&op::ListLargestMessages { account: account.account.clone() })?;
    if context.output.is_json() {
        return print_json(&largest);
    }
    context.output.list(&largest.items, &MESSAGES)?;
    if largest.complete {
        Ok(())
    } else {
        context.output.line("The account has too many messages to examine all.")
    }
}

impl Empty {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let target = self.target;
        let confirm = match target {
            wire::EmptyTarget::Trash | wire::EmptyTarget::Junk => String::new(),
            wire::EmptyTarget::All => {
                let details = client.call(&op::ShowAccount { account: self.account.account.clone() })?;
                let username = details.account.username;
                confirm::confirm(&username, &format!("all mail of {username}"), self.confirm)?;
                username
            }
        };
        let empty = op::EmptyMailboxes { account: self.account.account };
        let body = wire::EmptyMailboxes { target, confirm };
        let mut total = wire::EmptiedMailboxes { deleted: 0, more: true };
        while total.more {
            let part = client.send(&empty, &body)?;
            total = wire::EmptiedMailboxes { deleted: total.deleted + part.deleted, more: part.more };
        }
        context.output.done(&total, &format!("{} messages deleted", total.deleted))
    }
}
