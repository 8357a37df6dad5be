//! `estafette account`: creates, shows, changes and deletes accounts.

use crate::account_settings::{AddressCommand, Forward, Members, Services};
use crate::acl::AclCommand;
use crate::client::Client;
use crate::credentials::{CredentialCommand, OnboardingOptions, onboarding_lines};
use crate::lists::ListOptions;
use crate::login_name::LoginNameCommand;
use crate::output::{Column, bytes, joined, limit, optional, set_flags, timestamp, yes_no};
use crate::send_as::SendAsCommand;
use crate::sieve_scripts::SieveScriptCommand;
use crate::user_rules::{AutoReplyCommand, Bcc, FileCommand, Sieve};
use crate::{CliError, Context};
use crate::{confirm, password_from_stdin, units, with_password};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;

#[derive(Debug, Subcommand)]
pub enum AccountCommand {
    /// Create an account, a team mailbox or a room; for a person, a password is generated and shown once
    Create(Create),
    /// List accounts
    ///
    /// A search examines usernames, addresses and names. The sort keys are address, username, name,
    /// quota, state, used, usage (the share of the quota), last_sign_in and last_received.
    List {
        /// List only the accounts of this domain
        #[arg(long)]
        domain: Option<String>,
        /// List only the accounts in this state
        #[arg(long, value_enum)]
        state: Option<wire::AccountState>,
        /// List only the accounts of this kind
        #[arg(long, value_enum)]
        kind: Option<wire::AccountKind>,
        #[command(flatten)]
        options: ListOptions,
    },
    /// Show an account
    Show(AccountArgument),
    /// Change an account; omitted options are unchanged
    Change(Change),
    /// Create accounts from a CSV file
    ///
    /// The first row names the columns: address, and optionally name, quota, password, send_to,
    /// kind and members. Commas, semicolons or tabs separate them. If a row is bad, nothing is created and the exit
    /// status is 1.
    Import(crate::account_import::Import),
    /// Move an account to another domain
    ///
    /// The account keeps its username, its password and its mail. Its old addresses become aliases,
    /// and its folders are no longer shared.
    Move {
        #[command(flatten)]
        account: AccountArgument,
        /// The new address
        address: String,
    },
    /// Delete an account; `estafette deleted` restores it with its mail for some time
    Delete {
        #[command(flatten)]
        account: AccountArgument,
        /// Repeat the username or an address to skip the prompt
        #[arg(long, value_name = "USERNAME")]
        confirm: Option<String>,
        /// Remove the mail at once, so that the deletion cannot be undone
        #[arg(long)]
        purge: bool,
        /// Give its places in aliases, groups, forwards and catch-alls to this account
        #[arg(long, value_name = "ACCOUNT")]
        successor: Option<String>,
    },
    /// List the aliases, groups, forwards and catch-alls that lead to an account
    References(AccountArgument),
    /// Set a password, and end the account's sessions and app passwords; by default one is generated and shown
    Password {
        #[command(flatten)]
        account: AccountArgument,
        /// Read the password from standard input
        #[arg(long, alias = "password-stdin")]
        stdin: bool,
        /// Remove the password, which prevents logins
        #[arg(long, conflicts_with = "stdin")]
        none: bool,
        /// Require a new password at the next sign-in
        #[arg(long, conflicts_with = "none")]
        must_change: bool,
    },
    #[command(flatten)]
    Credential(CredentialCommand),
    /// Reject logins, end the account's sessions and pause its forwards to the outside; mail is still accepted
    ///
    /// Its app passwords, API tokens and unused links are revoked, and do not return when it is enabled.
    Disable(AccountArgument),
    /// Allow logins again
    Enable(AccountArgument),
    /// Close the account to the delegates whose appointment says so
    Lock(AccountArgument),
    /// Allow access to delegates again
    Unlock(AccountArgument),
    /// Show or change what the owner may do; omitted options are unchanged
    Permissions {
        #[command(flatten)]
        account: AccountArgument,
        #[command(flatten)]
        options: crate::permissions::PermissionOptions,
    },
    /// Manage the addresses of an account
    #[command(subcommand)]
    Address(AddressCommand),
    /// Forward the account's mail
    Forward(Forward),
    /// Resume the forwards to the outside that are paused since the account was disabled or taken back
    ConfirmForwards(crate::leavers::ConfirmForwards),
    /// Enable or disable services
    Services(Services),
    /// Set the quota
    Quota {
        #[command(flatten)]
        account: AccountArgument,
        /// A size, 'default' or 'unlimited'
        #[arg(value_parser = units::quota)]
        quota: wire::Quota,
    },
    /// Show or change the members of a team mailbox or a room, or change the kind of an account
    Team(crate::team::Team),
    /// Show or change the members of a group
    Members(Members),
    /// Show or change who may write to a group, and whether its members may send from its address
    GroupPolicy(crate::account_settings::GroupPolicy),
    /// Show or change whether a group acts as a mailing list, and list the members that it has lost
    MailingList(crate::mailing_list::MailingList),
    /// Send a Bcc of an address's incoming mail, except spam
    Bcc(Bcc),
    /// Manage auto-replies, such as vacation replies
    #[command(subcommand)]
    AutoReply(AutoReplyCommand),
    /// Show, install or remove the active Sieve script
    Sieve(Sieve),
    /// Manage the named Sieve scripts, of which one is active
    #[command(subcommand)]
    SieveScript(SieveScriptCommand),
    /// Manage the addresses that an account may send as besides its own
    #[command(subcommand)]
    SendAs(SendAsCommand),
    /// Manage the names with which an account logs in besides its username and addresses
    #[command(subcommand)]
    LoginName(LoginNameCommand),
    /// Share the mail, calendars and address books of an account with its colleagues
    #[command(subcommand)]
    Acl(AclCommand),
    /// Manage the files that auto-replies can attach
    #[command(subcommand)]
    File(FileCommand),
    #[command(flatten)]
    Own(crate::own_account::OwnAccountCommand),
}

