//! The credentials of an account besides its password: the second factor, passkeys, app passwords,
//! the recovery address and single-use links.
//!
//! Invariants:
//! - Only the account itself or the console adds a credential. Whoever may set the account's
//!   password may revoke its credentials.
//! - App passwords, recovery codes and link tokens are random, and are stored as digests.
//! - A link or a recovery code is deleted by the command that uses it, so it works once.

use crate::command::Change;
use crate::login::passkeys::Passkey;
use crate::login::password::PasswordHash;
use crate::login::scram::{ScramChange, ScramParameters};
use crate::model::Role;
use crate::refusal::Refusal;
use crate::resolve::Node;
use crate::seal::Sealed;
use crate::store::tables::Directory;
pub use estafette_model::{AppProtocol, LinkPurpose};
use estafette_record::{Decode, Encode, as_bytes};
use estafette_types::{AccountId, Address, Username};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt;

/// The most app passwords of one account.
pub const APP_PASSWORDS_MAX: usize = 50;
/// The most reset links of one account that are valid at once. As each is valid for an hour, this
/// is also the most reset mails per hour.
pub const RESET_LINKS_MAX: usize = 3;
/// The digest of a random secret. `Debug` does not reveal it.
#[derive(Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[cbor(transparent)]
pub struct Digest(#[cbor(n(0), with = "as_bytes")] pub [u8; 32]);

impl fmt::Debug for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Digest(…)")
    }
}

/// A confirmed TOTP generator (RFC 6238) with its recovery codes.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SecondFactor {
    /// The secret that the generator shares with the server.
    #[n(0)] pub secret: Sealed,
    /// When it was enabled, in log time.
    #[n(1)] pub created_ms: u64,
    /// The unused recovery codes.
    #[n(2)] pub recovery_codes: Vec<Digest>,
}

/// A generated password for one application.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct AppPassword {
    /// Unique within the account, and never reused.
    #[n(0)] pub id: u32,
    /// The name that the owner gave it.
    #[n(1)] pub name: String,
    /// The protocols that accept it; at least one.
    #[n(2)] pub protocols: BTreeSet<AppProtocol>,
    /// The digest of the password.
    #[n(3)] pub digest: Digest,
    /// The creation time, in log time.
    #[n(4)] pub created_ms: u64,
    /// The last recorded use, in log time; 0 for never. Nodes record at most one use per day.
    #[n(5)] pub used_ms: u64,
}

/// An unused single-use link.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SingleUseLink {
    /// What the link allows.
    #[n(0)] pub purpose: LinkPurpose,
    /// The digest of its token.
    #[n(1)] pub digest: Digest,
    /// The only recipient of the link; `None` if it was handed to its creator.
    #[n(2)] pub sent_to: Option<Address>,
    /// The creation time, in log time.
    #[n(3)] pub created_ms: u64,
    /// The other account, or its token, that has made the link and with which it ends.
    #[n(4)] pub issuer: Option<crate::Issuer>,
}

impl SingleUseLink {
    /// The first moment at which the link no longer works, in milliseconds since the Unix epoch.
    pub fn expires_ms(&self) -> u64 {
        self.created_ms.saturating_add(self.purpose.lifetime_ms())
    }
}

/// The credentials of one account besides its password.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct AccountCredentials {
    /// The second factor, if it is on.
    #[n(0)] pub second_factor: Option<SecondFactor>,
    /// The app passwords, oldest first.
    #[n(1)] pub app_passwords: Vec<AppPassword>,
    /// The ID of the newest app password ever created.
    #[n(2)] pub last_app_password: u32,
    /// The address as it was confirmed. [`Directory::recovery_address`] returns the one in force.
    #[n(3)] pub recovery_address: Option<Address>,
    /// Whether the next sign-in must replace the password.
    #[n(4)] pub must_change_password: bool,
    /// The unused links, which may have expired or lost their issuer.
    #[n(5)] pub links: Vec<SingleUseLink>,
    /// The holders of `recovery_address` when it was confirmed; empty for an external address.
    #[n(6)] pub(crate) recovery_holders: Vec<Node>,
    /// The passkeys, oldest first.
    #[cbor(n(7), default)] pub passkeys: Vec<Passkey>,
    /// The ID of the newest passkey ever added.
    #[cbor(n(8), default)] pub last_passkey: u32,
}

/// The credential state of the whole cluster.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ClusterCredentials {
    #[n(0)] pub(crate) second_factor_roles: BTreeSet<Role>,
    #[n(1)] pub(crate) setup_link: Option<SingleUseLink>,
    #[n(2)] pub(crate) scram_parameters: Option<ScramParameters>,
    /// The log time at which accounts got cut-offs.
    #[n(3)] pub(crate) cut_offs_since_ms: Option<u64>,
}

