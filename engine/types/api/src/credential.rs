//! Second factors, app passwords, recovery addresses, single-use links and welcome mail.
//!
//! A member `current_password` is required of a caller who changes their own account in a web
//! session. It is ignored otherwise: HTTP Basic authentication has just proved the password. A
//! session that began with a passkey or at an identity provider needs a recent sign-in instead.

use crate::{AppProtocol, AuditEntry, ForwardKind, LinkPurpose, Role};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The state of an account's credentials, without any secret.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct CredentialStatus {
    /// When the password was set, in milliseconds since the Unix epoch; `null` if there is none.
    pub password_ms: Option<u64>,
    /// The state of an account whose password an LDAP server checks; `null` for a local account.
    pub ldap: Option<crate::LdapAccountState>,
    /// Whether the next sign-in must replace the password.
    pub must_change_password: bool,
    /// When the second factor was switched on; `null` if it is off.
    pub second_factor_ms: Option<u64>,
    /// Whether the account's role must use a second factor.
    pub second_factor_required: bool,
    /// The number of unused recovery codes.
    pub recovery_codes: usize,
    /// The number of app passwords.
    pub app_passwords: usize,
    /// The number of passkeys.
    pub passkeys: usize,
    /// The confirmed address that receives the link when the password is forgotten.
    pub recovery_address: Option<String>,
    /// A new recovery address that has not been confirmed yet.
    pub pending_recovery_address: Option<PendingLink>,
    /// An invitation that has not been used yet.
    pub invitation: Option<PendingLink>,
    /// The newest link for a forgotten password that has not been used yet.
    pub password_reset: Option<PendingLink>,
}

/// A single-use link that is still valid.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct PendingLink {
    /// The address that it was sent to; `null` if it was handed to its creator.
    pub sent_to: Option<String>,
    /// When it expires, in milliseconds since the Unix epoch.
    pub expires_ms: u64,
    /// What has become of its mail; `null` if there is none, or if the message log does not tell.
    pub delivery: Option<LinkDelivery>,
}

/// What has become of the mail with a single-use link.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct LinkDelivery {
    /// How far the mail has come.
    pub state: LinkDeliveryState,
    /// The event of the message log that says why it has failed or is delayed.
    pub problem: Option<crate::TraceEvent>,
}

/// How far the mail with a single-use link has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum LinkDeliveryState {
    /// It is in the queue.
    Waiting,
    /// The recipient's server has accepted it.
    Sent,
    /// It has bounced, or was removed from the queue.
    Failed,
}

/// A request that needs nothing but the caller's password and second factor.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct PasswordConfirmation {
    /// The caller's password, for a change of their own account in a web session.
    pub current_password: Option<String>,
    /// A code of the second factor or a recovery code, for a change of the caller's own account.
    pub code: Option<String>,
}

/// The body of `PATCH /accounts/{account}/password`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PasswordUpdate {
    /// Whether the next sign-in must replace the password.
    pub must_change: bool,
}

/// A new TOTP secret (RFC 6238: SHA-1, 6 digits, 30 seconds). The server has not stored it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SecondFactorSecret {
    /// The secret in Base32.
    pub secret: String,
    /// The `otpauth:` URI, for a QR code.
    pub uri: String,
}

/// The body of `PUT /accounts/{account}/second-factor`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewSecondFactor {
    /// A secret of 160 bits, in Base32.
    pub secret: String,
    /// The code that the authenticator app shows for this secret.
    pub code: String,
    /// The caller's password, in a web session.
    pub current_password: Option<String>,
}

/// New recovery codes, which cannot be retrieved later.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct RecoveryCodes {
    /// Each replaces a TOTP code once.
    pub recovery_codes: Vec<String>,
}

/// The roles that must use a second factor.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SecondFactorPolicy {
    /// `domain-administrator` includes delegates, and `owner` includes everyone with a mailbox.
    pub roles: Vec<Role>,
}