/// The account that a command acts on.
#[derive(Args, Debug)]
pub struct AccountArgument {
    /// Username or address
    pub(super) account: String,
}

#[derive(Args, Debug)]
pub struct Create {
    /// The primary address
    address: String,
    /// The person's name
    #[arg(long, default_value = "")]
    name: String,
    /// A size, 'default' or 'unlimited'
    #[arg(long, default_value = "default", value_parser = units::quota)]
    quota: wire::Quota,
    /// The permissions of the login
    #[arg(long, value_enum, default_value = "owner")]
    role: wire::Role,
    /// Read the password from standard input
    #[arg(long)]
    password_stdin: bool,
    /// Set no password, which prevents logins
    #[arg(long, conflicts_with = "password_stdin")]
    no_password: bool,
    /// A team mailbox and a room have members instead of a login
    #[arg(long, value_enum)]
    kind: Option<wire::AccountKind>,
    /// A member of the team mailbox or the room; repeat it, or separate several by commas
    #[arg(long = "member", value_name = "ACCOUNT", value_delimiter = ',', requires = "kind")]
    members: Vec<String>,
    #[command(flatten)]
    onboarding: OnboardingOptions,
}

#[derive(Args, Debug)]
pub struct Change {
    #[command(flatten)]
    account: AccountArgument,
    /// The person's name
    #[arg(long)]
    name: Option<String>,
    /// The permissions of the login
    #[arg(long, value_enum)]
    role: Option<wire::Role>,
    /// Make this address of the account the primary one
    #[arg(long, value_name = "ADDRESS")]
    primary: Option<String>,
}

