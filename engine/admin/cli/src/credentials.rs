//! The commands for second factors, app passwords, recovery addresses, invitations and welcome mail.

use crate::account::AccountArgument;
use crate::client::Client;
use crate::output::{Column, joined, optional, timestamp, yes_no};
use crate::{CliError, Context, password_from_stdin};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;

/// The subcommands of `estafette account` that concern credentials.
#[derive(Debug, Subcommand)]
pub enum CredentialCommand {
    /// Show the state of the password, the second factor and the recovery address
    Credentials(AccountArgument),
    /// Take a hijacked account back: replace its password, revoke all other credentials, delete its
    /// queued and scheduled mail, and list its forwards and rules
    TakeBack {
        #[command(flatten)]
        account: AccountArgument,
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// Require a new password at the next sign-in
    MustChangePassword {
        #[command(flatten)]
        account: AccountArgument,
        /// Withdraw the requirement
        #[arg(long)]
        no: bool,
    },
    /// Create a link with which the owner sets a password; it is valid for a week
    Invite {
        #[command(flatten)]
        account: AccountArgument,
        /// Mail the link to this address instead of showing it
        #[arg(long, value_name = "ADDRESS")]
        to: Option<String>,
        /// The language of the mail, unless the account has chosen one
        #[arg(long)]
        language: Option<wire::Language>,
        /// Revoke the invitation
        #[arg(long, conflicts_with = "to")]
        revoke: bool,
    },
    /// Mail the login, the servers and ports, and the address of the pages
    SendSettings {
        #[command(flatten)]
        account: AccountArgument,
        /// The recipient [default: the account itself]
        #[arg(long, value_name = "ADDRESS")]
        to: Option<String>,
        /// The language of the mail, unless the account has chosen one
        #[arg(long)]
        language: Option<wire::Language>,
    },
    /// Mail a link for a new password to the recovery address
    ForgotPassword(AccountArgument),
    /// Manage the address that receives the link for a forgotten password
    #[command(subcommand)]
    RecoveryAddress(RecoveryCommand),
    /// Manage the second factor (TOTP)
    #[command(subcommand)]
    SecondFactor(SecondFactorCommand),
    /// Manage app passwords, which mail clients need once the second factor is on
    #[command(subcommand)]
    AppPassword(AppPasswordCommand),
    /// List or remove passkeys; the owner adds them in a browser
    #[command(subcommand)]
    Passkey(PasskeyCommand),
    /// Create a link that signs a browser in once, within five minutes, and opens no mail
    SignInLink(AccountArgument),
}

#[derive(Debug, Subcommand)]
pub enum PasskeyCommand {
    /// List the passkeys of an account
    List(AccountArgument),
    /// Remove a passkey and end its sessions
    Remove {
        #[command(flatten)]
        account: AccountArgument,
        /// The ID that `list` shows
        id: u32,
    },
}

#[derive(Debug, Subcommand)]
pub enum RecoveryCommand {
    /// Mail a link that confirms a new recovery address
    Set {
        #[command(flatten)]
        account: AccountArgument,
        /// The new recovery address
        address: String,
    },
    /// Confirm an address with the link from that mail, which is read from standard input
    Confirm,
    /// Remove the recovery address
    Remove(AccountArgument),
}

#[derive(Debug, Subcommand)]
pub enum SecondFactorCommand {
    /// Generate a secret for an authenticator app; nothing changes until `enable`
    Secret(AccountArgument),
    /// Switch the second factor on with the secret from standard input, and show the recovery codes
    Enable {
        #[command(flatten)]
        account: AccountArgument,
        /// The code that the authenticator app shows
        code: String,
    },
    /// Replace the recovery codes, and show the new ones
    RecoveryCodes(AccountArgument),
    /// Switch the second factor off
    Reset(AccountArgument),
}

#[derive(Debug, Subcommand)]
pub enum AppPasswordCommand {
    /// List the app passwords of an account
    List(AccountArgument),
    /// Create an app password, which is shown once
    Create {
        #[command(flatten)]
        account: AccountArgument,
        /// The name of the device or application
        name: String,
        /// The protocols that accept it
        #[arg(long, value_enum, value_delimiter = ',', default_value = "imap,pop3,submission")]
        protocols: Vec<wire::AppProtocol>,
    },
    /// Revoke an app password and end its sessions
    Revoke {
        #[command(flatten)]
        account: AccountArgument,
        /// The ID that `list` shows
        id: u32,
    },
}

/// How the owner of a new account learns of it.
#[derive(Args, Debug)]
pub(crate) struct OnboardingOptions {
    /// Create a link with which the owner sets the password, instead of generating one
    #[arg(long)]
    invite: bool,
    /// Put the welcome mail, with the settings for mail clients, into the new mailbox
    #[arg(long)]
    welcome: bool,
    /// Send the welcome mail to this address, with the link of --invite
    #[arg(long, value_name = "ADDRESS")]
    send_to: Option<String>,
    /// The account's language, for the pages and for the server's mail
    #[arg(long)]
    language: Option<wire::Language>,
    /// Require a new password at the first sign-in
    #[arg(long)]
    must_change_password: bool,
}

/// The arguments of `estafette operator require-second-factor`.
#[derive(Args, Debug)]
pub struct PolicyArguments {
    /// The roles; without any, the present ones are shown
    #[arg(value_enum)]
    roles: Vec<wire::Role>,
    /// Require it of no role
    #[arg(long, conflicts_with = "roles")]
    none: bool,
}

const FIELDS: [Column<wire::CredentialStatus>; 13] = [
    ("password set", |v| optional(v.password_ms.map(timestamp))),
    ("must change", |v| yes_no(v.must_change_password)),
    ("second factor since", |v| optional(v.second_factor_ms.map(timestamp))),
    ("second factor required", |v| yes_no(v.second_factor_required)),
    ("recovery codes", |v| v.recovery_codes.to_string()),
    ("app passwords", |v| v.app_passwords.to_string()),
    ("passkeys", |v| v.passkeys.to_string()),
    ("recovery address", |v| optional(v.recovery_address.as_ref())),
    ("awaits confirmation", |v| {
        optional(v.pending_recovery_address.as_ref().and_then(|link| link.sent_to.as_ref()))
    }),
    ("confirmation mail", |v| optional(v.pending_recovery_address.as_ref().and_then(delivery))),
    ("invited until", |v| optional(v.invitation.as_ref().map(|link| timestamp(link.expires_ms)))),
    ("invitation mail", |v| optional(v.invitation.as_ref().and_then(delivery))),
    ("reset mail", |v| optional(v.password_reset.as_ref().and_then(delivery))),
];

/// Says what has become of the mail with a link.
fn delivery(link: &wire::PendingLink) -> Option<String> {
    let to = link.sent_to.as_ref()?;
    let Some(delivery) = &link.delivery else { return Some(format!("to {to}")) };
    let state = match delivery.state {
        wire::LinkDeliveryState::Waiting => "waiting",
        wire::LinkDeliveryState::Sent => "sent",
        wire::LinkDeliveryState::Failed => "failed",
    };
    let reason = delivery.problem.as_ref().map(|event| event.reply.as_ref().unwrap_or(&event.description));
    Some(format!("to {to}, {state}{}", reason.map(|reason| format!(": {reason}")).unwrap_or_default()))
}

const APP_PASSWORDS: [Column<wire::AppPassword>; 5] = [
    ("ID", |v| v.id.to_string()),
    ("NAME", |v| v.name.clone()),
    ("PROTOCOLS", |v| joined(v.protocols.iter().map(|protocol| protocol.as_str()))),
    ("CREATED", |v| timestamp(v.created_ms)),
    ("LAST USED", |v| optional(v.last_used_ms.map(timestamp))),
];

const PASSKEYS: [Column<wire::Passkey>; 5] = [
    ("ID", |v| v.id.to_string()),
    ("NAME", |v| v.name.clone()),
    ("HOST", |v| v.host.clone()),
    ("CREATED", |v| timestamp(v.created_ms)),
    ("LAST USED", |v| optional(v.last_used_ms.map(timestamp))),
];

impl CredentialCommand {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let output = context.output;
        match self {
            CredentialCommand::Credentials(one) => {
                output.fields(&client.call(&op::ShowCredentials { account: one.account })?, &FIELDS)
            }
            CredentialCommand::TakeBack { account, yes } => take_back(context, client, &account, yes),
            CredentialCommand::MustChangePassword { account, no } => {
                let body = wire::PasswordUpdate { must_change: !no };
                let status = client.send(&op::RequirePasswordChange { account: account.account }, &body)?;
                output.fields(&status, &FIELDS)
            }
            CredentialCommand::Invite { account, revoke: true, .. } => {
                output.fields(&client.call(&op::RevokeInvitation { account: account.account })?, &FIELDS)
            }
            CredentialCommand::Invite { account, to, language, .. } => {
                let body = wire::NoticeRecipient { to, language };
                print_link(context, &client.send(&op::CreateInvitation { account: account.account }, &body)?)
            }
            CredentialCommand::SendSettings { account, to, language } => {
                let body = wire::NoticeRecipient { to, language };
                let sent = client.send(&op::SendWelcomeMail { account: account.account }, &body)?;
                output.done(&sent, &format!("the settings are queued for {}", optional(sent.to.as_ref())))
            }
            CredentialCommand::ForgotPassword(one) => {
                let body = wire::PasswordResetRequest { login: one.account };
                let done = client.send(&op::RequestPasswordReset {}, &body)?;
                output.done(&done, "if the account has a recovery address, a link is sent to it")
            }
            CredentialCommand::RecoveryAddress(command) => command.run(context, client),
            CredentialCommand::SecondFactor(command) => command.run(context, client),
            CredentialCommand::AppPassword(command) => command.run(context, client),
            CredentialCommand::Passkey(PasskeyCommand::List(one)) => {
                let all =
                    client.list(&op::ListPasskeys { account: one.account }, wire::ListQuery::default())?;
                output.list(&all, &PASSKEYS)
            }
            CredentialCommand::Passkey(PasskeyCommand::Remove { account, id }) => {
                let done = client.call(&op::RemovePasskey { account: account.account, id })?;
                output.done(&done, &format!("passkey {id} removed"))
            }
            CredentialCommand::SignInLink(one) => {
                print_link(context, &client.call(&op::CreateSignInLink { account: one.account })?)
            }
        }
    }
}