/// An app password, without its secret.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct AppPassword {
    /// Unique within the account.
    pub id: u32,
    /// The name of the device or application.
    pub name: String,
    /// The protocols that accept it.
    pub protocols: Vec<AppProtocol>,
    /// The time of creation, in milliseconds since the Unix epoch.
    pub created_ms: u64,
    /// The time of a login within a day of the last one; `null` if it was never used.
    pub last_used_ms: Option<u64>,
}

/// The body of `POST /accounts/{account}/app-passwords`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewAppPassword {
    /// The name of the device or application, of at most 100 characters.
    pub name: String,
    /// The protocols that accept it. The default is IMAP, POP3 and submission.
    pub protocols: Option<Vec<AppProtocol>>,
    /// The caller's password, in a web session.
    pub current_password: Option<String>,
}

/// The response to `POST /accounts/{account}/app-passwords`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct CreatedAppPassword {
    /// The new app password.
    pub app_password: AppPassword,
    /// The secret, which cannot be retrieved later.
    pub password: String,
}

/// The body of `PUT /accounts/{account}/recovery-address`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct RecoveryAddressUpdate {
    /// The new address, which receives a link to confirm it. `null` removes the address.
    pub address: Option<String>,
    /// The caller's password, for a change of their own account in a web session.
    pub current_password: Option<String>,
}

/// The recipient of an invitation or of the settings for mail clients.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NoticeRecipient {
    /// The address. Without one, an invitation is returned, and settings go to the account itself.
    pub to: Option<String>,
    /// The language of the mail. It becomes the account's preference, unless that is already set.
    pub language: Option<crate::Language>,
}

/// A new single-use link.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct CreatedSingleUseLink {
    /// The link, unless it was sent by mail. It cannot be retrieved later.
    pub url: Option<String>,
    /// When it expires, in milliseconds since the Unix epoch.
    pub expires_ms: u64,
}

/// How the owner of a new account learns of it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Onboarding {
    /// Create a link with which the owner sets the password. No password is then generated.
    pub invite: bool,
    /// Put the welcome mail, with the settings for mail clients, into the new mailbox.
    pub welcome: bool,
    /// Send the welcome mail to this address, with the link if there is one.
    pub send_to: Option<String>,
    /// The language of the mail. It becomes the account's preference, unless that is already set.
    pub language: Option<crate::Language>,
    /// The first sign-in must replace the password.
    pub must_change_password: bool,
}

/// What came of an [`Onboarding`].
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct OnboardingResult {
    /// The addresses for which mail was queued.
    pub sent_to: Vec<String>,
    /// The invitation, unless it was sent by mail. It cannot be retrieved later.
    pub invitation_url: Option<String>,
    /// When the invitation expires, in milliseconds since the Unix epoch.
    pub expires_ms: Option<u64>,
    /// The error code of the first step that failed. The account exists all the same.
    pub error: Option<String>,
}

/// The body of `POST /password-reset`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PasswordResetRequest {
    /// The username or an address of the account.
    pub login: String,
}

/// Names a single-use link.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SingleUseToken {
    /// The part of the link after `#`.
    pub token: String,
}

/// A valid single-use link, as its holder sees it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct SingleUseLink {
    /// What the link allows.
    pub purpose: LinkPurpose,
    /// The account's primary address, or else its username; `null` for the set-up link.
    pub login: Option<String>,
    /// The address that the link was sent to.
    pub sent_to: Option<String>,
    /// Whether setting the password needs a code of the second factor.
    pub second_factor: bool,
    /// When the link expires, in milliseconds since the Unix epoch.
    pub expires_ms: u64,
}

/// The body of `POST /single-use-links/password`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PasswordByLink {
    /// The part of the link after `#`.
    pub token: String,
    /// The new password.
    pub password: String,
    /// A TOTP code or a recovery code, if the account has a second factor.
    pub code: Option<String>,
    /// Whether the address that received the link becomes the recovery address.
    #[serde(default)]
    pub keep_address: bool,
}

/// The body of `POST /single-use-links/setup`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct OperatorByLink {
    /// The part of the link after `#`.
    pub token: String,
    /// The login name. It must not end with a digit.
    pub username: String,
    /// The person's name.
    #[serde(default)]
    pub real_name: String,
    /// The password.
    pub password: String,
}