const COLUMNS: [Column<wire::AccountDetails>; 8] = [
    ("USERNAME", |v| v.account.username.clone()),
    ("ADDRESS", |v| optional(v.account.addresses.first().map(|primary| &primary.address))),
    ("NAME", |v| v.account.real_name.clone()),
    ("USED", |v| optional(v.used_bytes.map(bytes))),
    ("QUOTA", |v| limit(v.account.quota_bytes.map(bytes))),
    ("ROLE", |v| v.account.role.as_str().to_owned()),
    ("SHARD", |v| optional(v.account.shard)),
    ("STATE", state),
];

pub(super) const FIELDS: [Column<wire::AccountDetails>; 24] = [
    ("username", |v| v.account.username.clone()),
    ("domain", |v| optional(v.account.domain.as_ref())),
    ("addresses", addresses),
    ("name", |v| v.account.real_name.clone()),
    ("kind", |v| v.account.kind.to_string()),
    ("team members", |v| joined(&v.account.team_members)),
    ("role", |v| v.account.role.as_str().to_owned()),
    ("state", state),
    ("last sign-in", |v| optional(v.last_sign_in_ms.map(timestamp))),
    ("last mail received", |v| optional(v.last_received_ms.map(timestamp))),
    ("used", |v| optional(v.used_bytes.map(bytes))),
    ("quota", |v| limit(v.account.quota_bytes.map(bytes))),
    ("messages", |v| optional(v.messages)),
    ("services", services),
    ("features off", |v| joined(&v.disabled_features)),
    ("imposed", |v| joined(&v.account.imposed)),
    ("forwards to", |v| joined(&v.account.forward_to)),
    ("keeps a copy", |v| {
        optional(v.account.forward_to.first().map(|_| yes_no(v.account.forward_keeps_copy)))
    }),
    ("members", |v| joined(&v.account.members)),
    ("dead destinations", |v| joined(&v.account.dead_destinations)),
    ("paused destinations", |v| optional(crate::leavers::paused(&v.account))),
    ("shard", |v| optional(v.account.shard)),
    ("created", |v| timestamp(v.account.created_ms)),
    ("password set", |v| timestamp(v.account.password_ms)),
];

const REFERENCES: [Column<wire::AccountReference>; 2] =
    [("KIND", |v| v.kind.to_string()), ("NAME", |v| v.name.clone())];

fn addresses(details: &wire::AccountDetails) -> String {
    joined(details.account.addresses.iter().map(|address| {
        let off = if address.enabled { "" } else { " (disabled)" };
        match address.bcc.as_slice() {
            [] => format!("{}{off}", address.address),
            bcc => format!("{}{off} (Bcc to {})", address.address, joined(bcc)),
        }
    }))
}

fn state(details: &wire::AccountDetails) -> String {
    let account = &details.account;
    set_flags(&[
        (details.awaits_data, "awaits data"),
        (account.disabled, "disabled"),
        (account.locked, "locked"),
        (account.kind == wire::AccountKind::Team, "team mailbox"),
        (account.kind == wire::AccountKind::Room, "room"),
        (
            account.kind == wire::AccountKind::Person && !account.has_password && account.ldap.is_none(),
            "no password",
        ),
        (details.invitation_failure.is_some(), "invitation failed"),
        (account.ldap == Some(wire::LdapAccountState::Active), "LDAP"),
        (account.ldap == Some(wire::LdapAccountState::Left), "left LDAP"),
        (!account.dead_destinations.is_empty(), "dead destination"),
        (account.paused_forwards.is_some(), "paused forwards"),
    ])
}

fn services(details: &wire::AccountDetails) -> String {
    let services = details.account.services;
    set_flags(&[
        (services.antivirus, "antivirus"),
        (services.auto_reply, "auto-reply"),
        (services.filter, "filter"),
        (services.group, "group"),
        (services.mailbox, "mailbox"),
        (services.forward, "forward"),
    ])
}

fn relocate(
    context: &Context,
    client: &mut Client,
    account: String,
    address: String,
) -> Result<(), CliError> {
    let sentence = format!("{account} is now {address}");
    let details = client.send(&op::MoveAccount { account }, &wire::AccountMove { address })?;
    context.output.done(&details, &sentence)
}

