//! `estafette domain delegate`, `domain administrator`, and the `permissions` of accounts and domains.

use crate::account::{AccountArgument, FIELDS};
use crate::client::Client;
use crate::output::{Column, joined, optional, set_flags, yes_no};
use crate::{CliError, Context, leavers, units};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use serde::Serialize;

#[derive(Debug, Subcommand)]
pub enum DelegateCommand {
    /// List the delegates of a domain
    List {
        /// The name of the domain
        name: String,
    },
    /// Appoint a delegate, or replace its rights
    Set {
        #[command(flatten)]
        member: Member,
        /// Any of accounts, aliases, filter, quarantine, log and tickets, separated by commas
        #[arg(long, required = true, value_delimiter = ',', value_enum)]
        rights: Vec<wire::Right>,
        /// Let the delegate open locked accounts too
        #[arg(long)]
        open_locked: bool,
    },
    /// Remove a delegate, and list what it has set; the account stays
    Remove {
        #[command(flatten)]
        member: Member,
        /// Also revoke the passwords, links, forwards and grants that it has set
        #[arg(long)]
        revoke: bool,
    },
}

#[derive(Debug, Subcommand)]
pub enum AdministratorCommand {
    /// List the administrators of a domain
    List {
        /// The name of the domain
        name: String,
    },
    /// Let an account of any domain administer this domain too
    Add(Member),
    /// End the assignment of an administrator; the account stays
    Remove(Member),
}

#[derive(Args, Debug)]
pub struct Member {
    /// The name of the domain
    name: String,
    /// Username or address
    account: String,
}

/// A value, or `None` for the inherited one. The alias keeps clap from treating it as optional.
type Choice<T> = Option<T>;

#[derive(Args, Debug)]
pub struct PermissionOptions {
    /// Use the settings pages and the API
    #[arg(long, value_name = "yes|no|inherit", value_parser = switch)]
    manager: Option<Choice<bool>>,
    /// Change the password
    #[arg(long, value_name = "yes|no|inherit", value_parser = switch)]
    change_password: Option<Choice<bool>>,
    /// Pass mail on to domains that the customer does not own, by any means
    #[arg(long, value_name = "yes|no|inherit", value_parser = switch)]
    forward_outside: Option<Choice<bool>>,
    /// Switch the mailbox, forwarding, the group and auto-replies on or off
    #[arg(long, value_name = "yes|no|inherit", value_parser = switch)]
    switch_services: Option<Choice<bool>>,
    /// Change the settings of the spam filter and the virus scan
    #[arg(long, value_name = "yes|no|inherit", value_parser = switch)]
    change_filter: Option<Choice<bool>>,
    /// Give a disposable alias a name that does not contain the owner's
    #[arg(long, value_name = "yes|no|inherit", value_parser = switch)]
    choose_alias_names: Option<Choice<bool>>,
    /// Share mail, calendars and address books with other accounts
    #[arg(long, value_name = "yes|no|inherit", value_parser = switch)]
    share: Option<Choice<bool>>,
    /// The number of aliases that an owner may create
    #[arg(long, value_name = "NUMBER|inherit", value_parser = count)]
    aliases: Option<Choice<u32>>,
    /// Read mail with IMAP
    #[arg(long, value_name = "yes|no|inherit", value_parser = switch)]
    imap: Option<Choice<bool>>,
    /// Fetch mail with POP3
    #[arg(long, value_name = "yes|no|inherit", value_parser = switch)]
    pop3: Option<Choice<bool>>,
    /// Send mail, by any protocol
    #[arg(long, value_name = "yes|no|inherit", value_parser = switch)]
    submission: Option<Choice<bool>>,
    /// Use the webmail, with its contacts and calendar
    #[arg(long, value_name = "yes|no|inherit", value_parser = switch)]
    webmail: Option<Choice<bool>>,
    /// Use JMAP in other applications
    #[arg(long, value_name = "yes|no|inherit", value_parser = switch)]
    jmap: Option<Choice<bool>>,
    /// Use CalDAV and CardDAV in other applications
    #[arg(long, value_name = "yes|no|inherit", value_parser = switch)]
    dav: Option<Choice<bool>>,
    /// Edit Sieve scripts with ManageSieve
    #[arg(long, value_name = "yes|no|inherit", value_parser = switch)]
    managesieve: Option<Choice<bool>>,
}

