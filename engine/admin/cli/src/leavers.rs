//! `estafette account confirm-forwards` and `estafette domain former-staff`: what remains when a person
//! leaves or loses a role.

use crate::account::AccountArgument;
use crate::client::Client;
use crate::output::{Column, joined, optional};
use crate::{CliError, Context};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;

#[derive(Args, Debug)]
pub struct ConfirmForwards {
    #[command(flatten)]
    account: AccountArgument,
    /// The addresses to resume; `estafette account show` lists the paused ones
    #[arg(required_unless_present = "all")]
    addresses: Vec<String>,
    /// Resume all of them, including those that a Sieve script computes
    #[arg(long, conflicts_with = "addresses")]
    all: bool,
}

impl ConfirmForwards {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let which = if self.all { "all forwards".to_owned() } else { joined(&self.addresses) };
        let body = wire::ForwardConfirmation { destinations: (!self.all).then_some(self.addresses) };
        let details = client.send(&op::ConfirmForwards { account: self.account.account }, &body)?;
        context.output.done(&details, &format!("confirmed for {}: {which}", details.account.username))?;
        mention_pause(context, &details.account)
    }
}

/// The paused destinations of an account as a list in prose; `None` if there are none.
pub(super) fn paused(account: &wire::AccountInfo) -> Option<String> {
    let pause = account.paused_forwards.as_ref()?;
    let computed = pause.computed.then_some("the addresses that its Sieve script computes");
    Some(joined(pause.destinations.iter().map(String::as_str).chain(computed)))
}

/// Says which destinations of an account are paused, if any are.
pub(super) fn mention_pause(context: &Context, account: &wire::AccountInfo) -> Result<(), CliError> {
    let Some(paused) = paused(account) else { return Ok(()) };
    let command = format!("estafette account confirm-forwards {}", account.username);
    context.output.lines(&[format!("paused until `{command}`: {paused}")])
}

#[derive(Debug, Subcommand)]
pub enum FormerStaffCommand {
    /// List the passwords, links, forwards and grants that they have set, and that are still in effect
    List(Selection),
    /// Revoke them; an account whose password is revoked needs a new one, or an invitation
    Revoke {
        #[command(flatten)]
        selection: Selection,
        /// Revoke only the settings with these IDs
        #[arg(required_unless_present_any = ["all", "author", "kind"])]
        ids: Vec<String>,
        /// Revoke all that is listed
        #[arg(long, conflicts_with = "ids")]
        all: bool,
    },
}

#[derive(Args, Debug)]
pub struct Selection {
    /// The name of the domain; its subdomains are included
    name: String,
    /// Only what the account with this username has set
    #[arg(long, value_name = "USERNAME")]
    author: Option<String>,
    /// Only these kinds of settings, separated by commas
    #[arg(long, value_delimiter = ',', value_enum)]
    kind: Vec<wire::StaffSettingKind>,
}

const SETTINGS: [Column<wire::FormerStaffSetting>; 5] = [
    ("ID", |v| v.id.clone()),
    ("AUTHOR", |v| optional(v.author.as_ref())),
    ("ADDRESS", |v| v.address.clone()),
    ("KIND", |v| v.kind.to_string()),
    ("VALUE", |v| optional(v.value.as_ref())),
];

impl Selection {
    fn settings(&self, client: &mut Client) -> Result<Vec<wire::FormerStaffSetting>, CliError> {
        let list = op::ListFormerStaffSettings { domain: self.name.clone() };
        let mut all: Vec<wire::FormerStaffSetting> = client.list(&list, wire::ListQuery::default())?;
        all.retain(|one| self.author.is_none() || one.author == self.author);
        all.retain(|one| self.kind.is_empty() || self.kind.contains(&one.kind));
        Ok(all)
    }
}

impl FormerStaffCommand {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        match self {
            FormerStaffCommand::List(selection) => {
                context.output.list(&selection.settings(client)?, &SETTINGS)
            }
            FormerStaffCommand::Revoke { selection, ids, .. } => {
                let mut chosen = selection.settings(client)?;
                if let Some(id) = ids.iter().find(|id| chosen.iter().all(|one| one.id != **id)) {
                    return Err(CliError::argument("ID", format!("no listed setting has the ID {id}")));
                }
                chosen.retain(|one| ids.is_empty() || ids.contains(&one.id));
                let result = revoke(client, &selection.name, &chosen)?;
                context.output.done(&result, &format!("settings revoked: {}", result.revoked.len()))?;
                report_outcome(context, &result)
            }
        }
    }
}