impl AccountCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        let client = &mut client;
        let disabled = |value| wire::AccountUpdate { disabled: Some(value), ..Default::default() };
        let locked = |value| wire::AccountUpdate { locked: Some(value), ..Default::default() };
        match self {
            AccountCommand::Create(create) => create.run(context, client),
            AccountCommand::List { domain, state, kind, options } => {
                let wire::ListQuery { search, sort, order, .. } = options.query(None);
                let query =
                    wire::AccountQuery { domain, state, kind, search, sort, order, after: None, limit: None };
                context.output.list(&client.list(&op::ListAccounts {}, query)?, &COLUMNS)
            }
            AccountCommand::Show(one) => crate::permissions::show_account(context, client, &one),
            AccountCommand::Permissions { account, options } => {
                options.run_on_account(context, client, account.account)
            }
            AccountCommand::Change(change) => change.run(context, client),
            AccountCommand::Import(import) => import.run(context, client),
            AccountCommand::Move { account, address } => ending_roles(context, client, &account, |client| {
                relocate(context, client, account.account.clone(), address)
            }),
            AccountCommand::Delete { account, confirm, purge, successor } => {
                ending_roles(context, client, &account, |client| {
                    delete(context, client, &account, confirm, purge, successor)
                })
            }
            AccountCommand::References(one) => context.output.list(&references(client, &one)?, &REFERENCES),
            AccountCommand::Password { account, stdin, none, must_change } => {
                password(context, client, &account, stdin, none, must_change)
            }
            AccountCommand::Credential(command) => command.run(context, client),
            AccountCommand::Disable(one) => ending_roles(context, client, &one, |client| {
                patch(context, client, &one, disabled(true), "is disabled")
            }),
            AccountCommand::Enable(one) => patch(context, client, &one, disabled(false), "is enabled"),
            AccountCommand::Lock(one) => {
                patch(context, client, &one, locked(true), "is locked against delegates")
            }
            AccountCommand::Unlock(one) => patch(context, client, &one, locked(false), "is unlocked"),
            AccountCommand::Quota { account, quota } => {
                let update = wire::AccountUpdate { quota: Some(quota), ..Default::default() };
                patch(context, client, &account, update, "has a new quota")
            }
            AccountCommand::Address(command) => command.run(context, client),
            AccountCommand::Forward(forward) => forward.run(context, client),
            AccountCommand::ConfirmForwards(confirm) => confirm.run(context, client),
            AccountCommand::Services(services) => services.run(context, client),
            AccountCommand::Team(team) => team.run(context, client),
            AccountCommand::Members(members) => members.run(context, client),
            AccountCommand::MailingList(list) => list.run(context, client),
            AccountCommand::GroupPolicy(policy) => policy.run(context, client),
            AccountCommand::Bcc(bcc) => bcc.run(context, client),
            AccountCommand::AutoReply(command) => command.run(context, client),
            AccountCommand::LoginName(command) => command.run(context, client),
            AccountCommand::SendAs(command) => command.run(context, client),
            AccountCommand::Acl(command) => command.run(context, client),
            AccountCommand::Sieve(sieve) => sieve.run(context, client),
            AccountCommand::SieveScript(command) => command.run(context, client),
            AccountCommand::Own(command) => command.run(context, client),
            AccountCommand::File(command) => command.run(context, client),
        }
    }
}

/// Runs a command that can end the roles of a delegate or a reseller, and lists what that one has set.
fn ending_roles(
    context: &Context,
    client: &mut Client,
    one: &AccountArgument,
    command: impl FnOnce(&mut Client) -> Result<(), CliError>,
) -> Result<(), CliError> {
    let (domains, username) = crate::leavers::roles_of(client, &one.account)?;
    command(client)?;
    crate::leavers::review_role(context, client, &domains, &username, false)
}