/// A change to credentials.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum CredentialChange {
    /// Changes the credentials of one account.
    #[n(0)] Account(#[n(0)] AccountId, #[n(1)] CredentialEdit),
    /// Records that these app passwords were used now. Unknown ones are ignored.
    #[n(1)] RecordUse(#[n(0)] Vec<(AccountId, u32)>),
    /// Sets the roles that must use a second factor.
    #[n(2)] RequireSecondFactor(#[n(0)] BTreeSet<Role>),
    /// Creates the set-up link, which replaces an earlier one.
    #[n(3)] CreateSetupLink(#[n(0)] Digest),
    /// Uses the set-up link to create an operator.
    #[n(4)] UseSetupLink {
        /// The digest of the token.
        #[n(0)] digest: Digest,
        /// The login name.
        #[n(1)] username: Username,
        /// The person's full name.
        #[n(2)] real_name: String,
        /// The hash of the password.
        #[n(3)] password_hash: PasswordHash,
    },
    /// Changes the SCRAM verifiers.
    #[n(5)] Scram(#[n(0)] ScramChange),
    /// Replaces an imported hash by the result of [`crate::login::password::Hasher::upgrade`].
    #[n(6)] UpgradePassword(#[n(0)] AccountId, #[n(1)] PasswordHash),
    /// Records attempts to send [`crate::Announcements`], each with the sequence number of the last
    /// event that was announced, or with `None` after a failure.
    #[n(7)] Announced(#[n(0)] Vec<(AccountId, Option<u64>)>),
    /// Records that the passkey with this ID was used now, and its new [`Passkey::credential`].
    #[n(10)] PasskeyUsed(#[n(0)] AccountId, #[n(1)] u32, #[n(2)] String),
    /// Records a password that an LDAP server has accepted, if the verdict on it is still this one.
    #[n(11)] LdapLogin(#[n(0)] AccountId, #[n(1)] crate::LdapLogin, #[n(2)] crate::LdapVerdict),
}

/// A change to the credentials of one account.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum CredentialEdit {
    /// Switches the second factor on, after the proposer has verified a code.
    #[n(0)] EnableSecondFactor {
        /// The shared secret.
        #[n(0)] secret: Sealed,
        /// The first recovery codes.
        #[n(1)] recovery_codes: Vec<Digest>,
    },
    /// Switches the second factor off.
    #[n(1)] RemoveSecondFactor,
    /// Replaces all recovery codes.
    #[n(2)] ReplaceRecoveryCodes(#[n(0)] Vec<Digest>),
    /// Deletes a recovery code, or is refused if the account does not have it.
    #[n(3)] UseRecoveryCode(#[n(0)] Digest),
    /// Adds an app password.
    #[n(4)] CreateAppPassword {
        /// A name that no other app password of the account has.
        #[n(0)] name: String,
        /// The protocols that accept it.
        #[n(1)] protocols: BTreeSet<AppProtocol>,
        /// The digest of the password.
        #[n(2)] digest: Digest,
    },
    /// Deletes the app password with this ID.
    #[n(5)] RevokeAppPassword(#[n(0)] u32),
    /// Sets whether the next sign-in must replace the password.
    #[n(6)] RequirePasswordChange(#[n(0)] bool),
    /// Creates a reset link, which the proposer sends to this confirmed recovery address.
    #[n(7)] RequestReset(#[n(0)] Digest, #[n(1)] Address),
    /// Creates an invitation, which replaces an earlier one. The address is its only recipient.
    #[n(8)] Invite(#[n(0)] Digest, #[n(1)] Option<Address>),
    /// Deletes the invitation.
    #[n(9)] RevokeInvitation,
    /// Uses a reset link or an invitation to set the password.
    #[n(10)] UsePasswordLink {
        /// The digest of the token.
        #[n(0)] digest: Digest,
        /// The hash of the new password.
        #[n(1)] password_hash: PasswordHash,
        /// Whether the address that received the link becomes the recovery address.
        #[n(2)] keep_address: bool,
    },
    /// Creates the link that confirms a new recovery address. The old address stays until then.
    #[n(11)] ProposeRecoveryAddress(#[n(0)] Digest, #[n(1)] Address),
    /// Uses the link of [`CredentialEdit::ProposeRecoveryAddress`].
    #[n(12)] ConfirmRecoveryAddress(#[n(0)] Digest),
    /// Removes the recovery address, also one that awaits its confirmation.
    #[n(13)] RemoveRecoveryAddress,
    /// Sets the password, and revokes the app passwords and API tokens even if the owner asks.
    #[n(14)] ReplacePassword(#[n(0)] PasswordHash),
    /// Sets a password that the owner must change, and revokes every other credential, including the
    /// second factor and the recovery address. An LDAP account does not get the password; the one that
    /// it last used is refused instead.
    #[n(15)] TakeBack(#[n(0)] PasswordHash),
    /// Announces new Bcc or Reply-To addresses of a JMAP identity, which the account's shard stores.
    #[n(16)] AnnounceIdentity(#[n(0)] Vec<Address>),
    /// Adds one of [`Directory::login_names`], unless the account has it already.
    #[n(17)] AddLoginName(#[n(0)] String),
    /// Removes one of [`Directory::login_names`].
    #[n(18)] RemoveLoginName(#[n(0)] String),
    /// Sets the password that the old server has accepted; see [`Directory::learns_password`].
    #[n(19)] LearnPassword {
        /// The hash of the password, or `None` if the stored hash matches it.
        #[n(0)] hash: Option<PasswordHash>,
        /// The time of the account's password before the old server was asked. A newer password stays.
        #[n(1)] replaces_ms: u64,
    },
    /// Adds a passkey, after the proposer has verified its registration.
    #[n(30)] AddPasskey(#[n(0)] Passkey),
    /// Deletes the passkey with this ID.
    #[n(31)] RemovePasskey(#[n(0)] u32),
    /// Creates a sign-in link, which replaces an earlier one.
    #[n(32)] CreateSignInLink(#[n(0)] Digest),
    /// Deletes a sign-in link, or is refused if the account does not have it.
    #[n(33)] UseSignInLink(#[n(0)] Digest),
    /// Ends the unused sign-in link.
    #[n(34)] RevokeSignInLink,
}

