//! The credentials of an account besides its password: the second factor, app passwords, the
//! recovery address and single-use links.
//!
//! Invariants:
//! - Only the account itself or the console adds a credential. Whoever may set the account's
//!   password may revoke its credentials.
//! - App passwords, recovery codes and link tokens are random, and are stored as digests.
//! - A link or a recovery code is deleted by the command that uses it, so it works once.

use crate::command::Change;
use crate::login::password::PasswordHash;
use crate::login::scram::{ScramChange, ScramParameters, ScramVerifiers};
use crate::model::Role;
use crate::refusal::Refusal;
use crate::store::tables::Directory;
use estafette_types::{AccountId, Address, Username};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// The most app passwords of one account.
pub const APP_PASSWORDS_MAX: usize = 50;
/// The most reset links of one account that are valid at once. As each is valid for an hour, this
/// is also the most reset mails per hour.
pub const RESET_LINKS_MAX: usize = 3;
const HOUR_MS: u64 = 60 * 60 * 1000;

/// The digest of a random secret. `Debug` does not reveal it.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Digest(pub [u8; 32]);

impl fmt::Debug for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Digest(…)")
    }
}

/// The shared secret of TOTP, of 160 bits (RFC 4226 §4). `Debug` does not reveal it.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct TotpSecret(pub [u8; 20]);

impl fmt::Debug for TotpSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("TotpSecret(…)")
    }
}

/// A confirmed TOTP generator (RFC 6238) with its recovery codes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SecondFactor {
    /// The secret that the generator shares with the server.
    pub secret: TotpSecret,
    /// When it was enabled, in log time.
    pub created_ms: u64,
    /// The unused recovery codes.
    pub recovery_codes: Vec<Digest>,
}

/// A protocol that accepts app passwords.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum AppProtocol {
    /// IMAP.
    Imap,
    /// POP3.
    Pop3,
    /// SMTP submission.
    Submission,
    /// HTTP Basic authentication.
    Http,
    /// ManageSieve.
    ManageSieve,
    /// JMAP.
    Jmap,
    /// CardDAV and CalDAV.
    Dav,
}

/// A generated password for one application.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AppPassword {
    /// Unique within the account, and never reused.
    pub id: u32,
    /// The name that the owner gave it.
    pub name: String,
    /// The protocols that accept it; at least one.
    pub protocols: BTreeSet<AppProtocol>,
    /// The digest of the password.
    pub digest: Digest,
    /// The creation time, in log time.
    pub created_ms: u64,
    /// The last recorded use, in log time; 0 for never. Nodes record at most one use per day.
    pub used_ms: u64,
}

/// What a single-use link allows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LinkPurpose {
    /// Replacing a forgotten password.
    Reset,
    /// Setting a password on an administrator's invitation.
    Invitation,
    /// Confirming a recovery address.
    RecoveryAddress,
    /// Creating an operator.
    Setup,
}

impl LinkPurpose {
    /// How long a link is valid, in milliseconds.
    pub fn lifetime_ms(self) -> u64 {
        match self {
            LinkPurpose::Reset => HOUR_MS,
            LinkPurpose::Invitation => 7 * 24 * HOUR_MS,
            LinkPurpose::RecoveryAddress | LinkPurpose::Setup => 24 * HOUR_MS,
        }
    }
}

/// An unused single-use link.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SingleUseLink {
    /// What the link allows.
    pub purpose: LinkPurpose,
    /// The digest of its token.
    pub digest: Digest,
    /// The only recipient of the link; `None` if it was handed to its creator.
    pub sent_to: Option<Address>,
    /// The creation time, in log time.
    pub created_ms: u64,
}

impl SingleUseLink {
    /// The first moment at which the link no longer works, in milliseconds since the Unix epoch.
    pub fn expires_ms(&self) -> u64 {
        self.created_ms.saturating_add(self.purpose.lifetime_ms())
    }
}

/// The credentials of one account besides its password.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountCredentials {
    /// The second factor, if it is on.
    pub second_factor: Option<SecondFactor>,
    /// The app passwords, oldest first.
    pub app_passwords: Vec<AppPassword>,
    /// The ID of the newest app password ever created.
    pub last_app_password: u32,
    /// The confirmed address that receives reset links.
    pub recovery_address: Option<Address>,
    /// Whether the next sign-in must replace the password.
    pub must_change_password: bool,
    /// The unused links, which may have expired.
    pub links: Vec<SingleUseLink>,
}

