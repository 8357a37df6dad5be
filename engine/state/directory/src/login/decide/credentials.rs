//! Decides commands on second factors, app passwords, recovery addresses and single-use links.
//!
//! Validation runs at time 0, when no link has expired or been created yet. Expiry and the limit on
//! reset links are therefore enforced when the command is applied.

use crate::command::Reply;
use crate::decide::{Draft, check_text};
use crate::login::credentials::{
    APP_PASSWORDS_MAX, AccountCredentials, AppPassword, AppProtocol, ClusterCredentials, CredentialChange,
    CredentialEdit, CredentialRefusal, Digest, LinkPurpose, RESET_LINKS_MAX, SecondFactor, SingleUseLink,
};
use crate::login::password::PasswordHash;
use crate::model::{Account, Role};
use crate::refusal::Refusal;
use crate::store::tables::Record;
use estafette_types::{AccountId, Address};
use std::collections::{BTreeMap, BTreeSet};

/// The longest name of an app password, in characters.
const NAME_MAX_CHARS: usize = 100;

impl Draft<'_> {
    pub(crate) fn change_credential(&mut self, change: &CredentialChange) -> Result<Reply, Refusal> {
        let mut cluster = self.directory.cluster_credentials.clone();
        match change {
            CredentialChange::Account(id, edit) => return self.edit_credentials(*id, edit),
            CredentialChange::RecordUse(used) => {
                self.record_use(used);
                return Ok(Reply::Done);
            }
            CredentialChange::PasskeyUsed(account, id, credential) => {
                self.record_passkey_use(*account, *id, credential);
                return Ok(Reply::Done);
            }
            CredentialChange::LdapLogin(id, login, verdict) => {
                return self.record_ldap_login(*id, login, *verdict);
            }
            CredentialChange::Announced(attempts) => {
                self.announced(attempts);
                return Ok(Reply::Done);
            }
            CredentialChange::Scram(change) => {
                self.change_scram(change);
                return Ok(Reply::Done);
            }
            CredentialChange::UpgradePassword(id, hash) => {
                self.upgrade_password(*id, hash);
                return Ok(Reply::Done);
            }
            CredentialChange::UseSetupLink { digest, username, real_name, password_hash } => {
                self.directory.single_use_link(None, digest, self.time_ms)?;
                return self.create_operator(username, real_name, Some(password_hash));
            }
            CredentialChange::RequireSecondFactor(roles) => {
                let text = |roles: &BTreeSet<Role>| Some(list(roles));
                self.audit.changed("roles", text(&cluster.second_factor_roles), text(roles));
                cluster.second_factor_roles.clone_from(roles);
            }
            CredentialChange::CreateSetupLink(digest) => {
                cluster.setup_link = Some(self.new_link(LinkPurpose::Setup, *digest, None));
            }
        }
        self.audit.object = "cluster".to_owned();
        self.put(Record::ClusterCredentials(cluster));
        Ok(Reply::Done)
    }

    /// A new operator ends the set-up link, which may still be readable in a log.
    pub(crate) fn forget_setup_link(&mut self) {
        let cluster = &self.directory.cluster_credentials;
        if cluster.setup_link.is_some() {
            self.put(Record::ClusterCredentials(ClusterCredentials { setup_link: None, ..cluster.clone() }));
        }
    }

    /// Updates the credentials of an account whose password is being set or removed.
    pub(crate) fn password_changed(&mut self, account: &Account) {
        let Some(mut credentials) = self.directory.credentials(account.id).cloned() else { return };
        let by_owner = self.actor == account.username.as_str() && account.password_hash.is_some();
        self.supersede(&mut credentials, by_owner);
        self.put(Record::Credentials(account.id, credentials));
    }

    /// Ends what the old password allowed. A password that is set without the old one takes the
    /// account back from whoever held it, so the app passwords and passkeys end too.
    fn supersede(&mut self, credentials: &mut AccountCredentials, keep_app_passwords: bool) {
        credentials.links.clear();
        credentials.must_change_password = false;
        if !keep_app_passwords {
            self.audit.changed("app-passwords", Some(credentials.app_passwords.len()), Some(0));
            credentials.app_passwords.clear();
            self.audit.changed("passkeys", Some(credentials.passkeys.len()), Some(0));
            credentials.passkeys.clear();
        }
    }

    fn edit_credentials(&mut self, id: AccountId, edit: &CredentialEdit) -> Result<Reply, Refusal> {
        let account = self.edit(id)?;
        let mut all = self.directory.credentials(id).cloned().unwrap_or_default();
        all.links.retain(|link| self.directory.is_valid_link(link, self.time_ms));
        match edit {
            CredentialEdit::EnableSecondFactor { secret, recovery_codes } => {
                let recovery_codes = recovery_codes.clone();
                let factor =
                    SecondFactor { secret: secret.clone(), created_ms: self.time_ms, recovery_codes };
                if all.second_factor.replace(factor).is_some() {
                    return Err(CredentialRefusal::SecondFactorExists.into());
                }
            }
            CredentialEdit::RemoveSecondFactor => {
                all.second_factor.take().ok_or(CredentialRefusal::NoSecondFactor)?;
            }
            CredentialEdit::ReplaceRecoveryCodes(codes) => recovery_codes(&mut all)?.clone_from(codes),
            CredentialEdit::UseRecoveryCode(digest) => {
                let codes = recovery_codes(&mut all)?;
                let place = codes.iter().position(|code| code == digest);
                codes.remove(place.ok_or(CredentialRefusal::WrongCode)?);
            }
            CredentialEdit::CreateAppPassword { name, protocols, digest } => {
                self.create_app_password(&mut all, name, protocols, *digest)?;
            }
            CredentialEdit::RevokeAppPassword(number) => self.revoke_app_password(&mut all, *number)?,
            CredentialEdit::AddPasskey(key) => self.add_passkey(&mut all, key)?,
            CredentialEdit::RemovePasskey(number) => self.remove_passkey(&mut all, *number)?,
            CredentialEdit::CreateSignInLink(digest) => self.sign_in_link(&account, &mut all, *digest)?,
            CredentialEdit::UseSignInLink(digest) => use_sign_in_link(&mut all, digest)?,
            CredentialEdit::RequirePasswordChange(required) => {
                self.audit.changed("must-change", Some(all.must_change_password), Some(*required));
                all.must_change_password = *required;
            }
            CredentialEdit::RequestReset(digest, to) => self.request_reset(id, &mut all, *digest, to)?,
            CredentialEdit::Invite(digest, to) => {
                self.replace_link(&mut all, LinkPurpose::Invitation, *digest, to.as_ref());
            }
            CredentialEdit::RevokeInvitation => {
                all.links.retain(|link| link.purpose != LinkPurpose::Invitation)
            }
            CredentialEdit::RevokeSignInLink => all.links.retain(|link| link.purpose != LinkPurpose::SignIn),
            CredentialEdit::UsePasswordLink { digest, password_hash, keep_address } => {
                self.use_password_link(account, &mut all, digest, password_hash, *keep_address)?;
            }
            CredentialEdit::ProposeRecoveryAddress(digest, address) => {
                self.replace_link(&mut all, LinkPurpose::RecoveryAddress, *digest, Some(address));
            }
            CredentialEdit::ConfirmRecoveryAddress(digest) => {
                let address = link_recipient(&all, digest, &[LinkPurpose::RecoveryAddress])?;
                self.set_recovery_address(&mut all, address);
            }
            CredentialEdit::ReplacePassword(hash) => self.replace_password(account, &mut all, hash)?,
            CredentialEdit::TakeBack(hash) => return self.take_back(account, all, hash),
            CredentialEdit::AnnounceIdentity(_) => return Ok(Reply::Done),
            CredentialEdit::AddLoginName(name) => return self.add_login_name(&account, name),
            CredentialEdit::RemoveLoginName(name) => return self.remove_login_name(id, name),
            CredentialEdit::LearnPassword { hash, replaces_ms } => {
                return self.learn_password(account, hash.as_ref(), *replaces_ms);
            }
            CredentialEdit::RemoveRecoveryAddress => self.set_recovery_address(&mut all, None),
        }
        self.put(Record::Credentials(id, all));
        Ok(Reply::Done)
    }

    fn take_back(
        &mut self,
        account: Account,
        mut all: AccountCredentials,
        hash: &PasswordHash,
    ) -> Result<Reply, Refusal> {
        let id = account.id;
        self.audit.changed("second-factor", Some(all.second_factor.take().is_some()), Some(false));
        self.set_recovery_address(&mut all, None);
        if self.directory.has_cut_offs() && self.directory.is_ldap_account(id) {
            self.supersede(&mut all, false);
            self.refuse_ldap_password(id);
        } else {
            self.replace_password(account, &mut all, hash)?;
            all.must_change_password = true;
        }
        self.put(Record::Credentials(id, all));
        self.cut_off(id);
        let time_ms = self.time_ms;
        self.edit_cut_off(id, |cut_off| cut_off.taken_back_ms = time_ms);
        Ok(Reply::Done)
    }

    fn learn_password(
        &mut self,
        account: Account,
        hash: Option<&PasswordHash>,
        replaces_ms: u64,
    ) -> Result<Reply, Refusal> {
        if account.password_ms != replaces_ms || !self.directory.learns_password(&account) {
            return Err(Refusal::NotAllowed);
        }
        if hash.is_some() {
            return self.set_password(account.id, hash);
        }
        self.put(Account { password_ms: self.time_ms, ..account });
        Ok(Reply::Done)
    }

    fn create_app_password(
        &mut self,
        all: &mut AccountCredentials,
        name: &str,
        protocols: &BTreeSet<AppProtocol>,
        digest: Digest,
    ) -> Result<(), Refusal> {
        check_text("name", name, false)?;
        if name.chars().count() > NAME_MAX_CHARS || name.contains('\n') {
            return Err(Refusal::InvalidText { field: "name".to_owned() });
        }
        if protocols.is_empty() {
            return Err(CredentialRefusal::NoProtocols.into());
        }
        if all.app_passwords.iter().any(|other| other.name == name) {
            return Err(Refusal::NameTaken { name: name.to_owned() });
        }
        if all.app_passwords.len() >= APP_PASSWORDS_MAX {
            return Err(Refusal::TooMany {
                field: "app passwords".to_owned(),
                max: APP_PASSWORDS_MAX as u64,
            });
        }
        let id = all.last_app_password.checked_add(1).ok_or(Refusal::Exhausted)?;
        self.audit.set("name", name);
        self.audit.set("protocols", list(protocols));
        let name = name.to_owned();
        let protocols = protocols.clone();
        let created_ms = self.time_ms;
        all.app_passwords.push(AppPassword { id, name, protocols, digest, created_ms, used_ms: 0 });
        all.last_app_password = id;
        Ok(())
    }

    fn revoke_app_password(&mut self, all: &mut AccountCredentials, id: u32) -> Result<(), Refusal> {
        let place = all.app_passwords.iter().position(|password| password.id == id);
        let revoked = all.app_passwords.remove(place.ok_or(CredentialRefusal::UnknownAppPassword)?);
        self.audit.changed("name", Some(revoked.name), None);
        Ok(())
    }

    /// A link would skip whatever an identity provider asks for, such as a second factor.
    fn sign_in_link(
        &mut self,
        account: &Account,
        all: &mut AccountCredentials,
        digest: Digest,
    ) -> Result<(), Refusal> {
        if account.role.is_provider() || self.directory.requires_openid(account) {
            return Err(CredentialRefusal::NoSignInLink.into());
        }
        self.replace_link(all, LinkPurpose::SignIn, digest, None);
        Ok(())
    }

    fn record_use(&mut self, used: &[(AccountId, u32)]) {
        let mut changed = BTreeMap::new();
        for (account, id) in used {
            let Some(known) = self.directory.credentials(*account) else { continue };
            let all = changed.entry(*account).or_insert_with(|| known.clone());
            if let Some(password) = all.app_passwords.iter_mut().find(|password| password.id == *id) {
                password.used_ms = self.time_ms;
            }
        }
        changed.into_iter().for_each(|(account, all)| self.put(Record::Credentials(account, all)));
    }

    fn new_link(&self, purpose: LinkPurpose, digest: Digest, to: Option<&Address>) -> SingleUseLink {
        // The other links are the account's own, and are deleted when it is cut off.
        let is_for_other =
            matches!(purpose, LinkPurpose::Invitation | LinkPurpose::SignIn | LinkPurpose::Setup);
        let issuer = self.issuer.filter(|_| is_for_other);
        SingleUseLink { purpose, digest, sent_to: to.cloned(), created_ms: self.time_ms, issuer }
    }

    fn replace_link(
        &mut self,
        all: &mut AccountCredentials,
        purpose: LinkPurpose,
        digest: Digest,
        to: Option<&Address>,
    ) {
        self.audit.changed("sent-to", None, to);
        all.links.retain(|link| link.purpose != purpose);
        all.links.push(self.new_link(purpose, digest, to));
    }

    /// Earlier reset links stay valid, because anyone can ask for a new one.
    fn request_reset(
        &self,
        id: AccountId,
        all: &mut AccountCredentials,
        digest: Digest,
        to: &Address,
    ) -> Result<(), Refusal> {
        if self.directory.recovery_address(id).as_ref() != Some(to) {
            return Err(Refusal::NotAllowed);
        }
        let valid = self.directory.valid_links(id, LinkPurpose::Reset, self.time_ms);
        if valid.filter(|link| link.created_ms <= self.time_ms).count() >= RESET_LINKS_MAX {
            return Err(CredentialRefusal::TooManyLinks.into());
        }
        all.links.push(self.new_link(LinkPurpose::Reset, digest, Some(to)));
        Ok(())
    }

    fn use_password_link(
        &mut self,
        account: Account,
        all: &mut AccountCredentials,
        digest: &Digest,
        hash: &PasswordHash,
        keep_address: bool,
    ) -> Result<(), Refusal> {
        let address = link_recipient(all, digest, &[LinkPurpose::Reset, LinkPurpose::Invitation])?;
        if keep_address && address.is_some() {
            self.set_recovery_address(all, address);
        }
        self.replace_password(account, all, hash)
    }

    fn replace_password(
        &mut self,
        account: Account,
        all: &mut AccountCredentials,
        hash: &PasswordHash,
    ) -> Result<(), Refusal> {
        if !hash.is_valid() {
            return Err(Refusal::PasswordHash);
        }
        self.supersede(all, false);
        let password_hash = Some(hash.clone());
        self.put(Account { password_hash, password_ms: self.time_ms, ..account });
        Ok(())
    }

    /// Also ends the reset links that went to the old address, and a pending confirmation.
    fn set_recovery_address(&mut self, all: &mut AccountCredentials, address: Option<Address>) {
        self.audit.changed("recovery-address", all.recovery_address.as_ref(), address.as_ref());
        all.recovery_holders = address.iter().flat_map(|to| self.directory.recovery_holders(to)).collect();
        all.recovery_address = address;
        all.links.retain(|link| link.purpose == LinkPurpose::Invitation);
    }
}

fn recovery_codes(all: &mut AccountCredentials) -> Result<&mut Vec<Digest>, CredentialRefusal> {
    Ok(&mut all.second_factor.as_mut().ok_or(CredentialRefusal::NoSecondFactor)?.recovery_codes)
}

fn use_sign_in_link(all: &mut AccountCredentials, digest: &Digest) -> Result<(), CredentialRefusal> {
    link_recipient(all, digest, &[LinkPurpose::SignIn])?;
    all.links.retain(|link| link.digest != *digest);
    Ok(())
}

/// Finds a link of one of `purposes`, and returns the address that it was sent to.
fn link_recipient(
    all: &AccountCredentials,
    digest: &Digest,
    purposes: &[LinkPurpose],
) -> Result<Option<Address>, CredentialRefusal> {
    let link = all.links.iter().find(|link| link.digest == *digest && purposes.contains(&link.purpose));
    Ok(link.ok_or(CredentialRefusal::InvalidLink)?.sent_to.clone())
}

fn list<T: std::fmt::Debug>(items: &BTreeSet<T>) -> String {
    items.iter().map(|item| format!("{item:?}")).collect::<Vec<_>>().join(", ")
}
