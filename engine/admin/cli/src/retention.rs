//! `estafette retention`.

use crate::client::Client;
use crate::confirm::confirm;
use crate::output::{Column, bytes, print_json, yes_no};
use crate::{CliError, Context};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_types::MailboxName;

#[derive(Debug, Subcommand)]
pub enum RetentionCommand {
    /// Show the rules of a customer, a domain or an account, and those that it inherits
    Show(Level),
    /// Add or change the rule for a folder
    ///
    /// The command first shows how much mail would be deleted, and saves the rule only after a
    /// confirmation.
    Set {
        #[command(flatten)]
        level: Level,
        #[command(flatten)]
        folder: Folder,
        /// The days for which a message stays in the folder. 0 exempts the folder from wider rules
        #[arg(long)]
        days: u32,
        /// Leave out the folders below it
        #[arg(long)]
        no_subfolders: bool,
        #[command(flatten)]
        consent: Consent,
    },
    /// Remove the rule for a folder
    ///
    /// Another rule may then cover the folder. If mail would be deleted, the command needs a confirmation.
    Remove {
        #[command(flatten)]
        level: Level,
        #[command(flatten)]
        folder: Folder,
        #[command(flatten)]
        consent: Consent,
    },
    /// List the folders of an account whose mail is deleted after a time
    Folders {
        /// The username or an address of the account
        account: String,
    },
}

#[derive(Args, Debug)]
#[group(required = true, multiple = false)]
pub struct Level {
    /// The rules of this customer
    #[arg(long)]
    customer: Option<String>,
    /// The rules of this domain
    #[arg(long)]
    domain: Option<String>,
    /// The rules of this account
    #[arg(long)]
    account: Option<String>,
}

#[derive(Args, Debug)]
#[group(required = true, multiple = false)]
pub struct Folder {
    /// A special folder, or all folders
    #[arg(long, value_enum)]
    folder: Option<wire::RetentionFolder>,
    /// The full name of a folder, such as Lists/News
    #[arg(long)]
    name: Option<String>,
}

#[derive(Args, Debug)]
pub struct Consent {
    /// Only show how much mail would be deleted
    #[arg(long, conflicts_with = "confirm")]
    dry_run: bool,
    /// The name of the customer, domain or account again, instead of a prompt
    #[arg(long, value_name = "NAME")]
    confirm: Option<String>,
}

const RULES: [Column<wire::InheritedRetentionRule>; 4] = [
    ("folder", |v| {
        v.rule.name.as_ref().map_or_else(|| v.rule.folder.to_string(), |name| format!("\"{name}\""))
    }),
    ("subfolders", |v| yes_no(v.rule.subfolders)),
    ("days", |v| if v.rule.days == 0 { "never deleted".to_owned() } else { v.rule.days.to_string() }),
    ("set for", |v| source(v.source)),
];

const FOLDERS: [Column<wire::RetainedFolder>; 3] =
    [("folder", |v| v.name.clone()), ("days", |v| v.days.to_string()), ("set for", |v| source(v.source))];

const LOSSES: [Column<wire::AccountRetentionPreview>; 3] = [
    ("account", |v| v.account.clone()),
    ("messages", |v| v.messages.to_string()),
    ("size", |v| bytes(v.bytes)),
];

const PREVIEW: [Column<wire::RetentionPreview>; 4] = [
    ("messages to delete", |v| v.messages.to_string()),
    ("size", |v| bytes(v.bytes)),
    ("accounts affected", |v| format!("{} of {}", v.affected_accounts, v.examined_accounts)),
    ("accounts skipped for a legal hold", |v| v.held_accounts.to_string()),
];

fn source(source: wire::RetentionSource) -> String {
    let name = match source {
        wire::RetentionSource::Account => "account",
        wire::RetentionSource::Domain => "domain",
        wire::RetentionSource::Customer => "customer",
        wire::RetentionSource::Filter => "spam filter",
    };
    name.to_owned()
}

impl RetentionCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let client = &mut Client::connect(&context.data)?;
        match self {
            RetentionCommand::Show(level) => {
                let target = level.target();
                print_rules(context, &target, &target.show(client)?)
            }
            RetentionCommand::Set { level, folder, days, no_subfolders, consent } => {
                let target = level.target();
                let rule = wire::RetentionRule { subfolders: !no_subfolders, days, ..folder.rule()? };
                let mut rules = target.show(client)?.rules;
                rules.retain(|other| !other.has_same_folder(&rule));
                rules.push(rule);
                consent.replace(context, client, &target, rules, days > 0)
            }
            RetentionCommand::Remove { level, folder, consent } => {
                let target = level.target();
                let rule = folder.rule()?;
                let mut rules = target.show(client)?.rules;
                let position = rules.iter().position(|other| other.has_same_folder(&rule));
                let reason = format!("{} has no rule of its own for this folder", target.name);
                rules.remove(position.ok_or_else(|| CliError::argument("the folder", reason))?);
                consent.replace(context, client, &target, rules, false)
            }
            RetentionCommand::Folders { account } => {
                context.output.list(&client.call(&op::ListRetainedFolders { account })?.folders, &FOLDERS)
            }
        }
    }
}