impl AccountCredentials {
    /// The links of one purpose that have not expired at `now_ms`.
    pub fn valid_links(&self, purpose: LinkPurpose, now_ms: u64) -> impl Iterator<Item = &SingleUseLink> {
        self.links.iter().filter(move |link| link.purpose == purpose && now_ms < link.expires_ms())
    }
}

/// The credential state of the whole cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ClusterCredentials {
    pub(crate) second_factor_roles: BTreeSet<Role>,
    pub(crate) setup_link: Option<SingleUseLink>,
}

#[derive(Debug, Default, PartialEq)]
pub(crate) struct CredentialTables {
    pub(crate) accounts: BTreeMap<AccountId, AccountCredentials>,
    pub(crate) cluster: ClusterCredentials,
    pub(crate) scram: BTreeMap<AccountId, ScramVerifiers>,
    pub(crate) scram_parameters: Option<ScramParameters>,
}

/// A change to credentials. New variants go at the end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CredentialChange {
    /// Changes the credentials of one account.
    Account(AccountId, CredentialEdit),
    /// Records that these app passwords were used now. Unknown ones are ignored.
    RecordUse(Vec<(AccountId, u32)>),
    /// Sets the roles that must use a second factor.
    RequireSecondFactor(BTreeSet<Role>),
    /// Creates the set-up link, which replaces an earlier one.
    CreateSetupLink(Digest),
    /// Uses the set-up link to create an operator.
    UseSetupLink {
        /// The digest of the token.
        digest: Digest,
        /// The login name.
        username: Username,
        /// The person's full name.
        real_name: String,
        /// The hash of the password.
        password_hash: PasswordHash,
    },
    /// Changes the SCRAM verifiers.
    Scram(ScramChange),
    /// Replaces an imported hash by the result of [`crate::login::password::Hasher::upgrade`].
    UpgradePassword(AccountId, PasswordHash),
}

/// A change to the credentials of one account. New variants go at the end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CredentialEdit {
    /// Switches the second factor on, after the proposer has verified a code.
    EnableSecondFactor {
        /// The shared secret.
        secret: TotpSecret,
        /// The first recovery codes.
        recovery_codes: Vec<Digest>,
    },
    /// Switches the second factor off.
    RemoveSecondFactor,
    /// Replaces all recovery codes.
    ReplaceRecoveryCodes(Vec<Digest>),
    /// Deletes a recovery code, or is refused if the account does not have it.
    UseRecoveryCode(Digest),
    /// Adds an app password.
    CreateAppPassword {
        /// A name that no other app password of the account has.
        name: String,
        /// The protocols that accept it.
        protocols: BTreeSet<AppProtocol>,
        /// The digest of the password.
        digest: Digest,
    },
    /// Deletes the app password with this ID.
    RevokeAppPassword(u32),
    /// Sets whether the next sign-in must replace the password.
    RequirePasswordChange(bool),
    /// Creates a reset link, which the proposer sends to this confirmed recovery address.
    RequestReset(Digest, Address),
    /// Creates an invitation, which replaces an earlier one. The address is its only recipient.
    Invite(Digest, Option<Address>),
    /// Deletes the invitation.
    RevokeInvitation,
    /// Uses a reset link or an invitation to set the password.
    UsePasswordLink {
        /// The digest of the token.
        digest: Digest,
        /// The hash of the new password.
        password_hash: PasswordHash,
        /// Whether the address that received the link becomes the recovery address.
        keep_address: bool,
    },
    /// Creates the link that confirms a new recovery address. The old address stays until then.
    ProposeRecoveryAddress(Digest, Address),
    /// Uses the link of [`CredentialEdit::ProposeRecoveryAddress`].
    ConfirmRecoveryAddress(Digest),
    /// Removes the recovery address, also one that awaits its confirmation.
    RemoveRecoveryAddress,
}

impl CredentialChange {
    /// The account whose credentials change, if it is exactly one.
    pub fn account(&self) -> Option<AccountId> {
        match self {
            CredentialChange::Account(account, _) => Some(*account),
            _ => None,
        }
    }

