//! `estafette ldap`: connects a customer to its LDAP server or Active Directory.
//!
//! The server runs a sync, so interrupting the command that waits for one changes nothing.

use crate::account::AccountArgument;
use crate::client::Client;
use crate::import::read_text;
use crate::output::{Column, joined, optional, timestamp, yes_no};
use crate::{CliError, Context, ask, password_from_stdin, units};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use std::path::PathBuf;
use std::time::Duration;

/// The interval at which a waiting command asks whether its run has ended.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Debug, Subcommand)]
pub enum LdapCommand {
    /// Name or change the LDAP server of a customer; omitted options are unchanged
    Set(Box<Settings>),
    /// Connect, bind and read a few users, without saving the options; the exit status is 1 on failure
    Test(Box<Settings>),
    /// Show the settings and the latest sync
    Show {
        /// The name of the customer
        customer: String,
    },
    /// Sync accounts, addresses and groups now; the exit status is 1 if anything is left out
    Sync {
        /// The name of the customer
        customer: String,
        /// List the changes without making them
        #[arg(long)]
        dry_run: bool,
        /// Allow this many leavers and alias removals, although they are implausibly many
        #[arg(long, value_name = "NUMBER", default_value_t = 0)]
        confirm: u64,
    },
    /// Make an LDAP account a local account without a password
    Release(AccountArgument),
    /// Remove the LDAP server; its accounts keep their mail, and need new passwords
    Remove {
        /// The name of the customer
        customer: String,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
}

#[derive(Args, Debug)]
pub struct Settings {
    /// The name of the customer
    customer: String,
    /// The kind of server; another one resets the filters and attributes [default: openldap]
    #[arg(long, value_enum)]
    preset: Option<wire::LdapPreset>,
    /// The server, as `ldaps://HOST[:PORT]`, or as `ldap://HOST[:PORT]` for StartTLS
    #[arg(long)]
    url: Option<String>,
    /// Trust only the certificate authorities in this PEM file
    #[arg(long, value_name = "FILE", group = "trust")]
    ca: Option<PathBuf>,
    /// Trust only the certificate with this SHA-256 fingerprint, which `estafette ldap test` shows
    #[arg(long, value_name = "FINGERPRINT", group = "trust")]
    pin: Option<String>,
    /// Trust the certificate authorities of the system, which is the default
    #[arg(long, group = "trust")]
    system_ca: bool,
    /// The DN or user principal name that searches; empty for anonymous searches
    #[arg(long, value_name = "DN")]
    bind_dn: Option<String>,
    /// Read its password from standard input, as a new URL, certificate or bind DN requires
    #[arg(long)]
    password_stdin: bool,
    /// The entry below which users and groups are searched
    #[arg(long, value_name = "DN")]
    base_dn: Option<String>,
    /// Selects the users; empty for the preset's filter
    #[arg(long, value_name = "FILTER")]
    user_filter: Option<String>,
    /// Selects the groups; empty for the preset's filter
    #[arg(long, value_name = "FILTER")]
    group_filter: Option<String>,
    /// The attribute with the primary address
    #[arg(long, value_name = "NAME")]
    mail_attribute: Option<String>,
    /// The attribute with further addresses
    #[arg(long, value_name = "NAME")]
    alias_attribute: Option<String>,
    /// The attribute with the full name
    #[arg(long, value_name = "NAME")]
    name_attribute: Option<String>,
    /// Whether each group with an address becomes an alias [default: yes]
    #[arg(long, value_name = "yes|no", value_parser = units::yes_or_no)]
    groups: Option<bool>,
    /// Whether an entry takes over the local account or alias that has its address [default: no]
    #[arg(long, value_name = "yes|no", value_parser = units::yes_or_no)]
    adopt: Option<bool>,
    /// The minutes between two syncs, from 5 to 1440; 0 syncs only on demand [default: 0]
    #[arg(long, value_name = "MINUTES")]
    interval: Option<u32>,
}

const STATUS: [Column<wire::LdapStatus>; 17] = [
    ("preset", |v| setting(v, |own| own.preset.to_string())),
    ("url", |v| setting(v, |own| own.url.clone())),
    ("own CA", |v| setting(v, |own| yes_no(!own.ca_certificate.is_empty()))),
    ("pinned certificate", |v| setting(v, |own| own.pinned_certificate.clone())),
    ("bind DN", |v| setting(v, |own| own.bind_dn.clone())),
    ("base DN", |v| setting(v, |own| own.base_dn.clone())),
    ("user filter", |v| setting(v, |own| own.user_filter.clone())),
    ("group filter", |v| setting(v, |own| own.group_filter.clone())),
    ("mail attribute", |v| setting(v, |own| own.mail_attribute.clone())),
    ("alias attribute", |v| setting(v, |own| own.alias_attribute.clone())),
    ("name attribute", |v| setting(v, |own| own.name_attribute.clone())),
    ("groups", |v| setting(v, |own| yes_no(own.groups))),
    ("adopt", |v| setting(v, |own| yes_no(own.adopt))),
    ("interval", |v| {
        setting(v, |own| match own.interval_minutes {
            0 => "none; leavers keep their app passwords until the next sync".to_owned(),
            minutes => format!("{minutes} minutes"),
        })
    }),
    ("accounts", |v| v.accounts.to_string()),
    ("left", |v| v.left.to_string()),
    ("last sync", |v| {
        optional(v.last_sync.as_ref().map(|run| format!("{}: {}", timestamp(run.started_ms), summary(run))))
    }),
];

const TEST: [Column<wire::LdapTest>; 3] = [
    ("result", |v| if v.failure.is_some() { "failed" } else { "works" }.to_owned()),
    ("certificate", |v| optional(v.certificate.as_ref())),
    ("first users", |v| joined(&v.users)),
];

const ITEMS: [Column<wire::LdapItem>; 4] = [
    ("ACTION", |v| v.action.to_string()),
    ("NAME", |v| v.name.clone()),
    ("REASON", |v| optional(v.reason)),
    ("DETAIL", |v| v.detail.clone()),
];

/// The JSON output of a sync.
#[derive(serde::Serialize)]
struct Report<'a> {
    #[serde(flatten)]
    run: &'a wire::LdapRun,
    items: &'a [wire::LdapItem],
}