/// Lists what an account that is taken back has set outside itself.
fn settings_to_review(done: &wire::TakenBack) -> Vec<String> {
    let settings = done.settings.iter().map(crate::leavers::in_prose);
    let webhooks = done.webhooks.iter().map(|one| format!("webhook {} to {}", one.id, one.host));
    let mut lines: Vec<String> =
        settings.chain(webhooks).map(|one| format!("review: {one} (still in effect)")).collect();
    if done.more_settings || !done.settings.is_empty() {
        let command = format!("estafette domain former-staff list DOMAIN --author {}", done.username);
        lines.push(format!("`{command}` shows all its settings in a domain, and `revoke` removes them"));
    }
    lines
}

fn take_back(
    context: &Context,
    client: &mut Client,
    one: &AccountArgument,
    yes: bool,
) -> Result<(), CliError> {
    if !yes {
        let name = &one.account;
        crate::confirm::ask(&format!("{name} loses all its credentials, and its queued and scheduled mail"))?;
    }
    let done = client.call(&op::TakeBackAccount { account: one.account.clone() })?;
    let sentence = match &done.password {
        Some(password) => format!("{} has the temporary password {password}", done.username),
        None => format!("{} is taken back", done.username),
    };
    context.output.done(&done, &sentence)?;
    let mut lines = vec![
        "revoked: sessions, API tokens, app passwords, passkeys, links, second factor and recovery address"
            .to_owned(),
        format!("deleted: {} queued and {} scheduled messages", done.queued, done.scheduled),
    ];
    lines.extend(done.external_steps.iter().map(|step| format!("to do: {}", instruction(*step))));
    lines.extend(done.passwords.iter().map(crate::sign_in::password_to_review));
    lines.extend(done.more_passwords.then(|| "`estafette audit` shows the other passwords".to_owned()));
    lines.extend(done.held.then(|| "outgoing mail stays held until `estafette sender release`".to_owned()));
    lines.extend(done.forwards.iter().map(|forward| {
        let is_of_identity =
            matches!(forward.kind, wire::ForwardKind::IdentityBcc | wire::ForwardKind::IdentityReplies);
        let state = match (forward.paused, forward.enabled) {
            (true, _) => "paused until `estafette account confirm-forwards`",
            (false, true) => "still in effect",
            (false, false) if is_of_identity => "removed",
            (false, false) => "switched off",
        };
        format!("review: {} to {} ({state})", forward.kind, forward.to)
    }));
    lines.extend(done.active_script.iter().map(|name| format!("review: the active Sieve script {name}")));
    lines.extend(settings_to_review(&done));
    lines.extend(done.recent_changes.iter().flatten().map(|entry| {
        let time = timestamp(entry.time_ms);
        let changes = entry.changes();
        format!("changed: {time} {} by {} from {}: {changes}", entry.action, entry.actor, entry.origin)
    }));
    lines.extend(done.more_changes.then(|| "`estafette audit` shows the earlier changes".to_owned()));
    context.output.lines(&lines)?;
    if done.complete {
        return Ok(());
    }
    let nodes = &done.unreachable_nodes;
    let omissions = [
        (!done.purged).then(|| "queued or scheduled mail may remain".to_owned()),
        (!nodes.is_empty()).then(|| format!("sessions may remain on these nodes: {}", joined(nodes))),
        (!done.identities_read).then(|| "the identities could not be read or changed".to_owned()),
        done.recent_changes.is_none().then(|| "the audit log could not be read".to_owned()),
    ];
    let omissions = omissions.into_iter().flatten().collect::<Vec<_>>().join("; ");
    let message =
        format!("the result is incomplete: {omissions}; see `estafette cluster status`, then repeat");
    Err(CliError::Refused { code: "incomplete".to_owned(), message })
}