    /// Whether the change is left out of the audit log.
    pub(crate) fn is_bookkeeping(&self) -> bool {
        matches!(
            self,
            CredentialChange::RecordUse(_)
                | CredentialChange::UpgradePassword(..)
                | CredentialChange::Scram(ScramChange::Init(_) | ScramChange::Store(..))
        )
    }

    pub(crate) fn code(&self) -> &'static str {
        let edit = match self {
            CredentialChange::Account(_, edit) => edit,
            CredentialChange::RecordUse(_) => return "account.app-password.use",
            CredentialChange::UpgradePassword(..) => return "account.password",
            CredentialChange::RequireSecondFactor(_) => return "cluster.second-factor",
            CredentialChange::CreateSetupLink(_) => return "cluster.setup-link",
            CredentialChange::UseSetupLink { .. } => return "operator.create",
            CredentialChange::Scram(ScramChange::DeleteAll) => return "cluster.scram-verifiers.delete",
            CredentialChange::Scram(_) => return "cluster.scram-verifiers.store",
        };
        match edit {
            CredentialEdit::EnableSecondFactor { .. } => "account.second-factor.enable",
            CredentialEdit::RemoveSecondFactor => "account.second-factor.remove",
            CredentialEdit::ReplaceRecoveryCodes(_) => "account.recovery-codes.replace",
            CredentialEdit::UseRecoveryCode(_) => "account.recovery-codes.use",
            CredentialEdit::CreateAppPassword { .. } => "account.app-password.create",
            CredentialEdit::RevokeAppPassword(_) => "account.app-password.revoke",
            CredentialEdit::RequirePasswordChange(_) => "account.password.must-change",
            CredentialEdit::RequestReset(..) => "account.password.forgotten",
            CredentialEdit::Invite(..) => "account.invitation.create",
            CredentialEdit::RevokeInvitation => "account.invitation.revoke",
            CredentialEdit::UsePasswordLink { .. } => "account.password.link",
            CredentialEdit::ProposeRecoveryAddress(..) => "account.recovery-address.propose",
            CredentialEdit::ConfirmRecoveryAddress(_) => "account.recovery-address.confirm",
            CredentialEdit::RemoveRecoveryAddress => "account.recovery-address.remove",
        }
    }
}

impl CredentialEdit {
    /// The change that applies this edit to `account`.
    pub fn of(self, account: AccountId) -> Change {
        Change::Credential(CredentialChange::Account(account, self))
    }
}

/// Why a [`CredentialChange`] was refused. New variants go at the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum CredentialRefusal {
    /// The link is unknown, used, replaced or expired.
    #[error("the link has expired or was already used; ask for a new one")]
    InvalidLink,
    /// The account has [`RESET_LINKS_MAX`] valid reset links.
    #[error("the account has too many unused reset links; try again in an hour")]
    TooManyLinks,
    /// The second factor is already on.
    #[error("the account already has a second factor; switch it off first")]
    SecondFactorExists,
    /// The second factor is off.
    #[error("the account has no second factor")]
    NoSecondFactor,
    /// The recovery code is unknown or used.
    #[error("the code is wrong or was already used")]
    WrongCode,
    /// The account has no app password with this ID.
    #[error("the account has no such app password")]
    UnknownAppPassword,
    /// An app password would work nowhere.
    #[error("choose at least one protocol")]
    NoProtocols,
}

impl CredentialRefusal {
    /// A stable error code for API clients.
    pub fn code(self) -> &'static str {
        match self {
            CredentialRefusal::InvalidLink => "invalid-link",
            CredentialRefusal::TooManyLinks => "too-many-reset-links",
            CredentialRefusal::SecondFactorExists => "second-factor-exists",
            CredentialRefusal::NoSecondFactor => "no-second-factor",
            CredentialRefusal::WrongCode => "wrong-code",
            CredentialRefusal::UnknownAppPassword => "unknown-app-password",
            CredentialRefusal::NoProtocols => "no-protocols",
        }
    }
}

impl From<CredentialRefusal> for Refusal {
    fn from(refusal: CredentialRefusal) -> Refusal {
        Refusal::Credential(refusal)
    }
}

impl Directory {
    /// The credentials of an account besides its password; `None` if it never had any.
    pub fn credentials(&self, account: AccountId) -> Option<&AccountCredentials> {
        self.credentials.accounts.get(&account)
    }