impl CredentialChange {
    /// The account whose credentials change, if it is exactly one.
    pub fn account(&self) -> Option<AccountId> {
        match self {
            CredentialChange::Account(account, _) | CredentialChange::LdapLogin(account, ..) => {
                Some(*account)
            }
            _ => None,
        }
    }

    /// Whether the change is left out of the audit log.
    pub(crate) fn is_bookkeeping(&self) -> bool {
        matches!(
            self,
            CredentialChange::RecordUse(_)
                | CredentialChange::UpgradePassword(..)
                | CredentialChange::Announced(_)
                | CredentialChange::PasskeyUsed(..)
                | CredentialChange::LdapLogin(_, _, crate::LdapVerdict::First)
                | CredentialChange::Scram(ScramChange::Init(_) | ScramChange::Store(..))
        )
    }

    pub(crate) fn code(&self) -> &'static str {
        let edit = match self {
            CredentialChange::Account(_, edit) => edit,
            CredentialChange::RecordUse(_) => return "account.app-password.use",
            CredentialChange::PasskeyUsed(..) => return "account.passkey.use",
            CredentialChange::LdapLogin(..) => return "account.ldap.password",
            CredentialChange::Announced(_) => return "account.announce",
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
            CredentialEdit::RevokeSignInLink => "account.sign-in-link.revoke",
            CredentialEdit::UsePasswordLink { .. } => "account.password.link",
            CredentialEdit::ProposeRecoveryAddress(..) => "account.recovery-address.propose",
            CredentialEdit::ConfirmRecoveryAddress(_) => "account.recovery-address.confirm",
            CredentialEdit::RemoveRecoveryAddress => "account.recovery-address.remove",
            CredentialEdit::ReplacePassword(_) => "account.password",
            CredentialEdit::TakeBack(_) => "account.take-back",
            CredentialEdit::AnnounceIdentity(_) => "account.identity",
            CredentialEdit::AddLoginName(_) => "account.login-name.add",
            CredentialEdit::RemoveLoginName(_) => "account.login-name.remove",
            CredentialEdit::LearnPassword { .. } => "account.password.learn",
            CredentialEdit::AddPasskey(_) => "account.passkey.add",
            CredentialEdit::RemovePasskey(_) => "account.passkey.remove",
            CredentialEdit::CreateSignInLink(_) => "account.sign-in-link.create",
            CredentialEdit::UseSignInLink(_) => "account.sign-in-link.use",
        }
    }
}

impl CredentialEdit {
    /// The change that applies this edit to `account`.
    pub fn of(self, account: AccountId) -> Change {
        Change::Credential(CredentialChange::Account(account, self))
    }
}