fn switch(text: &str) -> Result<Choice<bool>, &'static str> {
    (text != "inherit").then(|| units::yes_or_no(text)).transpose().map_err(|_| "expected yes, no or inherit")
}

fn count(text: &str) -> Result<Choice<u32>, &'static str> {
    (text != "inherit").then(|| text.parse()).transpose().map_err(|_| "expected a number or inherit")
}

fn rights(rights: &[wire::Right]) -> String {
    joined(rights.iter().map(|right| right.as_str()))
}

fn shown<T>(value: String, own: Option<T>) -> String {
    if own.is_some() { value } else { format!("{value} (inherited)") }
}

const DELEGATES: [Column<wire::Delegate>; 5] = [
    ("USERNAME", |v| v.username.clone()),
    ("ADDRESS", |v| v.address.clone()),
    ("RIGHTS", |v| rights(&v.rights)),
    ("LOCKED ACCOUNTS", |v| if v.locked_closed { "closed" } else { "open" }.to_owned()),
    ("INHERITED FROM", |v| optional(v.inherited_from.as_ref())),
];

const ADMINISTRATORS: [Column<wire::DomainAdministrator>; 4] = [
    ("USERNAME", |v| v.username.clone()),
    ("ADDRESS", |v| v.address.clone()),
    ("NAME", |v| v.real_name.clone()),
    ("ASSIGNED", |v| yes_no(v.assigned)),
];

const PERMISSIONS: [Column<wire::PermissionSettings>; 18] = [
    ("manager", |v| shown(yes_no(v.effective.manager), v.own.manager)),
    ("change-password", |v| shown(yes_no(v.effective.change_password), v.own.change_password)),
    ("forward-outside", |v| shown(yes_no(v.effective.forward_outside), v.own.forward_outside)),
    ("switch-services", |v| shown(yes_no(v.effective.switch_services), v.own.switch_services)),
    ("change-filter", |v| shown(yes_no(v.effective.change_filter), v.own.change_filter)),
    ("choose-alias-names", |v| shown(yes_no(v.effective.choose_alias_names), v.own.choose_alias_names)),
    ("share", |v| shown(yes_no(v.effective.share), v.own.share)),
    ("aliases", |v| shown(v.effective.aliases.to_string(), v.own.aliases)),
    ("imap", |v| shown(yes_no(v.effective.imap), v.own.imap)),
    ("pop3", |v| shown(yes_no(v.effective.pop3), v.own.pop3)),
    ("submission", |v| shown(yes_no(v.effective.submission), v.own.submission)),
    ("webmail", |v| shown(yes_no(v.effective.webmail), v.own.webmail)),
    ("jmap", |v| shown(yes_no(v.effective.jmap), v.own.jmap)),
    ("dav", |v| shown(yes_no(v.effective.dav), v.own.dav)),
    ("managesieve", |v| shown(yes_no(v.effective.managesieve), v.own.managesieve)),
    ("not in the plan", |v| joined(&v.not_in_plan)),
    ("withheld by an operator", |v| joined(&v.imposed)),
    ("note", |v| {
        if v.unrestricted { "an administrator has every permission over settings" } else { "" }.to_owned()
    }),
];

impl DelegateCommand {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        match self {
            DelegateCommand::List { name } => {
                let all = client.list(&op::ListDelegates { domain: name }, wire::ListQuery::default())?;
                context.output.list(&all, &DELEGATES)
            }
            DelegateCommand::Set { member: Member { name, account }, rights, open_locked } => {
                let sentence = format!("{account} is a delegate of {name}");
                let body = wire::NewDelegate { rights, locked_closed: Some(!open_locked) };
                let set = op::SetDelegate { domain: name.clone(), account: account.clone() };
                context.output.done(&client.send(&set, &body)?, &sentence)?;
                let (_, username) = leavers::roles_of(client, &account)?;
                leavers::review_role(context, client, &[name], &username, false)
            }
            DelegateCommand::Remove { member: Member { name, account }, revoke } => {
                let sentence = format!("{account} is no longer a delegate of {name}");
                let remove = op::RemoveDelegate { domain: name.clone(), account: account.clone() };
                context.output.done(&client.call(&remove)?, &sentence)?;
                let (_, username) = leavers::roles_of(client, &account)?;
                leavers::review_role(context, client, &[name], &username, revoke)
            }
        }
    }
}