    /// The second factor of an account, if it is on.
    pub fn second_factor(&self, account: AccountId) -> Option<&SecondFactor> {
        self.credentials(account)?.second_factor.as_ref()
    }

    /// Whether a sign-in needs a code, and all other logins need an app password.
    pub fn has_second_factor(&self, account: AccountId) -> bool {
        self.second_factor(account).is_some()
    }

    /// The log time at which the second factor was switched on, or 0 if it is off.
    pub fn second_factor_stamp(&self, account: AccountId) -> u64 {
        self.second_factor(account).map_or(0, |factor| factor.created_ms)
    }

    /// The app passwords of an account, oldest first.
    pub fn app_passwords(&self, account: AccountId) -> &[AppPassword] {
        self.credentials(account).map_or(&[], |credentials| &credentials.app_passwords)
    }

    /// Whether the next sign-in must replace the password.
    pub fn must_change_password(&self, account: AccountId) -> bool {
        self.credentials(account).is_some_and(|credentials| credentials.must_change_password)
    }

    /// The roles that must use a second factor.
    pub fn second_factor_roles(&self) -> &BTreeSet<Role> {
        &self.credentials.cluster.second_factor_roles
    }

    /// Whether the account must use a second factor. A delegate counts as an administrator, and
    /// everyone with a mailbox as an owner.
    pub fn second_factor_required(&self, account: AccountId) -> bool {
        let Some(account) = self.account(account) else { return false };
        self.second_factor_roles().iter().any(|role| match role {
            Role::Operator => account.role == Role::Operator,
            Role::DomainAdministrator => {
                account.role != Role::Operator
                    && (self.is_administrator(account.id) || self.is_delegate(account.id))
            }
            Role::Owner => account.domain.is_some(),
        })
    }

    /// Whether the account must use a second factor, and has none yet.
    pub fn must_set_up_second_factor(&self, account: AccountId) -> bool {
        self.second_factor_required(account) && !self.has_second_factor(account)
    }

    /// Finds a link that is valid at `now_ms`: one of `account`, or else the set-up link.
    ///
    /// # Errors
    /// [`CredentialRefusal::InvalidLink`] if there is none.
    pub fn single_use_link(
        &self,
        account: Option<AccountId>,
        digest: &Digest,
        now_ms: u64,
    ) -> Result<&SingleUseLink, Refusal> {
        let links = match account {
            Some(account) => self.credentials(account).map_or(&[][..], |credentials| &credentials.links),
            None => self.credentials.cluster.setup_link.as_slice(),
        };
        let found = links.iter().find(|link| link.digest == *digest && now_ms < link.expires_ms());
        Ok(found.ok_or(CredentialRefusal::InvalidLink)?)
    }

    /// The part of [`Directory::allowed`] that concerns credentials.
    pub(crate) fn allowed_credential(
        &self,
        actor: AccountId,
        change: &CredentialChange,
    ) -> Result<(), Refusal> {
        use CredentialEdit::*;
        let allowed = match change {
            CredentialChange::Account(account, edit) => {
                let own = *account == actor;
                let set_password = Change::SetPassword { account: *account, password_hash: None };
                let manages = !own && self.allowed(actor, &set_password).is_ok();
                match edit {
                    EnableSecondFactor { .. }
                    | ReplaceRecoveryCodes(_)
                    | UseRecoveryCode(_)
                    | CreateAppPassword { .. }
                    | UsePasswordLink { .. }
                    | ProposeRecoveryAddress(..)
                    | ConfirmRecoveryAddress(_) => own,
                    RemoveSecondFactor | RevokeAppPassword(_) | RemoveRecoveryAddress | RevokeInvitation => {
                        own || manages
                    }
                    // An invitation to oneself would replace the password without the current one.
                    RequirePasswordChange(_) | Invite(..) => manages,
                    RequestReset(..) => false,
                }
            }
            CredentialChange::RequireSecondFactor(_) | CredentialChange::Scram(ScramChange::DeleteAll) => {
                self.account(actor).is_some_and(|account| account.role == Role::Operator)
            }
            CredentialChange::RecordUse(_)
            | CredentialChange::Scram(_)
            | CredentialChange::UpgradePassword(..)
            | CredentialChange::CreateSetupLink(_)
            | CredentialChange::UseSetupLink { .. } => false,
        };
        if allowed { Ok(()) } else { Err(Refusal::NotAllowed) }
    }
}