fn patch(
    context: &Context,
    client: &mut Client,
    one: &AccountArgument,
    update: wire::AccountUpdate,
    sentence: &str,
) -> Result<(), CliError> {
    let details = client.send(&op::ChangeAccount { account: one.account.clone() }, &update)?;
    context.output.done(&details, &format!("{} {sentence}", details.account.username))?;
    crate::leavers::mention_pause(context, &details.account)
}

impl Create {
    fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let given = password_from_stdin(self.password_stdin)?;
        let body = wire::NewAccount {
            address: self.address,
            real_name: self.name,
            quota: Some(self.quota),
            password: if self.no_password { Some(None) } else { given.map(Some) },
            role: Some(self.role),
            onboarding: self.onboarding.body(),
            kind: self.kind,
            members: self.members,
        };
        let created = client.send(&op::CreateAccount {}, &body)?;
        let username = &created.account.account.username;
        let password = with_password(created.password.as_deref());
        context
            .output
            .done(&created, &format!("account {username} created for {}{password}", body.address))?;
        context.output.lines(&onboarding_lines(created.onboarding.as_ref()))
    }
}

impl Change {
    fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let update = wire::AccountUpdate {
            real_name: self.name,
            role: self.role,
            primary: self.primary,
            ..Default::default()
        };
        patch(context, client, &self.account, update, "changed")
    }
}

fn references(client: &mut Client, one: &AccountArgument) -> Result<Vec<wire::AccountReference>, CliError> {
    Ok(client.call(&op::ListAccountReferences { account: one.account.clone() })?.items)
}

fn delete(
    context: &Context,
    client: &mut Client,
    one: &AccountArgument,
    confirmed: Option<String>,
    purge: bool,
    successor: Option<String>,
) -> Result<(), CliError> {
    let details = client.call(&op::ShowAccount { account: one.account.clone() })?;
    let username = &details.account.username;
    let what = format!(
        "the account {username} ({}) with {} messages ({})",
        addresses(&details),
        optional(details.messages),
        optional(details.used_bytes.map(bytes))
    );
    let places = references(client, one)?;
    let list = joined(places.iter().map(|place| format!("{} ({})", place.name, place.kind)));
    let warning = match &successor {
        _ if places.is_empty() => String::new(),
        Some(successor) => format!(".\nMail reaches it through {list}.\nIts successor is {successor}"),
        None => format!(".\nMail reaches it through {list}.\nUse --successor to pass that mail on"),
    };
    let is_address =
        |given: &str| details.account.addresses.iter().any(|one| one.address.eq_ignore_ascii_case(given));
    if !confirmed.as_deref().is_some_and(is_address) {
        confirm::confirm(username, &format!("{what}{warning}"), confirmed)?;
    }
    let query = wire::AccountDeleteQuery { confirm: username.clone(), purge, successor };
    let deletion = client.query(&op::DeleteAccount { account: username.clone() }, &query)?;
    context.output.done(&deletion, &crate::deleted::sentence(&deletion, &what))?;
    if places.is_empty() { Ok(()) } else { context.output.line(&format!("mail reached it through {list}")) }
}

fn password(
    context: &Context,
    client: &mut Client,
    one: &AccountArgument,
    stdin: bool,
    none: bool,
    must_change: bool,
) -> Result<(), CliError> {
    let account = one.account.clone();
    if none {
        let details = client.call(&op::RemovePassword { account })?;
        return context.output.done(&details, &format!("{} has no password now", details.account.username));
    }
    let body = wire::NewPassword {
        password: password_from_stdin(stdin)?,
        must_change,
        ..wire::NewPassword::default()
    };
    let login = client.send(&op::SetPassword { account }, &body)?;
    let sentence = match &login.password {
        Some(generated) => format!("{} has the new password {generated}", login.username),
        None => format!("{} has a new password", login.username),
    };
    context.output.done(&login, &sentence)
}