impl AdministratorCommand {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        match self {
            AdministratorCommand::List { name } => {
                let all =
                    client.list(&op::ListAdministrators { domain: name }, wire::ListQuery::default())?;
                context.output.list(&all, &ADMINISTRATORS)
            }
            AdministratorCommand::Add(Member { name, account }) => {
                let sentence = format!("{account} administers {name}");
                let done = client.call(&op::AssignAdministrator { domain: name, account })?;
                context.output.done(&done, &sentence)
            }
            AdministratorCommand::Remove(Member { name, account }) => {
                let sentence = format!("{account} is no longer assigned to {name}");
                let done = client.call(&op::RemoveAdministrator { domain: name, account })?;
                context.output.done(&done, &sentence)
            }
        }
    }
}

impl PermissionOptions {
    /// Returns the change that the options ask for, if any.
    fn update(self) -> Option<wire::PermissionsUpdate> {
        let update = wire::PermissionsUpdate {
            manager: self.manager,
            change_password: self.change_password,
            forward_outside: self.forward_outside,
            switch_services: self.switch_services,
            change_filter: self.change_filter,
            choose_alias_names: self.choose_alias_names,
            share: self.share,
            aliases: self.aliases,
            imap: self.imap,
            pop3: self.pop3,
            submission: self.submission,
            webmail: self.webmail,
            jmap: self.jmap,
            dav: self.dav,
            managesieve: self.managesieve,
        };
        (update != wire::PermissionsUpdate::default()).then_some(update)
    }

    /// Shows or changes the permissions of an account.
    pub(super) fn run_on_account(
        self,
        context: &Context,
        client: &mut Client,
        account: String,
    ) -> Result<(), CliError> {
        let settings = match self.update() {
            Some(update) => client.send(&op::ChangeAccountPermissions { account }, &update)?,
            None => client.call(&op::ShowAccountPermissions { account })?,
        };
        context.output.fields(&settings, &PERMISSIONS)
    }

    /// Shows or changes the permissions of a domain.
    pub(super) fn run_on_domain(
        self,
        context: &Context,
        client: &mut Client,
        domain: String,
    ) -> Result<(), CliError> {
        let settings = match self.update() {
            Some(update) => client.send(&op::ChangeDomainPermissions { domain }, &update)?,
            None => client.call(&op::ShowDomainPermissions { domain })?,
        };
        context.output.fields(&settings, &PERMISSIONS)
    }
}

/// An account with all that it may do.
#[derive(Serialize)]
struct Shown {
    #[serde(flatten)]
    details: wire::AccountDetails,
    access: wire::Access,
    send_as: Vec<wire::SendAsGrant>,
}

const ACCESS: [Column<Shown>; 5] = [
    ("administers", |v| joined(v.access.domains.iter().filter(|d| d.administrator).map(|d| &d.name))),
    ("delegate of", |v| {
        let domains = v.access.domains.iter().filter(|domain| !domain.administrator);
        joined(domains.map(|domain| format!("{} ({})", domain.name, rights(&domain.rights))))
    }),
    ("permissions", |v| {
        let permissions = v.access.permissions;
        set_flags(&[
            (permissions.manager, "manager"),
            (permissions.change_password, "change-password"),
            (permissions.forward_outside, "forward-outside"),
            (permissions.switch_services, "switch-services"),
            (permissions.change_filter, "change-filter"),
            (permissions.choose_alias_names, "choose-alias-names"),
            (permissions.share, "share"),
        ])
    }),
    ("own aliases", |v| format!("up to {}", v.access.permissions.aliases)),
    ("sends as", |v| {
        joined(
            v.send_as
                .iter()
                .map(|grant| format!("{}{}", grant.sender, if grant.active { "" } else { " (lapsed)" })),
        )
    }),
];

/// Prints an account with its roles, permissions and "send as" grants.
pub(super) fn show_account(
    context: &Context,
    client: &mut Client,
    one: &AccountArgument,
) -> Result<(), CliError> {
    let details = client.call(&op::ShowAccount { account: one.account.clone() })?;
    let access = client.call(&op::ShowAccountAccess { account: one.account.clone() })?;
    let grants = client.call(&op::ListSendAsGrants { account: one.account.clone() })?;
    let shown = Shown { details, access, send_as: grants.items };
    let basic = FIELDS.iter().map(|(name, cell)| (*name, cell(&shown.details)));
    context.output.cells(&shown, basic.chain(ACCESS.iter().map(|(name, cell)| (*name, cell(&shown)))))
}