fn instruction(step: wire::ExternalStep) -> &'static str {
    match step {
        wire::ExternalStep::LdapPassword => {
            "set a new password at the LDAP server; the one that was last used here is refused"
        }
        wire::ExternalStep::LdapPasswordChanged => {
            "the LDAP server has a new password, which works here; replace it if the intruder may know it"
        }
        wire::ExternalStep::IdentityProvider => {
            "reset the user's credentials at the identity provider, end the user's sessions and refresh \
             tokens there, and repeat this command; a new token from there still logs in"
        }
        wire::ExternalStep::OldServer => {
            "change the password on the old server, which still checks the logins"
        }
    }
}

pub(super) fn print_link(context: &Context, link: &wire::CreatedSingleUseLink) -> Result<(), CliError> {
    let until = timestamp(link.expires_ms);
    let sentence = match &link.url {
        Some(_) => format!("this link works once, until {until}:"),
        None => format!("the link is queued for delivery; it works once, until {until}"),
    };
    context.output.done(link, &sentence)?;
    context.output.lines(link.url.as_slice())
}

/// Reads a secret from standard input, which keeps it out of the process list.
fn secret_from_stdin() -> Result<String, CliError> {
    Ok(password_from_stdin(true)?.unwrap_or_default().trim().to_owned())
}