fn setting(status: &wire::LdapStatus, text: fn(&wire::LdapSettings) -> String) -> String {
    optional(status.settings.as_ref().map(text))
}

fn summary(run: &wire::LdapRun) -> String {
    let wire::LdapRun { users, groups, changes, skipped, .. } = run;
    let verb = if run.dry_run { "to be made" } else { "made" };
    match (&run.failure, run.finished_ms) {
        (Some(failure), _) => format!("failed: {failure}; changes {verb}: {changes}"),
        (None, None) => "running".to_owned(),
        (None, Some(_)) => {
            format!("users: {users}; groups: {groups}; changes {verb}: {changes}; skipped: {skipped}")
        }
    }
}

fn failed(code: &str, message: impl ToString) -> CliError {
    CliError::Refused { code: code.to_owned(), message: message.to_string() }
}

impl Settings {
    /// The stored settings with the given options.
    fn update(self, client: &mut Client) -> Result<wire::LdapUpdate, CliError> {
        let status = client.call(&op::ShowLdap { customer: self.customer.clone() })?;
        let mut own = status.settings.unwrap_or_default();
        if own.url.is_empty() && self.url.is_none() {
            return Err(failed("value-required", "the customer has no LDAP server; name one with --url"));
        }
        let is_new_preset = self.preset.is_some_and(|preset| preset != own.preset);
        for (stored, given) in [
            (&mut own.user_filter, self.user_filter),
            (&mut own.group_filter, self.group_filter),
            (&mut own.mail_attribute, self.mail_attribute),
            (&mut own.alias_attribute, self.alias_attribute),
            (&mut own.name_attribute, self.name_attribute),
        ] {
            if let Some(text) = given.or(is_new_preset.then(String::new)) {
                *stored = text;
            }
        }
        if self.system_ca || self.ca.is_some() || self.pin.is_some() {
            own.ca_certificate = self.ca.as_deref().map(read_text).transpose()?.unwrap_or_default();
            own.pinned_certificate = self.pin.unwrap_or_default();
        }
        let settings = wire::LdapSettings {
            preset: self.preset.unwrap_or(own.preset),
            url: self.url.unwrap_or(own.url),
            bind_dn: self.bind_dn.unwrap_or(own.bind_dn),
            base_dn: self.base_dn.unwrap_or(own.base_dn),
            groups: self.groups.unwrap_or(own.groups),
            adopt: self.adopt.unwrap_or(own.adopt),
            interval_minutes: self.interval.unwrap_or(own.interval_minutes),
            ..own
        };
        Ok(wire::LdapUpdate { settings, bind_password: password_from_stdin(self.password_stdin)? })
    }
}