/// Why a [`CredentialChange`] was refused.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error, Encode, Decode)]
#[cbor(index_only)]
pub enum CredentialRefusal {
    /// The link is unknown, used, replaced or expired.
    #[error("the link has expired or was already used; ask for a new one")]
    #[n(0)] InvalidLink,
    /// The account has [`RESET_LINKS_MAX`] valid reset links.
    #[error("the account has too many unused reset links; try again in an hour")]
    #[n(1)] TooManyLinks,
    /// The second factor is already on.
    #[error("the account already has a second factor; switch it off first")]
    #[n(2)] SecondFactorExists,
    /// The second factor is off.
    #[error("the account has no second factor")]
    #[n(3)] NoSecondFactor,
    /// The recovery code is unknown or used.
    #[error("the code is wrong or was already used")]
    #[n(4)] WrongCode,
    /// The account has no app password with this ID.
    #[error("the account has no such app password")]
    #[n(5)] UnknownAppPassword,
    /// An app password would work nowhere.
    #[error("choose at least one protocol")]
    #[n(6)] NoProtocols,
    /// A login name is empty or too long, or has a space or a control character.
    #[error("a login name has 1 to 255 bytes, without spaces or control characters")]
    #[n(7)] InvalidLoginName,
    /// The account does not have the login name.
    #[error("the account has no such login name")]
    #[n(8)] UnknownLoginName,
    /// The old server still decides on the account's password.
    #[error("the account is still on its previous server; change the password there")]
    #[n(9)] PasswordOnOldServer,
    /// The account has no passkey with this ID.
    #[error("the account has no such passkey")]
    #[n(20)] UnknownPasskey,
    /// The account belongs to the provider's staff, or must sign in at its identity provider.
    #[error("operators, resellers, support staff and accounts that require single sign-on get no sign-in links")]
    #[n(21)] NoSignInLink,
    /// A server of the customer decides who signs in to the account that is to hold a link.
    #[error("an account that signs in through a customer's identity provider or LDAP server cannot link to others")]
    #[n(22)] NoAccountLinks,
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
            CredentialRefusal::InvalidLoginName => "invalid-login-name",
            CredentialRefusal::UnknownLoginName => "unknown-login-name",
            CredentialRefusal::PasswordOnOldServer => "password-on-old-server",
            CredentialRefusal::UnknownPasskey => "unknown-passkey",
            CredentialRefusal::NoSignInLink => "no-sign-in-link",
            CredentialRefusal::NoAccountLinks => "no-account-links",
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
        self.credentials.get(&account)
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
        &self.cluster_credentials.second_factor_roles
    }

    /// Whether the account must use a second factor. Delegates and resellers count as administrators,
    /// and everyone with a mailbox as an owner.
    pub fn second_factor_required(&self, account: AccountId) -> bool {
        let Some(account) = self.account(account) else { return false };
        self.second_factor_roles().iter().any(|role| match role {
            Role::Operator | Role::Reseller | Role::Support => account.role == *role,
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
            None => self.cluster_credentials.setup_link.as_slice(),
        };
        let found = links.iter().find(|link| link.digest == *digest && self.is_valid_link(link, now_ms));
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
                    | AnnounceIdentity(_)
                    | AddPasskey(_)
                    | UseSignInLink(_)
                    | ConfirmRecoveryAddress(_) => own,
                    RemoveSecondFactor | RevokeAppPassword(_) | RemoveRecoveryAddress | RevokeInvitation => {
                        own || manages
                    }
                    RemovePasskey(_) => own || manages,
                    CreateSignInLink(_) | RevokeSignInLink => manages,
                    // An invitation to oneself would replace the password without the current one.
                    RequirePasswordChange(_) | Invite(..) | TakeBack(_) => manages,
                    ReplacePassword(_) => return self.allowed(actor, &set_password),
                    // A login name chooses the mailbox on the old server, which may be a closed account's.
                    AddLoginName(_) | RemoveLoginName(_) => {
                        let home = self.account(*account).and_then(|account| account.domain);
                        self.account(actor).is_some_and(|actor| actor.role == Role::Operator)
                            || ((own || manages) && home.is_some_and(|home| self.administers(actor, home)))
                    }
                    RequestReset(..) | LearnPassword { .. } => false,
                }
            }
            CredentialChange::RequireSecondFactor(_) | CredentialChange::Scram(ScramChange::DeleteAll) => {
                self.account(actor).is_some_and(|account| account.role == Role::Operator)
            }
            CredentialChange::RecordUse(_)
            | CredentialChange::Scram(_)
            | CredentialChange::UpgradePassword(..)
            | CredentialChange::Announced(_)
            | CredentialChange::PasskeyUsed(..)
            | CredentialChange::LdapLogin(..)
            | CredentialChange::CreateSetupLink(_)
            | CredentialChange::UseSetupLink { .. } => false,
        };
        if allowed { Ok(()) } else { Err(Refusal::NotAllowed) }
    }
}