impl RecoveryCommand {
    fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let (account, address) = match self {
            RecoveryCommand::Set { account, address } => (account, Some(address)),
            RecoveryCommand::Remove(account) => (account, None),
            RecoveryCommand::Confirm => {
                let token = secret_from_stdin()?.rsplit('#').next().unwrap_or_default().to_owned();
                let done = client.send(&op::ConfirmRecoveryAddress {}, &wire::SingleUseToken { token })?;
                return context.output.done(&done, "the recovery address is confirmed");
            }
        };
        let body = wire::RecoveryAddressUpdate { address, current_password: None };
        let status = client.send(&op::SetRecoveryAddress { account: account.account }, &body)?;
        context.output.fields(&status, &FIELDS)
    }
}

impl SecondFactorCommand {
    fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let confirmation = wire::PasswordConfirmation::default();
        let codes = match self {
            SecondFactorCommand::Secret(one) => {
                let new = client.call(&op::GenerateSecondFactorSecret { account: one.account })?;
                return context
                    .output
                    .fields(&new, &[("secret", |v| v.secret.clone()), ("URI", |v| v.uri.clone())]);
            }
            SecondFactorCommand::Reset(one) => {
                let status = client.send(&op::ResetSecondFactor { account: one.account }, &confirmation)?;
                return context.output.fields(&status, &FIELDS);
            }
            SecondFactorCommand::Enable { account, code } => {
                let body =
                    wire::NewSecondFactor { secret: secret_from_stdin()?, code, current_password: None };
                client.send(&op::EnableSecondFactor { account: account.account }, &body)?
            }
            SecondFactorCommand::RecoveryCodes(one) => {
                client.send(&op::ReplaceRecoveryCodes { account: one.account }, &confirmation)?
            }
        };
        context.output.done(&codes, "each of these recovery codes works once:")?;
        context.output.lines(&codes.recovery_codes)
    }
}