impl LdapCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        let output = context.output;
        match self {
            LdapCommand::Set(settings) => {
                let customer = settings.customer.clone();
                let update = settings.update(&mut client)?;
                let status = client.send(&op::SetLdap { customer: customer.clone() }, &update)?;
                output.done(&status, &format!("LDAP server saved; `estafette ldap test {customer}` tries it"))
            }
            LdapCommand::Test(settings) => {
                let customer = settings.customer.clone();
                let update = settings.update(&mut client)?;
                let test = client.send(&op::TestLdap { customer }, &update)?;
                output.fields(&test, &TEST)?;
                test.failure.map_or(Ok(()), |failure| Err(failed("ldap-failed", failure)))
            }
            LdapCommand::Show { customer } => match client.call(&op::ShowLdap { customer })? {
                status if status.settings.is_some() => output.fields(&status, &STATUS),
                status => output.done(&status, "the customer has no LDAP server"),
            },
            LdapCommand::Sync { customer, dry_run, confirm } => {
                sync(context, &mut client, &customer, wire::LdapSyncRequest { dry_run, confirm })
            }
            LdapCommand::Release(AccountArgument { account }) => {
                let details = client.call(&op::ReleaseLdapAccount { account: account.clone() })?;
                output.done(&details, &format!("{account} is a local account now, and has no password"))
            }
            LdapCommand::Remove { customer, yes } => {
                if !yes {
                    ask("all LDAP accounts of the customer are signed out, and need new passwords")?;
                }
                let response = client.call(&op::RemoveLdap { customer })?;
                output.done(&response, "LDAP server removed")
            }
        }
    }
}

fn sync(
    context: &Context,
    client: &mut Client,
    customer: &str,
    request: wire::LdapSyncRequest,
) -> Result<(), CliError> {
    let mut run = client.send(&op::SyncLdap { customer: customer.to_owned() }, &request)?;
    while run.finished_ms.is_none() {
        std::thread::sleep(POLL_INTERVAL);
        let status = client.call(&op::ShowLdap { customer: customer.to_owned() })?;
        let latest = if request.dry_run { status.last_dry_run } else { status.last_sync };
        run = latest.filter(|latest| latest.started_ms == run.started_ms).ok_or_else(|| {
            failed(
                "incomplete",
                "the node of the run has stopped, or another run has replaced it; run it again",
            )
        })?;
    }
    let list = op::ListLdapRun { customer: customer.to_owned(), run: run.started_ms };
    let items = client.list(&list, wire::ListQuery::default())?;
    if !context.output.is_json() && !items.is_empty() {
        context.output.list(&items, &ITEMS)?;
    }
    if run.unlisted > 0 {
        context.output.line(&format!("the list has no room for {} more", run.unlisted))?;
    }
    context.output.done(&Report { run: &run, items: &items }, &summary(&run))?;
    match (run.failure, run.unconfirmed, run.skipped) {
        (Some(failure), ..) => Err(failed("ldap-failed", failure)),
        (None, 0, 0) => Ok(()),
        (None, 0, skipped) => {
            Err(failed("incomplete", format!("entries or addresses were skipped ({skipped} in all)")))
        }
        (None, count, _) => Err(failed(
            "confirmation-required",
            format!(
                "{count} accounts and aliases would go; check the filters, or repeat with --confirm {count}"
            ),
        )),
    }
}