/// A destination that gets or can read an account's mail.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ReviewedForward {
    /// The setting that names the destination.
    pub kind: ForwardKind,
    /// An address or a username, or `anyone` for a folder that is shared with the whole domain.
    pub to: String,
    /// Whether that setting is switched on.
    pub enabled: bool,
    /// Present and true if the destination gets no mail until an administrator confirms it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub paused: bool,
}

/// An account whose password somebody else has set, and may know.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct IssuedPassword {
    /// The login name.
    pub username: String,
    /// The primary address.
    pub address: Option<String>,
    /// When the password was set, in milliseconds since the Unix epoch.
    pub set_ms: u64,
    /// Whether it was chosen through an invitation, by the owner or by whoever else held the link.
    pub by_invitation: bool,
    /// Whether the account has replaced it since, which whoever knew it may have done.
    pub replaced: bool,
}

/// Something that only another server can do to keep an intruder out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ExternalStep {
    /// Set a new password at the LDAP server. The one that was last used here is refused.
    LdapPassword,
    /// The LDAP server has a new password, which nobody has used here yet, and which works. Set another
    /// one if the intruder may know it.
    LdapPasswordChanged,
    /// Reset the user's credentials at the identity provider, and end the user's sessions and refresh
    /// tokens there. Whoever gets a new token from it can log in.
    IdentityProvider,
    /// Change the password on the old server, which still checks the logins of the account.
    OldServer,
}

/// The response to `POST /accounts/{account}/take-back`. The credentials are always revoked.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct TakenBack {
    /// The login name.
    pub username: String,
    /// The generated password, which the owner must change. It cannot be retrieved later. `null` for an
    /// LDAP account.
    pub password: Option<String>,
    /// What must still be done on other servers.
    #[serde(default)]
    pub external_steps: Vec<ExternalStep>,
    /// The passwords that the account or its tokens have set for others, which stay valid.
    #[serde(default)]
    pub passwords: Vec<IssuedPassword>,
    /// Whether it has set further ones.
    #[serde(default)]
    pub more_passwords: bool,
    /// What the account has set in other accounts and in aliases, beginning with the latest. It stays in
    /// effect until `POST /domains/{domain}/former-staff/settings/revoke` revokes it.
    #[serde(default)]
    pub settings: Vec<crate::FormerStaffSetting>,
    /// Whether it may have made further settings, which the list of each domain has.
    #[serde(default)]
    pub more_settings: bool,
    /// The enabled webhooks that the account could have created or changed. They stay in effect.
    #[serde(default)]
    pub webhooks: Vec<ReviewedWebhook>,
    /// Whether every step has succeeded. If not, the request should be repeated.
    pub complete: bool,
    /// The nodes that did not confirm the end of their sessions.
    pub unreachable_nodes: Vec<u64>,
    /// Whether all queued and scheduled mail was reached.
    pub purged: bool,
    /// The number of queue entries that were deleted.
    pub queued: u64,
    /// The number of scheduled messages that were cancelled.
    pub scheduled: u64,
    /// Whether the account's outgoing mail is held. Only an operator releases it.
    pub held: bool,
    /// The destinations to review. Addresses that a script computes are missing.
    pub forwards: Vec<ReviewedForward>,
    /// Whether `forwards` covers the JMAP identities, and their outside addresses were removed.
    pub identities_read: bool,
    /// The name of the active Sieve script, which is unchanged.
    pub active_script: Option<String>,
    /// The newest changes of the last 30 days to forwards, rules and grants; `null` if the audit log
    /// could not be read.
    pub recent_changes: Option<Vec<AuditEntry>>,
    /// Whether the audit log has further entries of that period.
    pub more_changes: bool,
}

/// A webhook that an intruder may have pointed elsewhere.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ReviewedWebhook {
    /// Its ID.
    pub id: String,
    /// The host that gets its events. The rest of the URL may serve as a password.
    pub host: String,
}

/// A name with which an account can log in besides its username and addresses.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct LoginName {
    /// The name, such as `web12p3`. A login ignores its case.
    pub name: String,
}