impl AppPasswordCommand {
    fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        match self {
            AppPasswordCommand::List(one) => {
                let all = client
                    .list(&op::ListAppPasswords { account: one.account }, wire::ListQuery::default())?;
                context.output.list(&all, &APP_PASSWORDS)
            }
            AppPasswordCommand::Create { account, name, protocols } => {
                let protocols = Some(protocols);
                let body = wire::NewAppPassword { name, protocols, current_password: None };
                let created = client.send(&op::CreateAppPassword { account: account.account }, &body)?;
                let sentence =
                    format!("app password {} created: {}", created.app_password.id, created.password);
                context.output.done(&created, &sentence)
            }
            AppPasswordCommand::Revoke { account, id } => {
                let done = client.call(&op::RevokeAppPassword { account: account.account, id })?;
                context.output.done(&done, &format!("app password {id} revoked"))
            }
        }
    }
}

impl OnboardingOptions {
    /// The member `onboarding` of a request; `None` if no option was given.
    pub(super) fn body(self) -> Option<wire::Onboarding> {
        let OnboardingOptions { invite, welcome, send_to, language, must_change_password } = self;
        let wanted = wire::Onboarding { invite, welcome, send_to, language, must_change_password };
        (wanted != wire::Onboarding::default()).then_some(wanted)
    }
}

/// Returns further lines for the sentence that reports a new account.
pub(super) fn onboarding_lines(result: Option<&wire::OnboardingResult>) -> Vec<String> {
    let Some(result) = result else { return Vec::new() };
    let sent = result.sent_to.iter().map(|to| format!("the welcome mail is queued for {to}"));
    let link = result.invitation_url.iter().map(|url| format!("the owner sets the password at {url}"));
    let error = result.error.iter().map(|code| format!("the invitation or the welcome mail failed: {code}"));
    sent.chain(link).chain(error).collect()
}

impl PolicyArguments {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let wanted = wire::SecondFactorPolicy { roles: self.roles };
        let policy = match wanted.roles.is_empty() && !self.none {
            true => client.call(&op::ShowSecondFactorPolicy {})?,
            false => client.send(&op::SetSecondFactorPolicy {}, &wanted)?,
        };
        context.output.fields(&policy, &[("roles", |v| joined(v.roles.iter().map(|role| role.as_str())))])
    }
}