fn revoke(
    client: &mut Client,
    domain: &str,
    settings: &[wire::FormerStaffSetting],
) -> Result<wire::RevokedSettings, CliError> {
    let mut all = wire::RevokedSettings::default();
    for part in settings.chunks(wire::SettingsRevocation::IDS_MAX) {
        let body = wire::SettingsRevocation { ids: part.iter().map(|one| one.id.clone()).collect() };
        let result = client.send(&op::RevokeFormerStaffSettings { domain: domain.to_owned() }, &body)?;
        all.revoked.extend(result.revoked);
        all.refused.extend(result.refused);
    }
    Ok(all)
}

pub(super) fn in_prose(setting: &wire::FormerStaffSetting) -> String {
    let value = setting.value.as_ref().map(|value| format!(" {value}")).unwrap_or_default();
    format!("{}: {}{value}", setting.address, setting.kind)
}

/// Names the journals that have ended, whose gap cannot be filled later, and the settings that remain.
fn report_outcome(context: &Context, result: &wire::RevokedSettings) -> Result<(), CliError> {
    for journal in result.revoked.iter().filter(|one| one.kind == wire::StaffSettingKind::Journal) {
        let domain = &journal.address;
        let command = format!("estafette journal set {domain} ARCHIVE");
        context.output.line(&format!("the journal of {domain} has ended; `{command}` starts another"))?;
    }
    for refusal in &result.refused {
        context.output.line(&format!("not revoked: {}: {}", in_prose(&refusal.setting), refusal.message))?;
    }
    if result.refused.is_empty() { Ok(()) } else { Err(CliError::NotRevoked { count: result.refused.len() }) }
}

/// Follows a command that may have ended a role: lists what `author` has left in `domains`, and revokes it
/// or says how to. `author` is a username.
pub(super) fn review_role(
    context: &Context,
    client: &mut Client,
    domains: &[String],
    author: &str,
    revokes: bool,
) -> Result<(), CliError> {
    // The list of a domain includes its subdomains, which may be among `domains` too.
    let mut seen = std::collections::BTreeSet::new();
    let mut results = wire::RevokedSettings::default();
    for domain in domains {
        let selection = Selection { name: domain.clone(), author: None, kind: Vec::new() };
        let mut left = selection.settings(client)?;
        left.retain(|one| seen.insert(one.id.clone()));
        // A purged account has no name, so its settings cannot be told from those of other purged ones.
        if left.iter().any(|one| one.author.is_none()) {
            let command = format!("estafette domain former-staff list {domain}");
            context
                .output
                .line(&format!("settings of purged accounts are still in effect; see `{command}`"))?;
        }
        left.retain(|one| one.author.as_deref() == Some(author));
        if revokes {
            let result = revoke(client, domain, &left)?;
            results.revoked.extend(result.revoked);
            results.refused.extend(result.refused);
        } else if !left.is_empty() {
            let lines: Vec<String> =
                left.iter().map(|one| format!("set by {author}: {}", in_prose(one))).collect();
            context.output.lines(&lines)?;
            let command = format!("estafette domain former-staff revoke {domain} --author {author}");
            context.output.line(&format!("these are still in effect; `{command}` revokes them"))?;
        }
    }
    let lines: Vec<String> =
        results.revoked.iter().map(|one| format!("revoked: {}", in_prose(one))).collect();
    context.output.lines(&lines)?;
    report_outcome(context, &results)
}

/// The domains in which an account is a delegate or the reseller, and its username.
pub(super) fn roles_of(client: &mut Client, account: &str) -> Result<(Vec<String>, String), CliError> {
    let access = client.call(&op::ShowAccountAccess { account: account.to_owned() })?;
    Ok((access.domains.into_iter().map(|domain| domain.name).collect(), access.username))
}