impl Folder {
    /// A rule that names the folder, and deletes nothing.
    fn rule(self) -> Result<wire::RetentionRule, CliError> {
        let name = self.name.as_deref().map(MailboxName::parse).transpose();
        let name = name.map_err(|error| CliError::argument("--name", error))?.map(|name| name.to_string());
        let folder = self.folder.unwrap_or(wire::RetentionFolder::Named);
        Ok(wire::RetentionRule { folder, name, subfolders: true, days: 0 })
    }
}

impl Consent {
    /// Shows the effect of `rules`, and saves them. `deletes_later` asks for a confirmation even if no mail
    /// is old enough yet.
    fn replace(
        self,
        context: &Context,
        client: &mut Client,
        target: &Target,
        rules: Vec<wire::RetentionRule>,
        deletes_later: bool,
    ) -> Result<(), CliError> {
        let update = wire::RetentionUpdate { rules };
        let preview = target.preview(client, &update)?;
        if !context.output.is_json() {
            context.output.fields(&preview, &PREVIEW)?;
            if !preview.largest.is_empty() {
                context.output.line("")?;
                context.output.list(&preview.largest, &LOSSES)?;
            }
        }
        let verdict = if preview.unexamined_accounts > 0 {
            Err(CliError::NotExamined { count: preview.unexamined_accounts })
        } else if !self.dry_run && (deletes_later || preview.messages > 0) {
            let what = format!("{} messages within an hour, and others as they grow old", preview.messages);
            confirm(&target.name, &what, self.confirm)
        } else {
            Ok(())
        };
        if self.dry_run || verdict.is_err() {
            if context.output.is_json() {
                print_json(&preview)?;
            }
            return verdict;
        }
        context.output.line("")?;
        print_rules(context, target, &target.set(client, &update)?)
    }
}

fn print_rules(context: &Context, target: &Target, all: &wire::RetentionRules) -> Result<(), CliError> {
    if context.output.is_json() {
        return print_json(all);
    }
    let own =
        all.rules.iter().cloned().map(|rule| wire::InheritedRetentionRule { source: target.level, rule });
    context.output.list(&Vec::from_iter(own.chain(all.inherited.iter().cloned())), &RULES)?;
    if all.held_accounts > 0 {
        let count = all.held_accounts;
        context
            .output
            .line(&format!("Nothing is deleted in the accounts under a legal hold ({count} in all)."))?;
    }
    Ok(())
}

/// The customer, domain or account whose rules a command concerns.
struct Target {
    level: wire::RetentionSource,
    name: String,
}

impl Level {
    fn target(self) -> Target {
        let (level, name) = match (self.customer, self.domain) {
            (Some(name), _) => (wire::RetentionSource::Customer, name),
            (_, Some(name)) => (wire::RetentionSource::Domain, name),
            _ => (wire::RetentionSource::Account, self.account.unwrap_or_default()),
        };
        Target { level, name }
    }
}

impl Target {
    fn show(&self, client: &mut Client) -> Result<wire::RetentionRules, CliError> {
        let name = self.name.clone();
        match self.level {
            wire::RetentionSource::Customer => client.call(&op::ShowCustomerRetention { customer: name }),
            wire::RetentionSource::Domain => client.call(&op::ShowDomainRetention { domain: name }),
            _ => client.call(&op::ShowAccountRetention { account: name }),
        }
    }

    fn preview(
        &self,
        client: &mut Client,
        body: &wire::RetentionUpdate,
    ) -> Result<wire::RetentionPreview, CliError> {
        let name = self.name.clone();
        match self.level {
            wire::RetentionSource::Customer => {
                client.send(&op::PreviewCustomerRetention { customer: name }, body)
            }
            wire::RetentionSource::Domain => client.send(&op::PreviewDomainRetention { domain: name }, body),
            _ => client.send(&op::PreviewAccountRetention { account: name }, body),
        }
    }

    fn set(
        &self,
        client: &mut Client,
        body: &wire::RetentionUpdate,
    ) -> Result<wire::RetentionRules, CliError> {
        let name = self.name.clone();
        match self.level {
            wire::RetentionSource::Customer => {
                client.send(&op::SetCustomerRetention { customer: name }, body)
            }
            wire::RetentionSource::Domain => client.send(&op::SetDomainRetention { domain: name }, body),
            _ => client.send(&op::SetAccountRetention { account: name }, body),
        }
    }
}
